/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Structured input for fuzz targets. An input is a list of parts, separated by a line "--". Unlike
 * length prefixes, separators survive the insertions and deletions of the fuzzer.
 *
 * Owner    parts point into the input; documents belong to the arena.
 */
#ifndef SUPPORT_FUZZING_FUZZ_INPUT_H
#define SUPPORT_FUZZING_FUZZ_INPUT_H

#include "base/buffer.h"
#include "base/doc.h"
#include "schema/builtin.h"

/* Take the next part off `rest`. False: nothing is left. */
bool fuzz_input_next(struct bytes *rest, struct bytes *out_part);

/* Take the first byte off `part`; 0 if it is empty. */
uint8_t fuzz_input_byte(struct bytes *part);

/* Take everything up to `separator` off `part`; empty if nothing is left. */
struct bytes fuzz_input_field(struct bytes *part, char separator);

/* The same as a number in `radix`; 0 if it is not one. */
uint64_t fuzz_input_number(struct bytes *part, char separator, int radix);

/* Decode the next part as an object in YAML, with its defaults. It is not validated. False: there
 * is no such object, and `out_object` is an empty one. */
bool fuzz_input_object(
    struct bytes *rest, enum builtin kind, struct arena *arena, struct doc *out_object);

/* Append a tar entry with a valid checksum. `entry` is a line "TYPE MODE OWNER NAME LINK", and then
 * the content. TYPE is the type flag of ustar; for "x", each line of the content is a pax record
 * "key=value". `out` must have room for it. */
void fuzz_input_tar_entry(struct bytes entry, struct buffer *out);

#endif
