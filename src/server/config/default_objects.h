/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates and repairs the objects of api/genesis.h: when a server becomes the leader, when one of
 * them was deleted, and when a server was upgraded.
 *
 * Owner    embedded in the API host, which outlives the replica.
 * Thread   loop thread.
 */
#ifndef SERVER_CONFIG_DEFAULT_OBJECTS_H
#define SERVER_CONFIG_DEFAULT_OBJECTS_H

#include "server/api_host.h"
#include "server/seal_keeper.h"

struct default_objects {
    const struct api_host_options *options;
    struct seal_keeper *seals;
    const struct buffer *causes;
    struct env_timer *recreation;
    struct replica_read leading;
    struct proposal genesis;
    bool is_busy; /* The read or the proposal is under way. */
};

/* Nothing is copied. ERR_NO_MEMORY. */
MUST_USE enum err default_objects_init(struct default_objects *defaults,
    const struct api_host_options *options, struct seal_keeper *seals, const struct buffer *causes);

/* Call on a new leader. */
void default_objects_restore(struct default_objects *defaults);

/* Call for each change of the state; `changes` may be NULL. */
void default_objects_observe(struct default_objects *defaults, const struct change_list *changes);

/* Accepts a zeroed or closed struct. */
void default_objects_close(struct default_objects *defaults);

#endif
