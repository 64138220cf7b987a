/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Typed access to the requests and responses of the history API.
 *
 * After this header, the macros of field.h also take paths that start with a structure of the
 * tables in this directory, such as GET_INT(item, Change.who.revision). All other paths keep their
 * values. The paths have their own header so that a change of these tables recompiles only the
 * files that use them.
 */
#ifndef SCHEMA_HISTORY_HISTORY_FIELD_H
#define SCHEMA_HISTORY_HISTORY_FIELD_H

#include "schema/field/field.h"
#include "schema/history_paths.h"

#undef FIELD
#define FIELD(path) ((field_id)offsetof(struct history_paths, path))

/* The first element of a list; NULL if there is none. */
#define GET_FIRST(doc, path) tree_at(GET_LIST(doc, path), "0")

/* Set a field to `text`, which is not copied, unless that is empty. The path has a single key. */
#define SET_TEXT(tree, object, path, text) tree_set_some(tree, object, KEY_OF(path), text)

/* The key of a field as bytes, for the functions of doc.h. The path has a single key. */
#define KEY_BYTES(path) bytes_of_string(KEY_OF(path))

#endif
