/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/import/import_plan.h"

#include "base/auto.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define OBJECT(version, kind, name, metadata, rest)                                                \
    "{apiVersion: " version ", kind: " kind ", metadata: {name: " name ", uid: " name metadata     \
    "}" rest "},"
#define SHOP ", namespace: shop"
#define OWNER(name) SHOP ", ownerReferences: [{uid: " name "}]"

static const uint8_t seed[SIPHASH_KEY_SIZE];

/* The names in each request. */
static struct doc requests_of(const struct doc *objects, const char *namespace)
{
    AUTO(import_plan_deinit) struct import_plan plan = {0};
    struct doc requests = doc_array(), request;

    assert_int_equal(
        import_plan_init(&plan, objects, bytes_of_string(namespace), seed, yaml_doc_arena()),
        ERR_OK);
    for (uint32_t first = 0; first < plan.count;) {
        struct doc names = doc_array();

        for (uint32_t end = import_plan_request(&plan, first, false, &request); first < end;
             first++) {
            tree_append(yaml_doc_tree(), &names, doc_string(plan.order[first]->name));
        }
        tree_append(yaml_doc_tree(), &requests, names);
    }
    return requests;
}

TEST(objects_are_ordered_after_their_dependencies)
{
    const struct doc *objects = yaml_doc(
        "[" OBJECT("v1", "ResourceQuota", "quota", SHOP, "") OBJECT("v1", "Pod", "pod",
            OWNER("set"), "") OBJECT("v1", "Secret", "secret", OWNER("widget"), "") OBJECT("v1",
            "PersistentVolumeClaim", "claim", OWNER("set"), ", spec: {volumeName: volume}")
            OBJECT("v1", "PersistentVolume", "volume", "", ", spec: {claimRef: {uid: claim}}")
                OBJECT("v1", "PersistentVolume", "unused", "", "") OBJECT("apps/v1", "StatefulSet",
                    "set", SHOP, "") OBJECT("a.b/v1", "Widget", "widget", SHOP, "") OBJECT("v1",
                    "Namespace", "shop", "", "") OBJECT("v1", "ServiceAccount", "default", SHOP, "")
                    OBJECT("apiextensions.k8s.io/v1", "CustomResourceDefinition", "crd", "",
                        ", spec: {group: a.b, names: {kind: Widget}}")
                        OBJECT("apps/v1", "ReplicaSet", "going", SHOP ", deletionTimestamp: t", "")
                            OBJECT("v1", "Pod", "orphan", OWNER("going"), "") "]");
    struct doc requests = requests_of(objects, "shop");

    yaml_doc_assert(
        &requests, "[[crd], [shop, default], [widget], [secret, volume, set, pod, claim, quota]]");
}

TEST(a_workload_that_is_too_large_leaves_its_pods_behind)
{
    struct doc *objects = yaml_doc("[" OBJECT("apps/v1", "ReplicaSet", "set", SHOP, "")
            OBJECT("v1", "Pod", "done", OWNER("set"), ", status: {phase: Succeeded}") "]");
    const struct doc *pod = yaml_doc("[" OBJECT("v1", "Pod", "pod", OWNER("set"), "") "]");
    struct doc requests;

    for (int i = 0; i < IMPORT_PLAN_OBJECTS_MAX; i++) {
        tree_append(yaml_doc_tree(), objects, pod->elements[0]);
    }
    requests = requests_of(objects, "");
    yaml_doc_assert(&requests, "[[set, done]]");
}

TEST(an_ownership_cycle_terminates)
{
    struct doc requests = requests_of(yaml_doc("[" OBJECT("v1", "Pod", "a", OWNER("b"), "")
                                              OBJECT("v1", "Pod", "b", OWNER("a"), "") "]"),
        "");

    assert_int_equal(requests.elements[0].count, 2);
}

#define DEFAULT_ROLE(name, manager)                                                                \
    OBJECT("rbac.authorization.k8s.io/v1", "ClusterRole", name,                                    \
        ", labels: {kubernetes.io/bootstrapping: rbac-defaults}, managedFields: "                  \
        "[{manager: " manager "}]",                                                                \
        "")

TEST(a_default_role_is_left_out_only_if_no_user_wrote_it)
{
    struct doc requests = requests_of(
        yaml_doc("[" DEFAULT_ROLE("view", "kube-apiserver") DEFAULT_ROLE("edit", "kubectl") "]"),
        "");

    yaml_doc_assert(&requests, "[[edit]]");
}
