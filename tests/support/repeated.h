/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Large documents for tests of limits, from a short pattern.
 *
 * Owner    the arena.
 */
#ifndef SUPPORT_REPEATED_H
#define SUPPORT_REPEATED_H

#include "base/arena.h"

/* `pattern` with each "<COUNT:TEXT>" replaced by COUNT copies of TEXT, with commas between them;
 * "<COUNT*TEXT>" has no commas. In TEXT "#" is the copy's number, from 1, and "^" is that number as
 * two bytes of an IPv4 address: "0.1". "@" is its lowest byte in hexadecimal. An apostrophe stands
 * for a double quote. */
const char *repeated_text(struct arena *arena, const char *pattern);

#endif
