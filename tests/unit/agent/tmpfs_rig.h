/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A small tmpfs in a private mount namespace, with the directory "dir" and the file "dir/file".
 *
 * Owner    each test file that includes this has its own copy.
 */
#ifndef UNIT_AGENT_TMPFS_RIG_H
#define UNIT_AGENT_TMPFS_RIG_H

#include <errno.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "unit/unit.h"

static char tmpfs_root[64];
static struct error error;

/* The absolute path, which stays valid for three more calls. */
static inline const char *at(const char *name)
{
    static char paths[4][2 * FOLDER_PATH_MAX];
    static unsigned next;
    char *path = paths[next++ % 4];

    (void)snprintf(path, sizeof paths[0], "%s/%s", tmpfs_root, name);
    return path;
}

/* A relative path that is longer than any limit. */
static inline const char *long_name(void)
{
    static char name[FOLDER_PATH_MAX + 1];

    return memset(name, 'x', FOLDER_PATH_MAX);
}

static inline void make_file(const char *name)
{
    assert_int_equal(folder_write(at(name), bytes_of_string("data"), 0600, false, &error), ERR_OK);
}

static inline void make_tmpfs(const char *name)
{
    assert_int_equal(folder_make(at(name), &error), ERR_OK);
    assert_int_equal(mount("tmpfs", at(name), "tmpfs", 0, "size=64k,nr_inodes=100k"), 0);
}

static inline void make_read_only(const char *name)
{
    assert_int_equal(mount(NULL, at(name), NULL, MS_REMOUNT | MS_RDONLY, NULL), 0);
}

/* Run `action` in a child process in which every system call `number` fails with EIO. */
static inline enum err with_failing(unsigned number, enum err (*action)(void))
{
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EIO),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    const struct sock_fprog program = {sizeof filter / sizeof filter[0], filter};
    const pid_t child = fork();
    int status;

    if (child == 0) {
        _exit(
            prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0 ? (int)action() : UINT8_MAX);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    return (enum err)WEXITSTATUS(status);
}

/* Run `action` without root's exemption from file permissions. */
static inline enum err without_capabilities(enum err (*action)(void))
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct normal[2], none[2];
    enum err err;

    assert_int_equal(syscall(SYS_capget, &header, normal), 0);
    memcpy(none, normal, sizeof none);
    none[0].effective = none[1].effective = 0;
    error = (struct error){0};
    assert_int_equal(syscall(SYS_capset, &header, none), 0);
    err = action();
    assert_int_equal(syscall(SYS_capset, &header, normal), 0);
    return err;
}

/* Allow one more descriptor at a time. Until `action` succeeds, it must name their shortage. */
static inline void assert_needs_descriptors(enum err (*action)(void))
{
    struct rlimit normal;
    enum err err = ERR_IO;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &normal), 0);
    for (rlim_t limit = 0; err != ERR_OK; limit++) {
        error = (struct error){0};
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit, normal.rlim_max}), 0);
        err = action();
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &normal), 0);
        assert_true(err == ERR_OK ? limit > 0 : strstr(error.text, strerror(EMFILE)) != NULL);
    }
}

static inline int setup(void **cmocka_state)
{
    (void)cmocka_state;
    error = (struct error){0};
    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    (void)snprintf(tmpfs_root, sizeof tmpfs_root, "/tmp/reckon-tmpfs-XXXXXX");
    assert_non_null(mkdtemp(tmpfs_root));
    make_tmpfs("");
    assert_int_equal(mkdir(at("dir"), 0700), 0);
    make_file("dir/file");
    return 0;
}

static inline int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    return umount2(tmpfs_root, MNT_DETACH) == 0 ? rmdir(tmpfs_root) : -1;
}

#endif
