/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text.h"
#include "support/dice.h"
#include "support/repeated.h"
#include "support/scheduler_rig.h"

/* Each rule alone, on small clusters. */

static void resources_must_suffice(void **cmocka_state)
{
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
    scheduler_rig_add_node(&rig, "n2", 500, 2000, "", "");
    scheduler_rig_add_pod(&rig, "a", "", "{\"cpu\":\"600m\"}", "");
    scheduler_rig_assert(&rig, "a", "n1", NULL);
    scheduler_rig_add_pod(&rig, "b", "", "{\"memory\":\"1500Mi\"}", "");
    scheduler_rig_assert(&rig, "b", "n2", NULL);
    scheduler_rig_add_pod(&rig, "c", "", "{\"cpu\":\"450m\",\"memory\":\"600Mi\"}", "");
    scheduler_rig_assert(
        &rig, "c", NULL, "0/2 nodes are available: 1 Insufficient cpu, 1 Insufficient memory.");
    scheduler_rig_add_pod(&rig, "d", "", "{\"example.com/gpu\":\"1\"}", "");
    scheduler_rig_assert(
        &rig, "d", NULL, "0/2 nodes are available: 2 Insufficient example.com/gpu.");
    scheduler_rig_add_pod(&rig, "e", "", "{\"cpu\":\"400m\",\"memory\":\"600Mi\"}", "");
    scheduler_rig_assert(&rig, "e", "n1", NULL); /* 600 and 400 are all of it. */
    scheduler_rig_deinit(&rig);
}

static void init_containers_and_overhead_count(void **cmocka_state)
{
    static const char *const before =
        "\"initContainers\":[{\"name\":\"i\",\"image\":\"i\",\"resources\":{\"requests\":"
        "{\"cpu\":\"900m\"}}}],";
    static const char *const sidecar =
        "\"initContainers\":[{\"name\":\"s\",\"image\":\"i\",\"restartPolicy\":\"Always\","
        "\"resources\":{\"requests\":{\"cpu\":\"300m\"}}}],";
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
    scheduler_rig_add_pod(&rig, "a", "", "{\"cpu\":\"200m\"}", before);
    scheduler_rig_assert(&rig, "a", "n1", NULL);
    scheduler_rig_add_pod(&rig, "b", "", "{\"cpu\":\"101m\"}", "");
    scheduler_rig_assert(&rig, "b", NULL, "0/1 nodes are available: 1 Insufficient cpu.");
    scheduler_rig_add_node(&rig, "n2", 500, 1000, "", "");
    scheduler_rig_add_pod(&rig, "c", "", "{\"cpu\":\"201m\"}", sidecar);
    scheduler_rig_assert(&rig, "c", NULL, "0/2 nodes are available: 2 Insufficient cpu.");
    scheduler_rig_add_pod(&rig, "d", "", "{\"cpu\":\"300m\"}", "\"overhead\":{\"cpu\":\"201m\"},");
    scheduler_rig_assert(&rig, "d", NULL, "0/2 nodes are available: 2 Insufficient cpu.");
    scheduler_rig_deinit(&rig);
}

static void a_node_takes_no_more_pods_than_it_has_room_for(void **cmocka_state)
{
    struct scheduler_rig rig;
    char name[16];

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 100000, 100000, "", "");
    for (int i = 0; i < 111; i++) {
        snprintf(name, sizeof name, "p%03d", i);
        scheduler_rig_put_pod(&rig, name, "", "{}", "");
    }
    paper_cluster_settle(&rig.cluster);
    scheduler_rig_assert(&rig, "p109", "n1", NULL);
    scheduler_rig_assert(&rig, "p110", NULL, "0/1 nodes are available: 1 Too many pods.");
    scheduler_rig_deinit(&rig);
}

static void taints_keep_pods_away_that_do_not_tolerate_them(void **cmocka_state)
{
    static const char *const taint =
        "\"taints\":[{\"key\":\"dedicated\",\"value\":\"db\",\"effect\":\"NoSchedule\"}],";
    static const char *const rather_not =
        "\"taints\":[{\"key\":\"old\",\"effect\":\"PreferNoSchedule\"}],";
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", taint);
    scheduler_rig_add_pod(&rig, "a", "", "{}", "");
    scheduler_rig_assert(
        &rig, "a", NULL, "0/1 nodes are available: 1 node(s) had untolerated taint(s).");
    scheduler_rig_add_pod(&rig, "b", "", "{}",
        "\"tolerations\":[{\"key\":\"dedicated\",\"operator\":\"Equal\",\"value\":\"web\"}],");
    scheduler_rig_assert(
        &rig, "b", NULL, "0/1 nodes are available: 1 node(s) had untolerated taint(s).");
    scheduler_rig_add_pod(&rig, "c", "", "{}",
        "\"tolerations\":[{\"key\":\"dedicated\",\"operator\":\"Exists\",\"effect\":"
        "\"NoSchedule\"}],");
    scheduler_rig_assert(&rig, "c", "n1", NULL);
    scheduler_rig_add_node(&rig, "n2", 1000, 1000, "", rather_not);
    scheduler_rig_add_node(&rig, "n3", 1000, 1000, "", "");
    scheduler_rig_add_pod(&rig, "d", "", "{}", "");
    scheduler_rig_assert(&rig, "d", "n3", NULL);
    scheduler_rig_deinit(&rig);
}

static void a_node_that_is_not_ready_or_cordoned_takes_none(void **cmocka_state)
{
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "\"unschedulable\":true,");
    assert_int_equal(paper_cluster_create(&rig.cluster,
                         "{\"kind\":\"Node\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"n2\"},"
                         "\"status\":{\"allocatable\":{\"cpu\":\"1\",\"memory\":\"1Gi\","
                         "\"pods\":\"9\"}}}"),
        ERR_OK);
    scheduler_rig_add_pod(&rig, "a", "", "{}", "");
    scheduler_rig_assert(&rig, "a", NULL,
        "0/2 nodes are available: 1 node(s) had untolerated taint(s), 1 node(s) were "
        "unschedulable.");
    scheduler_rig_add_pod(&rig, "b", "", "{}",
        "\"tolerations\":[{\"key\":\"node.kubernetes.io/unschedulable\",\"operator\":"
        "\"Exists\"}],");
    scheduler_rig_assert(&rig, "b", "n1", NULL);
    scheduler_rig_deinit(&rig);
}

static void nodes_are_selected_and_preferred_by_label(void **cmocka_state)
{
    static const char *const required =
        "\"affinity\":{\"nodeAffinity\":{\"requiredDuringSchedulingIgnoredDuringExecution\":"
        "{\"nodeSelectorTerms\":[{\"matchExpressions\":[{\"key\":\"size\",\"operator\":\"Gt\","
        "\"values\":[\"2\"]}]},{\"matchFields\":[{\"key\":\"metadata.name\",\"operator\":\"In\","
        "\"values\":[\"n1\"]}]}]}}},";
    static const char *const preferred =
        "\"affinity\":{\"nodeAffinity\":{\"preferredDuringSchedulingIgnoredDuringExecution\":["
        "{\"weight\":10,\"preference\":{\"matchExpressions\":[{\"key\":\"disk\",\"operator\":"
        "\"In\",\"values\":[\"ssd\"]}]}}]}},";
    static const char *const nothing =
        "\"affinity\":{\"nodeAffinity\":{\"requiredDuringSchedulingIgnoredDuringExecution\":"
        "{\"nodeSelectorTerms\":[{}]}}},";
    static const char *const message =
        "0/3 nodes are available: 3 node(s) didn't match Pod's node affinity/selector.";
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "\"size\":\"1\",", "");
    scheduler_rig_add_node(&rig, "n2", 1000, 1000, "\"size\":\"2\",\"disk\":\"ssd\",", "");
    scheduler_rig_add_node(&rig, "n3", 1000, 1000, "\"zone\":\"z\",", "");
    scheduler_rig_add_pod(&rig, "a", "", "{}", "\"nodeSelector\":{\"size\":\"2\"},");
    scheduler_rig_assert(&rig, "a", "n2", NULL);
    scheduler_rig_add_pod(&rig, "b", "", "{}", "\"nodeSelector\":{\"size\":\"3\"},");
    scheduler_rig_assert(&rig, "b", NULL, message);
    scheduler_rig_add_pod(&rig, "c", "", "{}", required);
    scheduler_rig_assert(&rig, "c", "n1", NULL);
    scheduler_rig_add_pod(&rig, "d", "", "{}", preferred);
    scheduler_rig_assert(&rig, "d", "n2", NULL);
    scheduler_rig_add_pod(&rig, "e", "", "{}", nothing);
    scheduler_rig_assert(&rig, "e", NULL, message);
    scheduler_rig_deinit(&rig);
}

static void add_port(struct scheduler_rig *rig, const char *name, const char *port)
{
    char json[1024];

    snprintf(json, sizeof json,
        "{\"kind\":\"Pod\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"%s\",\"namespace\":"
        "\"default\"},\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\",\"ports\":[{%s,"
        "\"containerPort\":80}]}]}}",
        name, port);
    assert_int_equal(paper_cluster_create(&rig->cluster, json), ERR_OK);
    paper_cluster_settle(&rig->cluster);
}

static void a_port_of_a_node_is_given_once(void **cmocka_state)
{
    static const char *const message = "0/1 nodes are available: 1 node(s) didn't have free ports "
                                       "for the requested pod ports.";
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
    add_port(&rig, "a", "\"hostPort\":80,\"hostIP\":\"10.0.0.1\"");
    scheduler_rig_assert(&rig, "a", "n1", NULL);
    add_port(&rig, "b", "\"hostPort\":80,\"hostIP\":\"10.0.0.2\"");
    scheduler_rig_assert(&rig, "b", "n1", NULL);
    add_port(&rig, "c", "\"hostPort\":80,\"protocol\":\"UDP\"");
    scheduler_rig_assert(&rig, "c", "n1", NULL);
    add_port(&rig, "d", "\"hostPort\":80");
    scheduler_rig_assert(&rig, "d", NULL, message);
    add_port(&rig, "e", "\"hostPort\":80,\"hostIP\":\"10.0.0.1\"");
    scheduler_rig_assert(&rig, "e", NULL, message);
    add_port(&rig, "f", "\"name\":\"none\"");
    scheduler_rig_assert(&rig, "f", "n1", NULL);
    scheduler_rig_deinit(&rig);
}

/* "affinity" with one required term for pods with the label app=`app`. */
static const char *affinity(const char *which, const char *app, const char *key)
{
    static char text[512];

    snprintf(text, sizeof text,
        "\"affinity\":{\"%s\":{\"requiredDuringSchedulingIgnoredDuringExecution\":[{"
        "\"labelSelector\":{\"matchLabels\":{\"app\":\"%s\"}},\"topologyKey\":\"%s\"}]}},",
        which, app, key);
    return text;
}

/* A pod on n1 whose labels, with app=db, exceed 64 KiB. */
static void add_oversized(struct scheduler_rig *rig, const char *ports)
{
    const struct bytes pattern = text_format(&rig->arena,
        "{'kind':'Pod','apiVersion':'v1','metadata':{'name':'large','namespace':'default','labels':"
        "{'app':'db',<2000:'label-#':'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaa'>}},'spec':{'nodeName':'n1',"
        "'containers':[{'name':'c','image':'i','ports':[%s]}]}}",
        ports);

    assert_int_equal(
        paper_cluster_create(&rig->cluster, repeated_text(&rig->arena, (const char *)pattern.base)),
        ERR_OK);
}

static void what_cannot_be_checked_counts_as_a_conflict(void **cmocka_state)
{
#define APART(namespace)                                                                           \
    "\"affinity\":{\"podAntiAffinity\":{\"requiredDuringSchedulingIgnoredDuringExecution\":[{"     \
    "\"labelSelector\":{\"matchLabels\":{\"app\":\"db\"}},\"topologyKey\":\"zone\","               \
    "\"namespaces\":[\"" namespace "\"]}]}},"
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "\"zone\":\"a\",", "");
    add_oversized(&rig, "<1100:{'hostPort':#,'containerPort':#}>");
    add_port(&rig, "port", "\"hostPort\":1100");
    scheduler_rig_assert(&rig, "port", NULL,
        "0/1 nodes are available: 1 node(s) didn't have free ports for the requested pod ports.");
    scheduler_rig_add_pod(&rig, "apart", "", "{}", APART("default"));
    scheduler_rig_assert(&rig, "apart", NULL,
        "0/1 nodes are available: 1 node(s) were near pods with too many labels to check "
        "anti-affinity.");
    scheduler_rig_add_pod(&rig, "unrelated", "", "{}", APART("other"));
    scheduler_rig_assert(&rig, "unrelated", "n1", NULL);
    scheduler_rig_add_node(&rig, "n2", 1000, 1000, "\"zone\":\"b\",", "");
    paper_cluster_settle(&rig.cluster);
    scheduler_rig_assert(&rig, "apart", "n2", NULL);
    scheduler_rig_deinit(&rig);
}

static void pods_keep_together_and_apart(void **cmocka_state)
{
    static const char *const db = "\"labels\":{\"app\":\"db\"},";
    static const char *const web = "\"labels\":{\"app\":\"web\"},";
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "\"zone\":\"a\",", "");
    scheduler_rig_add_node(&rig, "n2", 1000, 1000, "\"zone\":\"a\",", "");
    scheduler_rig_add_node(&rig, "n3", 1000, 1000, "\"zone\":\"b\",", "");
    scheduler_rig_add_pod(&rig, "web1", web, "{}", affinity("podAffinity", "db", "zone"));
    scheduler_rig_assert(
        &rig, "web1", NULL, "0/3 nodes are available: 3 node(s) didn't match pod affinity rules.");
    scheduler_rig_add_pod(&rig, "db1", db, "{}", "\"nodeSelector\":{\"zone\":\"b\"},");
    scheduler_rig_assert(&rig, "db1", "n3", NULL);
    scheduler_rig_assert(&rig, "web1", "n3", NULL); /* It was looked at again. */
    scheduler_rig_add_pod(
        &rig, "db2", db, "{}", affinity("podAntiAffinity", "db", "kubernetes.io/hostname"));
    assert_string_not_equal(scheduler_rig_node_of(&rig, "db2"), "n3");
    scheduler_rig_add_pod(&rig, "db3", db, "{}", affinity("podAntiAffinity", "db", "zone"));
    scheduler_rig_assert(&rig, "db3", NULL,
        "0/3 nodes are available: 3 node(s) didn't match pod anti-affinity rules.");
    /* One that does not mind them is refused by one that does. */
    scheduler_rig_add_pod(&rig, "other", db, "{}", "");
    assert_string_not_equal(
        scheduler_rig_node_of(&rig, "other"), scheduler_rig_node_of(&rig, "db2"));
    /* The first of those that want to be together may begin anywhere. */
    scheduler_rig_add_pod(&rig, "first", "\"labels\":{\"app\":\"group\"},", "{}",
        affinity("podAffinity", "group", "zone"));
    assert_string_not_equal(scheduler_rig_node_of(&rig, "first"), "");
    scheduler_rig_deinit(&rig);
}

/* Those that are there would like others near them, or far away. */
static void pods_that_are_there_draw_others_or_keep_them_off(void **cmocka_state)
{
#define WISH(kind)                                                                                 \
    "\"nodeName\":\"n2\",\"affinity\":{\"" kind                                                    \
    "\":{\"preferredDuringSchedulingIgnoredDuringExecution\":[{\"weight\":100,"                    \
    "\"podAffinityTerm\":{"                                                                        \
    "\"topologyKey\":\"kubernetes.io/"                                                             \
    "hostname\",\"labelSelector\":{\"matchLabels\":{\"app\":\"web\"}"                              \
    "}}}]}},"
#define MUST                                                                                       \
    "\"nodeName\":\"n2\",\"affinity\":{\"podAffinity\":{"                                          \
    "\"requiredDuringSchedulingIgnoredDuringExecution\":[{\"topologyKey\":"                        \
    "\"kubernetes.io/hostname\",\"labelSelector\":{\"matchLabels\":{\"app\":\"web\"}}}]}},"
    static const struct {
        const char *wish;
        bool is_near;
    } cases[] = {{WISH("podAffinity"), true}, {WISH("podAntiAffinity"), false}, {MUST, true}};
    struct scheduler_rig rig;

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        for (uint64_t seed = dice_start("rule", 1).state, end = seed + 4; seed < end; seed++) {
            scheduler_rig_init(&rig, seed);
            scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
            scheduler_rig_add_node(&rig, "n2", 1000, 1000, "", "");
            scheduler_rig_add_node(&rig, "n3", 1000, 1000, "", "");
            scheduler_rig_put_pod(&rig, "there", "", "{}", cases[i].wish);
            scheduler_rig_add_pod(&rig, "new", "\"labels\":{\"app\":\"web\"},", "{}", "");
            assert_int_equal(
                strcmp(scheduler_rig_node_of(&rig, "new"), "n2") == 0, cases[i].is_near);
            scheduler_rig_deinit(&rig);
        }
    }
}

static void pods_spread_evenly_where_they_must(void **cmocka_state)
{
    static const char *const labels = "\"labels\":{\"app\":\"web\",\"pod-template-hash\":\"x\"},";
    static const char *const spread =
        "\"topologySpreadConstraints\":[{\"maxSkew\":1,\"topologyKey\":\"zone\","
        "\"whenUnsatisfiable\":\"DoNotSchedule\",\"labelSelector\":{\"matchLabels\":{\"app\":"
        "\"web\"}},\"matchLabelKeys\":[\"pod-template-hash\"]}],";
    struct scheduler_rig rig;
    struct doc all;
    int in_b = 0;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 10000, 10000, "\"zone\":\"a\",", "");
    scheduler_rig_add_node(&rig, "n2", 10000, 10000, "\"zone\":\"a\",", "");
    scheduler_rig_add_node(&rig, "n3", 1000, 10000, "\"zone\":\"b\",", "");
    scheduler_rig_add_node(&rig, "n4", 10000, 10000, "", "");
    for (int i = 0; i < 6; i++) {
        char name[16];

        snprintf(name, sizeof name, "p%d", i);
        scheduler_rig_add_pod(&rig, name, labels, "{\"cpu\":\"300m\"}", spread);
        in_b += strcmp(scheduler_rig_node_of(&rig, name), "n3") == 0;
        assert_string_not_equal(scheduler_rig_node_of(&rig, name), "n4");
    }
    assert_int_equal(in_b, 3);
    /* Zone b is full: a may have one more than it, then no other. */
    scheduler_rig_add_pod(&rig, "p6", labels, "{\"cpu\":\"300m\"}", spread);
    scheduler_rig_add_pod(&rig, "p7", labels, "{\"cpu\":\"300m\"}", spread);
    assert_string_not_equal(scheduler_rig_node_of(&rig, "p6"), "");
    scheduler_rig_assert(&rig, "p7", NULL,
        "0/4 nodes are available: 1 Insufficient cpu, 1 node(s) didn't match pod topology spread "
        "constraints (missing required label), 2 node(s) didn't match pod topology spread "
        "constraints.");
    all = paper_cluster_list(&rig.cluster, "", "pods", &rig.arena);
    assert_int_equal(all.count, 8);
    scheduler_rig_deinit(&rig);
}

static const char *const owner =
    "\"ownerReferences\":[{\"apiVersion\":\"apps/v1\",\"kind\":\"ReplicaSet\",\"name\":\"r\","
    "\"uid\":\"c0ffee00-0000-4000-8000-000000000000\",\"controller\":true}],";

static void pods_of_one_controller_spread_over_nodes(void **cmocka_state)
{
    struct scheduler_rig rig;
    int counts[3] = {0};

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n0", 4000, 4000, "", "");
    scheduler_rig_add_node(&rig, "n1", 4000, 4000, "", "");
    scheduler_rig_add_node(&rig, "n2", 4000, 4000, "", "");
    for (int i = 0; i < 9; i++) {
        char name[16];

        snprintf(name, sizeof name, "p%d", i);
        scheduler_rig_put_pod(&rig, name, owner, "{\"cpu\":\"10m\"}", "");
    }
    paper_cluster_settle(&rig.cluster);
    for (int i = 0; i < 9; i++) {
        char name[16];

        snprintf(name, sizeof name, "p%d", i);
        counts[scheduler_rig_node_of(&rig, name)[1] - '0']++;
    }
    assert_int_equal(counts[0], 3);
    assert_int_equal(counts[1], 3);
    assert_int_equal(counts[2], 3);
    scheduler_rig_deinit(&rig);
}

static void pods_of_one_controller_spread_over_zones(void **cmocka_state)
{
    enum { ZONES = 5, PODS = 2 * ZONES };

    (void)cmocka_state;
    for (int batch = 1; batch <= PODS; batch *= PODS) {
        struct scheduler_rig rig;
        int counts[ZONES] = {0};
        char name[32], label[64];

        scheduler_rig_init(&rig, 1);
        for (int i = 0; i < 8 * ZONES; i++) {
            snprintf(name, sizeof name, "n%d-%d", i % ZONES, i);
            snprintf(label, sizeof label, "\"topology.kubernetes.io/zone\":\"z%d\",", i % ZONES);
            scheduler_rig_add_node(&rig, name, 4000, 4000, label, "");
        }
        for (int i = 1; i <= PODS; i++) {
            snprintf(name, sizeof name, "p%d", i);
            scheduler_rig_put_pod(&rig, name, owner, "{}", "");
            if (i % batch == 0) {
                paper_cluster_settle(&rig.cluster);
            }
        }
        for (int i = 1; i <= PODS; i++) {
            snprintf(name, sizeof name, "p%d", i);
            assert_in_range(++counts[scheduler_rig_node_of(&rig, name)[1] - '0'], 1, 2);
        }
        scheduler_rig_deinit(&rig);
    }
}

static void a_spread_constraint_with_an_empty_selector_counts_no_pods(void **cmocka_state)
{
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "large", 4000, 4000, "\"rack\":\"a\",", "");
    scheduler_rig_add_node(&rig, "small", 100, 4000, "\"rack\":\"b\",", "");
    scheduler_rig_add_pod(&rig, "a", "", "{\"cpu\":\"1\"}", "");
    scheduler_rig_add_pod(&rig, "b", "", "{\"cpu\":\"1\"}",
        "\"topologySpreadConstraints\":[{\"maxSkew\":1,\"topologyKey\":\"rack\","
        "\"whenUnsatisfiable\":\"DoNotSchedule\",\"labelSelector\":{}}],");
    scheduler_rig_assert(&rig, "b", "large", "");
    scheduler_rig_deinit(&rig);
}

static void emptier_nodes_come_first(void **cmocka_state)
{
    struct scheduler_rig rig;

    (void)cmocka_state;
    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 2000, 2000, "", "");
    scheduler_rig_add_pod(&rig, "a", "", "{\"cpu\":\"500m\",\"memory\":\"500Mi\"}", "");
    scheduler_rig_add_node(&rig, "n2", 2000, 2000, "", "");
    scheduler_rig_add_pod(&rig, "b", "", "{\"cpu\":\"100m\",\"memory\":\"100Mi\"}", "");
    scheduler_rig_assert(&rig, "b", "n2", NULL);
    scheduler_rig_deinit(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(resources_must_suffice),
        cmocka_unit_test(init_containers_and_overhead_count),
        cmocka_unit_test(a_node_takes_no_more_pods_than_it_has_room_for),
        cmocka_unit_test(taints_keep_pods_away_that_do_not_tolerate_them),
        cmocka_unit_test(a_node_that_is_not_ready_or_cordoned_takes_none),
        cmocka_unit_test(nodes_are_selected_and_preferred_by_label),
        cmocka_unit_test(a_port_of_a_node_is_given_once),
        cmocka_unit_test(what_cannot_be_checked_counts_as_a_conflict),
        cmocka_unit_test(pods_keep_together_and_apart),
        cmocka_unit_test(pods_spread_evenly_where_they_must),
        cmocka_unit_test(pods_that_are_there_draw_others_or_keep_them_off),
        cmocka_unit_test(pods_of_one_controller_spread_over_nodes),
        cmocka_unit_test(pods_of_one_controller_spread_over_zones),
        cmocka_unit_test(a_spread_constraint_with_an_empty_selector_counts_no_pods),
        cmocka_unit_test(emptier_nodes_come_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
