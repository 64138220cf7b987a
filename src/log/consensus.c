/* SPDX-License-Identifier: Apache-2.0 */
#include "log/consensus_impl.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/try.h"

#define TIME_BASE 10000000 /* An offset for libraft's clock, so that timers can be backdated. */

uint64_t consensus_now(const struct consensus *consensus)
{
    return env_now_ms(consensus->env) + TIME_BASE;
}

uint64_t consensus_last_index(const struct consensus *consensus)
{
    return raft_last_index((struct raft *)(uintptr_t)&consensus->raft);
}

static enum err err_from_raft(int code)
{
    switch (code) {
    case RAFT_NOMEM:
        return ERR_NO_MEMORY;
    case RAFT_MALFORMED:
    case RAFT_CORRUPT:
    case RAFT_SHUTDOWN:
        return ERR_CORRUPT;
    case RAFT_CANTCHANGE:
        return ERR_BUSY;
    case RAFT_NOTLEADER:
        return ERR_NOT_LEADER;
    case RAFT_BADID:
    case RAFT_NOTFOUND:
        return ERR_NOT_FOUND;
    default:
        return ERR_IO;
    }
}

/* -- Members ----------------------------------------------------------------------------------- */

/* Validate with our own decoder first, because libraft's reads past the end of malformed input. */
enum err consensus_decode_members(struct bytes encoded, struct raft_configuration *out)
{
    struct raft_buffer buffer = {.base = (void *)(uintptr_t)encoded.base, .len = encoded.size};
    struct members members;

    raft_configuration_init(out);
    if (members_decode(encoded, &members) != ERR_OK) {
        return ERR_CORRUPT;
    }
    CHECK(raft_configuration_decode(&buffer, out) == 0);
    return ERR_OK;
}

static void copy_members(const struct raft_configuration *from, struct members *to)
{
    to->count = 0;
    for (unsigned i = 0; i < from->n; i++) {
        const struct raft_server *server = &from->servers[i];
        CHECK(members_add(to, server->id, server->address, server->role == RAFT_VOTER) == ERR_OK);
    }
}

/* Copy libraft's memberships if they may have changed, and return whether they were copied. */
static bool refresh_members(struct consensus *consensus)
{
    const struct raft *raft = &consensus->raft;

    if (consensus->uncommitted_index == raft->configuration_uncommitted_index &&
        consensus->committed_index == raft->configuration_committed_index &&
        !consensus->is_members_stale) {
        return false;
    }
    consensus->is_members_stale = false;
    consensus->uncommitted_index = raft->configuration_uncommitted_index;
    consensus->committed_index = raft->configuration_committed_index;
    copy_members(&raft->configuration, &consensus->members);
    copy_members(&raft->configuration_committed, &consensus->members_committed);
    return true;
}

/* Record a committed membership that is not libraft's latest one. libraft reverts to it if later
 * membership entries are truncated. */
static void set_committed_members(struct consensus *consensus, uint64_t index, struct bytes encoded)
{
    struct raft *raft = &consensus->raft;
    struct raft_configuration configuration;

    CHECK(raft->configuration_committed_index < index);
    if (consensus_decode_members(encoded, &configuration) != ERR_OK) {
        consensus->callbacks.on_failed(
            consensus->data, ERR_CORRUPT, "cannot decode the committed membership");
        return;
    }
    raft_configuration_close(&raft->configuration_committed);
    raft->configuration_committed = configuration;
    raft->configuration_committed_index = index;
}

/* A new membership entry implies that the previous one, at `before`, is committed (Raft thesis
 * 4.1). libraft misses this, and would revert both if the new one were truncated. */
static void commit_previous_members(struct consensus *consensus, uint64_t before)
{
    const struct raft_update *update = &consensus->update;
    uint32_t position;
    struct entry entry;

    if (update->entries.batch[0].type != RAFT_CHANGE) {
        return;
    }
    consensus->is_members_stale = true;
    if (before == 0 || before >= update->entries.index ||
        consensus->raft.configuration_committed_index >= before) {
        return;
    }
    AUTO(run_unref) struct run *run = store_find(consensus->store, before, &position);
    if (run == NULL) {
        return; /* The entry is applied and archived, so libraft knows it is committed. */
    }
    run_entry(run, position, &entry);
    set_committed_members(consensus, before, entry.body);
}

/* -- Processing inputs ------------------------------------------------------------------------- */

/* The Raft configuration that an input owns, or NULL. */
static struct raft_configuration *members_of(struct input *input)
{
    switch (input->event.type) {
    case RAFT_CONFIGURATION:
        return &input->event.configuration.conf;
    case RAFT_SNAPSHOT:
        return &input->event.snapshot.metadata.configuration;
    case RAFT_PERSISTED_SNAPSHOT:
        return &input->event.persisted_snapshot.metadata.configuration;
    default:
        return input->message.type == RAFT_INSTALL_SNAPSHOT ? &input->message.install_snapshot.conf
                                                            : NULL;
    }
}

/* Discard an input, and free the configuration that libraft would have taken ownership of. */
static void drop(struct input *input)
{
    if (members_of(input) != NULL) {
        raft_configuration_close(members_of(input));
    }
}

enum err consensus_reserve_entries(struct consensus *consensus, size_t count)
{
    struct raft_entry *entries;

    if (count <= consensus->entries_capacity) {
        return ERR_OK;
    }
    entries = realloc(consensus->entries, count * sizeof *entries);
    if (entries == NULL) {
        return ERR_NO_MEMORY;
    }
    consensus->entries = entries;
    consensus->entries_capacity = count;
    return ERR_OK;
}

static enum err fill_entries(struct consensus *consensus, struct input *input)
{
    uint32_t count = input->run != NULL ? run_count(input->run) : 0;
    enum err err = consensus_reserve_entries(consensus, count);

    for (uint32_t i = 0; i < count && err == ERR_OK; i++) {
        struct entry entry;
        run_entry(input->run, i, &entry);
        CHECK(entry.type != ENTRY_CONFIGURATION || i == 0); /* I-11 */
        consensus->entries[i] = consensus_entry(&entry);
    }
    if (input->event.type == RAFT_SUBMIT) {
        input->event.submit.entries = consensus->entries;
        input->event.submit.n = count;
    } else if (input->event.type == RAFT_RECEIVE) {
        input->event.receive.message = &input->message;
        if (input->message.type == RAFT_APPEND_ENTRIES) {
            input->message.append_entries.entries = consensus->entries;
            input->message.append_entries.n_entries = count;
        }
    }
    return err;
}

/* The entries that libraft wants persisted. The input's batch is shared if all of it is needed;
 * otherwise the needed part is copied. */
static struct run *run_of_update(struct consensus *consensus, const struct input *input)
{
    const struct raft_update *update = &consensus->update;
    const struct raft_entry *batch = update->entries.batch;
    struct run *run;
    struct bytes packed;

    if (input->run != NULL && batch >= consensus->entries &&
        batch < consensus->entries + consensus->entries_capacity) {
        uint32_t position = (uint32_t)(batch - consensus->entries);
        if (position == 0 && update->entries.n == run_count(input->run)) {
            return run_ref(input->run);
        }
        packed = run_packed(input->run, position, update->entries.n);
        run = run_create(packed.size);
        if (run != NULL && run_append_packed(run, packed) != ERR_OK) {
            run_unref(&run);
        }
        return run;
    }
    /* The barrier that libraft itself appends in a new term. */
    CHECK(update->entries.n == 1);
    CHECK(batch->type == RAFT_BARRIER);
    run = run_create(RUN_ENTRY_OVERHEAD + batch->buf.len);
    if (run != NULL &&
        run_append(run, &(struct entry){.term = batch->term,
                            .type = ENTRY_BARRIER,
                            .body = bytes_of(batch->buf.base, batch->buf.len)}) != ERR_OK) {
        run_unref(&run);
    }
    raft_free(batch->batch);
    return run;
}

static void publish_update(
    struct consensus *consensus, const struct input *input, uint64_t uncommitted)
{
    const struct raft_update *update = &consensus->update;
    AUTO(run_unref) struct run *run = NULL;
    struct consensus_update out = {
        .has_vote = consensus->is_term_opened ||
                    (update->flags & (RAFT_UPDATE_CURRENT_TERM | RAFT_UPDATE_VOTED_FOR)) != 0,
        .term = raft_current_term(&consensus->raft),
        .voted_for = raft_voted_for(&consensus->raft),
        .has_image = (update->flags & (RAFT_UPDATE_SNAPSHOT)) != 0,
        .is_committed = (update->flags & (RAFT_UPDATE_COMMIT_INDEX)) != 0,
    };

    consensus->is_term_opened = false;
    if (update->flags & (RAFT_UPDATE_ENTRIES)) {
        commit_previous_members(consensus, uncommitted);
        run = run_of_update(consensus, input);
        if (run == NULL) {
            consensus->callbacks.on_failed(
                consensus->data, ERR_NO_MEMORY, "out of memory for entries to be written");
            return;
        }
        run_set_first_index(run, update->entries.index);
        out.run = run;
    }
    if (out.has_image) {
        consensus->image = update->snapshot.metadata;
    }
    out.has_members = refresh_members(consensus);
    if (consensus_leader(consensus) != 0 || (out.has_vote && out.voted_for != 0)) {
        consensus->gone_ms = 0;
    }
    if (consensus_leader(consensus) != 0) {
        consensus->failed_elections = 0;
        consensus->is_timing_leader = true;
    } else if (consensus->timer_start != consensus->raft.election_timer_start) {
        consensus->is_timing_leader = false;
    }
    consensus->timer_start = consensus->raft.election_timer_start;
    consensus->messages_taken = 0;
    consensus->is_quiet = input->is_quiet;
    consensus->is_conditional = input->is_conditional;
    consensus->callbacks.on_updated(consensus->data, &out);
}

bool consensus_needs_peers(const struct consensus *consensus)
{
    const struct repair_state *repair = store_repair_state(consensus->store);

    return repair->has_peers && log_loss_exists(&repair->loss);
}

/* A server that has lost its log is not in the membership that it knows, but the others count it as
 * a voter. */
static int step_as_voter(struct consensus *consensus, struct input *input)
{
    struct raft *raft = &consensus->raft;
    struct raft_configuration known = raft->configuration;
    struct raft_server self = {.id = raft->id, .role = RAFT_VOTER};
    int code;

    raft->configuration = (struct raft_configuration){.servers = &self, .n = 1};
    code = raft_step(raft, &input->event, &consensus->update);
    raft->configuration = known;
    return code;
}

/* libraft starts no election on a server that is not in the membership. */
static int step_as_stranger(struct consensus *consensus, struct input *input)
{
    struct raft *raft = &consensus->raft;
    int code;

    raft->id = UINT64_MAX;
    code = raft_step(raft, &input->event, &consensus->update);
    raft->id = consensus->options.id;
    return code;
}

/* libraft lets only voters vote. But a learner may have missed the entry that promotes it, and a
 * candidate that has this entry may need its vote (Raft thesis 4.1). So a learner handles a vote
 * request as a voter. That is safe, because a candidate counts only its own voters. */
static int step_vote_request(struct consensus *consensus, struct input *input)
{
    struct raft *raft = &consensus->raft;

    for (unsigned i = 0; i < raft->configuration.n; i++) {
        struct raft_server *server = &raft->configuration.servers[i];
        if (server->id == raft->id) {
            int role = server->role;
            int code;
            server->role = RAFT_VOTER;
            code = raft_step(raft, &input->event, &consensus->update);
            server->role = role;
            return code;
        }
    }
    return consensus_needs_peers(consensus) ? step_as_voter(consensus, input)
                                            : raft_step(raft, &input->event, &consensus->update);
}

static enum err process_input(struct consensus *consensus, struct input *input)
{
    uint64_t uncommitted = consensus->raft.configuration_uncommitted_index;
    char text[96];
    int code;

    TRY(fill_entries(consensus, input));
    input->event.time = consensus_now(consensus);
    consensus->update = (struct raft_update){0};
    if (input->message.type == RAFT_REQUEST_VOTE) {
        code = step_vote_request(consensus, input);
    } else if (input->is_passive) {
        code = step_as_stranger(consensus, input);
    } else {
        code = raft_step(&consensus->raft, &input->event, &consensus->update);
    }
    if (code == 0) {
        publish_update(consensus, input, uncommitted);
        return ERR_OK;
    }
    if (input->event.type != RAFT_SUBMIT && input->event.type != RAFT_TRANSFER) {
        snprintf(text, sizeof text, "consensus failed on input %d: %s", (int)input->event.type,
            raft_strerror(code));
        consensus->callbacks.on_failed(consensus->data, err_from_raft(code), text);
    }
    return err_from_raft(code);
}

static void enqueue_input(struct consensus *consensus, const struct input *input)
{
    struct input *copy = malloc(sizeof *copy);

    CHECK(copy != NULL);
    *copy = *input;
    copy->run = input->run != NULL ? run_ref(input->run) : NULL;
    if (input->event.type == RAFT_SUBMIT) {
        consensus->waiting += run_count(input->run);
    }
    list_push_back(&consensus->inputs, &copy->link);
}

enum err consensus_step(struct consensus *consensus, struct input *input)
{
    enum err err;

    if (consensus->is_stopped) {
        drop(input);
        return ERR_SHUTDOWN;
    }
    if (consensus->is_stepping) {
        enqueue_input(consensus, input);
        return ERR_OK;
    }
    consensus->is_stepping = true;
    err = process_input(consensus, input);
    while (!list_is_empty(&consensus->inputs)) {
        struct input *next = LIST_ITEM(list_pop_front(&consensus->inputs), struct input, link);
        if (next->event.type == RAFT_SUBMIT) {
            consensus->waiting -= run_count(next->run);
        }
        if (consensus->is_stopped) {
            drop(next);
        } else {
            /* libraft refuses a queued input if leadership was lost. on_updated has already
             * reported that, so the error is ignored. */
            (void)process_input(consensus, next);
        }
        run_unref(&next->run);
        free(next);
    }
    consensus->is_stepping = false;
    consensus->callbacks.on_settled(consensus->data);
    return err;
}

enum err consensus_submit(struct consensus *consensus, struct run *run)
{
    const struct raft *raft = &consensus->raft;
    struct input input = {.event = {.type = RAFT_SUBMIT}, .run = run};
    struct entry first;

    run_entry(run, 0, &first);
    if (raft->state != RAFT_LEADER || raft->leader_state.transferee != 0) {
        return ERR_NOT_LEADER;
    }
    if (first.type == ENTRY_CONFIGURATION &&
        (raft->configuration_uncommitted_index != 0 || raft->leader_state.promotee_id != 0)) {
        return ERR_BUSY;
    }
    /* Allocate now, while the caller can still get an error: queued entries have their indexes
     * assigned and must not be lost. */
    TRY(consensus_reserve_entries(consensus, run_count(run)));
    run_set_first_index(run, consensus_next_index(consensus));
    return consensus_step(consensus, &input);
}

void consensus_written(struct consensus *consensus, uint64_t index)
{
    struct input input = {
        .event = {.type = RAFT_PERSISTED_ENTRIES, .persisted_entries = {.index = index}}};

    /* Writes that complete during a snapshot installation are obsolete. */
    if (index > consensus->raft.last_stored && !consensus->raft.snapshot.installing) {
        (void)consensus_step(consensus, &input);
    }
}

void consensus_commit_members(struct consensus *consensus, uint64_t index, struct bytes encoded)
{
    struct input input = {.event = {.type = RAFT_CONFIGURATION, .configuration = {.index = index}}};

    if (consensus->raft.configuration_uncommitted_index != index) {
        if (consensus->raft.configuration_committed_index < index) {
            set_committed_members(consensus, index, encoded);
        }
        return;
    }
    /* Decode a separate copy of the membership, because libraft takes ownership of it. */
    if (consensus_decode_members(encoded, &input.event.configuration.conf) != ERR_OK) {
        consensus->callbacks.on_failed(
            consensus->data, ERR_CORRUPT, "cannot decode the committed membership");
        return;
    }
    (void)consensus_step(consensus, &input);
}

enum err consensus_transfer(struct consensus *consensus, uint64_t id)
{
    struct input input = {.event = {.type = RAFT_TRANSFER, .transfer = {.server_id = id}}};

    return consensus_step(consensus, &input);
}

/* -- Snapshots --------------------------------------------------------------------------------- */

enum err consensus_note_image(
    struct consensus *consensus, const struct archive_image *image, struct bytes members)
{
    struct input input = {.event = {.type = RAFT_SNAPSHOT}};
    struct raft_snapshot_metadata *metadata = &input.event.snapshot.metadata;

    if (image->index <= consensus->raft.trail.snapshot.index ||
        consensus->raft.snapshot.installing) {
        return ERR_OK;
    }
    TRY(consensus_decode_members(members, &metadata->configuration));
    metadata->index = image->index;
    metadata->term = image->term;
    metadata->configuration_index = image->configuration_index;
    /* A follower that installs a snapshot drops its older entries, which may be the only copy. */
    input.event.snapshot.trailing = store_repair_state(consensus->store)->lacks_history
                                        ? UINT_MAX
                                        : consensus->options.trail_entries;
    (void)consensus_step(consensus, &input);
    return ERR_OK;
}

void consensus_image_installed(struct consensus *consensus)
{
    struct input input = {.event = {.type = RAFT_PERSISTED_SNAPSHOT,
                              .persisted_snapshot = {.metadata = consensus->image, .last = true}}};

    consensus->image = (struct raft_snapshot_metadata){0};
    (void)consensus_step(consensus, &input);
}

/* -- Catching up ------------------------------------------------------------------------------- */

void consensus_watch(struct consensus *consensus, uint64_t id)
{
    struct raft *raft = &consensus->raft;
    struct input input = {.event = {.type = RAFT_CATCH_UP, .catch_up = {.server_id = id}}};
    int status = RAFT_CATCH_UP_NONE;

    if (raft_catch_up(raft, id, &status) != 0) {
        return;
    }
    if (status != RAFT_CATCH_UP_RUNNING) {
        (void)consensus_step(consensus, &input);
        return;
    }
    /* Resume the catch-up that consensus_unwatch() interrupted. */
    raft->leader_state.promotee_id = id;
    raft->leader_state.round_number = 1;
    raft->leader_state.round_index = consensus_last_index(consensus);
    raft->leader_state.round_start = consensus_now(consensus);
}

/* End the catch-up of an abandoned promotion, because libraft refuses other membership changes
 * during it. The learner's status stays RAFT_CATCH_UP_RUNNING, which consensus_watch() handles. */
void consensus_unwatch(struct consensus *consensus)
{
    struct raft *raft = &consensus->raft;

    if (raft->state == RAFT_LEADER) {
        raft->leader_state.promotee_id = 0;
        raft->leader_state.round_number = 0;
        raft->leader_state.round_index = 0;
        raft->leader_state.round_start = 0;
    }
}

/* libraft checks for the end of a catch-up only when the learner's log grows, which never happens
 * in an idle cluster. Therefore also compare the match index. */
enum consensus_progress consensus_progress(const struct consensus *consensus, uint64_t id)
{
    int status = RAFT_CATCH_UP_NONE;

    if (raft_catch_up(&consensus->raft, id, &status) != 0) {
        return CONSENSUS_UNKNOWN;
    }
    if (status == RAFT_CATCH_UP_ABORTED) {
        return CONSENSUS_STALLED;
    }
    return status == RAFT_CATCH_UP_FINISHED ||
                   consensus_match_index(consensus, id) == consensus_last_index(consensus)
               ? CONSENSUS_CAUGHT_UP
               : CONSENSUS_BEHIND;
}

/* -- State ------------------------------------------------------------------------------------- */

enum replica_role consensus_role(const struct consensus *consensus)
{
    switch (consensus->raft.state) {
    case RAFT_LEADER:
        return REPLICA_LEADER;
    case RAFT_FOLLOWER:
        return REPLICA_FOLLOWER;
    default:
        return REPLICA_CANDIDATE;
    }
}

uint64_t consensus_term(const struct consensus *consensus)
{
    return raft_current_term(&consensus->raft);
}

uint64_t consensus_leader(const struct consensus *consensus)
{
    const struct raft *raft = &consensus->raft;

    switch (raft->state) {
    case RAFT_LEADER:
        return raft->id;
    case RAFT_FOLLOWER:
        return raft->follower_state.current_leader.id;
    default:
        return 0;
    }
}

uint64_t consensus_next_index(const struct consensus *consensus)
{
    return consensus_last_index(consensus) + consensus->waiting + 1;
}

uint64_t consensus_stored_index(const struct consensus *consensus)
{
    return consensus->raft.last_stored;
}

uint64_t consensus_commit_index(const struct consensus *consensus)
{
    return raft_commit_index(&consensus->raft);
}

uint64_t consensus_ready_index(const struct consensus *consensus)
{
    uint64_t commit = raft_commit_index(&consensus->raft);

    /* A follower can learn of a commit before its own disk has the entry. */
    return commit < consensus->raft.last_stored ? commit : consensus->raft.last_stored;
}

bool consensus_has_matched(const struct consensus *consensus)
{
    return consensus->raft.state == RAFT_FOLLOWER && consensus->raft.follower_state.match > 0;
}

uint64_t consensus_match_index(const struct consensus *consensus, uint64_t id)
{
    raft_index match = 0;

    return raft_match_index(&consensus->raft, id, &match) == 0 ? match : 0;
}

const struct members *consensus_members(const struct consensus *consensus)
{
    return &consensus->members;
}

const struct members *consensus_members_committed(const struct consensus *consensus)
{
    return &consensus->members_committed;
}

bool consensus_is_changing(const struct consensus *consensus)
{
    return consensus->raft.configuration_uncommitted_index != 0;
}

bool consensus_is_transferring(const struct consensus *consensus)
{
    return raft_transferee(&consensus->raft) != 0;
}

bool consensus_is_installing(const struct consensus *consensus)
{
    return consensus->raft.snapshot.installing;
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err consensus_create(struct env *env, const struct replica_options *options,
    struct store *store, const struct consensus_callbacks *callbacks, void *data,
    struct consensus **out_consensus)
{
    struct consensus *consensus = calloc(1, sizeof *consensus);
    uint32_t timeout_ms = options->election_ms != 0 ? options->election_ms : REPLICA_ELECTION_MS;

    if (consensus == NULL) {
        return ERR_NO_MEMORY;
    }
    consensus->env = env;
    consensus->options = *options;
    consensus->timeouts = (struct consensus_timeouts){.leader_ms = timeout_ms,
        .leader_spread_ms = timeout_ms,
        .pre_vote_ms = timeout_ms,
        .vote_ms = timeout_ms};
    consensus->store = store;
    consensus->callbacks = *callbacks;
    consensus->data = data;
    list_init(&consensus->inputs);
    *out_consensus = consensus;
    return ERR_OK;
}

void consensus_destroy(struct consensus **pointer)
{
    struct consensus *consensus = *pointer;

    *pointer = NULL;
    if (consensus == NULL) {
        return;
    }
    CHECK(!consensus->is_stepping);
    if (consensus->is_initialized) {
        raft_close(&consensus->raft, NULL);
    }
    raft_configuration_close(&consensus->image.configuration);
    free(consensus->entries);
    free(consensus);
}

void consensus_stop(struct consensus *consensus)
{
    consensus->is_stopped = true;
}
