/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/autoscaler_check.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/try.h"
#include "base/utf8.h"
#include "cli/console_query.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"

#define NAME "autoscalers"

enum { ARENA_MAX = 64 << 20, PAGE = 500, REASON_MAX = 64 };

/* Namespaces and names of autoscalers are DNS names, so the command needs no quoting. */
static void add_problem(struct autoscaler_check *check, enum autoscaler_problem problem,
    const struct object_key *key, struct bytes why)
{
    struct doctor_finding *example = &check->problems[problem].example;

    if (check->problems[problem].count++ > 0) {
        return;
    }
    why.size = utf8_valid_size(bytes_of(why.base, why.size < REASON_MAX ? why.size : REASON_MAX));
    (void)snprintf(example->text, sizeof example->text, "%.*s/%.*s (%.*s)", TEXT_OF(key->namespace),
        TEXT_OF(key->name), TEXT_OF(why));
    (void)snprintf(example->next, sizeof example->next, "kubectl describe hpa %.*s -n %.*s",
        TEXT_OF(key->name), TEXT_OF(key->namespace));
}

static bool has_unknown_value(const struct doc *autoscaler)
{
    FOR_EACH (metric, GET_LIST(autoscaler, HorizontalPodAutoscaler.status.currentMetrics)) {
        if (GET_TEXT(metric, MetricStatus.type).size == 0) {
            return true;
        }
    }
    return false;
}

void autoscaler_check_add(
    struct autoscaler_check *check, const struct object_key *key, const struct doc *autoscaler)
{
    const struct doc *able = condition_find(autoscaler, "AbleToScale");
    const struct doc *active = condition_find(autoscaler, "ScalingActive");
    struct bytes reason = GET_TEXT(active, Condition.reason);

    check->count++;
    if (TEXT_IS(able, Condition.status, "False")) {
        add_problem(check, AUTOSCALER_CANNOT_SCALE, key, GET_TEXT(able, Condition.reason));
    } else if (active == NULL) {
        add_problem(check, AUTOSCALER_IS_UNKNOWN, key, bytes_of_string("not evaluated yet"));
    } else if (text_begins(reason, "FailedGet")) {
        add_problem(check, AUTOSCALER_LACKS_METRIC, key, reason);
    } else if (TEXT_IS(active, Condition.status, "False") && !text_is(reason, "ScalingDisabled")) {
        add_problem(check, AUTOSCALER_CANNOT_SCALE, key, reason);
    } else if (has_unknown_value(autoscaler)) {
        add_problem(check, AUTOSCALER_LACKS_METRIC, key, bytes_of_string("it cannot scale down"));
    }
}

void autoscaler_check_report(
    const struct autoscaler_check *check, doctor_finding_fn on_finding, void *data)
{
    static const char *const texts[AUTOSCALER_PROBLEMS] = {
        [AUTOSCALER_LACKS_METRIC] = "with a missing metric",
        [AUTOSCALER_CANNOT_SCALE] = "unable to scale",
        [AUTOSCALER_IS_UNKNOWN] = "in an unknown state"};
    struct doctor_finding fine = {.name = NAME};
    bool has_problem = false;

    for (size_t i = 0; i < AUTOSCALER_PROBLEMS; i++) {
        struct doctor_finding finding = check->problems[i].example;

        if (check->problems[i].count == 0) {
            continue;
        }
        finding.name = NAME;
        finding.state = DOCTOR_WARNING;
        (void)snprintf(finding.text, sizeof finding.text, "%u of %u %s, such as %.400s",
            check->problems[i].count, check->count, texts[i], check->problems[i].example.text);
        on_finding(data, &finding);
        has_problem = true;
    }
    if (!has_problem && check->count > 0) {
        (void)snprintf(fine.text, sizeof fine.text,
            "%u checked; none reports a missing metric or a failure to scale", check->count);
        on_finding(data, &fine);
    }
}

static enum err on_record(void *data, const struct state_record *record, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct object_key key;
    struct doc autoscaler;

    TRY(object_key_decode(record->key, &key));
    TRY(doc_msgpack_decode(record->body, &arena, &autoscaler, error));
    autoscaler_check_add(data, &key, &autoscaler);
    return ERR_OK;
}

enum err autoscaler_check_run(
    struct console *console, doctor_finding_fn on_finding, void *data, struct error *error)
{
    const struct state_query query = {.kind = STATE_QUERY_LIST,
        .key = object_key_of("autoscaling", "horizontalpodautoscalers", "", ""),
        .limit = PAGE};
    struct autoscaler_check check = {0};

    TRY(console_query_read(console, &query, on_record, &check, error));
    autoscaler_check_report(&check, on_finding, data);
    return ERR_OK;
}
