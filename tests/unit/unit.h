/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Self-registering cmocka tests. A test file includes this header and defines its cases with TEST
 * or TEST_WITH. They run in the order of the file. A file that needs a main() of its own calls
 * unit_run() from it.
 */
#ifndef UNIT_UNIT_H
#define UNIT_UNIT_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "support/unit/unit_file.h"

/* The body finds what `setup` stored in `*cmocka_state`. Either function may be NULL. */
#define TEST_WITH(name, setup, teardown)                                                           \
    static void name(void **cmocka_state);                                                         \
    __attribute__((constructor(1000 + __LINE__))) static void register_##name(void)                \
    {                                                                                              \
        unit_register(                                                                             \
            UNIT_FILE, (struct CMUnitTest)cmocka_unit_test_setup_teardown(name, setup, teardown)); \
    }                                                                                              \
    static void name(__attribute__((unused)) void **cmocka_state)

#define TEST(name) TEST_WITH(name, NULL, NULL)

void unit_register(const char *file, struct CMUnitTest test);

/* Run this file's tests between `setup` and `teardown`, which may be NULL, and return the exit
 * code. A file without tests fails. */
int unit_run(CMFixtureFunction setup, CMFixtureFunction teardown);

#endif
