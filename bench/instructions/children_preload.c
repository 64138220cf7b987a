/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A preloaded library that lets reckon start its children under Valgrind (node_cases.py).
 *
 * PROGRAMS is a directory with a program for each child's name. With COUNTS_CHILDREN, these run
 * Valgrind too, which needs its files, executable memory and a chance to write its profile.
 */
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <sched.h>
#include <seccomp.h>
#include <signal.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <valgrind/valgrind.h>

enum { ARGS_MAX = 6 };

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): libc's names are reserved. */

/* Under Valgrind, /proc/self/exe is Valgrind. */
int posix_spawn(pid_t *pid, const char *path, const posix_spawn_file_actions_t *actions,
    const posix_spawnattr_t *attributes, char *const args[], char *const variables[])
{
    __typeof__(posix_spawn) *spawn = dlsym(RTLD_NEXT, "posix_spawn");
    char program[PATH_MAX];

    (void)snprintf(program, sizeof program, "%s/%s", PROGRAMS, args[0]);
    return spawn(pid, strcmp(path, "/proc/self/exe") == 0 ? program : path, actions, attributes,
        args, variables);
}

/* This runs outside of Valgrind, without libc. It returns a result, or a negative errno value. */
static long call_kernel(long thread, const long *args)
{
    (void)thread;
#if defined(__x86_64__)
    register long fourth __asm__("r10") = args[4], fifth __asm__("r8") = args[5];
    long result = args[0];

    __asm__ volatile("syscall"
                     : "+a"(result)
                     : "D"(args[1]), "S"(args[2]), "d"(args[3]), "r"(fourth), "r"(fifth)
                     : "rcx", "r11", "memory");
#else
    register long number __asm__("x8") = args[0], result __asm__("x0") = args[1];
    register long second __asm__("x1") = args[2], third __asm__("x2") = args[3];
    register long fourth __asm__("x3") = args[4], fifth __asm__("x4") = args[5];

    __asm__ volatile("svc 0"
                     : "+r"(result)
                     : "r"(number), "r"(second), "r"(third), "r"(fourth), "r"(fifth)
                     : "memory");
#endif
    return result;
}

/* Valgrind 3.19 does not know these system calls. libseccomp can do without its own. */
long syscall(long number, ...)
{
    static long (*call)(long, ...);
    long args[1 + ARGS_MAX] = {number}, result = -ENOSYS;
    va_list list;

    call = call != NULL ? call : dlsym(RTLD_NEXT, "syscall");
    va_start(list, number);
    for (int i = 1; i <= ARGS_MAX; i++) {
        args[i] = va_arg(list, long);
    }
    va_end(list);
    if (!RUNNING_ON_VALGRIND || (number != SYS_seccomp && number != SYS_openat2 &&
                                    number != SYS_mount_setattr && number != SYS_pidfd_open &&
                                    number != SYS_pidfd_getfd && number != SYS_pidfd_send_signal)) {
        return call(number, args[1], args[2], args[3], args[4], args[5], args[6]);
    }
    if (number != SYS_seccomp) {
        result = (long)VALGRIND_NON_SIMD_CALL1(call_kernel, args);
    }
    errno = result < 0 ? (int)-result : errno;
    return result < 0 ? -1 : result;
}

#ifdef COUNTS_CHILDREN

int unshare(int flags)
{
    (void)flags;
    errno = EPERM;
    return -1;
}

int setresuid(uid_t real, uid_t effective, uid_t saved)
{
    (void)real, (void)effective, (void)saved;
    errno = EPERM;
    return -1;
}

/* The filter is compiled, but not loaded. */
int seccomp_load(scmp_filter_ctx filter)
{
    __typeof__(seccomp_export_bpf) *export = dlsym(RTLD_NEXT, "seccomp_export_bpf");

    (void)export(filter, -1);
    return 0;
}

int kill(pid_t pid, int number)
{
    return (int)syscall(SYS_kill, pid, number == SIGKILL ? SIGTERM : number);
}

#endif

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
