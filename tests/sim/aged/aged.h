/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An aged cluster in the simulation: three whole servers go through maintenance and faults. The
 * test keeps its own record of every past state and checkpoint, and compares each server with it.
 *
 * Time, randomness and the network are simulated. The files are real, because LMDB maps them.
 *
 * Owner    the test; open/close. Any failure fails the running test.
 */
#ifndef SIM_AGED_AGED_H
#define SIM_AGED_AGED_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "server/server_impl.h"
#include "support/server_rig.h"

enum {
    AGED_SERVERS = SERVER_RIG_MAX,
    AGED_OBJECTS = 8,
    AGED_WRITES_MAX = 1 << 16,
    AGED_STEPS_MAX = 256,
    AGED_TEXT = 32
};

/* Write N sets object N % AGED_OBJECTS to a value that contains N. */
struct aged_write {
    uint64_t index, revision;
    uint64_t time_ms; /* By a clock that is right. */
    bool is_purged;
};

struct aged_checkpoint {
    uint64_t size;
    struct merkle_hash root;
};

struct aged {
    struct server_rig rig;
    struct env_sim_host *hosts[AGED_SERVERS], *admin;
    struct aged_write writes[AGED_WRITES_MAX];
    unsigned count;
    unsigned horizon; /* Retention may drop the states before this write. */
    struct aged_checkpoint checkpoints[AGED_STEPS_MAX];
    unsigned checkpoints_count;
    struct error fault; /* What the last comparison found. */
};

/* -- aged_world.c -- */

void aged_open(struct aged *aged, uint64_t seed, bool is_verbose);
void aged_close(struct aged *aged);
void aged_run(struct aged *aged, uint64_t seconds);

/* Let time pass while no process runs, which costs nothing. */
void aged_skip(struct aged *aged, uint64_t duration_ms);

/* Stop a server, start it, and wait until it serves. */
void aged_restart(struct aged *aged, int place);

/* Below `bound`. */
unsigned aged_random(struct aged *aged, unsigned bound);

/* No file can be created or replaced with this `env`. NULL: all disks have room. */
void aged_fill_disk(const struct env *env);

/* Call `fn` with a server's log. Simulated workers have no threads, so it may also write. */
typedef enum err (*aged_log_fn)(const struct past_log *log, void *data);
enum err aged_with_log(struct aged *aged, int place, aged_log_fn fn, void *data);

/* -- aged_record.c -- */

/* Make and record `count` writes. */
void aged_write(struct aged *aged, unsigned count);

/* Purge a write that has been overwritten, as `reckon log purge` does. */
void aged_purge(struct aged *aged, unsigned write);

/* Record a checkpoint of one server. */
void aged_checkpoint(struct aged *aged, int place);

/* Wait until every server agrees with the record. */
void aged_check(struct aged *aged);

/* -- aged_expiry.c: each takes a cluster that was just opened -- */

void aged_expire_on_full_disks(struct aged *aged);
void aged_expire_with_clock_behind(struct aged *aged);

/* A full server whose reserve is too small for a snapshot keeps its expired entries. */
void aged_expire_without_room(struct aged *aged);

/* The server reports it in its status. */
void aged_lose_oldest_snapshot(struct aged *aged);

#endif
