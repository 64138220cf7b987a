/* SPDX-License-Identifier: Apache-2.0 */
#include "history/releases/gitops_tracking.h"

#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

/* Use one pair as both a label and an annotation, and return "TOOL NAMESPACE/NAME". */
static const char *find(const char *name, const char *value, const char *writer)
{
    const struct gitops_source *source;
    struct doc pairs = doc_object();
    struct object_key key;

    tree_set(yaml_doc_tree(), &pairs, name, doc_text(value));
    source = gitops_tracking_find(&pairs, &pairs, bytes_of_string(writer), &key);
    if (source == NULL) {
        return "";
    }
    assert_ptr_equal(gitops_tracking_source(&key), source);
    return (const char *)tree_format(
        yaml_doc_tree(), "%s %.*s/%.*s", source->tool, TEXT_OF(key.namespace), TEXT_OF(key.name))
        .text;
}

TEST(each_tracking_method_is_recognized)
{
    assert_string_equal(find("helm.toolkit.fluxcd.io/name", "web", ""), "Flux /web");
    assert_string_equal(find("argocd.argoproj.io/instance", "web", ""), "Argo CD /web");
    assert_string_equal(
        find("argocd.argoproj.io/tracking-id", "team_web:/Service:a/b", ""), "Argo CD team/web");
    assert_string_equal(find("app.kubernetes.io/instance", "web", "argocd"), "Argo CD /web");
    assert_string_equal(find("app.kubernetes.io/instance", "web", "helm"), "");
}

static struct gitops_release release_of(const char *text, const char *spec)
{
    struct gitops_release release;

    assert_true(gitops_tracking_parse(bytes_of_string(text), bytes_of_string("default"), &release));
    gitops_tracking_configure(&release, yaml_doc("%s", spec));
    return release;
}

TEST(a_release_has_the_settings_of_its_source)
{
    assert_false(release_of("flux/a", "prune: false").prunes);
    assert_true(release_of("flux/a", "prune: true").prunes);
    assert_true(release_of("flux/a", "force: true").recreates);
    assert_true(text_is(release_of("flux/b/a", "targetNamespace: c").destination, "c"));
    assert_true(text_is(release_of("argocd/a", "destination: {namespace: c}").destination, "c"));
    assert_true(release_of("argocd/a", "syncPolicy: {automated: {enabled: false}}").prunes);
}

TEST(only_listed_settings_are_predicted)
{
    static const struct {
        enum gitops_tool tool;
        const char *spec, *unpredicted;
    } cases[] = {{GITOPS_FLUX, "{prune: true, interval: 1m}", ""},
        {GITOPS_FLUX, "{prune: true, kubeConfig: {}}", "kubeConfig"},
        {GITOPS_ARGO_CD, "syncPolicy: {retry: {}, syncOptions: [PruneLast=true]}", ""},
        {GITOPS_ARGO_CD, "syncPolicy: {syncOptions: [PruneLast=true, New=true]}", "New=true"},
        {GITOPS_ARGO_CD, "syncPolicy: {managedNamespaceMetadata: {}}", "managedNamespaceMetadata"},
        {GITOPS_ARGO_CD, "destination: {name: in-cluster}", ""},
        {GITOPS_ARGO_CD, "destination: {name: edge}", "destination (another cluster)"},
        {GITOPS_ARGO_CD, "destination: {server: 'https://a'}", "destination (another cluster)"}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_true(
            text_is(gitops_tracking_unpredicted(cases[i].tool, yaml_doc("%s", cases[i].spec)),
                cases[i].unpredicted));
    }
}

TEST(argo_cd_also_reads_force_and_replace_from_the_live_object)
{
#define WITH_OPTION(text) "metadata: {annotations: {argocd.argoproj.io/sync-options: " text "}}"
    const struct gitops_release release = release_of("argocd/a", "{}");
    struct tree tree = {.arena = yaml_doc_arena()};
    struct doc manifest = *yaml_doc("metadata: {name: a}");

    assert_false(gitops_tracking_deploy(&release, &tree, &manifest, NULL).recreates);
    assert_true(
        gitops_tracking_deploy(&release, &tree, &manifest, yaml_doc(WITH_OPTION("Force=true")))
            .recreates);
    assert_true(text_is(
        gitops_tracking_deploy(&release, &tree, &manifest, yaml_doc(WITH_OPTION("Replace=true")))
            .unpredicted,
        "Replace=true"));
}

TEST(only_helm_ignores_the_case_of_hook_events)
{
    assert_false(gitops_tracking_is_idle_hook(GITOPS_HELM, bytes_of_string("test, Pre-Upgrade")));
    assert_true(gitops_tracking_is_idle_hook(GITOPS_ARGO_CD, bytes_of_string("Pre-Upgrade")));
}

TEST(the_instance_label_counts_only_if_argo_cd_wrote_the_object)
{
#define WRITTEN_BY(name)                                                                           \
    "metadata: {labels: {app.kubernetes.io/instance: a}, managedFields: [{manager: " name "}]}"
    const struct gitops_release own = release_of("argocd/a", "{}"),
                                other = release_of("argocd/b/a", "{}");

    assert_true(gitops_tracking_is_member(&own, yaml_doc(WRITTEN_BY("argocd-controller"))));
    assert_false(gitops_tracking_is_member(&other, yaml_doc(WRITTEN_BY("argocd-controller"))));
    assert_false(gitops_tracking_is_member(&own, yaml_doc(WRITTEN_BY("helm"))));
}

TEST(what_a_controller_made_is_no_member)
{
#define LABELS "kustomize.toolkit.fluxcd.io/name: a, kustomize.toolkit.fluxcd.io/namespace: b"
    const struct gitops_release release = release_of("flux/b/a", "{}");

    assert_true(gitops_tracking_is_member(&release, yaml_doc("metadata: {labels: {" LABELS "}}")));
    assert_false(gitops_tracking_is_member(&release,
        yaml_doc("metadata: {labels: {" LABELS ", endpoints.kubernetes.io/managed-by: c}}")));
    assert_false(gitops_tracking_is_member(&release,
        yaml_doc("metadata: {labels: {" LABELS "}, ownerReferences: [{controller: true}]}")));
}
