/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Early return on an error. Locals that own something must be declared with AUTO (base/auto.h).
 */
#ifndef BASE_TRY_H
#define BASE_TRY_H

#include "base/err.h"

/* Evaluate the argument once. Unless the result is ERR_OK, return it from the enclosing function.
 */
#define TRY(...)                                                                                   \
    do {                                                                                           \
        enum err try_result = (__VA_ARGS__);                                                       \
        if (try_result != ERR_OK) {                                                                \
            return try_result;                                                                     \
        }                                                                                          \
    } while (0)

#endif
