/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/backup_checksum.h"

#include <string.h>

enum { PAGE = 4096, NAME_SIZE = 16 };

/* Name, size, hash, and a key's id or zeros. */
static const char name[NAME_SIZE + 1] = "reckon backup 1\n";

enum { KEY_AT = NAME_SIZE + 8 + SHA256_SIZE };
_Static_assert(KEY_AT + BACKUP_CHECKSUM_KEY_SIZE == BACKUP_CHECKSUM_SIZE, "all of it has room");

const uint8_t *backup_checksum_key(const uint8_t seal[BACKUP_CHECKSUM_SIZE])
{
    static const uint8_t none[BACKUP_CHECKSUM_KEY_SIZE];

    return memcmp(seal, name, NAME_SIZE) == 0 &&
                   memcmp(seal + KEY_AT, none, BACKUP_CHECKSUM_KEY_SIZE) != 0
               ? seal + KEY_AT
               : NULL;
}

void backup_checksum_init(struct backup_checksum *seal)
{
    *seal = (struct backup_checksum){0};
    buffer_init(&seal->block, BACKUP_CHECKSUM_BLOCK);
}

void backup_checksum_deinit(struct backup_checksum *seal)
{
    buffer_deinit(&seal->block);
}

static void end_block(struct backup_checksum *seal)
{
    struct bytes parts[] = {bytes_of(seal->hash, SHA256_SIZE), buffer_bytes(&seal->block)};

    sha256_of_parts(parts, 2, seal->hash);
    buffer_clear(&seal->block);
}

enum err backup_checksum_add(struct backup_checksum *seal, struct bytes bytes)
{
    while (bytes.size > 0) {
        size_t room = BACKUP_CHECKSUM_BLOCK - seal->block.size;
        size_t size = bytes.size < room ? bytes.size : room;
        enum err err = buffer_append(&seal->block, bytes.base, size);
        if (err != ERR_OK) {
            return err;
        }
        seal->size += size;
        bytes = bytes_of(bytes.base + size, bytes.size - size);
        if (seal->block.size == BACKUP_CHECKSUM_BLOCK) {
            end_block(seal);
        }
    }
    return ERR_OK;
}

void backup_checksum_write(struct backup_checksum *seal, uint8_t out_seal[BACKUP_CHECKSUM_SIZE])
{
    if (seal->block.size > 0) {
        end_block(seal);
    }
    memset(out_seal, 0, BACKUP_CHECKSUM_SIZE);
    memcpy(out_seal, name, NAME_SIZE);
    bytes_put_u64(out_seal + NAME_SIZE, seal->size);
    memcpy(out_seal + NAME_SIZE + 8, seal->hash, SHA256_SIZE);
    memcpy(out_seal + KEY_AT, seal->key, BACKUP_CHECKSUM_KEY_SIZE);
    if (backup_checksum_key(out_seal) != NULL) { /* It is covered, too. */
        sha256_of(bytes_of(out_seal + NAME_SIZE + 8, SHA256_SIZE + BACKUP_CHECKSUM_KEY_SIZE),
            out_seal + NAME_SIZE + 8);
    }
}

enum err backup_checksum_expect(uint64_t size, bool *out_is_sealed)
{
    if (size % PAGE != 0 && size % PAGE != BACKUP_CHECKSUM_SIZE) {
        return ERR_CORRUPT;
    }
    *out_is_sealed = size % PAGE != 0;
    return ERR_OK;
}
