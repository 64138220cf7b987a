/* SPDX-License-Identifier: Apache-2.0 */
#include "server/rotation/ca_copies.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "server/ca_rotation.h"
#include "server/recovery/incarnation.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "writer/secret.h"

#define CA_FIELD "certificate-authority-data: "

enum { ARENA_MAX = 64 << 20, BUNDLE_MAX = 1 << 20, PAUSE_STEPS = 30, BATCH = 256 };

struct pass {
    struct ca_copies *copies;
    const struct view *view;
    struct seal_keys keys;
    struct bytes bundle, encoded; /* PEM, and the same in base64. */
};

static void on_answered(void *data, const struct api_outcome *outcome)
{
    struct ca_copies *copies = data;

    copies->pending--;
    if (outcome->result != ERR_OK && outcome->code != 404 && outcome->code != 409) {
        if (!copies->has_failed) {
            trace(TRACE_WARNING, "server",
                "cannot update the CA in a token Secret or in cluster-info, will retry: %s",
                outcome->text);
        }
        copies->has_failed = true;
    }
}

/* Set values of `data`, unless the object has changed in the meantime. */
static void patch(struct pass *pass, struct tree *tree, const char *resource,
    const struct doc *object, struct doc data)
{
    const struct doc *known = GET(object, Object.metadata);
    const struct bytes path = text_format(tree->arena, "/api/v1/namespaces/%.*s/%s/%.*s",
        TEXT_OF(GET_TEXT(known, ObjectMeta.namespace)), resource,
        TEXT_OF(GET_TEXT(known, ObjectMeta.name)));
    struct doc body = doc_object(), metadata = doc_object();
    const struct api_ask ask = {.method = "PATCH",
        .target = (const char *)path.base,
        .content_type = API_CLIENT_MERGE_PATCH,
        .body = &body,
        .on_answered = on_answered,
        .data = pass->copies};
    enum err err = ERR_NO_MEMORY;

    SET_FIELD(tree, &metadata, ObjectMeta.resourceVersion,
        doc_string(GET_TEXT(known, ObjectMeta.resourceVersion)));
    SET_FIELD(tree, &body, Object.metadata, metadata);
    SET_FIELD(tree, &body, ConfigMap.data, data);
    if (tree->err == ERR_OK && path.size > 0) {
        err = api_client_ask(pass->copies->client, &ask, NULL);
    }
    pass->copies->pending++;
    pass->copies->is_dirty = true;
    if (err != ERR_OK) {
        on_answered(pass->copies, &(struct api_outcome){.result = err, .text = err_text(err)});
    }
}

/* Whether the base64 text has the same certificates as the bundle, in any order. */
static bool is_current(const struct pass *pass, struct bytes encoded)
{
    AUTO(buffer_deinit) struct buffer pem = {.size_max = BUNDLE_MAX};

    return base64_decode(encoded, &pem) == ERR_OK &&
           ca_rotation_is_in(buffer_bytes(&pem), pass->bundle) &&
           ca_rotation_is_in(pass->bundle, buffer_bytes(&pem));
}

static const struct object *find_cluster_info(const struct view *view)
{
    const struct object_key key = object_key_of("", "configmaps", "kube-public", "cluster-info");

    return view_get(view, &key);
}

/* cluster-info counts too, because a rollback may bring back a former CA in it. */
static uint64_t last_change(const struct view *view, const struct object *source)
{
    const struct object *info = find_cluster_info(view);

    return object_revision(
        info != NULL && object_revision(info) > object_revision(source) ? info : source);
}

static void update_cluster_info(struct pass *pass)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct object *object = find_cluster_info(pass->view);
    struct tree tree = {.arena = &arena};
    struct doc info, data = doc_object();
    struct bytes config, rest, value = {0};
    const uint8_t *field;

    if (object == NULL ||
        object_doc_of(object, builtin_kind(KIND_CONFIG_MAP), 0, &arena, &info) != ERR_OK) {
        return;
    }
    config = tree_text(GET(&info, ConfigMap.data), "kubeconfig");
    field = config.size > 0 ? memmem(config.base, config.size, CA_FIELD, strlen(CA_FIELD)) : NULL;
    if (field == NULL) {
        return;
    }
    config.size = (size_t)(field - config.base) + strlen(CA_FIELD);
    rest = tree_text(GET(&info, ConfigMap.data), "kubeconfig");
    rest = bytes_of(rest.base + config.size, rest.size - config.size);
    if (text_next(&rest, '\n', &value) && !is_current(pass, text_trim(value))) {
        tree_set(&tree, &data, "kubeconfig",
            doc_string(text_format(
                &arena, "%.*s%.*s\n%.*s", TEXT_OF(config), TEXT_OF(pass->encoded), TEXT_OF(rest))));
        patch(pass, &tree, "configmaps", &info, data);
    }
}

static const struct seal_key *find_key(void *data, const uint8_t id[SEAL_ID_SIZE])
{
    struct pass *pass = data;

    return seal_keys_find(&pass->keys, pass->view, id);
}

/* Whether a restore has replaced the CA in this base64 text, and the token signing keys with it. */
static bool is_from_before_restore(const struct pass *pass, struct bytes encoded)
{
    AUTO(buffer_deinit) struct buffer pem = {.size_max = BUNDLE_MAX};
    const struct object_key restore = incarnation_key(), rotation = ca_rotation_key();

    return view_get(pass->view, &restore) != NULL && view_get(pass->view, &rotation) == NULL &&
           base64_decode(encoded, &pem) == ERR_OK && pem.size > 0 &&
           !ca_rotation_is_in(pass->bundle, buffer_bytes(&pem));
}

static void update_secret(struct pass *pass, const struct object *object)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct secret_keys keys = {.find = find_key, .data = pass};
    struct tree tree = {.arena = &arena};
    struct doc secret, data = doc_object();

    if (!object_peek_has(object, "metadata", "annotations") ||
        object_doc_of(object, builtin_kind(KIND_SECRET), 0, &arena, &secret) != ERR_OK ||
        !TEXT_IS(&secret, Secret.type, SECRET_OF_ACCOUNT) || GET_BOOL(&secret, Secret.immutable) ||
        secret_open(&keys, object_uid(object), &secret, &arena, &secret) != ERR_OK ||
        is_current(pass, tree_text(GET(&secret, Secret.data), "ca.crt"))) {
        return;
    }
    tree_set(&tree, &data, "ca.crt", doc_string(pass->encoded));
    if (is_from_before_restore(pass, tree_text(GET(&secret, Secret.data), "ca.crt"))) {
        tree_set(&tree, &data, "token", doc_text("")); /* The API issues a new one. */
    }
    patch(pass, &tree, "secrets", &secret, data);
}

/* Returns whether the last Secret was reached. */
static bool update_secrets(struct pass *pass)
{
    struct ca_copies *copies = pass->copies;
    const struct object *object = NULL;
    struct object_key_range range;
    struct object_key key;
    struct view_list list;

    if (object_key_range_of(
            bytes_of(NULL, 0), bytes_of_string("secrets"), bytes_of(NULL, 0), &range) != ERR_OK ||
        view_list_init(&list, pass->view, &range, object_key_bytes_of(&copies->after), 0) !=
            ERR_OK) {
        return false;
    }
    seal_keys_init(&pass->keys, copies->roots);
    while (copies->pending < BATCH && (object = view_list_next(&list)) != NULL) {
        update_secret(pass, object);
    }
    seal_keys_deinit(&pass->keys);
    if (object != NULL && object_key_decode(object_key_encoded(object), &key) == ERR_OK &&
        object_key_encode(&key, &copies->after) == ERR_OK) {
        return false;
    }
    copies->after = (struct object_key_bytes){0};
    return true;
}

void ca_copies_step(struct ca_copies *copies, const struct view *view)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = BUNDLE_MAX};
    const struct object_key key =
        object_key_of("", "configmaps", "kube-system", "kube-root-ca.crt");
    const struct object *source = view_get(view, &key);
    const bool is_first_batch = object_key_bytes_of(&copies->after).size == 0;
    struct pass pass = {.copies = copies, .view = view};
    struct doc map;

    if (source == NULL || last_change(view, source) == copies->revision || copies->pending > 0) {
        return;
    }
    if (is_first_batch && copies->has_failed && ++copies->pause < PAUSE_STEPS) {
        return;
    }
    if (object_doc_of(source, builtin_kind(KIND_CONFIG_MAP), 0, &arena, &map) != ERR_OK) {
        return;
    }
    pass.bundle = tree_text(GET(&map, ConfigMap.data), "ca.crt");
    if (!pki_has_certificate(pass.bundle) || base64_encode(pass.bundle, &encoded) != ERR_OK) {
        return;
    }
    pass.encoded = buffer_bytes(&encoded);
    if (is_first_batch) {
        copies->is_dirty = copies->has_failed = false;
        copies->pause = 0;
        update_cluster_info(&pass);
    }
    if (update_secrets(&pass) && !copies->is_dirty) {
        copies->revision = last_change(view, source);
    }
}
