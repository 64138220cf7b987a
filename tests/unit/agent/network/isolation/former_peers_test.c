/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/isolation/former_peers.h"

#include "base/env_sim.h"
#include "base/trace.h"
#include "support/case_text.h"
#include "unit/agent/network/isolation/isolation_rig.h"

#define POD(uid, phase)                                                                            \
    isolation_rig_doc(                                                                             \
        rig, "{'metadata':{'uid':'" uid "'},'status':{'phase':'" phase "','podIP':'10.244.2.5'}}")

TEST_WITH(flows_are_deleted_when_a_pod_gives_up_its_address, isolation_rig_set_up,
    isolation_rig_tear_down)
{
    struct isolation_rig *rig = *cmocka_state;
    const struct doc *running = POD("a", "Running"), *failed = POD("a", "Failed");
    struct former_peers peers;

    assert_int_equal(former_peers_init(&peers, rig->env, &rig->paper->filter), ERR_OK);
    former_peers_take_pod(&peers, NULL, running);
    former_peers_take_pod(&peers, running, running);
    former_peers_take_pod(&peers, running, failed);
    former_peers_take_pod(&peers, failed, NULL);
    RIG_RUN_UNTIL(rig, rig->paper->answered == 1);
    assert_int_equal(rig->paper->cleaned, 1);
    /* Neither a full batch nor a reused address waits for the pause. */
    peers.pause_ms = UINT32_MAX;
    for (int i = 0; i < FORMER_PEERS_MAX; i++) {
        former_peers_take_pod(&peers, running, NULL);
    }
    former_peers_take_pod(&peers, running, POD("b", "Running"));
    RIG_RUN_UNTIL(rig, rig->paper->answered == 3);
    assert_int_equal(rig->paper->cleaned, FORMER_PEERS_MAX + 2);
    former_peers_deinit(&peers);
}

static void count_failures(void *count, enum trace_level level, const char *line)
{
    (void)level;
    *(int *)count += strstr(line, "conntrack failed") != NULL;
}

TEST(only_a_reused_address_changes_when_a_batch_runs)
{
    /* Every 400 ms, a pod with this last byte of its address ends or starts. */
    static const struct {
        int ended, started, cleaned;
    } rows[] = {{1, 0, 0}, {2, 9, 0}, {3, 0, 3}, {4, 0, 3}, {5, 5, 5}};
    AUTO(env_sim_destroy) struct env_sim *sim = NULL;
    static int failures;
    struct former_peers peers;
    struct filter_paper *paper;

    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    paper = filter_paper_create(env_sim_host_env(env_sim_host_create(sim, "node")));
    paper->flows_error = (struct error){.code = ERR_IO, .text = "conntrack failed"};
    assert_int_equal(former_peers_init(&peers, paper->env, &paper->filter), ERR_OK);
    trace_set_sink(count_failures, &failures);
    FOR_ROWS (rows) {
        peers.pause_ms = 1000;
        former_peers_take_pod(
            &peers, yaml_doc("{status: {podIP: 10.244.2.%d}}", rows[row].ended), NULL);
        former_peers_take_pod(
            &peers, NULL, yaml_doc("{status: {podIP: 10.244.2.%d}}", rows[row].started));
        env_sim_run_until(sim, env_sim_now_ns(sim) + 400 * ENV_SIM_MS);
        ASSERT_ROW(paper->cleaned == rows[row].cleaned);
    }
    trace_set_sink(NULL, NULL);
    assert_true(failures > 0);
    paper->filter.ops->destroy(&paper->filter);
    former_peers_deinit(&peers);
}
