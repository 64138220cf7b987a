/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller that points the Service default/kubernetes at the API servers. It writes one
 * EndpointSlice for each port on which they serve the API, and an Endpoints object for old clients.
 *
 * The server addresses are stored in internal objects that the API does not serve
 * (reckon.dev/apiservers, where the leader also marks unreachable servers), so the controller
 * reconciles periodically.
 */
#include <stdio.h>

#include "base/doc_msgpack.h"
#include "base/ip.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/reaction.h"
#include "controllers/roster.h"
#include "controllers/service/slice_labels.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/fork.h"

#define NAME "kubernetes"
#define SKIP_MIRROR "endpointslice.kubernetes.io/skip-mirror"

enum { SERVERS_MAX = 32 /* As many as a cluster can have. */, SYNC_PERIOD_MS = 1000 };

/* An API server address that pods can reach. */
struct server {
    struct bytes address;
    bool is_v6;
    int64_t port;
};

struct servers {
    struct server items[SERVERS_MAX];
    uint32_t count;
    bool has_any; /* Some member serves the API, even if pods cannot reach it. */
};

static bool is_ours(const struct object *object)
{
    struct object_key key = lookup_key(object);

    return text_is(key.namespace, "default") && text_begins(key.name, NAME);
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if ((kind->builtin == KIND_SERVICE || kind->builtin == KIND_ENDPOINTS ||
            kind->builtin == KIND_ENDPOINT_SLICE) &&
        is_ours(change->after != NULL ? change->after : change->before)) {
        reactor_touch(touch, bytes_of_string(NAME));
    }
}

/* -- Servers ----------------------------------------------------------------------------------- */

/* Add an address such as "10.0.0.1:6443" or "[fd00::1]:6443". Host names and loopback addresses are
 * useless to pods, and are skipped. */
static void add_server(struct servers *servers, struct bytes text)
{
    const uint8_t *colon = text.size == 0 ? NULL : memrchr(text.base, ':', text.size);
    struct bytes host = bytes_of(text.base, colon == NULL ? 0 : (size_t)(colon - text.base));
    uint64_t port;
    struct ip ip;

    if (host.size > 2 && host.base[0] == '[') {
        host = bytes_of(host.base + 1, host.size - 2);
    }
    if (servers->count < SERVERS_MAX && ip_read(host, &ip) && ip_special(&ip) == NULL &&
        text_read_uint(bytes_of(colon + 1, text.size - (size_t)(colon + 1 - text.base)), &port)) {
        servers->items[servers->count++] =
            (struct server){.address = host, .is_v6 = ip.size == IP_V6_SIZE, .port = (int64_t)port};
    }
}

/* Add the address from a server's record, unless the record is marked as removed. */
static enum err read_record(
    const struct reactor_input *input, const struct object *object, struct servers *servers)
{
    struct doc body;

    TRY(doc_msgpack_decode(object_body(object), input->arena, &body, NULL));
    if (!tree_is_true(&body, "removed")) {
        servers->has_any = true;
        add_server(servers, tree_text(&body, "address"));
    }
    return ERR_OK;
}

/* Whether the record's server is still a member of the cluster. */
static bool is_member(const struct reactor_input *input, const struct object *record)
{
    struct object_key key = lookup_key(record);
    const struct object *object;
    struct doc body;

    key.resource = bytes_of_string("servers");
    object = view_get(input->view, &key);
    return object == NULL ||
           doc_msgpack_decode(object_body(object), input->arena, &body, NULL) != ERR_OK ||
           !tree_is_true(&body, "removed");
}

static enum err read_servers(const struct reactor_input *input, struct servers *servers)
{
    struct view_list list;
    const struct object *object;

    lookup_list_resource(&list, input->view, "reckon.dev", "apiservers", bytes_of(NULL, 0));
    while ((object = view_list_next(&list)) != NULL) {
        if (is_member(input, object)) {
            TRY(read_record(input, object, servers));
        }
    }
    return ERR_OK;
}

/* Whether an earlier server has the same port and family. */
static bool is_listed(const struct servers *servers, uint32_t index)
{
    for (uint32_t i = 0; i < index; i++) {
        if (servers->items[i].port == servers->items[index].port &&
            servers->items[i].is_v6 == servers->items[index].is_v6) {
            return true;
        }
    }
    return false;
}

/* -- Endpoints and EndpointSlices -------------------------------------------------------------- */

static struct doc make_ports(struct tree *tree, int64_t number)
{
    struct doc ports = doc_array(), port = doc_object();

    SET_FIELD(tree, &port, EndpointPort.name, doc_text("https"));
    SET_FIELD(tree, &port, EndpointPort.protocol, doc_text("TCP"));
    SET_FIELD(tree, &port, EndpointPort.port, doc_int(number));
    tree_append(tree, &ports, port);
    return ports;
}

/* List the servers that have the port and IP family of server `first`, in the format of an
 * EndpointSlice or of Endpoints. */
static struct doc make_addresses(
    struct tree *tree, const struct servers *servers, uint32_t first, bool is_slice)
{
    struct doc list = doc_array();

    for (uint32_t i = first; i < servers->count; i++) {
        struct doc one = doc_object(), addresses = doc_array(), conditions = doc_object();

        if (servers->items[i].port != servers->items[first].port ||
            servers->items[i].is_v6 != servers->items[first].is_v6) {
            continue;
        }
        if (is_slice) {
            tree_append(tree, &addresses, doc_string(servers->items[i].address));
            SET_FIELD(tree, &conditions, EndpointConditions.ready, doc_bool(true));
            SET_FIELD(tree, &one, Endpoint.addresses, addresses);
            SET_FIELD(tree, &one, Endpoint.conditions, conditions);
        } else {
            SET_FIELD(tree, &one, EndpointAddress.ip, doc_string(servers->items[i].address));
        }
        tree_append(tree, &list, one);
    }
    return list;
}

/* Create or update the named object so that it has the label and the fields of `desired`. */
static enum err put(const struct reactor_input *input, struct tree *tree, enum builtin builtin,
    struct bytes name, const char *label, const char *value, const struct doc *desired,
    struct reaction *reaction)
{
    struct object_key key = lookup_key_in(builtin, bytes_of_string("default"), name);
    struct doc old, doc, metadata, labels = doc_object();
    const struct object *object;

    TRY(lookup_object(input, &key, &old, &object));
    doc = object == NULL ? doc_object() : tree_shallow(tree, &old);
    metadata = tree_shallow(tree, GET(&old, Object.metadata));
    tree_set(tree, &labels, label, doc_text(value));
    SET_FIELD(tree, &metadata, ObjectMeta.name, doc_string(name));
    SET_FIELD(tree, &metadata, ObjectMeta.namespace, doc_text("default"));
    SET_FIELD(tree, &metadata, ObjectMeta.labels, labels);
    SET_FIELD(tree, &doc, Object.metadata, metadata);
    for (uint32_t i = 0; i < desired->count; i++) {
        tree_set_bytes(tree, &doc, doc_key(&desired->members[i]), desired->members[i].value);
    }
    if (tree->err != ERR_OK || (object != NULL && doc_is_equal(&old, &doc))) {
        return tree->err;
    }
    return reaction_write(reaction, tree, builtin, doc, object == NULL);
}

/* The first slice is named after the Service, as clients expect. */
static struct bytes slice_name(
    const struct reactor_input *input, const struct servers *servers, uint32_t index)
{
    return index == 0 ? bytes_of_string(NAME)
                      : text_format(input->arena, NAME "-%s-%lld",
                            servers->items[index].is_v6 ? "v6" : "v4",
                            (long long)servers->items[index].port);
}

/* Whether a current server belongs in the slice with this name. */
static bool is_used(
    const struct reactor_input *input, const struct servers *servers, struct bytes name)
{
    for (uint32_t i = 0; i < servers->count; i++) {
        if (!is_listed(servers, i) && bytes_are_equal(name, slice_name(input, servers, i))) {
            return true;
        }
    }
    return false;
}

/* Delete the additional slices that no server belongs in any more. They are found by name
 * prefix. */
static enum err delete_unused_slices(
    const struct reactor_input *input, const struct servers *servers, struct reaction *reaction)
{
    struct object_key key =
        object_key_of("discovery.k8s.io", "endpointslices", "default", NAME "-v");
    struct object_key_bytes begin;
    struct object_key_range range;
    struct view_list list;
    const struct object *object;

    TRY(object_key_encode(&key, &begin));
    TRY(object_key_range_of(key.group, key.resource, key.namespace, &range));
    TRY(view_list_init(&list, input->view, &range, object_key_bytes_of(&begin), 0));
    while ((object = view_list_next(&list)) != NULL &&
           text_begins((key = lookup_key(object)).name, NAME "-v")) {
        struct doc doc;

        if ((text_begins(key.name, NAME "-v4-") || text_begins(key.name, NAME "-v6-")) &&
            !is_used(input, servers, key.name)) {
            TRY(lookup_object(input, &key, &doc, &object));
            TRY(reaction_delete(reaction, KIND_ENDPOINT_SLICE, doc));
        }
    }
    return ERR_OK;
}

static enum err put_slice(const struct reactor_input *input, struct tree *tree,
    const struct servers *servers, uint32_t index, struct reaction *reaction)
{
    struct doc desired = doc_object();

    SET_FIELD(tree, &desired, EndpointSlice.addressType,
        doc_text(servers->items[index].is_v6 ? "IPv6" : "IPv4"));
    SET_FIELD(tree, &desired, EndpointSlice.endpoints, make_addresses(tree, servers, index, true));
    SET_FIELD(tree, &desired, EndpointSlice.ports, make_ports(tree, servers->items[index].port));
    return put(input, tree, KIND_ENDPOINT_SLICE, slice_name(input, servers, index),
        SLICE_LABELS_SERVICE, NAME, &desired, reaction);
}

/* Delete all endpoints. No member is reachable from pods, so any listed address is stale. */
static enum err delete_all(
    const struct reactor_input *input, const struct servers *servers, struct reaction *reaction)
{
    static const enum builtin builtins[] = {KIND_ENDPOINT_SLICE, KIND_ENDPOINTS};

    for (size_t i = 0; i < sizeof builtins / sizeof builtins[0]; i++) {
        const struct schema_kind *kind = builtin_kind(builtins[i]);
        struct object_key key = object_key_of(kind->stored_group, kind->plural, "default", NAME);
        const struct object *object;
        struct doc doc;

        TRY(lookup_object(input, &key, &doc, &object));
        if (object != NULL) {
            TRY(reaction_decide(reaction, DECISION_DELETE, kind, doc));
        }
    }
    return delete_unused_slices(input, servers, reaction);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct servers servers = {.count = 0};
    struct doc subsets = doc_array(), desired = doc_object();
    struct tree tree = {.arena = input->arena};
    enum err err = read_servers(input, &servers);

    out_reaction->again_ms = input->now_ms + SYNC_PERIOD_MS;
    out_reaction->is_separate = true;
    if (err != ERR_OK || !servers.has_any) {
        return err; /* No server has published its address yet. */
    }
    if (servers.count == 0) {
        return view_is_fork(input->view, NULL) ? ERR_OK : delete_all(input, &servers, out_reaction);
    }
    for (uint32_t i = 0; i < servers.count && err == ERR_OK; i++) {
        struct doc subset = doc_object();

        if (is_listed(&servers, i)) {
            continue;
        }
        err = put_slice(input, &tree, &servers, i, out_reaction);
        SET_FIELD(
            &tree, &subset, EndpointSubset.addresses, make_addresses(&tree, &servers, i, false));
        SET_FIELD(&tree, &subset, EndpointSubset.ports, make_ports(&tree, servers.items[i].port));
        tree_append(&tree, &subsets, subset);
    }
    SET_FIELD(&tree, &desired, Endpoints.subsets, subsets);
    TRY(err);
    TRY(put(input, &tree, KIND_ENDPOINTS, bytes_of_string(NAME), SKIP_MIRROR, "true", &desired,
        out_reaction));
    return delete_unused_slices(input, &servers, out_reaction);
}

const struct reactor api_endpoint_reactor = {.name = "kubernetes-service-controller",
    .version = 3,
    .user = REACTOR_API_SERVER_USER,
    .simulation = REACTOR_SKIPPED,
    .is_api_server = true,
    .on_change = on_change,
    .react = react};
