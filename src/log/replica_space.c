/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Full disks. Followers report theirs with every APPEND_RESULT. A leader whose disk is full hands
 * over to a voter that has space. If a majority is full, the leader refuses commands while the
 * journals still have room for elections, so that reads keep working, even across restarts.
 */
#include "log/replica_impl.h"

#include "base/trace.h"
#include "log/replica_propose.h"

enum { HANDOVER_EVERY_MS = 1000 };

void replica_space_hear(struct remote *remote, struct bytes payload)
{
    struct message_append_result result;

    if (remote != NULL && message_append_result_get(payload, &result) == ERR_OK) {
        remote->is_disk_full = (result.features & MESSAGE_DISK_FULL) != 0;
    }
}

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

static bool is_voter(const struct replica *replica, uint64_t id)
{
    const struct member *member = members_find(consensus_members(replica->consensus), id);

    return member != NULL && member->is_voter;
}

bool replica_space_has_majority(const struct replica *replica)
{
    uint32_t voters = members_voters(consensus_members(replica->consensus));
    uint32_t full = 0;

    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        const struct remote *remote = LIST_ITEM(at, struct remote, link);

        full += remote->is_disk_full && !remote->is_removed && is_voter(replica, remote->id);
    }
    return voters - full > voters / 2;
}

/* The most advanced voter that is connected and has disk space; 0: none. */
static uint64_t choose_successor(const struct replica *replica)
{
    uint64_t best_id = 0;
    uint64_t best_match = 0;

    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        const struct remote *remote = LIST_ITEM(at, struct remote, link);
        uint64_t match = consensus_match_index(replica->consensus, remote->id);

        if (!remote->is_removed && !remote->is_disk_full && match > best_match &&
            is_voter(replica, remote->id) && peers_is_up(replica->peers, remote->id)) {
            best_id = remote->id;
            best_match = match;
        }
    }
    return best_id;
}

void replica_space_tick(struct replica *replica, uint64_t now_ms)
{
    uint64_t successor;

    if (replica->role != REPLICA_LEADER || !store_is_full(replica->store) ||
        now_ms < replica->handover_ms || consensus_is_transferring(replica->consensus)) {
        return;
    }
    successor = choose_successor(replica);
    if (successor == 0) {
        return;
    }
    replica->handover_ms = now_ms + HANDOVER_EVERY_MS;
    replica_propose_flush(replica);
    if (consensus_transfer(replica->consensus, successor) == ERR_OK) {
        trace(TRACE_WARNING, "log", "the disk is full: handing leadership to server %llu",
            (unsigned long long)successor);
    }
}
