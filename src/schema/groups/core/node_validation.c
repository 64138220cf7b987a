/* SPDX-License-Identifier: Apache-2.0 */
/* Validation of Nodes. */
#include "base/ip.h"
#include "schema/validation/validate.h"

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
    if (tree_count(networks) > 1 && !is_dual_stack(networks)) {
        validate_fail(validation, value, at, FIELD(Node.spec.podCIDRs),
            "may specify no more than one CIDR for each IP family");
    }
    if (validation->old != NULL) {
        validate_unique_by(validation, addresses, &list, identity);
    }
}
