/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Endpoints controller: collects the endpoints of a Service from its pods, resolves named target
 * ports and groups the endpoints by ports.
 */
#include "base/try.h"
#include "base/uuid.h"
#include "controllers/common/arena_array.h"
#include "controllers/common/object_edit.h"
#include "controllers/lookup.h"
#include "controllers/pod_facts.h"
#include "controllers/service/endpoint.h"
#include "controllers/service/service_pods.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/moment.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

/* -- Nodes ------------------------------------------------------------------------------------- */

static const struct object *find_node(const struct endpoint_set *set, struct bytes name)
{
    struct object_key key = {.resource = bytes_of_string("nodes"), .name = name};

    return name.size == 0 ? NULL : view_get(set->input->view, &key);
}

/* Return the zone label of a node, which may be NULL, or empty. */
static struct bytes zone_of(const struct object *object)
{
    struct bytes zone = bytes_of(NULL, 0);

    return object != NULL && object_peek_label(object, bytes_of_string(ENDPOINT_SET_ZONE), &zone)
               ? zone
               : bytes_of(NULL, 0);
}

/* -- Ports ------------------------------------------------------------------------------------- */

/* Resolve a Service port for this pod. The result is null if the pod lacks the named target
 * port. */
static enum err resolve_port(struct endpoint_set *set, const struct doc *port,
    const struct object *pod, struct doc *out_port)
{
    const struct doc *target = GET(port, ServicePort.targetPort);
    const struct doc *app_protocol = GET(port, ServicePort.appProtocol);
    int64_t number = target != NULL && target->type == DOC_INT ? target->integer : 0;
    struct doc resolved = doc_object();

    *out_port = doc_null();
    if (target != NULL && target->type == DOC_STRING) {
        TRY(endpoint_pod_port(pod, doc_bytes(target), GET_TEXT(port, ServicePort.protocol),
            set->input->arena, &number));
    }
    if (number == 0) {
        return ERR_OK;
    }
    SET_FIELD(set->tree, &resolved, DiscoveryEndpointPort.name,
        doc_string(GET_TEXT(port, ServicePort.name)));
    SET_FIELD(set->tree, &resolved, DiscoveryEndpointPort.protocol,
        doc_string(GET_TEXT(port, ServicePort.protocol)));
    SET_FIELD(set->tree, &resolved, DiscoveryEndpointPort.port, doc_int(number));
    SET_OPTIONAL(set->tree, &resolved, DiscoveryEndpointPort.appProtocol, app_protocol);
    *out_port = resolved;
    return set->tree->err;
}

static bool has_named_target(const struct doc *ports)
{
    FOR_EACH (port, ports) {
        const struct doc *target = GET(port, ServicePort.targetPort);

        if (target != NULL && target->type == DOC_STRING) {
            return true;
        }
    }
    return false;
}

/* Find or add the group with these ports. Groups are few, so a linear search is enough. */
static enum err find_group(struct endpoint_set *set, struct doc ports, uint32_t *out_group)
{
    struct doc *groups;

    for (uint32_t i = 0; i < set->groups_count; i++) {
        if (doc_is_equal(&set->groups[i], &ports)) {
            *out_group = i;
            return ERR_OK;
        }
    }
    groups = arena_array_reserve(
        set->input->arena, set->groups, set->groups_count, &set->groups_capacity, sizeof *groups);
    if (groups == NULL) {
        return ERR_NO_MEMORY;
    }
    set->groups = groups;
    *out_group = set->groups_count;
    set->groups[set->groups_count++] = ports;
    return ERR_OK;
}

static enum err choose_group(
    struct endpoint_set *set, const struct object *pod, uint32_t *out_group)
{
    const struct doc *ports = GET(&set->service, Service.spec.ports);
    struct doc resolved = doc_array();

    if (set->groups_count > 0 && !has_named_target(ports)) {
        *out_group = 0; /* Numeric target ports are the same for all pods. */
        return ERR_OK;
    }
    FOR_EACH (service_port, ports) {
        struct doc port;

        TRY(resolve_port(set, service_port, pod, &port));
        if (port.type == DOC_OBJECT) {
            tree_append(set->tree, &resolved, port);
        }
    }
    TRY(set->tree->err);
    return find_group(set, resolved, out_group);
}

/* -- Pods -------------------------------------------------------------------------------------- */

static enum err consider(struct endpoint_set *set, const struct object *object)
{
    bool publishes_unready = GET_BOOL(&set->service, Service.spec.publishNotReadyAddresses);
    struct endpoint_pod pod;
    struct endpoint *items;
    const struct object *node;
    uint32_t group;

    endpoint_pod_read(object, &pod);
    if (pod.is_finished || pod.addresses[0].size + pod.addresses[1].size == 0) {
        return ERR_OK;
    }
    /* Nobody updates the readiness of a pod whose Node is gone. */
    node = find_node(set, pod.node);
    if (node == NULL && pod.node.size > 0 && !publishes_unready) {
        return ERR_OK;
    }
    TRY(choose_group(set, object, &group));
    items = arena_array_reserve(
        set->input->arena, set->items, set->count, &set->capacity, sizeof *items);
    if (items == NULL) {
        return ERR_NO_MEMORY;
    }
    set->items = items;
    set->items[set->count++] = (struct endpoint){.pod = pod,
        .zone = zone_of(node),
        .group = group,
        .is_ready = publishes_unready || (pod.is_ready && !pod.is_terminating)};
    return ERR_OK;
}

enum err endpoint_set_read(const struct reactor_input *input, struct tree *tree,
    const struct object *object, struct endpoint_set *out_set)
{
    struct service_pods pods;
    const struct object *pod, *last = NULL;

    *out_set = (struct endpoint_set){.input = input, .tree = tree, .object = object};
    TRY(object_doc_of(object, builtin_kind(KIND_SERVICE), 0, input->arena, &out_set->service));
    TRY(service_pods_init(&pods, input->view, object));
    while ((pod = service_pods_next(&pods)) != NULL) {
        if (pod != last) {
            TRY(consider(out_set, pod));
        }
        last = pod;
    }
    return ERR_OK;
}

struct doc endpoint_set_target(struct tree *tree, const struct endpoint *endpoint)
{
    char uid[UUID_TEXT_SIZE + 1];
    struct doc target = doc_object();

    uuid_write(object_uid(endpoint->pod.object), uid);
    SET_FIELD(tree, &target, ObjectReference.kind, doc_text("Pod"));
    SET_FIELD(tree, &target, ObjectReference.namespace, doc_string(endpoint->pod.key.namespace));
    SET_FIELD(tree, &target, ObjectReference.name, doc_string(endpoint->pod.key.name));
    SET_FIELD(tree, &target, ObjectReference.uid, tree_copy_text(tree, bytes_of_string(uid)));
    return target;
}

bool endpoint_set_has_name(const struct endpoint_set *set, const struct endpoint *endpoint)
{
    return endpoint->pod.hostname.size > 0 &&
           bytes_are_equal(endpoint->pod.subdomain, lookup_key(set->object).name);
}

/* When the Service was created, or one of its pods last became ready or unready. */
static int64_t last_change(const struct endpoint_set *set)
{
    int64_t last = lookup_seconds(GET_TEXT(&set->service, Service.metadata.creationTimestamp));

    for (uint32_t i = 0; i < set->count; i++) {
        struct pod_facts facts;

        pod_facts_read(set->items[i].pod.object, &facts);
        last = facts.ready_since > last ? facts.ready_since : last;
    }
    return last;
}

void endpoint_set_stamp(struct endpoint_set *set, struct doc *object)
{
    static const char key[] = "endpoints.kubernetes.io/last-change-trigger-time";
    struct tree *tree = set->tree;
    struct doc annotations = tree_shallow(tree, GET(object, Object.metadata.annotations));
    char text[MOMENT_TEXT_MAX];
    struct moment moment;

    if (set->changed == 0) {
        set->changed = last_change(set);
    }
    moment = (struct moment){.seconds = set->changed};
    /* If the last known change is no newer than the annotation, this write has a cause that leaves
     * no timestamp, such as a deleted pod. Use the current time then. */
    tree_set(tree, &annotations, key,
        set->changed > lookup_seconds(tree_text(&annotations, key))
            ? tree_copy_text(tree, bytes_of(text, moment_write(&moment, false, text)))
            : lookup_now(set->input, tree));
    SET_METADATA(tree, object, ObjectMeta.annotations, annotations);
}
