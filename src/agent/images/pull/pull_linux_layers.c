/* SPDX-License-Identifier: Apache-2.0 */
/* Unpacks the layers in order, while the following ones are downloaded. */
#include "agent/images/pull_linux_impl.h"

#include <errno.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/env_task.h"

enum {
    DOWNLOADS_MAX = 6,
    /* The space assumed for a blob and its files, relative to the blob, until it can be measured.
     */
    EXPANSION = 4
};

struct pipeline {
    struct pull *pull;
    struct pull_download downloads[DOWNLOADS_MAX];
    uint64_t compressed; /* Of the missing layers. */
    uint64_t needed;     /* An estimate of their disk space. */
    uint64_t unpacked;   /* Of the current layer, so far. */
};

static enum err on_writing(void *data, uint64_t bytes, struct error *error)
{
    struct pipeline *pipeline = data;

    pipeline->unpacked += bytes;
    return pull_space_claim(pipeline->pull, bytes, error);
}

static void correct_estimate(struct pipeline *pipeline, size_t place, uint64_t unpacked)
{
    pipeline->needed +=
        unpacked - (EXPANSION - 1) * pipeline->pull->reader.manifest.layers[place].size;
}

/* The blob's lock keeps two pulls from unpacking the same layer at once. */
static enum err unpack(struct pipeline *pipeline, size_t place, int fd)
{
    const struct unpack_progress progress = {.on_writing = on_writing, .data = pipeline};
    struct pull *pull = pipeline->pull;
    const struct descriptor *blob = &pull->reader.manifest.layers[place];
    uint64_t size = (uint64_t)lseek(fd, 0, SEEK_END);
    enum err err;

    while (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        if (!pull_wait(pull, 1)) {
            return error_set(pull->error, ERR_CANCELED, "the pull was cancelled");
        }
    }
    pipeline->unpacked = 0;
    (void)lseek(fd, 0, SEEK_SET);
    err = image_store_add_layer(
        &pull->lease, fd, pull->reader.config.diff_ids, place, &progress, pull->error);
    if (err == ERR_NO_SPACE) {
        pull_space_release(pull, pipeline->unpacked);
        pipeline->unpacked = pull_space_measure(pull, fd);
    }
    correct_estimate(pipeline, place, pipeline->unpacked);
    if (err != ERR_CANCELED) {
        image_store_drop_part(pull->store, blob->digest);
        pull_space_release(pull, size);
    }
    return err;
}

static enum err finish_layer(struct pipeline *pipeline, size_t place)
{
    struct pull_download *download = &pipeline->downloads[place % DOWNLOADS_MAX];
    AUTO(folder_close) int fd = -1;

    env_task_join(&download->task);
    if (download->error.code != ERR_OK) {
        *pipeline->pull->error = download->error;
        return download->error.code;
    }
    fd = download->fd;
    pull_download_start(download, pipeline->pull, place + DOWNLOADS_MAX);
    return fd < 0 ? ERR_OK : unpack(pipeline, place, fd);
}

static enum err run(struct pipeline *pipeline)
{
    struct pull *pull = pipeline->pull;
    enum err err = ERR_OK;

    for (size_t i = 0; i < DOWNLOADS_MAX; i++) {
        pull_download_start(&pipeline->downloads[i], pull, i);
    }
    for (size_t i = 0; i < pull->reader.manifest.layers_count && err == ERR_OK; i++) {
        err = finish_layer(pipeline, i);
    }
    beacon_show(&pull->stop, 1);
    for (size_t i = 0; i < DOWNLOADS_MAX; i++) {
        env_task_join(&pipeline->downloads[i].task);
        registry_proxy_deinit(&pipeline->downloads[i].registry);
    }
    beacon_show(&pull->stop, 0);
    for (size_t i = 0; i < DOWNLOADS_MAX; i++) {
        struct pull_download *download = &pipeline->downloads[i];

        if (err == ERR_NO_SPACE && download->fd >= 0) {
            correct_estimate(pipeline, download->place, pull_space_measure(pull, download->fd));
        }
        folder_close(&download->fd);
    }
    return err;
}

enum err pull_layers(struct pull *pull)
{
    const struct manifest *manifest = &pull->reader.manifest;
    struct pipeline pipeline = {.pull = pull};
    enum err err = ERR_OK;

    for (size_t i = 0; i < manifest->layers_count; i++) {
        if (!image_store_has_layer(pull->store, pull->reader.config.diff_ids, i)) {
            pipeline.compressed += manifest->layers[i].size;
        }
    }
    pipeline.needed = EXPANSION * pipeline.compressed;
    if (pipeline.compressed > 0) {
        err = pull_space_require(pull, pipeline.compressed, pull->error);
    }
    if (err == ERR_OK) {
        err = run(&pipeline);
    }
    if (err == ERR_NO_SPACE) {
        pull_space_give_up(pull, pipeline.compressed, pipeline.needed);
    }
    return err;
}
