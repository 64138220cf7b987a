/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/eviction/largest_volumes_linux.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/statvfs.h>

#include "agent/host/disk_use_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "agent/volumes/volume_plan.h"
#include "base/text.h"
#include "schema/field/field.h"

enum { BYTES_MIN = 1 << 20, FILES_MIN = 1000 };

struct search {
    const struct beacon *stop;
    struct statvfs disk;
    const char *dir;     /* The one that is being listed. */
    const char *pod_uid; /* Its pod, or "". */
    struct largest_volumes *volumes;
};

static void insert(struct largest_volumes *volumes, const struct largest_volume *volume)
{
    size_t place = volumes->count;

    for (; place > 0 && volumes->items[place - 1].share < volume->share; place--) {
        if (place < LARGEST_VOLUMES_MAX) {
            volumes->items[place] = volumes->items[place - 1];
        }
    }
    if (place < LARGEST_VOLUMES_MAX) {
        volumes->items[place] = *volume;
        volumes->count += volumes->count < LARGEST_VOLUMES_MAX;
    }
}

static double share_of(uint64_t part, uint64_t whole)
{
    return whole == 0 ? 0 : (double)part / (double)whole;
}

/* A mount is another disk, a file server that may hang, or a pod's view of a PersistentVolume. */
static void on_volume_listed(void *data, const char *name)
{
    const struct search *search = data;
    struct largest_volume volume = {0};
    char path[FOLDER_PATH_MAX];
    double inodes;

    if ((search->stop != NULL && beacon_see(search->stop) != 0) ||
        folder_path(path, NULL, "%s/%s", search->dir, name) != ERR_OK ||
        volume_disk_is_mount(path)) {
        return;
    }
    volume.bytes = disk_use_count(path, &volume.files);
    volume.share = share_of(volume.bytes, search->disk.f_blocks * search->disk.f_frsize);
    inodes = share_of(volume.files, search->disk.f_files);
    volume.share = inodes > volume.share ? inodes : volume.share;
    (void)snprintf(volume.name, sizeof volume.name, "%s", name);
    (void)snprintf(volume.pod_uid, sizeof volume.pod_uid, "%s", search->pod_uid);
    if (volume.bytes >= BYTES_MIN || volume.files >= FILES_MIN) {
        insert(search->volumes, &volume);
    }
}

/* A directory is missing until it has its first volume, and may be removed at any time. */
static void list(struct search search, const char *parent, const char *name,
    void (*on_listed)(void *data, const char *name))
{
    char dir[FOLDER_PATH_MAX];

    search.dir = dir;
    if (folder_path(dir, NULL, "%s/%s", parent, name) == ERR_OK) {
        (void)!folder_list(dir, on_listed, &search, NULL);
    }
}

static void on_pod_listed(void *data, const char *name)
{
    struct search search = *(const struct search *)data;

    search.pod_uid = name;
    list(search, search.dir, name, on_volume_listed);
}

void largest_volumes_measure(
    const char *data_dir, const struct beacon *stop, struct largest_volumes *out_volumes)
{
    struct search search = {.stop = stop, .pod_uid = "", .volumes = out_volumes};

    out_volumes->count = 0;
    (void)statvfs(data_dir, &search.disk);
    if (!volume_disk_is_separate(data_dir, "persistent")) {
        list(search, data_dir, "persistent", on_volume_listed);
    }
    if (!volume_disk_is_separate(data_dir, "volumes")) {
        list(search, data_dir, "volumes", on_pod_listed);
    }
}

void largest_volumes_name_claim(struct largest_volume *volume, const struct doc *persistent_volume)
{
    const struct doc *claim = GET(persistent_volume, PersistentVolume.spec.claimRef);
    const int64_t capacity = volume_storage(GET(persistent_volume, PersistentVolume.spec.capacity));

    if (TEXT_IS(persistent_volume, PersistentVolume.status.phase, "Bound") &&
        volume->bytes > (uint64_t)capacity) {
        volume->excess = volume->bytes - (uint64_t)capacity;
    }
    if (HAS(claim, ObjectReference.name)) {
        (void)snprintf(volume->owner, sizeof volume->owner, "%.*s/%.*s",
            TEXT_OF(GET_TEXT(claim, ObjectReference.namespace)),
            TEXT_OF(GET_TEXT(claim, ObjectReference.name)));
        (void)snprintf(volume->claim_uid, sizeof volume->claim_uid, "%.*s",
            TEXT_OF(GET_TEXT(claim, ObjectReference.uid)));
    }
}

void largest_volumes_name_pod(struct largest_volumes *volumes, const struct doc *pod)
{
    for (size_t i = 0; i < volumes->count; i++) {
        struct largest_volume *volume = &volumes->items[i];

        if (volume->pod_uid[0] != '\0' &&
            text_is(GET_TEXT(pod, Pod.metadata.uid), volume->pod_uid)) {
            (void)snprintf(volume->owner, sizeof volume->owner, "%.*s/%.*s",
                TEXT_OF(GET_TEXT(pod, Pod.metadata.namespace)),
                TEXT_OF(GET_TEXT(pod, Pod.metadata.name)));
        }
    }
}

static bool may_write(const struct doc *pod, const char *claim)
{
    const struct bytes namespace = GET_TEXT(pod, Pod.metadata.namespace);
    char name[LARGEST_VOLUMES_NAME_SIZE];

    FOR_EACH (volume, GET_LIST(pod, Pod.spec.volumes)) {
        if (HAS(volume, Volume.ephemeral)) {
            (void)snprintf(name, sizeof name, "%.*s/%.*s-%.*s", TEXT_OF(namespace),
                TEXT_OF(GET_TEXT(pod, Pod.metadata.name)), TEXT_OF(GET_TEXT(volume, Volume.name)));
        } else {
            (void)snprintf(name, sizeof name, "%.*s/%.*s", TEXT_OF(namespace),
                TEXT_OF(GET_TEXT(volume, Volume.persistentVolumeClaim.claimName)));
        }
        if (strcmp(name, claim) == 0 && !GET_BOOL(volume, Volume.persistentVolumeClaim.readOnly)) {
            return true;
        }
    }
    return false;
}

uint64_t largest_volumes_excess(const struct largest_volumes *volumes, const struct doc *pod)
{
    uint64_t excess = 0;

    for (size_t i = 0; i < volumes->count; i++) {
        const struct largest_volume *volume = &volumes->items[i];

        excess += volume->excess > 0 && may_write(pod, volume->owner) ? volume->excess : 0;
    }
    return excess;
}

static void append(char text[LARGEST_VOLUMES_TEXT_SIZE], const struct largest_volume *volume)
{
    const bool has_owner = volume->owner[0] != '\0';
    size_t size = strlen(text);

    if (volume->pod_uid[0] != '\0') {
        (void)snprintf(text + size, LARGEST_VOLUMES_TEXT_SIZE - size, "volume %.63s of pod %s",
            volume->name, has_owner ? volume->owner : volume->pod_uid);
    } else {
        (void)snprintf(text + size, LARGEST_VOLUMES_TEXT_SIZE - size, "%s %s",
            has_owner ? "claim" : "volume", has_owner ? volume->owner : volume->name);
    }
    size = strlen(text);
    (void)snprintf(text + size, LARGEST_VOLUMES_TEXT_SIZE - size,
        " (%" PRIu64 " MiB, %" PRIu64 " inodes)", volume->bytes >> 20, volume->files);
}

void largest_volumes_describe(
    const struct largest_volumes *volumes, char out_text[LARGEST_VOLUMES_TEXT_SIZE])
{
    (void)snprintf(out_text, LARGEST_VOLUMES_TEXT_SIZE, "%s",
        volumes->count > 0 ? "the largest volumes are "
                           : "no local volume or emptyDir on it has 1 MiB or more");
    for (size_t i = 0; i < volumes->count && i < LARGEST_VOLUMES_NAMED; i++) {
        const size_t size = strlen(out_text);

        (void)snprintf(out_text + size, LARGEST_VOLUMES_TEXT_SIZE - size, "%s", i > 0 ? ", " : "");
        append(out_text, &volumes->items[i]);
    }
}
