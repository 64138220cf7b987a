/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Topology hints: distributes the endpoints of a Service among zones if its annotation
 * service.kubernetes.io/topology-mode requests it (Kubernetes, "Topology Aware Routing").
 *
 * Clients use the endpoints in their own zone. A zone that has too few endpoints for the CPUs of
 * its nodes, by more than 20%, gets some from other zones. If that is impossible, for example with
 * fewer endpoints than zones, all clients use all endpoints.
 */
#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/service/endpoint.h"
#include "schema/field/field.h"
#include "schema/quantity.h"
#include "state/object_peek.h"

enum { ZONES_MAX = 64, VALUE_MAX = 1 << 20 };

struct zone {
    struct bytes name;
    int64_t millis;  /* The allocatable CPU of its nodes, in millicores. */
    int64_t least;   /* The minimum number of endpoints that it needs. */
    int64_t present; /* The number of endpoints assigned to it. */
};

struct zones {
    struct zone items[ZONES_MAX];
    uint32_t count;
    int64_t millis;
};

/* Decode object[first][second] into the arena. Returns null if it is missing or too large. */
static struct doc read_value(
    const struct object *object, const char *first, const char *second, struct arena *arena)
{
    struct bytes packed = object_peek_value(object, first, second);
    struct doc value = doc_null();

    if (packed.size == 0 || doc_msgpack_decode(packed, arena, &value, NULL) != ERR_OK) {
        value = doc_null();
    }
    return value;
}

bool endpoint_topology_is_enabled(const struct object *service)
{
    static const char *const names[] = {"service.kubernetes.io/topology-mode",
        "service.kubernetes.io/topology-aware-hints"}; /* The deprecated name. */
    AUTO(arena_deinit) struct arena arena = {.size_max = VALUE_MAX};
    struct bytes value = bytes_of(NULL, 0);
    struct doc annotations;

    if (!object_peek_has(service, "metadata", "annotations")) {
        return false;
    }
    annotations = read_value(service, "metadata", "annotations", &arena);
    for (unsigned i = 0; i < 2 && value.size == 0; i++) {
        value = tree_text(&annotations, names[i]);
    }
    return text_is(value, "Auto") || text_is(value, "auto");
}

/* -- Zone capacity ----------------------------------------------------------------------------- */

/* Whether the node is ready and not a control plane node. */
static bool is_counted(const struct object *node, struct arena *arena)
{
    static const char *const left_out[] = {
        "node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"};
    struct doc taints = read_value(node, "spec", "taints", arena);
    struct bytes value;

    FOR_EACH (taint, &taints) {
        struct bytes key = GET_TEXT(taint, Taint.key);

        if (text_is(key, "node.kubernetes.io/not-ready") ||
            text_is(key, "node.kubernetes.io/unreachable")) {
            return false;
        }
    }
    return !object_peek_label(node, bytes_of_string(left_out[0]), &value) &&
           !object_peek_label(node, bytes_of_string(left_out[1]), &value);
}

/* Add the node's CPU to its zone. Returns false if it lacks a zone or CPU, or there are too many
 * zones. */
static bool add_node(struct zones *zones, const struct object *node, struct arena *arena)
{
    struct doc amounts = read_value(node, "status", "allocatable", arena);
    struct zone zone = {0};
    struct quantity cpu;
    uint32_t at = 0;

    if (!object_peek_label(node, bytes_of_string(ENDPOINT_SET_ZONE), &zone.name) ||
        zone.name.size == 0 || quantity_parse(tree_text(&amounts, "cpu"), &cpu) != ERR_OK ||
        cpu.nanos <= 0) {
        return false;
    }
    while (at < zones->count && !bytes_are_equal(zones->items[at].name, zone.name)) {
        at++;
    }
    if (at == ZONES_MAX) {
        return false;
    }
    if (at == zones->count) {
        zones->items[zones->count++] = zone;
    }
    zones->items[at].millis += quantity_millis(&cpu);
    zones->millis += quantity_millis(&cpu);
    return true;
}

static bool read_zones(const struct endpoint_set *set, struct zones *zones)
{
    struct view_list list;
    const struct object *node;
    bool is_known = true;

    lookup_list_all(&list, set->input->view, KIND_NODE);
    while (is_known && (node = view_list_next(&list)) != NULL) {
        struct arena_mark mark = arena_mark(set->input->arena);

        is_known = !is_counted(node, set->input->arena) || add_node(zones, node, set->input->arena);
        arena_release(set->input->arena, mark);
    }
    return is_known && zones->count > 1;
}

/* -- Assigning endpoints ----------------------------------------------------------------------- */

static bool is_shared(const struct endpoint *endpoint, int family)
{
    return endpoint->is_ready && endpoint->pod.addresses[family].size > 0;
}

/* Among the zones with spare endpoints, return the one with the most endpoints per CPU, or NULL. */
static struct zone *find_richest(struct zones *zones)
{
    struct zone *richest = NULL;

    for (uint32_t i = 0; i < zones->count; i++) {
        struct zone *zone = &zones->items[i];

        if (zone->present > zone->least &&
            (richest == NULL ||
                zone->present * richest->millis > richest->present * zone->millis)) {
            richest = zone;
        }
    }
    return richest;
}

/* Reassign the last endpoint of zone `from` to zone `to`, so that earlier ones keep their hints. */
static void reassign(const struct endpoint_set *set, int family, struct bytes *shares,
    const struct zone *from, const struct zone *to)
{
    uint32_t at = set->count;

    while (at > 0 && !(is_shared(&set->items[at - 1], family) &&
                         bytes_are_equal(shares[at - 1], from->name))) {
        at--;
    }
    if (at > 0) {
        shares[at - 1] = to->name;
    }
}

/* Assign each ready endpoint to its own zone. Returns their number, or -1 if one is in a zone
 * without eligible nodes. */
static int64_t begin(
    const struct endpoint_set *set, int family, struct zones *zones, struct bytes *shares)
{
    int64_t count = 0;

    for (uint32_t i = 0; i < set->count; i++) {
        uint32_t at = 0;

        shares[i] = bytes_of(NULL, 0);
        if (!is_shared(&set->items[i], family)) {
            continue;
        }
        while (at < zones->count && !bytes_are_equal(zones->items[at].name, set->items[i].zone)) {
            at++;
        }
        if (at == zones->count) {
            return -1;
        }
        zones->items[at].present++;
        shares[i] = zones->items[at].name;
        count++;
    }
    return count;
}

enum err endpoint_topology_assign(
    const struct endpoint_set *set, int family, struct bytes **out_shares)
{
    struct arena *arena = set->input->arena;
    struct bytes *shares = arena_alloc_array(arena, (size_t)set->count + 1, sizeof *shares);
    struct zones *zones = arena_alloc(arena, sizeof *zones);
    int64_t count, needed = 0;

    *out_shares = NULL;
    if (shares == NULL || zones == NULL) {
        return ERR_NO_MEMORY;
    }
    *zones = (struct zones){0};
    count = read_zones(set, zones) ? begin(set, family, zones, shares) : -1;
    for (uint32_t i = 0; i < zones->count && count > 0; i++) {
        struct zone *zone = &zones->items[i];
        __int128 wanted = (__int128)zone->millis * count * 5, all = (__int128)zones->millis * 6;

        zone->least = (int64_t)((wanted + all - 1) / all);
        needed += zone->least;
    }
    if (count < (int64_t)zones->count || needed > count) {
        return ERR_OK;
    }
    for (uint32_t i = 0; i < zones->count; i++) {
        struct zone *poor = &zones->items[i];

        while (poor->present < poor->least) {
            struct zone *rich = find_richest(zones);

            reassign(set, family, shares, rich, poor);
            rich->present--;
            poor->present++;
        }
    }
    *out_shares = shares;
    return ERR_OK;
}
