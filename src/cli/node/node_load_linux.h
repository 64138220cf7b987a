/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Limits the pods' parent cgroup so that reserved memory and PIDs stay free, and measures the
 * node's resource usage.
 *
 * Owner    init/deinit; a zeroed struct can be deinitialized.
 * Thread   loop thread; blocks briefly.
 */
#ifndef CLI_NODE_NODE_LOAD_LINUX_H
#define CLI_NODE_NODE_LOAD_LINUX_H

#include "agent/host/host_facts.h"
#include "base/error.h"

struct node_load {
    const char *dir;
    const struct host_facts *facts;
    struct cgroup *cgroup;
    bool is_limited;
    struct error reported;
    int kernel_log; /* Open or -1 while `cgroup` is set. */
    /* Called with an event about the node: a SystemOOM, or a failure to set the limits, which is
     * retried later. The owner sets this after init. */
    void (*on_warned)(void *data, const char *reason, const char *text);
    void *data;
};

/* Apply the limits. `dir` and `facts` must outlive `load`. Returns cgroup errors. */
MUST_USE enum err node_load_init(struct node_load *load, const char *dir, const char *cgroup_parent,
    const struct host_facts *facts, struct error *error);

void node_load_deinit(struct node_load *load);

/* A host_load_fn whose `data` is a struct node_load. Free memory and PIDs are capped by what is
 * left under the limits of the pods' parent cgroup. */
void node_load_read(void *data, struct host_load *out_load);

#endif
