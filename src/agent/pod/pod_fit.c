/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/pod_fit.h"

#include <stdio.h>

#include "agent/eviction/eviction_rank.h"
#include "schema/field/field.h"
#include "schema/pod/pod_resources.h"

/* Keeps the sum over all pods of a node from overflowing. */
#define REQUEST_MAX (INT64_C(1) << 50)

enum { PER_MILLE = 1000 };

static const struct {
    const char *name, *reason;
} resources[POD_FIT_RESOURCES] = {{"pods", "OutOfpods"}, {"cpu", "OutOfcpu"},
    {"memory", "OutOfmemory"}, {"ephemeral-storage", "OutOfephemeral-storage"}};

static int64_t request_of(const struct pod_spec *spec, enum pod_fit_resource resource)
{
    struct quantity amount;
    int64_t units;

    if (resource == POD_FIT_PODS) {
        return 1;
    }
    amount =
        pod_resources_of_pod(GET(spec->pod, Pod.spec), "requests", resources[resource].name).amount;
    units = resource == POD_FIT_CPU ? quantity_millis(&amount) : quantity_units(&amount);
    return units < REQUEST_MAX ? units : REQUEST_MAX;
}

void pod_fit_init(struct pod_fit *fit, const struct host_facts *host, const struct pod_spec *spec)
{
    *fit = (struct pod_fit){
        .capacity = {host->pods, host_facts_allocatable_cpu(host),
            host_facts_allocatable_memory(host), host_facts_allocatable_disk(host)}};
    for (unsigned i = 0; i < POD_FIT_RESOURCES; i++) {
        fit->wanted[i] = request_of(spec, i);
    }
}

void pod_fit_add(struct pod_fit *fit, const struct pod_spec *other)
{
    for (unsigned i = 0; i < POD_FIT_RESOURCES; i++) {
        fit->used[i] += fit->wanted[i] > 0 ? request_of(other, i) : 0;
    }
}

static int64_t missing_of(const struct pod_fit *fit, enum pod_fit_resource resource)
{
    return fit->wanted[resource] + fit->used[resource] - fit->capacity[resource];
}

const char *pod_fit_check(const struct pod_fit *fit, char out_message[POD_MESSAGE_MAX])
{
    for (unsigned i = 0; i < POD_FIT_RESOURCES; i++) {
        if (missing_of(fit, i) > 0) {
            (void)snprintf(out_message, POD_MESSAGE_MAX,
                "Node didn't have enough resource: %s, requested: %lld, used: %lld, capacity: %lld",
                resources[i].name, (long long)fit->wanted[i], (long long)fit->used[i],
                (long long)fit->capacity[i]);
            return resources[i].reason;
        }
    }
    return NULL;
}

bool pod_fit_may_preempt(const struct pod_spec *spec, const struct pod_spec *other)
{
    return eviction_rank_is_critical(spec) &&
           GET_INT(spec->pod, Pod.spec.priority) > GET_INT(other->pod, Pod.spec.priority);
}

/* How much of each shortage the pod's requests cover, in thousandths, rounded up. */
static int64_t relief_of(const struct pod_fit *fit, const struct pod_spec *spec)
{
    int64_t relief = 0;

    for (unsigned i = 0; i < POD_FIT_RESOURCES; i++) {
        int64_t missing = missing_of(fit, i), request = request_of(spec, i);

        if (missing > 0) {
            relief +=
                request >= missing ? PER_MILLE : (request * PER_MILLE + missing - 1) / missing;
        }
    }
    return relief;
}

int pod_fit_class(const struct pod_spec *spec)
{
    const char *name = pod_resources_class(GET(spec->pod, Pod.spec));

    return (strcmp(name, "BestEffort") != 0) + (strcmp(name, "Guaranteed") == 0);
}

bool pod_fit_is_better_victim(
    const struct pod_fit *fit, const struct pod_spec *other, const struct pod_spec *chosen)
{
    int64_t relief = relief_of(fit, other);

    if (relief == 0 || chosen == NULL) {
        return relief > 0;
    }
    if (relief != relief_of(fit, chosen)) {
        return relief > relief_of(fit, chosen);
    }
    if (request_of(other, POD_FIT_MEMORY) != request_of(chosen, POD_FIT_MEMORY)) {
        return request_of(other, POD_FIT_MEMORY) < request_of(chosen, POD_FIT_MEMORY);
    }
    return request_of(other, POD_FIT_CPU) < request_of(chosen, POD_FIT_CPU);
}
