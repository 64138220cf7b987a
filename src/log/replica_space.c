/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Full disks. Followers report theirs with every APPEND_RESULT. A leader whose disk is full hands
 * over to a voter that has space. If a commit needs a full voter, the leader admits only the
 * commands that may use the reserve. The journals keep room for elections, so that reads work
 * across restarts.
 */
#include "log/replica_space.h"

#include <inttypes.h>

#include "base/backoff.h"
#include "base/trace.h"
#include "log/reserve/replica_reserve.h"

enum {
    LAG_MS = 2000, /* Beyond the election timeout. A follower this far behind commits nothing. */
    SNAPSHOT_RETRY_FIRST_MS = 1000,
    SNAPSHOT_RETRY_MAX_MS = 30000,
    SNAPSHOT_RETRY_FULL_MAX_MS = 600000, /* While the follower reports a full disk. */
    TYPICAL_SIZE = 4096,                 /* Of an entry. */
};

/* Whether a new leader may be waiting for these entries. It serves no reads until its barrier entry
 * and all earlier entries are committed. */
static bool is_needed_by_new_leader(const struct message_append *append, const struct run *run)
{
    struct entry first;

    run_entry(run, 0, &first);
    return append->commit < append->prev_index + run_count(run) &&
           (first.term < append->term || first.type == ENTRY_BARRIER);
}

bool replica_space_accepts(
    struct replica *replica, const struct message_append *append, const struct run *run)
{
    size_t size = run_packed(run, 0, run_count(run)).size;
    bool fits = size <= store_room(replica->store, WRITE_CLEANUP) ||
                (is_needed_by_new_leader(append, run) && size <= store_spare(replica->store));

    replica->is_dropping = replica->is_full || !fits;
    return !replica->is_dropping;
}

bool replica_space_blocks(const struct replica *replica, uint64_t index)
{
    uint64_t reached = replica->is_full ? consensus_stored_index(replica->consensus)
                                        : consensus_last_index(replica->consensus);

    return index > reached &&
           (replica_space_lacks_snapshot(replica) ||
               ((replica->is_dropping || replica->is_full) && store_is_full(replica->store)));
}

void replica_space_note(struct remote *remote, uint16_t features)
{
    const bool is_full = (features & MESSAGE_DISK_FULL) != 0;

    remote->is_disk_full = is_full || remote->snapshot_refusals > 0;
    if (!is_full) {
        remote->lowest_priority = WRITE_ORDINARY;
    } else if ((features & MESSAGE_TAKES_MAINTENANCE) != 0) {
        remote->lowest_priority = WRITE_MAINTENANCE;
    } else if ((features & MESSAGE_TAKES_CLEANUP) != 0) {
        remote->lowest_priority = WRITE_CLEANUP;
    } else {
        remote->lowest_priority = WRITE_PRIORITIES;
    }
}

void replica_space_refuse_snapshot(struct replica *replica, uint64_t index)
{
    replica->refused_snapshot = index;
}

bool replica_space_lacks_snapshot(const struct replica *replica)
{
    return replica->applied < replica->refused_snapshot;
}

void replica_space_note_refusal(struct remote *remote)
{
    if (remote->snapshot_refusals++ == 0) {
        trace(TRACE_WARNING, "log",
            "server %" PRIu64 " has no room for the snapshot of %" PRIu64
            " MiB that it needs: free space on its disk",
            remote->id, (remote->image.image.size >> 20) + 1);
    }
    remote->snapshot_refused_ms = env_now_ms(remote->replica->env);
    remote->is_disk_full = true;
}

bool replica_space_delays_snapshot(const struct remote *remote)
{
    const uint64_t max_ms = remote->lowest_priority == WRITE_ORDINARY ? SNAPSHOT_RETRY_MAX_MS
                                                                      : SNAPSHOT_RETRY_FULL_MAX_MS;

    return remote->snapshot_refusals > 0 &&
           env_now_ms(remote->replica->env) - remote->snapshot_refused_ms <
               backoff_exact(SNAPSHOT_RETRY_FIRST_MS, max_ms, remote->snapshot_refusals - 1);
}

/* A new leader assumes that every follower keeps up, until it knows better. */
void replica_space_tick(struct replica *replica, uint64_t now_ms)
{
    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        struct remote *remote = LIST_ITEM(at, struct remote, link);

        if (replica->role != REPLICA_LEADER ||
            consensus_match_index(replica->consensus, remote->id) >= remote->goal_index) {
            remote->caught_up_ms = remote->goal_ms;
            remote->goal_ms = now_ms;
            remote->goal_index =
                replica->role == REPLICA_LEADER ? consensus_last_index(replica->consensus) : 0;
            remote->snapshot_refusals = 0;
        }
    }
}

static bool is_voter(const struct remote *remote)
{
    return !remote->is_removed && replica_is_voter(remote->replica, remote->id);
}

static bool keeps_up(const struct remote *remote)
{
    const struct replica *replica = remote->replica;

    return env_now_ms(replica->env) - remote->caught_up_ms < LAG_MS + replica->election_ms;
}

/* A full follower that has fallen behind has no room for what it must store first. */
static bool has_room(const struct remote *remote, enum write_priority priority)
{
    return remote->lowest_priority <= priority && remote->snapshot_refusals == 0 &&
           (!remote->is_disk_full || keeps_up(remote));
}

/* Whether such a command can be committed without a voter that has no room for it. One that is
 * down or far behind does not count: the full one would store the command in its place. A cleanup
 * takes no room from a higher priority, so it may wait for a voter that is catching up. If no
 * voter is full, a missing quorum is not a matter of space. */
static bool has_majority(const struct replica *replica, enum write_priority priority)
{
    uint32_t able = 1;
    bool has_full = false;

    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        const struct remote *remote = LIST_ITEM(at, struct remote, link);

        has_full |= !has_room(remote, priority) && is_voter(remote);
    }
    if (!has_full) {
        return true;
    }
    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        const struct remote *remote = LIST_ITEM(at, struct remote, link);

        able += has_room(remote, priority) && is_voter(remote) &&
                peers_is_up(replica->peers, remote->id) &&
                (priority == WRITE_CLEANUP || keeps_up(remote));
    }
    return able > members_voters(consensus_members(replica->consensus)) / 2;
}

static enum write_priority priority_of(
    const struct replica *replica, const struct proposal *proposal)
{
    const struct machine_ops *ops = replica->machine->ops;

    return ops->prioritize == NULL ? WRITE_ORDINARY
                                   : ops->prioritize(replica->machine, proposal->kind,
                                         bytes_of(proposal->body.base + ENTRY_SALT_SIZE,
                                             proposal->body.size - ENTRY_SALT_SIZE));
}

static enum err admit(const struct replica *replica, enum write_priority priority, size_t size)
{
    if (replica->is_full || !has_majority(replica, priority)) {
        return ERR_NO_SPACE;
    }
    if (size <= store_room(replica->store, priority)) {
        return ERR_OK;
    }
    return priority == WRITE_ORDINARY && !store_is_full(replica->store) ? ERR_TOO_MANY
                                                                        : ERR_NO_SPACE;
}

/* While there is space, the command is not read. */
enum err replica_space_admit(
    const struct replica *replica, const struct proposal *proposal, size_t size)
{
    const enum err err = admit(replica, WRITE_ORDINARY, size);

    return err == ERR_NO_SPACE ? admit(replica, priority_of(replica, proposal), size) : err;
}

enum replica_admission replica_admission(const struct replica *replica)
{
    if (!replica->is_started || replica->role != REPLICA_LEADER) {
        return REPLICA_ADMITS_UNKNOWN;
    }
    if (admit(replica, WRITE_ORDINARY, TYPICAL_SIZE) != ERR_NO_SPACE) {
        return REPLICA_ADMITS_ALL;
    }
    return admit(replica, WRITE_CLEANUP, TYPICAL_SIZE) == ERR_OK ? REPLICA_ADMITS_CLEANUP
                                                                 : REPLICA_ADMITS_NOTHING;
}
