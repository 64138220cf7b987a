/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "controllers/roster.h"
#include "support/fresh_reconcile.h"
#include "unit/unit.h"

#define FORMAT(...) ((const char *)text_format(&rig.arena, __VA_ARGS__).base)

enum { NODES = 12, STEPS = 400 };

static struct crew_rig rig;

/* A node gets the lowest part that no other node overlaps. */
static void assert_lowest_free(const char *name)
{
    struct doc node = crew_rig_get(&rig, "nodes", name);
    bool is_taken[2 * NODES + 2 * NODES] = {false};
    unsigned part = 0;

    for (uint32_t i = 0; i < crew_rig_count(&rig, "nodes"); i++) {
        struct doc other = crew_rig_nth(&rig, "nodes", i);
        const char *range = crew_rig_text(&rig, &other, "spec.podCIDR");
        unsigned long third = strtoul(range + strlen("10.244."), NULL, 10);

        if (strcmp(crew_rig_text(&rig, &other, "metadata.name"), name) != 0) {
            is_taken[third] = true;
            is_taken[third + 1] |= strstr(range, "/23") != NULL;
        }
    }
    while (is_taken[part]) {
        part++;
    }
    assert_string_equal(crew_rig_text(&rig, &node, "spec.podCIDR"), FORMAT("10.244.%u.0/24", part));
}

TEST(the_cache_gives_the_lowest_free_range_after_random_changes)
{
    static const struct reactor *const reactors[] = {&node_network_reactor};
    struct dice dice = dice_start("node_network_cache", 1);

    crew_rig_lead(&rig, reactors, 1);
    crew_rig_put(&rig,
        "{apiVersion: reckon.dev/v1, kind: ClusterConfig, metadata: {name: cluster}, "
        "spec: {clusterCIDR: 10.244.0.0/16}}");
    for (unsigned step = 0; step < STEPS; step++) {
        const char *name = FORMAT("n%u", (unsigned)dice_below(&dice, NODES));
        unsigned choice = (unsigned)dice_below(&dice, 6);
        unsigned part = 2 * (unsigned)dice_below(&dice, NODES / 2);
        const char *range = choice < 3 ? FORMAT("podCIDR: 10.244.%u.0/%u", part, 23 + choice) : "";
        bool is_new = crew_rig_get(&rig, "nodes", name).type == DOC_NULL;

        if (is_new) {
            crew_rig_put(
                &rig, FORMAT("{apiVersion: v1, kind: Node, metadata: {name: %s}, spec: {%s}}", name,
                          range));
        } else {
            crew_rig_drop(&rig, "nodes", name);
        }
        if (is_new && choice >= 3) {
            fresh_reconcile_check(&rig, &node_network_reactor, bytes_of_string("node networks"));
            assert_lowest_free(name);
        }
    }
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
}
