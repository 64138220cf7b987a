/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/scheduler/preemption.h"

#include <stdio.h>

#include "base/text.h"
#include "schema/pod/pod_condition.h"
#include "support/repeated.h"
#include "support/scheduler_rig.h"
#include "unit/unit.h"

/* The members of a pod's spec, with that priority. */
static const char *of_priority(int priority, const char *spec)
{
    static char text[512];

    snprintf(text, sizeof text, "\"priority\":%d,%s", priority, spec);
    return text;
}

/* A pod that is on `node` already. */
static void put_on(struct scheduler_rig *rig, const char *name, const char *node, int priority,
    const char *metadata, const char *requests)
{
    char spec[128];

    snprintf(spec, sizeof spec, "\"nodeName\":\"%s\",", node);
    scheduler_rig_put_pod(rig, name, metadata, requests, of_priority(priority, spec));
}

static struct doc read_pod(struct scheduler_rig *rig, const char *name)
{
    struct doc doc;

    assert_true(paper_cluster_get(&rig->cluster, "", "pods", name, &rig->arena, &doc));
    return doc;
}

static bool is_leaving(struct scheduler_rig *rig, const char *name)
{
    struct doc doc = read_pod(rig, name);

    return tree_at(&doc, "metadata.deletionTimestamp") != NULL;
}

static void assert_nominated(struct scheduler_rig *rig, const char *name, const char *node)
{
    struct doc doc = read_pod(rig, name);
    struct bytes nominated = tree_text(tree_at(&doc, "status"), "nominatedNodeName");

    assert_true(text_is(nominated, node));
}

/* Complete the pod's deletion, as an agent does after its containers stop. */
static void end(struct scheduler_rig *rig, const char *name)
{
    struct doc doc = read_pod(rig, name);
    struct tree tree;

    tree_init(&tree, &rig->arena);
    tree_set(&tree, tree_member(&doc, "metadata"), "deletionGracePeriodSeconds", doc_int(0));
    assert_int_equal(paper_cluster_update(&rig->cluster, &doc), ERR_OK);
    paper_cluster_settle(&rig->cluster);
}

static bool has_event(
    struct scheduler_rig *rig, const char *about, const char *reason, const char *message)
{
    struct doc events = paper_cluster_list(&rig->cluster, "", "events", &rig->arena);

    for (uint32_t i = 0; i < events.count; i++) {
        const struct doc *event = &events.elements[i];

        if (text_is(tree_text(tree_at(event, "involvedObject"), "name"), about) &&
            text_is(tree_text(event, "reason"), reason) &&
            text_is(tree_text(event, "message"), message)) {
            return true;
        }
    }
    return false;
}

TEST(a_pod_preempts_one_of_lower_priority)
{
    struct scheduler_rig rig;
    const struct doc *condition;
    char message[128];
    struct doc doc;

    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
    scheduler_rig_add_pod(&rig, "low", "", "{\"cpu\":\"1\"}", "");
    scheduler_rig_assert(&rig, "low", "n1", NULL);
    scheduler_rig_add_pod(&rig, "high", "", "{\"cpu\":\"1\"}", of_priority(10, ""));
    assert_nominated(&rig, "high", "n1");
    scheduler_rig_assert(&rig, "high", NULL,
        "0/1 nodes are available: 1 Insufficient cpu. preemption: not eligible due to a "
        "terminating pod on the nominated node.");
    assert_true(is_leaving(&rig, "low"));
    doc = read_pod(&rig, "low");
    condition = pod_condition_find(&doc, "DisruptionTarget");
    assert_non_null(condition);
    assert_true(text_is(tree_text(condition, "status"), "True"));
    assert_true(text_is(tree_text(condition, "reason"), "PreemptionByScheduler"));
    assert_true(text_is(tree_text(condition, "message"),
        "default-scheduler: preempting to accommodate a higher priority pod"));
    doc = read_pod(&rig, "high");
    snprintf(message, sizeof message, "Preempted by pod %.*s on node n1",
        TEXT_OF(tree_text(tree_at(&doc, "metadata"), "uid")));
    assert_true(has_event(&rig, "low", "Preempted", message));
    assert_true(has_event(
        &rig, "high", "FailedScheduling", "0/1 nodes are available: 1 Insufficient cpu."));
    end(&rig, "low");
    scheduler_rig_assert(&rig, "high", "n1", NULL);
    assert_nominated(&rig, "high", "");
    scheduler_rig_deinit(&rig);
}

static void deny(struct scheduler_rig *rig, const char *operation, const char *allowed)
{
    const struct bytes policy = text_format(&rig->arena,
        "{'apiVersion':'admissionregistration.k8s.io/v1','kind':'ValidatingAdmissionPolicy',"
        "'metadata':{'name':'keep'},'spec':{'matchConstraints':{'resourceRules':[{'apiGroups':[''],"
        "'apiVersions':['v1'],'operations':['%s'],'resources':['pods']}]},"
        "'validations':[{'expression':'%s','message':'it must finish'}]}}",
        operation, allowed);

    assert_int_equal(
        paper_cluster_create(&rig->cluster, repeated_text(&rig->arena, (const char *)policy.base)),
        ERR_OK);
    assert_int_equal(
        paper_cluster_create(&rig->cluster,
            repeated_text(&rig->arena, "{'apiVersion':'admissionregistration.k8s.io/"
                                       "v1','kind':'ValidatingAdmissionPolicyBinding',"
                                       "'metadata':{'name':'keep'},'spec':{'policyName':'keep','"
                                       "validationActions':['Deny']}}")),
        ERR_OK);
}

/* kube-scheduler patches the victim's status, and then sends a DELETE. */
TEST(policies_see_a_preemption_as_a_deletion)
{
    static const struct {
        const char *operation, *allowed;
        bool is_preempted;
    } cases[] = {{"DELETE", "false", false}, {"UPDATE", "false", true},
        {"DELETE", "oldObject.status.conditions.exists(one, has(one.reason))", true}};
    struct scheduler_rig rig;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        scheduler_rig_init(&rig, 1);
        scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
        scheduler_rig_add_pod(&rig, "low", "", "{\"cpu\":\"1\"}", "");
        deny(&rig, cases[i].operation, cases[i].allowed);
        scheduler_rig_add_pod(&rig, "high", "", "{\"cpu\":\"1\"}", of_priority(10, ""));
        assert_int_equal(is_leaving(&rig, "low"), cases[i].is_preempted);
        assert_int_equal(has_event(&rig, "low", "FailedReconcile",
                             "pods \"low\" is forbidden: ValidatingAdmissionPolicy 'keep' with "
                             "binding 'keep' denied request: it must finish"),
            !cases[i].is_preempted);
        scheduler_rig_add_pod(&rig, "small", "", "{}", "");
        scheduler_rig_assert(&rig, "small", "n1", NULL);
        assert_int_equal(rig.cluster.failures == 0, cases[i].is_preempted);
        rig.cluster.failures = 0;
        scheduler_rig_deinit(&rig);
    }
}

/* No other pod gets the preempted capacity, before or after the victims are gone. */
TEST(freed_capacity_is_reserved_for_the_preemptor)
{
    struct scheduler_rig rig;

    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
    scheduler_rig_add_pod(&rig, "low", "", "{\"cpu\":\"500m\"}", "");
    scheduler_rig_add_pod(&rig, "high", "", "{\"cpu\":\"1\"}", of_priority(10, ""));
    assert_true(is_leaving(&rig, "low"));
    scheduler_rig_add_pod(&rig, "small", "", "{\"cpu\":\"500m\"}", "");
    scheduler_rig_assert(&rig, "small", NULL, "0/1 nodes are available: 1 Insufficient cpu.");
    end(&rig, "low");
    scheduler_rig_assert(&rig, "high", "n1", NULL);
    scheduler_rig_assert(&rig, "small", NULL, "0/1 nodes are available: 1 Insufficient cpu.");
    scheduler_rig_deinit(&rig);
}

TEST(a_pod_that_cannot_preempt_gets_the_reason)
{
    struct scheduler_rig rig;
    uint64_t before;

    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
    scheduler_rig_add_node(&rig, "n2", 1000, 1000, "", "\"unschedulable\":true,");
    scheduler_rig_add_node(&rig, "n3", 500, 1000, "", "");
    scheduler_rig_add_pod(&rig, "a", "", "{\"cpu\":\"1\"}", of_priority(10, ""));
    scheduler_rig_add_pod(
        &rig, "b", "", "{\"cpu\":\"1\"}", "\"priority\":20,\"preemptionPolicy\":\"Never\",");
    scheduler_rig_assert(&rig, "b", NULL,
        "0/3 nodes are available: 1 node(s) were unschedulable, 2 Insufficient cpu. preemption: "
        "not eligible due to preemptionPolicy=Never.");
    scheduler_rig_add_pod(&rig, "c", "", "{\"cpu\":\"1\"}", of_priority(10, ""));
    scheduler_rig_assert(&rig, "c", NULL,
        "0/3 nodes are available: 1 node(s) were unschedulable, 2 Insufficient cpu. preemption: "
        "0/3 nodes are available: 1 No preemption victims found for incoming pod, 2 Preemption is "
        "not helpful for scheduling.");
    assert_false(is_leaving(&rig, "a"));
    before = rig.cluster.index;
    paper_cluster_change_leader(&rig.cluster, 0);
    paper_cluster_settle(&rig.cluster);
    assert_int_equal(rig.cluster.index, before); /* No change, so no write. */
    scheduler_rig_deinit(&rig);
}

/* No pod is preempted if removing all lower-priority pods would not be enough. */
TEST(no_pod_is_preempted_needlessly)
{
    struct scheduler_rig rig;

    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
    put_on(&rig, "low", "n1", 0, "", "{\"cpu\":\"300m\"}");
    put_on(&rig, "equal", "n1", 10, "", "{\"cpu\":\"300m\"}");
    scheduler_rig_add_pod(&rig, "a", "", "{\"cpu\":\"800m\"}", of_priority(10, ""));
    scheduler_rig_assert(&rig, "a", NULL,
        "0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 nodes are available: 1 "
        "Insufficient cpu.");
    assert_false(is_leaving(&rig, "low"));
    assert_false(is_leaving(&rig, "equal"));
    scheduler_rig_deinit(&rig);
}

TEST(pods_that_still_fit_are_not_preempted)
{
    struct scheduler_rig rig;

    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
    put_on(&rig, "five", "n1", 5, "", "{\"cpu\":\"400m\"}");
    put_on(&rig, "one", "n1", 1, "", "{\"cpu\":\"400m\"}");
    put_on(&rig, "tiny", "n1", 0, "", "{\"cpu\":\"100m\"}");
    scheduler_rig_add_pod(&rig, "a", "", "{\"cpu\":\"500m\"}", of_priority(10, ""));
    assert_nominated(&rig, "a", "n1");
    assert_true(is_leaving(&rig, "one"));
    assert_false(is_leaving(&rig, "five"));
    assert_false(is_leaving(&rig, "tiny"));
    scheduler_rig_deinit(&rig);
}

#define BUDGET                                                                                     \
    "{\"kind\":\"PodDisruptionBudget\",\"apiVersion\":\"policy/v1\",\"metadata\":{\"name\":\"b\"," \
    "\"namespace\":\"default\"},\"spec\":{\"minAvailable\":1,\"selector\":{\"matchLabels\":{"      \
    "\"app\":\"db\"}}}}"

/* Create budgets with selectors of 60 KiB. With "In" they select no pod, with "NotIn" every pod
 * that has labels. */
static void put_large_budgets(
    struct scheduler_rig *rig, const char *namespace, const char *word, int count)
{
    const char *value = repeated_text(&rig->arena, "<61*a>");
    const char *values = repeated_text(
        &rig->arena, (const char *)text_format(&rig->arena, "<975:'%s'>", value).base);

    for (int i = 0; i < count; i++) {
        struct bytes json = text_format(&rig->arena,
            "{\"kind\":\"PodDisruptionBudget\",\"apiVersion\":\"policy/v1\",\"metadata\":{\"name\":"
            "\"%s%d\",\"namespace\":\"%s\"},\"spec\":{\"selector\":{\"matchExpressions\":[{\"key\":"
            "\"a\",\"operator\":\"%s\",\"values\":[%s]}]}}}",
            word[0] == 'I' ? "a" : "z", i, namespace, word, values);

        assert_int_equal(paper_cluster_create(&rig->cluster, (const char *)json.base), ERR_OK);
    }
}

TEST(a_budget_beyond_the_limits_still_protects_its_pods)
{
    static const struct {
        int namespaces, each; /* Other namespaces, and the large budgets in each. */
        int own;              /* Large budgets before the one that protects the pod on n1. */
        bool is_large;        /* That one is large too. */
        const char *node;
    } cases[] = {{0, 0, 3, true, "n2"}, {0, 0, 4, true, "n2"}, {1, 60, 0, true, "n2"},
        {13, 4, 0, true, "n2"}, {13, 4, 0, false, "n2"}};
    struct scheduler_rig rig;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        scheduler_rig_init(&rig, i + 1);
        for (int k = 0; k < cases[i].namespaces; k++) {
            put_large_budgets(
                &rig, (const char *)text_format(&rig.arena, "a%d", k).base, "In", cases[i].each);
        }
        put_large_budgets(&rig, "default", "In", cases[i].own);
        if (cases[i].is_large) {
            put_large_budgets(&rig, "default", "NotIn", 1);
        } else {
            assert_int_equal(paper_cluster_create(&rig.cluster, BUDGET), ERR_OK);
        }
        scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
        scheduler_rig_add_node(&rig, "n2", 1000, 1000, "", "");
        put_on(&rig, "db", "n1", 5, "\"labels\":{\"app\":\"db\"},", "{\"cpu\":\"1\"}");
        put_on(&rig, "web", "n2", 9, "", "{\"cpu\":\"1\"}");
        scheduler_rig_add_pod(&rig, "a", "", "{\"cpu\":\"1\"}", of_priority(10, ""));
        assert_nominated(&rig, "a", cases[i].node);
        scheduler_rig_deinit(&rig);
    }
}

TEST(the_node_with_the_least_disruption_is_chosen)
{
    static const struct {
        int priorities[2][2]; /* Two pods on each of two nodes; -1 for no pod. */
        const char *labels;   /* The labels of the first node's pods. */
        const char *node;
    } cases[] = {
        {{{5, -1}, {9, -1}}, "\"labels\":{\"app\":\"db\"},", "n2"}, /* Budgets decide. */
        {{{5, -1}, {9, -1}}, "", "n1"},                             /* The top priority decides. */
        {{{9, 1}, {9, 5}}, "", "n1"},                               /* The sum decides. */
        {{{9, 1}, {9, -1}}, "", "n2"},                              /* The count decides. */
    };
    struct scheduler_rig rig;
    char name[16];

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        scheduler_rig_init(&rig, i + 1);
        assert_int_equal(paper_cluster_create(&rig.cluster, BUDGET), ERR_OK);
        for (int node = 0; node < 2; node++) {
            const int *priorities = cases[i].priorities[node];

            snprintf(name, sizeof name, "n%d", node + 1);
            scheduler_rig_add_node(&rig, name, 1000, 1000, "", "");
            for (int pod = 0; pod < 2 && priorities[pod] >= 0; pod++) {
                char of_pod[16];

                snprintf(of_pod, sizeof of_pod, "n%d-%d", node + 1, pod);
                put_on(&rig, of_pod, name, priorities[pod], node == 0 ? cases[i].labels : "",
                    priorities[1] < 0 ? "{\"cpu\":\"1\"}" : "{\"cpu\":\"500m\"}");
            }
        }
        scheduler_rig_add_pod(&rig, "a", "", "{\"cpu\":\"1\"}", of_priority(10, ""));
        assert_nominated(&rig, "a", cases[i].node);
        scheduler_rig_deinit(&rig);
    }
}

TEST(the_newest_pod_is_preempted_first)
{
    static const char *const times[] = {"2027-01-15T07:00:00Z", "2027-01-15T07:30:00Z"};
    struct scheduler_rig rig;
    struct tree tree;
    static const char *const names[] = {"n1", "n2"}, *const pods[] = {"on-n1", "on-n2"};

    scheduler_rig_init(&rig, 1);
    tree_init(&tree, &rig.arena);
    for (int i = 0; i < 2; i++) {
        struct doc doc;

        scheduler_rig_add_node(&rig, names[i], 1000, 1000, "", "");
        put_on(&rig, pods[i], names[i], 0, "", "{\"cpu\":\"1\"}");
        doc = read_pod(&rig, pods[i]);
        tree_set(&tree, tree_member(&doc, "status"), "startTime", doc_text(times[i]));
        assert_int_equal(paper_cluster_update(&rig.cluster, &doc), ERR_OK);
    }
    scheduler_rig_add_pod(&rig, "a", "", "{\"cpu\":\"1\"}", of_priority(10, ""));
    assert_nominated(&rig, "a", "n2");
    scheduler_rig_deinit(&rig);
}

/* Covers the anti-affinity of either pod, and topology spread. */
TEST(affinity_and_spread_constraints_also_cause_preemption)
{
#define APART(app)                                                                                 \
    "\"affinity\":{\"podAntiAffinity\":{\"requiredDuringSchedulingIgnoredDuringExecution\":[{"     \
    "\"topologyKey\":\"kubernetes.io/"                                                             \
    "hostname\",\"labelSelector\":{\"matchLabels\":{\"app\":\"" app "\"}}}]}},"
#define EVEN                                                                                       \
    "\"topologySpreadConstraints\":[{\"maxSkew\":1,\"topologyKey\":\"kubernetes.io/hostname\","    \
    "\"whenUnsatisfiable\":\"DoNotSchedule\",\"labelSelector\":{\"matchLabels\":{\"app\":\"x\"}}}" \
    "],"
    static const struct {
        const char *of_low, *of_high;
    } cases[] = {{"", APART("x")}, {APART("y"), ""}, {"", EVEN}};
    struct scheduler_rig rig;
    char spec[1024];

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        scheduler_rig_init(&rig, 1);
        scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
        scheduler_rig_add_node(&rig, "n2", 1000, 1000, "", "\"unschedulable\":true,");
        snprintf(spec, sizeof spec, "\"nodeName\":\"n1\",%s", cases[i].of_low);
        scheduler_rig_put_pod(&rig, "low", "\"labels\":{\"app\":\"x\"},", "{}", spec);
        scheduler_rig_put_pod(
            &rig, "other", "\"labels\":{\"app\":\"z\"},", "{}", "\"nodeName\":\"n1\",");
        scheduler_rig_add_pod(&rig, "high",
            i < 2 ? "\"labels\":{\"app\":\"y\"}," : "\"labels\":{\"app\":\"x\"},", "{}",
            of_priority(10, cases[i].of_high));
        assert_nominated(&rig, "high", i < 2 ? "n1" : ""); /* Spreading ignores terminating pods. */
        assert_true(is_leaving(&rig, "low"));
        assert_false(is_leaving(&rig, "other"));
        end(&rig, "low");
        scheduler_rig_assert(&rig, "high", "n1", NULL);
        scheduler_rig_deinit(&rig);
    }
}

TEST(a_pod_that_loses_its_nominated_node_is_scheduled_again)
{
    struct scheduler_rig rig;
    struct doc doc;
    bool is_first;

    scheduler_rig_init(&rig, 1);
    scheduler_rig_add_node(&rig, "n1", 1000, 1000, "", "");
    scheduler_rig_add_node(&rig, "n2", 1000, 1000, "", "");
    put_on(&rig, "on1", "n1", 0, "", "{\"cpu\":\"1\"}");
    put_on(&rig, "on2", "n2", 0, "", "{\"cpu\":\"1\"}");
    scheduler_rig_add_pod(&rig, "a", "", "{\"cpu\":\"1\"}", of_priority(5, ""));
    doc = read_pod(&rig, "a");
    is_first = text_is(tree_text(tree_at(&doc, "status"), "nominatedNodeName"), "n1");
    assert_int_equal(is_leaving(&rig, "on1"), is_first);
    assert_int_equal(is_leaving(&rig, "on2"), !is_first);
    scheduler_rig_add_pod(&rig, "b", "", "{\"cpu\":\"1\"}",
        of_priority(10, is_first ? "\"nodeSelector\":{\"kubernetes.io/hostname\":\"n1\"},"
                                 : "\"nodeSelector\":{\"kubernetes.io/hostname\":\"n2\"},"));
    assert_nominated(&rig, "b", is_first ? "n1" : "n2");
    assert_nominated(&rig, "a", is_first ? "n2" : "n1");
    assert_true(is_leaving(&rig, "on1") && is_leaving(&rig, "on2"));
    end(&rig, "on1");
    end(&rig, "on2");
    scheduler_rig_assert(&rig, "b", is_first ? "n1" : "n2", NULL);
    scheduler_rig_assert(&rig, "a", is_first ? "n2" : "n1", NULL);
    scheduler_rig_deinit(&rig);
}

/* Equivalent pods must each preempt their own victim. */
TEST(several_pods_preempt_several_victims)
{
    struct scheduler_rig rig;
    char name[16];
    unsigned leaving = 0;

    scheduler_rig_init(&rig, 1);
    for (int i = 0; i < 4; i++) {
        snprintf(name, sizeof name, "n%d", i);
        scheduler_rig_add_node(&rig, name, 1000, 1000, "", "");
        snprintf(name, sizeof name, "low%d", i);
        scheduler_rig_put_pod(&rig, name, "", "{\"cpu\":\"1\"}", "");
    }
    paper_cluster_settle(&rig.cluster);
    for (int i = 0; i < 3; i++) {
        snprintf(name, sizeof name, "high%d", i);
        scheduler_rig_put_pod(&rig, name, "", "{\"cpu\":\"1\"}", of_priority(10, ""));
    }
    paper_cluster_settle(&rig.cluster);
    for (int i = 0; i < 4; i++) {
        snprintf(name, sizeof name, "low%d", i);
        leaving += is_leaving(&rig, name);
    }
    assert_int_equal(leaving, 3);
    for (int i = 0; i < 4; i++) {
        snprintf(name, sizeof name, "low%d", i);
        if (is_leaving(&rig, name)) {
            end(&rig, name);
        }
    }
    for (int i = 0; i < 3; i++) {
        snprintf(name, sizeof name, "high%d", i);
        assert_string_not_equal(scheduler_rig_node_of(&rig, name), "");
    }
    scheduler_rig_deinit(&rig);
}
