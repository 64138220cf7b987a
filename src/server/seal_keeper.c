/* SPDX-License-Identifier: Apache-2.0 */
#include "server/seal_keeper.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "log/client.h"
#include "log/entry.h"
#include "server/seal_file.h"
#include "state/level.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"
#include "state/view_config.h"
#include "writer/secret.h"
#include "writer/writing.h"

enum {
    FIRST_TICK_MS = 20,
    TICK_MS = 500,
    WALK_MS = 5,            /* The pause between two batches of a scan. */
    PART_SIZE = 128 << 10,  /* Bytes of objects examined per batch. */
    PART_WRITES = 64,       /* Objects rewritten per batch. */
    SCRATCH_MAX = 64 << 20, /* Memory per batch. */
    OBJECT_SIZE = 1024      /* The fixed cost of an object, counted against PART_SIZE. */
};

struct seal_keeper {
    struct env *env;
    struct replica *replica;
    const struct state_machine *machine;
    struct seal_keys roots; /* Includes keys restored from a backup. */
    struct seal_keys keys;
    struct env_timer *timer;
    struct proposal proposal;
    struct buffer actor, causes, body;
    bool is_proposing;
    bool is_closed;
    uint8_t newest[SEAL_ID_SIZE]; /* The ID of the current key. */
    uint64_t since_ms;            /* When this leader first saw the current key; 0 on a follower. */
    uint64_t walk_ms;             /* When the current scan began, or when the next one is due. */
    uint64_t config_revision;     /* Of the ClusterConfig when the scan began; 0: none. */
    unsigned level;               /* The cluster level when the scan began. */
    bool is_walking;
    bool has_found;                /* The scan found an object that does not use the current key. */
    bool has_changed;              /* The scan proposed to re-encrypt an object. */
    struct object_key_bytes after; /* The last object scanned. */
};

/* -- Commands ---------------------------------------------------------------------------------- */

static void on_done(struct proposal *proposal, enum err result, bool is_committed, uint64_t index,
    uint64_t revision)
{
    struct seal_keeper *keeper = LIST_ITEM(proposal, struct seal_keeper, proposal);

    (void)is_committed; /* The next reconcile sees the outcome. */
    (void)index;
    (void)revision;
    keeper->is_proposing = false;
    if (!keeper->is_closed && result == ERR_OK) {
        env_timer_start(keeper->timer, WALK_MS, TICK_MS);
    }
}

static void fill_random(void *data, void *base, size_t size)
{
    env_random(((struct seal_keeper *)data)->env, base, size);
}

static void begin_writing(struct seal_keeper *keeper, const struct view *view,
    const struct seal_key *seal, struct arena *arena, struct writing *out_writing)
{
    struct writing_source source = {.view = view,
        .now_ms = env_wall_ms(keeper->env),
        .on_chance_wanted = fill_random,
        .data = keeper,
        .arena = arena,
        .seal = seal};

    writing_init(out_writing, &source);
}

static enum err propose(struct seal_keeper *keeper, struct writing *writing)
{
    enum err err;

    if (writing->count == 0) {
        return ERR_OK;
    }
    buffer_clear(&keeper->body);
    TRY(writing_encode(writing, &keeper->body));
    keeper->proposal = (struct proposal){.kind = COMMAND_OBJECTS,
        .actor = buffer_bytes(&keeper->actor),
        .causes = buffer_bytes(&keeper->causes),
        .body = buffer_bytes(&keeper->body),
        .is_bound = true, /* Do not forward this to a new leader, which runs its own scan. */
        .on_done = on_done};
    client_make_id(keeper->env, &keeper->proposal.id);
    err = replica_propose(keeper->replica, &keeper->proposal);
    keeper->is_proposing = err == ERR_OK;
    return err;
}

/* -- Keys -------------------------------------------------------------------------------------- */

static bool is_wrapped(const struct seal_keeper *keeper, const struct seal_keys_record *record)
{
    const uint8_t *root = seal_key_id(keeper->roots.keys[0]);

    for (unsigned i = 0; i < record->count; i++) {
        const uint8_t *id = seal_id_of(record->sealed[i]);
        if (id != NULL && memcmp(id, root, SEAL_ID_SIZE) == 0) {
            return true;
        }
    }
    return false;
}

/* Generate a key that was requested. If a key is encrypted only with another CA's root key, add a
 * copy for the current one. */
static enum err reconcile_key(
    struct seal_keeper *keeper, struct writing *writing, const struct object *object)
{
    struct seal_keys_record record;
    struct object_key key;
    const struct seal_key *existing;

    if (object_key_decode(object_key_encoded(object), &key) != ERR_OK ||
        seal_keys_decode(key.name, object_body(object), &record) != ERR_OK ||
        is_wrapped(keeper, &record)) {
        return ERR_OK;
    }
    if (record.count == 0) {
        return seal_keys_make(writing, object, &record, keeper->roots.keys[0]);
    }
    existing = seal_keys_find(&keeper->keys, writing->source.view, record.id);
    return existing != NULL
               ? seal_keys_put(writing, object, &record, existing, keeper->roots.keys[0])
               : ERR_OK;
}

static enum err reconcile_keys(struct seal_keeper *keeper, struct writing *writing)
{
    const struct view *view = writing->source.view;
    struct object_key_range range = seal_keys_range();
    struct view_list list;
    struct object *object;

    TRY(view_list_init(&list, view, &range, bytes_of(NULL, 0), 0));
    while ((object = view_list_next(&list)) != NULL) {
        TRY(reconcile_key(keeper, writing, object));
    }
    return ERR_OK;
}

/* Without kube-system, the API was never bootstrapped, so there are no Secrets. */
static bool has_secrets(const struct view *view)
{
    struct object_key key = object_key_of("", "namespaces", "", "kube-system");

    return view_get(view, &key) != NULL;
}

/* Find the current key. Generate one if the cluster has none, or if it cannot be decrypted because
 * its CA was lost. */
static enum err find_newest(
    struct seal_keeper *keeper, struct writing *writing, const struct seal_key **out_key)
{
    enum err err = seal_keys_current(&keeper->keys, writing->source.view, out_key);

    if (err == ERR_UNAVAILABLE ||
        (err == ERR_OK && *out_key == NULL && has_secrets(writing->source.view))) {
        err = seal_keys_make(writing, NULL, NULL, keeper->roots.keys[0]);
    }
    return err;
}

/* Delete all keys except the newest, once no object in the current state uses them. */
static enum err drop_keys(struct seal_keeper *keeper, struct writing *writing)
{
    struct object_key_range range = seal_keys_range();
    struct view_list list;
    struct object *object;

    TRY(view_list_init(&list, writing->source.view, &range, bytes_of(NULL, 0), 0));
    while ((object = view_list_next(&list)) != NULL) {
        struct operation operation = {.kind = OPERATION_DELETE,
            .uid = object_uid(object),
            .is_expecting = true,
            .expected_revision = object_revision(object)};
        struct seal_keys_record record;
        if (object_key_decode(object_key_encoded(object), &operation.key) == ERR_OK &&
            seal_keys_decode(operation.key.name, object_body(object), &record) == ERR_OK &&
            record.count > 0 && memcmp(record.id, keeper->newest, SEAL_ID_SIZE) != 0) {
            TRY(writing_add(writing, &operation));
        }
    }
    return ERR_OK;
}

/* -- Objects ----------------------------------------------------------------------------------- */

/* Encrypt an object with the current key, unless it uses that already. One that cannot be
 * decrypted, or would become too large, is left unchanged. */
static enum err reencrypt(struct seal_keeper *keeper, struct writing *writing,
    const struct schema_kind *kind, const struct object_key *key, const struct object *object)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    const struct writing_source *source = &writing->source;
    struct operation operation = {.kind = OPERATION_PUT,
        .key = *key,
        .uid = object_uid(object),
        .is_expecting = true,
        .expected_revision = object_revision(object)};
    bool is_encrypted = secret_is_in_object(kind, object);
    struct doc doc;
    enum err err;

    if (!is_encrypted && (!secret_is_required(source->view, kind) || secret_is_public(key))) {
        return ERR_OK;
    }
    err = object_doc_of(object, kind, OBJECT_DOC_AS_WRITTEN, source->arena, &doc);
    if (err == ERR_OK && secret_is_sealed_any(kind, &doc, keeper->newest) &&
        (keeper->level < LEVEL_0_12 || !secret_has_plain_annotation(&doc))) {
        return ERR_OK;
    }
    keeper->has_found |= is_encrypted;
    if (err == ERR_OK) {
        err = secret_rekey(
            source->view, object, seal_keys_decrypter(&keeper->keys), source->seal, &body);
    }
    if (err != ERR_OK) {
        trace(TRACE_WARNING, "seal", "cannot encrypt %s %.*s/%.*s with the current key: %s",
            kind->kind, TEXT_OF(key->namespace), TEXT_OF(key->name), err_text(err));
        return ERR_OK;
    }
    keeper->has_changed = true;
    operation.payload = bytes_of(arena_copy(source->arena, buffer_bytes(&body)), body.size);
    return operation.payload.base != NULL ? writing_add(writing, &operation) : ERR_NO_MEMORY;
}

/* The first object behind the scan's position. */
static const struct object *next_object(const struct seal_keeper *keeper, const struct view *view)
{
    struct bytes after = object_key_bytes_of(&keeper->after);
    struct object_map_cursor cursor;
    const struct object *object;

    object_map_seek(&cursor, view_map(view), after);
    object = object_map_next(&cursor);
    return object != NULL && bytes_are_equal(object_key_encoded(object), after)
               ? object_map_next(&cursor)
               : object;
}

/* Scan the next batch of objects. A cluster without a ClusterConfig encrypts only Secrets. */
static enum err walk(struct seal_keeper *keeper, struct writing *writing)
{
    const struct view *view = writing->source.view;

    for (size_t size = 0; size < PART_SIZE && writing->count < PART_WRITES; size += OBJECT_SIZE) {
        const struct object *object = next_object(keeper, view);
        const struct schema_kind *kind;
        struct object_key_range range;
        struct object_key key;

        if (object == NULL) {
            keeper->is_walking = false;
            return ERR_OK;
        }
        if (object_key_decode(object_key_encoded(object), &key) != ERR_OK ||
            object_key_encode(&key, &keeper->after) != ERR_OK ||
            object_key_range_of(key.group, key.resource, bytes_of(NULL, 0), &range) != ERR_OK) {
            return ERR_CORRUPT;
        }
        kind = registry_kind_of(view, &key);
        if (kind != NULL &&
            (secret_has(kind) || (secret_is_optional(kind) && keeper->config_revision != 0))) {
            size += object_body(object).size;
            TRY(reencrypt(keeper, writing, kind, &key, object));
        } else {
            keeper->after = range.end;
        }
    }
    return ERR_OK;
}

/* -- Scheduling -------------------------------------------------------------------------------- */

static void begin_walk(struct seal_keeper *keeper, uint64_t now_ms)
{
    keeper->is_walking = true;
    keeper->has_found = keeper->has_changed = false;
    keeper->after.size = 0;
    keeper->walk_ms = now_ms;
}

/* Finish a scan: schedule the next one, and delete the old keys if that is safe. */
static enum err end_walk(struct seal_keeper *keeper, struct writing *writing)
{
    bool is_late = keeper->walk_ms >= keeper->since_ms + SEAL_KEEPER_REST_MS;

    keeper->walk_ms =
        env_now_ms(keeper->env) + (keeper->has_changed ? (uint64_t)TICK_MS : SEAL_KEEPER_REST_MS);
    if (!is_late && keeper->walk_ms > keeper->since_ms + SEAL_KEEPER_REST_MS) {
        keeper->walk_ms = keeper->since_ms + SEAL_KEEPER_REST_MS;
    }
    return is_late && !keeper->has_found ? drop_keys(keeper, writing) : ERR_OK;
}

/* Returns whether the newest key has changed. */
static bool note_newest(struct seal_keeper *keeper, const struct seal_key *newest, uint64_t now_ms)
{
    if (keeper->since_ms != 0 && memcmp(keeper->newest, seal_key_id(newest), SEAL_ID_SIZE) == 0) {
        return false;
    }
    memcpy(keeper->newest, seal_key_id(newest), SEAL_ID_SIZE);
    keeper->since_ms = now_ms;
    return true;
}

/* A follower measures the newest key's age too, and scans as soon as it leads. */
static void follow(struct seal_keeper *keeper, const struct view *view)
{
    const struct seal_key *newest = NULL;

    keeper->is_walking = false;
    keeper->walk_ms = 0;
    if (seal_keys_current(&keeper->keys, view, &newest) == ERR_OK && newest != NULL) {
        (void)note_newest(keeper, newest, env_now_ms(keeper->env));
    }
}

static enum err reconcile(struct seal_keeper *keeper, const struct view *view, struct arena *arena)
{
    uint64_t now_ms = env_now_ms(keeper->env);
    const struct object_key config_key = view_config_key();
    const struct object *config = view_get(view, &config_key);
    uint64_t config_revision = config != NULL ? object_revision(config) : 0;
    const struct seal_key *newest = NULL;
    struct writing writing;

    begin_writing(keeper, view, NULL, arena, &writing);
    TRY(reconcile_keys(keeper, &writing));
    if (writing.count == 0) {
        TRY(find_newest(keeper, &writing, &newest));
    }
    if (newest == NULL) {
        return propose(keeper, &writing);
    }
    if (note_newest(keeper, newest, now_ms) || (!keeper->is_walking && now_ms >= keeper->walk_ms) ||
        config_revision != keeper->config_revision || view_level(view) != keeper->level) {
        begin_walk(keeper, now_ms);
    }
    keeper->config_revision = config_revision;
    keeper->level = view_level(view);
    if (!keeper->is_walking) {
        return ERR_OK;
    }
    begin_writing(keeper, view, newest, arena, &writing);
    TRY(walk(keeper, &writing));
    if (!keeper->is_walking) {
        TRY(end_walk(keeper, &writing));
    }
    return propose(keeper, &writing);
}

static void on_timer_expired(void *data)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    AUTO(view_release) struct view *view = NULL;
    struct seal_keeper *keeper = data;
    struct replica_status status;
    enum err err;

    if (keeper->is_proposing) {
        return;
    }
    replica_status(keeper->replica, &status);
    view = state_view(state_machine_state(keeper->machine));
    if (status.role != REPLICA_LEADER || state_machine_is_outdated(keeper->machine)) {
        follow(keeper, view);
        return;
    }
    err = reconcile(keeper, view, &arena);
    if (err != ERR_OK) {
        trace(TRACE_WARNING, "seal", "cannot encrypt Secrets, will retry: %s", err_text(err));
    } else if (keeper->is_walking && !keeper->is_proposing) {
        env_timer_start(keeper->timer, WALK_MS, TICK_MS);
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static enum err init(struct seal_keeper *keeper)
{
    struct actor actor = {
        .user = bytes_of_string("system:reckon"), .method = bytes_of_string("server")};

    buffer_init(&keeper->actor, ENTRY_HEADER_MAX);
    buffer_init(&keeper->causes, ENTRY_HEADER_MAX);
    buffer_init(&keeper->body, ENTRY_BODY_MAX);
    TRY(actor_encode(&actor, &keeper->actor));
    TRY(causes_encode(&(struct causes){0}, &keeper->causes));
    return env_timer_create(keeper->env, on_timer_expired, keeper, &keeper->timer);
}

enum err seal_keeper_create(struct env *env, const char *dir, struct replica *replica,
    const struct state_machine *machine, struct seal_keeper **out_keeper, struct error *error)
{
    struct seal_keeper *keeper = calloc(1, sizeof *keeper);
    enum err err;

    if (keeper == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    keeper->env = env;
    keeper->replica = replica;
    keeper->machine = machine;
    seal_keys_init(&keeper->keys, &keeper->roots);
    err = init(keeper);
    if (err == ERR_OK) {
        err = seal_file_load_and_update(env, dir, &keeper->roots, error);
    } else {
        error_set(error, err, "cannot start: %s", err_text(err));
    }
    if (err != ERR_OK) {
        seal_keeper_destroy(&keeper);
        return err;
    }
    env_timer_start(keeper->timer, FIRST_TICK_MS, TICK_MS);
    *out_keeper = keeper;
    return ERR_OK;
}

const struct seal_keys *seal_keeper_roots(const struct seal_keeper *keeper)
{
    return &keeper->roots;
}

void seal_keeper_close(struct seal_keeper *keeper)
{
    if (keeper != NULL) {
        keeper->is_closed = true;
        env_timer_stop(keeper->timer);
    }
}

void seal_keeper_destroy(struct seal_keeper **pointer)
{
    struct seal_keeper *keeper = *pointer;

    *pointer = NULL;
    if (keeper == NULL) {
        return;
    }
    env_timer_destroy(&keeper->timer);
    seal_keys_deinit(&keeper->keys);
    seal_keys_deinit(&keeper->roots);
    buffer_deinit(&keeper->actor);
    buffer_deinit(&keeper->causes);
    buffer_deinit(&keeper->body);
    free(keeper);
}
