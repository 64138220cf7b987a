/* SPDX-License-Identifier: Apache-2.0 */
/* Tests, changes and reports the permissions of one file. */
#include "cli/service/server_files_linux_impl.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"

#define ACL_ACCESS "system.posix_acl_access"

struct acl {
    struct posix_acl_xattr_header header;
    struct posix_acl_xattr_entry entries[XATTR_SIZE_MAX / sizeof(struct posix_acl_xattr_entry)];
};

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

/* Give the owning group exactly `rights`, and add them to an entry for `user`, which overrides the
 * group's. The other entries are reduced to their effective rights, so the new mask adds none. */
static bool write_acl(const char *path, struct acl *acl, size_t size, uid_t user, unsigned rights)
{
    const size_t count = (size - sizeof acl->header) / sizeof acl->entries[0];
    struct posix_acl_xattr_entry *mask = NULL;
    unsigned old_mask = S_IRWXO, new_mask = rights, others = 0;

    for (size_t i = 0; i < count; i++) {
        if (le16toh(acl->entries[i].e_tag) == ACL_MASK) {
            mask = &acl->entries[i];
            old_mask = le16toh(mask->e_perm);
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct posix_acl_xattr_entry *entry = &acl->entries[i];
        const unsigned tag = le16toh(entry->e_tag);
        unsigned allowed = le16toh(entry->e_perm);

        if (tag == ACL_GROUP_OBJ) {
            allowed = rights;
        } else if (tag == ACL_USER || tag == ACL_GROUP) {
            allowed &= old_mask;
            allowed |= tag == ACL_USER && le32toh(entry->e_id) == user ? rights : 0;
            new_mask |= allowed;
        } else if (tag == ACL_OTHER) {
            others = allowed;
        }
        entry->e_perm = htole16((uint16_t)allowed);
    }
    /* Linux ignores an ACL with an empty mask, so those that it denies would count as others. */
    if (mask != NULL && (new_mask != 0 || others == 0)) {
        mask->e_perm = htole16((uint16_t)new_mask);
    }
    return setxattr(path, ACL_ACCESS, acl, size, 0) == 0;
}

/* Neither the old nor the new group must ever have the permissions of the other. */
enum err server_files_set_group(
    const struct server_files *files, const char *path, mode_t mode, struct error *error)
{
    const gid_t group = files->options.is_return ? 0 : files->user.gid;
    struct acl acl;
    const ssize_t size = getxattr(path, ACL_ACCESS, &acl, XATTR_SIZE_MAX);
    bool is_done;

    if (size >= (ssize_t)sizeof acl.header) {
        is_done = write_acl(path, &acl, (size_t)size, files->user.uid, 0) &&
                  chown(path, (uid_t)-1, group) == 0 &&
                  write_acl(path, &acl, (size_t)size, files->user.uid, (mode & S_IRWXG) >> 3);
    } else {
        is_done = (size >= 0 || errno == ENODATA || errno == ENOTSUP) &&
                  chmod(path, mode & ~(mode_t)S_IRWXG) == 0 && chown(path, (uid_t)-1, group) == 0 &&
                  chmod(path, mode) == 0;
    }
    return is_done ? ERR_OK : folder_fail(error, "change the group of", path);
}
