/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ClusterIP allocation: chooses the IP families of a Service, then allocates and releases its
 * addresses in the Service IP ranges.
 */
#include "writer/admission/service_alloc_impl.h"

#include <stdio.h>

#include "base/check.h"
#include "base/doc_msgpack.h"
#include "base/ip.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/validation/validate.h"
#include "state/level.h"
#include "state/object_doc.h"
#include "state/view_resource.h"

#define GROUP "networking.k8s.io"
#define MANAGED_BY "ipaddress.kubernetes.io/managed-by"
#define MANAGER "ipallocator.k8s.io"
#define FAMILY "ipaddress.kubernetes.io/ip-family"

/* The start of each range is reserved for explicitly requested addresses, and is allocated
 * dynamically only when the rest is full. These constants set its share and size. */
enum { STATIC_SHARE = 16, STATIC_MIN = 16, STATIC_MAX = 256 };

/* The number of random attempts before a linear scan of the range. */
enum { TRIES_MAX = 64 };

static const char *const families[] = {"IPv4", "IPv6", NULL};

/* The cluster's Service IP ranges. */
struct ranges {
    struct ip_network *items;
    uint32_t count;
    bool has[2];   /* Whether each of `families` has a range. */
    uint8_t first; /* The default IP family. */
};

static uint8_t family_of(const struct ip *ip)
{
    return ip->size == IP_V6_SIZE ? 1 : 0;
}

/* Return the index in `families`, or 2 for an unknown name. */
static uint8_t family_named(struct bytes name)
{
    if (tree_is_word(name, families[0])) {
        return 0;
    }
    return tree_is_word(name, families[1]) ? 1 : 2;
}

/* -- Networks ---------------------------------------------------------------------------------- */

static void add_networks(struct ranges *ranges, const struct doc *cidrs, bool is_first)
{
    for (uint32_t i = 0; i < tree_count(cidrs); i++) {
        struct ip_network network;

        if (!ip_network_read(doc_bytes(&cidrs->elements[i]), &network)) {
            continue;
        }
        if (i == 0 && (is_first || ranges->count == 0)) {
            ranges->first = family_of(&network.base);
        }
        ranges->items[ranges->count++] = network;
        ranges->has[family_of(&network.base)] = true;
    }
}

static bool writes_range(const struct operation *made)
{
    return bytes_are_equal(made->key.resource, bytes_of_string("servicecidrs")) &&
           made->kind == OPERATION_PUT && tree_is_word(made->key.group, GROUP);
}

static uint32_t count_pending(const struct service_alloc *grant)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < grant->made_count; i++) {
        count += writes_range(&grant->made[i]);
    }
    return count;
}

/* Add the ranges of the ServiceCIDRs that the same command writes. */
static enum err add_pending(const struct allocation *allocation, struct ranges *ranges)
{
    const struct service_alloc *grant = allocation->grant;

    for (uint32_t i = 0; i < grant->made_count; i++) {
        const struct operation *made = &grant->made[i];
        struct doc doc;

        if (!writes_range(made)) {
            continue;
        }
        TRY(doc_msgpack_decode(made->payload, allocation->tree->arena, &doc, NULL));
        if (GET_COUNT(&doc, ServiceCIDR.spec.cidrs) <= 2) {
            add_networks(ranges, GET(&doc, ServiceCIDR.spec.cidrs),
                tree_is_word(made->key.name, "kubernetes"));
        }
    }
    return ERR_OK;
}

/* Read the ranges of all ServiceCIDRs that are not being deleted. */
static enum err read_ranges(const struct allocation *allocation, struct ranges *out_ranges)
{
    struct arena *arena = allocation->tree->arena;
    uint32_t pending = count_pending(allocation->grant);
    struct view_list list;
    const struct object *object;

    TRY(view_list_resource(&list, allocation->grant->view, bytes_of_string(GROUP),
        bytes_of_string("servicecidrs"), VIEW_ALL_NAMESPACES));
    *out_ranges = (struct ranges){.items = arena_alloc_array(arena, 2 * (list.left + pending) + 1,
                                      sizeof(struct ip_network))};
    if (out_ranges->items == NULL) {
        return ERR_NO_MEMORY;
    }
    while ((object = view_list_next(&list)) != NULL) {
        struct doc doc;

        TRY(object_doc_of(object, builtin_kind(KIND_SERVICE_CIDR), 0, arena, &doc));
        if (!HAS(&doc, ServiceCIDR.metadata.deletionTimestamp) &&
            GET_COUNT(&doc, ServiceCIDR.spec.cidrs) <= 2) {
            add_networks(out_ranges, GET(&doc, ServiceCIDR.spec.cidrs),
                TEXT_IS(&doc, ServiceCIDR.metadata.name, "kubernetes"));
        }
    }
    return pending > 0 ? add_pending(allocation, out_ranges) : ERR_OK;
}

/* -- One address ------------------------------------------------------------------------------- */

static struct object_key key_of(struct bytes address)
{
    return (struct object_key){.group = bytes_of_string(GROUP),
        .resource = bytes_of_string("ipaddresses"),
        .name = address};
}

struct doc service_alloc_address(
    struct tree *tree, const struct object_key *service, struct bytes address, struct bytes now)
{
    struct doc doc = doc_object(), metadata = doc_object(), labels = doc_object();
    struct doc spec = doc_object(), parent = doc_object();
    struct ip ip = {0};

    (void)ip_read(address, &ip);
    tree_set(tree, &labels, FAMILY, doc_text(families[family_of(&ip)]));
    tree_set(tree, &labels, MANAGED_BY, doc_text(MANAGER));
    SET_FIELD(tree, &metadata, ObjectMeta.creationTimestamp, tree_copy_text(tree, now));
    SET_FIELD(tree, &metadata, ObjectMeta.labels, labels);
    SET_FIELD(tree, &parent, ParentReference.resource, doc_text("services"));
    SET_FIELD(tree, &parent, ParentReference.namespace, doc_string(service->namespace));
    SET_FIELD(tree, &parent, ParentReference.name, doc_string(service->name));
    SET_FIELD(tree, &spec, IPAddressSpec.parentRef, parent);
    SET_FIELD(tree, &doc, IPAddress.metadata, metadata);
    SET_FIELD(tree, &doc, IPAddress.spec, spec);
    return doc;
}

/* Return the canonical form, stored in `text`, or `address` itself if it is malformed. */
static struct bytes canonical_of(struct bytes address, char text[IP_TEXT_MAX])
{
    struct ip ip;

    if (!ip_read(address, &ip)) {
        return address;
    }
    ip_write(&ip, text);
    return bytes_of_string(text);
}

/* Whether the list contains the address in any spelling. */
static bool has_address(const struct doc *list, struct bytes address)
{
    char one[IP_TEXT_MAX], other[IP_TEXT_MAX];

    FOR_EACH (item, list) {
        if (bytes_are_equal(canonical_of(doc_bytes(item), one), canonical_of(address, other))) {
            return true;
        }
    }
    return false;
}

enum err service_alloc_is_stale(
    const struct view *view, const struct object *address, struct arena *arena, bool *out_is_stale)
{
    const struct doc *parent;
    struct object_key key;
    struct doc doc, spec;
    enum err err = object_doc_of(address, builtin_kind(KIND_IP_ADDRESS), 0, arena, &doc);

    *out_is_stale = false;
    if (err != ERR_OK || object_key_decode(object_key_encoded(address), &key) != ERR_OK) {
        return err;
    }
    parent = GET(&doc, IPAddress.spec.parentRef);
    if (!tree_is_word(tree_text(GET(&doc, IPAddress.metadata.labels), MANAGED_BY), MANAGER)) {
        return ERR_OK;
    }
    err = service_alloc_holder(view, GET_TEXT(parent, ParentReference.namespace),
        GET_TEXT(parent, ParentReference.name), arena, &spec);
    *out_is_stale = err == ERR_OK && !has_address(GET(&spec, ServiceSpec.clusterIPs), key.name);
    return err;
}

enum err service_alloc_is_address_taken(const struct view *view, const struct doc *own,
    struct bytes address, struct arena *arena, bool *out_is_taken)
{
    char text[IP_TEXT_MAX];
    const struct object_key keys[] = {key_of(canonical_of(address, text)), key_of(address)};
    bool is_stale = true;

    for (size_t i = 0; is_stale && i < sizeof keys / sizeof keys[0]; i++) {
        const struct object *object = view_get(view, &keys[i]);

        if (object != NULL) {
            TRY(service_alloc_is_stale(view, object, arena, &is_stale));
        }
    }
    *out_is_taken = !is_stale && !has_address(own, address);
    return ERR_OK;
}

/* Allocate the address. Returns false if it is in use. */
static bool take(struct allocation *allocation, struct bytes address)
{
    const struct service_alloc *grant = allocation->grant;
    struct object_key key = key_of(address);
    struct object_key service = {.namespace = grant->namespace, .name = grant->name};
    const struct object *object = view_get(grant->view, &key);
    bool is_stale = true;
    struct doc doc;

    if (object != NULL && allocation->err == ERR_OK) {
        allocation->err =
            service_alloc_is_stale(grant->view, object, allocation->tree->arena, &is_stale);
    }
    if (allocation->err != ERR_OK || !is_stale || service_alloc_is_given(grant, &key)) {
        return false;
    }
    doc = service_alloc_address(allocation->tree, &service, address, grant->now);
    service_alloc_put(allocation, &key, object, &doc);
    return allocation->err == ERR_OK;
}

static bool take_at(struct allocation *allocation, const struct ip_network *network,
    uint64_t offset, struct doc *out_address)
{
    struct ip ip = ip_network_at(network, offset);
    char text[IP_TEXT_MAX];

    ip_write(&ip, text);
    *out_address = tree_copy_text(allocation->tree, bytes_of_string(text));
    return allocation->tree->err == ERR_OK && take(allocation, doc_bytes(out_address));
}

/* Return the highest allocatable offset. The network address and the IPv4 broadcast address are
 * excluded. */
static uint64_t last_offset(const struct ip_network *network)
{
    uint64_t size = ip_network_size(network), kept = network->base.size == IP_V4_SIZE ? 2 : 1;

    return size > kept ? size - kept : 0;
}

/* Allocate any free address of the network. */
static bool pick_in(
    struct allocation *allocation, const struct ip_network *network, struct doc *out_address)
{
    uint64_t last = last_offset(network), static_count = last / STATIC_SHARE, start;

    if (static_count > STATIC_MAX) {
        static_count = STATIC_MAX;
    } else if (static_count < STATIC_MIN) {
        static_count = STATIC_MIN;
    }
    static_count = last > static_count ? static_count : 0;
    if (last == 0) {
        return false;
    }
    for (int i = 0; i < TRIES_MAX && allocation->err == ERR_OK; i++) {
        start = static_count + 1 + service_alloc_random(allocation) % (last - static_count);
        CHECK(start > static_count);
        CHECK(start <= last);
        if (take_at(allocation, network, start, out_address)) {
            return true;
        }
    }
    for (uint64_t i = last; i > 0 && allocation->err == ERR_OK; i--) {
        if (take_at(allocation, network, i, out_address)) {
            return true;
        }
    }
    return false;
}

static void refuse(struct allocation *allocation, struct bytes address, const char *why)
{
    char detail[200];

    (void)snprintf(detail, sizeof detail, "failed to allocate IP %.*s: %s", (int)address.size,
        address.base, why);
    issues_invalid(allocation->issues, NESTED_PATH(NULL, Service.spec.clusterIPs),
        GET(allocation->spec, ServiceSpec.clusterIPs), detail);
}

/* Like take(), for an address that need not be canonical. */
static bool take_any_spelling(struct allocation *allocation, struct bytes address)
{
    const struct view *view = allocation->grant->view;
    char text[IP_TEXT_MAX];
    struct doc name;
    bool is_taken = false;

    allocation->err =
        service_alloc_is_address_taken(view, NULL, address, allocation->tree->arena, &is_taken);
    if (allocation->err != ERR_OK || is_taken) {
        return false;
    }
    /* Use the canonical name only from LEVEL_0_5 on. An older leader would delete an IPAddress
     * whose name differs from the Service's spelling. */
    name = tree_copy_text(
        allocation->tree, view_level(view) < LEVEL_0_5 ? address : canonical_of(address, text));
    return allocation->tree->err == ERR_OK && take(allocation, doc_bytes(&name));
}

/* Allocate the address that the client requested. */
static void take_requested(
    struct allocation *allocation, const struct ranges *ranges, struct bytes address)
{
    bool is_inside = false;
    struct ip ip;

    if (!ip_read(address, &ip)) {
        return; /* Validation reports a malformed address. */
    }
    for (uint32_t i = 0; i < ranges->count; i++) {
        is_inside = is_inside || ip_network_contains(&ranges->items[i], &ip);
    }
    if (!is_inside) {
        refuse(allocation, address, "the provided network does not match the current range");
    } else if (!take_any_spelling(allocation, address) && allocation->err == ERR_OK) {
        refuse(allocation, address, "provided IP is already allocated");
    }
}

static struct doc pick(struct allocation *allocation, const struct ranges *ranges, uint8_t family)
{
    struct doc address = doc_null();

    for (uint32_t i = 0; i < ranges->count; i++) {
        if (family_of(&ranges->items[i].base) == family &&
            pick_in(allocation, &ranges->items[i], &address)) {
            return address;
        }
    }
    if (allocation->err == ERR_OK && allocation->tree->err == ERR_OK) {
        allocation->err = ERR_TOO_MANY;
        allocation->grant->exhausted = "serviceIP";
    }
    return doc_null();
}

/* -- Families ---------------------------------------------------------------------------------- */

static struct bytes policy_of(const struct allocation *allocation)
{
    return GET_TEXT(allocation->spec, ServiceSpec.ipFamilyPolicy);
}

static void refuse_policy(struct allocation *allocation, const char *why)
{
    issues_invalid(allocation->issues, NESTED_PATH(NULL, Service.spec.ipFamilyPolicy),
        GET(allocation->spec, ServiceSpec.ipFamilyPolicy), why);
}

/* Whether the IP fields are well-formed enough for allocation. Otherwise validation reports
 * them. */
static bool is_well_formed(const struct allocation *allocation)
{
    const struct doc *addresses = GET(allocation->spec, ServiceSpec.clusterIPs);
    const struct doc *given = GET(allocation->spec, ServiceSpec.ipFamilies);
    struct bytes policy = policy_of(allocation);
    bool is_right =
        tree_count(addresses) <= 2 && tree_count(given) <= 2 &&
        (!HAS(allocation->spec, ServiceSpec.ipFamilyPolicy) ||
            tree_is_word(policy, "SingleStack") || tree_is_word(policy, "PreferDualStack") ||
            tree_is_word(policy, "RequireDualStack"));
    struct ip ip;

    for (uint32_t i = 0; is_right && !allocation->needs.is_headless && i < tree_count(addresses);
         i++) {
        is_right = ip_read(doc_bytes(&addresses->elements[i]), &ip) &&
                   (i >= tree_count(given) ||
                       family_named(doc_bytes(&given->elements[i])) == family_of(&ip));
    }
    for (uint32_t i = 0; is_right && i < tree_count(given); i++) {
        is_right = family_named(doc_bytes(&given->elements[i])) < 2 &&
                   (i == 0 || !doc_is_equal(&given->elements[i], &given->elements[0]));
    }
    return is_right;
}

static void set_policy(struct allocation *allocation)
{
    const struct doc *before = GET(allocation->before, ServiceSpec.ipFamilyPolicy);
    bool is_free =
        allocation->needs.is_headless && GET_COUNT(allocation->spec, ServiceSpec.selector) == 0;

    if (!HAS(allocation->spec, ServiceSpec.ipFamilyPolicy)) {
        SET_FIELD(allocation->tree, allocation->spec, ServiceSpec.ipFamilyPolicy,
            before != NULL ? *before : doc_text(is_free ? "RequireDualStack" : "SingleStack"));
    }
}

/* On a switch to SingleStack, cut a list that the client left unchanged to its first element. */
static void keep_first(struct allocation *allocation, field_id field)
{
    const struct doc *now = field_get(allocation->spec, field);
    const struct doc *before = field_get(allocation->before, field);
    struct doc list = doc_array();

    if (tree_count(now) > 1 && before != NULL && doc_is_equal(now, before)) {
        tree_append(allocation->tree, &list, now->elements[0]);
        field_put(allocation->tree, allocation->spec, field, list);
    }
}

static bool is_reduced(const struct allocation *allocation, field_id field)
{
    uint32_t now = tree_count(field_get(allocation->spec, field));

    return now > 0 && now < tree_count(field_get(allocation->before, field));
}

/* Check that ipFamilyPolicy fits the number of addresses and families. */
static void check_policy(struct allocation *allocation)
{
    if (!tree_is_word(policy_of(allocation), "SingleStack")) {
        if (is_reduced(allocation, FIELD(ServiceSpec.clusterIPs))) {
            refuse_policy(allocation, "must be 'SingleStack' to release the secondary cluster IP");
        }
        if (is_reduced(allocation, FIELD(ServiceSpec.ipFamilies))) {
            refuse_policy(allocation, "must be 'SingleStack' to release the secondary IP family");
        }
        return;
    }
    keep_first(allocation, FIELD(ServiceSpec.clusterIPs));
    keep_first(allocation, FIELD(ServiceSpec.ipFamilies));
    if (GET_COUNT(allocation->spec, ServiceSpec.clusterIPs) == 2) {
        refuse_policy(allocation, "must be 'RequireDualStack' or 'PreferDualStack' when multiple "
                                  "cluster IPs are specified");
    }
    if (GET_COUNT(allocation->spec, ServiceSpec.ipFamilies) == 2) {
        refuse_policy(allocation,
            "must be 'RequireDualStack' or 'PreferDualStack' when multiple IP "
            "families are specified");
    }
}

static void add_family(struct allocation *allocation, struct doc *list, uint8_t family)
{
    CHECK(family < 2);
    tree_append(allocation->tree, list, doc_text(families[family]));
}

/* Infer missing ipFamilies from the requested addresses. */
static void infer_families(
    struct allocation *allocation, const struct ranges *ranges, struct doc *list)
{
    const struct doc *addresses = GET(allocation->spec, ServiceSpec.clusterIPs);
    const struct location *at_list = NESTED_PATH(NULL, Service.spec.clusterIPs);

    for (uint32_t i = list->count; !allocation->needs.is_headless && i < tree_count(addresses);
         i++) {
        struct location at = location_index(at_list, i);
        struct ip ip;

        if (!ip_read(doc_bytes(&addresses->elements[i]), &ip)) {
            return;
        }
        if (ranges->has[family_of(&ip)]) {
            add_family(allocation, list, family_of(&ip));
            continue;
        }
        issues_add(allocation->issues, ISSUE_INVALID, &at, addresses,
            "%s is not configured on this cluster", families[family_of(&ip)]);
    }
}

static void check_families(
    struct allocation *allocation, const struct ranges *ranges, const struct doc *list)
{
    const struct location *at_list = NESTED_PATH(NULL, Service.spec.ipFamilies);

    if (tree_is_word(policy_of(allocation), "RequireDualStack") &&
        !(ranges->has[0] && ranges->has[1])) {
        refuse_policy(allocation, "this cluster is not configured for dual-stack services");
    }
    FOR_EACH_AT (family, at, list, at_list) {
        if (!ranges->has[family_named(doc_bytes(family))]) {
            issues_invalid(allocation->issues, &at, family, "not configured on this cluster");
        }
    }
}

/* Complete and check spec.ipFamilies. */
static void choose_families(struct allocation *allocation, const struct ranges *ranges)
{
    const struct doc *given = GET(allocation->spec, ServiceSpec.ipFamilies);
    bool is_free =
        allocation->needs.is_headless && GET_COUNT(allocation->spec, ServiceSpec.selector) == 0;
    struct doc list = given == NULL ? doc_array() : tree_shallow(allocation->tree, given);

    infer_families(allocation, ranges, &list);
    if (allocation->issues->count == 0 && !is_free) {
        check_families(allocation, ranges, &list);
    }
    if (allocation->issues->count > 0 || allocation->tree->err != ERR_OK) {
        return;
    }
    if (list.count == 0) {
        add_family(allocation, &list, ranges->first);
    }
    /* A headless Service without a selector may have both families, even in a single-stack
     * cluster. */
    if (list.count == 1 && !tree_is_word(policy_of(allocation), "SingleStack") &&
        (is_free || (ranges->has[0] && ranges->has[1]))) {
        add_family(allocation, &list, family_named(doc_bytes(&list.elements[0])) == 0 ? 1 : 0);
    }
    SET_FIELD(allocation->tree, allocation->spec, ServiceSpec.ipFamilies, list);
}

/* -- Allocation and release -------------------------------------------------------------------- */

/* Allocate one address for each family, keeping existing ones. */
static void take_addresses(struct allocation *allocation, const struct ranges *ranges)
{
    const struct doc *given = GET(allocation->spec, ServiceSpec.clusterIPs);
    const struct doc *list = GET(allocation->spec, ServiceSpec.ipFamilies);
    uint32_t had =
        allocation->needed.has_address ? GET_COUNT(allocation->before, ServiceSpec.clusterIPs) : 0;
    struct doc addresses = doc_array();

    for (uint32_t i = 0; i < tree_count(list) && allocation->err == ERR_OK; i++) {
        struct doc address = i < tree_count(given) ? given->elements[i] : doc_null();

        if (address.type == DOC_NULL) {
            address = pick(allocation, ranges, family_named(doc_bytes(&list->elements[i])));
        } else if (i >= had) {
            take_requested(allocation, ranges, doc_bytes(&address));
        }
        if (address.type == DOC_STRING) {
            tree_append(allocation->tree, &addresses, address);
        }
    }
    if (addresses.count > 0) {
        struct doc first = addresses.elements[0];

        SET_FIELD(allocation->tree, allocation->spec, ServiceSpec.clusterIP, first);
        SET_FIELD(allocation->tree, allocation->spec, ServiceSpec.clusterIPs, addresses);
    }
}

/* Delete the IPAddresses of the ClusterIPs that the Service no longer has, by exact name. One with
 * another spelling of the same IPv6 address may belong to another Service, so it is left to the
 * repair controller. */
static void release(struct allocation *allocation)
{
    const struct doc *before = GET(allocation->before, ServiceSpec.clusterIPs);
    const struct doc *now =
        allocation->needs.has_address ? GET(allocation->spec, ServiceSpec.clusterIPs) : NULL;

    FOR_EACH (item, before) {
        struct object_key key = key_of(doc_bytes(item));

        if (!tree_has(now, item) && !tree_is_word(key.name, "None")) {
            service_alloc_delete(allocation, &key);
        }
    }
}

void service_alloc_addresses(struct allocation *allocation)
{
    struct ranges ranges;

    if (allocation->needs.has_address && is_well_formed(allocation)) {
        allocation->err = read_ranges(allocation, &ranges);
        if (allocation->err == ERR_OK) {
            set_policy(allocation);
            check_policy(allocation);
        }
        if (allocation->err == ERR_OK && allocation->issues->count == 0) {
            choose_families(allocation, &ranges);
        }
        if (allocation->err == ERR_OK && allocation->issues->count == 0 &&
            !allocation->needs.is_headless) {
            take_addresses(allocation, &ranges);
        }
    }
    if (allocation->err == ERR_OK && allocation->issues->count == 0) {
        release(allocation);
    }
}
