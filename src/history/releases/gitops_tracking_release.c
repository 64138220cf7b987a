/* SPDX-License-Identifier: Apache-2.0 */
/* The rules by which Helm, Argo CD and Flux track, apply and prune the objects of a release. */
#include "history/releases/gitops_tracking.h"

#include "base/check.h"
#include "base/text.h"
#include "base/text_match.h"
#include "schema/field/field.h"

#define ARGO "argocd.argoproj.io/"
#define FLUX "kustomize.toolkit.fluxcd.io/"
#define HELM_NAME "meta.helm.sh/release-name"
#define HELM_NAMESPACE "meta.helm.sh/release-namespace"

static const struct {
    const char *word, *manager;
    const char *manager_part; /* Also matches other names, such as "helm-controller". */
    const char *group, *resource, *namespace;
} tools[] = {
    [GITOPS_HELM] = {"helm", "helm", "helm", "", "", ""},
    [GITOPS_ARGO_CD] = {"argocd", "argocd-controller", "argocd", "argoproj.io", "applications", ""},
    [GITOPS_FLUX] = {"flux", "kustomize-controller", "kustomize-controller",
        "kustomize.toolkit.fluxcd.io", "kustomizations", "flux-system"},
};

static struct bytes annotation_of(const struct doc *object, const char *key)
{
    return tree_text(GET(object, Object.metadata.annotations), key);
}

static struct bytes label_of(const struct doc *object, const char *key)
{
    return tree_text(GET(object, Object.metadata.labels), key);
}

/* Flux takes its options from labels and from annotations. */
static bool has_option(const struct doc *object, const char *key, const char *value)
{
    return text_is_alike(annotation_of(object, key), value) ||
           text_is_alike(label_of(object, key), value);
}

const char *gitops_tracking_word(enum gitops_tool tool)
{
    CHECK(tool != GITOPS_NONE);
    return tools[tool].word;
}

bool gitops_tracking_parse(
    struct bytes text, struct bytes destination, struct gitops_release *out_release)
{
    struct bytes word = {0};
    enum gitops_tool tool = GITOPS_FLUX;
    struct object_key key;

    (void)text_next(&text, '/', &word);
    while (tool != GITOPS_NONE && !text_is(word, tools[tool].word)) {
        tool--;
    }
    if (tool == GITOPS_NONE || text_begins(text, "/")) {
        return false;
    }
    key = object_key_of(tools[tool].group, tools[tool].resource, tools[tool].namespace, "");
    key.namespace = tool == GITOPS_HELM ? destination : key.namespace;
    if (text_contains(text, "/")) {
        (void)text_next(&text, '/', &key.namespace);
    }
    if (text.size == 0 || text_contains(text, "/")) {
        return false;
    }
    key.name = text;
    *out_release = (struct gitops_release){.tool = tool,
        .key = key,
        .destination = tool == GITOPS_HELM ? key.namespace : destination,
        .prunes = true};
    return true;
}

/* See kustomize-controller docs/spec/v1/kustomizations.md, "Target namespace", "Prune" and "Force";
 * argo-cd docs/user-guide/sync-options.md, "Create Namespace", and docs/user-guide/auto_sync.md,
 * "Automatic Pruning". */
const char *gitops_tracking_configure(struct gitops_release *release, const struct doc *spec)
{
    static const char *const unknown[] = {"RespectIgnoreDifferences=true", "Replace=true"};
    const struct doc *options = tree_at(spec, "syncPolicy.syncOptions");
    const struct doc create = doc_text("CreateNamespace=true");
    const struct doc *automated = tree_at(spec, "syncPolicy.automated");
    const struct bytes namespace = release->tool == GITOPS_FLUX
                                       ? tree_text(spec, "targetNamespace")
                                       : tree_text(tree_at(spec, "destination"), "namespace");

    CHECK(release->tool == GITOPS_ARGO_CD || release->tool == GITOPS_FLUX);
    release->destination = namespace.size > 0 ? namespace : release->destination;
    if (release->tool == GITOPS_FLUX) {
        release->prunes = tree_is_true(spec, "prune");
        release->recreates = tree_is_true(spec, "force");
        return NULL;
    }
    release->creates_namespace = namespace.size > 0 && tree_has(options, &create);
    /* Whoever syncs by hand may prune. */
    release->prunes =
        automated == NULL || tree_is_true(automated, "prune") ||
        (tree_at(automated, "enabled") != NULL && !tree_is_true(automated, "enabled"));
    for (size_t i = 0; i < sizeof unknown / sizeof unknown[0]; i++) {
        const struct doc option = doc_text(unknown[i]);

        if (tree_has(options, &option)) {
            return unknown[i];
        }
    }
    return NULL;
}

/* -- Hooks ------------------------------------------------------------------------------------- */

/* See helm pkg/release/v1/hook.go; argo-cd gitops-engine/pkg/sync/hook/hook.go, Types(). */
struct bytes gitops_tracking_hook(enum gitops_tool tool, const struct doc *object)
{
    const struct bytes argo = annotation_of(object, ARGO "hook");

    if (tool != GITOPS_HELM && tool != GITOPS_ARGO_CD) {
        return bytes_of(NULL, 0);
    }
    return tool == GITOPS_ARGO_CD && argo.size > 0 ? argo : annotation_of(object, "helm.sh/hook");
}

/* See argo-cd docs/user-guide/sync-waves.md, and docs/user-guide/helm.md, "Helm Hooks". */
bool gitops_tracking_is_idle_hook(struct bytes events)
{
    struct bytes event;

    while (text_next(&events, ',', &event)) {
        event = text_trim(event);
        if (text_ends_with(event, "Sync") || text_ends_with(event, "-install") ||
            text_ends_with(event, "-upgrade")) {
            return false;
        }
    }
    return true;
}

/* See helm pkg/action/hooks.go, deleteHookByPolicy(); argo-cd
 * gitops-engine/pkg/sync/hook/delete_policy.go, DeletePolicies(). */
bool gitops_tracking_is_transient(enum gitops_tool tool, const struct doc *manifest)
{
    const struct bytes events = gitops_tracking_hook(tool, manifest);
    const struct bytes kind = GET_TEXT(manifest, Object.kind);

    return events.size > 0 &&
           (gitops_tracking_is_idle_hook(events) ||
               !(text_is(kind, "ConfigMap") || text_is(kind, "Secret") ||
                   text_is(kind, "ServiceAccount")) ||
               GET_TEXT(manifest, Object.metadata.name).size == 0 ||
               text_contains(
                   annotation_of(manifest, "helm.sh/hook-delete-policy"), "hook-succeeded") ||
               (tool == GITOPS_ARGO_CD &&
                   text_contains(
                       annotation_of(manifest, ARGO "hook-delete-policy"), "HookSucceeded")));
}

/* -- Members ----------------------------------------------------------------------------------- */

/* argocd-server makes the edits of people in Argo CD's UI.
 * See argo-cd common/common.go, ArgoCDSSAManager and CommandServer. */
bool gitops_tracking_is_manager(enum gitops_tool tool, struct bytes name)
{
    CHECK(tool != GITOPS_NONE);
    return text_is_alike(name, tools[tool].manager) ||
           (text_contains(name, tools[tool].manager_part) && !text_is(name, "argocd-server"));
}

/* The tool's entry in managedFields, preferably that of a server-side apply; NULL if it has none.
 */
static const struct doc *find_entry(const struct gitops_release *release, const struct doc *live)
{
    const struct doc *found = NULL;

    FOR_EACH (entry, GET(live, Object.metadata.managedFields)) {
        const struct bytes name = GET_TEXT(entry, ManagedFieldsEntry.manager);
        const bool is_own = release->manager.size > 0
                                ? bytes_are_equal(name, release->manager)
                                : gitops_tracking_is_manager(release->tool, name);

        if (is_own && GET_TEXT(entry, ManagedFieldsEntry.subresource).size == 0 &&
            (found == NULL || TEXT_IS(entry, ManagedFieldsEntry.operation, "Apply"))) {
            found = entry;
        }
    }
    return found;
}

/* See helm pkg/action/validate.go, checkOwnership(), which also requires the managed-by label;
 * argo-cd docs/operator-manual/app-any-namespace.md, "Application names". */
static bool is_labelled(const struct gitops_release *release, const struct doc *live)
{
    struct object_key key = {
        .namespace = annotation_of(live, HELM_NAMESPACE), .name = annotation_of(live, HELM_NAME)};

    if (release->tool != GITOPS_HELM &&
        gitops_tracking_find(GET(live, Object.metadata.labels),
            GET(live, Object.metadata.annotations),
            GET_TEXT(find_entry(release, live), ManagedFieldsEntry.manager), &key) == NULL) {
        return false;
    }
    /* Argo CD prints its own namespace in an Application's name, but omits it from its marks. */
    if (release->tool == GITOPS_ARGO_CD && key.namespace.size == 0 &&
        text_is(release->key.namespace, "argocd")) {
        key.namespace = release->key.namespace;
    }
    return bytes_are_equal(key.resource, release->key.resource) &&
           bytes_are_equal(key.name, release->key.name) &&
           bytes_are_equal(key.namespace, release->key.namespace);
}

/* reckon's controllers record no managedFields. */
static bool is_made_by_controller(const struct doc *live)
{
    FOR_EACH (owner, GET(live, Object.metadata.ownerReferences)) {
        if (GET_BOOL(owner, OwnerReference.controller)) {
            return true;
        }
    }
    return label_of(live, "endpoints.kubernetes.io/managed-by").size > 0;
}

/* Controllers copy labels and annotations to the objects that they create. */
bool gitops_tracking_is_member(const struct gitops_release *release, const struct doc *live)
{
    return is_labelled(release, live) && gitops_tracking_hook(release->tool, live).size == 0 &&
           (find_entry(release, live) != NULL ||
               (GET_COUNT(live, Object.metadata.managedFields) == 0 &&
                   !is_made_by_controller(live)));
}

/* See kustomize-controller internal/controller/kustomization_controller.go, ExclusionSelector. */
static bool is_ignored_by_flux(const struct doc *object)
{
    return has_option(object, FLUX "reconcile", "disabled") ||
           has_option(object, FLUX "ssa", "ignore");
}

/* See argo-cd docs/user-guide/sync-options.md, "No Prune Resources"; kustomize-controller
 * docs/spec/v1/kustomizations.md, "Prune"; helm pkg/kube/client.go, update(). */
const char *gitops_tracking_why_kept(const struct gitops_release *release, const struct doc *live)
{
    if (release->tool != GITOPS_NONE && !release->prunes) {
        return "pruning is disabled for the release";
    }
    switch (release->tool) {
    case GITOPS_ARGO_CD:
        return text_contains(annotation_of(live, ARGO "sync-options"), "Prune=false")
                   ? "it has the sync option Prune=false"
                   : NULL;
    case GITOPS_FLUX:
        return has_option(live, FLUX "prune", "disabled") || is_ignored_by_flux(live)
                   ? "a label or annotation tells Flux to keep it"
                   : NULL;
    default:
        return text_is(annotation_of(live, "helm.sh/resource-policy"), "keep")
                   ? "it has helm.sh/resource-policy=keep"
                   : NULL;
    }
}

/* -- Manifests --------------------------------------------------------------------------------- */

/* Set a label or annotation, unless `value` is empty. A malformed map is refused later. */
static void mark(
    struct tree *tree, struct doc *manifest, const char *map, const char *key, struct bytes value)
{
    struct doc *marks =
        value.size > 0 ? tree_object_in(tree, tree_member(manifest, "metadata"), map) : NULL;

    if (marks != NULL && marks->type == DOC_OBJECT) {
        tree_set(tree, marks, key, doc_string(value));
    }
}

static void keep_label(
    struct tree *tree, struct doc *manifest, const struct doc *live, const char *key)
{
    mark(tree, manifest, "labels", key, label_of(live, key));
}

/* See helm pkg/action/validate.go, setMetadataVisitor(). */
static void mark_for_helm(const struct gitops_release *release, struct tree *tree,
    struct doc *manifest, const struct doc *live)
{
    mark(tree, manifest, "labels", "app.kubernetes.io/managed-by", bytes_of_string("Helm"));
    mark(tree, manifest, "annotations", HELM_NAME, release->key.name);
    mark(tree, manifest, "annotations", HELM_NAMESPACE, release->key.namespace);
    keep_label(tree, manifest, live, "helm.toolkit.fluxcd.io/name");
    keep_label(tree, manifest, live, "helm.toolkit.fluxcd.io/namespace");
}

/* Argo CD's tracking method is a setting, so only the live object shows which marks it adds.
 * See argo-cd docs/user-guide/resource_tracking.md. */
static void mark_for_argo_cd(const struct gitops_release *release, struct tree *tree,
    struct doc *manifest, const struct doc *live)
{
    static const char instance[] = "app.kubernetes.io/instance";
    const struct bytes id = annotation_of(live, ARGO "tracking-id");

    mark(tree, manifest, "annotations", ARGO "tracking-id", id);
    mark(tree, manifest, "annotations", ARGO "installation-id",
        annotation_of(live, ARGO "installation-id"));
    keep_label(tree, manifest, live, ARGO "instance");
    if (label_of(live, ARGO "instance").size == 0 &&
        (id.size == 0 ? is_labelled(release, live)
                      : label_of(manifest, instance).size == 0 &&
                            bytes_are_equal(label_of(live, instance), release->key.name))) {
        keep_label(tree, manifest, live, instance);
    }
}

struct gitops_action gitops_tracking_deploy(const struct gitops_release *release, struct tree *tree,
    struct doc *manifest, const struct doc *live)
{
    const struct doc *entry = find_entry(release, live);
    const struct bytes hook = gitops_tracking_hook(release->tool, manifest);
    struct gitops_action action = {
        .manager = entry != NULL ? GET_TEXT(entry, ManagedFieldsEntry.manager) : release->manager,
        .is_client_side = live != NULL && release->tool != GITOPS_FLUX &&
                          !TEXT_IS(entry, ManagedFieldsEntry.operation, "Apply"),
        .recreates = release->recreates || hook.size > 0};

    CHECK(manifest->type == DOC_OBJECT);
    if (action.manager.size == 0) {
        action.manager = bytes_of_string(tools[release->tool].manager);
    }
    if (release->tool == GITOPS_FLUX) {
        /* See kustomize-controller docs/spec/v1/kustomizations.md, "Controlling the apply behavior
         * of resources". */
        action.is_skipped = is_ignored_by_flux(manifest) || is_ignored_by_flux(live) ||
                            (live != NULL && has_option(manifest, FLUX "ssa", "ifnotpresent"));
        action.recreates |= has_option(manifest, FLUX "force", "enabled");
        mark(tree, manifest, "labels", FLUX "name", release->key.name);
        mark(tree, manifest, "labels", FLUX "namespace", release->key.namespace);
    } else if (release->tool == GITOPS_ARGO_CD) {
        /* See argo-cd docs/user-guide/sync-options.md, "Force Sync" and "Replace Resource Instead
         * Of Applying Changes". Argo CD also reads both options from the live object. */
        const struct bytes options = annotation_of(manifest, ARGO "sync-options");

        action.recreates |= text_contains(options, "Force=true");
        action.replaces = live != NULL && text_contains(options, "Replace=true");
        mark_for_argo_cd(release, tree, manifest, live);
    } else if (hook.size > 0) {
        action.is_skipped = live != NULL && !text_contains(hook, "-upgrade");
    } else {
        action.is_foreign = live != NULL && !is_labelled(release, live);
        /* Helm installs the files in crds/ without its annotations, and never upgrades them.
         * See helm pkg/action/install.go, installCRDs(). */
        action.is_skipped =
            action.is_foreign && TEXT_IS(manifest, Object.kind, "CustomResourceDefinition");
        mark_for_helm(release, tree, manifest, live);
    }
    return action;
}
