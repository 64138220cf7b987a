/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/log_verify.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/auto.h"
#include "state/command.h"

/* A chain of entries that somebody wrote. */
struct sample {
    struct archive_entry entry;
    struct buffer header;
    struct buffer body;
};

static struct chain chain;
static uint64_t revision;

static void sample_init(struct sample *sample, uint64_t index, uint8_t salt)
{
    struct entry_header header = {.kind = COMMAND_OBJECTS,
        .time_ms = 951782400123, /* 2000-02-29T00:00:00.123Z */
        .actor = {.user = bytes_of_string("ann"), .source = bytes_of_string("::1")},
        .operations = 1};
    struct operation operation = {.kind = OPERATION_PUT,
        .key = object_key_of("", "configmaps", "default", "a"),
        .uid = (const uint8_t *)"0123456789abcdef",
        .payload = bytes_of("\x81\xa1k\x01", 4)};

    memset(sample, 0, sizeof *sample);
    buffer_init(&sample->header, 65536);
    buffer_init(&sample->body, 65536);
    memset(buffer_reserve(&sample->body, ENTRY_SALT_SIZE), salt, ENTRY_SALT_SIZE);
    buffer_commit(&sample->body, ENTRY_SALT_SIZE);
    assert_int_equal(command_encode(&operation, 1, &sample->body), ERR_OK);
    header.id.bytes[0] = (uint8_t)index;
    entry_body_hash(buffer_bytes(&sample->body), header.body_hash);
    assert_int_equal(entry_header_encode(&header, &sample->header), ERR_OK);
    sample->entry = (struct archive_entry){.index = index,
        .entry = {.term = 3,
            .type = ENTRY_COMMAND,
            .header = buffer_bytes(&sample->header),
            .body = buffer_bytes(&sample->body)},
        .revision = revision,
        .operations = 1};
    chain_step(&chain, &sample->entry.entry);
    sample->entry.chain = chain;
    revision++;
}

static void sample_deinit(struct sample *sample)
{
    buffer_deinit(&sample->header);
    buffer_deinit(&sample->body);
}

static void begin(void)
{
    memset(&chain, 0, sizeof chain);
    revision = 1;
}

static void what_was_written_is_verified(void **cmocka_state)
{
    struct log_verify verify = {0};

    (void)cmocka_state;
    begin();
    for (uint64_t i = 1; i <= 5; i++) {
        AUTO(sample_deinit) struct sample sample;
        sample_init(&sample, i, (uint8_t)i);
        assert_int_equal(log_verify_step(&verify, &sample.entry, NULL), ERR_OK);
    }
    assert_int_equal(verify.index, 5);
    assert_int_equal(verify.bodies, 5);
}

static void a_body_that_was_changed_is_named(void **cmocka_state)
{
    AUTO(sample_deinit) struct sample sample;
    struct log_verify verify = {0};
    struct error error = {0};

    (void)cmocka_state;
    begin();
    sample_init(&sample, 1, 1);
    sample.body.base[sample.body.size - 1] ^= 1;
    assert_int_equal(log_verify_step(&verify, &sample.entry, &error), ERR_CORRUPT);
    assert_string_equal(error.text, "entry 1: the body does not match the hash in its header");
}

static void a_header_that_was_changed_breaks_the_chain(void **cmocka_state)
{
    struct log_verify verify = {0};
    struct error error = {0};

    (void)cmocka_state;
    begin();
    for (uint64_t i = 1; i <= 3; i++) {
        AUTO(sample_deinit) struct sample sample;
        sample_init(&sample, i, (uint8_t)i);
        if (i == 3) {
            uint8_t *at = memmem(sample.header.base, sample.header.size, "ann", 3);
            assert_non_null(at);
            *at = 'b';
        }
        assert_int_equal(
            log_verify_step(&verify, &sample.entry, &error), i == 3 ? ERR_CORRUPT : ERR_OK);
    }
    assert_string_equal(error.text, "entry 3: the hash chain is broken");
    assert_int_equal(verify.index, 2);
}

static void gaps_of_indices_and_revisions_are_named(void **cmocka_state)
{
    AUTO(sample_deinit) struct sample first;
    AUTO(sample_deinit) struct sample second;
    struct log_verify verify = {0};

    (void)cmocka_state;
    begin();
    sample_init(&first, 1, 1);
    sample_init(&second, 2, 2);
    assert_int_equal(log_verify_step(&verify, &first.entry, NULL), ERR_OK);
    second.entry.revision++;
    assert_int_equal(log_verify_step(&verify, &second.entry, NULL), ERR_CORRUPT);
    second.entry.revision--;
    second.entry.index++;
    assert_int_equal(log_verify_step(&verify, &second.entry, NULL), ERR_CORRUPT);
    second.entry.index--;
    second.entry.operations++;
    assert_int_equal(log_verify_step(&verify, &second.entry, NULL), ERR_CORRUPT);
    second.entry.operations--;
    assert_int_equal(log_verify_step(&verify, &second.entry, NULL), ERR_OK);
}

static void a_purged_body_leaves_the_chain_whole(void **cmocka_state)
{
    AUTO(sample_deinit) struct sample first;
    AUTO(sample_deinit) struct sample second;
    struct log_verify verify = {0};

    (void)cmocka_state;
    begin();
    sample_init(&first, 1, 1);
    sample_init(&second, 2, 2);
    first.entry.is_purged = true;
    first.entry.entry.body = bytes_of(NULL, 0);
    assert_int_equal(log_verify_step(&verify, &first.entry, NULL), ERR_OK);
    assert_int_equal(log_verify_step(&verify, &second.entry, NULL), ERR_OK);
    assert_int_equal(verify.purged, 1);
    assert_int_equal(verify.bodies, 1);
}

/* A body is missing without having been purged. */
static void a_missing_body_is_no_purge(void **cmocka_state)
{
    AUTO(sample_deinit) struct sample sample;
    struct log_verify verify = {0};

    (void)cmocka_state;
    begin();
    sample_init(&sample, 1, 1);
    sample.entry.entry.body = bytes_of(NULL, 0);
    assert_int_equal(log_verify_step(&verify, &sample.entry, NULL), ERR_CORRUPT);
}

static void an_older_log_begins_where_it_begins(void **cmocka_state)
{
    AUTO(sample_deinit) struct sample gone;
    AUTO(sample_deinit) struct sample first;
    AUTO(sample_deinit) struct sample second;
    struct log_verify verify = {0};

    (void)cmocka_state;
    begin();
    sample_init(&gone, 1, 1);
    sample_init(&first, 2, 2);
    sample_init(&second, 3, 3);
    assert_int_equal(log_verify_step(&verify, &first.entry, NULL), ERR_OK);
    assert_int_equal(log_verify_step(&verify, &second.entry, NULL), ERR_OK);
    assert_int_equal(verify.first, 2);
}

enum { LOG = 40, FORGERIES = 1000 };

/* A whole log, as a checkpoint has it. */
struct record {
    struct sample samples[LOG];
    struct archive_entry entries[LOG];
    struct checkpoint checkpoint;
};

static void record_init(struct record *record)
{
    struct merkle_row row = {0};

    begin();
    for (int i = 0; i < LOG; i++) {
        struct merkle_hash leaf;
        sample_init(&record->samples[i], (uint64_t)i + 1, (uint8_t)i);
        record->entries[i] = record->samples[i].entry;
        leaf = merkle_leaf(&record->entries[i].entry);
        merkle_row_add(&row, &leaf, 0);
    }
    record->checkpoint = (struct checkpoint){.size = LOG, .root = merkle_row_root(&row)};
}

static void record_deinit(struct record *record)
{
    for (int i = 0; i < LOG; i++) {
        sample_deinit(&record->samples[i]);
    }
}

/* Who has a server makes places, revisions and chain right again. */
static enum err verify_forged(
    struct archive_entry *entries, int count, const struct checkpoint *since)
{
    struct log_verify verify = {.since = since, .since_count = since != NULL};
    struct chain forged = {0};
    enum err err = ERR_OK;

    for (int i = 0; i < count && err == ERR_OK; i++) {
        chain_step(&forged, &entries[i].entry);
        entries[i].chain = forged;
        entries[i].index = (uint64_t)i + 1;
        entries[i].revision = (uint64_t)i + 1;
        err = log_verify_step(&verify, &entries[i], NULL);
    }
    return err == ERR_OK ? log_verify_end(&verify, NULL) : err;
}

static void of_a_thousand_forged_logs_all_are_found(void **cmocka_state)
{
    struct record record;
    struct archive_entry entries[LOG];
    int unseen = 0; /* Without the checkpoint. */

    (void)cmocka_state;
    record_init(&record);
    memcpy(entries, record.entries, sizeof entries);
    assert_int_equal(verify_forged(entries, LOG, &record.checkpoint), ERR_OK);
    for (int i = 0; i < FORGERIES; i++) {
        int at = i * 7 % (LOG - 1);
        struct bytes part = i % 2 ? record.entries[at].entry.header : record.entries[at].entry.body;
        uint8_t *byte = (uint8_t *)(uintptr_t)part.base + (size_t)i * 13 % part.size;
        int count = LOG;

        memcpy(entries, record.entries, sizeof entries);
        if (i % 5 == 0) { /* Two entries change places, */
            entries[at] = record.entries[at + 1];
            entries[at + 1] = record.entries[at];
        } else if (i % 5 == 1) { /* one is cut out, */
            memmove(&entries[at], &entries[at + 1], (size_t)(LOG - 1 - at) * sizeof *entries);
            count--;
        } else { /* or a bit is another one. */
            *byte ^= (uint8_t)(1 << i % 8);
        }
        assert_int_equal(verify_forged(entries, count, &record.checkpoint), ERR_CORRUPT);
        unseen += verify_forged(entries, count, NULL) == ERR_OK;
        if (i % 5 > 1) {
            *byte ^= (uint8_t)(1 << i % 8);
        }
    }
    assert_true(unseen >= FORGERIES * 2 / 5);
    record_deinit(&record);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_written_is_verified),
        cmocka_unit_test(a_body_that_was_changed_is_named),
        cmocka_unit_test(a_header_that_was_changed_breaks_the_chain),
        cmocka_unit_test(gaps_of_indices_and_revisions_are_named),
        cmocka_unit_test(a_purged_body_leaves_the_chain_whole),
        cmocka_unit_test(a_missing_body_is_no_purge),
        cmocka_unit_test(an_older_log_begins_where_it_begins),
        cmocka_unit_test(of_a_thousand_forged_logs_all_are_found),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
