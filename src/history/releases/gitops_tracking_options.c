/* SPDX-License-Identifier: Apache-2.0 */
/* The settings of Argo CD and Flux that a dry run predicts. Any other makes it uncertain. */
#include "history/releases/gitops_tracking_impl.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "history/releases/gitops_tracking_record.h"

enum {
    ANNOTATIONS_MAX = 256 << 10,
    ADDED_MAX = 2048, /* The namespace and the marks that Argo CD adds. */
    ENCODED_MAX = 16 << 20
};

/* argo-cd, docs/user-guide/sync-options.md. These are predicted, or change only the order of a
 * sync, or do not concern a sync. */
static const char *const sync_options[] = {"ApplyOutOfSyncOnly=false", "ApplyOutOfSyncOnly=true",
    "CreateNamespace=false", "CreateNamespace=true", "Delete=confirm", "Delete=false",
    "Delete=true", "FailOnSharedResource=false", "Force=false", "Prune=confirm", "Prune=false",
    "Prune=true", "PruneLast=false", "PruneLast=true", "PrunePropagationPolicy=background",
    "PrunePropagationPolicy=foreground", "Replace=false", "RespectIgnoreDifferences=false",
    "ServerSideApply=false", "ServerSideApply=true", "SkipDryRunOnMissingResource=false",
    "SkipDryRunOnMissingResource=true", "Validate=true", NULL};

/* argo-cd, SyncPolicy in pkg/apis/application/v1alpha1/types.go. */
static const char *const policy_fields[] = {"automated", "retry", "syncOptions", NULL};

/* kustomize-controller, KustomizationSpec in api/v1/kustomization_types.go. These are predicted, or
 * `flux build` applies them, or they do not change what is applied. */
static const char *const kustomization_fields[] = {"commonMetadata", "components", "decryption",
    "deletionPolicy", "dependsOn", "force", "healthCheckExprs", "healthChecks",
    "ignoreMissingComponents", "images", "interval", "namePrefix", "nameSuffix", "patches", "path",
    "postBuild", "prune", "retryInterval", "serviceAccountName", "sourceRef", "suspend",
    "targetNamespace", "timeout", "wait", NULL};

static bool is_among(struct bytes text, const char *const *known)
{
    while (*known != NULL && !text_is(text, *known)) {
        known++;
    }
    return *known != NULL;
}

static struct bytes value_of(struct bytes option, const char *name)
{
    struct bytes key;

    return text_next(&option, '=', &key) && text_is(key, name) ? option : bytes_of(NULL, 0);
}

/* argo-cd, gitops-engine/pkg/sync/resource/annotations.go. */
struct bytes gitops_option_of_object(const struct doc *object, const char *name)
{
    struct bytes rest = gitops_annotation(object, ARGO "sync-options"), option, value = {0};

    while (value.size == 0 && text_next(&rest, ',', &option)) {
        value = value_of(text_trim(option), name);
    }
    return value;
}

struct bytes gitops_option_of_application(const struct doc *spec, const char *name)
{
    FOR_EACH (option, tree_at(spec, "syncPolicy.syncOptions")) {
        if (option->type == DOC_STRING && value_of(doc_bytes(option), name).size > 0) {
            return value_of(doc_bytes(option), name);
        }
    }
    return bytes_of(NULL, 0);
}

static struct bytes find_other_field(const struct doc *object, const char *const *known)
{
    for (uint32_t i = 0; i < tree_count(object) && object->type == DOC_OBJECT; i++) {
        if (!is_among(doc_key(&object->members[i]), known)) {
            return doc_key(&object->members[i]);
        }
    }
    return bytes_of(NULL, 0);
}

/* argo-cd, docs/operator-manual/declarative-setup.md, "Clusters". */
bool gitops_tracking_is_remote(const struct doc *spec)
{
    const struct doc *destination = tree_at(spec, "destination");
    const struct bytes server = tree_text(destination, "server");
    const struct bytes name = tree_text(destination, "name");

    return (server.size > 0 && !text_is(server, "https://kubernetes.default.svc")) ||
           (name.size > 0 && !text_is(name, "in-cluster"));
}

struct bytes gitops_tracking_unpredicted(enum gitops_tool tool, const struct doc *spec)
{
    if (tool == GITOPS_FLUX) {
        return find_other_field(spec, kustomization_fields);
    }
    FOR_EACH (option, tree_at(spec, "syncPolicy.syncOptions")) {
        if (option->type == DOC_STRING && !is_among(doc_bytes(option), sync_options)) {
            return doc_bytes(option);
        }
    }
    return gitops_tracking_is_remote(spec)
               ? bytes_of_string("destination (another cluster)")
               : find_other_field(tree_at(spec, "syncPolicy"), policy_fields);
}

/* helm, update() in pkg/kube/client.go; kustomize-controller, reconcile() in
 * kustomization_controller.go; argo-cd, docs/user-guide/sync-options.md, "Prune Last". */
bool gitops_record_prunes_last(
    enum gitops_tool tool, const struct doc *spec, const struct doc *live)
{
    return tool != GITOPS_ARGO_CD ||
           text_is(gitops_option_of_application(spec, "PruneLast"), "true") ||
           text_is(gitops_option_of_object(live, "PruneLast"), "true");
}

/* -- Objects ----------------------------------------------------------------------------------- */

static struct bytes find_other_option(const struct doc *manifest)
{
    struct bytes rest = gitops_annotation(manifest, ARGO "sync-options"), option;

    while (text_next(&rest, ',', &option)) {
        option = text_trim(option);
        if (option.size > 0 && !is_among(option, sync_options) && !text_is(option, "Force=true")) {
            return option;
        }
    }
    return bytes_of(NULL, 0);
}

static size_t size_of_annotations(const struct doc *object)
{
    const struct doc *annotations = GET(object, Object.metadata.annotations);
    size_t size = 0;

    for (uint32_t i = 0; i < tree_count(annotations) && annotations->type == DOC_OBJECT; i++) {
        const struct doc_member *member = &annotations->members[i];

        if (member->value.type == DOC_STRING &&
            !text_is(doc_key(member), "kubectl.kubernetes.io/last-applied-configuration")) {
            size += doc_key(member).size + doc_bytes(&member->value).size;
        }
    }
    return size;
}

/* A client-side apply copies the manifest into an annotation (argo-cd,
 * docs/user-guide/sync-options.md, "Server-Side Apply"). */
static enum gitops_size judge_size(
    struct tree *tree, const struct doc *manifest, const struct doc *live)
{
    AUTO(buffer_deinit) struct buffer json = {.size_max = ENCODED_MAX};
    const enum err err = doc_json_encode(manifest, DOC_JSON_COMPACT, &json);
    size_t size = json.size + size_of_annotations(manifest);

    if (err == ERR_NO_MEMORY) {
        tree->err = err;
    }
    for (size_t i = 0; i < json.size; i++) { /* Go's encoder escapes these. */
        if (json.base[i] == '<' || json.base[i] == '>' || json.base[i] == '&') {
            size += strlen("\\u003c") - 1;
        }
    }
    if (err == ERR_TOO_BIG || size > ANNOTATIONS_MAX) {
        return GITOPS_TOO_LARGE;
    }
    return size + size_of_annotations(live) + ADDED_MAX > ANNOTATIONS_MAX ? GITOPS_NEAR_LIMIT
                                                                          : GITOPS_FITS;
}

/* Force and Replace also count on the live object. See argo-cd
 * gitops-engine/pkg/sync/sync_context.go, applyObject() and shouldUseServerSideApply(). */
void gitops_options_apply(const struct gitops_release *release, struct tree *tree,
    const struct doc *manifest, const struct doc *live, struct gitops_action *action)
{
    const struct bytes server_side = gitops_option_of_object(manifest, "ServerSideApply");
    const bool is_client_side =
        text_is(server_side, "false") || (release->is_client_side && !text_is(server_side, "true"));

    action->recreates |= text_is(gitops_option_of_object(manifest, "Force"), "true") ||
                         text_is(gitops_option_of_object(live, "Force"), "true");
    action->unpredicted = text_is(gitops_option_of_object(live, "Replace"), "true")
                              ? bytes_of_string("Replace=true")
                              : find_other_option(manifest);
    if (is_client_side && action->unpredicted.size == 0) {
        action->size = judge_size(tree, manifest, live);
    }
}
