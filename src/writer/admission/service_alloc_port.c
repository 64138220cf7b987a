/* SPDX-License-Identifier: Apache-2.0 */
/*
 * NodePort allocation: allocates and releases the node ports of a Service, including its
 * healthCheckNodePort.
 */
#include "writer/admission/service_alloc_impl.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "schema/network/system_ports.h"
#include "state/object_peek.h"
#include "state/view_config.h"

#define GROUP "reckon.dev"
#define RESOURCE "nodeports"

enum {
    NUMBER_COUNT = 65536,
    API_PORT = 6443,
    STATIC_MIN = 16,
    STATIC_MAX = 128,
    STATIC_SHARE = 32
};

struct port_set {
    uint8_t bits[NUMBER_COUNT / 8];
};

/* The NodePort allocation state of one Service. */
struct claims {
    struct port_range range;
    struct port_set had;     /* The old NodePorts, which stay valid if the range changes. */
    struct port_set has;     /* The NodePorts after this write. */
    uint16_t *asked, *given; /* Requested and assigned NodePorts, indexed by Service port. */
};

/* Whether the cluster itself uses the port. A wide NodePort range may include such ports. */
static bool is_reserved(int64_t number)
{
    return system_ports_is_reserved(number) || number == API_PORT;
}

static bool is_in(const struct port_set *set, int64_t number)
{
    return number > 0 && number < NUMBER_COUNT && (set->bits[number / 8] & 1 << number % 8) != 0;
}

static void add_to(struct port_set *set, int64_t number)
{
    if (number > 0 && number < NUMBER_COUNT) {
        set->bits[number / 8] |= (uint8_t)(1 << number % 8);
    }
}

static struct object_key key_of(struct allocation *allocation, int64_t number)
{
    return (struct object_key){.group = bytes_of_string(GROUP),
        .resource = bytes_of_string(RESOURCE),
        .name = text_format(allocation->tree->arena, "%lld", (long long)number)};
}

/* -- One port ---------------------------------------------------------------------------------- */

/* Whether a Service with this spec has the port. */
static bool has_port(const struct doc *spec, int64_t number)
{
    FOR_EACH (port, GET_LIST(spec, ServiceSpec.ports)) {
        if (GET_INT(port, ServicePort.nodePort) == number) {
            return true;
        }
    }
    return GET_INT(spec, ServiceSpec.healthCheckNodePort) == number;
}

/* Allocate the port. Returns false if it is in use. */
static bool take(struct allocation *allocation, struct claims *claims, int64_t number)
{
    const struct service_alloc *grant = allocation->grant;
    struct object_key key = key_of(allocation, number);
    const struct object *object = key.name.size == 0 ? NULL : view_get(grant->view, &key);
    struct doc doc = doc_object(), holder = doc_object(), spec = doc_null();

    if (is_in(&claims->had, number)) {
        add_to(&claims->has, number);
        return true;
    }
    if (is_in(&claims->has, number) || allocation->err != ERR_OK ||
        service_alloc_is_given(grant, &key)) {
        return false;
    }
    if (object != NULL) {
        allocation->err =
            service_alloc_holder(grant->view, object_peek_text(object, "spec", "namespace"),
                object_peek_text(object, "spec", "name"), allocation->tree->arena, &spec);
    }
    if (allocation->err != ERR_OK || has_port(&spec, number)) {
        return false;
    }
    tree_set(allocation->tree, &holder, "namespace", doc_string(grant->namespace));
    tree_set(allocation->tree, &holder, "name", doc_string(grant->name));
    tree_set(allocation->tree, &doc, "spec", holder);
    service_alloc_put(allocation, &key, object, &doc);
    add_to(&claims->has, number);
    return allocation->err == ERR_OK;
}

/* Return the size of the band at the start of the range that is preferred for explicit requests
 * (KEP-3668). */
static uint64_t static_band_size(uint64_t count)
{
    uint64_t share = count / STATIC_SHARE;

    if (count <= STATIC_MIN) {
        return 0;
    }
    if (share < STATIC_MIN) {
        return STATIC_MIN;
    }
    if (share < STATIC_MAX) {
        return share;
    }
    return STATIC_MAX;
}

/* Allocate any free port. Returns 0 if there is none. */
static int64_t pick(struct allocation *allocation, struct claims *claims)
{
    uint64_t count = claims->range.last - claims->range.first + 1u, asked = static_band_size(count);
    uint64_t start = service_alloc_random(allocation) % (count - asked);

    for (uint64_t i = 0; i < count && allocation->err == ERR_OK; i++) {
        uint64_t offset = i < count - asked ? asked + (start + i) % (count - asked) : count - 1 - i;
        int64_t number = claims->range.first + (int64_t)offset;

        CHECK(offset < count);
        if (!is_in(&claims->had, number) && !is_reserved(number) &&
            take(allocation, claims, number)) {
            return number;
        }
    }
    if (allocation->err == ERR_OK) {
        allocation->err = ERR_TOO_MANY;
        allocation->grant->exhausted = "nodePort";
    }
    return 0;
}

static void take_requested(
    struct allocation *allocation, struct claims *claims, int64_t number, const struct location *at)
{
    struct doc value = doc_int(number);

    if (!port_range_has(claims->range, number) && !is_in(&claims->had, number)) {
        issues_add(allocation->issues, ISSUE_INVALID, at, &value,
            "provided port is not in the valid range. The range of valid ports is %d-%d",
            claims->range.first, claims->range.last);
    } else if (is_reserved(number)) {
        issues_invalid(allocation->issues, at, &value, "provided port is reserved for the cluster");
    } else if (!take(allocation, claims, number) && allocation->err == ERR_OK) {
        issues_invalid(allocation->issues, at, &value, "provided port is already allocated");
    }
}

/* -- All ports of a Service -------------------------------------------------------------------- */

static void read_old_ports(struct allocation *allocation, struct claims *claims)
{
    FOR_EACH (port, GET_LIST(allocation->before, ServiceSpec.ports)) {
        add_to(&claims->had, GET_INT(port, ServicePort.nodePort));
    }
    add_to(&claims->had, GET_INT(allocation->before, ServiceSpec.healthCheckNodePort));
}

/* Service ports that differ only in protocol share one NodePort. */
static void assign_port(struct allocation *allocation, struct claims *claims, struct doc *port,
    const struct location *at)
{
    uint16_t inside = (uint16_t)GET_INT(port, ServicePort.port);
    int64_t number = GET_INT(port, ServicePort.nodePort);
    const struct location *below = PATH_TO(at, ServicePort.nodePort);

    if (number == 0 && !allocation->needs.gets_node_ports) {
        return;
    }
    number = number != 0 ? number : claims->given[inside];
    number = number != 0 ? number : claims->asked[inside];
    if (number == 0) {
        number = pick(allocation, claims);
    } else if (number != claims->given[inside]) {
        take_requested(allocation, claims, number, below);
    }
    claims->given[inside] = (uint16_t)number;
    SET_FIELD(allocation->tree, port, ServicePort.nodePort, doc_int(number));
}

static void assign_ports(struct allocation *allocation, struct claims *claims)
{
    struct doc *ports = tree_member(allocation->spec, "ports");
    struct location spec = location_field(NULL, KEY_OF(Object.spec)),
                    list = location_field(&spec, KEY_OF(ServiceSpec.ports));

    for (uint32_t i = tree_count(ports); i > 0; i--) {
        const struct doc *port = &ports->elements[i - 1];
        int64_t number = GET_INT(port, ServicePort.nodePort);

        if (number != 0) {
            claims->asked[(uint16_t)GET_INT(port, ServicePort.port)] = (uint16_t)number;
        }
    }
    for (uint32_t i = 0; i < tree_count(ports) && allocation->err == ERR_OK; i++) {
        struct location at = location_index(&list, i);

        assign_port(allocation, claims, &ports->elements[i], &at);
    }
}

/* Allocate the healthCheckNodePort, either as requested or at random. */
static void assign_health_port(struct allocation *allocation, struct claims *claims)
{
    const struct location *spec = PATH_TO(NULL, Object.spec);
    const struct location *at = PATH_TO(spec, ServiceSpec.healthCheckNodePort);
    int64_t number = GET_INT(allocation->spec, ServiceSpec.healthCheckNodePort);

    if (number == 0) {
        number = pick(allocation, claims);
        SET_FIELD(
            allocation->tree, allocation->spec, ServiceSpec.healthCheckNodePort, doc_int(number));
    } else if (!allocation->needed.has_health_port) { /* Validation refuses a change. */
        take_requested(allocation, claims, number, at);
    }
}

void service_alloc_ports(struct allocation *allocation)
{
    struct claims claims = {0};

    if (!allocation->needs.has_node_ports) {
        return;
    }
    /* Allocate on the heap, because the arena would keep 256 KiB for every Service in a command. */
    claims.asked = calloc(NUMBER_COUNT, 2 * sizeof(uint16_t));
    if (claims.asked == NULL) {
        allocation->err = ERR_NO_MEMORY;
        return;
    }
    claims.given = claims.asked + NUMBER_COUNT;
    claims.range = view_config(allocation->grant->view).node_ports;
    read_old_ports(allocation, &claims);
    assign_ports(allocation, &claims);
    if (allocation->needs.has_health_port && allocation->err == ERR_OK) {
        assign_health_port(allocation, &claims);
    }
    free(claims.asked);
}

void service_alloc_release_ports(struct allocation *allocation)
{
    const struct doc *ports = GET(allocation->before, ServiceSpec.ports);
    struct port_set seen = {0};

    for (uint32_t i = 0; i <= tree_count(ports) && allocation->err == ERR_OK; i++) {
        int64_t number = i < tree_count(ports)
                             ? GET_INT(&ports->elements[i], ServicePort.nodePort)
                             : GET_INT(allocation->before, ServiceSpec.healthCheckNodePort);
        struct object_key key;

        if (number <= 0 || is_in(&seen, number) || has_port(allocation->spec, number)) {
            continue;
        }
        add_to(&seen, number);
        key = key_of(allocation, number);
        service_alloc_delete(allocation, &key);
    }
}

enum err service_alloc_is_port_taken(const struct view *view, const struct object_key *service,
    int64_t number, struct arena *arena, bool *out_is_taken)
{
    struct object_key key = object_key_of(GROUP, RESOURCE, "", "");
    const struct object *reservation;
    struct bytes namespace, name;
    struct doc spec;
    enum err err;

    key.name = text_format(arena, "%lld", (long long)number);
    reservation = view_get(view, &key);
    *out_is_taken = false;
    if (reservation == NULL) {
        return ERR_OK;
    }
    namespace = object_peek_text(reservation, "spec", "namespace");
    name = object_peek_text(reservation, "spec", "name");
    err = service_alloc_holder(view, namespace, name, arena, &spec);
    *out_is_taken = has_port(&spec, number) && !(bytes_are_equal(namespace, service->namespace) &&
                                                   bytes_are_equal(name, service->name));
    return err;
}
