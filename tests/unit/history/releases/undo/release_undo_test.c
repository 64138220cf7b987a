/* SPDX-License-Identifier: Apache-2.0 */
#include "history/releases/undo/release_undo.h"

#include "base/auto.h"
#include "base/text.h"
#include "support/release_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define RIG_TEST(name) TEST_WITH(name, release_rig_set_up, release_rig_tear_down)
#define FORMAT(...) ((const char *)text_format(yaml_doc_arena(), __VA_ARGS__).base)
#define STRING(text) FORMAT("%.*s", TEXT_OF(text))
#define APPLICATION "applications.argoproj.io/argocd/"
#define AUTOMATED "syncPolicy: {automated: {}}"

static struct object *get(void *data, struct bytes key, uint64_t revision)
{
    AUTO(partial_view_deinit) struct partial_view view = {0};
    struct past_point point;
    struct object *object;

    (void)data;
    assert_int_equal(past_view(&release_rig.log, &(struct when){.revision = revision},
                         &(struct past_scope){.key = key}, &view, &point),
        ERR_OK);
    object = object_map_get(view_map(view.known), key);
    return object != NULL ? object_ref(object) : NULL;
}

static struct release_reader reader_of(struct release_finder *finder)
{
    return (struct release_reader){.finder = finder,
        .tree = yaml_doc_tree(),
        .now = release_rig.revision_next - 1,
        .get = get};
}

static struct bytes encode(const char *text)
{
    const struct object_key key = release_rig_key(text);
    struct object_key_bytes encoded;

    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    return bytes_of(arena_copy(yaml_doc_arena(), object_key_bytes_of(&encoded)), encoded.size);
}

static bool is_adopted(enum gitops_tool tool, const char *before, const char *after)
{
    const struct bytes key = encode("configmaps/prod/a");
    AUTO(object_release)
    struct object *then = get(NULL, key, release_rig_put("configmaps/prod/a", before));
    AUTO(object_release)
    struct object *now = get(NULL, key, release_rig_put("configmaps/prod/a", after));

    return release_undo_is_adopted(yaml_doc_tree(), tool, then, now);
}

RIG_TEST(an_object_that_lacked_the_marks_is_adopted)
{
    static const struct {
        enum gitops_tool tool;
        const char *marks;
    } cases[] = {{GITOPS_HELM, "annotations: {meta.helm.sh/release-name: shop, "
                               "meta.helm.sh/release-namespace: prod}"},
        {GITOPS_ARGO_CD, "annotations: {argocd.argoproj.io/tracking-id: 'shop:/ConfigMap:prod/a'}"},
        {GITOPS_ARGO_CD, "labels: {app.kubernetes.io/instance: shop}"},
        {GITOPS_FLUX, "labels: {kustomize.toolkit.fluxcd.io/name: shop, "
                      "kustomize.toolkit.fluxcd.io/namespace: flux-system}"}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *marked = FORMAT("metadata: {%s}", cases[i].marks);

        assert_true(is_adopted(cases[i].tool, "data: {v: a}", marked));
        assert_false(is_adopted(cases[i].tool, FORMAT("%s, data: {v: b}", marked), marked));
    }
}

/* -- Cascading deletion ------------------------------------------------------------------------ */

static bool cascades(const char *key, const char *yaml, const char *manager)
{
    AUTO(object_release)
    struct object *tracker = get(NULL, encode(key), release_rig_put(key, yaml));
    AUTO(object_release)
    struct object *object = get(NULL, encode("configmaps/prod/a"),
        release_rig_put(
            "configmaps/prod/a", FORMAT("metadata: {managedFields: [{manager: %s}]}", manager)));

    return release_undo_cascades(yaml_doc_tree(), tracker, object);
}

RIG_TEST(a_deletion_cascades_to_what_the_record_lists)
{
#define FINALIZER "metadata: {finalizers: [resources-finalizer.argocd.argoproj.io/background]}"
#define KUSTOMIZATION "kustomizations.kustomize.toolkit.fluxcd.io/flux-system/shop"
#define INVENTORY(id) ", status: {inventory: {entries: [{id: " id "}]}}"
    static const struct {
        const char *key, *yaml, *manager;
        bool cascades;
    } cases[] = {
        {APPLICATION "shop", FINALIZER ", status: {resources: [{namespace: prod, name: a}]}", "x",
            true},
        {APPLICATION "shop", "status: {resources: [{namespace: prod, name: a}]}", "x", false},
        {APPLICATION "shop", FINALIZER ", status: {resources: [{namespace: test, name: a}]}",
            "argocd-controller", false},
        {APPLICATION "shop", FINALIZER ", status: {resources: [{namespace: prod, name: b}]}", "x",
            false},
        {APPLICATION "shop", FINALIZER, "argocd-controller", true},
        {APPLICATION "shop", FINALIZER, "x", false},
        {KUSTOMIZATION, "spec: {prune: true}" INVENTORY("prod_a__ConfigMap"), "x", true},
        {KUSTOMIZATION, "spec: {prune: true}" INVENTORY("prod_a_apps_Deployment"), "x", false},
        {KUSTOMIZATION, "spec: {prune: true}" INVENTORY("prod"), "x", false},
        {KUSTOMIZATION, "spec: {prune: true}" INVENTORY("prod_a__b__ConfigMap"), "x", false},
        {KUSTOMIZATION, "spec: {prune: false}" INVENTORY("prod_a__ConfigMap"), "x", false},
        {KUSTOMIZATION, "spec: {deletionPolicy: Delete}" INVENTORY("prod_a__ConfigMap"), "x", true},
        {KUSTOMIZATION,
            "spec: {prune: true, deletionPolicy: Orphan}" INVENTORY("prod_a__ConfigMap"), "x",
            false},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(
            cascades(cases[i].key, cases[i].yaml, cases[i].manager), cases[i].cascades);
    }
}

/* -- Suspension -------------------------------------------------------------------------------- */

static const char *suspend(const char *key)
{
    const struct release_reader reader = reader_of(NULL);

    return STRING(release_undo_suspend(&reader, encode(key)).command);
}

RIG_TEST(whatever_would_revert_a_suspension_is_stopped_first)
{
    const char *command;

    (void)release_rig_put(APPLICATION "shop",
        "metadata: {ownerReferences: [{apiVersion: argoproj.io/v1alpha1, kind: ApplicationSet, "
        "name: "
        "teams, controller: true, uid: 00000000-0000-4000-8000-000000000001}]}, spec: {" AUTOMATED
        "}");
    assert_string_equal(suspend(APPLICATION "shop"), "");
    (void)release_rig_put("applicationsets.argoproj.io/argocd/teams",
        "metadata: {annotations: {argocd.argoproj.io/tracking-id: 'root:x'}}, "
        "spec: {ignoreApplicationDifferences: [{name: other}]}");
    (void)release_rig_put(APPLICATION "root",
        "metadata: {annotations: {argocd.argoproj.io/tracking-id: 'root:x'}}, spec: {" AUTOMATED
        "}");
    command = suspend(APPLICATION "shop");
    assert_true(
        text_begins(bytes_of_string(command), "kubectl patch applications.argoproj.io/root "));
    yaml_doc_assert_text(strstr(command, "&&"), "/spec/ignoreApplicationDifferences/-");
    yaml_doc_assert_text(
        strstr(command, "Differences"), "&& kubectl patch applications.argoproj.io/shop");
    (void)release_rig_put(APPLICATION "shop", "spec: {}");
    assert_string_equal(suspend(APPLICATION "shop"), "");
}
