/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/puppet.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "log/message.h"

void puppet_clear(struct rig_server *puppet)
{
    for (size_t i = 0; i < puppet->frames_count; i++) {
        frame_deinit(&puppet->frames[i].frame);
    }
    puppet->frames_count = 0;
}

void puppet_send(struct rig_server *puppet, uint64_t to, enum frame_type type, struct bytes head,
    struct bytes rest)
{
    struct bytes parts[2] = {head, rest};

    CHECK(peers_send(puppet->peers, to, type, parts, rest.size > 0 ? 2 : 1));
}

static void answer_vote(struct rig_server *puppet, uint64_t id, struct bytes payload)
{
    struct message_vote vote;
    uint8_t head[MESSAGE_HEAD_MAX];
    struct message_vote_result result;

    CHECK(message_vote_get(payload, &vote) == ERR_OK);
    result = (struct message_vote_result){
        .term = vote.term, .is_granted = true, .is_pre_vote = vote.is_pre_vote};
    if (!vote.is_pre_vote && vote.term > puppet->term) {
        puppet->term = vote.term;
    }
    puppet_send(puppet, id, FRAME_VOTE_RESULT,
        bytes_of(head, message_vote_result_put(head, &result)), bytes_of(NULL, 0));
}

static void answer_append(struct rig_server *puppet, uint64_t id, const struct frame *frame)
{
    struct bytes payload = frame_payload(frame);
    struct frame copy = {.type = frame->type, .base = malloc(payload.size), .size = payload.size};
    struct message_append append;
    struct message_append_result result;
    uint8_t head[MESSAGE_HEAD_MAX];

    CHECK(copy.base != NULL);
    memcpy(copy.base, payload.base, payload.size);
    CHECK(message_append_get(&copy, &append) == ERR_OK);
    frame_deinit(&copy);
    run_unref(&append.run);
    if (append.term > puppet->term) {
        puppet->term = append.term;
    }
    if (append.commit > puppet->commit) {
        puppet->commit = append.commit;
    }
    result = (struct message_append_result){.term = append.term};
    if (append.prev_index > puppet->last_index) {
        result.rejected = append.prev_index;
        result.last_index = puppet->last_index;
    } else {
        puppet->last_index = append.prev_index + append.count > puppet->last_index
                                 ? append.prev_index + append.count
                                 : puppet->last_index;
        result.last_index = append.prev_index + append.count;
    }
    puppet_send(puppet, id, FRAME_APPEND_RESULT,
        bytes_of(head, message_append_result_put(head, &result)), bytes_of(NULL, 0));
}

/* A puppet has no log to compare, so it knows no fingerprint. */
static void answer_chain(struct rig_server *puppet, uint64_t id, struct bytes payload)
{
    struct message_chain message;
    uint8_t head[MESSAGE_HEAD_MAX];
    struct bytes part;

    CHECK(message_chain_get(payload, &message) == ERR_OK);
    message.is_reply = true;
    message.fingerprint = 0;
    message.wall_ms = env_wall_ms(env_sim_host_env(puppet->host));
    part = bytes_of(head, message_chain_put(head, &message));
    (void)peers_send(puppet->peers, id, FRAME_CHAIN, &part, 1);
}

void puppet_on_frame(void *data, uint64_t id, struct frame *frame)
{
    struct rig_server *puppet = data;
    struct message_commit commit;

    if (frame->type == FRAME_CHAIN) {
        answer_chain(puppet, id, frame_payload(frame));
        return;
    }
    if (frame->type == FRAME_VOTE && puppet->is_voting) {
        answer_vote(puppet, id, frame_payload(frame));
    } else if (frame->type == FRAME_APPEND && puppet->is_acking) {
        answer_append(puppet, id, frame);
    } else if (frame->type == FRAME_COMMIT) {
        CHECK(message_commit_get(frame_payload(frame), &commit) == ERR_OK);
        if (commit.index > puppet->commit) {
            puppet->commit = commit.index;
        }
    }
    if (puppet->frames_count == RIG_FRAMES_MAX) {
        puppet_clear(puppet);
    }
    CHECK(frame_own(frame) == ERR_OK);
    puppet->frames[puppet->frames_count++] = (struct rig_frame){.from = id, .frame = *frame};
    frame->base = NULL;
}

static size_t find_frame(const struct rig_server *puppet, enum frame_type type)
{
    size_t i = 0;

    while (i < puppet->frames_count && puppet->frames[i].frame.type != type) {
        i++;
    }
    return i;
}

struct expected {
    struct rig_server *puppet;
    enum frame_type type;
};

static bool has_frame(void *data)
{
    const struct expected *expected = data;

    return find_frame(expected->puppet, expected->type) < expected->puppet->frames_count;
}

struct frame puppet_take(struct rig_server *puppet, enum frame_type type)
{
    struct expected expected = {.puppet = puppet, .type = type};
    struct frame frame;
    size_t at;

    rig_wait(puppet->rig, has_frame, &expected);
    at = find_frame(puppet, type);
    frame = puppet->frames[at].frame;
    puppet->frames_count--;
    memmove(&puppet->frames[at], &puppet->frames[at + 1],
        (puppet->frames_count - at) * sizeof puppet->frames[0]);
    return frame;
}

unsigned puppet_count(const struct rig_server *puppet, enum frame_type type)
{
    unsigned count = 0;

    for (size_t i = 0; i < puppet->frames_count; i++) {
        count += puppet->frames[i].frame.type == type;
    }
    return count;
}

void puppet_append_run(struct rig_server *puppet, uint64_t to, uint64_t term, uint64_t prev_index,
    uint64_t prev_term, uint64_t commit, struct run *run)
{
    uint8_t head[MESSAGE_HEAD_MAX];
    uint32_t count = run != NULL ? run_count(run) : 0;
    struct message_append append = {.term = term,
        .prev_index = prev_index,
        .prev_term = prev_term,
        .commit = commit,
        .count = count};

    puppet_send(puppet, to, FRAME_APPEND, bytes_of(head, message_append_put(head, &append)),
        count > 0 ? run_packed(run, 0, count) : bytes_of(NULL, 0));
}

void puppet_append(struct rig_server *puppet, uint64_t to, uint64_t term, uint64_t prev_index,
    uint64_t prev_term, uint64_t commit, uint32_t count, uint64_t entry_term, uint64_t value)
{
    AUTO(run_unref) struct run *run = run_create(1024);

    CHECK(run != NULL);
    for (uint32_t i = 0; i < count; i++) {
        rig_run_command(puppet->rig, run, entry_term, value + i);
    }
    puppet_append_run(puppet, to, term, prev_index, prev_term, commit, run);
}

void puppet_append_members(struct rig_server *puppet, uint64_t to, uint64_t term,
    uint64_t prev_index, uint64_t prev_term, uint64_t commit, uint64_t entry_term, unsigned voters)
{
    AUTO(run_unref) struct run *run = run_create(1024);

    CHECK(run != NULL);
    rig_run_members(puppet->rig, run, entry_term, voters);
    puppet_append_run(puppet, to, term, prev_index, prev_term, commit, run);
}

bool puppet_ask_vote(struct rig_server *puppet, uint64_t to, uint64_t term, uint64_t last_index,
    uint64_t last_term, bool is_pre_vote, bool is_disrupting, uint64_t *out_term)
{
    uint8_t head[MESSAGE_HEAD_MAX];
    struct message_vote vote = {.term = term,
        .candidate_id = puppet->id,
        .last_index = last_index,
        .last_term = last_term,
        .is_pre_vote = is_pre_vote,
        .is_disrupting = is_disrupting};
    struct message_vote_result result;
    struct frame frame;

    puppet_send(
        puppet, to, FRAME_VOTE, bytes_of(head, message_vote_put(head, &vote)), bytes_of(NULL, 0));
    frame = puppet_take(puppet, FRAME_VOTE_RESULT);
    CHECK(message_vote_result_get(frame_payload(&frame), &result) == ERR_OK);
    frame_deinit(&frame);
    if (out_term != NULL) {
        *out_term = result.term;
    }
    return result.is_granted;
}
