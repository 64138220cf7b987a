/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a replica from taking Raft snapshots. A restart does not apply the entries before a
 * snapshot again, so their side effects must be on disk first.
 *
 * Thread   loop thread.
 */
#ifndef LOG_ERASURE_SNAPSHOT_HOLD_H
#define LOG_ERASURE_SNAPSHOT_HOLD_H

#include <stdbool.h>

struct replica;

/* A snapshot that has begun is completed (replica_image.c). */
void replica_hold_snapshots(struct replica *replica, bool is_held);

#endif
