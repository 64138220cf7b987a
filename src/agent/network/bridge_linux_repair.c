/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Repairs the host's network configuration. Notifications (host_watch_linux.h) trigger a repair.
 * Sysctls have no notifications and are polled, and a full check runs periodically.
 */
#include "agent/network/bridge_linux_impl.h"

#include <stdlib.h>
#include <string.h>

#include "base/trace.h"

enum {
    GATHER_MS = 20, /* Notifications come in bursts. */
    TICK_MS = 500,
    RETRY_TICKS = 4,
    PROBE_TICKS = 4,
    FULL_TICKS = 60,
    SYSCTLS = 1u << 16 /* Extends the bits of enum host_change. */
};

struct bridge_repair {
    struct bridge *bridge;
    struct host_watch *watch;
    struct env_timer *soon, *tick;
    struct env_job job;
    struct env_job cni_job;
    struct cni_retries cni_retries;
    bool is_retrying_cni;
    unsigned due;     /* Checks that are pending. */
    unsigned running; /* Checks that the job is running; 0 if idle. */
    unsigned failed;  /* Checks to retry after a pause. */
    unsigned ticks;
    struct error error, reported;
    struct error unchecked; /* The job's copy of bridge.unchecked. */
    bool has_reported_unchecked;
    struct peer_probe probe;
    char unreachable[PEER_PROBE_TEXT_MAX];
    bool is_isolated;
};

/* -- Repairs ----------------------------------------------------------------------------------- */

static void run_repair(struct env_job *job)
{
    struct bridge_repair *repair = LIST_ITEM(job, struct bridge_repair, job);
    struct bridge *bridge = repair->bridge;
    struct error *error = &repair->error;

    *error = (struct error){0};
    if (repair->running & (HOST_CHANGE_NODE_RULES | HOST_CHANGE_LOST)) {
        buffer_deinit(&bridge->filter);
    }
    error->code = repair->running == SYSCTLS ? bridge_node_set_sysctls(bridge, error)
                                             : bridge_node_reconcile(bridge, error);
    repair->unchecked = bridge->unchecked;
    if (repair->running & HOST_CHANGE_OTHER_RULES) {
        struct error other;

        if (bridge_filter_open(bridge, &other) != ERR_OK) {
            *error = other;
        }
    }
}

static void on_soon(void *data)
{
    struct bridge_repair *repair = data;

    if (repair->running == 0 && repair->due != 0) {
        repair->running = repair->due;
        repair->due = 0;
        env_worker_submit(repair->bridge->worker, &repair->job);
    }
}

static void schedule(struct bridge_repair *repair, unsigned what)
{
    if (repair->due == 0 && what != 0) {
        env_timer_start(repair->soon, GATHER_MS, 0);
    }
    repair->due |= what;
}

static void report_unchecked(struct bridge_repair *repair)
{
    const struct network_hooks *hooks = &repair->bridge->network.hooks;
    bool is_unchecked = repair->unchecked.code != ERR_OK;

    if (is_unchecked && !repair->has_reported_unchecked) {
        trace(TRACE_WARNING, "network", "%s", repair->unchecked.text);
        if (repair->soon != NULL && hooks->on_repair_failed != NULL) {
            hooks->on_repair_failed(hooks->data, repair->unchecked.text);
        }
    }
    if (repair->soon != NULL && hooks->on_sources_checked != NULL) {
        hooks->on_sources_checked(hooks->data, &repair->unchecked);
    }
    repair->has_reported_unchecked = is_unchecked;
}

void bridge_repair_links(struct bridge *bridge)
{
    if (bridge->repair != NULL && bridge->repair->soon != NULL) {
        schedule(bridge->repair, HOST_CHANGE_LINKS);
    }
}

static void on_repaired(struct env_job *job)
{
    struct bridge_repair *repair = LIST_ITEM(job, struct bridge_repair, job);
    const struct network_hooks *hooks = &repair->bridge->network.hooks;
    bool has_failed = repair->error.code != ERR_OK;

    report_unchecked(repair);
    if (has_failed && strcmp(repair->error.text, repair->reported.text) != 0) {
        trace(TRACE_WARNING, "network", "cannot repair the pod network: %s", repair->error.text);
        if (repair->soon != NULL && hooks->on_repair_failed != NULL) {
            hooks->on_repair_failed(hooks->data, repair->error.text);
        }
    }
    if (has_failed || repair->running != SYSCTLS) {
        repair->reported = has_failed ? repair->error : (struct error){0};
        repair->failed = has_failed ? HOST_CHANGE_LINKS : 0;
    }
    repair->running = 0;
    if (repair->soon != NULL && repair->due != 0) {
        env_timer_start(repair->soon, GATHER_MS, 0);
    }
}

static void on_changed(void *data, unsigned changes)
{
    struct bridge_repair *repair = data;
    const struct network_hooks *hooks = &repair->bridge->network.hooks;

    if (changes & (HOST_CHANGE_NODE_RULES | HOST_CHANGE_SERVICE_RULES)) {
        trace(TRACE_WARNING, "network",
            "another process changed reckon's nftables rules: restoring them");
    }
    if ((changes & (HOST_CHANGE_SERVICE_RULES | HOST_CHANGE_LOST)) &&
        hooks->on_rules_changed != NULL) {
        hooks->on_rules_changed(hooks->data, (changes & HOST_CHANGE_SERVICE_RULES) != 0);
    }
    schedule(repair, changes);
}

/* -- Probes ------------------------------------------------------------------------------------ */

static void probe_peers(struct bridge_repair *repair)
{
    const struct network_hooks *hooks = &repair->bridge->network.hooks;
    char unreachable[PEER_PROBE_TEXT_MAX];
    bool is_isolated = peer_probe_round(&repair->probe, unreachable);

    if (is_isolated != repair->is_isolated || strcmp(unreachable, repair->unreachable) != 0) {
        repair->is_isolated = is_isolated;
        memcpy(repair->unreachable, unreachable, sizeof unreachable);
        if (hooks->on_reachability_changed != NULL) {
            hooks->on_reachability_changed(hooks->data, unreachable, is_isolated);
        }
    }
}

void bridge_repair_set_peers(struct bridge *bridge, const struct bridge_route *routes, size_t count)
{
    struct buffer *peers = bridge->repair == NULL ? NULL : &bridge->repair->probe.peers;

    if (peers == NULL || bridge->mode == BRIDGE_CNI || bridge->address.size == 0) {
        return;
    }
    buffer_clear(peers);
    for (size_t i = 0; i < count; i++) {
        struct peer_probe_peer peer = {
            .node = routes[i].node, .gateway = ip_network_at(&routes[i].to, 1)};

        memcpy(peer.name, routes[i].name, sizeof peer.name);
        if (peer.node.size > 0 && peer.gateway.size == IP_V4_SIZE &&
            buffer_append(peers, &peer, sizeof peer) != ERR_OK) {
            return; /* The peers added so far are still probed. */
        }
    }
}

/* -- Failed CNI calls -------------------------------------------------------------------------- */

static void run_cni_retries(struct env_job *job)
{
    struct bridge_repair *repair = LIST_ITEM(job, struct bridge_repair, cni_job);

    cni_retry_deletions(&repair->bridge->cni, &repair->cni_retries);
}

static void on_cni_retried(struct env_job *job)
{
    LIST_ITEM(job, struct bridge_repair, cni_job)->is_retrying_cni = false;
}

static void retry_cni(struct bridge_repair *repair)
{
    if (repair->bridge->mode == BRIDGE_CNI && !repair->is_retrying_cni) {
        repair->cni_job = (struct env_job){.run = run_cni_retries, .on_done = on_cni_retried};
        repair->cni_retries.round_ms = CNI_RETRY_ROUND_MS;
        repair->is_retrying_cni =
            cni_pool_submit(&repair->bridge->cni_pool, &repair->cni_job) == ERR_OK;
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static void on_tick(void *data)
{
    struct bridge_repair *repair = data;

    repair->ticks++;
    repair->due |= SYSCTLS | (repair->ticks % RETRY_TICKS == 0 ? repair->failed : 0) |
                   (repair->ticks % FULL_TICKS == 0 ? HOST_CHANGE_LINKS : 0);
    on_soon(repair);
    if (repair->ticks % FULL_TICKS == 0) {
        retry_cni(repair);
    }
    if (repair->ticks % PROBE_TICKS == 0 &&
        (repair->probe.peers.size > 0 || repair->unreachable[0] != '\0')) {
        probe_peers(repair);
    }
}

enum err bridge_repair_start(struct bridge *bridge, struct error *error)
{
    struct bridge_repair *repair = calloc(1, sizeof *repair);
    struct ip gateway = ip_of_v4(address_pool_gateway(&bridge->pool));
    enum err err;

    if (repair == NULL) {
        return error_set(error, ERR_NO_MEMORY, "cannot watch the network: out of memory");
    }
    *repair = (struct bridge_repair){
        .bridge = bridge, .job = {.run = run_repair, .on_done = on_repaired}};
    peer_probe_init(&repair->probe, &gateway, bridge->agent_port);
    bridge->repair = repair;
    err = env_timer_create(bridge->env, on_soon, repair, &repair->soon);
    if (err == ERR_OK) {
        err = env_timer_create(bridge->env, on_tick, repair, &repair->tick);
    }
    if (err == ERR_OK) {
        err = host_watch_create(bridge->env, on_changed, repair, &repair->watch, error);
    } else {
        error_set(error, err, "cannot create the network timers: %s", err_text(err));
    }
    if (err != ERR_OK) {
        bridge_repair_stop(bridge);
        bridge_repair_destroy(bridge);
        return err;
    }
    env_timer_start(repair->tick, TICK_MS, TICK_MS);
    return ERR_OK;
}

void bridge_repair_stop(struct bridge *bridge)
{
    if (bridge->repair != NULL) {
        host_watch_destroy(&bridge->repair->watch);
        env_timer_destroy(&bridge->repair->soon);
        env_timer_destroy(&bridge->repair->tick);
    }
}

void bridge_repair_destroy(struct bridge *bridge)
{
    if (bridge->repair != NULL) {
        peer_probe_deinit(&bridge->repair->probe);
        free(bridge->repair);
        bridge->repair = NULL;
    }
}
