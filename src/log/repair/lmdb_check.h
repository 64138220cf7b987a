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

/* The address of page 0, from a small value that LMDB has returned. */
const uint8_t *lmdb_check_find_map(size_t page_size, struct bytes value);

#define LMDB_ERASE_PAGES 8192

/* Check the file, then durably zero every byte that the newest transaction does not use, in
 * LMDB_ERASE_PAGES pages from `*page` on. Nobody may read an older transaction. `*page` advances,
 * and becomes 0 at the end of the file. Errors as lmdb_check_file(); a damaged file is not changed.
 */
MUST_USE enum err lmdb_check_erase(struct env *env, const char *path, uint64_t *page);

#endif
