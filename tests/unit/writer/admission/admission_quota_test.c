/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/admission_quota.h"

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/schema_decode.h"
#include "state/level.h"
#include "state/object_doc.h"
#include "state/quota/quota_charge.h"
#include "support/case_text.h"
#include "support/crew_rig.h"
#include "unit/unit.h"
#include "writer/batch/command_batch.h"
#include "writer/writing.h"

enum { SALT_SIZE = 16 };

static struct crew_rig rig;

/* A command being built from one view. */
struct making {
    struct arena arena;
    struct view *view;
    struct writing writing;
};

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_init(&rig, NULL, 0);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

static void fill_chance(void *data, void *base, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        ((uint8_t *)base)[i] = (uint8_t)dice_next(data);
    }
}

static void making_deinit(struct making *making)
{
    view_release(&making->view);
    arena_deinit(&making->arena);
}

static void begin(struct making *making)
{
    struct writing_source source = {.now_ms = rig.now_ms,
        .on_chance_wanted = fill_chance,
        .data = &rig.dice,
        .arena = &making->arena};

    arena_init(&making->arena, 16 << 20);
    making->view = state_view(rig.state);
    source.view = making->view;
    writing_init(&making->writing, &source);
}

static enum err create(struct making *making, enum builtin kind, const char *yaml)
{
    struct doc raw, object;

    assert_int_equal(doc_yaml_decode(bytes_of_string(yaml), &making->arena, &raw, NULL), ERR_OK);
    assert_int_equal(
        schema_decode(builtin_kind(kind)->object, &raw, &making->arena, &object, NULL, NULL),
        ERR_OK);
    return writing_create(&making->writing, builtin_kind(kind), &object);
}

static enum err remove_named(struct making *making, enum builtin builtin, const char *name)
{
    const struct schema_kind *kind = builtin_kind(builtin);
    struct object_key key = object_key_of(kind->group, kind->plural, "default", name);
    struct object *object = view_get(making->view, &key);
    struct removal_options options = {0};
    enum removal_outcome outcome;
    struct doc doc;

    assert_non_null(object);
    assert_int_equal(object_doc_of(object, kind, 0, &making->arena, &doc), ERR_OK);
    return writing_remove(&making->writing, kind, object, &options, &doc, &outcome);
}

/* Apply the command and return its result. */
static enum err commit(struct making *making)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = COMMAND_SIZE_MAX + SALT_SIZE};

    assert_int_equal(writing_encode(&making->writing, &body), ERR_OK);
    return crew_rig_apply(&rig, buffer_bytes(&body));
}

static void assert_used(const char *path, const char *expected)
{
    struct doc quota = crew_rig_get(&rig, "resourcequotas", "q");

    assert_string_equal(crew_rig_text(&rig, tree_at(&quota, "status.used"), path), expected);
}

static void limit(const char *hard)
{
    char yaml[256];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: ResourceQuota, metadata: {name: q, namespace: default}, spec: "
        "{hard: %s}}",
        hard);
    (void)crew_rig_put(&rig, yaml);
}

TEST_WITH(quota_usage_is_updated_in_the_same_entry, setup, teardown)
{
    AUTO(making_deinit) struct making first = {0}, second = {0};

    crew_rig_put(
        &rig, "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: default}}");
    limit("{configmaps: '3'}");
    begin(&first);
    assert_int_equal(
        create(&first, KIND_CONFIG_MAP, "{metadata: {name: b, namespace: default}}"), ERR_OK);
    assert_int_equal(
        create(&first, KIND_CONFIG_MAP, "{metadata: {name: c, namespace: default}}"), ERR_OK);
    assert_int_equal(first.writing.count, 3);
    assert_int_equal(commit(&first), ERR_OK);
    assert_used("configmaps", "3");
    begin(&second);
    assert_int_equal(remove_named(&second, KIND_CONFIG_MAP, "a"), ERR_OK);
    assert_int_equal(remove_named(&second, KIND_CONFIG_MAP, "c"), ERR_OK);
    assert_int_equal(commit(&second), ERR_OK);
    assert_used("configmaps", "1");
}

TEST_WITH(one_of_two_writes_racing_for_the_remaining_quota_fails, setup, teardown)
{
    AUTO(making_deinit) struct making first = {0}, second = {0}, again = {0};

    limit("{configmaps: '1'}");
    begin(&first);
    begin(&second);
    assert_int_equal(
        create(&first, KIND_CONFIG_MAP, "{metadata: {name: a, namespace: default}}"), ERR_OK);
    assert_int_equal(
        create(&second, KIND_CONFIG_MAP, "{metadata: {name: b, namespace: default}}"), ERR_OK);
    assert_int_equal(commit(&first), ERR_OK);
    assert_int_equal(commit(&second), ERR_CONFLICT);
    begin(&again);
    assert_int_equal(create(&again, KIND_CONFIG_MAP, "{metadata: {name: b, namespace: default}}"),
        ERR_FORBIDDEN);
    assert_true(text_is(again.writing.failure.message,
        "configmaps \"b\" is forbidden: exceeded quota: q, requested: configmaps=1, used: "
        "configmaps=1, limited: configmaps=1"));
    assert_used("configmaps", "1");
}

TEST_WITH(a_pod_must_specify_the_resources_under_quota, setup, teardown)
{
    AUTO(making_deinit) struct making making = {0}, other = {0};

    limit("{requests.cpu: '1', pods: '5'}");
    begin(&making);
    assert_int_equal(create(&making, KIND_POD,
                         "{metadata: {name: a, namespace: default}, spec: {containers: [{name: c, "
                         "image: i}]}}"),
        ERR_FORBIDDEN);
    assert_true(text_is(making.writing.failure.message,
        "pods \"a\" is forbidden: failed quota: q: must specify requests.cpu for: c"));
    begin(&other);
    assert_int_equal(create(&other, KIND_POD,
                         "{metadata: {name: a, namespace: default}, spec: {containers: [{name: c, "
                         "image: i, resources: {requests: {cpu: 1100m}}}]}}"),
        ERR_FORBIDDEN);
    assert_true(text_is(other.writing.failure.message,
        "pods \"a\" is forbidden: exceeded quota: q, requested: requests.cpu=1100m, used: "
        "requests.cpu=0, limited: requests.cpu=1"));
}

TEST_WITH(a_quota_can_be_deleted_together_with_its_objects, setup, teardown)
{
    AUTO(making_deinit) struct making making = {0};

    crew_rig_put(
        &rig, "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: default}}");
    crew_rig_put(
        &rig, "{apiVersion: v1, kind: ConfigMap, metadata: {name: b, namespace: default}}");
    limit("{configmaps: '3'}");
    begin(&making);
    assert_int_equal(remove_named(&making, KIND_CONFIG_MAP, "a"), ERR_OK);
    assert_int_equal(remove_named(&making, KIND_RESOURCE_QUOTA, "q"), ERR_OK);
    assert_int_equal(remove_named(&making, KIND_CONFIG_MAP, "b"), ERR_OK);
    assert_int_equal(making.writing.count, 3);
    assert_int_equal(commit(&making), ERR_OK);
    assert_int_equal(crew_rig_count(&rig, "resourcequotas"), 0);
}

TEST_WITH(nothing_is_counted_in_a_terminating_namespace, setup, teardown)
{
    AUTO(making_deinit) struct making making = {0};

    crew_rig_put(
        &rig, "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: default}}");
    limit("{configmaps: '3'}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Namespace, metadata: {name: default, "
                       "deletionTimestamp: '2026-01-01T00:00:00Z'}}");
    begin(&making);
    assert_int_equal(remove_named(&making, KIND_CONFIG_MAP, "a"), ERR_OK);
    assert_int_equal(making.writing.count, 1);
}

#define CPU(amount) "spec: {containers: [{name: c, resources: {requests: {cpu: '" amount "'}}}]}"
#define NO_CPU "spec: {containers: [{name: c}]}"

static void put(const char *kind, const char *name, const char *fields)
{
    crew_rig_put(
        &rig, PRINTED("{apiVersion: v1, kind: %s, metadata: {namespace: default, name: %s}, %s}",
                  kind, name, fields));
}

/* Recount a quota at second 100. Returns when the next pod stops counting. */
static int64_t assert_counted(const char *spec, const char *used)
{
    const struct object_key key = object_key_of("", "resourcequotas", "default", "q");
    AUTO(view_release) struct view *view = NULL;
    struct admission_quota_item quota;
    bool is_counted;
    struct doc doc;
    int64_t end;

    put("ResourceQuota", "q", PRINTED("spec: {%s}", spec));
    view = state_view(rig.state);
    assert_true(admission_quota_is_kept(view, key.namespace));
    assert_false(admission_quota_is_kept(view, bytes_of_string("other")));
    assert_false(admission_quota_is_kept(view, bytes_of_string("")));
    assert_int_equal(
        admission_quota_read(view_get(view, &key), yaml_doc_tree(), &quota, &is_counted), ERR_OK);
    assert_int_equal(admission_quota_count(view, yaml_doc_tree(), 100, &quota, &end), ERR_OK);
    doc = admission_quota_doc(yaml_doc_tree(), &quota);
    yaml_doc_assert(tree_at(&doc, "status.used"), used);
    return end;
}

TEST_WITH(a_recount_reads_amounts_and_obeys_scopes, setup, teardown)
{
    put("Pod", "a", CPU("3"));
    put("Service", "a", "spec: {type: ClusterIP}");
    put("PersistentVolumeClaim", "a", "spec: {resources: {requests: {storage: 2Gi}}}");
    crew_rig_put(&rig, "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: "
                       "{name: a, namespace: default}}");
    assert_counted("hard: {cpu: '9', requests.storage: 9Gi, services.loadbalancers: '9'}",
        "{cpu: '3', requests.storage: 2Gi, services.loadbalancers: '0'}");
    assert_counted("hard: {count/horizontalpodautoscalers.autoscaling: '9'}",
        "{count/horizontalpodautoscalers.autoscaling: '1'}");
    put("ConfigMap", "a", "");
    assert_counted("hard: {count/configmaps: '9', pods: '9'}, scopes: [BestEffort]",
        "{count/configmaps: '0', pods: '0'}");
    assert_counted("hard: {count/configmaps: '9'}, scopeSelector: {matchExpressions: [{scopeName: "
                   "BestEffort, operator: Exists}]}",
        "{count/configmaps: '0'}");
    assert_counted("", "{}");
}

TEST_WITH(a_recount_finds_the_next_end_of_a_grace_period, setup, teardown)
{
    static const int rows[] = {300, 200, 400, 50};

    FOR_ROWS (rows) {
        put("Pod",
            PRINTED(
                "p%zu, deletionTimestamp: '1970-01-01T00:00:01Z', deletionGracePeriodSeconds: %d",
                row, rows[row]),
            NO_CPU);
    }
    assert_in_range(assert_counted("hard: {pods: '9'}", "{pods: '3'}"), 201, 202);
}

static const struct doc *pod_of(const char *fields)
{
    return fields == NULL ? NULL
                          : yaml_doc("{metadata: {name: p, namespace: default}, %s}", fields);
}

#define OVERDRAWN "spec: {hard: {cpu: '1'}}, status: {used: {cpu: '5'}}"

/* Fields that make an object use something other than 1 of the resources in AMOUNTS. */
static const char *fields_of(const struct schema_kind *kind)
{
    switch (kind->builtin) {
    case KIND_POD:
        return CPU("3");
    case KIND_SERVICE:
        return "spec: {type: NodePort, ports: [{port: 1}, {port: 2}]}";
    case KIND_PERSISTENT_VOLUME_CLAIM:
        return "spec: {resources: {requests: {storage: 2Gi}}}";
    case KIND_RESOURCE_CLAIM:
        return "spec: {devices: {requests: [{name: a, exactly: {deviceClassName: gpu, count: "
               "4}}]}}";
    default:
        return "";
    }
}

#define AMOUNTS                                                                                    \
    "cpu: '9', services.nodeports: '9', services.loadbalancers: '9', requests.storage: 9Gi, "      \
    "fast.storageclass.storage.k8s.io/persistentvolumeclaims: '9', "                               \
    "gpu.deviceclass.resource.k8s.io/devices: '9', nic.deviceclass.resource.k8s.io/devices: '9'"

static void assert_recount_equals_charges(const struct schema_kind *kind)
{
    const struct object_key key = object_key_of("", "resourcequotas", "default", "q");
    AUTO(making_deinit) struct making making = {0};
    AUTO(view_release) struct view *view = NULL;
    struct admission_quota_item counted, *charged;
    bool is_counted;
    int64_t end;

    put("ResourceQuota", "q",
        PRINTED("spec: {hard: {" AMOUNTS ", count/%s%s%s: '9'}}", kind->plural,
            kind->group[0] == '\0' ? "" : ".", kind->group));
    begin(&making);
    for (unsigned i = 0; i < 2; i++) {
        struct doc object =
            *yaml_doc("{metadata: {namespace: default, name: o%u}, %s}", i, fields_of(kind));

        assert_int_equal(
            admission_quota_charge(&making.writing, kind, NULL, &object, false), ERR_OK);
        crew_rig_put_doc(&rig, kind, object);
    }
    charged = &making.writing.admission_quota.pages->quotas[0];
    view = state_view(rig.state);
    assert_int_equal(
        admission_quota_read(view_get(view, &key), yaml_doc_tree(), &counted, &is_counted), ERR_OK);
    assert_int_equal(admission_quota_count(view, yaml_doc_tree(), 100, &counted, &end), ERR_OK);
    for (uint32_t i = 0; i < counted.lines_count; i++) {
        if (quantity_compare(&counted.lines[i].used, &charged->lines[i].used) != 0) {
            fail_msg("%s: the recount of %.*s differs from the charges", kind->plural,
                TEXT_OF(counted.lines[i].resource));
        }
    }
}

TEST(a_recount_equals_the_sum_of_the_charges_for_every_kind)
{
    size_t count, tested = 0;
    const struct schema_kind *kinds = schema_kinds(&count);

    for (size_t i = 0; i < count; i++) {
        const struct object_key key = object_key_of(kinds[i].stored_group, kinds[i].plural, "", "");

        if (kinds[i].is_namespaced && kinds[i].list != NULL && object_doc_kind(&key) == &kinds[i]) {
            crew_rig_init(&rig, NULL, 0);
            assert_recount_equals_charges(&kinds[i]);
            crew_rig_deinit(&rig);
            tested++;
        }
    }
    assert_true(tested >= 25);
}

TEST_WITH(only_requested_growth_and_new_unspecified_pods_are_denied, setup, teardown)
{
    static const struct {
        const char *quota, *old, *now;
        bool is_asked;
        enum err result;
    } rows[] = {
        {OVERDRAWN, CPU("1"), CPU("2"), true, ERR_FORBIDDEN},
        {OVERDRAWN, CPU("1"), CPU("2"), false, ERR_OK},
        {OVERDRAWN, CPU("2"), CPU("1"), true, ERR_OK},
        {OVERDRAWN, NULL, NO_CPU, true, ERR_FORBIDDEN},
        {OVERDRAWN, NULL, NO_CPU, false, ERR_OK},
        {OVERDRAWN, NO_CPU, NO_CPU, true, ERR_OK},
        {"spec: {hard: {cpu: '1'}, scopes: [Terminating]}", NULL, NO_CPU, true, ERR_OK},
        /* An incomplete status is recounted. */
        {"spec: {hard: {cpu: '1', pods: '1'}}, status: {used: {pods: '1'}}", NULL, CPU("1"), true,
            ERR_OK},
    };

    FOR_ROWS (rows) {
        AUTO(making_deinit) struct making making = {0};

        put("ResourceQuota", "q", rows[row].quota);
        begin(&making);
        ASSERT_ROW(
            admission_quota_charge(&making.writing, builtin_kind(KIND_POD), pod_of(rows[row].old),
                pod_of(rows[row].now), rows[row].is_asked) == rows[row].result);
    }
}

TEST_WITH(deleting_one_quota_keeps_the_usage_of_another, setup, teardown)
{
    AUTO(making_deinit) struct making making = {0};

    limit("{configmaps: '3'}");
    put("ResourceQuota", "other", "spec: {hard: {pods: '1'}}");
    begin(&making);
    assert_int_equal(
        create(&making, KIND_CONFIG_MAP, "{metadata: {name: a, namespace: default}}"), ERR_OK);
    assert_int_equal(remove_named(&making, KIND_RESOURCE_QUOTA, "other"), ERR_OK);
    assert_int_equal(commit(&making), ERR_OK);
    assert_used("configmaps", "1");
}

TEST_WITH(a_quota_that_the_command_deletes_no_longer_limits_it, setup, teardown)
{
    AUTO(making_deinit) struct making making = {0};

    limit("{configmaps: '0'}");
    begin(&making);
    assert_int_equal(create(&making, KIND_NODE, "{metadata: {name: a}}"), ERR_OK);
    assert_int_equal(remove_named(&making, KIND_RESOURCE_QUOTA, "q"), ERR_OK);
    assert_int_equal(
        create(&making, KIND_CONFIG_MAP, "{metadata: {name: a, namespace: default}}"), ERR_OK);
}

TEST_WITH(nothing_is_counted_without_the_namespace, setup, teardown)
{
    AUTO(making_deinit) struct making making = {0};

    crew_rig_put(&rig, "{apiVersion: v1, kind: ResourceQuota, metadata: {name: q, namespace: "
                       "gone}, spec: {hard: {pods: '0'}}}");
    begin(&making);
    assert_int_equal(admission_quota_charge(&making.writing, builtin_kind(KIND_POD), NULL,
                         yaml_doc("{metadata: {namespace: gone}}"), true),
        ERR_OK);
}

TEST_WITH(only_pods_must_specify_resources, setup, teardown)
{
    AUTO(making_deinit) struct making making = {0};

    limit("{cpu: '1', count/podtemplates: '1'}");
    begin(&making);
    assert_int_equal(admission_quota_charge(&making.writing, builtin_kind(KIND_POD_TEMPLATE), NULL,
                         pod_of(NO_CPU), true),
        ERR_OK);
}

TEST_WITH(usage_is_stored_when_only_a_later_resource_changes, setup, teardown)
{
    AUTO(making_deinit) struct making making = {0};

    limit("{configmaps: '1', secrets: '1'}");
    begin(&making);
    assert_int_equal(
        create(&making, KIND_SECRET, "{metadata: {name: a, namespace: default}}"), ERR_OK);
    assert_int_equal(commit(&making), ERR_OK);
    assert_used("secrets", "1");
}

#define COUNTED "status: {hard: {secrets: '9'}, used: {secrets: '4'}}"

static void set_level(unsigned level)
{
    AUTO(buffer_deinit) struct buffer record = {.size_max = 256}, body = {.size_max = 1024};
    const struct object_key key = object_key_of(LEVEL_GROUP, LEVEL_RESOURCE, "", LEVEL_CLUSTER);
    const uint8_t salt[SALT_SIZE] = {0};

    assert_int_equal(level_encode(&(struct level_record){.level = level}, &record), ERR_OK);
    assert_int_equal(buffer_append(&body, salt, sizeof salt), ERR_OK);
    assert_int_equal(command_encode(&(struct operation){.kind = OPERATION_PUT,
                                        .key = key,
                                        .uid = object_uid(state_get(rig.state, &key)),
                                        .payload = buffer_bytes(&record)},
                         1, &body),
        ERR_OK);
    assert_int_equal(crew_rig_apply(&rig, buffer_bytes(&body)), ERR_OK);
}

/* Merge the command as `reckon apply` does. Returns whether the quota's operation is a charge. */
static bool is_merged_as_charge(struct making *making)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = COMMAND_SIZE_MAX};
    AUTO(command_batch_deinit) struct command_batch batch = {0};
    struct writing merged;

    writing_init(&merged, &making->writing.source);
    command_batch_init(&batch, &merged);
    assert_int_equal(writing_encode(&making->writing, &body), ERR_OK);
    assert_int_equal(
        command_batch_add(&batch, bytes_of(body.base + SALT_SIZE, body.size - SALT_SIZE)), ERR_OK);
    assert_int_equal(command_batch_merge(&batch), ERR_OK);
    return quota_charge_is(&merged.operations[1]);
}

TEST_WITH(usage_is_charged_if_all_servers_can_and_the_status_is_current, setup, teardown)
{
    static const struct {
        const char *quota, *used;
        unsigned level;
        bool is_charge;
    } rows[] = {
        {"spec: {hard: {secrets: '9'}}, " COUNTED, "5", LEVEL_CHARGES, true},
        {"spec: {hard: {secrets: '9'}}, " COUNTED, "5", LEVEL_MANAGERS, false},
        {"spec: {hard: {secrets: '8'}}, " COUNTED, "5", LEVEL_CHARGES, false},
        {"spec: {hard: {secrets: '9'}}, status: {hard: {secrets: '9'}, used: {pods: '4'}}", "1",
            LEVEL_CHARGES, false},
        {"spec: {hard: {secrets: '9'}}, status: {hard: {secrets: '9'}, used: {pods: '4', secrets: "
         "'4'}}",
            "5", LEVEL_CHARGES, false},
    };

    FOR_ROWS (rows) {
        AUTO(making_deinit) struct making making = {0};

        set_level(rows[row].level);
        put("ResourceQuota", "q", rows[row].quota);
        begin(&making);
        ASSERT_ROW(
            create(&making, KIND_SECRET, "{metadata: {name: a, namespace: default}}") == ERR_OK);
        ASSERT_ROW(is_merged_as_charge(&making) == rows[row].is_charge);
        ASSERT_ROW(commit(&making) == ERR_OK);
        ASSERT_ROW(quota_charge_is(&making.writing.operations[1]) == rows[row].is_charge);
        assert_used("secrets", rows[row].used);
        crew_rig_drop(&rig, "secrets", "a");
    }
}

static void remove_pod(int64_t grace_seconds)
{
    const struct object_key key = object_key_of("", "pods", "default", "p");
    const struct removal_options options = {
        .grace_seconds = grace_seconds, .now = (int64_t)(rig.now_ms / 1000), .marks_first = true};
    AUTO(making_deinit) struct making making = {0};
    const struct schema_kind *kind = builtin_kind(KIND_POD);
    enum removal_outcome outcome;
    struct doc doc;

    begin(&making);
    assert_int_equal(
        object_doc_of(view_get(making.view, &key), kind, 0, &making.arena, &doc), ERR_OK);
    assert_int_equal(writing_remove(&making.writing, kind, view_get(making.view, &key), &options,
                         &doc, &outcome),
        ERR_OK);
    assert_int_equal(commit(&making), ERR_OK);
}

/* The second deletion comes 3 s after the first, as that of a node whose pod took time to stop. */
TEST_WITH(a_pod_is_released_once_when_its_grace_period_is_ended, setup, teardown)
{
    static const struct {
        int64_t first_grace_s;
        const char *used_between;
    } rows[] = {{30, "1"}, {0, "0"}};

    FOR_ROWS (rows) {
        put("Pod", "p", "spec: {nodeName: one, containers: [{name: c}]}");
        put("ResourceQuota", "q",
            "spec: {hard: {pods: '9'}}, status: {hard: {pods: '9'}, used: {pods: '1'}}");
        remove_pod(rows[row].first_grace_s);
        assert_used("pods", rows[row].used_between);
        rig.now_ms += 3000;
        remove_pod(0);
        assert_int_equal(crew_rig_count(&rig, "pods"), 0);
        assert_used("pods", "0");
    }
}
