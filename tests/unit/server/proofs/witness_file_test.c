/* SPDX-License-Identifier: Apache-2.0 */
#include "server/proofs/witness_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/auto.h"
#include "support/credentials.h"
#include "support/posix_world.h"
#include "unit/unit.h"

enum { ENTRIES = 20 };

static struct posix_world world;
static struct credentials credentials;
static struct note_key *key;
static char path[] = "/tmp/witness-XXXXXX";

/* A fake log whose entries are derived from their index and a seed. */
struct paper_log {
    uint8_t seed;
};

static enum err read_leaves(
    void *data, unsigned level, uint64_t tile, uint32_t count, struct merkle_hash *out_hashes)
{
    const struct paper_log *log = data;

    assert_int_equal(level, 0);
    assert_int_equal(tile, 0);
    for (uint32_t i = 0; i < count; i++) {
        uint8_t content[] = {log->seed, (uint8_t)i};
        out_hashes[i] = merkle_leaf_of(bytes_of(content, sizeof content));
    }
    return ERR_OK;
}

/* Submit a checkpoint of `size` entries, claiming that the file's last one has `old` entries. */
static struct witness_response submit(const char *origin, uint8_t seed, uint64_t old, uint64_t size)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = NOTE_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer note = {.size_max = NOTE_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = WITNESS_REQUEST_MAX};
    struct paper_log log = {seed};
    struct merkle tree = {.size = size, .read = read_leaves, .data = &log};
    struct checkpoint checkpoint = {.origin = bytes_of_string(origin), .size = size};
    struct witness_request request = {.old = old};
    struct witness_response answer;

    assert_int_equal(merkle_root(&tree, &checkpoint.root), ERR_OK);
    assert_int_equal(checkpoint_encode(&checkpoint, &text), ERR_OK);
    assert_int_equal(note_sign(key, buffer_bytes(&text), &note), ERR_OK);
    if (old > 0) {
        assert_int_equal(merkle_prove_prefix(&tree, old, &request.proof), ERR_OK);
    }
    request.note = buffer_bytes(&note);
    assert_int_equal(witness_request_encode(&request, &encoded), ERR_OK);
    witness_file_submit(world.env, path, key, buffer_bytes(&encoded), &answer);
    return answer;
}

static struct witness_response hand(uint8_t seed, uint64_t old, uint64_t size)
{
    return submit(note_key_name(key), seed, old, size);
}

static long size_of_file(void)
{
    FILE *file = fopen(path, "r");
    long size;

    assert_non_null(file);
    assert_int_equal(fseek(file, 0, SEEK_END), 0);
    size = ftell(file);
    assert_int_equal(fclose(file), 0);
    return size;
}

static void write_behind(const char *text)
{
    FILE *file = fopen(path, "a");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static int set_up(void **cmocka_state)
{
    struct error error = {0};

    (void)cmocka_state;
    posix_world_init(&world);
    credentials_make_authority(&credentials);
    assert_int_equal(
        note_key_derive(buffer_bytes(&credentials.key), "reckon.dev/x", &key, &error), ERR_OK);
    memcpy(path + strlen(path) - 6, "XXXXXX", 6);
    assert_int_equal(close(mkstemp(path)), 0);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(unlink(path), 0);
    note_key_destroy(&key);
    credentials_deinit(&credentials);
    posix_world_deinit(&world);
    return 0;
}

TEST_WITH(a_restore_that_undid_entries_is_named, set_up, tear_down)
{
    static const char restored[] = "reckon.dev/x/timeline-2-00000000";

    assert_int_equal(hand(0, 0, 5).verdict, WITNESS_ACCEPTED);
    assert_non_null(strstr(submit(restored, 0, 0, 4).error.text, "a restore has undone"));
    assert_non_null(strstr(submit(restored, 1, 5, 9).error.text, "a restore has undone"));
    assert_int_equal(submit(restored, 0, 5, 9).verdict, WITNESS_ACCEPTED);
    assert_non_null(strstr(submit(restored, 1, 9, 12).error.text, "rewritten"));
}

TEST_WITH(a_consistent_checkpoint_is_accepted, set_up, tear_down)
{
    struct witness_response answer;
    long size;

    assert_int_equal(hand(0, 0, 5).verdict, WITNESS_ACCEPTED);
    assert_int_equal(hand(0, 5, 12).verdict, WITNESS_ACCEPTED);
    answer = hand(0, 5, 13);
    assert_int_equal(answer.verdict, WITNESS_CONFLICT);
    assert_int_equal(answer.size, 12);
    size = size_of_file();
    assert_int_equal(hand(0, 12, 12).verdict, WITNESS_ACCEPTED); /* A duplicate is not appended. */
    assert_int_equal(size_of_file(), size);
    assert_int_equal(hand(0, 12, ENTRIES).verdict, WITNESS_ACCEPTED);
}

TEST_WITH(a_checkpoint_of_a_diverged_log_is_not_appended, set_up, tear_down)
{
    struct witness_response answer;
    long size;

    assert_int_equal(hand(0, 0, 12).verdict, WITNESS_ACCEPTED);
    size = size_of_file();
    answer = hand(1, 12, ENTRIES);
    assert_int_equal(answer.verdict, WITNESS_CONTRADICTS);
    assert_non_null(strstr(answer.error.text, "the log was rewritten"));
    assert_int_equal(hand(1, 12, 12).verdict, WITNESS_CONTRADICTS);
    assert_int_equal(hand(1, 0, ENTRIES).verdict, WITNESS_CONFLICT);
    assert_int_equal(size_of_file(), size);
}

TEST_WITH(a_partly_written_checkpoint_is_ignored, set_up, tear_down)
{
    assert_int_equal(hand(0, 0, 5).verdict, WITNESS_ACCEPTED);
    write_behind("\nreckon.dev/x\n7\nAAAA\n\n\xe2\x80\x94 reckon.dev/x AA");
    assert_int_equal(hand(0, 5, 12).verdict, WITNESS_ACCEPTED);
    assert_int_equal(hand(0, 12, ENTRIES).verdict, WITNESS_ACCEPTED);
}

TEST_WITH(a_foreign_checkpoint_is_a_conflict, set_up, tear_down)
{
    assert_int_equal(hand(0, 0, 5).verdict, WITNESS_ACCEPTED);
    write_behind("\nreckon.dev/x\n7\nAAAA\n\n\xe2\x80\x94 reckon.dev/x AAAA\n");
    assert_int_equal(hand(0, 5, 12).verdict, WITNESS_CONTRADICTS);
}

TEST_WITH(an_unwritable_file_is_reported_as_unavailable, set_up, tear_down)
{
    struct witness_response answer;

    witness_file_submit(world.env, "/nowhere/file", key, bytes_of_string("old 0\n\nx\n"), &answer);
    assert_int_equal(answer.verdict, WITNESS_UNREACHABLE);
    assert_int_not_equal(answer.error.code, ERR_OK);
}
