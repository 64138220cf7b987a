/* SPDX-License-Identifier: Apache-2.0 */
#include "server/history/log_indexer_host.h"

#include "base/auto.h"
#include "history/replay/index/log_index_store.h"
#include "history/replay/index/log_indexer.h"
#include "support/polling.h"
#include "support/store_rig.h"
#include "support/unit/wrap.h"
#include "unit/unit.h"

static struct store_rig rig;
static struct log_indexer_host *host;
static unsigned drafts, stores;
static bool has_purges; /* A purge arrives during each job, until one of them has a draft. */

WRAP(enum err, past_host_submit, struct past_host *past_read, struct past_job *job)
{
    if (has_purges && job->name != NULL && drafts == 0) {
        log_indexer_host_invalidate(host);
    }
    return __real_past_host_submit(past_read, job);
}

WRAP(enum err, log_indexer_draft, struct log_indexer *log_indexer, const struct past_log *log)
{
    const enum err err = __real_log_indexer_draft(log_indexer, log);

    drafts += err == ERR_OK && log_indexer->last != 0;
    return err;
}

WRAP(enum err, log_indexer_store, struct log_indexer *log_indexer, const struct archive_ops *ops,
    struct archive *archive)
{
    stores++;
    return __real_log_indexer_store(log_indexer, ops, archive);
}

static int begin(void **cmocka_state)
{
    (void)cmocka_state;
    store_rig_init(&rig);
    drafts = stores = 0;
    has_purges = false;
    return 0;
}

static int end(void **cmocka_state)
{
    (void)cmocka_state;
    store_rig_deinit(&rig);
    return 0;
}

struct look {
    struct past_job job;
    uint64_t index;
    bool is_there;
    bool is_done;
};

static enum err look(struct past_job *job, const struct past_log *log)
{
    struct look *looking = LIST_ITEM(job, struct look, job);
    AUTO(log_index_store_deinit) struct log_index_store shelf = {.log = log};
    enum err err = log_index_store_open(&shelf, looking->index);

    looking->is_there = shelf.is_there;
    return err;
}

static void on_looked(struct past_job *job, enum err result)
{
    assert_int_equal(result, ERR_OK);
    LIST_ITEM(job, struct look, job)->is_done = true;
}

static bool has_log_index(struct past_host *past_read, uint64_t index)
{
    struct look looking = {.job = {.run = look, .on_done = on_looked}, .index = index};

    assert_int_equal(past_host_submit(past_read, &looking.job), ERR_OK);
    while (!looking.is_done) {
        posix_world_run_for(&rig.world, 5);
    }
    return looking.is_there;
}

static void write_more(uint64_t after, uint32_t count)
{
    for (uint64_t i = after; i < after + count; i += 1024) {
        store_rig_write(&rig, i + 1, 1, 1024, 50);
        store_rig_archive(&rig, i + 1024);
    }
}

static void await_log_index(struct past_host *past_read, uint64_t index)
{
    for (const time_t start = time(NULL); !has_log_index(past_read, index);) {
        assert_true(polling_pause(start));
    }
}

static struct past_host *start_after(uint32_t entries)
{
    struct past_host *past_read;

    rig.options.journal_size = 16u << 20;
    store_rig_open(&rig);
    write_more(0, entries);
    assert_int_equal(past_host_create(rig.store, &past_read), ERR_OK);
    assert_int_equal(log_indexer_host_create(rig.env, rig.store, past_read, &host), ERR_OK);
    return past_read;
}

static void stop(struct past_host *past_read)
{
    log_indexer_host_close(host);
    past_host_stop(past_read);
    store_rig_close(&rig);
    log_indexer_host_destroy(&host);
    past_host_destroy(&past_read);
}

TEST_WITH(old_and_new_entries_get_log_indexes, begin, end)
{
    struct past_host *past_read = start_after(2 * LOG_INDEX_ENTRIES + 1024);

    await_log_index(past_read, 2 * LOG_INDEX_ENTRIES);
    assert_true(has_log_index(past_read, 1));
    assert_false(has_log_index(past_read, 3 * LOG_INDEX_ENTRIES));
    write_more(2 * LOG_INDEX_ENTRIES + 1024, LOG_INDEX_ENTRIES);
    await_log_index(past_read, 3 * LOG_INDEX_ENTRIES);
    stop(past_read);
    assert_int_equal(drafts, 3);
    assert_int_equal(stores, 3);
}

TEST_WITH(a_draft_from_before_a_purge_is_not_stored, begin, end)
{
    struct past_host *past_read = start_after(LOG_INDEX_ENTRIES + 1024);

    has_purges = true;
    await_log_index(past_read, LOG_INDEX_ENTRIES);
    stop(past_read);
    assert_int_equal(drafts, 2);
    assert_int_equal(stores, 1);
}
