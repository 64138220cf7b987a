/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the watermark current. It is written after every flush of the journal, but itself flushed
 * only for a new term, vote, journal file or repair state. A group commit thus stays one flush.
 */
#include "log/store_impl.h"

static struct log_position position_in(const struct run *run, uint32_t position)
{
    struct entry entry;

    run_entry(run, position, &entry);
    return (struct log_position){.term = entry.term, .index = run_first_index(run) + position};
}

struct log_position store_position(const struct store *store)
{
    const struct store_tail_item *item;

    if (store->tail.count == 0) {
        return (struct log_position){.term = store->mark.term, .index = store->mark.index};
    }
    item = store_tail_at(&store->tail, store->tail.count - 1);
    return position_in(item->run, item->count - 1);
}

const struct repair_state *store_repair_state(const struct store *store)
{
    return &store->watermark.repair;
}

/* -- Group commits ----------------------------------------------------------------------------- */

void store_watermark_prepare(struct store *store)
{
    struct store_flush *flush = &store->flush;
    struct watermark *next = &flush->watermark;
    struct journal_position position;
    uint32_t slot;

    *next = store->watermark;
    next->last = store_position(store);
    flush->syncs_watermark = store->is_watermark_due;
    store->is_watermark_due = false;
    if (!flush->has_record) {
        return;
    }
    for (struct list *link = flush->writes.next; link != &flush->writes; link = link->next) {
        const struct store_write *write = LIST_ITEM(link, struct store_write, link);

        if (write->result == ERR_OK && write->held != NULL) {
            next->last = position_in(write->held, run_count(write->held) - 1);
        }
        if (write->result == ERR_OK && write->has_vote) {
            next->term = write->term;
            next->voted_for = write->voted_for;
        }
    }
    position = journal_batch_position(store->journal);
    slot = journal_place(store->journal, &position).slot;
    next->sequence = position.sequence;
    flush->syncs_watermark |= slot != store->watermark_slot ||
                              next->term != store->watermark.term ||
                              next->voted_for != store->watermark.voted_for;
    store->watermark_slot = slot;
}

/* A full disk is no reason to refuse a write that the journal has taken. */
static enum err write_file(struct store *store, const struct watermark *watermark, bool is_durable)
{
    enum err err = store->watermark_file == NULL
                       ? ERR_OK
                       : watermark_write(store->watermark_file, watermark, is_durable);

    return err == ERR_NO_SPACE ? ERR_OK : err;
}

enum err store_watermark_write(struct store *store)
{
    const struct store_flush *flush = &store->flush;

    if (!flush->has_record && !flush->syncs_watermark) {
        return ERR_OK;
    }
    return write_file(store, &flush->watermark, flush->syncs_watermark) == ERR_OK ? ERR_OK : ERR_IO;
}

void store_watermark_written(struct store *store)
{
    const struct watermark *written = &store->flush.watermark;

    store->watermark.sequence = written->sequence;
    store->watermark.term = written->term;
    store->watermark.voted_for = written->voted_for;
    store->watermark.last = written->last;
}

/* -- Start and stop ---------------------------------------------------------------------------- */

enum err store_watermark_save(struct store *store, struct error *error)
{
    enum err err = ERR_OK;

    if (store->watermark_file == NULL) {
        err = watermark_open(store->env, store->dir, &store->watermark_file, NULL);
    }
    if (err == ERR_OK) {
        err = watermark_write(store->watermark_file, &store->watermark, true);
    }
    /* A server starts on a full disk, unless it would forget a loss. */
    if (err == ERR_OK || (err == ERR_NO_SPACE && !log_loss_exists(&store->watermark.repair.loss))) {
        return ERR_OK;
    }
    return error_set(error, err, "%s/watermark: %s", store->dir, err_text(err));
}

/* If this fails, the next start treats the stop as a crash. */
void store_watermark_close(struct store *store)
{
    store->watermark.last = store_position(store);
    store->watermark.is_closed = true;
    (void)write_file(store, &store->watermark, true);
}
