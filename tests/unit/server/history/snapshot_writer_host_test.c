/* SPDX-License-Identifier: Apache-2.0 */
#include "server/history/snapshot_writer_host.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "history/replay/snapshots/snapshot_writer.h"
#include "log/entry.h"
#include "state/command.h"
#include "support/operations.h"
#include "support/store_rig.h"
#include "support/unit/wrap.h"
#include "unit/unit.h"

enum { ENTRIES = 3000, STEP = 50 };

/* Have the machine apply an entry of `count` operations as number `index`. */
static void apply(struct state_machine *machine, uint64_t index, uint32_t count)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = COMMAND_SIZE_MAX};
    static const uint8_t map[] = {0x80};
    struct operation *operations = calloc(count, sizeof *operations);
    char(*names)[16] = calloc(count, sizeof *names);
    struct machine_entry entry = {
        .index = index, .revision = 1, .kind = COMMAND_OBJECTS, .operations = count};

    assert_non_null(operations);
    assert_non_null(names);
    for (uint32_t i = 0; i < count; i++) {
        snprintf(names[i], sizeof names[i], "n%u", i);
        operations[i] = operation_put(names[i], 0, bytes_of(map, sizeof map));
    }
    assert_int_equal(command_encode(operations, count, &body), ERR_OK);
    entry.body = buffer_bytes(&body);
    assert_int_equal(
        state_machine_of(machine)->ops->apply(state_machine_of(machine), &entry), ERR_OK);
    free(operations);
    free(names);
}

struct look {
    struct store_job job;
    struct archive_stat stat;
    bool is_done;
};

static enum err look(struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    return ops->stat(archive, &LIST_ITEM(job, struct look, job)->stat);
}

static void on_looked(struct store_job *job, enum err result)
{
    assert_int_equal(result, ERR_OK);
    LIST_ITEM(job, struct look, job)->is_done = true;
}

/* How many entries the oldest group of the archive has. */
static uint64_t first_group(struct store_rig *rig)
{
    struct look looking = {.job = {.run = look, .on_done = on_looked}};

    store_submit(rig->store, &looking.job, false);
    while (!looking.is_done) {
        posix_world_run_for(&rig->world, 5);
    }
    return looking.stat.index_next - looking.stat.index_first;
}

static struct {
    struct store_rig rig;
    struct past_host *past_read;
    struct snapshot_writer_host *snapshot_writer;
    struct state_machine *machine;
    atomic_bool is_log_damaged;
    atomic_int fills;
    int ticks;
} host;

WRAP(void, past_host_tick, struct past_host *past_read)
{
    host.ticks++;
    __real_past_host_tick(past_read);
}

WRAP(enum err, snapshot_redactor_draft, struct snapshot_writer_draft *draft,
    const struct past_log *log, uint64_t *seen)
{
    return host.is_log_damaged ? ERR_CORRUPT : __real_snapshot_redactor_draft(draft, log, seen);
}

WRAP(enum err, snapshot_writer_fill, struct snapshot_writer_draft *draft,
    const struct past_log *log, uint64_t *filled)
{
    host.fills++;
    return __real_snapshot_writer_fill(draft, log, filled);
}

static int setup(void **cmocka_state)
{
    struct store_rig *rig = &host.rig;
    struct snapshot_writer_host_options options;

    (void)cmocka_state;
    store_rig_init(rig);
    store_rig_open(rig);
    for (uint64_t i = 0; i < ENTRIES; i += STEP) {
        store_rig_write(rig, i + 1, 1, STEP, 100);
        store_rig_archive(rig, i + STEP);
    }
    assert_int_equal(state_machine_create(NULL, &host.machine), ERR_OK);
    assert_int_equal(past_host_create(rig->store, &host.past_read), ERR_OK);
    options = (struct snapshot_writer_host_options){
        .env = rig->env, .store = rig->store, .past_read = host.past_read, .machine = host.machine};
    assert_int_equal(snapshot_writer_host_create(&options, &host.snapshot_writer), ERR_OK);
    host.fills = host.ticks = 0;
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    snapshot_writer_host_close(host.snapshot_writer);
    past_host_stop(host.past_read);
    store_rig_close(&host.rig);
    snapshot_writer_host_destroy(&host.snapshot_writer);
    past_host_destroy(&host.past_read);
    state_machine_destroy(&host.machine);
    store_rig_deinit(&host.rig);
    return 0;
}

TEST_WITH(enough_changes_trigger_a_snapshot_and_compress_older_entries, setup, teardown)
{
    apply(host.machine, ENTRIES, SNAPSHOT_WRITER_CHANGES);
    while (snapshot_writer_host_revision(host.snapshot_writer) == 0) {
        posix_world_run_for(&host.rig.world, 5);
    }
    assert_int_equal(snapshot_writer_host_revision(host.snapshot_writer), SNAPSHOT_WRITER_CHANGES);
    while (first_group(&host.rig) <= ARCHIVE_GROUP_MAX) {
        posix_world_run_for(&host.rig.world, 5);
    }
}

/* The new snapshot would be replayed from one that may still have a purged value. */
TEST_WITH(no_gap_is_filled_until_purges_are_applied, setup, teardown)
{
    host.is_log_damaged = true;
    posix_world_run_until(&host.rig.world, &host.ticks, 3);
    assert_int_equal(host.fills, 0);
    host.is_log_damaged = false;
    snapshot_writer_host_invalidate(host.snapshot_writer);
    while (host.fills == 0) {
        posix_world_run_for(&host.rig.world, 5);
    }
    assert_true(snapshot_writer_host_is_redacted(host.snapshot_writer));
}
