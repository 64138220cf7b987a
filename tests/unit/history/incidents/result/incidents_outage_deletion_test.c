/* SPDX-License-Identifier: Apache-2.0 */
/* A mirror traces a deletion without an author to the Application that was deleted before it. */
#include "history/incidents/incidents.h"

#include "state/mirror.h"
#include "unit/history/incidents/incidents_rig.h"

#define LISTED "status: {resources: [{kind: ConfigMap, namespace: shop, name: settings}]}"
#define NAMES                                                                                      \
    "{kind: Application, listKind: ApplicationList, plural: applications, singular: application}"
#define FINALIZER "finalizers: [resources-finalizer.argocd.argoproj.io]"

struct deletions {
    uint64_t application, settings;
};

static struct deletions delete_both(const char *home, const char *finalizers, const char *status)
{
    const struct object_key key = object_key_of("argoproj.io", "applications", home, "store");
    struct deletions deletions;

    (void)put(KIND_CUSTOM_RESOURCE_DEFINITION, "", "applications.argoproj.io",
        "{spec: {group: argoproj.io, scope: Namespaced, names: " NAMES ", versions: [{name: "
        "v1alpha1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, "
        "x-kubernetes-preserve-unknown-fields: true}}}]}, status: {acceptedNames: " NAMES ", "
        "conditions: [{type: Established, status: 'True'}]}}");
    (void)put_key(key, FORMAT("{metadata: {%s}, %s}", finalizers, status));
    (void)put(KIND_CONFIG_MAP, "shop", "settings",
        "{metadata: {annotations: {argocd.argoproj.io/tracking-id: "
        "'store:/ConfigMap:shop/settings'}}, data: {MODE: fast}}");
    run(&web, CALLS_DB);
    past.method = bytes_of_string(MIRROR_BY_NONE);
    deletions.application =
        put_key(key, FORMAT("{metadata: {deletionTimestamp: '2027-01-15T08:00:00Z', %s}, %s}",
                         finalizers, status));
    deletions.settings = put(KIND_CONFIG_MAP, "shop", "settings", NULL);
    (void)put_key(key, NULL);
    put_pod(&web, NULL);
    web.pod++;
    put_pod(&web, "phase: Pending, containerStatuses: [{name: main, state: {waiting: {reason: "
                  "CreateContainerConfigError, message: 'configmap \"settings\" not found'}}}]");
    return deletions;
}

/* Unlike ask(), this knows the custom resource. */
static const struct doc *diagnose(bool is_tenant)
{
    AUTO(partial_view_deinit) struct partial_view state = {0};
    struct history_query query = {.log = &past.log, .is_allowed = is_tenant ? is_in_shop : NULL};
    struct doc *answer = yaml_doc("{}");
    struct past_point point;
    struct error error = {0};

    assert_int_equal(past_view(&past.log, &(struct when){.time_ms = UINT64_MAX},
                         &(struct past_scope){0}, &state, &point),
        ERR_OK);
    query.types = state.known;
    assert_int_equal(query_question_run(&(struct query_question){.verb = QUERY_INCIDENTS}, &query,
                         past.time_ms, yaml_doc_arena(), answer, &error),
        ERR_OK);
    assert_int_equal(doc_copy(answer, yaml_doc_arena(), answer), ERR_OK);
    return tree_at(answer, "items.0");
}

static const struct doc *expect_cause(uint64_t revision)
{
    const struct doc *item = diagnose(false);

    assert_int_equal(tree_int(tree_at(item, "cause.who"), "revision"), revision);
    return item;
}

TEST_WITH(the_application_is_the_cause, setup, teardown)
{
    const struct doc *item = expect_cause(delete_both("argocd", FINALIZER, LISTED).application);

    expect_text(item, "cause.ledTo.0.object.name", "settings");
    assert_null(strstr(json_of(diagnose(true)), "argoproj"));
}

TEST_WITH(argo_cd_may_run_in_another_namespace, setup, teardown)
{
    (void)expect_cause(delete_both("gitops", FINALIZER, LISTED).application);
}

TEST_WITH(marks_alone_blame_no_application, setup, teardown)
{
    (void)expect_cause(delete_both("argocd", FINALIZER, "status: {resources: []}").settings);
}

TEST_WITH(a_deletion_that_does_not_cascade_is_not_blamed, setup, teardown)
{
    (void)expect_cause(delete_both("argocd", "finalizers: [example.com/hold]", LISTED).settings);
}
