/* SPDX-License-Identifier: Apache-2.0 */
/* The function that ranks all candidate causes, and the confidence that follows from it. */
#include "history/incidents/incidents_analysis.h"

enum {
    PER_RISK = 4,
    PER_MENTION = 4,
    PER_HOP = 7,
    PER_REPEAT = 7,
    REPEATS_MAX = 3,
    PROMPT = 6,
    SOON = 3,
    LATE = -4,
    LATE_MS = 600000,
    REPORTED_MS = 8000,
    REACTION_MS = 15000, /* A change this long into a failure is an attempt to repair it. */

    BLAME_MIN = 44,
    LIKELY_MIN = 56,
    LIKELY_CIRCUMSTANTIAL_MIN = 72,
    LEAD_MIN = 8 /* A candidate with a smaller lead is not clearly better. */
};

/* Whether only its time ties the change to the failure. That is not so if a pod was started with
 * the change and never worked. */
static bool is_circumstantial(
    const struct incident_analysis *analysis, const struct incident_candidate *candidate)
{
    return candidate->weight <= WEIGHT_PLAUSIBLE &&
           (candidate->distance > DISTANCE_OWN ||
               (analysis->failed_ms != 0 && !analysis->has_new_exit));
}

uint64_t incidents_delay_ms(const struct incident_analysis *analysis, uint64_t time_ms)
{
    uint64_t failed_ms =
        analysis->failed_ms != 0 ? analysis->failed_ms : analysis->incident->start.time_ms;

    return failed_ms > time_ms ? failed_ms - time_ms : 0;
}

static int score_time(const struct incident_analysis *analysis, uint64_t time_ms)
{
    uint64_t delay_ms = incidents_delay_ms(analysis, time_ms);

    /* With no pod as evidence, time counts for more: two points each time that the delay doubles.
     */
    if (analysis->report.symptom == SYMPTOM_REPORTED) {
        int score = PROMPT + 2;

        for (uint64_t limit_ms = REPORTED_MS; delay_ms > limit_ms && score > 2 * LATE;
             limit_ms *= 2) {
            score -= 2;
        }
        return score;
    }
    if (delay_ms <= INCIDENTS_PROMPT_MS && analysis->failed_ms != 0) {
        return PROMPT;
    }
    if (delay_ms <= INCIDENTS_SYNC_MS) {
        return SOON;
    }
    return delay_ms <= LATE_MS ? 0 : LATE;
}

int incidents_score(
    const struct incident_analysis *analysis, const struct incident_candidate *candidate)
{
    static const int fits[] = {[WEIGHT_RELATED] = 12,
        [WEIGHT_PLAUSIBLE] = 40,
        [WEIGHT_SPECIFIC] = 72,
        [WEIGHT_CERTAIN] = 120};
    bool is_related = candidate->weight == WEIGHT_RELATED;
    int risk = is_related && candidate->risk > RISK_HIGH ? RISK_HIGH : candidate->risk;
    int repeats = candidate->repeats < REPEATS_MAX ? candidate->repeats : REPEATS_MAX;
    int score = fits[candidate->weight] + PER_RISK * risk + PER_MENTION * candidate->mention -
                PER_HOP * candidate->distance;

    if (is_circumstantial(analysis, candidate)) {
        score +=
            (is_related ? 0
                        : score_time(analysis, candidate->loaded_ms != 0 ? candidate->loaded_ms
                                                                         : candidate->time_ms)) -
            PER_REPEAT * repeats;
    }
    return candidate->weight == WEIGHT_NONE || score < 0 ? 0 : score;
}

struct repetition {
    struct incident_search *search;
    struct incident_candidate *candidate;
    int risk; /* That of the candidate's own values; 0 until the walk has reached it. */
    int risks[4 * REPEATS_MAX];
    uint32_t count, changes;
    uint64_t healthy; /* The pod was ready from this revision on. */
    bool is_survived; /* The field has had another change since then. */
};

static enum err on_change(void *data, const struct past_change *change)
{
    enum { CHANGES_MAX = 64 };
    struct repetition *repetition = data;
    struct diff diff = {0};

    if (change->before != NULL && change->after != NULL) {
        diff = incidents_diff(
            repetition->search, change->before, change->after, &repetition->search->scratch);
    }
    for (uint32_t i = 0; i < diff.count; i++) {
        const struct diff_field *field = &diff.fields[i];

        if (bytes_are_equal(field->path, repetition->candidate->field)) {
            repetition->is_survived |= change->revision != repetition->candidate->revision &&
                                       change->revision > repetition->healthy;
            *(change->revision == repetition->candidate->revision
                    ? &repetition->risk
                    : &repetition->risks[repetition->count++]) =
                change_risk_of(change_risk_name(field->path), field, bytes_of(NULL, 0));
            break;
        }
    }
    return repetition->count == sizeof repetition->risks / sizeof repetition->risks[0] ||
                   ++repetition->changes == CHANGES_MAX
               ? ERR_CANCELED
               : ERR_OK;
}

/* A field that changes often is likely to change before a failure by coincidence. */
static void count_repeats(
    const struct incident_analysis *analysis, struct incident_candidate *candidate)
{
    struct incident_search *search = analysis->search;
    struct repetition repetition = {.search = search,
        .candidate = candidate,
        .healthy = analysis->baseline.is_known ? incidents_healthy_start(analysis) : UINT64_MAX};

    incidents_walk(search,
        (struct past_walk){.scope.key = candidate->key,
            .after = incidents_revision_at(search, candidate->time_ms - INCIDENTS_NEARBY_MS),
            .to = analysis->horizon,
            .is_newest_first = true,
            .who.is_asking = true,
            .on_change = on_change,
            .data = &repetition});
    for (uint32_t i = 0; i < repetition.count; i++) {
        candidate->repeats += repetition.risks[i] >= repetition.risk;
    }
    /* Time alone does not blame an ordinary setting that has changed under the running pod before.
     */
    if (repetition.is_survived && candidate->distance == DISTANCE_OWN &&
        candidate->risk <= RISK_MEDIUM && candidate->mention == 0) {
        candidate->weight = WEIGHT_RELATED;
    }
}

/* Whether the workload was already failing at the change, and has not worked since. */
static bool is_repair(
    const struct incident_analysis *analysis, const struct incident_candidate *candidate)
{
    enum { INTERVALS_MAX = 64 };
    const struct incident *other =
        map_get(&analysis->search->workloads, analysis->incident->workload);

    if (candidate->weight != WEIGHT_PLAUSIBLE || candidate->mention == MENTION_VALUE ||
        analysis->has_ready_pod || !analysis->baseline.is_known ||
        !bytes_are_equal(candidate->key, analysis->holder)) {
        return false;
    }
    for (int i = 0; other != NULL && i < INTERVALS_MAX; other = other->older, i++) {
        if (other->start.revision > analysis->baseline.revision &&
            other->start.time_ms + REACTION_MS < candidate->time_ms) {
            return true;
        }
    }
    return false;
}

void incidents_rate(const struct incident_analysis *analysis, struct incident_candidate *candidate)
{
    candidate->distance += is_repair(analysis, candidate) ? DISTANCE_PEER : 0;
    if (candidate->field.size > 0 && candidate->mention < MENTION_VALUE &&
        is_circumstantial(analysis, candidate) &&
        incidents_score(analysis, candidate) >= BLAME_MIN) {
        count_repeats(analysis, candidate);
    }
    candidate->score = incidents_score(analysis, candidate);
    if (candidate->score < BLAME_MIN) {
        candidate->weight = WEIGHT_RELATED;
    } else if (candidate->weight == WEIGHT_RELATED) {
        candidate->weight = WEIGHT_PLAUSIBLE;
    }
}

bool incidents_is_guess(
    const struct incident_analysis *analysis, const struct incident_candidate *candidate)
{
    return is_circumstantial(analysis, candidate) && candidate->effect.size == 0 &&
           candidate->mention < MENTION_VALUE;
}

bool incidents_is_close(
    const struct incident_candidate *cause, const struct incident_candidate *other)
{
    return other->score >= BLAME_MIN && other->score + LEAD_MIN > cause->score;
}

/* Whether the failing pod is the first to run with the change, and the change may matter. */
static bool is_untested(
    const struct incident_analysis *analysis, const struct incident_candidate *candidate)
{
    return analysis->failed_ms == 0 && incidents_is_running(analysis) &&
           candidate->distance == DISTANCE_OWN && candidate->weight > WEIGHT_RELATED &&
           candidate->risk > RISK_COSMETIC;
}

bool incidents_is_equally_likely(
    const struct incident_analysis *analysis, const struct incident_candidate *other)
{
    const struct incident_candidate *cause = &analysis->candidates[0];

    /* The symptom and the error's words are evidence. The risk of a value is only an estimate. */
    return incidents_is_close(cause, other) ||
           (is_untested(analysis, cause) && is_untested(analysis, other) &&
               cause->weight <= other->weight && cause->mention <= other->mention);
}

const char *incidents_confidence(const struct incident_analysis *analysis)
{
    const struct incident_candidate *cause = &analysis->candidates[0];

    for (uint32_t i = 1; i < analysis->count; i++) {
        if (incidents_is_equally_likely(analysis, &analysis->candidates[i])) {
            return "possible";
        }
    }
    if (cause->score <
        (is_circumstantial(analysis, cause) ? LIKELY_CIRCUMSTANTIAL_MIN : LIKELY_MIN)) {
        return "possible";
    }
    return cause->weight == WEIGHT_CERTAIN && !analysis->is_repeated ? "certain" : "likely";
}
