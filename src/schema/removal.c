/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/removal.h"

#include "schema/builtin.h"
#include "schema/moment.h"

#define FOREGROUND_FINALIZER "foregroundDeletion"
#define ORPHAN_FINALIZER "orphan"

/* The time that a pod gets which is not being deleted yet. */
static int64_t first_grace(const struct removal_options *options, const struct doc *pod)
{
    const struct doc *spec = doc_get(pod, bytes_of_string("spec"));
    struct bytes phase = tree_text(doc_get(pod, bytes_of_string("status")), "phase");
    int64_t grace = options->grace_seconds != REMOVAL_GRACE_DEFAULT
                        ? options->grace_seconds
                        : tree_int(spec, "terminationGracePeriodSeconds");

    if (tree_text(spec, "nodeName").size == 0 || tree_is_word(phase, "Succeeded") ||
        tree_is_word(phase, "Failed")) {
        return 0;
    }
    return grace < 0 ? 1 : grace;
}

static void set_time(struct tree *tree, struct doc *metadata, int64_t seconds)
{
    struct moment moment = {.seconds = seconds};
    char text[MOMENT_TEXT_MAX];
    size_t size = moment_write(&moment, false, text);

    tree_set(tree, metadata, "deletionTimestamp", tree_copy_text(tree, bytes_of(text, size)));
}

/* Say since when it is being deleted, and how long it has; counts as a change of what is wanted. */
static void mark(struct tree *tree, struct doc *metadata, int64_t now, int64_t grace)
{
    int64_t generation = tree_int(metadata, "generation");

    if (tree_at(metadata, "deletionGracePeriodSeconds") == NULL && generation > 0) {
        tree_set(tree, metadata, "generation", doc_int(generation + 1));
    }
    if (tree_text(metadata, "deletionTimestamp").size == 0) {
        set_time(tree, metadata, now + grace);
    }
    tree_set(tree, metadata, "deletionGracePeriodSeconds", doc_int(grace));
}

static bool is_propagation(struct bytes finalizer)
{
    return tree_is_word(finalizer, ORPHAN_FINALIZER) ||
           tree_is_word(finalizer, FOREGROUND_FINALIZER);
}

/* Whether the object's finalizers say already how its dependents are to go. */
static bool has_propagation(const struct doc *metadata)
{
    const struct doc *finalizers = doc_get(metadata, bytes_of_string("finalizers"));

    for (uint32_t i = 0; i < tree_count(finalizers); i++) {
        if (is_propagation(doc_bytes(&finalizers->elements[i]))) {
            return true;
        }
    }
    return false;
}

/* Returns whether the finalizers have changed. */
static bool set_propagation(
    struct tree *tree, struct doc *metadata, enum removal_propagation propagation)
{
    const struct doc *old = doc_get(metadata, bytes_of_string("finalizers"));
    struct doc finalizers = doc_array();
    bool is_changed = false;

    if (propagation == REMOVAL_AS_SET_ELSE_ORPHAN && !has_propagation(metadata)) {
        propagation = REMOVAL_ORPHAN;
    }
    if (propagation == REMOVAL_AS_SET || propagation == REMOVAL_AS_SET_ELSE_ORPHAN) {
        return false;
    }
    for (uint32_t i = 0; i < tree_count(old); i++) {
        struct bytes name = doc_bytes(&old->elements[i]);
        bool is_wanted = true;
        if (tree_is_word(name, ORPHAN_FINALIZER)) {
            is_wanted = propagation == REMOVAL_ORPHAN;
        } else if (tree_is_word(name, FOREGROUND_FINALIZER)) {
            is_wanted = propagation == REMOVAL_FOREGROUND;
        } else {
            tree_append(tree, &finalizers, old->elements[i]);
            continue;
        }
        is_changed = is_changed || !is_wanted;
    }
    if (propagation != REMOVAL_BACKGROUND) {
        tree_append(tree, &finalizers,
            doc_text(propagation == REMOVAL_ORPHAN ? ORPHAN_FINALIZER : FOREGROUND_FINALIZER));
    }
    is_changed = is_changed || finalizers.count != tree_count(old);
    if (is_changed && finalizers.count > 0) {
        tree_set(tree, metadata, "finalizers", finalizers);
    } else if (is_changed) {
        (void)doc_object_remove(metadata, bytes_of_string("finalizers"));
    }
    return is_changed;
}

/* A pod whose time runs: it can only be shortened. Returns whether it was. */
static bool shorten(
    struct tree *tree, const struct removal_options *options, struct doc *metadata, int64_t left)
{
    int64_t grace = options->grace_seconds;
    struct moment end;

    if (grace == REMOVAL_GRACE_DEFAULT || grace >= left ||
        moment_parse(tree_text(metadata, "deletionTimestamp"), &end) != ERR_OK) {
        return false;
    }
    end.seconds -= left - grace;
    /* A deadline in the past would end the tokens of a pod that still runs. */
    if (grace > 0 && end.seconds < options->now) {
        end.seconds = options->now;
        grace = 1;
    }
    set_time(tree, metadata, end.seconds);
    tree_set(tree, metadata, "deletionGracePeriodSeconds", doc_int(grace));
    return true;
}

/* The content of a namespace goes first, to which its own finalizers see. */
static enum removal_outcome mark_namespace(
    struct tree *tree, const struct removal_options *options, struct doc *object)
{
    const struct doc *there = doc_get(object, bytes_of_string("metadata"));
    const struct doc *old = doc_get(object, bytes_of_string("status"));
    struct doc metadata = there == NULL ? doc_object() : tree_shallow(tree, there);
    struct doc status = tree_count(old) == 0 ? doc_object() : tree_shallow(tree, old);

    if (tree_text(&metadata, "deletionTimestamp").size > 0) {
        return REMOVAL_PENDING;
    }
    set_time(tree, &metadata, options->now);
    (void)set_propagation(tree, &metadata, options->propagation);
    tree_set(tree, &status, "phase", doc_text("Terminating"));
    *object = tree_shallow(tree, object);
    tree_set(tree, object, "metadata", metadata);
    tree_set(tree, object, "status", status);
    return removal_is_complete(builtin_kind(KIND_NAMESPACE), object) ? REMOVAL_NOW : REMOVAL_MARKED;
}

enum removal_outcome removal_begin(struct tree *tree, const struct schema_kind *kind,
    const struct removal_options *options, struct doc *object)
{
    const struct doc *there = doc_get(object, bytes_of_string("metadata"));
    struct doc metadata = there == NULL ? doc_object() : tree_shallow(tree, there);
    bool is_deleting = tree_text(&metadata, "deletionTimestamp").size > 0;
    int64_t left = tree_int(&metadata, "deletionGracePeriodSeconds");
    bool is_changed;

    if (kind->builtin == KIND_NAMESPACE) {
        return mark_namespace(tree, options, object);
    }
    if (is_deleting && left > 0 && !shorten(tree, options, &metadata, left)) {
        return REMOVAL_PENDING;
    }
    if (!is_deleting && kind->is_graceful) {
        mark(tree, &metadata, options->now, first_grace(options, object));
    }
    is_changed = set_propagation(tree, &metadata, options->propagation) || left > 0 || !is_deleting;
    if (tree_count(doc_get(&metadata, bytes_of_string("finalizers"))) > 0) {
        mark(tree, &metadata, options->now, tree_int(&metadata, "deletionGracePeriodSeconds"));
    }
    if (!is_changed && tree_count(doc_get(&metadata, bytes_of_string("finalizers"))) > 0) {
        return REMOVAL_PENDING;
    }
    *object = tree_shallow(tree, object);
    tree_set(tree, object, "metadata", metadata);
    return tree_count(doc_get(&metadata, bytes_of_string("finalizers"))) > 0 ||
                   tree_int(&metadata, "deletionGracePeriodSeconds") > 0 ||
                   (options->marks_first && kind->is_graceful && !is_deleting)
               ? REMOVAL_MARKED
               : REMOVAL_NOW;
}

bool removal_is_complete(const struct schema_kind *kind, const struct doc *object)
{
    const struct doc *metadata = doc_get(object, bytes_of_string("metadata"));

    return tree_text(metadata, "deletionTimestamp").size > 0 &&
           tree_int(metadata, "deletionGracePeriodSeconds") == 0 &&
           tree_count(doc_get(metadata, bytes_of_string("finalizers"))) == 0 &&
           (kind->builtin != KIND_NAMESPACE || tree_count(tree_at(object, "spec.finalizers")) == 0);
}
