/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Release builds zero all local variables (cmake/hardening.cmake). UNINITIALIZED exempts one. It is
 * for large variables on the path of every request or pod that are always written before they are
 * read.
 */
#ifndef BASE_UNINITIALIZED_H
#define BASE_UNINITIALIZED_H

#define UNINITIALIZED __attribute__((uninitialized))

#endif
