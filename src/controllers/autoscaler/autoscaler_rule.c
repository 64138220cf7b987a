/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/autoscaler/autoscaler_rule.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"

enum { PERCENT = 100, UP_FACTOR = 2, UP_LEAST = 4, UP_PERIOD_S = 15 };

/* -- Replica count ----------------------------------------------------------------------------- */

/* The ratio of the current value to the target, kept as two integers. */
struct ratio {
    __int128 now, wanted;
    int64_t average, percent;
};

/* Compute the ratio over all pods whose `part` is at most `last`. */
static enum err measure(const struct autoscaler_pod *pods, uint32_t count,
    enum autoscaler_part last, const struct autoscaler_target *target, struct ratio *out_ratio)
{
    __int128 used = 0, requested = 0;
    uint32_t counted = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (pods[i].part <= last) {
            used += pods[i].used;
            requested += pods[i].requested;
            counted++;
        }
    }
    if (counted == 0) {
        return ERR_NOT_FOUND;
    }
    if (target->is_percent && requested == 0) {
        return ERR_INVALID;
    }
    *out_ratio = (struct ratio){.average = (int64_t)(used / counted), .wanted = target->value};
    out_ratio->percent = target->is_percent ? (int64_t)(used * PERCENT / requested) : -1;
    out_ratio->now = target->is_percent ? out_ratio->percent : out_ratio->average;
    return ERR_OK;
}

static bool is_within_tolerance(const struct ratio *ratio, const struct autoscaler_target *target)
{
    __int128 now = ratio->now * AUTOSCALER_NANOS;

    return now >= ratio->wanted * (AUTOSCALER_NANOS - target->less) &&
           now <= ratio->wanted * (AUTOSCALER_NANOS + target->more);
}

static int64_t pods_for(const struct ratio *ratio, uint32_t pods)
{
    return (int64_t)((ratio->now * pods + ratio->wanted - 1) / ratio->wanted);
}

/* Assume a usage for unready and unmeasured pods that dampens the change: zero when scaling up, at
 * least the target when scaling down. */
static void assume(struct autoscaler_pod *pods, uint32_t count,
    const struct autoscaler_target *target, bool is_growing)
{
    int64_t percent = target->value > PERCENT ? target->value : PERCENT;

    for (uint32_t i = 0; i < count; i++) {
        if (pods[i].part == AUTOSCALER_COUNTS) {
            continue;
        }
        if (is_growing) {
            pods[i].used = 0;
        } else if (target->is_percent) {
            pods[i].used = pods[i].requested * percent / PERCENT;
        } else {
            pods[i].used = target->value;
        }
    }
}

enum err autoscaler_rule_count(struct autoscaler_pod *pods, uint32_t count,
    const struct autoscaler_target *target, int64_t current, struct autoscaler_outcome *out_outcome)
{
    uint32_t parts[AUTOSCALER_LEFT_OUT + 1] = {0};
    struct ratio ratio, whole;
    bool is_growing, has_unready;
    int64_t replicas;

    TRY(measure(pods, count, AUTOSCALER_COUNTS, target, &ratio));
    for (uint32_t i = 0; i < count; i++) {
        parts[pods[i].part]++;
    }
    *out_outcome = (struct autoscaler_outcome){
        .replicas = current, .percent = ratio.percent, .average = ratio.average};
    is_growing = ratio.now > ratio.wanted;
    has_unready = parts[AUTOSCALER_UNREADY] > 0 && is_growing;
    if (!has_unready && parts[AUTOSCALER_MISSING] == 0) {
        if (!is_within_tolerance(&ratio, target)) {
            out_outcome->replicas = pods_for(&ratio, parts[AUTOSCALER_COUNTS]);
        }
        return ERR_OK;
    }
    assume(pods, count, target, is_growing);
    for (uint32_t i = 0; i < count; i++) { /* Unready pods are included only when scaling up. */
        pods[i].part = pods[i].part == AUTOSCALER_UNREADY && !has_unready ? AUTOSCALER_LEFT_OUT
                                                                          : AUTOSCALER_COUNTS;
    }
    TRY(measure(pods, count, AUTOSCALER_COUNTS, target, &whole));
    replicas = pods_for(&whole, count - (has_unready ? 0 : parts[AUTOSCALER_UNREADY]));
    if (!is_within_tolerance(&whole, target) && is_growing == (whole.now > whole.wanted) &&
        (is_growing ? replicas > current : replicas < current)) {
        out_outcome->replicas = replicas;
    }
    return ERR_OK;
}

/* -- Scaling history --------------------------------------------------------------------------- */

static void remove_record(struct autoscaler_memory *memory, uint32_t i)
{
    memory->past_count--;
    memmove(
        &memory->past[i], &memory->past[i + 1], (memory->past_count - i) * sizeof memory->past[0]);
}

static void remember(struct autoscaler_memory *memory, struct autoscaler_past past)
{
    if (memory->past_count == AUTOSCALER_PAST_MAX) { /* Only if compact() has not run. */
        remove_record(memory, 0);
    }
    memory->past[memory->past_count++] = past;
}

void autoscaler_memory_read(struct bytes text, struct autoscaler_memory *out_memory)
{
    struct bytes word;

    *out_memory = (struct autoscaler_memory){.recommended = AUTOSCALER_NEVER};
    while (text_next(&text, ' ', &word)) {
        bool is_change = word.size > 0 && (word.base[0] == '+' || word.base[0] == '-');
        bool is_less = is_change && word.base[0] == '-';
        bool is_last = word.size > 0 && word.base[0] == '=';
        uint64_t replicas, at_s = 0;
        struct bytes number;

        if (text_is(word, "=none")) {
            out_memory->recommended = AUTOSCALER_PAUSED;
            continue;
        }
        if (is_change || is_last) {
            word = bytes_of(word.base + 1, word.size - 1);
        }
        if (!text_next(&word, is_change ? '@' : '<', &number) ||
            !text_read_uint(number, &replicas) || replicas > INT32_MAX ||
            (!is_last && (!text_read_uint(word, &at_s) || at_s > INT64_MAX))) {
            continue;
        }
        if (is_last) {
            out_memory->recommended = (int64_t)replicas;
        } else {
            remember(out_memory, (struct autoscaler_past){.is_change = is_change,
                                     .replicas = is_less ? -(int64_t)replicas : (int64_t)replicas,
                                     .at_s = (int64_t)at_s});
        }
    }
}

struct doc autoscaler_memory_write(struct tree *tree, const struct autoscaler_memory *memory)
{
    struct doc text = memory->recommended == AUTOSCALER_PAUSED
                          ? doc_text("=none")
                          : tree_format(tree, "=%lld", (long long)memory->recommended);

    for (uint32_t i = 0; i < memory->past_count; i++) {
        const struct autoscaler_past *past = &memory->past[i];

        text = tree_format(tree, past->is_change ? "%.*s %+lld@%lld" : "%.*s %lld<%lld",
            TEXT_OF(doc_bytes(&text)), (long long)past->replicas, (long long)past->at_s);
    }
    return text;
}

static void forget(struct autoscaler_memory *memory, int64_t before_s)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < memory->past_count; i++) {
        if (memory->past[i].at_s > before_s) {
            memory->past[kept++] = memory->past[i];
        }
    }
    memory->past_count = kept;
}

/* A recommendation between two later ones is never the highest or lowest of a window. */
static void remove_redundant(struct autoscaler_memory *memory)
{
    int64_t lowest = memory->recommended, highest = memory->recommended;

    for (uint32_t i = memory->past_count; i-- > 0;) {
        const struct autoscaler_past *past = &memory->past[i];

        if (past->is_change) {
            continue;
        }
        if (past->replicas < lowest) {
            lowest = past->replicas;
        } else if (past->replicas > highest) {
            highest = past->replicas;
        } else {
            remove_record(memory, i);
        }
    }
}

/* The next record of the same type and direction as record `i`, or past_count. */
static uint32_t next_alike(const struct autoscaler_memory *memory, uint32_t i)
{
    for (uint32_t k = i + 1; k < memory->past_count; k++) {
        const struct autoscaler_past *one = &memory->past[i], *other = &memory->past[k];
        int64_t middle = one->is_change ? 0 : memory->recommended;

        if (one->is_change == other->is_change &&
            (one->replicas > middle) == (other->replicas > middle)) {
            return k;
        }
    }
    return memory->past_count;
}

/* Merge two records into one with the later time, so that neither expires early. A record stands
 * for the time since the previous one of its type; the pair that covers the least time is chosen.
 */
static void merge_closest(struct autoscaler_memory *memory)
{
    struct autoscaler_past *past = memory->past;
    int64_t shortest_s = INT64_MAX;
    uint32_t earlier = 0, later = 0;

    for (uint32_t i = 0; i < memory->past_count; i++) {
        uint32_t second = next_alike(memory, i), third = next_alike(memory, second);

        if (third < memory->past_count && past[third].at_s - past[i].at_s < shortest_s) {
            shortest_s = past[third].at_s - past[i].at_s;
            earlier = second;
            later = third;
        }
    }
    past[later].replicas =
        past[earlier].replicas + (past[later].is_change ? past[later].replicas : 0);
    remove_record(memory, earlier);
}

/* Make room for a scale event and the next recommendation. */
static void compact(struct autoscaler_memory *memory)
{
    remove_redundant(memory);
    while (memory->past_count + 2 > AUTOSCALER_PAST_MAX) {
        merge_closest(memory);
    }
}

/* The current count serves as the first recommendation, so that a new HPA does not scale down at
 * once. */
static int64_t last_recommendation(const struct autoscaler_memory *memory, int64_t current)
{
    return memory->recommended == AUTOSCALER_NEVER ? current : memory->recommended;
}

void autoscaler_memory_pause(struct autoscaler_memory *memory, int64_t current, int64_t now_s)
{
    int64_t before = last_recommendation(memory, current);

    if (before != AUTOSCALER_PAUSED) {
        remember(memory, (struct autoscaler_past){.replicas = before, .at_s = now_s});
    }
    memory->recommended = AUTOSCALER_PAUSED;
}

void autoscaler_memory_record(struct autoscaler_memory *memory, int64_t change, int64_t now_s)
{
    remember(
        memory, (struct autoscaler_past){.is_change = true, .replicas = change, .at_s = now_s});
}

/* -- Rate limits ------------------------------------------------------------------------------- */

static int64_t window_of(const struct doc *rules, int64_t otherwise)
{
    const struct doc *window = GET(rules, HPAScalingRules.stabilizationWindowSeconds);

    return window == NULL ? otherwise : window->integer;
}

/* How long a record can matter: the longest stabilization window or policy period. */
static int64_t retention_of(const struct doc *behavior)
{
    const struct doc *rules[] = {GET(behavior, HorizontalPodAutoscalerBehavior.scaleUp),
        GET(behavior, HorizontalPodAutoscalerBehavior.scaleDown)};
    int64_t longest_s = AUTOSCALER_WINDOW_S;

    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        longest_s = window_of(rules[i], 0) > longest_s ? window_of(rules[i], 0) : longest_s;
        FOR_EACH (policy, GET_LIST(rules[i], HPAScalingRules.policies)) {
            int64_t period_s = GET_INT(policy, HPAScalingPolicy.periodSeconds);

            longest_s = period_s > longest_s ? period_s : longest_s;
        }
    }
    return longest_s;
}

/* Clamp `current` between the lowest recommendation of the scale-up window and the highest of the
 * scale-down window. */
static int64_t stabilize(const struct autoscaler_memory *memory,
    const struct autoscaler_limits *limits, int64_t current, int64_t wanted)
{
    int64_t up_s = limits->now_s -
                   window_of(GET(limits->behavior, HorizontalPodAutoscalerBehavior.scaleUp), 0);
    int64_t down_s =
        limits->now_s - window_of(GET(limits->behavior, HorizontalPodAutoscalerBehavior.scaleDown),
                            AUTOSCALER_WINDOW_S);
    int64_t up = wanted, down = wanted;

    for (uint32_t i = 0; i < memory->past_count; i++) {
        const struct autoscaler_past *past = &memory->past[i];

        if (past->is_change) {
            continue;
        }
        up = past->at_s > up_s && past->replicas < up ? past->replicas : up;
        down = past->at_s > down_s && past->replicas > down ? past->replicas : down;
    }
    if (current < up) {
        return up;
    }
    return current > down ? down : current;
}

/* Return the replica count before the scale events of the last `period_s` seconds. */
static int64_t count_before(const struct autoscaler_memory *memory,
    const struct autoscaler_limits *limits, int64_t current, int64_t period_s)
{
    for (uint32_t i = 0; i < memory->past_count; i++) {
        const struct autoscaler_past *past = &memory->past[i];

        if (past->is_change && past->at_s > limits->now_s - period_s) {
            current -= past->replicas;
        }
    }
    return current;
}

/* Return the furthest replica count that the scaling policies allow in one direction. */
static int64_t find_limit(const struct autoscaler_memory *memory,
    const struct autoscaler_limits *limits, int64_t current, bool is_up)
{
    const struct doc *rules = tree_at(limits->behavior, is_up ? "scaleUp" : "scaleDown");
    const struct doc *policies = GET(rules, HPAScalingRules.policies);
    bool is_min_policy = TEXT_IS(rules, HPAScalingRules.selectPolicy, "Min");
    int64_t limit = current;

    if (rules == NULL && is_up) {
        limit = UP_FACTOR * count_before(memory, limits, current, UP_PERIOD_S);
        limit = limit > UP_LEAST ? limit : UP_LEAST;
        return limit > current ? limit : current;
    }
    if (rules == NULL) {
        return 0;
    }
    if (TEXT_IS(rules, HPAScalingRules.selectPolicy, "Disabled")) {
        return current;
    }
    for (uint32_t i = 0; i < tree_count(policies); i++) {
        const struct doc *policy = &policies->elements[i];
        int64_t value = GET_INT(policy, HPAScalingPolicy.value);
        int64_t before =
            count_before(memory, limits, current, GET_INT(policy, HPAScalingPolicy.periodSeconds));
        int64_t change = TEXT_IS(policy, HPAScalingPolicy.type, "Percent")
                             ? (before * value + PERCENT - 1) / PERCENT
                             : value;
        int64_t one = is_up ? before + change : before - change;

        limit = i == 0 || (is_up != is_min_policy ? one > limit : one < limit) ? one : limit;
    }
    /* A limit never reverses scaling that has already happened. */
    if (is_up) {
        return limit < current ? current : limit;
    }
    return limit > current ? current : limit;
}

struct autoscaler_decision autoscaler_rule_decide(struct autoscaler_memory *memory,
    const struct autoscaler_limits *limits, int64_t current, int64_t wanted)
{
    struct autoscaler_decision decision;
    int64_t before = last_recommendation(memory, current);
    int64_t limit;

    if (before != wanted && before != AUTOSCALER_PAUSED) {
        remember(memory, (struct autoscaler_past){.replicas = before, .at_s = limits->now_s});
    }
    memory->recommended = wanted;
    forget(memory, limits->now_s - retention_of(limits->behavior));
    compact(memory);
    decision = (struct autoscaler_decision){.replicas = stabilize(memory, limits, current, wanted)};
    if (decision.replicas > wanted) {
        decision.stabilized = "ScaleDownStabilized";
    } else if (decision.replicas < wanted) {
        decision.stabilized = "ScaleUpStabilized";
    }
    limit = find_limit(memory, limits, current, decision.replicas > current);
    if (decision.replicas > current && decision.replicas > limit && limit < limits->most) {
        decision.replicas = limit;
        decision.limited = "ScaleUpLimit";
    } else if (decision.replicas < current && decision.replicas < limit && limit > limits->least) {
        decision.replicas = limit;
        decision.limited = "ScaleDownLimit";
    }
    if (decision.replicas > limits->most) {
        decision.replicas = limits->most;
        decision.limited = "TooManyReplicas";
    } else if (decision.replicas < limits->least) {
        decision.replicas = limits->least;
        decision.limited = "TooFewReplicas";
    }
    return decision;
}
