/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes arbitrary bytes as the body of an entry and applies it twice in a row. What is decoded
 * must survive encoding; a state must keep its digest, and after a refusal its objects. */
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "state/command.h"
#include "state/guard.h"
#include "state/origin.h"
#include "state/state.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { OPERATIONS_MAX = 64 };

/* The operations of `body`, at most OPERATIONS_MAX. */
static enum err decode(struct bytes body, struct operation *operations, uint32_t *out_count)
{
    struct command_reader reader;

    *out_count = 0;
    command_reader_init(&reader, body);
    while (*out_count < OPERATIONS_MAX && command_reader_next(&reader, &operations[*out_count])) {
        ++*out_count;
    }
    return command_reader_end(&reader);
}

/* Bytes that are encoded once are encoded so again. */
static void check_round_trip(struct bytes body)
{
    AUTO(buffer_deinit) struct buffer first = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer second = {.size_max = SIZE_MAX};
    struct operation operations[OPERATIONS_MAX];
    uint32_t count;
    uint32_t claimed;

    if (decode(body, operations, &count) != ERR_OK) {
        return;
    }
    CHECK(command_operation_count(body, &claimed) == ERR_OK);
    CHECK(claimed == count);
    CHECK(command_encode(operations, count, &first) == ERR_OK);
    CHECK(decode(buffer_bytes(&first), operations, &count) == ERR_OK);
    CHECK(claimed == count);
    CHECK(command_encode(operations, count, &second) == ERR_OK);
    CHECK(bytes_are_equal(buffer_bytes(&first), buffer_bytes(&second)));
}

/* Bodies of kind 5: what is read of an origin is read again from what is written of it. */
static void check_origin(struct bytes body)
{
    AUTO(buffer_deinit) struct buffer first = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer second = {.size_max = SIZE_MAX};
    struct command_reader reader;
    struct operation operation;
    struct origin origin;

    command_reader_init_origin(&reader, body);
    while (command_reader_next(&reader, &operation)) {
    }
    if (command_reader_end(&reader) != ERR_OK || origin_decode(reader.origin, &origin) != ERR_OK) {
        return;
    }
    CHECK(origin_encode(&origin, body, &first) == ERR_OK);
    CHECK(origin_decode(buffer_bytes(&first), &origin) == ERR_OK);
    CHECK(origin_encode(&origin, body, &second) == ERR_OK);
    CHECK(bytes_are_equal(buffer_bytes(&first), buffer_bytes(&second)));
}

static bool is_missing(const void *data, struct bytes key, uint64_t revision)
{
    struct object_key decoded;

    (void)data;
    CHECK(object_key_decode(key, &decoded) == ERR_OK);
    return revision == 0;
}

/* Guards name only valid keys, and are what a purge leaves of them. */
static void check_guards(struct bytes body)
{
    AUTO(buffer_deinit) struct buffer stripped = {.size_max = SIZE_MAX};
    struct command_reader reader, left;
    struct operation operation;

    command_reader_init(&reader, body);
    if (command_strip(&reader, &stripped) != ERR_OK) {
        return;
    }
    command_reader_init_stripped(&left, buffer_bytes(&stripped));
    while (command_reader_next(&left, &operation)) {
    }
    CHECK(command_reader_end(&left) == ERR_OK);
    CHECK(guard_test(left.guards, is_missing, NULL) == guard_test(reader.guards, is_missing, NULL));
}

static void check_digest(const struct state *state)
{
    AUTO(view_release) struct view *view = state_view(state);
    struct object_map_cursor cursor;
    struct digest digest = {0};
    struct object *object;

    object_map_verify(view_map(view));
    object_map_seek(&cursor, view_map(view), (struct bytes){0});
    while ((object = object_map_next(&cursor)) != NULL) {
        digest_add(&digest, object);
    }
    CHECK(digest_is_equal(&digest, &view_stat(view)->digest));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(change_list_deinit) struct change_list changes = {0};
    AUTO(state_destroy) struct state *state = state_create();
    struct bytes body = bytes_of(data, size);
    uint32_t count = 0;
    uint32_t failed;

    check_round_trip(body);
    check_origin(body);
    check_guards(body);
    if (command_operation_count(body, &count) != ERR_OK) {
        count = 1;
    }
    for (uint64_t index = 1; index <= 2; index++) {
        struct view_stat before = state_stat(state);
        struct view_stat after;
        enum err err = state_apply(state,
            &(struct state_entry){
                .index = index,
                .first_revision = before.revision + 1,
                .operations = count,
                .body = body,
                .has_origin = index == 2,
            },
            &changes, &failed);

        after = state_stat(state);
        CHECK(after.index == index);
        CHECK(after.revision == before.revision + count);
        CHECK(changes.count == (err == ERR_OK ? count : 0));
        CHECK(err == ERR_OK || digest_is_equal(&before.digest, &after.digest));
        check_digest(state);
    }
    return 0;
}
