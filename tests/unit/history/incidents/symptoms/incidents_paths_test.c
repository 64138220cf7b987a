/* SPDX-License-Identifier: Apache-2.0 */
#include "history/incidents/symptoms/incidents_paths.h"

#include "base/base64.h"
#include "history/breakage/breakage_verdict.h"
#include "security/pki.h"
#include "support/repeated.h"
#include "unit/history/incidents/list_rig.h"

static uint32_t count_incidents(bool is_tenant)
{
    return tree_count(
        tree_at(ask((struct query_question){.verb = QUERY_INCIDENTS}, is_tenant), "items"));
}

TEST_WITH(a_closed_path_is_an_incident_until_it_opens, setup, teardown)
{
    uint64_t change = deny_ingress("closed", "db");
    const struct doc *item;

    (void)deny_ingress("unrelated", "cache");
    item = expect("", change);
    expect_text(item, "symptom", "BrokenPath");
    expect_text(item, "confidence", "certain");
    expect_text(item, "cause.undo.command", "networkpolicy/closed");
    assert_int_equal(count_incidents(true), 0);
    change = put(KIND_NETWORK_POLICY, "data", "closed", NULL);
    (void)put_service(&web, 8080);
    (void)expect_ended("", item, change);
    assert_int_equal(count_incidents(true), 0);
}

TEST_WITH(a_path_stays_listed_after_its_service_and_workload_have_returned, setup, teardown)
{
    const uint64_t change = put(KIND_SERVICE, "data", "db", NULL);
    const struct doc *item;

    (void)put(KIND_DEPLOYMENT, "data", "db", NULL);
    put_pod(&db, NULL);
    item = expect("", change);
    (void)put_service(&db, 8080);
    (void)expect_ended("", item, put_deployment(&db, ""));
}

static uint64_t put_manual_endpoints(const char *subsets)
{
    return put(KIND_ENDPOINTS, "shop", "legacy", FORMAT("subsets: [%s]", subsets));
}

TEST_WITH(a_path_stays_listed_after_its_manual_endpoints_have_returned, setup, teardown)
{
    static const char subset[] = "{addresses: [{ip: 192.0.2.1}]}";
    const struct doc *item;
    uint64_t change;

    (void)put(KIND_SERVICE, "shop", "legacy", "spec: {ports: [{port: 80}]}");
    (void)put_manual_endpoints(subset);
    run(&web, "env: [{name: DB, value: 'legacy:80'}]");
    change = put(KIND_ENDPOINTS, "shop", "legacy", NULL);
    item = expect("", change);
    (void)expect_ended("", item, put_manual_endpoints(subset));
}

TEST_WITH(each_break_of_a_path_is_an_incident_unless_it_is_brief, setup, teardown)
{
    for (int i = 1; i <= 2; i++) {
        const struct doc *item = expect("", put_service(&db, 9990 + i));

        (void)put_service(&db, 9999);
        (void)expect_ended("", item, put_service(&db, 8080));
        (void)put_service(&db, 9999);
        wait_s(20);
        (void)put_service(&db, 8080);
        wait_s(60);
        assert_int_equal(count_incidents(false), i);
    }
}

TEST_WITH(a_policy_that_returns_after_its_deletion_is_the_cause_again, setup, teardown)
{
    const struct doc *item;

    (void)expect("", deny_ingress("closed", "db"));
    (void)put(KIND_NETWORK_POLICY, "data", "closed", NULL);
    wait_s(60);
    item = expect("", deny_ingress("closed", "db"));
    expect_text(item, "cause.undo.command", "networkpolicy/closed");
}

TEST_WITH(a_broken_path_keeps_its_id_when_the_caller_fails, setup, teardown)
{
    const struct doc *item = expect("", deny_ingress("closed", "db")), *items;

    set_ready(&web, false);
    items = list_incidents("", false);
    assert_non_null(strstr(json_of(items), json_of(tree_at(item, "id"))));
}

TEST_WITH(a_service_that_also_selects_another_program_is_an_incident, setup, teardown)
{
    const struct doc *item = expect(
        "", put(KIND_DEPLOYMENT, "data", "admin",
                "spec: {replicas: 1, template: {metadata: {labels: {app: db}}, spec: {containers: "
                "[{name: main, image: admin, ports: [{containerPort: 8080}]}]}}}"));

    expect_text(item, "message", "also sends requests for deployment/db to deployment/admin");
    expect_text(item, "confidence", "likely");
}

TEST_WITH(an_ingress_needs_its_middleware, setup, teardown)
{
    const struct object_key key =
        object_key_of("traefik.io", "middlewares", "shop", "strip-prefix");

    (void)put_key(key, "spec: {}");
    (void)put(KIND_INGRESS, "shop", "web",
        "metadata: {annotations: {traefik.ingress.kubernetes.io/router.middlewares: "
        "'shop-other@kubernetescrd, auth@file, shop-strip-prefix@kubernetescrd'}}");
    assert_int_equal(count_incidents(false), 0);
    (void)put_key(key, NULL);
    expect_text(list_incidents("", false), "0.message", "strip-prefix does not exist");
}

TEST_WITH(a_deleted_service_breaks_its_ready_caller, setup, teardown)
{
    expect_text(expect("", put(KIND_SERVICE, "data", "db", NULL)), "workload.name", "web");
}

TEST_WITH(a_path_that_never_worked_is_no_incident, setup, teardown)
{
    run(&web, CALLS_DB ", args: ['http://collector']");
    (void)put(KIND_INGRESS, "shop", "early", "spec: {defaultBackend: {service: {name: next}}}");
    assert_int_equal(count_incidents(false), 0);
}

TEST_WITH(a_search_that_reaches_its_limit_says_so, setup, teardown)
{
    const struct query_question question = {.verb = QUERY_INCIDENTS};

    assert_false(tree_is_true(ask(question, false), "incomplete"));
    for (int i = 0; i < 100; i++) {
        (void)put(KIND_INGRESS, "shop", FORMAT("site-%d", i),
            "spec: {defaultBackend: {service: {name: web, port: {number: 81}}}}");
    }
    assert_true(tree_is_true(ask(question, false), "incomplete"));
}

static void edit_other_policy(int count)
{
    for (int i = 0; i < count; i++) {
        (void)deny_ingress("unrelated", FORMAT("cache-%d", i));
    }
}

TEST_WITH(a_path_keeps_its_id_and_cause_after_many_changes_that_could_affect_it, setup, teardown)
{
    const struct query_question question = {.verb = QUERY_INCIDENTS};
    const uint64_t change = deny_ingress("closed", "db");
    const struct doc *item = expect("", change);

    edit_other_policy(130);
    assert_true(tree_is_true(tree_at(ask(question, false), "coverage"), "complete"));
    assert_true(doc_is_equal(tree_at(item, "id"), tree_at(expect("", change), "id")));
    edit_other_policy(1500);
    expect_text(ask(question, false), "coverage.missing", "older changes of a broken path");
    assert_true(doc_is_equal(tree_at(item, "id"), tree_at(expect("", change), "id")));
    (void)expect_ended("", item, put(KIND_NETWORK_POLICY, "data", "closed", NULL));
}

TEST_WITH(many_changes_do_not_join_a_break_with_earlier_ones, setup, teardown)
{
    static const char *const names[] = {"first", "second", "closed"};
    uint64_t change;

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        (void)deny_ingress(names[i], "db");
        edit_other_policy(100);
        (void)put(KIND_NETWORK_POLICY, "data", names[i], NULL);
    }
    change = deny_ingress("closed", "db");
    edit_other_policy(1060);
    (void)expect("", change);
}

static void edit_closed_policy(int count)
{
    for (int i = 0; i < count; i++) {
        (void)put(KIND_NETWORK_POLICY, "data", "closed",
            FORMAT("spec: {podSelector: {matchLabels: {app: db}}, policyTypes: [Ingress], "
                   "ingress: [{ports: [{protocol: TCP, port: %d}]}]}",
                1 + i));
    }
}

TEST_WITH(a_path_stays_listed_if_the_search_for_its_cause_reaches_a_limit, setup, teardown)
{
    const struct query_question question = {.verb = QUERY_INCIDENTS};
    const struct doc *item;

    edit_closed_policy(1500);
    expect_text(ask(question, false), "coverage.missing", "oldest changes of a broken path");
    item = expect("", 0);
    expect_text(item, "symptom", "BrokenPath");
    edit_closed_policy(2);
    assert_true(doc_is_equal(tree_at(item, "id"), tree_at(expect("", 0), "id")));
}

TEST_WITH(neither_other_writes_nor_days_hide_a_broken_path, setup, teardown)
{
    const uint64_t change = put_service(&db, 9999);

    for (int i = 0; i < 130; i++) {
        (void)put(KIND_CONFIG_MAP, "data", "heartbeat", FORMAT("data: {n: n%d}", i));
    }
    (void)expect("", change);
    wait_s(3 * 24 * 3600);
    (void)put(KIND_CONFIG_MAP, "data", "heartbeat", "{}");
    (void)expect("", change);
}

static uint64_t admit(const char *role)
{
    return put(KIND_NETWORK_POLICY, "shop", "entrance",
        FORMAT("spec: {podSelector: {}, policyTypes: [Ingress], ingress: [{from: "
               "[{namespaceSelector: {matchLabels: {role: %s}}}]}]}",
            role));
}

static void install_controller(const char *namespace)
{
#define ADDRESS "status: {loadBalancer: {ingress: [{ip: 192.0.2.1}]}}"
    (void)put(KIND_NAMESPACE, "", "edge", "metadata: {labels: {role: ingress}}");
    run(&(struct app){namespace, "proxy", "", ""}, "args: [serve]");
    (void)put(KIND_SERVICE, namespace, "proxy",
        "{spec: {type: LoadBalancer, selector: {app: proxy}, ports: [{port: 80, protocol: TCP, "
        "targetPort: 8080}]}, " ADDRESS "}");
    (void)put(KIND_INGRESS, "shop", "web",
        "{spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}, " ADDRESS "}");
}

static uint64_t permit(const char *resources)
{
    return put(KIND_CLUSTER_ROLE, "", "proxy",
        FORMAT("rules: [{apiGroups: ['*'], verbs: [list, watch], resources: [%s]}]", resources));
}

static void bind_controller(const char *namespace)
{
    (void)put(KIND_CLUSTER_ROLE_BINDING, "", "proxy",
        FORMAT("{roleRef: {kind: ClusterRole, name: proxy}, subjects: [{kind: ServiceAccount, "
               "name: app, namespace: %s}]}",
            namespace));
}

TEST_WITH(an_ingress_needs_the_permissions_of_its_controller, setup, teardown)
{
    static const char *const reduced[] = {
        "services, endpoints", "ingresses, endpoints", "ingresses, services"};

    install_controller("edge");
    (void)permit("ingresses, services, endpointslices, secrets");
    bind_controller("edge");
    wait_s(60);
    (void)permit("ingresses, services, endpoints");
    assert_int_equal(count_incidents(false), 0);
    for (size_t i = 0; i < sizeof reduced / sizeof reduced[0]; i++) {
        const struct doc *item = expect("", permit(reduced[i]));

        expect_text(item, "message", "may not list");
        expect_text(item, "confidence", "likely");
        assert_int_equal(count_incidents(true), 0);
        (void)expect_ended("", item, permit("ingresses, services, endpoints"));
    }
}

TEST_WITH(the_path_to_an_ingress_includes_its_controller, setup, teardown)
{
    uint64_t change;

    install_controller("edge");
    (void)admit("ingress");
    assert_int_equal(count_incidents(false), 0);
    change = admit("ingres");
    expect_text(expect("", change), "message", "from deployment/proxy");
    assert_int_equal(count_incidents(true), 0);
    (void)admit("ingress");
    (void)expect("", put(KIND_NAMESPACE, "", "edge", "metadata: {labels: {role: other}}"));
}

TEST_WITH(an_expired_certificate_is_an_incident_without_a_change, setup, teardown)
{
    const struct pki_profile profile = {.common_name = "shop.example.org",
        .not_before_ms = 1000,
        .not_after_ms = past.time_ms + 1000000,
        .serial = {1}};
    AUTO(buffer_deinit) struct buffer pem = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer text = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    struct error error = {0};
    char time[TIMESTAMP_SIZE + 1];
    const struct doc *item;

    assert_int_equal(pki_authority_create(&profile, &pem, &key, &error), ERR_OK);
    assert_int_equal(base64_encode(buffer_bytes(&pem), &text), ERR_OK);
    (void)put(KIND_SECRET, "shop", "tls",
        FORMAT("data: {tls.crt: '%.*s'}", TEXT_OF(buffer_bytes(&text))));
    (void)put(KIND_INGRESS, "shop", "web", "spec: {tls: [{secretName: tls}]}");
    assert_int_equal(count_incidents(false), 0);
    wait_s(3 * 24 * 3600);
    item = expect("", 0);
    timestamp_write(profile.not_after_ms, time);
    expect_text(item, "start.time", time);
    expect_text(item, "explanation", "the certificate has expired");
    (void)expect_ended("", item, put(KIND_INGRESS, "shop", "web", "spec: {}"));
}

TEST_WITH(configuration_that_is_not_scanned_is_in_the_coverage, setup, teardown)
{
    (void)put_settings(&web,
        FORMAT("A: &text x%07000d, %s", 0, repeated_text(yaml_doc_arena(), "<40:k#: *text >")));
    expect_text(ask((struct query_question){.verb = QUERY_INCIDENTS}, false), "coverage.missing",
        "very large configuration files");
}

static bool has_reached_limit(void)
{
    const struct doc *answer = ask((struct query_question){.verb = QUERY_INCIDENTS}, false);

    return strstr(json_of(answer), "because of a limit") != NULL;
}

TEST_WITH(an_address_is_found_among_many_lines_without_one, setup, teardown)
{
    const char *text = repeated_text(yaml_doc_arena(), "<120*a line with no more than text\\n>");

    (void)put_settings(&web, FORMAT("A: &text \"%s\", %s, last: \"text\\ncall db.data:80\\ntext\"",
                                 text, repeated_text(yaml_doc_arena(), "<80:k#: *text >")));
    run(&web, "args: [serve]");
    assert_false(has_reached_limit());
    (void)expect("", deny_ingress("closed", "db"));
}

TEST_WITH(names_that_were_never_services_count_until_a_limit_that_is_named, setup, teardown)
{
    const char *words = repeated_text(yaml_doc_arena(), "<100:http://h#>");

    for (int i = 1; i <= 51; i++) {
        (void)put(KIND_DEPLOYMENT, "shop", FORMAT("tool-%d", i),
            FORMAT("spec: {replicas: 1, template: {spec: {containers: [{name: c, args: ['%s']}]}}}",
                words));
        if (i == 49) {
            assert_false(has_reached_limit());
        }
    }
    expect_text(ask((struct query_question){.verb = QUERY_INCIDENTS}, false), "coverage.missing",
        "after the first 5,000");
}

/* The answer for a failure of TYPE/web that began `age_s` before the last write. */
static const struct doc *ask_about(const char *type, int age_s, bool is_tenant)
{
    return ask((struct query_question){.verb = QUERY_INCIDENTS,
                   .request.type = bytes_of_string(type),
                   .request.name = bytes_of_string("web"),
                   .request.namespace = bytes_of_string("shop"),
                   .request.failing_since = bytes_of_string(FORMAT("-%ds", 150 + age_s))},
        is_tenant);
}

static const struct doc *report(int age_s, bool is_tenant)
{
    return tree_at(ask_about("service", age_s, is_tenant), "items.0");
}

static void expect_cause(const struct doc *item, uint64_t revision)
{
    assert_non_null(item);
    if ((uint64_t)tree_int(tree_at(item, "cause.who"), "revision") != revision) {
        fail_msg("expected revision %d: %s", (int)revision, json_of(item));
    }
}

TEST_WITH(a_reported_failure_lists_the_release_of_a_callee, setup, teardown)
{
    uint64_t change = deploy(&db, "args: [serve, --strict]");

    replace_pod(&db, true);
    wait_s(120);
    (void)put_settings(&web, "MODE: fast, LOG_LEVEL: debug");
    (void)put(KIND_CONFIG_MAP, "shop", "dashboards", "data: {url: other}");
    wait_s(30);
    (void)deploy(&web, CALLS_DB ", args: [retry]");
    (void)expect_marked(report(20, false), change);
    assert_null(strstr(json_of(report(170, true)), "strict"));
}

static uint64_t put_gateway(const char *name, const char *from)
{
    return put_key(object_key_of("gateway.networking.k8s.io", "gateways", "edge", name),
        FORMAT("spec: {listeners: [{name: http, allowedRoutes: {namespaces: {from: %s}}}]}", from));
}

static void define(const char *kind, const char *singular)
{
    (void)put(KIND_CUSTOM_RESOURCE_DEFINITION, "",
        FORMAT("%ss.gateway.networking.k8s.io", singular),
        FORMAT("{spec: {group: gateway.networking.k8s.io, scope: Namespaced, names: &names {kind: "
               "%s, listKind: %sList, plural: %ss, singular: %s}, versions: [{name: v1, served: "
               "true, storage: true, schema: {openAPIV3Schema: {type: object, "
               "x-kubernetes-preserve-unknown-fields: true}}}]}, status: {acceptedNames: *names, "
               "conditions: [{type: Established, status: 'True'}]}}",
            kind, kind, singular, singular));
}

/* Unlike ask(), this knows the custom resources. */
static const struct doc *report_route(bool is_tenant)
{
    const struct query_question question = {.verb = QUERY_INCIDENTS,
        .request = {.type = bytes_of_string("httproute"),
            .name = bytes_of_string("web"),
            .namespace = bytes_of_string("shop"),
            .failing_since = bytes_of_string("-1s")}};
    AUTO(partial_view_deinit) struct partial_view state = {0};
    struct history_query query = {.log = &past.log, .is_allowed = is_tenant ? is_in_shop : NULL};
    struct doc *answer = yaml_doc("{}");
    struct past_point point;
    struct error error = {0};

    wait_s(5);
    assert_int_equal(past_view(&past.log, &(struct when){.time_ms = UINT64_MAX},
                         &(struct past_scope){0}, &state, &point),
        ERR_OK);
    query.types = state.known;
    assert_int_equal(
        query_question_run(&question, &query, past.time_ms, yaml_doc_arena(), answer, &error),
        ERR_OK);
    assert_int_equal(doc_copy(answer, yaml_doc_arena(), answer), ERR_OK);
    return tree_at(answer, "items.0");
}

TEST_WITH(the_path_of_a_reported_route_includes_its_gateway, setup, teardown)
{
    const struct object_key route =
        object_key_of("gateway.networking.k8s.io", "httproutes", "shop", "web");
    uint64_t change;

    define("HTTPRoute", "httproute");
    (void)put_gateway("public", "All");
    (void)put_gateway("other", "All");
    (void)put_key(route,
        "spec: {parentRefs: [{name: public, namespace: edge}, {kind: Service, name: other, "
        "namespace: edge}]}");
    wait_s(3600);
    change = put_gateway("public", "Same");
    (void)put_gateway("other", "Same");
    /* The history can have objects whose definition is gone. */
    assert_null(tree_at(report_route(false), "recentChanges"));
    define("Gateway", "gateway");
    (void)expect_marked(report_route(false), change);
    assert_null(strstr(json_of(report_route(true)), "allowedRoutes"));
}

TEST_WITH(a_reported_failure_does_not_blame_a_controller_that_has_its_permissions, setup, teardown)
{
    install_controller("shop");
    (void)permit("ingresses, services, endpoints");
    bind_controller("shop");
    (void)deploy(&(struct app){"shop", "proxy", "", ""}, "args: [--providers.ingress]");
    wait_s(160);
    (void)put(KIND_CONFIG_MAP, "shop", "dashboards", "data: {url: other}");
    assert_null(strstr(json_of(ask_about("ingress", 0, false)), "may not list"));
}

TEST_WITH(an_old_setting_is_listed_after_the_restart_that_loads_it, setup, teardown)
{
    uint64_t change = put_settings(&web, "MODE: fsat");

    wait_s(7200);
    replace_pod(&web, true);
    (void)expect_row(report(0, false), 0, change);
}

TEST_WITH(a_restart_counts_if_its_pod_follows_the_reported_time, setup, teardown)
{
    const uint64_t change = put_settings(&web, "MODE: fsat");

    wait_s(20);
    replace_pod(&web, true);
    (void)expect_row(report(15, false), 0, change);
}

TEST_WITH(the_deletion_of_a_reported_object_is_the_cause, setup, teardown)
{
    uint64_t change;

    (void)put(KIND_INGRESS, "shop", "web", "spec: {defaultBackend: {service: {name: web}}}");
    wait_s(60);
    change = put(KIND_INGRESS, "shop", "web", NULL);
    wait_s(5);
    expect_cause(tree_at(ask_about("ingress", 0, false), "items.0"), change);
    (void)put(KIND_INGRESS, "shop", "web", "spec: {defaultBackend: {service: {name: web}}}");
    wait_s(5);
    assert_null(tree_at(ask_about("ingress", 0, false), "items.0.cause"));
}

TEST_WITH(an_ingress_of_another_namespace_can_take_the_requests, setup, teardown)
{
    static const char ingress[] = "spec: {rules: [{host: shop.example.org, http: {paths: [{path: "
                                  "%s, backend: {service: {name: web}}}]}}]}";
    uint64_t change;

    (void)put(KIND_INGRESS, "shop", "web", FORMAT(ingress, "/"));
    wait_s(60);
    change = put(KIND_INGRESS, "blog", "blog", FORMAT(ingress, "/cart"));
    (void)deploy(&web, CALLS_DB ", args: [new]");
    expect_cause(report(0, false), change);
}

static uint64_t put_blog(const char *host, const char *annotations)
{
    return put(KIND_INGRESS, "data", "blog",
        FORMAT("{metadata: {annotations: {%s}}, spec: {rules: [{host: %s, http: {paths: [{path: "
               "/cart, backend: {service: {name: db}}}]}}]}}",
            annotations, host));
}

static void put_ingresses(const char *blog_host)
{
    (void)put(KIND_INGRESS, "shop", "web",
        "spec: {rules: [{host: shop.example.org, http: {paths: [{path: /, backend: {service: "
        "{name: web}}}]}}]}");
    (void)put_blog(blog_host, "");
    wait_s(60);
}

TEST_WITH(a_host_conflict_is_an_incident_while_it_lasts, setup, teardown)
{
    const struct doc *item;
    uint64_t change;

    put_ingresses("blog.example.org");
    change = put_blog("shop.example.org", "");
    for (int i = 0; i < 130; i++) {
        (void)deploy(&db, FORMAT("args: [v%d]", i));
    }
    item = expect("", change);
    expect_text(item, "message", "takes requests for shop.example.org");
    expect_text(item, "confidence", "likely");
    (void)expect_ended("", item, put_blog("blog.example.org", ""));
}

TEST_WITH(a_new_ingress_conflicts_only_if_it_has_a_path_of_an_older_one, setup, teardown)
{
    static const char copy[] = "spec: {rules: [{host: shop.example.org, http: {paths: [{path: /, "
                               "backend: {service: {name: db}}}]}}]}";
    const struct doc *item;

    put_ingresses("blog.example.org");
    (void)put(KIND_INGRESS, "data", "blog", NULL);
    (void)put_blog("shop.example.org", "");
    assert_int_equal(count_incidents(false), 0);
    (void)put(KIND_INGRESS, "data", "blog", NULL);
    assert_int_equal(count_incidents(false), 0);
    item = expect("", put(KIND_INGRESS, "data", "staging", copy));
    expect_text(item, "message", "takes requests for shop.example.org");
    (void)expect_ended("", item, put(KIND_INGRESS, "data", "staging", NULL));
}

TEST_WITH(a_host_that_is_shared_on_purpose_is_no_incident, setup, teardown)
{
    put_ingresses("shop.example.org");
    assert_int_equal(count_incidents(false), 0);
    (void)put_blog("blog.example.org", "");
    (void)put_blog("shop.example.org",
        BREAKAGE_ACCEPT_ANNOTATION ": 'HostConflict/ingress/web -n shop/shop.example.org: agreed'");
    assert_int_equal(count_incidents(false), 0);
}

TEST_WITH(updates_that_are_not_checked_for_a_host_conflict_are_in_the_coverage, setup, teardown)
{
    for (int i = 0; i < 260; i++) {
        (void)put_blog(FORMAT("h%d.example.org", i), "");
    }
    expect_text(ask((struct query_question){.verb = QUERY_INCIDENTS}, false), "coverage.missing",
        "host conflicts before the last 256");
}

TEST_WITH(a_service_outside_the_examined_namespaces_is_not_missing, setup, teardown)
{
    struct app other = {"other", "pg", "", ""};

    (void)put(KIND_NAMESPACE, "", "other", "{}");
    (void)put_service(&other, 8080);
    run(&other, "args: [serve]");
    (void)put(KIND_SERVICE, "data", "db",
        "spec: {type: ExternalName, externalName: pg.other.svc.cluster.local}");
    assert_null(tree_at(report(0, false), "cause"));
}

TEST_WITH(reported_failures_with_one_cause_differ_in_the_second_half_of_their_ids, setup, teardown)
{
    const uint64_t change = put_service(&web, 9999);
    const struct doc *first = report(0, false), *second;
    struct bytes a, b;

    (void)put_settings(&db, "MODE: safe");
    second = report(0, false);
    expect_cause(first, change);
    expect_cause(second, change);
    a = tree_text(first, "id");
    b = tree_text(second, "id");
    assert_memory_equal(a.base, b.base, 4);
    assert_memory_not_equal(a.base + 4, b.base + 4, 4);
}
