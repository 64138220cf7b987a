/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Merges intervals into incidents. Pods of one template with one symptom are one incident. The
 * workload's general symptoms (unavailable, rollout stuck) join the incident that explains them.
 */
#include "history/incidents/incidents_impl.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"

enum {
    TRANSIENT_MS = 10000,
    UNAVAILABLE_MS = 30000,
    GAP_MS = 5000, /* Maximum gap between a failing pod and its failing replacement. */
    /* Maximum delay of a pod's symptom after the workload's; covers eviction from a failed node. */
    EVICTION_MS = 400000,
    EVICTION_PAUSE_MS = 3600000 /* Maximum time between two evictions of one incident. */
};

uint64_t incidents_grace_ms(const struct incident *incident)
{
    switch (incident->report.symptom) {
    case SYMPTOM_UNAVAILABLE:
        return incident->is_planned ? INCIDENTS_STARTUP_MS : UNAVAILABLE_MS;
    case SYMPTOM_NO_ENDPOINTS:
        return incident->is_planned ? INCIDENTS_STARTUP_MS : TRANSIENT_MS;
    case SYMPTOM_BROKEN_PATH:
        return INCIDENTS_PATH_GRACE_MS;
    case SYMPTOM_CREATE_FAILED:
    case SYMPTOM_UNSCHEDULABLE:
        return TRANSIENT_MS;
    default:
        return 0;
    }
}

static bool is_general(const struct incident *incident)
{
    return incident->report.symptom == SYMPTOM_UNAVAILABLE ||
           incident->report.symptom == SYMPTOM_ROLLOUT_STUCK;
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* Returns 0 if the intervals may belong to the same incident. */
static int compare_groups(const struct incident *a, const struct incident *b)
{
    int order = bytes_compare(a->workload, b->workload);

    if (order == 0) {
        order = compare_numbers(is_general(a) ? UINT64_MAX : a->report.symptom,
            is_general(b) ? UINT64_MAX : b->report.symptom);
    }
    return order != 0 ? order : bytes_compare(a->template, b->template);
}

static int compare_by_group(const void *left, const void *right)
{
    const struct incident *a = *(struct incident *const *)left;
    const struct incident *b = *(struct incident *const *)right;
    int order = compare_groups(a, b);

    order = order != 0 ? order : compare_numbers(a->start.revision, b->start.revision);
    return order != 0 ? order : bytes_compare(a->key, b->key);
}

static int compare_by_start(const void *left, const void *right)
{
    const struct incident *a = *(struct incident *const *)left;
    const struct incident *b = *(struct incident *const *)right;
    int order = compare_numbers(b->start.revision, a->start.revision);

    return order != 0 ? order : compare_by_group(left, right);
}

static bool reaches(const struct incident *incident, const struct incident *other)
{
    return incident->end.revision == 0 || other->start.time_ms <= incident->end.time_ms + GAP_MS;
}

static void extend(struct incident *incident, const struct incident *part)
{
    if (incident->end.revision != 0 &&
        (part->end.revision == 0 || part->end.revision > incident->end.revision)) {
        incident->end = part->end;
    }
}

/* Whether `general` is the short wait of a rollout just before or after `other`. */
static bool is_other_rollout(
    struct incident_search *search, const struct incident *general, const struct incident *other)
{
    const bool is_before =
        general->end.revision != 0 && general->end.revision < other->onset.revision;
    const bool is_after = other->end.revision != 0 && other->end.revision < general->start.revision;
    AUTO(object_release) struct object *workload = NULL;

    if (general->is_dropped && general->is_planned && (is_before || is_after)) {
        workload = incidents_get(
            search, general->workload, is_before ? other->onset.revision : other->end.revision);
    }
    return workload != NULL &&
           object_peek_int(workload, "metadata", "generation") != general->generation;
}

/* Merge a workload-level incident into an overlapping one of `specific`, the same workload's other
 * incidents. That holds for a short one too: it has the first symptom, or the wait for the first
 * ready pod after a repair. */
static void attach(struct incident_search *search, struct incident *general,
    struct incident *const *specific, size_t count)
{
    struct incident *first = NULL, *last = NULL;

    for (size_t i = 0; i < count; i++) {
        struct incident *other = specific[i];

        if (!other->is_dropped && !is_general(other) && reaches(other, general) &&
            reaches(general, other) && !is_other_rollout(search, general, other)) {
            first = first == NULL || other->start.revision < first->start.revision ? other : first;
            last = last == NULL || other->start.revision > last->start.revision ? other : last;
        }
    }
    if (first == NULL || first->start.time_ms > general->start.time_ms + EVICTION_MS) {
        return;
    }
    /* Short failures that add up only later must not move a start that has given an ID. */
    if (general->start.revision < first->start.revision &&
        (general->third_end.revision < first->onset.revision ||
            first->start.time_ms <= general->first_end.time_ms + GAP_MS)) {
        first->start = general->start;
    }
    CHECK(last != NULL);
    extend(last, general);
    general->is_dropped = true;
}

static bool may_flap(const struct incident *interval)
{
    return !interval->is_planned && (interval->report.symptom == SYMPTOM_UNAVAILABLE ||
                                        interval->report.symptom == SYMPTOM_NO_ENDPOINTS);
}

/* A longer interval is an outage of its own, and the next one may have another cause. */
static bool is_short(const struct incident *interval)
{
    return interval->end.revision != 0 &&
           interval->end.time_ms < interval->start.time_ms + UNAVAILABLE_MS;
}

static bool follows(const struct incident *last, const struct incident *next)
{
    return may_flap(last) && may_flap(next) && is_short(last) && compare_groups(last, next) == 0 &&
           next->start.time_ms - last->end.time_ms <= INCIDENTS_FLAP_MS;
}

/* Make one incident of the leading short intervals if they follow each other closely, and together
 * last long enough. It is ongoing while the next interval is to be expected, and includes a long
 * one that follows. Returns their number. */
static size_t merge_flapping(
    const struct incident_search *search, struct incident *const *list, size_t count)
{
    enum { RECOVERIES_MIN = 3, UP_PER_DOWN_MAX = 4 };
    struct incident *first = list[0], *last = first;
    uint64_t up_ms = 0, pause_ms = 0;
    size_t length = 1;

    for (; length < count && follows(last, list[length]) && is_short(list[length]);
         last = list[length++]) {
        uint64_t gap_ms = list[length]->start.time_ms - last->end.time_ms;

        up_ms += gap_ms;
        pause_ms = gap_ms > pause_ms ? gap_ms : pause_ms;
    }
    if (length < RECOVERIES_MIN ||
        last->end.time_ms < first->start.time_ms + up_ms + UNAVAILABLE_MS ||
        last->end.time_ms < first->start.time_ms + up_ms + up_ms / UP_PER_DOWN_MAX) {
        return length;
    }
    if (length < count && follows(last, list[length])) {
        last = list[length++];
    }
    for (size_t i = 0; i < length; i++) {
        list[i]->is_dropped = i > 0;
    }
    first->first_end = first->end;
    first->third_end = list[RECOVERIES_MIN - 1]->end;
    first->pause_ms = pause_ms;
    first->end =
        is_short(last) && search->request->to.time_ms < last->end.time_ms + pause_ms + GAP_MS
            ? (struct incident_time){0}
            : last->end;
    return length;
}

/* Make one incident of the leading evictions if they follow each other, and have hit two
 * generations of replacements. A node under pressure evicts several pods once, which is no
 * incident. It is ongoing while the next eviction is to be expected. Returns their number. */
static size_t merge_evictions(
    const struct incident_search *search, struct incident *const *list, size_t count)
{
    enum { ROUNDS_MIN = 3 };
    struct incident *first = list[0], *last = first;
    uint64_t round = first->start.revision, pause_ms = UNAVAILABLE_MS;
    size_t length = 1, rounds = 1;

    for (; length < count && compare_groups(last, list[length]) == 0 &&
           list[length]->start.time_ms <= last->start.time_ms + EVICTION_PAUSE_MS;
         last = list[length++]) {
        struct incident *next = list[length];

        if (object_created_revision(next->latest) > round) {
            round = next->start.revision;
            rounds++;
        }
        if (next->start.time_ms > last->start.time_ms + pause_ms) {
            pause_ms = next->start.time_ms - last->start.time_ms;
        }
        next->is_dropped = true;
    }
    first->is_dropped = rounds < ROUNDS_MIN;
    if (!first->is_dropped) {
        first->end = search->request->to.time_ms < last->end.time_ms + 2 * pause_ms
                         ? (struct incident_time){0}
                         : last->end;
    }
    return length;
}

static void merge_groups(struct incident *const *list, size_t count)
{
    struct incident *current = NULL;

    for (size_t i = 0; i < count; i++) {
        if (list[i]->is_dropped) {
            continue;
        }
        if (current != NULL && compare_groups(current, list[i]) == 0 && reaches(current, list[i])) {
            extend(current, list[i]);
            list[i]->is_dropped = true;
        } else {
            current = list[i];
        }
    }
}

void incidents_merge(struct incident_search *search)
{
    size_t count, first = 0;
    struct incident **list = incidents_list(search, &count);

    if (count == 0) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        uint64_t grace_ms = incidents_grace_ms(list[i]);

        list[i]->is_dropped |= list[i]->end.revision == 0 && grace_ms > 0 &&
                               search->request->to.time_ms < list[i]->start.time_ms + grace_ms;
    }
    qsort(list, count, sizeof(struct incident *), compare_by_group);
    for (size_t i = 0; i < count;) {
        i += list[i]->report.symptom == SYMPTOM_EVICTED
                 ? merge_evictions(search, list + i, count - i)
                 : merge_flapping(search, list + i, count - i);
    }
    merge_groups(list, count);
    for (size_t i = 0; i < count; i++) {
        first = bytes_are_equal(list[first]->workload, list[i]->workload) ? first : i;
        if (is_general(list[i])) {
            attach(search, list[i], list + first, i - first);
        }
    }
    incidents_sort(search);
}

void incidents_sort(struct incident_search *search)
{
    size_t count;
    struct incident **list = incidents_list(search, &count);

    if (count > 0) {
        qsort(list, count, sizeof(struct incident *), compare_by_start);
    }
}
