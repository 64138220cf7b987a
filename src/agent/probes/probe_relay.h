/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The agent's side of the probe service (probe_service.h).
 *
 * A probe that is lost with the child has no result: it is sent to the next child. One of the lost
 * probes may have caused the crash, so they are repeated one by one. A probe that is lost again
 * waits for its back-off (back_off.h) before each further attempt, while all others go on.
 *
 * The child has copies of the resolver's files. After they change, a host name gets a new child:
 * at once if no hook runs, or else when a call fails. That call and the hooks are then repeated.
 *
 * Owner    create/destroy, after all calls.
 * Thread   loop thread.
 * Promise  on_ended is called once unless the call is destroyed first, and never before
 *          probe_call_create() has returned. Its text is valid UTF-8.
 */
#ifndef AGENT_PROBES_PROBE_RELAY_H
#define AGENT_PROBES_PROBE_RELAY_H

#include "agent/confinement/child_supervisor.h"
#include "agent/probes/network_probe.h"

struct probe_relay;
struct probe_call;

/* Starts the child in the next turn. ERR_NO_MEMORY. */
MUST_USE enum err probe_relay_create(struct env *env, struct child_launcher *launcher,
    struct child_observer observer, struct probe_relay **out_relay);

/* Frees `*relay` and sets it to NULL. It may already be NULL. */
void probe_relay_destroy(struct probe_relay **relay);

/* The request is copied. ERR_TOO_BIG, ERR_INVALID, ERR_NO_MEMORY. */
MUST_USE enum err probe_call_create(struct probe_relay *relay,
    const struct network_probe_request *request, network_probe_ended_fn on_ended, void *data,
    struct probe_call **out_call);

/* Cancels and frees `*call`, and sets it to NULL. It may already be NULL. */
void probe_call_destroy(struct probe_call **call);

#endif
