/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/eviction/pressure.h"

/* The kubelet's defaults: evictionHard and imageGCHighThresholdPercent, -LowThresholdPercent. */
enum {
    MEMORY_MIN = 100 << 20,
    DISK_MIN_PERCENT = 10,
    INODES_MIN_PERCENT = 5,
    PIDS_MIN_PERCENT = 5,
    IMAGES_BEGIN_PERCENT = 15, /* Image GC starts below this much free disk space. */
    IMAGES_END_PERCENT = 20,   /* Image GC stops at this much free disk space. */
};

/* Distances from the highest eviction threshold. Within the margin of pulls, a node accepts pods
 * but cannot pull their images, so that margin must stay small on a large disk. */
enum {
    PULL_MARGIN_PERCENT = 1,
    PULL_MARGIN_BYTES_MAX = 256 << 20,
    PULL_MARGIN_INODES_MAX = 10000,
    TRASH_MARGIN_PERCENT = 5,
    TRASH_MARGIN_BYTES = 1 << 30,
};

static int64_t part_of(const struct host_room *room, int percent)
{
    return room->size / 100 * percent;
}

static bool is_below(const struct host_room *room, int64_t threshold)
{
    return room->size > 0 && room->free < threshold;
}

static int64_t threshold_of(
    const struct host_threshold *threshold, const struct host_room *room, int64_t usual)
{
    int64_t part = (int64_t)((__int128)room->size * threshold->millipercent / 100000);

    if (!threshold->is_set) {
        return usual;
    }
    return part > threshold->amount ? part : threshold->amount;
}

int64_t pressure_threshold(enum pressure_kind kind, const struct host_load *load)
{
    const struct host_thresholds *set = &load->thresholds;

    if (kind == PRESSURE_MEMORY) {
        return threshold_of(&set->memory, &load->memory, MEMORY_MIN);
    }
    return kind == PRESSURE_DISK
               ? threshold_of(&set->disk, &load->disk, part_of(&load->disk, DISK_MIN_PERCENT))
               : threshold_of(&set->pids, &load->pids, part_of(&load->pids, PIDS_MIN_PERCENT));
}

int64_t pressure_threshold_files(const struct host_load *load)
{
    return threshold_of(
        &load->thresholds.inodes, &load->inodes, part_of(&load->inodes, INODES_MIN_PERCENT));
}

bool pressure_is_of_inodes(enum pressure_kind kind, const struct host_load *load)
{
    return kind == PRESSURE_DISK && load->disk.free >= pressure_threshold(kind, load);
}

/* The load with the file system of the images in the place of the node's. */
static struct host_load load_of_images(const struct host_load *load)
{
    struct host_load images = *load;

    if (load->image_disk.size > 0) {
        images.disk = load->image_disk;
        images.inodes = load->image_inodes;
    }
    return images;
}

/* This sets the condition, but evicts nobody: pods write nothing to a separate image disk. */
static bool is_image_disk_short(const struct host_load *load)
{
    struct host_load images = load_of_images(load);

    return is_below(&images.disk, pressure_threshold(PRESSURE_DISK, &images)) ||
           is_below(&images.inodes, pressure_threshold_files(&images));
}

/* Whether a soft threshold has been met for its grace period. */
static bool update_soft(const struct host_threshold *threshold, const struct host_room *room,
    uint64_t now_ms, uint64_t *since_ms)
{
    if (!is_below(room, threshold_of(threshold, room, 0))) {
        *since_ms = 0;
        return false;
    }
    if (*since_ms == 0) {
        *since_ms = now_ms == 0 ? 1 : now_ms;
    }
    return now_ms >= *since_ms + threshold->grace_ms;
}

bool pressure_update(struct pressure *pressure, const struct host_load *load, uint64_t now_ms)
{
    const struct host_room *rooms[PRESSURE_KINDS] = {&load->memory, &load->disk, &load->pids};
    const struct host_thresholds *set = &load->soft.thresholds;
    const struct host_threshold *soft[PRESSURE_KINDS] = {&set->memory, &set->disk, &set->pids};
    uint64_t *inodes_since_ms = &pressure->soft_since_ms[PRESSURE_KINDS];
    bool are_inodes_due = update_soft(&set->inodes, &load->inodes, now_ms, inodes_since_ms);
    bool has_changed = false;

    for (unsigned i = 0; i < PRESSURE_KINDS; i++) {
        bool is_hard =
            is_below(rooms[i], pressure_threshold(i, load)) ||
            (i == PRESSURE_DISK && is_below(&load->inodes, pressure_threshold_files(load)));
        bool is_due = update_soft(soft[i], rooms[i], now_ms, &pressure->soft_since_ms[i]) ||
                      (i == PRESSURE_DISK && are_inodes_due);
        bool is_short =
            is_hard || pressure->soft_since_ms[i] != 0 ||
            (i == PRESSURE_DISK && (*inodes_since_ms != 0 || is_image_disk_short(load)));

        if (is_hard) {
            pressure->needs[i] = PRESSURE_NEEDS_HARD_EVICTION;
        } else if (is_due) {
            pressure->needs[i] = PRESSURE_NEEDS_SOFT_EVICTION;
        } else {
            pressure->needs[i] = PRESSURE_NEEDS_NOTHING;
        }
        if (is_short) {
            pressure->better_since_ms[i] = 0;
        } else if (pressure->is_short[i]) {
            if (pressure->better_since_ms[i] == 0) {
                pressure->better_since_ms[i] = now_ms == 0 ? 1 : now_ms;
            }
            is_short = now_ms < pressure->better_since_ms[i] + load->soft.transition_ms;
        }
        has_changed = has_changed || is_short != pressure->is_short[i];
        pressure->is_short[i] = is_short;
    }
    return has_changed;
}

static int64_t higher(int64_t one, int64_t other)
{
    return one > other ? one : other;
}

static int64_t lower(int64_t one, int64_t other)
{
    return one < other ? one : other;
}

static int64_t highest_for_bytes(const struct host_load *load)
{
    return higher(pressure_threshold(PRESSURE_DISK, load),
        threshold_of(&load->soft.thresholds.disk, &load->disk, 0));
}

static int64_t highest_for_inodes(const struct host_load *load)
{
    return higher(pressure_threshold_files(load),
        threshold_of(&load->soft.thresholds.inodes, &load->inodes, 0));
}

static uint64_t target_of(const struct host_load *load)
{
    /* Raise the image GC thresholds with the eviction threshold, so that images are removed before
     * pods. */
    int64_t raised = higher(highest_for_bytes(load) - part_of(&load->disk, DISK_MIN_PERCENT), 0);

    if (is_below(&load->inodes, highest_for_inodes(load))) {
        return UINT64_MAX;
    }
    return is_below(&load->disk, part_of(&load->disk, IMAGES_BEGIN_PERCENT) + raised)
               ? (uint64_t)(part_of(&load->disk, IMAGES_END_PERCENT) + raised)
               : 0;
}

uint64_t pressure_disk_target(const struct host_load *load)
{
    struct host_load images = load_of_images(load);

    return target_of(&images);
}

static int64_t pull_margin(const struct host_room *disk)
{
    return lower(part_of(disk, PULL_MARGIN_PERCENT), PULL_MARGIN_BYTES_MAX);
}

/* The trash is emptied only within the space that pulls leave free, so no pull causes that. */
uint64_t pressure_trash_target(const struct host_load *load)
{
    int64_t threshold = highest_for_bytes(load);
    /* A low threshold on a large disk means that the disk is meant to be nearly full. */
    int64_t margin = lower(
        part_of(&load->disk, TRASH_MARGIN_PERCENT), higher(threshold / 2, TRASH_MARGIN_BYTES));

    if (is_below(&load->inodes, highest_for_inodes(load))) {
        return UINT64_MAX;
    }
    return is_below(&load->disk, threshold + pull_margin(&load->disk) / 2)
               ? (uint64_t)(threshold + margin)
               : 0;
}

bool pressure_is_disk_short(const struct host_load *load)
{
    return is_below(&load->disk, highest_for_bytes(load)) ||
           is_below(&load->inodes, highest_for_inodes(load)) || is_image_disk_short(load);
}

void pressure_pull_reserve(const struct host_load *load, uint64_t *out_bytes, uint64_t *out_inodes)
{
    struct host_load images = load_of_images(load);

    *out_bytes = (uint64_t)(highest_for_bytes(&images) + pull_margin(&images.disk));
    *out_inodes =
        (uint64_t)(highest_for_inodes(&images) +
                   lower(part_of(&images.inodes, PULL_MARGIN_PERCENT), PULL_MARGIN_INODES_MAX));
}
