/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replaces a function in a unit test. tests/unit/CMakeLists.txt must list the function in `wraps`.
 * The replacement can call the original as __real_NAME().
 */
#ifndef SUPPORT_UNIT_WRAP_H
#define SUPPORT_UNIT_WRAP_H

#define WRAP(type, name, ...)                                                                      \
    type __real_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__)

#endif
