/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/autoscaler/autoscaler_rule.h"

#include "base/auto.h"
#include "base/text.h"
#include "unit/unit.h"

enum { TENTH = AUTOSCALER_NANOS / 10 };

static const struct autoscaler_target half = {
    .is_percent = true, .value = 50, .more = TENTH, .less = TENTH};

static enum autoscaler_part part_at(unsigned i, unsigned ready, unsigned unready)
{
    if (i < ready) {
        return AUTOSCALER_COUNTS;
    }
    return i < ready + unready ? AUTOSCALER_UNREADY : AUTOSCALER_MISSING;
}

/* Return the desired replicas if each ready pod uses `used` of its request of 1000. */
static int64_t count(unsigned ready, unsigned unready, unsigned missing, int64_t used)
{
    struct autoscaler_pod pods[64] = {0};
    struct autoscaler_outcome outcome;
    unsigned all = ready + unready + missing;

    for (unsigned i = 0; i < all; i++) {
        pods[i] = (struct autoscaler_pod){
            .part = part_at(i, ready, unready), .used = used, .requested = 1000};
    }
    assert_int_equal(autoscaler_rule_count(pods, all, &half, all, &outcome), ERR_OK);
    return outcome.replicas;
}

TEST(replicas_follow_usage)
{
    assert_int_equal(count(2, 0, 0, 500), 2);
    assert_int_equal(count(2, 0, 0, 550), 2); /* Within the 10% tolerance. */
    assert_int_equal(count(2, 0, 0, 560), 3);
    assert_int_equal(count(2, 0, 0, 1000), 4);
    assert_int_equal(count(4, 0, 0, 100), 1);
    assert_int_equal(count(4, 0, 0, 0), 0); /* minReplicas is applied later. */
}

TEST(missing_metrics_dampen_scaling)
{
    assert_int_equal(count(2, 2, 0, 1000), 4); /* As if the others used nothing. */
    assert_int_equal(count(2, 1, 0, 1000), 4);
    assert_int_equal(count(2, 0, 1, 1000), 4);
    assert_int_equal(count(2, 0, 2, 100), 4); /* As if the others used all that they request. */
    assert_int_equal(count(9, 0, 1, 100), 4);
    assert_int_equal(count(4, 2, 0, 100), 1); /* Unready pods do not delay scaling down. */
}

TEST(without_metrics_there_is_no_recommendation)
{
    struct autoscaler_pod pods[] = {{.part = AUTOSCALER_MISSING, .requested = 1}};
    struct autoscaler_outcome outcome;

    assert_int_equal(autoscaler_rule_count(pods, 1, &half, 1, &outcome), ERR_NOT_FOUND);
    pods[0] = (struct autoscaler_pod){.part = AUTOSCALER_COUNTS, .used = 1};
    assert_int_equal(autoscaler_rule_count(pods, 1, &half, 1, &outcome), ERR_INVALID);
}

static struct autoscaler_limits limits = {.least = 1, .most = 100, .now_s = 10000};

TEST(the_default_behavior_doubles_and_scales_down_after_five_minutes)
{
    struct autoscaler_memory memory;

    autoscaler_memory_read(bytes_of(NULL, 0), &memory);
    limits.behavior = NULL;
    limits.now_s = 10000;
    assert_int_equal(autoscaler_rule_decide(&memory, &limits, 1, 50).replicas, 4);
    autoscaler_memory_record(&memory, 3, limits.now_s);
    assert_int_equal(autoscaler_rule_decide(&memory, &limits, 4, 50).replicas, 4);
    limits.now_s += 15;
    assert_int_equal(autoscaler_rule_decide(&memory, &limits, 4, 50).replicas, 8);
    limits.now_s += 10;
    assert_string_equal(
        autoscaler_rule_decide(&memory, &limits, 8, 2).stabilized, "ScaleDownStabilized");
    limits.now_s += 299;
    assert_int_equal(autoscaler_rule_decide(&memory, &limits, 8, 2).replicas, 8);
    limits.now_s += 1;
    assert_int_equal(autoscaler_rule_decide(&memory, &limits, 8, 2).replicas, 2);
}

/* A behavior of one policy in both directions. */
static struct doc behavior_of(
    struct tree *tree, const char *type, int64_t value, const char *selection)
{
    struct doc policy = doc_object(), policies = doc_array();
    struct doc rules = doc_object(), behavior = doc_object();

    tree_set(tree, &policy, "type", doc_text(type));
    tree_set(tree, &policy, "value", doc_int(value));
    tree_set(tree, &policy, "periodSeconds", doc_int(60));
    tree_append(tree, &policies, policy);
    tree_set(tree, &rules, "policies", policies);
    tree_set(tree, &rules, "selectPolicy", doc_text(selection));
    tree_set(tree, &rules, "stabilizationWindowSeconds", doc_int(0));
    tree_set(tree, &behavior, "scaleUp", rules);
    tree_set(tree, &behavior, "scaleDown", rules);
    return behavior;
}

TEST(policies_bound_the_change_of_a_period)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct autoscaler_decision decision;
    struct autoscaler_memory memory;
    struct doc behavior;
    struct tree tree;

    arena_init(&arena, 1 << 16);
    tree_init(&tree, &arena);
    autoscaler_memory_read(bytes_of(NULL, 0), &memory);
    behavior = behavior_of(&tree, "Pods", 2, "Max");
    limits.behavior = &behavior;
    decision = autoscaler_rule_decide(&memory, &limits, 3, 50);
    assert_int_equal(decision.replicas, 5);
    assert_string_equal(decision.limited, "ScaleUpLimit");
    autoscaler_memory_record(&memory, 2, limits.now_s);
    limits.now_s += 59;
    assert_int_equal(autoscaler_rule_decide(&memory, &limits, 5, 50).replicas, 5);
    limits.now_s += 1;
    assert_int_equal(autoscaler_rule_decide(&memory, &limits, 5, 50).replicas, 7);
    behavior = behavior_of(&tree, "Percent", 10, "Max");
    assert_int_equal(autoscaler_rule_decide(&memory, &limits, 15, 1).replicas, 13);
    behavior = behavior_of(&tree, "Percent", 10, "Disabled");
    assert_int_equal(autoscaler_rule_decide(&memory, &limits, 15, 1).replicas, 15);
}

TEST(the_scaling_history_is_stored_as_short_text)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct autoscaler_memory memory;
    struct tree tree;
    struct doc text;

    arena_init(&arena, 1 << 16);
    tree_init(&tree, &arena);
    autoscaler_memory_read(
        bytes_of_string("=3 5<1797819300 x 9 +2@1797819310 -1@1797819320"), &memory);
    assert_int_equal(memory.recommended, 3);
    assert_int_equal(memory.past_count, 3);
    assert_int_equal(memory.past[2].replicas, -1);
    text = autoscaler_memory_write(&tree, &memory);
    assert_true(text_is(doc_bytes(&text), "=3 5<1797819300 +2@1797819310 -1@1797819320"));
}

enum { STEP_S = 5, STEPS = 1000 };

static int64_t highest_of_last(const int64_t *wanted, int last, int seconds)
{
    int64_t highest = 0;

    for (int i = last; i >= 0 && (last - i) * STEP_S <= seconds; i--) {
        highest = wanted[i] > highest ? wanted[i] : highest;
    }
    return highest;
}

/* The load falls steadily, fluctuates between rare peaks, or does both. */
TEST(a_full_history_does_not_shorten_the_stabilization_window)
{
    for (int shape = 1; shape <= 3; shape++) {
        struct autoscaler_limits bounds = {.least = 1, .most = 100000, .now_s = 10000};
        struct autoscaler_memory memory = {.recommended = -1};
        int64_t wanted[STEPS], current = 0;

        for (int i = 0; i < STEPS; i++, bounds.now_s += STEP_S) {
            const int noise = i % 200 == 0 ? 100 : i * 7 % 11;
            int64_t replicas;

            wanted[i] = 5000 - (shape != 2 ? i : 0) + (shape == 1 ? 0 : noise);
            current = i == 0 ? wanted[0] : current;
            replicas = autoscaler_rule_decide(&memory, &bounds, current, wanted[i]).replicas;
            assert_in_range(
                replicas, highest_of_last(wanted, i, 300), highest_of_last(wanted, i, 345));
            if (replicas != current) {
                autoscaler_memory_record(&memory, replicas - current, bounds.now_s);
            }
            current = replicas;
        }
    }
}

TEST(a_full_history_does_not_shorten_the_period_of_a_policy)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 16};
    struct tree tree = {.arena = &arena};
    struct doc behavior = behavior_of(&tree, "Pods", 2, "Max");
    struct autoscaler_limits bounds = {.least = 1, .most = 1000, .behavior = &behavior};
    struct autoscaler_memory memory = {.recommended = -1};

    autoscaler_memory_record(&memory, 2, 0);
    for (; bounds.now_s <= 60; bounds.now_s++) {
        assert_int_equal(autoscaler_rule_decide(&memory, &bounds, 5, 50 + bounds.now_s).replicas,
            bounds.now_s < 60 ? 5 : 7);
    }
}
