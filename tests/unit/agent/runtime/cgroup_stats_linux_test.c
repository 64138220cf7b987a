/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/cgroup_stats_linux.h"

#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/auto.h"
#include "unit/unit.h"

enum { MEMORY = 8 << 20 };

/* Start a process that uses CPU and memory. */
static pid_t begin_work(int ready)
{
    static char memory[MEMORY];
    pid_t child = fork();

    assert_true(child >= 0);
    if (child == 0) {
        char go;

        prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (read(ready, &go, 1) != 1) {
            _exit(1);
        }
        for (unsigned i = 0;; i++) {
            memset(memory, (int)i, sizeof memory);
        }
    }
    return child;
}

TEST(cgroup_usage_is_read)
{
    struct runtime_sandbox sandbox = {.pod_uid = "pod-1"};
    struct runtime_gauge pod = {.pod_uid = "pod-1", .id = "c1"}, machine = {0};
    struct runtime_gauge gone = {.pod_uid = "pod-1", .id = "c2"};
    AUTO(cgroup_destroy) struct cgroup *cgroup = NULL;
    char path[CGROUP_PATH_MAX], parent[64];
    struct error error = {0};
    int ready[2], status;
    pid_t child;

    snprintf(parent, sizeof parent, "reckon-test-%d", getpid());
    assert_int_equal(pipe(ready), 0);
    assert_int_equal(cgroup_create(parent, &cgroup, &error), ERR_OK);
    assert_int_equal(cgroup_make_pod(cgroup, &sandbox, &error), ERR_OK);
    cgroup_path(cgroup, "pod-1", "c1", path);
    child = begin_work(ready[0]);
    assert_int_equal(cgroup_put(cgroup, path, child, &error), ERR_OK);
    assert_int_equal(write(ready[1], "g", 1), 1);
    while (pod.memory < MEMORY) { /* Wait until the process has run. */
        pod = (struct runtime_gauge){.pod_uid = "pod-1", .id = "c1"};
        cgroup_stats_linux_read(cgroup, RUNTIME_GAUGE_ALL, &pod);
    }
    assert_true(pod.memory_used >= pod.memory);
    assert_true(pod.rss >= MEMORY / 2);
    assert_int_equal(pod.processes, 1);
    assert_true(pod.faults > 0);
    cgroup_stats_linux_read(cgroup, RUNTIME_GAUGE_USE, &machine);
    assert_true(machine.is_known);
    assert_true(machine.cpu_ns > pod.cpu_ns);
    assert_true(machine.memory > 0);
    cgroup_stats_linux_read(cgroup, RUNTIME_GAUGE_ALL, &gone);
    assert_false(gone.is_known);
    assert_int_equal(gone.memory, 0);
    cgroup_path(cgroup, "pod-1", NULL, path);
    assert_int_equal(cgroup_remove(cgroup, path, &error), ERR_OK);
    cgroup_remove_parent(cgroup);
    assert_int_equal(waitpid(child, &status, 0), child);
    close(ready[0]);
    close(ready[1]);
}

TEST(io_is_counted_under_the_name_of_its_disk)
{
    struct runtime_gauge gauge = {0};
    char number[32], text[256];
    glob_t disks;
    FILE *file;

    assert_int_equal(glob("/sys/block/*/dev", 0, NULL, &disks), 0);
    file = fopen(disks.gl_pathv[0], "re");
    assert_int_equal(fscanf(file, "%31s", number), 1);
    assert_int_equal(fclose(file), 0);
    (void)snprintf(
        text, sizeof text, "0:0 rios=9\n0:1 %s rbytes=1 wbytes=2 rios=3 wios=4 dios=5\n", number);
    cgroup_stats_linux_add_io(bytes_of_string(text), false, &gauge);
    (void)snprintf(text, sizeof text, "%s Read 10\n%s Sync 7\nTotal 10\n", number, number);
    cgroup_stats_linux_add_io(bytes_of_string(text), true, &gauge);
    (void)snprintf(text, sizeof text, "%s Write 20\n", number);
    cgroup_stats_linux_add_io(bytes_of_string(text), false, &gauge);
    cgroup_stats_linux_add_disk("/proc", &gauge);
    assert_int_equal(gauge.disks_count, 1);
    (void)snprintf(
        text, sizeof text, "/sys/block/%.34s/dev", gauge.disks[0].device + strlen("/dev/"));
    assert_string_equal(text, disks.gl_pathv[0]);
    assert_int_equal(gauge.disks[0].read_bytes, 11);
    assert_int_equal(gauge.disks[0].written_bytes, 2);
    assert_int_equal(gauge.disks[0].reads, 3);
    assert_int_equal(gauge.disks[0].writes, 24);
    globfree(&disks);
}

int main(void)
{
    if (geteuid() != 0) {
        fprintf(stderr, "not root: control groups cannot be made, skipped\n");
        return 77;
    }
    return unit_run(NULL, NULL);
}
