/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The StatefulSet controller: manages pods with ordinals and stable names.
 *
 * A pod is recreated under its name only after its predecessor is gone, so there are never two.
 * With the default policy, OrderedReady, one pod is created or deleted at a time, once all pods
 * before it are available.
 */
#include <stdlib.h>

#include "base/text.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/owned_pods.h"
#include "controllers/pod_template.h"
#include "controllers/reaction.h"
#include "controllers/statefulset/statefulset_pvc.h"
#include "controllers/workload/template_history.h"
#include "schema/builtin.h"
#include "schema/field/field.h"

enum {
    MS_PER_S = 1000,
    CREATE_MAX = 200,
    DELETE_MAX = 200,
    TAKEN_MS = 10000, /* The retry delay if another pod has the name. */
    HELD_MS = 500     /* The retry delay while a claim is being deleted. */
};

struct member {
    struct owned_pod *pod;
    uint32_t number;
    bool is_new;       /* Created from status.updateRevision. */
    bool is_present;   /* Created from status.currentRevision. */
    bool is_available; /* Active, and ready for minReadySeconds. */
};

/* The state of one reconcile of a StatefulSet. */
struct pass {
    const struct reactor_input *input;
    struct reaction *reaction;
    const struct schema_kind *kind;
    struct tree tree;
    struct doc doc;
    const struct doc *spec;
    struct bytes name, namespace;
    struct template_history history;
    struct bytes present; /* The revision that pods had before an update. */
    struct owned_pods owned;
    struct member *members; /* Sorted by ordinal. */
    int64_t first, end;     /* The desired ordinals are [first, end). */
    int64_t partition;      /* Lower ordinals keep the old revision. */
    uint32_t created, deleted;
    bool is_ordered;
    bool is_rolling;
    bool is_refused; /* Admission denied the creation of a pod. */
    int64_t now;     /* Seconds. */
};

/* -- Names ------------------------------------------------------------------------------------- */

/* Parse the ordinal from a name of the form OWNER-N. Returns false for other names. */
static bool read_number(struct bytes owner, struct bytes name, uint32_t *out_number)
{
    struct bytes digits;
    uint64_t number;

    if (name.size < owner.size + 2 || memcmp(name.base, owner.base, owner.size) != 0 ||
        name.base[owner.size] != '-') {
        return false;
    }
    digits = bytes_of(name.base + owner.size + 1, name.size - owner.size - 1);
    if (!text_read_uint(digits, &number) || number > INT32_MAX ||
        (digits.size > 1 && digits.base[0] == '0')) {
        return false;
    }
    *out_number = (uint32_t)number;
    return true;
}

static bool is_adoptable(const struct doc *owner, struct bytes name)
{
    uint32_t number;

    return read_number(GET_TEXT(owner, Object.metadata.name), name, &number);
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_STATEFUL_SET) {
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_CONTROLLER_REVISION) {
        template_history_enqueue(change, builtin_kind(KIND_STATEFUL_SET), touch);
    } else if (kind->builtin == KIND_POD) {
        claims_touch(change, builtin_kind(KIND_STATEFUL_SET), view, touch);
    }
}

/* -- Reading ----------------------------------------------------------------------------------- */

static int compare_members(const void *left, const void *right)
{
    const struct member *a = left, *b = right;

    return a->number < b->number ? -1 : a->number > b->number;
}

static enum err read_members(struct pass *pass)
{
    int64_t min_ready = GET_INT(pass->spec, StatefulSetSpec.minReadySeconds);
    uint32_t count = 0;

    pass->members = arena_alloc_array(pass->input->arena, pass->owned.count, sizeof *pass->members);
    if (pass->members == NULL && pass->owned.count > 0) {
        return ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < pass->owned.count; i++) {
        struct owned_pod *pod = &pass->owned.items[i];
        struct bytes revision = owned_pods_label(pod, TEMPLATE_HISTORY_LABEL);
        int64_t at = pod_facts_available_at(&pod->facts, min_ready);
        struct member *member = &pass->members[count];

        if (!read_number(pass->name, pod->facts.name, &member->number)) {
            continue;
        }
        count++;
        member->pod = pod;
        member->is_new = bytes_are_equal(revision, pass->history.present.name);
        member->is_present = bytes_are_equal(revision, pass->present);
        member->is_available = pod_facts_is_active(&pod->facts) && at <= pass->now;
        if (at > pass->now && at != INT64_MAX) {
            reaction_requeue_at(pass->reaction, (uint64_t)at * MS_PER_S);
        }
    }
    pass->owned.count = count;
    if (count > 1) {
        qsort(pass->members, count, sizeof *pass->members, compare_members);
    }
    return ERR_OK;
}

/* -- Creating and deleting pods ---------------------------------------------------------------- */

/* `failure` is the error message, or empty on success. */
static void record_event(struct pass *pass, const char *reason, const char *what, struct bytes name,
    struct bytes failure)
{
    struct reactor_event event = {.schema = pass->kind, .about = pass->doc, .reason = reason};
    bool is_failed = failure.size > 0;

    reaction_note(pass->reaction, pass->input->arena, &event, is_failed,
        "%s Pod %.*s in StatefulSet %.*s %s%.*s", what, TEXT_OF(name), TEXT_OF(pass->name),
        is_failed ? "failed error: " : "successful", TEXT_OF(failure));
}

static struct statefulset_pvc claims_of(struct pass *pass, struct bytes pod)
{
    return (struct statefulset_pvc){.input = pass->input,
        .reaction = pass->reaction,
        .tree = &pass->tree,
        .set = &pass->doc,
        .pod = pod};
}

static enum err delete_member(struct pass *pass, const struct member *member, bool is_condemned)
{
    struct statefulset_pvc claims = claims_of(pass, member->pod->facts.name);
    struct doc pod;
    enum err err;

    if (member->pod->facts.is_deleted || pass->deleted == DELETE_MAX) {
        return ERR_OK;
    }
    pass->deleted++;
    err = owned_pods_doc(member->pod, pass->input->arena, &pod);
    if (err != ERR_OK) {
        return err;
    }
    if (is_condemned) {
        err = statefulset_pvc_set_owners(&claims, member->pod->object, true);
    }
    if (err != ERR_OK) {
        return err;
    }
    record_event(pass, "SuccessfulDelete", "delete", member->pod->facts.name, bytes_of(NULL, 0));
    return reaction_delete(pass->reaction, KIND_POD, pod);
}

/* Return the template of status.currentRevision, for ordinals below the partition, or NULL. */
static const struct doc *find_present(const struct pass *pass, struct bytes *out_revision)
{
    for (uint32_t i = 0; i < pass->history.count; i++) {
        const struct template_revision *revision = &pass->history.items[i];

        if (bytes_are_equal(revision->name, pass->present) &&
            template_history_template(revision) != NULL) {
            *out_revision = revision->name;
            return template_history_template(revision);
        }
    }
    return NULL;
}

static struct doc make_pod(struct pass *pass, int64_t number, struct bytes name)
{
    struct tree *tree = &pass->tree;
    struct bytes revision = pass->history.present.name;
    struct bytes service = GET_TEXT(pass->spec, StatefulSetSpec.serviceName);
    const struct doc *template =
        pass->is_rolling && number < pass->partition ? find_present(pass, &revision) : NULL;
    struct doc pod, metadata, labels, spec;

    if (template == NULL) {
        template = GET(pass->spec, StatefulSetSpec.template);
        revision = pass->history.present.name;
    }
    pod = pod_template_make(tree, pass->kind, &pass->doc, template,
        text_format(tree->arena, "%.*s-", TEXT_OF(pass->name)), name);
    metadata = tree_shallow(tree, GET(&pod, Pod.metadata));
    labels = tree_shallow(tree, GET(&metadata, ObjectMeta.labels));
    spec = tree_shallow(tree, GET(&pod, Pod.spec));
    tree_set(tree, &labels, TEMPLATE_HISTORY_LABEL, doc_string(revision));
    tree_set(tree, &labels, "statefulset.kubernetes.io/pod-name", doc_string(name));
    tree_set(tree, &labels, "apps.kubernetes.io/pod-index",
        tree_format(tree, "%lld", (long long)number));
    SET_FIELD(tree, &metadata, ObjectMeta.labels, labels);
    SET_FIELD(tree, &spec, PodSpec.hostname, doc_string(name));
    if (service.size > 0) {
        SET_FIELD(tree, &spec, PodSpec.subdomain, doc_string(service));
    }
    SET_FIELD(tree, &pod, Pod.metadata, metadata);
    SET_FIELD(tree, &pod, Pod.spec, spec);
    return pod;
}

static enum err create_member(struct pass *pass, int64_t number)
{
    struct bytes name =
        text_format(pass->input->arena, "%.*s-%lld", TEXT_OF(pass->name), (long long)number);
    struct object_key key = {
        .resource = bytes_of_string("pods"), .namespace = pass->namespace, .name = name};
    struct statefulset_pvc claims = claims_of(pass, name);
    uint32_t bound = CREATE_MAX;
    bool is_held = false;
    struct doc pod;
    enum err err;

    if (name.size == 0) {
        return ERR_NO_MEMORY;
    }
    if (view_get(pass->input->view, &key) != NULL) {
        record_event(
            pass, "FailedCreate", "create", name, bytes_of_string("the pod already exists"));
        pass->reaction->again_ms = pass->input->now_ms + TAKEN_MS;
        return ERR_OK;
    }
    if (pod_template_admitted(pass->input, pass->created + 1) <= pass->created) {
        /* Report only the first denied pod. */
        if (!pass->is_refused) {
            record_event(pass, "FailedCreate", "create", name, pass->input->refusal);
        }
        pass->is_refused = true;
        return ERR_OK;
    }
    pod = make_pod(pass, number, name);
    err = pass->tree.err != ERR_OK ? pass->tree.err : pod_template_bound(pass->input, &pod, &bound);
    if (err != ERR_OK || pass->created >= bound) {
        return err; /* The next reconcile creates the rest. */
    }
    err = statefulset_pvc_make(&claims, &pod, &is_held);
    if (err != ERR_OK || is_held) {
        pass->reaction->again_ms = pass->input->now_ms + HELD_MS;
        return err;
    }
    pass->created++;
    record_event(pass, "SuccessfulCreate", "create", name, bytes_of(NULL, 0));
    return reaction_decide(pass->reaction, DECISION_CREATE, builtin_kind(KIND_POD), pod);
}

/* Recreate the missing claims of an unscheduled pod. They may have been deleted with its
 * predecessor. */
static enum err complete_member(struct pass *pass, const struct member *member)
{
    struct statefulset_pvc claims = claims_of(pass, member->pod->facts.name);
    bool is_held = false;
    enum err err = ERR_OK;

    if (member->pod->facts.node.size == 0 && !member->pod->facts.is_deleted) {
        err = statefulset_pvc_complete(&claims, &is_held);
    }
    if (is_held) {
        pass->reaction->again_ms = pass->input->now_ms + HELD_MS;
    }
    return err;
}

/* -- Scaling and updating ---------------------------------------------------------------------- */

/* Create the missing pods and delete terminated ones. `out_is_settled` says whether scale-down and
 * updates may proceed. */
static enum err fill(struct pass *pass, bool *out_is_settled)
{
    uint32_t next = 0;
    enum err err = ERR_OK;

    *out_is_settled = true;
    for (int64_t number = pass->first; number < pass->end && err == ERR_OK; number++) {
        const struct member *member;

        while (next < pass->owned.count && pass->members[next].number < number) {
            next++;
        }
        member = next < pass->owned.count && pass->members[next].number == number
                     ? &pass->members[next]
                     : NULL;
        if (member != NULL && member->is_available) {
            continue;
        }
        *out_is_settled = !pass->is_ordered;
        if (member == NULL) {
            err = create_member(pass, number);
        } else if (member->pod->facts.is_finished) {
            err = delete_member(pass, member, false);
        } else {
            err = complete_member(pass, member);
        }
        if (pass->is_ordered || pass->created == CREATE_MAX) {
            return err;
        }
    }
    return err;
}

/* An ordered scale-down removes an unavailable pod only if all lower pods are available. */
static bool is_scale_down_blocked(const struct pass *pass, const struct member *member)
{
    if (!pass->is_ordered || member->is_available) {
        return false;
    }
    for (const struct member *lower = pass->members; lower < member; lower++) {
        if (!lower->is_available) {
            return true;
        }
    }
    return false;
}

/* Delete the pods outside the desired ordinals, highest first. */
static enum err shrink(struct pass *pass, bool *out_is_settled)
{
    enum err err = ERR_OK;

    for (uint32_t i = pass->owned.count; i > 0 && err == ERR_OK; i--) {
        const struct member *member = &pass->members[i - 1];

        if (member->number >= pass->first && member->number < pass->end) {
            continue;
        }
        *out_is_settled = !pass->is_ordered;
        if (is_scale_down_blocked(pass, member)) {
            return ERR_OK;
        }
        err = delete_member(pass, member, true);
        if (pass->is_ordered) {
            return err;
        }
    }
    return err;
}

/* Resolve maxUnavailable to a number of pods, at least 1. */
static int64_t max_unavailable(const struct pass *pass)
{
    const struct doc *value =
        GET(pass->spec, StatefulSetSpec.updateStrategy.rollingUpdate.maxUnavailable);
    int64_t most = value != NULL && value->type == DOC_INT ? value->integer : 1;
    uint64_t percent;

    if (value != NULL && value->type == DOC_STRING && value->count > 0 &&
        text_read_uint(bytes_of(value->text, value->count - 1), &percent)) {
        most = ((int64_t)percent * (pass->end - pass->first) + 99) / 100;
    }
    return most > 0 ? most : 1;
}

static bool is_outdated(const struct member *member)
{
    return !member->is_new && pod_facts_is_active(&member->pod->facts);
}

/* Delete outdated pods from the highest ordinal down to the partition. An available pod goes only
 * while fewer than maxUnavailable pods are unavailable. Replacing an unavailable one costs no
 * availability, but it may be recovering, so it waits for the replacements before it. */
static enum err roll(struct pass *pass)
{
    int64_t most = max_unavailable(pass), missing = pass->end - pass->first;
    int64_t replacing = pass->end - pass->partition;
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < pass->owned.count; i++) {
        const struct member *member = &pass->members[i];

        missing -=
            member->number >= pass->first && member->number < pass->end && member->is_available;
        replacing -= member->number >= pass->partition && member->number < pass->end &&
                     (member->is_available || is_outdated(member));
    }
    for (uint32_t i = pass->owned.count; i > 0 && replacing < most && err == ERR_OK; i--) {
        const struct member *member = &pass->members[i - 1];

        if (member->number >= pass->partition && member->number < pass->end &&
            is_outdated(member) && (!member->is_available || missing < most)) {
            missing += member->is_available;
            replacing++;
            err = delete_member(pass, member, false);
        }
    }
    return err;
}

/* -- Status ------------------------------------------------------------------------------------ */

static enum err write_status(struct pass *pass)
{
    struct tree *tree = &pass->tree;
    const struct doc *conditions = GET(&pass->doc, StatefulSet.status.conditions);
    struct bytes newest = pass->history.present.name;
    bool is_one = bytes_are_equal(pass->present, newest);
    int64_t replicas = pass->created, ready = 0, available = 0;
    int64_t updated = pass->created, present = is_one ? pass->created : 0;
    struct doc status = doc_object();

    for (uint32_t i = 0; i < pass->owned.count; i++) {
        const struct member *member = &pass->members[i];
        bool is_staying = !member->pod->facts.is_deleted;

        replicas++;
        ready += member->pod->facts.is_ready && is_staying;
        available += member->is_available;
        updated += member->is_new && is_staying;
        present += member->is_present && is_staying;
    }
    if (pass->is_rolling && updated == replicas && ready == replicas &&
        replicas == pass->end - pass->first) {
        pass->present = newest; /* The update is complete. */
        present = updated;
    }
    SET_FIELD(tree, &status, StatefulSetStatus.observedGeneration,
        doc_int(GET_INT(&pass->doc, StatefulSet.metadata.generation)));
    SET_FIELD(tree, &status, StatefulSetStatus.replicas, doc_int(replicas));
    SET_FIELD(tree, &status, StatefulSetStatus.readyReplicas, doc_int(ready));
    SET_FIELD(tree, &status, StatefulSetStatus.currentReplicas, doc_int(present));
    SET_FIELD(tree, &status, StatefulSetStatus.updatedReplicas, doc_int(updated));
    SET_FIELD(tree, &status, StatefulSetStatus.currentRevision, doc_string(pass->present));
    SET_FIELD(tree, &status, StatefulSetStatus.updateRevision, doc_string(newest));
    SET_FIELD(tree, &status, StatefulSetStatus.collisionCount, doc_int(pass->history.collisions));
    SET_OPTIONAL(tree, &status, StatefulSetStatus.conditions, conditions);
    SET_FIELD(tree, &status, StatefulSetStatus.availableReplicas, doc_int(available));
    return reaction_update_status(pass->reaction, tree, KIND_STATEFUL_SET, &pass->doc, status);
}

/* -- Reconcile --------------------------------------------------------------------------------- */

static bool has_pods(void *data, const struct template_revision *revision)
{
    const struct pass *pass = data;
    bool is_needed = bytes_are_equal(revision->name, pass->present);

    for (uint32_t i = 0; i < pass->owned.count && !is_needed; i++) {
        is_needed = bytes_are_equal(
            revision->name, owned_pods_label(pass->members[i].pod, TEMPLATE_HISTORY_LABEL));
    }
    return is_needed;
}

static void read_spec(struct pass *pass)
{
    const struct doc *strategy = GET(pass->spec, StatefulSetSpec.updateStrategy);

    pass->first = GET_INT(pass->spec, StatefulSetSpec.ordinals.start);
    pass->end = pass->first + GET_INT(pass->spec, StatefulSetSpec.replicas);
    pass->is_ordered = !TEXT_IS(pass->spec, StatefulSetSpec.podManagementPolicy, "Parallel");
    pass->is_rolling = TEXT_IS(strategy, StatefulSetUpdateStrategy.type, "RollingUpdate");
    pass->partition =
        pass->first + GET_INT(strategy, StatefulSetUpdateStrategy.rollingUpdate.partition);
    pass->present = GET_TEXT(&pass->doc, StatefulSet.status.currentRevision);
    if (pass->present.size == 0) {
        pass->present = pass->history.present.name;
    }
}

/* Apply the retention policy, which may have changed, to existing claims. */
static enum err sync_claims(struct pass *pass)
{
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < pass->owned.count && err == ERR_OK; i++) {
        const struct member *member = &pass->members[i];
        struct statefulset_pvc claims = claims_of(pass, member->pod->facts.name);
        bool is_condemned = member->number < pass->first || member->number >= pass->end;

        /* delete_member() handles the other condemned pods. */
        if (!is_condemned || member->pod->facts.is_deleted) {
            err = statefulset_pvc_set_owners(&claims, member->pod->object, is_condemned);
        }
    }
    return err;
}

static enum err manage(struct pass *pass)
{
    const struct doc *limit = GET(pass->spec, StatefulSetSpec.revisionHistoryLimit);
    bool is_settled;
    enum err err = sync_claims(pass);

    if (err != ERR_OK) {
        return err;
    }
    err = fill(pass, &is_settled);

    if (err != ERR_OK) {
        return err;
    }
    if (is_settled) {
        err = shrink(pass, &is_settled);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (is_settled && pass->is_rolling) {
        err = roll(pass);
    }
    if (err != ERR_OK) {
        return err;
    }
    err =
        template_history_clean(&pass->history, limit == NULL ? 10 : limit->integer, has_pods, pass);
    if (err != ERR_OK) {
        return err;
    }
    return write_status(pass);
}

static enum err reconcile(struct pass *pass, const struct object *object)
{
    struct owned_pods_query query = {.input = pass->input,
        .kind = pass->kind,
        .object = object,
        .owner = &pass->doc,
        .is_adoptable = is_adoptable};
    enum err err = template_history_claim(&pass->owned, query, &pass->tree, pass->reaction);

    /* Apply adoptions and releases first. They trigger another reconcile. */
    if (err != ERR_OK || pass->reaction->decisions_count > 0 ||
        HAS(&pass->doc, StatefulSet.metadata.deletionTimestamp)) {
        return err;
    }
    pass->history = (struct template_history){.input = pass->input,
        .reaction = pass->reaction,
        .tree = &pass->tree,
        .collisions = GET_INT(&pass->doc, StatefulSet.status.collisionCount)};
    err = template_history_sync(&pass->history, pass->kind, &pass->doc, object);
    read_spec(pass);
    if (err != ERR_OK) {
        return err;
    }
    err = read_members(pass);
    if (err != ERR_OK) {
        return err;
    }
    return manage(pass);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct pass pass = {.input = input,
        .reaction = out_reaction,
        .kind = builtin_kind(KIND_STATEFUL_SET),
        .now = (int64_t)(input->now_ms / MS_PER_S)};
    const struct object *object;
    struct object_key key;
    enum err err = lookup_reconciled(input, &key, &pass.doc, &object);

    tree_init(&pass.tree, input->arena);
    if (err != ERR_OK || object == NULL) {
        return err;
    }
    pass.name = key.name;
    pass.namespace = key.namespace;
    pass.spec = GET(&pass.doc, StatefulSet.spec);
    return reconcile(&pass, object);
}

const struct reactor statefulset_reactor = {.name = "statefulset-controller",
    .version = 8,
    .simulation = REACTOR_JUMPING,
    .on_change = on_change,
    .react = react};
