/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller for ReplicationControllers. It shares its logic with the ReplicaSet controller.
 */
#include "controllers/claims.h"
#include "controllers/replicaset.h"
#include "controllers/roster.h"
#include "schema/builtin.h"

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_REPLICATION_CONTROLLER) {
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_POD) {
        claims_touch(change, builtin_kind(KIND_REPLICATION_CONTROLLER), view, touch);
    }
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    return replicaset_keep(input, builtin_kind(KIND_REPLICATION_CONTROLLER), out_reaction);
}

const struct reactor replicationcontroller_reactor = {.name = "replication-controller",
    .version = 4,
    .simulation = REACTOR_JUMPING,
    .on_change = on_change,
    .react = react};
