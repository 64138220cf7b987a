/* SPDX-License-Identifier: Apache-2.0 */
#include "base/ip.h"
#include "base/text.h"
#include "schema/places.h"
#include "schema/validation/validate.h"

enum { ENDPOINTS_MAX = 1000, PORTS_MAX = 20000, ADDRESSES_MAX = 100, HINTS_MAX = 8 };

static const char *const protocols[] = {"SCTP", "TCP", "UDP", NULL};

static void check_slice_ports(
    struct validation *validation, const struct doc *ports, const struct location *list)
{
    struct places names;

    if (tree_count(ports) > PORTS_MAX) {
        issues_too_many(validation->issues, list, ports->count, PORTS_MAX);
        return;
    }
    names = places_of_member(&validation->tree, ports, "name");
    FOR_EACH_AT (port, at, ports, list) {
        validate_format_or_empty(
            validation, port, &at, FIELD(DiscoveryEndpointPort.name), SCHEMA_FORMAT_dns_label);
        validate_unique(validation, port, &at, FIELD(DiscoveryEndpointPort.name), &names);
        validate_enum(validation, port, &at, FIELD(DiscoveryEndpointPort.protocol), protocols);
        validate_format_if_set(validation, port, &at, FIELD(DiscoveryEndpointPort.appProtocol),
            SCHEMA_FORMAT_qualified_name);
    }
}

/* As in Kubernetes, an address of the wrong family is reported at the list and not at its
 * element. */
static void check_slice_address(struct validation *validation, const struct doc *address,
    struct bytes type, const struct location *at)
{
    char canonical[IP_TEXT_MAX];
    struct ip ip;
    size_t size = ip_read(doc_bytes(address), &ip) ? ip.size : 0;

    if (text_is(type, "FQDN")) {
        checked_syntax(validation, SCHEMA_FORMAT_dns_subdomain, doc_bytes(address), at);
        return;
    }
    if (text_is(type, "IPv4") && size == IP_V6_SIZE) {
        issues_invalid(validation->issues, at->above, address, "must be an IPv4 address");
    } else if (text_is(type, "IPv6") && size == IP_V4_SIZE) {
        issues_invalid(validation->issues, at->above, address, "must be an IPv6 address");
    } else if (text_is(type, "IPv6") && size == IP_V6_SIZE) {
        ip_write(&ip, canonical);
        if (!text_is(doc_bytes(address), canonical)) {
            issues_add(validation->issues, ISSUE_INVALID, at, address,
                "must be in canonical form (\"%s\")", canonical);
        }
    }
    checked_address(validation, address, at);
}

static void check_hints(struct validation *validation, const struct doc *endpoint,
    const struct location *at, const char *path)
{
    const struct doc *hints = tree_at(endpoint, path);
    struct location list = location_field(at, path);

    validate_max_items(validation, hints, &list, HINTS_MAX);
    checked_unique(validation, hints, &list, "name", false);
}

static void check_endpoint(struct validation *validation, const struct doc *endpoint,
    struct bytes type, const struct location *at)
{
    const struct doc *addresses = GET(endpoint, Endpoint.addresses);
    const struct location *list = PATH_TO(at, Endpoint.addresses);

    validate_has_items(validation, addresses, list, "must contain at least 1 address");
    validate_max_items(validation, addresses, list, ADDRESSES_MAX);
    FOR_EACH_AT (address, element, addresses, list) {
        check_slice_address(validation, address, type, &element);
    }
    validate_format_if_set(
        validation, endpoint, at, FIELD(Endpoint.hostname), SCHEMA_FORMAT_dns_label);
    check_hints(validation, endpoint, at, "hints.forZones");
    check_hints(validation, endpoint, at, "hints.forNodes");
}

void checked_endpoint_slice(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const types[] = {"FQDN", "IPv4", "IPv6", NULL};
    const struct doc *endpoints = GET(value, EndpointSlice.endpoints);
    struct bytes type = GET_TEXT(value, EndpointSlice.addressType);
    const struct location *list = PATH_TO(at, EndpointSlice.endpoints);

    validate_required_choice(validation, type, PATH_TO(at, EndpointSlice.addressType), types);
    if (validate_is_changed(validation, FIELD(EndpointSlice.addressType))) {
        validate_immutable(validation, FIELD(EndpointSlice.addressType));
        return; /* Further errors would only be consequences of the changed type. */
    }
    check_slice_ports(
        validation, GET(value, EndpointSlice.ports), PATH_TO(at, EndpointSlice.ports));
    if (tree_count(endpoints) > ENDPOINTS_MAX) {
        issues_too_many(validation->issues, list, endpoints->count, ENDPOINTS_MAX);
        return;
    }
    FOR_EACH_AT (endpoint, below, endpoints, list) {
        check_endpoint(validation, endpoint, type, &below);
    }
}
