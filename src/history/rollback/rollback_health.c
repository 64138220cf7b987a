/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/rollback_health.h"

#include "base/doc_msgpack.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "schema/builtin.h"
#include "schema/field/field.h"

#include "schema/field/condition.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

/* The pods that a workload should have, and those that it has. */
struct counts {
    int64_t desired, desired_updated;
    int64_t total, updated, available;
};

bool rollback_health_applies(const struct schema_kind *kind)
{
    switch (kind->builtin) {
    case KIND_DAEMON_SET:
    case KIND_DEPLOYMENT:
    case KIND_JOB:
    case KIND_POD:
    case KIND_REPLICA_SET:
    case KIND_REPLICATION_CONTROLLER:
    case KIND_STATEFUL_SET:
        return true;
    default:
        return kind->custom != NULL;
    }
}

static enum rollback_health job_health(const struct doc *job, struct bytes *out_why)
{
    if (condition_is_true(job, "Failed")) {
        *out_why = GET_TEXT(condition_find(job, "Failed"), JobCondition.message);
        return ROLLBACK_FAILED;
    }
    *out_why = bytes_of_string("has not completed");
    return condition_is_true(job, "Complete") || GET_BOOL(job, Workload.spec.suspend)
               ? ROLLBACK_HEALTHY
               : ROLLBACK_WAITING;
}

static enum rollback_health pod_health(const struct doc *pod, struct bytes *out_why)
{
    struct bytes phase = GET_TEXT(pod, Pod.status.phase);

    if (text_is(phase, "Failed")) {
        *out_why = bytes_of_string("its phase is Failed");
        return ROLLBACK_FAILED;
    }
    *out_why = bytes_of_string("is not ready");
    return text_is(phase, "Succeeded") || condition_is_true(pod, "Ready") ? ROLLBACK_HEALTHY
                                                                          : ROLLBACK_WAITING;
}

static struct counts count_pods(enum builtin kind, const struct doc *workload)
{
    const struct doc *spec = GET(workload, Workload.spec), *status = GET(workload, Workload.status);
    const struct doc *strategy = GET(spec, WorkloadSpec.updateStrategy);
    struct counts counts = {.desired = GET_INT(spec, WorkloadSpec.replicas),
        .total = GET_INT(status, WorkloadStatus.replicas),
        .updated = GET_INT(status, WorkloadStatus.updatedReplicas),
        .available = GET_INT(status, WorkloadStatus.availableReplicas)};

    if (kind == KIND_DAEMON_SET) {
        counts.desired = counts.total = GET_INT(status, WorkloadStatus.desiredNumberScheduled);
        counts.updated = GET_INT(status, WorkloadStatus.updatedNumberScheduled);
        counts.available = GET_INT(status, WorkloadStatus.numberAvailable);
    }
    if (kind != KIND_REPLICA_SET && kind != KIND_REPLICATION_CONTROLLER &&
        !TEXT_IS(strategy, StatefulSetUpdateStrategy.type, "OnDelete") &&
        !GET_BOOL(spec, WorkloadSpec.paused)) {
        counts.desired_updated =
            counts.desired - GET_INT(strategy, StatefulSetUpdateStrategy.rollingUpdate.partition);
    }
    return counts;
}

static enum rollback_health replicas_health(
    enum builtin kind, const struct doc *workload, struct arena *arena, struct bytes *out_why)
{
    const struct doc *progress = condition_find(workload, "Progressing");
    const struct counts counts = count_pods(kind, workload);

    if (GET_INT(workload, Workload.status.observedGeneration) <
        GET_INT(workload, Workload.metadata.generation)) {
        *out_why = bytes_of_string("its controller has not seen the change");
    } else if (TEXT_IS(progress, DeploymentCondition.reason, "ProgressDeadlineExceeded")) {
        *out_why = bytes_of_string("its progress deadline was exceeded");
        return ROLLBACK_FAILED;
    } else if (counts.updated < counts.desired_updated) {
        *out_why = text_format(arena, "%lld of %lld pods are updated", (long long)counts.updated,
            (long long)counts.desired_updated);
    } else if (counts.available < counts.desired) {
        *out_why = text_format(arena, "%lld of %lld pods are available",
            (long long)counts.available, (long long)counts.desired);
    } else if (counts.total > counts.desired) {
        *out_why = bytes_of_string("old pods are still running");
    } else {
        return ROLLBACK_HEALTHY;
    }
    return ROLLBACK_WAITING;
}

enum rollback_health rollback_health_of(
    const struct object *object, struct arena *arena, struct bytes *out_why)
{
    const struct object_key key = lookup_key(object);
    const struct schema_kind *kind = object_doc_kind(&key);
    struct doc doc;

    if (kind == NULL || !rollback_health_applies(kind)) {
        return ROLLBACK_HEALTHY;
    }
    if (object_doc_of(object, kind, 0, arena, &doc) != ERR_OK) {
        *out_why = bytes_of_string("cannot be read");
        return ROLLBACK_WAITING;
    }
    return kind->builtin == KIND_JOB   ? job_health(&doc, out_why)
           : kind->builtin == KIND_POD ? pod_health(&doc, out_why)
                                       : replicas_health(kind->builtin, &doc, arena, out_why);
}

static bool is_outdated(const struct doc *report, int64_t generation)
{
    const struct doc *observed = GET(report, Condition.observedGeneration);

    return observed != NULL && observed->type == DOC_INT && observed->integer != generation;
}

static enum rollback_health condition_health(const struct doc *condition, int64_t generation)
{
    struct bytes type = GET_TEXT(condition, Condition.type);
    bool is_true = TEXT_IS(condition, Condition.status, "True");

    if (text_is(type, "Stalled") && is_true) {
        return is_outdated(condition, generation) ? ROLLBACK_WAITING : ROLLBACK_FAILED;
    }
    if (text_is(type, "Ready")) {
        return is_true && !is_outdated(condition, generation) ? ROLLBACK_HEALTHY : ROLLBACK_WAITING;
    }
    return text_is(type, "Reconciling") && is_true ? ROLLBACK_WAITING : ROLLBACK_HEALTHY;
}

enum rollback_health rollback_health_of_custom(
    const struct object *object, struct arena *arena, struct bytes *out_why)
{
    const struct bytes packed = object_peek_value(object, "status", NULL);
    const int64_t generation = object_peek_int(object, "metadata", "generation");
    enum rollback_health worst = ROLLBACK_HEALTHY;
    struct doc status = doc_null();

    if (object_peek_has(object, "metadata", "deletionTimestamp")) {
        *out_why = bytes_of_string("is being deleted");
        return ROLLBACK_WAITING;
    }
    if (packed.size > 0 && doc_msgpack_decode(packed, arena, &status, NULL) != ERR_OK) {
        *out_why = bytes_of_string("cannot be read");
        return ROLLBACK_WAITING;
    }
    if (is_outdated(&status, generation)) {
        *out_why = bytes_of_string("its controller has not seen the change");
        return ROLLBACK_WAITING;
    }
    FOR_EACH (condition, GET_LIST(&status, ObjectStatus.conditions)) {
        enum rollback_health health = condition_health(condition, generation);
        /* Use the reason and not the message, because this text goes into an Event, which more
         * users may read. */
        struct bytes reason = is_outdated(condition, generation)
                                  ? bytes_of_string("of an older generation")
                                  : GET_TEXT(condition, Condition.reason);

        if (health > worst) {
            worst = health;
            *out_why =
                text_format(arena, "%.*s=%.*s%s%.*s", TEXT_OF(GET_TEXT(condition, Condition.type)),
                    TEXT_OF(GET_TEXT(condition, Condition.status)), reason.size > 0 ? ", " : "",
                    TEXT_OF(reason));
        }
    }
    return worst;
}
