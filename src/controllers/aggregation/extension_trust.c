/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Maintains the ConfigMap kube-system/extension-apiserver-authentication, and recreates it if it is
 * deleted. Extension API servers read the client CA and the front-proxy settings from it.
 */
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/groups/apiregistration/proxy_name.h"

#define NAMESPACE "kube-system"
#define TRUST "extension-apiserver-authentication"

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    const struct object *object = change->after != NULL ? change->after : change->before;
    const struct object_key home = object_key_of("", "namespaces", "", NAMESPACE);
    struct object_key key = lookup_key(object);
    bool is_ours = text_is(key.namespace, NAMESPACE) && kind->builtin == KIND_CONFIG_MAP &&
                   text_is(key.name, TRUST);

    (void)view;
    if (is_ours || kind->builtin == KIND_AUTHORITY ||
        (kind->builtin == KIND_NAMESPACE && text_is(key.name, NAMESPACE))) {
        lookup_touch(touch, &home);
    }
}

/* The CA certificate is not in the log, so record it with the decision for replay. A front-proxy
 * CA, if any, follows after a zero byte. */
static enum err measure(const struct reactor_input *input, struct buffer *out_measured)
{
    TRY(buffer_append(out_measured, input->root_certificate.base, input->root_certificate.size));
    if (input->root_certificate.size == 0 || input->proxy_ca.size == 0) {
        return ERR_OK;
    }
    TRY(buffer_append(out_measured, "", 1));
    return buffer_append(out_measured, input->proxy_ca.base, input->proxy_ca.size);
}

static struct doc make_object(struct tree *tree, const char *name)
{
    struct doc object = doc_object(), metadata = doc_object();

    SET_FIELD(tree, &metadata, ObjectMeta.name, doc_text(name));
    SET_FIELD(tree, &metadata, ObjectMeta.namespace, doc_text(NAMESPACE));
    SET_FIELD(tree, &object, Object.metadata, metadata);
    return object;
}

static enum err write_trust(
    const struct reactor_input *input, struct tree *tree, struct reaction *reaction)
{
    static const char *const headers[][2] = {
        {"requestheader-allowed-names", "[\"" PROXY_NAME "\"]"},
        {"requestheader-extra-headers-prefix", "[\"X-Remote-Extra-\"]"},
        {"requestheader-group-headers", "[\"X-Remote-Group\"]"},
        {"requestheader-uid-headers", "[\"X-Remote-Uid\"]"},
        {"requestheader-username-headers", "[\"X-Remote-User\"]"}};
    const struct object_key key = object_key_of("", "configmaps", NAMESPACE, TRUST);
    const struct object *object;
    struct doc doc, data = doc_object();
    struct bytes proxy_ca = input->measured, client_ca = {0};

    TRY(lookup_object(input, &key, &doc, &object));
    if (object == NULL) {
        doc = make_object(tree, TRUST);
    }
    (void)text_next(&proxy_ca, '\0', &client_ca);
    tree_set(tree, &data, "client-ca-file", doc_string(client_ca));
    for (size_t i = 0; i < sizeof headers / sizeof headers[0]; i++) {
        tree_set(tree, &data, headers[i][0], doc_text(headers[i][1]));
    }
    tree_set(tree, &data, "requestheader-client-ca-file",
        doc_string(proxy_ca.size > 0 ? proxy_ca : client_ca));
    SET_FIELD(tree, &doc, ConfigMap.data, data);
    return reaction_write(reaction, tree, KIND_CONFIG_MAP, doc, object == NULL);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    const struct object *home;
    struct object_key key;
    struct tree tree = {.arena = input->arena};
    struct doc doc;

    TRY(lookup_reconciled(input, &key, &doc, &home));
    if (home == NULL || input->measured.size == 0 || HAS(&doc, Object.metadata.deletionTimestamp)) {
        return ERR_OK;
    }
    return write_trust(input, &tree, out_reaction);
}

const struct reactor extension_trust_reactor = {.name = "extension-trust-publisher",
    .version = 2,
    .user = REACTOR_API_SERVER_USER,
    .is_api_server = true,
    .on_change = on_change,
    .measure = measure,
    .react = react};
