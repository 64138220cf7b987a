/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Waits for what ends by itself: containers, by their exit files, and processes.
 *
 * Owner    create/destroy.
 * Thread   watch_wait() on a worker, watch_wake() on any other thread.
 * Limit    WATCH_NAMES_MAX names a time, WATCH_PROCESSES_MAX processes.
 */
#ifndef AGENT_RUNTIME_WATCH_LINUX_H
#define AGENT_RUNTIME_WATCH_LINUX_H

#include "agent/runtime/runtime.h"

#define WATCH_NAMES_MAX 64
#define WATCH_PROCESSES_MAX 512
#define WATCH_INSTANCES_PATH "/proc/sys/fs/inotify/max_user_instances"
#define WATCH_INSTANCES_MIN 8192

struct watch;

struct watch_outcome {
    char names[WATCH_NAMES_MAX][RUNTIME_ID_MAX + 1]; /* Files that came. */
    size_t names_count;
    bool has_missed; /* More came than the kernel remembers: look at all. */
    bool has_ended[WATCH_PROCESSES_MAX];
};

/* Raise the limit in the file `path`, WATCH_INSTANCES_PATH, to WATCH_INSTANCES_MIN if it is lower.
 * With cgroup v2 every conmon holds an inotify instance, and the kernel's default is 128. */
MUST_USE enum err watch_raise_limit(const char *path, struct error *error);

/* Names of files that are moved into `dir` from now on. If no inotify instance is left, waits
 * report `has_missed` every second instead. */
MUST_USE enum err watch_create(const char *dir, struct watch **out_watch, struct error *error);

/* Leaves NULL; accepts NULL inside. */
void watch_destroy(struct watch **watch);

/* Block until a file comes, one of the processes (descriptors of pidfd_open(2)) ends, or
 * watch_wake() was called. */
void watch_wait(struct watch *watch, const int *processes, size_t processes_count,
    struct watch_outcome *out_outcome);

void watch_wake(struct watch *watch);

#endif
