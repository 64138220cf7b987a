/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An excerpt: the objects of a scope, as they were behind one entry after the other. It begins with
 * a chapter, of which only the sections are read that it needs, when it needs them.
 *
 * Owner    the caller's storage; deinit accepts a zeroed one. Log and scope are borrowed.
 * Thread   one at a time, any that may call the archive's R functions.
 * Errors   ERR_GONE: what it began with is no longer kept; ERR_CORRUPT, ERR_IO, ERR_NO_MEMORY.
 * Promise  each object of the scope is that which every server had behind the same entry; one whose
 *          data was purged is what is left of it (redacted.h).
 */
#ifndef RECORD_EXCERPT_H
#define RECORD_EXCERPT_H

#include "record/chapter_guide.h"
#include "record/sieve.h"

struct excerpt {
    const struct recall_log *log;
    const struct recall_scope *scope;
    uint64_t index; /* Of the last entry that was applied. */
    struct object_map map;
    struct chapter_head head;   /* Private. */
    struct chapter_guide guide; /* Private. */
    bool *is_read;              /* Private: of each section; NULL: there are none. */
    struct buffer records;      /* Private. */
};

/* Begin at or before entry `index`, as near to it as there is a state. */
MUST_USE enum err excerpt_init(struct excerpt *excerpt, const struct recall_log *log,
    const struct recall_scope *scope, uint64_t index);

void excerpt_deinit(struct excerpt *excerpt);

/* What an entry did to objects of the scope; lives until the call ends. */
typedef enum err (*excerpt_change_fn)(
    void *data, const struct sieve_catch *caught, const struct change_list *changes);

/* Apply the entries up to `last`, which is there, and call `on_change` for each that changed
 * objects of the scope until it fails: that code is returned. NULL: nobody is told. */
MUST_USE enum err excerpt_play(struct excerpt *excerpt, struct hindsight *hindsight, uint64_t last,
    excerpt_change_fn on_change, void *data);

/* Have `map` hold all objects of the scope, not only those that were changed. */
MUST_USE enum err excerpt_complete(struct excerpt *excerpt);

/* `map` as a view whose last revision is `revision`, with a reference for the caller. Nothing is
 * found by its index. */
struct view *excerpt_view(const struct excerpt *excerpt, uint64_t revision);

#endif
