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

/* NULL and null count as empty, also as values. A list or a map may have `count_max` entries.
 * ERR_INVALID names the key, and never shows a value. */
MUST_USE enum err config_shape_check(
    const struct doc *map, const struct config_key *keys, uint32_t count_max, struct error *error);

#endif
