/* SPDX-License-Identifier: Apache-2.0 */
/* Real containers. */
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <cmocka.h>

#include "agent/images/folder_linux.h"
#include "agent/images/import_linux.h"
#include "agent/images/manifest.h"
#include "base/auto.h"
#include "support/runtime_rig.h"

enum { TEXT_MAX = 1 << 20 };

static const struct runtime_sandbox pod = {
    .pod_uid = "shared-pod", .name = "shared", .shares_pid = true};

static int open_rig(void **cmocka_state)
{
    static struct runtime_rig rig;
    char reference[160];

    runtime_rig_init(&rig);
    image_rig_push(&rig.images, "box", "1", NULL, NULL, reference);
    *cmocka_state = &rig;
    return runtime_rig_image(&rig, reference, RUNTIME_PULL_MISSING) != ERR_OK;
}

static int close_rig(void **cmocka_state)
{
    runtime_rig_deinit(*cmocka_state);
    return 0;
}

#define RUN(rig, name, ...)                                                                        \
    runtime_rig_run(rig, pod.pod_uid, name, (const char *const[]){__VA_ARGS__, NULL})

/* The pod's first process. */
static int find_pause(const struct runtime_rig *rig)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    char path[400];
    struct error error;

    buffer_init(&text, TEXT_MAX);
    snprintf(path, sizeof path, "/sys/fs/cgroup/%s%s/%s/pause/cgroup.procs",
        folder_has("/sys/fs/cgroup/pids") ? "pids/" : "", rig->group, pod.pod_uid);
    assert_int_equal(folder_read(path, &text, &error), ERR_OK);
    assert_int_equal(buffer_append(&text, "", 1), ERR_OK);
    return (int)strtol((char *)text.base, NULL, 10);
}

static void containers_may_share_their_processes(void **cmocka_state)
{
    static const char look[] = "ps -o pid,user,args; "
                               "orphan=$(sh -c 'sleep 0 >/dev/null & echo $!'); "
                               "while [ -d /proc/$orphan ]; do :; done; sleep 2000 & echo done";
    AUTO(buffer_deinit) struct buffer text = {0};
    struct runtime_rig *rig = *cmocka_state;
    int first;

    buffer_init(&text, TEXT_MAX);
    assert_int_equal(runtime_rig_sandbox(rig, &pod), ERR_OK);
    first = find_pause(rig);
    assert_int_equal(RUN(rig, "one", "/bin/sleep", "1000"), ERR_OK);
    /* The next agent goes on with the same. */
    runtime_rig_close(rig);
    runtime_rig_open(rig);
    assert_int_equal(runtime_rig_sandbox(rig, &pod), ERR_OK);
    assert_int_equal(RUN(rig, "two", "/bin/sh", "-c", look), ERR_OK);
    runtime_rig_await_output(rig, "two", " done\n", &text);
    assert_non_null(memmem(text.base, text.size, " 1 65535    /pause\n", 19));
    assert_non_null(memmem(text.base, text.size, "/bin/sleep 1000\n", 16));
    posix_world_run_until(&rig->world, &rig->exits, 1);
    assert_int_equal(find_pause(rig), first);

    /* What a container left running has ended with it. */
    assert_int_equal(RUN(rig, "three", "/bin/sh", "-c", "ps; echo done"), ERR_OK);
    runtime_rig_await_output(rig, "three", " done\n", &text);
    assert_non_null(memmem(text.base, text.size, "sleep 1000\n", 11));
    assert_null(memmem(text.base, text.size, "sleep 2000\n", 11));
    posix_world_run_until(&rig->world, &rig->exits, 2);

    /* All end with the first process; the next container has a new one. */
    assert_int_equal(kill(first, SIGKILL), 0);
    posix_world_run_until(&rig->world, &rig->exits, 3);
    assert_string_equal(rig->exited.name, "one");
    assert_int_equal(rig->exited.exit_code, 137);
    assert_int_equal(RUN(rig, "four", "/bin/sleep", "1000"), ERR_OK);
    assert_int_not_equal(find_pause(rig), first);
    assert_int_equal(runtime_rig_remove_sandbox(rig, pod.pod_uid), ERR_OK);
    assert_int_equal(runtime_rig_count_traces(rig), 0);
}

static void an_exit_code_is_kept_on_a_full_disk(void **cmocka_state)
{
    static const char script[] = "trap 'exit 0' TERM; echo ready; sleep 1000 & wait";
    AUTO(buffer_deinit) struct buffer text = {.size_max = TEXT_MAX};
    struct runtime_rig *rig = *cmocka_state;
    char path[400];
    int exits = rig->exits;

    assert_int_equal(runtime_rig_sandbox(rig, &pod), ERR_OK);
    assert_int_equal(RUN(rig, "job", "/bin/sh", "-c", script), ERR_OK);
    runtime_rig_await_output(rig, "job", " ready\n", &text);
    (void)snprintf(path, sizeof path, "%s/runtime/exits", rig->data);
    assert_int_equal(mount("full", path, "tmpfs", 0, "nr_inodes=1"), 0);
    assert_int_equal(runtime_rig_kill(rig, rig->id, SIGTERM), ERR_OK);
    posix_world_run_until(&rig->world, &rig->exits, exits + 1);
    assert_int_equal(umount2(path, MNT_DETACH), 0);
    assert_int_equal(rig->exited.exit_code, 0);
    assert_int_equal(runtime_rig_remove_sandbox(rig, pod.pod_uid), ERR_OK);
}

/* Perl is on every Debian, and can make any system call. */
static void a_confined_container_makes_no_namespaces(void **cmocka_state)
{
    static const struct runtime_sandbox alone = {.pod_uid = "confined-pod", .name = "confined"};
    static const struct runtime_mount mounts[] = {
        {.source = "/usr", .target = "/usr", .is_read_only = true},
        {.source = "/lib", .target = "/lib", .is_read_only = true},
        {.source = "/lib64", .target = "/lib64", .is_read_only = true}};
    AUTO(buffer_deinit) struct buffer text = {0};
    struct runtime_rig *rig = *cmocka_state;
    char script[400];
    char log[256];
    struct runtime_container container = {.pod_uid = alone.pod_uid,
        .name = "confined",
        .image_id = rig->image_id,
        .command = (const char *const[]){"/usr/bin/perl", "-e", script, NULL},
        .mounts = mounts,
        .mounts_count = folder_has("/lib64") ? 3 : 2,
        .log_path = log,
        .security = {.user = -1, .group = -1, .has_seccomp = true}};

    buffer_init(&text, TEXT_MAX);
    runtime_rig_log_path(rig, container.name, log);
    snprintf(script, sizeof script,
        "for $call ([%d, %d], [%d, %d], [%d, %d], [%d, 0]) {"
        "  $got = syscall($$call[0], $$call[1], 0, 0, 0, 0);"
        "  exit if $got == 0;"
        "  print $got > 0 ? 'made' : $!, ', ';"
        "} print qq(done\n);",
        SYS_clone, SIGCHLD, SYS_clone, SIGCHLD | CLONE_NEWUSER, SYS_unshare, CLONE_NEWUSER,
        SYS_io_uring_setup);
    assert_int_equal(runtime_rig_sandbox(rig, &alone), ERR_OK);
    assert_int_equal(runtime_rig_create(rig, &container), ERR_OK);
    assert_int_equal(runtime_rig_start(rig, rig->id), ERR_OK);
    runtime_rig_await_output(rig, container.name,
        "made, Operation not permitted, Operation not permitted, Function not implemented, done",
        &text);

    /* Without the list it does not run at all. */
    container.attempt = 1;
    assert_int_equal(mount("none", "/usr/share/containers", "tmpfs", 0, NULL), 0);
    assert_int_equal(runtime_rig_create(rig, &container), ERR_NOT_FOUND);
    assert_int_equal(umount("/usr/share/containers"), 0);
    assert_string_equal(rig->error.text,
        "seccompProfile RuntimeDefault: open /usr/share/containers/seccomp.json: No such file or "
        "directory");
    assert_int_equal(runtime_rig_remove_sandbox(rig, alone.pod_uid), ERR_OK);
}

static void folders_that_the_image_declares_as_volumes_can_be_written(void **cmocka_state)
{
    static const char *const files[] = {"data/file", "of the image", "taken/file", "", NULL};
    static const char *const options[] = {"--config.volume=/data", "--config.volume=/fresh/",
        "--config.volume=/taken", "--config.volume=/proc", "--config.volume=/bin/busybox", NULL};
    static const struct runtime_sandbox alone = {.pod_uid = "volume-pod", .name = "volume"};
    static const char look[] = "cat /data/file && touch /data/x /fresh/x && ls /taken && "
                               "! touch /y 2>/dev/null && stat -c %a /data && echo done";
    AUTO(buffer_deinit) struct buffer text = {0};
    struct runtime_rig *rig = *cmocka_state;
    struct runtime_mount mount = {.source = rig->logs, .target = "/taken"};
    char reference[160];
    char log[256];
    struct runtime_container container = {.pod_uid = alone.pod_uid,
        .name = "volume",
        .command = (const char *const[]){"/bin/sh", "-c", look, NULL},
        .mounts = &mount,
        .mounts_count = 1,
        .log_path = log,
        .security = {.user = -1, .group = -1, .is_root_read_only = true}};

    buffer_init(&text, TEXT_MAX);
    image_rig_push(&rig->images, "volume", "1", files, options, reference);
    assert_int_equal(runtime_rig_image(rig, reference, RUNTIME_PULL_MISSING), ERR_OK);
    container.image_id = rig->image_id;
    runtime_rig_log_path(rig, container.name, log);
    assert_int_equal(runtime_rig_sandbox(rig, &alone), ERR_OK);
    assert_int_equal(runtime_rig_create(rig, &container), ERR_OK);
    assert_int_equal(runtime_rig_start(rig, rig->id), ERR_OK);
    runtime_rig_await_output(rig, container.name, " done\n", &text);
    assert_non_null(memmem(text.base, text.size, "of the image", 12));
    assert_null(memmem(text.base, text.size, " file\n", 6)); /* The pod's own mount is there. */
    assert_int_equal(runtime_rig_remove_sandbox(rig, alone.pod_uid), ERR_OK);
}

static void the_environment_is_not_written_to_disk(void **cmocka_state)
{
    static const struct runtime_sandbox alone = {.pod_uid = "env-pod", .name = "env"};
    AUTO(buffer_deinit) struct buffer text = {0};
    struct runtime_rig *rig = *cmocka_state;
    char reference[160];
    char log[256];
    char search[512];
    struct runtime_container container = {.pod_uid = alone.pod_uid,
        .name = "env",
        .command = (const char *const[]){"/bin/sh", "-c", "echo $PASSWORD done; sleep 600", NULL},
        .env = (const char *const[]){"PASSWORD=correct-horse", NULL},
        .log_path = log,
        .security = {.user = -1, .group = -1}};

    buffer_init(&text, TEXT_MAX);
    image_rig_push(&rig->images, "env", "1", (const char *const[]){NULL},
        (const char *const[]){NULL}, reference);
    assert_int_equal(runtime_rig_image(rig, reference, RUNTIME_PULL_MISSING), ERR_OK);
    container.image_id = rig->image_id;
    runtime_rig_log_path(rig, container.name, log);
    assert_int_equal(runtime_rig_sandbox(rig, &alone), ERR_OK);
    assert_int_equal(runtime_rig_create(rig, &container), ERR_OK);
    assert_int_equal(runtime_rig_start(rig, rig->id), ERR_OK);
    runtime_rig_await_output(rig, container.name, " correct-horse done\n", &text);
    /* With -xdev only the data directory's own file system is searched. */
    snprintf(search, sizeof search,
        "test -z \"$(find %s/runtime -xdev -type f -exec grep -l correct-horse {} +)\"", rig->data);
    assert_int_equal(system(search), 0);
    assert_int_equal(runtime_rig_remove_sandbox(rig, alone.pod_uid), ERR_OK);
}

static void note_image(void *data, const char *reference, const char *image_id)
{
    (void)reference;
    snprintf(data, RUNTIME_ID_MAX + 64, "%s", image_id);
}

/* Each layer has a file of its own, but for every tenth, which is always the same. */
static void an_image_may_have_as_many_layers_as_the_kernel_stacks(void **cmocka_state)
{
    static const char script[] =
        "mkdir -p many/0/bin && cd many && cp /bin/busybox 0/bin && ln -s busybox 0/bin/sh && "
        "for i in $(seq 0 %d); do mkdir -p $i; "
        "[ $i = 0 ] || { [ $((i %% 10)) = 0 ] && echo same > $i/same; } || echo $i > $i/f$i; "
        "tar --mtime=@0 -C $i -cf $i.tar .; rm -r $i; "
        "layers=$layers,\\\"$i.tar\\\"; "
        "ids=$ids,\\\"sha256:$(sha256sum < $i.tar | cut -d' ' -f1)\\\"; done && "
        "echo \"{\\\"rootfs\\\":{\\\"type\\\":\\\"layers\\\",\\\"diff_ids\\\":[${ids#,}]}}\" "
        "> c.json && echo "
        "\"[{\\\"Config\\\":\\\"c.json\\\",\\\"RepoTags\\\":[\\\"example.org/many:1\\\"],"
        "\\\"Layers\\\":[${layers#,}]}]\" > manifest.json && tar -cf ../many.tar * && cd .. && rm "
        "-r many";
    static const struct runtime_sandbox alone = {.pod_uid = "many-pod", .name = "many"};
    AUTO(buffer_deinit) struct buffer text = {.size_max = TEXT_MAX};
    struct runtime_rig *rig = *cmocka_state;
    struct image_store *store = NULL;
    struct error error = {0};
    char images[200];
    char line[1600];
    int size = snprintf(line, sizeof line, "cd %s && ", rig->images.dir);

    snprintf(images, sizeof images, "%s/images", rig->data);
    snprintf(line + size, sizeof line - (size_t)size, script, MANIFEST_LAYERS_MAX - 1);
    image_rig_run((const char *const[]){"sh", "-c", line, NULL});
    assert_int_equal(image_store_create(images, &store, &error), ERR_OK);
    snprintf(line, sizeof line, "%s/many.tar", rig->images.dir);
    assert_int_equal(import_archive(store, line, NULL, 1, note_image, images, &error), ERR_OK);
    image_store_destroy(&store);
    assert_int_equal(runtime_rig_image(rig, "example.org/many:1", RUNTIME_PULL_NEVER), ERR_OK);
    assert_int_equal(runtime_rig_sandbox(rig, &alone), ERR_OK);
    assert_int_equal(
        runtime_rig_run(rig, alone.pod_uid, "many",
            (const char *const[]){"/bin/sh", "-c", "cd /; echo f* | wc -w; cat same f499", NULL}),
        ERR_OK);
    runtime_rig_await_output(rig, "many", " stdout F 450\n", &text);
    runtime_rig_await_output(rig, "many", " stdout F same\n", &text);
    runtime_rig_await_output(rig, "many", " stdout F 499\n", &text);
    assert_int_equal(runtime_rig_remove_sandbox(rig, alone.pod_uid), ERR_OK);
}

static void a_volume_keeps_the_options_of_the_hosts_mount(void **cmocka_state)
{
    static const struct runtime_sandbox alone = {.pod_uid = "options-pod", .name = "options"};
    AUTO(buffer_deinit) struct buffer text = {.size_max = TEXT_MAX};
    struct runtime_rig *rig = *cmocka_state;
    char source[256], log[256];
    struct runtime_mount volume = {.source = source, .target = "/volume"};
    struct runtime_container container = {.pod_uid = alone.pod_uid,
        .name = "options",
        .image_id = rig->image_id,
        .command = (const char *const[]){"/bin/cat", "/proc/self/mountinfo", NULL},
        .mounts = &volume,
        .mounts_count = 1,
        .log_path = log,
        .security = {.user = -1, .group = -1}};

    snprintf(source, sizeof source, "%s/volume", rig->logs);
    assert_int_equal(folder_make(source, &rig->error), ERR_OK);
    assert_int_equal(mount("none", source, "tmpfs", MS_RDONLY | MS_NOSUID | MS_NOEXEC, NULL), 0);
    runtime_rig_log_path(rig, container.name, log);
    assert_int_equal(runtime_rig_sandbox(rig, &alone), ERR_OK);
    assert_int_equal(runtime_rig_create(rig, &container), ERR_OK);
    assert_int_equal(runtime_rig_start(rig, rig->id), ERR_OK);
    runtime_rig_await_output(rig, container.name, " /volume ro,nosuid,noexec", &text);

    /* With a terminal, conmon passes on no error of the runtime. */
    container.name = "terminal";
    container.has_tty = true;
    volume.target = "/bin/cat";
    assert_int_equal(runtime_rig_create(rig, &container), ERR_OK);
    assert_int_equal(runtime_rig_start(rig, rig->id), ERR_IO);
    assert_non_null(strstr(rig->error.text, "mount"));
    assert_int_equal(runtime_rig_remove_sandbox(rig, alone.pod_uid), ERR_OK);
    assert_int_equal(umount(source), 0);
}

static void every_attempt_has_the_images_user_and_only_its_own_variables(void **cmocka_state)
{
    static const char *const options[] = {"--config.user=33", NULL};
    static const struct runtime_sandbox alone = {.pod_uid = "user-pod", .name = "user"};
    AUTO(buffer_deinit) struct buffer text = {.size_max = TEXT_MAX};
    struct runtime_rig *rig = *cmocka_state;
    char reference[160];
    char log[256];

    image_rig_push(&rig->images, "user", "1", NULL, options, reference);
    assert_int_equal(runtime_rig_sandbox(rig, &alone), ERR_OK);
    for (uint32_t attempt = 0; attempt < 2; attempt++) {
        const char *name = attempt == 0 ? "first" : "again";
        struct runtime_container container = {.pod_uid = alone.pod_uid,
            .name = "user",
            .attempt = attempt,
            .command = (const char *const[]){"/bin/sh", "-c", "echo $(id -u) [$OWN] done", NULL},
            .env = (const char *const[]){attempt == 0 ? "OWN=x" : NULL, NULL},
            .log_path = log,
            .security = {.user = -1, .group = -1}};

        assert_int_equal(runtime_rig_image(rig, reference, RUNTIME_PULL_MISSING), ERR_OK);
        assert_int_equal(rig->was_pulled, attempt == 0);
        container.image_id = rig->image_id;
        runtime_rig_log_path(rig, name, log);
        assert_int_equal(runtime_rig_create(rig, &container), ERR_OK);
        assert_int_equal(runtime_rig_start(rig, rig->id), ERR_OK);
        runtime_rig_await_output(rig, name, " done\n", &text);
        assert_non_null(attempt == 0 ? memmem(text.base, text.size, " 33 [x] ", 8)
                                     : memmem(text.base, text.size, " 33 [] ", 7));
        runtime_rig_await_exit(rig);
    }
    assert_int_equal(runtime_rig_remove_sandbox(rig, alone.pod_uid), ERR_OK);
}

static void images_and_containers_are_closed_to_other_users(void **cmocka_state)
{
    static const char *const names[] = {"images", "runtime"};
    const struct runtime_rig *rig = *cmocka_state;

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct stat status;
        char path[256];

        snprintf(path, sizeof path, "%s/%s", rig->data, names[i]);
        assert_int_equal(stat(path, &status), 0);
        assert_int_equal(status.st_mode & 077, 0);
    }
}

static void count_name(void *data, const char *name)
{
    (void)name;
    ++*(int *)data;
}

/* The agent's descriptors, and the directories of its commands. */
static int count_resources(const struct runtime_rig *rig)
{
    struct error error;
    char path[256];
    int count = 0;

    snprintf(path, sizeof path, "%s/runtime/execs", rig->data);
    assert_int_equal(folder_list(path, count_name, &count, &error), ERR_OK);
    assert_int_equal(folder_list("/proc/self/fd", count_name, &count, &error), ERR_OK);
    return count;
}

static void a_command_with_a_terminal_that_cannot_start_leaks_nothing(void **cmocka_state)
{
    static const struct runtime_sandbox alone = {.pod_uid = "leak-pod", .name = "leak"};
    struct runtime_rig *rig = *cmocka_state;
    char id[RUNTIME_ID_MAX + 1];
    const struct runtime_exec exec = {.id = id,
        .command = (const char *const[]){"/no/such/command", NULL},
        .has_stdin = true,
        .has_stdout = true,
        .has_tty = true};
    int before;

    assert_int_equal(runtime_rig_sandbox(rig, &alone), ERR_OK);
    assert_int_equal(runtime_rig_run(rig, alone.pod_uid, "leak",
                         (const char *const[]){"/bin/sleep", "1000", NULL}),
        ERR_OK);
    snprintf(id, sizeof id, "%s", rig->id);
    assert_int_equal(runtime_rig_exec(rig, &exec), ERR_IO);
    before = count_resources(rig);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(runtime_rig_exec(rig, &exec), ERR_IO);
    }
    assert_true(count_resources(rig) <= before);
    assert_int_equal(runtime_rig_remove_sandbox(rig, alone.pod_uid), ERR_OK);
}

static int run(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(containers_may_share_their_processes),
        cmocka_unit_test(an_exit_code_is_kept_on_a_full_disk),
        cmocka_unit_test(a_confined_container_makes_no_namespaces),
        cmocka_unit_test(a_volume_keeps_the_options_of_the_hosts_mount),
        cmocka_unit_test(folders_that_the_image_declares_as_volumes_can_be_written),
        cmocka_unit_test(the_environment_is_not_written_to_disk),
        cmocka_unit_test(an_image_may_have_as_many_layers_as_the_kernel_stacks),
        cmocka_unit_test(every_attempt_has_the_images_user_and_only_its_own_variables),
        cmocka_unit_test(images_and_containers_are_closed_to_other_users),
        cmocka_unit_test(a_command_with_a_terminal_that_cannot_start_leaks_nothing)};

    return cmocka_run_group_tests(tests, open_rig, close_rig);
}

int main(void)
{
    return runtime_rig_main(run);
}
