/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/pod/pod_resources.h"

#include "schema/field/field.h"

bool pod_resources_read(const struct doc *resources, const char *part, const char *resource,
    struct quantity *out_amount)
{
    struct bytes text = tree_text(doc_get(resources, bytes_of_string(part)), resource);

    return text.size > 0 && quantity_parse(text, out_amount) == ERR_OK && out_amount->nanos > 0;
}

static void raise_to(struct quantity *most, const struct quantity *amount)
{
    if (quantity_compare(amount, most) > 0) {
        *most = *amount;
    }
}

struct pod_resources pod_resources_of_containers(
    const struct doc *spec, const char *part, const char *resource)
{
    const struct doc *init_containers = GET(spec, PodSpec.initContainers);
    const struct doc *containers = GET(spec, PodSpec.containers);
    struct pod_resources sum = {.is_whole = tree_count(containers) > 0};
    struct quantity most = {0};

    for (uint32_t i = 0; i < tree_count(init_containers) + tree_count(containers); i++) {
        bool is_init = i < tree_count(init_containers);
        const struct doc *container = is_init
                                          ? &init_containers->elements[i]
                                          : &containers->elements[i - tree_count(init_containers)];
        bool runs_to_completion = is_init && !TEXT_IS(container, Container.restartPolicy, "Always");
        struct quantity amount, together;

        if (!pod_resources_read(GET(container, Container.resources), part, resource, &amount)) {
            sum.is_whole = false;
            continue;
        }
        sum.is_any = true;
        together = quantity_add(&sum.amount, &amount);
        if (runs_to_completion) {
            raise_to(&most, &together);
        } else {
            sum.amount = together;
        }
    }
    raise_to(&sum.amount, &most);
    return sum;
}

struct pod_resources pod_resources_of_pod(
    const struct doc *spec, const char *part, const char *resource)
{
    struct pod_resources sum = pod_resources_of_containers(spec, part, resource);
    struct bytes text = tree_text(GET(spec, PodSpec.overhead), resource);
    struct quantity own, overhead;

    if (pod_resources_read(GET(spec, PodSpec.resources), part, resource, &own)) {
        sum = (struct pod_resources){.amount = own, .is_any = true, .is_whole = true};
    }
    if ((sum.is_any || strcmp(part, "requests") == 0) && text.size > 0 &&
        quantity_parse(text, &overhead) == ERR_OK) {
        sum.amount = quantity_add(&sum.amount, &overhead);
    }
    return sum;
}

/* -- Quality of service ------------------------------------------------------------------------ */

/* Running totals for the QoS class. Index 0 is CPU, and index 1 memory. */
struct qos_totals {
    struct quantity requests[2];
    struct quantity limits[2];
    bool has_any;
    bool is_guaranteed; /* Every container so far has both limits. */
};

static void add_to_totals(struct qos_totals *qos_totals, const struct doc *resources)
{
    static const char *const names[] = {"cpu", "memory"};

    for (unsigned i = 0; i < 2; i++) {
        struct quantity request, limit;
        bool has_request = pod_resources_read(resources, "requests", names[i], &request);
        bool has_limit = pod_resources_read(resources, "limits", names[i], &limit);

        if (has_limit && !has_request) {
            request = limit; /* A request defaults to the limit. */
        }
        if (has_limit || has_request) {
            qos_totals->requests[i] = quantity_add(&qos_totals->requests[i], &request);
            qos_totals->has_any = true;
        }
        if (has_limit) {
            qos_totals->limits[i] = quantity_add(&qos_totals->limits[i], &limit);
        } else {
            qos_totals->is_guaranteed = false;
        }
    }
}

const char *pod_resources_class(const struct doc *spec)
{
    static const field_id lists[] = {FIELD(PodSpec.initContainers), FIELD(PodSpec.containers)};
    const struct doc *own = GET(spec, PodSpec.resources);
    struct qos_totals qos_totals = {.is_guaranteed = true};

    if (GET_COUNT(own, ResourceRequirements.requests) +
            GET_COUNT(own, ResourceRequirements.limits) >
        0) {
        add_to_totals(&qos_totals, own);
    } else {
        for (unsigned i = 0; i < 2; i++) {
            const struct doc *containers = field_get(spec, lists[i]);

            FOR_EACH (container, containers) {
                add_to_totals(&qos_totals, GET(container, Container.resources));
            }
        }
    }
    if (!qos_totals.has_any) {
        return "BestEffort";
    }
    return qos_totals.is_guaranteed &&
                   quantity_compare(&qos_totals.requests[0], &qos_totals.limits[0]) == 0 &&
                   quantity_compare(&qos_totals.requests[1], &qos_totals.limits[1]) == 0
               ? "Guaranteed"
               : "Burstable";
}
