/* SPDX-License-Identifier: Apache-2.0 */
#include "api/history/exchange_rollback_breakage.h"

#include <stdio.h>

#include "base/text.h"
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define SHOP ROLLBACK_RIG_SHOP
#define SERVICES "\"objects\":[{\"type\":\"svc\",\"namespace\":\"shop\",\"name\":\"web\"}]"
#define LATE "\"objects\":[{\"resource\":\"namespaces\",\"name\":\"late\"}]"
#define INGRESS(service)                                                                           \
    "spec: {rules: [{host: shop.example, http: {paths: [{path: /, pathType: Prefix, backend: "     \
    "{service: {name: " service ", port: {number: 80}}}}]}}]}"

enum { TEXT_SIZE = 512 };

/* The Service is newer than the target, and an Ingress needs it. */
static void publish_web(void)
{
    rollback_rig_create("deployments/web",
        "spec: {selector: {matchLabels: {app: web}}, template: {metadata: "
        "{labels: {app: web}}, " ROLLBACK_RIG_POD "}}");
    rollback_rig_mark();
    rollback_rig_create("services/web", "spec: {selector: {app: web}, ports: [{port: 80}]}");
    rollback_rig_create("ingresses/web", INGRESS("web"));
    rollback_rig_settle();
}

/* The members of a request for exactly the plan that a dry run has now. */
static const char *preview(const char *members)
{
    rollback_rig_ask(
        (const char *)text_format(&rollback_rig.arena, "%s,\"dryRun\":true", members).base, 200);
    return (const char *)text_format(&rollback_rig.arena, "%s,\"plan\":\"%.*s\"", members,
        TEXT_OF(api_answer_text(&rollback_rig.answer, "plan")))
        .base;
}

TEST_WITH(a_plan_that_breaks_what_works_is_refused, rollback_rig_setup, rollback_rig_teardown)
{
    publish_web();
    (void)preview(SERVICES);
    assert_true(rollback_rig_says("\"breaks\":1"));
    rollback_rig_ask(SERVICES, 409);
    assert_true(rollback_rig_says("--allow-breakage (allowBreakage in the API):\\ningress/web: "));
    assert_string_equal(rollback_rig_field("services/web", "metadata.name"), "web");
    rollback_rig_ask(SERVICES ",\"allowBreakage\":true", 200);
    assert_true(rollback_rig_says("\"blocks\":true"));
    assert_string_equal(rollback_rig_field("services/web", "metadata.name"), "absent");
}

TEST_WITH(an_annotation_accepts_a_finding, rollback_rig_setup, rollback_rig_teardown)
{
    char patch[TEXT_SIZE];

    publish_web();
    (void)preview(SERVICES);
    (void)snprintf(patch, sizeof patch,
        "{\"metadata\":{\"annotations\":{\"reckon.dev/accept-breakage\":\"%.*s: unused\"}}}",
        TEXT_OF(tree_text(&tree_at(&rollback_rig.answer.doc, "breakage")->elements[0], "id")));
    rollback_rig_patch("ingresses/web", patch);
    rollback_rig_ask(SERVICES, 200);
}

TEST_WITH(a_plan_id_allows_only_what_was_shown, rollback_rig_setup, rollback_rig_teardown)
{
    const char *request;

    publish_web();
    request = preview(SERVICES ",\"allowBreakage\":true");
    rollback_rig_create("ingresses/second", INGRESS("web"));
    rollback_rig_ask(request, 409);
    assert_true(rollback_rig_says("is out of date"));
    rollback_rig_ask(preview(SERVICES ",\"allowBreakage\":true"), 200);
}

TEST_WITH(
    a_recreated_object_is_refused_only_if_others_suffer, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("ingresses/old", INGRESS("missing"));
    rollback_rig_mark();
    rollback_rig_delete("ingresses/old");
    rollback_rig_create("ingresses/new", INGRESS("other"));
    rollback_rig_ask(SHOP ",\"onlyGone\":true", 409);
    assert_true(rollback_rig_says("it takes requests for shop.example"));
    rollback_rig_delete("ingresses/new");
    rollback_rig_ask(SHOP ",\"onlyGone\":true", 200);
    assert_true(rollback_rig_says("\"when\":\"now\""));
}

static void create_in_late(const char *path, const char *body)
{
    api_answer_deinit(&rollback_rig.answer);
    api_rig_request(&rollback_rig.api, "POST", path, "Content-Type: application/yaml\r\n",
        bytes_of_string(body), &rollback_rig.answer);
    assert_int_equal(rollback_rig.answer.code, 201);
    rollback_rig_settle();
}

TEST_WITH(a_plan_id_covers_what_goes_with_a_namespace, rollback_rig_setup, rollback_rig_teardown)
{
    const char *request;

    rollback_rig_mark();
    api_rig_make_namespace(&rollback_rig.api, "late");
    rollback_rig_settle();
    request = preview(LATE);
    create_in_late("/api/v1/namespaces/late/secrets", "{metadata: {name: key}}");
    rollback_rig_ask(request, 409);
    request = preview(LATE);
    create_in_late("/api/v1/namespaces/late/pods", "{metadata: {name: p}, " ROLLBACK_RIG_POD "}");
    rollback_rig_ask(request, 409);
    request = preview(LATE);
    create_in_late("/api/v1/namespaces/late/events",
        "{metadata: {name: e}, involvedObject: {namespace: late}}");
    rollback_rig_create("secrets/elsewhere", "");
    rollback_rig_ask(request, 200);
}
