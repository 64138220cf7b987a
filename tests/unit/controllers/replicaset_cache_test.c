/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "controllers/lookup.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "state/value_index.h"
#include "support/fresh_reconcile.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

#define FORMAT(...) ((const char *)text_format(&rig.arena, __VA_ARGS__).base)

enum { STEPS = 400 };

static struct crew_rig rig;
static struct dice dice;

static unsigned roll(unsigned count)
{
    return (unsigned)dice_below(&dice, count);
}

static void change_set(void)
{
    unsigned replicas = VALUE_INDEX_REPLICAS_MIN - 1 + roll(6), seconds = roll(3) == 0 ? 0 : 5;

    crew_rig_put(&rig,
        FORMAT(
            "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: set}, spec: {replicas: %u, "
            "minReadySeconds: %u, selector: {matchLabels: {app: a}}, template: {metadata: "
            "{labels: {app: a, v: v%u}}, spec: {containers: [{name: c, image: i}]}}}}",
            replicas, seconds, roll(4) == 0));
}

static void change_pod(void)
{
    struct tree tree = {.arena = &rig.arena};
    struct doc now = lookup_now(&(struct reactor_input){.now_ms = rig.now_ms}, &tree);
    struct doc pod = crew_rig_nth(&rig, "pods", roll(crew_rig_count(&rig, "pods")));
    const char *phase = roll(40) == 0 ? "Failed" : "Running";
    unsigned choice = roll(16);

    if (choice == 0 || !text_is(tree_text(&pod, "metadata.labels.app"), "a") ||
        text_is(tree_text(&pod, "status.phase"), "Failed")) {
        crew_rig_drop(&rig, "pods", crew_rig_text(&rig, &pod, "metadata.name"));
        return;
    }
    if (choice == 1) {
        tree_set(&tree, tree_object_in(&tree, &pod, "metadata"), "labels", doc_object());
    } else if (choice == 2) {
        tree_set(&tree, tree_object_in(&tree, &pod, "metadata"), "ownerReferences", doc_array());
    }
    tree_set(&tree, &pod, "status",
        wire_vector_json(FORMAT("{\"phase\":\"%s\",\"conditions\":[{\"type\":\"Ready\",\"status\":"
                                "\"%s\",\"lastTransitionTime\":\"%.*s\"}]}",
                             phase, roll(4) == 0 ? "False" : "True", TEXT_OF(doc_bytes(&now))),
            &rig.arena));
    crew_rig_put_doc(&rig, builtin_kind(KIND_POD), pod);
}

TEST(the_cache_gives_the_decisions_of_a_full_reconcile_after_random_changes)
{
    static const struct reactor *const reactors[] = {&replicaset_reactor};
    const struct object_key key = object_key_of("apps", "replicasets", "default", "set");
    struct object_key_bytes encoded;

    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    dice = dice_start("replicaset_cache", 1);
    crew_rig_lead(&rig, reactors, 1);
    change_set();
    crew_rig_settle(&rig);
    for (unsigned step = 0; step < STEPS; step++) {
        unsigned choice = roll(100);

        if (choice < 6) {
            change_set();
        } else if (choice < 20) {
            rig.now_ms += 3000;
        } else {
            change_pod();
        }
        if (roll(3) > 0) {
            fresh_reconcile_check(&rig, &replicaset_reactor, object_key_bytes_of(&encoded));
        }
    }
    assert_in_range(rig.entries, STEPS / 6, UINT32_MAX);
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
}
