/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What every namespace has: the service account "default", and the config map with the certificate
 * by which its pods know the API. Both are made anew where they are taken away.
 */
#include "base/text.h"
#include "controllers/lookup.h"
#include "controllers/reaction.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "state/object_peek.h"

#define ACCOUNT "default"
#define CERTIFICATE "kube-root-ca.crt"
#define CERTIFICATE_KEY "ca.crt"

/* Touch the namespace of `change`, which concerns it or the object `name` of the kind `content`. */
static void touch_namespace(const struct change *change, const struct schema_kind *kind,
    enum builtin content, const char *name, struct reactor_touch *touch)
{
    const struct object *object = change->after != NULL ? change->after : change->before;
    struct object_key key = lookup_key(object);

    if (kind->builtin == KIND_NAMESPACE) {
        lookup_touch(touch, &key);
    } else if (kind->builtin == content && text_is(key.name, name)) {
        key = (struct object_key){.resource = bytes_of_string("namespaces"), .name = key.namespace};
        lookup_touch(touch, &key);
    }
}

/* Whether the namespace of the key is there to stay. */
static bool is_active(const struct reactor_input *input, struct object_key *out_key)
{
    const struct object *object;

    if (object_key_decode(input->key, out_key) != ERR_OK) {
        return false;
    }
    object = view_get(input->view, out_key);
    return object != NULL && !object_peek_has(object, "metadata", "deletionTimestamp");
}

static struct doc make_object(struct tree *tree, struct bytes namespace, const char *name)
{
    struct doc object = doc_object(), metadata = doc_object();

    tree_set(tree, &metadata, "name", doc_text(name));
    tree_set(tree, &metadata, "namespace", doc_string(namespace));
    tree_set(tree, &object, "metadata", metadata);
    return object;
}

/* -- The service account ----------------------------------------------------------------------- */

static void on_account_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_SERVICE_ACCOUNT && change->after != NULL) {
        return;
    }
    touch_namespace(change, kind, KIND_SERVICE_ACCOUNT, ACCOUNT, touch);
}

static enum err make_account(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct object_key key, account;
    struct tree tree;
    struct doc object;

    if (!is_active(input, &key)) {
        return ERR_OK;
    }
    account = (struct object_key){.resource = bytes_of_string("serviceaccounts"),
        .namespace = key.name,
        .name = bytes_of_string(ACCOUNT)};
    if (view_get(input->view, &account) != NULL) {
        return ERR_OK;
    }
    tree_init(&tree, input->arena);
    object = make_object(&tree, key.name, ACCOUNT);
    return tree.err != ERR_OK ? tree.err
                              : reaction_decide(out_reaction, DECISION_CREATE,
                                    builtin_kind(KIND_SERVICE_ACCOUNT), object);
}

const struct reactor service_account_reactor = {.name = "service-account-controller",
    .version = 1,
    .on_change = on_account_change,
    .react = make_account};

/* -- The certificate --------------------------------------------------------------------------- */

static void touch_all(const struct view *view, struct reactor_touch *touch)
{
    struct object_key_range range;
    struct view_list list;
    struct object *object;

    if (object_key_range_of(bytes_of(NULL, 0), bytes_of_string("namespaces"), bytes_of(NULL, 0),
            &range) != ERR_OK ||
        view_list_init(&list, view, &range, bytes_of(NULL, 0), 0) != ERR_OK) {
        return;
    }
    while ((object = view_list_next(&list)) != NULL) {
        reactor_touch(touch, object_key_encoded(object));
    }
}

/* Where another authority comes or goes, all have to hear of it. */
static void on_certificate_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_AUTHORITY) {
        touch_all(view, touch);
        return;
    }
    touch_namespace(change, kind, KIND_CONFIG_MAP, CERTIFICATE, touch);
}

/* The certificate stands in no entry: the decision takes it along. */
static enum err measure_certificate(const struct reactor_input *input, struct buffer *out_measured)
{
    return buffer_append(out_measured, input->root_certificate.base, input->root_certificate.size);
}

static enum err make_certificate(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct object_key key, map;
    const struct object *object;
    struct tree tree;
    struct doc doc, data = doc_object();
    bool is_there;
    enum err err;

    if (!is_active(input, &key) || input->measured.size == 0) {
        return ERR_OK;
    }
    map = (struct object_key){.resource = bytes_of_string("configmaps"),
        .namespace = key.name,
        .name = bytes_of_string(CERTIFICATE)};
    err = lookup_object(input, &map, &doc, &object);
    if (err != ERR_OK) {
        return err;
    }
    is_there = object != NULL;
    tree_init(&tree, input->arena);
    if (!is_there) {
        doc = make_object(&tree, key.name, CERTIFICATE);
    }
    tree_set(&tree, &data, CERTIFICATE_KEY, doc_string(input->measured));
    tree_set(&tree, &doc, "data", data);
    return tree.err != ERR_OK
               ? tree.err
               : reaction_decide(out_reaction, is_there ? DECISION_UPDATE : DECISION_CREATE,
                     builtin_kind(KIND_CONFIG_MAP), doc);
}

const struct reactor root_certificate_reactor = {.name = "root-ca-cert-publisher",
    .version = 2,
    .simulation = REACTOR_SKIPPED,
    .on_change = on_certificate_change,
    .measure = measure_certificate,
    .react = make_certificate};
