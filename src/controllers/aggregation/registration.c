/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller that sets the Available condition of each APIService, according to whether its
 * Service exists and has a ready endpoint. If so, the leader's probe decides the condition
 * (server/extension/extension_prober.h).
 */
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/roster.h"
#include "controllers/status/status_condition.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

/* `object` is a Service, its Endpoints, one of its slices, or NULL. */
static void enqueue_served_by(const struct object *object, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    struct object_key key;

    if (object == NULL) {
        return;
    }
    key = lookup_key(object);
    if (kind->builtin != KIND_ENDPOINT_SLICE ||
        object_peek_label(object, bytes_of_string("kubernetes.io/service-name"), &key.name)) {
        lookup_enqueue_found(
            touch, view, VALUE_INDEX_API_SERVICES_BY_SERVICE, key.namespace, key.name);
    }
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_API_SERVICE && change->after != NULL) {
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_SERVICE || kind->builtin == KIND_ENDPOINTS ||
               kind->builtin == KIND_ENDPOINT_SLICE) {
        enqueue_served_by(change->before, kind, view, touch);
        enqueue_served_by(change->after, kind, view, touch);
    }
}

/* The reason and message of the Available condition. */
struct availability {
    const char *reason; /* "Local" means available. NULL: the probe decides. */
    struct doc message;
};

/* The Service's port with that number; NULL: there is none. */
static const struct doc *find_port(const struct doc *service, int64_t number)
{
    FOR_EACH (port, GET_LIST(service, Service.spec.ports)) {
        if (GET_INT(port, ServicePort.port) == number) {
            return port;
        }
    }
    return NULL;
}

static bool has_address(const struct doc *endpoints, struct bytes port)
{
    FOR_EACH (subset, GET_LIST(endpoints, Endpoints.subsets)) {
        FOR_EACH (item, GET_LIST(subset, EndpointSubset.ports)) {
            if (GET_COUNT(subset, EndpointSubset.addresses) > 0 &&
                bytes_are_equal(GET_TEXT(item, EndpointPort.name), port)) {
                return true;
            }
        }
    }
    return false;
}

static bool has_ready_endpoint(const struct doc *slice, struct bytes port)
{
    const struct doc *ports = GET(slice, EndpointSlice.ports),
                     *endpoints = GET(slice, EndpointSlice.endpoints);
    bool has_port = false;

    FOR_EACH (item, ports) {
        has_port = has_port || bytes_are_equal(GET_TEXT(item, DiscoveryEndpointPort.name), port);
    }
    for (uint32_t i = 0; has_port && i < tree_count(endpoints); i++) {
        const struct doc *ready = GET(&endpoints->elements[i], Endpoint.conditions.ready);

        if (ready == NULL || ready->boolean) {
            return true;
        }
    }
    return false;
}

/* Whether the port has a ready address. A Service without a selector may have EndpointSlices and no
 * Endpoints. */
static enum err find_address(const struct reactor_input *input, struct object_key service,
    struct bytes port, bool *out_is_found)
{
    const struct schema_kind *kind = builtin_kind(KIND_ENDPOINT_SLICE);
    const struct object *object;
    struct index_walk walk;
    struct bytes name;
    struct doc doc;
    enum err err;

    service.resource = bytes_of_string("endpoints");
    err = lookup_object(input, &service, &doc, &object);
    *out_is_found = err == ERR_OK && has_address(&doc, port);
    if (err != ERR_OK || object != NULL) {
        return err;
    }
    value_index_walk(
        &walk, input->view, VALUE_INDEX_SLICES_BY_SERVICE, service.namespace, service.name);
    while (err == ERR_OK && !*out_is_found && (object = index_walk_next(&walk)) != NULL) {
        if (object_peek_label(object, bytes_of_string("kubernetes.io/service-name"), &name) &&
            bytes_are_equal(name, service.name)) {
            err = object_doc_of(object, kind, 0, input->arena, &doc);
            *out_is_found = err == ERR_OK && has_ready_endpoint(&doc, port);
        }
    }
    return err;
}

static enum err check_availability(const struct reactor_input *input,
    const struct doc *registration, struct tree *tree, struct availability *out_result)
{
    const struct doc *reference = GET(registration, APIService.spec.service), *port;
    struct bytes namespace = GET_TEXT(reference, ApiregistrationServiceReference.namespace),
                 name = GET_TEXT(reference, ApiregistrationServiceReference.name);
    struct object_key key = lookup_key_in(KIND_SERVICE, namespace, name);
    const struct object *service;
    struct doc found;
    bool is_reachable = false;

    if (reference == NULL) {
        *out_result =
            (struct availability){"Local", doc_text("Local APIServices are always available")};
        return ERR_OK;
    }
    TRY(lookup_object(input, &key, &found, &service));
    if (TEXT_IS(&found, Service.spec.type, "ExternalName")) {
        return ERR_OK;
    }
    port = find_port(&found, GET_INT(reference, ApiregistrationServiceReference.port));
    if (port != NULL) {
        TRY(find_address(input, key, GET_TEXT(port, ServicePort.name), &is_reachable));
    }
    if (service == NULL) {
        *out_result = (struct availability){
            "ServiceNotFound", tree_format(tree, "service/%.*s in \"%.*s\" is not present",
                                   TEXT_OF(name), TEXT_OF(namespace))};
    } else if (port == NULL) {
        *out_result = (struct availability){"ServicePortError",
            tree_format(tree, "service/%.*s in \"%.*s\" is not listening on port %lld",
                TEXT_OF(name), TEXT_OF(namespace),
                (long long)GET_INT(reference, ApiregistrationServiceReference.port))};
    } else if (!is_reachable) {
        *out_result = (struct availability){"MissingEndpoints",
            tree_format(tree,
                "endpoints for service/%.*s in \"%.*s\" have no addresses with port name \"%.*s\"",
                TEXT_OF(name), TEXT_OF(namespace), TEXT_OF(GET_TEXT(port, ServicePort.name)))};
    }
    return ERR_OK;
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct doc doc, after;
    const struct object *object;
    struct availability availability = {0};
    struct object_key key;
    struct tree tree = {.arena = input->arena};

    TRY(lookup_reconciled(input, &key, &doc, &object));
    if (object == NULL) {
        return ERR_OK;
    }
    TRY(check_availability(input, &doc, &tree, &availability));
    if (availability.reason == NULL) {
        const struct doc *old = condition_find(&doc, "Available");

        if (TEXT_IS(old, Condition.reason, "Passed") ||
            TEXT_IS(old, Condition.reason, "FailedDiscoveryCheck")) {
            return ERR_OK;
        }
        availability = (struct availability){
            "FailedDiscoveryCheck", doc_text("the extension server has not responded yet")};
    }
    after = tree_shallow(&tree, &doc);
    status_condition_set(input, &tree, &after,
        &(struct status_condition){.type = "Available",
            .is_true = strcmp(availability.reason, "Local") == 0,
            .reason = availability.reason,
            .message = availability.message});
    return reaction_update(out_reaction, &tree, KIND_API_SERVICE, after);
}

const struct reactor registration_reactor = {.name = "available-controller",
    .version = 3,
    .user = REACTOR_API_SERVER_USER,
    .is_api_server = true,
    .on_change = on_change,
    .react = react};
