/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/validation/validate.h"

static const char *const protocols[] = {"SCTP", "TCP", "UDP", NULL};

static void check_addresses(
    struct validation *validation, const struct doc *addresses, const struct location *list)
{
    FOR_EACH_AT (one, at, addresses, list) {
        checked_address(validation, GET(one, EndpointAddress.ip), PATH_TO(&at, EndpointAddress.ip));
        validate_format_or_empty(
            validation, one, &at, FIELD(EndpointAddress.hostname), SCHEMA_FORMAT_dns_label);
        validate_format_if_set(
            validation, one, &at, FIELD(EndpointAddress.nodeName), SCHEMA_FORMAT_dns_subdomain);
    }
}

static void check_subset(
    struct validation *validation, const struct doc *subset, const struct location *at)
{
    const struct doc *ready = GET(subset, EndpointSubset.addresses);
    const struct doc *others = GET(subset, EndpointSubset.notReadyAddresses);
    const struct doc *ports = GET(subset, EndpointSubset.ports);

    if (tree_count(ready) + tree_count(others) == 0) {
        issues_required(validation->issues, at, "must specify `addresses` or `notReadyAddresses`");
    }
    check_addresses(validation, ready, PATH_TO(at, EndpointSubset.addresses));
    check_addresses(validation, others, PATH_TO(at, EndpointSubset.notReadyAddresses));
    FOR_EACH_IN (item, port, subset, at, EndpointSubset.ports) {
        if (ports->count > 1) {
            validate_required(validation, item, &port, FIELD(EndpointPort.name), "");
        }
        validate_format_or_empty(
            validation, item, &port, FIELD(EndpointPort.name), SCHEMA_FORMAT_dns_label);
        checked_port(validation, GET(item, EndpointPort.port), PATH_TO(&port, EndpointPort.port));
        validate_enum(validation, item, &port, FIELD(EndpointPort.protocol), protocols);
        validate_format_if_set(
            validation, item, &port, FIELD(EndpointPort.appProtocol), SCHEMA_FORMAT_qualified_name);
    }
}

void checked_endpoints(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    FOR_EACH_IN (subset, below, value, at, Endpoints.subsets) {
        check_subset(validation, subset, &below);
    }
}
