/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when reclaimable data is freed, and in which order
 * (docs/internals/decisions/0350-node-disk.md). */
#include "agent/eviction/eviction_manager_impl.h"

enum { ROUND_MS = 300000, ROUND_MAX_MS = 60000 };

/* Returns whether there were any. */
static bool remove_dead_containers(const struct eviction_manager *eviction_manager)
{
    const struct eviction_manager_options *options = &eviction_manager->options;
    struct pod_worker *worker;
    unsigned count = 0;

    for (uint32_t cursor = 0; (worker = options->on_pod_wanted(options->data, &cursor)) != NULL;) {
        count += pod_worker_free_disk(worker);
    }
    if (count > 0) {
        eviction_manager_record(eviction_manager, true, "DeadContainersRemoved",
            "Removed the exited containers of %u pods, with their logs, to free disk space", count);
    }
    return count > 0;
}

static bool is_eviction_near(const struct eviction_manager *eviction_manager)
{
    return eviction_manager->disk.is_short &&
           env_now_ms(eviction_manager->options.env) + ROUND_MAX_MS / 2 >=
               eviction_manager->disk.round_ends_ms;
}

/* Running pulls count as free space: they may yet fail, and they stop when space runs out. That of
 * a critical pod goes on, and the trash must then go before any pod. */
static struct host_load without_pulls(const struct eviction_manager *eviction_manager)
{
    struct host_load load = eviction_manager->load;

    if (load.image_disk.size == 0 && !is_eviction_near(eviction_manager)) {
        load.disk.free +=
            (int64_t)beacon_see(&eviction_manager->options.runtime->budget.pulled_bytes);
    }
    return load;
}

static void end_round(struct eviction_manager *eviction_manager)
{
    struct disk_reclaimer *disk = &eviction_manager->disk;
    const struct host_load *load = &eviction_manager->load;

    disk->round_ends_ms = 0;
    disk->trash_target = 0;
    disk->is_low = pressure_disk_target(load) != 0 || pressure_trash_target(load) != 0;
    disk->is_short = disk->is_short && pressure_is_disk_short(load);
    disk->is_exhausted = disk->is_short;
    disk->next_round_ms =
        env_now_ms(eviction_manager->options.env) + (disk->is_low ? DISK_ROUND_SOON_MS : ROUND_MS);
    if (eviction_manager->options.trash != NULL) {
        (void)trash_purge_step(eviction_manager->options.trash, false);
    }
    if (disk->image_target != 0 && pressure_disk_target(load) != 0) {
        eviction_manager_record(eviction_manager, true, "FreeDiskSpaceFailed",
            "Failed to garbage collect required amount of images: %lld bytes of the disk are free, "
            "and the remaining images are in use or were used recently",
            (long long)(load->image_disk.size > 0 ? load->image_disk.free : load->disk.free));
    }
}

/* Returns whether more space will be freed. */
static bool empty_trash(struct eviction_manager *eviction_manager)
{
    struct disk_reclaimer *disk = &eviction_manager->disk;
    const struct host_load load = without_pulls(eviction_manager);
    uint64_t target = pressure_trash_target(&load);

    if (target != UINT64_MAX && target > disk->trash_target) {
        disk->trash_target = target;
    }
    return eviction_manager->options.trash != NULL &&
           trash_purge_step(eviction_manager->options.trash,
               target != 0 || load.disk.free < (int64_t)disk->trash_target);
}

/* The trash cannot be pulled again, so each of its steps follows a pruning and a new measurement.
 */
static void on_pruned(void *data, const struct error *error)
{
    struct eviction_manager *eviction_manager = data;
    const struct eviction_manager_options *options = &eviction_manager->options;
    struct disk_reclaimer *disk = &eviction_manager->disk;
    struct host_load load, own;

    disk->is_pruning = false;
    if (disk->round_ends_ms == 0) {
        return;
    }
    if (error != NULL && error->code == ERR_BUSY) {
        /* If the store stays busy, the trash must still go before any pod. */
        if (is_eviction_near(eviction_manager)) {
            (void)empty_trash(eviction_manager);
        }
        return;
    }
    if (error != NULL && error->code != ERR_OK) {
        eviction_manager_record(eviction_manager, true, "ImageGCFailed", "%s", error->text);
    }
    options->on_load_read(options->load_data, &eviction_manager->load);
    if (disk->image_target == 0 && pressure_disk_target(&eviction_manager->load) != 0) {
        return; /* Space became low meanwhile. */
    }
    if (beacon_see(&options->runtime->budget.pulled_bytes) < disk->pulled_bytes &&
        !is_eviction_near(eviction_manager)) {
        return; /* A pull may have failed meanwhile, and left data for the next pruning. */
    }
    if (empty_trash(eviction_manager)) {
        return;
    }
    load = without_pulls(eviction_manager);
    own = eviction_manager->load;
    load.image_disk.size = own.image_disk.size = 0; /* Logs are not on a separate image disk. */
    if (pressure_is_disk_short(&own) &&
        (!pressure_is_disk_short(&load) || remove_dead_containers(eviction_manager))) {
        return; /* The next check sees what the pulls or containers have freed. */
    }
    end_round(eviction_manager);
}

void eviction_manager_reclaim_disk(struct eviction_manager *eviction_manager)
{
    struct disk_reclaimer *disk = &eviction_manager->disk;
    struct runtime *runtime = eviction_manager->options.runtime;
    const struct host_load *load = &eviction_manager->load;
    uint64_t now_ms = env_now_ms(eviction_manager->options.env), bytes, inodes;
    bool is_low = pressure_disk_target(load) != 0 || pressure_trash_target(load) != 0;
    bool is_short = pressure_is_disk_short(load);

    pressure_pull_reserve(load, &bytes, &inodes);
    beacon_show(&runtime->budget.reserved_bytes, bytes);
    beacon_show(&runtime->budget.reserved_inodes, inodes);
    if ((is_short && !disk->is_short) ||
        (disk->round_ends_ms == 0 &&
            (now_ms >= disk->next_round_ms || (is_low && !disk->is_low)))) {
        disk->round_ends_ms = now_ms + ROUND_MAX_MS;
    }
    disk->is_low = is_low;
    disk->is_short = is_short;
    disk->is_exhausted = disk->is_exhausted && is_short;
    if (disk->round_ends_ms != 0 && now_ms >= disk->round_ends_ms) {
        end_round(eviction_manager);
    }
    if (disk->round_ends_ms != 0 && !disk->is_pruning) {
        disk->is_pruning = true;
        disk->pulled_bytes = beacon_see(&runtime->budget.pulled_bytes);
        disk->image_target = pressure_disk_target(load);
        if (load->image_disk.size == 0 && disk->trash_target > disk->image_target) {
            disk->image_target = disk->trash_target;
        }
        runtime->ops->images_prune(runtime, disk->image_target, on_pruned, eviction_manager);
    }
}
