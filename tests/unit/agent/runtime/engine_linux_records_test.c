/* SPDX-License-Identifier: Apache-2.0 */
/* Real containers with damaged records, interrupted starts and a broken OCI runtime. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/runtime/engine_linux_impl.h"
#include "base/auto.h"
#include "support/runtime_rig.h"
#include "unit/unit.h"

#define RUN(name, ...)                                                                             \
    runtime_rig_run(&rig, pod.pod_uid, name, (const char *const[]){__VA_ARGS__, NULL})

static const struct runtime_sandbox pod = {.pod_uid = "records", .namespace = "one", .name = "p"};
static struct runtime_rig rig;

static int open_rig(void **cmocka_state)
{
    static const char *const none[] = {NULL};
    static const char *const options[] = {"--config.cmd", "/bin/true", NULL};
    char reference[160];

    (void)cmocka_state;
    runtime_rig_init(&rig);
    image_rig_push(&rig.images, "box", "1", none, options, reference);
    return runtime_rig_image(&rig, reference, RUNTIME_PULL_MISSING) != ERR_OK;
}

static int close_rig(void **cmocka_state)
{
    (void)cmocka_state;
    runtime_rig_deinit(&rig);
    return 0;
}

static int open_pod(void **cmocka_state)
{
    (void)cmocka_state;
    return runtime_rig_sandbox(&rig, &pod) != ERR_OK;
}

static int close_pod(void **cmocka_state)
{
    (void)cmocka_state;
    return runtime_rig_remove_sandbox(&rig, pod.pod_uid) != ERR_OK;
}

static void empty_record(const char *folder, const char *id, const char *name)
{
    char path[FOLDER_PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/runtime/%s/%s/%s", rig.data, folder, id, name);
    assert_int_equal(truncate(path, 0), 0);
}

TEST_WITH(damaged_records_stop_no_container, open_pod, close_pod)
{
    assert_int_equal(RUN("damaged", "/bin/sleep", "600"), ERR_OK);
    runtime_rig_close(&rig);
    empty_record("containers", rig.id, "container.json");
    empty_record("sandboxes", pod.pod_uid, "sandbox.json");
    runtime_rig_open(&rig);
    assert_int_equal(runtime_rig_kill(&rig, rig.id, SIGKILL), ERR_OK);
    runtime_rig_await_exit(&rig);
    assert_int_equal(rig.exited.exit_code, 137);
}

TEST_WITH(an_exit_is_reported_even_if_it_cannot_be_recorded, open_pod, close_pod)
{
    char path[FOLDER_PATH_MAX];

    assert_int_equal(RUN("unrecorded", "/bin/sleep", "600"), ERR_OK);
    (void)snprintf(path, sizeof path, "%s/runtime/containers/%s/container.json", rig.data, rig.id);
    assert_int_equal(mount(path, path, NULL, MS_BIND, NULL), 0); /* It cannot be replaced. */
    assert_int_equal(runtime_rig_kill(&rig, rig.id, SIGKILL), ERR_OK);
    runtime_rig_await_exit(&rig);
    assert_int_equal(umount2(path, MNT_DETACH), 0);
    assert_int_equal(rig.exited.exit_code, 137);
}

TEST_WITH(real_time_signals_are_not_ignored, open_pod, close_pod)
{
    assert_int_equal(RUN("signals", "/bin/grep", "SigIgn:.000000000", "/proc/self/status"), ERR_OK);
    runtime_rig_await_exit(&rig);
    assert_int_equal(rig.exited.exit_code, 0);
}

TEST_WITH(a_crash_right_after_a_start_does_not_undo_it, open_pod, close_pod)
{
    AUTO(buffer_deinit) struct buffer created = {.size_max = RUNTIME_RECORD_SIZE_MAX};
    char path[FOLDER_PATH_MAX], log[256];
    struct error error;
    const struct runtime_container container = {.pod_uid = pod.pod_uid,
        .name = "once",
        .image_id = rig.image_id,
        .command = (const char *const[]){"/bin/sleep", "600", NULL},
        .log_path = log,
        .runs_once = true};

    runtime_rig_log_path(&rig, "once", log);
    assert_int_equal(runtime_rig_create(&rig, &container), ERR_OK);
    (void)snprintf(path, sizeof path, "%s/runtime/containers/%s/container.json", rig.data, rig.id);
    assert_int_equal(folder_read(path, &created, &error), ERR_OK);
    assert_int_equal(runtime_rig_start(&rig, rig.id), ERR_OK);
    runtime_rig_close(&rig);
    assert_int_equal(folder_write(path, buffer_bytes(&created), 0600, false, &error), ERR_OK);
    runtime_rig_open(&rig);
    assert_int_equal(runtime_rig_kill(&rig, rig.id, SIGKILL), ERR_OK);
    runtime_rig_await_exit(&rig);
}

TEST_WITH(a_command_that_left_a_background_process_keeps_its_exit_code, open_pod, close_pod)
{
    AUTO(buffer_deinit) struct buffer output = {.size_max = 4096};
    static const char *const command[] = {"/bin/sh", "-c",
        "(while [ -e /proc/$$ ]; do sleep 0.1; done; echo alone >/proc/1/fd/1; sleep 600) &", NULL};
    const struct runtime_exec exec = {.id = rig.id, .command = command, .has_stdout = true};

    assert_int_equal(RUN("probed", "/bin/sleep", "600"), ERR_OK);
    assert_int_equal(runtime_rig_exec(&rig, &exec), ERR_OK);
    runtime_rig_await_output(&rig, "probed", "alone", &output);
    rig.runtime->ops->exec_kill(rig.runtime, &rig);
    posix_world_run_until(&rig.world, &rig.exec_ends, 1);
    assert_int_equal(rig.exec_code, 0);
    close(rig.io.out);
}

TEST(a_replaced_runtime_is_checked_again)
{
    static struct engine engine = {.runc = "/bin/true", .conmon = "/bin/true", .cancel = -1};
    struct error error;
    uint64_t stamp = 0;

    assert_int_equal(engine_check(&engine, &stamp, &error), ERR_OK);
    (void)snprintf(engine.runc, sizeof engine.runc, "/bin/false");
    assert_int_equal(engine_check(&engine, &stamp, &error), ERR_IO);
    assert_int_equal(engine_check(&engine, &stamp, &error), ERR_IO);
}

/* Start the pod with an OCI runtime in which the command "stall" fails to start, but only after the
 * returned file is closed. */
static int open_stalling_pod(void)
{
    static const char script[] = "#!/bin/sh\n"
                                 "PATH=$PATH:/usr/bin:/usr/sbin\n"
                                 "case $* in *--process*) grep -q '\"stall\"' /proc/self/fd/3 &&\n"
                                 "    exec flock --shared \"$0\" false; esac\n"
                                 "exec runc \"$@\"\n";
    static char handlers[FOLDER_PATH_MAX];
    const char *path = handlers + strlen("slow=");
    struct runtime_sandbox slow = pod;
    int lock;

    (void)snprintf(handlers, sizeof handlers, "slow=%s/slow-runc", rig.images.dir);
    assert_int_equal(folder_write(path, bytes_of_string(script), 0700, false, &rig.error), ERR_OK);
    runtime_rig_close(&rig);
    rig.handlers = handlers;
    runtime_rig_open(&rig);
    slow.handler = "slow";
    assert_int_equal(runtime_rig_sandbox(&rig, &slow), ERR_OK);
    lock = open(path, O_RDONLY | O_CLOEXEC);
    assert_int_equal(flock(lock, LOCK_EX), 0);
    return lock;
}

static void on_start_failed(void *data, const struct error *error, const struct runtime_exec_io *io)
{
    int *failures = data;

    (void)io;
    assert_non_null(error);
    (*failures)++;
}

TEST_WITH(stalled_commands_do_not_delay_those_of_another_container, NULL, close_pod)
{
    enum { STALLED = 40 }; /* More than there are workers. */
    static int failures;
    const struct runtime_exec stall = {.id = rig.id, .command = (const char *[]){"stall", NULL}};
    const struct runtime_exec probe = {
        .id = rig.id, .command = (const char *[]){"/bin/true", NULL}};
    int lock = open_stalling_pod(), ends = rig.exec_ends;

    assert_int_equal(RUN("throttled", "/bin/sleep", "600"), ERR_OK);
    for (int i = 0; i < STALLED; i++) {
        rig.runtime->ops->exec(rig.runtime, &stall, on_start_failed, NULL, &failures);
    }
    assert_int_equal(RUN("healthy", "/bin/sleep", "600"), ERR_OK);
    assert_int_equal(runtime_rig_exec(&rig, &probe), ERR_OK);
    posix_world_run_until(&rig.world, &rig.exec_ends, ends + 1);
    assert_int_equal(rig.exec_code, 0);
    assert_int_equal(failures, 0);

    folder_close(&lock);
    posix_world_run_until(&rig.world, &failures, STALLED);
}

static int run(void)
{
    return unit_run(open_rig, close_rig);
}

int main(void)
{
    return runtime_rig_main(run);
}
