/* SPDX-License-Identifier: Apache-2.0 */
#include "record/chapter_shelf.h"

#include "base/auto.h"

static enum err get_head(
    const struct recall_log *log, uint64_t index, struct chapter_head *out_head)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = ARCHIVE_SHELF_PART};
    enum err err = log->ops->shelf_get(log->archive, index, 0, &encoded);

    if (err == ERR_OK) {
        err = chapter_head_decode(buffer_bytes(&encoded), out_head);
    }
    return err == ERR_OK && out_head->index != index ? ERR_CORRUPT : err;
}

/* A chapter before this one leads to entries that are gone. */
static enum err find_floor(const struct recall_log *log, uint64_t *out_index)
{
    struct archive_floor floor;
    enum err err = log->ops->get_floor(log->archive, &floor);

    *out_index = err == ERR_OK ? floor.index - 1 : 0;
    return err;
}

enum err chapter_shelf_last(
    const struct recall_log *log, uint64_t index, struct chapter_head *out_head)
{
    uint64_t first = 0;
    uint64_t at = 0;
    enum err err = find_floor(log, &first);

    if (err == ERR_OK) {
        err = log->ops->shelf_find(log->archive, index, &at);
    }
    if (err == ERR_OK && at < first) {
        err = ERR_NOT_FOUND;
    }
    return err == ERR_OK ? get_head(log, at, out_head) : err;
}

enum err chapter_shelf_next(
    const struct recall_log *log, uint64_t index, struct chapter_head *out_head)
{
    uint64_t at = 0;
    enum err err = log->ops->shelf_next(log->archive, index, &at);

    return err == ERR_OK ? get_head(log, at, out_head) : err;
}

enum err chapter_shelf_first(const struct recall_log *log, struct chapter_head *out_head)
{
    uint64_t first = 0;
    enum err err = find_floor(log, &first);

    return err == ERR_OK ? chapter_shelf_next(log, first, out_head) : err;
}

enum err chapter_shelf_as_of(
    const struct recall_log *log, uint64_t time_ms, struct chapter_head *out_head)
{
    struct chapter_head head;
    uint64_t end; /* Chapters from here on are too late. */
    enum err err = chapter_shelf_first(log, out_head);

    if (err == ERR_OK && out_head->time_ms > time_ms) {
        err = ERR_NOT_FOUND;
    }
    if (err == ERR_OK) {
        err = chapter_shelf_last(log, UINT64_MAX - 1, &head);
    }
    if (err != ERR_OK) {
        return err;
    }
    end = head.index + 1;
    while (err == ERR_OK && end - out_head->index > 1) {
        err = chapter_shelf_last(log, out_head->index + (end - out_head->index) / 2, &head);
        if (err == ERR_OK && head.index == out_head->index) {
            /* None in this half. */
            err = chapter_shelf_next(log, head.index + 1, &head);
            if (err == ERR_NOT_FOUND || (err == ERR_OK && head.index >= end)) {
                return ERR_OK;
            }
        }
        if (err == ERR_OK && head.time_ms <= time_ms) {
            *out_head = head;
        } else {
            end = head.index;
        }
    }
    return err;
}

enum err chapter_shelf_piece(const struct recall_log *log, const struct chapter_head *head,
    uint32_t number, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer packed = {.size_max = ARCHIVE_SHELF_PART};
    enum err err = log->ops->shelf_get(log->archive, head->index, number + 1, &packed);

    if (err == ERR_OK) {
        err = chapter_unpack(buffer_bytes(&packed), out);
    }
    return err == ERR_NOT_FOUND ? ERR_GONE : err;
}

enum err chapter_shelf_guide(
    const struct recall_log *log, const struct chapter_head *head, struct chapter_guide *out_guide)
{
    enum err err;

    out_guide->encoded.size_max = ARCHIVE_SHELF_PART;
    err = log->ops->shelf_get(log->archive, head->index, head->pieces + 1, &out_guide->encoded);
    if (err == ERR_OK || err == ERR_NOT_FOUND) {
        err = chapter_guide_decode(out_guide, head->pieces);
    }
    return err == ERR_MALFORMED ? ERR_CORRUPT : err;
}
