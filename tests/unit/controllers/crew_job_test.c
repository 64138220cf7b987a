/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "controllers/roster.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

enum { DEPLOYMENTS = 8, REPLICAS = 9, POD_QUOTA = 66 };

static struct crew_rig rig;

static void put_numbered(const char *before, unsigned number, const char *after)
{
    crew_rig_put(
        &rig, (const char *)text_format(&rig.arena, "%s%u%s%c", before, number, after, 0).base);
}

/* The policy is compiled by whichever reconcile uses it first. All ReplicaSets write the quota, so
 * they conflict, and the last one is refused. */
static void put_admission(void)
{
    crew_rig_put(&rig,
        "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: "
        "{name: p}, spec: {matchConstraints: {resourceRules: [{apiGroups: [''], apiVersions: [v1], "
        "operations: [CREATE], resources: [pods]}]}, validations: [{expression: "
        "\"object.metadata.name.matches('^web')\"}]}}");
    crew_rig_put(&rig,
        "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, "
        "metadata: {name: p}, spec: {policyName: p, validationActions: [Deny]}}");
    put_numbered("{apiVersion: v1, kind: ResourceQuota, metadata: {name: q}, spec: {hard: {pods: '",
        POD_QUOTA, "'}}}");
}

static void put_workloads(void)
{
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: n1}, status: {allocatable: "
                       "{cpu: '4', memory: 1Gi, pods: '110'}, conditions: [{type: Ready, status: "
                       "'True'}]}}");
    for (unsigned i = 0; i < DEPLOYMENTS; i++) {
        struct bytes rest = text_format(&rig.arena,
            "}, spec: {replicas: %d, selector: {matchLabels: {app: a%u}}, template: {metadata: "
            "{labels: {app: a%u}}, spec: {containers: [{name: c, image: i}]}}}}%c",
            REPLICAS, i, i, 0);

        put_numbered("{apiVersion: apps/v1, kind: Deployment, metadata: {name: web", i,
            (const char *)rest.base);
    }
}

/* Returns the digest of the state after all controllers have settled. The rig replays their
 * decisions. */
static struct digest roll_out(bool has_admission)
{
    uint32_t count, pods = has_admission ? POD_QUOTA : DEPLOYMENTS * REPLICAS;
    const struct reactor *const *reactors = roster_reactors(&count);
    struct digest digest;

    crew_rig_init(&rig, reactors, count);
    if (has_admission) {
        put_admission();
    }
    put_workloads();
    crew_mail_begin(&rig.mail);
    crew_rig_settle(&rig);
    for (int i = 0; i < DEPLOYMENTS && has_admission; i++) {
        crew_rig_wait(&rig, 5000); /* Repeated conflicts end in a back-off. */
    }
    assert_int_equal(crew_rig_count(&rig, "pods"), pods);
    for (uint32_t i = 0; i < pods; i++) {
        struct doc pod = crew_rig_nth(&rig, "pods", i);

        assert_string_equal(crew_rig_text(&rig, &pod, "spec.nodeName"), "n1");
    }
    digest = state_stat(rig.state).digest;
    crew_rig_deinit(&rig);
    return digest;
}

TEST(concurrent_rollouts_always_give_the_same_result)
{
    for (int has_admission = 0; has_admission < 2; has_admission++) {
        struct digest first = roll_out(has_admission), second = roll_out(has_admission);

        assert_true(digest_is_equal(&first, &second));
    }
}
