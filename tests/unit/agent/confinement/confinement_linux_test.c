/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sched.h>
#include <seccomp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/confinement/confinement_linux.h"
#include "agent/images/folder_linux.h"
#include "support/confinement/confined_process.h"
#include "unit/unit.h"

static char top[64], key[128], shown[128], shown_file[128], own[128], own_file[128];

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    (void)snprintf(top, sizeof top, "/tmp/reckon-confinement-XXXXXX");
    assert_non_null(mkdtemp(top));
    (void)snprintf(key, sizeof key, "%s/node.key", top);
    (void)snprintf(shown, sizeof shown, "%s/shown", top);
    (void)snprintf(shown_file, sizeof shown_file, "%s/shown/file", top);
    (void)snprintf(own, sizeof own, "%s/own", top);
    (void)snprintf(own_file, sizeof own_file, "%s/own/file", top);
    assert_int_equal(mkdir(shown, 0755), 0);
    assert_int_equal(mkdir(own, 0700), 0);
    assert_int_equal(folder_write(key, bytes_of_string("key"), 0644, false, NULL), ERR_OK);
    assert_int_equal(folder_write(shown_file, bytes_of_string("x"), 0666, false, NULL), ERR_OK);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    return folder_remove(top, NULL) == ERR_OK ? 0 : -1;
}

static void *do_nothing(void *data)
{
    return data;
}

static bool uses_the_network(void)
{
    pthread_t thread;

    return socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, IPPROTO_TCP) >= 0 &&
           socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0) >= 0 &&
           socket(AF_UNIX, SOCK_STREAM, 0) < 0 && socket(AF_NETLINK, SOCK_DGRAM, 0) < 0 &&
           socket(AF_INET, SOCK_STREAM, IPPROTO_MPTCP) < 0 && open(shown_file, O_RDONLY) >= 0 &&
           open(shown_file, O_WRONLY) < 0 && pthread_create(&thread, NULL, do_nothing, NULL) == 0 &&
           pthread_join(thread, NULL) == 0 && if_nametoindex("lo") != 0 &&
           select(0, NULL, NULL, NULL, &(struct timeval){0}) == 0;
}

TEST_WITH(a_network_process_has_tcp_udp_and_threads_and_nothing_else, set_up, tear_down)
{
    const struct confinement_path paths[] = {
        {.path = shown}, {.path = "/missing/file", .is_optional = true}};
    const struct confinement confinement = {.paths = paths, .path_count = 2, .has_network = true};

    confined_process_check(&confinement, key, uses_the_network);
}

static bool writes_files(void)
{
    int fd = open(own_file, O_WRONLY | O_CREAT, 0600);

    return fd >= 0 && fchown(fd, 1234, 1234) == 0 && fchmod(fd, 04755) == 0 &&
           fchmodat(AT_FDCWD, shown_file, 04755, 0) != 0 && errno == EROFS &&
           socket(AF_INET, SOCK_STREAM, 0) < 0;
}

TEST_WITH(a_file_writer_changes_only_its_writable_paths, set_up, tear_down)
{
    const struct confinement_path paths[] = {{.path = shown}, {.path = own, .is_writable = true}};
    const struct confinement confinement = {.paths = paths, .path_count = 2, .writes_files = true};
    struct stat status;

    confined_process_check(&confinement, key, writes_files);
    assert_int_equal(stat(own_file, &status), 0);
    assert_int_equal(status.st_uid, 1234);
    assert_int_equal(status.st_mode & 07777, 04755);
}

/* The exit code of a process in which `call` fails with `code`: the skipped steps, or 100. */
static int enter_without(int call, int code, const struct confinement *confinement)
{
    int status;
    pid_t pid;

    confined_process_require_root();
    pid = fork();
    if (pid == 0) {
        scmp_filter_ctx outer = seccomp_init(SCMP_ACT_ALLOW);
        unsigned skipped = 0;

        if (seccomp_rule_add(outer, SCMP_ACT_ERRNO((unsigned)code), call, 0) != 0 ||
            seccomp_load(outer) != 0) {
            _exit(101);
        }
        _exit(confinement_enter(confinement, &skipped, NULL) == ERR_OK ? (int)skipped : 100);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

TEST(a_forbidden_step_is_skipped_and_reported)
{
    const struct confinement none = {0};

    assert_int_equal(enter_without(SCMP_SYS(unshare), EPERM, &none), CONFINEMENT_ROOT);
    assert_int_equal(enter_without(SCMP_SYS(mount), EACCES, &none), CONFINEMENT_ROOT);
    assert_int_equal(enter_without(SCMP_SYS(setresuid), EINVAL, &none), CONFINEMENT_USER);
    assert_int_equal(enter_without(SCMP_SYS(capset), EPERM, &none), CONFINEMENT_CAPABILITIES);
    assert_int_equal(enter_without(SCMP_SYS(seccomp), EPERM, &none), CONFINEMENT_SECCOMP);
    assert_int_equal(enter_without(SCMP_SYS(pivot_root), EINVAL, &none), 0);
    assert_int_equal(enter_without(SCMP_SYS(umount2), EPERM, &none), CONFINEMENT_ROOT);
}

TEST_WITH(a_file_needs_no_mknod_and_may_be_too_large_to_copy, set_up, tear_down)
{
    const struct confinement confinement = {
        .paths = &(struct confinement_path){.path = shown_file}, .path_count = 1};

    assert_int_equal(enter_without(SCMP_SYS(mknodat), EPERM, &confinement), 0);
    assert_int_equal(truncate(shown_file, 17 << 20), 0);
    assert_int_equal(enter_without(SCMP_SYS(reboot), EPERM, &confinement), 0);
}

static bool write_map(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY);

    return fd >= 0 && folder_write_all(fd, bytes_of_string(text)) == ERR_OK && close(fd) == 0;
}

/* As in an unprivileged container with its own CA bundle. */
TEST_WITH(a_directory_may_contain_a_locked_mount, set_up, tear_down)
{
    const struct confinement confinement = {
        .paths = &(struct confinement_path){.path = shown}, .path_count = 1};
    unsigned skipped;
    int status;
    pid_t pid;

    confined_process_require_root();
    pid = fork();
    if (pid == 0) {
        if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
            mount(key, shown_file, NULL, MS_BIND, NULL) != 0 || unshare(CLONE_NEWUSER) != 0 ||
            !write_map("/proc/self/setgroups", "deny") ||
            !write_map("/proc/self/uid_map", "0 0 1") ||
            !write_map("/proc/self/gid_map", "0 0 1")) {
            _exit(77);
        }
        _exit(confinement_enter(&confinement, &skipped, NULL) != ERR_OK ||
              open(key, O_RDONLY) >= 0 || open(shown_file, O_RDONLY) < 0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    if (WEXITSTATUS(status) == 77) {
        print_message("not tested: needs a user namespace\n");
        skip();
    }
    assert_int_equal(status, 0);
}

TEST(other_failures_are_errors)
{
    const struct confinement none = {0};
    const struct confinement_path missing = {.path = "/missing"}, relative = {.path = "."};

    assert_int_equal(enter_without(SCMP_SYS(unshare), ENOMEM, &none), 100);
    assert_int_equal(enter_without(SCMP_SYS(setresuid), EAGAIN, &none), 100);
    assert_int_equal(enter_without(SCMP_SYS(seccomp), ENOMEM, &none), 100);
    assert_int_equal(enter_without(SCMP_SYS(reboot), EPERM,
                         &(struct confinement){.paths = &missing, .path_count = 1}),
        100);
    assert_int_equal(enter_without(SCMP_SYS(reboot), EPERM,
                         &(struct confinement){.paths = &relative, .path_count = 1}),
        100);
}
