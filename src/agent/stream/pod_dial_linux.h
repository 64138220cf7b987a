/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connections to a pod's own loopback, where what listens on 127.0.0.1 alone is reached, too,
 * and from a pod to other addresses.
 *
 * Thread   any; blocks for POD_DIAL_MS at most.
 */
#ifndef AGENT_STREAM_POD_DIAL_LINUX_H
#define AGENT_STREAM_POD_DIAL_LINUX_H

#include <stdint.h>

#include "base/err.h"
#include "base/error.h"
#include "base/ip.h"

#define POD_DIAL_MS 5000

/* Connect to the port at 127.0.0.1, else at ::1, in the network namespace pinned at `netns` ("":
 * our own). The socket is the caller's. ERR_REFUSED, ERR_TIMEOUT, ERR_NOT_FOUND: the namespace. */
MUST_USE enum err pod_dial(const char *netns, uint16_t port, int *out_socket, struct error *error);

struct pod_dial_target {
    struct ip ip;
    uint16_t port;
    bool is_udp;
};

/* The same for any address, as the pod would connect to it. */
MUST_USE enum err pod_dial_address(
    const char *netns, const struct pod_dial_target *target, int *out_socket, struct error *error);

/* Listen for TCP on a free port in that namespace, which becomes the port of `target`. */
MUST_USE enum err pod_dial_listen(
    const char *netns, struct pod_dial_target *target, int *out_socket, struct error *error);

#endif
