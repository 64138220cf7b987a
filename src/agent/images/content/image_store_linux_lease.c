/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/image_store_linux_impl.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>

#include "agent/images/content/digest_linux.h"
#include "base/auto.h"
#include "base/try.h"

#define HELD_FILE "held"

enum err image_lease_init(struct image_lease *lease, struct image_store *store, struct error *error)
{
    AUTO(folder_close) int lock = -1;

    lease->pool = (struct unpack_pool){0};
    TRY(image_store_enter(store, &lock, error));
    TRY(folder_path(lease->dir, error, "%s/work/XXXXXX", image_store_dir(store)));
    if (mkdtemp(lease->dir) == NULL) {
        return folder_fail(error, "create", lease->dir);
    }
    lease->store = store;
    lease->fd = open(lease->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return lease->fd >= 0 && flock(lease->fd, LOCK_EX | LOCK_NB) == 0
               ? ERR_OK
               : folder_fail(error, "lock", lease->dir);
}

void image_lease_deinit(struct image_lease *lease)
{
    if (lease->store != NULL) {
        unpack_pool_stop(&lease->pool);
        (void)!folder_remove(lease->dir, NULL); /* Pruning tries again, and reports a failure. */
        folder_close(&lease->fd);
        lease->store = NULL;
    }
}

enum err image_lease_hold(struct image_lease *lease, const struct manifest *manifest,
    const struct image_config *config, struct error *error)
{
    AUTO(folder_close) int lock = -1;
    AUTO(folder_close) int fd = -1;
    char chain[REFERENCE_DIGEST_SIZE + 1] = "";
    bool is_written;

    TRY(image_store_enter(lease->store, &lock, error));
    fd = openat(lease->fd, HELD_FILE, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    is_written = fd >= 0 && dprintf(fd, "%s\n", manifest->config.digest) > 0;
    for (size_t i = 0; i < config->layers_count && is_written; i++) {
        digest_extend_chain(chain, config->diff_ids[i]);
        is_written =
            dprintf(fd, "%s %s %s\n", config->diff_ids[i], chain, manifest->layers[i].digest) > 0;
    }
    return is_written ? ERR_OK : folder_fail(error, "write to", lease->dir);
}

struct sweep {
    char dir[FOLDER_PATH_MAX];
    struct buffer *held;
    struct error error;
};

static void sweep_directory(void *data, const char *name)
{
    AUTO(folder_close) int fd = -1;
    struct sweep *sweep = data;
    char path[FOLDER_PATH_MAX];
    struct error error = {0};

    if (folder_path(path, &sweep->error, "%s/%s/" HELD_FILE, sweep->dir, name) != ERR_OK) {
        return;
    }
    *strrchr(path, '/') = '\0';
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        (void)folder_fail(&error, "open", path);
    } else if (flock(fd, LOCK_EX | LOCK_NB) == 0) {
        (void)!folder_remove(path, &error);
    } else {
        path[strlen(path)] = '/';
        (void)!folder_read(path, sweep->held, &error);
    }
    if (error.code != ERR_OK && error.code != ERR_NOT_FOUND) { /* A lease may end at any time. */
        sweep->error = error;
    }
}

enum err image_lease_sweep(struct image_store *store, struct buffer *out_held, struct error *error)
{
    struct sweep sweep = {.held = out_held};

    TRY(folder_path(sweep.dir, error, "%s/work", image_store_dir(store)));
    TRY(folder_list(sweep.dir, sweep_directory, &sweep, error));
    if (sweep.error.code != ERR_OK) {
        return error_set(error, sweep.error.code, "%s", sweep.error.text);
    }
    return ERR_OK;
}
