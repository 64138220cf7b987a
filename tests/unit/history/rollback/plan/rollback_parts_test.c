/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/plan/rollback_parts.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/uuid.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define POD "spec: {containers: [{name: c, image: i, envFrom: [{configMapRef: {name: read}}]}]}"
#define WORKLOAD                                                                                   \
    "spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, " POD "}}"

enum { STEPS_MAX = 16 };

static struct crew_rig rig;
static struct arena arena;
static struct view *then, *now;
static const char *postponed; /* The name of the object that admission refuses for now. */

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    postponed = "";
    crew_rig_init(&rig, NULL, 0);
    arena_init(&arena, 64 << 20);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    view_release(&then);
    view_release(&now);
    arena_deinit(&arena);
    crew_rig_deinit(&rig);
    return 0;
}

/* Put an object into the namespace "shop", and return a reference to it for a dependent. */
static const char *put(const char *type, const char *name, const char *owner, const char *rest)
{
    AUTO(view_release) struct view *view = NULL;
    struct object_map_cursor cursor;
    const struct object *object;
    char text[1000], uid[UUID_TEXT_SIZE + 1];
    uint64_t revision;

    (void)snprintf(text, sizeof text,
        "{%s, metadata: {name: %s, namespace: shop, ownerReferences: [%s]}%s%s}", type, name, owner,
        rest[0] != '\0' ? ", " : "", rest);
    revision = crew_rig_put(&rig, text);
    view = state_view(rig.state);
    object_map_seek(&cursor, view_map(view), bytes_of(NULL, 0));
    while (object_revision(object = object_map_next(&cursor)) != revision) {
    }
    uuid_write(object_uid(object), uid);
    return (const char *)text_format(
        &arena, "{%s, name: %s, uid: %s, controller: true}%c", type, name, uid, '\0')
        .base;
}

/* Plan the way from `now` to `then` in the smallest parts, and list their steps: "a b | c". */
static const char *divide(struct rollback_parts_options options)
{
    static const size_t sizes[STEPS_MAX] = {1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1};
    static char text[1000];
    const struct rollback_source source = {.then = then,
        .now = now,
        .arena = &arena,
        .now_text = bytes_of_string("2026-12-21T02:06:05Z")};
    uint32_t parts[STEPS_MAX], count = 0;
    struct rollback plan;
    size_t size = 0;

    assert_int_equal(
        rollback_plan(&plan, &source, &(struct rollback_scope){0},
            &(struct rollback_options){.restarts = options.restarts, .replaces = true}),
        ERR_OK);
    assert_in_range(plan.count, 1, STEPS_MAX);
    for (uint32_t i = 0; i < plan.count; i++) {
        plan.steps[i].awaits_admission = text_is(plan.steps[i].key.name, postponed);
    }
    options.sizes = sizes;
    assert_int_equal(rollback_parts_assign(&plan, &options, parts, &count), ERR_OK);
    for (uint32_t part = 0; part < count; part++) {
        for (uint32_t i = 0; i < plan.count; i++) {
            if (parts[i] == part) {
                size += (size_t)snprintf(
                    text + size, sizeof text - size, "%.*s ", TEXT_OF(plan.steps[i].key.name));
            }
        }
        size += (size_t)snprintf(text + size, sizeof text - size, "| ");
    }
    text[size - strlen(" | ")] = '\0';
    return text;
}

#define CORE(kind) "apiVersion: v1, kind: " kind
#define APPS(kind) "apiVersion: apps/v1, kind: " kind

TEST_WITH(data_comes_before_workloads_and_dependents_stay_with_their_owner, setup, teardown)
{
    now = state_view(rig.state);
    (void)crew_rig_put(&rig, "{" CORE("Namespace") ", metadata: {name: shop}}");
    (void)put(CORE("ServiceAccount"), "account", "", "");
    (void)put(CORE("ResourceQuota"), "quota", "", "");
    (void)put(APPS("ReplicaSet"), "web-1", put(APPS("Deployment"), "web", "", WORKLOAD), WORKLOAD);
    (void)put(CORE("Secret"), "secret", "", "");
    then = state_view(rig.state);
    assert_string_equal(divide((struct rollback_parts_options){.size_max = 1}),
        "shop account | secret | web web-1 | quota");
    assert_null(strchr(divide((struct rollback_parts_options){.size_max = 6}), '|'));
}

TEST_WITH(a_restart_stays_with_its_cause_and_deletions_come_last, setup, teardown)
{
    const char *parts;

    (void)put(CORE("ConfigMap"), "read", "", "data: {a: old}");
    (void)put(CORE("ConfigMap"), "unread", "", "data: {a: old}");
    (void)put(CORE("Pod"), "agent-1", put(APPS("DaemonSet"), "agent", "", WORKLOAD), POD);
    then = state_view(rig.state);
    (void)put(CORE("ConfigMap"), "added", "", "");
    (void)put(CORE("ConfigMap"), "read", "", "data: {a: new}");
    (void)put(CORE("ConfigMap"), "unread", "", "data: {a: new}");
    now = state_view(rig.state);
    parts = divide((struct rollback_parts_options){.size_max = 1, .restarts = true});
    assert_string_equal(parts, "unread | read agent | added");
}

TEST_WITH(an_autoscaler_is_deleted_with_the_step_of_its_workload, setup, teardown)
{
    const char *type = "apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler";
    struct doc shop = doc_text("shop");

    (void)put(CORE("ResourceQuota"), "quota", "", "");
    (void)put(APPS("Deployment"), "web", "", WORKLOAD);
    then = state_view(rig.state);
    (void)put(CORE("ResourceQuota"), "quota", "", "spec: {hard: {pods: '9'}}");
    (void)put(APPS("Deployment"), "web", "",
        "spec: {replicas: 3, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: "
        "b}}, " POD "}}");
    (void)put(type, "own", "",
        "spec: {maxReplicas: 3, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: "
        "web}}");
    (void)put(type, "other", "",
        "spec: {maxReplicas: 3, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: "
        "api}}");
    now = state_view(rig.state);
    assert_string_equal(
        divide((struct rollback_parts_options){.size_max = 1}), "web own | quota | other");
    postponed = "own";
    assert_string_equal(
        divide((struct rollback_parts_options){.size_max = 1}), "quota | other | web own");
    assert_string_equal(
        divide((struct rollback_parts_options){.size_max = 1,
            .webhook_namespaces = {.type = DOC_ARRAY, .count = 1, .elements = &shop}}),
        "web | quota | other | own");
}

/* The plan recreates a workload that uses the ConfigMap "read", and restores two ConfigMaps. */
static void prepare_reader(const char *current)
{
    (void)put(CORE("ConfigMap"), "read", "", current);
    (void)put(CORE("ConfigMap"), "unread", "", "data: {a: new}");
    now = state_view(rig.state);
    (void)put(CORE("ConfigMap"), "read", "", "data: {a: old}");
    (void)put(CORE("ConfigMap"), "unread", "", "data: {a: old}");
    (void)put(APPS("Deployment"), "web", "", WORKLOAD);
    then = state_view(rig.state);
}

TEST_WITH(a_workload_waits_for_its_configuration_unless_it_may_serve_a_webhook, setup, teardown)
{
    struct rollback_parts_options options = {
        .size_max = STEPS_MAX, .webhook_namespaces = doc_array()};

    prepare_reader("data: {a: new}");
    postponed = "unread";
    assert_string_equal(divide(options), "read web | unread");
    postponed = "read";
    assert_string_equal(divide(options), "unread | read web");
    tree_append(&(struct tree){.arena = &arena}, &options.webhook_namespaces, doc_text("shop"));
    assert_string_equal(divide(options), "unread web | read");
}

TEST_WITH(a_workload_waits_for_the_deletion_of_replaced_configuration, setup, teardown)
{
    prepare_reader("data: {a: new}, immutable: true");
    assert_string_equal(
        divide((struct rollback_parts_options){.size_max = 1}), "unread | read web");
}
