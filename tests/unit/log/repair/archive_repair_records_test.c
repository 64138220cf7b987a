/* SPDX-License-Identifier: Apache-2.0 */
/* Repair, retention and purges in a small archive with single damaged or unusual records. */
#include "log/repair/archive_repair.h"

#include <sys/mman.h>

#include "base/auto.h"
#include "log/archive_lmdb_purge.h"
#include "log/repair/lmdb_check.h"
#include "log/repair/scrubber.h"
#include "support/tome_rig.h"
#include "unit/unit.h"

enum { BODY = 500, PAGE = 4096 };

static const struct archive_ops *const ops = &archive_lmdb_ops;
static struct archive_rig rig;

/* Three groups of ten entries. */
static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    archive_rig_init(&rig);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(archive_rig_append(&rig, 10, BODY), ERR_OK);
    }
    return 0;
}

/* The same entries, left in a segment. */
static int in_segment(void **cmocka_state)
{
    (void)cmocka_state;
    rig = (struct archive_rig){.map_size = 64u << 20};
    store_rig_init(&rig.rig);
    tome_rig_write(&rig, 30, BODY);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    archive_rig_deinit(&rig);
    return 0;
}

struct record {
    MDB_dbi table;
    uint64_t number;
    uint32_t part;
    size_t suffix; /* The bytes of the key after `number`. */
    struct bytes value;
};

static enum err put_record(struct archive *archive, MDB_txn *txn, void *data)
{
    const struct record *record = data;
    uint8_t key[24] = {[11] = (uint8_t)record->part};

    bytes_put_key_u64(key, record->number);
    return archive_lmdb_put(
        archive, txn, record->table, (MDB_val){8 + record->suffix, key}, record->value);
}

/* Without a value, the record gets one that fails its checksum. */
static void put(struct record record)
{
    if (record.value.size == 0) {
        record.value = bytes_of_string("a damaged record");
    }
    assert_int_equal(archive_lmdb_write(rig.archive, put_record, &record), ERR_OK);
}

static void put_sealed(struct record record)
{
    static const uint8_t zeros[64];
    AUTO(buffer_deinit) struct buffer sealed = {.size_max = 100};

    assert_int_equal(archive_seal(record.number, bytes_of(zeros, sizeof zeros), &sealed), ERR_OK);
    record.value = buffer_bytes(&sealed);
    put(record);
}

static enum err get_record(struct archive *archive, MDB_txn *txn, void *data)
{
    struct record *record = data;
    struct archive_key key = archive_key_of(record->number);

    (void)archive;
    return archive_lmdb_get(txn, record->table, archive_key_val(&key), &record->value);
}

/* Where the value of a record is in the file. */
static uint64_t locate(MDB_dbi table, uint64_t number)
{
    struct record record = {.table = table, .number = number};

    assert_int_equal(archive_lmdb_read(rig.archive, get_record, &record), ERR_OK);
    return (uint64_t)(record.value.base -
                      lmdb_check_find_map(PAGE, SIZE_MAX, record.value, record.value));
}

/* Expect the first finding of a scrub, or "" for none. */
static void assert_finds(const char *expected)
{
    struct archive_scrub scrub = {0};

    assert_int_equal(archive_repair_scrub(rig.archive, SCRUBBER_STEP, &scrub), ERR_OK);
    assert_string_equal(scrub.repaired, expected);
    assert_int_equal(scrub.is_done, expected[0] == '\0');
}

static enum err scrub_once(void)
{
    return archive_repair_scrub(rig.archive, SCRUBBER_STEP, &(struct archive_scrub){0});
}

static struct archive_floor trim(uint64_t index)
{
    struct archive_floor floor;
    bool is_done = false;

    assert_int_equal(ops->trim(rig.archive, index, &is_done), ERR_OK);
    assert_true(is_done);
    assert_int_equal(ops->get_floor(rig.archive, &floor), ERR_OK);
    return floor;
}

static enum err replace(uint64_t first, uint32_t count)
{
    AUTO(run_unref) struct run *run = store_rig_run(first, 1, count, BODY);

    return archive_repair_replace(rig.archive, &(struct archive_piece){.run = run, .count = count},
        &(struct archive_floor){.index = first, .revision = first});
}

static uint64_t find_revision(uint64_t revision)
{
    uint64_t index;

    assert_int_equal(ops->find_revision(rig.archive, revision, &index), ERR_OK);
    return index;
}

TEST_WITH(only_whole_retained_groups_are_replaced, setup, teardown)
{
    assert_int_equal(trim(11).index, 11);
    assert_int_equal(replace(1, 10), ERR_INVALID);
    assert_int_equal(replace(21, 11), ERR_INVALID);
    assert_int_equal(replace(12, 9), ERR_INVALID);
    assert_int_equal(replace(11, 9), ERR_INVALID);
    assert_int_equal(replace(11, 20), ERR_OK);
}

TEST_WITH(a_damaged_reference_is_replaced, in_segment, teardown)
{
    uint64_t count;

    store_rig_flip(&rig.rig, "archive", locate(rig.archive->headers, 1) + 30);
    assert_int_equal(archive_rig_check(&rig, 1, 30, &count), ERR_CORRUPT);
    assert_int_equal(replace(1, 10), ERR_OK);
    assert_int_equal(archive_rig_check(&rig, 1, 30, &count), ERR_OK);
}

TEST_WITH(a_reference_to_an_unknown_segment_is_not_replaced, in_segment, teardown)
{
    put((struct record){.table = rig.archive->meta, .number = ARCHIVE_META_TOMES | 1});
    assert_int_equal(replace(1, 10), ERR_CORRUPT);
}

TEST_WITH(a_damaged_revision_record_is_rebuilt_and_reported_once, setup, teardown)
{
    struct archive_scrub scrub = {0};

    put((struct record){.table = rig.archive->revisions, .number = 11});
    assert_int_equal(archive_repair_scrub(rig.archive, SCRUBBER_STEP, &scrub), ERR_OK);
    assert_string_equal(scrub.repaired, "");
    assert_finds("the record that locates entry 11");
    assert_int_equal(find_revision(15), 15);

    /* This damage comes after the scrub has passed the record. */
    put((struct record){.table = rig.archive->revisions, .number = 1});
    assert_int_equal(archive_repair_scrub(rig.archive, SCRUBBER_STEP, &scrub), ERR_OK);
    assert_int_equal(find_revision(5), 5);
    assert_finds("");
}

TEST_WITH(records_with_damaged_values_or_keys_are_deleted_one_by_one, setup, teardown)
{
    put((struct record){.table = rig.archive->tree, .number = 7});
    put_sealed((struct record){.table = rig.archive->tree, .number = 7, .suffix = 1});
    assert_finds("a record of the Merkle tree");
    assert_finds("a record of the Merkle tree");
    put((struct record){.table = rig.archive->headers, .number = 15});
    assert_finds("the record that locates entry 15");
    assert_int_equal(find_revision(17), 17);
    put((struct record){.table = rig.archive->headers, .number = 21});
    assert_finds(""); /* The scrub of the entries fetches it. */
}

static void set_page_number(uint64_t page, size_t number)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    const struct bytes word = bytes_of(&number, sizeof number);

    assert_int_equal(env_file_open(rig.rig.env, rig.archive->path, 0, &file, NULL), ERR_OK);
    assert_int_equal(env_file_write(file, page * PAGE, &word, 1), ERR_OK);
}

/* Releasing memory from a wrong address on would discard other data of the process. */
TEST_WITH(a_zero_word_is_not_taken_for_the_start_of_the_map, setup, teardown)
{
    const uint64_t page = locate(rig.archive->meta, ARCHIVE_META_STATE) / PAGE;

    assert_true(page > 2);
    assert_int_equal(archive_repair_unmap(rig.archive), ERR_OK);
    set_page_number(2, 0);
    set_page_number(page, page - 2);
    assert_int_equal(archive_repair_unmap(rig.archive), ERR_CORRUPT);
}

TEST_WITH(every_wrong_page_number_is_reported, setup, teardown)
{
    const uint64_t page = locate(rig.archive->meta, ARCHIVE_META_STATE) / PAGE;
    MDB_envinfo info;

    assert_int_equal(mdb_env_info(rig.archive->mdb, &info), 0);
    for (size_t number = 0; number <= info.me_last_pgno + 1; number++) {
        set_page_number(page, number);
        assert_int_equal(scrub_once(), number == page ? ERR_OK : ERR_CORRUPT);
    }
}

TEST(no_page_number_causes_a_read_before_the_map)
{
    const size_t size = 65536; /* A multiple of the machine's page size. */
    uint8_t *guard = mmap(NULL, 2 * size, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    const uint32_t magic = 0xBEEFC0DE;
    uint8_t *map, *first, *second;

    assert_ptr_not_equal(guard, MAP_FAILED);
    map = guard + size;
    first = map + (size_t)2 * PAGE;
    second = first + PAGE;
    assert_int_equal(mprotect(map, size, PROT_READ | PROT_WRITE), 0);
    memcpy(map + sizeof(size_t) + 8, &magic, sizeof magic);
    for (size_t number = 0; number < 10; number++) {
        /* Below 2, both pages have the same error, which only the magic number reveals. */
        const size_t other = number < 2 ? number + 1 : 3;

        memcpy(first, &number, sizeof number);
        memcpy(second, &other, sizeof other);
        assert_ptr_equal(
            lmdb_check_find_map(PAGE, 9, bytes_of(first + 99, 1), bytes_of(second + 99, 1)),
            number == 2 ? map : NULL);
    }
    assert_int_equal(munmap(guard, 2 * size), 0);
}

TEST_WITH(damage_to_the_structure_needs_a_new_archive, setup, teardown)
{
    const uint64_t state = locate(rig.archive->meta, ARCHIVE_META_STATE);
    const uint64_t offsets[] = {0, state - state % PAGE + 4, locate(rig.archive->bodies, 1) - 4};

    for (size_t i = 0; i < sizeof offsets / sizeof offsets[0]; i++) {
        store_rig_flip(&rig.rig, "archive", offsets[i]);
        assert_int_equal(scrub_once(), ERR_CORRUPT);
        store_rig_flip(&rig.rig, "archive", offsets[i]);
        assert_finds("");
    }
    put((struct record){.table = rig.archive->tree, .number = 99, .suffix = 9});
    assert_int_equal(scrub_once(), ERR_CORRUPT);
}

TEST_WITH(a_damaged_record_of_a_pending_overwrite_is_not_ignored, setup, teardown)
{
    const struct record record = {.table = rig.archive->meta, .number = ARCHIVE_META_WIPE};

    put(record);
    assert_int_equal(scrub_once(), ERR_CORRUPT);
    assert_int_equal(ops->purge_body(rig.archive, 5), ERR_CORRUPT);
    put_sealed(record); /* It is too long. */
    assert_int_equal(ops->purge_body(rig.archive, 5), ERR_CORRUPT);
}

static void damage_oldest_snapshot(uint32_t part)
{
    const struct bytes content = bytes_of_string("a part");

    assert_int_equal(ops->shelf_put(rig.archive, 10, 1, &content, 1), ERR_OK);
    assert_int_equal(ops->shelf_put(rig.archive, 10, 0, &content, 1), ERR_OK);
    put((struct record){.table = rig.archive->shelf, .number = 10, .part = part, .suffix = 4});
    assert_finds(SCRUBBER_BASE " at entry 10");
}

TEST_WITH(the_oldest_snapshot_stays_unless_its_header_is_damaged, setup, teardown)
{
    uint64_t index;

    assert_false(trim(11).has_chain);
    damage_oldest_snapshot(1);
    assert_true(trim(11).has_chain); /* Older entries can be fetched. */
    assert_int_equal(ops->shelf_find(rig.archive, 30, &index), ERR_OK);
    damage_oldest_snapshot(0);
    assert_int_equal(ops->shelf_find(rig.archive, 30, &index), ERR_NOT_FOUND);
}

TEST_WITH(retention_passes_damage_but_invents_no_chain_value, setup, teardown)
{
    put((struct record){.table = rig.archive->headers, .number = 1});
    assert_int_equal(trim(10).index, 1);
    assert_int_equal(trim(11).index, 11);
    damage_oldest_snapshot(1);
    assert_false(trim(11).has_chain);
    put((struct record){.table = rig.archive->bodies, .number = 11});
    assert_int_equal(trim(21).index, 21);
    assert_int_equal(trim(100).index, 31);
}

TEST_WITH(a_group_without_commands_has_no_revision_and_no_body, setup, teardown)
{
    AUTO(run_unref) struct run *run = run_create(0);
    const struct entry entry = {
        .term = 1, .type = ENTRY_CONFIGURATION, .body = bytes_of_string("members")};

    assert_int_equal(run_append(run, &entry), ERR_OK);
    run_set_first_index(run, 31);
    assert_int_equal(archive_rig_append_run(&rig, run), ERR_OK);
    assert_finds("");
    assert_int_equal(ops->purge_body(rig.archive, 31), ERR_INVALID);
    assert_int_equal(archive_rig_append(&rig, 10, BODY), ERR_OK);
    assert_int_equal(trim(32).index, 32);
    assert_int_equal(find_revision(31), 32);
}

TEST_WITH(a_purge_works_at_the_floor_and_beside_an_earlier_purge, in_segment, teardown)
{
    uint64_t count;

    assert_int_equal(ops->purge_body(rig.archive, 1), ERR_OK);
    assert_int_equal(ops->purge_body(rig.archive, 11), ERR_OK);
    assert_int_equal(archive_rig_check(&rig, 1, 30, &count), ERR_OK);
    assert_int_equal(count, 30);
}

TEST_WITH(a_repeated_purge_writes_nothing, setup, teardown)
{
    MDB_envinfo info[2];

    for (int i = 0; i < 2; i++) {
        assert_int_equal(ops->purge_body(rig.archive, 5), ERR_OK);
        assert_int_equal(mdb_env_info(rig.archive->mdb, &info[i]), 0);
    }
    assert_int_equal(info[0].me_last_txnid, info[1].me_last_txnid);
}

TEST_WITH(the_last_entry_is_purged_once_the_journal_has_moved_on, in_segment, teardown)
{
    const struct journal_position journal = {.sequence = 100};

    assert_int_equal(ops->purge_body(rig.archive, 30), ERR_BUSY);
    assert_int_equal(ops->append(rig.archive, NULL, 0, &journal, &rig.mark), ERR_OK);
    assert_int_equal(ops->purge_body(rig.archive, 30), ERR_OK);
}

TEST_WITH(an_intact_reference_supplies_the_chain_value_after_damage, in_segment, teardown)
{
    uint64_t count;

    store_rig_flip(&rig.rig, "journal-00", PAGE + 1000);
    assert_int_equal(archive_rig_check(&rig, 1, 10, &count), ERR_CORRUPT);
    assert_int_equal(trim(11).index, 11);
    assert_int_equal(archive_lmdb_take_in_all(rig.archive), ERR_OK);
    damage_oldest_snapshot(1);
    assert_true(trim(11).has_chain);
}

TEST_WITH(entries_and_revisions_survive_the_move_out_of_a_segment, in_segment, teardown)
{
    AUTO(run_unref) struct run *run = run_create(0);
    uint64_t count;

    assert_int_equal(run_append(run, &(struct entry){.term = 1, .type = ENTRY_BARRIER}), ERR_OK);
    run_set_first_index(run, 31);
    ops->close(&rig.archive);
    store_rig_open(&rig.rig);
    assert_int_equal(store_rig_try_write(&rig.rig, run), ERR_OK);
    store_rig_archive(&rig.rig, 31);
    store_rig_close(&rig.rig);
    assert_int_equal(archive_rig_open(&rig), ERR_OK);
    assert_int_equal(archive_rig_append(&rig, 10, BODY), ERR_OK);
    assert_int_equal(archive_lmdb_take_in_all(rig.archive), ERR_OK);
    store_rig_flip(&rig.rig, "journal-00", PAGE + 1000);
    assert_int_equal(archive_rig_check(&rig, 1, 30, &count), ERR_OK);
    assert_int_equal(find_revision(31), 32);
}
