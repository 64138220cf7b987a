/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/consensus_rig.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "sim/archive_memory.h"

static void on_updated(void *data, const struct consensus_update *update)
{
    struct consensus_rig *rig = data;
    void (*hook)(struct consensus_rig *) = rig->hook;

    CHECK(rig->depth == 0);
    rig->depth++;
    rig->updates++;
    if (update->has_vote) {
        rig->votes++;
        rig->term = update->term;
        rig->voted_for = update->voted_for;
    }
    if (update->has_vote || update->run != NULL) {
        CHECK(store_write_now(rig->store, update->run, rig->term, rig->voted_for) == ERR_OK);
    }
    if (update->run != NULL) {
        CHECK(rig->written == 0 || run_first_index(update->run) <= rig->written + 1);
        rig->written = run_last_index(update->run);
    }
    rig->has_image = rig->has_image || update->has_image;
    while (consensus_next_message(rig->consensus, &rig->sent[rig->sent_count])) {
        rig->sent_count++;
        CHECK(rig->sent_count < CONSENSUS_RIG_SENT_MAX);
    }
    rig->hook = NULL;
    if (hook != NULL) {
        hook(rig);
    }
    rig->depth--;
}

static void on_settled(void *data)
{
    struct consensus_rig *rig = data;

    CHECK(rig->depth == 0);
    rig->settled++;
}

static void on_failed(void *data, enum err err, const char *text)
{
    struct consensus_rig *rig = data;

    CHECK(err != ERR_OK && text[0] != '\0');
    if (rig->failure == ERR_OK) {
        rig->failure = err;
    }
}

void consensus_rig_init(struct consensus_rig *rig, uint64_t id)
{
    static const struct consensus_callbacks callbacks = {
        .on_updated = on_updated, .on_settled = on_settled, .on_failed = on_failed};
    static const struct store_options store_options = {
        .dir = "data", .archive_ops = &archive_memory_ops, .journal_size = 4u << 20};
    struct replica_options options = {.id = id,
        .address = "here",
        .election_ms = CONSENSUS_RIG_ELECTION_MS,
        .heartbeat_ms = CONSENSUS_RIG_HEARTBEAT_MS,
        .trail_entries = 1};
    struct store_start start = {0};
    struct error error = {0};

    *rig = (struct consensus_rig){.term = 1};
    CHECK(env_sim_create(1, &rig->sim) == ERR_OK);
    rig->env = env_sim_host_env(env_sim_host_create(rig->sim, "here"));
    CHECK(store_open(rig->env, &store_options, &rig->store, &start, &error) == ERR_OK);
    store_start_deinit(&start);
    CHECK(consensus_create(rig->env, &options, rig->store, &callbacks, rig, &rig->consensus) ==
          ERR_OK);
}

void consensus_rig_deinit(struct consensus_rig *rig)
{
    consensus_destroy(&rig->consensus);
    store_close(&rig->store);
    while (rig->lists_count > 0) {
        buffer_deinit(&rig->lists[--rig->lists_count]);
    }
    env_sim_destroy(&rig->sim);
}

/* -- Entries ----------------------------------------------------------------------------------- */

struct bytes consensus_rig_members(struct consensus_rig *rig, unsigned voters)
{
    struct buffer *encoded = &rig->lists[rig->lists_count++];
    struct members members = {0};

    CHECK(rig->lists_count <= CONSENSUS_RIG_LISTS_MAX);
    buffer_init(encoded, ARCHIVE_CONFIGURATION_MAX);
    for (unsigned id = 1; id <= PEERS_MAX; id++) {
        char address[8];
        snprintf(address, sizeof address, "s%u", id);
        if (voters & (1u << (id - 1))) {
            CHECK(members_add(&members, id, address, true) == ERR_OK);
        }
    }
    CHECK(members_encode(&members, encoded) == ERR_OK);
    return buffer_bytes(encoded);
}

struct run *consensus_rig_members_run(struct consensus_rig *rig, uint64_t term, unsigned voters)
{
    struct run *run = run_create(64);
    struct entry entry = {
        .term = term, .type = ENTRY_CONFIGURATION, .body = consensus_rig_members(rig, voters)};

    CHECK(run != NULL && run_append(run, &entry) == ERR_OK);
    return run;
}

struct run *consensus_rig_run(uint64_t term, uint32_t count)
{
    struct run *run = run_create(64);
    struct entry entry = {.term = term, .type = ENTRY_BARRIER, .body = bytes_of_string("12345678")};

    CHECK(run != NULL);
    for (uint32_t i = 0; i < count; i++) {
        CHECK(run_append(run, &entry) == ERR_OK);
    }
    return run;
}

void consensus_rig_start(struct consensus_rig *rig, unsigned voters)
{
    AUTO(run_unref) struct run *run = consensus_rig_members_run(rig, 1, voters);
    struct archive_image image = {0};
    struct entry entry;
    struct error error;

    run_set_first_index(run, 1);
    run_entry(run, 0, &entry);
    CHECK(store_write_now(rig->store, run, 1, 0) == ERR_OK);
    rig->written = 1;
    CHECK(consensus_load(rig->consensus, &entry) == ERR_OK);
    CHECK(consensus_start(rig->consensus, 1, 0, &image, bytes_of(NULL, 0), &error) == ERR_OK);
}

void consensus_rig_flush(struct consensus_rig *rig)
{
    consensus_written(rig->consensus, rig->written);
}

/* -- Time -------------------------------------------------------------------------------------- */

static void turn(struct consensus_rig *rig)
{
    consensus_listen(rig->consensus);
    consensus_tick(rig->consensus);
}

static void pass(struct consensus_rig *rig, uint64_t ms)
{
    env_sim_run_until(rig->sim, env_sim_now_ns(rig->sim) + ms * ENV_SIM_MS);
}

void consensus_rig_run_ms(struct consensus_rig *rig, uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i++) {
        pass(rig, 1);
        turn(rig);
    }
}

void consensus_rig_hold_up_ms(struct consensus_rig *rig, uint64_t ms)
{
    pass(rig, ms);
    turn(rig);
}

/* -- Inputs ------------------------------------------------------------------------------------ */

enum err consensus_rig_submit(struct consensus_rig *rig, uint32_t count)
{
    AUTO(run_unref) struct run *run = consensus_rig_run(consensus_term(rig->consensus), count);

    return consensus_submit(rig->consensus, run);
}

void consensus_rig_append(
    struct consensus_rig *rig, uint64_t id, const struct message_append *append, struct run *run)
{
    if (run != NULL) {
        run_set_first_index(run, append->prev_index + 1);
    }
    consensus_receive_append(rig->consensus, id, append, run, false);
    run_unref(&run);
}

void consensus_rig_vote(struct consensus_rig *rig, const struct message_vote *vote)
{
    uint8_t head[MESSAGE_HEAD_MAX];

    consensus_receive(rig->consensus, vote->candidate_id, FRAME_VOTE,
        bytes_of(head, message_vote_put(head, vote)));
}

void consensus_rig_vote_result(
    struct consensus_rig *rig, uint64_t id, const struct message_vote_result *result)
{
    uint8_t head[MESSAGE_HEAD_MAX];

    consensus_receive(rig->consensus, id, FRAME_VOTE_RESULT,
        bytes_of(head, message_vote_result_put(head, result)));
}

void consensus_rig_append_result(
    struct consensus_rig *rig, uint64_t id, const struct message_append_result *result)
{
    uint8_t head[MESSAGE_HEAD_MAX];

    consensus_receive(rig->consensus, id, FRAME_APPEND_RESULT,
        bytes_of(head, message_append_result_put(head, result)));
}

void consensus_rig_lead(struct consensus_rig *rig, uint64_t voters)
{
    struct message_vote_result yes = {.term = 2, .is_granted = true, .is_pre_vote = true};

    while (consensus_role(rig->consensus) == REPLICA_FOLLOWER) {
        consensus_rig_run_ms(rig, 1);
    }
    for (int round = 0; round < 2; round++) {
        for (uint64_t id = 2; id <= voters; id++) {
            consensus_rig_vote_result(rig, id, &yes);
        }
        yes.is_pre_vote = false;
    }
    CHECK(consensus_role(rig->consensus) == REPLICA_LEADER);
    CHECK(consensus_term(rig->consensus) == 2);
    if (consensus_last_index(rig->consensus) == 1) {
        CHECK(consensus_rig_submit(rig, 1) == ERR_OK);
    }
    consensus_rig_flush(rig);
}

/* -- Sent messages ----------------------------------------------------------------------------- */

const struct consensus_message *consensus_rig_sent(
    const struct consensus_rig *rig, uint64_t id, enum frame_type type)
{
    for (size_t i = rig->sent_count; i > 0; i--) {
        if (rig->sent[i - 1].to == id && rig->sent[i - 1].type == type) {
            return &rig->sent[i - 1];
        }
    }
    return NULL;
}

void consensus_rig_forget(struct consensus_rig *rig)
{
    rig->sent_count = 0;
}
