/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Committed entries: chained, counted into revisions, applied to the machine, answered.
 */
#include "log/replica_impl.h"

#include "base/auto.h"
#include "base/check.h"
#include "log/replica_change.h"
#include "log/replica_image.h"
#include "log/replica_propose.h"
#include "log/replica_read.h"

enum { HELD_MS = 2 /* Until the machine is asked again. */ };

static enum err apply_command(
    struct replica *replica, uint64_t index, const struct entry *entry, enum err *out_outcome)
{
    struct entry_header header;
    const struct recent_result *earlier;
    struct recent_result result;
    struct bytes operations = {0};
    enum err err = entry_header_decode(entry->header, &header);

    if (err != ERR_OK) {
        return err;
    }
    /* Hashing the header takes as long as memory takes to bring the slot. */
    recent_expect(replica->recent, &header.id);
    chain_step(&replica->chain, entry);
    if (entry->body.size >= ENTRY_SALT_SIZE) {
        operations =
            bytes_of(entry->body.base + ENTRY_SALT_SIZE, entry->body.size - ENTRY_SALT_SIZE);
    }
    inflight_remove(&replica->inflight, &header.id);
    earlier = recent_find(replica->recent, &header.id);
    if (earlier != NULL) {
        *out_outcome = earlier->outcome; /* Applied once already: this one changes nothing. */
    } else {
        struct machine_entry machine_entry = {.index = index,
            .revision = replica->revision_next,
            .kind = header.kind,
            .operations = header.operations,
            .time_ms = header.time_ms,
            .body = operations};
        *out_outcome = replica->machine->ops->apply(replica->machine, &machine_entry);
        result = (struct recent_result){
            .index = index, .revision = replica->revision_next, .outcome = *out_outcome};
        err = recent_add(replica->recent, &header.id, header.time_ms, &result);
    }
    replica->revision_next += header.operations;
    return err;
}

static enum err apply_configuration(
    struct replica *replica, uint64_t index, const struct entry *entry)
{
    buffer_clear(&replica->configuration);
    replica->configuration_index = index;
    return buffer_append(&replica->configuration, entry->body.base, entry->body.size);
}

static enum err apply_one(struct replica *replica, uint64_t index, const struct entry *entry)
{
    uint64_t revision = replica->revision_next;
    uint64_t size = RUN_ENTRY_OVERHEAD + entry->header.size + entry->body.size;
    enum err outcome = ERR_OK;
    enum err err = ERR_OK;

    if (entry->type == ENTRY_COMMAND) {
        err = apply_command(replica, index, entry, &outcome);
    } else {
        chain_step(&replica->chain, entry);
        if (entry->type == ENTRY_CONFIGURATION) {
            err = apply_configuration(replica, index, entry);
        }
    }
    if (err != ERR_OK) {
        replica_stop(replica, err,
            "cannot apply entry %llu: %s: this server's log is corrupt, restore it",
            (unsigned long long)index, err_text(err));
        return err;
    }
    replica->applied = index;
    chain_check_add(replica->chains, index, &replica->chain);
    replica->applied_term = entry->term;
    replica->applied_bytes += size;
    if (entry->type == ENTRY_COMMAND) {
        replica_propose_applied(replica, index, size, outcome, revision);
    }
    return ERR_OK;
}

enum err replica_apply_run(
    struct replica *replica, struct run *run, uint32_t position, uint32_t count)
{
    for (uint32_t i = position; i < position + count; i++) {
        struct entry entry;
        uint64_t index = run_first_index(run) + i;
        enum err err;
        if (index <= replica->applied) {
            continue;
        }
        CHECK(index == replica->applied + 1); /* I-03 */
        run_entry(run, i, &entry);
        err = apply_one(replica, index, &entry);
        if (err != ERR_OK) {
            return err;
        }
    }
    return ERR_OK;
}

static bool has_more(const struct replica *replica)
{
    return !replica->is_stopped && !consensus_is_installing(replica->consensus) &&
           replica->applied < consensus_ready_index(replica->consensus);
}

/* The archive takes a run over without looking at its entries where it is told what is true behind
 * them. Members it must see. */
static void note_run(struct replica *replica, const struct run *run)
{
    struct archive_mark mark = {.index = replica->applied,
        .term = replica->applied_term,
        .chain = replica->chain,
        .revision_next = replica->revision_next};

    if (replica->configuration_index < run_first_index(run)) {
        store_note(replica->store, &mark);
    }
}

/* What is packed may be thousands of times as much as it looks. */
static bool may_take_long(const struct replica *replica, const struct entry *entry)
{
    return entry->type == ENTRY_COMMAND && entry->body.size >= ENTRY_SALT_SIZE &&
           (entry->body.size >= replica->options.long_size ||
               entry_header_kind(entry->header) == COMMAND_PACKED);
}

/* Whether the entry can be applied without keeping others waiting for long. */
static bool is_ready(const struct replica *replica, const struct entry *entry)
{
    const struct machine_ops *ops = replica->machine->ops;
    struct machine_entry machine_entry = {
        .index = replica->applied + 1, .revision = replica->revision_next};
    struct entry_header header;

    if (ops->is_ready == NULL || !may_take_long(replica, entry) ||
        entry_header_decode(entry->header, &header) != ERR_OK ||
        recent_find(replica->recent, &header.id) != NULL) {
        return true;
    }
    machine_entry.kind = header.kind;
    machine_entry.operations = header.operations;
    machine_entry.time_ms = header.time_ms;
    machine_entry.body =
        bytes_of(entry->body.base + ENTRY_SALT_SIZE, entry->body.size - ENTRY_SALT_SIZE);
    return ops->is_ready(replica->machine, &machine_entry);
}

/* Apply what one run in memory holds, at most `count_max` entries. */
static void apply_run(struct replica *replica, uint64_t count_max)
{
    uint64_t last = replica->applied + count_max;
    uint64_t ready = consensus_ready_index(replica->consensus);
    uint64_t first = replica->applied + 1;
    uint32_t position;
    AUTO(run_unref) struct run *run = store_find(replica->store, first, &position);

    if (run == NULL) {
        replica_stop(replica, ERR_CORRUPT, "entry %llu is committed but not in the store",
            (unsigned long long)first);
        return;
    }
    if (last > ready) {
        last = ready;
    }
    while (!replica->is_stopped && replica->applied < last && position < run_count(run)) {
        struct entry entry;
        run_entry(run, position, &entry);
        if (!is_ready(replica, &entry)) {
            replica->is_held = true;
            return;
        }
        position++;
        if (apply_one(replica, replica->applied + 1, &entry) == ERR_OK &&
            entry.type == ENTRY_CONFIGURATION) {
            consensus_commit_members(replica->consensus, replica->applied, entry.body);
        }
    }
    if (!replica->is_stopped && position == run_count(run)) {
        note_run(replica, run);
    }
}

void replica_apply(struct replica *replica)
{
    uint64_t before = replica->applied;

    /* Members that are committed are an input to consensus, which comes back here. */
    if (replica->is_applying || !replica->is_started) {
        return;
    }
    replica->is_applying = true;
    replica->is_held = false;
    while (
        !replica->is_held && has_more(replica) && replica->applied < before + REPLICA_APPLY_MAX) {
        apply_run(replica, before + REPLICA_APPLY_MAX - replica->applied);
    }
    replica->is_applying = false;
    if (replica->is_stopped) {
        return;
    }
    if (replica->applied > before) {
        store_commit(replica->store, replica->applied);
        replica_read_applied(replica);
        replica_change_advance(replica);
        replica_image_take(replica);
        replica->callbacks.on_applied(replica->data, replica->applied, replica->revision_next - 1);
    }
    if (has_more(replica)) {
        /* The rest is for the next turn, which must not wait for something to happen. */
        env_timer_start(replica->kick, replica->is_held ? HELD_MS : 0, 0);
    }
}
