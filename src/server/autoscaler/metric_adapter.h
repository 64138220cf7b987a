/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends GET requests to the metrics adapter behind one APIService, over connections that stay open.
 *
 * Requests wait in two queues, each with its own connections, so that slow metrics do not delay
 * quick ones. A quick request that takes METRIC_ADAPTER_SLOW_MS becomes a slow one. If all
 * connections for those are in use while quick ones wait, it is aborted and queued again.
 *
 * As in client-go, a request that gets 429 or 5xx with Retry-After is repeated up to 10 times, here
 * only while its pauses end within METRIC_ADAPTER_TIMEOUT_MS. It holds no connection meanwhile.
 *
 * Owner    create/destroy; requests belong to the caller.
 * Thread   loop thread.
 * Limit    METRIC_ADAPTER_QUICK_MAX and METRIC_ADAPTER_SLOW_MAX requests run at once. Any number
 *          may wait, and the timeout starts when a request is sent.
 * Promise  each queue is served in order. on_done is called once for each request that is not
 *          cancelled, and never before metric_adapter_send() has returned.
 */
#ifndef SERVER_AUTOSCALER_METRIC_ADAPTER_H
#define SERVER_AUTOSCALER_METRIC_ADAPTER_H

#include "base/doc.h"
#include "base/env.h"
#include "base/list.h"
#include "security/tls.h"
#include "state/view.h"

#define METRIC_ADAPTER_QUICK_MAX 64
#define METRIC_ADAPTER_SLOW_MAX 128
#define METRIC_ADAPTER_SLOW_MS 1000
#define METRIC_ADAPTER_CONNECT_MS 10000
#define METRIC_ADAPTER_TIMEOUT_MS 60000 /* kube-apiserver's limit for a request. */
#define METRIC_ADAPTER_RESPONSE_MAX (8u << 20)
#define METRIC_ADAPTER_ERROR_MAX 400 /* Bytes of an error message. */

struct metric_adapter;

/* The TLS contexts outlive the adapter. */
struct metric_adapter_options {
    struct env *env;
    struct tls_context *node_tls;  /* For tunnels. NULL: no connection uses TLS, for tests. */
    struct tls_context *proxy_tls; /* Has the front proxy's client certificate. */
    uint64_t server_id;            /* The adapter sees the user "server:ID". */
};

/* The caller allocates it, zeroed, and may send it again once it is done. */
struct metric_request {
    struct bytes path; /* With the query; must last until on_done. */
    /* `response` is NULL after a failure, which `error` describes. Both last until it returns. It
     * must not call the adapter. */
    void (*on_done)(struct metric_request *request, const struct doc *response, struct bytes error);
    uint64_t sent_ms; /* On the wall clock; 0 while it waits. */
    /* Private. */
    struct metric_adapter *adapter; /* NULL while it is idle. */
    struct list link;
    struct adapter_connection *connection;
    uint64_t started_ms;
    uint64_t resend_ms; /* While it is throttled. */
    uint64_t paused_ms; /* In all. */
    unsigned resends;
    bool is_slow;
};

/* `name` is that of the APIService, and outlives the adapter. Fails with ERR_NO_MEMORY. */
MUST_USE enum err metric_adapter_create(const struct metric_adapter_options *options,
    const char *name, struct metric_adapter **out_adapter);

/* No request may be pending. Sets `*adapter` to NULL, which it may already be. */
void metric_adapter_destroy(struct metric_adapter **adapter);

/* Queue an idle request. It starts with the next tick at the earliest. */
void metric_adapter_send(struct metric_adapter *adapter, struct metric_request *request);

/* Whether the request waits or runs. */
bool metric_adapter_is_pending(const struct metric_request *request);

/* Stop the request, if it is pending, without calling on_done. */
void metric_adapter_cancel(struct metric_request *request);

/* Apply the timeouts, and start requests with the Service and endpoints of `view`. Call it at least
 * every second. Returns whether requests still wait. Without a view, nothing starts and the idle
 * connections are closed. */
bool metric_adapter_tick(struct metric_adapter *adapter, struct view *view);

#endif
