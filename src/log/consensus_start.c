/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sets up libraft's allocator and options, and starts it from the persisted state.
 */
#include "log/consensus_impl.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/try.h"

#define INFLIGHT_MAX 16384 /* Unacknowledged entries per follower. */

/* libraft changed the ownership of input memory right after 0.22.1. Review the list in
 * docs/internals/decisions/0005 before upgrading it. */
_Static_assert(
    RAFT_VERSION_NUMBER == 2201, "the shell follows libraft 0.22.1's rules of ownership");

_Static_assert((int)ENTRY_COMMAND == (int)RAFT_COMMAND, "entry types are libraft's");
_Static_assert((int)ENTRY_BARRIER == (int)RAFT_BARRIER, "entry types are libraft's");
_Static_assert((int)ENTRY_CONFIGURATION == (int)RAFT_CHANGE, "entry types are libraft's");

/* A dummy allocation for raft_entry.batch, since we own the entries' memory. libraft frees received
 * entries on some paths and returns them on others; heap_free() ignores this pointer, so both are
 * safe. */
static char entries_token;

struct raft_entry consensus_entry(const struct entry *entry)
{
    return (struct raft_entry){
        .term = entry->term,
        .type = (enum raft_entry_type)entry->type,
        .buf = {.base = (void *)(uintptr_t)entry->body.base, .len = entry->body.size},
        .batch = &entries_token,
    };
}

/* Abort if an allocation fails, because libraft's out-of-memory paths double-free and leave its
 * state inconsistent. Its allocations are small and bounded by the cluster size. */
static void *not_null(void *pointer)
{
    CHECK(pointer != NULL);
    return pointer;
}

static void *heap_malloc(void *data, size_t size)
{
    (void)data;
    return not_null(malloc(size > 0 ? size : 1));
}

static void heap_free(void *data, void *pointer)
{
    (void)data;
    if (pointer != &entries_token) {
        free(pointer);
    }
}

static void *heap_calloc(void *data, size_t count, size_t size)
{
    (void)data;
    return not_null(calloc(count > 0 ? count : 1, size));
}

static void *heap_realloc(void *data, void *pointer, size_t size)
{
    (void)data;
    return not_null(realloc(pointer, size));
}

static void *heap_aligned_alloc(void *data, size_t alignment, size_t size)
{
    (void)data;
    return not_null(aligned_alloc(alignment, size));
}

static void heap_aligned_free(void *data, size_t alignment, void *pointer)
{
    (void)alignment;
    heap_free(data, pointer);
}

static struct raft_heap heap = {
    .malloc = heap_malloc,
    .free = heap_free,
    .calloc = heap_calloc,
    .realloc = heap_realloc,
    .aligned_alloc = heap_aligned_alloc,
    .aligned_free = heap_aligned_free,
};

enum err consensus_load(struct consensus *consensus, const struct entry *entry)
{
    struct members members;

    if (consensus->loaded == consensus->entries_capacity &&
        consensus_reserve_entries(consensus, (consensus->loaded + 1) * 2) != ERR_OK) {
        return ERR_NO_MEMORY;
    }
    if (entry->type == ENTRY_CONFIGURATION && members_decode(entry->body, &members) != ERR_OK) {
        return ERR_CORRUPT;
    }
    consensus->entries[consensus->loaded++] = consensus_entry(entry);
    return ERR_OK;
}

static enum err init_raft(struct consensus *consensus, struct error *error)
{
    struct raft *raft = &consensus->raft;
    unsigned seed;

    if (raft_version_number() != RAFT_VERSION_NUMBER) {
        return error_set(error, ERR_VERSION, "libraft %d is loaded, but %d is required",
            raft_version_number(), RAFT_VERSION_NUMBER);
    }
    raft_heap_set(&heap);
    if (raft_init(raft, NULL, NULL, consensus->options.id, consensus->options.address) != 0) {
        return error_set(error, ERR_NO_MEMORY, "cannot start consensus: out of memory");
    }
    consensus->is_initialized = true;
    raft->tracer = NULL; /* With any tracer, libraft formats a message for each step. */
    env_random(consensus->env, &seed, sizeof seed);
    raft_seed(raft, seed | 1);
    consensus->jitter = seed;
    raft_set_election_timeout(raft, consensus->timeouts.leader_ms);
    raft_set_heartbeat_timeout(raft, consensus->options.heartbeat_ms);
    raft_set_install_snapshot_timeout(raft, 10000);
    raft_set_pre_vote(raft, true);
    raft_set_max_inflight_entries(raft, INFLIGHT_MAX);
    raft_set_max_catch_up_rounds(raft, 1000);
    raft_set_max_catch_up_round_duration(raft, 30000);
    return ERR_OK;
}

/* Whether this server is the only voter in the last loaded membership, or else in the snapshot's
 * (`encoded`). */
static bool starts_alone(const struct consensus *consensus, struct bytes encoded)
{
    struct members members = {0};

    for (size_t i = consensus->loaded; i > 0; i--) {
        const struct raft_entry *entry = &consensus->entries[i - 1];
        if (entry->type == RAFT_CHANGE) {
            encoded = bytes_of(entry->buf.base, entry->buf.len);
            break;
        }
    }
    return members_decode(encoded, &members) == ERR_OK &&
           members_is_sole_voter(&members, consensus->options.id);
}

enum err consensus_start(struct consensus *consensus, uint64_t term, uint64_t voted_for,
    const struct archive_image *image, struct bytes members, struct error *error)
{
    struct raft_snapshot_metadata metadata = {.index = image->index,
        .term = image->term,
        .configuration_index = image->configuration_index};
    struct input input = {.event = {.type = RAFT_START}};

    TRY(init_raft(consensus, error));
    if (image->index != 0) {
        if (consensus_decode_members(members, &metadata.configuration) != ERR_OK) {
            return error_set(error, ERR_CORRUPT, "cannot decode the membership in the snapshot");
        }
        input.event.start.metadata = &metadata;
    } else if (consensus->loaded > 0 && consensus->entries[0].type != RAFT_CHANGE) {
        return error_set(error, ERR_CORRUPT,
            "the log does not begin with a membership entry: restore this server from a backup");
    }
    input.is_passive = consensus_needs_peers(consensus);
    if (!input.is_passive && starts_alone(consensus, members)) {
        term++;
        voted_for = consensus->options.id;
        consensus->is_term_opened = true;
    }
    input.event.start.term = term;
    input.event.start.voted_for = voted_for;
    input.event.start.start_index = image->index + 1;
    input.event.start.entries = consensus->entries;
    input.event.start.n_entries = (unsigned)consensus->loaded;
    consensus->turn_time = consensus_now(consensus);
    (void)consensus_step(consensus, &input);
    return ERR_OK;
}

void consensus_settle(struct consensus *consensus, uint64_t index)
{
    if (consensus->raft.commit_index < index) {
        consensus->raft.commit_index = index;
    }
}
