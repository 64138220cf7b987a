/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the volumes that take the most of a node's disk: local PersistentVolumes, including those
 * in the trash, and the directories of pods, such as an emptyDir.
 *
 * Owner    the caller's storage.
 * Thread   any; the measurement blocks.
 * Limit    that of disk_use_linux.h for each volume. Volumes on other disks are left out.
 */
#ifndef AGENT_EVICTION_LARGEST_VOLUMES_LINUX_H
#define AGENT_EVICTION_LARGEST_VOLUMES_LINUX_H

#include "base/beacon.h"
#include "base/doc.h"

#define LARGEST_VOLUMES_MAX 128
#define LARGEST_VOLUMES_NAMED 3 /* In messages. */
#define LARGEST_VOLUMES_NAME_SIZE 320
#define LARGEST_VOLUMES_TEXT_SIZE 1280

struct largest_volume {
    char name[LARGEST_VOLUMES_NAME_SIZE];    /* Of the PersistentVolume, or of the pod's volume. */
    char pod_uid[LARGEST_VOLUMES_NAME_SIZE]; /* Empty for a PersistentVolume. */
    char owner[LARGEST_VOLUMES_NAME_SIZE];   /* NAMESPACE/NAME of its claim or pod, if known. */
    char claim_uid[LARGEST_VOLUMES_NAME_SIZE];
    uint64_t bytes, files;
    uint64_t excess; /* The bytes beyond the capacity of a bound PersistentVolume. */
    double share;    /* Of the disk's bytes or inodes, whichever is larger. */
};

struct largest_volumes {
    struct largest_volume items[LARGEST_VOLUMES_MAX]; /* The largest comes first. */
    size_t count;
};

/* Volumes of less than 1 MiB and 1,000 files are left out. `stop` may be NULL; once it is not 0,
 * no further volume is measured. */
void largest_volumes_measure(
    const char *data_dir, const struct beacon *stop, struct largest_volumes *out_volumes);

/* Take the owner and the excess from its PersistentVolume, which may be NULL. */
void largest_volumes_name_claim(struct largest_volume *volume, const struct doc *persistent_volume);

/* Make `pod` the owner of its volumes. */
void largest_volumes_name_pod(struct largest_volumes *volumes, const struct doc *pod);

/* The excess of the volumes that `pod` may write to. */
uint64_t largest_volumes_excess(const struct largest_volumes *volumes, const struct doc *pod);

/* One sentence, also if there is no volume. */
void largest_volumes_describe(
    const struct largest_volumes *volumes, char out_text[LARGEST_VOLUMES_TEXT_SIZE]);

#endif
