/* SPDX-License-Identifier: Apache-2.0 */
/* Tests, changes and reports the permissions of one file. */
#include "cli/service/server_files_linux_impl.h"

#include <fcntl.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"

bool server_files_has_acl(const char *path, const char *attribute)
{
    return getxattr(path, attribute, NULL, 0) > 0;
}

struct error *server_files_warning(const struct server_files *files)
{
    return files->round->warning.code == ERR_OK ? &files->round->warning : NULL;
}

bool server_files_announce(const struct server_files *files, const char *path, const char *change)
{
    if (files->options.report != NULL) {
        (void)fprintf(files->options.report, "  %s: %s\n", path, change);
    }
    return !files->options.is_dry_run;
}

bool server_files_allows(const char *path, int mode)
{
    AUTO(folder_close) int fd = open(path, O_PATH | O_CLOEXEC);
    char name[32];

    (void)snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    return fd >= 0 && env_posix_user_can(name, mode);
}

/* The new group must never have the permissions of the old one. With an ACL, the group's bits
 * are the mask for all its entries, so a file that goes back to root keeps them. */
enum err server_files_set_group(const char *path, gid_t group, mode_t mode, struct error *error)
{
    if (group == 0 && server_files_has_acl(path, ACL_ACCESS)) {
        return chown(path, (uid_t)-1, 0) == 0 ? ERR_OK
                                              : folder_fail(error, "change the group of", path);
    }
    return chmod(path, mode & ~(mode_t)S_IRWXG) == 0 && chown(path, (uid_t)-1, group) == 0 &&
                   chmod(path, mode) == 0
               ? ERR_OK
               : folder_fail(error, "change the group of", path);
}
