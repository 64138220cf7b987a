/* SPDX-License-Identifier: Apache-2.0 */
#include "log/assembler.h"

#include <stdlib.h>

#include "base/check.h"

void assembler_init(struct assembler *assembler)
{
    /* A joining server is who may send least. */
    *assembler = (struct assembler){.sender = FRAME_FROM_JOINER, .is_greeting = true};
}

void assembler_greeted(struct assembler *assembler, enum frame_sender sender)
{
    CHECK(!assembler_is_waiting(assembler));
    assembler->sender = sender;
    assembler->is_greeting = false;
}

void assembler_deinit(struct assembler *assembler)
{
    frame_deinit(&assembler->frame);
    *assembler = (struct assembler){0};
}

/* The head is complete: judge it. Where the payload is whole in `chunk` the frame borrows it, else
 * make room for it. */
static enum err begin_frame(struct assembler *assembler, struct bytes *chunk, struct error *error)
{
    enum frame_type type;
    size_t size;
    enum err err = frame_check_head(assembler->head, assembler->sender, &type, &size);
    const char *name = frame_name(assembler->head[4]);

    if (err == ERR_OK && (type == FRAME_HELLO) != assembler->is_greeting) {
        err = ERR_PROTOCOL;
    }
    if (err != ERR_OK) {
        return error_set(error, err, "%s frame (type %u, size %u) %s",
            name != NULL ? name : "unknown", assembler->head[4], bytes_get_u32(assembler->head),
            err == ERR_TOO_BIG ? "exceeds its size limit"
                               : "is not allowed from this sender or at this point");
    }
    assembler->frame = (struct frame){.type = type, .size = size};
    assembler->is_inside = true;
    assembler->filled = 0;
    if (size <= chunk->size) {
        assembler->frame.base = (uint8_t *)(uintptr_t)chunk->base;
        assembler->frame.is_borrowed = true;
        assembler->filled = size;
        *chunk = bytes_of(chunk->base + size, chunk->size - size);
        return ERR_OK;
    }
    assembler->frame.base = malloc(size);
    if (assembler->frame.base == NULL) {
        return error_set(error, ERR_NO_MEMORY, "%s frame of %zu bytes", name, size);
    }
    return ERR_OK;
}

static bool finish_frame(struct assembler *assembler, struct frame *out_frame)
{
    if (assembler->filled < assembler->frame.size) {
        return false;
    }
    *out_frame = assembler->frame;
    assembler->frame = (struct frame){0};
    assembler->is_inside = false;
    assembler->filled = 0;
    return true;
}

/* Move up to `wanted` bytes off the front of `chunk`. */
static size_t move_bytes(uint8_t *to, size_t wanted, struct bytes *chunk)
{
    size_t size = wanted < chunk->size ? wanted : chunk->size;

    if (size > 0) {
        memcpy(to, chunk->base, size);
        chunk->base += size;
        chunk->size -= size;
    }
    return size;
}

enum err assembler_take(struct assembler *assembler, struct bytes *chunk, struct frame *out_frame,
    bool *out_is_whole, struct error *error)
{
    *out_is_whole = false;
    if (!assembler->is_inside) {
        assembler->filled += move_bytes(
            assembler->head + assembler->filled, FRAME_HEAD_SIZE - assembler->filled, chunk);
        if (assembler->filled < FRAME_HEAD_SIZE) {
            return ERR_OK;
        }
        enum err err = begin_frame(assembler, chunk, error);
        if (err != ERR_OK) {
            return err;
        }
    }
    if (assembler->filled < assembler->frame.size) {
        assembler->filled += move_bytes(assembler->frame.base + assembler->filled,
            assembler->frame.size - assembler->filled, chunk);
    }
    *out_is_whole = finish_frame(assembler, out_frame);
    return ERR_OK;
}

uint8_t *assembler_space(const struct assembler *assembler, size_t *out_size)
{
    if (!assembler->is_inside) {
        return NULL;
    }
    *out_size = assembler->frame.size - assembler->filled;
    return assembler->frame.base + assembler->filled;
}

bool assembler_commit(struct assembler *assembler, size_t size, struct frame *out_frame)
{
    CHECK(assembler->is_inside);
    CHECK(size > 0);
    CHECK(size <= assembler->frame.size - assembler->filled);
    assembler->filled += size;
    return finish_frame(assembler, out_frame);
}

bool assembler_is_waiting(const struct assembler *assembler)
{
    return assembler->is_inside || assembler->filled > 0;
}
