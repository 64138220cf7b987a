/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/backup_checksum.h"

#include <string.h>

#include "base/try.h"

enum { PAGE = 4096, MAGIC_SIZE = 16 };

/* The trailer holds this magic string, the data size, the hash, and a key ID or zeros. */
static const char magic[MAGIC_SIZE + 1] = "reckon backup 1\n";

enum { KEY_AT = MAGIC_SIZE + 8 + SHA256_SIZE };
_Static_assert(KEY_AT + BACKUP_CHECKSUM_KEY_SIZE == BACKUP_CHECKSUM_SIZE, "all of it has room");

const uint8_t *backup_checksum_key(const uint8_t trailer[BACKUP_CHECKSUM_SIZE])
{
    static const uint8_t none[BACKUP_CHECKSUM_KEY_SIZE];

    return memcmp(trailer, magic, MAGIC_SIZE) == 0 &&
                   memcmp(trailer + KEY_AT, none, BACKUP_CHECKSUM_KEY_SIZE) != 0
               ? trailer + KEY_AT
               : NULL;
}

void backup_checksum_init(struct backup_checksum *checksum)
{
    *checksum = (struct backup_checksum){0};
    buffer_init(&checksum->block, BACKUP_CHECKSUM_BLOCK);
}

void backup_checksum_deinit(struct backup_checksum *checksum)
{
    buffer_deinit(&checksum->block);
}

static void end_block(struct backup_checksum *checksum)
{
    struct bytes parts[] = {bytes_of(checksum->hash, SHA256_SIZE), buffer_bytes(&checksum->block)};

    sha256_of_parts(parts, 2, checksum->hash);
    buffer_clear(&checksum->block);
}

enum err backup_checksum_add(struct backup_checksum *checksum, struct bytes bytes)
{
    while (bytes.size > 0) {
        size_t room = BACKUP_CHECKSUM_BLOCK - checksum->block.size;
        size_t size = bytes.size < room ? bytes.size : room;

        TRY(buffer_append(&checksum->block, bytes.base, size));
        checksum->size += size;
        bytes = bytes_of(bytes.base + size, bytes.size - size);
        if (checksum->block.size == BACKUP_CHECKSUM_BLOCK) {
            end_block(checksum);
        }
    }
    return ERR_OK;
}

void backup_checksum_write(
    struct backup_checksum *checksum, uint8_t out_trailer[BACKUP_CHECKSUM_SIZE])
{
    if (checksum->block.size > 0) {
        end_block(checksum);
    }
    memset(out_trailer, 0, BACKUP_CHECKSUM_SIZE);
    memcpy(out_trailer, magic, MAGIC_SIZE);
    bytes_put_u64(out_trailer + MAGIC_SIZE, checksum->size);
    memcpy(out_trailer + MAGIC_SIZE + 8, checksum->hash, SHA256_SIZE);
    memcpy(out_trailer + KEY_AT, checksum->key, BACKUP_CHECKSUM_KEY_SIZE);
    if (backup_checksum_key(out_trailer) != NULL) { /* The hash also covers the key ID. */
        sha256_of(bytes_of(out_trailer + MAGIC_SIZE + 8, SHA256_SIZE + BACKUP_CHECKSUM_KEY_SIZE),
            out_trailer + MAGIC_SIZE + 8);
    }
}

enum err backup_checksum_expect(uint64_t size, bool *out_has_trailer)
{
    if (size % PAGE != 0 && size % PAGE != BACKUP_CHECKSUM_SIZE) {
        return ERR_CORRUPT;
    }
    *out_has_trailer = size % PAGE != 0;
    return ERR_OK;
}
