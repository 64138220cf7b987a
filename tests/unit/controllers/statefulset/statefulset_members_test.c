/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/statefulset/statefulset_members.h"

#include "base/text.h"
#include "controllers/lookup.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "support/fresh_reconcile.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

#define FORMAT(...) ((const char *)text_format(&rig.arena, __VA_ARGS__).base)
#define UID "11111111-1111-4111-8111-111111111111"

enum { REPLICAS = 34, STEPS = 300 };

static struct crew_rig rig;
static struct dice dice;
static unsigned cached; /* Reconciles that found a cache. */

static unsigned roll(unsigned count)
{
    return (unsigned)dice_below(&dice, count);
}

static enum err compare(const struct reactor_input *input, struct reaction *out_reaction)
{
    cached += key_cache_get(*input->memory, input->key) != NULL;
    return fresh_reconcile_compare(&statefulset_reactor, input, out_reaction);
}

static void change_set(const char *policy)
{
    struct tree tree = {.arena = &rig.arena};
    struct doc before = crew_rig_get(&rig, "statefulsets", "a-set"), set;
    unsigned replicas = REPLICAS - 3 + roll(8), start = roll(4) == 0, seconds = roll(3) / 2 * 5;
    unsigned partition = roll(3) / 2 * (REPLICAS - 6), unavailable = 1 + roll(3) * 3;
    const char *retention = roll(2) == 0 ? "Retain" : "Delete";

    crew_rig_put(&rig,
        FORMAT("{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: a-set, uid: " UID "}, "
               "spec: {podManagementPolicy: %s, replicas: %u, ordinals: {start: %u}, "
               "minReadySeconds: %u, revisionHistoryLimit: 0, updateStrategy: {rollingUpdate: "
               "{partition: %u, maxUnavailable: %u}}, persistentVolumeClaimRetentionPolicy: "
               "{whenDeleted: %s, whenScaled: Delete}, volumeClaimTemplates: [{metadata: {name: "
               "my-data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: "
               "1Gi}}}}], selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: "
               "a}}, spec: {containers: [{name: c, image: v%u}]}}}}",
            policy, replicas, start, seconds, partition, unavailable, retention, roll(3)));
    if (tree_at(&before, "status") != NULL) {
        set = crew_rig_get(&rig, "statefulsets", "a-set");
        tree_set(&tree, &set, "status", *tree_at(&before, "status"));
        crew_rig_put_doc(&rig, builtin_kind(KIND_STATEFUL_SET), set);
    }
}

static void report(struct doc pod, const char *phase, const char *ready)
{
    struct tree tree = {.arena = &rig.arena};
    struct doc now = lookup_now(&(struct reactor_input){.now_ms = rig.now_ms}, &tree);

    tree_set(&tree, tree_object_in(&tree, &pod, "spec"), "nodeName", doc_text("node"));
    tree_set(&tree, &pod, "status",
        wire_vector_json(FORMAT("{\"phase\":\"%s\",\"conditions\":[{\"type\":\"Ready\",\"status\":"
                                "\"%s\",\"lastTransitionTime\":\"%.*s\"}]}",
                             phase, ready, TEXT_OF(doc_bytes(&now))),
            &rig.arena));
    crew_rig_put_doc(&rig, builtin_kind(KIND_POD), pod);
}

/* Like the nodes: remove the deleted pods, and make the others ready. Also remove released ones. */
static void run_pods(void)
{
    for (unsigned number = 0; number < REPLICAS + 6; number++) {
        const char *name = FORMAT("a-set-%u", number);
        struct doc pod = crew_rig_get(&rig, "pods", name);

        if (pod.type == DOC_NULL) {
            continue;
        }
        if (tree_at(&pod, "metadata.deletionTimestamp") != NULL ||
            tree_count(tree_at(&pod, "metadata.ownerReferences")) == 0) {
            crew_rig_drop(&rig, "pods", name);
        } else if (!text_is(tree_text(&pod, "status.conditions.0.status"), "True")) {
            report(pod, "Running", "True");
        }
    }
}

static void change_pod(void)
{
    struct tree tree = {.arena = &rig.arena};
    const char *name = FORMAT("a-set-%u", roll(REPLICAS));
    struct doc pod = crew_rig_get(&rig, "pods", name);
    unsigned choice = roll(16);

    if (pod.type == DOC_NULL) {
        return;
    }
    if (choice == 0) {
        crew_rig_drop(&rig, "pods", name);
        return;
    }
    if (choice == 1) {
        tree_set(&tree, tree_object_in(&tree, &pod, "metadata"), "labels", doc_object());
    } else if (choice == 2) {
        tree_set(&tree, tree_object_in(&tree, &pod, "metadata"), "ownerReferences", doc_array());
    }
    report(pod, choice == 3 ? "Failed" : "Running", choice < 10 ? "False" : "True");
}

static void change_claim(void)
{
    static const char *const owners[] = {"[]",
        "[{\"apiVersion\":\"apps/v1\",\"kind\":\"StatefulSet\",\"name\":\"a-set\",\"uid\":\"" UID
        "\",\"controller\":true}]",
        "[{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"name\":\"other\",\"uid\":"
        "\"21111111-1111-4111-8111-111111111111\",\"controller\":true}]"};
    struct tree tree = {.arena = &rig.arena};
    const char *name = FORMAT("my-data-a-set-%u", roll(REPLICAS));
    struct doc claim = crew_rig_get(&rig, "persistentvolumeclaims", name);

    if (claim.type == DOC_NULL) {
        return;
    }
    if (roll(4) == 0) {
        crew_rig_drop(&rig, "persistentvolumeclaims", name);
        return;
    }
    tree_set(&tree, tree_object_in(&tree, &claim, "metadata"), "ownerReferences",
        wire_vector_json(owners[roll(3)], &rig.arena));
    crew_rig_put_doc(&rig, builtin_kind(KIND_PERSISTENT_VOLUME_CLAIM), claim);
}

static void change_randomly(const char *policy)
{
    struct reactor compared = statefulset_reactor;

    compared.react = compare;
    cached = 0;
    dice = dice_start("statefulset_members", 1);
    crew_rig_lead(&rig, (const struct reactor *const[]){&compared}, 1);
    change_set("Parallel"); /* Start with all pods. */
    crew_rig_settle(&rig);
    run_pods();
    change_set(policy);
    for (unsigned step = 0; step < STEPS; step++) {
        unsigned choice = roll(100);

        if (choice < 4) {
            change_set(policy);
        } else if (choice < 6) {
            rig.jump_ms -= 4000;
        } else if (choice < 25) {
            rig.now_ms += 3000;
        } else if (choice < 40) {
            change_claim();
        } else if (choice < 70) {
            change_pod();
        } else {
            run_pods();
        }
        if (roll(3) > 0) {
            crew_rig_settle(&rig);
        }
        arena_reset(&rig.arena);
    }
    assert_in_range(cached, STEPS / 4, UINT32_MAX);
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
}

TEST(the_cache_of_a_parallel_set_gives_the_decisions_of_a_full_reconcile)
{
    change_randomly("Parallel");
}

TEST(the_cache_of_an_ordered_set_gives_the_decisions_of_a_full_reconcile)
{
    change_randomly("OrderedReady");
}
