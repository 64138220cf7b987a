/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_hashes.h"

#include "base/auto.h"
#include "base/try.h"
#include "log/archive_lmdb.h"
#include "server/proofs/prover.h"

enum { PART_SIZE = 8 << 20, NUMBER_AT = 1, COUNT_AT = 9, HEADER_SIZE = 13 };

struct encoder {
    const struct past_log *log;
    struct buffer *part;
    backup_hashes_part_fn on_part;
    void *data;
};

static enum err add_tile(const struct encoder *encoder, unsigned level, uint64_t number)
{
    const uint64_t size = encoder->log->last_index;
    const uint64_t left = (level == 0 ? size : size / MERKLE_SPAN) - number * MERKLE_SPAN;
    const uint32_t count = left < MERKLE_SPAN ? (uint32_t)left : MERKLE_SPAN;
    uint8_t header[HEADER_SIZE] = {(uint8_t)level};
    struct merkle_hash hashes[MERKLE_SPAN];
    enum err err = ERR_OK;

    TRY(prover_read_tile(encoder->log, level, number, count, hashes));
    if (encoder->part->size + sizeof header + sizeof hashes > PART_SIZE) {
        err = encoder->on_part(encoder->data, buffer_bytes(encoder->part));
        buffer_clear(encoder->part);
    }
    TRY(err);
    bytes_put_u64(header + NUMBER_AT, number);
    bytes_put_u32(header + COUNT_AT, count);
    TRY(buffer_append(encoder->part, header, sizeof header));
    return buffer_append(encoder->part, hashes, count * sizeof *hashes);
}

/* Add the leaves of the whole spans in which a checkpoint ends. */
static enum err add_checkpoints(const struct encoder *encoder)
{
    AUTO(buffer_deinit) struct buffer inventory = {.size_max = PROVER_ANSWER_MAX};
    const struct past_log *log = encoder->log;

    if (log->ops == &archive_lmdb_ops) {
        TRY(tree_transfer_list(log->archive, &inventory));
    }
    for (size_t at = 0; at < inventory.size; at += sizeof(uint64_t)) {
        uint64_t number = bytes_get_u64(inventory.base + at);

        if (number > 0 && number <= log->last_index / MERKLE_SPAN) {
            TRY(add_tile(encoder, 0, number - 1));
        }
    }
    return ERR_OK;
}

/* The hashes for the root come last, so that a restore notices if any part is missing. */
enum err backup_hashes_encode(const struct past_log *log, backup_hashes_part_fn on_part, void *data)
{
    AUTO(buffer_deinit) struct buffer part = {.size_max = PART_SIZE};
    const struct encoder encoder = {.log = log, .part = &part, .on_part = on_part, .data = data};
    const uint64_t spans = log->last_index / MERKLE_SPAN;

    TRY(add_checkpoints(&encoder));
    for (uint64_t number = 0; number * MERKLE_SPAN < spans; number++) {
        TRY(add_tile(&encoder, 1, number));
    }
    if (log->last_index % MERKLE_SPAN != 0) {
        TRY(add_tile(&encoder, 0, spans));
    }
    return on_part(data, buffer_bytes(&part));
}

enum err backup_hashes_decode(struct bytes part, backup_hashes_tile_fn on_tile, void *data)
{
    while (part.size >= HEADER_SIZE) {
        const struct tree_tile tile = {.level = part.base[0],
            .number = bytes_get_u64(part.base + NUMBER_AT),
            .count = bytes_get_u32(part.base + COUNT_AT)};
        const size_t size = HEADER_SIZE + tile.count * sizeof(struct merkle_hash);

        if (tile.level > 1 || tile.number > INT64_MAX / MERKLE_SPAN || tile.count == 0 ||
            tile.count > MERKLE_SPAN || size > part.size) {
            return ERR_MALFORMED;
        }
        TRY(on_tile(data, &tile, bytes_of(part.base + HEADER_SIZE, size - HEADER_SIZE)));
        part = bytes_of(part.base + size, part.size - size);
    }
    return part.size > 0 ? ERR_MALFORMED : ERR_OK;
}
