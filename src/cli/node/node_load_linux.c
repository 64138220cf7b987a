/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/node/node_load_linux.h"

#include <string.h>

#include "agent/host/host_linux.h"
#include "agent/host/system_oom_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/runtime/cgroup_linux.h"
#include "base/trace.h"
#include "base/try.h"

/* The memory limit for all pods together, or 0 for none. */
static int64_t memory_limit(const struct host_facts *facts)
{
    return facts->reserved.memory == 0
               ? 0
               : host_facts_allocatable_memory(facts) + facts->eviction_memory;
}

static int64_t pids_limit(const struct host_facts *facts)
{
    return facts->reserved.pids == 0 ? 0 : facts->pids - facts->reserved.pids;
}

static enum err limit(struct node_load *load, struct error *error)
{
    enum err err = cgroup_limit_all_pods(
        load->cgroup, memory_limit(load->facts), pids_limit(load->facts), error);

    load->is_limited = err == ERR_OK;
    return err;
}

enum err node_load_init(struct node_load *load, const char *dir, const char *cgroup_parent,
    const struct host_facts *facts, struct error *error)
{
    struct error failure = {0};
    enum err err;

    *load = (struct node_load){.dir = dir, .facts = facts};
    TRY(cgroup_create(cgroup_parent, &load->cgroup, error));
    load->kernel_log = system_oom_open();
    if (load->kernel_log < 0) {
        trace(TRACE_INFO, "agent", "cannot open /dev/kmsg, so there will be no SystemOOM events");
    }
    err = limit(load, &failure);
    return err == ERR_OK || err == ERR_BUSY
               ? ERR_OK
               : error_set(error, err, "--system-reserved: %s", failure.text);
}

void node_load_deinit(struct node_load *load)
{
    if (load->cgroup != NULL) {
        folder_close(&load->kernel_log);
    }
    cgroup_destroy(&load->cgroup);
}

static void cap(struct host_room *room, int64_t size, uint64_t used)
{
    int64_t left = (int64_t)used < size ? size - (int64_t)used : 0;

    if (size > 0 && left < room->free) {
        room->free = left;
    }
}

void node_load_read(void *data, struct host_load *out_load)
{
    struct node_load *load = data;
    const struct host_facts *facts = load->facts;
    struct error failure = {0};
    uint64_t memory, processes;
    char message[SYSTEM_OOM_MESSAGE_SIZE];

    while (system_oom_next(load->kernel_log, message)) {
        load->on_warned(load->data, "SystemOOM", message);
    }
    host_linux_load(load->dir, out_load);
    out_load->thresholds = facts->thresholds;
    out_load->soft = facts->soft;
    if (memory_limit(facts) == 0 && pids_limit(facts) == 0) {
        return;
    }
    if (!load->is_limited && limit(load, &failure) != ERR_OK &&
        strcmp(failure.text, load->reported.text) != 0) {
        load->reported = failure;
        load->on_warned(load->data, "FailedNodeAllocatableEnforcement", failure.text);
    }
    cgroup_measure_all_pods(load->cgroup, &memory, &processes);
    cap(&out_load->memory, memory_limit(facts), memory);
    cap(&out_load->pids, pids_limit(facts), processes);
}
