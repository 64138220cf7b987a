/* SPDX-License-Identifier: Apache-2.0 */
#include "log/replica_impl.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/backoff.h"
#include "base/text.h"
#include "base/trace.h"
#include "log/repair/quarantine.h"

enum {
    SCRUB_BYTES_PER_MS = 4096,             /* 4 MB/s. */
    SCRUB_PAUSE_FACTOR = 9,                /* The scrub runs a tenth of the time, */
    SCRUB_PAUSE_MAX_MS = 24 * 3600 * 1000, /* but starts at least once a day. */
    PROBE_PAUSE_MS = 1000,
    REMOVE_PAUSE_MIN_MS = 2000,
    REMOVE_PAUSE_MAX_MS = 60000,
    SEARCH_PAUSE_MS = 60000,
    VERIFY_WAIT_MS = 300000,      /* A snapshot waits this long for the verification of the log, */
    VERIFY_URGENT_WAIT_MS = 5000, /* or this long if writes need its receiver. */
    STALL_ROUNDS = 3,
    LEADERLESS_REPORT_MS = 30000
};

__attribute__((format(printf, 3, 4))) static void report(
    struct replica *replica, enum replica_repair_event event, const char *format, ...)
{
    char text[ERROR_TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    replica->repair.damages += event == REPLICA_DAMAGE_FOUND;
    replica->repair.repairs += event == REPLICA_REPAIRED;
    trace(event == REPLICA_REPAIRED ? TRACE_INFO : TRACE_WARNING, "repair", "%s", text);
    if (replica->callbacks.on_repair != NULL) {
        replica->callbacks.on_repair(replica->data, event, text);
    }
}

void replica_repair_note_regression(void *data, uint64_t id, uint64_t index)
{
    report(data, REPLICA_FOLLOWER_REGRESSED,
        "server %" PRIu64 " has lost entries up to %" PRIu64
        " that it had acknowledged, and gets them again: its disk is damaged, or was restored from "
        "a copy",
        id, index);
}

/* -- The Raft snapshot ------------------------------------------------------------------------- */

void replica_repair_replace_image(struct replica *replica)
{
    if (!replica->is_image_damaged) {
        replica->is_image_damaged = true;
        report(replica, REPLICA_DAMAGE_FOUND,
            "%s/archive: the Raft snapshot at entry %" PRIu64 " is damaged",
            store_dir(replica->store), replica->image_index);
    }
}

void replica_repair_note_image(struct replica *replica)
{
    if (replica->is_image_damaged) {
        replica->is_image_damaged = false;
        report(replica, REPLICA_REPAIRED, "%s/archive: replaced the damaged Raft snapshot",
            store_dir(replica->store));
    }
}

/* -- The scrub --------------------------------------------------------------------------------- */

static bool is_known_damage(const struct repair *repair, const struct damaged_range *damage)
{
    return damage->first >= repair->unrepaired_first && damage->last <= repair->unrepaired_last;
}

void replica_repair_note_fetched(struct replica *replica, enum err result)
{
    struct repair *repair = &replica->repair;
    const struct damaged_range *damage = &repair->current->damage;

    repair->phase = REPAIR_RESTING;
    if (result == ERR_OK) {
        report(replica, REPLICA_REPAIRED,
            "%s: replaced the damaged entries %" PRIu64 " to %" PRIu64 " with verified copies",
            store_dir(replica->store), damage->first, damage->last);
        return;
    }
    repair->needs_rebuild |= result == ERR_CORRUPT;
    repair->has_pass_failed = true;
    if (!is_known_damage(repair, damage)) {
        report(replica, REPLICA_REPAIR_FAILED,
            "%s: cannot repair entries %" PRIu64 " to %" PRIu64 " yet: %s",
            store_dir(replica->store), damage->first, damage->last,
            result == ERR_GONE ? "no reachable server or backup has an intact copy"
                               : err_text(result));
    }
    if (repair->unrepaired_last == 0 || damage->first < repair->unrepaired_first) {
        repair->unrepaired_first = damage->first;
    }
    if (damage->last > repair->unrepaired_last) {
        repair->unrepaired_last = damage->last;
    }
}

static void end_pass(struct replica *replica, uint64_t now_ms)
{
    struct repair *repair = &replica->repair;
    uint64_t pause_ms = (now_ms - repair->pass_begun_ms) * SCRUB_PAUSE_FACTOR;

    repair->was_base_damaged = repair->is_base_damaged;
    repair->is_base_damaged = false;
    if (repair->has_pass_failed || repair->was_base_damaged ||
        pause_ms < replica->options.scrub_pause_ms) {
        pause_ms = replica->options.scrub_pause_ms;
    }
    if (!repair->has_pass_failed) {
        repair->unrepaired_first = repair->unrepaired_last = 0;
    }
    repair->has_pass_failed = false;
    repair->passes++;
    repair->due_ms = now_ms + (pause_ms < SCRUB_PAUSE_MAX_MS ? pause_ms : SCRUB_PAUSE_MAX_MS);
    repair->pass.phase = SCRUB_START;
}

/* The peers have their snapshots at other entries, so the log is fetched back to one of them. */
static void note_base_damage(struct replica *replica, const char *name)
{
    struct repair *repair = &replica->repair;

    if (!repair->is_base_damaged && !repair->was_base_damaged) {
        report(replica, REPLICA_DAMAGE_FOUND,
            "%s/archive: %s is damaged; past states up to the next snapshot need a copy from "
            "another server or the backup",
            store_dir(replica->store), name);
    }
    repair->is_base_damaged = true;
    if (store_repair_state(replica->store)->has_peers && !replica->history.is_missing) {
        replica_history_look(replica, true);
    }
}

static void take_finding(struct replica *replica, const struct scrubber *scrubber)
{
    const char *dir = store_dir(replica->store);

    if (scrubber->finding == SCRUB_FOUND_ENTRIES) {
        char name[STORE_FILE_NAME_SIZE];

        store_name_damaged_file(replica->store, name);
        replica->repair.phase = REPAIR_WAITING;
        if (!is_known_damage(&replica->repair, &scrubber->damage)) {
            report(replica, REPLICA_DAMAGE_FOUND,
                "%s/%s: entries %" PRIu64 " to %" PRIu64 " are damaged", dir, name,
                scrubber->damage.first, scrubber->damage.last);
        }
    } else if (scrubber->finding == SCRUB_FOUND_IMAGE) {
        replica_repair_replace_image(replica);
    } else if (scrubber->finding == SCRUB_FOUND_RECORD &&
               text_begins(bytes_of_string(scrubber->tables.repaired), SCRUBBER_BASE)) {
        note_base_damage(replica, scrubber->tables.repaired);
    } else if (scrubber->finding == SCRUB_FOUND_RECORD) {
        report(replica, REPLICA_DAMAGE_FOUND, "%s/archive: %s is damaged", dir,
            scrubber->tables.repaired);
        report(replica, REPLICA_REPAIRED, "%s/archive: dropped %s, which is rebuilt from the log",
            dir, scrubber->tables.repaired);
    }
}

static enum err run_step(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    return scrubber_step(LIST_ITEM(job, struct repair, job)->current, ops, archive);
}

static void submit_step(struct replica *replica);

static void on_step_done(struct store_job *job, enum err result)
{
    struct replica *replica = LIST_ITEM(job, struct replica, repair.job);
    struct repair *repair = &replica->repair;
    uint64_t now_ms;

    if (!replica_returned(replica)) {
        return;
    }
    now_ms = env_now_ms(replica->env);
    repair->phase = REPAIR_RESTING;
    repair->bytes += repair->current->size;
    if (repair->current == &repair->pass) {
        repair->due_ms = now_ms + repair->pass.size / SCRUB_BYTES_PER_MS;
    }
    if (result == ERR_OK) {
        take_finding(replica, repair->current);
        if (repair->is_verifying && repair->phase == REPAIR_RESTING &&
            repair->probe.phase == SCRUB_ENTRIES && replica->role == REPLICA_LEADER) {
            submit_step(replica);
        }
        return;
    }
    if (result == ERR_CORRUPT && !repair->needs_rebuild) {
        report(replica, REPLICA_DAMAGE_FOUND,
            "%s/archive: its structure is damaged, so it has to be replaced as a whole",
            store_dir(replica->store));
    } else if (result != ERR_CORRUPT && !repair->has_pass_failed) {
        trace(TRACE_WARNING, "repair", "%s/archive: the scrub failed, and will start again: %s",
            store_dir(replica->store), err_text(result));
    }
    repair->needs_rebuild |= result == ERR_CORRUPT;
    repair->has_pass_failed = true;
    repair->current->phase = SCRUB_DONE;
}

static void submit_step(struct replica *replica)
{
    struct repair *repair = &replica->repair;

    repair->phase = REPAIR_SCRUBBING;
    repair->job = (struct store_job){.run = run_step, .on_done = on_step_done};
    replica->pending++;
    store_submit(replica->store, &repair->job, scrubber_writes(repair->current));
}

static void scrub(struct replica *replica, uint64_t now_ms)
{
    struct repair *repair = &replica->repair;
    uint64_t index = now_ms >= repair->probe_due_ms ? store_take_damaged_index(replica->store) : 0;

    if (repair->probe.phase != SCRUB_ENTRIES) {
        repair->is_searching = repair->wants_search && repair->unrepaired_last != 0;
        repair->is_verifying = repair->wants_verify;
        repair->wants_search = repair->wants_verify = false;
        if (repair->is_verifying) {
            repair->probe = (struct scrubber){
                .phase = SCRUB_ENTRIES, .next = 1, .last = store_archived(replica->store)};
        } else if (repair->is_searching) {
            repair->probe = (struct scrubber){.phase = SCRUB_ENTRIES,
                .next = repair->unrepaired_first,
                .last = repair->unrepaired_last};
        }
    }
    if (index != 0 && repair->probe.phase != SCRUB_ENTRIES) {
        repair->probe = (struct scrubber){
            .phase = SCRUB_ENTRIES, .next = index, .last = store_archived(replica->store)};
        repair->probe_due_ms = now_ms + PROBE_PAUSE_MS;
    }
    if (repair->pass.phase == SCRUB_DONE) {
        end_pass(replica, now_ms);
    }
    repair->current = repair->probe.phase == SCRUB_ENTRIES ? &repair->probe : &repair->pass;
    if (repair->current == &repair->pass && now_ms < repair->due_ms) {
        return;
    }
    if (repair->current->phase == SCRUB_START) {
        repair->pass_begun_ms = now_ms;
    }
    submit_step(replica);
}

void replica_repair_note_progress(
    struct replica *replica, uint64_t id, uint64_t last, bool is_matching)
{
    struct history_give *peer = &replica_remote(replica, id)->history;

    peer->is_empty = last == 0;
    if (is_matching && last >= replica->image_index) {
        peer->verify_term = 0;
    }
}

/* Whether the other voters can commit writes. */
static bool has_majority_without(struct replica *replica, uint64_t id)
{
    const struct members *members = consensus_members(replica->consensus);
    uint32_t voters = 0, current = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        uint64_t other = members->items[i].id;
        const struct remote *remote = other != id ? replica_remote(replica, other) : NULL;

        if (members->items[i].is_voter) {
            voters++;
            current +=
                other == replica->options.id ||
                (remote != NULL &&
                    peers_silence_ms(replica->peers, other) < VERIFY_URGENT_WAIT_MS &&
                    !remote->is_disk_full &&
                    consensus_match_index(replica->consensus, other) >= replica->image_index);
        }
    }
    return current > voters / 2;
}

/* The scrub may not have reached the damage yet, so the entries are read once for each snapshot. */
static bool awaits_verification(struct replica *replica, uint64_t id, uint64_t now_ms)
{
    struct history_give *peer = &replica_remote(replica, id)->history;
    struct repair *repair = &replica->repair;

    if (peer->is_empty) {
        return false;
    }
    if (peer->verify_term != replica->term) {
        if (!peers_is_up(replica->peers, id)) {
            return true;
        }
        peer->verify_term = replica->term;
        peer->verify_ms = now_ms;
        repair->wants_verify |= !repair->is_verifying;
        trace(TRACE_INFO, "repair", "verifying the log before server %" PRIu64 " gets a snapshot",
            id);
    }
    return (repair->wants_verify || repair->is_verifying) &&
           now_ms - peer->verify_ms <
               (has_majority_without(replica, id) ? VERIFY_WAIT_MS : VERIFY_URGENT_WAIT_MS);
}

bool replica_repair_delays_image(struct replica *replica, uint64_t id)
{
    struct history_give *peer = &replica_remote(replica, id)->history;
    struct repair *repair = &replica->repair;
    uint64_t now_ms = env_now_ms(replica->env);
    bool is_damaged = repair->unrepaired_last != 0 || repair->phase == REPAIR_WAITING ||
                      repair->phase == REPAIR_FETCHING;

    if (is_damaged && !peers_is_up(replica->peers, id)) {
        peer->search_ms = 0;
        return true;
    }
    if (awaits_verification(replica, id, now_ms)) {
        return true;
    }
    repair->wants_search |= is_damaged && now_ms >= peer->search_ms;
    if (!repair->wants_search && !repair->is_searching) {
        return false;
    }
    peer->search_ms = now_ms + SEARCH_PAUSE_MS;
    return true;
}

/* Replacing the archive takes this server out for a while, so the others must be complete. */
static bool can_be_spared(const struct replica *replica)
{
    const struct members *members = consensus_members(replica->consensus);

    for (uint32_t i = 0; i < members->count; i++) {
        if (members->items[i].id != replica->options.id &&
            !peers_is_up(replica->peers, members->items[i].id)) {
            return false;
        }
    }
    return replica->leader_id != 0 && store_repair_state(replica->store)->has_peers;
}

/* -- Entries that the start replays ------------------------------------------------------------ */

static void begin_attempt(struct replica *replica)
{
    struct repair *repair = &replica->repair;

    repair->probe = (struct scrubber){.phase = SCRUB_ENTRIES,
        .next = repair->start_index,
        .last = store_archived(replica->store)};
    repair->current = &repair->probe;
    repair->has_pass_failed = false;
    repair->had_heard = repair->has_heard;
}

bool replica_repair_begin_start(struct replica *replica)
{
    struct repair *repair = &replica->repair;

    if (!store_repair_state(replica->store)->has_peers || repair->has_pass_failed ||
        repair->start_index == replica->applied + 1 ||
        replica_connect_archived(replica) != ERR_OK) {
        return false;
    }
    repair->is_starting = true;
    repair->start_index = replica->applied + 1;
    begin_attempt(replica);
    return true;
}

static bool has_contact(struct replica *replica)
{
    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        if (peers_is_up(replica->peers, LIST_ITEM(at, struct remote, link)->id)) {
            return true;
        }
    }
    return replica->repair.has_heard;
}

/* The store is given up only if another server runs Raft, and so can fill a new one. Until then,
 * the others may need its intact entries for their own start. */
bool replica_repair_tick_start(struct replica *replica, uint64_t now_ms)
{
    struct repair *repair = &replica->repair;

    if (!repair->is_starting) {
        return false;
    }
    if (repair->phase == REPAIR_WAITING && now_ms >= repair->stall_report_ms) {
        repair->stall_report_ms = now_ms + LEADERLESS_REPORT_MS;
        trace(TRACE_WARNING, "repair",
            "%s: the start waits for another server with entries %" PRIu64 " to %" PRIu64
            ": start the other servers, or if their data is gone, restore a backup",
            store_dir(replica->store), repair->probe.damage.first, repair->probe.damage.last);
    }
    if (repair->phase == REPAIR_FETCHING) {
        replica_history_tick(replica, now_ms);
    } else if (repair->phase == REPAIR_WAITING && has_contact(replica) &&
               replica_history_repair(replica, &repair->probe.damage)) {
        repair->phase = REPAIR_FETCHING;
    }
    if (repair->phase != REPAIR_RESTING) {
        return false;
    }
    if (repair->probe.phase == SCRUB_ENTRIES) {
        submit_step(replica);
    } else if (repair->has_pass_failed && !repair->had_heard && !repair->needs_rebuild) {
        begin_attempt(replica);
    } else {
        repair->is_starting = false;
        repair->unrepaired_first = repair->unrepaired_last = 0;
    }
    return !repair->is_starting;
}

/* -- Lost entries and files -------------------------------------------------------------------- */

/* A leader that this server has matched counts none of its lost acknowledgements any more. All
 * that they helped to commit is within the commit index that it had announced by then. */
static bool has_caught_up(struct replica *replica)
{
    struct repair *repair = &replica->repair;

    if (consensus_has_matched(replica->consensus) && repair->matched_term != replica->term) {
        repair->matched_term = replica->term;
        repair->target = replica->heard_commit;
    }
    return replica->applied_term == replica->term &&
           (replica->role == REPLICA_LEADER ||
               (repair->matched_term == replica->term && replica->applied >= repair->target));
}

static void follow_loss(struct replica *replica, struct repair_state *state, uint64_t now_ms)
{
    struct repair *repair = &replica->repair;

    if (has_caught_up(replica)) {
        state->loss = (struct log_loss){0};
        report(replica, REPLICA_REPAIRED,
            "%s: this server has all committed writes again, up to entry %" PRIu64,
            store_dir(replica->store), replica->applied);
    } else if (replica->leader_id != 0 || repair->stall_report_ms == 0) {
        repair->stall_report_ms = now_ms + LEADERLESS_REPORT_MS;
    } else if (now_ms >= repair->stall_report_ms) {
        repair->stall_report_ms = now_ms + LEADERLESS_REPORT_MS;
        trace(TRACE_WARNING, "repair",
            "%s; no leader can be elected until a server with the lost entries is back: start the "
            "other servers, or if their data is gone, see reckon recover --help",
            state->cause);
    }
}

/* A server cannot give the oldest entry of a trimmed log. */
bool replica_repair_needs_history(const struct replica *replica)
{
    const struct repair_state *state = store_repair_state(replica->store);
    const struct history_fetch *history = &replica->history;

    return state->quarantines > 0 && history->is_missing && !history->is_complete &&
           (!history->has_floor || state->first <= 1 || history->floor.index > state->first + 1);
}

static enum err remove_files(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct replica *replica = LIST_ITEM(job, struct replica, repair.job);

    (void)ops;
    (void)archive;
    return quarantine_remove(replica->env, store_dir(replica->store));
}

static void on_files_removed(struct store_job *job, enum err result)
{
    struct replica *replica = LIST_ITEM(job, struct replica, repair.job);
    struct repair_state state;

    if (!replica_returned(replica)) {
        return;
    }
    replica->repair.phase = REPAIR_RESTING;
    if (result != ERR_OK) {
        replica->repair.remove_due_ms =
            env_now_ms(replica->env) + backoff_exact(REMOVE_PAUSE_MIN_MS, REMOVE_PAUSE_MAX_MS,
                                           replica->repair.remove_failures++);
        trace(TRACE_WARNING, "repair", "cannot delete %s/" QUARANTINE_PREFIX "*: %s",
            store_dir(replica->store), err_text(result));
        return;
    }
    state = *store_repair_state(replica->store);
    state.quarantines = 0;
    replica->repair.remove_failures = 0;
    store_set_repair_state(replica->store, &state);
}

/* The files go once a scrub has read their replacement, whose history reaches back as far. They
 * must not stay for ever, because a redaction does not reach them. */
static void follow_quarantine(struct replica *replica, uint64_t now_ms)
{
    struct repair *repair = &replica->repair;
    const char *dir = store_dir(replica->store);

    if (replica_repair_needs_history(replica)) {
        repair->verified_passes = 0;
        if (replica->history.rounds >= STALL_ROUNDS && !repair->is_stall_reported) {
            repair->is_stall_reported = true;
            report(replica, REPLICA_REPAIR_FAILED,
                "no reachable server or backup has the entries before %" PRIu64
                "; %s/" QUARANTINE_PREFIX "* may have them, and is kept",
                replica->history.floor.index, dir);
        }
        return;
    }
    if (repair->phase != REPAIR_RESTING) {
        return;
    }
    if (repair->verified_passes == 0) {
        repair->verified_passes = repair->passes + 1;
        repair->pass = (struct scrubber){0};
        repair->due_ms = 0;
    }
    if (repair->passes < repair->verified_passes || repair->unrepaired_last != 0 ||
        repair->needs_rebuild || now_ms < repair->remove_due_ms) {
        return;
    }
    trace(TRACE_INFO, "repair", "the repair is complete: deleting %s/" QUARANTINE_PREFIX "*", dir);
    repair->phase = REPAIR_REMOVING;
    repair->job = (struct store_job){.run = remove_files, .on_done = on_files_removed};
    replica->pending++;
    store_submit(replica->store, &repair->job, true);
}

/* Keep what the next start needs to know before it can read the log. */
static void update_state(struct replica *replica, uint64_t now_ms)
{
    const struct repair_state *stored = store_repair_state(replica->store);
    const struct members *members = consensus_members(replica->consensus);
    struct repair_state state = *stored;

    if (log_loss_exists(&state.loss)) {
        follow_loss(replica, &state, now_ms);
    }
    /* During a recovery, the log may end at an old membership. */
    if (members->count > 0 && !(state.has_peers && log_loss_exists(&state.loss))) {
        state.has_peers = !members_is_sole_voter(members, replica->options.id);
    }
    state.lacks_history = replica->history.is_expected && state.has_peers;
    if (state.quarantines == 0 && replica->repair.phase == REPAIR_RESTING &&
        replica->repair.pass.floor != 0) {
        state.first = replica->repair.pass.floor;
        replica->repair.pass.floor = 0; /* Retention notes its later cuts itself. */
    }
    if (log_loss_exists(&state.loss) != log_loss_exists(&stored->loss) ||
        state.has_peers != stored->has_peers || state.lacks_history != stored->lacks_history ||
        state.first != stored->first) {
        store_set_repair_state(replica->store, &state);
    }
}

void replica_repair_tick(struct replica *replica, uint64_t now_ms)
{
    const struct repair_state *state = store_repair_state(replica->store);
    struct repair *repair = &replica->repair;

    if (!replica->is_start_told) {
        return;
    }
    if (!repair->is_start_reported && log_loss_exists(&state->loss)) {
        report(replica, REPLICA_DAMAGE_FOUND, "%s", state->cause);
    }
    if (!repair->is_start_reported && repair->start_index != 0 &&
        replica->callbacks.on_repair != NULL) {
        /* No event could be recorded before the start. */
        replica->callbacks.on_repair(
            replica->data, REPLICA_DAMAGE_FOUND, "the start found damaged entries in the archive");
        replica->callbacks.on_repair(replica->data, REPLICA_REPAIRED,
            "the start replaced the damaged entries with verified copies");
    }
    repair->is_start_reported = true;
    update_state(replica, now_ms);
    if (state->quarantines > 0 && !log_loss_exists(&state->loss)) {
        follow_quarantine(replica, now_ms);
    }
    if (repair->needs_rebuild && can_be_spared(replica)) {
        struct error error = {0};

        store_report_damage(replica->store, "the scrub", &error);
        replica_stop(replica, error.code, "%s", error.text);
    } else if (repair->phase == REPAIR_WAITING &&
               replica_history_repair(replica, &repair->current->damage)) {
        repair->phase = REPAIR_FETCHING;
    } else if (repair->phase == REPAIR_RESTING && !replica->receive.is_active) {
        scrub(replica, now_ms);
    }
}

struct replica_repair_status replica_repair_status(const struct replica *replica)
{
    const struct repair_state *state = store_repair_state(replica->store);
    const struct repair *repair = &replica->repair;

    return (struct replica_repair_status){.is_recovering = log_loss_exists(&state->loss),
        .is_damaged = log_loss_exists(&state->loss) || state->quarantines > 0 ||
                      repair->unrepaired_last != 0 || repair->needs_rebuild ||
                      repair->phase == REPAIR_WAITING || repair->phase == REPAIR_FETCHING ||
                      replica->is_image_damaged || repair->is_base_damaged ||
                      repair->was_base_damaged,
        .lacks_history = replica->history.is_expected && state->has_peers,
        .damages = repair->damages,
        .repairs = repair->repairs,
        .scrub_passes = repair->passes,
        .scrub_bytes = repair->bytes};
}
