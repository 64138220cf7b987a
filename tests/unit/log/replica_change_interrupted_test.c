/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Interrupts a membership change after every step of the simulation. Once the fault is over, the
 * cluster must elect a leader and commit again.
 */
#include "log/replica_change.h"

#include "sim/replica_rig.h"
#include "unit/unit.h"

enum fault { ISOLATE_LEADER, CRASH_LEADER, CRASH_TARGET, CRASH_ALL, FAULTS };

enum { FAULT_MS = 1000 };

static struct replica_rig rig;

static bool count_down(void *data)
{
    int *steps = data;

    return (*steps)-- <= 0;
}

static void inject(enum fault fault, struct rig_server *leader, const struct rig_server *target)
{
    rig_isolate(leader, fault == ISOLATE_LEADER);
    for (size_t i = 0; i < rig.count; i++) {
        struct rig_server *server = &rig.servers[i];
        if (fault == CRASH_ALL || (fault == CRASH_LEADER && server == leader) ||
            (fault == CRASH_TARGET && server == target)) {
            rig_crash(server, ENV_SIM_KILLED);
        }
    }
    rig_run_ms(&rig, FAULT_MS);
    rig_isolate(leader, false);
    for (size_t i = 0; i < rig.count; i++) {
        if (!rig.servers[i].is_up) {
            rig_start(&rig.servers[i], 0);
        }
    }
    rig_run_ms(&rig, FAULT_MS);
}

/* Returns whether the change was still in progress after `steps`. */
static bool interrupt(enum replica_change_kind kind, size_t voters, enum fault fault, int steps)
{
    struct rig_server *leader;
    struct rig_server *target;
    struct rig_change change;
    bool was_pending;

    replica_rig_init(&rig, voters + (kind == REPLICA_ADD), 0);
    for (size_t i = 0; i < rig.count; i++) {
        rig_start(&rig.servers[i], i < voters ? voters : 0);
    }
    leader = rig_leader(&rig);
    target = &rig.servers[kind == REPLICA_ADD ? voters : leader->id % voters];
    rig_commit(leader, 1);
    assert_int_equal(rig_change(leader, &change, kind, target->id, target->address), ERR_OK);
    rig_wait(&rig, count_down, &(int){steps});
    was_pending = change.answers == 0;
    inject(fault, leader, target);
    leader = rig_leader(&rig);
    rig_commit(leader, 2);
    assert_int_equal(rig_length(leader), 2);
    replica_rig_deinit(&rig);
    return was_pending;
}

static void interrupt_everywhere(enum replica_change_kind kind, size_t voters)
{
    for (enum fault fault = ISOLATE_LEADER; fault < FAULTS; fault++) {
        int steps = 0;
        while (interrupt(kind, voters, fault, steps)) {
            steps++;
        }
        assert_true(steps > 0);
    }
}

TEST(a_cluster_survives_an_interrupted_addition)
{
    interrupt_everywhere(REPLICA_ADD, 1);
    interrupt_everywhere(REPLICA_ADD, 2);
}

TEST(a_cluster_survives_an_interrupted_removal)
{
    interrupt_everywhere(REPLICA_REMOVE, 2);
    interrupt_everywhere(REPLICA_REMOVE, 3);
}
