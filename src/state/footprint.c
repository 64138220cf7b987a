/* SPDX-License-Identifier: Apache-2.0 */
#include "state/footprint.h"

#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "schema/quantity.h"

/* The requests that kube-scheduler assumes when it scores a container without any. */
enum { DEFAULT_CPU = 100, DEFAULT_MEMORY = 200 << 20 };

enum { CPU, MEMORY, COMMON };

const struct pick footprint_resources[] = {{"requests", NULL}, {NULL, NULL}};
const struct pick footprint_container[] = {{"resources", footprint_resources}, {"ports", NULL},
    {"restartPolicy", NULL}, {"image", NULL}, {"name", NULL}, {NULL, NULL}};
const struct pick footprint_container_status[] = {
    {"name", NULL}, {"resources", footprint_resources}, {"allocatedResources", NULL}, {NULL, NULL}};
const struct pick footprint_condition[] = {{"type", NULL}, {"reason", NULL}, {NULL, NULL}};

/* Indexed like footprint.amounts. */
struct amounts {
    int64_t of[FOOTPRINT_RESOURCES_MAX];
};

int64_t footprint_sum(int64_t a, int64_t b)
{
    int64_t sum;

    return __builtin_add_overflow(a, b, &sum) ? INT64_MAX : sum;
}

int64_t footprint_amount_of(struct bytes resource, const struct doc *value)
{
    bool is_cpu = text_is(resource, "cpu");
    struct quantity quantity;

    if (value->type != DOC_STRING || quantity_parse(doc_bytes(value), &quantity) != ERR_OK) {
        return value->type == DOC_INT ? value->integer * (is_cpu ? 1000 : 1) : 0;
    }
    return is_cpu ? quantity_millis(&quantity) : quantity_units(&quantity);
}

/* Return the index of a resource, adding it if it is new; FOOTPRINT_RESOURCES_MAX if the table is
 * full. */
static uint32_t index_of(struct footprint *footprint, struct bytes name)
{
    for (uint32_t i = 0; i < footprint->amounts_count; i++) {
        if (bytes_are_equal(footprint->amounts[i].resource, name)) {
            return i;
        }
    }
    if (footprint->amounts_count < FOOTPRINT_RESOURCES_MAX) {
        footprint->amounts[footprint->amounts_count].resource = name;
        return footprint->amounts_count++;
    }
    return FOOTPRINT_RESOURCES_MAX;
}

static void read_amounts(
    struct footprint *footprint, const struct doc *map, struct amounts *amounts)
{
    for (uint32_t i = 0; i < tree_count(map); i++) {
        struct bytes name = doc_key(&map->members[i]);
        uint32_t index = index_of(footprint, name);

        if (index < FOOTPRINT_RESOURCES_MAX) {
            amounts->of[index] = footprint_amount_of(name, &map->members[i].value);
        } else {
            footprint->is_cut = true;
        }
    }
}

static void add(struct amounts *to, const struct amounts *amounts)
{
    for (uint32_t i = 0; i < FOOTPRINT_RESOURCES_MAX; i++) {
        to->of[i] = footprint_sum(to->of[i], amounts->of[i]);
    }
}

static void raise_to(struct amounts *to, const struct amounts *amounts)
{
    for (uint32_t i = 0; i < FOOTPRINT_RESOURCES_MAX; i++) {
        to->of[i] = to->of[i] > amounts->of[i] ? to->of[i] : amounts->of[i];
    }
}

static struct amounts requests_of(struct footprint *footprint, const struct doc *container)
{
    struct amounts amounts = {0};

    read_amounts(footprint, GET(container, Container.resources.requests), &amounts);
    return amounts;
}

/* The effective request is the sum over the app containers, or the largest init container if that
 * is more. Sidecars count towards both (Kubernetes, "Init containers", "Sidecar containers", "Pod
 * overhead"). */
void footprint_read(const struct doc *spec, struct footprint *out_footprint)
{
    struct amounts sidecars = {0}, peak = {0}, all, overhead = {0};
    struct footprint *footprint = out_footprint;

    *footprint = (struct footprint){.amounts_count = COMMON};
    footprint->amounts[CPU].resource = bytes_of_string("cpu");
    footprint->amounts[MEMORY].resource = bytes_of_string("memory");
    FOR_EACH (item, GET_LIST(spec, PodSpec.initContainers)) {
        struct amounts amounts = requests_of(footprint, item);

        if (text_is(GET_TEXT(item, Container.restartPolicy), "Always")) {
            add(&sidecars, &amounts);
            raise_to(&peak, &sidecars);
        } else {
            add(&amounts, &sidecars);
            raise_to(&peak, &amounts);
        }
    }
    all = sidecars;
    FOR_EACH (container, GET_LIST(spec, PodSpec.containers)) {
        struct amounts amounts = requests_of(footprint, container);

        add(&all, &amounts);
        footprint->usual_cpu += amounts.of[CPU] == 0 ? DEFAULT_CPU : 0;
        footprint->usual_memory += amounts.of[MEMORY] == 0 ? DEFAULT_MEMORY : 0;
    }
    raise_to(&all, &peak);
    read_amounts(footprint, GET(spec, PodSpec.resources.requests), &all);
    read_amounts(footprint, GET(spec, PodSpec.overhead), &overhead);
    add(&all, &overhead);
    footprint->usual_cpu = footprint_sum(footprint->usual_cpu, all.of[CPU]);
    footprint->usual_memory = footprint_sum(footprint->usual_memory, all.of[MEMORY]);
    for (uint32_t i = 0; i < footprint->amounts_count; i++) {
        footprint->amounts[i].amount = all.of[i];
    }
}

/* -- Ports ------------------------------------------------------------------------------------- */

static enum err add_port(
    const struct doc *port, struct arena *arena, struct footprint_port **ports, uint32_t *count)
{
    struct footprint_port *items;

    if (GET_INT(port, ContainerPort.hostPort) == 0) {
        return ERR_OK;
    }
    items = *ports;
    if ((*count & (*count - 1)) == 0) { /* The array is full at 0 and at each power of two. */
        items = arena_alloc_array(arena, *count == 0 ? 1 : 2 * (size_t)*count, sizeof *items);
        if (items == NULL) {
            return arena_refusal(arena, 2 * (size_t)*count * sizeof *items);
        }
        if (*count > 0) {
            memcpy(items, *ports, *count * sizeof *items);
        }
        *ports = items;
    }
    items[*count] = (struct footprint_port){.address = GET_TEXT(port, ContainerPort.hostIP),
        .protocol = GET_TEXT(port, ContainerPort.protocol),
        .port = GET_INT(port, ContainerPort.hostPort)};
    if (text_is(items[*count].address, "0.0.0.0")) {
        items[*count].address = bytes_of(NULL, 0);
    }
    ++*count;
    return ERR_OK;
}

enum err footprint_read_ports(const struct doc *spec, struct arena *arena,
    struct footprint_port **out_ports, uint32_t *out_count)
{
    static const field_id lists[] = {FIELD(PodSpec.containers), FIELD(PodSpec.initContainers)};

    *out_ports = NULL;
    *out_count = 0;
    for (unsigned i = 0; i < 2; i++) {
        const struct doc *containers = field_get(spec, lists[i]);

        for (uint32_t j = 0; j < tree_count(containers); j++) {
            const struct doc *ports = GET(&containers->elements[j], Container.ports);

            for (uint32_t k = 0; k < tree_count(ports); k++) {
                TRY(add_port(&ports->elements[k], arena, out_ports, out_count));
            }
        }
    }
    return ERR_OK;
}
