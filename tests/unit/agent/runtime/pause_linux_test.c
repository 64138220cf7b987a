/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/pause_linux.h"
#include "base/auto.h"

static char dir[] = "/tmp/reckon-pause-XXXXXX";
static struct cgroup *cgroup;
static char group[CGROUP_PATH_MAX];

static int open_group(void **cmocka_state)
{
    struct runtime_sandbox sandbox = {.pod_uid = "pod-1"};
    char parent[64];
    struct error error;
    (void)cmocka_state;

    snprintf(parent, sizeof parent, "reckon-test-%d", getpid());
    if (mkdtemp(dir) == NULL || cgroup_create(parent, &cgroup, &error) != ERR_OK) {
        return 1;
    }
    cgroup_path(cgroup, "pod-1", "pause", group);
    return cgroup_make_pod(cgroup, &sandbox, &error) != ERR_OK;
}

static int close_group(void **cmocka_state)
{
    char pod[CGROUP_PATH_MAX];
    struct error error;
    enum err err;
    (void)cmocka_state;

    cgroup_path(cgroup, "pod-1", NULL, pod);
    err = cgroup_remove(cgroup, pod, &error);
    cgroup_remove_parent(cgroup);
    cgroup_destroy(&cgroup);
    return err != ERR_OK || rmdir(dir) != 0;
}

static void read_file(int pid, const char *name, struct buffer *out)
{
    char path[64];
    struct error error;

    buffer_clear(out);
    snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
    assert_int_equal(folder_read(path, out, &error), ERR_OK);
    assert_int_equal(buffer_append(out, "", 1), ERR_OK);
}

static void it_waits_in_a_world_of_its_own_until_its_group_is_removed(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    AUTO(folder_close) int process = -1;
    struct pause pause = {.group = group, .dir = dir};
    struct pollfd ended = {.events = POLLIN};
    struct error error = {0};
    char path[64];
    struct stat own;
    struct stat other;
    int pid = 0;
    (void)cmocka_state;

    buffer_init(&text, 1 << 20);
    assert_false(cgroup_has_process(cgroup, group));
    assert_int_equal(pause_start(cgroup, &pause, &pid, &error), ERR_OK);
    process = ended.fd = (int)syscall(SYS_pidfd_open, pid, 0);
    assert_true(process >= 0);
    assert_true(cgroup_has_process(cgroup, group));

    /* execve() closes the channel before it sets up the arguments. */
    read_file(pid, "cmdline", &text);
    for (int i = 0; i < 1000 && text.base[0] == '\0'; i++) {
        assert_int_equal(poll(&ended, 1, 10), 0);
        read_file(pid, "cmdline", &text);
    }
    assert_string_equal((char *)text.base, "/pause");
    read_file(pid, "status", &text);
    assert_non_null(strstr((char *)text.base, "\nUid:\t65535\t65535\t65535\t65535\n"));
    assert_non_null(strstr((char *)text.base, "\nCapPrm:\t0000000000000000\n"));
    assert_non_null(strstr((char *)text.base, "\nNoNewPrivs:\t1\n"));
    read_file(pid, "mountinfo", &text);
    assert_non_null(strstr((char *)text.base, " / / rw,nosuid,nodev"));
    assert_ptr_equal(strchr((char *)text.base, '\n') + 1, text.base + text.size - 1);
    snprintf(path, sizeof path, "/proc/%d/ns/pid", pid);
    assert_int_equal(stat(path, &other), 0);
    assert_int_equal(stat("/proc/self/ns/pid", &own), 0);
    assert_int_not_equal(own.st_ino, other.st_ino);
    snprintf(path, sizeof path, "/proc/%d/fd/0", pid);
    assert_int_equal(lstat(path, &other), -1);

    assert_int_equal(poll(&ended, 1, 0), 0);
    assert_int_equal(cgroup_remove(cgroup, group, &error), ERR_OK);
    assert_int_equal(poll(&ended, 1, 10000), 1);
    assert_false(cgroup_has_process(cgroup, group));
}

static void what_it_cannot_enter_is_told_and_leaves_nothing(void **cmocka_state)
{
    struct pause pause = {.group = group, .dir = dir, .namespaces = {NULL, "/no/such/uts"}};
    struct error error = {0};
    int pid = 0;
    (void)cmocka_state;

    assert_int_equal(pause_start(cgroup, &pause, &pid, &error), ERR_NOT_FOUND);
    assert_non_null(strstr(error.text, "entering namespaces: No such file"));
    assert_int_equal(pid, 0);
    assert_false(cgroup_has_process(cgroup, group));
    pause = (struct pause){.group = group, .dir = "/no/such/folder"};
    assert_int_equal(pause_start(cgroup, &pause, &pid, &error), ERR_NOT_FOUND);
    assert_false(cgroup_has_process(cgroup, group));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_waits_in_a_world_of_its_own_until_its_group_is_removed),
        cmocka_unit_test(what_it_cannot_enter_is_told_and_leaves_nothing),
    };

    if (geteuid() != 0) {
        fprintf(stderr, "not root: namespaces cannot be made, skipped\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, open_group, close_group);
}
