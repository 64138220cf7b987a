/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/query_why.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "history/replay/command_body.h"
#include "state/command.h"
#include "state/object_doc.h"

enum { SCRATCH_MAX = 256 << 20, NOWHERE = -1 };

/* What is to be looked at: a version of an object, or what an entry did to one. */
struct target {
    struct object_key_bytes key;
    uint64_t index; /* The entry; 0: the newest version up to */
    uint64_t to;    /* this revision; 0: the last. */
    int from;       /* Place of the step that led here. */
};

struct tracing {
    const struct history_query *history_query;
    struct tree *tree;
    struct arena scratch;
    struct target *targets; /* Those before `next` are done. */
    uint32_t count, next;
    struct doc steps;
    uint64_t index; /* Of the entry that is looked at; 0: any. */
    bool is_found;
    bool is_hidden; /* It is there, but not for the asker. */
};

/* -- Entries ----------------------------------------------------------------------------------- */

struct lookup {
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
        bool is_of_api = object_doc_kind(&operation.key) != NULL;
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

/* Why the chain ends with this change; NULL: it goes on. */
static const char *follow(struct tracing *tracing, const struct past_change *change)
{
    const struct causes *causes = &change->header->causes;
    const struct origin *origin = change->origin;
    uint32_t trigger = origin != NULL && origin->has_look ? origin->look.trigger : 0;
    struct target target = {.from = (int)tracing->steps.count, .to = change->revision - 1};
    bool is_all = tracing->history_query->flags & QUERY_ALL;
    bool has_causes = false;

    if (past_who_asks(change->header)) {
        return "request";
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

    if (tracing->index != 0 && change->index != tracing->index) {
        return ERR_OK;
    }
    /* What led to something is told, whatever it was. */
    history_query.flags |= tracing->index != 0 ? QUERY_ALL : 0;
    if (!query_is_shown(&history_query, change)) {
        tracing->is_hidden = true;
        return ERR_OK;
    }
    err = query_describe(&history_query, tracing->tree, &tracing->scratch, change, &step);
    if (err != ERR_OK || step.type == DOC_NULL) {
        return err;
    }
    end = follow(tracing, change);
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
