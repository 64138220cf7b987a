/* SPDX-License-Identifier: Apache-2.0 */
/* The `helm rollback` that undoes a release. */
#include "history/releases/undo/release_undo_impl.h"

#include "base/auto.h"
#include "schema/field/field.h"
#include "schema/field_set.h"

enum { CHANGES_MAX = 4096, SCRATCH_MAX = 64 << 20 };

/* -- Conflicts --------------------------------------------------------------------------------- */

struct conflict_search {
    const struct release_undo_request *request;
    uint32_t changes;
    struct bytes key; /* Of the object with a conflict; empty if there is none. */
};

/* The fields that Helm owns by server-side apply, or those of everybody else. */
static struct doc fields_of(struct tree *tree, const struct object *object, bool of_helm)
{
    const struct doc entries = release_undo_peek(tree, object, "metadata", "managedFields");
    struct doc set = doc_object();

    FOR_EACH (entry, &entries) {
        const struct doc *fields = GET(entry, ManagedFieldsEntry.fieldsV1);
        const bool is_helm = TEXT_IS(entry, ManagedFieldsEntry.manager, "helm") &&
                             TEXT_IS(entry, ManagedFieldsEntry.operation, "Apply");

        if (is_helm == of_helm && fields != NULL && field_set_is_valid(fields)) {
            set = field_set_union(tree, &set, fields);
        }
    }
    return set;
}

/* Whether the change took fields from Helm that somebody else still owns. They stay shared if a
 * later release sets the same value. */
static bool takes_fields(
    struct tree *tree, const struct release_reader *reader, const struct past_change *change)
{
    AUTO(object_release) struct object *now = NULL;
    const struct doc had = fields_of(tree, change->before, true);
    const struct doc has = fields_of(tree, change->after, true);
    const struct doc others = fields_of(tree, change->after, false);
    const struct doc lost = field_set_difference(tree, &had, &has);
    const struct doc taken = field_set_intersection(tree, &lost, &others);
    struct doc kept;

    if (tree->err != ERR_OK || field_set_is_empty(&taken)) {
        return false;
    }
    now = reader->get(reader->data, change->key, reader->now);
    kept = fields_of(tree, now, false);
    kept = field_set_intersection(tree, &taken, &kept);
    return tree->err == ERR_OK && !field_set_is_empty(&kept);
}

static enum err on_change(void *data, const struct past_change *change)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    struct conflict_search *search = data;
    const struct release_reader *reader = &search->request->reader;
    struct tree tree = {.arena = &arena};
    const struct doc annotations =
        release_undo_peek(&tree, change->after, "metadata", "annotations");

    if (change->before != NULL &&
        bytes_are_equal(
            tree_text(&annotations, "meta.helm.sh/release-name"), search->request->release->name) &&
        query_is_visible(reader->finder->query, change) && takes_fields(&tree, reader, change)) {
        search->key = release_copy_text(reader->tree, change->key);
        return ERR_CANCELED;
    }
    return ++search->changes == CHANGES_MAX ? ERR_CANCELED : tree.err;
}

/* Helm 4 refuses to set a field that somebody has edited since, as in an attempt at a repair.
 * See helm pkg/action/rollback.go, ForceConflicts. Returns the key of such an object, or empty. */
static struct bytes find_conflict(const struct release_undo_request *request, uint64_t after)
{
    struct conflict_search search = {.request = request};
    const struct past_walk walk = {
        .scope = {.namespace = request->release->namespace, .excludes_noise = true},
        .after = after,
        .to = request->reader.now,
        .who.is_asking = true,
        .status = PAST_STATUS_APPLIED, /* Otherwise managedFields are not exact. */
        .on_change = on_change,
        .on_partial = past_use_known_fields,
        .data = &search};
    const enum err err = past_changes(request->reader.finder->query->log, &walk);

    if (err != ERR_OK && err != ERR_CANCELED && err != ERR_GONE) {
        request->reader.tree->err = err;
    }
    return search.key;
}

/* A rollback applies as its target did, and Helm refuses to force a client-side apply, which has no
 * conflicts (helm, prepareRollback() in pkg/action/rollback.go). The object's field managers at
 * that `revision` show the method. If they do not, the flags select it. */
static const char *choose_flags(
    const struct release_reader *reader, struct bytes key, uint64_t revision)
{
    AUTO(object_release) struct object *object = reader->get(reader->data, key, revision);
    const struct doc entries = release_undo_peek(reader->tree, object, "metadata", "managedFields");
    bool applies = false, updates = false;

    FOR_EACH (entry, &entries) {
        if (TEXT_IS(entry, ManagedFieldsEntry.manager, "helm")) {
            applies |= TEXT_IS(entry, ManagedFieldsEntry.operation, "Apply");
            updates |= TEXT_IS(entry, ManagedFieldsEntry.operation, "Update");
        }
    }
    if (applies == updates) {
        return " --server-side=true --force-conflicts";
    }
    return applies ? " --force-conflicts" : "";
}

/* -- The command ------------------------------------------------------------------------------- */

static bool has_record(const struct release_undo_request *request, struct bytes version)
{
    const struct release_reader *reader = &request->reader;
    struct object_key key = release_undo_decode(request->release->record);
    AUTO(object_release) struct object *record = NULL;

    key.name = text_format(reader->tree->arena, RELEASE_HELM_PREFIX "%.*s.v%.*s",
        TEXT_OF(request->release->name), TEXT_OF(version));
    record = reader->get(reader->data, release_undo_encode(reader->tree, &key), reader->now);
    return record != NULL;
}

static const char *find_overruler(const struct release_undo_request *request)
{
    const struct release_reader *reader = &request->reader;
    AUTO(object_release) struct object *object = NULL;

    object = reader->get(reader->data, request->cause, reader->now);
    if (object == NULL) {
        object = reader->get(reader->data, request->cause, request->release->first - 1);
    }
    return release_undo_overruler(reader->tree, object);
}

static void add_notes(struct tree *tree, const struct release *release, struct release_undo *undo)
{
    const struct release *newest = undo->releases[0],
                         *oldest = undo->releases[undo->count - undo->failed - 1];

    if (oldest != release) {
        release_undo_note(tree, undo,
            text_format(tree->arena, "the workload has not been healthy since revision %.*s",
                TEXT_OF(oldest->version)));
    }
    if (undo->failed > 0) {
        release_undo_note(tree, undo,
            text_format(tree->arena, "this also reverts the failed revisions from %.*s on",
                TEXT_OF(undo->releases[undo->count - 1]->version)));
    }
    if (undo->later > 0) {
        release_undo_note(tree, undo,
            text_format(tree->arena, "this also reverts the later revisions, up to %.*s",
                TEXT_OF(newest->version)));
    }
    if (newest->result == RELEASE_PENDING) {
        release_undo_note(tree, undo,
            text_format(tree->arena, "revision %.*s is pending: if helm still runs, stop it first",
                TEXT_OF(newest->version)));
    }
}

/* Whether a revision lies between `previous` and the oldest release that can be examined. */
static bool has_gap(const struct release_undo *undo, struct bytes previous)
{
    uint64_t good, oldest;

    return text_read_uint(previous, &good) &&
           text_read_uint(undo->releases[undo->count - 1]->version, &oldest) && oldest > good + 1;
}

void release_undo_helm(const struct release_undo_request *request, const struct release *oldest,
    struct release_undo *undo)
{
    const struct release *release = request->release;
    struct tree *tree = request->reader.tree;
    const char *overruler = find_overruler(request);
    const uint64_t deployed = undo->deployed != 0 ? undo->deployed : undo->target;
    struct bytes conflict;
    const char *flags;

    undo->settings.prunes = true;
    if (overruler != NULL) {
        undo->note = text_format(tree->arena,
            "%s manages this Helm release, and would undo a rollback by Helm: revert the change at "
            "its source",
            overruler);
        return;
    }
    if (oldest->previous.size == 0) {
        undo->note = bytes_of_string("Helm has no earlier revision that was deployed");
        return;
    }
    if (!has_record(request, oldest->previous)) {
        undo->note = text_format(tree->arena,
            "Helm no longer has revision %.*s, the last that worked", TEXT_OF(oldest->previous));
        return;
    }
    if (has_gap(undo, oldest->previous)) {
        undo->note = text_format(tree->arena,
            "the history does not show what a rollback to revision %.*s would delete",
            TEXT_OF(oldest->previous));
        return;
    }
    if (!release_undo_add_later(request, undo)) {
        return;
    }
    conflict = find_conflict(request, deployed);
    flags = conflict.size > 0 ? choose_flags(&request->reader, conflict, deployed) : "";
    undo->forces = flags[0] != '\0';
    undo->is_synchronous = true;
    undo->command = text_format(tree->arena, "%s rollback %.*s %.*s -n %.*s%s",
        release_undo_helm_program(release->record),
        TEXT_OF(shell_quote(release->name, tree->arena)),
        TEXT_OF(shell_quote(oldest->previous, tree->arena)), TEXT_OF(release->namespace), flags);
    add_notes(tree, release, undo);
    if (conflict.size > 0) {
        release_undo_note(
            tree, undo, bytes_of_string("this also overwrites later edits of the chart's fields"));
    }
}
