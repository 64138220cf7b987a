/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/status/status_addresses.h"

#include "base/text.h"
#include "schema/field/field.h"
#include "schema/network/agent_address.h"

#define PROVIDED_IP_ANNOTATION "alpha.kubernetes.io/provided-node-ip"

static bool is_given(const char *text)
{
    return text != NULL && text[0] != '\0';
}

static bool is_ipv6(struct bytes address)
{
    return address.size > 0 && memchr(address.base, ':', address.size) != NULL;
}

/* Whether an earlier agent wrote this address, and the machine has another one now. */
static bool is_outdated(
    const struct node_doc_facts *facts, const struct doc *node, struct bytes address)
{
    const char *own = is_ipv6(address) ? facts->address6 : facts->address;

    return !(is_given(own) && text_is(address, own)) &&
           bytes_are_equal(
               address, agent_address_in(agent_address_list(node),
                            is_ipv6(address) ? AGENT_ADDRESS_IPV6 : AGENT_ADDRESS_IPV4));
}

static bool has_cloud_provider(const struct node_doc_facts *facts)
{
    return facts->flags != NULL && facts->flags->has_cloud_provider;
}

static bool is_kept(
    const struct node_doc_facts *facts, const struct doc *node, const struct doc *entry)
{
    if (TEXT_IS(entry, NodeAddress.type, "InternalIP")) {
        return has_cloud_provider(facts) &&
               !is_outdated(facts, node, GET_TEXT(entry, NodeAddress.address));
    }
    if (TEXT_IS(entry, NodeAddress.type, "ExternalIP")) {
        return facts->flags == NULL || !is_given(facts->flags->external_ips);
    }
    return has_cloud_provider(facts) || !TEXT_IS(entry, NodeAddress.type, "Hostname");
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

/* Whether the list is a cloud controller manager's, which would undo any addition. */
static bool is_left_alone(const struct node_doc_facts *facts, const struct doc *node)
{
    return has_cloud_provider(facts) && GET_COUNT(node, Node.status.addresses) > 0 &&
           text_is(agent_address_in(agent_address_list(node), AGENT_ADDRESS_ANY), facts->address);
}

struct doc status_addresses_of(
    struct tree *tree, const struct node_doc_facts *facts, const struct doc *node)
{
    const struct doc external = kubelet_flags_external_ips(tree, facts->flags);
    const bool adds_own = !is_left_alone(facts, node);
    struct doc kept = doc_array(), list = doc_array();

    FOR_EACH (entry, GET_LIST(node, Node.status.addresses)) {
        if (is_kept(facts, node, entry)) {
            tree_append(tree, &kept, *entry);
        }
    }
    /* Clients take the first InternalIP. */
    if (adds_own && is_given(facts->address) &&
        !has_one_like(&kept, "InternalIP", facts->address)) {
        add(tree, &list, "InternalIP", doc_text(facts->address));
    }
    FOR_EACH (entry, &kept) {
        tree_append(tree, &list, *entry);
    }
    if (adds_own && is_given(facts->address6) &&
        !has_one_like(&kept, "InternalIP", facts->address6)) {
        add(tree, &list, "InternalIP", doc_text(facts->address6));
    }
    FOR_EACH (address, &external) {
        add(tree, &list, "ExternalIP", *address);
    }
    if (adds_own && !has_one_like(&kept, "Hostname", facts->name)) {
        add(tree, &list, "Hostname", doc_text(facts->name));
    }
    return list;
}

static struct doc own_list(struct tree *tree, const struct node_doc_facts *facts)
{
    return is_given(facts->address6) ? tree_format(tree, "%s,%s", facts->address, facts->address6)
                                     : doc_text(facts->address);
}

/* A manager refuses a Node whose provided address the cloud does not know, so an address that the
 * agent has only detected is not provided (kubernetes, pkg/kubelet/nodestatus/setters.go). */
void status_addresses_annotate(
    struct tree *tree, const struct node_doc_facts *facts, struct doc *annotations)
{
    tree_set(tree, annotations, AGENT_ADDRESS_ANNOTATION,
        has_cloud_provider(facts) ? own_list(tree, facts) : doc_null());
    if (has_cloud_provider(facts)) {
        tree_set(tree, annotations, PROVIDED_IP_ANNOTATION,
            facts->flags->has_address ? doc_text(facts->address) : doc_null());
    }
}

bool status_addresses_are_annotated(
    struct tree *tree, const struct node_doc_facts *facts, const struct doc *node)
{
    const struct doc own = has_cloud_provider(facts) ? own_list(tree, facts) : doc_text("");

    return bytes_are_equal(doc_bytes(&own), agent_address_list(node));
}
