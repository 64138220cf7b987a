/* SPDX-License-Identifier: Apache-2.0 */
/* Validation of Nodes. */
#include "base/ip.h"
#include "schema/validation/validate.h"

enum { FEATURE_NAME_MAX = 253 };

static void check_node_amounts(
    struct validation *validation, const struct doc *amounts, const struct location *at)
{
    for (uint32_t i = 0; i < tree_count(amounts); i++) {
        struct location below = {.above = at, .name = doc_key(&amounts->members[i])};

        checked_amount(validation, &amounts->members[i], &below);
    }
}

static bool is_dual_stack(const struct doc *networks)
{
    struct ip_network first, second;

    return networks->count == 2 && ip_network_read(doc_bytes(&networks->elements[0]), &first) &&
           ip_network_read(doc_bytes(&networks->elements[1]), &second) &&
           first.base.size != second.base.size;
}

/* Words of letters and digits that are joined by slashes, such as "Feature/part". */
static bool is_feature_name(struct bytes name)
{
    bool starts_word = true;

    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.base[i];
        bool is_letter = (byte >= 'A' && byte <= 'Z') || (i > 0 && byte >= 'a' && byte <= 'z');

        if (!is_letter && (starts_word || (byte != '/' && (byte < '0' || byte > '9')))) {
            return false;
        }
        starts_word = byte == '/';
    }
    return !starts_word && name.size <= FEATURE_NAME_MAX;
}

static void check_declared_features(
    struct validation *validation, const struct doc *features, const struct location *list)
{
    for (uint32_t i = 0; i < tree_count(features); i++) {
        const struct doc *name = &features->elements[i];
        struct location at = location_index(list, i);
        int order = i == 0 ? -1 : bytes_compare(doc_bytes(name - 1), doc_bytes(name));

        if (order == 0) {
            issues_duplicate(validation->issues, &at, name);
        } else if (order > 0) {
            issues_invalid(validation->issues, &at, name, "the list must be sorted");
        }
        if (!is_feature_name(doc_bytes(name))) {
            issues_invalid(validation->issues, &at, name,
                "must be a name such as Feature or Feature/part, of at most 253 bytes");
        }
    }
}

void checked_node(struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const identity[] = {"type", "address", NULL};
    const struct doc *networks = GET(value, Node.spec.podCIDRs);
    const struct doc *addresses = GET(value, Node.status.addresses);
    struct location capacity = location_field(at, "status.capacity");
    struct location allocatable = location_field(at, "status.allocatable");
    struct location list = location_field(at, "status.addresses");

    check_node_amounts(validation, GET(value, Node.status.capacity), &capacity);
    check_node_amounts(validation, GET(value, Node.status.allocatable), &allocatable);
    check_declared_features(validation, GET(value, Node.status.declaredFeatures),
        NESTED_PATH(at, Node.status.declaredFeatures));
    if (tree_count(networks) > 1 && !is_dual_stack(networks)) {
        validate_fail(validation, value, at, FIELD(Node.spec.podCIDRs),
            "may specify no more than one CIDR for each IP family");
    }
    if (validation->old != NULL) {
        validate_unique_by(validation, addresses, &list, identity);
    }
}
