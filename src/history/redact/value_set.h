/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Values that are to be forgotten, and whether a text still has one of them.
 *
 * A text is looked through once for each size that values have, by a hash that rolls along: with
 * many values it takes no longer than with one.
 *
 * Owner    init/deinit; texts are copied.
 * Thread   one at a time.
 * Limit    the bytes given at init.
 */
#ifndef HISTORY_REDACT_VALUE_SET_H
#define HISTORY_REDACT_VALUE_SET_H

#include "base/arena.h"
#include "base/map.h"

/* Bytes from which on a value is no chance find in another text. */
#define VALUE_SET_TELLING 8

struct value_set {
    struct arena arena;
    struct map values; /* By size and hash. */
    size_t *sizes;     /* Of the telling ones, each once, in order. */
    size_t sizes_count, sizes_capacity;
};

void value_set_init(struct value_set *set, size_t size_max);

/* Accepts a zeroed set. */
void value_set_deinit(struct value_set *set);

/* An empty text is none. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err value_set_add(struct value_set *set, struct bytes text);

/* Whether `text` is one of the values, or has a telling one in it. */
bool value_set_has(const struct value_set *set, struct bytes text);

#endif
