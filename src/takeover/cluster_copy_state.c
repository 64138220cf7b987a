/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns the copied objects into the first state of a cluster.
 */
#include <inttypes.h>

#include "api/encryption/seal_keys.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "base/uuid.h"
#include "controllers/lookup.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/level.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"
#include "state/view_config.h"
#include "takeover/cluster_copy.h"
#include "writer/writing.h"

enum { ARENA_MAX = 256 << 20 };

struct building {
    struct env *env;
    struct findings *findings;
    struct object_map map;
    struct view_stat stat;
    struct arena arena;
    struct seal_key *key;
};

/* Add one of reckon's internal objects, with a new UID and the next revision. */
static enum err add(struct building *building, struct object_key key, struct bytes body)
{
    uint64_t revision = ++building->stat.revision;
    struct object_key_bytes encoded;
    struct object *former;
    uint8_t uid[OBJECT_UID_SIZE];

    TRY(object_key_encode(&key, &encoded));
    env_random(building->env, uid, sizeof uid);
    uuid_stamp(uid);
    former = object_map_put(&building->map,
        object_create(
            &(struct object_parts){object_key_bytes_of(&encoded), uid, revision, revision, body}));
    if (former != NULL && !bytes_are_equal(object_body(former), body)) {
        findings_add(building->findings, FINDING_BLOCKER, "%.*s %.*s is allocated twice",
            TEXT_OF(key.resource), TEXT_OF(key.name));
    }
    object_unref(former);
    return ERR_OK;
}

static enum err add_level(struct building *building)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    const struct level_record record = {bytes_of_string(level_version(LEVEL_NEWEST)), LEVEL_NEWEST};

    TRY(level_encode(&record, &body));
    return add(building, object_key_of(LEVEL_GROUP, LEVEL_RESOURCE, "", LEVEL_CLUSTER),
        buffer_bytes(&body));
}

static void fill_random(void *data, void *base, size_t size)
{
    env_random(data, base, size);
}

static enum err add_key(
    struct building *building, const struct view *view, const struct seal_key *root)
{
    struct seal_keys_record record = {0};
    uint8_t secret[SEAL_SECRET_SIZE];
    struct writing writing;
    enum err err;

    env_random(building->env, record.id, sizeof record.id);
    env_random(building->env, secret, sizeof secret);
    err = seal_key_create(record.id, secret, &building->key);
    explicit_bzero(secret, sizeof secret);
    writing_init(&writing, &(struct writing_source){.view = view,
                               .now_ms = env_wall_ms(building->env),
                               .on_chance_wanted = fill_random,
                               .data = building->env,
                               .arena = &building->arena});
    TRY(err);
    TRY(seal_keys_put(&writing, NULL, &record, building->key, root));
    return add(building, writing.operations[0].key, writing.operations[0].payload);
}

/* Encrypt the Secrets, and the resources that the settings name. */
static enum err encrypt_all(struct building *building)
{
    AUTO(view_release) struct view *view = view_create(&building->map, NULL, NULL, &building->stat);
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    struct object_map_cursor cursor;
    const struct object *object;

    object_map_seek(&cursor, view_map(view), bytes_of_string(""));
    while ((object = object_map_next(&cursor)) != NULL) {
        const struct object_key key = lookup_key(object);
        const struct schema_kind *kind = registry_kind_of(view, &key);

        if (kind == NULL || !secret_is_required(view, kind) || secret_is_public(&key)) {
            continue;
        }
        buffer_clear(&body);
        TRY(secret_rekey(view, object, (struct secret_decrypter){0}, building->key, &body));
        object_unref(object_map_put(&building->map,
            object_create(&(struct object_parts){object_key_encoded(object), object_uid(object),
                object_created_revision(object), object_revision(object), buffer_bytes(&body)})));
    }
    return ERR_OK;
}

/* Create a reservation object for each NodePort of a Service (writer/admission/service_alloc.h).
 * Kubernetes keeps a bitmap instead. */
static enum err reserve_ports(struct building *building, const struct object *service)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    struct tree tree = {.arena = &building->arena};
    struct doc doc = doc_null(), holder = doc_object(), reservation = doc_object();
    const struct doc *ports;

    tree.err = object_doc_of(service, builtin_kind(KIND_SERVICE), 0, tree.arena, &doc);
    tree_set(&tree, &holder, "namespace", doc_string(lookup_key(service).namespace));
    tree_set(&tree, &holder, "name", doc_string(lookup_key(service).name));
    tree_set(&tree, &reservation, "spec", holder);
    TRY(tree.err);
    TRY(object_doc_pack(&reservation, tree.arena, &body));
    ports = GET(&doc, Service.spec.ports);
    for (uint32_t i = 0; i <= tree_count(ports); i++) {
        int64_t port = i < tree_count(ports) ? GET_INT(&ports->elements[i], ServicePort.nodePort)
                                             : GET_INT(&doc, Service.spec.healthCheckNodePort);
        struct object_key key = object_key_of("reckon.dev", "nodeports", "", "");

        key.name = text_format(tree.arena, "%" PRId64, port);
        if (port != 0) {
            TRY(add(building, key, buffer_bytes(&body)));
        }
    }
    return ERR_OK;
}

static enum err build(struct building *building, const struct view *view, struct bytes config,
    const struct seal_key *root)
{
    struct object_map_cursor cursor;
    struct object *object;
    enum err err = add_level(building);

    if (err == ERR_OK && config.size > 0) {
        err = add(building, view_config_key(), config);
    }
    if (err == ERR_OK && root != NULL) {
        err = add_key(building, view, root);
    }
    object_map_seek(&cursor, view_map(view), bytes_of_string(""));
    while (err == ERR_OK && (object = object_map_next(&cursor)) != NULL &&
           lookup_key(object).group.size == 0) {
        arena_reset(&building->arena);
        if (text_is(lookup_key(object).resource, "services")) {
            err = reserve_ports(building, object);
        }
    }
    if (err == ERR_OK && root != NULL) {
        err = encrypt_all(building);
    }
    object_map_seek(&cursor, &building->map, bytes_of_string(""));
    while ((object = object_map_next(&cursor)) != NULL) {
        digest_add(&building->stat.digest, object);
    }
    building->stat.count = building->map.count;
    building->stat.index = 2; /* Not 1: libraft never sends a new member a snapshot at index 1. */
    return err;
}

enum err cluster_copy_state(const struct cluster_copy *copy, struct bytes config,
    const struct seal_key *root, struct view **out_view)
{
    AUTO(view_release) struct view *view = cluster_copy_view(copy);
    struct building building = {.env = copy->env,
        .findings = copy->findings,
        .stat = *view_stat(view),
        .arena = {.size_max = ARENA_MAX}};
    enum err err;

    object_map_ref(&copy->objects, &building.map);
    err = cluster_copy_establish_invariants(copy, &building.map);
    if (err == ERR_OK) {
        view_release(&view);
        view = view_create(&building.map, NULL, NULL, &building.stat);
        err = build(&building, view, config, root);
    }
    if (err == ERR_OK) {
        *out_view = view_create(&building.map, NULL, NULL, &building.stat);
    }
    object_map_deinit(&building.map);
    arena_deinit(&building.arena);
    seal_key_destroy(&building.key);
    return err;
}
