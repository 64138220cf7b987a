/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What an agent knows of the machine it runs on.
 *
 * host_linux.h reads the real one; tests fill the struct in.
 *
 * Owner    the caller's storage; fixed size.
 */
#ifndef AGENT_HOST_HOST_FACTS_H
#define AGENT_HOST_HOST_FACTS_H

#include <stdbool.h>
#include <stdint.h>

#define HOST_TEXT_MAX 128
#define HOST_PAGE_SIZES_MAX 4

/* The pool of huge pages of one size, in bytes. */
struct host_huge_pages {
    int64_t page_size; /* 0: this place is unused, as are the following ones. */
    int64_t size;
};

/* An eviction threshold: the larger of the two. */
struct host_threshold {
    bool is_set; /* Otherwise the default applies. */
    int64_t amount;
    int64_t millipercent;
    uint64_t grace_ms; /* Of a soft threshold: for how long it may be met. */
    bool has_grace;
};

struct host_thresholds {
    struct host_threshold memory, disk, inodes, pids;
};

struct host_soft_eviction {
    struct host_thresholds thresholds; /* They have no defaults. */
    uint64_t pod_grace_max_ms;
    uint64_t transition_ms; /* How long a pressure condition outlasts any shortage. */
};

struct host_facts {
    int64_t cpu_millis;
    int64_t memory; /* In bytes, as the next ones. */
    int64_t disk;   /* Of the file system with the data. */
    int64_t pods;   /* How many it takes. */
    int64_t pids;
    int64_t pod_pids; /* The limit of each pod; 0: none. */
    struct {
        int64_t cpu_millis, memory, disk, pids;
    } reserved; /* For what is not a pod. */
    struct host_thresholds thresholds;
    struct host_soft_eviction soft;
    int64_t eviction_memory, eviction_disk; /* Those thresholds in bytes. */
    char hostname[HOST_TEXT_MAX];
    char machine_id[HOST_TEXT_MAX];
    char system_uuid[HOST_TEXT_MAX];
    char boot_id[HOST_TEXT_MAX];
    char kernel[HOST_TEXT_MAX];       /* "6.1.0-18-amd64" */
    char os_image[HOST_TEXT_MAX];     /* "Debian GNU/Linux 12 (bookworm)" */
    char architecture[HOST_TEXT_MAX]; /* As Go calls it: "amd64". */
    bool has_deep_read_only;          /* Mounts below a mount can be made read-only with it. */
    bool has_user_namespaces;         /* Including ID-mapped layers of overlayfs. */
    const char *oci_runtime;          /* As of host_linux_oci_runtime(). */
    bool has_selinux;
    bool lacks_apparmor;
    struct host_huge_pages huge_pages[HOST_PAGE_SIZES_MAX];
};

/* What pods can request. */
static inline int64_t host_facts_allocatable_cpu(const struct host_facts *host)
{
    return host->cpu_millis - host->reserved.cpu_millis;
}

static inline int64_t host_facts_allocatable_disk(const struct host_facts *host)
{
    int64_t disk = host->disk - host->reserved.disk - host->eviction_disk;

    return disk > 0 ? disk : 0;
}

static inline int64_t host_facts_allocatable_memory(const struct host_facts *host)
{
    int64_t memory = host->memory - host->reserved.memory - host->eviction_memory;

    for (int i = 0; i < HOST_PAGE_SIZES_MAX; i++) {
        memory -= host->huge_pages[i].size;
    }
    return memory > 0 ? memory : 0;
}

/* How much there is of something, and how much of it is left. */
struct host_room {
    int64_t size; /* 0: unknown. */
    int64_t free;
};

/* What may be short. */
struct host_load {
    struct host_room memory, disk;             /* In bytes. */
    struct host_room inodes;                   /* Files that the disk has room for. */
    struct host_room image_disk, image_inodes; /* Unknown unless images have their own disk. */
    struct host_room pids;
    struct host_thresholds thresholds;
    struct host_soft_eviction soft;
};

/* Reads the load anew; may block for a moment. */
typedef void (*host_load_fn)(void *data, struct host_load *out_load);

#endif
