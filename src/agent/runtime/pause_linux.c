/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/pause_linux.h"

#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/command_linux.h"
#include "base/auto.h"

enum { NOBODY = 65535, ADDRESS = 0x400000, PAGE_MAX = 0x10000 };

/* -- The program ------------------------------------------------------------------------------- */

/* for (;;) pause(); */
#if defined(__x86_64__)
#define MACHINE EM_X86_64
#define CODE                                                                                       \
    "\xb8\x22\0\0\0"       /* mov $SYS_pause, %eax */                                              \
    "\x0f\x05"             /* syscall */                                                           \
    "\xeb\xf7"             /* jmp to the first */
#elif defined(__aarch64__) /* Where it is ppoll() with nothing to wait for. */
#define MACHINE EM_AARCH64
#define CODE                                                                                       \
    "\x00\x00\x80\xd2" /* mov x0, #0 */                                                            \
    "\x01\x00\x80\xd2" /* mov x1, #0 */                                                            \
    "\x02\x00\x80\xd2" /* mov x2, #0 */                                                            \
    "\x03\x00\x80\xd2" /* mov x3, #0 */                                                            \
    "\x28\x09\x80\xd2" /* mov x8, #SYS_ppoll */                                                    \
    "\x01\x00\x00\xd4" /* svc #0 */                                                                \
    "\xfa\xff\xff\x17" /* b to the first */
#else
#define MACHINE EM_NONE
#define CODE ""
#endif

/* A whole file (elf(5)), loaded as it is. */
struct program {
    Elf64_Ehdr head;
    Elf64_Phdr segment;
    char code[sizeof CODE];
};

static const struct program program = {
    .head = {.e_ident = {ELFMAG0, ELFMAG1, ELFMAG2, ELFMAG3, ELFCLASS64, ELFDATA2LSB, EV_CURRENT},
        .e_type = ET_EXEC,
        .e_machine = MACHINE,
        .e_version = EV_CURRENT,
        .e_entry = ADDRESS + offsetof(struct program, code),
        .e_phoff = offsetof(struct program, segment),
        .e_ehsize = sizeof(Elf64_Ehdr),
        .e_phentsize = sizeof(Elf64_Phdr),
        .e_phnum = 1},
    .segment = {.p_type = PT_LOAD,
        .p_flags = PF_R | PF_X,
        .p_vaddr = ADDRESS,
        .p_paddr = ADDRESS,
        .p_filesz = sizeof(struct program),
        .p_memsz = sizeof(struct program),
        .p_align = PAGE_MAX},
    .code = CODE};

/* -- In the new processes ---------------------------------------------------------------------- */

/* These are copies of one of our threads: system calls alone until the program runs
 * (signal-safety(7)). */

struct answer {
    int pid;  /* 0: it failed. */
    int code; /* errno. */
    char what[32];
};

static _Noreturn void give_up(int channel, const char *what)
{
    struct answer answer = {.code = errno};

    memcpy(answer.what, what, strnlen(what, sizeof answer.what - 1));
    (void)!write(channel, &answer, sizeof answer);
    _exit(1);
}

static bool enter_namespaces(const struct pause *pause)
{
    for (size_t i = 0; i < sizeof pause->namespaces / sizeof *pause->namespaces; i++) {
        int file =
            pause->namespaces[i] == NULL ? -1 : open(pause->namespaces[i], O_RDONLY | O_CLOEXEC);

        if (pause->namespaces[i] != NULL && (file < 0 || setns(file, 0) != 0)) {
            return false;
        }
        folder_close(&file);
    }
    return true;
}

static bool write_program(void)
{
    int file = open("pause", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0555);

    return file >= 0 && write(file, &program, sizeof program) == (ssize_t)sizeof program &&
           close(file) == 0;
}

/* The host's files are out of reach from there, also for who may look at the process's root. */
static bool change_root(const char *dir)
{
    return unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
           mount("pause", dir, "tmpfs", MS_NOSUID | MS_NODEV, "size=64k,mode=755") == 0 &&
           chdir(dir) == 0 && write_program() && syscall(SYS_pivot_root, ".", ".") == 0 &&
           umount2(".", MNT_DETACH) == 0 && chdir("/") == 0;
}

/* Ignoring a signal outlives execve(2), and children of who ignores this one need no wait(2). */
static _Noreturn void be_first(int channel)
{
    static const char *const args[] = {"/pause", NULL};
    static const char *const env[] = {NULL};

    if (signal(SIGCHLD, SIG_IGN) == SIG_ERR || setsid() < 0 ||
        syscall(SYS_setgroups, 0, NULL) != 0 ||
        syscall(SYS_setresgid, NOBODY, NOBODY, NOBODY) != 0 ||
        syscall(SYS_setresuid, NOBODY, NOBODY, NOBODY) != 0 ||
        prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) {
        give_up(channel, "privileges");
    }
    (void)syscall(SYS_execve, args[0], args, env);
    give_up(channel, "execve");
}

/* It ends once it has a child, which so is nobody's, and whose end nobody has to wait for. */
static _Noreturn void make_first(const struct pause *pause, int channel)
{
    struct answer answer = {0};
    int user = -1;
    char go;

    if (syscall(SYS_close_range, 0, channel - 1, 0) != 0 ||
        syscall(SYS_close_range, channel + 1, ~0u, 0) != 0) {
        give_up(channel, "close_range");
    }
    /* Not before it is in its group. */
    if (read(channel, &go, 1) != 1) {
        _exit(1);
    }
    if (pause->user != NULL) {
        user = open(pause->user, O_RDONLY | O_CLOEXEC);
    }
    if (!enter_namespaces(pause)) {
        give_up(channel, "entering namespaces");
    }
    if (!change_root(pause->dir)) {
        give_up(channel, "changing the root");
    }
    if (pause->user != NULL && setns(user, CLONE_NEWUSER) != 0) {
        give_up(channel, "entering the user namespace");
    }
    if (unshare(CLONE_NEWPID) != 0) {
        give_up(channel, "new PID namespace");
    }
    answer.pid = fork();
    if (answer.pid == 0) {
        be_first(channel);
    }
    if (answer.pid < 0) {
        give_up(channel, "fork");
    }
    _exit(write(channel, &answer, sizeof answer) == (ssize_t)sizeof answer ? 0 : 1);
}

/* -- The caller -------------------------------------------------------------------------------- */

/* Both processes may answer; the channel ends when the program runs. */
static enum err read_answers(int channel, int *out_pid, struct error *error)
{
    struct answer answer;
    int pid = 0;

    while (read(channel, &answer, sizeof answer) == (ssize_t)sizeof answer) {
        if (answer.pid == 0) {
            return error_set(error, err_from_errno(answer.code), "the pod's pause process: %s: %s",
                answer.what, strerrordesc_np(answer.code));
        }
        pid = answer.pid;
    }
    if (pid == 0) {
        return error_set(error, ERR_IO, "the pod's pause process exited during startup");
    }
    *out_pid = pid;
    return ERR_OK;
}

enum err pause_start(
    struct cgroup *cgroup, const struct pause *pause, int *out_pid, struct error *error)
{
    AUTO(folder_close) int channel = -1;
    int ends[2];
    int maker;
    enum err err;

    if (MACHINE == EM_NONE) {
        return error_set(error, ERR_UNSUPPORTED,
            "shareProcessNamespace is not supported on this CPU architecture");
    }
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
        return folder_fail(error, "socketpair for", pause->group);
    }
    channel = ends[0];
    maker = fork();
    if (maker == 0) {
        make_first(pause, ends[1]);
    }
    folder_close(&ends[1]);
    if (maker < 0) {
        return folder_fail(error, "fork for", pause->group);
    }
    err = cgroup_put(cgroup, pause->group, maker, error);
    if (err == ERR_OK && send(channel, "", 1, MSG_NOSIGNAL) == 1) {
        err = read_answers(channel, out_pid, error);
    } else if (err == ERR_OK) {
        err = folder_fail(error, "start the pause process of", pause->group);
    }
    folder_close(&channel); /* It ends where it still waits. */
    (void)command_wait(maker);
    return err;
}
