/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/watermark.h"

#include <limits.h>
#include <stdio.h>
#include <xxhash.h>

#include "base/auto.h"
#include "base/try.h"

#define MAGIC 0x4d574b52u /* "RKWM" */

enum { FORMAT = 1 };

enum {
    MAGIC_AT = 0,
    FORMAT_AT = 4,
    CLUSTER_AT = 8,
    SERVER_AT = 24,
    SEQUENCE_AT = 32,
    TERM_AT = 40,
    VOTE_AT = 48,
    LAST_AT = 56,
    LEAST_AT = 72,
    MOST_AT = 88,
    FIRST_AT = 104,
    QUARANTINES_AT = 112,
    FLAGS_AT = 116,
    REBUILD_AT = 117,
    CAUSE_AT = 120,
    CHECKSUM_AT = WATERMARK_SIZE - 8
};

enum { IS_CLOSED = 1, HAS_PEERS = 2, LACKS_HISTORY = 4, IS_SET_ASIDE = 8 };

_Static_assert(CAUSE_AT + WATERMARK_CAUSE_MAX <= CHECKSUM_AT, "the cause fits");

static void put_position(uint8_t *at, struct log_position position)
{
    bytes_put_u64(at, position.term);
    bytes_put_u64(at + 8, position.index);
}

void watermark_encode(const struct watermark *watermark, uint8_t out[WATERMARK_SIZE])
{
    const struct repair_state *repair = &watermark->repair;

    memset(out, 0, WATERMARK_SIZE);
    bytes_put_u32(out + MAGIC_AT, MAGIC);
    bytes_put_u32(out + FORMAT_AT, FORMAT);
    memcpy(out + CLUSTER_AT, watermark->identity.cluster_id, SERVER_AT - CLUSTER_AT);
    bytes_put_u64(out + SERVER_AT, watermark->identity.server_id);
    bytes_put_u64(out + SEQUENCE_AT, watermark->sequence);
    bytes_put_u64(out + TERM_AT, watermark->term);
    bytes_put_u64(out + VOTE_AT, watermark->voted_for);
    put_position(out + LAST_AT, watermark->last);
    put_position(out + LEAST_AT, repair->loss.least);
    put_position(out + MOST_AT, repair->loss.most);
    bytes_put_u64(out + FIRST_AT, repair->first);
    bytes_put_u32(out + QUARANTINES_AT, repair->quarantines);
    out[FLAGS_AT] =
        (uint8_t)((watermark->is_closed ? IS_CLOSED : 0) | (repair->has_peers ? HAS_PEERS : 0) |
                  (repair->lacks_history ? LACKS_HISTORY : 0) |
                  (watermark->is_set_aside ? IS_SET_ASIDE : 0));
    out[REBUILD_AT] = (uint8_t)watermark->rebuild;
    memcpy(out + CAUSE_AT, repair->cause, strnlen(repair->cause, WATERMARK_CAUSE_MAX - 1));
    bytes_put_u64(out + CHECKSUM_AT, XXH3_64bits(out, CHECKSUM_AT));
}

static struct log_position get_position(const uint8_t *at)
{
    return (struct log_position){.term = bytes_get_u64(at), .index = bytes_get_u64(at + 8)};
}

enum err watermark_decode(struct bytes bytes, struct watermark *out_watermark)
{
    const uint8_t *at = bytes.base;

    if (bytes.size != WATERMARK_SIZE || bytes_get_u32(at + MAGIC_AT) != MAGIC ||
        bytes_get_u64(at + CHECKSUM_AT) != XXH3_64bits(at, CHECKSUM_AT) ||
        bytes_get_u32(at + FORMAT_AT) != FORMAT || at[REBUILD_AT] > REBUILD_STORE) {
        return ERR_CORRUPT;
    }
    *out_watermark = (struct watermark){.identity.server_id = bytes_get_u64(at + SERVER_AT),
        .sequence = bytes_get_u64(at + SEQUENCE_AT),
        .term = bytes_get_u64(at + TERM_AT),
        .voted_for = bytes_get_u64(at + VOTE_AT),
        .last = get_position(at + LAST_AT),
        .is_closed = (at[FLAGS_AT] & IS_CLOSED) != 0,
        .rebuild = (enum rebuild_scope)at[REBUILD_AT],
        .is_set_aside = (at[FLAGS_AT] & IS_SET_ASIDE) != 0,
        .repair = {.loss = {get_position(at + LEAST_AT), get_position(at + MOST_AT)},
            .first = bytes_get_u64(at + FIRST_AT),
            .quarantines = bytes_get_u32(at + QUARANTINES_AT),
            .has_peers = (at[FLAGS_AT] & HAS_PEERS) != 0,
            .lacks_history = (at[FLAGS_AT] & LACKS_HISTORY) != 0}};
    memcpy(out_watermark->identity.cluster_id, at + CLUSTER_AT, SERVER_AT - CLUSTER_AT);
    memcpy(out_watermark->repair.cause, at + CAUSE_AT, WATERMARK_CAUSE_MAX - 1);
    return ERR_OK;
}

static enum err open_file(struct env *env, const char *dir, unsigned flags,
    struct env_file **out_file, struct error *error)
{
    char path[PATH_MAX];

    if (snprintf(path, sizeof path, "%s/watermark", dir) >= (int)sizeof path) {
        return error_set(error, ERR_INVALID, "%s: the path is too long", dir);
    }
    return env_file_open(env, path, flags, out_file, error);
}

enum err watermark_read(struct env *env, const char *dir, struct watermark *out_watermark)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    uint8_t bytes[WATERMARK_SIZE] = {0};
    size_t size = 0;

    TRY(open_file(env, dir, ENV_FILE_READ_ONLY, &file, NULL));
    TRY(env_file_read(file, 0, bytes, sizeof bytes, &size));
    return watermark_decode(bytes_of(bytes, size), out_watermark);
}

enum err watermark_open(
    struct env *env, const char *dir, struct env_file **out_file, struct error *error)
{
    enum err err;

    TRY(open_file(env, dir, ENV_FILE_CREATE, out_file, error));
    err = env_dir_sync(env, dir);
    if (err != ERR_OK) {
        env_file_close(out_file);
        return error_set(error, err, "%s: %s", dir, err_text(err));
    }
    return ERR_OK;
}

enum err watermark_write(struct env_file *file, const struct watermark *watermark, bool is_durable)
{
    uint8_t bytes[WATERMARK_SIZE];
    const struct bytes part = {.base = bytes, .size = sizeof bytes};

    watermark_encode(watermark, bytes);
    TRY(env_file_write(file, 0, &part, 1));
    return is_durable ? env_file_sync(file) : ERR_OK;
}
