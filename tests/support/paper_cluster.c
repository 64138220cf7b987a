/* SPDX-License-Identifier: Apache-2.0 */
#include "support/paper_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/auto.h"
#include "controllers/decision.h"
#include "schema/generation.h"
#include "schema/schema_decode.h"
#include "schema/schema_default.h"
#include "schema/tree.h"
#include "state/command.h"
#include "state/level.h"
#include "state/object_doc.h"
#include "support/wire_vector.h"
#include "writer/metadata.h"

enum { ARENA_MAX = 64 << 20, BODY_MAX = 8 << 20, SALT_SIZE = 16, STEPS_MAX = 200000 };

/* -- What the crew wants ----------------------------------------------------------------------- */

static enum err on_propose(
    void *data, struct crew_proposal *proposal, const struct crew_origin *origin, struct bytes body)
{
    struct paper_cluster *rig = data;
    struct paper_cluster_flight *flight = &rig->flights[rig->flights_count];

    assert_true(rig->flights_count < CREW_FLYING_MAX);
    assert_true(body.size > SALT_SIZE);
    *flight = (struct paper_cluster_flight){.proposal = proposal,
        .reactor = origin->reactor,
        .size = body.size - SALT_SIZE,
        .has_origin = origin->has_look};
    flight->body = malloc(flight->size);
    assert_non_null(flight->body);
    memcpy(flight->body, body.base + SALT_SIZE, flight->size);
    rig->flights_count++;
    return ERR_OK;
}

static struct view *on_view(void *data)
{
    struct paper_cluster *rig = data;

    return state_view(rig->state);
}

static uint64_t on_now(void *data)
{
    return ((struct paper_cluster *)data)->now_ms;
}

static void on_random(void *data, void *base, size_t size)
{
    struct paper_cluster *rig = data;
    uint8_t *bytes = base;

    for (size_t i = 0; i < size; i++) {
        bytes[i] = (uint8_t)dice_next(&rig->dice);
    }
}

static void on_failed(
    void *data, const struct reactor *reactor, struct bytes key, const char *what, enum err err)
{
    struct paper_cluster *rig = data;

    rig->failures++;
    print_message("%s: %s %.*s: %s\n", reactor->name, what, (int)key.size, (const char *)key.base,
        err_text(err));
}

static const struct crew_ops paper_ops = {
    .propose = on_propose,
    .view = on_view,
    .now = on_now,
    .random = on_random,
    .on_failed = on_failed,
};

/* -- The log ----------------------------------------------------------------------------------- */

static enum err apply(struct paper_cluster *rig, struct bytes body, bool has_origin)
{
    struct change_list changes = {0};
    struct state_entry entry = {.index = ++rig->index,
        .first_revision = state_stat(rig->state).revision + 1,
        .body = body,
        .has_origin = has_origin};
    uint32_t failed;
    enum err err = command_operation_count(body, &entry.operations);

    assert_int_equal(err, ERR_OK);
    err = state_apply(rig->state, &entry, &changes, &failed);
    for (uint32_t i = 0; i < changes.count && rig->on_changed != NULL; i++) {
        rig->on_changed(rig->data, &changes.items[i]);
    }
    crew_applied(rig->crew, &changes, rig->index);
    change_list_deinit(&changes);
    rig->due_ms = rig->now_ms;
    return err;
}

/* The first command under way; `is_kept`: it stands in the log. */
static void land(struct paper_cluster *rig, bool is_kept)
{
    struct paper_cluster_flight flight = rig->flights[0];
    enum err err = ERR_LEADERSHIP_LOST;

    rig->flights_count--;
    memmove(&rig->flights[0], &rig->flights[1], rig->flights_count * sizeof flight);
    if (is_kept) {
        err = apply(rig, bytes_of(flight.body, flight.size), flight.has_origin);
        rig->conflicts += err != ERR_OK;
    }
    free(flight.body);
    crew_answered(flight.proposal, err, is_kept, rig->index, rig->now_ms);
    rig->due_ms = rig->now_ms;
}

bool paper_cluster_step(struct paper_cluster *rig)
{
    if (rig->flights_count > 0) {
        land(rig, true);
        return true;
    }
    if (rig->due_ms > rig->now_ms) {
        return false;
    }
    rig->due_ms = crew_turn(rig->crew, rig->now_ms);
    return rig->flights_count > 0 || rig->due_ms <= rig->now_ms;
}

void paper_cluster_settle(struct paper_cluster *rig)
{
    for (int i = 0; paper_cluster_step(rig); i++) {
        if (i == STEPS_MAX) {
            fail_msg("the crew never comes to rest");
        }
    }
}

void paper_cluster_advance(struct paper_cluster *rig, uint64_t ms)
{
    rig->now_ms += ms;
}

void paper_cluster_change_leader(struct paper_cluster *rig, uint32_t kept)
{
    /* The old leader's crew hears nothing of what a majority kept. */
    crew_end(rig->crew);
    while (rig->flights_count > 0) {
        land(rig, kept > 0);
        kept -= kept > 0;
    }
    crew_begin(rig->crew);
    rig->due_ms = rig->now_ms;
}

/* -- Clients ----------------------------------------------------------------------------------- */

static const struct schema_kind *kind_of(const struct doc *doc)
{
    struct bytes version = tree_text(doc, "apiVersion"), group = {0};
    const uint8_t *slash = memchr(version.base, '/', version.size);
    const struct schema_kind *kind;

    if (slash != NULL) {
        group = bytes_of(version.base, (size_t)(slash - version.base));
        version = bytes_of(slash + 1, version.size - group.size - 1);
    }
    kind = schema_kind_find(group, version, tree_text(doc, "kind"));
    assert_non_null(kind);
    return kind;
}

/* As it stands in `doc`, with its defaults, whatever users may do. */
static enum err put_new(
    const struct writing_source *source, const struct doc *doc, struct buffer *out_body)
{
    const struct schema_kind *kind = kind_of(doc);
    const struct doc *from = doc_get(doc, bytes_of_string("metadata"));
    uint8_t uid[OBJECT_UID_SIZE];
    struct writing writing;
    struct metadata metadata = {.name = tree_text(from, "name"),
        .namespace = tree_text(from, "namespace"),
        .uid = uid,
        .generation = generation_first(kind)};
    struct doc object;
    enum err err = schema_decode(kind->object, doc, source->arena, &object, NULL, NULL);

    writing_init(&writing, source);
    source->on_chance_wanted(source->data, uid, sizeof uid);
    metadata.created = writing.now;
    if (err == ERR_OK) {
        err = schema_default(kind->object, &object, source->arena);
    }
    metadata_set(&writing.tree, &object, &metadata);
    if (err == ERR_OK) {
        err = writing_put(&writing, kind, NULL, uid, &object);
    }
    return err == ERR_OK ? writing_encode(&writing, out_body) : err;
}

static enum err act(struct paper_cluster *rig, enum decision_kind what, const struct doc *doc)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(buffer_deinit) struct buffer body = {0};
    AUTO(view_release) struct view *view = state_view(rig->state);
    struct decision decision = {
        .kind = what, .schema = kind_of(doc), .doc = *doc, .grace_seconds = -1};
    struct writing_source context = {.view = view,
        .now_ms = rig->now_ms,
        .on_chance_wanted = on_random,
        .data = rig,
        .arena = &arena};
    enum err err;

    arena_init(&arena, ARENA_MAX);
    buffer_init(&body, BODY_MAX);
    err = what == DECISION_CREATE ? put_new(&context, doc, &body)
                                  : decision_encode(&context, &decision, 1, &body, NULL);
    if (err != ERR_OK || body.size == 0) {
        return err;
    }
    return apply(rig, bytes_of(body.base + SALT_SIZE, body.size - SALT_SIZE), false);
}

enum err paper_cluster_create_doc(struct paper_cluster *rig, const struct doc *doc)
{
    return act(rig, DECISION_CREATE, doc);
}

enum err paper_cluster_create(struct paper_cluster *rig, const char *json)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc doc;

    arena_init(&arena, ARENA_MAX);
    doc = wire_vector_json(json, &arena);
    return paper_cluster_create_doc(rig, &doc);
}

void paper_cluster_raise_level(struct paper_cluster *rig)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {1};
    const struct level_record record = {.version = bytes_of_string("test"), .level = LEVEL_NEWEST};
    AUTO(buffer_deinit) struct buffer payload = {.size_max = BODY_MAX};
    AUTO(buffer_deinit) struct buffer body = {.size_max = BODY_MAX};
    struct operation operation = {.kind = OPERATION_PUT,
        .key = object_key_of(LEVEL_GROUP, LEVEL_RESOURCE, "", LEVEL_CLUSTER),
        .uid = uid};

    assert_int_equal(level_encode(&record, &payload), ERR_OK);
    operation.payload = buffer_bytes(&payload);
    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    assert_int_equal(apply(rig, buffer_bytes(&body), false), ERR_OK);
}

enum err paper_cluster_update(struct paper_cluster *rig, const struct doc *doc)
{
    return act(rig, DECISION_UPDATE, doc);
}

enum err paper_cluster_delete(struct paper_cluster *rig, const struct doc *doc)
{
    return act(rig, DECISION_DELETE, doc);
}

static const struct schema_kind *kind_named(const char *group, const char *resource)
{
    const struct schema_kind *kind = schema_resource_find(
        bytes_of_string(group), bytes_of_string("v1"), bytes_of_string(resource));

    assert_non_null(kind);
    return kind;
}

bool paper_cluster_get(struct paper_cluster *rig, const char *group, const char *resource,
    const char *name, struct arena *arena, struct doc *out_doc)
{
    const struct schema_kind *kind = kind_named(group, resource);
    struct object_key key =
        object_key_of(group, resource, kind->is_namespaced ? "default" : "", name);
    struct object *object = state_get(rig->state, &key);

    if (object == NULL) {
        return false;
    }
    assert_int_equal(object_doc_of(object, kind, OBJECT_DOC_TYPED, arena, out_doc), ERR_OK);
    return true;
}

struct doc paper_cluster_list(
    struct paper_cluster *rig, const char *group, const char *resource, struct arena *arena)
{
    AUTO(view_release) struct view *view = state_view(rig->state);
    const struct schema_kind *kind = kind_named(group, resource);
    struct object_key_range range;
    struct view_list list;
    struct object *object;
    struct doc array = doc_array();

    assert_int_equal(object_key_range_of(bytes_of_string(group), bytes_of_string(resource),
                         bytes_of(NULL, 0), &range),
        ERR_OK);
    assert_int_equal(view_list_init(&list, view, &range, bytes_of(NULL, 0), 0), ERR_OK);
    while ((object = view_list_next(&list)) != NULL) {
        struct doc doc;

        assert_int_equal(object_doc_of(object, kind, OBJECT_DOC_TYPED, arena, &doc), ERR_OK);
        assert_int_equal(doc_array_append(&array, arena, doc), ERR_OK);
    }
    return array;
}

/* -- Life cycle -------------------------------------------------------------------------------- */

void paper_cluster_init(
    struct paper_cluster *rig, const struct reactor *const *reactors, uint32_t count, uint64_t seed)
{
    *rig = (struct paper_cluster){
        .state = state_create(), .dice = {.state = seed}, .now_ms = PAPER_CLUSTER_START_MS};
    assert_int_equal(crew_create(reactors, count, &paper_ops, rig, &rig->crew), ERR_OK);
    crew_begin(rig->crew);
    assert_int_equal(paper_cluster_create(rig, "{\"kind\":\"Namespace\",\"apiVersion\":\"v1\","
                                               "\"metadata\":{\"name\":\"default\"}}"),
        ERR_OK);
}

void paper_cluster_deinit(struct paper_cluster *rig)
{
    crew_end(rig->crew);
    while (rig->flights_count > 0) {
        land(rig, false);
    }
    crew_destroy(&rig->crew);
    state_destroy(&rig->state);
}
