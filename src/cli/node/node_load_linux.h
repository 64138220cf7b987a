/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps all pods together out of the reserved memory and process IDs, and reads the node's load.
 *
 * Owner    init/deinit; a zeroed struct can be deinitialized.
 * Thread   loop thread; blocks shortly.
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
    /* The limit cannot be set yet; it is tried again. Set by the owner after init. */
    void (*on_failed)(void *data, const char *text);
    void *data;
};

/* `dir` and `facts` must stay. Errors of the cgroups. */
MUST_USE enum err node_load_init(struct node_load *load, const char *dir, const char *cgroup_parent,
    const struct host_facts *facts, struct error *error);

void node_load_deinit(struct node_load *load);

/* A host_load_fn for a struct node_load. Memory and process IDs are also short when the pods are
 * near their common limit. */
void node_load_read(void *data, struct host_load *out_load);

#endif
