/* SPDX-License-Identifier: Apache-2.0 */
/* Unpacked layers (docs/internals/formats/image-store.md). */
#include "agent/images/image_store_linux_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/c_string.h"
#include "agent/images/content/digest_linux.h"
#include "base/auto.h"
#include "base/try.h"

static const char CHAIN_ATTRIBUTE[] = "trusted.reckon.chain";

enum { LAYER_MODE = 0755, PATHS_SIZE_MAX = 8 << 20 };

static enum err path_of(struct image_store *store, const char *directory, const char *digest,
    char out_path[FOLDER_PATH_MAX], struct error *error)
{
    if (!reference_is_digest(bytes_of_string(digest))) {
        return error_set(error, ERR_INVALID, "%.80s is not a valid digest", digest);
    }
    return folder_path(
        out_path, error, "%s/%s/%s", image_store_dir(store), directory, strchr(digest, ':') + 1);
}

static void chain_of(
    const char *const *diff_ids, size_t place, char out_chain[REFERENCE_DIGEST_SIZE + 1])
{
    out_chain[0] = '\0';
    for (size_t i = 0; i <= place; i++) {
        digest_extend_chain(out_chain, diff_ids[i]);
    }
}

/* Set `out_path` to the copy that fits this chain, or else to the first copy and return false. */
static bool find_copy(struct image_store *store, const char *const *diff_ids, size_t place,
    char out_path[FOLDER_PATH_MAX])
{
    char chain[REFERENCE_DIGEST_SIZE + 1], stored[REFERENCE_DIGEST_SIZE + 1] = "";
    char other[FOLDER_PATH_MAX];

    if (path_of(store, "layers", diff_ids[place], out_path, NULL) != ERR_OK) {
        return false;
    }
    if (getxattr(out_path, CHAIN_ATTRIBUTE, stored, REFERENCE_DIGEST_SIZE) < 0) {
        return errno != ENOENT;
    }
    chain_of(diff_ids, place, chain);
    if (path_of(store, "chains", chain, other, NULL) == ERR_OK && folder_has(other)) {
        memcpy(out_path, other, sizeof other);
        return true;
    }
    return strcmp(chain, stored) == 0;
}

bool image_store_has_layer(struct image_store *store, const char *const *diff_ids, size_t place)
{
    char path[FOLDER_PATH_MAX];

    return find_copy(store, diff_ids, place, path);
}

enum err image_store_layer_path(struct image_store *store, const char *const *diff_ids,
    size_t place, char out_path[FOLDER_PATH_MAX], struct error *error)
{
    return find_copy(store, diff_ids, place, out_path)
               ? ERR_OK
               : path_of(store, "layers", diff_ids[place], out_path, error);
}

/* A plain rename would replace an empty layer that is mounted. */
static enum err move_unless_present(const char *work, const char *path, struct error *error)
{
    if (syscall(SYS_renameat2, AT_FDCWD, work, AT_FDCWD, path, RENAME_NOREPLACE) == 0 ||
        errno == EEXIST) {
        return ERR_OK;
    }
    if (errno == EINVAL && (folder_has(path) || rename(work, path) == 0)) {
        return ERR_OK; /* The file system lacks the flag. */
    }
    return folder_fail(error, "rename", work);
}

/* Give the complete layer in `work` its name, once it is on stable storage. */
static enum err commit(struct image_lease *lease, const char *work, const char *const *diff_ids,
    size_t place, bool is_dependent, struct error *error)
{
    char chain[REFERENCE_DIGEST_SIZE + 1], path[FOLDER_PATH_MAX];

    TRY(path_of(lease->store, "layers", diff_ids[place], path, error));
    chain_of(diff_ids, place, chain);
    if (is_dependent && setxattr(work, CHAIN_ATTRIBUTE, chain, REFERENCE_DIGEST_SIZE, 0) != 0) {
        return folder_fail(error, "set an attribute of", work);
    }
    if (syncfs(lease->fd) != 0) {
        return folder_fail(error, "sync", work);
    }
    TRY(move_unless_present(work, path, error));
    if (image_store_has_layer(lease->store, diff_ids, place)) {
        return ERR_OK;
    }
    TRY(folder_path(path, error, "%s/chains", image_store_dir(lease->store)));
    TRY(folder_make(path, error));
    TRY(path_of(lease->store, "chains", chain, path, error));
    return move_unless_present(work, path, error);
}

static enum err unpack_and_commit(struct image_lease *lease, struct unpack_job job,
    const char *const *diff_ids, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = PATHS_SIZE_MAX};
    const char *lower[MANIFEST_LAYERS_MAX];

    for (size_t i = 0; i < job.lower_count; i++) {
        char path[FOLDER_PATH_MAX];

        TRY(image_store_layer_path(lease->store, diff_ids, i, path, error));
        lower[i] = c_string_of(&arena, bytes_of_string(path));
        if (lower[i] == NULL) {
            return error_set(error, ERR_NO_MEMORY, "layer: out of memory");
        }
    }
    job.lower = lower;
    TRY(unpack_proxy_run(&job, error));
    return commit(lease, job.dir, diff_ids, job.lower_count, job.uses_lower, error);
}

enum err image_store_add_layer(struct image_lease *lease, int fd, const char *const *diff_ids,
    size_t place, const struct unpack_progress *progress, struct error *error)
{
    char work[FOLDER_PATH_MAX];
    const struct unpack_job job = {.fd = fd,
        .dir = work,
        .diff_id = diff_ids[place],
        .lower_count = place,
        .progress = progress,
        .pool = &lease->pool};
    enum err err;

    TRY(folder_path(work, error, "%s/XXXXXX", lease->dir));
    if (image_store_has_layer(lease->store, diff_ids, place)) {
        return ERR_OK;
    }
    if (mkdtemp(work) == NULL || chmod(work, LAYER_MODE) != 0) {
        return folder_fail(error, "create", work);
    }
    err = unpack_and_commit(lease, job, diff_ids, error);
    (void)!folder_remove(work, NULL); /* The end of the lease tries again. */
    return err;
}
