/* SPDX-License-Identifier: Apache-2.0 */
/* Overwrites the unused bytes of the archive's file, in which LMDB leaves deleted records. */
#include "base/auto.h"
#include "base/try.h"
#include "log/erasure/archive_erasure.h"
#include "log/repair/lmdb_check.h"

/* Bytes in use are never written, so neither a reader nor a power cut sees a difference. */
static enum err zero_range(struct env_file *file, uint64_t offset, size_t size)
{
    static const uint8_t zeros[LMDB_PAGE_SIZE_MAX];
    uint8_t content[LMDB_PAGE_SIZE_MAX];
    struct bytes unused = bytes_of(zeros, size);

    TRY(env_file_read(file, offset, content, size, &unused.size));
    return memcmp(content, zeros, unused.size) != 0 ? env_file_write(file, offset, &unused, 1)
                                                    : ERR_OK;
}

enum err archive_erasure_zero_pages(struct env *env, const char *path, uint64_t *page)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    struct lmdb_usage usage;
    uint64_t next = *page;

    TRY(env_file_open(env, path, 0, &file, NULL));
    TRY(lmdb_check_usage(file, *page, &usage));
    /* A commit that failed may have written beyond the last page, so the file's size counts. */
    for (; next < *page + LMDB_USAGE_PAGES && next * usage.page_size < usage.file_size; next++) {
        const struct lmdb_page_use use = usage.pages[next - *page];
        const size_t size = usage.page_size - use.head - use.tail;

        if (size != 0) {
            TRY(zero_range(file, next * usage.page_size + use.head, size));
        }
    }
    TRY(env_file_sync(file));
    *page = next * usage.page_size < usage.file_size ? next : 0;
    return ERR_OK;
}
