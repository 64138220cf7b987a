/* SPDX-License-Identifier: Apache-2.0 */
#include <stdlib.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "base/env_sim.h"
#include "base/text.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

enum { THREADS = 4, DEPLOYMENTS = 8, REPLICAS = 9, POD_QUOTA = 66 };

static struct crew_rig rig;

static void start(struct env *env, const struct reactor *const *reactors, uint32_t count)
{
    crew_rig_init(&rig, reactors, count);
    assert_int_equal(env_pool_create(env, "test", THREADS, &rig.pool), ERR_OK);
    assert_int_equal(crew_set_threads(rig.crew, THREADS), ERR_OK);
}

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
static struct digest roll_out(struct env *env, bool has_admission)
{
    uint32_t count, pods = has_admission ? POD_QUOTA : DEPLOYMENTS * REPLICAS;
    const struct reactor *const *reactors = roster_reactors(&count);
    struct digest digest;

    start(env, reactors, count);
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
    assert_true(rig.parallel_jobs > DEPLOYMENTS);
    digest = state_stat(rig.state).digest;
    crew_rig_deinit(&rig);
    return digest;
}

TEST(the_result_does_not_depend_on_the_order_in_which_jobs_run)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(env_sim_destroy) struct env_sim *sim = NULL;
    struct env *simulated;

    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    simulated = env_sim_host_env(env_sim_host_create(sim, "a"));
    for (int has_admission = 0; has_admission < 2; has_admission++) {
        struct digest threaded = roll_out(env, has_admission);
        struct digest reversed = roll_out(simulated, has_admission);

        assert_true(digest_is_equal(&threaded, &reversed));
    }
}

static void touch_maps(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_CONFIG_MAP) {
        reactor_touch(touch, change_key(change));
    }
}

static enum err decide_nothing(const struct reactor_input *input, struct reaction *reaction)
{
    (void)input;
    (void)reaction;
    return ERR_OK;
}

/* How many of its reconciles run in parallel when a controller has DEPLOYMENTS keys. */
static uint32_t count_parallel(void (*forget)(void *memory), bool is_fork)
{
    const struct reactor reactor = {
        .name = "test", .on_change = touch_maps, .react = decide_nothing, .forget = forget};
    const struct reactor *const reactors[] = {&reactor};
    AUTO(env_posix_destroy) struct env *env = NULL;
    uint32_t count;

    assert_int_equal(env_posix_create(&env), ERR_OK);
    start(env, reactors, 1);
    for (unsigned i = 0; i < DEPLOYMENTS; i++) {
        put_numbered("{apiVersion: v1, kind: ConfigMap, metadata: {name: m", i, "}}");
    }
    if (is_fork) {
        crew_rig_fork(&rig);
    }
    crew_mail_begin(&rig.mail);
    crew_rig_settle(&rig);
    assert_true(crew_is_idle(rig.crew));
    count = rig.parallel_jobs;
    crew_rig_deinit(&rig);
    return count;
}

TEST(keys_that_share_state_run_one_by_one)
{
    assert_int_equal(count_parallel(NULL, false), DEPLOYMENTS);
    assert_int_equal(count_parallel(free, false), 0);
    assert_int_equal(count_parallel(NULL, true), 0);
}
