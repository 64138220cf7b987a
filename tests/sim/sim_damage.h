/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Damages the files of simulated servers: flipped bits, lost and misdirected writes, truncated and
 * deleted files, and old copies of a file or of the whole directory.
 *
 * Owner    create/destroy.
 * Thread   one.
 * Promise  an intact copy of every committed entry remains, so any loss is a bug: only a minority
 *          is damaged at a time, and only while another server has the history.
 * Limit    damage that leaves no trace on the server (an old copy of the directory) is done only
 *          while all other servers have its entries and its term.
 */
#ifndef SIM_SIM_DAMAGE_H
#define SIM_SIM_DAMAGE_H

#include "sim/sim_cluster.h"

struct sim_damage;

struct sim_damage *sim_damage_create(struct sim_cluster *cluster);
void sim_damage_destroy(struct sim_damage **damage);

/* Damage the server in a random way, which may take it down. False if that is not safe now. */
bool sim_damage_inflict(struct sim_damage *damage, struct sim_server *server);

/* Notice the servers that have completed their repair. */
void sim_damage_tick(struct sim_damage *damage);

/* Whether an intact server other than `server` has the whole history. */
bool sim_damage_can_spare(const struct sim_cluster *cluster, const struct sim_server *server);

#endif
