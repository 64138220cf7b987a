/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "controllers/rolling.h"
#include "support/dice.h"

enum { SETS_MAX = 64 };

static struct rolling_amount pods(int32_t value)
{
    return (struct rolling_amount){.value = value};
}

static struct rolling_amount percent(int32_t value)
{
    return (struct rolling_amount){.value = value, .is_percent = true};
}

static void surge_is_rounded_up_and_unavailable_down(void **cmocka_state)
{
    static const struct {
        struct rolling_amount surge, unavailable;
        int32_t replicas, surge_is, unavailable_is;
    } cases[] = {
        {{25, true}, {25, true}, 10, 3, 2},
        {{25, true}, {25, true}, 3, 1, 0},
        {{25, true}, {25, true}, 1, 1, 0},
        {{25, true}, {25, true}, 4, 1, 1},
        {{0, true}, {25, true}, 3, 0, 1}, /* Both nothing: one may be missing. */
        {{0, false}, {0, false}, 5, 0, 1},
        {{0, false}, {1, true}, 5, 0, 1},
        {{2, false}, {9, false}, 4, 2, 4},
        {{100, true}, {100, true}, 7, 7, 7},
        {{25, true}, {25, true}, 0, 0, 0},
        {{1, false}, {0, false}, 0, 1, 0},
        {{100, true}, {0, true}, INT32_MAX, INT32_MAX, 0},
        {{INT32_MAX, true}, {0, true}, INT32_MAX, INT32_MAX, 0},
    };

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct rolling rolling = {0};

        rolling_resolve(&rolling, cases[i].surge, cases[i].unavailable, cases[i].replicas);
        assert_int_equal(rolling.replicas, cases[i].replicas);
        assert_int_equal(rolling.surge, cases[i].surge_is);
        assert_int_equal(rolling.unavailable, cases[i].unavailable_is);
    }
}

/* -- Known steps ------------------------------------------------------------------------------- */

/* A set that has all it was told to have. */
static struct rolling_set settled(int32_t replicas, int32_t available)
{
    return (struct rolling_set){
        .replicas = replicas,
        .target = replicas,
        .actual = replicas,
        .available = available,
        .desired_before = 10,
        .largest_before = 13,
        .is_observed = true,
    };
}

/* Ten replicas, three more and two fewer; the last set is the newest. */
static struct rolling ten(struct rolling_set *sets, uint32_t count)
{
    struct rolling rolling = {.sets = sets, .count = count, .newest = (int64_t)count - 1};

    rolling_resolve(&rolling, percent(25), percent(25), 10);
    return rolling;
}

static void a_rollout_grows_by_the_surge_and_then_shrinks_the_old(void **cmocka_state)
{
    struct rolling_set sets[] = {settled(10, 10), settled(0, 0)};
    struct rolling rolling = ten(sets, 2);

    (void)cmocka_state;
    assert_int_equal(rolling_first_size(&rolling), 3);
    assert_true(rolling_step(&rolling));
    assert_int_equal(sets[0].target, 10);
    assert_int_equal(sets[1].target, 3);
    sets[1] = settled(3, 0);
    assert_true(rolling_step(&rolling));
    assert_int_equal(sets[0].target, 8); /* Eight available are enough. */
    assert_int_equal(sets[1].target, 3);
    sets[0] = settled(8, 8);
    assert_true(rolling_step(&rolling));
    assert_int_equal(sets[1].target, 5);
    sets[1] = settled(5, 0);
    assert_false(rolling_step(&rolling)); /* Until a new one is available. */
    sets[1] = settled(5, 5);
    assert_true(rolling_step(&rolling));
    assert_int_equal(sets[0].target, 3);
    sets[0] = settled(3, 3);
    assert_true(rolling_step(&rolling));
    assert_int_equal(sets[1].target, 10);
    sets[1] = settled(10, 10);
    assert_true(rolling_step(&rolling));
    assert_int_equal(sets[0].target, 0);
    sets[0] = settled(0, 0);
    assert_false(rolling_step(&rolling));
}

static void what_is_not_available_goes_first_and_holds_nothing_up(void **cmocka_state)
{
    struct rolling_set sets[] = {settled(8, 8), settled(5, 0), settled(0, 0)};
    struct rolling rolling = ten(sets, 3);

    (void)cmocka_state;
    assert_true(rolling_step(&rolling));
    assert_int_equal(sets[0].target, 8);
    assert_int_equal(sets[1].target, 0);
    assert_int_equal(sets[2].target, 0);
}

static void it_matters_which_pods_go_where_the_others_are_not_enough(void **cmocka_state)
{
    struct rolling_set sets[] = {settled(4, 3), settled(1, 0), settled(1, 1)};
    struct rolling rolling = ten(sets, 3);

    (void)cmocka_state;
    rolling_resolve(&rolling, pods(1), pods(0), 5);
    assert_true(rolling_step(&rolling));
    assert_int_equal(sets[0].target, 3);
    assert_true(rolling_is_tight(&rolling, 0)); /* Its fourth may be the fifth that there is. */
    assert_false(rolling_is_tight(&rolling, 1));
    sets[0] = settled(4, 3);
    sets[1] = settled(0, 0);
    sets[2] = settled(2, 1);
    rolling_resolve(&rolling, pods(1), pods(1), 5);
    assert_true(rolling_step(&rolling));
    assert_int_equal(sets[0].target, 3);
    assert_false(rolling_is_tight(&rolling, 0));
}

static void nothing_moves_while_a_set_has_not_seen_its_size(void **cmocka_state)
{
    struct rolling_set sets[] = {settled(10, 10), settled(0, 0)};
    struct rolling rolling = ten(sets, 2);

    (void)cmocka_state;
    sets[0].is_observed = false;
    assert_int_equal(rolling_first_size(&rolling), 0);
    assert_false(rolling_step(&rolling));
    assert_false(rolling_scale(&rolling, false));
}

static void pods_that_a_set_still_has_take_room(void **cmocka_state)
{
    struct rolling_set sets[] = {settled(8, 8), settled(3, 0)};
    struct rolling rolling = ten(sets, 2);

    (void)cmocka_state;
    sets[0].actual = 10;
    sets[0].available = 10;
    assert_false(rolling_step(&rolling)); /* 8 of those 10 stay: the floor. */
    sets[0].actual = 9;
    assert_true(rolling_step(&rolling));
    assert_int_equal(sets[1].target, 4);
}

/* Kubernetes' own examples of proportional scaling. */
static void scaling_during_a_rollout_is_proportional(void **cmocka_state)
{
    struct rolling_set sets[] = {settled(8, 8), settled(5, 0)};
    struct rolling rolling = ten(sets, 2);

    (void)cmocka_state;
    assert_false(rolling_is_scaled(&rolling));
    rolling_resolve(&rolling, pods(3), pods(2), 15);
    assert_true(rolling_is_scaled(&rolling));
    assert_true(rolling_scale(&rolling, false));
    assert_int_equal(sets[0].target, 11);
    assert_int_equal(sets[1].target, 7);

    sets[0] = settled(8, 8);
    sets[1] = settled(5, 0);
    rolling_resolve(&rolling, pods(3), pods(2), 5);
    assert_true(rolling_scale(&rolling, false));
    assert_int_equal(sets[0].target + sets[1].target, 8);
    assert_int_equal(sets[0].target, 5);
    assert_int_equal(sets[1].target, 3);

    sets[0] = settled(8, 8);
    sets[1] = settled(5, 0);
    rolling_resolve(&rolling, pods(3), pods(2), 0);
    assert_true(rolling_scale(&rolling, false));
    assert_int_equal(sets[0].target, 0);
    assert_int_equal(sets[1].target, 0);
}

static void scaling_gives_the_only_set_everything(void **cmocka_state)
{
    struct rolling_set sets[] = {settled(0, 0), settled(10, 10), settled(0, 0)};
    struct rolling rolling = ten(sets, 3);

    (void)cmocka_state;
    rolling_resolve(&rolling, percent(25), percent(25), 4);
    assert_true(rolling_scale(&rolling, false));
    assert_int_equal(sets[1].target, 4);
    sets[1] = settled(0, 0);
    assert_true(rolling_scale(&rolling, false));
    assert_int_equal(sets[1].target, 0);
    assert_int_equal(sets[2].target, 4);
    sets[2] = settled(0, 0);
    rolling.newest = -1;
    assert_true(rolling_scale(&rolling, false));
    assert_int_equal(sets[2].target, 4);
}

static void a_saturated_newest_set_ends_the_others(void **cmocka_state)
{
    struct rolling_set sets[] = {settled(2, 2), settled(10, 10)};
    struct rolling rolling = ten(sets, 2);

    (void)cmocka_state;
    sets[0].desired_before = 3;
    assert_true(rolling_scale(&rolling, false));
    assert_int_equal(sets[0].target, 0);
    assert_int_equal(sets[1].target, 10);
}

static void scaling_waits_for_pods_that_are_to_go(void **cmocka_state)
{
    struct rolling_set sets[] = {settled(8, 8), settled(5, 0)};
    struct rolling rolling = ten(sets, 2);

    (void)cmocka_state;
    sets[0].actual = 9;
    rolling_resolve(&rolling, pods(3), pods(2), 15);
    assert_false(rolling_scale(&rolling, false));
    assert_int_equal(sets[0].target, 8);
}

static void a_recreation_ends_all_others_at_once(void **cmocka_state)
{
    struct rolling_set sets[] = {settled(2, 2), settled(3, 1), settled(1, 1)};
    struct rolling rolling = ten(sets, 3);

    (void)cmocka_state;
    assert_true(rolling_end_old(&rolling));
    assert_int_equal(sets[0].target, 0);
    assert_int_equal(sets[1].target, 0);
    assert_int_equal(sets[2].target, 1);
    assert_false(rolling_end_old(&rolling));
    rolling.newest = -1;
    assert_true(rolling_end_old(&rolling));
    assert_int_equal(sets[2].target, 0);
}

/* -- Both bounds, at every step ---------------------------------------------------------------- */

/* A ReplicaSet on paper: it looks at its size and pods, and what it then decides takes effect
 * later, while it does not look again. */
struct paper_set {
    int32_t replicas, desired, largest;
    uint32_t generation, observed;
    int32_t has, available;               /* Pods that are there. */
    int32_t status_has, status_available; /* As of its last look. */
    int32_t flying;                       /* Pods that it decided to make, or (below 0) to end. */
};

struct paper {
    struct dice dice;
    struct paper_set sets[SETS_MAX];
    uint32_t count, newest;
    int32_t replicas;
    struct rolling_amount surge, unavailable;
    /* Since the last moment at which everything stood still and was seen as it is: */
    int64_t ceiling, floor;
    int64_t lost; /* Available pods that failed or were deleted, which a status may still count. */
    bool is_scaled;
    uint64_t steps, settled_steps;
};

static struct rolling rolling_of(const struct paper *paper, struct rolling_set *sets)
{
    struct rolling rolling = {.sets = sets, .count = paper->count, .newest = paper->newest};

    for (uint32_t i = 0; i < paper->count; i++) {
        const struct paper_set *set = &paper->sets[i];

        sets[i] = (struct rolling_set){
            .replicas = set->replicas,
            .target = set->replicas,
            .actual = set->status_has,
            .available = set->status_available,
            .desired_before = set->desired,
            .largest_before = set->largest,
            .is_observed = set->observed == set->generation,
        };
    }
    rolling_resolve(&rolling, paper->surge, paper->unavailable, paper->replicas);
    return rolling;
}

static int64_t sum_has(const struct paper *paper)
{
    int64_t sum = 0;

    for (uint32_t i = 0; i < paper->count; i++) {
        sum += paper->sets[i].has;
    }
    return sum;
}

static int64_t sum_available(const struct paper *paper)
{
    int64_t sum = 0;

    for (uint32_t i = 0; i < paper->count; i++) {
        sum += paper->sets[i].available;
    }
    return sum;
}

/* What is asked for now widens what may be; where all is still and seen, only that may be. */
static void watch(struct paper *paper)
{
    struct rolling_set sets[SETS_MAX];
    struct rolling rolling = rolling_of(paper, sets);
    int64_t ceiling = (int64_t)rolling.replicas + rolling.surge;
    int64_t floor = (int64_t)rolling.replicas - rolling.unavailable;
    bool is_settled = sum_has(paper) <= ceiling;

    for (uint32_t i = 0; i < paper->count; i++) {
        const struct paper_set *set = &paper->sets[i];

        is_settled = is_settled && set->observed == set->generation && set->flying == 0 &&
                     set->has == set->replicas && set->status_has == set->has &&
                     set->status_available == set->available &&
                     (set->replicas == 0 || set->desired == paper->replicas);
    }
    if (is_settled) {
        paper->ceiling = ceiling;
        paper->floor = floor < sum_available(paper) ? floor : sum_available(paper);
        paper->lost = 0;
        paper->is_scaled = false;
        paper->settled_steps++;
        return;
    }
    paper->ceiling = paper->ceiling > ceiling ? paper->ceiling : ceiling;
    paper->floor = paper->floor < floor ? paper->floor : floor;
}

/* Kubernetes' proportional scaling can grow some sets in the step that shrinks another. Until that
 * one has acted, each set may have the larger of its two sizes. */
static void allow_opposite_scaling(struct paper *paper, const struct rolling_set *sets)
{
    bool grows = false, shrinks = false;
    int64_t most = 0;

    for (uint32_t i = 0; i < paper->count; i++) {
        grows = grows || sets[i].target > sets[i].replicas;
        shrinks = shrinks || sets[i].target < sets[i].replicas;
        most += sets[i].target > sets[i].replicas ? sets[i].target : sets[i].replicas;
    }
    if (grows && shrinks && most > paper->ceiling) {
        paper->ceiling = most;
    }
}

static void deployment_looks(struct paper *paper)
{
    struct rolling_set sets[SETS_MAX];
    struct rolling rolling = rolling_of(paper, sets);
    bool is_scaled = rolling_is_scaled(&rolling);
    bool is_sized = is_scaled ? rolling_scale(&rolling, false) : rolling_step(&rolling);

    if (is_scaled) {
        allow_opposite_scaling(paper, sets);
    }
    for (uint32_t i = 0; i < paper->count && is_sized; i++) {
        struct paper_set *set = &paper->sets[i];

        assert_true(sets[i].target >= 0);
        if (sets[i].target > 0 || set->replicas > 0) {
            set->desired = paper->replicas;
            set->largest = paper->replicas + rolling.surge;
        }
        set->generation += set->replicas != sets[i].target;
        set->replicas = sets[i].target;
    }
}

static void set_looks(struct paper_set *set)
{
    if (set->flying == 0) {
        set->observed = set->generation;
        set->status_has = set->has;
        set->status_available = set->available;
        set->flying = set->replicas - set->has;
    }
}

/* One pod of what the set decided: made, or ended, those first that are not available. */
static void set_acts(struct paper *paper, struct paper_set *set)
{
    if (set->flying > 0) {
        set->flying--;
        set->has++;
        if (sum_has(paper) > paper->ceiling) {
            fail_msg("step %llu: %lld pods, at most %lld", (unsigned long long)paper->steps,
                (long long)sum_has(paper), (long long)paper->ceiling);
        }
    } else if (set->flying < 0) {
        set->flying++;
        if (set->has == 0) {
            return; /* Somebody else was faster. */
        }
        set->has--;
        if (set->available > set->has) {
            set->available--;
            if (sum_available(paper) + paper->lost < paper->floor && !paper->is_scaled) {
                fail_msg("step %llu: %lld available, at least %lld",
                    (unsigned long long)paper->steps, (long long)sum_available(paper),
                    (long long)(paper->floor - paper->lost));
            }
        }
    }
}

static void new_template(struct paper *paper)
{
    struct rolling_set sets[SETS_MAX];
    struct rolling rolling = rolling_of(paper, sets);
    struct paper_set *set = &paper->sets[paper->count];

    if (paper->count == SETS_MAX || dice_below(&paper->dice, 3) == 0) {
        paper->newest = (uint32_t)dice_below(&paper->dice, paper->count); /* Back to an old one. */
        return;
    }
    *set = (struct paper_set){.replicas = rolling_first_size(&rolling),
        .desired = paper->replicas,
        .largest = paper->replicas + rolling.surge,
        .generation = 1};
    paper->newest = paper->count++;
}

static void user_acts(struct paper *paper)
{
    switch (dice_below(&paper->dice, 4)) {
    case 0:
        paper->replicas = (int32_t)dice_below(&paper->dice, 30);
        paper->is_scaled = true;
        break;
    case 1:
        paper->surge = (struct rolling_amount){
            (int32_t)dice_below(&paper->dice, 8), dice_below(&paper->dice, 2) == 0};
        paper->surge.value *= paper->surge.is_percent ? 12 : 1;
        paper->unavailable = (struct rolling_amount){
            (int32_t)dice_below(&paper->dice, 8), dice_below(&paper->dice, 2) == 0};
        paper->unavailable.value *= paper->unavailable.is_percent ? 12 : 1;
        break;
    default:
        new_template(paper);
    }
}

/* A pod gets ready, or fails by itself, or somebody deletes it: what is missing by that was not
 * decided here. */
static void pod_changes(struct paper *paper, struct paper_set *set, bool may_fail)
{
    uint64_t what = dice_below(&paper->dice, may_fail ? 40 : 38);

    if (what < 38) {
        set->available += set->available < set->has;
    } else if (what == 38 && set->available > 0) {
        set->available--;
        paper->lost++;
    } else if (what == 39 && set->has > 0) {
        bool was_available = set->available > set->has - 1;

        set->has--;
        set->available -= was_available;
        paper->lost += was_available;
        set->flying += set->flying < 0 && !was_available; /* One that was to be ended. */
    }
}

static void step(struct paper *paper, bool is_calm)
{
    struct paper_set *set = &paper->sets[dice_below(&paper->dice, paper->count)];

    paper->steps++;
    watch(paper);
    switch (dice_below(&paper->dice, 8)) {
    case 0:
    case 1:
        deployment_looks(paper);
        break;
    case 2:
    case 3:
        set_looks(set);
        break;
    case 4:
    case 5:
        set_acts(paper, set);
        break;
    case 6:
        pod_changes(paper, set, !is_calm);
        break;
    default:
        if (!is_calm && dice_below(&paper->dice, 20) == 0) {
            user_acts(paper);
        }
    }
}

static bool is_done(const struct paper *paper)
{
    for (uint32_t i = 0; i < paper->count; i++) {
        const struct paper_set *set = &paper->sets[i];
        int32_t wanted = i == paper->newest ? paper->replicas : 0;

        if (set->has != wanted || set->available != wanted || set->replicas != wanted) {
            return false;
        }
    }
    return true;
}

static void both_bounds_hold_at_every_step_and_every_rollout_ends(void **cmocka_state)
{
    struct dice dice = dice_start("rolling", 20261124);
    uint32_t settled_runs = 0;

    (void)cmocka_state;
    for (int run = 0; run < 300; run++) {
        struct paper paper = {
            .dice = {.state = dice_next(&dice)},
            .replicas = 10,
            .surge = percent(25),
            .unavailable = percent(25),
            .count = 1,
            .sets = {{.replicas = 10, .desired = 10, .largest = 13, .generation = 1}},
            .ceiling = 13,
        };
        uint32_t calm = 0;

        for (int i = 0; i < 3000; i++) {
            step(&paper, false);
        }
        settled_runs += paper.settled_steps > 0;
        for (; !is_done(&paper); calm++) {
            if (calm > 300000) {
                fail_msg("run %d never ends", run);
            }
            step(&paper, true);
        }
    }
    /* The bounds are tight only after a moment of rest, which a busy run may lack. */
    assert_true(settled_runs > 250);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(surge_is_rounded_up_and_unavailable_down),
        cmocka_unit_test(a_rollout_grows_by_the_surge_and_then_shrinks_the_old),
        cmocka_unit_test(what_is_not_available_goes_first_and_holds_nothing_up),
        cmocka_unit_test(it_matters_which_pods_go_where_the_others_are_not_enough),
        cmocka_unit_test(nothing_moves_while_a_set_has_not_seen_its_size),
        cmocka_unit_test(pods_that_a_set_still_has_take_room),
        cmocka_unit_test(scaling_during_a_rollout_is_proportional),
        cmocka_unit_test(scaling_gives_the_only_set_everything),
        cmocka_unit_test(a_saturated_newest_set_ends_the_others),
        cmocka_unit_test(scaling_waits_for_pods_that_are_to_go),
        cmocka_unit_test(a_recreation_ends_all_others_at_once),
        cmocka_unit_test(both_bounds_hold_at_every_step_and_every_rollout_ends),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
