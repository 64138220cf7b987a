/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A set of values to redact, with a test of whether a text still contains one of them.
 *
 * The text is scanned with a rolling hash, once for each distinct value length. More values of the
 * same length do not make the scan slower.
 *
 * Owner    init/deinit; values are copied.
 * Thread   one at a time.
 * Limit    the byte count passed to init.
 */
#ifndef HISTORY_REDACT_VALUE_SET_H
#define HISTORY_REDACT_VALUE_SET_H

#include "base/arena.h"
#include "base/map.h"

/* Minimum length at which a value is unlikely to occur in another text by coincidence. */
#define VALUE_SET_TELLING 8

struct value_set {
    struct arena arena;
    struct map values; /* By size and hash. */
    size_t *sizes;     /* Distinct sizes of at least VALUE_SET_TELLING, sorted. */
    size_t sizes_count, sizes_capacity;
};

void value_set_init(struct value_set *set, size_t size_max);

/* Accepts a zeroed set. */
void value_set_deinit(struct value_set *set);

/* An empty text is ignored. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err value_set_add(struct value_set *set, struct bytes text);

/* Whether `text` equals one of the values, or contains one of at least VALUE_SET_TELLING bytes. */
bool value_set_has(const struct value_set *set, struct bytes text);

#endif
