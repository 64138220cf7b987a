/* SPDX-License-Identifier: Apache-2.0 */
#include "state/selector_index.h"

#include "base/auto.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "schema/builtin.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define PUT(...) crew_rig_put(&rig, (const char *)text_format(&rig.arena, __VA_ARGS__).base)
#define POD "{apiVersion: v1, kind: Pod, metadata: {name: %s, labels: {%s}}}"
#define SERVICE "{apiVersion: v1, kind: Service, metadata: {name: %s}, spec: {selector: {%s}}}"
#define SET "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: %s, %s}, spec: {%s}}"
#define CONTROLLED                                                                                 \
    "ownerReferences: [{apiVersion: v1, kind: A, name: a, controller: true, "                      \
    "uid: 00000000-0000-4000-8000-000000000001}]"

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_init(&rig, NULL, 0);
    return 0;
}

/* The index that was maintained must equal one that is built from the objects. */
static int teardown(void **cmocka_state)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    AUTO(index_deinit) struct index rebuilt = {0};

    (void)cmocka_state;
    index_rebuild(&rebuilt, view_map(view));
    assert_int_equal(rebuilt.map.count, view_index(view)->map.count);
    assert_int_equal(rebuilt.map.size, view_index(view)->map.size);
    crew_rig_deinit(&rig);
    return 0;
}

/* Objects are named by one letter. The result has a bit for each. */
static void on_found(void *data, const struct object *found)
{
    unsigned *letters = data, bit = 1u << (lookup_key(found).name.base[0] - 'a');

    assert_int_equal(*letters & bit, 0);
    *letters |= bit;
}

static const char *spell(unsigned letters)
{
    const char *text = "";

    for (int i = 0; letters >> i != 0; i++) {
        if (letters >> i & 1) {
            text = (const char *)text_format(&rig.arena, "%s%c", text, 'a' + i).base;
        }
    }
    return text;
}

static const char *selecting(enum builtin kind, const char *labels)
{
    AUTO(view_release) struct view *view = NULL;
    const struct object_key key = object_key_of("", "pods", "default", "pod");
    unsigned letters = 0;

    PUT(POD, "pod", labels);
    view = state_view(rig.state);
    selector_index_find(view, builtin_kind(kind), view_get(view, &key), on_found, &letters);
    return spell(letters);
}

static const char *walked(struct index_walk *walk)
{
    const struct object *object;
    unsigned letters = 0;

    while ((object = index_walk_next(walk)) != NULL) {
        on_found(&letters, object);
    }
    return spell(letters);
}

/* The orphaned ReplicaSets, narrowed by the label `app` unless that is NULL. */
static const char *orphans(const char *app)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    const struct schema_kind *kind = builtin_kind(KIND_REPLICA_SET);
    struct bytes namespace = bytes_of_string("default");
    struct index_walk walk;

    selector_index_walk_orphans(&walk, view, kind, namespace);
    if (app != NULL) {
        assert_true(selector_index_narrow(
            &walk, view, kind, namespace, bytes_of_string("app"), bytes_of_string(app)));
    }
    return walked(&walk);
}

TEST_WITH(only_selectors_whose_labels_all_match_are_found, setup, teardown)
{
    PUT(SERVICE, "a", "release: production, app: a");
    PUT(SERVICE, "b", "release: production, app: b");
    PUT(SERVICE, "c", "release: production");
    PUT(SERVICE, "d", "release: production, tier: a");
    PUT(SERVICE, "e", "release: production, app: a");
    PUT(SERVICE, "f", "pod-template-hash: x");
    PUT(SERVICE, "g", "");
    assert_string_equal(selecting(KIND_SERVICE, "release: production, app: a"), "ace");
    assert_string_equal(selecting(KIND_SERVICE, "tier: a, app: b, release: production"), "bcd");
    assert_string_equal(selecting(KIND_SERVICE, "app: a, pod-template-hash: x"), "f");
    assert_string_equal(selecting(KIND_SERVICE, ""), "");
    PUT(SERVICE, "a", "app: b");
    crew_rig_drop(&rig, "services", "c");
    assert_string_equal(selecting(KIND_SERVICE, "release: production, app: b"), "ab");
    assert_string_equal(selecting(KIND_REPLICA_SET, "release: production, app: b"), "");
}

TEST_WITH(a_workload_without_match_labels_is_always_found, setup, teardown)
{
    PUT(SET, "a", "", "selector: {matchLabels: {app: a}}");
    PUT(SET, "b", "", "selector: {matchExpressions: [{key: app, operator: Exists}]}");
    PUT(SET, "c", "namespace: other", "selector: {matchLabels: {app: a}}");
    assert_string_equal(selecting(KIND_REPLICA_SET, "app: a"), "ab");
    assert_string_equal(selecting(KIND_REPLICA_SET, ""), "b");
}

TEST_WITH(orphans_are_found_by_namespace_and_label, setup, teardown)
{
    PUT(SET, "a", "labels: {app: x}", "");
    PUT(SET, "b", "labels: {app: z}", "");
    PUT(SET, "c", "labels: {app: z}", "");
    PUT(SET, "d", "", "");
    PUT(SET, "e", "labels: {app: x}, " CONTROLLED, "");
    PUT(SET, "f", "labels: {app: x}, namespace: other", "");
    assert_string_equal(orphans(NULL), "abcd");
    assert_string_equal(orphans("x"), "a");
    PUT(SET, "a", "labels: {app: x}, " CONTROLLED, "");
    PUT(SET, "b", "labels: {app: x}", "");
    PUT(SET, "e", "labels: {app: x}", "");
    assert_string_equal(orphans("x"), "be");
    assert_string_equal(orphans("z"), "c");
}

static const char *autoscalers(const char *kind, const char *name)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    struct index_walk walk;

    selector_index_walk_autoscalers(
        &walk, view, bytes_of_string("default"), bytes_of_string(kind), bytes_of_string(name));
    return walked(&walk);
}

TEST_WITH(autoscalers_are_found_by_their_target, setup, teardown)
{
#define AUTOSCALER                                                                                 \
    "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: %s}, "           \
    "spec: {maxReplicas: 2, scaleTargetRef: {kind: %s, name: %s}}}"
    PUT(AUTOSCALER, "a", "Deployment", "web");
    PUT(AUTOSCALER, "b", "StatefulSet", "web");
    PUT(AUTOSCALER, "c", "Deployment", "db");
    assert_string_equal(autoscalers("Deployment", "web"), "a");
    PUT(AUTOSCALER, "c", "Deployment", "web");
    assert_string_equal(autoscalers("Deployment", "web"), "ac");
    assert_string_equal(autoscalers("Deployment", "db"), "");
}
