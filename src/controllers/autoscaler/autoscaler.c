/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The HorizontalPodAutoscaler (HPA) controller: scales the target to the number of replicas that
 * its load requires.
 *
 * Metrics are not stored in the log. measure() records the pods' usage and the samples of other
 * metrics, and the log entry of the decision carries them (state/origin.h). The state needed
 * between two reconcile runs, the recommendations and scale events of the last few minutes, is
 * stored in a condition of the HPA's status.
 */
#include "controllers/autoscaler/autoscaler.h"

#include "base/text.h"
#include "base/try.h"
#include "controllers/autoscaler/autoscaler_metric.h"
#include "controllers/autoscaler/autoscaler_sample.h"
#include "controllers/lookup.h"
#include "controllers/pod_facts.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "schema/groups/autoscaling/scale.h"
#include "schema/quantity.h"
#include "state/object_peek.h"

enum {
    SYNC_PERIOD_MS = 5000,
    /* A sample that is taken sooner after a scaling still averages over the former pods. */
    SETTLE_MS = 10000,
    /* An older sample does not scale down, because its adapter may hang under a new load. */
    FRESH_MS = 30000,
    TOLERANCE = 100000000 /* The default tolerance of 0.1, in billionths. */
};

/* -- Inputs ------------------------------------------------------------------------------------ */

/* The timer tells for how long the current spec has waited for its samples. */
static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin != KIND_HORIZONTAL_POD_AUTOSCALER || change->after == NULL) {
        return;
    }
    reactor_touch(touch, change_key(change));
    if (change->before == NULL || !bytes_are_equal(object_peek_value(change->before, "spec", NULL),
                                      object_peek_value(change->after, "spec", NULL))) {
        reactor_hear(touch, change_key(change));
    }
}

/* A cheap filter on the encoded spec, which saves decoding the HPA and its target twice. */
static bool may_have_resource_metric(const struct reactor_input *input)
{
    struct object_key key;
    const struct object *object =
        object_key_decode(input->key, &key) == ERR_OK ? view_get(input->view, &key) : NULL;
    struct bytes metrics =
        object == NULL ? bytes_of(NULL, 0) : object_peek_value(object, "spec", "metrics");

    return metrics.size > 0 &&
           memmem(metrics.base, metrics.size, "Resource", strlen("Resource")) != NULL;
}

static enum err measure(const struct reactor_input *input, struct buffer *out_measured)
{
    struct scaling scaling;

    if (may_have_resource_metric(input)) {
        TRY(autoscaler_begin(&scaling, input));
        TRY(autoscaler_measure_pods(&scaling, out_measured));
    }
    return autoscaler_sample_append(input->view, input->key, out_measured);
}

static int64_t tolerance_of(const struct scaling *scaling, field_id field)
{
    const struct doc *value = field_get(&scaling->doc, field);
    const int64_t most = INT64_MAX - AUTOSCALER_NANOS;
    struct quantity quantity;

    if (value == NULL || quantity_parse(doc_bytes(value), &quantity) != ERR_OK ||
        quantity.nanos < 0) {
        return TOLERANCE;
    }
    return quantity.nanos < most ? (int64_t)quantity.nanos : most;
}

/* lastScaleTime is truncated to seconds. One in the future comes from another clock, and must not
 * stop the HPA until then. */
static uint64_t read_scaled_ms(const struct scaling *scaling)
{
    int64_t scaled_s =
        lookup_seconds(GET_TEXT(&scaling->doc, HorizontalPodAutoscaler.status.lastScaleTime));

    return scaled_s > 0 && (uint64_t)scaled_s <= scaling->input->now_ms / 1000
               ? ((uint64_t)scaled_s + 1) * 1000
               : 0;
}

/* -- Metrics ----------------------------------------------------------------------------------- */

static struct proposal propose_from_sample(
    struct scaling *scaling, const struct doc *spec, const struct autoscaler_sample *sample)
{
    struct arena *arena = scaling->input->arena;
    struct bytes *names = arena_alloc_array(arena, scaling->pods_count + 1, sizeof *names);
    struct autoscaler_metric metric = {.metric = spec,
        .value = sample->value,
        .pods = arena_alloc_array(arena, scaling->pods_count + 1, sizeof *metric.pods),
        .names = names,
        .pods_count = scaling->pods_count,
        .current = scaling->target.replicas,
        .more = scaling->more,
        .less = scaling->less};
    struct proposal proposal = {
        .state = PROPOSAL_FAILED, .taken_ms = sample->taken_ms, .text = doc_text("out of memory")};

    if (names == NULL || metric.pods == NULL) {
        return proposal;
    }
    for (uint32_t i = 0; i < scaling->pods_count; i++) {
        struct pod_facts facts;

        pod_facts_read(scaling->pods[i], &facts);
        names[i] = lookup_key(scaling->pods[i]).name;
        metric.pods[i] = (struct autoscaler_pod){
            .part = facts.phase_rank == 0 ? AUTOSCALER_UNREADY : AUTOSCALER_MISSING};
        metric.ready += facts.is_ready;
    }
    if (autoscaler_metric_count(&metric, &scaling->tree, &proposal.replicas, &proposal.status,
            &proposal.text) == ERR_OK) {
        proposal.state = PROPOSAL_VALID;
    }
    return proposal;
}

static struct proposal fail_metric(
    struct scaling *scaling, const struct doc *metric, const char *why)
{
    return (struct proposal){.state = PROPOSAL_FAILED,
        .text = autoscaler_metric_error(metric, &scaling->tree, bytes_of_string(why))};
}

_Static_assert(AUTOSCALER_METRICS_MAX == 64 && AUTOSCALER_SAMPLE_LIFE_MS == 90000,
    "the messages name the limits");

/* Evaluate the custom or external metric at `place` of spec.metrics. */
static struct proposal propose_custom(
    struct scaling *scaling, const struct doc *metric, uint32_t place)
{
    const struct autoscaler_sample_context context = {
        .samples = autoscaler_sample_map(scaling->input->measured),
        .target = &scaling->target,
        .now_ms = scaling->input->now_ms,
        .scaled_ms = scaling->scaled_ms,
        .is_new = scaling->input->silent_ms < AUTOSCALER_SAMPLE_LIFE_MS};
    uint8_t id[AUTOSCALER_METRIC_ID_SIZE];
    struct autoscaler_sample sample;
    enum autoscaler_sample_state state;

    if (place >= AUTOSCALER_METRICS_MAX) {
        return fail_metric(scaling, metric, "only the first 64 metrics of an HPA are fetched");
    }
    if (autoscaler_sample_identify(metric, id) != ERR_OK) {
        return fail_metric(scaling, metric, "out of memory");
    }
    state = autoscaler_sample_select(&context, id, &sample);
    if (state == AUTOSCALER_SAMPLE_OVERDUE) {
        return fail_metric(scaling, metric, "no sample has arrived in the last 90 s");
    }
    if (state == AUTOSCALER_SAMPLE_VALID) {
        const struct proposal proposal = propose_from_sample(scaling, metric, &sample);

        if (proposal.state != PROPOSAL_VALID || proposal.replicas >= scaling->target.replicas ||
            sample.received_ms + FRESH_MS > context.now_ms) {
            return proposal;
        }
    }
    return (struct proposal){.state = PROPOSAL_PENDING};
}

/* What all metrics say together. */
struct summary {
    int64_t replicas;   /* The highest proposal; -1: none. */
    struct bytes cause; /* Describes its metric. */
    uint64_t taken_ms;  /* Of the oldest sample. */
    uint32_t pending, failures;
    const char *failure_reason; /* Of the first metric that failed. */
    struct bytes failure;
};

static struct summary evaluate_metrics(struct scaling *scaling)
{
    const struct doc *metrics = GET(&scaling->doc, HorizontalPodAutoscaler.spec.metrics);
    struct summary summary = {.replicas = -1,
        .taken_ms = UINT64_MAX,
        .failure_reason = "FailedComputeMetricsReplicas",
        .failure = bytes_of_string("the HPA has no metrics")};

    for (uint32_t i = 0; i < tree_count(metrics); i++) {
        const struct doc *metric = &metrics->elements[i];
        struct proposal proposal = autoscaler_metric_is_custom(metric)
                                       ? propose_custom(scaling, metric, i)
                                       : autoscaler_propose_resource(scaling, metric);

        autoscaler_add_metric(scaling, metric, &proposal);
        summary.pending += proposal.state == PROPOSAL_PENDING;
        if (proposal.state == PROPOSAL_FAILED && summary.failures++ == 0) {
            summary.failure_reason = autoscaler_metric_failure(metric);
            summary.failure = doc_bytes(&proposal.text);
        }
        if (proposal.state == PROPOSAL_VALID && proposal.replicas > summary.replicas) {
            summary.replicas = proposal.replicas;
            summary.cause = doc_bytes(&proposal.text);
        }
        if (proposal.state == PROPOSAL_VALID && proposal.taken_ms < summary.taken_ms) {
            summary.taken_ms = proposal.taken_ms;
        }
    }
    return summary;
}

/* Whether the decision must wait for newer samples. Scaling up never waits for another metric,
 * because that one could only raise the count. */
static bool must_wait(const struct scaling *scaling, const struct summary *summary)
{
    if (summary->pending > 0) {
        return summary->replicas <= scaling->target.replicas;
    }
    return summary->failures == 0 && summary->replicas < scaling->target.replicas &&
           summary->taken_ms < scaling->scaled_ms + SETTLE_MS;
}

/* -- Scaling ----------------------------------------------------------------------------------- */

static void record_event(
    struct scaling *scaling, bool is_warning, const char *reason, struct bytes message)
{
    const struct reactor_event event = {.schema = builtin_kind(KIND_HORIZONTAL_POD_AUTOSCALER),
        .about = scaling->doc,
        .reason = reason};

    reaction_note(
        scaling->reaction, scaling->input->arena, &event, is_warning, "%.*s", TEXT_OF(message));
}

static void set_limited_condition(struct scaling *scaling, const char *reason)
{
    static const char *const texts[][2] = {
        {"TooManyReplicas", "the desired replica count is more than the maximum replica count"},
        {"TooFewReplicas", "the desired replica count is less than the minimum replica count"},
        {"ScaleUpLimit",
            "the desired replica count is increasing faster than the maximum scale rate"},
        {"ScaleDownLimit",
            "the desired replica count is decreasing faster than the maximum scale rate"}};

    for (size_t i = 0; reason != NULL && i < sizeof texts / sizeof texts[0]; i++) {
        if (strcmp(reason, texts[i][0]) == 0) {
            autoscaler_set_condition(
                scaling, "ScalingLimited", true, reason, doc_text(texts[i][1]));
        }
    }
    if (reason == NULL) {
        autoscaler_set_condition(scaling, "ScalingLimited", false, "DesiredWithinRange",
            doc_text("the desired count is within the acceptable range"));
    }
}

/* Scale the target, unless admission has just refused that. `why` is for the event. */
static enum err rescale(struct scaling *scaling, int64_t replicas, struct bytes why)
{
    const struct scale_target *target = &scaling->target;
    struct bytes refusal = scaling->input->refusal;
    struct tree *tree = &scaling->tree;
    struct bytes event =
        text_format(tree->arena, "New size: %lld; reason: %.*s", (long long)replicas, TEXT_OF(why));
    struct doc after;

    if (refusal.size > 0) {
        autoscaler_set_condition(scaling, "AbleToScale", false, "FailedUpdateScale",
            tree_format(tree, "the HPA controller was unable to update the target scale: %.*s",
                TEXT_OF(refusal)));
        record_event(scaling, true, "FailedRescale",
            text_format(tree->arena, "%.*s; error: %.*s", TEXT_OF(event), TEXT_OF(refusal)));
        return ERR_OK;
    }
    after = scale_set(tree, target->kind, &target->doc, replicas);
    TRY(tree->err);
    TRY(reaction_decide(scaling->reaction, DECISION_UPDATE, target->kind, after));
    autoscaler_memory_record(
        &scaling->memory, replicas - target->replicas, (int64_t)(scaling->input->now_ms / 1000));
    scaling->desired = replicas;
    scaling->is_scaled = true;
    autoscaler_set_condition(scaling, "AbleToScale", true, "SucceededRescale",
        tree_format(tree, "the HPA controller was able to update the target scale to %lld",
            (long long)replicas));
    record_event(scaling, false, "SuccessfulRescale", event);
    return ERR_OK;
}

/* Scale the target to the decided replica count, and set the AbleToScale condition. */
static enum err apply_decision(
    struct scaling *scaling, const struct autoscaler_decision *decision, struct bytes cause)
{
    if (decision->replicas > scaling->target.replicas) {
        return rescale(scaling, decision->replicas,
            text_format(scaling->input->arena, "%.*s above target", TEXT_OF(cause)));
    }
    if (decision->replicas < scaling->target.replicas) {
        return rescale(scaling, decision->replicas, bytes_of_string("All metrics below target"));
    }
    scaling->desired = decision->replicas;
    if (decision->stabilized != NULL) {
        autoscaler_set_condition(scaling, "AbleToScale", true, decision->stabilized,
            doc_text(strcmp(decision->stabilized, "ScaleUpStabilized") == 0
                         ? "recent recommendations were lower than current one, applying the "
                           "lowest recent recommendation"
                         : "recent recommendations were higher than current one, applying the "
                           "highest recent recommendation"));
    } else {
        autoscaler_set_condition(scaling, "AbleToScale", true, "ReadyForNewScale",
            doc_text("recommended size matches current size"));
    }
    return ERR_OK;
}

/* A reconcile without a recommendation ends the previous one. */
static void end_recommendation(struct scaling *scaling)
{
    autoscaler_memory_pause(
        &scaling->memory, scaling->target.replicas, (int64_t)(scaling->input->now_ms / 1000));
}

static void set_inactive(struct scaling *scaling, const char *reason, struct doc message)
{
    autoscaler_set_condition(scaling, "AbleToScale", true, "SucceededGetScale",
        doc_text("the HPA controller was able to get the target's current scale"));
    autoscaler_set_condition(scaling, "ScalingActive", false, reason, message);
}

/* Two HPAs for the same pods would undo each other's changes. Returns true if it has reported that.
 */
static bool report_duplicate(struct scaling *scaling)
{
    struct bytes other = autoscaler_find_duplicate(scaling);
    struct doc message;

    if (other.size == 0) {
        return false;
    }
    message = tree_format(
        &scaling->tree, "the target's pods are also controlled by the HPA %.*s", TEXT_OF(other));
    set_inactive(scaling, "AmbiguousSelector", message);
    record_event(scaling, true, "AmbiguousSelector", doc_bytes(&message));
    return true;
}

static void report_failure(struct scaling *scaling, const struct summary *summary)
{
    end_recommendation(scaling);
    set_inactive(scaling, summary->failure_reason,
        tree_format(&scaling->tree, "the HPA was unable to compute the replica count: %.*s",
            TEXT_OF(summary->failure)));
    record_event(scaling, true, "FailedComputeMetricsReplicas",
        text_format(scaling->input->arena,
            "invalid metrics (%u invalid out of %u), first error is: %.*s", summary->failures,
            GET_COUNT(&scaling->doc, HorizontalPodAutoscaler.spec.metrics),
            TEXT_OF(summary->failure)));
}

static enum err follow_metrics(struct scaling *scaling, const struct summary *summary)
{
    const struct autoscaler_limits limits = {
        .least = GET_INT(&scaling->doc, HorizontalPodAutoscaler.spec.minReplicas),
        .most = GET_INT(&scaling->doc, HorizontalPodAutoscaler.spec.maxReplicas),
        .behavior = GET(&scaling->doc, HorizontalPodAutoscaler.spec.behavior),
        .now_s = (int64_t)(scaling->input->now_ms / 1000)};
    int64_t current = scaling->target.replicas;
    struct autoscaler_decision decision;

    if (summary->failures > 0) {
        record_event(scaling, true, summary->failure_reason, summary->failure);
    }
    /* A failed metric might need more replicas than the others, so it prevents scaling down. */
    if (summary->replicas < (summary->failures > 0 ? current : 0)) {
        report_failure(scaling, summary);
        return ERR_OK;
    }
    decision = autoscaler_rule_decide(&scaling->memory, &limits, current, summary->replicas);
    if (decision.replicas != current && report_duplicate(scaling)) {
        return ERR_OK;
    }
    autoscaler_set_condition(scaling, "ScalingActive", true, "ValidMetricFound",
        tree_format(&scaling->tree,
            "the HPA was able to successfully calculate a replica count from %.*s",
            TEXT_OF(summary->cause)));
    set_limited_condition(scaling, decision.limited);
    return apply_decision(scaling, &decision, summary->cause);
}

static enum err reconcile_metrics(struct scaling *scaling)
{
    struct summary summary;

    scaling->scaled_ms = read_scaled_ms(scaling);
    scaling->more =
        tolerance_of(scaling, FIELD(HorizontalPodAutoscaler.spec.behavior.scaleUp.tolerance));
    scaling->less =
        tolerance_of(scaling, FIELD(HorizontalPodAutoscaler.spec.behavior.scaleDown.tolerance));
    summary = evaluate_metrics(scaling);
    if (!must_wait(scaling, &summary)) {
        TRY(follow_metrics(scaling, &summary));
        return autoscaler_write_status(scaling);
    }
    /* A user has started the target, and may stop it again before any sample arrives. */
    if (scaling->target.replicas > 0 &&
        condition_is_true(&scaling->doc, AUTOSCALER_SCALED_TO_ZERO)) {
        scaling->desired = scaling->target.replicas;
        return autoscaler_write_status(scaling);
    }
    /* After an edit, clients would show a former metric's value for the one in its place. */
    return GET_COUNT(&scaling->doc, HorizontalPodAutoscaler.status.currentMetrics) > 0 &&
                   autoscaler_has_other_metrics(scaling)
               ? autoscaler_write_status(scaling)
               : ERR_OK;
}

static void report_missing_target(struct scaling *scaling)
{
    const struct doc *reference = GET(&scaling->doc, HorizontalPodAutoscaler.spec.scaleTargetRef);
    struct doc text = tree_format(&scaling->tree, "%.*s \"%.*s\" not found, or it has no scale",
        TEXT_OF(GET_TEXT(reference, CrossVersionObjectReference.kind)),
        TEXT_OF(GET_TEXT(reference, CrossVersionObjectReference.name)));

    autoscaler_set_condition(scaling, "AbleToScale", false, "FailedGetScale",
        tree_format(&scaling->tree,
            "the HPA controller was unable to get the target's current scale: %.*s",
            TEXT_OF(doc_bytes(&text))));
    record_event(scaling, true, "FailedGetScale", doc_bytes(&text));
    if (scaling->memory.recommended != AUTOSCALER_NEVER) {
        end_recommendation(scaling);
    }
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct scaling scaling;
    int64_t least, most;

    TRY(autoscaler_begin(&scaling, input));
    if (scaling.doc.type != DOC_OBJECT) {
        return ERR_OK;
    }
    scaling.reaction = out_reaction;
    out_reaction->again_ms = input->now_ms + SYNC_PERIOD_MS;
    autoscaler_read_memory(&scaling);
    scaling.desired = GET_INT(&scaling.doc, HorizontalPodAutoscaler.status.desiredReplicas);
    least = GET_INT(&scaling.doc, HorizontalPodAutoscaler.spec.minReplicas);
    most = GET_INT(&scaling.doc, HorizontalPodAutoscaler.spec.maxReplicas);
    if (scaling.target.object == NULL) {
        report_missing_target(&scaling);
    } else if (autoscaler_reference_is_disabled(&scaling.doc, &scaling.target)) {
        end_recommendation(&scaling);
        scaling.desired = 0;
        set_inactive(&scaling, "ScalingDisabled",
            doc_text("scaling is disabled since the replica count of the target is zero"));
    } else if (scaling.target.replicas > most) {
        end_recommendation(&scaling);
        TRY(rescale(
            &scaling, most, bytes_of_string("Current number of replicas above Spec.MaxReplicas")));
    } else if (scaling.target.replicas < least) {
        end_recommendation(&scaling);
        TRY(rescale(
            &scaling, least, bytes_of_string("Current number of replicas below Spec.MinReplicas")));
    } else {
        return reconcile_metrics(&scaling);
    }
    return autoscaler_write_status(&scaling);
}

const struct reactor autoscaler_reactor = {.name = "horizontal-pod-autoscaler",
    .version = 12,
    .simulation = REACTOR_LATE,
    .on_change = on_change,
    .measure = measure,
    .react = react};
