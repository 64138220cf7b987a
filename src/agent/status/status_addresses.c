/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/status/status_addresses.h"

#include "base/text.h"
#include "schema/field/field.h"

static bool is_given(const char *text)
{
    return text != NULL && text[0] != '\0';
}

static bool is_ipv6(struct bytes address)
{
    return address.size > 0 && memchr(address.base, ':', address.size) != NULL;
}

/* Whether an earlier agent provided this address, and the machine has another one now. */
static bool is_outdated(
    const struct node_doc_facts *facts, const struct doc *node, struct bytes address)
{
    const struct doc *annotation =
        doc_get(GET(node, Node.metadata.annotations), bytes_of_string(NODE_DOC_PROVIDED_IPS));
    struct bytes rest = annotation == NULL ? bytes_of(NULL, 0) : doc_bytes(annotation), provided;

    if (text_is(address, facts->address) ||
        (is_given(facts->address6) && text_is(address, facts->address6))) {
        return false;
    }
    while (text_next(&rest, ',', &provided)) {
        if (bytes_are_equal(provided, address)) {
            return true;
        }
    }
    return false;
}

static bool is_kept(
    const struct node_doc_facts *facts, const struct doc *node, const struct doc *entry)
{
    const bool has_cloud_provider = facts->flags != NULL && facts->flags->has_cloud_provider;

    if (TEXT_IS(entry, NodeAddress.type, "InternalIP")) {
        return has_cloud_provider &&
               !is_outdated(facts, node, GET_TEXT(entry, NodeAddress.address));
    }
    if (TEXT_IS(entry, NodeAddress.type, "ExternalIP")) {
        return facts->flags == NULL || !is_given(facts->flags->external_ips);
    }
    return has_cloud_provider || !TEXT_IS(entry, NodeAddress.type, "Hostname");
}

/* Whether `list` has an address of this type and of the same IP family. */
static bool has_one_like(const struct doc *list, const char *type, const char *address)
{
    FOR_EACH (entry, list) {
        if (TEXT_IS(entry, NodeAddress.type, type) &&
            is_ipv6(GET_TEXT(entry, NodeAddress.address)) == is_ipv6(bytes_of_string(address))) {
            return true;
        }
    }
    return false;
}

static void add(struct tree *tree, struct doc *list, const char *type, struct doc address)
{
    struct doc entry = doc_object();

    SET_FIELD(tree, &entry, NodeAddress.type, doc_text(type));
    SET_FIELD(tree, &entry, NodeAddress.address, address);
    tree_append(tree, list, entry);
}

struct doc status_addresses_of(
    struct tree *tree, const struct node_doc_facts *facts, const struct doc *node)
{
    const struct doc external = kubelet_flags_external_ips(tree, facts->flags);
    struct doc kept = doc_array(), list = doc_array();

    FOR_EACH (entry, GET_LIST(node, Node.status.addresses)) {
        if (is_kept(facts, node, entry)) {
            tree_append(tree, &kept, *entry);
        }
    }
    /* Clients take the first InternalIP. */
    if (is_given(facts->address) && !has_one_like(&kept, "InternalIP", facts->address)) {
        add(tree, &list, "InternalIP", doc_text(facts->address));
    }
    FOR_EACH (entry, &kept) {
        tree_append(tree, &list, *entry);
    }
    if (is_given(facts->address6) && !has_one_like(&kept, "InternalIP", facts->address6)) {
        add(tree, &list, "InternalIP", doc_text(facts->address6));
    }
    FOR_EACH (address, &external) {
        add(tree, &list, "ExternalIP", *address);
    }
    if (!has_one_like(&kept, "Hostname", facts->name)) {
        add(tree, &list, "Hostname", doc_text(facts->name));
    }
    return list;
}

struct doc status_addresses_provided(struct tree *tree, const struct node_doc_facts *facts)
{
    return is_given(facts->address6) ? tree_format(tree, "%s,%s", facts->address, facts->address6)
                                     : doc_text(facts->address);
}
