/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/query_why.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "history/replay/command_body.h"
#include "state/command.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"

enum { SCRATCH_MAX = 256 << 20, NOWHERE = -1 };

/* What is to be looked at: a version of an object, or what an entry did to one. */
struct target {
    struct object_key_bytes key;
    uint64_t index;   /* The entry; 0: the newest version up to */
    uint64_t to;      /* this revision; 0: the last. */
    int from;         /* Place of the step that led here. */
    bool is_inferred; /* Wanted is the last change of the object's generation. */
};

struct tracing {
    const struct history_query *history_query;
    struct tree *tree;
    struct arena scratch;
    struct target *targets; /* Those before `next` are done. */
    uint32_t count, next;
    struct doc steps;
    uint64_t index; /* Of the entry that is looked at; 0: any. */
    bool is_inferred;
    bool is_found;
    bool is_hidden; /* It is there, but not for the asker. */
};

/* -- Entries ----------------------------------------------------------------------------------- */

struct lookup {
    const struct view *types;
    uint64_t index;
    const struct object_key_bytes *wanted; /* The operation with this key, else the first on an
                                              object of the API, else the first; NULL: */
    uint32_t place;                        /* the one at this place. */
    struct object_key_bytes key;           /* Its key; empty: there is none. */
    bool is_of_api;                        /* Such an object has it. */
    uint64_t revision;                     /* First one of the entry. */
    uint32_t operations;
};

static enum err on_entry(void *data, const struct archive_entry *entry)
{
    struct lookup *lookup = data;
    AUTO(command_body_deinit) struct command_body body = {0};
    struct command_reader reader;
    struct entry_header header;
    struct operation operation;

    if (entry->index != lookup->index || entry->entry.type != ENTRY_COMMAND ||
        entry->entry.body.size < ENTRY_SALT_SIZE ||
        entry_header_decode(entry->entry.header, &header) != ERR_OK) {
        return ERR_CANCELED;
    }
    lookup->revision = entry->revision;
    lookup->operations = entry->operations;
    command_body_open_entry(&body, header.kind, entry);
    command_body_read(&body, &reader);
    for (uint32_t i = 0; command_reader_next(&reader, &operation); i++) {
        struct object_key_bytes key;
        bool is_of_api = registry_kind_of(lookup->types, &operation.key) != NULL;
        bool is_wanted;
        if (object_key_encode(&operation.key, &key) != ERR_OK) {
            return ERR_CANCELED;
        }
        is_wanted = lookup->wanted == NULL ? i == lookup->place
                                           : bytes_are_equal(object_key_bytes_of(&key),
                                                 object_key_bytes_of(lookup->wanted));
        if (is_wanted ||
            (lookup->wanted != NULL && (i == 0 || (is_of_api && !lookup->is_of_api)))) {
            lookup->key = key;
            lookup->is_of_api = is_of_api;
        }
        if (is_wanted) {
            return ERR_CANCELED;
        }
    }
    return ERR_CANCELED;
}

/* False: the entry is not kept, or has no such operation any more. */
static bool look_up(const struct history_query *history_query, struct lookup *lookup)
{
    lookup->types = history_query->types;
    return past_log_read(history_query->log, lookup->index, on_entry, lookup) == ERR_CANCELED &&
           lookup->key.size > 0;
}

/* -- What leads to what ------------------------------------------------------------------------ */

static void add_target(struct tracing *tracing, const struct target *target)
{
    for (uint32_t i = 0; i < tracing->count; i++) {
        if (target->index != 0 && tracing->targets[i].index == target->index) {
            return; /* Several lead to the same entry. */
        }
    }
    if (tracing->count < QUERY_WHY_MAX) {
        tracing->targets[tracing->count++] = *target;
    }
}

/* The object that a reactor looked at when it decided so. */
static struct object_key_bytes about_of(
    const struct history_query *history_query, const struct past_change *change)
{
    struct lookup lookup = {.index = change->index};
    struct object_key_bytes key = {.size = (uint16_t)change->key.size};
    const struct origin_look *look =
        change->origin != NULL && change->origin->has_look ? &change->origin->look : NULL;

    memcpy(key.base, change->key.base, change->key.size);
    if (look != NULL && look->about.size > 0 && look->about.size <= sizeof key.base) {
        key.size = (uint16_t)look->about.size;
        memcpy(key.base, look->about.base, look->about.size);
    } else if (look != NULL && look->about.size == 0) {
        lookup.place = look->operation;
        key = look_up(history_query, &lookup) ? lookup.key : key;
    }
    return key;
}

/* An operator records no causes. It most likely acted on the custom resource that controls the
 * object, or on the one whose status it wrote. False if this is no such write. */
static bool infer_cause(
    const struct tracing *tracing, const struct past_change *change, struct target *target)
{
    const struct view *types = tracing->history_query->types;
    const struct object *object = change->after != NULL ? change->after : change->before;
    const struct schema_kind *kind;
    struct object_owner owner;
    struct object_key key;

    if (change->header->actor.command.size > 0 || /* kubectl */
        object_key_decode(change->key, &key) != ERR_OK) {
        return false;
    }
    kind = registry_kind_of(types, &key);
    if (kind == NULL || kind->custom == NULL || change->origin == NULL ||
        !text_is(change->origin->request.subresource, "status")) {
        kind = object_peek_controller(object, &owner)
                   ? registry_kind_referenced(types, owner.version, owner.kind)
                   : NULL;
        if (kind == NULL || kind->custom == NULL) {
            return false;
        }
        key = (struct object_key){.group = bytes_of_string(kind->group),
            .resource = bytes_of_string(kind->plural),
            .namespace = kind->is_namespaced ? key.namespace : bytes_of(NULL, 0),
            .name = owner.name};
    }
    target->is_inferred = target->to > 0 && object_key_encode(&key, &target->key) == ERR_OK;
    return target->is_inferred;
}

static bool changes_generation(const struct past_change *change)
{
    return change->before == NULL || change->after == NULL ||
           object_peek_int(change->before, "metadata", "generation") !=
               object_peek_int(change->after, "metadata", "generation");
}

static struct doc managers_of(const struct object *object, struct arena *arena)
{
    struct bytes packed =
        object == NULL ? bytes_of(NULL, 0) : object_peek_value(object, "metadata", "managedFields");
    struct doc managers;

    return packed.size > 0 && doc_msgpack_decode(packed, arena, &managers, NULL) == ERR_OK &&
                   managers.type == DOC_ARRAY
               ? managers
               : doc_array();
}

/* Name the field manager whose entry is the newest of those that the change added or replaced. */
static void set_manager(struct tracing *tracing, const struct past_change *change, struct doc *step)
{
    struct doc before = managers_of(change->before, &tracing->scratch);
    struct doc after = managers_of(change->after, &tracing->scratch);
    const struct doc *newest = NULL;

    for (uint32_t i = 0; i < after.count; i++) {
        const struct doc *entry = &after.elements[i];

        if (!tree_has(&before, entry) &&
            bytes_compare(tree_text(entry, "time"), tree_text(newest, "time")) >= 0) {
            newest = entry;
        }
    }
    if (newest != NULL) {
        tree_set(tracing->tree, step, "manager",
            tree_copy_text(tracing->tree, tree_text(newest, "manager")));
    }
}

/* Why the chain ends with this change; NULL: it goes on. */
static const char *follow(
    struct tracing *tracing, const struct past_change *change, struct doc *step)
{
    const struct causes *causes = &change->header->causes;
    const struct origin *origin = change->origin;
    uint32_t trigger = origin != NULL && origin->has_look ? origin->look.trigger : 0;
    struct target target = {.from = (int)tracing->steps.count, .to = change->revision - 1};
    bool is_all = tracing->history_query->flags & QUERY_ALL;
    bool has_causes = false;

    if (past_who_asks(change->header)) {
        if (!infer_cause(tracing, change, &target)) {
            return "request";
        }
        set_manager(tracing, change, step);
        add_target(tracing, &target);
        return NULL;
    }
    target.key = about_of(tracing->history_query, change);
    for (uint32_t i = causes->count; i > 0 && (is_all || i == causes->count); i--) {
        target.index = causes->indices[i - 1];
        if (target.index < change->index) {
            add_target(tracing, &target);
            has_causes = true;
        }
    }
    if (has_causes) {
        return NULL;
    }
    target.index = 0;
    if (trigger == ORIGIN_TIME || trigger == ORIGIN_QUOTA || trigger == ORIGIN_HEARD) {
        return trigger == ORIGIN_HEARD ? "report" : "time";
    }
    if (change->before == NULL && causes->reactor.size == 0) {
        return "report";
    }
    if (target.to == 0) {
        return "kept";
    }
    add_target(tracing, &target);
    return NULL;
}

static enum err on_change(void *data, const struct past_change *change)
{
    struct tracing *tracing = data;
    struct history_query history_query = *tracing->history_query;
    const char *end;
    struct doc step;
    enum err err;

    if ((tracing->index != 0 && change->index != tracing->index) ||
        (tracing->is_inferred && !changes_generation(change))) {
        return ERR_OK;
    }
    /* What led to something is told, whatever it was. */
    history_query.flags |= tracing->index != 0 || tracing->is_inferred ? QUERY_ALL : 0;
    if (!query_is_shown(&history_query, change)) {
        tracing->is_hidden = true;
        return ERR_OK;
    }
    err = query_describe(&history_query, tracing->tree, &tracing->scratch, change, &step);
    if (err != ERR_OK || step.type == DOC_NULL) {
        return err;
    }
    end = follow(tracing, change, &step);
    if (tracing->is_inferred) {
        tree_set(tracing->tree, &step, "inferred", doc_bool(true));
    }
    if (end != NULL) {
        tree_set(tracing->tree, &step, "end", doc_text(end));
    }
    tree_append(tracing->tree, &tracing->steps, step);
    tracing->is_found = true;
    return tracing->tree->err == ERR_OK ? ERR_CANCELED : tracing->tree->err;
}

/* -- The chain --------------------------------------------------------------------------------- */

/* Look at the next target; where nothing of it is kept the step that led there is the last. */
static enum err look(struct tracing *tracing)
{
    const struct target *target = &tracing->targets[tracing->next++];
    struct lookup lookup = {.index = target->index, .wanted = &target->key};
    struct past_walk walk = {.scope = {.key = object_key_bytes_of(&target->key)},
        .to = target->to,
        .is_newest_first = true,
        .on_change = on_change,
        .data = tracing};
    enum err err = ERR_NOT_FOUND;

    tracing->index = target->index;
    tracing->is_inferred = target->is_inferred;
    tracing->is_found = tracing->is_hidden = false;
    if (target->index == 0) {
        err = past_changes(tracing->history_query->log, &walk);
    } else if (look_up(tracing->history_query, &lookup)) {
        walk.scope.key = object_key_bytes_of(&lookup.key);
        walk.after = lookup.revision - 1;
        walk.to = lookup.revision + lookup.operations - 1;
        err = past_changes(tracing->history_query->log, &walk);
    }
    if (tracing->is_found) {
        return ERR_OK;
    }
    if (target->from != NOWHERE && tracing->tree->err == ERR_OK) {
        tree_set(tracing->tree, &tracing->steps.elements[target->from], "end",
            doc_text(tracing->is_hidden ? "hidden" : "kept"));
    }
    return err == ERR_GONE || err == ERR_NOT_FOUND ? ERR_OK : err;
}

static int64_t entry_of(const struct doc *step)
{
    return tree_int(doc_get(step, bytes_of_string("who")), "entry");
}

static int compare_steps(const void *a, const void *b)
{
    int64_t left = entry_of(a), right = entry_of(b);

    return (left < right) - (left > right);
}

enum err query_why_make(const struct history_query *history_query, struct bytes key, uint64_t to,
    struct arena *arena, struct doc *out_answer)
{
    struct tree tree;
    struct tracing tracing = {.history_query = history_query, .tree = &tree, .steps = doc_array()};
    struct target first = {.key.size = (uint16_t)key.size, .to = to, .from = NOWHERE};
    struct doc answer = doc_object();
    enum err err = ERR_OK;

    if (key.size > sizeof first.key.base) {
        return ERR_INVALID;
    }
    memcpy(first.key.base, key.base, key.size);
    tree_init(&tree, arena);
    arena_init(&tracing.scratch, SCRATCH_MAX);
    tracing.targets = arena_alloc_array(arena, QUERY_WHY_MAX, sizeof *tracing.targets);
    if (tracing.targets == NULL) {
        return ERR_NO_MEMORY;
    }
    add_target(&tracing, &first);
    while (err == ERR_OK && tracing.next < tracing.count) {
        err = look(&tracing);
    }
    arena_deinit(&tracing.scratch);
    if (err != ERR_OK || tracing.steps.count == 0) {
        return err != ERR_OK ? err : ERR_NOT_FOUND;
    }
    qsort(
        tracing.steps.elements, tracing.steps.count, sizeof *tracing.steps.elements, compare_steps);
    tree_set(&tree, &answer, "steps", tracing.steps);
    *out_answer = answer;
    return tree.err;
}
