/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/cgroup_stats_linux.h"

#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "agent/host/container_memory_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/runtime/cgroup_root_linux.h"
#include "base/text.h"

enum { TEXT_MAX = 16384, INTERFACE_COUNTERS = 16 };

/* A number that follows `name` at the start of a line. The name is "" in a single-value file. */
struct counter {
    const char *name;
    size_t at; /* Offset in struct runtime_gauge. */
    unsigned scale;
};

#define COUNTER(name, member, scale)                                                               \
    {                                                                                              \
        name, offsetof(struct runtime_gauge, member), scale                                        \
    }

/* A cgroup file and the values to read from it. */
struct source {
    const char *controller;
    const char *file;
    const struct counter *counters; /* Ended by a NULL name. */
    enum runtime_gauge_depth depth;
};

/* `memory` first receives the inactive file cache, from which the working set is computed at the
 * end. */
static const struct source sources_v1[] = {
    {"cpuacct", "cpuacct.usage", (const struct counter[]){COUNTER("", cpu_ns, 1), {0}},
        RUNTIME_GAUGE_USE},
    {"memory", "memory.usage_in_bytes", (const struct counter[]){COUNTER("", memory_used, 1), {0}},
        RUNTIME_GAUGE_USE},
    {"memory", "memory.stat",
        (const struct counter[]){COUNTER("total_inactive_file ", memory, 1),
            COUNTER("total_cache ", cache, 1), COUNTER("total_rss ", rss, 1),
            COUNTER("total_mapped_file ", mapped, 1), COUNTER("total_swap ", swap, 1),
            COUNTER("total_pgfault ", faults, 1), COUNTER("total_pgmajfault ", major_faults, 1),
            {0}},
        RUNTIME_GAUGE_USE},
    {"cpuacct", "cpuacct.usage_user", (const struct counter[]){COUNTER("", user_ns, 1), {0}},
        RUNTIME_GAUGE_ALL},
    {"cpuacct", "cpuacct.usage_sys", (const struct counter[]){COUNTER("", system_ns, 1), {0}},
        RUNTIME_GAUGE_ALL},
    {"cpu", "cpu.stat",
        (const struct counter[]){COUNTER("nr_periods ", periods, 1),
            COUNTER("nr_throttled ", throttled_periods, 1),
            COUNTER("throttled_time ", throttled_ns, 1), {0}},
        RUNTIME_GAUGE_ALL},
    {"memory", "memory.max_usage_in_bytes",
        (const struct counter[]){COUNTER("", memory_peak, 1), {0}}, RUNTIME_GAUGE_ALL},
    {"pids", "pids.current", (const struct counter[]){COUNTER("", processes, 1), {0}},
        RUNTIME_GAUGE_ALL},
};

static const struct source sources_v2[] = {
    {"", "cpu.stat",
        (const struct counter[]){COUNTER("usage_usec ", cpu_ns, 1000),
            COUNTER("user_usec ", user_ns, 1000), COUNTER("system_usec ", system_ns, 1000),
            COUNTER("nr_periods ", periods, 1), COUNTER("nr_throttled ", throttled_periods, 1),
            COUNTER("throttled_usec ", throttled_ns, 1000), {0}},
        RUNTIME_GAUGE_USE},
    {"", "memory.current", (const struct counter[]){COUNTER("", memory_used, 1), {0}},
        RUNTIME_GAUGE_USE},
    {"", "memory.stat",
        (const struct counter[]){COUNTER("inactive_file ", memory, 1), COUNTER("file ", cache, 1),
            COUNTER("anon ", rss, 1), COUNTER("file_mapped ", mapped, 1),
            COUNTER("pgfault ", faults, 1), COUNTER("pgmajfault ", major_faults, 1), {0}},
        RUNTIME_GAUGE_USE},
    {"", "memory.peak", (const struct counter[]){COUNTER("", memory_peak, 1), {0}},
        RUNTIME_GAUGE_ALL},
    {"", "memory.swap.current", (const struct counter[]){COUNTER("", swap, 1), {0}},
        RUNTIME_GAUGE_ALL},
    {"", "pids.current", (const struct counter[]){COUNTER("", processes, 1), {0}},
        RUNTIME_GAUGE_ALL},
};

/* Read the start of a file. Returns an empty string on failure. */
static struct bytes read_text(const char *path, char text[TEXT_MAX])
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t size = fd < 0 ? -1 : read(fd, text, TEXT_MAX);

    folder_close(&fd);
    return bytes_of(text, size > 0 ? (size_t)size : 0);
}

static struct bytes read_group(const struct cgroup *cgroup, const char *controller,
    const char *path, const char *file, char text[TEXT_MAX])
{
    const char *mount = cgroup_mount(cgroup, controller);
    char whole[FOLDER_PATH_MAX];
    struct error ignored;

    return mount == NULL || folder_path(whole, &ignored, "%s%s/%s", mount, path, file) != ERR_OK
               ? bytes_of(NULL, 0)
               : read_text(whole, text);
}

static void parse_counters(
    struct bytes text, const struct counter *counters, struct runtime_gauge *gauge)
{
    struct bytes line;

    while (text_next(&text, '\n', &line)) {
        for (const struct counter *counter = counters; counter->name != NULL; counter++) {
            size_t size = strlen(counter->name);
            struct bytes value, first;
            uint64_t number;

            if (!text_begins(line, counter->name)) {
                continue;
            }
            value = text_trim(bytes_of(line.base + size, line.size - size));
            if (text_next(&value, ' ', &first) && text_read_uint(first, &number)) { /* "12 kB" */
                number *= counter->scale;
                memcpy((uint8_t *)gauge + counter->at, &number, sizeof number);
            }
        }
    }
}

/* -- Disks ------------------------------------------------------------------------------------- */

/* Find or add the disk of the device "MAJOR:MINOR". Cgroups count a partition under its disk.
 * Returns NULL if it is no block device, or there is no room. */
static struct runtime_disk_io *find_disk(struct runtime_gauge *gauge, struct bytes number)
{
    struct runtime_disk_io disk = {0};
    char path[128], target[FOLDER_PATH_MAX] = "";
    char *name;

    (void)snprintf(path, sizeof path, "/sys/dev/block/%.*s", TEXT_OF(number));
    name = readlink(path, target, sizeof target - 1) > 0 ? strrchr(target, '/') : NULL;
    (void)snprintf(path, sizeof path, "/sys/dev/block/%.*s/partition", TEXT_OF(number));
    if (name != NULL && access(path, F_OK) == 0) {
        *name = '\0';
        name = strrchr(target, '/');
    }
    if (name == NULL) {
        return NULL;
    }
    (void)snprintf(disk.device, sizeof disk.device, "/dev%.33s", name);
    for (size_t i = 0; i < gauge->disks_count; i++) {
        if (strcmp(gauge->disks[i].device, disk.device) == 0) {
            return &gauge->disks[i];
        }
    }
    if (gauge->disks_count == RUNTIME_DISKS_MAX) {
        return NULL;
    }
    gauge->disks[gauge->disks_count] = disk;
    return &gauge->disks[gauge->disks_count++];
}

/* `name` is that of the counter in cgroup v2. Unused disks are listed too, and are left out. */
static void add_io(
    struct runtime_gauge *gauge, struct bytes device, struct bytes name, struct bytes value)
{
    uint64_t number = 0;
    struct runtime_disk_io *disk =
        text_read_uint(value, &number) && number > 0 ? find_disk(gauge, device) : NULL;

    if (disk != NULL) {
        disk->read_bytes += text_is(name, "rbytes") ? number : 0;
        disk->written_bytes += text_is(name, "wbytes") ? number : 0;
        disk->reads += text_is(name, "rios") ? number : 0;
        disk->writes += text_is(name, "wios") ? number : 0;
    }
}

void cgroup_stats_linux_add_io(struct bytes text, bool is_bytes, struct runtime_gauge *gauge)
{
    struct bytes line, word, name, device = bytes_of_string("");

    while (text_next(&text, '\n', &line)) {
        while (text_next(&line, ' ', &word)) {
            if (word.size > 0 && memchr(word.base, ':', word.size) != NULL) {
                device = word; /* Some kernels put devices without counters on the same line. */
            } else if (text_is(word, "Read")) {
                add_io(gauge, device, bytes_of_string(is_bytes ? "rbytes" : "rios"), line);
            } else if (text_is(word, "Write")) {
                add_io(gauge, device, bytes_of_string(is_bytes ? "wbytes" : "wios"), line);
            } else if (text_next(&word, '=', &name)) {
                add_io(gauge, device, name, word);
            }
        }
    }
}

void cgroup_stats_linux_add_disk(const char *path, struct runtime_gauge *gauge)
{
    struct stat status;
    char number[32];

    if (stat(path, &status) == 0) {
        (void)snprintf(number, sizeof number, "%u:%u", major(status.st_dev), minor(status.st_dev));
        (void)find_disk(gauge, bytes_of_string(number));
    }
}

static void read_disks(const struct cgroup *cgroup, const char *path, struct runtime_gauge *gauge)
{
    char text[TEXT_MAX];

    if (cgroup_is_v2(cgroup)) {
        cgroup_stats_linux_add_io(read_group(cgroup, "", path, "io.stat", text), false, gauge);
        return;
    }
    cgroup_stats_linux_add_io(
        read_group(cgroup, "blkio", path, "blkio.throttle.io_service_bytes", text), true, gauge);
    cgroup_stats_linux_add_io(
        read_group(cgroup, "blkio", path, "blkio.throttle.io_serviced", text), false, gauge);
}

/* -- The network ------------------------------------------------------------------------------- */

/* "  eth0: 1 2 3 4 5 6 7 8 9 ...": bytes, packets, errors and drops, received and then sent
 * (proc_pid_net(5)). */
static void take_traffic(struct bytes text, const char *interface, struct runtime_gauge *gauge)
{
    uint64_t counters[INTERFACE_COUNTERS] = {0};
    struct bytes line, word;

    while (text_next(&text, '\n', &line)) {
        size_t count = 0;

        while (line.size > 0 && line.base[0] == ' ') {
            line = bytes_of(line.base + 1, line.size - 1);
        }
        if (!text_next(&line, ':', &word) || !text_is(word, interface)) {
            continue;
        }
        while (count < INTERFACE_COUNTERS && text_next(&line, ' ', &word)) {
            count += word.size > 0 && text_read_uint(word, &counters[count]);
        }
        gauge->received =
            (struct runtime_traffic){counters[0], counters[1], counters[2], counters[3]};
        gauge->sent =
            (struct runtime_traffic){counters[8], counters[9], counters[10], counters[11]};
    }
}

/* Uses the cgroup's first process, because all processes of a pod share a network namespace. */
static void read_network(const struct cgroup *cgroup, const char *path, struct runtime_gauge *gauge)
{
    char text[TEXT_MAX];
    char file[64];
    struct bytes processes = read_group(cgroup, "pids", path, "cgroup.procs", text);
    struct bytes first;
    uint64_t pid;

    if (text_next(&processes, '\n', &first) && text_read_uint(first, &pid)) {
        (void)snprintf(file, sizeof file, "/proc/%llu/net/dev", (unsigned long long)pid);
        take_traffic(read_text(file, text), "eth0", gauge);
    }
}

/* -- Reading a cgroup -------------------------------------------------------------------------- */

static uint64_t now_us(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

/* The root of cgroup v2 has no memory usage, so both versions use proc_meminfo(5). */
static void read_machine_memory(struct runtime_gauge *gauge)
{
    static const struct counter counters[] = {COUNTER("MemTotal:", memory_used, 1024),
        COUNTER("MemFree:", cache, 1024), COUNTER("Inactive(file):", memory, 1024), {0}};
    struct runtime_gauge machine = {0};
    struct container_memory container;
    char text[TEXT_MAX];

    parse_counters(read_text("/proc/meminfo", text), counters, &machine);
    gauge->memory_used = machine.memory_used - machine.cache;
    gauge->memory = machine.memory;
    if (container_memory_read(CGROUP_ROOT, (int64_t)machine.memory_used, &container)) {
        gauge->memory_used = (uint64_t)container.used;
        gauge->memory = (uint64_t)container.inactive_file;
    }
}

void cgroup_stats_linux_read(
    const struct cgroup *cgroup, enum runtime_gauge_depth depth, struct runtime_gauge *gauge)
{
    bool is_v2 = cgroup_is_v2(cgroup);
    const struct source *sources = is_v2 ? sources_v2 : sources_v1;
    size_t count =
        is_v2 ? sizeof sources_v2 / sizeof *sources_v2 : sizeof sources_v1 / sizeof *sources_v1;
    char path[CGROUP_PATH_MAX] = "";
    char text[TEXT_MAX];

    if (gauge->pod_uid[0] != '\0') {
        cgroup_path(cgroup, gauge->pod_uid, gauge->id[0] == '\0' ? NULL : gauge->id, path);
    }
    gauge->taken_us = now_us();
    for (size_t i = 0; i < count; i++) {
        if (sources[i].depth <= depth) {
            parse_counters(read_group(cgroup, sources[i].controller, path, sources[i].file, text),
                sources[i].counters, gauge);
        }
    }
    if (path[0] == '\0') {
        read_machine_memory(gauge);
    }
    gauge->is_known = gauge->cpu_ns > 0;
    gauge->memory = gauge->memory_used -
                    (gauge->memory < gauge->memory_used ? gauge->memory : gauge->memory_used);
    if (depth == RUNTIME_GAUGE_ALL) {
        read_disks(cgroup, path, gauge);
        read_network(cgroup, path, gauge);
    }
}
