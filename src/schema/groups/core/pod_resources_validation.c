/* SPDX-License-Identifier: Apache-2.0 */
/* Validation of the requests and limits of containers and pods. */
#include "base/text.h"
#include "schema/pod/pod_resources.h"
#include "schema/quantity.h"
#include "schema/quota/resource_name.h"
#include "schema/validation/validate.h"

enum { NANOS = 1000000000 };

/* Whether `amount` is a multiple of the page size in `name`, such as "hugepages-2Mi". */
static bool is_whole_pages(struct bytes name, const struct quantity *amount)
{
    size_t prefix = strlen("hugepages-");
    struct quantity page;

    return quantity_parse(bytes_of(name.base + prefix, name.size - prefix), &page) == ERR_OK &&
           page.nanos > 0 && amount->nanos % page.nanos == 0;
}

void checked_amount(
    struct validation *validation, const struct doc_member *member, const struct location *at)
{
    struct quantity amount;

    if (quantity_parse(doc_bytes(&member->value), &amount) != ERR_OK) {
        return;
    }
    if (amount.nanos < 0) {
        issues_invalid(
            validation->issues, at, &member->value, "must be greater than or equal to 0");
    }
    if (resource_name_is_integer(doc_key(member)) && amount.nanos % NANOS != 0) {
        issues_invalid(validation->issues, at, &member->value, "must be an integer");
    }
}

void checked_resource_name(
    struct validation *validation, struct bytes name, const struct location *at, bool is_of_pod)
{
    static const char *const of_pods[] = {"cpu", "hugepages-", "memory", NULL};
    bool is_qualified = resource_name_is_qualified(name);

    checked_syntax(validation, SCHEMA_FORMAT_qualified_name, name, at);
    if (!is_qualified && syntax_is_right(SCHEMA_FORMAT_qualified_name, name) &&
        !resource_name_is_known(name, RESOURCE_OF_ANY)) {
        issues_invalid_text(
            validation->issues, at, name, "must be a standard resource type or fully qualified");
    }
    if (is_of_pod) {
        if (!schema_list_has(of_pods, name) && !resource_name_is_pages(name) &&
            !checked_has_issues(validation, at)) {
            issues_unsupported(validation->issues, at, name, of_pods);
        }
    } else if (!is_qualified && !resource_name_is_known(name, RESOURCE_OF_CONTAINERS)) {
        issues_invalid_text(
            validation->issues, at, name, "must be a standard resource for containers");
    } else if (is_qualified && !resource_name_can_overcommit(name) &&
               !resource_name_is_extended(name)) {
        issues_invalid_text(
            validation->issues, at, name, "doesn't follow extended resource name standard");
    }
}

/* Validate the names and quantities of a resource list. Returns whether it has huge pages. */
static bool check_amounts(struct validation *validation, const struct doc *amounts,
    const struct location *at, bool is_of_pod)
{
    bool has_pages = false;

    for (uint32_t i = 0; i < tree_count(amounts); i++) {
        const struct doc_member *member = &amounts->members[i];
        struct bytes name = doc_key(member);
        struct location below = location_key(at, name);
        struct quantity amount;

        checked_resource_name(validation, name, &below, is_of_pod);
        checked_amount(validation, member, &below);
        has_pages = has_pages || resource_name_is_pages(name);
        if (resource_name_is_pages(name) &&
            quantity_parse(doc_bytes(&member->value), &amount) == ERR_OK &&
            !is_whole_pages(name, &amount)) {
            issues_add(validation->issues, ISSUE_INVALID, &below, &member->value,
                "%.*s is not positive integer multiple of %.*s", TEXT_OF(doc_bytes(&member->value)),
                TEXT_OF(name));
        }
    }
    return has_pages;
}

/* Compare two quantities. Returns 0 if either is missing or malformed. */
static int compare_amounts(const struct doc *one, const struct doc *other)
{
    struct quantity a, b;

    return one != NULL && other != NULL && quantity_parse(doc_bytes(one), &a) == ERR_OK &&
                   quantity_parse(doc_bytes(other), &b) == ERR_OK
               ? quantity_compare(&a, &b)
               : 0;
}

/* A request is at most its limit, and equals it if the resource cannot be overcommitted. */
static void check_request(struct validation *validation, const struct doc_member *request,
    const struct doc *limits, const struct location *at)
{
    struct bytes name = doc_key(request);
    const struct doc *limit = doc_get(limits, name);
    bool is_shared = resource_name_can_overcommit(name);
    int order = compare_amounts(&request->value, limit);

    if (limit == NULL && !is_shared) {
        validate_fail_required(validation, at, FIELD(ResourceRequirements.limits),
            "Limit must be set for non overcommitable resources");
    } else if (limit != NULL && (is_shared ? order > 0 : order != 0)) {
        issues_add(validation->issues, ISSUE_INVALID, PATH_TO(at, ResourceRequirements.requests),
            &request->value, "must be %sequal to %.*s limit of %.*s",
            is_shared ? "less than or " : "", TEXT_OF(name), TEXT_OF(doc_bytes(limit)));
    }
}

static void check_claims(
    struct validation *validation, const struct doc *claims, const struct location *at)
{
    static const char *const identity[] = {"name", "request", NULL};
    struct places known = places_of_member(
        &validation->tree, GET(checked_pod_spec_of(validation), PodSpec.resourceClaims), "name");
    struct places names = places_of_member(&validation->tree, claims, "name");
    struct places pairs = places_of_members(&validation->tree, claims, identity);

    FOR_EACH_AT (claim, element, claims, at) {
        struct bytes name = GET_TEXT(claim, ResourceClaim.name);
        uint32_t first = places_first(&names, name);

        if (name.size == 0) {
            issues_required(validation->issues, &element, "");
            continue;
        }
        /* A claim may be listed more than once only with distinct request names. */
        if (first < element.index &&
            (!HAS(claim, ResourceClaim.request) ||
                !HAS(&claims->elements[first], ResourceClaim.request) ||
                places_first(&pairs, places_key_of(&validation->tree, claim, identity)) <
                    element.index)) {
            issues_duplicate(validation->issues, &element, GET(claim, ResourceClaim.name));
        }
        validate_format_if_set(
            validation, claim, &element, FIELD(ResourceClaim.request), SCHEMA_FORMAT_dns_label);
        if (places_first(&known, name) == PLACES_NONE) {
            issues_not_found(validation->issues, &element, GET(claim, ResourceClaim.name));
        }
    }
}

/* Pod-level requests and limits must be at least those of the containers. */
static void check_pod_totals(
    struct validation *validation, const struct doc *resources, const struct location *at)
{
    static const char *const names[] = {"cpu", "memory"};
    const struct doc *spec = checked_pod_spec_of(validation);
    const struct location *requests = PATH_TO(at, ResourceRequirements.requests);

    for (size_t k = 0; k < sizeof names / sizeof names[0]; k++) {
        struct bytes name = bytes_of_string(names[k]);
        struct pod_resources sum = pod_resources_of_containers(spec, "requests", names[k]);
        const struct doc *own = doc_get(GET(resources, ResourceRequirements.requests), name);
        struct location below = location_key(requests, name);
        char text[QUANTITY_TEXT_MAX];
        struct doc total = doc_string(bytes_of(text, quantity_write(&sum.amount, text)));

        if (sum.is_any && compare_amounts(own, &total) < 0) {
            issues_add(validation->issues, ISSUE_INVALID, &below, own,
                "must be greater than or equal to aggregate container requests of %.*s",
                TEXT_OF(doc_bytes(&total)));
        }
        own = doc_get(GET(resources, ResourceRequirements.limits), name);
        FOR_EACH_IN (container, element, spec, at, PodSpec.containers) {
            const struct doc *limit = doc_get(GET(container, Container.resources.limits), name);
            struct location key = location_key(&element, name);

            if (own != NULL && compare_amounts(limit, own) > 0) {
                issues_add(validation->issues, ISSUE_INVALID,
                    PATH_TO(&key, ResourceRequirements.limits), limit,
                    "must be less than or equal to pod limits of %.*s", TEXT_OF(doc_bytes(own)));
            }
        }
    }
}

static bool has_cpu_or_memory(const struct doc *amounts)
{
    return tree_at(amounts, "cpu") != NULL || tree_at(amounts, "memory") != NULL;
}

void checked_resources(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *limits = GET(value, ResourceRequirements.limits);
    const struct doc *requests = GET(value, ResourceRequirements.requests);
    bool is_of_pod = at->above != NULL && at->above->kind == LOCATION_FIELD;
    const struct location *at_limits = PATH_TO(at, ResourceRequirements.limits);
    const struct location *at_requests = PATH_TO(at, ResourceRequirements.requests);
    bool has_pages = check_amounts(validation, limits, at_limits, is_of_pod);

    has_pages = check_amounts(validation, requests, at_requests, is_of_pod) || has_pages;
    for (uint32_t i = 0; i < tree_count(requests); i++) {
        check_request(validation, &requests->members[i], limits, at);
    }
    if (has_pages && !has_cpu_or_memory(limits) && !has_cpu_or_memory(requests)) {
        issues_forbidden(validation->issues, at, "HugePages require cpu or memory");
    }
    if (HAS(value, ResourceRequirements.claims)) {
        if (is_of_pod) {
            checked_forbid(
                validation, at, "claims", "claims cannot be set for Resources at pod-level");
        }
        check_claims(validation, GET(value, ResourceRequirements.claims),
            PATH_TO(at, ResourceRequirements.claims));
    }
    if (is_of_pod) {
        check_pod_totals(validation, value, at);
    }
}

/* Validate a pod's overhead or a RuntimeClass's overhead.podFixed. Errors are reported under
 * overhead.limits. */
void checked_overhead(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct location limits =
        location_field(text_is(at->name, "podFixed") ? at->above : at, "limits");

    if (check_amounts(validation, value, &limits, false) && !has_cpu_or_memory(value)) {
        issues_forbidden(validation->issues, limits.above, "HugePages require cpu or memory");
    }
}
