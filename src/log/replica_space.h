/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a replica does while disks are full. Only the files of the replica include this.
 */
#ifndef LOG_REPLICA_SPACE_H
#define LOG_REPLICA_SPACE_H

#include "log/replica_impl.h"

/* Follower: whether to store these entries; if not they are dropped, and sent again. */
bool replica_space_accepts(
    struct replica *replica, const struct message_append *append, const struct run *run);
/* Follower: whether a full disk keeps it from reaching entry `index`. */
bool replica_space_blocks(const struct replica *replica, uint64_t index);
/* Leader: whether enough followers have disk space to commit new commands. */
bool replica_space_has_majority(const struct replica *replica);

#endif
