/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Quoting for the commands that reckon prints.
 *
 * Thread   any: a pure function.
 */
#ifndef BASE_SHELL_QUOTE_H
#define BASE_SHELL_QUOTE_H

#include "base/arena.h"
#include "base/bytes.h"

/* `word` itself, or a copy in quotes if a POSIX shell would interpret it. Empty if the arena is
 * full. */
struct bytes shell_quote(struct bytes word, struct arena *arena);

#endif
