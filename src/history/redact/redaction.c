/* SPDX-License-Identifier: Apache-2.0 */
#include "history/redact/redaction.h"

#include <stdlib.h>

#include "history/redact/redaction_impl.h"
#include "history/replay/redacted.h"

void redaction_init(struct redaction *redaction, const struct redaction_options *options)
{
    *redaction = (struct redaction){.options = *options,
        .copies.size_max = REDACTION_SIZE_MAX,
        .entries.size_max = REDACTION_SIZE_MAX,
        .masks.size_max = REDACTION_SIZE_MAX};
    value_set_init(&redaction->values, REDACTION_SIZE_MAX);
    value_set_init(&redaction->kept, REDACTION_SIZE_MAX);
    arena_init(&redaction->arena, REDACTION_SIZE_MAX);
}

void redaction_deinit(struct redaction *redaction)
{
    buffer_deinit(&redaction->copies);
    buffer_deinit(&redaction->entries);
    buffer_deinit(&redaction->masks);
    value_set_deinit(&redaction->values);
    value_set_deinit(&redaction->kept);
    arena_deinit(&redaction->arena);
}

/* Scan again, excluding the live objects that still contain a value to redact. */
static enum err leave_out_live(struct redaction *redaction)
{
    const struct redaction_copy *copies = (const void *)redaction->copies.base;

    for (size_t i = 0; i < redaction->copies.size / sizeof *copies; i++) {
        enum err err = copies[i].place == REDACTION_LIVE
                           ? value_set_add(&redaction->kept, copies[i].key)
                           : ERR_OK;

        if (err != ERR_OK) {
            return err;
        }
    }
    if (redaction->kept.values.count == 0) {
        return ERR_OK;
    }
    buffer_clear(&redaction->copies);
    buffer_clear(&redaction->entries);
    buffer_clear(&redaction->masks);
    arena_reset(&redaction->arena);
    return redaction_scan(redaction);
}

static enum err explain(enum err err, struct error *error)
{
    switch (err) {
    case ERR_OK:
        return err;
    case ERR_BUSY:
        return error_set(error, err,
            "the server has not finished an earlier redaction of the same entries: try again");
    case ERR_TOO_MANY:
        return error_set(error, err,
            "the values are in more than %d entries, the limit of one redaction: name fewer values",
            REDACTION_ENTRIES_MAX);
    case ERR_TOO_BIG:
        return error_set(error, err,
            "the values or their copies take more than %u MiB, the limit of one redaction: name "
            "fewer values",
            REDACTION_SIZE_MAX >> 20);
    default:
        return error->code != ERR_OK
                   ? err
                   : error_set(error, err, "cannot search the log: %s", err_text(err));
    }
}

static int compare_entries(const void *a, const void *b)
{
    const struct redaction_entry *first = a, *second = b;

    return (first->index > second->index) - (first->index < second->index);
}

enum err redaction_plan(struct redaction *redaction, struct error *error)
{
    const struct bytes value = redaction->options.value;
    enum err err = value.size > 0 ? value_set_add(&redaction->values, value)
                                  : redaction_select(redaction, error);

    if (err != ERR_OK) {
        return explain(err, error);
    }
    if (!redaction_may_show(redaction, bytes_of_string(REDACTED_VALUE))) {
        return error_set(
            error, ERR_INVALID, "the value is part of the placeholder %s", REDACTED_VALUE);
    }
    err = redaction_scan(redaction);
    if (err == ERR_OK && redaction->options.keeps_live) {
        err = leave_out_live(redaction);
    }
    if (err != ERR_OK) {
        return explain(err, error);
    }
    if (redaction->entries.size > 0) {
        qsort(redaction->entries.base, redaction->entries.size / sizeof(struct redaction_entry),
            sizeof(struct redaction_entry), compare_entries);
    }
    return ERR_OK;
}

bool redaction_may_show(struct redaction *redaction, struct bytes text)
{
    const struct value_search search = {
        .values = &redaction->values, .mode = VALUE_SET_NEVER, .gunzip = redaction->options.gunzip};

    return !redaction_is_specific(redaction) || value_search_run(&search, text) != ERR_OK;
}
