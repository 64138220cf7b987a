/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Orphan clean-up: finds the containers, networks and volumes of pods that an earlier agent left on
 * the node. Pod workers adopt those whose pods still exist in the API; the rest are removed.
 *
 *   orphans_create() ─▶ on_listed ─▶ orphans_hand_over(worker)... ─▶ orphans_clean()
 *
 * Owner    create/destroy, after runtime, network and volumes.
 * Thread   loop thread.
 */
#ifndef AGENT_POD_ORPHANS_H
#define AGENT_POD_ORPHANS_H

#include "agent/pod_worker.h"

struct orphans;

/*
 * Start listing the orphans. `on_listed` is called once they are known, never before this call has
 * returned. The runtime, network and volumes outlive the orphans. Running containers get their stop
 * signal and two seconds, or are killed at once if `env` is NULL. ERR_NO_MEMORY.
 */
MUST_USE enum err orphans_create(struct env *env, struct runtime *runtime, struct network *network,
    struct volumes *volumes, void (*on_listed)(void *data), void *data,
    struct orphans **out_orphans);

/* Frees `*orphans` and sets it to NULL. It may already be NULL. */
void orphans_destroy(struct orphans **orphans);

bool orphans_are_listed(const struct orphans *orphans);

/* Whether the pod has orphaned resources. */
bool orphans_has(const struct orphans *orphans, struct bytes pod_uid);

/* Give a new pod worker the orphaned containers of its pod. */
void orphans_hand_over(struct orphans *orphans, struct pod_worker *worker);

/* Call when a container exits whose pod has no worker yet. */
void orphans_exited(struct orphans *orphans, const struct runtime_status *status);

/* The node's podCIDR has changed: stop the pods that have an address, and remove their sandboxes
 * and networks. They keep their volumes, and are handed over as after a reboot. Can be repeated. */
void orphans_release_addresses(struct orphans *orphans);

/* Remove everything that belongs to pods for which `is_known` returns false. */
void orphans_clean(
    struct orphans *orphans, bool (*is_known)(void *data, const char *pod_uid), void *data);

/* Whether orphans_clean() is still removing the pod's resources. A worker for the same UID must not
 * start until then, or it would lose its own. */
bool orphans_is_removing(const struct orphans *orphans, struct bytes pod_uid);

/* Call `on_removed` with the `data` of orphans_create() whenever such a removal has ended, even if
 * it has failed. */
void orphans_set_on_removed(
    struct orphans *orphans, void (*on_removed)(void *data, const char *pod_uid));

/*
 * Whether clean-up has finished, and how many pods could not be removed. The reasons were logged.
 */
bool orphans_are_gone(const struct orphans *orphans);
unsigned orphans_failures(const struct orphans *orphans);

#endif
