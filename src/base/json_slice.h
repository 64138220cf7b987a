/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds parts of a JSON text without decoding it, for texts that exceed the limits of a document.
 *
 * Owner    results point into the text.
 * Thread   any: pure functions.
 * Promise  linear time at any depth. The text is not validated: a part of a malformed text is
 *          arbitrary, but lies within it.
 */
#ifndef BASE_JSON_SLICE_H
#define BASE_JSON_SLICE_H

#include "base/bytes.h"

/* The text of the member `key`, which needs no escapes, of the object `text`; empty if absent. */
struct bytes json_slice_member(struct bytes text, const char *key);

/* Consume the next element of `rest`, which is initially a whole JSON array. Returns false after
 * the last element. */
bool json_slice_next(struct bytes *rest, struct bytes *out_element);

#endif
