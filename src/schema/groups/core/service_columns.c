/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/cell.h"

#include "base/auto.h"
#include "base/text.h"
#include "schema/columns/column.h"
#include "schema/field/field.h"

/* -- Services ---------------------------------------------------------------------------------- */

struct doc cell_service_external_ip(struct tree *tree, const struct doc *object, int64_t now)
{
    const struct doc *spec = GET(object, Service.spec);
    struct bytes type = GET_TEXT(spec, ServiceSpec.type);
    bool is_balanced = tree_is_word(type, "LoadBalancer");
    AUTO(buffer_deinit) struct buffer text = {.size_max = CELL_SIZE_MAX};

    (void)now;
    if (tree_is_word(type, "ExternalName")) {
        return cell_text_or(GET(spec, ServiceSpec.externalName), "");
    }
    if (is_balanced) {
        column_append_load_balancer(&text, object);
    }
    FOR_EACH (address, GET_LIST(spec, ServiceSpec.externalIPs)) {
        cell_append_listed(&text, doc_bytes(address));
    }
    return text.size > 0 ? tree_copy_text(tree, buffer_bytes(&text))
                         : doc_text(is_balanced ? "<pending>" : "<none>");
}

struct doc cell_service_ports(struct tree *tree, const struct doc *object, int64_t now)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = CELL_SIZE_MAX};

    (void)now;
    FOR_EACH (port, GET_LIST(object, Service.spec.ports)) {
        long long number = GET_INT(port, ServicePort.port),
                  outside = GET_INT(port, ServicePort.nodePort);
        struct bytes protocol = GET_TEXT(port, ServicePort.protocol);
        struct doc one =
            outside > 0 ? tree_format(tree, "%lld:%lld/%.*s", number, outside, TEXT_OF(protocol))
                        : tree_format(tree, "%lld/%.*s", number, TEXT_OF(protocol));

        cell_append_listed(&text, doc_bytes(&one));
    }
    return text.size > 0 ? tree_copy_text(tree, buffer_bytes(&text)) : doc_text("<none>");
}

/* -- Endpoints --------------------------------------------------------------------------------- */

static void add_address(
    struct tree *tree, struct column_list *list, struct bytes address, const struct doc *port)
{
    bool is_v6 = address.size > 0 && memchr(address.base, ':', address.size) != NULL;
    struct doc text;

    if (port == NULL || list->count >= COLUMN_LIST_MAX) {
        column_list_add(list, address);
        return;
    }
    text = tree_format(tree, is_v6 ? "[%.*s]:%lld" : "%.*s:%lld", TEXT_OF(address),
        (long long)GET_INT(port, EndpointPort.port));
    column_list_add(list, doc_bytes(&text));
}

struct doc cell_endpoints(struct tree *tree, const struct doc *object, int64_t now)
{
    const struct doc *subsets = GET(object, Endpoints.subsets);
    AUTO(column_list_deinit) struct column_list list = {.text.size_max = CELL_SIZE_MAX};

    (void)now;
    FOR_EACH (subset, subsets) {
        const struct doc *addresses = GET(subset, EndpointSubset.addresses);
        const struct doc *ports = GET(subset, EndpointSubset.ports);
        uint32_t rounds = tree_count(ports) > 0 ? tree_count(ports) : 1;

        for (uint32_t j = 0; j < rounds * tree_count(addresses); j++) {
            const struct doc *port =
                tree_count(ports) > 0 ? &ports->elements[j / addresses->count] : NULL;

            add_address(tree, &list,
                GET_TEXT(&addresses->elements[j % addresses->count], EndpointAddress.ip), port);
        }
    }
    return column_list_print(tree, &list, subsets == NULL || subsets->count == 0 ? "<none>" : "");
}
