/* SPDX-License-Identifier: Apache-2.0 */
#include "log/proof.h"

/* The chain covers headers; a header covers its body, which may have been purged. */
static enum err check_command(const struct entry *entry, uint64_t *inout_revisions)
{
    uint8_t hash[ENTRY_HASH_SIZE];
    struct entry_header header;

    if (entry_header_decode(entry->header, &header) != ERR_OK) {
        return ERR_CORRUPT;
    }
    if (entry->body.size > 0) {
        entry_body_hash(entry->body, hash);
        if (memcmp(hash, header.body_hash, sizeof hash) != 0) {
            return ERR_CORRUPT;
        }
    }
    *inout_revisions += header.operations;
    return ERR_OK;
}

enum err proof_check(const struct archive_piece *piece, const struct chain *before,
    const struct archive_floor *floor, struct archive_floor *out_floor)
{
    uint64_t first = run_first_index(piece->run) + piece->position;
    uint64_t revisions = 0;
    struct chain chain = *before;

    if (piece->count == 0 || first == 0 || first + piece->count != floor->index ||
        !floor->has_chain) {
        return ERR_INVALID;
    }
    for (uint32_t i = 0; i < piece->count; i++) {
        struct entry entry;

        run_entry(piece->run, piece->position + i, &entry);
        if (entry.type == ENTRY_COMMAND && check_command(&entry, &revisions) != ERR_OK) {
            return ERR_CORRUPT;
        }
        chain_step(&chain, &entry);
    }
    if (memcmp(&chain, &floor->chain, sizeof chain) != 0 || revisions >= floor->revision) {
        return ERR_CORRUPT;
    }
    *out_floor = (struct archive_floor){.index = first,
        .revision = floor->revision - revisions,
        .chain = *before,
        .has_chain = true};
    return ERR_OK;
}

uint64_t proof_first(const struct archive_floor *floor)
{
    static const struct chain unknown;

    return floor->index +
           (!floor->has_chain && memcmp(&floor->chain, &unknown, sizeof unknown) == 0);
}
