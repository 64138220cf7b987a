/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stored roles and bindings that no admission has seen, such as oversized or malformed ones.
 *
 * Owner    bodies belong to yaml_doc_arena(); a failure in here fails the running test.
 */
#ifndef SUPPORT_RBAC_OBJECTS_H
#define SUPPORT_RBAC_OBJECTS_H

#include "base/doc_msgpack.h"
#include "base/pack.h"
#include "state/command.h"
#include "state/rbac/rbac_usage.h"
#include "support/case_text.h"

#define RBAC_OBJECTS_READER "rules: [{verbs: [get], apiGroups: [''], resources: [pods]}]"

static inline struct bytes rbac_objects_keep(const struct buffer *buffer)
{
    const uint8_t *copy = arena_copy(yaml_doc_arena(), buffer_bytes(buffer));

    assert_non_null(copy);
    return bytes_of(copy, buffer->size);
}

/* The body with these fields, in YAML. */
static inline struct bytes rbac_objects_body(const char *fields)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};

    assert_int_equal(doc_msgpack_encode(yaml_doc("{%s}", fields), DOC_WALK_AS_IS, &body), ERR_OK);
    return rbac_objects_keep(&body);
}

/* The body of a binding of a user to the ClusterRole "reader". */
static inline struct bytes rbac_objects_binding(const char *user)
{
    return rbac_objects_body(PRINTED(
        "roleRef: {kind: ClusterRole, name: reader}, subjects: [{kind: User, name: %s}]", user));
}

static inline uint64_t rbac_objects_cost(const char *resource, struct bytes body)
{
    struct rbac_usage usage = {0};

    assert_true(rbac_usage_read(bytes_of_string(resource), body, &usage));
    return usage.cost;
}

/* Write a role with `count` empty resourceNames, and two that have `padding` bytes together. */
static inline void rbac_objects_write_role(struct buffer *body, uint64_t count, uint64_t padding)
{
    static const char letters[] = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
    struct pack_writer writer;

    buffer_clear(body);
    pack_writer_init(&writer, body);
    pack_write_map(&writer, 1);
    pack_write_str(&writer, bytes_of_string("rules"));
    pack_write_array(&writer, 1);
    pack_write_map(&writer, 1);
    pack_write_str(&writer, bytes_of_string("resourceNames"));
    pack_write_array(&writer, (uint32_t)count + 2);
    pack_write_str(&writer, bytes_of(letters, padding / 2));
    pack_write_str(&writer, bytes_of(letters, padding - padding / 2));
    assert_int_equal(pack_writer_result(&writer), ERR_OK);
    assert_non_null(buffer_reserve(body, count + 1));
    memset(body->base + body->size, 0xa0, count);
    buffer_commit(body, count);
}

/* The body of a role that costs exactly `cost` bytes, from 400 bytes to 33 MiB. */
static inline struct bytes rbac_objects_role(uint64_t cost)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    const uint64_t count = (cost - 400) / 17;

    rbac_objects_write_role(&body, count, 0);
    rbac_objects_write_role(&body, count, cost - rbac_objects_cost("roles", buffer_bytes(&body)));
    return rbac_objects_keep(&body);
}

/* Put an object into `map`. It is younger than those that were put before. */
static inline void rbac_objects_put(struct object_map *map, const char *resource,
    const char *namespace, const char *name, struct bytes body)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {1};
    const struct object_key key = object_key_of(RBAC_USAGE_GROUP, resource, namespace, name);
    struct object_key_bytes encoded;

    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    object_unref(object_map_put(
        map, object_create(&(struct object_parts){.key = object_key_bytes_of(&encoded),
                 .uid = uid,
                 .created_revision = map->count + 1,
                 .revision = map->count + 1,
                 .body = body})));
}

/* A command with its salt that stores the object. The caller must deinit it. */
static inline struct buffer rbac_objects_command(
    const char *resource, const char *namespace, const char *name, struct bytes body)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {1}, salt[16];
    const struct operation operation = {.kind = OPERATION_PUT,
        .key = object_key_of(RBAC_USAGE_GROUP, resource, namespace, name),
        .uid = uid,
        .payload = body};
    struct buffer command = {.size_max = COMMAND_SIZE_MAX};

    assert_int_equal(buffer_append(&command, salt, sizeof salt), ERR_OK);
    assert_int_equal(command_encode(&operation, 1, &command), ERR_OK);
    return command;
}

#endif
