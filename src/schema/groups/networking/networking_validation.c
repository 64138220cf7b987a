/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "base/ip.h"
#include "base/text.h"
#include "base/text_match.h"
#include "schema/validation/validate.h"

enum { CONTROLLER_MAX = 250 };

/* -- ServiceCIDRs and IPAddresses -------------------------------------------------------------- */

static bool are_of_one_family(const struct doc *networks)
{
    struct ip_network first, second;

    return networks->count == 2 && ip_network_read(doc_bytes(&networks->elements[0]), &first) &&
           ip_network_read(doc_bytes(&networks->elements[1]), &second) &&
           first.base.size == second.base.size;
}

/* Existing CIDRs are immutable, but a second one may be added. Returns whether to validate
 * further. */
static bool check_networks_change(
    struct validation *validation, const struct doc *networks, const struct location *at)
{
    const struct doc *before = GET(validation->old, ServiceCIDR.spec.cidrs);

    if (validation->old == NULL) {
        return true;
    }
    if (tree_count(networks) < tree_count(before) ||
        (tree_count(before) == 2 && tree_count(networks) != 2)) {
        issues_invalid(validation->issues, at, networks, "field is immutable");
        return false;
    }
    FOR_EACH_AT (item, below, before, at) {
        if (!doc_is_equal(&networks->elements[below.index], item)) {
            issues_invalid(
                validation->issues, &below, &networks->elements[below.index], "field is immutable");
        }
    }
    return true;
}

void checked_service_cidr(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *networks = GET(value, ServiceCIDR.spec.cidrs);
    const struct location *list = NESTED_PATH(at, ServiceCIDR.spec.cidrs);

    if (!check_networks_change(validation, networks, list)) {
        return;
    }
    if (tree_count(networks) == 0) {
        issues_required(validation->issues, list, "at least one CIDR required");
        return;
    }
    if (networks->count > 2) {
        issues_invalid(
            validation->issues, list, GET(value, ServiceCIDR.spec), "may only hold up to 2 values");
        return;
    }
    validate_each_format(validation, value, at, FIELD(ServiceCIDR.spec.cidrs), SCHEMA_FORMAT_cidr);
    if (are_of_one_family(networks)) {
        issues_invalid(validation->issues, list, networks,
            "may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and "
            "2001:db8::/64");
    }
}

/* The name must be canonical, or the same address could be allocated under two names. */
static void check_address_name(struct validation *validation)
{
    struct bytes name = GET_TEXT(validation->object, Object.metadata.name);
    char text[IP_TEXT_MAX], detail[IP_TEXT_MAX + 40];
    struct ip ip;

    if (!ip_read(name, &ip)) {
        return; /* The kind's name format has already reported this. */
    }
    ip_write(&ip, text);
    if (!text_is(name, text)) {
        (void)snprintf(detail, sizeof detail, "must be in canonical form (\"%s\")", text);
        validate_fail_text(
            validation, validation->object, NULL, FIELD(Object.metadata.name), detail);
    }
}

void checked_ip_address(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *parent = GET(value, IPAddress.spec.parentRef);
    const struct location *below = NESTED_PATH(at, IPAddress.spec.parentRef);

    check_address_name(validation);
    if (parent == NULL) {
        issues_required(validation->issues, below, "");
        return;
    }
    validate_format_or_empty(
        validation, parent, below, FIELD(ParentReference.group), SCHEMA_FORMAT_dns_subdomain);
    validate_format_required(
        validation, parent, below, FIELD(ParentReference.resource), SCHEMA_FORMAT_path_segment);
    validate_format_required(
        validation, parent, below, FIELD(ParentReference.name), SCHEMA_FORMAT_path_segment);
    validate_format_or_empty(
        validation, parent, below, FIELD(ParentReference.namespace), SCHEMA_FORMAT_path_segment);
}

/* -- Ingresses --------------------------------------------------------------------------------- */

static void check_reference(
    struct validation *validation, const struct doc *reference, const struct location *at)
{
    validate_format_if_set(validation, reference, at, FIELD(TypedLocalObjectReference.apiGroup),
        SCHEMA_FORMAT_dns_subdomain);
    validate_format_required(validation, reference, at, FIELD(TypedLocalObjectReference.kind),
        SCHEMA_FORMAT_path_segment);
    validate_format_required(validation, reference, at, FIELD(TypedLocalObjectReference.name),
        SCHEMA_FORMAT_path_segment);
}

static void check_backend_service(struct validation *validation, const struct doc *service,
    const struct location *backend, const struct location *at)
{
    const struct doc *port = GET(service, IngressServiceBackend.port);
    const struct doc *name = GET(port, ServiceBackendPort.name);
    const struct doc *number = GET(port, ServiceBackendPort.number);
    bool has_name = name != NULL && name->count > 0;
    bool has_number = number != NULL && number->integer != 0;
    const struct location *at_port = PATH_TO(at, IngressServiceBackend.port);
    struct location below = location_field(at_port, has_name ? "name" : "number");

    validate_format_required(
        validation, service, at, FIELD(IngressServiceBackend.name), SCHEMA_FORMAT_dns_label);
    if (has_name && has_number) {
        issues_invalid_text(validation->issues, backend, bytes_of(NULL, 0),
            "cannot set both port name & port number");
    } else if (!has_name && !has_number) {
        issues_required(validation->issues, backend, "port name or number is required");
    } else {
        checked_port(validation, has_name ? name : number, &below);
    }
}

static void check_backend(
    struct validation *validation, const struct doc *backend, const struct location *at)
{
    const struct doc *service = GET(backend, IngressBackend.service);
    const struct doc *resource = GET(backend, IngressBackend.resource);

    if (service != NULL && resource != NULL) {
        issues_invalid_text(validation->issues, at, bytes_of(NULL, 0),
            "cannot set both resource and service backends");
    } else if (service != NULL) {
        check_backend_service(validation, service, at, PATH_TO(at, IngressBackend.service));
    } else if (resource != NULL) {
        check_reference(validation, resource, PATH_TO(at, IngressBackend.resource));
    } else {
        issues_invalid_text(
            validation->issues, at, bytes_of(NULL, 0), "resource or service backend is required");
    }
}

static bool has_part(struct bytes text, const char *part)
{
    return text.size > 0 && memmem(text.base, text.size, part, strlen(part)) != NULL;
}

/* An Exact or Prefix path must be normalized. */
static void check_exact_path(
    struct validation *validation, struct bytes path, const struct location *at)
{
    static const char *const parts[] = {"//", "/./", "/../", "%2f", "%2F"};
    static const char *const ends[] = {"/..", "/."};
    struct doc shown = doc_string(path);

    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        if (has_part(path, parts[i])) {
            issues_add(
                validation->issues, ISSUE_INVALID, at, &shown, "must not contain '%s'", parts[i]);
        }
    }
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++) {
        if (text_ends_with(path, ends[i])) {
            issues_add(
                validation->issues, ISSUE_INVALID, at, &shown, "cannot end with '%s'", ends[i]);
        }
    }
}

static void check_path(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const types[] = {"Exact", "ImplementationSpecific", "Prefix", NULL};
    const struct doc *type = GET(value, HTTPIngressPath.pathType);
    struct bytes path = GET_TEXT(value, HTTPIngressPath.path);
    const struct location *at_type = PATH_TO(at, HTTPIngressPath.pathType);
    const struct location *at_path = PATH_TO(at, HTTPIngressPath.path);
    bool is_free;

    if (type == NULL) {
        issues_required(validation->issues, at_type, "pathType must be specified");
        return;
    }
    is_free = tree_is_word(doc_bytes(type), "ImplementationSpecific");
    if (!schema_list_has(types, doc_bytes(type))) {
        issues_unsupported(validation->issues, at_type, doc_bytes(type), types);
    } else if ((path.size > 0 || !is_free) && !text_begins(path, "/")) {
        issues_invalid_text(validation->issues, at_path, path, "must be an absolute path");
    }
    if (!is_free && schema_list_has(types, doc_bytes(type))) {
        check_exact_path(validation, path, at_path);
    }
    check_backend(
        validation, GET(value, HTTPIngressPath.backend), PATH_TO(at, HTTPIngressPath.backend));
}

static void check_rule(
    struct validation *validation, const struct doc *rule, const struct location *at)
{
    struct bytes host = GET_TEXT(rule, IngressRule.host);
    const struct doc *http = GET(rule, IngressRule.http);
    const struct doc *paths = GET(http, HTTPIngressRuleValue.paths);
    const struct location *list = NESTED_PATH(at, IngressRule.http.paths);
    struct ip ip;

    if (ip_read(host, &ip)) {
        validate_fail_text(
            validation, rule, at, FIELD(IngressRule.host), "must be a DNS name, not an IP address");
    }
    validate_format_or_empty(
        validation, rule, at, FIELD(IngressRule.host), SCHEMA_FORMAT_host_name);
    if (http != NULL && tree_count(paths) == 0) {
        issues_required(validation->issues, list, "");
    }
    FOR_EACH_AT (path, below, paths, list) {
        check_path(validation, path, &below);
    }
}

/* On creation, the legacy class annotation must agree with spec.ingressClassName. */
static void check_class_annotation(struct validation *validation)
{
    static const char *const name = "kubernetes.io/ingress.class";
    const struct doc *annotations = GET(validation->object, Ingress.metadata.annotations);
    const struct doc *annotation = doc_get(annotations, bytes_of_string(name));
    const struct doc *class = GET(validation->object, Ingress.spec.ingressClassName);
    const struct location *above = PATH_TO(NULL, ObjectMeta.annotations);
    struct location at = location_field(above, name);

    if (validation->old == NULL && annotation != NULL && class != NULL &&
        !doc_is_equal(annotation, class)) {
        issues_invalid(validation->issues, &at, annotation,
            "must match `ingressClassName` when both are specified");
    }
}

static void check_ingress_status(struct validation *validation, const struct doc *value)
{
    const struct doc *ingress = GET(value, Ingress.status.loadBalancer.ingress);

    FOR_EACH_AT (one, at, ingress, NESTED_PATH(NULL, Ingress.status.loadBalancer.ingress)) {
        validate_format_or_empty(
            validation, one, &at, FIELD(IngressLoadBalancerIngress.ip), SCHEMA_FORMAT_ip);
        checked_balancer_name(validation, GET(one, IngressLoadBalancerIngress.hostname), &at);
    }
}

void checked_ingress(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *spec = GET(value, Ingress.spec);
    const struct doc *backend = GET(spec, IngressSpec.defaultBackend);
    const struct doc *rules = GET(spec, IngressSpec.rules), *tls = GET(spec, IngressSpec.tls);
    const struct location *at_spec = PATH_TO(at, Ingress.spec);

    if (tree_count(rules) == 0 && backend == NULL) {
        issues_invalid(validation->issues, at_spec, rules,
            "either `defaultBackend` or `rules` must be specified");
    }
    if (backend != NULL) {
        check_backend(validation, backend, PATH_TO(at_spec, IngressSpec.defaultBackend));
    }
    FOR_EACH_AT (rule, below, rules, PATH_TO(at_spec, IngressSpec.rules)) {
        check_rule(validation, rule, &below);
    }
    FOR_EACH_AT (item, below, tls, PATH_TO(at_spec, IngressSpec.tls)) {
        validate_each_format(
            validation, item, &below, FIELD(IngressTLS.hosts), SCHEMA_FORMAT_host_name);
        validate_format_or_empty(
            validation, item, &below, FIELD(IngressTLS.secretName), SCHEMA_FORMAT_dns_subdomain);
    }
    validate_format_if_set(validation, spec, at_spec, FIELD(IngressSpec.ingressClassName),
        SCHEMA_FORMAT_dns_subdomain);
    check_class_annotation(validation);
    check_ingress_status(validation, value);
}

/* -- IngressClasses ---------------------------------------------------------------------------- */

static bool is_path_character(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           (c != '\0' && strchr("/-._~%!$&'()*+,;=:", c) != NULL);
}

/* The controller must be a domain-prefixed path, such as "example.com/ingress". */
static void check_controller(
    struct validation *validation, struct bytes name, const struct location *at)
{
    const uint8_t *slash = name.size == 0 ? NULL : memchr(name.base, '/', name.size);
    size_t size = slash == NULL ? 0 : (size_t)(slash - name.base);
    struct bytes path =
        slash == NULL ? bytes_of(NULL, 0) : bytes_of(slash + 1, name.size - size - 1);

    if (name.size == 0) {
        issues_required(validation->issues, at, "");
        return;
    }
    if (name.size > CONTROLLER_MAX) {
        issues_too_long(validation->issues, at, CONTROLLER_MAX);
    }
    if (size == 0 || path.size == 0) {
        issues_invalid_text(validation->issues, at, name,
            "must be a domain-prefixed path (such as \"acme.io/foo\")");
        return;
    }
    checked_syntax(validation, SCHEMA_FORMAT_dns_subdomain, bytes_of(name.base, size), at);
    for (size_t i = 0; i < path.size; i++) {
        if (!is_path_character(path.base[i])) {
            issues_invalid_text(validation->issues, at, path,
                "Invalid path (regex used for validation is "
                "'[A-Za-z0-9/\\-._~%!$&'()*+,;=:]+')");
            return;
        }
    }
}

static void check_parameters(
    struct validation *validation, const struct doc *parameters, const struct location *at)
{
    static const char *const scopes[] = {"Cluster", "Namespace", NULL};
    struct bytes scope = GET_TEXT(parameters, IngressClassParametersReference.scope);
    bool has_namespace = HAS(parameters, IngressClassParametersReference.namespace);
    const struct location *at_namespace = PATH_TO(at, IngressClassParametersReference.namespace);

    check_reference(validation, parameters, at);
    if (!schema_list_has(scopes, scope)) {
        issues_unsupported(
            validation->issues, PATH_TO(at, IngressClassParametersReference.scope), scope, scopes);
    } else if (tree_is_word(scope, "Cluster") && has_namespace) {
        issues_forbidden(
            validation->issues, at_namespace, "`parameters.scope` is set to 'Cluster'");
    } else if (tree_is_word(scope, "Namespace") && !has_namespace) {
        issues_required(
            validation->issues, at_namespace, "`parameters.scope` is set to 'Namespace'");
    } else {
        validate_format_if_set(validation, parameters, at,
            FIELD(IngressClassParametersReference.namespace), SCHEMA_FORMAT_dns_label);
    }
}

void checked_ingress_class(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *parameters = GET(value, IngressClass.spec.parameters);
    const struct location *spec = PATH_TO(at, IngressClass.spec);

    validate_immutable(validation, FIELD(IngressClass.spec.controller));
    check_controller(validation, GET_TEXT(value, IngressClass.spec.controller),
        PATH_TO(spec, IngressClassSpec.controller));
    if (parameters != NULL) {
        check_parameters(validation, parameters, PATH_TO(spec, IngressClassSpec.parameters));
    }
}

/* -- Network policies -------------------------------------------------------------------------- */

void checked_policy_port(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *port = GET(value, NetworkPolicyPort.port);
    const struct doc *end = GET(value, NetworkPolicyPort.endPort);
    const struct location *at_port = PATH_TO(at, NetworkPolicyPort.port);
    const struct location *at_end = PATH_TO(at, NetworkPolicyPort.endPort);

    if (port == NULL || port->type == DOC_STRING) {
        if (end != NULL) {
            issues_invalid(validation->issues, at_end, end,
                port == NULL ? "may not be specified when `port` is not specified"
                             : "may not be specified when `port` is non-numeric");
        }
        checked_port(validation, port, at_port);
        return;
    }
    checked_port(validation, port, at_port);
    if (end != NULL && end->integer < port->integer) {
        issues_invalid(validation->issues, at_end, end, "must be greater than or equal to `port`");
    }
    checked_port(validation, end, at_end);
}

void checked_policy_peer(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    bool has_block = HAS(value, NetworkPolicyPeer.ipBlock);
    bool has_other = HAS(value, NetworkPolicyPeer.podSelector) ||
                     HAS(value, NetworkPolicyPeer.namespaceSelector);

    if (!has_block && !has_other) {
        issues_required(validation->issues, at, "must specify a peer");
    } else if (has_block && has_other) {
        issues_forbidden(validation->issues, at, "may not specify both ipBlock and another peer");
    }
}

void checked_policy_types(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const types[] = {"Ingress", "Egress", NULL};

    if (tree_count(value) > 2) {
        issues_invalid(validation->issues, at, value, "may not specify more than two policyTypes");
        return;
    }
    FOR_EACH_AT (item, below, value, at) {
        validate_choice(validation, doc_bytes(item), &below, types);
    }
}

void checked_ip_block(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct ip_network network;

    validate_format_required(validation, value, at, FIELD(IPBlock.cidr), SCHEMA_FORMAT_cidr);
    if (!ip_network_read(GET_TEXT(value, IPBlock.cidr), &network)) {
        return;
    }
    FOR_EACH_IN (item, below, value, at, IPBlock.except) {
        struct bytes text = doc_bytes(item);
        struct ip_network except;

        checked_syntax(validation, SCHEMA_FORMAT_cidr, text, &below);
        if (ip_network_read(text, &except) &&
            (!ip_network_contains(&network, &except.base) || except.bits <= network.bits)) {
            issues_invalid_text(
                validation->issues, &below, text, "must be a strict subset of `cidr`");
        }
    }
}
