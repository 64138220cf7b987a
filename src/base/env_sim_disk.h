/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The disk of a simulated machine: what the page cache shows, what is durable, and the operations
 * in between. Private to env_sim*.c.
 *
 * Owner    the machine; outlives its starts.
 * Promise  losing power leaves of every file what was flushed, plus of the later writes any subset
 *          of sectors; of every folder the flushed names, plus any subset of the later changes,
 *          each rename whole or not at all.
 */
#ifndef BASE_ENV_SIM_DISK_H
#define BASE_ENV_SIM_DISK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/list.h"

struct disk;
struct inode;
struct env_sim;

struct disk *env_sim_disk_create(void);
void env_sim_disk_destroy(struct disk *disk);

/* What the machine would find after the power is back. No file may be open. */
void env_sim_disk_lose_power(struct disk *disk, struct env_sim *sim);

uint64_t env_sim_disk_used(const struct disk *disk);
size_t env_sim_disk_unsynced(const struct disk *disk);

/* -- Names: paths as given, parts separated by one '/' --------------------------------------- */

/* NULL where there is none. */
struct inode *env_sim_disk_find(const struct disk *disk, const char *path);

/* ERR_NOT_FOUND where the folder is missing, ERR_EXISTS. */
MUST_USE enum err env_sim_disk_make(
    struct disk *disk, const char *path, bool is_dir, struct inode **out_inode);

MUST_USE enum err env_sim_disk_rename(struct disk *disk, const char *from, const char *to);

/* ERR_NOT_FOUND; ERR_IO for a folder that is not empty. */
MUST_USE enum err env_sim_disk_remove(struct disk *disk, const char *path);

/* In byte order; ERR_NOT_FOUND. */
MUST_USE enum err env_sim_disk_list(const struct disk *disk, const char *path,
    void (*on_name)(void *data, const char *name), void *data);

bool env_sim_disk_is_dir(const struct disk *disk, const char *path);

/* Make durable what happened to names in the folder up to number `until`. */
void env_sim_disk_flush_names(struct disk *disk, const char *path, uint64_t until);

/* -- Content --------------------------------------------------------------------------------- */

struct inode *env_sim_inode_ref(struct inode *inode);
void env_sim_inode_unref(struct inode *inode);
bool env_sim_inode_is_dir(const struct inode *inode);
uint64_t env_sim_inode_number(const struct inode *inode);
uint64_t env_sim_inode_size(const struct inode *inode);

/* False if the lock conflicts with one that is held. */
bool env_sim_inode_lock(struct inode *inode, bool is_shared);
void env_sim_inode_unlock(struct inode *inode);

size_t env_sim_inode_read(const struct inode *inode, uint64_t offset, void *base, size_t size);
void env_sim_inode_write(struct inode *inode, uint64_t offset, struct bytes bytes);
void env_sim_inode_set_size(struct inode *inode, uint64_t size);

/* The number of the last operation so far, for a later flush. */
uint64_t env_sim_disk_operation(const struct disk *disk);

/* A flush that somebody waits for: what comes behind number `until` has not begun before its end,
 * and is lost where the power is. */
struct env_sim_wait {
    struct list link; /* In disk.waits. */
    uint64_t until;
};

void env_sim_disk_wait(struct disk *disk, struct env_sim_wait *wait);
void env_sim_disk_waited(struct env_sim_wait *wait);

/* Make durable what happened to the content up to number `until`. */
void env_sim_inode_flush(struct inode *inode, uint64_t until);

/* A sync failed: of what it covered, chance decides what no later sync makes durable. */
void env_sim_inode_forget(struct inode *inode, struct env_sim *sim);

/* Change the byte in cache and on disk. */
void env_sim_inode_rot(struct inode *inode, uint64_t offset);

#endif
