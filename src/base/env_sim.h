/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The simulated world: many machines on one virtual clock, from one seed.
 *
 * Everything that can happen waits in one queue; what happens at the same time happens in
 * an order drawn from the seed. Nothing depends on addresses, threads or the real clock: the same
 * seed and the same calls give the same happenings, which env_sim_hash() sums up.
 *
 * What is modelled: TCP (order within a connection, bytes cut anywhere, windows, breaks, silence),
 * UDP (datagrams that get lost or overtake one another),
 * a kernel's page cache and a disk's sectors (what no sync covered may be lost, kept or torn), one
 * clock per machine, power cuts and killed processes. Not modelled: processes (ERR_UNSUPPORTED) and
 * names other than those of the machines and "localhost".
 *
 * Owner    create/destroy; hosts and their worlds belong to the simulation. Handles made in the
 *          world of a host that has crashed still belong to their makers: destroying them is
 *          silent, anything else they are asked for fails or does nothing.
 * Thread   one; none of this may be called from two threads.
 * Limit    ENV_SIM_HOSTS_MAX machines.
 */
#ifndef BASE_ENV_SIM_H
#define BASE_ENV_SIM_H

#include <stdbool.h>

#include "base/env.h"

#define ENV_SIM_HOSTS_MAX 64
#define ENV_SIM_SECTOR_SIZE 512
#define ENV_SIM_MS UINT64_C(1000000)
#define ENV_SIM_SECOND (1000 * ENV_SIM_MS)

struct env_sim;
struct env_sim_host;

/* ERR_NO_MEMORY. (What the simulation needs later is taken with a check: a simulation without
 * memory proves nothing.) */
MUST_USE enum err env_sim_create(uint64_t seed, struct env_sim **out_sim);

/* Every handle has to be destroyed before. Writes that nobody has answered, on machines that have
 * crashed or are still up, are answered now, with ERR_CANCELED. Leaves NULL; accepts NULL inside.
 */
void env_sim_destroy(struct env_sim **sim);

/* Nanoseconds since the simulation began. */
uint64_t env_sim_now_ns(const struct env_sim *sim);

/* Let the next thing happen; false where none is left. */
bool env_sim_step(struct env_sim *sim);

/* Let everything happen up to and including `time_ns`, and set the clock there. */
void env_sim_run_until(struct env_sim *sim, uint64_t time_ns);

/* Everything delivered so far, folded together. */
uint64_t env_sim_hash(const struct env_sim *sim);

/* A number below `bound` (not 0) from the seed: for the choices of whoever drives the faults. */
uint64_t env_sim_random(struct env_sim *sim, uint64_t bound);

/* Fold something of the harness's own into the hash. */
void env_sim_note(struct env_sim *sim, uint64_t value);

/* -- Machines -------------------------------------------------------------------------------- */

/* A machine that is up, with an empty disk. `name` is its address and differs from all others. */
struct env_sim_host *env_sim_host_create(struct env_sim *sim, const char *name);

/* The world of the machine's present start; NULL while it is down. */
struct env *env_sim_host_env(const struct env_sim_host *host);

enum env_sim_crash {
    /* The kernel lives on: files keep what was written, peers see their connections reset. */
    ENV_SIM_KILLED,
    /* The disk keeps what was synced, and of the rest what chance leaves; peers see silence, and a
     * reset once the machine is up again and they send. */
    ENV_SIM_POWER_LOST,
};

/* Nothing of the present start is called ever again, but for env_sim_destroy()'s last answers. New
 * connections are refused. */
void env_sim_host_crash(struct env_sim_host *host, enum env_sim_crash crash);

/* Start a machine that is down over the disk it had; returns the new world. */
struct env *env_sim_host_reboot(struct env_sim_host *host);

/* Hold back everything that would be called on the machine until `time_ns`; a later call may
 * only move that time on. */
void env_sim_host_pause(struct env_sim_host *host, uint64_t time_ns);

/* Let the wall clock jump. */
void env_sim_host_jump_wall(struct env_sim_host *host, int64_t by_ms);

/* Let its monotonic clock run fast (or slow) by so many parts per million from now on. Timers that
 * are running keep the moment they were set for. */
void env_sim_host_set_drift(struct env_sim_host *host, int32_t parts_per_million);

/* -- Network --------------------------------------------------------------------------------- */

struct env_sim_link {
    uint32_t latency_min_us;
    uint32_t latency_max_us;
    uint32_t breaks_per_million; /* Of the pieces that arrive: the connection breaks instead. */
    uint32_t losses_per_million; /* Of TCP segments: they arrive after a retransmission timeout. */
    uint32_t bytes_per_ms;       /* Bandwidth that all TCP connections share; 0: unlimited. */
};

/* From one machine to another; NULL means every machine, those to come included. At first 50 to
 * 500 us and no breaks. */
void env_sim_set_link(struct env_sim *sim, const struct env_sim_host *from,
    const struct env_sim_host *to, const struct env_sim_link *link);

/* Cut (or mend) one direction between two machines. What is under way is kept and sent again, as
 * TCP does, until the connection is given up after a minute. */
void env_sim_set_cut(struct env_sim *sim, const struct env_sim_host *from,
    const struct env_sim_host *to, bool is_cut);

/* Break every connection between the two; what was under way is lost. */
void env_sim_break_connections(
    struct env_sim *sim, const struct env_sim_host *a, const struct env_sim_host *b);

/* -- Disk ------------------------------------------------------------------------------------ */

struct env_sim_disk_options {
    uint32_t latency_min_us; /* Of a job on a worker. */
    uint32_t latency_max_us;
    uint32_t stalls_per_million; /* Jobs that take stall_us longer. */
    uint32_t stall_us;
    uint64_t capacity; /* In bytes; 0 means without bound. */
    bool is_lying;     /* Syncs succeed and make nothing durable. */
};

/* At first 100 to 300 us, no stalls, no bound, honest. */
void env_sim_host_set_disk(struct env_sim_host *host, const struct env_sim_disk_options *options);

/* While the disk hangs, no job of a worker begins or ends. The event loop keeps running. */
void env_sim_host_hang_disk(struct env_sim_host *host, bool is_hung);

/* Fail the n-th write (sync) from now with ERR_IO; 1 is the next one, 0 none. A failed write has
 * written some of its bytes; what a failed sync should have covered may never get to the disk. */
void env_sim_host_fail_write(struct env_sim_host *host, uint64_t nth);
void env_sim_host_fail_sync(struct env_sim_host *host, uint64_t nth);

/* For tests: bytes in all files, writes not covered by a sync, and writes and syncs so far. */
uint64_t env_sim_host_disk_used(const struct env_sim_host *host);
size_t env_sim_host_disk_unsynced(const struct env_sim_host *host);
uint64_t env_sim_host_disk_writes(const struct env_sim_host *host);
uint64_t env_sim_host_disk_syncs(const struct env_sim_host *host);

/* Change one byte of a file both in the cache and on the disk, as rot would. ERR_NOT_FOUND. */
MUST_USE enum err env_sim_host_disk_rot(
    struct env_sim_host *host, const char *path, uint64_t offset);

#endif
