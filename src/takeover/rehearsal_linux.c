/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/rehearsal_linux.h"

#include <errno.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"

/* A seccomp filter also covers libcurl and the resolver, which do not go through struct env. */
static bool confine(void)
{
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_connect, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENETUNREACH),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    const struct sock_fprog program = {sizeof filter / sizeof filter[0], filter};
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    const struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {{0}};

    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0 &&
           syscall(SYS_capset, &header, none) == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0;
}

enum err rehearsal_enter(const char *dir, bool *out_is_rehearsal, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 64};
    char path[FOLDER_PATH_MAX];
    uint64_t parent;
    enum err err = folder_path(path, error, "%s/" REHEARSAL_FILE, dir);

    *out_is_rehearsal = err == ERR_OK && folder_has(path);
    if (!*out_is_rehearsal) {
        return err;
    }
    if (!confine()) {
        return folder_fail(error, "cannot confine the rehearsal in", dir);
    }
    TRY(folder_read(path, &text, error));
    if (!text_read_uint(buffer_bytes(&text), &parent) || parent != (uint64_t)getppid()) {
        return error_set(error, ERR_REFUSED, "%s is left over from a rehearsal: remove it", dir);
    }
    return ERR_OK;
}
