/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the structure of an LMDB 0.9 file before LMDB maps it. LMDB trusts its pages, so damage
 * in one would end the process with a signal. The same walk finds the unused bytes, in which
 * deleted records remain.
 *
 * Thread   any; blocking. Nobody may write the file meanwhile.
 * Limit    reads every branch and leaf page, but not the overflow pages of large values. Memory is
 *          one bit per page of the file.
 */
#ifndef LOG_REPAIR_LMDB_CHECK_H
#define LOG_REPAIR_LMDB_CHECK_H

#include "base/env.h"

/* A missing or empty file passes. ERR_CORRUPT: `error` names the file and the page. ERR_IO,
 * ERR_NO_MEMORY. */
MUST_USE enum err lmdb_check_file(struct env *env, const char *path, struct error *error);

/* Check the header of the overflow pages, if any, that hold a `value` that LMDB has returned. LMDB
 * frees as many pages as it names. `map` is the address of page 0. */
bool lmdb_check_value(const uint8_t *map, size_t page_size, size_t last_page, struct bytes value);

/* The address of page 0, from two small values that LMDB has returned from different pages. NULL
 * unless the numbers of both pages lead there. */
const uint8_t *lmdb_check_find_map(
    size_t page_size, size_t last_page, struct bytes value, struct bytes other);

#define LMDB_USAGE_PAGES 8192
#define LMDB_PAGE_SIZE_MAX 32768

/* A page uses its first `head` and its last `tail` bytes. */
struct lmdb_page_use {
    uint16_t head, tail;
};

struct lmdb_usage {
    uint64_t file_size;
    size_t page_size;
    struct lmdb_page_use pages[LMDB_USAGE_PAGES];
};

/* Check the file, and find the bytes that its newest transaction uses in the pages from `first` on.
 * Errors as lmdb_check_file(). */
MUST_USE enum err lmdb_check_usage(
    struct env_file *file, uint64_t first, struct lmdb_usage *out_usage);

#endif
