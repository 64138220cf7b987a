/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Libraries that are loaded when something of them is first needed: what few commands use, with all
 * that it needs itself, costs the others neither time at their start nor memory.
 *
 * The functions stand in a table, FUNCTION(name) a line, from which their user makes a struct of
 * pointers and an array of names, both in the order of the table.
 *
 * Thread   any.
 * Promise  a library stays in the process once it was loaded.
 */
#ifndef BASE_LIBRARY_H
#define BASE_LIBRARY_H

#include <stddef.h>

#include "base/err.h"
#include "base/error.h"

/* A pointer to any function: to be called as what it is. */
typedef void (*library_function_fn)(void);

/* Put the functions with these `count` names from the library with the SONAME `name` to
 * `out_functions`. ERR_UNSUPPORTED: the machine has no such library, or an older one. */
MUST_USE enum err library_load(const char *name, const char *const *functions, size_t count,
    library_function_fn *out_functions, struct error *error);

#endif
