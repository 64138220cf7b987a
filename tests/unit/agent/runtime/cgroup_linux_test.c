/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/cgroup_linux.h"
#include "base/auto.h"
#include "base/text.h"

static void a_pods_group_is_made_and_removed_with_what_runs_in_it(void **cmocka_state)
{
    struct runtime_sandbox sandbox = {.pod_uid = "pod-1", .memory_max = 64 << 20, .pids_max = 50};
    AUTO(cgroup_destroy) struct cgroup *cgroup = NULL;
    char path[CGROUP_PATH_MAX];
    char parent[64];
    char file[FOLDER_PATH_MAX];
    char pid_text[32];
    struct error error = {0};
    const char *root;
    uint64_t memory, processes;
    pid_t child;
    int status;
    (void)cmocka_state;

    snprintf(parent, sizeof parent, "reckon-test-%d/inner", getpid());
    assert_int_equal(cgroup_create(parent, &cgroup, &error), ERR_OK);
    cgroup_path(cgroup, "pod-1", "c1", path);
    assert_non_null(strstr(path, "/inner/pod-1/c1"));
    cgroup_path(cgroup, "pod-1", NULL, path);
    assert_int_equal(cgroup_remove(cgroup, path, &error), ERR_OK);
    assert_false(cgroup_has(cgroup, path));
    assert_int_equal(cgroup_make_pod(cgroup, &sandbox, &error), ERR_OK);
    assert_true(cgroup_has(cgroup, path));
    assert_int_equal(cgroup_make_pod(cgroup, &sandbox, &error), ERR_OK);
    assert_false(cgroup_was_out_of_memory(cgroup, path));

    child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        pause();
        _exit(0);
    }
    root = cgroup_is_v2(cgroup) ? "/sys/fs/cgroup" : "/sys/fs/cgroup/pids";
    snprintf(pid_text, sizeof pid_text, "%d", child);
    snprintf(file, sizeof file, "%s%s/cgroup.procs", root, path);
    {
        FILE *procs = fopen(file, "w");

        assert_non_null(procs);
        assert_true(fputs(pid_text, procs) >= 0);
        assert_int_equal(fclose(procs), 0);
    }
    cgroup_measure(cgroup, path, &memory, &processes);
    assert_int_equal(processes, 1);
    assert_int_equal(cgroup_remove(cgroup, path, &error), ERR_OK);
    cgroup_measure(cgroup, path, &memory, &processes);
    assert_int_equal(memory + processes, 0);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status));
    snprintf(file, sizeof file, "%s%s", root, path);
    assert_false(folder_has(file));
    cgroup_remove_parent(cgroup);
    cgroup_destroy(&cgroup);
    snprintf(parent, sizeof parent, "reckon-test-%d", getpid());
    assert_int_equal(cgroup_create(parent, &cgroup, &error), ERR_OK);
    cgroup_remove_parent(cgroup);
    snprintf(file, sizeof file, "%s/%s", root, parent);
    assert_false(folder_has(file));
}

static void best_effort_pods_share_the_lowest_cpu_weight(void **cmocka_state)
{
    const struct runtime_sandbox idle = {.pod_uid = "idle", .cpu_shares = 2};
    struct runtime_sandbox old = {.pod_uid = "old", .cpu_shares = 102};
    AUTO(cgroup_destroy) struct cgroup *cgroup = NULL;
    AUTO(buffer_deinit) struct buffer weight = {0};
    char path[CGROUP_PATH_MAX];
    char file[FOLDER_PATH_MAX];
    char parent[64];
    struct error error = {0};
    (void)cmocka_state;

    snprintf(parent, sizeof parent, "reckon-test-%d", getpid());
    assert_int_equal(cgroup_create(parent, &cgroup, &error), ERR_OK);
    assert_int_equal(cgroup_make_pod(cgroup, &idle, &error), ERR_OK);
    assert_int_equal(cgroup_make_pod(cgroup, &old, &error), ERR_OK);
    old.cpu_shares = 2; /* As a BestEffort pod of an earlier release, it stays where it is. */
    assert_int_equal(cgroup_make_pod(cgroup, &old, &error), ERR_OK);
    snprintf(file, sizeof file, "%s/%s/besteffort/%s", cgroup_mount(cgroup, "cpu"), parent,
        cgroup_is_v2(cgroup) ? "cpu.weight" : "cpu.shares");
    buffer_init(&weight, 1 << 16);
    assert_int_equal(folder_read(file, &weight, &error), ERR_OK);
    assert_true(text_is(buffer_bytes(&weight), cgroup_is_v2(cgroup) ? "1\n" : "2\n"));

    cgroup_path(cgroup, "idle", NULL, path);
    assert_non_null(strstr(path, "/besteffort/idle"));
    assert_int_equal(cgroup_remove(cgroup, path, &error), ERR_OK);
    cgroup_path(cgroup, "old", NULL, path);
    assert_null(strstr(path, "besteffort"));
    assert_int_equal(cgroup_remove(cgroup, path, &error), ERR_OK);
    cgroup_remove_parent(cgroup);
    snprintf(path, sizeof path, "/%s", parent);
    assert_false(cgroup_has(cgroup, path));
}

static void a_parent_that_does_not_fit_is_refused(void **cmocka_state)
{
    struct cgroup *cgroup = NULL;
    struct error error = {0};
    char parent[257] = "";
    (void)cmocka_state;

    memset(parent, 'p', 256);
    assert_int_equal(cgroup_create(parent, &cgroup, &error), ERR_INVALID);
    assert_string_equal(error.text, "--cgroup-parent: the limit is 255 bytes");
    assert_int_equal(cgroup_create(parent + 1, &cgroup, &error), ERR_OK);
    cgroup_destroy(&cgroup);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_parent_that_does_not_fit_is_refused),
        cmocka_unit_test(best_effort_pods_share_the_lowest_cpu_weight),
        cmocka_unit_test(a_pods_group_is_made_and_removed_with_what_runs_in_it)};

    if (geteuid() != 0) {
        fprintf(stderr, "not root: control groups cannot be made, skipped\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
