/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Measures work without a clock by counting the calls of memcmp() in our own code.
 *
 * The tests in schema/ and those named *_growth_test.c are linked with --wrap to intercept them.
 */
#ifndef SUPPORT_WORK_H
#define SUPPORT_WORK_H

#include <stdint.h>

/* Comparisons so far. */
uint64_t work_done(void);

#endif
