/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "schema/network/service_needs.h"
#include "schema/places.h"
#include "schema/validation/validate.h"

#define SOURCE_RANGES "service.beta.kubernetes.io/load-balancer-source-ranges"
#define BALANCED_ONLY "may only be used when `type` is 'LoadBalancer'"

enum { AFFINITY_MAX_S = 86400 };

static const char *const protocols[] = {"SCTP", "TCP", "UDP", NULL};
static const char *const families[] = {"IPv4", "IPv6", NULL};
static const char *const policies[] = {"Cluster", "Local", NULL};

/* The context for validating one Service. */
struct service_check {
    struct validation *validation;
    struct issues *issues;
    const struct doc *spec;
    struct location at; /* The path of the spec. */
    struct service_needs needs;
};

static void check_enum(struct service_check *check, field_id field, const char *const *values)
{
    validate_enum_if_set(check->validation, check->spec, &check->at, field, values);
}

static void refuse(struct service_check *check, field_id field, const char *detail)
{
    validate_fail(check->validation, check->spec, &check->at, field, detail);
}

/* Report an invalid element of a list. The error prints the whole list as its value. */
static void refuse_element(
    struct service_check *check, field_id field, uint32_t position, const char *detail)
{
    struct location list = location_field(&check->at, field_key(field));
    struct location at = location_index(&list, position);

    issues_invalid(check->issues, &at, field_get(check->spec, field), detail);
}

/* -- Type -------------------------------------------------------------------------------------- */

static void check_external_name(struct service_check *check)
{
    static const field_id others[] = {FIELD(ServiceSpec.clusterIPs), FIELD(ServiceSpec.ipFamilies),
        FIELD(ServiceSpec.ipFamilyPolicy)};
    struct bytes name = GET_TEXT(check->spec, ServiceSpec.externalName);
    const struct location *at = PATH_TO(&check->at, ServiceSpec.externalName);

    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        const struct doc *other = field_get(check->spec, others[i]);

        if (other != NULL && (other->type == DOC_STRING || other->count > 0)) {
            validate_fail_forbidden(check->validation, &check->at, others[i],
                "may not be set for ExternalName services");
        }
    }
    /* A trailing dot marks a fully qualified name, and is allowed. */
    name.size -= name.size > 0 && name.base[name.size - 1] == '.' ? 1 : 0;
    if (name.size == 0) {
        issues_required(check->issues, at, "");
    } else {
        checked_syntax(check->validation, SCHEMA_FORMAT_dns_subdomain, name, at);
    }
}

static void check_kind_of_service(struct service_check *check)
{
    if (!check->needs.has_address) {
        check_external_name(check);
        return;
    }
    if (GET_COUNT(check->spec, ServiceSpec.ports) == 0 && !check->needs.is_headless &&
        !TEXT_IS(check->spec, ServiceSpec.clusterIP, "None")) {
        validate_fail_required(check->validation, &check->at, FIELD(ServiceSpec.ports), "");
    }
    if (check->needs.is_headless && check->needs.has_node_ports) {
        const struct location *list = PATH_TO(&check->at, ServiceSpec.clusterIPs);
        struct location at = location_index(list, 0);

        issues_invalid_text(check->issues, &at, bytes_of_string("None"),
            check->needs.is_balanced ? "may not be set to 'None' for LoadBalancer services"
                                     : "may not be set to 'None' for NodePort services");
    }
}

/* -- Ports ------------------------------------------------------------------------------------- */

static void check_port(struct service_check *check, const struct doc *port, struct places *names,
    const struct location *at)
{
    if (GET_TEXT(port, ServicePort.name).size > 0) {
        validate_format(
            check->validation, port, at, FIELD(ServicePort.name), SCHEMA_FORMAT_dns_label);
        validate_unique(check->validation, port, at, FIELD(ServicePort.name), names);
    } else if (names->count > 1) {
        validate_fail_required(check->validation, at, FIELD(ServicePort.name), "");
    }
    checked_port(check->validation, GET(port, ServicePort.port), PATH_TO(at, ServicePort.port));
    validate_enum(check->validation, port, at, FIELD(ServicePort.protocol), protocols);
    checked_port(
        check->validation, GET(port, ServicePort.targetPort), PATH_TO(at, ServicePort.targetPort));
    validate_format_if_set(
        check->validation, port, at, FIELD(ServicePort.appProtocol), SCHEMA_FORMAT_qualified_name);
}

static void check_ports(struct service_check *check)
{
    const struct doc *ports = GET(check->spec, ServiceSpec.ports);
    struct places names = places_of_member(&check->validation->tree, ports, "name");

    FOR_EACH_IN (port, at, check->spec, &check->at, ServiceSpec.ports) {
        check_port(check, port, &names, &at);
    }
}

/* Build the value that Kubernetes prints for a duplicate port: only protocol and number are set. */
static struct doc duplicate_port_value(struct tree *tree, const struct doc *port)
{
    struct doc shown = doc_object();

    tree_set(tree, &shown, "Name", doc_text(""));
    tree_set(tree, &shown, "Protocol", doc_string(GET_TEXT(port, ServicePort.protocol)));
    tree_set(tree, &shown, "AppProtocol", doc_null());
    tree_set(tree, &shown, "Port", doc_int(GET_INT(port, ServicePort.port)));
    tree_set(tree, &shown, "TargetPort", doc_int(0));
    tree_set(tree, &shown, "NodePort", doc_int(0));
    return shown;
}

static void check_node_ports(struct service_check *check)
{
    static const char *const outside[] = {"protocol", "nodePort", NULL};
    const struct doc *ports = GET(check->spec, ServiceSpec.ports);
    struct places taken = places_of_members(&check->validation->tree, ports, outside);
    const struct location *list = PATH_TO(&check->at, ServiceSpec.ports);
    bool is_inside = TEXT_IS(check->spec, ServiceSpec.type, "ClusterIP");

    FOR_EACH_AT (item, port, ports, list) {
        if (is_inside && GET_INT(item, ServicePort.nodePort) != 0) {
            validate_fail_forbidden(check->validation, &port, FIELD(ServicePort.nodePort),
                "may not be used when `type` is 'ClusterIP'");
        }
    }
    FOR_EACH_AT (item, port, ports, list) {
        const struct doc *number = GET(item, ServicePort.nodePort);

        if (number != NULL && number->integer != 0 &&
            places_first(&taken, places_key_of(&check->validation->tree, item, outside)) <
                port.index) {
            issues_duplicate(check->issues, PATH_TO(&port, ServicePort.nodePort), number);
        }
    }
}

static void check_same_ports(struct service_check *check)
{
    static const char *const inside[] = {"protocol", "port", NULL};
    const struct doc *ports = GET(check->spec, ServiceSpec.ports);
    struct places taken = places_of_members(&check->validation->tree, ports, inside);

    FOR_EACH_IN (port, at, check->spec, &check->at, ServiceSpec.ports) {
        if (places_first(&taken, places_key_of(&check->validation->tree, port, inside)) <
            at.index) {
            struct doc shown = duplicate_port_value(&check->validation->tree, port);

            issues_duplicate(check->issues, &at, &shown);
        }
    }
}

/* -- Session affinity -------------------------------------------------------------------------- */

static void check_affinity(struct service_check *check)
{
    static const char *const values[] = {"ClientIP", "None", NULL};
    field_id timeout = FIELD(ServiceSpec.sessionAffinityConfig.clientIP.timeoutSeconds);

    check_enum(check, FIELD(ServiceSpec.sessionAffinity), values);
    if (!TEXT_IS(check->spec, ServiceSpec.sessionAffinity, "ClientIP")) {
        return;
    }
    if (field_get(check->spec, timeout) == NULL) {
        validate_fail_required(
            check->validation, &check->at, timeout, "when session affinity type is ClientIP");
    } else {
        validate_range(check->validation, check->spec, &check->at, timeout, 1, AFFINITY_MAX_S,
            "must be greater than 0 and less than 86400");
    }
}

/* -- Addresses --------------------------------------------------------------------------------- */

static bool is_v6(struct bytes address)
{
    return address.size > 0 && memchr(address.base, ':', address.size) != NULL;
}

static void check_families(struct service_check *check)
{
    static const char *const values[] = {
        "PreferDualStack", "RequireDualStack", "SingleStack", NULL};
    const struct doc *given = GET(check->spec, ServiceSpec.ipFamilies);
    struct places places = places_of_strings(&check->validation->tree, given);

    FOR_EACH_IN (item, at, check->spec, &check->at, ServiceSpec.ipFamilies) {
        validate_choice(check->validation, doc_bytes(item), &at, families);
        validate_unique_text(check->validation, item, &at, &places);
    }
    check_enum(check, FIELD(ServiceSpec.ipFamilyPolicy), values);
}

/* Return whether all cluster IPs are well-formed. "None" is, if it is the only entry. */
static bool check_each_address(struct service_check *check, const struct doc *addresses)
{
    bool is_valid = true;

    FOR_EACH_AT (item, at, addresses, PATH_TO(&check->at, ServiceSpec.clusterIPs)) {
        struct bytes address = doc_bytes(item);

        if (at.index == 0 && tree_is_word(address, "None")) {
            if (addresses->count > 1) {
                refuse(check, FIELD(ServiceSpec.clusterIPs),
                    "'None' must be the first and only value");
                if (check->validation->old != NULL) {
                    return false;
                }
                is_valid = false;
            }
            continue;
        }
        checked_syntax(check->validation, SCHEMA_FORMAT_ip, address, &at);
        is_valid = is_valid && syntax_is_right(SCHEMA_FORMAT_ip, address);
    }
    if (tree_count(addresses) > 2) {
        refuse(check, FIELD(ServiceSpec.clusterIPs), "may only hold up to 2 values");
    }
    return is_valid;
}

static void check_family_of_addresses(struct service_check *check, const struct doc *addresses)
{
    const struct doc *given = GET(check->spec, ServiceSpec.ipFamilies);
    const struct location *list = PATH_TO(&check->at, ServiceSpec.clusterIPs);
    uint32_t count =
        tree_count(given) < tree_count(addresses) ? tree_count(given) : tree_count(addresses);

    for (uint32_t i = 0; i < count; i++) {
        struct bytes address = doc_bytes(&addresses->elements[i]);
        const char *family = is_v6(address) ? "IPv4" : "IPv6"; /* The opposite family. */
        struct location at = location_index(list, i);

        if (tree_is_word(doc_bytes(&given->elements[i]), family)) {
            issues_add(check->issues, ISSUE_INVALID, &at, &addresses->elements[i],
                "expected an %s value as indicated by `ipFamilies[%u]`", family, i);
        }
    }
}

/* clusterIP must equal the first of clusterIPs, which has at most one address per family. */
static void check_addresses(struct service_check *check)
{
    const struct doc *addresses = GET(check->spec, ServiceSpec.clusterIPs);
    struct bytes first = GET_TEXT(check->spec, ServiceSpec.clusterIP);

    if (!check->needs.has_address) {
        return;
    }
    if (first.size == 0 && tree_count(addresses) > 0) {
        refuse(check, FIELD(ServiceSpec.clusterIPs),
            "must be empty when `clusterIP` is not specified");
    } else if (first.size > 0 && tree_count(addresses) == 0) {
        validate_fail_required(check->validation, &check->at, FIELD(ServiceSpec.clusterIPs), "");
    } else if (first.size > 0 && !bytes_are_equal(first, doc_bytes(&addresses->elements[0]))) {
        refuse(check, FIELD(ServiceSpec.clusterIPs), "first value must match `clusterIP`");
    }
    check_families(check);
    if (!check_each_address(check, addresses)) {
        return;
    }
    if (tree_count(addresses) > 1 &&
        is_v6(doc_bytes(&addresses->elements[0])) == is_v6(doc_bytes(&addresses->elements[1]))) {
        refuse(check, FIELD(ServiceSpec.clusterIPs),
            "may specify no more than one IP for each IP family");
    }
    if (!check->needs.is_headless) {
        check_family_of_addresses(check, addresses);
    }
}

static void check_external_addresses(struct service_check *check)
{
    FOR_EACH_IN (address, at, check->spec, &check->at, ServiceSpec.externalIPs) {
        checked_address(check->validation, address, &at);
    }
}

/* -- External traffic -------------------------------------------------------------------------- */

/* Check the CIDRs in loadBalancerSourceRanges, or else those in the legacy annotation. */
static void check_sources(struct service_check *check)
{
    const struct doc *ranges = GET(check->spec, ServiceSpec.loadBalancerSourceRanges);
    const struct doc *annotations = GET(check->validation->object, Service.metadata.annotations);
    const struct doc *old = doc_get(annotations, bytes_of_string(SOURCE_RANGES));
    struct location field = location_field(&check->at, "LoadBalancerSourceRanges");
    struct location above = location_field(NULL, "metadata.annotations");
    struct location annotation = location_key(&above, bytes_of_string(SOURCE_RANGES));
    bool has_ranges = tree_count(ranges) > 0;
    struct bytes rest = has_ranges || old == NULL ? bytes_of(NULL, 0) : text_trim(doc_bytes(old));
    struct bytes part;

    if ((has_ranges || old != NULL) && !check->needs.is_balanced) {
        issues_forbidden(check->issues, has_ranges ? &field : &annotation, BALANCED_ONLY);
    }
    FOR_EACH_AT (range, at, ranges, &field) {
        checked_syntax(check->validation, SCHEMA_FORMAT_cidr, text_trim(doc_bytes(range)), &at);
    }
    while (text_next(&rest, ',', &part)) {
        checked_syntax(check->validation, SCHEMA_FORMAT_cidr, text_trim(part), &annotation);
    }
}

static void check_load_balancer(struct service_check *check)
{
    if (check->needs.is_balanced) {
        validate_format_if_set(check->validation, check->spec, &check->at,
            FIELD(ServiceSpec.loadBalancerClass), SCHEMA_FORMAT_qualified_name);
        return;
    }
    validate_unset(check->validation, check->spec, &check->at,
        FIELD(ServiceSpec.allocateLoadBalancerNodePorts), BALANCED_ONLY);
    validate_unset(check->validation, check->spec, &check->at, FIELD(ServiceSpec.loadBalancerClass),
        BALANCED_ONLY);
}

static void check_traffic(struct service_check *check)
{
    static const char *const distributions[] = {
        "PreferClose", "PreferSameNode", "PreferSameZone", NULL};
    const struct doc *health = GET(check->spec, ServiceSpec.healthCheckNodePort);
    bool has_health = health != NULL && health->integer != 0;
    const struct location *at = PATH_TO(&check->at, ServiceSpec.healthCheckNodePort);

    if (check->needs.is_outside) {
        check_enum(check, FIELD(ServiceSpec.externalTrafficPolicy), policies);
    } else if (GET_TEXT(check->spec, ServiceSpec.externalTrafficPolicy).size > 0) {
        refuse(check, FIELD(ServiceSpec.externalTrafficPolicy),
            "may only be set for externally-accessible services");
    }
    if (check->needs.has_health_port && !has_health) {
        issues_required(check->issues, at, "");
    } else if (check->needs.has_health_port) {
        checked_port(check->validation, health, at);
    } else if (has_health) {
        issues_invalid(check->issues, at, health,
            "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'");
    }
    check_enum(check, FIELD(ServiceSpec.internalTrafficPolicy), policies);
    check_enum(check, FIELD(ServiceSpec.trafficDistribution), distributions);
}

/* -- Updates ----------------------------------------------------------------------------------- */

/* In clusterIPs and ipFamilies, existing entries are immutable. The second may be removed only with
 * the policy SingleStack. `unset` and `released` are the errors for removing all entries and the
 * second. */
static void check_list_change(struct service_check *check, const struct doc *old, field_id field,
    const char *unset, const char *released)
{
    const struct doc *now = field_get(check->spec, field), *before = field_get(old, field);
    uint32_t count = tree_count(now), count_before = tree_count(before);

    if (count_before > 0 && count == 0) {
        refuse_element(check, field, 0, unset);
        return;
    }
    for (uint32_t i = 0; i < count_before && i < count; i++) {
        if (!doc_is_equal(&now->elements[i], &before->elements[i]) &&
            (i == 0 || count == count_before)) {
            refuse_element(check, field, i, "may not change once set");
        }
    }
    if (count_before > count && !TEXT_IS(check->spec, ServiceSpec.ipFamilyPolicy, "SingleStack")) {
        refuse(check, FIELD(ServiceSpec.ipFamilyPolicy), released);
    }
}

static void check_change(struct service_check *check, const struct doc *old)
{
    struct service_needs before = service_needs_of(old);
    const struct doc *health = GET(check->spec, ServiceSpec.healthCheckNodePort);
    const struct doc *health_before = GET(old, ServiceSpec.healthCheckNodePort);

    if (check->needs.has_address && before.has_address &&
        !(check->needs.is_headless && before.is_headless)) {
        check_list_change(check, old, FIELD(ServiceSpec.clusterIPs),
            "primary clusterIP can not be unset",
            "must be set to 'SingleStack' when releasing the secondary clusterIP");
        if (!check->needs.is_headless && !before.is_headless) {
            check_list_change(check, old, FIELD(ServiceSpec.ipFamilies),
                "primary ipFamily can not be unset",
                "must be set to 'SingleStack' when releasing the secondary ipFamily");
        }
    }
    if (check->needs.is_balanced && before.is_balanced &&
        validate_is_changed(check->validation, FIELD(Service.spec.loadBalancerClass))) {
        refuse(check, FIELD(ServiceSpec.loadBalancerClass), "may not change once set");
    }
    if (check->needs.has_health_port && before.has_health_port && health != NULL &&
        health_before != NULL && health->integer != health_before->integer) {
        validate_fail_forbidden(check->validation, &check->at,
            FIELD(ServiceSpec.healthCheckNodePort), "field is immutable");
    }
}

/* -- Status ------------------------------------------------------------------------------------ */

static void check_ingress(
    struct validation *validation, const struct doc *ingress, const struct location *at)
{
    static const char *const modes[] = {"Proxy", "VIP", NULL};
    field_id mode = FIELD(LoadBalancerIngress.ipMode);

    validate_format_or_empty(
        validation, ingress, at, FIELD(LoadBalancerIngress.ip), SCHEMA_FORMAT_ip);
    if (GET_TEXT(ingress, LoadBalancerIngress.ip).size == 0) {
        validate_unset(validation, ingress, at, mode, "may not be specified when `ip` is not set");
    } else if (field_get(ingress, mode) == NULL) {
        validate_fail_required(validation, at, mode, "must be specified when `ip` is set");
    } else {
        validate_enum(validation, ingress, at, mode, modes);
    }
    checked_balancer_name(validation, GET(ingress, LoadBalancerIngress.hostname), at);
}

static void check_status(struct service_check *check)
{
    const struct doc *ingress = GET(check->validation->object, Service.status.loadBalancer.ingress);
    const struct location *list = NESTED_PATH(NULL, Service.status.loadBalancer.ingress);

    if (tree_count(ingress) > 0 && !check->needs.is_balanced) {
        issues_forbidden(
            check->issues, list, "may only be used when `spec.type` is 'LoadBalancer'");
        return;
    }
    FOR_EACH_AT (item, at, ingress, list) {
        check_ingress(check->validation, item, &at);
    }
}

/* -- Entry point ------------------------------------------------------------------------------- */

static void check_topology(struct service_check *check)
{
    static const char *const now = "service.kubernetes.io/topology-mode";
    static const char *const before = "service.kubernetes.io/topology-aware-hints";
    const struct doc *annotations = GET(check->validation->object, Service.metadata.annotations);
    const struct doc *mode = doc_get(annotations, bytes_of_string(now));
    const struct doc *hints = doc_get(annotations, bytes_of_string(before));
    struct location above = location_field(NULL, "metadata.annotations");
    struct location at = location_key(&above, bytes_of_string(now));

    if (mode != NULL && hints != NULL && !doc_is_equal(mode, hints)) {
        issues_invalid(check->issues, &at, mode,
            "must match annotations[service.kubernetes.io/topology-aware-hints] when both are "
            "specified");
    }
}

void checked_service(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const types[] = {
        "ClusterIP", "ExternalName", "LoadBalancer", "NodePort", NULL};
    const struct doc *spec = GET(value, Service.spec);
    struct service_check check = {.validation = validation,
        .issues = validation->issues,
        .spec = spec,
        .at = location_field(at, KEY_OF(Service.spec)),
        .needs = service_needs_of(spec)};
    uint32_t count = validation->issues->count;

    check_addresses(&check);
    if (validation->old != NULL && validation->issues->count > count &&
        validate_is_changed(validation, FIELD(Service.spec))) {
        return; /* The update rules cannot be applied to invalid addresses. */
    }
    if (validation->old != NULL) {
        check_change(&check, GET(validation->old, Service.spec));
    }
    check_topology(&check);
    check_kind_of_service(&check);
    check_ports(&check);
    checked_labels(
        validation, GET(spec, ServiceSpec.selector), PATH_TO(&check.at, ServiceSpec.selector));
    check_affinity(&check);
    check_external_addresses(&check);
    check_enum(&check, FIELD(ServiceSpec.type), types);
    check_node_ports(&check);
    check_same_ports(&check);
    check_sources(&check);
    check_load_balancer(&check);
    check_traffic(&check);
    check_status(&check);
}
