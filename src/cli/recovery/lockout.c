/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/lockout.h"

#include <stdio.h>

#include "api/history/timeline.h"
#include "api/identity/revocation.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "log/client.h"
#include "server/ca_rotation.h"
#include "server/join_record.h"
#include "server/recovery/incarnation.h"
#include "state/view_resource.h"

enum { BODY_MAX = 4096, OPERATIONS_MAX = 1024, REASON_SIZE = 80 };

struct lockout {
    struct env *env;
    const struct view *view;
    const char *command;
    struct arena arena; /* Owns what the operations point to. */
    struct operation operations[OPERATIONS_MAX];
    uint32_t count;
};

static void lockout_deinit(struct lockout *lockout)
{
    arena_deinit(&lockout->arena);
}

static struct bytes keep(struct lockout *lockout, struct bytes bytes)
{
    uint8_t *copy = arena_alloc(&lockout->arena, bytes.size);

    if (copy != NULL) {
        memcpy(copy, bytes.base, bytes.size);
    }
    return bytes_of(copy, copy != NULL ? bytes.size : 0);
}

/* Put `payload` at `key`; an empty payload deletes the object if it exists. */
static enum err add_operation(struct lockout *lockout, struct object_key key, struct bytes payload)
{
    const struct object *object = view_get(lockout->view, &key);
    struct operation operation = {.kind = OPERATION_DELETE, .key = key};
    uint8_t uid[OBJECT_UID_SIZE];

    if (payload.size == 0 && object == NULL) {
        return ERR_OK;
    }
    if (lockout->count == OPERATIONS_MAX) {
        return ERR_TOO_MANY;
    }
    env_random(lockout->env, uid, sizeof uid);
    operation.key.name = keep(lockout, key.name);
    operation.uid =
        object != NULL ? object_uid(object) : keep(lockout, bytes_of(uid, sizeof uid)).base;
    if (payload.size > 0) {
        operation.kind = OPERATION_PUT;
        operation.payload = keep(lockout, payload);
    }
    if (operation.key.name.size == 0 || operation.uid == NULL ||
        operation.payload.size != payload.size) {
        return ERR_NO_MEMORY;
    }
    lockout->operations[lockout->count++] = operation;
    return ERR_OK;
}

/* Mark a server as removed, as `reckon member remove` does, or undo that if `is_removed` is
 * false. */
static enum err set_server(
    struct lockout *lockout, uint64_t id, struct bytes address, bool is_removed)
{
    AUTO(buffer_deinit) struct buffer record = {.size_max = BODY_MAX};
    AUTO(buffer_deinit) struct buffer revocation = {.size_max = BODY_MAX};
    const struct join_server server = {.address = address, .is_removed = is_removed};
    char name[JOIN_RECORD_NAME_MAX];
    char credential[CREDENTIAL_ID_MAX + 1];
    char reason[REASON_SIZE];
    enum err err = join_record_encode_server(&server, &record);

    snprintf(reason, sizeof reason, "the server was removed by %s", lockout->command);
    TRY(err);
    if (is_removed) {
        TRY(revocation_encode(env_wall_ms(lockout->env), reason, &revocation));
    }
    join_record_name_server(id, name);
    credential_name_server(id, credential);
    TRY(add_operation(lockout, object_key_of(JOIN_RECORD_GROUP, JOIN_RECORD_SERVERS, "", name),
        buffer_bytes(&record)));
    return add_operation(
        lockout, revocation_key(bytes_of_string(credential)), buffer_bytes(&revocation));
}

static void list_servers(const struct view *view, struct view_list *list)
{
    CHECK(view_list_resource(list, view, bytes_of_string(JOIN_RECORD_GROUP),
              bytes_of_string(JOIN_RECORD_SERVERS), VIEW_ALL_NAMESPACES) == ERR_OK);
}

static bool read_id(const struct object *object, uint64_t *out_id)
{
    struct object_key key;

    return object_key_decode(object_key_encoded(object), &key) == ERR_OK &&
           text_read_uint(key.name, out_id);
}

/* Also lock out servers that have an ID and a certificate but have not become members yet. */
static enum err remove_joining(struct lockout *lockout, const struct lockout_options *options)
{
    struct view_list list;
    const struct object *object;

    list_servers(options->view, &list);
    while ((object = view_list_next(&list)) != NULL) {
        struct join_server record;
        uint64_t id;

        if (read_id(object, &id) && id != options->server_id &&
            members_find(options->members, id) == NULL &&
            join_record_decode_server(object_body(object), &record) == ERR_OK &&
            !record.is_removed) {
            TRY(set_server(lockout, id, record.address, true));
        }
    }
    return ERR_OK;
}

static enum err raise_incarnation(struct lockout *lockout)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = BODY_MAX};

    TRY(incarnation_encode_next(lockout->view, env_wall_ms(lockout->env), &body));
    return add_operation(lockout, incarnation_key(), buffer_bytes(&body));
}

/* This comes last, and leaves the tokens that do not fit into the entry. They admit nobody. */
static enum err delete_tokens(struct lockout *lockout, const char *resource)
{
    const struct object *object;
    struct object_key key;
    struct view_list list;

    TRY(view_list_resource(&list, lockout->view, bytes_of_string(JOIN_RECORD_GROUP),
        bytes_of_string(resource), VIEW_ALL_NAMESPACES));
    while (lockout->count < OPERATIONS_MAX && (object = view_list_next(&list)) != NULL) {
        TRY(object_key_decode(object_key_encoded(object), &key));
        TRY(add_operation(lockout, key, bytes_of(NULL, 0)));
    }
    return ERR_OK;
}

static enum err forget_former_ca(struct lockout *lockout)
{
    TRY(add_operation(lockout, ca_rotation_key(), bytes_of(NULL, 0)));
    TRY(delete_tokens(lockout, JOIN_RECORD_TOKENS));
    return delete_tokens(lockout, JOIN_RECORD_NODE_TOKENS);
}

static enum err encode_header(const struct lockout_options *options, uint32_t operations,
    struct bytes body, struct buffer *out_header)
{
    struct entry_header header = {.kind = COMMAND_OBJECTS,
        .time_ms = env_wall_ms(options->env),
        .actor = {.user = bytes_of_string("system:reckon"),
            .method = bytes_of_string("server"),
            .agent = bytes_of_string("reckon/" RECKON_VERSION),
            .command = bytes_of_string(options->command)},
        .operations = operations};

    client_make_id(options->env, &header.id);
    entry_body_hash(body, header.body_hash);
    return entry_header_encode(&header, out_header);
}

enum err lockout_encode(
    const struct lockout_options *options, struct buffer *out_header, struct buffer *out_body)
{
    AUTO(lockout_deinit)
    struct lockout lockout = {
        .env = options->env, .view = options->view, .command = options->command};

    arena_init(&lockout.arena, (size_t)OPERATIONS_MAX * BODY_MAX);
    if (options->timeline.size > 0) {
        TRY(add_operation(&lockout, timeline_key(), options->timeline));
    }
    TRY(set_server(&lockout, options->server_id, bytes_of_string(options->address), false));
    for (uint32_t i = 0; i < options->members->count; i++) {
        const struct member *member = &options->members->items[i];

        if (member->id != options->server_id) {
            TRY(set_server(&lockout, member->id, bytes_of_string(member->address), true));
        }
    }
    TRY(remove_joining(&lockout, options));
    TRY(raise_incarnation(&lockout));
    if (options->has_new_ca) {
        TRY(forget_former_ca(&lockout));
    }
    TRY(join_record_encode_body(lockout.env, lockout.operations, lockout.count, out_body));
    return encode_header(options, lockout.count, buffer_bytes(out_body), out_header);
}

enum err lockout_encode_skip(
    const struct lockout_options *options, struct buffer *out_header, struct buffer *out_body)
{
    TRY(join_record_encode_body(options->env, NULL, 0, out_body));
    return encode_header(options, ENTRY_OPERATIONS_MAX, buffer_bytes(out_body), out_header);
}

uint64_t lockout_unused_id(
    const struct view *view, const struct members *members, uint64_t restores)
{
    struct view_list list;
    const struct object *object;
    uint64_t last = 0, id;

    for (uint32_t i = 0; i < members->count; i++) {
        last = members->items[i].id > last ? members->items[i].id : last;
    }
    list_servers(view, &list);
    while ((object = view_list_next(&list)) != NULL) {
        last = read_id(object, &id) && id > last ? id : last;
    }
    return (last / LOCKOUT_ID_BLOCK < restores ? restores : last / LOCKOUT_ID_BLOCK + 1) *
               LOCKOUT_ID_BLOCK +
           1;
}
