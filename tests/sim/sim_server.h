/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One simulated server: a machine of the simulation, and on it, while it is up, the production
 * store, peers and replica over a machine of registers that the oracle watches.
 *
 * Owner    create/destroy; the machine of the simulation lives as long as that.
 * Thread   one.
 */
#ifndef SIM_SIM_SERVER_H
#define SIM_SIM_SERVER_H

#include "base/env_sim.h"
#include "log/replica.h"
#include "sim/archive_faults.h"
#include "sim/archive_memory.h"
#include "sim/oracle.h"

#define SIM_DIR "data"

struct sim_server;

/* Another machine than that of registers, and what lives beside it. */
struct sim_tenant_ops {
    /* What the replica of a server that starts is to drive. */
    struct machine *(*create)(void *data, struct sim_server *server);
    /* The replica is there, or its role, term or leader changed. */
    void (*on_changed)(void *data, struct sim_server *server);
    /* The replica goes; create() is undone once it has gone. */
    void (*on_closing)(void *data, struct sim_server *server);
    void (*destroy)(void *data, struct sim_server *server);
};

struct sim_server_options {
    const struct sim_tenant_ops *tenant; /* NULL: registers. */
    void *tenant_data;
    uint64_t journal_size;
    uint64_t retention_ms;
    uint32_t image_entries;
    uint32_t trail_entries;
};

struct sim_server {
    uint64_t id;
    char address[ENV_ADDRESS_MAX];
    struct env_sim *sim;
    struct env_sim_host *host;
    struct oracle *oracle;
    struct sim_server_options options;
    struct archive_faults faults;
    bool is_first;         /* Makes the cluster when it starts the first time. */
    bool is_up;            /* Between start and stop. */
    bool is_stopped;       /* The replica has stopped for good. */
    bool is_failing;       /* A fault was put in that may stop it or keep it from starting. */
    bool is_full;          /* Its disk is. */
    bool is_damaged;       /* Its files were damaged, and the repair is not complete. */
    int64_t wall_jumps_ms; /* What its wall clock has jumped by, summed up. */
    bool is_gone;          /* Removed from the cluster for ever. */
    uint32_t regressions;  /* Followers that it has found to have lost entries. */
    struct error error;    /* Why it has stopped or does not start. */
    struct store *store;   /* These while it is up. */
    struct peers *peers;
    struct replica *replica;
    struct machine *registers;
    struct env_listener *listener;
    struct list guests;     /* Accepted connections that nobody has adopted yet. */
    struct machine watched; /* What the replica drives: tells the oracle, then asks `registers`. */
};

/* A new machine with an empty disk, down as far as the server is concerned. */
struct sim_server *sim_server_create(struct env_sim *sim, uint64_t id, struct oracle *oracle,
    const struct sim_server_options *options);

/* Stops it where it is up. Leaves NULL. */
void sim_server_destroy(struct sim_server **server);

/* Start over what is on the disk; reboots the machine where it is down. On failure the server is
 * not up and `error` says why. */
MUST_USE enum err sim_server_start(struct sim_server *server);

/* Stop in good order; the machine stays up. */
void sim_server_stop(struct sim_server *server);

/* Kill it or cut its power; the machine is down afterwards. */
void sim_server_crash(struct sim_server *server, enum env_sim_crash crash);

/* Whether it can be asked for something. */
bool sim_server_is_usable(const struct sim_server *server);

/* Index of the oldest entry that a server which is up keeps. */
uint64_t sim_server_first(struct sim_server *server);

/* Hand the whole log of a server that is up to the oracle; every entry must be archived. */
MUST_USE enum err sim_server_walk(struct sim_server *server);

#endif
