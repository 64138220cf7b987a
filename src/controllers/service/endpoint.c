/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The endpoints controller: for each Service with a selector, writes EndpointSlices, and an
 * Endpoints object for old clients. It reconciles by Service key, so simultaneous changes of many
 * pods cause one write.
 */
#include "controllers/service/endpoint.h"

#include "base/text.h"
#include "base/try.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/roster.h"
#include "controllers/service/service_pods.h"
#include "controllers/service/slice_labels.h"
#include "schema/builtin.h"
#include "state/object_peek.h"

/* -- Change handlers --------------------------------------------------------------------------- */

static void enqueue_services_of_pod(
    const struct change *change, const struct view *view, struct reactor_touch *touch)
{
    if (change->before != NULL && change->after != NULL &&
        endpoint_pod_is_equivalent(change->before, change->after)) {
        return;
    }
    if (change->before != NULL) {
        service_pods_enqueue(view, change->before, touch);
    }
    if (change->after != NULL) {
        service_pods_enqueue(view, change->after, touch);
    }
}

/* A node's creation or deletion, or a change of its zone, affects all endpoints on that node. */
static void enqueue_services_of_node(
    const struct change *change, const struct view *view, struct reactor_touch *touch)
{
    struct bytes key = bytes_of_string(ENDPOINT_SET_ZONE);
    struct bytes before = bytes_of(NULL, 0), after = bytes_of(NULL, 0);
    struct index_walk walk;
    const struct object *pod;

    if (change->before != NULL && change->after != NULL) {
        (void)object_peek_label(change->before, key, &before);
        (void)object_peek_label(change->after, key, &after);
        if (bytes_are_equal(before, after)) {
            return;
        }
    }
    view_find(&walk, view, INDEX_BY_NODE,
        lookup_key(change->after != NULL ? change->after : change->before).name);
    while ((pod = index_walk_next(&walk)) != NULL) {
        service_pods_enqueue(view, pod, touch);
    }
}

/* Topology hints depend on the zones, readiness and CPUs of all nodes. */
static void enqueue_shared_services(
    const struct change *change, const struct view *view, struct reactor_touch *touch)
{
    struct index_walk walk;
    const struct object *service;

    if (lookup_is_unchanged(change, "metadata", "labels") &&
        lookup_is_unchanged(change, "spec", "taints") &&
        lookup_is_unchanged(change, "status", "allocatable")) {
        return;
    }
    lookup_walk(&walk, view, VALUE_INDEX_TOPOLOGY_SERVICES);
    while ((service = index_walk_next(&walk)) != NULL) {
        if (endpoint_topology_is_enabled(service)) {
            reactor_touch(touch, object_key_encoded(service));
        }
    }
}

/* Enqueue the Service of a deleted slice, so that the slice is recreated. Updates are ignored,
 * because a change does not say whether this controller made it. */
static void enqueue_service_of_slice(const struct change *change, struct reactor_touch *touch)
{
    struct object_key key = lookup_key(change->after != NULL ? change->after : change->before);

    if (change->after == NULL &&
        object_peek_label(change->before, bytes_of_string(SLICE_LABELS_SERVICE), &key.name)) {
        key.group = bytes_of(NULL, 0);
        key.resource = bytes_of_string("services");
        lookup_touch(touch, &key);
    }
}

/* Enqueue the Service of a deleted Endpoints object, so that the object is recreated. */
static void enqueue_service_of_endpoints(const struct change *change, struct reactor_touch *touch)
{
    if (change->after == NULL) {
        struct object_key key = lookup_key(change->before);

        key.resource = bytes_of_string("services");
        lookup_touch(touch, &key);
    }
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    switch (kind->builtin) {
    case KIND_SERVICE:
        reactor_touch(touch, change_key(change));
        break;
    case KIND_POD:
        enqueue_services_of_pod(change, view, touch);
        break;
    case KIND_NODE:
        enqueue_services_of_node(change, view, touch);
        enqueue_shared_services(change, view, touch);
        break;
    case KIND_ENDPOINT_SLICE:
        enqueue_service_of_slice(change, touch);
        break;
    case KIND_ENDPOINTS:
        enqueue_service_of_endpoints(change, touch);
        break;
    default:
        break;
    }
}

/* -- Reconcile --------------------------------------------------------------------------------- */

/* Delete the Endpoints of a deleted Service. Its slices are garbage-collected by owner
 * reference. */
static enum err delete_endpoints(
    const struct reactor_input *input, struct object_key key, struct reaction *reaction)
{
    const struct object *object;
    struct bytes manager;
    struct doc doc;

    key.resource = bytes_of_string("endpoints");
    TRY(lookup_object(input, &key, &doc, &object));
    if (object == NULL ||
        !object_peek_label(object, bytes_of_string(ENDPOINT_SET_MANAGED_BY), &manager) ||
        !text_is(manager, ENDPOINT_SET_MANAGER)) {
        return ERR_OK;
    }
    return reaction_delete(reaction, KIND_ENDPOINTS, doc);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct endpoint_set set;
    struct object_key key;
    const struct object *service;
    struct tree tree;

    TRY(object_key_decode(input->key, &key));
    tree_init(&tree, input->arena);
    service = view_get(input->view, &key);
    if (service == NULL) {
        return delete_endpoints(input, key, out_reaction);
    }
    if (object_peek_has(service, "metadata", "deletionTimestamp") ||
        !object_peek_has(service, "spec", "selector") ||
        text_is(object_peek_text(service, "spec", "type"), "ExternalName")) {
        return ERR_OK;
    }
    out_reaction->is_separate = true;
    TRY(endpoint_set_read(input, &tree, service, &set));
    TRY(endpoint_slices_decide(&set, out_reaction));
    return endpoint_object_decide(&set, out_reaction);
}

const struct reactor endpoint_reactor = {.name = "endpointslice-controller",
    .version = 6,
    .simulation = REACTOR_SKIPPED,
    .on_change = on_change,
    .react = react};
