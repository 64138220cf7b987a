/* SPDX-License-Identifier: Apache-2.0 */
#include "state/command.h"

#include "state/guard.h"

enum { HEAD_VALUES = 7 };

/* A put and a delta have a payload behind the head. */
static uint32_t values_of(enum operation_kind kind)
{
    return kind == OPERATION_DELETE ? HEAD_VALUES : HEAD_VALUES + 1;
}

enum err command_operation_count(struct bytes body, uint32_t *out_count)
{
    struct pack_reader reader;
    uint32_t count;

    pack_reader_init(&reader, body);
    count = pack_read_array(&reader, COMMAND_OPERATIONS_MAX);
    if (pack_reader_result(&reader) == ERR_OK) {
        *out_count = count;
    }
    return pack_reader_result(&reader);
}

/* A payload is one map, within the bound of a body, and whole. */
static bool is_payload(struct bytes payload)
{
    struct pack_reader reader;

    if (payload.size > OBJECT_BODY_MAX) {
        return false;
    }
    pack_reader_init(&reader, payload);
    if (pack_reader_next(&reader) != PACK_MAP) {
        return false;
    }
    pack_read_skip(&reader);
    return pack_reader_end(&reader) == ERR_OK;
}

/* What the kind of an operation demands of its other parts. */
static bool is_consistent(const struct operation *operation)
{
    bool is_put = operation->kind == OPERATION_PUT;

    return object_key_validate(&operation->key) == ERR_OK && (!is_put || operation->uid != NULL) &&
           (is_put || !operation->is_expecting || operation->expected_revision > 0);
}

static void write_operation(struct pack_writer *writer, const struct operation *operation)
{
    pack_write_array(writer, values_of(operation->kind));
    pack_write_uint(writer, operation->kind);
    pack_write_str(writer, operation->key.group);
    pack_write_str(writer, operation->key.resource);
    pack_write_str(writer, operation->key.namespace);
    pack_write_str(writer, operation->key.name);
    if (operation->uid != NULL) {
        pack_write_bin(writer, bytes_of(operation->uid, OBJECT_UID_SIZE));
    } else {
        pack_write_nil(writer);
    }
    if (operation->is_expecting) {
        pack_write_uint(writer, operation->expected_revision);
    } else {
        pack_write_nil(writer);
    }
    if (operation->kind != OPERATION_DELETE && operation->payload.size == 0) {
        pack_write_nil(writer);
    } else if (operation->kind != OPERATION_DELETE) {
        pack_write_raw(writer, operation->payload);
    }
}

enum err command_encode(const struct operation *operations, uint32_t count, struct buffer *out)
{
    size_t size_before = out->size;
    struct pack_writer writer;

    if (count > COMMAND_OPERATIONS_MAX) {
        return ERR_TOO_BIG;
    }
    pack_writer_init(&writer, out);
    pack_write_array(&writer, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct operation *operation = &operations[i];

        if (operation->kind < OPERATION_PUT || operation->kind > OPERATION_DELETE ||
            !is_consistent(operation) ||
            (operation->kind != OPERATION_DELETE && !is_payload(operation->payload))) {
            return ERR_INVALID;
        }
        write_operation(&writer, operation);
    }
    if (out->size - size_before > COMMAND_WHOLE_MAX) {
        return ERR_TOO_BIG;
    }
    return pack_writer_result(&writer);
}

void command_reader_init(struct command_reader *reader, struct bytes body)
{
    reader->has_origin = reader->is_stripped = reader->refuses_guards = false;
    reader->origin = reader->guards = bytes_of(NULL, 0);
    pack_reader_init(&reader->pack, body);
    if (body.size > COMMAND_WHOLE_MAX) {
        pack_reader_fail(&reader->pack, ERR_TOO_BIG);
    }
    reader->left = pack_read_array(&reader->pack, COMMAND_OPERATIONS_MAX);
}

void command_reader_init_origin(struct command_reader *reader, struct bytes body)
{
    command_reader_init(reader, body);
    reader->has_origin = true;
}

void command_reader_init_stripped(struct command_reader *reader, struct bytes operations)
{
    command_reader_init(reader, operations);
    reader->is_stripped = true;
}

static struct bytes read_payload(struct pack_reader *reader, bool is_stripped)
{
    struct bytes payload;

    if (is_stripped) {
        pack_read_nil(reader);
        return bytes_of(NULL, 0);
    }
    if (pack_reader_next(reader) != PACK_MAP) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    payload = pack_read_value(reader);
    if (payload.size > OBJECT_BODY_MAX) {
        pack_reader_fail(reader, ERR_TOO_BIG);
    }
    return payload;
}

bool command_reader_next(struct command_reader *reader, struct operation *out_operation)
{
    struct pack_reader *pack = &reader->pack;
    struct operation operation = {0};
    uint32_t values;

    if (reader->left == 0 || pack_reader_result(pack) != ERR_OK) {
        return false;
    }
    reader->left--;
    values = pack_read_array(pack, HEAD_VALUES + 1);
    operation.kind = (enum operation_kind)pack_read_uint(pack, OPERATION_DELETE);
    if (operation.kind < OPERATION_PUT || values != values_of(operation.kind)) {
        pack_reader_fail(pack, ERR_MALFORMED);
    }
    operation.key.group = pack_read_str(pack, OBJECT_KEY_GROUP_MAX);
    operation.key.resource = pack_read_str(pack, OBJECT_KEY_RESOURCE_MAX);
    operation.key.namespace = pack_read_str(pack, OBJECT_KEY_NAMESPACE_MAX);
    operation.key.name = pack_read_str(pack, OBJECT_KEY_NAME_MAX);
    if (pack_reader_next(pack) == PACK_NIL) {
        pack_read_nil(pack);
    } else {
        struct bytes uid = pack_read_bin(pack, OBJECT_UID_SIZE);

        if (uid.size != OBJECT_UID_SIZE) {
            pack_reader_fail(pack, ERR_MALFORMED);
        }
        operation.uid = uid.base;
    }
    operation.is_expecting = pack_reader_next(pack) != PACK_NIL;
    if (operation.is_expecting) {
        operation.expected_revision = pack_read_uint(pack, UINT64_MAX);
    } else {
        pack_read_nil(pack);
    }
    if (operation.kind != OPERATION_DELETE) {
        operation.payload = read_payload(pack, reader->is_stripped);
    }
    if (pack_reader_result(pack) == ERR_OK && !is_consistent(&operation)) {
        pack_reader_fail(pack, ERR_MALFORMED);
    }
    if (pack_reader_result(pack) != ERR_OK) {
        return false;
    }
    *out_operation = operation;
    return true;
}

static bool always_holds(const void *data, struct bytes key, uint64_t revision)
{
    (void)data;
    (void)key;
    (void)revision;
    return true;
}

enum err command_reader_end(struct command_reader *reader)
{
    if (reader->left > 0) {
        pack_reader_fail(&reader->pack, ERR_MALFORMED);
    }
    if (!reader->refuses_guards && pack_reader_next(&reader->pack) == PACK_ARRAY &&
        reader->guards.size == 0 && reader->origin.size == 0) {
        reader->guards = pack_read_value(&reader->pack);
        if (guard_test(reader->guards, always_holds, NULL) != ERR_OK) {
            pack_reader_fail(&reader->pack, ERR_MALFORMED);
        }
    }
    if (reader->has_origin) {
        if (pack_reader_next(&reader->pack) != PACK_MAP) {
            pack_reader_fail(&reader->pack, ERR_MALFORMED);
        }
        reader->origin = pack_read_value(&reader->pack);
        reader->has_origin = false;
    }
    return pack_reader_end(&reader->pack);
}

enum err command_strip(struct command_reader *reader, struct buffer *out)
{
    struct operation operation;
    struct pack_writer writer;
    enum err err;

    pack_writer_init(&writer, out);
    pack_write_array(&writer, reader->left);
    while (command_reader_next(reader, &operation)) {
        operation.payload = bytes_of(NULL, 0);
        write_operation(&writer, &operation);
    }
    err = command_reader_end(reader);
    if (reader->guards.size > 0) {
        pack_write_raw(&writer, reader->guards);
    }
    return err == ERR_OK ? pack_writer_result(&writer) : err;
}
