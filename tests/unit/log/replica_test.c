/* SPDX-License-Identifier: Apache-2.0 */
#include "log/replica.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/auto.h"
#include "log/message.h"
#include "sim/puppet.h"

/* One whole server among three; the others are puppets. */
struct stage {
    struct replica_rig rig;
    struct rig_server *server;
    struct rig_server *second;
    struct rig_server *third;
};

static void stage_init(struct stage *stage, size_t wholes, size_t puppets)
{
    replica_rig_init(&stage->rig, wholes, puppets);
    stage->server = &stage->rig.servers[0];
    stage->second = &stage->rig.servers[1];
    stage->third = &stage->rig.servers[2];
}

static int setup_alone(void **cmocka_state)
{
    struct stage *stage = calloc(1, sizeof *stage);

    assert_non_null(stage);
    stage_init(stage, 1, 0);
    *cmocka_state = stage;
    return 0;
}

static int setup_puppets(void **cmocka_state)
{
    struct stage *stage = calloc(1, sizeof *stage);

    assert_non_null(stage);
    stage_init(stage, 1, 2);
    *cmocka_state = stage;
    return 0;
}

static int setup_three(void **cmocka_state)
{
    struct stage *stage = calloc(1, sizeof *stage);

    assert_non_null(stage);
    stage_init(stage, 3, 0);
    *cmocka_state = stage;
    return 0;
}

static int teardown(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;

    replica_rig_deinit(&stage->rig);
    free(stage);
    return 0;
}

/* The server follows a puppet that never lets it stand for election. */
static void start_following(struct stage *stage)
{
    stage->second->is_voting = false;
    stage->third->is_voting = false;
    rig_start_all(&stage->rig, 3);
    rig_run_ms(&stage->rig, 50);
    puppet_clear(stage->second);
    puppet_clear(stage->third);
}

/* Wait for the answer to what a puppet has sent as a leader. */
static struct message_append_result take_result(struct rig_server *puppet)
{
    struct frame frame = puppet_take(puppet, FRAME_APPEND_RESULT);
    struct message_append_result result;

    assert_int_equal(message_append_result_get(frame_payload(&frame), &result), ERR_OK);
    frame_deinit(&frame);
    return result;
}

/* The same, until everything up to `index` is accepted. */
static void wait_accepted(struct rig_server *puppet, uint64_t index)
{
    struct message_append_result result;

    do {
        result = take_result(puppet);
        assert_int_equal(result.rejected, 0);
    } while (result.last_index < index);
}

/* -- Alone ------------------------------------------------------------------------------------- */

static void a_server_alone_leads_and_commits(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    struct replica_status status;

    rig_start(stage->server, 1);
    rig_wait_leading(stage->server);
    rig_commit_many(stage->server, 1, 100, 0);
    status = rig_status(stage->server);
    assert_int_equal(rig_length(stage->server), 100);
    assert_int_equal(status.applied_revision, 100);
    assert_int_equal(status.members_count, 1);
    assert_int_equal(status.proposals, 100);
    assert_int_equal(status.proposals_waiting, 0);
    assert_true(stage->server->roles > 0);
}

/* With the same term a learner might hold an entry of before that is no longer in the log. */
static void a_server_alone_leads_in_a_new_term_after_each_start(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    uint64_t term = 0;

    for (int i = 0; i < 3; i++) {
        rig_start(stage->server, 1);
        rig_wait_leading(stage->server);
        assert_true(rig_status(stage->server).term > term);
        term = rig_status(stage->server).term;
        rig_commit(stage->server, (uint64_t)i);
        rig_crash(stage->server, ENV_SIM_POWER_LOST);
    }
}

static void more_than_one_turn_can_apply_is_applied_at_once(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    enum { MANY = 6000 };
    struct rig_proposal *proposals = calloc(MANY, sizeof *proposals);
    uint64_t began_ns;

    assert_non_null(proposals);
    rig_start(stage->server, 1);
    rig_wait_leading(stage->server);
    began_ns = env_sim_now_ns(stage->rig.sim);
    for (uint64_t i = 0; i < MANY; i++) {
        assert_int_equal(rig_propose(stage->server, &proposals[i], i), ERR_OK);
    }
    rig_wait_answer(&stage->rig, &proposals[MANY - 1]);
    assert_true(env_sim_now_ns(stage->rig.sim) - began_ns < 5 * ENV_SIM_MS);
    free(proposals);
}

static void a_failing_disk_stops_the_server_and_answers_everything(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    struct rig_proposal proposals[10];
    struct rig_proposal late;
    struct rig_read read;

    rig_start(stage->server, 1);
    rig_wait_leading(stage->server);
    rig_commit(stage->server, 1);
    rig_run_ms(&stage->rig, 100);
    env_sim_host_fail_sync(stage->server->host, 1);
    for (uint64_t i = 0; i < 10; i++) {
        assert_int_equal(rig_propose(stage->server, &proposals[i], 10 + i), ERR_OK);
    }
    assert_int_equal(rig_read(stage->server, &read), ERR_OK);
    rig_wait_answer(&stage->rig, &proposals[9]);
    rig_run_ms(&stage->rig, 1000);
    for (int i = 0; i < 10; i++) {
        assert_int_equal(proposals[i].answers, 1);
        assert_int_not_equal(proposals[i].result, ERR_OK);
        assert_false(proposals[i].is_committed);
    }
    assert_int_equal(read.answers, 1);
    assert_int_equal(stage->server->stops, 1);
    assert_int_equal(stage->server->stop.code, ERR_IO);
    assert_int_equal(rig_propose(stage->server, &late, 99), ERR_SHUTDOWN);
    assert_int_equal(rig_read(stage->server, &read), ERR_SHUTDOWN);
}

/* A leader that cannot write any more must not go on leading, though nothing is asked of it. */
static void a_failing_archive_stops_the_server(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;

    rig_start(stage->server, 1);
    rig_wait_leading(stage->server);
    rig_run_ms(&stage->rig, 100);
    rig_commit(stage->server, 1);
    stage->server->faults.write_error = ERR_IO;
    rig_run_ms(&stage->rig, 1000);
    assert_int_equal(stage->server->stops, 1);
    assert_int_equal(stage->server->stop.code, ERR_IO);
    stage->server->faults.write_error = ERR_OK;
    rig_stop(stage->server);
    rig_start(stage->server, 1);
    rig_wait_leading(stage->server);
    assert_int_equal(rig_length(stage->server), 1);
}

static void destruction_answers_everything(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    struct rig_proposal proposals[10];
    struct rig_proposal away;
    struct rig_read read;

    rig_start(stage->server, 1);
    assert_int_equal(rig_propose(stage->server, &away, 1), ERR_OK);
    rig_wait_answer(&stage->rig, &away); /* Proposed before anybody led. */
    assert_true(away.is_committed);
    for (uint64_t i = 0; i < 10; i++) {
        assert_int_equal(rig_propose(stage->server, &proposals[i], 10 + i), ERR_OK);
    }
    assert_int_equal(rig_read(stage->server, &read), ERR_OK);
    rig_stop(stage->server);
    for (int i = 0; i < 10; i++) {
        assert_int_equal(proposals[i].answers, 1);
        assert_int_equal(proposals[i].result, ERR_SHUTDOWN);
    }
    assert_int_equal(read.answers, 1);
    assert_int_equal(read.result, ERR_SHUTDOWN);
}

static void fill_disk(struct rig_server *server, bool is_full)
{
    struct env_sim_disk_options disk = {.latency_min_us = 100, .latency_max_us = 300};

    disk.capacity = is_full ? env_sim_host_disk_used(server->host) : 0;
    env_sim_host_set_disk(server->host, &disk);
    server->faults.write_error = is_full ? ERR_NO_SPACE : ERR_OK;
}

static void a_full_disk_refuses_and_resumes(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    struct rig_proposal *proposals = calloc(4000, sizeof *proposals);
    size_t accepted = 0;
    enum err err = ERR_OK;

    assert_non_null(proposals);
    stage->server->journal_size = 1u << 20;
    rig_start(stage->server, 1);
    rig_wait_leading(stage->server);
    rig_commit(stage->server, 1);
    fill_disk(stage->server, true);
    while (accepted < 4000 && err == ERR_OK) {
        err = rig_propose_sized(stage->server, &proposals[accepted], 10 + accepted, 4000);
        accepted += err == ERR_OK;
        rig_run_ms(&stage->rig, 2);
    }
    assert_true(err == ERR_NO_SPACE || err == ERR_TOO_MANY);
    assert_int_equal(stage->server->stops, 0);
    fill_disk(stage->server, false);
    rig_run_ms(&stage->rig, 2500); /* The store tries every second. */
    rig_commit(stage->server, 2);
    for (size_t i = 0; i < accepted; i++) {
        assert_int_equal(proposals[i].answers, 1);
        assert_int_equal(rig_count(stage->server, 10 + i), proposals[i].is_committed);
    }
    free(proposals);
}

/* -- A follower -------------------------------------------------------------------------------- */

static void a_vote_is_on_disk_before_its_answer_leaves(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;

    start_following(stage);
    assert_true(puppet_ask_vote(stage->second, 1, 5, 9, 4, false, true, NULL));
    rig_crash(stage->server, ENV_SIM_POWER_LOST);
    rig_start(stage->server, 3);
    rig_run_ms(&stage->rig, 1500);
    assert_false(puppet_ask_vote(stage->third, 1, 5, 9, 4, false, true, NULL));
    assert_true(puppet_ask_vote(stage->second, 1, 5, 9, 4, false, true, NULL));
}

static void nobody_gets_a_vote_while_the_leader_is_heard(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;

    start_following(stage);
    puppet_append(stage->second, 1, 2, 1, 1, 1, 1, 2, 100);
    wait_accepted(stage->second, 2);
    assert_false(puppet_ask_vote(stage->third, 1, 3, 9, 2, true, false, NULL));
    assert_false(puppet_ask_vote(stage->third, 1, 3, 9, 2, false, false, NULL));
    assert_int_equal(rig_status(stage->server).term, 2);
    rig_run_ms(&stage->rig, REPLICA_ELECTION_MS + 1); /* The shortest election timeout. */
    assert_true(puppet_ask_vote(stage->third, 1, 3, 9, 2, true, false, NULL));
}

static void a_refused_pre_vote_tells_the_term(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    uint64_t term = 0;

    start_following(stage);
    assert_true(puppet_ask_vote(stage->second, 1, 9, 9, 8, false, true, NULL));
    assert_int_equal(rig_status(stage->server).term, 9);
    assert_false(puppet_ask_vote(stage->third, 1, 4, 9, 3, true, false, &term));
    assert_int_equal(term, 9);
}

static void a_late_answer_to_a_pre_vote_is_no_new_term(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    uint8_t head[MESSAGE_HEAD_MAX];
    struct message_vote_result late = {.term = 3, .is_granted = false, .is_pre_vote = true};

    start_following(stage);
    puppet_append(stage->second, 1, 2, 1, 1, 1, 1, 2, 100);
    wait_accepted(stage->second, 2);
    puppet_send(stage->third, 1, FRAME_VOTE_RESULT,
        bytes_of(head, message_vote_result_put(head, &late)), bytes_of(NULL, 0));
    late.is_granted = true;
    puppet_send(stage->third, 1, FRAME_VOTE_RESULT,
        bytes_of(head, message_vote_result_put(head, &late)), bytes_of(NULL, 0));
    rig_run_ms(&stage->rig, 20);
    assert_int_equal(rig_status(stage->server).term, 2);
    assert_int_equal(rig_status(stage->server).leader_id, 2);
}

static void a_conflict_is_found_in_one_step_a_term(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    struct message_append_result result;

    start_following(stage);
    puppet_append(stage->second, 1, 2, 1, 1, 1, 50, 2, 100);
    wait_accepted(stage->second, 51);
    puppet_append(stage->second, 1, 3, 51, 2, 1, 150, 3, 200);
    wait_accepted(stage->second, 201);
    /* The third leads in term 4 and has other entries from 2 on, all of its own. */
    puppet_append(stage->third, 1, 4, 201, 4, 1, 0, 4, 0);
    result = take_result(stage->third);
    assert_int_equal(result.rejected, 201);
    assert_int_equal(result.last_index, 51);
    puppet_append(stage->third, 1, 4, 51, 4, 1, 0, 4, 0);
    result = take_result(stage->third);
    assert_int_equal(result.rejected, 51);
    assert_int_equal(result.last_index, 1);
    puppet_append(stage->third, 1, 4, 1, 1, 1, 10, 4, 500);
    wait_accepted(stage->third, 11);
    puppet_append(stage->third, 1, 4, 11, 4, 11, 0, 4, 0);
    rig_wait_applied(stage->server, 11);
    assert_int_equal(rig_length(stage->server), 10);
    assert_int_equal(rig_count(stage->server, 100), 0);
    assert_int_equal(rig_count(stage->server, 500), 1);
    /* A log that is merely shorter says how long it is. */
    puppet_append(stage->third, 1, 4, 90, 4, 11, 0, 4, 0);
    do {
        result = take_result(stage->third);
    } while (result.rejected == 0);
    assert_int_equal(result.last_index, 11);
}

static void entries_that_were_written_and_replaced_do_not_come_back(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;

    start_following(stage);
    /* All in one go, so that writes are under way when they are replaced. */
    puppet_append(stage->second, 1, 2, 1, 1, 1, 10, 2, 100);
    puppet_append(stage->second, 1, 2, 11, 2, 1, 10, 2, 110);
    rig_run_ms(&stage->rig, 1);
    puppet_append(stage->third, 1, 3, 6, 2, 1, 3, 3, 300);
    wait_accepted(stage->third, 9);
    assert_int_equal(rig_status(stage->server).last_index, 9);
    rig_crash(stage->server, ENV_SIM_POWER_LOST);
    rig_start(stage->server, 3);
    rig_run_ms(&stage->rig, 1500);
    assert_int_equal(rig_status(stage->server).last_index, 9);
    puppet_append(stage->third, 1, 9, 9, 3, 9, 0, 9, 0);
    rig_wait_applied(stage->server, 9);
    assert_int_equal(rig_length(stage->server), 8);
    assert_int_equal(rig_count(stage->server, 104), 1);
    assert_int_equal(rig_count(stage->server, 105), 0);
    assert_int_equal(rig_count(stage->server, 302), 1);
}

static void an_answer_says_no_more_than_is_flushed(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    struct env_sim_disk_options slow = {.latency_min_us = 50000, .latency_max_us = 50000};
    struct message_append_result result;

    start_following(stage);
    env_sim_host_set_disk(stage->server->host, &slow);
    puppet_append(stage->second, 1, 1, 1, 1, 1, 5, 1, 100);
    puppet_append(stage->second, 1, 1, 6, 1, 1, 0, 1, 0); /* A heartbeat behind them. */
    rig_run_ms(&stage->rig, 10);
    while (puppet_count(stage->second, FRAME_APPEND_RESULT) > 0) {
        result = take_result(stage->second);
        assert_true(result.last_index <= 1); /* I-06 */
    }
    wait_accepted(stage->second, 6);
}

/* -- Members in a batch ------------------------------------------------------------------------ */

static void members_within_a_batch_are_taken_back_with_their_entry(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    AUTO(run_unref) struct run *run = run_create(4096);

    assert_non_null(run);
    start_following(stage);
    rig_run_command(&stage->rig, run, 2, 100);
    rig_run_command(&stage->rig, run, 2, 101);
    rig_run_members(&stage->rig, run, 2, 3);
    rig_run_command(&stage->rig, run, 2, 102);
    puppet_append_run(stage->second, 1, 2, 1, 1, 1, run);
    wait_accepted(stage->second, 5);
    assert_int_equal(rig_status(stage->server).members_count, 2);
    /* Entries 2 and 3 stay, 4 (the members) and 5 go. */
    puppet_append(stage->third, 1, 3, 3, 2, 1, 1, 3, 300);
    wait_accepted(stage->third, 4);
    assert_int_equal(rig_status(stage->server).members_count, 3); /* I-11 */
}

/* A leader gives the next members only when the last are committed: the follower may have to go
 * back to the last although it has not applied them. */
static void members_go_back_to_the_last_committed_ones(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;

    start_following(stage);
    puppet_append_members(stage->second, 1, 2, 1, 1, 1, 2, 3); /* 1 and 2 */
    puppet_append(stage->second, 1, 2, 2, 2, 1, 1, 2, 100);
    wait_accepted(stage->second, 3);
    assert_int_equal(rig_status(stage->server).members_count, 2);
    puppet_append_members(stage->second, 1, 2, 3, 2, 1, 2, 1); /* 1 alone */
    wait_accepted(stage->second, 4);
    assert_int_equal(rig_status(stage->server).members_count, 1);
    /* Another leader has the first members, but not the second. */
    puppet_append(stage->second, 1, 3, 3, 2, 1, 1, 3, 300);
    wait_accepted(stage->second, 4);
    assert_int_equal(rig_status(stage->server).members_count, 2);
    puppet_append(stage->second, 1, 3, 4, 3, 4, 0, 3, 0);
    rig_wait_applied(stage->server, 4);
    assert_int_equal(rig_status(stage->server).members_count, 2);
}

/* -- A leader ---------------------------------------------------------------------------------- */

static void nothing_is_committed_that_only_the_leader_holds(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    struct rig_proposal proposal;

    rig_start_all(&stage->rig, 3);
    rig_wait_leading(stage->server);
    stage->second->is_acking = false;
    stage->third->is_acking = false;
    assert_int_equal(rig_propose(stage->server, &proposal, 7), ERR_OK);
    rig_run_ms(&stage->rig, 100);
    assert_int_equal(proposal.answers, 0);
    assert_int_equal(rig_status(stage->server).stored_index, rig_status(stage->server).last_index);
    stage->third->is_acking = true;
    rig_wait_answer(&stage->rig, &proposal);
    assert_true(proposal.is_committed);
}

static void an_idle_follower_learns_of_a_commit_at_once(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    struct rig_proposal proposal;

    rig_start_all(&stage->rig, 3);
    rig_wait_leading(stage->server);
    rig_run_ms(&stage->rig, 200);
    assert_int_equal(rig_propose(stage->server, &proposal, 7), ERR_OK);
    rig_wait_answer(&stage->rig, &proposal);
    rig_run_ms(&stage->rig, 2);
    assert_int_equal(stage->second->commit, proposal.index);
    assert_int_equal(stage->third->commit, proposal.index);
}

static void a_leader_that_is_not_answered_steps_down(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;

    rig_start_all(&stage->rig, 3);
    rig_wait_leading(stage->server);
    stage->second->is_acking = false;
    stage->third->is_acking = false;
    stage->second->is_voting = false;
    stage->third->is_voting = false;
    rig_run_ms(&stage->rig, 2 * REPLICA_ELECTION_MS);
    assert_int_not_equal(rig_status(stage->server).role, REPLICA_LEADER);
}

static void refuse(struct stage *stage, uint64_t term, uint64_t rejected, uint64_t last_index)
{
    struct message_append_result result = {
        .term = term, .rejected = rejected, .last_index = last_index};
    uint8_t head[MESSAGE_HEAD_MAX];

    puppet_send(stage->second, 1, FRAME_APPEND_RESULT,
        bytes_of(head, message_append_result_put(head, &result)), bytes_of(NULL, 0));
}

/* Refusals that were overtaken by a yes, and hints that point behind it. */
static void a_late_refusal_does_not_take_back_a_yes(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    struct replica_status status;

    rig_start_all(&stage->rig, 3);
    rig_wait_leading(stage->server);
    rig_commit_many(stage->server, 1, 20, 0);
    rig_run_ms(&stage->rig, 100);
    status = rig_status(stage->server);
    for (uint64_t back = 0; back < 3; back++) {
        refuse(stage, status.term, status.last_index + 1, 1); /* Makes it probe. */
        refuse(stage, status.term, status.last_index - back, 1);
        refuse(stage, status.term, status.last_index + 1, 1);
        rig_run_ms(&stage->rig, 5);
        rig_commit(stage->server, 100 + back);
    }
    rig_run_ms(&stage->rig, 100);
    status = rig_status(stage->server);
    assert_int_equal(status.role, REPLICA_LEADER);
    assert_int_equal(status.match_index[1], status.last_index);
}

/* Who has all entries and a later term accepts nothing from the leader, which must step down. */
static void a_refusal_of_what_matches_tells_a_later_term(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    struct replica_status status;

    rig_start_all(&stage->rig, 3);
    rig_wait_leading(stage->server);
    rig_run_ms(&stage->rig, 100);
    status = rig_status(stage->server);
    refuse(stage, status.term + 7, status.match_index[1], 0);
    rig_run_ms(&stage->rig, 5);
    assert_true(rig_status(stage->server).term >= status.term + 7);
}

/* Whose pre-vote passed and whose vote did not begins with a pre-vote again: terms do not run away
 * from a leader that all others hear. */
static void a_lost_election_is_followed_by_a_pre_vote(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    uint64_t term;

    start_following(stage);
    term = rig_status(stage->server).term;
    for (unsigned votes = 0; votes == 0;) {
        struct frame frame = puppet_take(stage->second, FRAME_VOTE);
        struct message_vote vote;

        assert_int_equal(message_vote_get(frame_payload(&frame), &vote), ERR_OK);
        frame_deinit(&frame);
        votes += !vote.is_pre_vote;
        if (vote.is_pre_vote) {
            uint8_t head[MESSAGE_HEAD_MAX];
            struct message_vote_result yes = {vote.term, true, true};

            puppet_send(stage->second, 1, FRAME_VOTE_RESULT,
                bytes_of(head, message_vote_result_put(head, &yes)), bytes_of(NULL, 0));
        }
    }
    rig_run_ms(&stage->rig, 3000);
    assert_int_equal(rig_status(stage->server).term, term + 1);
}

static void memory_is_bounded_while_the_followers_are_away(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    struct rig_proposal *proposals = calloc(1000, sizeof *proposals);
    size_t accepted = 0;

    assert_non_null(proposals);
    stage->server->options.uncommitted_max = 100000;
    rig_start_all(&stage->rig, 3);
    rig_wait_leading(stage->server);
    stage->second->is_acking = false;
    stage->third->is_acking = false;
    while (accepted < 1000 &&
           rig_propose_sized(stage->server, &proposals[accepted], accepted, 2000) == ERR_OK) {
        accepted++;
    }
    assert_in_range(accepted, 20, 100); /* I-25 */
    stage->second->is_acking = true;
    for (size_t i = 0; i < accepted; i++) {
        rig_wait_answer(&stage->rig, &proposals[i]);
    }
    rig_commit(stage->server, 9999);
    free(proposals);
}

/* -- Three ------------------------------------------------------------------------------------- */

static void a_follower_with_a_full_disk_comes_back(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;
    struct rig_server *leader;
    struct rig_server *follower;
    struct replica_status ours;
    struct replica_status theirs;

    for (size_t i = 0; i < 3; i++) {
        stage->rig.servers[i].journal_size = 1u << 20;
    }
    rig_start_all(&stage->rig, 3);
    leader = rig_leader(&stage->rig);
    follower = leader == stage->server ? stage->second : stage->server;
    rig_commit(leader, 1);
    rig_run_ms(&stage->rig, 100);
    fill_disk(follower, true);
    rig_commit_many(leader, 10, 400, 4000);
    assert_true(rig_length(follower) < 401);
    fill_disk(follower, false);
    rig_wait_applied(follower, rig_status(leader).applied_index);
    assert_int_equal(rig_length(follower), 401);
    assert_int_equal(follower->stops, 0);
    ours = rig_status(follower);
    theirs = rig_status(leader);
    assert_memory_equal(&ours.chain, &theirs.chain, sizeof ours.chain); /* I-02 */
}

static void a_server_without_a_member_list_waits(void **cmocka_state)
{
    struct stage *stage = *cmocka_state;

    rig_start(stage->server, 0);
    rig_run_ms(&stage->rig, 3000);
    assert_int_equal(rig_status(stage->server).role, REPLICA_FOLLOWER);
    assert_int_equal(rig_status(stage->server).elections, 0);
    assert_int_equal(rig_status(stage->server).term, 0);
}

#define ALONE(test) cmocka_unit_test_setup_teardown(test, setup_alone, teardown)
#define PUPPETS(test) cmocka_unit_test_setup_teardown(test, setup_puppets, teardown)
#define THREE(test) cmocka_unit_test_setup_teardown(test, setup_three, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ALONE(a_server_alone_leads_and_commits),
        ALONE(a_server_alone_leads_in_a_new_term_after_each_start),
        ALONE(more_than_one_turn_can_apply_is_applied_at_once),
        ALONE(a_failing_disk_stops_the_server_and_answers_everything),
        ALONE(a_failing_archive_stops_the_server),
        ALONE(destruction_answers_everything),
        ALONE(a_full_disk_refuses_and_resumes),
        ALONE(a_server_without_a_member_list_waits),
        PUPPETS(a_vote_is_on_disk_before_its_answer_leaves),
        PUPPETS(nobody_gets_a_vote_while_the_leader_is_heard),
        PUPPETS(a_refused_pre_vote_tells_the_term),
        PUPPETS(a_late_answer_to_a_pre_vote_is_no_new_term),
        PUPPETS(a_conflict_is_found_in_one_step_a_term),
        PUPPETS(entries_that_were_written_and_replaced_do_not_come_back),
        PUPPETS(an_answer_says_no_more_than_is_flushed),
        PUPPETS(members_within_a_batch_are_taken_back_with_their_entry),
        PUPPETS(members_go_back_to_the_last_committed_ones),
        PUPPETS(nothing_is_committed_that_only_the_leader_holds),
        PUPPETS(an_idle_follower_learns_of_a_commit_at_once),
        PUPPETS(a_leader_that_is_not_answered_steps_down),
        PUPPETS(a_late_refusal_does_not_take_back_a_yes),
        PUPPETS(a_refusal_of_what_matches_tells_a_later_term),
        PUPPETS(a_lost_election_is_followed_by_a_pre_vote),
        PUPPETS(memory_is_bounded_while_the_followers_are_away),
        THREE(a_follower_with_a_full_disk_comes_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
