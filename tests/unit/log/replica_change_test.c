/* SPDX-License-Identifier: Apache-2.0 */
#include "log/replica_change.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "sim/replica_rig.h"

static struct replica_rig rig;

static int setup_five(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_init(&rig, 5, 0);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_deinit(&rig);
    return 0;
}

static void start(size_t voters)
{
    for (size_t i = 0; i < voters; i++) {
        rig_start(&rig.servers[i], voters);
    }
}

/* Change by whoever leads; it may say "busy" or the like a few times. */
static void change(enum replica_change_kind kind, uint64_t id)
{
    struct rig_change request;

    for (int attempt = 0; attempt < 100; attempt++) {
        struct rig_server *leader = rig_leader(&rig);
        enum err err =
            rig_change(leader, &request, kind, id, id > 0 ? rig.servers[id - 1].address : NULL);
        if (err == ERR_OK) {
            rig_wait_change(&rig, &request);
            assert_int_equal(request.answers, 1);
        }
        if (err == ERR_OK && request.error.code != ERR_LEADERSHIP_LOST) {
            assert_int_equal(request.error.code, ERR_OK);
            return;
        }
        rig_run_ms(&rig, 50);
    }
    fail_msg("the change was never accepted");
}

static unsigned voters_of(const struct rig_server *server)
{
    struct replica_status status = rig_status(server);
    unsigned voters = 0;

    for (size_t i = 0; i < status.members_count; i++) {
        voters += status.members[i].is_voter;
    }
    return voters;
}

static void one_grows_to_five_and_shrinks_to_three(void **cmocka_state)
{
    (void)cmocka_state;
    start(1);
    rig_commit(rig_leader(&rig), 1);
    for (uint64_t id = 2; id <= 5; id++) {
        rig_start(&rig.servers[id - 1], 0);
        change(REPLICA_ADD, id);
        rig_commit(rig_leader(&rig), id);
        assert_int_equal(voters_of(rig_leader(&rig)), id);
    }
    for (size_t i = 0; i < 5; i++) {
        rig_wait_applied(&rig.servers[i], rig_status(rig_leader(&rig)).commit_index);
        assert_int_equal(rig_length(&rig.servers[i]), 5);
        assert_int_equal(voters_of(&rig.servers[i]), 5);
    }
    for (uint64_t id = 1; id <= 2; id++) {
        change(REPLICA_REMOVE, id); /* The first is perhaps the leader itself. */
        rig_stop(&rig.servers[id - 1]);
        rig_commit(rig_leader(&rig), 10 + id);
    }
    assert_int_equal(voters_of(rig_leader(&rig)), 3);
    assert_int_equal(rig_length(rig_leader(&rig)), 7);
}

static void a_leader_that_is_to_go_hands_over_first(void **cmocka_state)
{
    struct rig_server *leader;
    struct rig_change request;
    uint64_t id;

    (void)cmocka_state;
    start(3);
    leader = rig_leader(&rig);
    id = leader->id;
    rig_commit(leader, 1);
    assert_int_equal(rig_change(leader, &request, REPLICA_REMOVE, id, NULL), ERR_OK);
    rig_wait_change(&rig, &request);
    assert_int_equal(request.error.code, ERR_LEADERSHIP_LOST);
    assert_int_not_equal(rig_status(leader).role, REPLICA_LEADER);
    change(REPLICA_REMOVE, id);
    rig_stop(leader);
    rig_commit(rig_leader(&rig), 2);
    assert_int_equal(voters_of(rig_leader(&rig)), 2);
}

/* With the entry in its own log alone it could not be elected again, nor could the other. */
static void a_leader_without_an_heir_stays_and_nothing_is_stuck(void **cmocka_state)
{
    struct rig_server *leader;
    struct rig_server *heir;
    struct rig_change request;

    (void)cmocka_state;
    start(2);
    leader = rig_leader(&rig);
    heir = leader == &rig.servers[0] ? &rig.servers[1] : &rig.servers[0];
    rig_commit(leader, 1);
    rig_crash(heir, ENV_SIM_KILLED);
    assert_int_equal(rig_change(leader, &request, REPLICA_REMOVE, leader->id, NULL), ERR_OK);
    rig_wait_change(&rig, &request);
    assert_true(request.error.code == ERR_TIMEOUT || request.error.code == ERR_LEADERSHIP_LOST);
    rig_start(heir, 2);
    rig_commit(rig_leader(&rig), 2);
    assert_int_equal(voters_of(rig_leader(&rig)), 2);
    change(REPLICA_REMOVE, leader->id);
    rig_stop(leader);
    rig_wait_leading(heir);
    rig_commit(heir, 3);
    assert_int_equal(voters_of(heir), 1);
}

/* Two become one: the one that stays must not lead in the other's term. */
static void the_last_two_part(void **cmocka_state)
{
    struct rig_server *leader;
    struct rig_server *other;
    uint64_t term;

    (void)cmocka_state;
    start(2);
    leader = rig_leader(&rig);
    other = leader == &rig.servers[0] ? &rig.servers[1] : &rig.servers[0];
    term = rig_status(leader).term;
    change(REPLICA_REMOVE, leader->id);
    rig_stop(leader);
    rig_wait_leading(other);
    assert_true(rig_status(other).term > term);
    rig_commit(other, 1);
}

static void leadership_goes_where_it_is_sent(void **cmocka_state)
{
    (void)cmocka_state;
    start(3);
    rig_commit(rig_leader(&rig), 1);
    for (uint64_t round = 0; round < 6; round++) {
        struct rig_server *leader = rig_leader(&rig);
        uint64_t to = leader->id % 3 + 1;
        uint64_t began_ns;
        rig_run_ms(&rig, 300);
        began_ns = env_sim_now_ns(rig.sim);
        change(REPLICA_TRANSFER, round % 2 == 0 ? to : 0);
        assert_true(env_sim_now_ns(rig.sim) - began_ns < 50 * ENV_SIM_MS);
        assert_ptr_not_equal(rig_leader(&rig), leader);
        rig_commit(rig_leader(&rig), 10 + round);
    }
    assert_int_equal(rig_length(rig_leader(&rig)), 7);
}

static void a_transfer_fails_if_another_server_is_elected(void **cmocka_state)
{
    struct rig_server *leader, *target;
    struct rig_change request;
    unsigned failures = 0;

    (void)cmocka_state;
    start(5);
    for (uint64_t round = 0; failures == 0; round++) {
        uint64_t term;

        assert_true(round < 50);
        rig_commit(rig_leader(&rig), round);
        rig_run_ms(&rig, 3000);
        leader = rig_leader(&rig);
        target = &rig.servers[leader->id % 5];
        term = rig_status(leader).term;
        assert_int_equal(rig_change(leader, &request, REPLICA_TRANSFER, target->id, NULL), ERR_OK);
        while (rig_status(leader).term == term && request.answers == 0) {
            assert_true(env_sim_step(rig.sim));
        }
        rig_crash(target, ENV_SIM_POWER_LOST);
        rig_wait_change(&rig, &request);
        assert_true(request.error.code != ERR_OK || rig_status(leader).leader_id == target->id);
        failures += request.error.code == ERR_CONFLICT;
        rig_start(target, 5);
    }
}

static void proposals_during_a_transfer_are_committed_once(void **cmocka_state)
{
    struct rig_server *leader;
    struct rig_proposal proposals[40];
    struct rig_change request;

    (void)cmocka_state;
    start(3);
    leader = rig_leader(&rig);
    rig_run_ms(&rig, 300);
    for (uint64_t i = 0; i < 20; i++) {
        assert_int_equal(rig_propose(leader, &proposals[i], i), ERR_OK);
    }
    assert_int_equal(rig_change(leader, &request, REPLICA_TRANSFER, 0, NULL), ERR_OK);
    for (uint64_t i = 20; i < 40; i++) {
        assert_int_equal(rig_propose(leader, &proposals[i], i), ERR_OK);
    }
    for (uint64_t i = 0; i < 40; i++) {
        rig_wait_answer(&rig, &proposals[i]);
        assert_true(proposals[i].is_committed);
        rig_wait_applied(leader, proposals[i].index);
        assert_int_equal(rig_count(leader, i), 1);
    }
    assert_int_equal(request.answers, 1);
}

static void a_dead_member_is_replaced(void **cmocka_state)
{
    (void)cmocka_state;
    start(3);
    rig_commit(rig_leader(&rig), 1);
    rig_crash(&rig.servers[2], ENV_SIM_POWER_LOST);
    change(REPLICA_REMOVE, 3);
    rig_start(&rig.servers[3], 0);
    change(REPLICA_ADD, 4);
    rig_commit(rig_leader(&rig), 2);
    rig_wait_applied(&rig.servers[3], rig_status(rig_leader(&rig)).commit_index);
    assert_int_equal(rig_length(&rig.servers[3]), 2);
    assert_int_equal(voters_of(&rig.servers[3]), 3);
}

/* A catch-up that was given up must not stand in the way of the next change. */
static void a_server_that_never_comes_does_not_block_the_others(void **cmocka_state)
{
    struct rig_server *leader;
    struct rig_change request;

    (void)cmocka_state;
    start(3);
    leader = rig_leader(&rig);
    rig_run_ms(&rig, 100);
    request = (struct rig_change){0};
    assert_int_equal(rig_change(leader, &request, REPLICA_ADD, 5, rig.servers[4].address), ERR_OK);
    request.change.deadline_ms = env_now_ms(env_sim_host_env(leader->host)) + 500;
    rig_wait_change(&rig, &request);
    assert_int_equal(request.error.code, ERR_TIMEOUT);
    assert_ptr_equal(rig_leader(&rig), leader);
    assert_int_equal(rig_change(leader, &request, REPLICA_REMOVE, 5, NULL), ERR_OK);
    rig_wait_change(&rig, &request);
    assert_int_equal(request.error.code, ERR_OK);
    /* And when it does come it can still be added, or go on with its catch-up. */
    assert_int_equal(rig_change(leader, &request, REPLICA_ADD, 5, rig.servers[4].address), ERR_OK);
    request.change.deadline_ms = env_now_ms(env_sim_host_env(leader->host)) + 500;
    rig_wait_change(&rig, &request);
    assert_int_equal(request.error.code, ERR_TIMEOUT);
    rig_start(&rig.servers[4], 0);
    change(REPLICA_ADD, 5);
    assert_int_equal(voters_of(rig_leader(&rig)), 4);
}

static void begin_adding(struct rig_server *leader, struct rig_change *request, uint64_t id)
{
    assert_int_equal(
        rig_change(leader, request, REPLICA_ADD, id, rig.servers[id - 1].address), ERR_OK);
    rig_run_ms(&rig, 200);
    assert_int_equal(request->answers, 0);
}

static void an_unreachable_learner_yields_to_every_other_change(void **cmocka_state)
{
    static const enum replica_change_kind kinds[] = {REPLICA_ADD, REPLICA_TRANSFER, REPLICA_REMOVE};
    struct rig_change waiting, request;

    (void)cmocka_state;
    start(3);
    rig_commit(rig_leader(&rig), 1);
    rig_start(&rig.servers[3], 0);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        struct rig_server *leader = rig_leader(&rig);
        const uint64_t id = kinds[i] == REPLICA_REMOVE ? 5 : 4;

        rig_run_ms(&rig, 300);
        begin_adding(leader, &waiting, 5);
        assert_int_equal(
            rig_change(leader, &request, kinds[i], id, rig.servers[id - 1].address), ERR_OK);
        rig_wait_change(&rig, &request);
        assert_int_equal(request.error.code, ERR_OK);
        assert_int_equal(waiting.answers, 1);
        assert_int_equal(waiting.error.code, ERR_BUSY);
    }
    assert_int_equal(rig_status(rig_leader(&rig)).members_count, 4);
}

static void an_unreachable_learner_is_told_so(void **cmocka_state)
{
    struct rig_change request;

    (void)cmocka_state;
    start(3);
    rig_commit(rig_leader(&rig), 1);
    begin_adding(rig_leader(&rig), &request, 5);
    rig_run_ms(&rig, 11000);
    assert_int_equal(request.answers, 1);
    assert_int_equal(request.error.code, ERR_CONNECTION);
    assert_non_null(strstr(request.error.text, rig.servers[4].address));
}

static void what_cannot_be_done_is_refused(void **cmocka_state)
{
    struct rig_server *leader;
    struct rig_server *follower;
    struct rig_change request;
    struct rig_change other;

    (void)cmocka_state;
    start(2);
    leader = rig_leader(&rig);
    follower = leader == &rig.servers[0] ? &rig.servers[1] : &rig.servers[0];
    assert_int_equal(rig_change(follower, &request, REPLICA_REMOVE, 1, NULL), ERR_NOT_LEADER);
    assert_int_equal(rig_change(leader, &request, REPLICA_REMOVE, 9, NULL), ERR_NOT_FOUND);
    assert_int_equal(
        rig_change(leader, &request, REPLICA_ADD, follower->id, follower->address), ERR_EXISTS);
    assert_int_equal(rig_change(leader, &request, REPLICA_ADD, 7, follower->address), ERR_EXISTS);
    assert_int_equal(rig_change(leader, &request, REPLICA_TRANSFER, 9, NULL), ERR_NOT_FOUND);
    assert_int_equal(rig_change(leader, &request, REPLICA_REMOVE, follower->id, NULL), ERR_OK);
    assert_int_equal(rig_change(leader, &other, REPLICA_TRANSFER, 0, NULL), ERR_BUSY);
    rig_wait_change(&rig, &request);
    assert_int_equal(rig_change(leader, &request, REPLICA_REMOVE, leader->id, NULL), ERR_INVALID);
}

static void members_that_were_archived_can_be_changed_after_a_restart(void **cmocka_state)
{
    (void)cmocka_state;
    rig.servers[0].options.image_entries = 10;
    rig.servers[0].options.image_pace_ms = 1;
    start(1);
    rig_commit_many(rig_leader(&rig), 1, 30, 0);
    rig_run_ms(&rig, 200); /* An image with the first members. */
    rig.servers[0].options.image_entries = 100000;
    rig_stop(&rig.servers[0]);
    start(1);
    rig_start(&rig.servers[1], 0);
    change(REPLICA_ADD, 2);
    change(REPLICA_REMOVE, 2);
    rig_stop(&rig.servers[1]);
    rig_commit_many(rig_leader(&rig), 100, 10, 0);
    rig_run_ms(&rig, 500); /* Archived. */
    rig_stop(&rig.servers[0]);
    start(1);
    rig_wait_leading(&rig.servers[0]);
    rig_start(&rig.servers[2], 0);
    change(REPLICA_ADD, 3);
    assert_int_equal(voters_of(&rig.servers[0]), 2);
}

static void a_change_is_answered_when_its_leader_is_destroyed(void **cmocka_state)
{
    struct rig_change request;

    (void)cmocka_state;
    start(1);
    rig_wait_leading(&rig.servers[0]);
    assert_int_equal(
        rig_change(&rig.servers[0], &request, REPLICA_ADD, 2, rig.servers[1].address), ERR_OK);
    rig_run_ms(&rig, 100);
    rig_stop(&rig.servers[0]);
    assert_int_equal(request.answers, 1);
    assert_int_equal(request.error.code, ERR_SHUTDOWN);
}

/* Found by sim_run, 3 servers, seed 1152: it refused the leader's connections for ever. */
static void who_was_away_follows_a_leader_that_joined_meanwhile(void **cmocka_state)
{
    struct rig_server *away;

    (void)cmocka_state;
    start(3);
    away = rig_leader(&rig) == &rig.servers[0] ? &rig.servers[1] : &rig.servers[0];
    rig_commit(rig_leader(&rig), 1);
    rig_run_ms(&rig, 200);
    rig_crash(away, ENV_SIM_KILLED);
    rig_start(&rig.servers[3], 0);
    change(REPLICA_ADD, 4);
    change(REPLICA_TRANSFER, 4);
    rig_wait_leading(&rig.servers[3]);
    rig_start(away, 3);
    rig_commit(&rig.servers[3], 2);
    rig_wait_applied(away, rig_status(&rig.servers[3]).applied_index);
    assert_int_equal(rig_count(away, 2), 1);
    assert_int_equal(voters_of(away), 4);
}

#define FIVE(test) cmocka_unit_test_setup_teardown(test, setup_five, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        FIVE(one_grows_to_five_and_shrinks_to_three),
        FIVE(a_leader_that_is_to_go_hands_over_first),
        FIVE(a_leader_without_an_heir_stays_and_nothing_is_stuck),
        FIVE(the_last_two_part),
        FIVE(leadership_goes_where_it_is_sent),
        FIVE(a_transfer_fails_if_another_server_is_elected),
        FIVE(proposals_during_a_transfer_are_committed_once),
        FIVE(a_dead_member_is_replaced),
        FIVE(a_server_that_never_comes_does_not_block_the_others),
        FIVE(an_unreachable_learner_yields_to_every_other_change),
        FIVE(an_unreachable_learner_is_told_so),
        FIVE(what_cannot_be_done_is_refused),
        FIVE(members_that_were_archived_can_be_changed_after_a_restart),
        FIVE(who_was_away_follows_a_leader_that_joined_meanwhile),
        FIVE(a_change_is_answered_when_its_leader_is_destroyed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
