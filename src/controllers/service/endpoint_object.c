/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the Endpoints object of a Service with a selector. Old clients read it instead of
 * EndpointSlices.
 */
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/service/endpoint.h"
#include "schema/builtin.h"
#include "schema/field/field.h"

#define OVER_CAPACITY "endpoints.kubernetes.io/over-capacity"

enum { ADDRESSES_MAX = 1000 }; /* Further addresses are truncated. */

/* The state for building one Endpoints object. */
struct builder {
    struct endpoint_set *set;
    int family;
    uint32_t left; /* How many more addresses fit. */
    bool is_truncated;
};

static struct doc make_address(struct builder *builder, const struct endpoint *endpoint)
{
    struct tree *tree = builder->set->tree;
    struct doc address = doc_object();

    SET_FIELD(
        tree, &address, EndpointAddress.ip, doc_string(endpoint->pod.addresses[builder->family]));
    if (endpoint_set_has_name(builder->set, endpoint)) {
        SET_FIELD(tree, &address, EndpointAddress.hostname, doc_string(endpoint->pod.hostname));
    }
    if (endpoint->pod.node.size > 0) {
        SET_FIELD(tree, &address, EndpointAddress.nodeName, doc_string(endpoint->pod.node));
    }
    SET_FIELD(tree, &address, EndpointAddress.targetRef, endpoint_set_target(tree, endpoint));
    return address;
}

/* List the group's addresses that have the given readiness. */
static struct doc make_addresses(struct builder *builder, uint32_t group, bool is_ready)
{
    const struct endpoint_set *set = builder->set;
    struct doc list = doc_array();

    for (uint32_t i = 0; i < set->count && set->tree->err == ERR_OK; i++) {
        const struct endpoint *endpoint = &set->items[i];

        if (endpoint->group != group || endpoint->is_ready != is_ready ||
            endpoint->pod.addresses[builder->family].size == 0 ||
            (endpoint->pod.is_terminating && !is_ready)) {
            continue;
        }
        if (builder->left == 0) {
            builder->is_truncated = true;
            return list;
        }
        builder->left--;
        tree_append(set->tree, &list, make_address(builder, endpoint));
    }
    return list;
}

/* Convert the ports of an EndpointSlice. Endpoints omit an empty port name. */
static struct doc make_ports(struct tree *tree, const struct doc *ports)
{
    struct doc list = doc_array();

    for (uint32_t i = 0; i < ports->count; i++) {
        struct doc port = tree_shallow(tree, &ports->elements[i]);

        if (GET_TEXT(&port, EndpointPort.name).size == 0) {
            (void)doc_object_remove(&port, bytes_of_string("name"));
        }
        tree_append(tree, &list, port);
    }
    return list;
}

static struct doc make_subsets(struct builder *builder)
{
    const struct endpoint_set *set = builder->set;
    struct doc subsets = doc_array();

    for (uint32_t i = 0; i < set->groups_count; i++) {
        struct doc subset = doc_object();
        struct doc ready = make_addresses(builder, i, true);
        struct doc others = make_addresses(builder, i, false);

        if (ready.count + others.count == 0) {
            continue;
        }
        if (ready.count > 0) {
            SET_FIELD(set->tree, &subset, EndpointSubset.addresses, ready);
        }
        if (others.count > 0) {
            SET_FIELD(set->tree, &subset, EndpointSubset.notReadyAddresses, others);
        }
        if (set->groups[i].count > 0) {
            SET_FIELD(
                set->tree, &subset, EndpointSubset.ports, make_ports(set->tree, &set->groups[i]));
        }
        tree_append(set->tree, &subsets, subset);
    }
    return subsets;
}

static struct doc make_metadata(struct builder *builder, const struct doc *old)
{
    struct tree *tree = builder->set->tree;
    const struct doc *from = GET(&builder->set->service, Service.metadata);
    const struct doc *given = GET(from, ObjectMeta.labels), *before = GET(old, Object.metadata);
    struct doc metadata = tree_shallow(tree, before);
    struct doc labels = tree_shallow(tree, given);
    struct doc annotations = tree_shallow(tree, GET(&metadata, ObjectMeta.annotations));

    tree_set(tree, &labels, ENDPOINT_SET_MANAGED_BY, doc_text(ENDPOINT_SET_MANAGER));
    if (TEXT_IS(&builder->set->service, Service.spec.clusterIP, "None")) {
        tree_set(tree, &labels, "service.kubernetes.io/headless", doc_text(""));
    }
    SET_FIELD(tree, &metadata, ObjectMeta.name, doc_string(GET_TEXT(from, ObjectMeta.name)));
    SET_FIELD(
        tree, &metadata, ObjectMeta.namespace, doc_string(GET_TEXT(from, ObjectMeta.namespace)));
    SET_FIELD(tree, &metadata, ObjectMeta.labels, labels);
    if (builder->is_truncated) {
        tree_set(tree, &annotations, OVER_CAPACITY, doc_text("truncated"));
    } else {
        (void)doc_object_remove(&annotations, bytes_of_string(OVER_CAPACITY));
    }
    object_edit_set_or_remove(tree, &metadata, FIELD(ObjectMeta.annotations), annotations);
    return metadata;
}

enum err endpoint_object_decide(struct endpoint_set *set, struct reaction *reaction)
{
    const struct doc *families = GET(&set->service, Service.spec.ipFamilies);
    struct builder builder = {.set = set,
        .family =
            tree_count(families) > 0 && tree_is_word(doc_bytes(&families->elements[0]), "IPv6") ? 1
                                                                                                : 0,
        .left = ADDRESSES_MAX};
    struct object_key key = lookup_key(set->object);
    const struct object *object;
    struct doc old, desired, subsets;

    key.resource = bytes_of_string("endpoints");
    TRY(lookup_object(set->input, &key, &old, &object));
    subsets = make_subsets(&builder);
    desired = object == NULL ? doc_object() : tree_shallow(set->tree, &old);
    SET_FIELD(set->tree, &desired, Endpoints.metadata,
        make_metadata(&builder, object == NULL ? NULL : &old));
    object_edit_set_or_remove(set->tree, &desired, FIELD(Endpoints.subsets), subsets);
    if (set->tree->err != ERR_OK || (object != NULL && doc_is_equal(&old, &desired))) {
        return set->tree->err;
    }
    endpoint_set_stamp(set, &desired);
    return reaction_write(reaction, set->tree, KIND_ENDPOINTS, desired, object == NULL);
}
