/* SPDX-License-Identifier: Apache-2.0 */
#include "server/kubelet/bootstrap_signer.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "security/kubelet/bootstrap_token.h"
#include "state/object_doc.h"
#include "state/view_resource.h"
#include "writer/secret.h"

#define SIGNATURE_PREFIX "jws-kubeconfig-"

enum { ARENA_MAX = 64 << 20, TEXT_MAX = 512, PAUSE_STEPS = 10, DELETIONS_MAX = 64 };

struct pass {
    struct bootstrap_signer *signer;
    const struct view *view;
    uint64_t wall_ms;
    struct seal_keys keys;
    struct tree tree;
    struct doc info; /* The ConfigMap; null if there is none. */
    struct doc data; /* The desired data of the ConfigMap. */
};

static void on_answered(void *data, const struct api_outcome *outcome)
{
    struct bootstrap_signer *signer = data;

    signer->pending--;
    if (outcome->result != ERR_OK && outcome->code != 404 && outcome->code != 409) {
        trace(TRACE_WARNING, "kubelets", "cannot sign cluster-info or delete a bootstrap token: %s",
            outcome->text);
        signer->pause = PAUSE_STEPS;
    }
}

static void submit(struct pass *pass, const char *method, const char *path, const struct doc *body)
{
    const struct api_ask ask = {.method = method,
        .target = path,
        .body = body,
        .on_answered = on_answered,
        .data = pass->signer};
    enum err err = pass->tree.err;

    if (err == ERR_OK) {
        err = api_client_ask(pass->signer->client, &ask, NULL);
    }
    pass->signer->pending++;
    if (err != ERR_OK) {
        on_answered(pass->signer, &(struct api_outcome){.result = err, .text = err_text(err)});
    }
}

static const struct seal_key *find_key(void *data, const uint8_t id[SEAL_ID_SIZE])
{
    struct pass *pass = data;

    return seal_keys_find(&pass->keys, pass->view, id);
}

/* The precondition prevents deleting a token whose expiry was extended in the meantime. */
static void delete_token(struct pass *pass, const struct doc *metadata)
{
    struct doc options = doc_object(), preconditions = doc_object();
    char path[TEXT_MAX];

    if (HAS(metadata, ObjectMeta.deletionTimestamp) || pass->signer->pending >= DELETIONS_MAX) {
        return;
    }
    snprintf(path, sizeof path, "/api/v1/namespaces/" BOOTSTRAP_TOKEN_NAMESPACE "/secrets/%.*s",
        TEXT_OF(GET_TEXT(metadata, ObjectMeta.name)));
    tree_set_some(&pass->tree, &preconditions, "resourceVersion",
        GET_TEXT(metadata, ObjectMeta.resourceVersion));
    SET_FIELD(&pass->tree, &options, DeleteOptions.preconditions, preconditions);
    submit(pass, "DELETE", path, &options);
}

static void visit(struct pass *pass, const struct object *object)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    AUTO(buffer_deinit) struct buffer signature = {.size_max = TEXT_MAX};
    const struct secret_keys keys = {.find = find_key, .data = pass};
    struct bytes content = tree_text(&pass->data, "kubeconfig");
    struct bootstrap_token token;
    struct doc secret;

    if (object_doc_of(object, builtin_kind(KIND_SECRET), 0, &arena, &secret) != ERR_OK ||
        secret_open(&keys, object_uid(object), &secret, &arena, &secret) != ERR_OK ||
        bootstrap_token_decode(&secret, pass->wall_ms, &arena, &token) != ERR_OK) {
        return; /* An unreadable token cannot be used to authenticate either. */
    }
    if (token.is_expired) {
        delete_token(pass, GET(&secret, Secret.metadata));
    }
    if (token.may_sign && content.size > 0 && pass->tree.err == ERR_OK) {
        pass->tree.err = bootstrap_token_sign(&token, content, &signature);
        tree_set_bytes(&pass->tree, &pass->data,
            text_format(pass->tree.arena, SIGNATURE_PREFIX "%.*s", TEXT_OF(token.id)),
            tree_copy_text(&pass->tree, buffer_bytes(&signature)));
    }
}

static void visit_tokens(struct pass *pass)
{
    const struct object *object;
    struct object_key key;
    struct view_list list;

    if (view_list_resource(&list, pass->view, bytes_of(NULL, 0), bytes_of_string("secrets"),
            bytes_of_string(BOOTSTRAP_TOKEN_NAMESPACE)) != ERR_OK) {
        return;
    }
    seal_keys_init(&pass->keys, pass->signer->roots);
    while ((object = view_list_next(&list)) != NULL) {
        if (object_key_decode(object_key_encoded(object), &key) == ERR_OK &&
            text_begins(key.name, BOOTSTRAP_TOKEN_PREFIX)) {
            visit(pass, object);
        }
    }
    seal_keys_deinit(&pass->keys);
}

static bool is_content(const struct doc_member *member, void *context)
{
    (void)context;
    return !text_begins(doc_key(member), SIGNATURE_PREFIX);
}

void bootstrap_signer_step(
    struct bootstrap_signer *signer, const struct view *view, uint64_t wall_ms)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct object_key key = object_key_of("", "configmaps", "kube-public", "cluster-info");
    const struct object *object = view_get(view, &key);
    struct pass pass = {.signer = signer,
        .view = view,
        .wall_ms = wall_ms,
        .info = doc_null(),
        .data = doc_object()};
    const struct doc *data;

    if (signer->pending > 0 || (signer->pause > 0 && --signer->pause > 0)) {
        return;
    }
    tree_init(&pass.tree, &arena);
    if (object != NULL) {
        pass.tree.err = object_doc_of(object, builtin_kind(KIND_CONFIG_MAP), 0, &arena, &pass.info);
    }
    data = GET(&pass.info, ConfigMap.data);
    if (data != NULL) {
        pass.data = tree_filter(&pass.tree, data, is_content, NULL);
    }
    visit_tokens(&pass);
    if (data != NULL && !doc_is_equal(data, &pass.data)) {
        SET_FIELD(&pass.tree, &pass.info, ConfigMap.data, pass.data);
        submit(&pass, "PUT", "/api/v1/namespaces/kube-public/configmaps/cluster-info", &pass.info);
    }
}
