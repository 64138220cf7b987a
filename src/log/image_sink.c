/* SPDX-License-Identifier: Apache-2.0 */
#include "log/image_sink.h"

#define RECENT_SIZE_MAX ((uint64_t)RECENT_MAX * 64 + 1024)

void image_sink_init(struct image_sink *sink)
{
    *sink = (struct image_sink){0};
    buffer_init(&sink->recent, RECENT_SIZE_MAX);
}

void image_sink_deinit(struct image_sink *sink, struct machine *machine)
{
    if (sink->is_begun) {
        machine->ops->install_abort(machine);
    }
    buffer_deinit(&sink->recent);
    *sink = (struct image_sink){0};
}

static struct bytes feed_head(struct image_sink *sink, struct bytes chunk)
{
    while (sink->head_size < sizeof sink->head && chunk.size > 0) {
        sink->head[sink->head_size++] = *chunk.base;
        chunk = bytes_of(chunk.base + 1, chunk.size - 1);
        if (sink->head_size == sizeof sink->head) {
            sink->recent_size = bytes_get_u64(sink->head);
        }
    }
    return chunk;
}

enum err image_sink_feed(
    struct image_sink *sink, struct machine *machine, struct bytes chunk, struct error *error)
{
    enum err err;

    if (!sink->is_begun) {
        err = machine->ops->install_begin(machine);
        if (err != ERR_OK) {
            return error_set(
                error, err, "cannot load a snapshot into the state: %s", err_text(err));
        }
        sink->is_begun = true;
    }
    chunk = feed_head(sink, chunk);
    if (sink->head_size == sizeof sink->head && sink->recent.size < sink->recent_size) {
        uint64_t missing = sink->recent_size - sink->recent.size;
        size_t size = chunk.size < missing ? chunk.size : (size_t)missing;
        if (sink->recent_size > RECENT_SIZE_MAX) {
            return error_set(error, ERR_CORRUPT, "the snapshot declares too many recent commands");
        }
        err = buffer_append(&sink->recent, chunk.base, size);
        if (err != ERR_OK) {
            return error_set(error, err, "cannot buffer the snapshot's recent commands");
        }
        chunk = bytes_of(chunk.base + size, chunk.size - size);
    }
    return chunk.size == 0 ? ERR_OK : machine->ops->install_feed(machine, chunk, error);
}

enum err image_sink_finish(
    struct image_sink *sink, struct machine *machine, struct recent *recent, struct error *error)
{
    enum err err;

    if (sink->head_size != sizeof sink->head || sink->recent.size != sink->recent_size) {
        return error_set(error, ERR_CORRUPT, "the snapshot is truncated");
    }
    err = recent_decode(recent, buffer_bytes(&sink->recent));
    if (err != ERR_OK) {
        return error_set(
            error, err, "cannot load the snapshot's recent commands: %s", err_text(err));
    }
    sink->is_begun = false;
    return machine->ops->install_finish(machine, error);
}
