/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/csi_plan.h"

#include <string.h>

#include "agent/volumes/volume_plan.h"
#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_json.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"

#define POD_INFO "csi.storage.k8s.io/"
#define TOKENS POD_INFO "serviceAccount.tokens"

enum { SECRET_SIZE_MAX = 1 << 20, TOKENS_SIZE_MAX = 256 << 10, TOKEN_SECONDS = 3600 };

static const struct doc *source_of(const struct csi_plan *plan)
{
    return GET(plan->volume, PersistentVolume.spec.csi);
}

static const char *text_at(const struct doc *doc, const char *path, struct arena *arena)
{
    const char *text = volume_text(doc, path, arena);

    return text == NULL ? "" : text;
}

/* -- Creation ---------------------------------------------------------------------------------- */

enum err csi_plan_make(const struct doc *volume, struct arena *arena, struct csi_plan **out_plan)
{
    struct csi_plan *plan = arena_alloc(arena, sizeof *plan);

    if (plan == NULL) {
        return arena_refusal(arena, sizeof *plan);
    }
    *plan = (struct csi_plan){.volume = volume,
        .driver = doc_null(),
        .stage_secrets = doc_null(),
        .publish_secrets = doc_null(),
        .expand_secrets = doc_null(),
        .tokens = doc_object()};
    *out_plan = plan;
    return ERR_OK;
}

/* "csi-" and the hash of the pod's uid and the volume's name, as the kubelet calls it.
 * See kubernetes pkg/volume/csi/csi_mounter.go, makeVolumeHandle(). */
static struct doc inline_handle(struct tree *tree, const struct doc *pod, const char *name)
{
    uint8_t hash[SHA256_SIZE];
    char text[2 * SHA256_SIZE + 1] = "";

    sha256_of_parts(
        (struct bytes[]){GET_TEXT(pod, Pod.metadata.uid), bytes_of_string(name)}, 2, hash);
    text_write_hex(bytes_of(hash, sizeof hash), text);
    return tree_format(tree, "csi-%s", text);
}

enum err csi_plan_make_inline(const struct doc *pod, const char *name, const struct doc *csi,
    struct arena *arena, struct csi_plan **out_plan)
{
    struct doc *volume = arena_alloc(arena, sizeof *volume);
    struct doc metadata = doc_object(), spec = doc_object(), source, secret;
    const struct doc *reference = GET(csi, CSIVolumeSource.nodePublishSecretRef);
    struct tree tree;

    if (volume == NULL) {
        return arena_refusal(arena, sizeof *volume);
    }
    tree_init(&tree, arena);
    source = tree_shallow(&tree, csi);
    SET_FIELD(
        &tree, &source, CSIPersistentVolumeSource.volumeHandle, inline_handle(&tree, pod, name));
    if (reference != NULL) {
        secret = tree_shallow(&tree, reference);
        SET_FIELD(&tree, &secret, SecretReference.namespace,
            doc_string(GET_TEXT(pod, Pod.metadata.namespace)));
        SET_FIELD(&tree, &source, CSIPersistentVolumeSource.nodePublishSecretRef, secret);
    }
    SET_FIELD(&tree, &metadata, ObjectMeta.name, doc_text(name));
    SET_FIELD(&tree, &spec, PersistentVolumeSpec.csi, source);
    *volume = doc_object();
    SET_FIELD(&tree, volume, PersistentVolume.metadata, metadata);
    SET_FIELD(&tree, volume, PersistentVolume.spec, spec);
    TRY(tree.err);
    TRY(csi_plan_make(volume, arena, out_plan));
    (*out_plan)->is_inline = true;
    return ERR_OK;
}

/* -- Objects to fetch -------------------------------------------------------------------------- */

static const struct doc *token_request(const struct csi_plan *plan)
{
    const struct doc *list = GET(&plan->driver, CSIDriver.spec.tokenRequests);

    return plan->token < tree_count(list) ? &list->elements[plan->token] : NULL;
}

static const struct doc *secret_reference(const struct csi_plan *plan)
{
    switch (plan->step) {
    case CSI_STEP_STAGE_SECRET:
        return field_get(source_of(plan), FIELD(CSIPersistentVolumeSource.nodeStageSecretRef));
    case CSI_STEP_PUBLISH_SECRET:
        return field_get(source_of(plan), FIELD(CSIPersistentVolumeSource.nodePublishSecretRef));
    default:
        return field_get(source_of(plan), FIELD(CSIPersistentVolumeSource.nodeExpandSecretRef));
    }
}

static bool is_step_needed(const struct csi_plan *plan)
{
    bool is_published = !plan->is_mounted || csi_plan_is_repeated(plan);

    switch (plan->step) {
    case CSI_STEP_DRIVER:
        return true;
    case CSI_STEP_STAGE_SECRET:
        return !plan->is_mounted && secret_reference(plan) != NULL;
    case CSI_STEP_PUBLISH_SECRET:
        return is_published && secret_reference(plan) != NULL;
    case CSI_STEP_EXPAND_SECRET:
        return secret_reference(plan) != NULL;
    case CSI_STEP_TOKEN:
        return is_published && token_request(plan) != NULL;
    case CSI_STEP_END:
        break;
    }
    return true;
}

static void ask_for_token(const struct csi_plan *plan, const struct doc *pod, struct arena *arena,
    struct volumes_ask *ask)
{
    int64_t seconds = GET_INT(token_request(plan), StorageTokenRequest.expirationSeconds);

    ask->kind = VOLUMES_TOKEN;
    ask->name = text_at(pod, "spec.serviceAccountName", arena);
    ask->audience = text_at(token_request(plan), "audience", arena);
    ask->expiration_seconds = seconds == 0 ? TOKEN_SECONDS : seconds;
    ask->pod_name = text_at(pod, "metadata.name", arena);
}

bool csi_plan_ask(const struct csi_plan *plan, const struct doc *pod, struct arena *arena,
    struct volumes_ask *out_ask)
{
    const struct doc *reference = secret_reference(plan);

    *out_ask = (struct volumes_ask){.namespace = text_at(pod, "metadata.namespace", arena),
        .pod_uid = text_at(pod, "metadata.uid", arena)};
    switch (plan->step) {
    case CSI_STEP_DRIVER:
        out_ask->kind = VOLUMES_DRIVER;
        out_ask->name = text_at(source_of(plan), "driver", arena);
        break;
    case CSI_STEP_STAGE_SECRET:
    case CSI_STEP_PUBLISH_SECRET:
    case CSI_STEP_EXPAND_SECRET:
        out_ask->kind = VOLUMES_DRIVER_SECRET;
        out_ask->namespace = text_at(reference, "namespace", arena);
        out_ask->name = text_at(reference, "name", arena);
        break;
    case CSI_STEP_TOKEN:
        ask_for_token(plan, pod, arena, out_ask);
        break;
    case CSI_STEP_END:
        return false;
    }
    return true;
}

/* -- Fetched objects --------------------------------------------------------------------------- */

/* See kubernetes-csi/docs book/src/csi-driver-object.md, `volumeLifecycleModes`. */
static enum err take_driver(
    struct csi_plan *plan, const struct doc *answer, struct arena *arena, struct error *error)
{
    const char *mode = plan->is_inline ? "Ephemeral" : "Persistent";
    const struct doc *modes = GET(answer, CSIDriver.spec.volumeLifecycleModes);
    struct doc wanted = doc_text(mode);

    plan->driver = answer == NULL ? doc_null() : *answer;
    if (answer == NULL || tree_count(modes) == 0 ? !plan->is_inline : tree_has(modes, &wanted)) {
        return ERR_OK;
    }
    return error_set(error, ERR_UNSUPPORTED, "volume mode \"%s\" not supported by driver %s%s",
        mode, text_at(source_of(plan), "driver", arena),
        answer == NULL ? " (no CSIDriver object)" : "");
}

static enum err take_secret(
    const struct doc *answer, struct arena *arena, struct doc *out_map, struct error *error)
{
    const struct doc *data = GET(answer, Secret.data);
    struct tree tree = {.arena = arena};

    *out_map = doc_object();
    for (uint32_t i = 0; tree.err == ERR_OK && i < tree_count(data); i++) {
        AUTO(buffer_deinit) struct buffer text = {.size_max = SECRET_SIZE_MAX};

        if (data->members[i].value.type != DOC_STRING ||
            base64_decode(doc_bytes(&data->members[i].value), &text) != ERR_OK) {
            return error_set(error, ERR_INVALID, "a Secret of the volume is malformed");
        }
        tree_set_bytes(
            &tree, out_map, doc_key(&data->members[i]), tree_copy_text(&tree, buffer_bytes(&text)));
    }
    return tree.err == ERR_OK ? ERR_OK : error_set(error, tree.err, "%s", err_text(tree.err));
}

static enum err take_token(struct csi_plan *plan, const struct doc *answer, struct arena *arena)
{
    struct doc token = doc_object();
    struct tree tree = {.arena = arena};

    tree_set(&tree, &token, "token",
        doc_string(GET_TEXT(answer, AuthenticationTokenRequest.status.token)));
    tree_set(&tree, &token, "expirationTimestamp",
        doc_string(GET_TEXT(answer, AuthenticationTokenRequest.status.expirationTimestamp)));
    tree_set_bytes(
        &tree, &plan->tokens, GET_TEXT(token_request(plan), StorageTokenRequest.audience), token);
    return tree.err;
}

static enum err take(
    struct csi_plan *plan, const struct doc *answer, struct arena *arena, struct error *error)
{
    if (plan->step == CSI_STEP_DRIVER) {
        return take_driver(plan, answer, arena, error);
    }
    if (answer == NULL) {
        return error_set(error, ERR_INVALID, "%s",
            plan->step == CSI_STEP_TOKEN ? "the pod's service account is missing"
                                         : "a Secret of the volume is missing");
    }
    switch (plan->step) {
    case CSI_STEP_STAGE_SECRET:
        return take_secret(answer, arena, &plan->stage_secrets, error);
    case CSI_STEP_PUBLISH_SECRET:
        return take_secret(answer, arena, &plan->publish_secrets, error);
    case CSI_STEP_EXPAND_SECRET:
        return take_secret(answer, arena, &plan->expand_secrets, error);
    case CSI_STEP_TOKEN:
        return take_token(plan, answer, arena);
    case CSI_STEP_DRIVER:
    case CSI_STEP_END:
        break;
    }
    return ERR_OK;
}

static void advance(struct csi_plan *plan)
{
    if (plan->step == CSI_STEP_TOKEN) {
        plan->token++;
    } else {
        plan->step++;
    }
    while (!is_step_needed(plan)) {
        plan->step++;
    }
}

enum err csi_plan_take(
    struct csi_plan *plan, const struct doc *answer, struct arena *arena, struct error *error)
{
    TRY(take(plan, answer, arena, error));
    advance(plan);
    return ERR_OK;
}

bool csi_plan_skip(struct csi_plan *plan, const struct error *cause)
{
    if (plan->step != CSI_STEP_EXPAND_SECRET) {
        return false;
    }
    plan->expand_error = *cause;
    advance(plan);
    return true;
}

/* -- Results ----------------------------------------------------------------------------------- */

/* See kubernetes-csi/docs book/src/pod-info.md and ephemeral-local-volumes.md. */
static void add_pod(
    struct tree *tree, const struct csi_plan *plan, const struct doc *pod, struct doc *attributes)
{
    const struct doc *metadata = GET(pod, Pod.metadata);

    tree_set(
        tree, attributes, POD_INFO "pod.name", doc_string(GET_TEXT(metadata, ObjectMeta.name)));
    tree_set(tree, attributes, POD_INFO "pod.namespace",
        doc_string(GET_TEXT(metadata, ObjectMeta.namespace)));
    tree_set(tree, attributes, POD_INFO "pod.uid", doc_string(GET_TEXT(metadata, ObjectMeta.uid)));
    tree_set(tree, attributes, POD_INFO "serviceAccount.name",
        doc_string(GET_TEXT(pod, Pod.spec.serviceAccountName)));
    tree_set(tree, attributes, POD_INFO "ephemeral", doc_text(plan->is_inline ? "true" : "false"));
}

/* See kubernetes-csi/docs book/src/token-requests.md. */
static void add_tokens(struct tree *tree, const struct csi_plan *plan, struct doc *map)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = TOKENS_SIZE_MAX};

    if (tree->err == ERR_OK) {
        tree->err = doc_json_encode(&plan->tokens, DOC_JSON_CANONICAL, &text);
    }
    tree_set(tree, map, TOKENS, tree_copy_text(tree, buffer_bytes(&text)));
}

enum err csi_plan_finish(const struct csi_plan *plan, const struct doc *pod, struct arena *arena,
    struct doc *out_attributes, struct doc *out_secrets)
{
    const struct doc *own = GET(source_of(plan), CSIPersistentVolumeSource.volumeAttributes);
    const struct doc *about = GET(&plan->driver, CSIDriver.spec);
    struct tree tree = {.arena = arena};

    *out_attributes = own == NULL ? doc_object() : tree_shallow(&tree, own);
    *out_secrets = plan->publish_secrets.type == DOC_NULL
                       ? doc_object()
                       : tree_shallow(&tree, &plan->publish_secrets);
    if (GET_BOOL(about, CSIDriverSpec.podInfoOnMount)) {
        add_pod(&tree, plan, pod, out_attributes);
    }
    if (plan->tokens.count > 0) {
        add_tokens(&tree, plan,
            GET_BOOL(about, CSIDriverSpec.serviceAccountTokenInSecrets) ? out_secrets
                                                                        : out_attributes);
    }
    return tree.err;
}

bool csi_plan_is_repeated(const struct csi_plan *plan)
{
    return GET_BOOL(&plan->driver, CSIDriver.spec.requiresRepublish);
}

/* See kubernetes-csi/docs book/src/support-fsgroup.md. */
bool csi_plan_applies_fs_group(const struct csi_plan *plan)
{
    struct bytes policy = GET_TEXT(&plan->driver, CSIDriver.spec.fsGroupPolicy);
    const struct doc *modes = GET(plan->volume, PersistentVolume.spec.accessModes);
    struct doc once = doc_text("ReadWriteOnce"), one_pod = doc_text("ReadWriteOncePod");

    if (text_is(policy, "None") || text_is(policy, "File")) {
        return text_is(policy, "File");
    }
    return GET_TEXT(source_of(plan), CSIPersistentVolumeSource.fsType).size > 0 &&
           (plan->is_inline || tree_has(modes, &once) || tree_has(modes, &one_pod));
}
