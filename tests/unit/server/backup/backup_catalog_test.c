/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_catalog.h"

#include <stdio.h>

#include "base/auto.h"
#include "unit/unit.h"

#define FIRST BACKUP_TIMELINE_FIRST
#define SECOND (2 * BACKUP_TIMELINE_FIRST + 7)

enum { NAMES_MAX = 512 };

/* A destination in memory. Revisions equal indices, and times are ten times as large. */
static char names[NAMES_MAX][BACKUP_NAME_SIZE];
static size_t names_count;
static struct backup_catalog catalog;

static enum err put(
    struct backup_store *store, const char *name, struct bytes content, struct error *error)
{
    (void)store, (void)content, (void)error;
    assert_true(names_count < NAMES_MAX);
    snprintf(names[names_count++], BACKUP_NAME_SIZE, "%s", name);
    return ERR_OK;
}

static enum err list(
    struct backup_store *store, backup_store_name_fn on_name, void *data, struct error *error)
{
    enum err err = ERR_OK;

    (void)store, (void)error;
    for (size_t i = 0; err == ERR_OK && i < names_count; i++) {
        err = on_name(data, names[i]);
    }
    return err;
}

static const struct backup_store_ops ops = {.put = put, .list = list};
static struct backup_store store = {.ops = &ops, .options.url = "here"};

static int setup(void **state)
{
    (void)state;
    names_count = 0;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    backup_catalog_deinit(&catalog);
    return 0;
}

static void add(enum backup_kind kind, uint64_t timeline, uint64_t number, uint64_t index)
{
    const struct backup_name name = {kind, timeline, index, number, index, 10 * index,
        kind == BACKUP_TIMELINE && timeline == SECOND ? FIRST : 0};

    backup_name_write(&name, names[names_count++]);
    assert_int_equal(backup_catalog_load(&catalog, &store, NULL), ERR_OK);
}

static void add_snapshot(uint64_t timeline, uint64_t index)
{
    add(BACKUP_PART, timeline, 0, index);
    add(BACKUP_SNAPSHOT, timeline, 1, index);
}

static void expect_ranges(uint64_t timeline, const char *expected)
{
    AUTO(backup_history_deinit) struct backup_history history = {0};
    struct backup_range range = {0};
    char text[128] = "";

    assert_int_equal(backup_history_init(&history, &catalog, timeline), ERR_OK);
    while (backup_history_next(&history, &range)) {
        snprintf(text + strlen(text), sizeof text - strlen(text), "%d-%d%s", (int)range.base.index,
            (int)range.end.index, range.has_gap ? " " : "");
    }
    assert_string_equal(text, expected);
}

/* `data` counts down the deletions that succeed. */
static enum err on_expired(void *data, const char *name)
{
    if ((*(int *)data)-- == 0) {
        return ERR_IO;
    }
    for (size_t i = 0; i < names_count; i++) {
        if (strcmp(names[i], name) == 0) {
            names[i][0] = '\0';
        }
    }
    return ERR_OK;
}

static enum err expire(uint64_t current, uint64_t cutoff_ms, int deletions)
{
    enum err err =
        backup_catalog_expire(&catalog, current, cutoff_ms, 100000, on_expired, &deletions);

    assert_int_equal(backup_catalog_load(&catalog, &store, NULL), ERR_OK);
    return err;
}

TEST_WITH(ranges_start_at_the_first_entry_or_a_snapshot, setup, teardown)
{
    add(BACKUP_LOG, FIRST, 1, 10);
    expect_ranges(FIRST, "");
    add_snapshot(FIRST, 5);
    add(BACKUP_LOG, FIRST, 8, 20);
    expect_ranges(FIRST, "0-20");
    add(BACKUP_LOG, FIRST, 22, 40);
    expect_ranges(FIRST, "0-20 ");
    add_snapshot(FIRST, 21);
    add_snapshot(FIRST, 50);
    expect_ranges(FIRST, "0-20 21-40 50-50");
}

TEST_WITH(a_timeline_inherits_its_parent_up_to_the_branch, setup, teardown)
{
    add_snapshot(FIRST, 5);
    add(BACKUP_LOG, FIRST, 6, 30);
    add_snapshot(FIRST, 25);
    add(BACKUP_TIMELINE, SECOND, 0, 12);
    expect_ranges(SECOND, "5-12");
    add(BACKUP_LOG, SECOND, 13, 18);
    expect_ranges(SECOND, "5-18");
    expect_ranges(FIRST, "5-30");
    assert_true(backup_catalog_timeline(&catalog, NULL) == SECOND);
    assert_true(backup_catalog_timeline(&catalog, &(struct when){.revision = 11}) == FIRST);
    assert_true(backup_catalog_timeline(&catalog, &(struct when){.time_ms = 120}) == SECOND);
}

TEST_WITH(retention_keeps_every_point_since_the_cutoff, setup, teardown)
{
    for (uint64_t cutoff = 0; cutoff <= 64; cutoff++) {
        enum err err = ERR_IO;

        names_count = 0;
        for (uint64_t i = 0; i < 12; i++) {
            add(BACKUP_LOG, FIRST, 5 * i + 1, 5 * i + 5);
        }
        add(BACKUP_LOG, FIRST, 11, 30);
        add_snapshot(FIRST, 3);
        add_snapshot(FIRST, 22);
        add_snapshot(FIRST, 45);
        while (err != ERR_OK) { /* One deletion at a time. */
            AUTO(backup_history_deinit) struct backup_history history = {0};
            struct backup_range range;

            err = expire(FIRST, 10 * cutoff, 1);
            assert_int_equal(backup_history_init(&history, &catalog, FIRST), ERR_OK);
            assert_true(
                backup_history_find(&history, &(struct when){.time_ms = 10 * cutoff}, &range));
            assert_true(range.base.index <= cutoff && range.end.index == 60);
        }
        if (cutoff < 22) {
            assert_int_equal(catalog.count, 15);
        } else if (cutoff < 45) {
            assert_int_equal(catalog.count, 11);
        } else {
            assert_int_equal(catalog.count, 5);
        }
    }
}

TEST_WITH(a_former_timeline_expires_as_a_whole, setup, teardown)
{
    add(BACKUP_TIMELINE, FIRST, 0, 0);
    add_snapshot(FIRST, 5);
    add(BACKUP_LOG, FIRST, 6, 30);
    add(BACKUP_TIMELINE, SECOND, 0, 12);
    add(BACKUP_LOG, SECOND, 13, 18);
    assert_int_equal(expire(SECOND, 1000, -1), ERR_OK);
    expect_ranges(SECOND, "5-18");
    add_snapshot(SECOND, 15);
    assert_int_equal(expire(SECOND, 299, -1), ERR_OK);
    expect_ranges(FIRST, "5-30");
    assert_int_equal(expire(SECOND, 300, -1), ERR_OK);
    expect_ranges(SECOND, "15-18");
    assert_int_equal(catalog.count, 4);
}

TEST_WITH(a_destination_has_one_owner, setup, teardown)
{
    const struct backup_owner owner = {{0xab}, {1}}, other = {{2}, {3}}, rekeyed = {{0xab}, {4}};
    struct error error = {0};

    assert_int_equal(backup_catalog_claim(&catalog, &store, &owner, NULL), ERR_OK);
    assert_int_equal(backup_catalog_claim(&catalog, &store, &owner, NULL), ERR_OK);
    assert_int_equal(backup_catalog_claim(&catalog, &store, &other, &error), ERR_CONFLICT);
    assert_non_null(strstr(error.text, "cluster ab00"));
    assert_int_equal(backup_catalog_claim(&catalog, &store, &rekeyed, &error), ERR_CONFLICT);
    assert_non_null(strstr(error.text, "former CA"));
    assert_int_equal(names_count, 1);
    names[0][strlen("reckon-backup-")] = '2';
    assert_int_equal(backup_catalog_claim(&catalog, &store, &owner, NULL), ERR_VERSION);
}

TEST_WITH(snapshots_with_a_wrong_time_neither_cause_nor_stop_expiry, setup, teardown)
{
    const uint64_t times_ms[] = {100, 1, 9000000, 400, 500};

    for (uint64_t i = 0; i < 5; i++) {
        const struct backup_name name = {
            BACKUP_SNAPSHOT, FIRST, 10 * i + 10, 1, 10 * i + 10, times_ms[i], 0};

        backup_name_write(&name, names[names_count++]);
        add(BACKUP_PART, FIRST, 0, name.index);
        add(BACKUP_LOG, FIRST, 10 * i + 11, 10 * i + 20);
    }
    assert_int_equal(expire(FIRST, 150, 100), ERR_OK);
    expect_ranges(FIRST, "10-60");
    assert_int_equal(expire(FIRST, 450, 100), ERR_OK);
    expect_ranges(FIRST, "40-60");
}
