/* SPDX-License-Identifier: Apache-2.0 */
#include "log/replica_propose.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/auto.h"
#include "log/client.h"
#include "sim/puppet.h"
#include "support/register_machine.h"

static struct replica_rig rig;

static int setup_three(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_init(&rig, 3, 0);
    rig_start_all(&rig, 3);
    return 0;
}

static int setup_puppets(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_init(&rig, 1, 2);
    rig_start_all(&rig, 3);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_deinit(&rig);
    return 0;
}

static struct rig_server *follower_of(const struct rig_server *leader)
{
    return leader == &rig.servers[0] ? &rig.servers[1] : &rig.servers[0];
}

static void a_retry_of_what_is_applied_gets_the_first_answer(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_proposal first;
    struct rig_proposal again;

    (void)cmocka_state;
    assert_int_equal(rig_propose(leader, &first, 7), ERR_OK);
    rig_wait_answer(&rig, &first);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(rig_propose_again(&rig.servers[i], &again, &first), ERR_OK);
        rig_wait_answer(&rig, &again);
        assert_true(again.is_committed);
        assert_int_equal(again.index, first.index);
        assert_int_equal(again.revision, first.revision);
        assert_int_equal(again.result, ERR_OK);
    }
    assert_int_equal(rig_count(leader, 7), 1); /* I-07 */
}

static void a_retry_of_what_is_under_way_waits_with_it(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_server *follower = follower_of(leader);
    struct rig_proposal first;
    struct rig_proposal others[3];
    struct rig_proposal again;
    struct rig_proposal there;

    (void)cmocka_state;
    assert_int_equal(rig_propose(leader, &others[0], 1), ERR_OK);
    assert_int_equal(rig_propose(leader, &first, 7), ERR_OK);
    assert_int_equal(rig_propose(leader, &others[1], 2), ERR_OK);
    assert_int_equal(rig_propose_again(leader, &again, &first), ERR_OK);
    assert_int_equal(rig_propose_again(follower, &there, &first), ERR_OK);
    assert_int_equal(rig_propose(leader, &others[2], 3), ERR_OK);
    rig_wait_answer(&rig, &there);
    rig_wait_answer(&rig, &others[2]);
    assert_int_equal(again.index, first.index);
    assert_int_equal(there.index, first.index);
    assert_int_equal(first.answers + again.answers + there.answers, 3);
    assert_int_equal(rig_count(leader, 7), 1);
}

static void a_follower_forwards(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_server *follower = follower_of(leader);
    struct rig_proposal proposals[20];

    (void)cmocka_state;
    rig_run_ms(&rig, 200);
    for (uint64_t i = 0; i < 20; i++) {
        assert_int_equal(rig_propose(follower, &proposals[i], i), ERR_OK);
    }
    for (uint64_t i = 0; i < 20; i++) {
        rig_wait_answer(&rig, &proposals[i]);
        assert_true(proposals[i].is_committed);
        assert_int_equal(proposals[i].answers, 1);
        assert_int_equal(rig_count(leader, i), 1);
    }
    assert_int_equal(rig_status(follower).proposals_waiting, 0);
    assert_int_equal(rig_status(leader).proposals_waiting, 0);
}

static void a_lost_answer_is_asked_for_again(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_server *follower = follower_of(leader);
    struct rig_proposal proposal;

    (void)cmocka_state;
    rig_run_ms(&rig, 200);
    assert_int_equal(rig_propose(follower, &proposal, 7), ERR_OK);
    while (rig_count(leader, 7) == 0) {
        rig_run_ms(&rig, 1);
    }
    env_sim_break_connections(rig.sim, leader->host, follower->host);
    rig_wait_answer(&rig, &proposal);
    rig_run_ms(&rig, 3000);
    assert_true(proposal.is_committed);
    assert_int_equal(proposal.answers, 1);
    assert_int_equal(rig_count(leader, 7), 1);
}

/* The old leader could not tell anybody: the entry is truncated, the command goes to the next. */
static void a_command_survives_the_truncation_of_its_entry(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_server *next;
    struct rig_proposal proposal;

    (void)cmocka_state;
    rig_run_ms(&rig, 200);
    rig_isolate(leader, true);
    assert_int_equal(rig_propose(leader, &proposal, 7), ERR_OK);
    rig_run_ms(&rig, 1500);
    next = rig_leader(&rig);
    assert_ptr_not_equal(next, leader);
    rig_commit(next, 8);
    rig_isolate(leader, false);
    rig_wait_answer(&rig, &proposal);
    assert_true(proposal.is_committed);
    rig_run_ms(&rig, 500);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(rig_count(&rig.servers[i], 7), 1);
    }
    assert_int_equal(proposal.answers, 1);
}

/* What only the leader may ask for ends with its leadership: the next one never gets it. */
static void a_bound_command_ends_with_the_leadership(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_server *next;
    struct rig_proposal proposal, refused, other;

    (void)cmocka_state;
    rig_run_ms(&rig, 200);
    assert_int_equal(rig_propose_bound(follower_of(leader), &refused, 6), ERR_NOT_LEADER);
    assert_int_equal(rig_propose_bound(leader, &other, 5), ERR_OK);
    rig_wait_answer(&rig, &other);
    assert_true(other.is_committed);
    rig_isolate(leader, true);
    assert_int_equal(rig_propose_bound(leader, &proposal, 7), ERR_OK);
    rig_run_ms(&rig, 1500);
    next = rig_leader(&rig);
    assert_ptr_not_equal(next, leader);
    rig_commit(next, 8);
    rig_isolate(leader, false);
    rig_wait_answer(&rig, &proposal);
    assert_false(proposal.is_committed);
    assert_int_equal(proposal.result, ERR_LEADERSHIP_LOST);
    rig_run_ms(&rig, 3000);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(rig_count(&rig.servers[i], 5), 1);
        assert_int_equal(rig_count(&rig.servers[i], 7), 0);
    }
    assert_int_equal(proposal.answers, 1);
    assert_int_equal(refused.answers, 0);
}

/* The entry has reached the others, the answer has not reached the proposer. */
static void a_command_is_not_doubled_when_its_entry_survives_the_leader(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_proposal first;
    struct rig_proposal again;
    struct rig_server *next;

    (void)cmocka_state;
    rig_run_ms(&rig, 200);
    assert_int_equal(rig_propose(leader, &first, 7), ERR_OK);
    rig_run_ms(&rig, 2); /* Sent, and perhaps on the disks of the others. */
    rig_crash(leader, ENV_SIM_KILLED);
    next = rig_leader(&rig);
    assert_int_equal(rig_propose_again(next, &again, &first), ERR_OK);
    rig_wait_answer(&rig, &again);
    assert_true(again.is_committed);
    rig_start(leader, 3);
    rig_wait_applied(leader, again.index);
    for (size_t i = 0; i < 3; i++) {
        rig_wait_applied(&rig.servers[i], again.index);
        assert_int_equal(rig_count(&rig.servers[i], 7), 1);
    }
}

static void an_id_that_may_have_been_forgotten_is_refused(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_proposal first;
    struct rig_proposal again;

    (void)cmocka_state;
    assert_int_equal(rig_propose(leader, &first, 7), ERR_OK);
    rig_wait_answer(&rig, &first);
    for (uint64_t ms = 0; ms <= RECENT_AGE_MS + RECENT_STEP_MS; ms += RECENT_STEP_MS) {
        rig_run_ms(&rig, RECENT_STEP_MS);
        rig_commit(leader, 8);
    }
    assert_int_equal(rig_propose_again(leader, &again, &first), ERR_GONE); /* I-07 */
    first.proposal.since = PROPOSAL_SINCE_UNKNOWN;
    assert_int_equal(rig_propose_again(leader, &again, &first), ERR_GONE);
    assert_int_equal(rig_count(leader, 7), 1);
}

/* Servers may tell any time: where the log stood at the first attempt decides. */
static void clocks_that_are_hours_apart_refuse_nothing(void **cmocka_state)
{
    const int64_t jumps_ms[] = {7200000, -14400000, 7200000};
    struct rig_proposal first;
    struct rig_proposal again;

    (void)cmocka_state;
    for (size_t i = 0; i < 3; i++) {
        struct rig_server *leader = rig_leader(&rig);
        struct rig_server *follower = leader == rig.servers ? leader + 1 : rig.servers;

        for (uint64_t k = 0; k < 20; k++) {
            env_sim_host_jump_wall(leader->host, k % 2 == 0 ? 900000 : -900000);
            rig_commit(k % 3 == 0 ? follower : leader, 100 * i + k);
        }
        env_sim_host_jump_wall(follower->host, jumps_ms[i]);
        assert_int_equal(rig_propose(follower, &first, 5000 + i), ERR_OK);
        rig_crash(leader, ENV_SIM_KILLED);
        rig_wait_answer(&rig, &first);
        assert_true(first.is_committed);
        assert_int_equal(rig_propose_again(follower, &again, &first), ERR_OK);
        rig_wait_answer(&rig, &again);
        assert_int_equal(again.index, first.index);
        assert_int_equal(rig_count(follower, 5000 + i), 1);
        rig_start(leader, 3);
    }
}

static void an_id_out_of_the_future_is_refused(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_proposal proposal;
    struct rig_proposal again;

    (void)cmocka_state;
    env_sim_host_jump_wall(leader->host, RECENT_AHEAD_MS + 5000);
    assert_int_equal(rig_propose(leader, &proposal, 7), ERR_OK);
    rig_wait_answer(&rig, &proposal);
    assert_true(proposal.is_committed);
    proposal.proposal.id.bytes[15] ^= 1;
    proposal.proposal.since = PROPOSAL_SINCE_UNKNOWN;
    env_sim_host_jump_wall(leader->host, -(RECENT_AHEAD_MS + 5000));
    assert_int_equal(rig_propose_again(leader, &again, &proposal), ERR_INVALID);
}

static void a_heartbeat_is_heard_by_all_and_leaves_no_entry(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_server *const proposers[] = {leader, follower_of(leader)};
    uint64_t last;

    (void)cmocka_state;
    rig_commit(leader, 1);
    last = rig_status(leader).last_index;
    for (uint64_t i = 0; i < 2; i++) {
        struct rig_proposal beat;

        assert_int_equal(rig_propose_heartbeat(proposers[i], &beat, 7 + i), ERR_OK);
        rig_wait_answer(&rig, &beat);
        assert_int_equal(beat.result, ERR_OK);
        assert_false(beat.is_committed);
        assert_int_equal(beat.index, 0);
        rig_run_ms(&rig, 100);
        for (size_t k = 0; k < 3; k++) {
            assert_int_equal(register_machine_heard(rig.servers[k].machine), 7 + i);
        }
    }
    assert_int_equal(rig_status(leader).last_index, last);
    assert_int_equal(rig_status(leader).proposals_waiting, 0);
    assert_int_equal(rig_count(leader, 7), 0);
}

/* It is for whoever leads once somebody does. */
static void a_heartbeat_waits_out_a_leaderless_time(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_server *follower = follower_of(leader);
    struct rig_proposal beat;

    (void)cmocka_state;
    rig_run_ms(&rig, 200);
    rig_crash(leader, ENV_SIM_POWER_LOST);
    assert_int_equal(rig_propose_heartbeat(follower, &beat, 7), ERR_OK);
    rig_wait_answer(&rig, &beat);
    assert_int_equal(beat.result, ERR_OK);
    assert_false(beat.is_committed);
    assert_int_equal(register_machine_heard(rig_leader(&rig)->machine), 7);
}

static void a_body_that_is_none_is_refused_at_once(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct proposal proposal = {.kind = COMMAND_OBJECTS, .body = bytes_of_string("nothing")};

    (void)cmocka_state;
    assert_int_not_equal(replica_propose(leader->replica, &proposal), ERR_OK);
    assert_int_equal(rig_status(leader).proposals_waiting, 0);
}

static void a_proposal_that_nobody_can_commit_times_out(void **cmocka_state)
{
    struct rig_server *server = &rig.servers[0];
    struct rig_proposal proposal;

    (void)cmocka_state;
    rig_wait_leading(server);
    rig.servers[1].is_acking = false;
    rig.servers[2].is_acking = false;
    rig.servers[1].is_voting = false;
    rig.servers[2].is_voting = false;
    assert_int_equal(rig_propose(server, &proposal, 7), ERR_OK);
    rig_wait_answer(&rig, &proposal);
    assert_int_equal(proposal.result, ERR_TIMEOUT);
    assert_false(proposal.is_committed);
    rig_run_ms(&rig, 2000);
    assert_int_equal(proposal.answers, 1);
    assert_int_equal(rig_status(server).proposals_waiting, 0);
}

static void proposals_wait_out_a_leaderless_time(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_server *follower = follower_of(leader);
    struct rig_proposal proposals[10];

    (void)cmocka_state;
    rig_run_ms(&rig, 200);
    rig_crash(leader, ENV_SIM_POWER_LOST);
    for (uint64_t i = 0; i < 10; i++) {
        assert_int_equal(rig_propose(follower, &proposals[i], i), ERR_OK);
    }
    for (uint64_t i = 0; i < 10; i++) {
        rig_wait_answer(&rig, &proposals[i]);
        assert_true(proposals[i].is_committed);
        assert_int_equal(rig_count(rig_leader(&rig), i), 1);
    }
}

static void on_erased(
    struct proposal *base, enum err result, bool is_committed, uint64_t index, uint64_t revision)
{
    struct rig_proposal *proposal = LIST_ITEM(base, struct rig_proposal, proposal);

    (void)revision;
    proposal->answers++;
    proposal->result = is_committed ? ERR_OK : result;
    proposal->index = index;
}

/* Propose an erasure that was planned up to the entry `planned`, or that does not say. */
static void erase(
    struct rig_server *server, struct rig_proposal *proposal, uint32_t kind, uint64_t planned)
{
    static const uint8_t body[ENTRY_SALT_SIZE + 2] = {[ENTRY_SALT_SIZE] = 0x90, 0x90};
    AUTO(buffer_deinit) struct buffer actor = {.size_max = ENTRY_HEADER_MAX};
    AUTO(buffer_deinit) struct buffer causes = {.size_max = ENTRY_HEADER_MAX};

    assert_int_equal(actor_encode(&(struct actor){0}, &actor), ERR_OK);
    assert_int_equal(
        causes_encode(&(struct causes){.indices = {planned}, .count = planned != 0}, &causes),
        ERR_OK);
    *proposal = (struct rig_proposal){.proposal = {.kind = kind,
                                          .actor = buffer_bytes(&actor),
                                          .causes = buffer_bytes(&causes),
                                          .body = bytes_of(body, sizeof body),
                                          .on_done = on_erased}};
    client_make_id(env_sim_host_env(server->host), &proposal->proposal.id);
    proposal->result = replica_propose(server->replica, &proposal->proposal);
    proposal->answers = proposal->result != ERR_OK;
}

static enum err result_of(struct rig_proposal *proposal)
{
    rig_wait_answer(&rig, proposal);
    return proposal->result;
}

static void a_redaction_is_refused_after_an_erasure_that_it_has_not_seen(void **cmocka_state)
{
    static const uint32_t kinds[] = {COMMAND_REDACTION, COMMAND_PURGE};
    struct rig_server *leader = rig_leader(&rig);
    struct rig_proposal first, second;

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        uint64_t planned;

        rig_commit(leader, 2 * i);
        planned = rig_status(leader).applied_index;
        rig_commit(leader, 2 * i + 1); /* Other entries do not matter. */
        erase(leader, &first, kinds[i], planned);
        erase(i == 0 ? leader : follower_of(leader), &second, COMMAND_REDACTION, planned);
        assert_int_equal(result_of(&first), ERR_OK);
        assert_int_equal(result_of(&second), ERR_CONFLICT);
        assert_int_equal(rig_status(leader).last_index, first.index);
        erase(leader, &second, COMMAND_REDACTION, first.index);
        assert_int_equal(result_of(&second), ERR_OK);
    }
    erase(leader, &first, COMMAND_REDACTION, 0); /* From an older command. */
    assert_int_equal(result_of(&first), ERR_OK);
}

static void a_new_leader_refuses_a_redaction_that_was_planned_before(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_proposal first, second;
    uint64_t planned;

    (void)cmocka_state;
    rig_commit(leader, 1);
    planned = rig_status(leader).applied_index;
    erase(leader, &first, COMMAND_REDACTION, planned);
    assert_int_equal(result_of(&first), ERR_OK);
    rig_crash(leader, ENV_SIM_KILLED);
    leader = rig_leader(&rig);
    erase(leader, &second, COMMAND_REDACTION, planned);
    assert_int_equal(result_of(&second), ERR_CONFLICT);
    rig_commit(leader, 2);
    erase(leader, &second, COMMAND_REDACTION, rig_status(leader).applied_index);
    assert_int_equal(result_of(&second), ERR_OK);
}

#define THREE(test) cmocka_unit_test_setup_teardown(test, setup_three, teardown)
#define PUPPETS(test) cmocka_unit_test_setup_teardown(test, setup_puppets, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        THREE(a_retry_of_what_is_applied_gets_the_first_answer),
        THREE(a_retry_of_what_is_under_way_waits_with_it),
        THREE(a_follower_forwards),
        THREE(a_bound_command_ends_with_the_leadership),
        THREE(a_lost_answer_is_asked_for_again),
        THREE(a_command_survives_the_truncation_of_its_entry),
        THREE(a_command_is_not_doubled_when_its_entry_survives_the_leader),
        THREE(an_id_that_may_have_been_forgotten_is_refused),
        THREE(clocks_that_are_hours_apart_refuse_nothing),
        THREE(an_id_out_of_the_future_is_refused),
        THREE(a_heartbeat_is_heard_by_all_and_leaves_no_entry),
        THREE(a_heartbeat_waits_out_a_leaderless_time),
        THREE(a_body_that_is_none_is_refused_at_once),
        THREE(proposals_wait_out_a_leaderless_time),
        THREE(a_redaction_is_refused_after_an_erasure_that_it_has_not_seen),
        THREE(a_new_leader_refuses_a_redaction_that_was_planned_before),
        PUPPETS(a_proposal_that_nobody_can_commit_times_out),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
