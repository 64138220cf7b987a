/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The name of an object on a terminal: "configmap/settings -n shop", which kubectl and reckon take
 * as arguments. Scripts read the output in pipes, files, JSON and CSV, so each command keeps its
 * own spelling there.
 *
 * Thread   the main thread.
 */
#ifndef CLI_OUTPUT_OBJECT_NAME_H
#define CLI_OUTPUT_OBJECT_NAME_H

#include <stdio.h>

#include "base/arena.h"
#include "state/object_key.h"

/* Say whether the command prints a format for programs, such as JSON. By default it does not. */
void object_name_set_machine_output(bool is_machine_output);

/* Whether `file` is a terminal that gets text for people, and therefore these names. */
bool object_name_is_used(FILE *file);

/* "TYPE/NAME -n NAMESPACE", with the type in lower case and without the parts that are empty. Like
 * the following results, it is not escaped, and empty if the arena is full. */
struct bytes object_name_format(
    struct arena *arena, struct bytes type, struct bytes namespace, struct bytes name);

/* The same for a key. The type of a built-in object is singular, and any other is RESOURCE.GROUP.
 */
struct bytes object_name_of_key(struct arena *arena, struct object_key key);

/* The name for a sentence on standard output. Unless that is a terminal, it is `prefix` and
 * "NAMESPACE/NAME". */
struct bytes object_name_in_sentence(
    struct arena *arena, struct bytes prefix, struct object_key key);

#endif
