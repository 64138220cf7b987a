/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/rollback.h"

#include "base/text.h"
#include "base/uuid.h"
#include "history/rollback/doc_path.h"
#include "history/rollback/rollback_claim.h"
#include "history/rollback/rollback_impl.h"
#include "history/rollback/rollback_managers.h"
#include "history/rollback/rollback_merge.h"
#include "history/rollback/rollback_owner.h"
#include "history/rollback/rollback_siblings.h"
#include "schema/builtin.h"
#include "schema/schema_validate.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

#define REVISION "metadata annotations deployment.kubernetes.io/revision"

enum { CAPACITY_MIN = 16, RANKS = 3 };

/* One object as of each view; NULL where there was none. */
struct sight {
    const struct schema_kind *kind;
    struct object_key key;
    const struct object *then, *after, *now;
    struct doc was, is; /* The documents of `then` and `now`; null. */
    bool is_asked_for;  /* By its name. */
};

struct plot {
    struct rollback *rollback;
    const struct rollback_source *source;
    const struct rollback_scope *scope;
    const struct rollback_options *options;
    struct tree *tree;
    bool has_only_owned; /* Objects that nobody looks after are no matter. */
};

/* -- Documents --------------------------------------------------------------------------------- */

static bool is_same(const struct doc *a, const struct doc *b)
{
    return a == NULL || b == NULL ? a == b : doc_is_equal(a, b);
}

/* Take out what is empty: whether a map is missing or has nothing in it is no difference. */
static void drop_empty(struct tree *tree, struct doc *object, const char *place)
{
    const struct doc *there = doc_path_get(object, place);

    if (there != NULL && (there->type == DOC_NULL || there->type == DOC_OBJECT) &&
        tree_count(there) == 0) {
        doc_path_set(tree, object, place, NULL);
    }
}

struct doc rollback_restorable_fields(
    struct tree *tree, const struct schema_kind *kind, const struct doc *object)
{
    static const char *const kept[] = {"labels", "annotations", "ownerReferences"};
    struct doc essence = tree_shallow(tree, object);
    struct doc metadata = doc_object();

    (void)kind;
    for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        const struct doc *value =
            doc_get(doc_get(object, bytes_of_string("metadata")), bytes_of_string(kept[i]));
        if (value != NULL) {
            tree_set(tree, &metadata, kept[i], *value);
        }
    }
    tree_set(tree, &essence, "metadata", metadata);
    doc_path_set(tree, &essence, "status", NULL);
    doc_path_set(tree, &essence, "kind", NULL);
    doc_path_set(tree, &essence, "apiVersion", NULL);
    doc_path_set(tree, &essence, REVISION, NULL);
    doc_path_set(tree, &essence, ROLLBACK_RESTARTED, NULL);
    drop_empty(tree, &essence, "metadata labels");
    drop_empty(tree, &essence, "metadata annotations");
    drop_empty(tree, &essence, "spec template metadata annotations");
    return essence;
}

/* -- Steps ------------------------------------------------------------------------------------- */

const char *rollback_verb_name(enum rollback_verb verb)
{
    static const char *const names[] = {
        [ROLLBACK_RESTORE] = "restore",
        [ROLLBACK_UNDELETE] = "undelete",
        [ROLLBACK_DELETE] = "delete",
        [ROLLBACK_REPLACE] = "replace",
        [ROLLBACK_RESTART] = "restart",
        [ROLLBACK_REFUSE] = "refuse",
    };

    return names[verb];
}

enum err rollback_add(struct rollback *rollback, const struct rollback_step *step)
{
    if (rollback->count == rollback->capacity) {
        uint32_t capacity = rollback->capacity == 0 ? CAPACITY_MIN : 2 * rollback->capacity;
        struct rollback_step *grown =
            arena_alloc_array(rollback->tree.arena, capacity, sizeof *grown);
        if (grown == NULL || rollback->count >= ROLLBACK_STEPS_MAX) {
            return grown == NULL ? ERR_NO_MEMORY : ERR_TOO_MANY;
        }
        if (rollback->count > 0) {
            memcpy(grown, rollback->steps, rollback->count * sizeof *grown);
        }
        rollback->steps = grown;
        rollback->capacity = capacity;
    }
    rollback->refused += step->verb == ROLLBACK_REFUSE ? 1 : 0;
    rollback->steps[rollback->count++] = *step;
    return rollback->tree.err;
}

static enum err add_step(struct plot *plot, const struct sight *sight, struct rollback_step step)
{
    step.kind = sight->kind;
    step.key = sight->key;
    step.then = sight->then;
    step.now = sight->now;
    step.old = sight->is;
    return rollback_add(plot->rollback, &step);
}

static enum err refuse(struct plot *plot, const struct sight *sight, struct bytes why)
{
    return add_step(plot, sight, (struct rollback_step){.verb = ROLLBACK_REFUSE, .why = why});
}

static bool is_ending(const struct object *object)
{
    return object_peek_has(object, "metadata", "deletionTimestamp");
}

static enum err refuse_ending(struct plot *plot, const struct sight *sight)
{
    return refuse(
        plot, sight, bytes_of_string("is being deleted: it can come back when it is gone"));
}

/* What is still there when its owner comes back is written once more, as it is: the garbage
 * collector may have decided already that it goes, but expects what it saw. */
static enum err keep(struct plot *plot, const struct sight *sight)
{
    return is_ending(sight->now)
               ? refuse_ending(plot, sight)
               : add_step(plot, sight,
                     (struct rollback_step){.verb = ROLLBACK_UNDELETE, .wanted = sight->is});
}

/* Who manages what: as then, but for the status, which stays. */
static struct doc managers_of(struct tree *tree, const struct doc *was, const struct doc *is)
{
    const struct doc *documents[] = {was, is};
    struct doc managers = doc_array();

    for (int i = 0; i < 2; i++) {
        const struct doc *from = tree_at(documents[i], "metadata.managedFields");
        for (uint32_t j = 0; j < tree_count(from); j++) {
            bool is_of_status = text_is(tree_text(&from->elements[j], "subresource"), "status");
            if (is_of_status == (i == 1)) {
                tree_append(tree, &managers, from->elements[j]);
            }
        }
    }
    return managers;
}

/* -- What is there ----------------------------------------------------------------------------- */

/* Fields that the server gives to an object, and that stay as they are. */
static void keep_given(struct tree *tree, const struct sight *sight, struct doc *model)
{
    static const struct {
        enum builtin kind;
        const char *place;
        bool is_of_another; /* Only where the name went to another object since. */
    } given[] = {
        {KIND_NAMESPACE, "spec", false},
        {KIND_SERVICE, "spec clusterIP", true},
        {KIND_SERVICE, "spec clusterIPs", true},
        {KIND_SERVICE, "spec healthCheckNodePort", true},
    };
    bool is_another = memcmp(object_uid(sight->then), object_uid(sight->now), OBJECT_UID_SIZE) != 0;

    for (size_t i = 0; i < sizeof given / sizeof given[0]; i++) {
        if (given[i].kind == sight->kind->builtin && (is_another || !given[i].is_of_another)) {
            doc_path_set(tree, model, given[i].place, doc_path_get(&sight->is, given[i].place));
        }
    }
    if (sight->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM) {
        rollback_claim_keep(tree, &sight->is, model);
    }
    if (tree_at(&sight->is, "aggregationRule") != NULL) { /* A reactor gathers them. */
        doc_path_set(tree, model, "rules", doc_path_get(&sight->is, "rules"));
    }
}

/* Who sets how many pods the object has, whatever people do; empty: they do. */
static struct bytes find_scaler(const struct plot *plot, const struct sight *sight)
{
    struct bytes tool = rollback_managers_scaler(&sight->is);

    return tool.size > 0 || doc_path_get(&sight->is, "spec replicas") == NULL
               ? tool
               : rollback_managers_autoscaler(
                     plot->source->now, sight->kind, &sight->key, plot->source->arena);
}

/* The essence that the object is to have. */
static enum err find_model(
    struct plot *plot, const struct sight *sight, const struct doc *essence, struct doc *out_model)
{
    const struct rollback_source *source = plot->source;
    struct tree *tree = plot->tree;
    struct doc left;
    bool is_partial;
    enum err err;

    *out_model = rollback_restorable_fields(tree, sight->kind, &sight->was);
    if (source->after != NULL) {
        err = source->open(source->data, sight->kind, sight->after, source->arena, &left);
        if (err != ERR_OK) {
            return err;
        }
        left = rollback_restorable_fields(tree, sight->kind, &left);
        *out_model = rollback_merge(tree, out_model, &left, essence, &is_partial);
    }
    keep_given(tree, sight, out_model);
    if (find_scaler(plot, sight).size > 0) {
        doc_path_set(tree, out_model, "spec replicas", doc_path_get(&sight->is, "spec replicas"));
    }
    return tree->err;
}

/* What people should know: who sets what, whatever they do. */
static struct bytes warn_of_tools(const struct plot *plot, const struct sight *sight)
{
    struct bytes applier = rollback_managers_applier(&sight->is);
    struct bytes scaler = find_scaler(plot, sight);

    return applier.size > 0  ? text_format(plot->source->arena,
                                   "%.*s applies it, and will do so again", TEXT_OF(applier))
           : scaler.size > 0 ? text_format(plot->source->arena, "%.*s sets how many pods there are",
                                   TEXT_OF(scaler))
                             : bytes_of(NULL, 0);
}

/* The object of today with the essence `model`. */
static struct doc make_wanted(struct tree *tree, const struct sight *sight,
    const struct doc *essence, const struct doc *model)
{
    static const char *const kept[] = {"labels", "annotations", "ownerReferences"};
    const struct doc *restarted =
        is_same(doc_path_get(essence, "spec template"), doc_path_get(model, "spec template"))
            ? &sight->is
            : &sight->was;
    struct doc wanted = tree_shallow(tree, model);
    struct doc metadata = tree_shallow(tree, doc_path_get(&sight->is, "metadata"));

    for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        doc_path_set(
            tree, &metadata, kept[i], doc_path_get(doc_path_get(model, "metadata"), kept[i]));
    }
    tree_set(tree, &wanted, "metadata", metadata);
    doc_path_set(tree, &wanted, REVISION, doc_path_get(&sight->is, REVISION));
    doc_path_set(tree, &wanted, ROLLBACK_RESTARTED, doc_path_get(restarted, ROLLBACK_RESTARTED));
    doc_path_set(tree, &wanted, "status", doc_path_get(&sight->is, "status"));
    return wanted;
}

/* What keeps `wanted` from taking the place of what is there, though it could stand by itself;
 * empty: nothing does, or it is wrong whatever there is, which the writer will say. */
static enum err find_immutable(
    struct plot *plot, const struct sight *sight, const struct doc *wanted, struct bytes *out_why)
{
    struct issues change, alone;

    *out_why = bytes_of(NULL, 0);
    issues_init(&change, plot->source->arena);
    issues_init(&alone, plot->source->arena);
    schema_validate(sight->kind, wanted, &sight->is, &change);
    if (change.count > 0) {
        schema_validate(sight->kind, wanted, NULL, &alone);
    }
    if (change.count > alone.count) {
        *out_why = text_format(plot->source->arena, "%.*s: %.*s", TEXT_OF(change.items[0].field),
            TEXT_OF(change.items[0].message));
    }
    return change.err != ERR_OK ? change.err : alone.err;
}

static bool is_left(const struct plot *plot, const struct object *object)
{
    return object != NULL && rollback_owner_left(plot->source, plot->scope, object);
}

static enum err restore(struct plot *plot, const struct sight *sight)
{
    struct tree *tree = plot->tree;
    struct doc essence = rollback_restorable_fields(tree, sight->kind, &sight->is);
    struct rollback_step step = {.verb = ROLLBACK_RESTORE};
    struct bytes immutable;
    struct doc model;
    enum err err = find_model(plot, sight, &essence, &model);

    if (err != ERR_OK || is_same(&essence, &model) || plot->options->only_gone) {
        return err == ERR_OK && is_left(plot, sight->now) ? keep(plot, sight) : err;
    }
    step.wanted = make_wanted(tree, sight, &essence, &model);
    step.managers = managers_of(tree, &sight->was, &sight->is);
    step.why = warn_of_tools(plot, sight);
    err = tree->err == ERR_OK ? find_immutable(plot, sight, &step.wanted, &immutable) : tree->err;
    if (err == ERR_OK && immutable.size > 0) {
        step = (struct rollback_step){
            .verb = plot->options->replaces ? ROLLBACK_REPLACE : ROLLBACK_REFUSE, .why = immutable};
    }
    return err == ERR_OK ? add_step(plot, sight, step) : err;
}

/* -- What is gone ------------------------------------------------------------------------------ */

/* Whether a pod or Job has ended: it must not run once more. */
static bool is_finished(const struct schema_kind *kind, const struct doc *doc)
{
    const struct doc *conditions = tree_at(doc, "status.conditions");
    struct bytes phase = tree_text(tree_at(doc, "status"), "phase");

    if (kind->builtin == KIND_POD) {
        return text_is(phase, "Succeeded") || text_is(phase, "Failed");
    }
    for (uint32_t i = 0; kind->builtin == KIND_JOB && i < tree_count(conditions); i++) {
        struct bytes type = tree_text(&conditions->elements[i], "type");
        if ((text_is(type, "Complete") || text_is(type, "Failed")) &&
            text_is(tree_text(&conditions->elements[i], "status"), "True")) {
            return true;
        }
    }
    return false;
}

static enum err undelete(struct plot *plot, const struct sight *sight)
{
    struct tree *tree = plot->tree;
    const struct doc *was = &sight->was;
    bool is_job = sight->kind->builtin == KIND_JOB;
    bool is_finished_now = is_finished(sight->kind, was);
    struct rollback_step step = {.verb = ROLLBACK_UNDELETE,
        .wanted = tree_shallow(tree, was),
        .managers = managers_of(tree, was, NULL),
        .keeps_uid =
            sight->kind->builtin != KIND_POD && sight->kind->builtin != KIND_SERVICE_ACCOUNT,
        .keeps_status = is_job && is_finished_now};

    if (sight->kind->builtin == KIND_POD && is_finished_now) {
        return ERR_OK;
    }
    if (sight->kind->builtin == KIND_POD) {
        doc_path_set(tree, &step.wanted, "spec nodeName", NULL);
    }
    if (sight->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM &&
        !rollback_claim_find(tree, plot->source->now, &step.wanted)) {
        step.why = bytes_of_string("its volume is gone: it gets an empty one");
    }
    if (sight->kind->builtin == KIND_REPLICA_SET) {
        rollback_siblings_shrink(tree, plot->source->then, plot->source->now, &step.wanted);
    }
    if (is_job && !is_finished_now) {
        step.why = bytes_of_string("begins anew: it had not finished");
    }
    if (sight->kind->builtin == KIND_CRON_JOB) { /* It does not make up for what it missed. */
        struct doc now = doc_string(plot->source->now_text);
        doc_path_set(tree, &step.wanted, "status", NULL);
        doc_path_set(tree, &step.wanted, "status lastScheduleTime", &now);
        step.keeps_status = true;
    }
    rollback_owner_trim(tree, plot->source, plot->scope, sight->key.namespace, &step.wanted);
    return add_step(plot, sight, step);
}

/* -- One object -------------------------------------------------------------------------------- */

/* What the server, its reactors and agents write by themselves. */
static bool is_others(const struct sight *sight)
{
    static const enum builtin kinds[] = {KIND_CERTIFICATE_SIGNING_REQUEST, KIND_EVENT,
        KIND_IP_ADDRESS, KIND_LEASE, KIND_NODE, KIND_PERSISTENT_VOLUME};
    static const char *const marks[] = {
        "endpoints.kubernetes.io/managed-by", "endpointslice.kubernetes.io/managed-by"};
    const struct object *object = sight->now != NULL ? sight->now : sight->then;
    struct bytes value;

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (sight->kind->builtin == kinds[i]) {
            return true;
        }
    }
    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++) {
        if (object_peek_label(object, bytes_of_string(marks[i]), &value)) {
            return true;
        }
    }
    /* Rights that come with the server are its own, but one that was deleted may come back. */
    return (sight->kind->builtin == KIND_CONFIG_MAP &&
               text_is(sight->key.name, "kube-root-ca.crt")) ||
           (sight->now != NULL && object_peek_label(sight->now,
                                      bytes_of_string("kubernetes.io/bootstrapping"), &value));
}

/* What an owner keeps of its past comes back with it, and a Job that still runs goes on. So do the
 * claims that a StatefulSet takes along: those that were made since have data, too. */
static bool comes_with_owner(
    const struct plot *plot, const struct sight *sight, const struct object_owner *owner)
{
    enum builtin kind = sight->kind->builtin;
    bool is_past =
        sight->then != NULL &&
        (kind == KIND_REPLICA_SET || kind == KIND_CONTROLLER_REVISION ||
            (kind == KIND_JOB && (sight->now != NULL || is_finished(sight->kind, &sight->was))));

    return (is_past || kind == KIND_PERSISTENT_VOLUME_CLAIM) &&
           rollback_owner_judge(plot->source, plot->scope, sight->key.namespace, owner) ==
               ROLLBACK_OWNER_RETURNS;
}

/* An object that somebody looks after follows by itself. */
static enum err leave_to_owner(
    struct plot *plot, const struct sight *sight, const struct object_owner *owner)
{
    if (comes_with_owner(plot, sight, owner)) {
        return sight->now == NULL ? undelete(plot, sight) : keep(plot, sight);
    }
    return sight->is_asked_for && !rollback_managers_is_version(sight->then, sight->now)
               ? refuse(plot, sight,
                     text_format(plot->source->arena, "%.*s %.*s looks after it: take that back",
                         TEXT_OF(owner->kind), TEXT_OF(owner->name)))
               : ERR_OK;
}

/* Whether the namespace that the object is in was made since, and takes it along. */
static bool goes_with_namespace(const struct plot *plot, const struct sight *sight)
{
    struct object_key key = {
        .resource = bytes_of_string("namespaces"), .name = sight->key.namespace};

    return key.name.size > 0 && view_get(plot->source->now, &key) != NULL &&
           view_get(plot->source->then, &key) == NULL;
}

/* A claim that nobody has named stays with its data. */
static bool has_data(const struct sight *sight)
{
    return sight->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM && !sight->is_asked_for;
}

/* What others have made of it since `after` is theirs. */
static enum err judge_new(struct plot *plot, const struct sight *sight)
{
    const struct rollback_source *source = plot->source;
    struct doc left, essence;
    enum err err;

    if (plot->options->keeps_new || plot->options->only_gone || is_ending(sight->now) ||
        has_data(sight) || (sight->after == NULL && goes_with_namespace(plot, sight))) {
        return ERR_OK;
    }
    if (sight->after != NULL) {
        err = source->open(source->data, sight->kind, sight->after, source->arena, &left);
        if (err != ERR_OK) {
            return err;
        }
        left = rollback_restorable_fields(plot->tree, sight->kind, &left);
        essence = rollback_restorable_fields(plot->tree, sight->kind, &sight->is);
        if (!is_same(&left, &essence)) {
            return ERR_OK;
        }
    }
    return add_step(plot, sight, (struct rollback_step){.verb = ROLLBACK_DELETE});
}

/* What is to be taken back is no more: others have made or deleted the object since. */
static bool is_overtaken(const struct plot *plot, const struct sight *sight)
{
    return plot->source->after != NULL && (sight->after == NULL) != (sight->now == NULL);
}

static enum err judge(struct plot *plot, const struct sight *sight)
{
    const struct object *shown = sight->now != NULL ? sight->now : sight->then;
    struct object_owner owner;

    if (object_peek_controller(shown, &owner)) {
        return leave_to_owner(plot, sight, &owner);
    }
    if (plot->has_only_owned || is_overtaken(plot, sight)) {
        return ERR_OK;
    }
    if (sight->then == NULL) {
        return judge_new(plot, sight);
    }
    if (rollback_managers_is_version(sight->then, sight->now)) {
        return keep(plot, sight);
    }
    if (rollback_managers_is_redacted(&sight->was)) {
        return refuse(plot, sight, bytes_of_string("its data of then was redacted"));
    }
    if (sight->now == NULL) {
        return undelete(plot, sight);
    }
    return is_ending(sight->now) ? refuse_ending(plot, sight) : restore(plot, sight);
}

static enum err open_both(const struct plot *plot, struct sight *sight)
{
    const struct rollback_source *source = plot->source;
    enum err err = ERR_OK;

    if (sight->then != NULL) {
        err = source->open(source->data, sight->kind, sight->then, source->arena, &sight->was);
    }
    return err == ERR_OK && sight->now != NULL
               ? source->open(source->data, sight->kind, sight->now, source->arena, &sight->is)
               : err;
}

/* Look at one object; what is made for it goes where it needs no step. */
static enum err look(struct plot *plot, struct sight *sight)
{
    struct arena_mark mark = arena_mark(plot->source->arena);
    uint32_t count = plot->rollback->count;
    const struct object *then = sight->then, *now = sight->now;
    enum err err;

    if (then != NULL && is_ending(then)) { /* It was as good as gone. */
        if (now != NULL && memcmp(object_uid(then), object_uid(now), OBJECT_UID_SIZE) == 0) {
            return ERR_OK;
        }
        sight->then = then = NULL;
    }
    if (sight->after != NULL && is_ending(sight->after)) {
        sight->after = NULL;
    }
    if (plot->source->after != NULL && rollback_managers_is_version(then, sight->after)) {
        return ERR_OK;
    }
    if (rollback_managers_is_version(then, now) && !is_left(plot, now)) {
        return ERR_OK;
    }
    err = object_key_decode(object_key_encoded(now != NULL ? now : then), &sight->key);
    if (err != ERR_OK || is_others(sight)) {
        return err == ERR_OK ? ERR_OK : ERR_CORRUPT;
    }
    err = open_both(plot, sight);
    if (err == ERR_OK) {
        err = judge(plot, sight);
    }
    if (err == ERR_OK && plot->rollback->count == count) {
        arena_release(plot->source->arena, mark);
    }
    return err;
}

/* -- All of the scope -------------------------------------------------------------------------- */

/* Look at one object by its key, if one of the views has it. */
static enum err look_at(struct plot *plot, const struct schema_kind *kind,
    const struct object_key *key, bool *out_is_there)
{
    const struct rollback_source *source = plot->source;
    struct sight sight = {.kind = kind,
        .key = *key,
        .then = view_get(source->then, key),
        .now = view_get(source->now, key),
        .is_asked_for = true};

    sight.after = source->after == NULL ? NULL : view_get(source->after, key);
    *out_is_there = sight.then != NULL || sight.now != NULL || sight.after != NULL;
    return sight.then != NULL || sight.now != NULL ? look(plot, &sight) : ERR_OK;
}

/* Look at all objects of a kind, of one namespace unless that is empty. */
static enum err look_at_all(
    struct plot *plot, const struct schema_kind *kind, struct bytes namespace)
{
    const struct rollback_source *source = plot->source;
    struct bytes first = bytes_of(NULL, 0);
    struct object_key_range range;
    struct view_list then, now;
    const struct object *was, *is;
    enum err err = object_key_range_of(
        bytes_of_string(kind->stored_group), bytes_of_string(kind->plural), namespace, &range);

    if (err == ERR_OK) {
        err = view_list_init(&then, source->then, &range, first, 0);
    }
    if (err == ERR_OK) {
        err = view_list_init(&now, source->now, &range, first, 0);
    }
    if (err != ERR_OK) {
        return err;
    }
    was = view_list_next(&then);
    is = view_list_next(&now);
    while (err == ERR_OK && (was != NULL || is != NULL)) {
        int order = was == NULL  ? 1
                    : is == NULL ? -1
                                 : bytes_compare(object_key_encoded(was), object_key_encoded(is));
        struct sight sight = {
            .kind = kind, .then = order <= 0 ? was : NULL, .now = order >= 0 ? is : NULL};
        struct object_key key;
        if (source->after != NULL) {
            err = object_key_decode(
                object_key_encoded(sight.now != NULL ? sight.now : sight.then), &key);
            sight.after = err == ERR_OK ? view_get(source->after, &key) : NULL;
        }
        err = err == ERR_OK ? look(plot, &sight) : err;
        was = order <= 0 ? view_list_next(&then) : was;
        is = order >= 0 ? view_list_next(&now) : is;
    }
    return err;
}

/* Whether this is the form in which objects of the kind are stored, and they are people's. */
static bool is_stored(const struct schema_kind *kind)
{
    struct object_key key = {.group = bytes_of_string(kind->stored_group),
        .resource = bytes_of_string(kind->plural),
        .name = bytes_of_string("any")};

    return key.resource.size > 0 && !text_is(key.group, "reckon.dev") && kind->list != NULL &&
           object_doc_kind(&key) == kind;
}

static enum err look_at_kinds(struct plot *plot, struct bytes namespace)
{
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count);
    enum err err = ERR_OK;

    for (int rank = 0; rank < RANKS; rank++) {
        for (size_t i = 0; err == ERR_OK && i < count; i++) {
            if (rollback_rank(&kinds[i]) == rank && is_stored(&kinds[i]) &&
                (kinds[i].is_namespaced || namespace.size == 0)) {
                err = look_at_all(plot, &kinds[i], namespace);
            }
        }
    }
    return err;
}

/* What an owner that comes back has kept of its past. */
static enum err look_at_past(struct plot *plot, struct bytes namespace)
{
    static const enum builtin kinds[] = {
        KIND_PERSISTENT_VOLUME_CLAIM, KIND_CONTROLLER_REVISION, KIND_JOB, KIND_REPLICA_SET};
    enum err err = ERR_OK;

    plot->has_only_owned = true;
    for (size_t i = 0; err == ERR_OK && i < sizeof kinds / sizeof kinds[0]; i++) {
        err = look_at_all(plot, builtin_kind(kinds[i]), namespace);
    }
    plot->has_only_owned = false;
    return err;
}

/* One object, and what comes with it. */
static enum err look_at_one(struct plot *plot, const struct rollback_scope *scope)
{
    struct object_key key = {.group = bytes_of_string(scope->kind->stored_group),
        .resource = bytes_of_string(scope->kind->plural),
        .namespace = scope->namespace,
        .name = scope->name};
    const struct rollback *rollback = plot->rollback;
    uint32_t count = rollback->count, refused = rollback->refused;
    struct rollback_source whole = *plot->source;
    struct plot rest = *plot;
    bool is_there;
    enum err err = look_at(plot, scope->kind, &key, &is_there);

    if (err != ERR_OK || !is_there) {
        return err != ERR_OK ? err : ERR_NOT_FOUND;
    }
    if (rollback->count == count || rollback->steps[count].verb != ROLLBACK_UNDELETE) {
        return scope->kind->builtin == KIND_NAMESPACE && rollback->refused == refused &&
                       plot->source->after == NULL
                   ? look_at_kinds(plot, scope->name)
                   : ERR_OK;
    }
    /* What went because the object did comes back with it. */
    whole.after = NULL;
    rest.source = &whole;
    return scope->kind->builtin == KIND_NAMESPACE ? look_at_kinds(&rest, scope->name)
                                                  : look_at_past(&rest, scope->namespace);
}

static enum err look_at_scope(struct plot *plot)
{
    enum err err = ERR_OK;

    if (plot->scope->kind == NULL) {
        return look_at_kinds(plot, bytes_of(NULL, 0));
    }
    for (int rank = 0; rank < RANKS; rank++) {
        for (const struct rollback_scope *scope = plot->scope; err == ERR_OK && scope != NULL;
             scope = scope->also) {
            if (rollback_rank(scope->kind) == rank) {
                err = look_at_one(plot, scope);
            }
        }
    }
    return err;
}

static enum err open_stored(void *data, const struct schema_kind *kind, const struct object *object,
    struct arena *arena, struct doc *out_doc)
{
    (void)data;
    return object_doc_of(object, kind, 0, arena, out_doc);
}

enum err rollback_plan(struct rollback *rollback, const struct rollback_source *given,
    const struct rollback_scope *scope, const struct rollback_options *options)
{
    struct rollback_source source = *given;
    struct plot plot = {.rollback = rollback,
        .source = &source,
        .scope = scope,
        .options = options,
        .tree = &rollback->tree};
    enum err err;

    *rollback = (struct rollback){0};
    tree_init(&rollback->tree, source.arena);
    source.open = source.open != NULL ? source.open : open_stored;
    err = look_at_scope(&plot);
    if (err == ERR_OK && scope->also != NULL) {
        rollback_order(rollback);
    }
    return err == ERR_OK ? rollback_note_readers(rollback, &source, options->restarts) : err;
}
