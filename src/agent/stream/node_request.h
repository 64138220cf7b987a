/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What is asked of a node's own server. Paths and parameters are those of the kubelet's:
 *
 *   GET       /healthz, /pods, /configz, /logs/PATH
 *   GET       /metrics, /metrics/{resource,cadvisor,probes,slis}, /stats/summary
 *   GET       /containerLogs/NAMESPACE/POD/CONTAINER?follow=&previous=&sinceSeconds=&sinceTime=
 *             &tailLines=&timestamps=&limitBytes=&stream=
 *   GET POST  /exec/NAMESPACE/POD/CONTAINER?command=&input=&output=&error=&tty=
 *   GET POST  /attach/NAMESPACE/POD/CONTAINER?input=&output=&error=&tty=
 *   GET POST  /portForward/NAMESPACE/POD?port=
 *   GET       /tunnel/NAMESPACE/POD?ip=&port=         (not the kubelet's: tunnel_session.h)
 *
 * Owner    texts belong to the arena that it was decoded into.
 * Thread   any: pure functions.
 * Limit    NODE_REQUEST_PORTS_MAX ports; those of url.h.
 */
#ifndef AGENT_STREAM_NODE_REQUEST_H
#define AGENT_STREAM_NODE_REQUEST_H

#include "agent/stats/stats_export.h"
#include "agent/stream/output_lines.h"
#include "api/http/http_head.h"
#include "base/arena.h"
#include "base/error.h"
#include "base/ip.h"

#define NODE_REQUEST_PORTS_MAX 64

enum node_request_kind {
    NODE_REQUEST_HEALTH,
    NODE_REQUEST_FIGURES,
    NODE_REQUEST_SLIS,
    NODE_REQUEST_PODS,
    NODE_REQUEST_CONFIG,
    NODE_REQUEST_HOST_LOG,
    NODE_REQUEST_OUTPUT,
    NODE_REQUEST_EXEC,
    NODE_REQUEST_ATTACH,
    NODE_REQUEST_FORWARD,
    NODE_REQUEST_TUNNEL
};

struct node_request {
    enum node_request_kind kind;
    struct bytes namespace, pod;
    struct bytes container;      /* Empty where the kind has none. */
    enum stats_export_form form; /* FIGURES */
    const char *path;            /* HOST_LOG: relative, "." for the directory itself. */
    /* OUTPUT */
    struct output_filter filter;
    bool is_following, is_previous;
    bool has_tail;
    uint64_t tail_lines;
    /* EXEC and ATTACH; with a terminal there is no stderr. */
    const char *const *command; /* NULL-ended; NULL: none. */
    bool has_stdin, has_stdout, has_stderr, has_tty;
    /* FORWARD; TUNNEL has exactly one. */
    uint16_t ports[NODE_REQUEST_PORTS_MAX];
    unsigned ports_count;
    struct ip ip; /* TUNNEL */
};

/* The RBAC verb that a decoded request needs, and the node's subresources, of which one is enough.
 * They are constants; the second may be NULL. `request` is NULL if decoding has failed: the right
 * is then that to see the error. */
const char *node_request_right(
    struct bytes method, const struct node_request *request, const char *out_parts[2]);

/* Read the target and the method of `head`; `wall_ms` is now. The error names what is wrong:
 * ERR_NOT_FOUND the path, ERR_UNSUPPORTED the method, ERR_INVALID a parameter; ERR_MALFORMED,
 * ERR_TOO_MANY, ERR_NO_MEMORY. */
MUST_USE enum err node_request_decode(const struct http_head *head, uint64_t wall_ms,
    struct arena *arena, struct node_request *out_request, struct error *error);

#endif
