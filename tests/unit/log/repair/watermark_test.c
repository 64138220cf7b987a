/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/watermark.h"

#include <limits.h>
#include <xxhash.h>

#include "base/auto.h"
#include "base/env_sim.h"
#include "support/golden_file.h"
#include "unit/unit.h"

static const struct watermark sample = {
    .identity = {.cluster_id = "fifteen letters", .server_id = 3},
    .sequence = 4,
    .term = 5,
    .voted_for = 6,
    .last = {7, 8},
    .is_closed = true,
    .rebuild = REBUILD_STORE,
    .repair = {.loss = {{9, 10}, {11, 12}},
        .first = 13,
        .quarantines = 2,
        .has_peers = true,
        .cause = "data/archive is missing"}};

TEST(the_golden_file_is_read_and_written)
{
    AUTO(buffer_deinit) struct buffer golden = golden_file_read("watermark-1.bin");
    uint8_t bytes[WATERMARK_SIZE];
    struct watermark decoded;

    watermark_encode(&sample, bytes);
    assert_int_equal(golden.size, sizeof bytes);
    assert_memory_equal(bytes, golden.base, sizeof bytes);
    assert_int_equal(watermark_decode(buffer_bytes(&golden), &decoded), ERR_OK);
    watermark_encode(&decoded, bytes);
    assert_memory_equal(bytes, golden.base, sizeof bytes);
}

TEST(every_flipped_bit_and_every_truncation_is_detected)
{
    uint8_t bytes[WATERMARK_SIZE];
    struct watermark decoded;

    watermark_encode(&sample, bytes);
    for (size_t bit = 0; bit < 8 * sizeof bytes; bit++) {
        assert_int_equal(watermark_decode(bytes_of(bytes, bit / 8), &decoded), ERR_CORRUPT);
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_int_equal(watermark_decode(bytes_of(bytes, sizeof bytes), &decoded), ERR_CORRUPT);
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
}

static enum err decode_with(size_t offset, uint8_t value)
{
    uint8_t bytes[WATERMARK_SIZE];
    struct watermark decoded;

    watermark_encode(&sample, bytes);
    bytes[offset] = value;
    bytes_put_u64(bytes + 504, XXH3_64bits(bytes, 504));
    return watermark_decode(bytes_of(bytes, sizeof bytes), &decoded);
}

TEST(an_unknown_magic_format_or_scope_is_refused_despite_its_checksum)
{
    assert_int_equal(decode_with(0, 'X'), ERR_CORRUPT);
    assert_int_equal(decode_with(4, 2), ERR_CORRUPT);
    assert_int_equal(decode_with(117, 3), ERR_CORRUPT);
    assert_int_equal(decode_with(117, 1), ERR_OK);
}

TEST(a_path_that_is_too_long_is_refused_before_any_access)
{
    char dir[PATH_MAX - 4] = {0};

    memset(dir, 'a', sizeof dir - 1);
    assert_int_equal(watermark_read(NULL, dir, &(struct watermark){0}), ERR_INVALID);
}

TEST(only_a_durable_write_is_flushed)
{
    AUTO(env_sim_destroy) struct env_sim *sim = NULL;
    AUTO(env_file_close) struct env_file *file = NULL;
    struct env_sim_host *host;
    uint64_t syncs;

    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    host = env_sim_host_create(sim, "a");
    assert_int_equal(env_dir_make(env_sim_host_env(host), "data"), ERR_OK);
    assert_int_equal(watermark_open(env_sim_host_env(host), "data", &file, NULL), ERR_OK);
    syncs = env_sim_host_disk_syncs(host);
    assert_int_equal(watermark_write(file, &sample, false), ERR_OK);
    assert_int_equal(env_sim_host_disk_syncs(host), syncs);
    assert_int_equal(watermark_write(file, &sample, true), ERR_OK);
    assert_int_equal(env_sim_host_disk_syncs(host), syncs + 1);
}
