/* SPDX-License-Identifier: Apache-2.0 */
/* Downloads one blob, with retries, into the store's file for it. */
#include "agent/images/pull_linux_impl.h"

#include <errno.h>
#include <poll.h>
#include <sys/file.h>
#include <unistd.h>

#include "agent/images/content/digest_linux.h"
#include "agent/runtime/command_linux.h"
#include "base/auto.h"
#include "base/env_task.h"
#include "base/try.h"

enum { STEP_MS = 50, BACK_OFF_MS = 250, RETRY_AFTER_MAX_S = 60, SPACE_CHECK_MS = 500 };

bool pull_is_canceled(void *data)
{
    const struct pull *pull = data;

    return beacon_see(&pull->stop) != 0 ||
           (pull->request->stop != NULL && beacon_see(pull->request->stop) != 0) ||
           (pull->options->is_canceled != NULL && pull->options->is_canceled(pull->options->data));
}

bool pull_wait(struct pull *pull, uint64_t wait_ms)
{
    for (uint64_t waited_ms = 0; waited_ms < wait_ms; waited_ms += STEP_MS) {
        if (pull_is_canceled(pull)) {
            return false;
        }
        (void)poll(NULL, 0, STEP_MS);
    }
    return true;
}

bool pull_back_off(
    struct pull *pull, const struct registry_proxy *registry, enum err err, unsigned failures)
{
    uint64_t asked_s = registry->retry_after_s;

    if (err == ERR_TIMEOUT && failures > 0 && pull->connection.endpoint->url != NULL) {
        return false; /* A mirror that hangs must not delay the next endpoint again. */
    }
    if (failures >= PULL_ATTEMPTS_MAX || asked_s > RETRY_AFTER_MAX_S ||
        (err != ERR_CONNECTION && err != ERR_TIMEOUT && !registry->is_overloaded)) {
        return false;
    }
    return pull_wait(pull, asked_s > 0 ? asked_s * 1000 : ((uint64_t)BACK_OFF_MS << failures) / 2);
}

struct transfer {
    struct pull_download *download;
    const struct descriptor *blob;
    struct digest digest; /* Of the file's content. */
    uint64_t claimed;     /* Bytes that the pull has accounted for. */
    bool is_resumed;
};

static void transfer_deinit(struct transfer *transfer)
{
    digest_deinit(&transfer->digest);
}

static enum err on_begin(void *data, uint64_t offset)
{
    struct transfer *transfer = data;
    int fd = transfer->download->fd;

    transfer->is_resumed = offset > 0;
    if (offset == 0) {
        digest_deinit(&transfer->digest);
        pull_space_release(transfer->download->pull, transfer->claimed);
        transfer->claimed = 0;
    }
    /* ext4 flushes a file that was truncated, so an empty one is left alone. */
    if (lseek(fd, 0, SEEK_END) != (off_t)offset &&
        (ftruncate(fd, (off_t)offset) != 0 || lseek(fd, 0, SEEK_END) < 0)) {
        return err_from_errno(errno);
    }
    return ERR_OK;
}

static enum err on_bytes(void *data, struct bytes bytes)
{
    struct transfer *transfer = data;
    struct pull_download *download = transfer->download;

    if (transfer->digest.size + bytes.size > transfer->blob->size) {
        return ERR_TOO_BIG;
    }
    transfer->claimed += bytes.size;
    TRY(pull_space_claim(download->pull, bytes.size, &download->space_error));
    digest_update(&transfer->digest, bytes);
    return folder_write_all(download->fd, bytes);
}

/* An attempt counts as failed unless it gets further than all before it. The last one asks for the
 * whole blob, in case only range requests fail. */
static enum err receive(struct transfer *transfer)
{
    const struct registry_sink sink = {
        .on_begin = on_begin, .on_bytes = on_bytes, .data = transfer};
    struct pull_download *download = transfer->download;
    uint64_t furthest = transfer->digest.size;

    for (unsigned failures = 0; transfer->digest.size < transfer->blob->size;) {
        enum err err = registry_proxy_get_blob(&download->registry, transfer->blob->digest,
            failures + 1 < PULL_ATTEMPTS_MAX ? transfer->digest.size : 0, &sink, &download->error);

        if (err == ERR_OK) {
            break;
        }
        failures++;
        if (transfer->digest.size > furthest) {
            furthest = transfer->digest.size;
            failures = 0;
        }
        if (!pull_back_off(download->pull, &download->registry, err, failures)) {
            return err;
        }
    }
    return digest_verify(&transfer->digest, transfer->blob->digest, &download->error);
}

static enum err fetch(struct pull_download *download, const struct descriptor *blob)
{
    AUTO(transfer_deinit) struct transfer transfer = {.download = download, .blob = blob};
    enum err err;

    TRY(digest_update_from_file(&transfer.digest, download->fd, &download->error));
    transfer.is_resumed = transfer.digest.size > 0;
    transfer.claimed = transfer.digest.size;
    pull_space_add(download->pull, transfer.claimed);
    err = receive(&transfer);
    if ((err == ERR_CORRUPT || err == ERR_TOO_BIG) && transfer.is_resumed) {
        digest_deinit(&transfer.digest);
        err = receive(&transfer);
    }
    if (err == ERR_CORRUPT || err == ERR_TOO_BIG) {
        image_store_drop_part(download->pull->store, blob->digest);
    }
    return err;
}

/* Even a stalled download gives its space back when pods need it. */
static bool should_stop(void *data)
{
    struct pull_download *download = data;

    if (command_now_ms() >= download->check_ms) {
        (void)!pull_space_require(download->pull, 0, &download->space_error);
        download->check_ms = command_now_ms() + SPACE_CHECK_MS;
    }
    return download->space_error.code != ERR_OK || pull_is_canceled(download->pull);
}

static void *run(void *data)
{
    struct pull_download *download = data;
    struct pull *pull = download->pull;
    const struct descriptor *blob = &pull->reader.manifest.layers[download->place];
    enum err err;

    while ((err = image_store_open_part(
                pull->store, blob->digest, &download->fd, &download->error)) == ERR_BUSY) {
        if (!pull_wait(pull, STEP_MS)) {
            (void)error_set(&download->error, ERR_CANCELED, "the pull was cancelled");
            return NULL;
        }
    }
    if (err != ERR_OK) {
        return NULL;
    }
    /* The pull that had the lock may have stored the layer. */
    if (image_store_has_layer(pull->store, pull->reader.config.diff_ids, download->place)) {
        image_store_drop_part(pull->store, blob->digest);
    } else if (fetch(download, blob) == ERR_OK) {
        download->error.code = ERR_OK;
        /* Two pulls that kept their locks could wait for each other. */
        (void)flock(download->fd, LOCK_UN);
        return NULL;
    } else if (download->space_error.code != ERR_OK) {
        download->error = download->space_error;
    }
    folder_close(&download->fd);
    return NULL;
}

void pull_download_start(struct pull_download *download, struct pull *pull, size_t place)
{
    *download = (struct pull_download){.pull = pull,
        .options = pull->connection,
        .registry = download->registry,
        .place = place,
        .fd = -1};
    download->options.is_canceled = should_stop;
    download->options.data = download;
    if (place >= pull->reader.manifest.layers_count ||
        image_store_has_layer(pull->store, pull->reader.config.diff_ids, place)) {
        return;
    }
    if (download->registry.parent == NULL) {
        download->registry = registry_proxy_clone(&pull->registry, &download->options);
    }
    download->task = env_task_start("download", run, download);
}
