/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/cni/cni_config.h"

#include "base/byte_order_mark.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"

/* The type is used as a file name in the plugin directory. */
static bool is_plugin_type(struct bytes type)
{
    return type.size > 0 && type.size < 256 && memchr(type.base, '/', type.size) == NULL &&
           memchr(type.base, '\0', type.size) == NULL;
}

enum err cni_config_read(
    struct bytes text, struct arena *arena, struct doc *out_network, struct error *error)
{
    struct doc file, network = doc_object(), plugins = doc_array();
    struct tree tree;

    text = byte_order_mark_skip(text);
    TRY(doc_json_decode(text, arena, &file, error));
    tree_init(&tree, arena);
    if (HAS(&file, CNINetwork.plugins)) {
        plugins = *GET_LIST(&file, CNINetwork.plugins);
    } else {
        tree_append(&tree, &plugins, file);
    }
    if (GET_TEXT(&file, CNINetwork.name).size == 0 || plugins.type != DOC_ARRAY ||
        plugins.count == 0 || plugins.count > CNI_CONFIG_PLUGINS_MAX) {
        return error_set(error, ERR_MALFORMED, "a network needs a name and 1 to %d plugins",
            CNI_CONFIG_PLUGINS_MAX);
    }
    for (uint32_t i = 0; i < plugins.count; i++) {
        if (!is_plugin_type(GET_TEXT(&plugins.elements[i], CNIPlugin.type))) {
            return error_set(error, ERR_MALFORMED, "plugin %u has no valid type", i + 1);
        }
    }
    tree_set_some(&tree, &network, "name", GET_TEXT(&file, CNINetwork.name));
    tree_set_some(&tree, &network, "cniVersion", GET_TEXT(&file, CNINetwork.cniVersion));
    tree_set(&tree, &network, "plugins", plugins);
    *out_network = network;
    return tree.err == ERR_OK ? ERR_OK : error_set(error, tree.err, "%s", err_text(tree.err));
}

struct doc cni_config_capabilities(struct tree *tree, const struct pod_record *pod)
{
    struct doc capabilities = doc_object(), mappings = doc_array();

    for (size_t i = 0; i < pod->ports_count; i++) {
        const struct pod_record_port *port = &pod->ports[i];
        struct ip host = ip_of_v4(port->host_ip);
        struct doc mapping = doc_object();
        char text[IP_TEXT_MAX];

        tree_set(tree, &mapping, "hostPort", doc_int(port->host_port));
        tree_set(tree, &mapping, "containerPort", doc_int(port->container_port));
        tree_set(tree, &mapping, "protocol", doc_text(pod_record_protocol(port->protocol)));
        if (port->host_ip != 0) {
            ip_write(&host, text);
            tree_set(tree, &mapping, "hostIP", tree_format(tree, "%s", text));
        }
        tree_append(tree, &mappings, mapping);
    }
    if (mappings.count > 0) {
        tree_set(tree, &capabilities, "portMappings", mappings);
    }
    return capabilities;
}

bool cni_config_supports(const struct doc *network, const char *capability)
{
    FOR_EACH (plugin, GET_LIST(network, CNINetwork.plugins)) {
        if (tree_is_true(GET(plugin, CNIPlugin.capabilities), capability)) {
            return true;
        }
    }
    return false;
}

struct doc cni_config_request(struct tree *tree, const struct doc *network, uint32_t index,
    const struct doc *capabilities, const struct doc *previous)
{
    const struct doc *plugin = &GET_LIST(network, CNINetwork.plugins)->elements[index];
    struct doc request = tree_shallow(tree, plugin), runtime = doc_object();

    tree_set_some(tree, &request, "name", GET_TEXT(network, CNINetwork.name));
    tree_set_some(tree, &request, "cniVersion", GET_TEXT(network, CNINetwork.cniVersion));
    for (uint32_t i = 0;
         capabilities != NULL && capabilities->type == DOC_OBJECT && i < capabilities->count; i++) {
        const struct doc_member *member = &capabilities->members[i];
        const struct doc *wanted = doc_get(GET(plugin, CNIPlugin.capabilities), doc_key(member));

        if (wanted != NULL && wanted->type == DOC_BOOL && wanted->boolean) {
            tree_set_bytes(tree, &runtime, doc_key(member), member->value);
        }
    }
    if (runtime.count > 0) {
        tree_set(tree, &request, "runtimeConfig", runtime);
    }
    if (previous != NULL) {
        tree_set(tree, &request, "prevResult", *previous);
    }
    return request;
}

static void take_address(struct bytes cidr, struct pod_record *pod)
{
    struct bytes text;
    struct ip ip;

    if (!text_next(&cidr, '/', &text) || !ip_read(text, &ip)) {
        return;
    }
    if (ip.size == IP_V4_SIZE && pod->address == 0) {
        pod->address = ip_number(&ip);
    } else if (ip.size == IP_V6_SIZE && pod->address6.size == 0) {
        pod->address6 = ip;
    }
}

/* Whether `ip` is on eth0 or names no valid interface. Addresses of additional interfaces, such as
 * those of Multus, are not pod IPs. */
static bool is_on_eth0(const struct doc *result, const struct doc *ip)
{
    const struct doc *interfaces = GET_LIST(result, CNIResult.interfaces);
    const struct doc *index = GET(ip, CNIAddress.interface);

    return index == NULL || index->type != DOC_INT || interfaces == NULL ||
           interfaces->type != DOC_ARRAY || index->integer < 0 ||
           index->integer >= interfaces->count ||
           TEXT_IS(&interfaces->elements[index->integer], CNIInterface.name, "eth0");
}

bool cni_config_addresses(const struct doc *result, struct pod_record *pod)
{
    const struct doc *ips = GET_LIST(result, CNIResult.ips);

    for (uint32_t i = 0; ips != NULL && ips->type == DOC_ARRAY && i < ips->count; i++) {
        if (is_on_eth0(result, &ips->elements[i])) {
            take_address(GET_TEXT(&ips->elements[i], CNIAddress.address), pod);
        }
    }
    take_address(GET_TEXT(result, CNIResult.ip4.ip), pod); /* Before version 0.3.0. */
    take_address(GET_TEXT(result, CNIResult.ip6.ip), pod);
    return pod->address != 0;
}
