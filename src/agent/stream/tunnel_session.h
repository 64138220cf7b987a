/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One TCP connection from the node to an address of one of its pods, for an API server that has no
 * route to pods. The agent answers 101 once it is connected and then copies bytes both ways, or
 * answers 502 with the reason as text. Unlike port forwarding, it does not reach the pod's
 * loopback.
 *
 * Owner    see session.h.
 * Limit    TUNNEL_QUEUE_FULL bytes wait for the pod before the API server is slowed down.
 */
#ifndef AGENT_STREAM_TUNNEL_SESSION_H
#define AGENT_STREAM_TUNNEL_SESSION_H

#include "agent/stream/session.h"

#define TUNNEL_QUEUE_FULL (256u << 10)

/* Start connecting to the pod. Fails with ERR_INVALID if the request lacks "Upgrade: tcp". */
MUST_USE enum err tunnel_session_create(
    const struct session_options *options, struct session **out_session, struct error *error);

#endif
