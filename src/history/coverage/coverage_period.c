/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves the period of a question, and finds the restores that discarded changes of it. */
#include "history/coverage/coverage_impl.h"

#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "history/replay/entries/marker.h"
#include "state/incarnation_key.h"

static enum err locate(
    const struct coverage *coverage, const struct when *when, struct past_point *out_point)
{
    const uint64_t now_ms = coverage->question.now_ms;

    TRY(past_find(coverage->question.log, when, out_point));
    if (when->revision == 0 && when->time_ms == UINT64_MAX) {
        out_point->time_ms = out_point->time_ms > now_ms ? out_point->time_ms : now_ms;
    } else if (when->revision == 0) {
        out_point->time_ms = when->time_ms < now_ms ? when->time_ms : now_ms;
    }
    return ERR_OK;
}

enum err coverage_find_period(const struct coverage *coverage, const struct when *from,
    const struct when *to, struct coverage_period *out_period)
{
    const struct coverage_start *start = &coverage->start;
    struct coverage_period period = {.to.time_ms = coverage->question.now_ms};
    const enum err err = from != NULL ? locate(coverage, from, &period.from) : ERR_GONE;

    if (err == ERR_GONE) {
        period.starts_earlier = true;
        period.from = (struct past_point){
            .index = start->index, .revision = start->revision, .time_ms = start->time_ms};
    } else {
        TRY(err);
        period.starts_at_time = from->revision == 0;
    }
    if (to != NULL) {
        TRY(locate(coverage, to, &period.to));
        period.ends_at_time = to->revision == 0;
    }
    *out_period = period;
    return ERR_OK;
}

/* -- Restores ---------------------------------------------------------------------------------- */

/*
 * A restore writes entries that only use up the revisions which the lost changes may have had, and
 * then the entry that sets the incarnation (cli/recovery/lockout.h). A recovery writes the last.
 */
struct write {
    uint64_t index, revision, time_ms; /* `revision` is the entry's last. */
    bool is_restore, is_recovery;
};

static enum err on_entry(void *data, const struct archive_entry *entry)
{
    struct entry_header header;
    bool is_server;

    if (entry->operations == 0) {
        return ERR_OK;
    }
    if (entry_header_decode(entry->entry.header, &header) != ERR_OK) {
        return ERR_CORRUPT;
    }
    is_server = text_is(header.actor.user, MARKER_SERVER) && text_is(header.actor.method, "server");
    *(struct write *)data = (struct write){.index = entry->index,
        .revision = entry->revision + entry->operations - 1,
        .time_ms = header.time_ms,
        .is_restore = is_server && text_is(header.actor.command, "reckon restore"),
        .is_recovery = is_server && text_is(header.actor.command, "reckon recover")};
    return ERR_CANCELED;
}

/* The first entry from `first` to `last` that has revisions; zeroed if none is retained. */
static enum err read_write(
    const struct past_log *log, uint64_t first, uint64_t last, struct write *out_write)
{
    enum err err;

    *out_write = (struct write){0};
    err = past_log_read_to(log, first, last, on_entry, out_write);
    return err == ERR_CANCELED || err == ERR_GONE ? ERR_OK : err;
}

/* Describe the restore or recovery to which `write` belongs. */
static enum err describe_restore(
    const struct past_log *log, const struct write *write, struct coverage_restore *out_restore)
{
    struct coverage_start start;
    struct write last = {0};

    TRY(coverage_start_find(log, &start));
    for (uint64_t index = write->index - 1;
         index > start.index && (last.index == 0 || last.is_restore); index--) {
        TRY(read_write(log, index, index, &last));
    }
    if (last.index == 0 || last.is_restore) {
        last = (struct write){.revision = start.revision, .time_ms = start.time_ms};
    }
    *out_restore = (struct coverage_restore){.time_ms = write->time_ms,
        .last_revision = last.revision,
        .last_ms = last.time_ms,
        .is_recovery = write->is_recovery};
    return ERR_OK;
}

enum err coverage_find_restore(const struct past_log *log, const struct past_point *point,
    bool is_time, struct coverage_restore *out_restore)
{
    struct write next, own = {0};

    *out_restore = (struct coverage_restore){0};
    TRY(read_write(log, point->index + 1, UINT64_MAX, &next));
    if (!next.is_restore && !next.is_recovery) {
        return ERR_OK;
    }
    /* The last revision before a restore is an exact state. Those that it used up are not. */
    if (!is_time) {
        TRY(read_write(log, point->index, point->index, &own));
    }
    return is_time || own.is_restore ? describe_restore(log, &next, out_restore) : ERR_OK;
}

void coverage_add_restore(struct coverage *coverage, const struct coverage_restore *restore)
{
    struct tree *tree = &coverage->tree;
    struct doc time, last;

    if (restore->time_ms == 0) {
        return;
    }
    time = coverage_time(tree, restore->time_ms);
    last = coverage_time(tree, restore->last_ms);
    if (tree->err != ERR_OK) {
        return;
    }
    coverage_add_interval(coverage, COVERAGE_RESTORE,
        tree_format(tree,
            "the cluster was %s at %.*s, so any changes between revision %llu, %.*s, and then are "
            "missing",
            restore->is_recovery ? "recovered from one server" : "restored from a backup",
            TEXT_OF(doc_bytes(&time)), (unsigned long long)restore->last_revision,
            TEXT_OF(doc_bytes(&last))),
        restore->last_ms, restore->time_ms);
}

enum err coverage_check_state(
    struct coverage *coverage, const struct past_point *point, bool is_time)
{
    struct coverage_restore restore;

    TRY(coverage_find_restore(coverage->question.log, point, is_time, &restore));
    coverage_add_restore(coverage, &restore);
    return ERR_OK;
}

static enum err on_incarnation_changed(void *data, const struct past_change *change)
{
    struct coverage *coverage = data;
    struct coverage_restore restore;
    struct write write;

    TRY(read_write(coverage->question.log, change->index, change->index, &write));
    if (write.is_restore || write.is_recovery) {
        TRY(describe_restore(coverage->question.log, &write, &restore));
        coverage_add_restore(coverage, &restore);
    }
    return ERR_OK;
}

static enum err check_restores(struct coverage *coverage, const struct coverage_period *period)
{
    const struct view *types = coverage->question.types;
    const struct object_key key = incarnation_key();
    const struct object *last = types != NULL ? view_get(types, &key) : NULL;
    struct object_key_bytes encoded;
    struct past_walk walk = {.after = period->from.revision,
        .to = period->to.revision,
        .on_change = on_incarnation_changed,
        .on_partial = past_use_known_fields,
        .data = coverage};

    /* This spares nearly every query a second walk. */
    if (types != NULL && (last == NULL || object_revision(last) <= walk.after)) {
        return ERR_OK;
    }
    CHECK(object_key_encode(&key, &encoded) == ERR_OK);
    walk.scope.key = object_key_bytes_of(&encoded);
    return walk.to == 0 || walk.after < walk.to ? past_changes(coverage->question.log, &walk)
                                                : ERR_OK;
}

enum err coverage_check_period(struct coverage *coverage, const struct coverage_period *period)
{
    TRY(coverage_check_result(coverage, period));
    return check_restores(coverage, period);
}

enum err coverage_check_result(struct coverage *coverage, const struct coverage_period *period)
{
    if (period->starts_earlier) {
        coverage_add_earlier(coverage, "part of the period is ");
    }
    coverage_check_gaps(coverage, period);
    coverage_check_resources(coverage);
    return period->to.revision != 0
               ? coverage_check_state(coverage, &period->to, period->ends_at_time)
               : ERR_OK;
}
