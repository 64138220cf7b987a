/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "controllers/reconcile.h"
#include "controllers/scheduler/scheduler.h"
#include "schema/tree.h"
#include "support/scheduler_rig.h"

static bool has_event(struct scheduler_rig *rig, const char *reason, const char *message)
{
    struct doc events = paper_cluster_list(&rig->cluster, "", "events", &rig->arena);

    for (uint32_t i = 0; i < events.count; i++) {
        if (text_is(tree_text(&events.elements[i], "reason"), reason) &&
            text_is(tree_text(&events.elements[i], "message"), message)) {
            return true;
        }
    }
    return false;
}

static const struct doc *condition_of(struct scheduler_rig *rig, const char *pod, struct doc *doc)
{
    assert_true(paper_cluster_get(&rig->cluster, "", "pods", pod, &rig->arena, doc));
    return tree_at(doc, "status.conditions.0");
}

static void a_pod_gets_a_node_as_a_binding_gives_it(void **cmocka_state)
{
    struct scheduler_rig rig;
    const struct doc *condition;
    struct doc doc;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
    scheduler_rig_add_pod(&rig, "a", "", "{}", "");
    condition = condition_of(&rig, "a", &doc);
    assert_string_equal(scheduler_rig_node_of(&rig, "a"), "n1");
    assert_true(text_is(tree_text(condition, "type"), "PodScheduled"));
    assert_true(text_is(tree_text(condition, "status"), "True"));
    assert_true(text_is(tree_text(condition, "lastTransitionTime"), "2027-01-15T08:00:00Z"));
    assert_true(has_event(&rig, "Scheduled", "Successfully assigned default/a to n1"));
    scheduler_rig_deinit(&rig);
}

/* Create `count` pods on an empty node, and run the scheduler once. */
static void propose_bindings(struct scheduler_rig *rig, int count)
{
    scheduler_rig_init(rig, 1);
    scheduler_rig_add_node(rig, "n1", 1000, 1000, "", "");
    paper_cluster_settle(&rig->cluster);
    for (int i = 0; i < count; i++) {
        scheduler_rig_put_pod(
            rig, (const char *)text_format(&rig->arena, "p%02d%c", i, '\0').base, "", "{}", "");
    }
    assert_true(paper_cluster_step(&rig->cluster));
}

static uint32_t count_events(struct scheduler_rig *rig)
{
    paper_cluster_settle(&rig->cluster);
    paper_cluster_advance(&rig->cluster, 60000);
    paper_cluster_settle(&rig->cluster);
    return paper_cluster_list(&rig->cluster, "", "events", &rig->arena).count;
}

static void many_new_pods_are_bound_in_one_entry(void **cmocka_state)
{
    struct scheduler_rig rig;

    (void)cmocka_state;
    propose_bindings(&rig, RECONCILE_BATCH_MAX + 2);
    assert_int_equal(rig.cluster.flights_count, 3);
    assert_int_equal(count_events(&rig), RECONCILE_BATCH_MAX + 2);
    scheduler_rig_assert(&rig, "p00", "n1", "");
    scheduler_rig_assert(&rig, "p65", "n1", "");
    scheduler_rig_deinit(&rig);
}

static void annotate(struct scheduler_rig *rig, const char *pod, const char *value)
{
    struct doc doc;
    struct tree tree;

    tree_init(&tree, &rig->arena);
    assert_true(paper_cluster_get(&rig->cluster, "", "pods", pod, &rig->arena, &doc));
    tree_set(&tree, tree_object_in(&tree, tree_object_in(&tree, &doc, "metadata"), "annotations"),
        "note", doc_text(value));
    assert_int_equal(paper_cluster_update(&rig->cluster, &doc), ERR_OK);
}

static void a_pod_that_keeps_changing_delays_its_batch_once(void **cmocka_state)
{
    struct scheduler_rig rig;

    (void)cmocka_state;
    propose_bindings(&rig, 20);
    assert_int_equal(rig.cluster.flights_count, 1);
    annotate(&rig, "p00", "1");
    assert_true(paper_cluster_step(&rig.cluster));
    assert_int_equal(rig.cluster.conflicts, 1);
    assert_string_equal(scheduler_rig_node_of(&rig, "p19"), "");

    assert_true(paper_cluster_step(&rig.cluster));
    assert_int_equal(rig.cluster.flights_count, 2);
    annotate(&rig, "p00", "2");
    assert_true(paper_cluster_step(&rig.cluster));
    assert_true(paper_cluster_step(&rig.cluster));
    assert_string_equal(scheduler_rig_node_of(&rig, "p00"), "");
    assert_string_equal(scheduler_rig_node_of(&rig, "p19"), "n1");
    assert_int_equal(count_events(&rig), 20);
    scheduler_rig_deinit(&rig);
}

static void a_pod_that_fits_nowhere_says_why_and_waits(void **cmocka_state)
{
    struct scheduler_rig rig;
    const struct doc *condition;
    struct doc doc;
    uint64_t before;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_pod(&rig, "a", "", "{\"cpu\":\"1\"}", "");
    scheduler_rig_assert(&rig, "a", NULL, "no nodes available to schedule pods");
    scheduler_rig_add_node(&rig, "n1", 900, 1000, "", "");
    paper_cluster_settle(&rig.cluster);
    condition = condition_of(&rig, "a", &doc);
    assert_true(text_is(tree_text(condition, "status"), "False"));
    assert_true(text_is(tree_text(condition, "reason"), "Unschedulable"));
    scheduler_rig_assert(&rig, "a", NULL, "0/1 nodes are available: 1 Insufficient cpu.");
    paper_cluster_advance(&rig.cluster, 60000);
    paper_cluster_settle(&rig.cluster);
    assert_true(has_event(&rig, "FailedScheduling",
        "0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 nodes are available: 1 "
        "Preemption is not helpful for scheduling."));
    before = rig.cluster.index;
    paper_cluster_change_leader(&rig.cluster, 0);
    paper_cluster_settle(&rig.cluster);
    assert_int_equal(rig.cluster.index, before); /* Nothing new, nothing written. */
    scheduler_rig_add_node(&rig, "n2", 1000, 1000, "", "");
    paper_cluster_settle(&rig.cluster);
    scheduler_rig_assert(&rig, "a", "n2", NULL);
    scheduler_rig_deinit(&rig);
}

static void room_that_a_finished_pod_leaves_is_given_away(void **cmocka_state)
{
    struct scheduler_rig rig;
    struct tree tree;
    struct doc doc;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
    scheduler_rig_add_pod(&rig, "a", "", "{\"cpu\":\"1\"}", "");
    scheduler_rig_add_pod(&rig, "b", "", "{\"cpu\":\"1\"}", "");
    scheduler_rig_assert(&rig, "b", NULL, "0/1 nodes are available: 1 Insufficient cpu.");
    assert_true(paper_cluster_get(&rig.cluster, "", "pods", "a", &rig.arena, &doc));
    tree_init(&tree, &rig.arena);
    tree_set(&tree, tree_object_in(&tree, &doc, "status"), "phase", doc_text("Succeeded"));
    assert_int_equal(paper_cluster_update(&rig.cluster, &doc), ERR_OK);
    paper_cluster_settle(&rig.cluster);
    scheduler_rig_assert(&rig, "b", "n1", NULL);
    scheduler_rig_deinit(&rig);
}

/* Set `first`.`second` of an object to what `json` says. */
static void set_member(struct scheduler_rig *rig, const char *resource, const char *name,
    const char *first, const char *second, const char *json)
{
    struct error error;
    struct tree tree;
    struct doc doc, value;

    assert_true(paper_cluster_get(&rig->cluster, "", resource, name, &rig->arena, &doc));
    assert_int_equal(doc_json_decode(bytes_of_string(json), &rig->arena, &value, &error), ERR_OK);
    tree_init(&tree, &rig->arena);
    tree_set(&tree, tree_object_in(&tree, &doc, first), second, value);
    assert_int_equal(paper_cluster_update(&rig->cluster, &doc), ERR_OK);
    paper_cluster_settle(&rig->cluster);
}

#define NEAR_DB                                                                                    \
    "\"affinity\":{\"podAffinity\":{\"requiredDuringSchedulingIgnoredDuringExecution\":[{"         \
    "\"topologyKey\":\"kubernetes.io/hostname\",\"labelSelector\":{\"matchLabels\":{\"app\":"      \
    "\"db\"}}"

static void a_pod_hears_of_another_that_somebody_else_put_on_a_node(void **cmocka_state)
{
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
    scheduler_rig_add_node(&rig, "n2", 1000, 1000, "", "");
    scheduler_rig_add_pod(&rig, "a", "", "{}", NEAR_DB "}]}},");
    scheduler_rig_assert(
        &rig, "a", NULL, "0/2 nodes are available: 2 node(s) didn't match pod affinity rules.");
    scheduler_rig_add_pod(&rig, "db", "\"labels\":{\"app\":\"db\"},", "{}", "\"nodeName\":\"n2\",");
    scheduler_rig_assert(&rig, "a", "n2", NULL);
    scheduler_rig_deinit(&rig);
}

static void a_pod_hears_of_a_namespace_that_it_wants_to_be_near(void **cmocka_state)
{
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
    scheduler_rig_add_pod(&rig, "db", "\"labels\":{\"app\":\"db\"},", "{}", "");
    scheduler_rig_add_pod(&rig, "a", "", "{}",
        NEAR_DB ",\"namespaceSelector\":{\"matchLabels\":{\"team\":\"blue\"}}}]}},");
    scheduler_rig_assert(
        &rig, "a", NULL, "0/1 nodes are available: 1 node(s) didn't match pod affinity rules.");
    set_member(&rig, "namespaces", "default", "metadata", "labels", "{\"team\":\"blue\"}");
    scheduler_rig_assert(&rig, "a", "n1", NULL);
    scheduler_rig_deinit(&rig);
}

/* -- From the log ------------------------------------------------------------------------------ */

/* One look at what there is, of which the reaction stays. */
static void look(
    struct scheduler_rig *rig, uint64_t chance, void **memory, struct reaction *out_reaction)
{
    AUTO(view_release) struct view *view = state_view(rig->cluster.state);
    struct reactor_input input = {.view = view,
        .key = bytes_of_string("the one key"),
        .now_ms = rig->cluster.now_ms,
        .chance = chance,
        .arena = &rig->arena,
        .memory = memory};

    memset(out_reaction, 0, sizeof *out_reaction);
    assert_int_equal(scheduler_reactor.react(&input, out_reaction), ERR_OK);
}

/* The entry keeps the view, the clock and the chance, but not what the leader remembered. */
static void a_decision_can_be_made_again_without_the_memory_of_then(void **cmocka_state)
{
    static struct reaction first, again;
    struct scheduler_rig rig;
    void *memory = NULL, *other = NULL;
    char name[16];

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    for (int i = 0; i < 9; i++) {
        snprintf(name, sizeof name, "n%d", i);
        scheduler_rig_add_node(&rig, name, 1000, 1000, "", "");
    }
    scheduler_rig_add_pod(&rig, "large", "", "{\"cpu\":\"9\",\"memory\":\"900Mi\"}", "");
    scheduler_rig_add_pod(&rig, "larger", "", "{\"cpu\":\"10\"}", "");
    crew_end(rig.cluster.crew); /* Only the test looks from now on. */
    look(&rig, 7, &memory, &first);
    assert_int_equal(first.decisions_count, 0);
    /* Who remembers nothing has another reason to tell. */
    scheduler_rig_put_pod(&rig, "own", "", "{\"memory\":\"500Mi\"}", "\"nodeName\":\"n0\",");
    for (int i = 0; i < 9; i++) {
        snprintf(name, sizeof name, "p%d", i);
        scheduler_rig_put_pod(&rig, name, "", "{}", "");
    }
    look(&rig, 4711, &memory, &first);
    look(&rig, 4711, &other, &again);
    assert_int_equal(first.decisions_count, 9);
    assert_int_equal(again.decisions_count, 10);
    for (uint32_t i = 0; i < 9; i++) {
        assert_true(doc_is_equal(&first.decisions[i].doc, &again.decisions[i].doc));
    }
    scheduler_reactor.forget(memory);
    scheduler_reactor.forget(other);
    scheduler_rig_deinit(&rig);
}

static void the_more_important_come_first_then_the_older(void **cmocka_state)
{
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_put_pod(&rig, "old", "", "{\"cpu\":\"1\"}", "");
    scheduler_rig_put_pod(&rig, "new", "", "{\"cpu\":\"1\"}", "");
    scheduler_rig_put_pod(&rig, "important", "", "{\"cpu\":\"1\"}", "\"priority\":1000,");
    scheduler_rig_add_node(&rig, "n1", 2000, 1000, "", "");
    paper_cluster_settle(&rig.cluster);
    scheduler_rig_assert(&rig, "important", "n1", NULL);
    scheduler_rig_assert(&rig, "old", "n1", NULL);
    scheduler_rig_assert(&rig, "new", NULL, "0/1 nodes are available: 1 Insufficient cpu.");
    scheduler_rig_deinit(&rig);
}

static void gated_pods_and_those_of_other_schedulers_are_left_alone(void **cmocka_state)
{
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 2000, 1000, "", "");
    scheduler_rig_add_pod(&rig, "gated", "", "{}", "\"schedulingGates\":[{\"name\":\"g\"}],");
    scheduler_rig_add_pod(&rig, "other", "", "{}", "\"schedulerName\":\"mine\",");
    scheduler_rig_assert(&rig, "gated", NULL, "");
    scheduler_rig_assert(&rig, "other", NULL, "");
    scheduler_rig_deinit(&rig);
}

static void an_affinity_that_nobody_understands_keeps_no_other_pod_waiting(void **cmocka_state)
{
    static const char *const strange =
        "\"affinity\":{\"nodeAffinity\":{\"requiredDuringSchedulingIgnoredDuringExecution\":"
        "{\"nodeSelectorTerms\":[{\"matchExpressions\":[{\"key\":\"k\",\"operator\":\"Near\"}]}"
        "]}}},";
    static const char *const repelling =
        "\"affinity\":{\"podAntiAffinity\":{\"requiredDuringSchedulingIgnoredDuringExecution\":[{"
        "\"topologyKey\":\"zone\",\"labelSelector\":{\"matchExpressions\":[{\"key\":\"k\","
        "\"operator\":\"Near\"}]}}]}},";
    struct scheduler_rig rig;
    char placed[512];

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 2000, 1000, "", "");
    scheduler_rig_put_pod(&rig, "strange", "", "{}", strange);
    scheduler_rig_put_pod(&rig, "repelling", "", "{}", repelling);
    snprintf(placed, sizeof placed, "\"nodeName\":\"n1\",%s", repelling);
    scheduler_rig_put_pod(&rig, "placed", "", "{}", placed);
    scheduler_rig_add_pod(&rig, "a", "", "{}", "");
    scheduler_rig_assert(&rig, "strange", NULL, "invalid affinity");
    scheduler_rig_assert(&rig, "repelling", NULL, "invalid affinity");
    scheduler_rig_assert(&rig, "a", "n1", NULL);
    scheduler_rig_deinit(&rig);
}

/* -- Never more than there is, whatever happens ------------------------------------------------ */

enum { NODES = 6, NODE_CPU = 1000, STEPS = 300 };

static int64_t requested(const struct doc *pod)
{
    struct bytes text = doc_bytes(tree_at(pod, "spec.containers.0.resources.requests.cpu"));
    uint64_t milli = 0;

    assert_true(text_read_uint(bytes_of(text.base, text.size - 1), &milli));
    return (int64_t)milli;
}

static void assert_nothing_is_overcommitted(struct scheduler_rig *rig)
{
    struct doc pods = paper_cluster_list(&rig->cluster, "", "pods", &rig->arena);
    int64_t used[NODES] = {0};

    for (uint32_t i = 0; i < pods.count; i++) {
        struct bytes node = tree_text(tree_at(&pods.elements[i], "spec"), "nodeName");

        if (node.size > 0) {
            used[node.base[1] - '0'] += requested(&pods.elements[i]);
        }
    }
    for (int i = 0; i < NODES; i++) {
        assert_in_range(used[i], 0, NODE_CPU);
    }
}

static void delete_some_pod(struct scheduler_rig *rig, struct dice *dice)
{
    struct doc pods = paper_cluster_list(&rig->cluster, "", "pods", &rig->arena);
    struct tree tree;
    struct doc pod;

    if (pods.count == 0) {
        return;
    }
    /* Without grace: nobody plays the node's part here. */
    pod = pods.elements[dice_below(dice, pods.count)];
    tree_init(&tree, &rig->arena);
    tree_set(&tree, tree_object_in(&tree, &pod, "status"), "phase", doc_text("Failed"));
    assert_int_equal(paper_cluster_update(&rig->cluster, &pod), ERR_OK);
    pods = paper_cluster_list(&rig->cluster, "", "pods", &rig->arena);
    for (uint32_t i = 0; i < pods.count; i++) {
        if (text_is(tree_text(tree_at(&pods.elements[i], "status"), "phase"), "Failed")) {
            assert_int_equal(paper_cluster_delete(&rig->cluster, &pods.elements[i]), ERR_OK);
        }
    }
}

static void act(struct scheduler_rig *rig, struct dice *dice, int step)
{
    char name[16], requests[32];

    switch (dice_below(dice, 8)) {
    case 0:
    case 1:
        snprintf(name, sizeof name, "p%d", step);
        snprintf(requests, sizeof requests, "{\"cpu\":\"%dm\"}", 50 + (int)dice_below(dice, 400));
        scheduler_rig_put_pod(rig, name, "", requests, "");
        break;
    case 2:
        delete_some_pod(rig, dice);
        break;
    case 3:
        if (dice_below(dice, 10) == 0) {
            paper_cluster_change_leader(&rig->cluster, (uint32_t)dice_below(dice, 4));
        }
        break;
    default:
        (void)paper_cluster_step(&rig->cluster);
    }
}

static void no_node_is_overcommitted_and_all_that_fits_runs(void **cmocka_state)
{
    struct dice dice = dice_start("scheduler", 4711);

    (void)cmocka_state;
    for (int run = 0; run < 4; run++) {
        struct scheduler_rig rig;
        struct doc pods;

        scheduler_rig_init(&rig, dice_next(&dice));
        for (int i = 0; i < NODES; i++) {
            char name[8];

            snprintf(name, sizeof name, "n%d", i);
            scheduler_rig_add_node(&rig, name, NODE_CPU, 100000, "", "");
        }
        for (int i = 0; i < STEPS; i++) {
            act(&rig, &dice, i);
            assert_nothing_is_overcommitted(&rig);
            arena_reset(&rig.arena);
        }
        paper_cluster_settle(&rig.cluster);
        assert_nothing_is_overcommitted(&rig);
        scheduler_rig_add_node(&rig, "n9", 1000000, 1000000, "", "");
        paper_cluster_settle(&rig.cluster);
        pods = paper_cluster_list(&rig.cluster, "", "pods", &rig.arena);
        for (uint32_t i = 0; i < pods.count; i++) {
            assert_true(tree_text(tree_at(&pods.elements[i], "spec"), "nodeName").size > 0);
        }
        rig.cluster.failures = 0; /* Of the leaders that were lost. */
        scheduler_rig_deinit(&rig);
    }
}

/* What is known from the pod before may be used for one that is just the same; pods that differ in
 * a label, which no rule looks at, are each judged from scratch. Both ways give the same. */
static void pods_of_a_kind_get_the_nodes_that_others_would_get(void **cmocka_state)
{
    static const char *const owners[] = {"a0", "b0"};
    struct dice dice = dice_start("scheduler", 1812);

    (void)cmocka_state;
    for (int run = 0; run < 8; run++) {
        uint64_t seed = dice_next(&dice);
        char first[64][16];

        for (int pass = 0; pass < 2; pass++) {
            struct dice own = {.state = seed};
            struct scheduler_rig rig;
            char name[16], metadata[512], requests[64];

            scheduler_rig_init(&rig, seed);
            for (int i = 0; i < 64; i++) {
                const char *owner = owners[i / 7 % 2];

                snprintf(name, sizeof name, "p%02d", i);
                snprintf(metadata, sizeof metadata,
                    "\"labels\":{\"app\":\"%s\"},\"ownerReferences\":[{\"apiVersion\":"
                    "\"apps/v1\",\"kind\":\"ReplicaSet\",\"name\":\"r\",\"uid\":"
                    "\"%s000000-0000-4000-8000-000000000000\",\"controller\":true}],",
                    pass == 0 ? owner : name, owner);
                snprintf(requests, sizeof requests, "{\"cpu\":\"%dm\",\"memory\":\"%dMi\"}",
                    owner == owners[0] ? 100 : 150, owner == owners[0] ? 90 : 40);
                scheduler_rig_put_pod(&rig, name, metadata, requests, "");
            }
            for (int i = 0; i < 7; i++) {
                snprintf(name, sizeof name, "n%d", i);
                scheduler_rig_add_node(&rig, name, 600 + (int)dice_below(&own, 900),
                    500 + (int)dice_below(&own, 900), "", "");
            }
            paper_cluster_settle(&rig.cluster);
            for (int i = 0; i < 64; i++) {
                snprintf(name, sizeof name, "p%02d", i);
                if (pass == 0) {
                    snprintf(first[i], sizeof first[i], "%s", scheduler_rig_node_of(&rig, name));
                } else {
                    assert_string_equal(scheduler_rig_node_of(&rig, name), first[i]);
                }
            }
            scheduler_rig_deinit(&rig);
        }
    }
}

/* However little memory there is, a look ends with an error or with its decisions. */
static void a_look_without_memory_fails(void **cmocka_state)
{
    static struct reaction reaction;
    static const char *const wishes =
        "\"nodeSelector\":{\"zone\":\"a\"},\"affinity\":{\"podAntiAffinity\":{"
        "\"requiredDuringSchedulingIgnoredDuringExecution\":[{\"labelSelector\":{},"
        "\"topologyKey\":\"none\"}],\"preferredDuringSchedulingIgnoredDuringExecution\":[{"
        "\"weight\":1,\"podAffinityTerm\":{\"labelSelector\":{},\"topologyKey\":\"zone\"}}]}},"
        "\"topologySpreadConstraints\":[{\"maxSkew\":1,\"topologyKey\":\"zone\","
        "\"whenUnsatisfiable\":\"ScheduleAnyway\",\"labelSelector\":{}}],";
    struct scheduler_rig rig;
    bool is_done = false;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "\"zone\":\"a\",", "");
    scheduler_rig_add_node(&rig, "n2", 1000, 1000, "\"zone\":\"b\",", "");
    scheduler_rig_add_pod(&rig, "a", "", "{}", "");
    crew_end(rig.cluster.crew); /* Only the test looks from now on. */
    scheduler_rig_put_pod(&rig, "b", "", "{}", wishes);
    scheduler_rig_put_pod(&rig, "c", "", "{\"cpu\":\"9\"}", "");
    for (size_t size_max = 1; !is_done; size_max += size_max / 4 + 1) {
        AUTO(view_release) struct view *view = state_view(rig.cluster.state);
        AUTO(arena_deinit) struct arena arena = {0};
        void *memory = NULL;
        struct reactor_input input = {.view = view,
            .key = bytes_of_string("the one key"),
            .now_ms = rig.cluster.now_ms,
            .arena = &arena,
            .memory = &memory};
        enum err err;

        arena_init(&arena, size_max);
        memset(&reaction, 0, sizeof reaction);
        err = scheduler_reactor.react(&input, &reaction);
        is_done = err == ERR_OK;
        assert_true(is_done || err == ERR_TOO_BIG || err == ERR_NO_MEMORY);
        if (memory != NULL) {
            scheduler_reactor.forget(memory);
        }
    }
    assert_int_equal(reaction.decisions_count, 2);
    scheduler_rig_deinit(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pod_gets_a_node_as_a_binding_gives_it),
        cmocka_unit_test(many_new_pods_are_bound_in_one_entry),
        cmocka_unit_test(a_pod_that_keeps_changing_delays_its_batch_once),
        cmocka_unit_test(a_pod_that_fits_nowhere_says_why_and_waits),
        cmocka_unit_test(room_that_a_finished_pod_leaves_is_given_away),
        cmocka_unit_test(a_pod_hears_of_another_that_somebody_else_put_on_a_node),
        cmocka_unit_test(a_pod_hears_of_a_namespace_that_it_wants_to_be_near),
        cmocka_unit_test(a_decision_can_be_made_again_without_the_memory_of_then),
        cmocka_unit_test(the_more_important_come_first_then_the_older),
        cmocka_unit_test(gated_pods_and_those_of_other_schedulers_are_left_alone),
        cmocka_unit_test(an_affinity_that_nobody_understands_keeps_no_other_pod_waiting),
        cmocka_unit_test(no_node_is_overcommitted_and_all_that_fits_runs),
        cmocka_unit_test(pods_of_a_kind_get_the_nodes_that_others_would_get),
        cmocka_unit_test(a_look_without_memory_fails),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
