/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The replica's handling of gray failures: it exchanges health reports with the other servers,
 * feeds health_monitor.h, sets the election timeouts, and hands over the leadership.
 *
 * Owner    the replica; only its files include this.
 * Thread   loop thread.
 */
#ifndef LOG_HEALTH_REPLICA_HEALTH_H
#define LOG_HEALTH_REPLICA_HEALTH_H

#include "log/replica_impl.h"

/* Call before consensus_tick(). */
void replica_health_tick(struct replica *replica, uint64_t now_ms);

/* As peers_callbacks.on_health. */
void replica_health_receive(
    void *data, uint64_t id, enum peers_health kind, struct bytes payload, uint32_t rtt_ms);

/* Tell the followers that this server no longer leads, so that they need not wait for a timeout. */
void replica_health_resign(struct replica *replica);

/* Whether server `id` has reported that it should not lead. */
bool replica_health_is_degraded(struct replica *replica, uint64_t id);

/* The most advanced voter that responds, may lead and has disk space; 0: none. */
uint64_t replica_health_successor(const struct replica *replica);

#endif
