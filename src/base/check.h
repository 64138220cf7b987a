/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks: for our own mistakes, on in every build.
 *
 * What a disk, a peer or a user can cause gets an error instead. One condition each, so that the
 * message names the one that failed. Invariants are numbered in docs/internals/invariants.md.
 */
#ifndef BASE_CHECK_H
#define BASE_CHECK_H

#define CHECK(condition)                                                                           \
    (__builtin_expect(!(condition), 0) ? check_failed(#condition, __FILE__, __LINE__, __func__)    \
                                       : (void)0)

/* Marks a place that cannot be reached. */
#define UNREACHABLE() check_failed("unreachable", __FILE__, __LINE__, __func__)

/* Print the failed condition with its place on standard error and abort. */
_Noreturn void check_failed(
    const char *condition, const char *file, int line, const char *function);

#endif
