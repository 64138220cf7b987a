/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Answers a rollback request with `readiness`. Each object is judged as for the automatic rollback
 * of an apply (rollback_health.h). Clients only repeat the request, and print its result.
 */
#include "api/history/exchange_rollback_impl.h"

#include "api/errors/exchange_errors.h"
#include "base/auto.h"
#include "base/text.h"
#include "history/rollback/execution/rollback_health.h"
#include "schema/history/history_field.h"
#include "schema/places.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"

enum { PASSES = 3, SCRATCH_MAX = 64 << 20 };

/* NULL if `doc` is empty or too large. */
static struct object *create_object(
    const struct object_key *key, const struct doc *doc, struct arena *arena)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    static const uint8_t uid[OBJECT_UID_SIZE];
    struct object_key_bytes encoded;

    if (doc->type != DOC_OBJECT || doc->count == 0 || object_key_encode(key, &encoded) != ERR_OK ||
        object_doc_pack(doc, arena, &body) != ERR_OK) {
        return NULL;
    }
    return object_create(&(struct object_parts){.key = object_key_bytes_of(&encoded),
        .uid = uid,
        .created_revision = 1,
        .revision = 1,
        .body = buffer_bytes(&body)});
}

static enum rollback_health judge(
    struct exchange *exchange, const struct doc *item, struct arena *arena, struct bytes *out_why)
{
    const struct object_key key = {.group = GET_TEXT(item, AwaitedObject.group),
        .resource = GET_TEXT(item, AwaitedObject.resource),
        .namespace = GET_TEXT(item, AwaitedObject.namespace),
        .name = GET_TEXT(item, AwaitedObject.name)};
    const struct schema_kind *kind =
        object_key_validate(&key) == ERR_OK ? registry_kind_of(exchange->view, &key) : NULL;
    const struct doc *given = GET(item, AwaitedObject.object);
    AUTO(object_release) struct object *copy = NULL;
    const struct object *object = NULL;

    if (kind != NULL && exchange_rollback_may_get(exchange, kind, &key)) {
        copy = given != NULL ? create_object(&key, given, arena) : NULL;
        object = given != NULL ? copy : view_get(exchange->view, &key);
    }
    if (object == NULL) {
        *out_why = bytes_of_string("does not exist, or cannot be read");
        return ROLLBACK_WAITING;
    }
    return rollback_health_judge(exchange->view, kind, object, arena, out_why);
}

/* A failure may be older than the rollback, so it does not end the wait. */
static const char *state_of(enum rollback_health health)
{
    if (health >= ROLLBACK_WAITING) {
        return "waiting";
    }
    return health == ROLLBACK_UNKNOWN ? "unknown" : "ready";
}

static void on_read(struct exchange *exchange)
{
    static const char *const members[] = {"group", "resource", "namespace", "name", NULL};
    const struct doc *asked =
        GET(&exchange->past.back.rollback->request, RollbackRequest.readiness);
    const struct doc *items = GET_LIST(asked, Readiness.workloads);
    struct tree tree = {.arena = &exchange->arena};
    struct places seen = places_of_members(&tree, items, members);
    struct doc list = doc_array(), result = doc_object(), response = doc_object();
    int64_t passed = GET_INT(asked, Readiness.passed);
    enum rollback_health worst = ROLLBACK_HEALTHY;

    FOR_EACH (item, items) {
        AUTO(arena_deinit) struct arena scratch = {.size_max = SCRATCH_MAX};
        struct doc shown = item->type == DOC_OBJECT ? tree_shallow(&tree, item) : doc_object();
        struct bytes why = {0};
        enum rollback_health health;

        if (places_first(&seen, places_key_of(&tree, item, members)) != INDEX_OF(item)) {
            continue;
        }
        health = judge(exchange, item, &scratch, &why);
        worst = health > worst ? health : worst;
        (void)doc_object_remove(&shown, KEY_BYTES(AwaitedObject.object));
        (void)doc_object_remove(&shown, KEY_BYTES(AwaitedObject.why));
        SET_FIELD(&tree, &shown, AwaitedObject.state, doc_text(state_of(health)));
        if (health != ROLLBACK_HEALTHY) {
            SET_FIELD(&tree, &shown, AwaitedObject.why, tree_format(&tree, "%.*s", TEXT_OF(why)));
        }
        tree_append(&tree, &list, shown);
    }
    passed = passed > 0 && passed < PASSES ? passed + 1 : 1;
    passed = worst < ROLLBACK_WAITING ? passed : 0;
    SET_FIELD(&tree, &result, Readiness.workloads, list);
    SET_FIELD(&tree, &result, Readiness.verdict,
        doc_text(state_of(passed == PASSES ? worst : ROLLBACK_WAITING)));
    SET_FIELD(&tree, &result, Readiness.passed, doc_int(passed));
    SET_FIELD(&tree, &response, RollbackResult.readiness, result);
    if (exchange_check(exchange, tree.err)) {
        exchange_answer(exchange, 200, &response);
    }
}

void exchange_rollback_check_readiness(struct exchange *exchange)
{
    const struct doc *request = &exchange->past.back.rollback->request;
    const struct doc *items = GET(request, RollbackRequest.readiness.workloads);

    if (items == NULL || items->type != DOC_ARRAY ||
        request->count > (HAS(request, RollbackRequest.dryRun) ? 2U : 1U)) {
        (void)exchange_bad_request(
            exchange, "readiness: expected a list of workloads, and no other field beside it");
        return;
    }
    exchange->is_dry_run = true;
    exchange_expect_many(exchange);
    exchange_read(exchange, false, on_read);
}
