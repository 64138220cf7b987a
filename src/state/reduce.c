/* SPDX-License-Identifier: Apache-2.0 */
#include "state/reduce.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "state/delta.h"
#include "state/guard.h"

/* Is what the operation expects true of `before`? */
static enum err check_expectation(const struct operation *operation, const struct object *before)
{
    bool is_creating = operation->is_expecting && operation->expected_revision == 0;

    if (before == NULL) {
        bool is_allowed =
            operation->kind == OPERATION_PUT && (is_creating || !operation->is_expecting);

        return is_allowed ? ERR_OK : ERR_NOT_FOUND;
    }
    if (is_creating) {
        return ERR_EXISTS;
    }
    if (operation->is_expecting && operation->expected_revision != object_revision(before)) {
        return ERR_CONFLICT;
    }
    if (operation->uid != NULL &&
        memcmp(operation->uid, object_uid(before), OBJECT_UID_SIZE) != 0) {
        return ERR_CONFLICT;
    }
    return ERR_OK;
}

static enum err make_after(const struct operation *operation, struct object *before,
    struct bytes key, uint64_t revision, struct object **out_after)
{
    AUTO(buffer_deinit) struct buffer buffer = {0};
    struct object_parts parts = {
        .key = key,
        .uid = before == NULL ? operation->uid : object_uid(before),
        .created_revision = before == NULL ? revision : object_created_revision(before),
        .revision = revision,
        .body = operation->payload,
    };

    if (operation->kind == OPERATION_DELTA) {
        enum err err;

        buffer_init(&buffer, OBJECT_BODY_MAX);
        err = delta_apply(object_body(before), operation->payload, &buffer);
        /* A server that has less memory must not decide differently from the others. */
        CHECK(err != ERR_NO_MEMORY);
        if (err != ERR_OK) {
            return err;
        }
        parts.body = buffer_bytes(&buffer);
    }
    *out_after = object_create(&parts);
    return ERR_OK;
}

enum err reduce_operation(const struct object_map *map, const struct operation *operation,
    uint64_t revision, struct change_list *changes)
{
    struct object_key_bytes encoded;
    struct change change = {.revision = revision};
    struct object *before;
    struct bytes key;
    enum err err = object_key_encode(&operation->key, &encoded);

    CHECK(err == ERR_OK);
    key = object_key_bytes_of(&encoded);
    before = object_map_get(map, key);
    err = check_expectation(operation, before);
    if (err == ERR_OK && operation->kind != OPERATION_DELETE) {
        err = make_after(operation, before, key, revision, &change.after);
    }
    if (err != ERR_OK) {
        return err;
    }
    change.before = before == NULL ? NULL : object_ref(before);
    change_list_append(changes, change);
    return ERR_OK;
}

static int compare_keys(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static bool is_any_key_twice(const struct change_list *changes)
{
    bool is_twice = false;
    struct bytes *keys;

    if (changes->count < 2) {
        return false;
    }
    keys = malloc(changes->count * sizeof *keys);
    CHECK(keys != NULL);
    for (uint32_t i = 0; i < changes->count; i++) {
        keys[i] = change_key(&changes->items[i]);
    }
    qsort(keys, changes->count, sizeof *keys, compare_keys);
    for (uint32_t i = 1; i < changes->count && !is_twice; i++) {
        is_twice = bytes_are_equal(keys[i - 1], keys[i]);
    }
    free(keys);
    return is_twice;
}

/* What holds of all operations together. */
static enum err check_whole(const struct object_map *map, const struct change_list *changes)
{
    uint64_t count = map->count;

    if (is_any_key_twice(changes)) {
        return ERR_MALFORMED;
    }
    for (uint32_t i = 0; i < changes->count; i++) {
        count += changes->items[i].before == NULL;
    }
    return count > OBJECT_MAP_COUNT_MAX ? ERR_TOO_MANY : ERR_OK;
}

static bool is_at_revision(const void *map, struct bytes key, uint64_t revision)
{
    const struct object *object = object_map_get(map, key);

    return (object == NULL ? 0 : object_revision(object)) == revision;
}

enum err reduce_command(const struct object_map *map, uint64_t first_revision,
    struct command_reader *reader, struct change_list *changes, uint32_t *out_failed)
{
    struct operation operation;
    uint64_t result_size = 0;
    uint32_t count = 0;
    uint32_t failed = 0;
    enum err outcome = ERR_OK;
    enum err err;

    CHECK(changes->count == 0);
    /* Read to the end even after a failure: whether a body is one does not depend on the map. */
    for (; command_reader_next(reader, &operation); count++) {
        if (outcome != ERR_OK) {
            continue;
        }
        failed = count;
        outcome = reduce_operation(map, &operation, first_revision + count, changes);
        if (outcome == ERR_OK && changes->items[count].after != NULL) {
            result_size += object_body(changes->items[count].after).size;
            outcome = result_size > REDUCE_RESULT_MAX ? ERR_TOO_BIG : ERR_OK;
        }
    }
    err = command_reader_end(reader);
    if (err == ERR_OK) {
        err = guard_test(reader->guards, is_at_revision, map);
    }
    if (err == ERR_OK && outcome == ERR_OK) {
        failed = count;
        outcome = check_whole(map, changes);
    } else if (err != ERR_OK) {
        failed = count;
        outcome = err;
    }
    if (outcome != ERR_OK) {
        change_list_clear(changes);
        *out_failed = failed;
    }
    return outcome;
}
