/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/confinement_linux_impl.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <sched.h>
#include <seccomp.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/try.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* libseccomp leaves out the calls that an architecture does not have. */
static const int common_calls[] = {
    /* Memory, threads, signals and time. */
    SCMP_SYS(brk), SCMP_SYS(munmap), SCMP_SYS(mremap), SCMP_SYS(madvise), SCMP_SYS(futex),
    SCMP_SYS(set_robust_list), SCMP_SYS(rseq), SCMP_SYS(sched_yield), SCMP_SYS(sched_getaffinity),
    SCMP_SYS(exit), SCMP_SYS(exit_group), SCMP_SYS(restart_syscall), SCMP_SYS(rt_sigaction),
    SCMP_SYS(rt_sigprocmask), SCMP_SYS(rt_sigreturn), SCMP_SYS(sigaltstack),
    SCMP_SYS(clock_gettime), SCMP_SYS(clock_getres), SCMP_SYS(clock_nanosleep), SCMP_SYS(nanosleep),
    SCMP_SYS(gettimeofday), SCMP_SYS(getrandom), SCMP_SYS(getpid), SCMP_SYS(gettid),
    SCMP_SYS(getuid), SCMP_SYS(geteuid), SCMP_SYS(getgid), SCMP_SYS(getegid), SCMP_SYS(uname),
    /* Open descriptors, and waiting for them. */
    SCMP_SYS(read), SCMP_SYS(readv), SCMP_SYS(pread64), SCMP_SYS(write), SCMP_SYS(writev),
    SCMP_SYS(pwrite64), SCMP_SYS(lseek), SCMP_SYS(close), SCMP_SYS(dup), SCMP_SYS(fstat),
    SCMP_SYS(pipe2), SCMP_SYS(eventfd2), SCMP_SYS(poll), SCMP_SYS(ppoll), SCMP_SYS(select),
    SCMP_SYS(pselect6), SCMP_SYS(epoll_create1), SCMP_SYS(epoll_ctl), SCMP_SYS(epoll_wait),
    SCMP_SYS(epoll_pwait), SCMP_SYS(recvfrom), SCMP_SYS(recvmsg), SCMP_SYS(sendto),
    SCMP_SYS(sendmsg), SCMP_SYS(shutdown), SCMP_SYS(getsockname), SCMP_SYS(getsockopt),
    /* The files in the root. Its mounts decide what is writable. */
    SCMP_SYS(openat), SCMP_SYS(newfstatat), SCMP_SYS(statx), SCMP_SYS(access), SCMP_SYS(faccessat),
    SCMP_SYS(readlink), SCMP_SYS(readlinkat), SCMP_SYS(getdents64)};

static const int network_calls[] = {SCMP_SYS(connect), SCMP_SYS(bind), SCMP_SYS(listen),
    SCMP_SYS(accept4), SCMP_SYS(getpeername), SCMP_SYS(setsockopt), SCMP_SYS(recvmmsg),
    SCMP_SYS(sendmmsg)};

static const int file_calls[] = {SCMP_SYS(openat2), SCMP_SYS(mkdir), SCMP_SYS(mkdirat),
    SCMP_SYS(mknodat), SCMP_SYS(symlinkat), SCMP_SYS(linkat), SCMP_SYS(unlinkat),
    SCMP_SYS(renameat), SCMP_SYS(renameat2), SCMP_SYS(fchown), SCMP_SYS(fchownat), SCMP_SYS(fchmod),
    SCMP_SYS(fchmodat), SCMP_SYS(utimensat), SCMP_SYS(ftruncate), SCMP_SYS(fsetxattr),
    SCMP_SYS(fgetxattr), SCMP_SYS(flistxattr), SCMP_SYS(fsync), SCMP_SYS(fdatasync),
    SCMP_SYS(sync_file_range), SCMP_SYS(umask), SCMP_SYS(fchdir), SCMP_SYS(getcwd)};

/* Calls that are allowed if one argument, under a mask, has a value. */
struct limited_call {
    int call;
    unsigned argument;
    uint64_t mask, value;
};

#define INT_MASK UINT32_MAX /* The kernel ignores the upper half of an int. */

static const struct limited_call limited_calls[] = {
    {SCMP_SYS(mmap), 2, PROT_EXEC, 0},
    {SCMP_SYS(mprotect), 2, PROT_EXEC, 0},
    /* A filter cannot read the flags of clone3(2). After ENOSYS, glibc uses this call. */
    {SCMP_SYS(clone), 0, CLONE_THREAD, CLONE_THREAD},
    {SCMP_SYS(prctl), 0, INT_MASK, PR_SET_NAME},
    {SCMP_SYS(ioctl), 1, INT_MASK, FIONBIO},
    {SCMP_SYS(ioctl), 1, INT_MASK, FIONREAD},
    {SCMP_SYS(ioctl), 1, INT_MASK, FIOCLEX},
    /* F_SETOWN is absent, because it would send signals to other processes. */
    {SCMP_SYS(fcntl), 1, INT_MASK, F_GETFD},
    {SCMP_SYS(fcntl), 1, INT_MASK, F_SETFD},
    {SCMP_SYS(fcntl), 1, INT_MASK, F_GETFL},
    {SCMP_SYS(fcntl), 1, INT_MASK, F_SETFL},
    {SCMP_SYS(fcntl), 1, INT_MASK, F_DUPFD_CLOEXEC},
};

static void release_filter(scmp_filter_ctx *filter)
{
    seccomp_release(*filter);
}

/* libseccomp returns negative errno values. */
static enum err check(int result, struct error *error)
{
    if (result == 0) {
        return ERR_OK;
    }
    return error_set(
        error, ERR_IO, "cannot set up the system call filter: %s", strerrordesc_np(-result));
}

static enum err allow_all(
    scmp_filter_ctx filter, const int *calls, size_t count, struct error *error)
{
    for (size_t i = 0; i < count; i++) {
        TRY(check(seccomp_rule_add(filter, SCMP_ACT_ALLOW, calls[i], 0), error));
    }
    return ERR_OK;
}

static enum err allow_limited(
    scmp_filter_ctx filter, const struct limited_call *one, struct error *error)
{
    return check(seccomp_rule_add(filter, SCMP_ACT_ALLOW, one->call, 1,
                     SCMP_CMP(one->argument, SCMP_CMP_MASKED_EQ, one->mask, one->value)),
        error);
}

/* Only TCP and UDP: other protocols reach more of the kernel, and Unix sockets reach the host's
 * services. */
static enum err allow_network(scmp_filter_ctx filter, struct error *error)
{
    static const int families[] = {AF_INET, AF_INET6};
    static const int kinds[][2] = {
        {SOCK_STREAM, 0}, {SOCK_STREAM, IPPROTO_TCP}, {SOCK_DGRAM, 0}, {SOCK_DGRAM, IPPROTO_UDP}};
    const uint64_t type_mask = INT_MASK & ~(uint64_t)(SOCK_CLOEXEC | SOCK_NONBLOCK);
    const struct limited_call stream_pair = {SCMP_SYS(socketpair), 1, type_mask, SOCK_STREAM};
    const struct limited_call interface_index = {SCMP_SYS(ioctl), 1, INT_MASK, SIOCGIFINDEX};

    for (size_t i = 0; i < COUNT(families) * COUNT(kinds); i++) {
        const int *kind = kinds[i % COUNT(kinds)];

        TRY(check(
            seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(socket), 3,
                SCMP_A0(SCMP_CMP_EQ, families[i / COUNT(kinds)]),
                SCMP_A1(SCMP_CMP_MASKED_EQ, type_mask, kind[0]), SCMP_A2(SCMP_CMP_EQ, kind[1])),
            error));
    }
    /* libcurl's resolver needs one. A connected stream socket cannot be connected again. */
    TRY(allow_limited(filter, &stream_pair, error));
    /* For a link-local address, such as that of the nameserver fe80::1%eth0. */
    TRY(allow_limited(filter, &interface_index, error));
    return allow_all(filter, network_calls, COUNT(network_calls), error);
}

static enum err add_rules(
    scmp_filter_ctx filter, const struct confinement *confinement, struct error *error)
{
    /* For abort(3). */
    const struct limited_call own_signals = {SCMP_SYS(tgkill), 0, INT_MASK, (uint64_t)getpid()};

    TRY(allow_all(filter, common_calls, COUNT(common_calls), error));
    TRY(allow_limited(filter, &own_signals, error));
    for (size_t i = 0; i < COUNT(limited_calls); i++) {
        TRY(allow_limited(filter, &limited_calls[i], error));
    }
    if (confinement->has_network) {
        TRY(allow_network(filter, error));
    }
    return confinement->writes_files ? allow_all(filter, file_calls, COUNT(file_calls), error)
                                     : ERR_OK;
}

enum err confinement_load_filter(const struct confinement *confinement, struct error *error)
{
    /* With ENOSYS, libraries fall back to older calls. With EPERM they would give up. */
    AUTO(release_filter) scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(ENOSYS));
    int result;

    if (filter == NULL) {
        return check(-ENOMEM, error);
    }
    TRY(add_rules(filter, confinement, error));
    result = seccomp_load(filter);
    if (result == -ECANCELED) {
        result = -errno; /* The kernel has refused. */
    }
    return confinement_is_forbidden(-result) ? ERR_UNSUPPORTED : check(result, error);
}
