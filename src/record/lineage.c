/* SPDX-License-Identifier: Apache-2.0 */
#include "record/lineage.h"

#include "base/check.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "record/contrast_patch.h"
#include "schema/builtin.h"
#include "state/object_doc.h"

/* -- Who --------------------------------------------------------------------------------------- */

/* What kubectl says that it does, or the name of another program. */
static struct bytes program_of(const struct actor *actor)
{
    struct bytes rest = actor->agent;
    struct bytes name = {0};

    if (actor->command.size > 0) {
        return actor->command;
    }
    (void)text_next(&rest, '/', &name);
    return name;
}

struct cause {
    uint64_t index;
    uint64_t revision;
};

static enum err on_cause(void *data, const struct archive_entry *entry)
{
    struct cause *cause = data;

    cause->revision = entry->index == cause->index ? entry->revision : 0;
    return ERR_CANCELED;
}

/* The newest entry that led to it, and its first revision where it is still kept. */
static void set_cause(
    const struct lineage *lineage, struct tree *tree, const struct causes *causes, struct doc *who)
{
    struct cause cause = {.index = causes->count == 0 ? 0 : causes->indices[causes->count - 1]};
    struct doc because = doc_object();

    if (cause.index == 0) {
        return;
    }
    if (recall_log_read(lineage->log, cause.index, on_cause, &cause) != ERR_CANCELED) {
        cause.revision = 0;
    }
    tree_set(tree, &because, "entry", doc_int((int64_t)cause.index));
    if (cause.revision > 0) {
        tree_set(tree, &because, "revision", doc_int((int64_t)cause.revision));
    }
    tree_set(tree, who, "because", because);
}

static void set_text(struct tree *tree, struct doc *who, const char *key, struct bytes text)
{
    if (text.size > 0) {
        tree_set(tree, who, key, tree_copy_text(tree, text));
    }
}

struct doc lineage_who(
    const struct lineage *lineage, struct tree *tree, const struct recall_change *change)
{
    const struct actor *actor = &change->header->actor;
    const struct causes *causes = &change->header->causes;
    uint64_t time_ms = change->header->time_ms;
    char time[TIMESTAMP_SIZE + 1];
    struct doc who = doc_object();

    timestamp_write(time_ms < TIMESTAMP_MS_MAX ? time_ms : TIMESTAMP_MS_MAX, time);
    tree_set(tree, &who, "revision", doc_int((int64_t)change->revision));
    tree_set(tree, &who, "entry", doc_int((int64_t)change->index));
    set_text(tree, &who, "time", bytes_of_string(time));
    set_text(tree, &who, "user", actor->user);
    set_text(tree, &who, "with", program_of(actor));
    set_text(tree, &who, "reactor", causes->reactor);
    set_cause(lineage, tree, causes, &who);
    if (change->origin != NULL && change->origin->has_request) {
        set_text(tree, &who, "verb", change->origin->request.verb);
        set_text(tree, &who, "subresource", change->origin->request.subresource);
        set_text(tree, &who, "session", change->origin->request.session);
        set_text(tree, &who, "reason", change->origin->request.reason);
    }
    if (change->origin != NULL && change->origin->back != 0) {
        tree_set(tree, &who, "back", doc_int((int64_t)change->origin->back));
    }
    if (lineage->flags & LINEAGE_ACTORS) {
        set_text(tree, &who, "address", actor->source);
        set_text(tree, &who, "credential", actor->credential);
        set_text(tree, &who, "agent", actor->agent);
    }
    return who;
}

/* -- Objects ----------------------------------------------------------------------------------- */

struct doc lineage_object(struct tree *tree, struct bytes key)
{
    const struct schema_kind *kind;
    struct object_key parts;
    struct doc object = doc_object();

    if (object_key_decode(key, &parts) != ERR_OK) {
        return object;
    }
    kind = object_doc_kind(&parts);
    set_text(
        tree, &object, "type", kind == NULL ? parts.resource : bytes_of_string(kind->singular));
    set_text(tree, &object, "group", parts.group);
    set_text(tree, &object, "resource", parts.resource);
    set_text(tree, &object, "namespace", parts.namespace);
    set_text(tree, &object, "name", parts.name);
    return object;
}

bool lineage_is_told(const struct lineage *lineage, const struct recall_change *change)
{
    struct object_key key;

    if (object_key_decode(change->key, &key) != ERR_OK || object_doc_kind(&key) == NULL ||
        (!(lineage->flags & LINEAGE_ALL) && recall_scope_is_noise(&key))) {
        return false;
    }
    return lineage->is_allowed == NULL || lineage->is_allowed(lineage->data, change);
}

static enum err open_object(const struct lineage *lineage, const struct schema_kind *kind,
    const struct object *object, struct arena *arena, struct doc *out_doc)
{
    return lineage->open == NULL ? object_doc_of(object, kind, 0, arena, out_doc)
                                 : lineage->open(lineage->data, kind, object, arena, out_doc);
}

/* Two versions of an object; the documents are null where there is none. */
struct pair {
    const struct schema_kind *kind;
    struct doc old, new;
};

static enum err open_pair(const struct lineage *lineage, const struct object *before,
    const struct object *after, struct arena *arena, struct pair *out_pair)
{
    struct object_key key;
    enum err err = object_key_decode(object_key_encoded(after == NULL ? before : after), &key);

    *out_pair = (struct pair){.old = doc_null(), .new = doc_null()};
    if (err != ERR_OK) {
        return err;
    }
    out_pair->kind = object_doc_kind(&key);
    CHECK(out_pair->kind != NULL); /* Others are not told of. */
    if (before != NULL) {
        err = open_object(lineage, out_pair->kind, before, arena, &out_pair->old);
    }
    return err == ERR_OK && after != NULL
               ? open_object(lineage, out_pair->kind, after, arena, &out_pair->new)
               : err;
}

enum err lineage_compare(const struct lineage *lineage, struct tree *tree,
    const struct object *before, const struct object *after, unsigned flags,
    struct contrast *out_contrast)
{
    struct pair pair;
    enum err err = open_pair(lineage, before, after, tree->arena, &pair);

    *out_contrast = (struct contrast){0};
    if (err == ERR_OK) {
        flags |= lineage->flags & LINEAGE_SECRETS ? CONTRAST_SECRETS : 0;
        contrast_find(tree, pair.kind, &pair.old, &pair.new, flags, out_contrast);
    }
    return err;
}

enum err lineage_patch(const struct lineage *lineage, struct tree *tree,
    const struct object *before, const struct object *after, struct doc *out_patch)
{
    struct pair pair;
    enum err err = open_pair(lineage, before, after, tree->arena, &pair);

    if (err == ERR_OK && pair.kind->builtin == KIND_SECRET && !(lineage->flags & LINEAGE_SECRETS)) {
        return ERR_FORBIDDEN;
    }
    if (err == ERR_OK) {
        *out_patch = contrast_patch(tree, pair.kind, &pair.old, &pair.new, CONTRAST_PATCH_WRITABLE);
    }
    return err;
}

enum err lineage_document(const struct lineage *lineage, struct tree *tree,
    const struct object *object, struct doc *out_doc)
{
    struct pair pair;
    enum err err = open_pair(lineage, NULL, object, tree->arena, &pair);

    if (err == ERR_OK && pair.kind->builtin == KIND_SECRET && !(lineage->flags & LINEAGE_SECRETS)) {
        return ERR_FORBIDDEN;
    }
    *out_doc = tree_shallow(tree, &pair.new);
    return err;
}

enum err lineage_tell(const struct lineage *lineage, struct tree *tree, struct arena *scratch,
    const struct recall_change *change, struct doc *out_told)
{
    bool is_change = change->before != NULL && change->after != NULL;
    bool is_all = lineage->flags & LINEAGE_ALL;
    struct contrast contrast = {0};
    struct doc told = doc_object(), fields;
    struct tree work;
    enum err err = ERR_OK;

    *out_told = doc_null();
    arena_reset(scratch);
    tree_init(&work, scratch);
    if (is_change) {
        err = lineage_compare(
            lineage, &work, change->before, change->after, is_all ? CONTRAST_STATUS : 0, &contrast);
    }
    if (err != ERR_OK || work.err != ERR_OK || (is_change && !is_all && contrast.count == 0)) {
        return err != ERR_OK ? err : work.err;
    }
    tree_set(tree, &told, "object", lineage_object(tree, change->key));
    tree_set(tree, &told, "change",
        doc_text(is_change                ? "changed"
                 : change->before == NULL ? "created"
                                          : "deleted"));
    if (is_change) {
        fields = contrast_doc(&work, &contrast);
        err = work.err == ERR_OK ? doc_copy(&fields, tree->arena, &fields) : work.err;
        tree_set(tree, &told, "fields", fields);
    }
    tree_set(tree, &told, "who", lineage_who(lineage, tree, change));
    *out_told = told;
    return err != ERR_OK ? err : tree->err;
}
