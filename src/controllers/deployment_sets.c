/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/deployment_impl.h"

#include <stdlib.h>

#include "base/text.h"
#include "controllers/claims.h"
#include "controllers/lookup.h"
#include "controllers/owned_pods.h"
#include "controllers/ownership.h"
#include "controllers/reaction.h"
#include "controllers/template_hash.h"
#include "schema/builtin.h"
#include "schema/label_selector.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_owner.h"

/* As Kubernetes: how long the list of a ReplicaSet's earlier revisions may grow. */
enum { REVISIONS_BEFORE_MAX = 2000 };

enum { COLLISIONS_MAX = 64 };

enum { ENDED_MAX = 200 }; /* Pods of one look: each may be out of date. */

/* -- Collecting -------------------------------------------------------------------------------- */

static bool is_ending(const struct doc *doc)
{
    return tree_at(doc, "metadata.deletionTimestamp") != NULL;
}

static int by_creation(const void *a, const void *b)
{
    uint64_t of_a = object_created_revision(((const struct deployment_set *)a)->object);
    uint64_t of_b = object_created_revision(((const struct deployment_set *)b)->object);

    return (of_a > of_b) - (of_a < of_b);
}

static struct bytes annotation_of(const struct doc *doc, const char *name)
{
    const struct doc *value = doc_get(tree_at(doc, "metadata.annotations"), bytes_of_string(name));

    return value != NULL && value->type == DOC_STRING ? doc_bytes(value) : bytes_of(NULL, 0);
}

/* A number of an annotation; `fallback` where there is none. */
static int32_t number_of(const struct doc *doc, const char *name, int32_t fallback)
{
    uint64_t number;

    return text_read_uint(annotation_of(doc, name), &number) && number <= INT32_MAX
               ? (int32_t)number
               : fallback;
}

/* A revision, which leaves room for the next one; `fallback` where there is none. */
static int64_t revision_of(const struct doc *doc, int64_t fallback)
{
    uint64_t number;

    return text_read_uint(annotation_of(doc, DEPLOYMENT_REVISION), &number) && number < INT64_MAX
               ? (int64_t)number
               : fallback;
}

static struct rolling_set rolling_of(const struct deployment_set *set)
{
    const struct doc *spec = tree_at(&set->doc, "spec"), *status = tree_at(&set->doc, "status");
    int32_t replicas = tree_at(spec, "replicas") == NULL ? 1 : (int32_t)tree_int(spec, "replicas");

    return (struct rolling_set){
        .replicas = replicas,
        .target = replicas,
        .actual = (int32_t)tree_int(status, "replicas"),
        .available = (int32_t)tree_int(status, "availableReplicas"),
        .desired_before = number_of(&set->doc, DEPLOYMENT_DESIRED, -1),
        .largest_before = number_of(&set->doc, DEPLOYMENT_LARGEST, 0),
        .is_observed =
            is_ending(&set->doc) || tree_int(status, "observedGeneration") >=
                                        tree_int(tree_at(&set->doc, "metadata"), "generation"),
    };
}

/* What the arithmetic needs to know; the newest set is the oldest one with the template. */
static enum err measure(struct deployment_pass *pass)
{
    struct rolling *rolling = &pass->rolling;

    rolling->newest = -1;
    for (uint32_t i = 0; i < rolling->count; i++) {
        bool is_equal = false;
        enum err err = ERR_OK;

        rolling->sets[i] = rolling_of(&pass->sets[i]);
        if (rolling->newest < 0) {
            err = template_hash_compare(tree_at(&pass->doc, "spec.template"),
                tree_at(&pass->sets[i].doc, "spec.template"), pass->tree.arena, &is_equal);
        }
        if (err != ERR_OK) {
            return err;
        }
        if (is_equal) {
            rolling->newest = i;
        }
    }
    return ERR_OK;
}

enum err deployment_sets_collect(struct deployment_pass *pass)
{
    struct label_selector selector;
    struct claims_query query = {.input = pass->input,
        .kind = pass->kind,
        .object = pass->object,
        .owner = &pass->doc,
        .member_kind = pass->set_kind,
        .selector = &selector};
    struct claims claims = {0};
    uint32_t room;
    enum err err =
        label_selector_read(tree_at(&pass->doc, "spec.selector"), pass->tree.arena, &selector);

    if (err == ERR_OK) {
        err = claims_find(&claims, &query, &pass->tree, pass->reaction);
    }
    if (err != ERR_OK) {
        return err;
    }
    room = claims.count + 1; /* And one to be created. */
    pass->sets = arena_alloc_array(pass->tree.arena, room, sizeof *pass->sets);
    pass->rolling.sets = arena_alloc_array(pass->tree.arena, room, sizeof *pass->rolling.sets);
    if (pass->sets == NULL || pass->rolling.sets == NULL) {
        return arena_refusal(pass->tree.arena, room * sizeof *pass->sets);
    }
    for (uint32_t i = 0; i < claims.count && err == ERR_OK; i++) {
        pass->sets[i] = (struct deployment_set){.object = claims.items[i]};
        err = object_doc_of(claims.items[i], pass->set_kind, OBJECT_DOC_TYPED, pass->tree.arena,
            &pass->sets[i].doc);
    }
    if (err != ERR_OK) {
        return err;
    }
    pass->rolling.count = claims.count;
    qsort(pass->sets, pass->rolling.count, sizeof *pass->sets, by_creation);
    return measure(pass);
}

/* -- Annotations ------------------------------------------------------------------------------- */

static void annotate(struct deployment_pass *pass, struct doc *doc, struct bytes name,
    struct bytes value, bool *is_changed)
{
    struct doc *metadata = tree_object_in(&pass->tree, doc, "metadata");
    struct doc *annotations =
        metadata == NULL ? NULL : tree_object_in(&pass->tree, metadata, "annotations");
    const struct doc *present = annotations == NULL ? NULL : doc_get(annotations, name);

    if (annotations != NULL && (present == NULL || present->type != DOC_STRING ||
                                   !bytes_are_equal(doc_bytes(present), value))) {
        tree_set_bytes(&pass->tree, annotations, name, tree_copy_text(&pass->tree, value));
        *is_changed = true;
    }
}

static void annotate_number(
    struct deployment_pass *pass, struct deployment_set *set, const char *name, int64_t number)
{
    annotate(pass, &set->doc, bytes_of_string(name),
        text_format(pass->tree.arena, "%lld", (long long)number), &set->is_changed);
}

/* For which size of the Deployment the set has its own. */
static void annotate_sizes(struct deployment_pass *pass, struct deployment_set *set)
{
    annotate_number(pass, set, DEPLOYMENT_DESIRED, pass->rolling.replicas);
    annotate_number(
        pass, set, DEPLOYMENT_LARGEST, (int64_t)pass->rolling.replicas + pass->rolling.surge);
}

static bool is_own_annotation(struct bytes name)
{
    return text_is(name, "kubectl.kubernetes.io/last-applied-configuration") ||
           text_is(name, DEPLOYMENT_REVISION) || text_is(name, DEPLOYMENT_REVISIONS_BEFORE) ||
           text_is(name, DEPLOYMENT_DESIRED) || text_is(name, DEPLOYMENT_LARGEST) ||
           text_is(name, "deprecated.deployment.rollback.to");
}

/* The change cause among them: rollout history shows it. */
static void copy_annotations(struct deployment_pass *pass, struct deployment_set *set)
{
    const struct doc *annotations = tree_at(&pass->doc, "metadata.annotations");

    for (uint32_t i = 0; i < tree_count(annotations); i++) {
        const struct doc_member *member = &annotations->members[i];

        if (!is_own_annotation(doc_key(member)) && member->value.type == DOC_STRING) {
            annotate(pass, &set->doc, doc_key(member), doc_bytes(&member->value), &set->is_changed);
        }
    }
}

/* The list of earlier revisions with one more, without the first ones where it gets too long. */
static void remember_revision(
    struct deployment_pass *pass, struct deployment_set *set, struct bytes revision)
{
    struct bytes list = annotation_of(&set->doc, DEPLOYMENT_REVISIONS_BEFORE);
    struct bytes part;

    while (list.size > 0 && list.size + 1 + revision.size > REVISIONS_BEFORE_MAX) {
        (void)text_next(&list, ',', &part);
    }
    annotate(pass, &set->doc, bytes_of_string(DEPLOYMENT_REVISIONS_BEFORE),
        list.size == 0
            ? revision
            : text_format(pass->tree.arena, "%.*s,%.*s", TEXT_OF(list), TEXT_OF(revision)),
        &set->is_changed);
}

static int64_t last_old_revision(const struct deployment_pass *pass)
{
    int64_t last = 0;

    for (uint32_t i = 0; i < pass->rolling.count; i++) {
        int64_t revision = revision_of(&pass->sets[i].doc, 0);

        if (i != pass->rolling.newest && revision > last) {
            last = revision;
        }
    }
    return last;
}

static void sync_revision(struct deployment_pass *pass, struct deployment_set *set)
{
    struct bytes before = annotation_of(&set->doc, DEPLOYMENT_REVISION);
    int64_t revision = last_old_revision(pass) + 1;

    copy_annotations(pass, set);
    if (before.size == 0 || revision_of(&set->doc, INT64_MAX) < revision) {
        if (before.size > 0) {
            remember_revision(pass, set, before);
        }
        annotate_number(pass, set, DEPLOYMENT_REVISION, revision);
    }
    annotate(pass, &pass->doc, bytes_of_string(DEPLOYMENT_REVISION),
        annotation_of(&set->doc, DEPLOYMENT_REVISION), &pass->is_changed);
}

/* -- The newest set ---------------------------------------------------------------------------- */

static struct bytes name_of_set(const struct deployment_pass *pass, struct bytes hash)
{
    struct bytes name = pass->name;

    if (name.size > OBJECT_KEY_NAME_MAX - 1 - TEMPLATE_HASH_SIZE) {
        name.size = OBJECT_KEY_NAME_MAX - 1 - TEMPLATE_HASH_SIZE;
    }
    return text_format(pass->tree.arena, "%.*s-%.*s", TEXT_OF(name), TEXT_OF(hash));
}

static bool is_taken(const struct deployment_pass *pass, struct bytes name)
{
    struct object_key key = object_key_of("apps", "replicasets", "", "");

    key.namespace = pass->namespace;
    key.name = name;
    return view_get(pass->input->view, &key) != NULL;
}

/* A name that is free: where another ReplicaSet has the one that the template gives (the same hash
 * by chance, or made by somebody else), the next number of collisions gives another. */
static enum err choose_name(
    struct deployment_pass *pass, struct bytes *out_hash, struct bytes *out_name)
{
    int64_t collisions = tree_int(&pass->status, "collisionCount");
    uint8_t *hash = arena_alloc_text(pass->tree.arena, TEMPLATE_HASH_SIZE);

    if (hash == NULL) {
        return arena_refusal(pass->tree.arena, TEMPLATE_HASH_SIZE);
    }
    for (int i = 0; i < COLLISIONS_MAX; i++, collisions++) {
        enum err err =
            template_hash(tree_at(&pass->doc, "spec.template"), collisions, pass->tree.arena, hash);

        if (err != ERR_OK) {
            return err;
        }
        *out_hash = bytes_of(hash, TEMPLATE_HASH_SIZE);
        *out_name = name_of_set(pass, *out_hash);
        if (!is_taken(pass, *out_name)) {
            if (collisions > 0) {
                tree_set(&pass->tree, &pass->status, "collisionCount", doc_int(collisions));
            }
            return ERR_OK;
        }
    }
    return ERR_TOO_MANY;
}

static struct doc with_hash(struct tree *tree, const struct doc *labels, struct bytes hash)
{
    struct doc copy = doc_object();

    if (labels != NULL && labels->type == DOC_OBJECT) {
        copy = tree_shallow(tree, labels);
    }
    tree_set(tree, &copy, TEMPLATE_HASH_LABEL, doc_string(hash));
    return copy;
}

/* The object at `path` with one member set anew; all of its own. */
static struct doc changed(
    struct tree *tree, const struct doc *object, const char *member, struct doc value)
{
    struct doc copy = doc_object();

    if (object != NULL && object->type == DOC_OBJECT) {
        copy = tree_shallow(tree, object);
    }
    tree_set(tree, &copy, member, value);
    return copy;
}

static struct doc spec_of_set(struct deployment_pass *pass, struct bytes hash, int32_t replicas)
{
    struct tree *tree = &pass->tree;
    const struct doc *spec = tree_at(&pass->doc, "spec");
    const struct doc *selector = tree_at(spec, "selector"), *template = tree_at(spec, "template");
    struct doc made = doc_object(), metadata;

    tree_set(tree, &made, "replicas", doc_int(replicas));
    if (tree_int(spec, "minReadySeconds") != 0) {
        tree_set(tree, &made, "minReadySeconds", doc_int(tree_int(spec, "minReadySeconds")));
    }
    tree_set(tree, &made, "selector",
        changed(tree, selector, "matchLabels",
            with_hash(tree, tree_at(selector, "matchLabels"), hash)));
    metadata = changed(tree, tree_at(template, "metadata"), "labels",
        with_hash(tree, tree_at(template, "metadata.labels"), hash));
    tree_set(tree, &made, "template", changed(tree, template, "metadata", metadata));
    return made;
}

static enum err create_newest(struct deployment_pass *pass)
{
    struct tree *tree = &pass->tree;
    struct rolling *rolling = &pass->rolling;
    struct deployment_set set = {.is_changed = true};
    struct doc metadata = doc_object(), doc = doc_object();
    struct bytes hash, name = {0};
    int32_t size = pass->is_recreate ? rolling->replicas : rolling_first_size(rolling);
    enum err err = choose_name(pass, &hash, &name);

    if (err != ERR_OK) {
        return err;
    }
    tree_set(tree, &metadata, "name", doc_string(name));
    tree_set(tree, &metadata, "namespace", doc_string(pass->namespace));
    tree_set(tree, &metadata, "labels",
        with_hash(tree, tree_at(&pass->doc, "spec.template.metadata.labels"), hash));
    tree_set(tree, &doc, "kind", doc_text(pass->set_kind->kind));
    tree_set(tree, &doc, "apiVersion", doc_text("apps/v1"));
    tree_set(tree, &doc, "metadata", metadata);
    ownership_add_controller(tree, &doc, pass->kind, &pass->doc);
    tree_set(tree, &doc, "spec", spec_of_set(pass, hash, size));
    set.doc = doc;
    annotate_sizes(pass, &set);
    pass->sets[rolling->count] = set;
    rolling->sets[rolling->count] = (struct rolling_set){.replicas = size, .target = size};
    rolling->newest = rolling->count++;
    if (size > 0) {
        reaction_note(pass->reaction, tree->arena,
            &(struct reactor_event){
                .schema = pass->kind, .about = pass->doc, .reason = "ScalingReplicaSet"},
            false, "Scaled up replica set %.*s from 0 to %d", TEXT_OF(name), (int)size);
    }
    if (deployment_status_has_deadline(pass)) {
        deployment_status_set(pass, "Progressing", "True", "NewReplicaSetCreated",
            tree_format(tree, "Created new replica set \"%.*s\"", TEXT_OF(name)));
    }
    return tree->err;
}

static void adjust_newest(struct deployment_pass *pass, struct deployment_set *set)
{
    int64_t seconds = tree_int(tree_at(&pass->doc, "spec"), "minReadySeconds");
    struct doc *spec = tree_object_in(&pass->tree, &set->doc, "spec");

    if (spec != NULL && tree_int(spec, "minReadySeconds") != seconds) {
        tree_set(&pass->tree, spec, "minReadySeconds", doc_int(seconds));
        set->is_changed = true;
    }
    if (deployment_status_has_deadline(pass) &&
        deployment_status_condition(&pass->status, "Progressing") == NULL) {
        deployment_status_set(pass, "Progressing", "True", "FoundNewReplicaSet",
            tree_format(&pass->tree, "Found new replica set \"%.*s\"",
                TEXT_OF(tree_text(tree_at(&set->doc, "metadata"), "name"))));
    }
}

enum err deployment_sets_sync_newest(struct deployment_pass *pass, bool is_creating)
{
    enum err err = ERR_OK;

    if (pass->rolling.newest >= 0) {
        adjust_newest(pass, &pass->sets[pass->rolling.newest]);
    } else if (is_creating) {
        err = create_newest(pass);
    }
    if (err == ERR_OK && pass->rolling.newest >= 0) {
        sync_revision(pass, &pass->sets[pass->rolling.newest]);
    }
    return err == ERR_OK ? pass->tree.err : err;
}

/* -- Pods -------------------------------------------------------------------------------------- */

/* The next pod that the set controls. */
static bool next_pod(struct index_walk *walk, const struct object *set, struct owned_pod *out_pod)
{
    struct object_owner owner;

    while ((out_pod->object = index_walk_next(walk)) != NULL) {
        if (text_is(lookup_key(out_pod->object).resource, "pods") &&
            object_peek_controller(out_pod->object, &owner) &&
            memcmp(owner.uid, object_uid(set), OBJECT_UID_SIZE) == 0) {
            pod_facts_read(out_pod->object, &out_pod->facts);
            return true;
        }
    }
    return false;
}

/* The pods of a set that are there and not available, those first that are to go first. */
static enum err find_unavailable(struct deployment_pass *pass, const struct deployment_set *set,
    struct owned_pods *out_pods, uint32_t *out_active)
{
    int64_t min_ready = tree_int(tree_at(&set->doc, "spec"), "minReadySeconds");
    int64_t now = (int64_t)(pass->input->now_ms / 1000);
    struct index_walk walk;
    struct owned_pod pod;
    uint32_t room = 0;

    view_find_dependents(&walk, pass->input->view, set->object);
    while (next_pod(&walk, set->object, &pod)) {
        room++;
    }
    *out_active = 0;
    *out_pods = (struct owned_pods){
        .items = arena_alloc_array(pass->tree.arena, room + 1, sizeof *out_pods->items)};
    if (out_pods->items == NULL) {
        return arena_refusal(pass->tree.arena, (room + 1) * sizeof *out_pods->items);
    }
    view_find_dependents(&walk, pass->input->view, set->object);
    while (next_pod(&walk, set->object, &pod)) {
        if (pod_facts_is_active(&pod.facts)) {
            ++*out_active;
            if (pod_facts_available_at(&pod.facts, min_ready) > now) {
                out_pods->items[out_pods->count++] = pod;
            }
        }
    }
    owned_pods_sort(out_pods->items, out_pods->count, now);
    return ERR_OK;
}

static enum err end_pod(
    struct deployment_pass *pass, const struct deployment_set *set, const struct owned_pod *pod)
{
    struct reactor_event event = {
        .schema = pass->set_kind, .about = set->doc, .reason = "SuccessfulDelete"};
    struct doc doc;
    enum err err = owned_pods_doc(pod, pass->tree.arena, &doc);

    if (err == ERR_OK) {
        err = reaction_decide(pass->reaction, DECISION_DELETE, builtin_kind(KIND_POD), doc);
    }
    if (err == ERR_OK) {
        reaction_note(pass->reaction, pass->tree.arena, &event, false, "Deleted pod: %.*s",
            TEXT_OF(pod->facts.name));
    }
    return err;
}

/* End at most `*room` pods of the set at `place`, until it is as large as it shall be. */
static enum err end_unavailable(struct deployment_pass *pass, uint32_t place, uint32_t *room)
{
    struct rolling_set *size = &pass->rolling.sets[place];
    struct owned_pods pods;
    uint32_t active, ended = 0;
    int64_t beyond;
    enum err err = find_unavailable(pass, &pass->sets[place], &pods, &active);

    if (err != ERR_OK) {
        return err;
    }
    beyond = (int64_t)active - size->target;
    while (ended < pods.count && ended<beyond && * room> 0 && err == ERR_OK) {
        err = end_pod(pass, &pass->sets[place], &pods.items[ended]);
        ended++;
        --*room;
    }
    if (ended < beyond) {
        beyond += size->target - ended;
        size->target = beyond < size->replicas ? (int32_t)beyond : size->replicas;
    }
    return err;
}

enum err deployment_sets_end_unavailable(struct deployment_pass *pass)
{
    uint32_t room = ENDED_MAX;
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < pass->rolling.count && err == ERR_OK; i++) {
        if (rolling_is_tight(&pass->rolling, i)) {
            err = end_unavailable(pass, i, &room);
        }
    }
    return err;
}

/* -- Sizes ------------------------------------------------------------------------------------- */

void deployment_sets_resize(struct deployment_pass *pass)
{
    for (uint32_t i = 0; i < pass->rolling.count; i++) {
        const struct rolling_set *size = &pass->rolling.sets[i];
        struct deployment_set *set = &pass->sets[i];
        struct doc *spec = tree_object_in(&pass->tree, &set->doc, "spec");

        if (spec == NULL || (size->target == 0 && size->replicas == 0)) {
            continue;
        }
        annotate_sizes(pass, set);
        if (size->target != size->replicas) {
            tree_set(&pass->tree, spec, "replicas", doc_int(size->target));
            set->is_changed = true;
            reaction_note(pass->reaction, pass->tree.arena,
                &(struct reactor_event){
                    .schema = pass->kind, .about = pass->doc, .reason = "ScalingReplicaSet"},
                false, "Scaled %s replica set %.*s from %d to %d",
                size->target > size->replicas ? "up" : "down",
                TEXT_OF(tree_text(tree_at(&set->doc, "metadata"), "name")), (int)size->replicas,
                (int)size->target);
        }
    }
}

/* -- History ----------------------------------------------------------------------------------- */

/* The earliest of the old sets by revision that was not looked at yet; -1 at the end. */
static int64_t earliest_after(const struct deployment_pass *pass, int64_t last)
{
    int64_t best = -1;

    for (uint32_t i = 0; i < pass->rolling.count; i++) {
        int64_t revision = revision_of(&pass->sets[i].doc, 0);
        int64_t of_last = last < 0 ? -1 : revision_of(&pass->sets[last].doc, 0);
        bool is_after = last < 0 || revision > of_last || (revision == of_last && i > last);

        if (i != pass->rolling.newest && is_after && !is_ending(&pass->sets[i].doc) &&
            (best < 0 || revision < revision_of(&pass->sets[best].doc, 0))) {
            best = i;
        }
    }
    return best;
}

enum err deployment_sets_clean_up(struct deployment_pass *pass)
{
    const struct doc *limit = tree_at(&pass->doc, "spec.revisionHistoryLimit");
    int64_t beyond = 0;
    enum err err = ERR_OK;

    if (limit == NULL || limit->type != DOC_INT || limit->integer == INT32_MAX) {
        return ERR_OK;
    }
    for (uint32_t i = 0; i < pass->rolling.count; i++) {
        beyond += i != pass->rolling.newest && !is_ending(&pass->sets[i].doc);
    }
    beyond -= limit->integer;
    for (int64_t i = earliest_after(pass, -1); i >= 0 && beyond > 0 && err == ERR_OK;
         i = earliest_after(pass, i), beyond--) {
        const struct rolling_set *size = &pass->rolling.sets[i];

        if (size->actual == 0 && size->replicas == 0 && size->target == 0 && size->is_observed) {
            pass->sets[i].is_deleting = true;
            err =
                reaction_decide(pass->reaction, DECISION_DELETE, pass->set_kind, pass->sets[i].doc);
        }
    }
    return err;
}

enum err deployment_sets_decide(struct deployment_pass *pass)
{
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < pass->rolling.count && err == ERR_OK; i++) {
        const struct deployment_set *set = &pass->sets[i];

        if (set->is_changed && !set->is_deleting) {
            err = reaction_decide(pass->reaction,
                set->object == NULL ? DECISION_CREATE : DECISION_UPDATE, pass->set_kind, set->doc);
        }
    }
    return err;
}

/* -- Old pods ---------------------------------------------------------------------------------- */

/* Whether a pod of the set still runs, or may. */
static bool has_running_pod(const struct deployment_pass *pass, const struct object *set)
{
    struct index_walk walk;
    struct owned_pod pod;

    view_find_dependents(&walk, pass->input->view, set);
    while (next_pod(&walk, set, &pod)) {
        if (!pod.facts.is_finished) {
            return true;
        }
    }
    return false;
}

bool deployment_sets_have_old_pods(const struct deployment_pass *pass)
{
    const struct rolling *rolling = &pass->rolling;
    /* Otherwise nothing waits for them. */
    bool is_waiting =
        rolling->newest < 0 || rolling->sets[rolling->newest].replicas < rolling->replicas;

    for (uint32_t i = 0; i < rolling->count; i++) {
        if (i != rolling->newest &&
            (rolling->sets[i].actual > 0 || !rolling->sets[i].is_observed ||
                (is_waiting && has_running_pod(pass, pass->sets[i].object)))) {
            return true;
        }
    }
    return false;
}
