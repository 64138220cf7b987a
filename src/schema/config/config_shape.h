/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks that a map of a configuration file has only known keys, each with a value of its type.
 *
 * Thread   any: a pure function.
 */
#ifndef SCHEMA_CONFIG_CONFIG_SHAPE_H
#define SCHEMA_CONFIG_CONFIG_SHAPE_H

#include "base/doc.h"
#include "base/error.h"

struct config_key {
    const char *name; /* NULL ends the list. */
    enum doc_type type;
};

/* Check `map` against `keys`. NULL and null count as empty, and so do null values. A list or map
 * may have at most `count_max` entries. An ERR_INVALID message names the key, but never a value. */
MUST_USE enum err config_shape_check(
    const struct doc *map, const struct config_key *keys, uint32_t count_max, struct error *error);

#endif
