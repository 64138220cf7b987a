/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a pull within its disk budget (docs/internals/decisions/0350-node-disk.md). */
#include "agent/images/pull_linux_impl.h"

#include <inttypes.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { CHECK_SIZE = 256 << 10, PRUNE_AHEAD_PERCENT = 2, CRITICAL_DIVISOR = 10, MIB = 1 << 20 };

struct space {
    uint64_t size, free, reserved;
    bool lacks_inodes;
};

/* `size` is 0 if the file system reports none. */
static struct space read_space(const struct pull *pull)
{
    const struct disk_budget *budget = pull->request->budget;
    /* Critical pods are admitted under disk pressure, so they need part of the reserve. */
    uint64_t divisor = pull->request->is_critical ? CRITICAL_DIVISOR : 1;
    struct statvfs status;

    if (statvfs(image_store_dir(pull->store), &status) != 0) {
        return (struct space){0};
    }
    return (struct space){.size = (uint64_t)status.f_blocks * status.f_frsize,
        .free = (uint64_t)status.f_bavail * status.f_frsize,
        .reserved = budget == NULL ? 0 : beacon_see(&budget->reserved_bytes) / divisor,
        .lacks_inodes = budget != NULL && status.f_files > 0 &&
                        status.f_favail < beacon_see(&budget->reserved_inodes) / divisor};
}

static bool fits(const struct space *space, uint64_t bytes)
{
    return space->size == 0 || (!space->lacks_inodes && space->free >= space->reserved + bytes);
}

static void prune(const struct pull *pull, uint64_t bytes_free)
{
    if (pull->options->prune != NULL) {
        pull->options->prune(pull->options->data, bytes_free);
    }
}

enum err pull_space_require(struct pull *pull, uint64_t bytes, struct error *error)
{
    struct space space = read_space(pull);

    if (!fits(&space, bytes) && space.reserved + bytes < space.size) {
        prune(pull, space.lacks_inodes
                        ? UINT64_MAX
                        : space.reserved + bytes + space.size / 100 * PRUNE_AHEAD_PERCENT);
        space = read_space(pull);
    }
    return fits(&space, bytes) ? ERR_OK
                               : error_set(error, ERR_NO_SPACE, "not enough %s",
                                     space.lacks_inodes ? "free inodes" : "disk space");
}

enum err pull_space_claim(void *data, uint64_t bytes, struct error *error)
{
    struct pull *pull = data;

    pull_space_add(pull, bytes);
    if (bytes > 0 && beacon_see(&pull->written) % CHECK_SIZE >= bytes) {
        return ERR_OK;
    }
    return pull_is_canceled(pull) ? error_set(error, ERR_CANCELED, "the pull was cancelled")
                                  : pull_space_require(pull, bytes, error);
}

void pull_space_add(struct pull *pull, uint64_t bytes)
{
    beacon_add(&pull->written, bytes);
    if (pull->request->budget != NULL) {
        beacon_add(&pull->request->budget->pulled_bytes, bytes);
    }
}

void pull_space_release(struct pull *pull, uint64_t bytes)
{
    pull_space_add(pull, 0 - bytes);
}

struct measurement {
    struct pull *pull;
    uint64_t size, size_max;
};

static enum err on_measured(void *data, uint64_t bytes, struct error *error)
{
    struct measurement *measurement = data;

    measurement->size += bytes;
    return measurement->size > measurement->size_max || pull_is_canceled(measurement->pull)
               ? error_set(error, ERR_CANCELED, "the measurement was stopped")
               : ERR_OK;
}

/* A layer that cannot be measured counts as too large. */
uint64_t pull_space_measure(struct pull *pull, int fd)
{
    struct measurement measurement = {.pull = pull, .size_max = read_space(pull).size};
    const struct unpack_progress progress = {.on_writing = on_measured, .data = &measurement};
    struct unpack_job dry_run = {.fd = fd, .progress = &progress};
    struct error ignored = {0};

    (void)lseek(fd, 0, SEEK_SET);
    return unpack_proxy_run(&dry_run, &ignored) == ERR_OK ? measurement.size : measurement.size_max;
}

void pull_space_give_up(struct pull *pull, uint64_t compressed, uint64_t needed)
{
    const struct error cause = *pull->error;
    struct space space;

    image_lease_deinit(&pull->lease);
    prune(pull, 0);
    space = read_space(pull);
    (void)error_set(pull->error, ERR_NO_SPACE,
        "%.90s: the download has %" PRIu64 " MiB and needs an estimated %" PRIu64
        " MiB to unpack; %" PRIu64 " MiB are free, of which %" PRIu64 " MiB must stay free",
        cause.text, (compressed + MIB - 1) / MIB, (needed + MIB - 1) / MIB, space.free / MIB,
        space.reserved / MIB);
}
