/* SPDX-License-Identifier: Apache-2.0 */
#include "history/incidents/incidents.h"

#include "history/replay/index/log_index.h"
#include "state/mirror.h"
#include "unit/history/incidents/list_rig.h"

static uint64_t break_db(void)
{
    uint64_t change = put_settings(&db, "MODE: fsat");

    replace_pod(&db, false);
    set_ready(&web, false);
    return change;
}

TEST_WITH(the_order_of_variables_matters_if_one_refers_to_another, setup, teardown)
{
    uint64_t change;

    run(&db, "env: [{name: A, value: a}, {name: B, value: '$(A)'}]");
    change = deploy(&db, "env: [{name: B, value: '$(A)'}, {name: A, value: a}]");
    replace_pod(&db, false);
    (void)expect("data", change);
}

TEST_WITH(the_order_of_other_variables_is_not_blamed, setup, teardown)
{
    run(&db, "env: [{name: A, value: a}, {name: B, value: b}]");
    (void)deploy(&db, "env: [{name: B, value: b}, {name: A, value: a}]");
    replace_pod(&db, false);
    (void)expect("data", 0);
}

/* -- Calls ------------------------------------------------------------------------------------- */

TEST_WITH(callers_are_listed_under_the_root_cause, setup, teardown)
{
    const struct doc *all, *own;
    uint64_t change;

    (void)put(KIND_INGRESS, "shop", "public", "spec: {defaultBackend: {service: {name: web}}}");
    change = break_db();
    all = expect("", change);
    expect_text(all, "workload", "deployments\",\"namespace\":\"data");
    assert_int_equal(tree_count(tree_at(all, "affected")), 3);
    expect_text(all, "affected.1.through.name", "db");
    expect_text(all, "calls", "public");
    own = expect("shop", change);
    expect_text(own, "root.name", "db");
    assert_true(doc_is_equal(tree_at(all, "id"), tree_at(own, "id")));
}

TEST_WITH(a_tenant_learns_nothing_about_another_namespace, setup, teardown)
{
    const char *text;

    run(&web, "args: [db.data.svc]");
    (void)break_db();
    text = json_of(ask((struct query_question){.verb = QUERY_INCIDENTS}, true));
    yaml_doc_assert_text(text, "calls to namespaces that you may not read");
    assert_null(strstr(text, "\"data\""));
    assert_null(strstr(text, "fsat"));
}

TEST_WITH(a_secret_names_a_callee_and_stays_hidden, setup, teardown)
{
    const struct doc *item;

    /* "x://u:hunter2@db.data:80 hunter2.data.svc" */
    (void)put(KIND_SECRET, "shop", "login",
        "data: {url: eDovL3U6aHVudGVyMkBkYi5kYXRhOjgwIGh1bnRlcjIuZGF0YS5zdmM=}");
    run(&web, "args: [serve]");
    item = expect("shop", break_db());
    expect_text(item, "calls.0.via", "secret");
    assert_null(strstr(json_of(item), "hunter2"));
}

TEST_WITH(an_agent_reports_a_call_that_no_object_names, setup, teardown)
{
    run(&web, "args: [serve]");
    (void)put(
        KIND_EVENT, "shop", "web-h2.1", "{reason: ServiceLookup, message: Resolved db.data.svc}");
    (void)put(KIND_EVENT, "shop", "web-h2.1", NULL);
    expect_text(expect("shop", break_db()), "calls.0.via", "dns");
}

TEST_WITH(workloads_that_call_each_other_have_one_root, setup, teardown)
{
    run(&db, "args: ['http://web.shop']");
    expect_text(expect("", break_db()), "workload.name", "db");
}

TEST_WITH(the_change_of_a_callee_that_stays_ready_is_listed, setup, teardown)
{
    const struct doc *answer;
    uint64_t change;

    (void)put(KIND_SECRET, "data", "login", "data: {password: c2VjcmV0}");
    replace_pod(&db, true);
    wait_s(600);
    change = put(KIND_SECRET, "data", "login", "data: {password: b3RoZXIx}");
    wait_s(3600);
    replace_pod(&db, true);
    set_ready(&web, false);
    expect_text(expect_row(expect("shop", 0), 0, change), "pathLogs.0.pod", "db-p3");
    answer = ask((struct query_question){.verb = QUERY_INCIDENTS,
                     .request.namespace = bytes_of_string("shop"),
                     .request.secrets = true},
        false);
    assert_null(strstr(json_of(answer), "b3RoZXIx"));
}

/* -- Evaluation -------------------------------------------------------------------------------- */

TEST_WITH(the_policy_that_closed_the_path_is_blamed, setup, teardown)
{
    uint64_t change = deny_ingress("closed", "db");

    (void)deny_ingress("unrelated", "cache");
    set_ready(&web, false);
    expect_text(expect("shop", change), "cause.evidence", "evaluated");
}

TEST_WITH(a_second_fault_is_found_when_the_first_is_undone, setup, teardown)
{
    uint64_t change = put_service(&db, 9999), second;

    set_ready(&web, false);
    wait_s(60);
    second = deny_ingress("closed", "db");
    expect_text(expect("shop", change), "explanation", "a port that its pods do not serve");
    (void)put_service(&db, 8080);
    (void)expect("shop", second);
}

TEST_WITH(a_default_that_admission_adds_is_blamed, setup, teardown)
{
    uint64_t change = put(KIND_LIMIT_RANGE, "shop", "small",
        "spec: {limits: [{type: Container, default: {memory: 1Mi}}]}");

    web.injected = ", resources: {limits: {memory: 1Mi}}";
    replace_pod(&web, false);
    (void)expect("shop", change);
}

/* -- Competing changes ------------------------------------------------------------------------- */

TEST_WITH(a_latent_change_is_listed_with_the_release_that_loads_it, setup, teardown)
{
    uint64_t change = put_settings(&db, "MODE: fsat");

    wait_s(3600);
    (void)deploy(&db, "args: [serve], env: [{name: THEME, value: dark}]");
    replace_pod(&db, false);
    (void)expect_row(expect("data", 0), 1, change);
}

TEST_WITH(an_undone_change_and_an_attempted_fix_are_no_causes, setup, teardown)
{
    const struct doc *item;

    (void)put_service(&db, 9999);
    (void)put_service(&db, 8080);
    set_ready(&web, false);
    wait_s(60);
    (void)deploy(&web, CALLS_DB ", args: [retry]");
    replace_pod(&web, false);
    item = expect("shop", 0);
    expect_text(item, "notExamined", "container logs");
    assert_non_null(tree_at(item, "recentChanges"));
    assert_null(strstr(json_of(tree_at(item, "recentChanges")), "retry"));
}

TEST_WITH(a_removed_service_port_is_listed_if_the_called_port_is_unknown, setup, teardown)
{
    uint64_t change;

    run(&web, "env: [{name: DB_HOST, value: db.data.svc}]");
    change = put(KIND_SERVICE, "data", "db",
        "spec: {selector: {app: db}, ports: [{port: 81, protocol: TCP, targetPort: 8080}]}");
    set_ready(&web, false);
    wait_s(60);
    (void)deploy(&web, "env: [{name: DB_HOST, value: db.data.svc}], args: [retry]");
    replace_pod(&web, false);
    (void)expect_row(expect("shop", 0), 0, change);
}

TEST_WITH(a_change_that_worked_only_briefly_is_listed, setup, teardown)
{
    uint64_t change = deploy(&db, "args: [serve, --no-cleanup]");

    replace_pod(&db, true);
    wait_s(40);
    set_ready(&db, false);
    (void)expect_row(expect("data", 0), 0, change);
}

TEST_WITH(a_node_failure_is_one_outage, setup, teardown)
{
    (void)put(KIND_NODE, "", "n1", "status: {conditions: [{type: Ready, status: Unknown}]}");
    set_ready(&web, false);
    set_ready(&db, false);
    expect_text(expect("", 0), "explanation", "node n1 is not ready");
}

TEST_WITH(a_cause_before_the_cached_tail_is_found, setup, teardown)
{
    uint64_t change = put_settings(&db, "MODE: fsat");

    history_rig_fill(&past, LOG_INDEX_ENTRIES - 2);
    replace_pod(&db, false);
    set_ready(&web, false);
    past.log.effects = &past.effects;
    assert_int_equal(history_rig_log_index(&past), 1);
    (void)expect("shop", change);
}

TEST_WITH(a_stalled_rolling_update_is_an_incident, setup, teardown)
{
    uint64_t change = deploy(&web, CALLS_DB ", readinessProbe: {httpGet: {path: /typo}}");

    web.pod++;
    put_pod(&web, "phase: Running");
    (void)put_deployment(&web, "replicas: 2, readyReplicas: 1");
    (void)expect("shop", change);
}

/* -- Indirect causes --------------------------------------------------------------------------- */

static uint64_t put_job(const char *name, const char *container)
{
    return put(KIND_JOB, "shop", name,
        FORMAT("spec: {template: {spec: {containers: [{name: main, %s}]}}}", container));
}

TEST_WITH(a_job_that_uses_the_same_callee_is_listed, setup, teardown)
{
    uint64_t change = put_job("migrate", CALLS_DB);

    (void)put_job("unrelated", "args: [report]");
    set_ready(&web, false);
    (void)expect_row(expect("shop", 0), 1, change);
}

static void grant(const char *namespace, const char *account, const char *verb)
{
    (void)put(KIND_ROLE, namespace, account,
        FORMAT("rules: [{apiGroups: [''], verbs: [%s], resources: [configmaps]}]", verb));
    (void)put(KIND_ROLE_BINDING, namespace, account,
        FORMAT("{roleRef: {kind: Role, name: %s}, subjects: [{kind: ServiceAccount, name: %s, "
               "namespace: shop}]}",
            account, account));
}

static uint64_t put_flag(const char *name, const char *value)
{
    return put(KIND_CONFIG_MAP, "shop", name, FORMAT("data: {engine: %s}", value));
}

TEST_WITH(what_the_account_may_read_is_listed, setup, teardown)
{
    uint64_t change;

    grant("shop", "app", "get");
    (void)put_flag("flags", "old");
    for (int i = 0; i < 4; i++) {
        (void)put_flag("busy", FORMAT("e%d", i));
        wait_s(60);
    }
    change = put_flag("flags", "new");
    (void)put_flag("busy", "last");
    set_ready(&web, false);
    (void)expect_row(expect("shop", 0), 1, change);
}

#define GOOD "1111111111111111111111111111111111111111"
#define BAD "4f9c2e1222222222222222222222222222222222"

/* A tool syncs a bad setting with this `metadata`. `versions` are those of the object `source`
 * before, during and after that. */
static const struct doc *expect_sync(
    struct object_key source, const char *metadata, const char *const versions[3])
{
    const char *user = past.user;
    const struct doc *item;
    uint64_t change;

    (void)put_key(source, versions[0]);
    run(&web, CALLS_DB);
    past.user = "system:serviceaccount:gitops:sync";
    (void)put_key(source, versions[1]);
    change = put(KIND_CONFIG_MAP, "shop", "settings",
        FORMAT("{metadata: {%s}, data: {MODE: fsat}}", metadata));
    (void)put_key(source, versions[2]);
    past.user = user;
    replace_pod(&web, false);
    item = expect("shop", change);
    expect_text(item, "cause.gitops.commit", BAD);
    expect_text(item, "cause.warning", "will apply the change again");
    assert_null(
        strstr(json_of(ask((struct query_question){.verb = QUERY_INCIDENTS}, true)), "4f9c2e1"));
    return item;
}

TEST_WITH(a_sync_by_argo_cd_names_the_application_and_the_commit, setup, teardown)
{
#define APPLICATION                                                                                \
    "spec: {syncPolicy: {automated: {}}}\nstatus:\n history: [{revision: '" GOOD "'}]\n"
    static const char *const versions[] = {APPLICATION,
        APPLICATION " operationState: {phase: Running}\noperation: {sync: {revision: " BAD "}}",
        APPLICATION " operationState: {phase: Succeeded, syncResult: {revision: " BAD "}}"};
    const struct doc *item =
        expect_sync(object_key_of("argoproj.io", "applications", "gitops", "store"),
            "annotations: {argocd.argoproj.io/tracking-id: 'store:/ConfigMap:shop/settings'}",
            versions);

    expect_text(item, "release.name", "argocd/gitops/store@4f9c2e1");
    expect_text(item, "cause.gitops.suspend", "applications.argoproj.io/store -n gitops");
}

TEST_WITH(a_sync_by_flux_names_the_kustomization_and_the_commit, setup, teardown)
{
#define KUSTOMIZATION(ready, applied, attempted)                                                   \
    "{spec: {path: ./shop, sourceRef: {kind: GitRepository}}, status: {conditions: [{type: "       \
    "Ready, status: "                                                                              \
    "'" ready "'}], lastAppliedRevision: 'main@sha1:" applied                                      \
    "', lastAttemptedRevision: 'main@sha1:" attempted "'}}"
    static const char *const versions[] = {KUSTOMIZATION("True", GOOD, GOOD),
        KUSTOMIZATION("Unknown", GOOD, BAD), KUSTOMIZATION("True", BAD, BAD)};
    const struct doc *item = expect_sync(
        object_key_of("kustomize.toolkit.fluxcd.io", "kustomizations", "gitops", "store"),
        "labels: {kustomize.toolkit.fluxcd.io/name: store, "
        "kustomize.toolkit.fluxcd.io/namespace: gitops}",
        versions);

    expect_text(item, "cause.gitops.suspend", "kustomize.toolkit.fluxcd.io/store -n gitops");
}

/* -- Health over time -------------------------------------------------------------------------- */

TEST_WITH(short_failures_that_repeat_are_one_incident, setup, teardown)
{
    uint64_t change = deploy(&db, "args: [serve, --pool=1]");
    const struct doc *answer;

    replace_pod(&db, true);
    for (int i = 0; i < 8; i++) {
        set_ready(&db, false);
        wait_s(5);
        set_ready(&db, true);
    }
    answer = ask(
        (struct query_question){.verb = QUERY_INCIDENTS, .request.to = bytes_of_string("-149s")},
        false);
    assert_int_equal(tree_count(tree_at(answer, "items")), 1);
    assert_null(tree_at(answer, "items.0.end"));
    assert_int_equal(tree_int(tree_at(answer, "items.0.cause.who"), "revision"), change);
    assert_non_null(
        tree_at(ask((struct query_question){.verb = QUERY_INCIDENTS}, false), "items.0.end"));
}

static uint64_t scale_to_zero(const struct app *app)
{
    uint64_t change = put(KIND_DEPLOYMENT, app->namespace, app->name,
        "{metadata: {generation: 9}, spec: {replicas: 0}}");

    put_pod(app, NULL);
    (void)put(KIND_ENDPOINTS, app->namespace, app->name, "{}");
    return change;
}

TEST_WITH(a_scale_to_zero_is_an_incident_only_with_a_caller, setup, teardown)
{
    struct app backup = {"data", "backup", "", ""};

    run(&backup, CALLS_DB);
    (void)scale_to_zero(&web);
    (void)expect("", scale_to_zero(&db));
}

/* -- Undo -------------------------------------------------------------------------------------- */

#define OF_HELM                                                                                    \
    "metadata: {annotations: {meta.helm.sh/release-name: db, meta.helm.sh/release-namespace: "     \
    "data}}\n"

static void put_helm_record(int number, const char *status)
{
    (void)put(KIND_SECRET, "data", FORMAT("sh.helm.release.v1.db.v%d", number),
        FORMAT("metadata: {labels: {owner: helm, name: db, version: '%d', status: %s}}", number,
            status));
}

TEST_WITH(a_release_in_another_namespace_is_named_with_it, setup, teardown)
{
    uint64_t change;

    put_helm_record(1, "pending-install");
    change = put(KIND_CONFIG_MAP, "shop", "settings", OF_HELM "data: {MODE: fsat}");
    put_helm_record(1, "deployed");
    replace_pod(&web, false);
    expect_text(expect("shop", change), "release.name", "helm/data/db@1");
}

TEST_WITH(a_name_that_never_existed_is_reported, setup, teardown)
{
    struct query_question question = {
        .verb = QUERY_INCIDENTS, .request.namespace = bytes_of_string("shpo")};

    expect_text(ask(question, false), "unknown", "namespace/shpo");
    assert_null(tree_at(ask(question, true), "unknown"));
    (void)put(KIND_DEPLOYMENT, "shop", "web", NULL);
    question.request.namespace = bytes_of_string("shop");
    question.request.type = bytes_of_string("deploy");
    question.request.name = bytes_of_string("web");
    assert_null(tree_at(ask(question, false), "unknown"));
    question.verb = QUERY_HISTORY;
    question.request.name = bytes_of_string("wbe");
    expect_text(ask(question, false), "unknown", "deployment/wbe");
}

/* -- Misleading evidence ----------------------------------------------------------------------- */

TEST_WITH(a_pod_that_only_exits_cleanly_has_not_worked, setup, teardown)
{
    uint64_t change = deploy(&db, "args: [typo]");

    replace_pod(&db, false);
    wait_s(20);
    (void)deploy(&db, "args: [typo], resources: {limits: {memory: 1Gi}}");
    db.generation--;
    put_pod(&db, FORMAT("phase: Succeeded, containerStatuses: [{name: main, state: {terminated: "
                        "{startedAt: '%s'}}}]",
                     db.started));
    db.generation++;
    replace_pod(&db, false);
    (void)expect("data", change);
}

TEST_WITH(a_restart_does_not_hide_a_stalled_rollout, setup, teardown)
{
    uint64_t change = deploy(&web, CALLS_DB ", readinessProbe: {httpGet: {path: /typo}}");
    const struct doc *answer;

    web.pod++;
    put_pod(&web, "phase: Running");
    (void)put_deployment(&web, "replicas: 2, readyReplicas: 1");
    wait_s(200);
    (void)put_deployment(&web, "replicas: 1, readyReplicas: 1");
    (void)put_deployment(&web, "replicas: 2, readyReplicas: 1");
    answer = ask(
        (struct query_question){.verb = QUERY_INCIDENTS, .request.to = bytes_of_string("-140s")},
        false);
    assert_int_equal(tree_int(tree_at(answer, "items.0.cause.who"), "revision"), change);
}

TEST_WITH(a_foreground_deletion_is_blamed_on_who_began_it, setup, teardown)
{
    uint64_t change = put(KIND_CONFIG_MAP, "data", "settings",
        "{metadata: {deletionTimestamp: '2027-01-15T08:00:00Z'}, data: {MODE: fast}}");

    (void)put(KIND_CONFIG_MAP, "data", "settings", NULL);
    db.pod++;
    put_pod(&db, "containerStatuses: [{name: main, state: {waiting: {reason: "
                 "CreateContainerConfigError}}}]");
    expect_text(expect("data", change), "cause.undo.command", "configmap/settings");
}

TEST_WITH(a_failed_cni_plugin_is_not_the_fault_of_a_new_workload, setup, teardown)
{
    struct app blog = {"shop", "blog", "args: [serve]", ""};

    (void)put_deployment(&blog,
        "conditions: [{type: Available, status: 'False', reason: MinimumReplicasUnavailable}]");
    put_pod(&blog, "phase: Pending");
    (void)put(KIND_EVENT, "shop", "blog-p0.1",
        "{type: Warning, reason: FailedCreatePodSandBox, message: the CNI plugin failed}");
    expect_text(expect("shop", 0), "message", "CNI plugin");
}

TEST_WITH(a_deleted_role_is_only_listed_without_a_denied_request, setup, teardown)
{
    uint64_t change;

    (void)put(KIND_SERVICE_ACCOUNT, "shop", "app", "{}");
    grant("shop", "app", "get");
    run(&web, "args: [watch, configmaps]");
    wait_s(3600);
    change = put(KIND_ROLE, "shop", "app", NULL);
    (void)put(KIND_ROLE_BINDING, "shop", "app", NULL);
    (void)put(KIND_SERVICE_ACCOUNT, "shop", "app", NULL);
    (void)put(KIND_SERVICE_ACCOUNT, "shop", "app", "{}");
    replace_pod(&web, false);
    assert_non_null(find_row(expect("shop", 0), change));
}

TEST_WITH(a_lower_limit_of_its_autoscaler_is_listed, setup, teardown)
{
    static const char scaler[] =
        "spec: {scaleTargetRef: {kind: Deployment, name: db}, maxReplicas: %d}";
    uint64_t change;

    (void)put(KIND_HORIZONTAL_POD_AUTOSCALER, "data", "db", FORMAT(scaler, 2));
    wait_s(3600);
    change = put(KIND_HORIZONTAL_POD_AUTOSCALER, "data", "db", FORMAT(scaler, 1));
    set_ready(&db, false);
    (void)expect_row(expect("data", 0), 0, change);
}

TEST_WITH(an_edit_like_one_that_the_pod_survived_is_not_blamed, setup, teardown)
{
    (void)put(KIND_CONFIG_MAP, "data", "wording", "data: {title: Shop}");
    run(&db, "volumeMounts: [{name: wording, mountPath: /wording}]");
    (void)put(KIND_CONFIG_MAP, "data", "wording", "data: {title: Shop, offer: '133'}");
    wait_s(30);
    (void)put(KIND_CONFIG_MAP, "data", "wording", "data: {title: Shop, offer: '829'}");
    wait_s(10);
    set_ready(&db, false);
    (void)expect("data", 0);
}

TEST_WITH(a_partial_fix_is_not_blamed, setup, teardown)
{
    uint64_t change = put_settings(&db, "MODE: fsat");

    replace_pod(&db, false);
    wait_s(60);
    (void)deploy(&db, "args: [serve, --retry], command: [other]");
    put_pod(&db, NULL);
    wait_s(90);
    db.pod++;
    timestamp_write(past.time_ms + 1000, db.started);
    set_ready(&db, false);
    (void)expect("data", change);
}
