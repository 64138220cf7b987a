/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The EndpointSlice mirroring controller: copies the user-managed Endpoints of a Service without a
 * selector to EndpointSlices, because the components that route traffic read only EndpointSlices.
 */
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/name_suffix.h"
#include "controllers/ownership.h"
#include "controllers/roster.h"
#include "controllers/service/endpoint.h"
#include "controllers/service/slice_labels.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_owner.h"

enum { SLICE_MAX = 100 };

/* The state of one reconcile of an Endpoints object. */
struct mirror {
    const struct reactor_input *input;
    struct reaction *reaction;
    struct tree tree;
    const struct object *object; /* The Endpoints. */
    struct doc endpoints;
    struct doc labels;
    struct index_walk existing; /* Iterates over existing slices, which are reused. */
    struct name_suffix suffix;
};

/* The reconcile key is that of the Endpoints, which have the same name as the Service. */
static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    struct object_key key;

    (void)view;
    if (kind->builtin == KIND_ENDPOINTS || kind->builtin == KIND_SERVICE) {
        key = lookup_key(change->after != NULL ? change->after : change->before);
        key.resource = bytes_of_string("endpoints");
        lookup_touch(touch, &key);
    } else if (kind->builtin == KIND_ENDPOINT_SLICE && change->after == NULL) {
        struct bytes name;

        if (object_peek_label(change->before, bytes_of_string(SLICE_LABELS_SERVICE), &name)) {
            key = lookup_key_in(KIND_ENDPOINTS, lookup_key(change->before).namespace, name);
            lookup_touch(touch, &key);
        }
    }
}

/* -- Slices ------------------------------------------------------------------------------------ */

/* Read the next existing slice, or null if none is left. */
static enum err next_existing(struct mirror *mirror, struct doc *out_slice)
{
    const struct object *object;

    *out_slice = doc_null();
    while ((object = index_walk_next(&mirror->existing)) != NULL) {
        if (text_is(lookup_key(object).resource, "endpointslices")) {
            return object_doc_of(
                object, builtin_kind(KIND_ENDPOINT_SLICE), 0, mirror->input->arena, out_slice);
        }
    }
    return ERR_OK;
}

static struct doc new_slice(struct mirror *mirror)
{
    struct tree *tree = &mirror->tree;
    struct object_key key = lookup_key(mirror->object);
    struct doc slice = doc_object(), metadata = doc_object();
    struct bytes prefix = text_format(tree->arena, "%.*s-", TEXT_OF(key.name));
    struct bytes name;

    key.group = bytes_of_string("discovery.k8s.io");
    key.resource = bytes_of_string("endpointslices");
    do {
        key.name = name = name_suffix_next(&mirror->suffix, prefix, tree->arena);
    } while (name.size > 0 && view_get(mirror->input->view, &key) != NULL);
    SET_FIELD(tree, &metadata, ObjectMeta.name, doc_string(name));
    SET_FIELD(tree, &metadata, ObjectMeta.generateName, doc_string(prefix));
    SET_FIELD(tree, &metadata, ObjectMeta.namespace, doc_string(key.namespace));
    SET_FIELD(tree, &slice, Object.metadata, metadata);
    ownership_add_controller(tree, &slice, builtin_kind(KIND_ENDPOINTS), &mirror->endpoints);
    return slice;
}

static enum err put_slice(
    struct mirror *mirror, int family, const struct doc *endpoints, const struct doc *ports)
{
    struct tree *tree = &mirror->tree;
    struct doc old, slice;
    bool is_new, is_other;
    enum err err = ERR_OK;

    TRY(next_existing(mirror, &old));
    is_other = old.type != DOC_NULL &&
               !text_is(GET_TEXT(&old, EndpointSlice.addressType), family == 0 ? "IPv4" : "IPv6");
    if (is_other) { /* addressType is immutable. */
        err = reaction_delete(mirror->reaction, KIND_ENDPOINT_SLICE, old);
    }
    is_new = is_other || old.type == DOC_NULL;
    slice = is_new ? new_slice(mirror) : tree_shallow(tree, &old);
    SET_METADATA(tree, &slice, ObjectMeta.labels, mirror->labels);
    SET_FIELD(tree, &slice, EndpointSlice.addressType, doc_text(family == 0 ? "IPv4" : "IPv6"));
    SET_FIELD(tree, &slice, EndpointSlice.endpoints, *endpoints);
    SET_FIELD(tree, &slice, EndpointSlice.ports, *ports);
    TRY(err);
    if (tree->err != ERR_OK || (!is_new && doc_is_equal(&old, &slice))) {
        return tree->err;
    }
    return reaction_write(mirror->reaction, tree, KIND_ENDPOINT_SLICE, slice, is_new);
}

/* -- Slice contents ---------------------------------------------------------------------------- */

static struct doc make_endpoint(struct tree *tree, const struct doc *address, bool is_ready)
{
    static const char *const same[] = {"hostname", "nodeName", "targetRef"};
    struct doc one = doc_object(), addresses = doc_array(), conditions = doc_object();

    tree_append(tree, &addresses, doc_string(GET_TEXT(address, EndpointAddress.ip)));
    SET_FIELD(tree, &conditions, EndpointConditions.ready, doc_bool(is_ready));
    SET_FIELD(tree, &one, Endpoint.addresses, addresses);
    SET_FIELD(tree, &one, Endpoint.conditions, conditions);
    for (size_t i = 0; i < sizeof same / sizeof *same; i++) {
        const struct doc *value = tree_at(address, same[i]);

        if (value != NULL && !(value->type == DOC_STRING && value->count == 0)) {
            tree_set(tree, &one, same[i], *value);
        }
    }
    return one;
}

static struct doc make_ports(struct tree *tree, const struct doc *given)
{
    struct doc ports = doc_array();

    FOR_EACH (item, given) {
        struct doc port = tree_shallow(tree, item);

        SET_FIELD(tree, &port, EndpointPort.name, doc_string(GET_TEXT(item, EndpointPort.name)));
        tree_append(tree, &ports, port);
    }
    return ports;
}

/* Mirror a subset's addresses of one IP family into slices. */
static enum err mirror_family(struct mirror *mirror, const struct doc *subset, int family)
{
    static const field_id lists[] = {
        FIELD(EndpointSubset.addresses), FIELD(EndpointSubset.notReadyAddresses)};
    struct doc ports = make_ports(&mirror->tree, GET(subset, EndpointSubset.ports));
    struct doc endpoints = doc_array();

    for (int k = 0; k < 2; k++) {
        const struct doc *list = field_get(subset, lists[k]);

        for (uint32_t i = 0; i < tree_count(list); i++) {
            struct bytes ip = GET_TEXT(&list->elements[i], EndpointAddress.ip);

            if ((ip.size > 0 && memchr(ip.base, ':', ip.size) != NULL) != (family == 1)) {
                continue;
            }
            tree_append(&mirror->tree, &endpoints,
                make_endpoint(&mirror->tree, &list->elements[i], k == 0));
            if (endpoints.count == SLICE_MAX) {
                TRY(put_slice(mirror, family, &endpoints, &ports));
                endpoints = doc_array();
            }
        }
    }
    return endpoints.count > 0 ? put_slice(mirror, family, &endpoints, &ports) : ERR_OK;
}

/* Mirror only the Endpoints of a Service without a selector, unless they opt out or are a leader
 * election lock. */
static bool should_mirror(const struct mirror *mirror)
{
    struct object_key key = lookup_key(mirror->object);
    const struct doc *annotations = GET(&mirror->endpoints, Endpoints.metadata.annotations);
    const struct object *service;
    struct bytes value;

    key.resource = bytes_of_string("services");
    service = view_get(mirror->input->view, &key);
    return service != NULL && !object_peek_has(service, "spec", "selector") &&
           !(object_peek_label(mirror->object,
                 bytes_of_string("endpointslice.kubernetes.io/skip-mirror"), &value) &&
               text_is(value, "true")) &&
           doc_get(annotations, bytes_of_string("control-plane.alpha.kubernetes.io/leader")) ==
               NULL;
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct mirror mirror = {.input = input, .reaction = out_reaction};
    const struct doc *subsets;
    struct object_key key;
    struct doc rest;
    uint64_t seed;

    TRY(lookup_reconciled(input, &key, &mirror.endpoints, &mirror.object));
    tree_init(&mirror.tree, input->arena);
    if (mirror.object == NULL) {
        return ERR_OK; /* The slices of deleted Endpoints are garbage-collected. */
    }
    memcpy(&seed, object_uid(mirror.object), sizeof seed);
    name_suffix_init(&mirror.suffix, seed);
    view_find_dependents(&mirror.existing, input->view, mirror.object);
    mirror.labels = slice_labels_make(&mirror.tree, &mirror.endpoints, SLICE_LABELS_MIRROR);
    out_reaction->is_separate = true;
    subsets = should_mirror(&mirror) ? GET(&mirror.endpoints, Endpoints.subsets) : NULL;
    for (uint32_t i = 0; i < 2 * tree_count(subsets); i++) {
        TRY(mirror_family(&mirror, &subsets->elements[i / 2], (int)(i % 2)));
    }
    for (;;) {
        TRY(next_existing(&mirror, &rest));
        if (rest.type == DOC_NULL) {
            return ERR_OK;
        }
        TRY(reaction_delete(out_reaction, KIND_ENDPOINT_SLICE, rest));
    }
}

const struct reactor endpoint_mirror_reactor = {.name = "endpointslicemirroring-controller",
    .version = 2,
    .simulation = REACTOR_SKIPPED,
    .on_change = on_change,
    .react = react};
