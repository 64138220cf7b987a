/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rollback of a Service whose ClusterIP or node port another Service has taken since. A value that
 * the server had assigned is replaced. A value that the user had chosen is refused. No message
 * names the other Service, which may be in any namespace.
 */
#include "history/rollback/rollback_impl.h"

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/rollback/plan/doc_path.h"
#include "history/rollback/scope/rollback_managers.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "writer/admission/service_alloc.h"

struct review {
    struct tree *tree;
    struct rollback_planner *planner;
    const struct view *now;
    const struct rollback_subject *subject;
    struct rollback_step *step;
};

/* Whether a field manager owned `field` of the spec, or of the list item `port` if that is set. */
static bool is_chosen(
    struct tree *tree, const struct doc *service, const struct doc *port, const char *field)
{
    const struct doc *managers = GET(service, Object.metadata.managedFields);
    struct bytes item = text_format(tree->arena, "k:{\"port\":%lld,\"protocol\":\"%.*s\"}",
        (long long)GET_INT(port, ServicePort.port), TEXT_OF(GET_TEXT(port, ServicePort.protocol)));

    FOR_EACH (manager, managers) {
        const struct doc *fields = doc_path_get(manager, "fieldsV1 f:spec");

        if (port != NULL) {
            fields = doc_path_get(fields, "f:ports");
            fields = fields == NULL ? NULL : doc_get(fields, item);
        }
        if (doc_path_get(fields, field) != NULL) {
            return true;
        }
    }
    return false;
}

static bool has_chosen_address(struct tree *tree, const struct doc *service)
{
    return is_chosen(tree, service, NULL, "f:clusterIP") ||
           is_chosen(tree, service, NULL, "f:clusterIPs");
}

/* Record that another Service now uses `what`, and refuse the step if `is_required`. Returns
 * whether a new value can be allocated. */
static bool give_up(const struct review *review, struct bytes what, bool is_required)
{
    struct rollback_step *step = review->step;

    if (review->planner->services == NULL) { /* The plan may turn out to free it. */
        review->planner->rollback->moves_allocations = true;
        return false;
    }
    rollback_add_note(review->tree, step,
        text_format(review->tree->arena, "%.*s is now used by another Service%s", TEXT_OF(what),
            is_required ? ": change or delete that one first" : ": this one gets a different one"));
    step->verb = is_required ? ROLLBACK_REFUSE : step->verb;
    step->allocates = true;
    return !is_required;
}

/* -- ClusterIPs -------------------------------------------------------------------------------- */

static bool is_address_taken(const struct review *review, const struct doc *address)
{
    bool is_taken = false;

    if (review->tree->err == ERR_OK) {
        review->tree->err = service_alloc_is_address_taken(review->now,
            GET(&review->subject->is, Service.spec.clusterIPs), doc_bytes(address),
            review->tree->arena, &is_taken);
    }
    return is_taken;
}

static void review_addresses(const struct review *review, struct doc *service)
{
    FOR_EACH (address, GET_LIST(service, Service.spec.clusterIPs)) {
        if (is_address_taken(review, address) &&
            give_up(review,
                text_format(review->tree->arena, "ClusterIP %.*s", TEXT_OF(doc_bytes(address))),
                has_chosen_address(review->tree, &review->subject->was))) {
            doc_path_set(review->tree, service, "spec clusterIP", NULL);
            doc_path_set(review->tree, service, "spec clusterIPs", NULL);
            return;
        }
    }
}

/* -- Node ports -------------------------------------------------------------------------------- */

/* Whether another Service has taken node port `number` and a new port may be allocated instead. */
static bool loses_port(
    const struct review *review, int64_t number, const struct doc *port, const char *field)
{
    bool is_taken = false;

    if (number != 0 && review->tree->err == ERR_OK) {
        review->tree->err = service_alloc_is_port_taken(
            review->now, &review->subject->key, number, review->tree->arena, &is_taken);
    }
    return is_taken &&
           give_up(review, text_format(review->tree->arena, "node port %lld", (long long)number),
               is_chosen(review->tree, &review->subject->was, port, field));
}

/* The node port that the Service's port of this name has now; NULL: none. */
static const struct doc *current_node_port(const struct review *review, struct bytes name)
{
    FOR_EACH (port, GET_LIST(&review->subject->is, Service.spec.ports)) {
        if (bytes_are_equal(GET_TEXT(port, ServicePort.name), name)) {
            return GET(port, ServicePort.nodePort);
        }
    }
    return NULL;
}

static void review_ports(const struct review *review, struct doc *service)
{
    struct tree *tree = review->tree;
    const struct doc *given = GET(service, Service.spec.ports);
    struct doc ports = doc_array();

    FOR_EACH (item, given) {
        struct doc port = *item;

        if (loses_port(review, GET_INT(&port, ServicePort.nodePort), &port, "f:nodePort")) {
            port = tree_shallow(tree, &port);
            doc_path_set(tree, &port, "nodePort",
                current_node_port(review, GET_TEXT(&port, ServicePort.name)));
        }
        tree_append(tree, &ports, port);
    }
    if (given != NULL) {
        doc_path_set(tree, service, "spec ports", &ports);
    }
    if (loses_port(review, GET_INT(service, Service.spec.healthCheckNodePort), NULL,
            "f:healthCheckNodePort")) {
        doc_path_set(tree, service, "spec healthCheckNodePort", NULL);
    }
}

void rollback_service_reallocate(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct doc *service, struct rollback_step *step)
{
    const struct review review = {.tree = planner->tree,
        .planner = planner,
        .now = planner->services != NULL ? planner->services : planner->source->now,
        .subject = subject,
        .step = step};

    review_addresses(&review, service);
    review_ports(&review, service);
}

/* -- The planned state ------------------------------------------------------------------------- */

static enum err put_planned(
    struct object_map *map, const struct rollback_step *step, struct arena *arena)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    struct object_parts parts = {.key = object_key_encoded(step->now),
        .uid = object_uid(step->now),
        .created_revision = object_revision(step->now),
        .revision = object_revision(step->now)};

    TRY(object_doc_pack(&step->wanted, arena, &body));
    parts.body = buffer_bytes(&body);
    object_unref(object_map_put(map, object_create(&parts)));
    return ERR_OK;
}

enum err rollback_planned_services(
    const struct rollback *rollback, const struct view *now, struct view **out_view)
{
    AUTO(object_map_deinit) struct object_map map = {0};

    object_map_ref(view_map(now), &map);
    for (uint32_t i = 0; i < rollback->count; i++) {
        const struct rollback_step *step = &rollback->steps[i];

        if (step->kind->builtin != KIND_SERVICE) {
            continue;
        }
        if (step->verb == ROLLBACK_RESTORE) {
            TRY(put_planned(&map, step, rollback->tree.arena));
        } else if ((step->verb == ROLLBACK_DELETE || step->verb == ROLLBACK_REPLACE) &&
                   !object_peek_has(step->now, "metadata", "finalizers")) {
            object_unref(object_map_delete(&map, object_key_encoded(step->now)));
        }
    }
    *out_view = view_create(&map, view_index(now), NULL, view_stat(now));
    return ERR_OK;
}

/* -- The latest allocations -------------------------------------------------------------------- */

static bool has_node_port(const struct doc *service, int64_t number)
{
    FOR_EACH (port, GET_LIST(service, Service.spec.ports)) {
        if (GET_INT(port, ServicePort.nodePort) == number) {
            return true;
        }
    }
    return false;
}

/* A node port that the Service already had goes back to the port that had it. */
static struct doc with_assigned_port(
    struct tree *tree, const struct doc *was, const struct doc *latest, const struct doc *port)
{
    struct doc result = *port;

    FOR_EACH (other, GET_LIST(latest, Service.spec.ports)) {
        if (GET_INT(other, ServicePort.port) == GET_INT(port, ServicePort.port) &&
            doc_is_equal(GET(other, ServicePort.protocol), GET(port, ServicePort.protocol)) &&
            HAS(port, ServicePort.nodePort) && HAS(other, ServicePort.nodePort) &&
            !has_node_port(was, GET_INT(other, ServicePort.nodePort)) &&
            !is_chosen(tree, was, port, "f:nodePort") &&
            !is_chosen(tree, latest, other, "f:nodePort")) {
            result = tree_shallow(tree, port);
            doc_path_set(tree, &result, "nodePort", GET(other, ServicePort.nodePort));
        }
    }
    return result;
}

static bool has_assigned_address(struct tree *tree, const struct doc *service)
{
    return HAS(service, Service.spec.clusterIP) &&
           !TEXT_IS(service, Service.spec.clusterIP, "None") && !has_chosen_address(tree, service);
}

void rollback_service_keep_assigned(struct tree *tree, const struct rollback_subject *subject,
    const struct doc *latest, struct doc *service)
{
    struct doc ports = doc_array();

    if (!authorship_is_edited(&subject->was) || !authorship_is_edited(latest)) {
        return; /* Without field managers, a chosen value looks like an assigned one. */
    }
    if (subject->now == NULL && has_assigned_address(tree, &subject->was) &&
        has_assigned_address(tree, latest) &&
        doc_is_equal(GET(service, Service.spec.ipFamilies), GET(latest, Service.spec.ipFamilies))) {
        doc_path_set(tree, service, "spec clusterIP", GET(latest, Service.spec.clusterIP));
        doc_path_set(tree, service, "spec clusterIPs", GET(latest, Service.spec.clusterIPs));
    }
    FOR_EACH (port, GET_LIST(service, Service.spec.ports)) {
        tree_append(tree, &ports, with_assigned_port(tree, &subject->was, latest, port));
    }
    if (ports.count > 0) {
        doc_path_set(tree, service, "spec ports", &ports);
    }
}

static bool has_ingress(const struct object *service, struct bytes address, struct arena *arena)
{
    const struct arena_mark mark = arena_mark(arena);
    struct doc status;
    bool has = false;

    if (object_peek_has(service, "status", "loadBalancer") &&
        doc_msgpack_decode(
            object_peek_value(service, "status", "loadBalancer"), arena, &status, NULL) == ERR_OK) {
        FOR_EACH (ingress, GET_LIST(&status, LoadBalancerStatus.ingress)) {
            has |= bytes_are_equal(GET_TEXT(ingress, LoadBalancerIngress.ip), address);
        }
    }
    arena_release(arena, mark);
    return has;
}

static bool is_ingress_taken(const struct rollback_planner *planner, struct bytes address)
{
    const struct object *service;
    struct view_list list;

    lookup_list(&list, planner->services != NULL ? planner->services : planner->source->now,
        KIND_SERVICE, bytes_of(NULL, 0));
    while ((service = view_list_next(&list)) != NULL) {
        if (has_ingress(service, address, planner->source->arena)) {
            planner->rollback->moves_allocations = true;
            return true;
        }
    }
    return false;
}

bool rollback_service_keeps_ingress(
    struct rollback_planner *planner, const struct doc *last, struct rollback_step *step)
{
    struct tree *tree = planner->tree;
    const struct doc *addresses = GET(last, Service.status.loadBalancer.ingress);

    /* The built-in load balancer has no field manager, and derives its addresses from the nodes. */
    if (tree_count(addresses) == 0 || !TEXT_IS(&step->wanted, Service.spec.type, "LoadBalancer") ||
        rollback_managers_combine(tree, NULL, last).count == 0) {
        return false;
    }
    FOR_EACH (ingress, addresses) {
        const struct bytes address = GET_TEXT(ingress, LoadBalancerIngress.ip);

        if (address.size > 0 && is_ingress_taken(planner, address)) {
            rollback_add_note(tree, step,
                text_format(tree->arena,
                    "load balancer address %.*s is now used by another Service", TEXT_OF(address)));
            return false;
        }
    }
    return true;
}

static bool recreates_load_balancer(const struct rollback_step *step)
{
    return step->kind->builtin == KIND_SERVICE && step->verb == ROLLBACK_UNDELETE &&
           step->now == NULL && TEXT_IS(&step->wanted, Service.spec.type, "LoadBalancer");
}

static struct doc class_of(const struct rollback_step *step)
{
    const struct doc *name = GET(&step->wanted, Service.spec.loadBalancerClass);

    return name != NULL ? *name : doc_text("");
}

/* A load balancer such as MetalLB handles the Services of one entry in any order, and regards an
 * address as free until it has seen its Service. */
void rollback_service_note_contested(struct rollback *rollback)
{
    struct tree *tree = &rollback->tree;
    struct doc classes = doc_array(); /* Of the Services that need a new address. */

    for (uint32_t i = 0; i < rollback->count; i++) {
        const struct rollback_step *step = &rollback->steps[i];

        if (recreates_load_balancer(step) && !step->keeps_status) {
            const struct doc name = class_of(step);

            if (!tree_has(&classes, &name)) {
                tree_append(tree, &classes, name);
            }
        }
    }
    for (uint32_t i = 0; classes.count > 0 && i < rollback->count; i++) {
        struct rollback_step *step = &rollback->steps[i];

        if (!recreates_load_balancer(step) || !step->keeps_status) {
            continue;
        }
        FOR_EACH (ingress, GET(&step->wanted, Service.status.loadBalancer.ingress)) {
            const struct bytes address = GET_TEXT(ingress, LoadBalancerIngress.ip);
            const struct doc name = class_of(step);

            if (address.size > 0 && tree_has(&classes, &name)) {
                rollback_add_note(tree, step,
                    text_format(tree->arena,
                        "the load balancer may give %.*s to a Service that returns without an "
                        "address",
                        TEXT_OF(address)));
            }
        }
    }
}
