/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "base/text.h"
#include "history/coverage/coverage.h"
#include "history/query/query_why.h"
#include "state/mirror.h"
#include "support/dice.h"
#include "support/history_rig.h"
#include "support/packed.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct history_rig past;

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    history_rig_init(&past);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    history_rig_deinit(&past);
    return 0;
}

/* Make the next entry a controller's decision with the 0-terminated list of `causes`. */
static void decide(struct origin *origin, uint32_t trigger, const uint64_t *causes)
{
    static struct object_key_bytes about;
    const struct object_key key = object_key_of("", "configmaps", "default", "owner");

    assert_int_equal(object_key_encode(&key, &about), ERR_OK);
    past.causes = (struct causes){.reactor = bytes_of_string("deployment-controller")};
    while (causes != NULL && causes[past.causes.count] != 0) {
        past.causes.indices[past.causes.count] = causes[past.causes.count];
        past.causes.count++;
    }
    *origin = (struct origin){
        .has_look = true, .look = {.about = object_key_bytes_of(&about), .trigger = trigger}};
    past.origin = origin;
    past.user = "system:serviceaccount:kube-system:deployment-controller";
}

static void ask(const char *user)
{
    past.causes = (struct causes){0};
    past.origin = NULL;
    past.user = user;
}

static void report(void)
{
    ask("system:node:node1");
}

/* Entries of the steps and how the last one ends: "4 2 1 request". */
static void assert_chain_of(
    const struct history_query *asked, const char *name, unsigned flags, const char *expected)
{
    struct arena arena = {.size_max = 16 << 20};
    const struct history_query history_query = {.log = &past.log,
        .flags = flags,
        .is_allowed = asked->is_allowed,
        .coverage = asked->coverage};
    const struct object_key key = object_key_of("", "configmaps", "default", name);
    struct object_key_bytes encoded;
    struct doc answer;
    const struct doc *steps;
    char text[512] = "";

    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    assert_int_equal(
        query_why_run(&history_query, object_key_bytes_of(&encoded), 0, &arena, &answer), ERR_OK);
    steps = doc_get(&answer, bytes_of_string("steps"));
    for (uint32_t i = 0; i < tree_count(steps); i++) {
        const struct doc *who = doc_get(&steps->elements[i], bytes_of_string("who"));
        struct bytes end = tree_text(&steps->elements[i], "end");
        size_t size = strlen(text);
        snprintf(text + size, sizeof text - size, "%s%lld%s%.*s", i > 0 ? " " : "",
            (long long)tree_int(who, "entry"), end.size > 0 ? " " : "", TEXT_OF(end));
    }
    assert_string_equal(text, expected);
    arena_deinit(&arena);
}

static void assert_chain(const char *name, unsigned flags, const char *expected)
{
    assert_chain_of(&(struct history_query){0}, name, flags, expected);
}

static bool is_first_hidden(void *data, const struct past_change *change)
{
    (void)data;
    return change->index > 1;
}

TEST_WITH(a_chain_ends_at_an_object_that_the_user_may_not_see, set_up, tear_down)
{
    struct origin origin;

    ask("ann");
    (void)history_rig_put(&past, "owner", "{'data': {'a': '1'}}");
    decide(&origin, ORIGIN_CHANGE, (const uint64_t[]){1, 0});
    (void)history_rig_put(&past, "made", "{'data': {'a': '1'}}");
    assert_chain_of(&(struct history_query){.is_allowed = is_first_hidden}, "made", 0, "2 hidden");
}

TEST_WITH(a_decision_leads_to_the_request_behind_it, set_up, tear_down)
{
    struct origin origin;

    ask("ann");
    (void)history_rig_put(&past, "owner", "{'data': {'a': '1'}}");
    (void)history_rig_put(&past, "stranger", "{'data': {'a': '1'}}");
    decide(&origin, ORIGIN_CHANGE, (const uint64_t[]){1, 0});
    (void)history_rig_put(&past, "made", "{'data': {'a': '1'}}");
    decide(&origin, ORIGIN_CHANGE, (const uint64_t[]){2, 3, 0});
    past.is_packed = true; /* Rollback entries may be compressed. */
    (void)history_rig_put(&past, "made", "{'data': {'a': '2'}}");
    past.is_packed = false;
    assert_chain("made", 0, "4 3 1 request");
    assert_chain("made", QUERY_ALL, "4 3 2 request 1 request");
}

/* Internal objects are not steps. A new cluster's first entry begins with one. */
TEST_WITH(an_entry_is_represented_by_its_api_object, set_up, tear_down)
{
    AUTO(buffer_deinit) struct buffer payload = {.size_max = 1024};
    struct operation both[] = {operation_put("a", 0, packed(&payload, "{'data': {'a': '1'}}")),
        operation_put("other", 0, buffer_bytes(&payload))};
    struct origin origin;

    both[0].key = object_key_of("reckon.dev", "sealkeys", "", "a");
    ask("ann");
    assert_int_equal(history_rig_write(&past, both, 2), ERR_OK);
    decide(&origin, ORIGIN_CHANGE, (const uint64_t[]){1, 0});
    (void)history_rig_put(&past, "made", "{'data': {'a': '1'}}");
    assert_chain("made", 0, "2 1 request");
}

TEST_WITH(a_status_report_leads_to_the_previous_change, set_up, tear_down)
{
    ask("ann");
    (void)history_rig_put(&past, "owner", "{'data': {'a': '1'}}");
    report();
    (void)history_rig_put(&past, "owner", "{'data': {'a': '2'}}");
    (void)history_rig_put(&past, "own", "{'data': {'a': '2'}}");
    assert_chain("owner", 0, "2 1 request");
    assert_chain("own", 0, "3 report");
}

TEST_WITH(status_reports_are_skipped, set_up, tear_down)
{
    ask("ann");
    (void)history_rig_put(&past, "owner", "{'data': {'a': '1'}}");
    report();
    (void)history_rig_put(&past, "owner", "{'data': {'a': '1'}, 'status': {'b': 1}}");
    assert_chain("owner", 0, "1 request");
    assert_chain("owner", QUERY_ALL, "2 1 request");
}

TEST_WITH(a_timer_ends_a_chain_and_a_leader_change_does_not, set_up, tear_down)
{
    struct origin origin;

    ask("ann");
    (void)history_rig_put(&past, "owner", "{'data': {'a': '1'}}");
    decide(&origin, ORIGIN_TIME, NULL);
    (void)history_rig_put(&past, "timed", "{'data': {'a': '1'}}");
    decide(&origin, ORIGIN_LEADER, NULL);
    (void)history_rig_put(&past, "led", "{'data': {'a': '1'}}");
    assert_chain("timed", 0, "2 time");
    assert_chain("led", 0, "3 1 request");
}

TEST_WITH(a_chain_ends_where_nothing_older_is_kept, set_up, tear_down)
{
    struct origin origin;

    ask("ann");
    (void)history_rig_put(&past, "owner", "{'data': {'a': '1'}}");
    history_rig_image(&past);
    decide(&origin, ORIGIN_CHANGE, (const uint64_t[]){1, 0});
    (void)history_rig_put(&past, "made", "{'data': {'a': '1'}}");
    history_rig_trim(&past, 2);
    assert_chain("made", 0, "2 kept");
}

/* Two steps of "after" have the cause 1, which is visited after both. For "between", it is visited
 * before the second. */
static void write_steps_with_a_shared_cause(void)
{
    struct origin origin;

    ask("ann");
    (void)history_rig_put(&past, "owner", "{'data': {'a': '1'}}");
    history_rig_image(&past);
    decide(&origin, ORIGIN_CHANGE, (const uint64_t[]){1, 0});
    (void)history_rig_put(&past, "second", "{'data': {'a': '1'}}");
    (void)history_rig_put(&past, "third", "{'data': {'a': '1'}}");
    decide(&origin, ORIGIN_CHANGE, (const uint64_t[]){2, 3, 0});
    (void)history_rig_put(&past, "after", "{'data': {'a': '1'}}");
    decide(&origin, ORIGIN_CHANGE, (const uint64_t[]){2, 0});
    (void)history_rig_put(&past, "fifth", "{'data': {'a': '1'}}");
    decide(&origin, ORIGIN_CHANGE, (const uint64_t[]){1, 5, 0});
    (void)history_rig_put(&past, "between", "{'data': {'a': '1'}}");
}

TEST_WITH(each_step_says_that_a_shared_cause_has_expired, set_up, tear_down)
{
    write_steps_with_a_shared_cause();
    assert_chain("after", QUERY_ALL, "4 3 2 1 request");
    history_rig_trim(&past, 2);
    assert_chain("after", QUERY_ALL, "4 3 kept 2 kept");
    assert_chain("between", QUERY_ALL, "6 kept 5 2 kept");
}

TEST_WITH(each_step_says_that_a_shared_cause_is_hidden, set_up, tear_down)
{
    write_steps_with_a_shared_cause();
    assert_chain_of(&(struct history_query){.is_allowed = is_first_hidden}, "after", QUERY_ALL,
        "4 3 hidden 2 hidden");
}

static bool is_second_hidden(void *data, const struct past_change *change)
{
    (void)data;
    return change->index != 2;
}

/* A step has room for only one reason. */
TEST_WITH(the_coverage_names_every_kind_of_missing_cause, set_up, tear_down)
{
    const struct coverage_question question = {.log = &past.log};
    struct doc answer = doc_object();
    struct coverage coverage;
    struct origin origin;

    write_steps_with_a_shared_cause();
    decide(&origin, ORIGIN_CHANGE, (const uint64_t[]){1, 2, 0});
    (void)history_rig_put(&past, "both", "{'data': {'a': '1'}}");
    history_rig_trim(&past, 2);
    assert_int_equal(coverage_init(&coverage, &question, yaml_doc_arena()), ERR_OK);
    assert_chain_of(&(struct history_query){.is_allowed = is_second_hidden, .coverage = &coverage},
        "both", QUERY_ALL, "7 kept");
    assert_int_equal(coverage_write(&coverage, &answer), ERR_OK);
    assert_int_equal(tree_count(tree_at(&answer, "coverage.missing")), 2);
    assert_true(
        text_is(tree_text(tree_at(&answer, "coverage.missing.0"), "reason"), "permissions"));
    assert_true(text_is(tree_text(tree_at(&answer, "coverage.missing.1"), "reason"), "retention"));
}

/* The chain must end even if entries name nonsensical causes. */
TEST_WITH(every_chain_ends, set_up, tear_down)
{
    static const uint32_t triggers[] = {ORIGIN_CHANGE, ORIGIN_TIME, ORIGIN_LEADER, ORIGIN_HEARD, 9};
    struct dice dice = dice_start("record/lineage_why", 5);
    struct arena arena = {.size_max = 64 << 20};
    const struct history_query history_query = {.log = &past.log};

    for (unsigned i = 1; i <= 150; i++) {
        struct origin origin;
        char name[8], text[64];
        uint64_t causes[] = {1 + dice_below(&dice, i), 0};
        snprintf(name, sizeof name, "%s%u", i % 3 == 0 ? "owner" : "o", i % 7);
        snprintf(text, sizeof text, "{'data': {'a': '%u'}}", i);
        if (dice_below(&dice, 5) == 0) {
            ask(dice_below(&dice, 2) == 0 ? "ann" : "system:node:a");
        } else {
            decide(
                &origin, triggers[dice_below(&dice, 5)], dice_below(&dice, 4) > 0 ? causes : NULL);
        }
        (void)history_rig_put(&past, name, text);
    }
    for (unsigned i = 0; i < 14; i++) {
        struct object_key_bytes encoded;
        const struct doc *steps;
        struct doc answer;
        char name[8];
        struct object_key key;
        snprintf(name, sizeof name, "%s%u", i % 2 == 0 ? "owner" : "o", i / 2);
        key = object_key_of("", "configmaps", "default", name);
        assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
        assert_int_equal(
            query_why_run(&history_query, object_key_bytes_of(&encoded), 0, &arena, &answer),
            ERR_OK);
        steps = doc_get(&answer, bytes_of_string("steps"));
        for (uint32_t k = 0; k < steps->count; k++) {
            bool is_end = tree_text(&steps->elements[k], "end").size > 0;
            assert_int_equal(is_end, k + 1 == steps->count);
        }
        arena_reset(&arena);
    }
    arena_deinit(&arena);
}

TEST_WITH(a_decision_for_many_objects_leads_to_each_ones_own_cause, set_up, tear_down)
{
    struct origin origin;

    ask("ann");
    (void)history_rig_put(&past, "a", "{}");
    (void)history_rig_put(&past, "b", "{}");
    decide(&origin, ORIGIN_CHANGE, (const uint64_t[]){1, 2, 0});
    origin.look.about = bytes_of_string("queue");
    (void)history_rig_put(&past, "a", "{'data': {'a': '1'}}");
    assert_chain("a", 0, "3 1 request");
}

TEST_WITH(a_mirror_has_no_cause_for_what_a_controller_created, set_up, tear_down)
{
    (void)history_rig_put(&past, "other", "{}");
    past.method = bytes_of_string(MIRROR_BY_FIELD_MANAGER);
    past.causes.reactor = bytes_of_string("kube-controller-manager");
    (void)history_rig_put(&past, "made", "{}");
    assert_chain("made", 0, "2 unrecorded");
}
