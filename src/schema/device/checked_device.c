/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validation of the kinds of resource.k8s.io. The writer checks CEL selectors and semantic
 * versions, which need src/cel (writer/device/device_admission.h).
 */
#include "schema/checked.h"

#include "base/ip.h"
#include "base/text.h"
#include "schema/device/device_limits.h"

#define IMMUTABLE "field is immutable"
#define ONE_NODE_FIELD                                                                             \
    "exactly one of `nodeName`, `nodeSelector`, `allNodes`, `perDeviceNodeSelection` is required"
#define ONE_REQUEST_FIELD "exactly one of `exactly` or `firstAvailable` is required"

enum {
    POOL_SIZE_MAX = 253,
    IDENTIFIER_SIZE_MAX = 32,
    ATTRIBUTE_SIZE_MAX = 64,
    CONDITIONS_MAX = 8,
    ADDRESSES_MAX = 16,
    INTERFACE_SIZE_MAX = 256,
    HARDWARE_ADDRESS_SIZE_MAX = 128
};

/* A list in an object, and its location. */
struct list {
    const struct doc *items;
    uint32_t count;
    struct location at;
};

/* A list beyond `count_max` is reported, and returned as empty. */
static struct list bounded_list(struct validation *validation, const struct doc *object,
    const struct location *at, const char *name, uint32_t count_max)
{
    const struct doc *value = tree_at(object, name);
    struct list list = {.count = tree_count(value), .at = location_field(at, name)};

    if (list.count > count_max) {
        issues_too_many(validation->issues, &list.at, list.count, count_max);
        list.count = 0;
    }
    list.items = list.count > 0 ? value->elements : NULL;
    return list;
}

static void check_size(struct validation *validation, const struct doc *object,
    const struct location *at, const char *name, uint32_t size_max)
{
    struct location field = location_field(at, name);

    if (tree_text(object, name).size > size_max) {
        issues_too_long(validation->issues, &field, size_max);
    }
}

static void check_label(struct validation *validation, const struct doc *object,
    const struct location *at, const char *name)
{
    struct location field = location_field(at, name);

    checked_syntax(validation, SCHEMA_FORMAT_dns_label, tree_text(object, name), &field);
}

/* The list is short: bounded_list() has returned it. */
static void check_unique(struct validation *validation, const struct list *list, const char *key)
{
    for (uint32_t i = 1; i < list->count; i++) {
        struct location item = location_index(&list->at, i);
        struct doc name = doc_string(tree_text(&list->items[i], key));

        for (uint32_t k = 0; k < i; k++) {
            if (bytes_are_equal(doc_bytes(&name), tree_text(&list->items[k], key))) {
                issues_duplicate(validation->issues, &item, &name);
                break;
            }
        }
    }
}

/* -- Fields ------------------------------------------------------------------------------------ */

void checked_device_unsupported(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    if (value != NULL && !(value->type == DOC_BOOL && !value->boolean) &&
        !(value->type == DOC_ARRAY && value->count == 0)) {
        issues_forbidden(validation->issues, at, "this field is not supported");
    }
}

void checked_device_driver(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    checked_syntax(validation, SCHEMA_FORMAT_csi_driver,
        value == NULL ? bytes_of_string("") : doc_bytes(value), at);
}

void checked_device_pool(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct bytes rest, part;

    if (value == NULL) {
        return;
    }
    rest = doc_bytes(value);
    if (rest.size > POOL_SIZE_MAX) {
        issues_too_long(validation->issues, at, POOL_SIZE_MAX);
    }
    if (rest.base[rest.size - 1] == '/') {
        checked_syntax(validation, SCHEMA_FORMAT_dns_subdomain, bytes_of_string(""), at);
    }
    while (text_next(&rest, '/', &part)) {
        checked_syntax(validation, SCHEMA_FORMAT_dns_subdomain, part, at);
    }
}

void checked_device_parameters(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    if (value == NULL) {
        return;
    }
    if (value->type != DOC_OBJECT) {
        issues_invalid_text(validation->issues, at, bytes_of_string("<value omitted>"),
            "parameters must be a valid JSON object");
    } else if (places_key(&validation->tree, value).size > DEVICE_TEXT_SIZE_MAX) {
        issues_too_long(validation->issues, at, DEVICE_TEXT_SIZE_MAX);
    }
}

static void check_identifier(
    struct validation *validation, struct bytes name, const struct location *at)
{
    bool is_valid = name.size > 0 && (name.base[0] < '0' || name.base[0] > '9');

    for (size_t i = 0; i < name.size && is_valid; i++) {
        uint8_t letter = name.base[i];

        is_valid = letter == '_' || (letter >= '0' && letter <= '9') ||
                   (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z');
    }
    if (name.size == 0) {
        issues_required(validation->issues, at, "the name must not be empty");
    } else if (name.size > IDENTIFIER_SIZE_MAX) {
        issues_too_long(validation->issues, at, IDENTIFIER_SIZE_MAX);
    } else if (!is_valid) {
        struct doc text = doc_string(name);

        issues_add(validation->issues, ISSUE_INVALID, at, &text,
            "a valid C identifier must start with alphabetic character or '_', followed by a "
            "string of alphanumeric characters or '_'");
    }
}

/* "NAME" or "DOMAIN/NAME". Returns whether it has a domain. */
static bool check_attribute_name(
    struct validation *validation, struct bytes name, const struct location *at)
{
    const uint8_t *slash = name.size == 0 ? NULL : memchr(name.base, '/', name.size);
    size_t domain_size;

    if (slash == NULL) {
        check_identifier(validation, name, at);
        return false;
    }
    domain_size = (size_t)(slash - name.base);
    if (domain_size == 0) {
        issues_required(validation->issues, at, "the domain must not be empty");
    } else {
        checked_syntax(validation, SCHEMA_FORMAT_csi_driver, bytes_of(name.base, domain_size), at);
    }
    check_identifier(validation, bytes_of(slash + 1, name.size - domain_size - 1), at);
    return true;
}

/* -- Classes and claims ------------------------------------------------------------------------ */

void checked_device_class(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct location spec = location_field(at, "spec");

    (void)bounded_list(validation, tree_at(value, "spec"), &spec, "selectors", DEVICE_LIST_MAX);
    (void)bounded_list(validation, tree_at(value, "spec"), &spec, "config", DEVICE_LIST_MAX);
}

void checked_device_request(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct location count_at = location_field(at, "count");
    struct doc count = doc_int(tree_int(value, "count"));
    struct bytes mode = tree_text(value, "allocationMode");

    (void)bounded_list(validation, value, at, "selectors", DEVICE_LIST_MAX);
    if (text_is(mode, "All") && count.integer != 0) {
        issues_invalid(validation->issues, &count_at, &count,
            "must not be specified when allocationMode is 'All'");
    } else if (text_is(mode, "ExactCount") && count.integer <= 0) {
        issues_invalid(validation->issues, &count_at, &count, "must be greater than zero");
    }
}

static const struct doc *find_named(const struct doc *list, struct bytes name)
{
    for (uint32_t i = 0; i < tree_count(list) && i < DEVICE_LIST_MAX; i++) {
        if (bytes_are_equal(tree_text(&list->elements[i], "name"), name)) {
            return &list->elements[i];
        }
    }
    return NULL;
}

/* "REQUEST" or "REQUEST/ALTERNATIVE" of the DeviceClaim `claim`. */
static void check_reference(struct validation *validation, const struct doc *claim,
    struct bytes name, const struct location *at)
{
    const uint8_t *slash = name.size == 0 ? NULL : memchr(name.base, '/', name.size);
    struct bytes first = slash == NULL ? name : bytes_of(name.base, (size_t)(slash - name.base));
    const struct doc *request = find_named(tree_at(claim, "requests"), first);

    checked_syntax(validation, SCHEMA_FORMAT_dns_label, first, at);
    if (slash != NULL) {
        request = find_named(
            tree_at(request, "firstAvailable"), bytes_of(slash + 1, name.size - first.size - 1));
    }
    if (request == NULL) {
        issues_invalid_text(validation->issues, at, name,
            "must be the name of a request in the claim or the name of a request and a subrequest "
            "separated by '/'");
    }
}

/* The member "requests" of each item. */
static void check_references(
    struct validation *validation, const struct doc *claim, const struct list *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        struct location item = location_index(&list->at, i);
        struct list names =
            bounded_list(validation, &list->items[i], &item, "requests", DEVICE_LIST_MAX);

        for (uint32_t k = 0; k < names.count; k++) {
            struct location name = location_index(&names.at, k);
            uint32_t first = 0;

            while (!doc_is_equal(&names.items[first], &names.items[k])) {
                first++;
            }
            check_reference(validation, claim, doc_bytes(&names.items[k]), &name);
            if (first < k) {
                issues_duplicate(validation->issues, &name, &names.items[k]);
            }
        }
    }
}

static void check_request(
    struct validation *validation, const struct doc *request, const struct location *at)
{
    bool is_exact = tree_at(request, "exactly") != NULL;
    bool has_alternatives = tree_count(tree_at(request, "firstAvailable")) > 0;
    struct list alternatives =
        bounded_list(validation, request, at, "firstAvailable", DEVICE_ALTERNATIVES_MAX);

    check_label(validation, request, at, "name");
    if (!is_exact && !has_alternatives) {
        issues_required(validation->issues, at, ONE_REQUEST_FIELD);
    } else if (is_exact && has_alternatives) {
        issues_invalid(
            validation->issues, at, NULL, ONE_REQUEST_FIELD ", but multiple fields are set");
    }
    for (uint32_t i = 0; i < alternatives.count; i++) {
        struct location item = location_index(&alternatives.at, i);

        check_label(validation, &alternatives.items[i], &item, "name");
    }
    check_unique(validation, &alternatives, "name");
}

static void check_constraint(
    struct validation *validation, const struct doc *constraint, const struct location *at)
{
    const struct doc *match = tree_at(constraint, "matchAttribute");
    const struct doc *distinct = tree_at(constraint, "distinctAttribute");
    const struct doc *name = match != NULL ? match : distinct;
    struct location field =
        location_field(at, distinct != NULL ? "distinctAttribute" : "matchAttribute");

    if (name == NULL) {
        issues_required(validation->issues, &field, "");
    } else if (match != NULL && distinct != NULL) {
        issues_forbidden(validation->issues, &field, "may not be set together with matchAttribute");
    } else if (!check_attribute_name(validation, doc_bytes(name), &field) && name->count > 0) {
        issues_invalid(validation->issues, &field, name, "must include a domain");
    }
}

void checked_device_claim(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct list requests = bounded_list(validation, value, at, "requests", DEVICE_LIST_MAX);
    struct list constraints = bounded_list(validation, value, at, "constraints", DEVICE_LIST_MAX);
    struct list config = bounded_list(validation, value, at, "config", DEVICE_LIST_MAX);

    for (uint32_t i = 0; i < requests.count; i++) {
        struct location item = location_index(&requests.at, i);

        check_request(validation, &requests.items[i], &item);
    }
    check_unique(validation, &requests, "name");
    check_references(validation, value, &constraints);
    for (uint32_t i = 0; i < constraints.count; i++) {
        struct location item = location_index(&constraints.at, i);

        check_constraint(validation, &constraints.items[i], &item);
    }
    check_references(validation, value, &config);
}

static void check_consumers(
    struct validation *validation, const struct doc *status, const struct location *at)
{
    struct list list = bounded_list(validation, status, at, "reservedFor", DEVICE_CONSUMERS_MAX);
    const struct doc *before = tree_at(validation->old, "status.reservedFor");
    bool is_deleted = tree_at(validation->old, "metadata.deletionTimestamp") != NULL;

    check_unique(validation, &list, "uid");
    if (list.count > 0 && tree_at(status, "allocation") == NULL) {
        issues_forbidden(
            validation->issues, &list.at, "may not be specified when `allocated` is not set");
        return;
    }
    for (uint32_t i = 0; i < list.count && is_deleted; i++) {
        if (!tree_has(before, &list.items[i])) {
            issues_forbidden(validation->issues, &list.at,
                "new entries may not be added while `deallocationRequested` or "
                "`deletionTimestamp` are set");
            return;
        }
    }
}

static bool is_same_device(const struct doc *a, const struct doc *b)
{
    return bytes_are_equal(tree_text(a, "device"), tree_text(b, "device")) &&
           bytes_are_equal(tree_text(a, "pool"), tree_text(b, "pool")) &&
           bytes_are_equal(tree_text(a, "driver"), tree_text(b, "driver"));
}

static bool has_device(const struct doc *items, uint32_t count, const struct doc *device)
{
    for (uint32_t i = 0; i < count; i++) {
        if (is_same_device(&items[i], device)) {
            return true;
        }
    }
    return false;
}

/* In CIDR notation, but with host bits. */
static void check_interface_addresses(
    struct validation *validation, const struct doc *network, const struct location *at)
{
    struct list list = bounded_list(validation, network, at, "ips", ADDRESSES_MAX);

    for (uint32_t i = 0; i < list.count; i++) {
        struct location item = location_index(&list.at, i);
        struct ip_network range;

        if (!ip_network_read(doc_bytes(&list.items[i]), &range)) {
            checked_syntax(validation, SCHEMA_FORMAT_cidr, doc_bytes(&list.items[i]), &item);
        }
        for (uint32_t k = 0; k < i; k++) {
            if (bytes_are_equal(doc_bytes(&list.items[k]), doc_bytes(&list.items[i]))) {
                issues_duplicate(validation->issues, &item, &list.items[i]);
                break;
            }
        }
    }
}

static void check_device_statuses(
    struct validation *validation, const struct doc *status, const struct location *at)
{
    struct list list = bounded_list(validation, status, at, "devices", DEVICE_LIST_MAX);
    const struct doc *results = tree_at(status, "allocation.devices.results");

    for (uint32_t i = 0; i < list.count; i++) {
        const struct doc *device = &list.items[i], *network = tree_at(device, "networkData");
        struct location item = location_index(&list.at, i);
        struct location network_at = location_field(&item, "networkData");
        struct list conditions =
            bounded_list(validation, device, &item, "conditions", CONDITIONS_MAX);

        check_label(validation, device, &item, "device");
        if (results == NULL || !has_device(results->elements, results->count, device)) {
            issues_invalid(validation->issues, &item, tree_at(device, "device"),
                "must be an allocated device in the claim");
        }
        if (has_device(list.items, i, device)) {
            issues_duplicate(validation->issues, &item, tree_at(device, "device"));
        }
        checked_conditions(validation, conditions.count > 0 ? tree_at(device, "conditions") : NULL,
            &conditions.at);
        check_size(validation, network, &network_at, "interfaceName", INTERFACE_SIZE_MAX);
        check_size(validation, network, &network_at, "hardwareAddress", HARDWARE_ADDRESS_SIZE_MAX);
        check_interface_addresses(validation, network, &network_at);
    }
}

static void check_allocation(
    struct validation *validation, const struct doc *claim, const struct location *status)
{
    const struct doc *devices = tree_at(claim, "status.allocation.devices");
    const struct doc *requests = tree_at(claim, "spec.devices");
    struct location allocation = location_field(status, "allocation");
    struct location at = location_field(&allocation, "devices");
    struct list results = bounded_list(validation, devices, &at, "results", DEVICE_LIST_MAX);
    struct list config = bounded_list(validation, devices, &at, "config", 2 * DEVICE_LIST_MAX);

    for (uint32_t i = 0; i < results.count; i++) {
        struct location item = location_index(&results.at, i);
        struct location request = location_field(&item, "request");

        check_reference(validation, requests, tree_text(&results.items[i], "request"), &request);
        check_label(validation, &results.items[i], &item, "device");
    }
    check_references(validation, requests, &config);
}

void checked_resource_claim(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *status = tree_at(value, "status");
    struct location status_at = location_field(at, "status");

    checked_unchanged(validation, "spec", IMMUTABLE);
    check_consumers(validation, status, &status_at);
    check_device_statuses(validation, status, &status_at);
    if (tree_at(status, "allocation") == NULL) {
        return;
    }
    if (tree_at(validation->old, "status.allocation") != NULL) {
        checked_unchanged(validation, "status.allocation", IMMUTABLE);
    } else {
        check_allocation(validation, value, &status_at);
    }
}

void checked_resource_claim_template(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    (void)value;
    (void)at;
    checked_unchanged(validation, "spec", IMMUTABLE);
}

/* -- Slices ------------------------------------------------------------------------------------ */

/* A key that is too long is shown without its middle. */
static struct location key_location(
    struct validation *validation, const struct location *map, struct bytes key)
{
    enum { HEAD = 47, TAIL = 46 };

    if (key.size > HEAD + strlen("...") + TAIL) {
        key = text_format(validation->tree.arena, "%.*s...%.*s", HEAD, (const char *)key.base, TAIL,
            (const char *)key.base + key.size - TAIL);
    }
    return location_key(map, key);
}

void checked_device(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *attributes = tree_at(value, "attributes");
    const struct doc *capacity = tree_at(value, "capacity");
    struct location attributes_at = location_field(at, "attributes");
    struct location capacity_at = location_field(at, "capacity");
    struct doc total = doc_int((int64_t)tree_count(attributes) + tree_count(capacity));

    check_label(validation, value, at, "name");
    for (uint32_t i = 0; i < tree_count(attributes); i++) {
        const struct doc *attribute = &attributes->members[i].value;
        struct location key =
            key_location(validation, &attributes_at, doc_key(&attributes->members[i]));

        (void)check_attribute_name(validation, doc_key(&attributes->members[i]), &key);
        check_size(validation, attribute, &key, "string", ATTRIBUTE_SIZE_MAX);
        check_size(validation, attribute, &key, "version", ATTRIBUTE_SIZE_MAX);
        if (tree_count(attribute) == 0) {
            issues_required(validation->issues, &key, "exactly one value must be specified");
        } else if (tree_count(attribute) > 1) {
            issues_invalid(
                validation->issues, &key, attribute, "exactly one value must be specified");
        }
    }
    for (uint32_t i = 0; i < tree_count(capacity); i++) {
        struct location key =
            key_location(validation, &capacity_at, doc_key(&capacity->members[i]));

        (void)check_attribute_name(validation, doc_key(&capacity->members[i]), &key);
    }
    if (total.integer > DEVICE_LIST_MAX) {
        issues_invalid(validation->issues, at, &total,
            "the total number of attributes and capacities must not exceed 32");
    }
}

static void check_slice_nodes(
    struct validation *validation, const struct doc *spec, const struct location *at)
{
    const struct doc *name = tree_at(spec, "nodeName"), *all = tree_at(spec, "allNodes");
    const struct doc *selector = tree_at(spec, "nodeSelector");
    struct location name_at = location_field(at, "nodeName");
    struct location all_at = location_field(at, "allNodes");
    struct location selector_at = location_field(at, "nodeSelector");
    struct location terms = location_field(&selector_at, "nodeSelectorTerms");
    int count = (tree_text(spec, "nodeName").size > 0) + (selector != NULL) +
                tree_is_true(spec, "allNodes");

    if (name != NULL && name->count == 0) {
        issues_invalid(validation->issues, &name_at, name,
            "must be either unset or set to a non-empty string");
    }
    if (selector != NULL && tree_count(tree_at(selector, "nodeSelectorTerms")) != 1) {
        issues_invalid(validation->issues, &terms, tree_at(selector, "nodeSelectorTerms"),
            "must have exactly one node selector term");
    }
    if (all != NULL && !all->boolean) {
        issues_invalid(validation->issues, &all_at, all, "must be either unset or set to true");
    }
    if (count == 0) {
        issues_required(validation->issues, at, ONE_NODE_FIELD);
    } else if (count > 1) {
        issues_invalid_whole(
            validation->issues, at, ONE_NODE_FIELD ", but multiple fields are set");
    }
}

void checked_resource_slice(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *spec = tree_at(value, "spec");
    struct location spec_at = location_field(at, "spec"), pool = location_field(&spec_at, "pool");
    struct location count_at = location_field(&pool, "resourceSliceCount");
    struct doc count = doc_int(tree_int(tree_at(spec, "pool"), "resourceSliceCount"));
    struct list devices =
        bounded_list(validation, spec, &spec_at, "devices", DEVICE_SLICE_DEVICES_MAX);

    if (count.integer <= 0) {
        issues_invalid(validation->issues, &count_at, &count, "must be greater than zero");
    }
    checked_unchanged(validation, "spec.pool.name", IMMUTABLE);
    checked_unchanged(validation, "spec.driver", IMMUTABLE);
    checked_unchanged(validation, "spec.nodeName", IMMUTABLE);
    check_slice_nodes(validation, spec, &spec_at);
    check_unique(validation, &devices, "name");
}
