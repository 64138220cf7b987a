/* SPDX-License-Identifier: Apache-2.0 */
#include "log/columns/entry_columns.h"

#include "base/auto.h"
#include "log/entry.h"
#include "support/dice.h"
#include "support/golden_file.h"
#include "unit/unit.h"

/* Three writers' entries with a random salt and a counter. Some are purged, or are barriers. */
static struct run *make_run(struct dice dice, uint32_t count)
{
    static const char *const users[] = {"one", "two", "three"};
    struct run *run = run_create(0);

    for (uint32_t i = 0; i < count; i++) {
        AUTO(buffer_deinit) struct buffer encoded = {.size_max = ENTRY_HEADER_MAX};
        struct entry_header header = {.kind = COMMAND_OBJECTS,
            .time_ms = 1000000 + i,
            .actor.user = bytes_of_string(users[i % 3])};
        uint8_t body[203] = {[202] = (uint8_t)i};
        struct entry entry = {.term = 1 + i / 40,
            .type = i % 29 == 28 ? ENTRY_BARRIER : ENTRY_COMMAND,
            .body = bytes_of(body, i % 23 == 22 ? 0 : sizeof body)};

        bytes_put_u64(body, dice_next(&dice));
        bytes_put_u64(body + 8, dice_next(&dice));
        entry_body_hash(bytes_of(body, sizeof body), header.body_hash);
        assert_int_equal(entry_header_encode(&header, &encoded), ERR_OK);
        entry.header = bytes_of(encoded.base, entry.type == ENTRY_COMMAND ? encoded.size : 0);
        assert_int_equal(run_append(run, &entry), ERR_OK);
    }
    return run;
}

static void assert_decodes_to(struct bytes encoded, const struct run *run)
{
    AUTO(buffer_deinit) struct buffer decoded = {.size_max = RUN_SIZE_MAX};
    struct entry entry;

    assert_int_equal(entry_columns_decode(encoded, run_count(run), &decoded), ERR_OK);
    for (struct bytes rest = buffer_bytes(&decoded); rest.size > 0;) {
        assert_int_equal(run_unpack(&rest, &entry), ERR_OK);
        if (entry_columns_omits_hash(&entry)) {
            run_restore_body_hash(&entry);
        }
    }
    assert_true(bytes_are_equal(buffer_bytes(&decoded), run_packed(run, 0, run_count(run))));
}

TEST(similar_entries_take_little_more_than_their_salt)
{
    for (uint32_t count = 1; count <= 1024; count *= 4) {
        AUTO(run_unref) struct run *run = make_run(dice_start("columns", count), count);
        AUTO(buffer_deinit) struct buffer encoded = {.size_max = RUN_SIZE_MAX};

        assert_int_equal(entry_columns_encode(run, &encoded), ERR_OK);
        assert_decodes_to(buffer_bytes(&encoded), run);
        assert_in_range(encoded.size, 1, 600 + count * (ENTRY_SALT_SIZE + 4));
    }
}

TEST(the_golden_columns_are_read_but_no_part_of_them)
{
    AUTO(run_unref) struct run *run = make_run((struct dice){1}, 100);
    AUTO(buffer_deinit) struct buffer golden = golden_file_read("columns-1.bin");
    AUTO(buffer_deinit) struct buffer out = {.size_max = RUN_SIZE_MAX};

    assert_decodes_to(buffer_bytes(&golden), run);
    assert_int_not_equal(entry_columns_decode(buffer_bytes(&golden), 99, &out), ERR_OK);
    for (size_t size = 0; size < golden.size; size += 7) {
        assert_int_equal(
            entry_columns_decode(bytes_of(golden.base, size), 100, &out), ERR_MALFORMED);
    }
    assert_int_equal(out.size, 0);
}
