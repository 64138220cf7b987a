/* SPDX-License-Identifier: Apache-2.0 */
#include "log/replica_read.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "sim/puppet.h"

static struct replica_rig rig;

static int setup_three(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_init(&rig, 3, 0);
    rig_start_all(&rig, 3);
    return 0;
}

static int setup_one(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_init(&rig, 1, 0);
    rig_start_all(&rig, 1);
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

static void every_server_reads_what_was_acknowledged(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);

    (void)cmocka_state;
    rig_run_ms(&rig, 200);
    for (unsigned i = 1; i <= 10; i++) {
        struct rig_read reads[3];
        uint64_t last = rig_status(leader).last_index;
        rig_commit(leader, i);
        for (size_t k = 0; k < 3; k++) {
            assert_int_equal(rig_read(&rig.servers[k], &reads[k]), ERR_OK);
        }
        for (size_t k = 0; k < 3; k++) {
            rig_wait_read(&rig, &reads[k]);
            assert_int_equal(reads[k].result, ERR_OK);
            assert_int_equal(reads[k].length, i); /* I-12 */
            assert_int_equal(reads[k].answers, 1);
        }
        assert_int_equal(rig_status(leader).last_index, last + 1); /* Reads write nothing. */
    }
}

static void who_votes_alone_need_not_ask(void **cmocka_state)
{
    (void)cmocka_state;
    rig_commit(rig_leader(&rig), 1);
    assert_true(replica_is_alone(rig_leader(&rig)->replica));
}

static void who_leads_others_must_ask(void **cmocka_state)
{
    (void)cmocka_state;
    rig_commit(rig_leader(&rig), 1);
    assert_false(replica_is_alone(rig_leader(&rig)->replica));
}

static void a_deposed_leader_never_answers_from_the_past(void **cmocka_state)
{
    struct rig_server *old = rig_leader(&rig);
    struct rig_server *next;
    struct rig_read read;

    (void)cmocka_state;
    rig_commit(old, 1);
    rig_run_ms(&rig, 200);
    rig_isolate(old, true);
    /* It still believes that it leads. */
    assert_int_equal(rig_status(old).role, REPLICA_LEADER);
    assert_int_equal(rig_read(old, &read), ERR_OK);
    do {
        rig_run_ms(&rig, 10);
        next = rig_leader(&rig);
    } while (next == old);
    rig_commit(next, 2);
    rig_run_ms(&rig, 3000);
    assert_int_equal(read.answers, 0);
    rig_isolate(old, false);
    rig_wait_read(&rig, &read);
    assert_int_equal(read.result, ERR_OK);
    assert_int_equal(read.length, 2); /* I-12 */
}

/* What was committed before a leader's term it knows only once it has committed in it. */
static void a_new_leader_reads_nothing_before_its_first_commit(void **cmocka_state)
{
    struct rig_server *server = &rig.servers[0];
    static struct rig_read read; /* Answered when the rig goes. */

    (void)cmocka_state;
    rig.servers[1].is_acking = false;
    rig.servers[2].is_acking = false;
    while (rig_status(server).role != REPLICA_LEADER) {
        rig_run_ms(&rig, 1);
    }
    assert_int_equal(rig_read(server, &read), ERR_OK);
    rig_run_ms(&rig, 60);
    assert_int_equal(read.answers, 0);
    assert_int_equal(puppet_count(&rig.servers[1], FRAME_CONFIRM), 0);
}

static void reads_share_one_confirmation(void **cmocka_state)
{
    enum { MANY = 500 };
    struct rig_server *server = &rig.servers[0];
    struct rig_read *reads = calloc(MANY, sizeof *reads);
    struct message_confirm confirm;
    struct frame frame;
    uint8_t head[MESSAGE_HEAD_MAX];

    (void)cmocka_state;
    assert_non_null(reads);
    rig_wait_leading(server);
    rig_run_ms(&rig, 50);
    puppet_clear(&rig.servers[1]);
    for (int i = 0; i < MANY; i++) {
        assert_int_equal(rig_read(server, &reads[i]), ERR_OK);
    }
    frame = puppet_take(&rig.servers[1], FRAME_CONFIRM);
    assert_int_equal(message_confirm_get(frame_payload(&frame), &confirm), ERR_OK);
    frame_deinit(&frame);
    assert_int_equal(puppet_count(&rig.servers[1], FRAME_CONFIRM), 0);
    /* Answers of another round or term count for nothing. */
    confirm.is_ok = true;
    confirm.round++;
    puppet_send(&rig.servers[1], 1, FRAME_CONFIRM_RESULT,
        bytes_of(head, message_confirm_put(head, &confirm)), bytes_of(NULL, 0));
    confirm.round--;
    confirm.term--;
    puppet_send(&rig.servers[1], 1, FRAME_CONFIRM_RESULT,
        bytes_of(head, message_confirm_put(head, &confirm)), bytes_of(NULL, 0));
    confirm.term++;
    confirm.is_ok = false;
    puppet_send(&rig.servers[1], 1, FRAME_CONFIRM_RESULT,
        bytes_of(head, message_confirm_put(head, &confirm)), bytes_of(NULL, 0));
    rig_run_ms(&rig, 10);
    assert_int_equal(reads[0].answers, 0);
    confirm.is_ok = true;
    puppet_send(&rig.servers[1], 1, FRAME_CONFIRM_RESULT,
        bytes_of(head, message_confirm_put(head, &confirm)), bytes_of(NULL, 0));
    rig_wait_read(&rig, &reads[MANY - 1]);
    for (int i = 0; i < MANY; i++) {
        assert_int_equal(reads[i].answers, 1);
        assert_int_equal(reads[i].result, ERR_OK);
    }
    free(reads);
}

static void a_server_of_a_later_term_confirms_nothing(void **cmocka_state)
{
    struct rig_server *server = &rig.servers[0];
    struct rig_server *puppet = &rig.servers[1];
    struct message_confirm confirm = {.term = 8, .round = 3};
    uint8_t head[MESSAGE_HEAD_MAX];
    struct frame frame;

    (void)cmocka_state;
    puppet->is_voting = false;
    rig.servers[2].is_voting = false;
    rig_run_ms(&rig, 50);
    assert_true(puppet_ask_vote(puppet, 1, 9, 9, 8, false, true, NULL));
    assert_int_equal(rig_status(server).term, 9);
    for (confirm.term = 8; confirm.term <= 9; confirm.term++) {
        struct message_confirm answer;
        puppet_send(puppet, 1, FRAME_CONFIRM, bytes_of(head, message_confirm_put(head, &confirm)),
            bytes_of(NULL, 0));
        frame = puppet_take(puppet, FRAME_CONFIRM_RESULT);
        assert_int_equal(message_confirm_get(frame_payload(&frame), &answer), ERR_OK);
        frame_deinit(&frame);
        assert_int_equal(answer.round, 3);
        assert_int_equal(answer.is_ok, confirm.term == 9);
    }
}

static void reads_without_a_leader_time_out(void **cmocka_state)
{
    struct rig_server *leader = rig_leader(&rig);
    struct rig_read reads[2];

    (void)cmocka_state;
    rig_run_ms(&rig, 200);
    for (size_t i = 0; i < 3; i++) {
        rig_isolate(&rig.servers[i], true);
    }
    assert_int_equal(rig_read(leader, &reads[0]), ERR_OK);
    assert_int_equal(
        rig_read(leader == &rig.servers[0] ? &rig.servers[1] : &rig.servers[0], &reads[1]), ERR_OK);
    rig_run_ms(&rig, 11000);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(reads[i].answers, 1);
        assert_int_equal(reads[i].result, ERR_TIMEOUT);
    }
}

/* The follower's next question to the puppet that leads. */
static uint64_t take_question(struct rig_server *puppet)
{
    struct frame frame = puppet_take(puppet, FRAME_READ_INDEX);
    struct message_read_index message;

    assert_int_equal(message_read_index_get(frame_payload(&frame), &message), ERR_OK);
    frame_deinit(&frame);
    return message.request;
}

static void answer_question(struct rig_server *puppet, uint64_t request, uint64_t index)
{
    struct message_read_index message = {.request = request, .index = index, .result = ERR_OK};
    uint8_t head[MESSAGE_HEAD_MAX];

    puppet_send(puppet, 1, FRAME_READ_INDEX_RESULT,
        bytes_of(head, message_read_index_put(head, &message)), bytes_of(NULL, 0));
}

/* Found by sim_run, 5 servers, seed 23: the late answer served a read that was asked after it. */
static void an_answer_to_reads_that_gave_up_serves_no_later_ones(void **cmocka_state)
{
    struct rig_server *server = &rig.servers[0];
    struct rig_server *puppet = &rig.servers[1];
    struct rig_read first, second = {.answers = 0};
    uint64_t early, later;

    (void)cmocka_state;
    puppet->is_voting = false;
    rig.servers[2].is_voting = false;
    rig_run_ms(&rig, 50);
    puppet_append(puppet, 1, 3, 1, 1, 1, 1, 3, 100);
    puppet_append(puppet, 1, 3, 2, 3, 2, 0, 3, 0);
    rig_wait_applied(server, 2);
    assert_int_equal(rig_read(server, &first), ERR_OK);
    early = take_question(puppet);
    /* The leader keeps its follower, and says nothing about the read. */
    while (first.answers == 0) {
        puppet_append(puppet, 1, 3, 2, 3, 2, 0, 3, 0);
        rig_run_ms(&rig, 30);
        puppet_clear(puppet);
    }
    assert_int_equal(first.result, ERR_TIMEOUT);
    assert_int_equal(rig_read(server, &second), ERR_OK);
    later = take_question(puppet);
    answer_question(puppet, early, 2);
    rig_run_ms(&rig, 20);
    assert_int_equal(second.answers, 0); /* I-12 */
    answer_question(puppet, later, 2);
    rig_wait_read(&rig, &second);
    assert_int_equal(second.result, ERR_OK);
}

static int setup_pair(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_init(&rig, 1, 1);
    rig_start_all(&rig, 2);
    return 0;
}

/* A puppet confirms no read. */
static void a_read_does_not_wait_for_a_voter_that_is_removed(void **cmocka_state)
{
    struct rig_server *server = &rig.servers[0];
    struct rig_change removal;
    struct rig_read read;

    (void)cmocka_state;
    rig.servers[1].is_voting = rig.servers[1].is_acking = true;
    rig_commit(rig_leader(&rig), 1);
    assert_int_equal(rig_read(server, &read), ERR_OK);
    rig_run_ms(&rig, 10);
    assert_int_equal(read.answers, 0);
    assert_int_equal(rig_change(server, &removal, REPLICA_REMOVE, 2, ""), ERR_OK);
    rig_wait_change(&rig, &removal);
    rig_wait_read(&rig, &read);
    assert_int_equal(read.result, ERR_OK);
}

#define THREE(test) cmocka_unit_test_setup_teardown(test, setup_three, teardown)
#define ONE(test) cmocka_unit_test_setup_teardown(test, setup_one, teardown)
#define PUPPETS(test) cmocka_unit_test_setup_teardown(test, setup_puppets, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        THREE(every_server_reads_what_was_acknowledged),
        ONE(who_votes_alone_need_not_ask),
        THREE(who_leads_others_must_ask),
        THREE(a_deposed_leader_never_answers_from_the_past),
        THREE(reads_without_a_leader_time_out),
        PUPPETS(a_new_leader_reads_nothing_before_its_first_commit),
        PUPPETS(reads_share_one_confirmation),
        PUPPETS(a_server_of_a_later_term_confirms_nothing),
        PUPPETS(an_answer_to_reads_that_gave_up_serves_no_later_ones),
        cmocka_unit_test_setup_teardown(
            a_read_does_not_wait_for_a_voter_that_is_removed, setup_pair, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
