/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "controllers/roster.h"
#include "support/fresh_reconcile.h"
#include "unit/unit.h"

#define FORMAT(...) ((const char *)text_format(&rig.arena, __VA_ARGS__).base)
#define OWNER "{apiVersion: apps/v1, kind: %s, name: %c%u, controller: true, uid: " UID "}"
#define UID "11111111-1111-4111-8111-1111111111%c%u"

enum { PODS = 10, OWNERS = 3, BUDGETS = 3, STEPS = 500 };

static struct crew_rig rig;
static struct dice dice;

static unsigned roll(unsigned count)
{
    return (unsigned)dice_below(&dice, count);
}

static bool drops(const char *resource, const char *name)
{
    if (roll(6) > 0 || crew_rig_get(&rig, resource, name).type == DOC_NULL) {
        return false;
    }
    crew_rig_drop(&rig, resource, name);
    return true;
}

/* Deployments are named d0, d1 and so on, and ReplicaSets e0. Sometimes there is no owner. */
static const char *some_owner(const char *kind, char letter)
{
    unsigned number = roll(OWNERS);

    return roll(5) == 0 ? "" : FORMAT(OWNER, kind, letter, number, letter, number);
}

static void change_owner(const char *kind, const char *resource, char letter)
{
    unsigned number = roll(OWNERS);
    const char *owner = letter == 'e' ? some_owner("Deployment", 'd') : "";

    if (!drops(resource, FORMAT("%c%u", letter, number))) {
        crew_rig_put(&rig, FORMAT("{apiVersion: apps/v1, kind: %s, metadata: {name: %c%u, uid: " UID
                                  ", ownerReferences: [%s]}, spec: {replicas: %u}}",
                               kind, letter, number, letter, number, owner, roll(9)));
    }
}

static void change_pod(void)
{
    const char *name = FORMAT("p%u", roll(PODS)), *owner = some_owner("ReplicaSet", 'e');
    const char *phase = roll(6) == 0 ? "Failed" : "Running";
    const char *ready = roll(3) == 0 ? "False" : "True";

    if (!drops("pods", name)) {
        crew_rig_put(&rig, FORMAT("{apiVersion: v1, kind: Pod, metadata: {name: %s, labels: {all: "
                                  "x, app: a%u}, ownerReferences: [%s]}, status: {phase: %s, "
                                  "conditions: [{type: Ready, status: \"%s\"}]}}",
                               name, roll(3), owner, phase, ready));
    }
}

static void change_budget(unsigned number)
{
    static const char *const selectors[] = {"", "selector: {},",
        "selector: {matchLabels: {app: a0}},", "selector: {matchLabels: {all: x, app: a1}},",
        "selector: {matchExpressions: [{key: app, operator: In, values: [a1, a2]}]},"};
    const char *name = FORMAT("b%u", number), *selector = selectors[roll(5)];

    if (!drops("poddisruptionbudgets", name)) {
        crew_rig_put(&rig, FORMAT("{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: "
                                  "{name: %s}, spec: {%s %s: 1}}",
                               name, selector, roll(3) == 0 ? "minAvailable" : "maxUnavailable"));
    }
}

TEST(the_cache_gives_the_status_of_a_full_count_after_random_changes)
{
    static const struct reactor *const reactors[] = {&disruption_reactor};

    dice = dice_start("disruption_cache", 1);
    crew_rig_lead(&rig, reactors, 1);
    for (unsigned step = 0; step < STEPS; step++) {
        unsigned choice = roll(10);
        bool is_checked = roll(3) > 0;

        if (choice == 0) {
            change_budget(roll(BUDGETS));
        } else if (choice < 3) {
            change_owner("Deployment", "deployments", 'd');
        } else if (choice < 5) {
            change_owner("ReplicaSet", "replicasets", 'e');
        } else {
            change_pod();
        }
        for (unsigned i = 0; is_checked && i < BUDGETS; i++) {
            struct object_key key =
                object_key_of("policy", "poddisruptionbudgets", "default", FORMAT("b%u", i));
            struct object_key_bytes encoded;

            assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
            fresh_reconcile_check(&rig, &disruption_reactor, object_key_bytes_of(&encoded));
        }
    }
    assert_in_range(rig.entries, STEPS / 6, UINT32_MAX);
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
}
