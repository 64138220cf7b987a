/* SPDX-License-Identifier: Apache-2.0 */
#include "log/replica_impl.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/trace.h"

enum { RESTORE_READ_SIZE = 4 << 20 };

enum err replica_adopt_image(
    struct replica *replica, const struct archive_image *image, struct bytes configuration)
{
    replica->applied = image->index;
    replica->applied_term = image->term;
    replica->chain = image->chain;
    chain_check_add(replica->chains, image->index, &image->chain);
    replica->revision_next = image->revision_next;
    replica->image_index = image->index;
    replica->image_size = image->size;
    replica->image_bytes = replica->applied_bytes;
    replica->image_ms = env_now_ms(replica->env);
    replica->configuration_index = image->configuration_index;
    buffer_clear(&replica->configuration);
    return buffer_append(&replica->configuration, configuration.base, configuration.size);
}

/* -- Steps of the start ------------------------------------------------------------------------ */

static void read_chunk(struct replica *replica);
static void read_entries(struct replica *replica);

/* Stop because the archive cannot be read. The store says what happens next. */
static void stop_damaged(struct replica *replica, const char *what, uint64_t index)
{
    struct error error = {0};
    char text[64];

    snprintf(text, sizeof text, "%s %llu", what, (unsigned long long)index);
    store_report_damage(replica->store, text, &error);
    replica_stop(replica, error.code, "%s", error.text);
}

static enum err keep_run(struct replica *replica, struct run *run)
{
    size_t size = (replica->restore.runs_count + 1) * sizeof(struct run *);
    struct run **runs = realloc(replica->restore.runs, size);

    if (runs == NULL) {
        return ERR_NO_MEMORY;
    }
    replica->restore.runs = runs;
    runs[replica->restore.runs_count++] = run_ref(run);
    return ERR_OK;
}

/* What consensus is to start with: terms and members. Other bytes are not kept, there may be more
 * of them than memory. */
static enum err collect(struct replica *replica, struct run *run)
{
    bool has_members = false;

    for (uint32_t i = 0; i < run_count(run); i++) {
        uint64_t next = replica->restore.start.image.index + 1 + replica->restore.count;
        struct entry entry;
        enum err err;
        if (run_first_index(run) + i != next) {
            continue;
        }
        run_entry(run, i, &entry);
        if (entry.type == ENTRY_CONFIGURATION) {
            has_members = true;
        } else {
            entry.body = bytes_of(NULL, 0);
        }
        err = consensus_load(replica->consensus, &entry);
        if (err != ERR_OK) {
            return err;
        }
        replica->restore.count++;
    }
    return has_members ? keep_run(replica, run) : ERR_OK;
}

static enum err start_consensus(struct replica *replica, struct error *error)
{
    const struct store_start *start = &replica->restore.start;
    enum err err;

    replica->image_index = start->image.index;
    err = consensus_start(replica->consensus, start->term, start->voted_for, &start->image,
        buffer_bytes(&replica->restore.chunk), error);
    if (err != ERR_OK) {
        return err;
    }
    replica->is_started = true;
    consensus_settle(replica->consensus, replica->applied);
    if (replica->configuration_index != 0) {
        consensus_commit_members(replica->consensus, replica->configuration_index,
            buffer_bytes(&replica->configuration));
    }
    store_commit(replica->store, replica->applied);
    return ERR_OK;
}

static void start(struct replica *replica)
{
    struct error error = {0};
    enum err err = ERR_OK;

    CHECK(replica->applied >= replica->restore.start.mark.index);
    for (size_t i = 0; i < replica->restore.start.tail_count && err == ERR_OK; i++) {
        err = collect(replica, replica->restore.start.tail[i]);
    }
    if (err != ERR_OK) {
        error_set(&error, err, "cannot load the journal's entries: %s", err_text(err));
    } else {
        err = start_consensus(replica, &error);
    }
    if (err != ERR_OK) {
        replica_stop(replica, error.code, "%s", error.text);
        return;
    }
    replica_restore_free(replica);
    replica->restore.last = consensus_commit_index(replica->consensus);
    replica_apply(replica);
}

static void on_entries_read(struct store_read *read, enum err result)
{
    struct replica *replica = LIST_ITEM(read, struct replica, restore.read);
    struct run *run = read->run;
    enum err err = result;

    read->run = NULL;
    if (!replica_returned(replica)) {
        run_unref(&run);
        return;
    }
    if (err == ERR_CORRUPT) {
        if (!replica_repair_begin_start(replica)) {
            stop_damaged(replica, "reading from entry", replica->applied + 1);
        }
        return;
    }
    if (err == ERR_OK) {
        err = collect(replica, run);
    }
    if (err == ERR_OK) {
        err = replica_apply_run(replica, run, 0, run_count(run));
    }
    run_unref(&run);
    if (err != ERR_OK) {
        replica_stop(replica, err, "cannot read archived entry %llu: %s",
            (unsigned long long)replica->applied + 1, err_text(err));
        return;
    }
    read_entries(replica);
}

/* Entries behind the image that are in the archive are committed: apply them. consensus gets their
 * terms, so that they can be sent as entries. */
static void read_entries(struct replica *replica)
{
    uint64_t last = replica->restore.start.mark.index;

    if (replica->applied >= last) {
        start(replica);
        return;
    }
    replica->restore.read = (struct store_read){.index = replica->applied + 1,
        .count_max = RUN_ENTRIES_MAX,
        .size_max = RESTORE_READ_SIZE,
        .on_read = on_entries_read};
    if (last - replica->applied < RUN_ENTRIES_MAX) {
        replica->restore.read.count_max = (uint32_t)(last - replica->applied);
    }
    replica->pending++;
    store_read(replica->store, &replica->restore.read);
}

static enum err get_image(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct replica *replica = LIST_ITEM(job, struct replica, restore.job);
    struct archive_image image;
    enum err err = ops->image_get(archive, &image, &replica->restore.chunk);

    return err == ERR_OK && image.index != replica->restore.start.image.index ? ERR_CORRUPT : err;
}

static void on_image_got(struct store_job *job, enum err result)
{
    struct replica *replica = LIST_ITEM(job, struct replica, restore.job);
    struct error error = {0};

    if (!replica_returned(replica)) {
        return;
    }
    if (result == ERR_CORRUPT) {
        stop_damaged(replica, "loading the snapshot at entry", replica->restore.start.image.index);
        return;
    }
    if (result == ERR_OK) {
        result =
            image_sink_finish(&replica->restore.sink, replica->machine, replica->recent, &error);
    } else {
        error_set(&error, result, "%s", err_text(result));
    }
    if (result == ERR_OK) {
        result = replica_adopt_image(
            replica, &replica->restore.start.image, buffer_bytes(&replica->restore.chunk));
    }
    if (result != ERR_OK) {
        replica_stop(replica, result, "cannot load the snapshot at entry %llu: %s",
            (unsigned long long)replica->restore.start.image.index, error.text);
        return;
    }
    read_entries(replica);
}

static enum err get_chunk(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct replica *replica = LIST_ITEM(job, struct replica, restore.job);

    return ops->image_read(archive, replica->restore.start.image.index, replica->restore.offset,
        &replica->restore.chunk);
}

static void on_chunk_got(struct store_job *job, enum err result)
{
    struct replica *replica = LIST_ITEM(job, struct replica, restore.job);
    struct error error = {0};

    if (!replica_returned(replica)) {
        return;
    }
    if (result == ERR_OK && replica->restore.chunk.size == 0) {
        result = ERR_CORRUPT;
    }
    if (result == ERR_CORRUPT) {
        stop_damaged(replica, "loading the snapshot at entry", replica->restore.start.image.index);
        return;
    }
    if (result == ERR_OK) {
        result = image_sink_feed(&replica->restore.sink, replica->machine,
            buffer_bytes(&replica->restore.chunk), &error);
    } else {
        error_set(&error, result, "%s", err_text(result));
    }
    if (result != ERR_OK) {
        replica_stop(replica, result, "cannot load the snapshot at entry %llu: %s",
            (unsigned long long)replica->restore.start.image.index, error.text);
        return;
    }
    replica->restore.offset += replica->restore.chunk.size;
    read_chunk(replica);
}

static void read_chunk(struct replica *replica)
{
    bool is_complete = replica->restore.offset >= replica->restore.start.image.size;

    buffer_clear(&replica->restore.chunk);
    replica->restore.job = is_complete
                               ? (struct store_job){.run = get_image, .on_done = on_image_got}
                               : (struct store_job){.run = get_chunk, .on_done = on_chunk_got};
    replica->pending++;
    store_submit(replica->store, &replica->restore.job, false);
}

void replica_restore_resume(struct replica *replica)
{
    read_entries(replica);
}

void replica_restore_free(struct replica *replica)
{
    struct restore *restore = &replica->restore;

    for (size_t i = 0; i < restore->runs_count; i++) {
        run_unref(&restore->runs[i]);
    }
    free(restore->runs);
    restore->runs = NULL;
    restore->runs_count = 0;
    store_start_deinit(&restore->start);
    buffer_deinit(&restore->chunk);
    image_sink_deinit(&restore->sink, replica->machine);
}

void replica_restore(struct replica *replica)
{
    image_sink_init(&replica->restore.sink);
    if (replica->restore.start.image.index != 0) {
        read_chunk(replica);
    } else {
        read_entries(replica);
    }
}
