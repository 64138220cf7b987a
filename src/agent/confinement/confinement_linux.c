/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/confinement_linux.h"

#include <grp.h>
#include <linux/capability.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/confinement/confinement_linux_impl.h"
#include "agent/images/folder_linux.h"
#include "base/try.h"

/* CAP_DAC_READ_SEARCH is absent: it allows open_by_handle_at(2), which ignores the root. */
#define FILE_CAPABILITIES                                                                          \
    (1U << CAP_CHOWN | 1U << CAP_DAC_OVERRIDE | 1U << CAP_FOWNER | 1U << CAP_FSETID |              \
        1U << CAP_MKNOD | 1U << CAP_SETFCAP)

static uint32_t kept_capabilities(const struct confinement *confinement)
{
    return confinement->writes_files ? FILE_CAPABILITIES : 0;
}

static enum err step_failed(const char *call, struct error *error)
{
    return confinement_is_forbidden(errno) ? ERR_UNSUPPORTED : folder_fail(error, "call", call);
}

/* This needs CAP_SETPCAP. A failure does no harm, because no_new_privs is set as well. */
static void reduce_bounding_set(uint32_t kept)
{
    for (unsigned long one = 0; prctl(PR_CAPBSET_READ, one, 0, 0, 0) >= 0; one++) {
        if (one >= 32 || (kept >> one & 1U) == 0) {
            (void)prctl(PR_CAPBSET_DROP, one, 0, 0, 0);
        }
    }
}

static enum err change_user(const struct confinement *confinement, struct error *error)
{
    const uid_t id = CONFINEMENT_NOBODY;

    if (confinement->writes_files) {
        return ERR_OK;
    }
    if (setgroups(0, NULL) != 0 || setresgid(id, id, id) != 0 || setresuid(id, id, id) != 0) {
        return step_failed("setresuid", error);
    }
    return ERR_OK;
}

static enum err drop_capabilities(const struct confinement *confinement, struct error *error)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct held[2] = {{0}}, kept[2] = {{0}};

    if (syscall(SYS_capget, &header, held) != 0) {
        return step_failed("capget", error);
    }
    kept[0].permitted = held[0].permitted & kept_capabilities(confinement);
    kept[0].effective = kept[0].permitted;
    return syscall(SYS_capset, &header, kept) == 0 ? ERR_OK : step_failed("capset", error);
}

static enum err note_skipped(enum err result, enum confinement_step step, unsigned *skipped)
{
    if (result != ERR_UNSUPPORTED) {
        return result;
    }
    *skipped |= step;
    return ERR_OK;
}

enum err confinement_enter(
    const struct confinement *confinement, unsigned *out_skipped, struct error *error)
{
    unsigned skipped = 0;
    int death_signal = 0;
    pid_t parent = getppid();

    (void)prctl(PR_GET_PDEATHSIG, &death_signal);
    TRY(note_skipped(confinement_change_root(confinement, error), CONFINEMENT_ROOT, &skipped));
    reduce_bounding_set(kept_capabilities(confinement));
    TRY(note_skipped(change_user(confinement, error), CONFINEMENT_USER, &skipped));
    TRY(note_skipped(drop_capabilities(confinement, error), CONFINEMENT_CAPABILITIES, &skipped));
    /* A change of the user clears the signal. */
    (void)prctl(PR_SET_PDEATHSIG, death_signal);
    if (death_signal != 0 && getppid() != parent) {
        return error_set(error, ERR_CANCELED, "the parent process has exited");
    }
    /* Other processes of the same user must not read this one's memory. */
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    (void)prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    TRY(note_skipped(confinement_load_filter(confinement, error), CONFINEMENT_SECCOMP, &skipped));
    *out_skipped = skipped;
    return ERR_OK;
}
