/* SPDX-License-Identifier: Apache-2.0 */
#include "server/repair/purge_list.h"

#include "base/sha256.h"

/* Older versions ignore all numbers with this bit but the last. */
#define FLAG (UINT64_C(1) << 63)
#define MAGIC UINT64_C(0xff31736567727570) /* "purges1" */

enum { WORD = 8, HEADER = 2 * WORD };

static uint64_t checksum(const uint8_t *file, size_t size)
{
    const struct bytes content = bytes_of(file + HEADER, size - HEADER);
    uint8_t hash[32];

    sha256_of_parts(&content, 1, hash);
    return FLAG | bytes_get_u64(hash);
}

enum err purge_list_encode(
    const uint64_t *indexes, size_t count, uint64_t cleaning, struct buffer *out)
{
    size_t size = PURGE_LIST_OVERHEAD + count * WORD;
    uint8_t *file = buffer_reserve(out, size);

    if (file == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < count; i++) {
        bytes_put_u64(file + HEADER + i * WORD, indexes[i]);
    }
    bytes_put_u64(file + size - WORD, FLAG | cleaning);
    bytes_put_u64(file, MAGIC);
    bytes_put_u64(file + WORD, checksum(file, size));
    buffer_commit(out, count > 0 || cleaning != 0 ? size : 0);
    return ERR_OK;
}

enum err purge_list_decode(struct bytes file, struct purge_list *out_list)
{
    uint64_t cleaning = 0;

    if (file.size % WORD != 0) {
        return ERR_CORRUPT;
    }
    if (file.size > 0 && bytes_get_u64(file.base) == MAGIC) {
        if (file.size < PURGE_LIST_OVERHEAD ||
            bytes_get_u64(file.base + WORD) != checksum(file.base, file.size)) {
            return ERR_CORRUPT;
        }
        file = bytes_of(file.base + HEADER, file.size - HEADER);
    }
    if (file.size > 0 && bytes_get_u64(file.base + file.size - WORD) >= FLAG) {
        file.size -= WORD;
        cleaning = bytes_get_u64(file.base + file.size) - FLAG;
    }
    for (size_t at = 0; at < file.size; at += WORD) {
        if (bytes_get_u64(file.base + at) == 0 || bytes_get_u64(file.base + at) >= FLAG) {
            return ERR_CORRUPT;
        }
    }
    *out_list = (struct purge_list){.indexes = file, .cleaning = cleaning};
    return ERR_OK;
}
