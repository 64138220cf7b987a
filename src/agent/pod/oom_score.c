/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/oom_score.h"

#include <string.h>

#include "schema/field/field.h"
#include "schema/pod/pod_resources.h"

#define NODE_CRITICAL_PRIORITY 2000001000

enum { SCORE_MAX = 1000, SCORE_GUARANTEED = -997 };

static int64_t request_of(const struct doc *resources)
{
    struct quantity request;

    return pod_resources_read(resources, "requests", "memory", &request) ? quantity_units(&request)
                                                                         : 0;
}

/* Returns each container's equal share of the pod-level memory request that remains after
 * subtracting the containers' own requests. */
static int64_t share_of(const struct pod_spec *spec)
{
    const struct doc *doc = GET(spec->pod, Pod.spec);
    int64_t rest = request_of(GET(doc, PodSpec.resources));
    int64_t count = 0;

    for (uint32_t i = 0; i < spec->count && !spec->containers[i].is_ephemeral; i++) {
        rest -= request_of(GET(spec->containers[i].doc, Container.resources));
        count++;
    }
    return rest > 0 && count > 0 ? rest / count : 0;
}

/* The smallest request of a regular container. A sidecar is protected at least as well as that
 * container. */
static int64_t least_served(const struct pod_spec *spec)
{
    int64_t least = INT64_MAX;

    for (uint32_t i = 0; i < spec->count; i++) {
        const struct pod_spec_container *container = &spec->containers[i];

        if (!container->is_init && !container->is_ephemeral) {
            int64_t request = request_of(GET(container->doc, Container.resources));

            least = request < least ? request : least;
        }
    }
    return least == INT64_MAX ? 0 : least;
}

int oom_score_of(const struct pod_spec *spec, uint32_t container, int64_t memory)
{
    const struct doc *doc = GET(spec->pod, Pod.spec);
    const char *class = pod_resources_class(doc);
    int64_t request = request_of(GET(spec->containers[container].doc, Container.resources));
    int64_t score;

    if (strcmp(class, "Guaranteed") == 0 ||
        GET_INT(doc, PodSpec.priority) >= NODE_CRITICAL_PRIORITY) {
        return SCORE_GUARANTEED;
    }
    if (strcmp(class, "BestEffort") == 0) {
        return SCORE_MAX;
    }
    if (spec->containers[container].is_sidecar && least_served(spec) > request) {
        request = least_served(spec);
    }
    request += share_of(spec);
    score = memory <= 0 || request > memory ? 0 : SCORE_MAX - SCORE_MAX * request / memory;
    /* A Burstable pod always ranks between Guaranteed and BestEffort. */
    if (score < SCORE_MAX + SCORE_GUARANTEED) {
        return SCORE_MAX + SCORE_GUARANTEED;
    }
    return score >= SCORE_MAX ? SCORE_MAX - 1 : (int)score;
}
