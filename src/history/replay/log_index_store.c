/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/log_index_store.h"

#include "base/auto.h"

void log_index_store_deinit(struct log_index_store *shelf)
{
    buffer_deinit(&shelf->read);
}

/* ERR_NOT_FOUND also where retention has just taken it, or it is damaged: the log knows all that
 * it does. */
static enum err read_part(struct log_index_store *shelf, size_t offset, size_t size)
{
    const struct past_log *log = shelf->log;
    enum err err = ERR_NOT_FOUND;

    buffer_clear(&shelf->read);
    shelf->read.size_max = ARCHIVE_CATALOG_MAX;
    if (log->ops->catalog_get != NULL) {
        err = log->ops->catalog_get(log->archive, shelf->last, offset, size, &shelf->read);
    }
    return err == ERR_CORRUPT ? ERR_NOT_FOUND : err;
}

enum err log_index_store_open(struct log_index_store *shelf, uint64_t index)
{
    enum err err;

    if (shelf->last == catalog_last(index)) {
        return ERR_OK;
    }
    shelf->last = catalog_last(index);
    shelf->has_body = false;
    err = read_part(shelf, 0, LOG_INDEX_HEAD_SIZE);
    shelf->is_there = err == ERR_OK &&
                      log_index_head_decode(buffer_bytes(&shelf->read), &shelf->head) == ERR_OK &&
                      shelf->head.last == shelf->last;
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err log_index_store_find(struct log_index_store *shelf, enum log_index_word word,
    struct bytes text, uint32_t *out_blocks)
{
    uint32_t term = log_index_term(word, text);
    size_t offset, size;
    enum err err = ERR_NOT_FOUND;

    if (shelf->is_there) {
        log_index_locate(&shelf->head, term, &offset, &size);
        err = read_part(shelf, offset, size);
    }
    *out_blocks = err == ERR_OK ? log_index_find(&shelf->head, buffer_bytes(&shelf->read), term)
                                : LOG_INDEX_ALL;
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err open_body(struct log_index_store *shelf, uint64_t index)
{
    enum err err = log_index_store_open(shelf, index);

    if (err != ERR_OK || shelf->has_body) {
        return err;
    }
    err = shelf->is_there ? read_part(shelf, LOG_INDEX_HEAD_SIZE, LOG_INDEX_BODY_SIZE)
                          : ERR_NOT_FOUND;
    if (err == ERR_OK) {
        err = log_index_body_decode(buffer_bytes(&shelf->read), &shelf->body);
    }
    shelf->has_body = err == ERR_OK;
    return err;
}

enum err log_index_store_effect(struct log_index_store *shelf, uint64_t index, bool *out_has_effect)
{
    enum err err = open_body(shelf, index);

    if (err == ERR_OK) {
        *out_has_effect = log_index_has_effect(&shelf->body, index);
    }
    return err;
}

enum err log_index_store_block(
    struct log_index_store *shelf, uint64_t index, struct log_index_block *out_block)
{
    enum err err = open_body(shelf, index);

    if (err == ERR_OK) {
        *out_block = shelf->body.blocks[log_index_block(index)];
    }
    return err;
}

enum err log_index_store_read(const struct past_log *log, enum log_index_word word, uint64_t first,
    uint64_t last, archive_entry_fn on_entry, void *data)
{
    AUTO(log_index_store_deinit) struct log_index_store shelf = {.log = log};
    enum err err = ERR_OK;

    for (; err == ERR_OK && first <= last; first = catalog_last(first) + 1) {
        uint32_t blocks = 0;

        err = log_index_store_open(&shelf, first);
        if (err == ERR_OK) {
            err = log_index_store_find(&shelf, word, bytes_of(NULL, 0), &blocks);
        }
        if (err == ERR_OK && blocks != 0) {
            err =
                past_log_read_to(log, first, shelf.last < last ? shelf.last : last, on_entry, data);
        }
    }
    return err;
}

enum err log_index_store_pass(const struct past_log *log, const struct log_index_stretch *bound,
    struct log_index_stretch *stretch)
{
    AUTO(log_index_store_deinit) struct log_index_store shelf = {.log = log};
    enum err err;

    while ((err = open_body(&shelf, stretch->index + 1)) == ERR_OK) {
        const struct log_index_block *block =
            &shelf.body.blocks[log_index_block(stretch->index + 1)];
        uint64_t end = stretch->index / LOG_INDEX_BLOCK * LOG_INDEX_BLOCK + LOG_INDEX_BLOCK;

        if (end > bound->index || past_log_is_behind(log, end) ||
            block->revision > bound->revision || block->time_ms > bound->time_ms) {
            return ERR_OK;
        }
        stretch->size += block->size * (end - stretch->index) / LOG_INDEX_BLOCK;
        stretch->index = end;
        stretch->revision = block->revision;
        stretch->time_ms = block->time_ms > stretch->time_ms ? block->time_ms : stretch->time_ms;
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}
