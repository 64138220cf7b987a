/* SPDX-License-Identifier: Apache-2.0 */
#include "history/redact/value_set.h"

#include <stdlib.h>

enum { KEY_SIZE = 16, SIZES_FIRST = 64 };

#define FACTOR UINT64_C(0x9e3779b97f4a7c15) /* Odd. */

struct value {
    uint8_t key[KEY_SIZE];
    struct value *next; /* Another one with the same key. */
    struct bytes text;
};

void value_set_init(struct value_set *set, size_t size_max)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE]; /* Keys are hashes already. */

    *set = (struct value_set){0};
    arena_init(&set->arena, size_max);
    map_init(&set->values, seed, MAP_COUNT_MAX);
}

void value_set_deinit(struct value_set *set)
{
    arena_deinit(&set->arena);
    map_deinit(&set->values);
    free(set->sizes);
    *set = (struct value_set){0};
}

static uint64_t roll_in(uint64_t hash, uint8_t byte)
{
    return hash * FACTOR + byte + 1;
}

static uint64_t hash_of(struct bytes text)
{
    uint64_t hash = 0;

    for (size_t i = 0; i < text.size; i++) {
        hash = roll_in(hash, text.base[i]);
    }
    return hash;
}

static void make_key(size_t size, uint64_t hash, uint8_t out_key[KEY_SIZE])
{
    bytes_put_u64(out_key, size);
    bytes_put_u64(out_key + sizeof hash, hash);
}

static struct value *find(const struct value_set *set, struct bytes text, uint64_t hash)
{
    uint8_t key[KEY_SIZE];
    struct value *value;

    make_key(text.size, hash, key);
    value = map_get(&set->values, bytes_of(key, sizeof key));
    while (value != NULL && !bytes_are_equal(value->text, text)) {
        value = value->next;
    }
    return value;
}

/* Remember that there are values of this size. */
static enum err add_size(struct value_set *set, size_t size)
{
    size_t at = set->sizes_count;

    while (at > 0 && set->sizes[at - 1] > size) {
        at--;
    }
    if (at > 0 && set->sizes[at - 1] == size) {
        return ERR_OK;
    }
    if (set->sizes_count == set->sizes_capacity) {
        size_t capacity = set->sizes_capacity == 0 ? SIZES_FIRST : 2 * set->sizes_capacity;
        size_t *sizes = reallocarray(set->sizes, capacity, sizeof *sizes);

        if (sizes == NULL) {
            return ERR_NO_MEMORY;
        }
        set->sizes = sizes;
        set->sizes_capacity = capacity;
    }
    memmove(set->sizes + at + 1, set->sizes + at, (set->sizes_count - at) * sizeof *set->sizes);
    set->sizes[at] = size;
    set->sizes_count++;
    return ERR_OK;
}

enum err value_set_add(struct value_set *set, struct bytes text)
{
    uint64_t hash = hash_of(text);
    struct value *value;
    uint8_t *copy;

    if (text.size == 0 || find(set, text, hash) != NULL) {
        return ERR_OK;
    }
    value = arena_alloc(&set->arena, sizeof *value);
    copy = arena_alloc(&set->arena, text.size);
    if (value == NULL || copy == NULL) {
        return ERR_TOO_BIG;
    }
    memcpy(copy, text.base, text.size);
    *value = (struct value){.text = bytes_of(copy, text.size)};
    make_key(text.size, hash, value->key);
    value->next = map_get(&set->values, bytes_of(value->key, sizeof value->key));
    if (map_set(&set->values, bytes_of(value->key, sizeof value->key), value) != ERR_OK) {
        return ERR_NO_MEMORY;
    }
    return text.size < VALUE_SET_TELLING ? ERR_OK : add_size(set, text.size);
}

/* Whether one of this size stands anywhere in the text, which is not shorter. */
static bool has_inside(const struct value_set *set, struct bytes text, size_t size)
{
    uint64_t hash = hash_of(bytes_of(text.base, size)), first = 1;

    for (size_t i = 0; i < size; i++) {
        first *= FACTOR; /* What the byte that is rolled out has become. */
    }
    for (size_t end = size;; end++) {
        if (find(set, bytes_of(text.base + end - size, size), hash) != NULL) {
            return true;
        }
        if (end == text.size) {
            return false;
        }
        hash = roll_in(hash, text.base[end]) - first * (text.base[end - size] + UINT64_C(1));
    }
}

bool value_set_has(const struct value_set *set, struct bytes text)
{
    if (text.size == 0) {
        return false;
    }
    if (text.size < VALUE_SET_TELLING) {
        return find(set, text, hash_of(text)) != NULL;
    }
    for (size_t i = 0; i < set->sizes_count && set->sizes[i] <= text.size; i++) {
        if (has_inside(set, text, set->sizes[i])) {
            return true;
        }
    }
    return false;
}
