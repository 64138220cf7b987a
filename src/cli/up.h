/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A whole cluster on one machine, as one tree of processes over one data directory: servers, and
 * nodes in namespaces of their own.
 *
 *   STARTING ──▶ RUNNING ──▶ LEAVING ──▶ GONE
 *       └──────────────────────▲
 *
 *   a member:  WAITING ──▶ ASKING ──▶ STARTING ──▶ UP     (ASKING: for a token to join with)
 *
 * In the directory: server1, node1, ... are their data; *.trace what they say on standard error;
 * *.token what they joined with; `up` the record; `up.lock` is held by the process that runs.
 *
 * Owner    create/destroy; destroy only after on_stopped.
 * Thread   loop thread.
 * Limit    UP_SERVERS_MAX servers, UP_NODES_MAX nodes; UP_TRIES_MAX starts of a member that was
 *          never ready, not counting those that fail while its token is being replaced.
 * Promise  on_stopped runs exactly once after a successful up_create(), never before it has
 *          returned, and when it runs nothing is left but the data. Where up_create() fails nothing
 *          was left either.
 */
#ifndef CLI_UP_H
#define CLI_UP_H

#include "base/env.h"
#include "cli/up_record.h"

#define UP_TRIES_MAX 3

struct up;

struct up_options {
    const char *dir;
    uint64_t servers; /* 0: as many as ever, one at first. */
    uint64_t nodes;
    bool has_nodes;         /* `nodes` was given; else as many as ever, one at first. */
    const char *kubeconfig; /* File to add the cluster to (kubeconfig.h), beside "kubeconfig" in the
                               data directory; NULL: none. */
    uint16_t registry;      /* Port of the bridge that nodes find on their loopback; 0: none. */
    const char *service_cidr;     /* As of server.h. */
    const char *backup_to;        /* NULL: no continuous backup. */
    uint64_t certificate_minutes; /* How long certificates last; 0: as of servers. */
    const char *program;          /* Path of reckon; NULL: what runs now. */
    /* A step was made: a sentence for people. */
    void (*on_progress)(void *data, const char *text);
    /* All members are up and the kubeconfig is written. */
    void (*on_ready)(void *data, const char *kubeconfig);
    /* ERR_OK: as it was told; else why. */
    void (*on_stopped)(void *data, const struct error *error);
    void *data;
};

/* Take the directory and begin. Blocking. The options' texts must stay. ERR_BUSY: it is in use. */
MUST_USE enum err up_create(
    struct env *env, const struct up_options *options, struct up **out_up, struct error *error);

/* End every member and remove what was made on the machine. More than once is once. */
void up_stop(struct up *up);

/* Leaves NULL; accepts NULL inside. */
void up_destroy(struct up **up);

#endif
