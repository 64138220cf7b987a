/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The linked libraft by itself: the faults of older versions are gone, and those of this one that
 * the replica guards against are still what the guards expect (docs/internals/decisions/0005).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <raft.h>

struct node {
    struct raft raft;
    struct raft_update update;
    raft_time now;
};

static void ignore(struct raft_tracer *tracer, int type, const void *info)
{
    (void)tracer;
    (void)type;
    (void)info;
}

static struct raft_tracer silent = {.version = 2, .emit = ignore};

static int step(struct node *node, struct raft_event *event)
{
    event->time = node->now;
    node->update = (struct raft_update){0};
    return raft_step(&node->raft, event, &node->update);
}

static struct raft_entry members(raft_term term, unsigned voters)
{
    struct raft_configuration configuration;
    struct raft_entry entry = {.term = term, .type = RAFT_CHANGE};
    static const char *const addresses[] = {"1", "2", "3"};

    raft_configuration_init(&configuration);
    for (unsigned i = 0; i < voters; i++) {
        assert_int_equal(
            raft_configuration_add(&configuration, i + 1, addresses[i], RAFT_VOTER), 0);
    }
    assert_int_equal(raft_configuration_encode(&configuration, &entry.buf), 0);
    entry.batch = entry.buf.base;
    raft_configuration_close(&configuration);
    return entry;
}

/* Server 1 of `voters` with the members at index 1 and further entries of the terms given. */
static void start(
    struct node *node, unsigned voters, raft_term term, const raft_term *terms, unsigned count)
{
    struct raft_entry entries[8];
    struct raft_event event = {.type = RAFT_START,
        .start = {.term = term, .start_index = 1, .entries = entries, .n_entries = count + 1}};

    memset(node, 0, sizeof *node);
    node->now = 1000;
    assert_int_equal(raft_init(&node->raft, NULL, NULL, 1, "1"), 0);
    node->raft.tracer = &silent;
    raft_seed(&node->raft, 1);
    raft_set_pre_vote(&node->raft, true);
    entries[0] = members(1, voters);
    for (unsigned i = 0; i < count; i++) {
        entries[i + 1] =
            (struct raft_entry){.term = terms[i], .type = RAFT_COMMAND, .batch = entries[0].batch};
    }
    assert_int_equal(step(node, &event), 0);
    raft_free(entries[0].buf.base);
}

static void stop(struct node *node)
{
    raft_close(&node->raft, NULL);
}

static void receive(struct node *node, raft_id from, struct raft_message *message)
{
    struct raft_event event = {.type = RAFT_RECEIVE, .receive = {.message = message}};

    message->server_id = from;
    message->server_address = from == 2 ? "2" : "3";
    assert_int_equal(step(node, &event), 0);
}

static void vote_result(struct node *node, raft_id from, raft_term term, bool is_pre_vote)
{
    struct raft_message message = {.type = RAFT_REQUEST_VOTE_RESULT,
        .request_vote_result = {
            .version = 3, .term = term, .vote_granted = true, .pre_vote = is_pre_vote}};

    receive(node, from, &message);
}

/* Stand for election and win with the vote of server 2. */
static void lead(struct node *node)
{
    struct raft_event event = {.type = RAFT_TIMEOUT};
    raft_term term = raft_current_term(&node->raft) + 1;

    node->now += 10000;
    assert_int_equal(step(node, &event), 0);
    vote_result(node, 2, term, true);
    vote_result(node, 2, term, false);
    assert_int_equal(node->raft.state, RAFT_LEADER);
    if (node->update.flags & RAFT_UPDATE_ENTRIES) {
        raft_free(node->update.entries.batch[0].batch); /* The barrier. */
    }
}

static void persisted(struct node *node, raft_index index)
{
    struct raft_event event = {
        .type = RAFT_PERSISTED_ENTRIES, .persisted_entries = {.index = index}};

    assert_int_equal(step(node, &event), 0);
}

static void acknowledge(struct node *node, raft_id from, raft_index index)
{
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES_RESULT,
        .append_entries_result = {
            .version = 1, .term = raft_current_term(&node->raft), .last_log_index = index}};

    receive(node, from, &message);
}

static void submit(struct node *node, unsigned count)
{
    static char token;
    struct raft_entry entries[8];
    struct raft_event event = {.type = RAFT_SUBMIT, .submit = {.entries = entries, .n = count}};

    for (unsigned i = 0; i < count; i++) {
        entries[i] = (struct raft_entry){
            .term = raft_current_term(&node->raft), .type = RAFT_COMMAND, .batch = &token};
    }
    assert_int_equal(step(node, &event), 0);
}

/* -- Faults of older versions ------------------------------------------------------------------ */

static void what_only_the_leader_holds_is_not_committed(void **cmocka_state)
{
    struct node node;

    (void)cmocka_state;
    start(&node, 3, 1, NULL, 0);
    lead(&node);
    submit(&node, 2);
    persisted(&node, 3);
    assert_int_equal(raft_commit_index(&node.raft), 1);
    acknowledge(&node, 2, 2);
    assert_int_equal(raft_commit_index(&node.raft), 2);
    stop(&node);
}

/* Thesis, figure 3.7. */
static void entries_of_earlier_terms_are_not_committed_by_counting(void **cmocka_state)
{
    const raft_term terms[] = {2};
    struct node node;

    (void)cmocka_state;
    start(&node, 3, 3, terms, 1);
    lead(&node); /* Term 4; its barrier is entry 3. */
    acknowledge(&node, 2, 2);
    acknowledge(&node, 3, 2);
    assert_int_equal(raft_commit_index(&node.raft), 1);
    persisted(&node, 3);
    assert_int_equal(raft_commit_index(&node.raft), 1);
    acknowledge(&node, 2, 3);
    assert_int_equal(raft_commit_index(&node.raft), 3);
    stop(&node);
}

static bool ask_vote(struct node *node, raft_id from, raft_term term, bool is_disrupting)
{
    struct raft_message message = {.type = RAFT_REQUEST_VOTE,
        .request_vote = {.version = 2,
            .term = term,
            .candidate_id = from,
            .last_log_index = 9,
            .last_log_term = term - 1,
            .disrupt_leader = is_disrupting}};

    receive(node, from, &message);
    assert_int_equal(node->update.messages.n, 1);
    return node->update.messages.batch[0].request_vote_result.vote_granted;
}

static void nobody_votes_twice_during_a_transfer(void **cmocka_state)
{
    struct node node;

    (void)cmocka_state;
    start(&node, 3, 1, NULL, 0);
    assert_true(ask_vote(&node, 2, 5, true));
    assert_false(ask_vote(&node, 3, 5, true));
    assert_int_equal(raft_voted_for(&node.raft), 2);
    stop(&node);
}

static void commits_go_on_while_the_leaders_disk_is_ahead(void **cmocka_state)
{
    struct node node;

    (void)cmocka_state;
    start(&node, 3, 1, NULL, 0);
    lead(&node);
    submit(&node, 5);
    persisted(&node, 6);
    for (raft_index index = 2; index <= 6; index++) {
        acknowledge(&node, 2, index);
        assert_int_equal(raft_commit_index(&node.raft), index);
    }
    stop(&node);
}

/* Entries that are rejected are freed once, by the library; those it takes stay the caller's. Under
 * AddressSanitizer a second release or a leak ends the test. */
static void received_entries_are_freed_once(void **cmocka_state)
{
    struct node node;

    (void)cmocka_state;
    start(&node, 3, 2, NULL, 0);
    for (int round = 0; round < 4; round++) {
        /* 0: taken. 1: known already. 2: no such previous entry. 3: an old term. */
        struct raft_entry entry = {.term = 2, .type = RAFT_COMMAND, .batch = raft_malloc(8)};
        struct raft_message message = {.type = RAFT_APPEND_ENTRIES,
            .append_entries = {.term = round == 3 ? 1 : 2,
                .prev_log_index = round == 2 ? 7 : 1,
                .prev_log_term = round == 2 ? 2 : 1,
                .entries = &entry,
                .n_entries = 1}};
        receive(&node, 2, &message);
        if (node.update.flags & RAFT_UPDATE_ENTRIES) {
            assert_int_equal(round, 0);
            raft_free(entry.batch);
            persisted(&node, 2);
        } else {
            assert_int_not_equal(round, 0);
        }
    }
    stop(&node);
}

/* -- What the replica guards against ----------------------------------------------------------- */

static void members_within_a_batch_get_the_index_of_its_first_entry(void **cmocka_state)
{
    struct node node;
    struct raft_entry entries[2];
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES,
        .append_entries = {.term = 2,
            .prev_log_index = 1,
            .prev_log_term = 1,
            .entries = entries,
            .n_entries = 2}};

    (void)cmocka_state;
    start(&node, 3, 1, NULL, 0);
    entries[1] = members(2, 2);
    entries[0] = (struct raft_entry){.term = 2, .type = RAFT_COMMAND, .batch = entries[1].buf.base};
    receive(&node, 2, &message);
    assert_int_equal(node.raft.configuration_uncommitted_index, 2); /* Right would be 3. */
    raft_free(entries[1].buf.base);
    stop(&node);
}

static void a_sole_voter_leads_without_a_new_term(void **cmocka_state)
{
    struct node node;

    (void)cmocka_state;
    start(&node, 1, 5, NULL, 0);
    assert_int_equal(node.raft.state, RAFT_LEADER);
    assert_int_equal(raft_current_term(&node.raft), 5); /* Right would be 6. */
    stop(&node);
}

static void a_refused_pre_vote_repeats_the_term_that_was_asked(void **cmocka_state)
{
    struct node node;
    struct raft_message message = {.type = RAFT_REQUEST_VOTE,
        .request_vote = {.version = 2,
            .term = 4,
            .candidate_id = 2,
            .last_log_index = 9,
            .last_log_term = 3,
            .pre_vote = true}};

    (void)cmocka_state;
    start(&node, 3, 9, NULL, 0);
    receive(&node, 2, &message);
    assert_false(node.update.messages.batch[0].request_vote_result.vote_granted);
    assert_int_equal(node.update.messages.batch[0].request_vote_result.term, 4);
    stop(&node);
}

/* src/log/members.c writes and checks this form, as the library's own decoder checks nothing. */
static void members_have_the_form_that_is_written_without_it(void **cmocka_state)
{
    static const uint8_t packed[] = {1, 2, 0, 0, 0, 0, 0, 0, 0, /* format, count */
        1, 0, 0, 0, 0, 0, 0, 0, 'a', ':', '1', 0, 1,            /* a voter */
        2, 1, 0, 0, 0, 0, 0, 0, 'b', 'b', ':', '2', 0, 0,       /* a learner */
        0, 0, 0, 0};
    struct raft_configuration configuration;
    struct raft_buffer encoded;

    (void)cmocka_state;
    raft_configuration_init(&configuration);
    assert_int_equal(raft_configuration_add(&configuration, 1, "a:1", RAFT_VOTER), 0);
    assert_int_equal(raft_configuration_add(&configuration, 258, "bb:2", RAFT_STANDBY), 0);
    assert_int_equal(raft_configuration_encode(&configuration, &encoded), 0);
    assert_int_equal(encoded.len, sizeof packed);
    assert_memory_equal(encoded.base, packed, sizeof packed);
    raft_free(encoded.base);
    raft_configuration_close(&configuration);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_have_the_form_that_is_written_without_it),
        cmocka_unit_test(what_only_the_leader_holds_is_not_committed),
        cmocka_unit_test(entries_of_earlier_terms_are_not_committed_by_counting),
        cmocka_unit_test(nobody_votes_twice_during_a_transfer),
        cmocka_unit_test(commits_go_on_while_the_leaders_disk_is_ahead),
        cmocka_unit_test(received_entries_are_freed_once),
        cmocka_unit_test(members_within_a_batch_get_the_index_of_its_first_entry),
        cmocka_unit_test(a_sole_voter_leads_without_a_new_term),
        cmocka_unit_test(a_refused_pre_vote_repeats_the_term_that_was_asked),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
