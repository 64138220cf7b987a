/* SPDX-License-Identifier: Apache-2.0 */
/* Turns an incident's candidates into its cause, the evidence for it, and the way to undo it. */
#include "history/incidents/incidents_impl.h"

#include "base/text.h"
#include "history/query/query_why.h"
#include "state/object_peek.h"

/* The steps of the why query for a version of an object; NULL if there are none. */
static const struct doc *trace(
    struct incident_analysis *analysis, struct bytes key, uint64_t revision, struct arena *arena)
{
    struct history_query query = *analysis->search->query;
    struct doc *answer = arena_alloc(arena, sizeof *answer);
    enum err err = answer == NULL ? ERR_TOO_BIG : ERR_OK;

    query.flags &= ~(unsigned)QUERY_ALL;
    if (err == ERR_OK) {
        err = query_why_make(&query, key, revision, arena, answer);
    }
    if (err != ERR_NOT_FOUND && err != ERR_GONE) {
        incidents_fail(analysis->search, err);
    }
    return err == ERR_OK ? tree_at(answer, "steps") : NULL;
}

/* Whether the log records the change as a cause of the failing pod, or of the symptom itself. */
static bool is_recorded(struct incident_analysis *analysis, const struct incident_candidate *cause)
{
    const struct object *pod = analysis->pod;
    const struct doc *steps;

    if (analysis->incident->because == cause->index) {
        return true;
    }
    if (pod == NULL || !bytes_are_equal(cause->key, analysis->holder)) {
        return false;
    }
    steps =
        trace(analysis, object_key_encoded(pod), object_created_revision(pod), &analysis->arena);
    for (uint32_t i = 0; i < tree_count(steps); i++) {
        if ((uint64_t)tree_int(tree_at(&steps->elements[i], "who"), "entry") == cause->index) {
            return true;
        }
    }
    return false;
}

/* An operator wrote the object: the change to blame, and to undo, is that of its custom resource.
 */
static void follow_owner(struct incident_analysis *analysis, struct incident_candidate *cause)
{
    const struct doc *steps =
        trace(analysis, cause->key, cause->revision, analysis->search->tree.arena);
    const struct doc *last = tree_count(steps) < 2 ? NULL : &steps->elements[steps->count - 1];

    if (last != NULL && tree_is_true(last, "inferred") &&
        text_is(tree_text(last, "end"), "request")) {
        *cause = (struct incident_candidate){
            .revision = (uint64_t)tree_int(tree_at(last, "who"), "revision"),
            .index = (uint64_t)tree_int(tree_at(last, "who"), "entry"),
            .item = *last,
            .relation = "the custom resource that controls it"};
        (void)doc_object_remove(&cause->item, bytes_of_string("end"));
        (void)doc_object_remove(&cause->item, bytes_of_string("inferred"));
    }
}

/* -- Undo -------------------------------------------------------------------------------------- */

struct bytes incidents_quote(struct bytes word, struct arena *arena)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:@";
    struct bytes quoted = bytes_of_string("");
    size_t size = 0;

    while (size < word.size && strchr(plain, word.base[size]) != NULL) {
        size++;
    }
    if (size == word.size) {
        return word;
    }
    for (size_t i = 0; i < word.size; i++) {
        struct bytes part =
            word.base[i] == '\'' ? bytes_of_string("'\\''") : bytes_of(word.base + i, 1);

        quoted = text_format(arena, "%.*s%.*s", TEXT_OF(quoted), TEXT_OF(part));
    }
    return text_format(arena, "'%.*s'", TEXT_OF(quoted));
}

static struct doc make_rollback(
    struct incident_analysis *analysis, const struct incident_candidate *cause)
{
    static const char *const parts[] = {"group", "resource", "namespace", "name"};
    struct tree *tree = &analysis->search->tree;
    const struct doc *named = tree_at(&cause->item, "object");
    struct bytes namespace = tree_text(named, "namespace");
    struct bytes word = text_format(&analysis->arena, "%.*s/%.*s",
        TEXT_OF(tree_text(named, "type")), TEXT_OF(tree_text(named, "name")));
    uint64_t to = incidents_before_entry(
        analysis->search, cause->deleted != 0 ? cause->deleted : cause->revision);
    struct doc undo = doc_object(), request = doc_object(), object = doc_object();
    struct doc objects = doc_array();

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        tree_set_some(tree, &object, parts[i], tree_text(named, parts[i]));
    }
    tree_append(tree, &objects, object);
    tree_set(tree, &request, "objects", objects);
    tree_set(tree, &request, "to", doc_uint(to));
    tree_set(tree, &request, "until", doc_uint(cause->revision));
    if (cause->needs_restart) {
        tree_set(tree, &request, "restart", doc_bool(true));
    }
    tree_set(tree, &undo, "command",
        tree_format(tree, "reckon rollback %.*s%s%.*s --to %llu --until %llu%s",
            TEXT_OF(incidents_quote(word, &analysis->arena)), namespace.size > 0 ? " -n " : "",
            (int)namespace.size, namespace.size > 0 ? (const char *)namespace.base : "",
            (unsigned long long)to, (unsigned long long)cause->revision,
            cause->needs_restart ? " --restart" : ""));
    tree_set(tree, &undo, "request", request);
    return undo;
}

/* Null if the change cannot be undone, or if its controller would only make it again. */
static struct doc make_undo(
    struct incident_analysis *analysis, const struct incident_candidate *cause)
{
    struct tree *tree = &analysis->search->tree;
    const struct object *pod = analysis->pod;
    struct doc undo = doc_object();
    struct object_key key;

    if (cause->command.size > 0) {
        tree_set(tree, &undo, "command", tree_copy_text(tree, cause->command));
        return undo;
    }
    if (incidents_kind(cause->key) == KIND_NODE || cause->has_controller ||
        tree_text(tree_at(&cause->item, "who"), "reactor").size > 0) {
        return doc_null();
    }
    undo = make_rollback(analysis, cause);
    /* As in Kubernetes, a StatefulSet waits for its broken pod instead of replacing it. */
    if (incidents_kind(cause->key) == KIND_STATEFUL_SET && pod != NULL &&
        incidents_may_read(analysis->search, object_key_encoded(pod), object_revision(pod)) &&
        object_key_decode(object_key_encoded(pod), &key) == ERR_OK) {
        tree_set(tree, &undo, "then",
            tree_format(tree, "kubectl delete pod %.*s -n %.*s", TEXT_OF(key.name),
                TEXT_OF(key.namespace)));
    }
    return undo;
}

/* -- The finding ------------------------------------------------------------------------------- */

static struct doc explain_nothing(struct incident_analysis *analysis)
{
    struct tree *tree = &analysis->search->tree;
    struct bytes node = analysis->failed_node;

    if (node.size > 0 &&
        incidents_may_read(analysis->search, incidents_key(KIND_NODE, node, node, &analysis->arena),
            analysis->seen.revision)) {
        return tree_format(tree, "no change explains this: node %.*s is not ready", TEXT_OF(node));
    }
    if (analysis->incident->onset.revision <= analysis->search->oldest.revision) {
        return doc_text("no change explains this: it began before the retained history");
    }
    return doc_text("no change explains this");
}

static void set_cause(struct incident_analysis *analysis, struct doc *finding)
{
    struct tree *tree = &analysis->search->tree;
    struct incident_candidate cause = analysis->candidates[0];
    bool was_recorded;
    struct doc undo;

    if (cause.item.type == DOC_NULL) {
        tree_set(tree, finding, "explanation",
            doc_text("caused by a change to an object that you may not read"));
        tree_set(tree, finding, "hidden", doc_bool(true));
        return;
    }
    if (cause.has_controller) {
        follow_owner(analysis, &cause);
    }
    was_recorded = is_recorded(analysis, &cause);
    tree_set(tree, finding, "explanation",
        was_recorded ? tree_format(tree, "the log records that this change led to the %s",
                           analysis->pod != NULL ? "failing pod" : "symptom")
                     : tree_format(tree, "it concerns %s", cause.relation));
    tree_set(tree, &cause.item, "evidence", doc_text(was_recorded ? "recorded" : "dependency"));
    undo = make_undo(analysis, &cause);
    if (undo.type != DOC_NULL) {
        tree_set(tree, &cause.item, "undo", undo);
    }
    tree_set(tree, finding, "cause", cause.item);
}

void incidents_conclude(struct incident_analysis *analysis)
{
    struct tree *tree = &analysis->search->tree;
    const struct object *pod = analysis->pod;
    /* The state of a pod on a failed node says nothing about its configuration. */
    bool is_lost =
        pod != NULL && analysis->failed_node.size > 0 &&
        bytes_are_equal(object_peek_text(pod, "spec", "nodeName"), analysis->failed_node);
    bool has_cause =
        analysis->count > 0 && analysis->candidates[0].weight > WEIGHT_RELATED && !is_lost;
    struct doc finding = doc_object(), others = doc_array();

    if (has_cause) {
        set_cause(analysis, &finding);
    } else {
        tree_set(tree, &finding, "explanation", explain_nothing(analysis));
    }
    for (uint32_t i = has_cause; i < analysis->count; i++) {
        struct incident_candidate *other = &analysis->candidates[i];

        if (other->item.type == DOC_NULL) {
            continue;
        }
        if (has_cause && other->weight == analysis->candidates[0].weight) {
            tree_set(tree, &other->item, "equallyLikely", doc_bool(true));
        }
        tree_append(tree, &others, other->item);
    }
    if (others.count > 0) {
        tree_set(tree, &finding, "candidates", others);
    }
    analysis->incident->finding = finding;
}
