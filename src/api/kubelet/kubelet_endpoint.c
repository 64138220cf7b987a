/* SPDX-License-Identifier: Apache-2.0 */
#include "api/kubelet/kubelet_endpoint.h"

#include "api/backend/backend.h"
#include "base/env_address.h"
#include "base/pack.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

#define ADDRESS_TYPES_DEFAULT "InternalIP,ExternalIP,Hostname" /* kubeadm's default order. */

enum { PORT_DEFAULT = 10250, FIELDS_MAX = 64, TEXT_MAX = 1 << 20 };

bool kubelet_endpoint_exists(const struct object *node)
{
    struct pack_reader reader;

    if (node == NULL) {
        return false;
    }
    pack_reader_init(&reader, object_peek_value(node, "status", "nodeInfo"));
    for (uint32_t left = pack_read_map(&reader, FIELDS_MAX); left > 0; left--) {
        if (text_is(pack_read_str(&reader, TEXT_MAX), "containerRuntimeVersion")) {
            struct bytes runtime = pack_read_str(&reader, TEXT_MAX);

            return runtime.size > 0 && !text_begins(runtime, "reckon://");
        }
        pack_read_skip(&reader);
    }
    return false;
}

/* Return the Node's first valid address, trying the comma-separated `types` in order. */
static struct bytes find_host(const struct doc *node, struct bytes types)
{
    struct bytes type;

    while (text_next(&types, ',', &type)) {
        FOR_EACH (address, GET_LIST(node, Node.status.addresses)) {
            struct bytes host = GET_TEXT(address, NodeAddress.address);

            if (bytes_are_equal(GET_TEXT(address, NodeAddress.type), type) &&
                backend_is_host(host)) {
                return host;
            }
        }
    }
    return bytes_of(NULL, 0);
}

enum err kubelet_endpoint_address(const struct kubelet_settings *settings,
    const struct object *node, struct arena *arena, const char **out_address, struct error *error)
{
    const char *types =
        settings->address_types != NULL ? settings->address_types : ADDRESS_TYPES_DEFAULT;
    struct bytes host;
    struct doc doc;
    int64_t port;
    enum err err = object_doc_of(node, builtin_kind(KIND_NODE), 0, arena, &doc);

    if (err != ERR_OK) {
        return error_set(error, err, "cannot read the Node: %s", err_text(err));
    }
    host = find_host(&doc, bytes_of_string(types));
    if (host.size == 0) {
        return error_set(error, ERR_UNAVAILABLE, "the Node has no address of type %s", types);
    }
    port = GET_INT(&doc, Node.status.daemonEndpoints.kubeletEndpoint.Port);
    *out_address = backend_address(arena, host, port > 0 ? port : PORT_DEFAULT);
    return ERR_OK;
}

enum err kubelet_endpoint_tls(const struct kubelet_settings *settings, const char *address,
    struct tls_context **out_tls, struct error *error)
{
    char host[ENV_HOST_MAX];
    const struct tls_options options = {.host = host,
        .shows_as = settings->tls,
        .trusts_as = settings->tls,
        .trusts_anybody = settings->skips_verification,
        .accepts = TLS_ACCEPT(PKI_ROLE_ANONYMOUS),
        .allows_tls12 = true};
    uint16_t port;

    TRY(env_address_split(address, host, &port, error));
    if (settings->tls == NULL) {
        return ERR_OK;
    }
    return tls_context_create(&options, out_tls, error);
}

bool kubelet_endpoint_allows(const struct rbac_user *user, const struct rbac_action *action)
{
    static const char *const subresources[] = {
        "checkpoint", "configz", "healthz", "log", "metrics", "pods", "proxy", "stats", NULL};

    if (action->group.size > 0 || !text_is(action->resource, "nodes") ||
        !schema_list_has(subresources, action->subresource) ||
        !text_is(user->name, KUBELET_CLIENT_NAME)) {
        return false;
    }
    for (unsigned i = 0; i < user->groups_count; i++) {
        if (text_is(user->groups[i], KUBELET_CLIENT_GROUP)) {
            return true;
        }
    }
    return false;
}
