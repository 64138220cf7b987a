/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "controllers/roster.h"
#include "support/fresh_reconcile.h"
#include "unit/unit.h"

#define FORMAT(...) ((const char *)text_format(&rig.arena, __VA_ARGS__).base)

enum { NODES = 12, PODS = 6, PARTS = 32, STEPS = 400 };

static struct crew_rig rig;

static unsigned part_of(const char *address)
{
    return (unsigned)strtoul(address + strlen("10.244."), NULL, 10);
}

/* The node got the first part from `cursor` on that no other node or pod uses. */
static void assert_next_free(const char *name, unsigned cursor)
{
    struct doc node = crew_rig_get(&rig, "nodes", name);
    bool is_taken[PARTS] = {false};

    for (uint32_t i = 0; i < crew_rig_count(&rig, "nodes"); i++) {
        struct doc other = crew_rig_nth(&rig, "nodes", i);
        const char *range = crew_rig_text(&rig, &other, "spec.podCIDR");

        if (strcmp(crew_rig_text(&rig, &other, "metadata.name"), name) != 0) {
            is_taken[part_of(range)] = true;
            is_taken[part_of(range) + (strstr(range, "/23") != NULL)] = true;
        }
    }
    for (uint32_t i = 0; i < crew_rig_count(&rig, "pods"); i++) {
        struct doc pod = crew_rig_nth(&rig, "pods", i);

        is_taken[part_of(crew_rig_text(&rig, &pod, "status.podIP"))] = true;
    }
    while (is_taken[cursor % PARTS]) {
        cursor++;
    }
    assert_string_equal(
        crew_rig_text(&rig, &node, "spec.podCIDR"), FORMAT("10.244.%u.0/24", cursor % PARTS));
}

/* Put a pod on a node that never exists, or delete it. */
static void change_pod(struct dice *dice)
{
    const char *name = FORMAT("p%u", (unsigned)dice_below(dice, PODS));
    unsigned node = (unsigned)dice_below(dice, 2), part = (unsigned)dice_below(dice, PARTS);

    if (crew_rig_get(&rig, "pods", name).type != DOC_NULL && dice_below(dice, 2) == 0) {
        crew_rig_drop(&rig, "pods", name);
        return;
    }
    crew_rig_put(&rig, FORMAT("{apiVersion: v1, kind: Pod, metadata: {name: %s}, spec: {nodeName: "
                              "gone%u}, status: {podIP: 10.244.%u.2}}",
                           name, node, part));
}

TEST(the_cache_gives_the_next_free_range_after_random_changes)
{
    static const struct reactor *const reactors[] = {&node_network_reactor};
    struct dice dice = dice_start("node_network_cache", 1);
    unsigned cursor = 0;

    crew_rig_lead(&rig, reactors, 1);
    crew_rig_put(&rig,
        "{apiVersion: reckon.dev/v1, kind: ClusterConfig, metadata: {name: cluster}, "
        "spec: {clusterCIDR: 10.244.0.0/19}}");
    for (unsigned step = 0; step < STEPS; step++) {
        const char *name = FORMAT("n%u", (unsigned)dice_below(&dice, NODES));
        unsigned choice = (unsigned)dice_below(&dice, 6);
        unsigned part = 2 * (unsigned)dice_below(&dice, NODES / 2);
        const char *range = choice < 2 ? FORMAT("podCIDR: 10.244.%u.0/%u", part, 23 + choice) : "";
        bool is_new = crew_rig_get(&rig, "nodes", name).type == DOC_NULL;

        change_pod(&dice);
        if (is_new) {
            crew_rig_put(
                &rig, FORMAT("{apiVersion: v1, kind: Node, metadata: {name: %s}, spec: {%s}}", name,
                          range));
        } else {
            crew_rig_drop(&rig, "nodes", name);
        }
        fresh_reconcile_check(&rig, &node_network_reactor, bytes_of_string("node networks"));
        if (is_new && choice >= 2) {
            assert_next_free(name, cursor);
        }
        if (is_new) {
            struct doc node = crew_rig_get(&rig, "nodes", name);

            cursor = part_of(crew_rig_text(&rig, &node, "spec.podCIDR")) + (choice == 0 ? 2 : 1);
        }
    }
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
}
