/* SPDX-License-Identifier: Apache-2.0 */
/* Single steps of the repair. The replica's timer is stopped: a case sets a state, and ticks. */
#include "log/replica_impl.h"

#include <stdio.h>

#include "sim/replica_rig.h"
#include "support/trace_record.h"
#include "unit/unit.h"

enum { PAUSE_MS = 10000 };

static struct replica_rig rig;
static struct rig_server *server, *second, *third;
static struct replica *replica;
static struct repair *repair;
static struct buffer lines;
static unsigned events[REPLICA_FOLLOWER_REGRESSED + 1];

static void on_repair(void *data, enum replica_repair_event event, const char *text)
{
    (void)data, (void)text;
    events[event]++;
}

static void take_control(struct rig_server *chosen)
{
    server = chosen;
    second = &rig.servers[server->id == 1 ? 1 : 0];
    third = &rig.servers[server->id == 3 ? 1 : 2];
    replica = server->replica;
    repair = &replica->repair;
    replica->callbacks.on_repair = on_repair;
    memset(events, 0, sizeof events);
    env_timer_stop(replica->timer);
}

static int start(size_t count)
{
    trace_record_start(&lines);
    replica_rig_init(&rig, count, 0);
    for (size_t i = 0; i < count; i++) {
        rig.servers[i].journal_size = 1u << 20;
        rig.servers[i].options.scrub_pause_ms = PAUSE_MS;
    }
    rig_start_all(&rig, count);
    rig_commit_many(rig_leader(&rig), 1, 6, 0);
    rig_run_ms(&rig, 200);
    take_control(rig_leader(&rig));
    assert_int_equal(rig_status(server).repair.scrub_passes, 1);
    assert_int_equal(rig_status(server).repair.damages, 0);
    return 0;
}

static int alone(void **cmocka_state)
{
    (void)cmocka_state;
    return start(1);
}

static int three(void **cmocka_state)
{
    (void)cmocka_state;
    return start(3);
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_deinit(&rig);
    trace_record_stop(&lines);
    return 0;
}

static uint64_t now_ms(void)
{
    return env_now_ms(replica->env);
}

static bool has_no_job(void *data)
{
    (void)data;
    return repair->phase != REPAIR_SCRUBBING && repair->phase != REPAIR_REMOVING;
}

static void tick(uint64_t ahead_ms)
{
    replica_repair_tick(replica, now_ms() + ahead_ms);
    rig_wait(&rig, has_no_job, NULL);
}

static void set_state(struct repair_state state)
{
    store_set_repair_state(server->store, &state);
}

static const struct repair_state *stored(void)
{
    return store_repair_state(server->store);
}

/* -- The scrub --------------------------------------------------------------------------------- */

static const char *damaged_record;
static enum err scrub_result;
static unsigned partial_reads;

static enum err scrub_tables(struct archive *archive, size_t size, struct archive_scrub *scrub)
{
    (void)archive, (void)size;
    snprintf(scrub->repaired, sizeof scrub->repaired, "%s", damaged_record);
    return scrub_result;
}

static void find(const char *record, enum err result)
{
    damaged_record = record;
    scrub_result = result;
    server->archive_ops.scrub = scrub_tables;
    repair->pass.phase = SCRUB_TABLES;
    repair->due_ms = 0;
    tick(0);
}

static void end_pass(uint64_t ahead_ms)
{
    repair->pass.phase = SCRUB_DONE;
    tick(ahead_ms);
}

static enum err read_partly(
    struct archive *archive, uint64_t index, uint64_t count, archive_entry_fn on_entry, void *data)
{
    if (partial_reads == 0) {
        return archive_memory_ops.read(archive, index, count, on_entry, data);
    }
    partial_reads--;
    return ERR_CANCELED;
}

TEST_WITH(a_damaged_raft_snapshot_and_its_repair_are_reported_once, alone, teardown)
{
    replica_repair_replace_image(replica);
    replica_repair_replace_image(replica);
    assert_true(rig_status(server).repair.is_damaged);
    replica_repair_note_image(replica);
    replica_repair_note_image(replica);
    assert_int_equal(events[REPLICA_DAMAGE_FOUND], 1);
    assert_int_equal(events[REPLICA_REPAIRED], 1);
}

TEST_WITH(a_failed_repair_is_reported_only_for_new_entries, alone, teardown)
{
    static const struct {
        uint64_t first, last, reports;
    } rows[] = {{10, 20, 1}, {12, 15, 1}, {10, 20, 1}, {9, 12, 2}, {9, 20, 2}, {18, 21, 3}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        repair->pass.damage = (struct damaged_range){.first = rows[i].first, .last = rows[i].last};
        replica_repair_note_fetched(replica, ERR_GONE);
        if (events[REPLICA_REPAIR_FAILED] != rows[i].reports) {
            fail_msg("row %zu", i);
        }
    }
}

TEST_WITH(the_scrub_runs_a_tenth_of_the_time_unless_damage_remains, alone, teardown)
{
    static const struct {
        uint64_t duration_ms, pause_ms;
        bool has_failed, is_base_damaged;
    } rows[] = {{100, PAUSE_MS, false, false}, {5000, 45000, false, false},
        {5000, PAUSE_MS, true, false}, {5000, PAUSE_MS, false, true}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint64_t end_ms = now_ms() + rows[i].duration_ms;

        repair->due_ms = 0;
        tick(0);
        tick(50);
        repair->has_pass_failed = rows[i].has_failed;
        repair->is_base_damaged = rows[i].is_base_damaged;
        end_pass(end_ms - now_ms());
        assert_int_equal(repair->due_ms - end_ms, rows[i].pause_ms);
    }
}

TEST_WITH(a_derived_record_is_repaired_but_the_oldest_snapshot_is_not, alone, teardown)
{
    find("the log index", ERR_OK);
    assert_false(rig_status(server).repair.is_damaged);
    for (int pass = 0; pass < 2; pass++) {
        find(SCRUBBER_BASE, ERR_OK);
        find(SCRUBBER_BASE, ERR_OK);
        end_pass(0);
        assert_true(rig_status(server).repair.is_damaged);
    }
    assert_int_equal(events[REPLICA_DAMAGE_FOUND], 2);
    assert_int_equal(events[REPLICA_REPAIRED], 1);
    assert_false(rig_status(server).is_fetching_history);
    end_pass(0);
    assert_false(rig_status(server).repair.is_damaged);
}

TEST_WITH(a_damaged_oldest_snapshot_starts_one_fetch_of_history, three, teardown)
{
    find(SCRUBBER_BASE, ERR_OK);
    assert_true(rig_status(server).is_fetching_history);
    replica->history.rounds = 2;
    find(SCRUBBER_BASE, ERR_OK);
    assert_int_equal(replica->history.rounds, 2);
    assert_true(stored()->lacks_history);
}

TEST_WITH(a_failed_scrub_is_damage_only_if_the_archive_is_corrupt, alone, teardown)
{
    find("", ERR_NO_MEMORY);
    find("", ERR_NO_MEMORY);
    assert_int_equal(events[REPLICA_DAMAGE_FOUND], 0);
    for (int pass = 0; pass < 2; pass++) {
        end_pass(0);
        find("", ERR_CORRUPT);
    }
    assert_int_equal(events[REPLICA_DAMAGE_FOUND], 1);
    assert_int_equal(trace_record_count(&lines, "the scrub failed"), 1);
    assert_false(replica->is_stopped); /* No peer could fill a new archive. */
}

TEST_WITH(a_rebuild_waits_for_a_leader, three, teardown)
{
    find("", ERR_CORRUPT);
    replica->leader_id = 0;
    tick(0);
    assert_false(store_is_rebuild_due(server->store));
    assert_false(replica->is_stopped);
    replica->leader_id = server->id;
    tick(0);
    assert_true(replica->is_stopped);
}

TEST_WITH(a_rebuild_waits_for_all_peers, three, teardown)
{
    rig_stop(third);
    rig_run_ms(&rig, 10);
    find("", ERR_CORRUPT);
    tick(0);
    assert_false(replica->is_stopped);
}

/* Whether a probe that needs two steps ends within one tick. */
static bool probes_without_pause(bool is_verifying)
{
    uint64_t due_ms = repair->due_ms;

    server->archive_ops.read = read_partly;
    partial_reads = 1;
    repair->probe = (struct scrubber){.phase = SCRUB_ENTRIES, .next = 1, .last = 2};
    repair->is_verifying = is_verifying;
    tick(0);
    assert_int_equal(repair->due_ms, due_ms);
    return repair->probe.phase != SCRUB_ENTRIES;
}

TEST_WITH(only_the_verification_on_a_leader_runs_at_full_speed, three, teardown)
{
    assert_false(probes_without_pause(false));
    assert_true(probes_without_pause(true));
    take_control(second);
    assert_false(probes_without_pause(true));
}

TEST_WITH(a_search_needs_both_a_request_and_damage, alone, teardown)
{
    repair->wants_search = true;
    tick(0);
    assert_false(repair->is_searching);
    repair->unrepaired_first = repair->unrepaired_last = 2;
    tick(0);
    assert_false(repair->is_searching);
    repair->wants_search = true;
    tick(0);
    assert_true(repair->is_searching);
}

TEST_WITH(the_repair_yields_to_other_transfers, alone, teardown)
{
    repair->due_ms = 0;
    replica->receive.is_active = true;
    tick(0);
    replica->receive.is_active = false;
    assert_int_equal(repair->pass.phase, SCRUB_START);
    repair->phase = REPAIR_WAITING;
    replica->history.phase = HISTORY_ASKING;
    tick(0);
    assert_int_equal(repair->phase, REPAIR_WAITING);
    replica->history.phase = HISTORY_RESTING;
    tick(0);
    assert_int_equal(repair->phase, REPAIR_FETCHING);
}

/* -- Snapshots for followers ------------------------------------------------------------------- */

static bool delays_after(uint64_t last, bool is_matching)
{
    replica_repair_note_progress(replica, second->id, last, is_matching);
    return replica_repair_delays_image(replica, second->id);
}

TEST_WITH(the_log_is_verified_once_each_time_a_follower_falls_behind, three, teardown)
{
    replica->image_index = 5;
    assert_false(delays_after(0, false));
    assert_true(delays_after(1, false));
    tick(0);
    tick(0);
    assert_false(delays_after(5, false));
    assert_false(delays_after(4, true));
    assert_true(delays_after(5, true));
}

TEST_WITH(the_verification_delays_a_needed_follower_for_five_seconds, three, teardown)
{
    assert_true(delays_after(1, false));
    replica_remote(replica, second->id)->history.verify_ms -= 5000;
    assert_true(delays_after(1, false));
    replica_remote(replica, third->id)->is_disk_full = true;
    assert_false(delays_after(1, false));
}

TEST_WITH(a_learner_is_never_needed_for_writes, alone, teardown)
{
    static struct rig_change change;
    struct history_give *learner;

    assert_int_equal(rig_change(server, &change, REPLICA_ADD, 2, "s2:7000"), ERR_OK);
    rig_run_ms(&rig, 10);
    assert_int_equal(rig_status(server).members_count, 2);
    learner = &replica_remote(replica, 2)->history;
    learner->verify_term = replica->term;
    learner->verify_ms = now_ms() - 5000;
    repair->is_verifying = true;
    assert_true(replica_repair_delays_image(replica, 2));
}

TEST_WITH(known_damage_delays_a_snapshot_for_one_search, three, teardown)
{
    repair->unrepaired_first = repair->unrepaired_last = 2;
    assert_true(delays_after(0, false));
    tick(0);
    assert_true(delays_after(0, false));
    tick(0);
    assert_false(delays_after(0, false));

    rig_stop(second);
    rig_run_ms(&rig, 10);
    assert_true(delays_after(0, false));
    repair->unrepaired_last = 0;
    assert_false(delays_after(0, false));
    repair->phase = REPAIR_WAITING;
    assert_true(delays_after(0, false));
    repair->phase = REPAIR_FETCHING;
    assert_true(delays_after(0, false));
}

/* -- The start --------------------------------------------------------------------------------- */

/* Only the first server runs, and it cannot read entry 3. */
static int damaged_start(void **cmocka_state)
{
    (void)three(cmocka_state);
    for (size_t i = 0; i < 3; i++) {
        rig_stop(&rig.servers[i]);
        rig.servers[i].faults.corrupt_index = 3 + i;
    }
    rig_start(&rig.servers[0], 3);
    rig_run_ms(&rig, 200);
    return 0;
}

static bool is_intact(void *data)
{
    return ((struct rig_server *)data)->faults.corrupt_index == 0;
}

TEST_WITH(a_damaged_start_waits_for_any_peer, damaged_start, teardown)
{
    assert_int_equal(trace_record_count(&lines, "the start waits"), 1);
    assert_int_equal(trace_record_count(&lines, "another server with entries 3 to 3"), 1);
    assert_int_equal(rig.servers[0].replica->repair.phase, REPAIR_WAITING);
    rig_start(&rig.servers[2], 3);
    rig_wait(&rig, is_intact, &rig.servers[0]);
    assert_false(rig.servers[0].replica->repair.has_heard); /* The peer did not run Raft yet. */
}

TEST_WITH(a_start_is_repaired_only_if_that_can_help, damaged_start, teardown)
{
    take_control(&rig.servers[0]);
    assert_false(replica_repair_begin_start(replica)); /* At the same entry again. */
    repair->start_index = 0;
    repair->has_pass_failed = true;
    assert_false(replica_repair_begin_start(replica));
    repair->has_pass_failed = false;
    set_state((struct repair_state){0});
    assert_false(replica_repair_begin_start(replica));
    set_state((struct repair_state){.has_peers = true});
    assert_true(replica_repair_begin_start(replica));
    repair->start_index = 0;
    buffer_clear(&replica->restore.start.configuration);
    assert_false(replica_repair_begin_start(replica));
}

static bool gives_up(bool had_heard, bool needs_rebuild)
{
    *repair = (struct repair){.is_starting = true,
        .has_pass_failed = true,
        .had_heard = had_heard,
        .needs_rebuild = needs_rebuild};
    return replica_repair_tick_start(replica, now_ms());
}

TEST_WITH(a_failed_start_is_retried_until_a_peer_runs_raft, alone, teardown)
{
    *repair = (struct repair){.is_starting = true, .has_heard = true, .phase = REPAIR_WAITING};
    replica->history.phase = HISTORY_LOOKING;
    assert_false(replica_repair_tick_start(replica, now_ms()));
    assert_int_equal(repair->phase, REPAIR_WAITING);
    assert_false(gives_up(false, false));
    assert_true(gives_up(true, false));
    assert_true(gives_up(false, true));
}

TEST_WITH(a_repaired_start_is_reported_once_afterwards, alone, teardown)
{
    repair->is_start_reported = false;
    tick(0);
    repair->start_index = 3;
    repair->is_start_reported = replica->is_start_told = false;
    tick(0);
    replica->is_start_told = true;
    assert_int_equal(events[REPLICA_DAMAGE_FOUND], 0);
    tick(0);
    tick(0);
    assert_int_equal(events[REPLICA_DAMAGE_FOUND], 1);
    assert_int_equal(events[REPLICA_REPAIRED], 1);
}

/* -- Lost entries and files -------------------------------------------------------------------- */

static bool is_recovering(void)
{
    tick(0);
    return rig_status(server).repair.is_recovering;
}

TEST_WITH(a_follower_recovers_at_the_first_commit_index_that_it_heard, three, teardown)
{
    take_control(second);
    set_state((struct repair_state){.loss.most = {1, 5}});
    replica->heard_commit = replica->applied--;
    assert_true(is_recovering());
    assert_true(stored()->has_peers);
    replica->heard_commit += 10;
    replica->applied++;
    assert_false(is_recovering());
}

TEST_WITH(a_leader_recovers_with_an_entry_of_its_term, alone, teardown)
{
    set_state((struct repair_state){.loss.most = {1, 5}, .has_peers = true, .quarantines = 1});
    repair->is_start_reported = false;
    replica->heard_commit = 100;
    replica->applied_term--;
    for (int i = 0; i < 10; i++) {
        assert_true(is_recovering());
    }
    assert_int_equal(events[REPLICA_DAMAGE_FOUND], 1);
    assert_int_equal(stored()->quarantines, 1);
    assert_true(stored()->has_peers); /* The membership may be an old one. */
    replica->applied_term++;
    assert_false(is_recovering());
    assert_false(stored()->has_peers);
}

TEST_WITH(a_recovery_without_a_leader_warns_every_thirty_seconds, alone, teardown)
{
    static const struct {
        uint64_t ahead_ms, leader, warnings;
    } rows[] = {
        {0, 0, 0}, {29999, 0, 0}, {30000, 0, 1}, {60000, 1, 1}, {89999, 0, 1}, {90000, 0, 2}};

    set_state((struct repair_state){.loss.most = {1, 5}});
    replica->applied_term--;
    repair->due_ms = UINT64_MAX;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        replica->leader_id = rows[i].leader;
        tick(rows[i].ahead_ms);
        if (trace_record_count(&lines, "no leader can be elected") != rows[i].warnings) {
            fail_msg("row %zu", i);
        }
    }
}

TEST_WITH(history_is_needed_back_to_the_oldest_entry_before_the_repair, alone, teardown)
{
    static const struct {
        uint32_t quarantines, first, floor;
        bool has_floor, is_complete, is_needed;
    } rows[] = {{1, 5, 7, true, false, true}, {0, 5, 7, true, false, false},
        {1, 5, 7, true, true, false}, {1, 5, 6, true, false, false}, {1, 5, 6, false, false, true},
        {1, 1, 2, true, false, true}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        set_state(
            (struct repair_state){.quarantines = rows[i].quarantines, .first = rows[i].first});
        replica->history = (struct history_fetch){.is_missing = true,
            .floor.index = rows[i].floor,
            .has_floor = rows[i].has_floor,
            .is_complete = rows[i].is_complete};
        if (replica_repair_needs_history(replica) != rows[i].is_needed) {
            fail_msg("row %zu", i);
        }
    }
}

static int quarantined(void **cmocka_state)
{
    (void)alone(cmocka_state);
    assert_int_equal(env_dir_make(replica->env, "data/damaged-1"), ERR_OK);
    set_state((struct repair_state){.quarantines = 1, .first = 4});
    return 0;
}

static bool keeps_files(uint64_t ahead_ms)
{
    tick(ahead_ms);
    return stored()->quarantines == 1;
}

static void verify_replacement(void)
{
    for (int i = 0; rig_status(server).repair.scrub_passes < 2; i++) {
        assert_true(i < 10 && keeps_files(0));
    }
    assert_int_equal(stored()->first, 4);
}

TEST_WITH(quarantined_files_stay_while_history_is_missing, quarantined, teardown)
{
    replica_history_look(replica, true);
    for (uint32_t rounds = 0; rounds < 10; rounds++) {
        replica->history.rounds = rounds;
        assert_true(keeps_files(0));
        assert_int_equal(events[REPLICA_REPAIR_FAILED], rounds >= 3);
    }
    assert_false(stored()->lacks_history); /* There is no peer to have it. */
}

TEST_WITH(quarantined_files_stay_until_their_replacement_is_intact, quarantined, teardown)
{
    verify_replacement();
    repair->phase = REPAIR_FETCHING;
    assert_true(keeps_files(0));
    repair->phase = REPAIR_RESTING;
    repair->unrepaired_last = 2;
    assert_true(keeps_files(0));
    repair->unrepaired_last = 0;
    repair->needs_rebuild = true;
    assert_true(keeps_files(0));
    repair->needs_rebuild = false;
    assert_false(keeps_files(0));
    assert_int_equal(env_path_remove(replica->env, "data/damaged-1"), ERR_NOT_FOUND);
}

TEST_WITH(a_failed_deletion_is_retried_with_a_backoff, quarantined, teardown)
{
    verify_replacement();
    assert_int_equal(env_dir_make(replica->env, "data/damaged-1/a"), ERR_OK);
    assert_int_equal(env_dir_make(replica->env, "data/damaged-1/a/b"), ERR_OK);
    assert_true(keeps_files(0));
    assert_in_range(repair->remove_due_ms - now_ms(), 1, 2000);
    for (int i = 0; i < 8; i++) {
        assert_true(keeps_files(60000));
    }
    assert_int_equal(env_path_remove(replica->env, "data/damaged-1/a/b"), ERR_OK);
    assert_true(keeps_files(59000));
    assert_false(keeps_files(60000));
}

TEST_WITH(a_stopped_replica_does_not_record_a_deletion, quarantined, teardown)
{
    verify_replacement();
    replica_repair_tick(replica, now_ms());
    assert_int_equal(repair->phase, REPAIR_REMOVING);
    replica_stop(replica, ERR_IO, "the disk failed");
    rig_run_ms(&rig, 10);
    assert_int_equal(stored()->quarantines, 1);
}

TEST_WITH(the_watermark_follows_the_membership_and_the_oldest_entry, alone, teardown)
{
    assert_int_equal(stored()->first, 1);
    set_state((struct repair_state){.has_peers = true, .first = 1});
    repair->pass.floor = 3;
    repair->phase = REPAIR_SCRUBBING; /* A worker owns the pass. */
    replica_repair_tick(replica, now_ms());
    assert_false(stored()->has_peers);
    assert_int_equal(stored()->first, 1);
    repair->phase = REPAIR_RESTING;
    tick(0);
    assert_int_equal(stored()->first, 3);
}

TEST(a_server_that_has_not_joined_has_no_peers)
{
    replica_rig_init(&rig, 1, 0);
    rig_start(&rig.servers[0], 0);
    rig_run_ms(&rig, 100);
    assert_false(store_repair_state(rig.servers[0].store)->has_peers);
    replica_rig_deinit(&rig);
}
