/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/mount_options_linux.h"

#include <sys/mount.h>

#include "base/text.h"
#include "schema/field/field.h"

static const struct {
    const char *set, *clear;
    unsigned long flag;
} BIND_FLAGS[] = {{"ro", "rw", MS_RDONLY}, {"nosuid", "suid", MS_NOSUID},
    {"nodev", "dev", MS_NODEV}, {"noexec", "exec", MS_NOEXEC}, {"noatime", "atime", MS_NOATIME},
    {"nodiratime", "diratime", MS_NODIRATIME}, {"relatime", "norelatime", MS_RELATIME},
    {"strictatime", "nostrictatime", MS_STRICTATIME}};

/* As in mount(8), the last of two contrary options wins. */
static unsigned long flags_of(struct bytes text)
{
    unsigned long flags = 0;
    struct bytes option;

    while (text_next(&text, ',', &option)) {
        for (size_t i = 0; i < sizeof BIND_FLAGS / sizeof *BIND_FLAGS; i++) {
            if (text_is(option, BIND_FLAGS[i].set)) {
                flags |= BIND_FLAGS[i].flag;
            } else if (text_is(option, BIND_FLAGS[i].clear)) {
                flags &= ~BIND_FLAGS[i].flag;
            }
        }
    }
    return flags;
}

struct mount_options mount_options_of(
    const struct doc *source, bool is_read_only, struct arena *arena)
{
    /* NFS gets no retries, because the pod worker reports a failed mount and then repeats it. */
    struct bytes text = bytes_of_string(HAS(source, PersistentVolumeSpec.nfs) ? "retry=0," : "");
    struct mount_options options = {0};

    FOR_EACH (option, GET_LIST(source, PersistentVolumeSpec.mountOptions)) {
        text = text_format(arena, "%.*s%.*s,", TEXT_OF(text), TEXT_OF(doc_bytes(option)));
        if (text.base == NULL) {
            return options;
        }
    }
    options.flags = flags_of(text);
    if (is_read_only || GET_BOOL(source, PersistentVolumeSpec.nfs.readOnly) ||
        GET_BOOL(source, PersistentVolumeSpec.csi.readOnly)) {
        options.flags |= MS_RDONLY;
    }
    options.is_read_only = (options.flags & MS_RDONLY) != 0;
    options.text = (const char *)text_format(
        arena, "%.*s%s", TEXT_OF(text), options.is_read_only ? "ro" : "rw")
                       .base;
    return options;
}

const char *mount_options_nfs_share(const struct doc *nfs, struct arena *arena)
{
    struct bytes server = GET_TEXT(nfs, NFSVolumeSource.server),
                 path = GET_TEXT(nfs, NFSVolumeSource.path);
    bool needs_brackets =
        server.size > 0 && server.base[0] != '[' && memchr(server.base, ':', server.size) != NULL;

    return (const char *)text_format(
        arena, needs_brackets ? "[%.*s]:%.*s" : "%.*s:%.*s", TEXT_OF(server), TEXT_OF(path))
        .base;
}
