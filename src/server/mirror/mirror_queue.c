/* SPDX-License-Identifier: Apache-2.0 */
#include "server/mirror/mirror_queue.h"

#include <stdlib.h>

enum { PASSED_MAX = 4096, KEYS_SIZE_MAX = 1 << 30 };

struct mirror_keys *mirror_keys_create(const uint8_t seed[SIPHASH_KEY_SIZE])
{
    struct mirror_keys *keys = calloc(1, sizeof *keys);

    if (keys != NULL) {
        arena_init(&keys->arena, KEYS_SIZE_MAX);
        map_init(&keys->map, seed, MAP_COUNT_MAX);
    }
    return keys;
}

enum err mirror_keys_add(struct mirror_keys *keys, struct bytes key)
{
    uint8_t *copy = arena_copy(&keys->arena, key);

    return copy == NULL ? ERR_NO_MEMORY : map_set(&keys->map, bytes_of(copy, key.size), copy);
}

void mirror_keys_destroy(struct mirror_keys **pointer)
{
    struct mirror_keys *keys = *pointer;

    *pointer = NULL;
    if (keys != NULL) {
        map_deinit(&keys->map);
        arena_deinit(&keys->arena);
        free(keys);
    }
}

static size_t size_of(const struct mirror_change *change)
{
    return sizeof *change + change->key.size + change->body.size + change->pruned.size;
}

/* Copy `text` to `at`, and point it at the copy. Returns the end of the copy. */
static uint8_t *move_text(struct bytes *text, uint8_t *at)
{
    if (text->size > 0) {
        memcpy(at, text->base, text->size);
    }
    text->base = at;
    return at + text->size;
}

struct mirror_change *mirror_change_create(const struct mirror_change *change)
{
    struct mirror_change *copy = malloc(size_of(change));
    uint8_t *at;

    if (copy == NULL) {
        return NULL;
    }
    *copy = *change;
    list_init(&copy->link);
    at = (uint8_t *)(copy + 1);
    at = move_text(&copy->key, at);
    at = move_text(&copy->body, at);
    (void)move_text(&copy->pruned, at);
    return copy;
}

void mirror_change_destroy(struct mirror_change **pointer)
{
    struct mirror_change *change = *pointer;

    *pointer = NULL;
    if (change != NULL) {
        mirror_keys_destroy(&change->keys);
        free(change);
    }
}

void mirror_queue_init(struct mirror_queue *queue)
{
    *queue = (struct mirror_queue){0};
    list_init(&queue->changes);
}

void mirror_queue_deinit(struct mirror_queue *queue)
{
    while (queue->size > 0) {
        struct mirror_change *change = LIST_ITEM(queue->changes.next, struct mirror_change, link);

        mirror_queue_remove(queue, change);
        mirror_change_destroy(&change);
    }
}

static void insert(struct mirror_queue *queue, struct list *after, struct mirror_change *change)
{
    list_push_front(after, &change->link);
    queue->size += size_of(change);
    queue->listed_size += change->is_listed ? size_of(change) : 0;
}

void mirror_queue_add(struct mirror_queue *queue, struct mirror_change *change)
{
    bool may_pass = !change->is_listed && change->revision != 0;
    struct list *after = queue->changes.prev;

    for (unsigned i = 0; may_pass && i < PASSED_MAX && after != &queue->changes; i++) {
        const struct mirror_change *other = LIST_ITEM(after, struct mirror_change, link);

        if (other->revision <= change->revision || other->resource == change->resource) {
            break;
        }
        change->due_ms = other->due_ms < change->due_ms ? other->due_ms : change->due_ms;
        after = after->prev;
    }
    insert(queue, after, change);
}

void mirror_queue_add_first(struct mirror_queue *queue, struct mirror_change *change)
{
    change->due_ms = 0;
    insert(queue, &queue->changes, change);
}

struct mirror_change *mirror_queue_first(
    const struct mirror_queue *queue, uint64_t now_ms, uint64_t *out_wait_ms)
{
    struct mirror_change *change =
        queue->size == 0 ? NULL : LIST_ITEM(queue->changes.next, struct mirror_change, link);

    *out_wait_ms = change == NULL || change->due_ms <= now_ms || queue->size > MIRROR_QUEUE_BUSY ||
                           queue->listed_size > MIRROR_QUEUE_LISTED_MAX
                       ? 0
                       : change->due_ms - now_ms;
    return change;
}

void mirror_queue_remove(struct mirror_queue *queue, struct mirror_change *change)
{
    list_remove(&change->link);
    queue->size -= size_of(change);
    queue->listed_size -= change->is_listed ? size_of(change) : 0;
}
