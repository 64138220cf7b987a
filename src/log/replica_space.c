/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Full disks. Followers report theirs with every APPEND_RESULT. A leader whose disk is full hands
 * over to a voter that has space. If a majority is full, the leader refuses commands while the
 * journals still have room for elections, so that reads keep working, even across restarts.
 */
#include "log/replica_space.h"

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
    bool fits = size <= store_room(replica->store) ||
                (is_needed_by_new_leader(append, run) && size <= store_spare(replica->store));

    replica->is_dropping = replica->is_full || !fits;
    return !replica->is_dropping;
}

bool replica_space_blocks(const struct replica *replica, uint64_t index)
{
    uint64_t reached = replica->is_full ? consensus_stored_index(replica->consensus)
                                        : consensus_last_index(replica->consensus);

    return (replica->is_dropping || replica->is_full) && store_is_full(replica->store) &&
           index > reached;
}

bool replica_space_has_majority(const struct replica *replica)
{
    uint32_t voters = members_voters(consensus_members(replica->consensus));
    uint32_t full = 0;

    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        const struct remote *remote = LIST_ITEM(at, struct remote, link);

        full +=
            remote->is_disk_full && !remote->is_removed && replica_is_voter(replica, remote->id);
    }
    return voters - full > voters / 2;
}
