/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The shell around one pod's life: carries out its orders with runtime, network and volumes, runs
 * its probes and tells the API its status.
 *
 *   pod_worker_create() ─▶ pod_worker_found()... ─▶ pod_worker_start() ─▶ ... ─▶ on_gone
 *
 * Owner    the agent; create/destroy. Destroying it leaves everything as it is: containers run on.
 * Thread   loop thread.
 * Promise  on_gone is called once, from a timer, when nothing of the pod is left here and the API
 *          has forgotten it; the worker may be destroyed in there.
 */
#ifndef AGENT_POD_WORKER_H
#define AGENT_POD_WORKER_H

#include "agent/dns/resolver_file.h"
#include "agent/event_recorder.h"
#include "agent/network/network.h"
#include "agent/pod/pod_admission.h"
#include "agent/runtime/runtime.h"
#include "agent/storage_limits.h"
#include "agent/volumes/volumes.h"
#include "api/client/api_client.h"

struct device_manager;
struct pod_isolation;
struct pod_worker;

/* What all workers of an agent share; outlives them. */
struct pod_worker_shared {
    struct env *env;
    struct api_client *client;
    const uint64_t *incarnation; /* The cluster's newest; NULL: it never changes. */
    struct runtime *runtime;
    struct network *network;
    struct pod_isolation *isolation; /* NULL: the agent enforces no NetworkPolicies. */
    struct volumes *volumes;
    struct event_recorder *recorder;
    const char *data_dir;
    const char *host_address;
    const char *host_address6;             /* "" as long as pods have no IPv6; NULL: always. */
    const char *cluster_domain;            /* NULL: the default. */
    const struct resolver_facts *resolver; /* As they are now. */
    const struct service_feed *feed;       /* The cluster's Services; NULL: none are known. */
    const struct host_facts *host;
    const struct pod_admission *gate; /* Which pods are taken in; as it is now. */
    struct list *orphans;       /* Calls of workers that are gone: for pod_worker_drop_orphans(). */
    struct list *commands;      /* Of handlers: for handler_commands_free(). */
    struct probe_relay *probes; /* Of handlers, as of handler_options. */
    struct device_manager *devices; /* NULL: the node has no devices. */
    /* The workers of the node, one by one; `cursor` is 0 at first. NULL: there are no others. */
    struct pod_worker *(*next_worker)(void *data, uint32_t *cursor);
    void (*on_gone)(void *data, struct pod_worker *worker);
    void *data;
};

/* `pod` is copied. ERR_INVALID, ERR_TOO_MANY: it cannot be run; ERR_NO_MEMORY. */
MUST_USE enum err pod_worker_create(
    const struct pod_worker_shared *shared, const struct doc *pod, struct pod_worker **out_worker);

/* Leaves NULL; accepts NULL inside. */
void pod_worker_destroy(struct pod_worker **worker);

/* When runtime, network and volumes are gone and will answer no more. */
void pod_worker_drop_orphans(struct list *orphans);

/* Before the start: a container of the pod that an earlier agent left. */
void pod_worker_found(struct pod_worker *worker, const struct runtime_status *status);

/* Begin. `is_adopted`: an earlier agent may have worked on the pod. */
void pod_worker_start(struct pod_worker *worker, bool is_adopted);

/* The Pod has changed. */
void pod_worker_update(struct pod_worker *worker, const struct doc *pod);

/* The cluster was restored. It may lack a status that was sent, even if the Pod looks unchanged. */
void pod_worker_report_again(struct pod_worker *worker);

/* The API has no such Pod any more. */
void pod_worker_vanish(struct pod_worker *worker);

/* A ConfigMap or Secret has changed: where the pod's volumes show it, they soon show it as it is.
 */
void pod_worker_content_changed(
    struct pod_worker *worker, enum volumes_kind kind, struct bytes namespace, struct bytes name);

/* Its NetworkPolicies are in force. */
void pod_worker_isolated(struct pod_worker *worker);

/* A container of it has ended. */
void pod_worker_exited(struct pod_worker *worker, const struct runtime_status *status);

/* Find out how much of a resource the pod uses: its weight is known some time later. */
void pod_worker_weigh(struct pod_worker *worker, enum pressure_kind kind, bool is_of_inodes);

/* Remove the containers that will not run again, and their logs. Returns whether there were any. */
bool pod_worker_free_disk(struct pod_worker *worker);

/* NULL while it is not known, or the pod does not run. */
const struct pod_use *pod_worker_weight(const struct pod_worker *worker);

/* The node needs what the pod uses: it fails, and `message` says why. */
void pod_worker_evict(struct pod_worker *worker, const char *message, uint64_t grace_max_ms);

/* The node shuts down: stop the containers within `grace_ms`, and start none again. */
void pod_worker_shut_down(struct pod_worker *worker, uint64_t grace_ms);

/* Whether the API has yet to accept its newest status. */
bool pod_worker_is_reporting(const struct pod_worker *worker);

/* Whether it was evicted, or its time was over, and something of it is still there. */
bool pod_worker_is_leaving(const struct pod_worker *worker);

/* The pod's uid; lives as long as the worker. */
const char *pod_worker_uid(const struct pod_worker *worker);

/* The results of one probe of a container, across restarts of the container. */
const struct prober_counts *pod_worker_probe_counts(
    const struct pod_worker *worker, uint32_t container, enum pod_spec_probe probe);

/* Where its life stands. */
const struct pod_life *pod_worker_life(const struct pod_worker *worker);

/* Path of its network namespace; "" while it has none of its own. */
const char *pod_worker_netns(const struct pod_worker *worker);

/* The Pod as it is known, with its allocated size; valid until the next update. */
const struct pod_spec *pod_worker_spec(const struct pod_worker *worker);

#endif
