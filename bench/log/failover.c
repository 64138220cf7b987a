/* SPDX-License-Identifier: Apache-2.0 */
#include "log/failover.h"

#include <signal.h>

#include "base/check.h"
#include "base/env_posix.h"
#include "log/cables.h"
#include "log/wait.h"

enum { PROBE_MS = 2, STEADY_MS = 40, COMMIT_MS = 30000, SETTLE_MS = 60000, PROBES_MAX = 65536 };
/* Connections that have lost packets for a while take this long to be as before: TCP sends again
 * after ever longer pauses, until servers connect anew. */
enum { HEAL_MS = 2500 };

struct reconcile {
    struct target *target;
    struct target_client *clients[TARGET_MEMBERS_MAX]; /* None of the leader. */
    struct env_timer *timer;
    uint32_t leader;
    uint64_t number;
    uint64_t counts_ns; /* A write counts that was sent after this; 0: none does yet. */
    uint64_t committed_ns;
    uint64_t answered; /* Writes, before the leader went. */
    bool is_done;
};

/* A write. All of a trial are answered before it ends: target_disconnect() sees to that. */
struct probe {
    struct reconcile *reconcile;
    uint64_t sent_ns;
};

static struct probe probes[PROBES_MAX];

static void on_put_done(void *data, enum err result)
{
    struct probe *probe = data;
    struct reconcile *reconcile = probe->reconcile;

    if (result != ERR_OK) {
        return;
    }
    reconcile->answered++;
    if (reconcile->counts_ns != 0 && probe->sent_ns >= reconcile->counts_ns &&
        !reconcile->is_done) {
        reconcile->committed_ns = env_now_ns(reconcile->target->env);
        reconcile->is_done = true;
        env_posix_stop(reconcile->target->env);
    }
}

static void on_probe(void *data)
{
    struct reconcile *reconcile = data;

    for (uint32_t i = 0; i < reconcile->target->options.members; i++) {
        struct probe *probe = &probes[reconcile->number];
        if (reconcile->clients[i] == NULL || reconcile->number == PROBES_MAX) {
            continue;
        }
        *probe =
            (struct probe){.reconcile = reconcile, .sent_ns = env_now_ns(reconcile->target->env)};
        (void)!target_put(
            reconcile->clients[i], 0, reconcile->number % TARGET_KEYS, on_put_done, probe);
        reconcile->number++;
    }
}

static enum err begin(struct reconcile *reconcile, struct error *error)
{
    struct target *target = reconcile->target;
    uint64_t term;
    enum err err = target_settle(target, SETTLE_MS, &reconcile->leader, &term, error);

    for (uint32_t i = 0; i < target->options.members && err == ERR_OK; i++) {
        if (i != reconcile->leader) {
            err = target_connect(target, i, 1, &reconcile->clients[i], error);
        }
    }
    if (err == ERR_OK) {
        err = env_timer_create(target->env, on_probe, reconcile, &reconcile->timer);
    }
    if (err == ERR_OK) {
        env_timer_start(reconcile->timer, 0, PROBE_MS);
        wait_for(target->env, STEADY_MS + reconcile->leader);
        if (reconcile->answered == 0) {
            wait_for(target->env, STEADY_MS * 10);
        }
        if (reconcile->answered == 0) {
            err = error_set(error, ERR_TIMEOUT, "%s does not answer", target->ops->name);
        }
    }
    return err;
}

/* The leader goes. What is sent before it is known to have gone may still have been its work. */
static uint64_t strike(struct reconcile *reconcile, enum failover_kind kind)
{
    struct target *target = reconcile->target;
    uint64_t struck_ns = env_now_ns(target->env);

    if (kind == FAILOVER_SILENCE) {
        cables_cut(target->options.network, reconcile->leader);
    } else {
        processes_signal(&target->processes, reconcile->leader, SIGKILL);
        processes_stop(&target->processes, reconcile->leader);
    }
    reconcile->counts_ns = env_now_ns(target->env);
    return struck_ns;
}

static enum err repair(struct reconcile *reconcile, enum failover_kind kind, struct error *error)
{
    uint32_t leader;
    uint64_t term;
    enum err err = ERR_OK;

    if (kind == FAILOVER_SILENCE) {
        cables_join(reconcile->target->options.network, reconcile->leader);
        wait_for(reconcile->target->env, HEAL_MS);
    } else {
        err = target_restart(reconcile->target, reconcile->leader, error);
    }
    return err == ERR_OK ? target_settle(reconcile->target, SETTLE_MS, &leader, &term, error) : err;
}

static void end(struct reconcile *reconcile)
{
    env_timer_destroy(&reconcile->timer);
    for (uint32_t i = 0; i < TARGET_MEMBERS_MAX; i++) {
        target_disconnect(&reconcile->clients[i]);
    }
}

enum err failover_try(
    struct target *target, enum failover_kind kind, double *out_ms, struct error *error)
{
    struct reconcile reconcile = {.target = target};
    uint64_t struck_ns;
    enum err err = begin(&reconcile, error);

    if (err == ERR_OK) {
        struck_ns = strike(&reconcile, kind);
        err = wait_until(target->env, &reconcile.is_done, COMMIT_MS);
        end(&reconcile);
        if (err != ERR_OK) {
            return error_set(error, err, "%s commits nothing", target->ops->name);
        }
        *out_ms = (double)(reconcile.committed_ns - struck_ns) / 1e6;
        return repair(&reconcile, kind, error);
    }
    end(&reconcile);
    return err;
}
