/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the body of a rollback request. */
#include "api/history/exchange_rollback_impl.h"

#include "api/audit/exchange_audit.h"
#include "api/errors/exchange_errors.h"
#include "api/history/exchange_plan.h"
#include "api/history/exchange_rollback_authors.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/history/history_field.h"
#include "state/mirror.h"
#include "state/registry/type_registry.h"

static bool read_when(
    struct exchange *exchange, const struct doc *request, const char *field, struct when *out_when)
{
    const struct doc *given = tree_at(request, field);
    bool is_number = given != NULL && given->type == DOC_INT && given->integer > 0;

    if (is_number) {
        *out_when = (struct when){.revision = (uint64_t)given->integer};
        return true;
    }
    return (given != NULL && given->type == DOC_STRING &&
               when_parse(doc_bytes(given), env_wall_ms(exchange->shared->env), out_when) ==
                   ERR_OK) ||
           exchange_bad_request(exchange,
               "%s: expected a revision, a time such as 2026-01-02T03:04:05Z, or a relative time "
               "such as -15m",
               field);
}

/* Set the group and resource of `key` from `type`, a resource name as users type it. Clears the
 * key's namespace if the resource is cluster-scoped. */
static bool resolve_type(struct exchange *exchange, struct bytes type, struct object_key *key)
{
    const struct schema_kind *kind = registry_kind_named(exchange->shared->window.view, type);

    if (kind == NULL) {
        return exchange_bad_request(exchange, "unknown resource type \"%.*s\"", TEXT_OF(type));
    }
    key->group = bytes_of_string(kind->stored_group);
    key->resource = bytes_of_string(kind->plural);
    key->namespace = kind->is_namespaced ? key->namespace : bytes_of(NULL, 0);
    return true;
}

static bool read_object(
    struct exchange *exchange, const struct doc *given, struct rollback_scope *scope)
{
    const struct view *view = exchange->shared->window.view;
    struct bytes resource = GET_TEXT(given, RollbackScope.resource),
                 type = GET_TEXT(given, RollbackScope.type);
    struct object_key key = {.group = GET_TEXT(given, RollbackScope.group),
        .resource = resource,
        .namespace = GET_TEXT(given, RollbackScope.namespace),
        .name = GET_TEXT(given, RollbackScope.name)};

    if (type.size > 0 && !resolve_type(exchange, type, &key)) {
        return false;
    }
    scope->kind = object_key_validate(&key) == ERR_OK ? registry_kind_of(view, &key) : NULL;
    if (scope->kind == NULL || scope->kind->is_namespaced != (key.namespace.size > 0)) {
        return exchange_bad_request(exchange,
            "objects: each needs a group, resource and name, and a namespace if it is namespaced");
    }
    if (scope->kind->custom != NULL) {
        exchange_custom_hold(
            exchange, registry_definition_or_tombstone(view, key.group, key.resource));
    }
    scope->namespace = key.namespace;
    scope->name = key.name;
    scope->omits_contents = GET_BOOL(given, RollbackScope.withoutContents);
    return true;
}

bool exchange_rollback_read_objects(struct exchange *exchange, const struct doc *given)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    uint32_t count = tree_count(given);

    if (given != NULL && (given->type != DOC_ARRAY || count == 0 || count > ROLLBACK_OBJECTS_MAX)) {
        return exchange_bad_request(
            exchange, "objects: expected 1 to 1024 objects; omit it for the whole cluster");
    }
    rollback->scopes =
        arena_alloc_array(&exchange->arena, count == 0 ? 1 : count, sizeof *rollback->scopes);
    if (rollback->scopes == NULL) {
        exchange_fail_err(exchange, ERR_NO_MEMORY);
        return false;
    }
    rollback->scopes[0] = (struct rollback_scope){0};
    for (uint32_t i = 0; i < count; i++) {
        rollback->scopes[i] =
            (struct rollback_scope){.also = i + 1 < count ? &rollback->scopes[i + 1] : NULL};
        if (!read_object(exchange, &given->elements[i], &rollback->scopes[i])) {
            return false;
        }
    }
    return true;
}

/* Without "to", a single deleted object is restored to its last version. */
static bool wants_last_version(struct exchange *exchange, const struct doc *request)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct rollback_scope *scope = rollback->scopes;
    struct object_key key = {.namespace = scope->namespace, .name = scope->name};

    if (HAS(request, RollbackRequest.to) || !rollback->options.only_gone || scope->kind == NULL ||
        scope->also != NULL) {
        return false;
    }
    key.group = bytes_of_string(scope->kind->stored_group);
    key.resource = bytes_of_string(scope->kind->plural);
    return object_key_encode(&key, &exchange->past.gone) == ERR_OK;
}

/* A fork's plan has its own base revision and objects. */
static bool read_changes(struct exchange *exchange, const struct doc *request)
{
    static const field_id others[] = {FIELD(RollbackRequest.to), FIELD(RollbackRequest.until),
        FIELD(RollbackRequest.objects), FIELD(RollbackRequest.keepNew),
        FIELD(RollbackRequest.onlyGone), FIELD(RollbackRequest.replace),
        FIELD(RollbackRequest.ifTooLarge), FIELD(RollbackRequest.session),
        FIELD(RollbackRequest.sequence), FIELD(RollbackRequest.progress),
        FIELD(RollbackRequest.release), FIELD(RollbackRequest.exclude),
        FIELD(RollbackRequest.excludeAuthors), FIELD(RollbackRequest.includeAuthors),
        FIELD(RollbackRequest.selector)};
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct doc *changes = GET(request, RollbackRequest.changes);
    struct tree tree = {.arena = &exchange->arena};
    struct doc objects;

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        const struct doc *given = field_get(request, others[i]);

        if (given != NULL && (given->type != DOC_BOOL || given->boolean)) {
            return exchange_bad_request(
                exchange, "%s: cannot be combined with changes", field_key(others[i]));
        }
    }
    objects = exchange_plan_objects(&tree, changes, &rollback->changes);
    if (tree.err != ERR_OK || objects.type == DOC_NULL) {
        return exchange_bad_request(
            exchange, "changes: a plan is expected, as written by reckon diff -o plan");
    }
    return exchange_rollback_read_objects(exchange, &objects) &&
           read_when(exchange, changes, KEY_OF(DiffResult.from), &rollback->to);
}

static bool read_overflow(struct exchange *exchange, const struct doc *request)
{
    static const char *const names[] = {
        [OVERFLOW_REFUSE] = "refuse", [OVERFLOW_PREVIEW] = "preview"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (TEXT_IS(request, RollbackRequest.ifTooLarge, names[i])) {
            exchange->past.back.rollback->overflow = (enum rollback_overflow)i;
            return true;
        }
    }
    return !HAS(request, RollbackRequest.ifTooLarge) ||
           exchange_bad_request(exchange, "ifTooLarge: expected refuse or preview");
}

static bool read_sequence(struct exchange *exchange, const struct doc *request)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;

    if (!HAS(request, RollbackRequest.progress)) {
        rollback->options.recreates = GET_BOOL(request, RollbackRequest.sequence) &&
                                      !view_is_mirror(exchange->shared->window.view);
        rollback->overflow = rollback->options.recreates ? OVERFLOW_PREVIEW : OVERFLOW_REFUSE;
        return read_overflow(exchange, request) &&
               (!rollback->options.recreates || rollback->overflow == OVERFLOW_PREVIEW ||
                   exchange_bad_request(exchange, "sequence: ifTooLarge must be preview or unset"));
    }
    rollback->stage = STAGE_COMMITTING;
    rollback->overflow = OVERFLOW_SPLIT;
    rollback->options.recreates = true;
    return (TEXT_IS(request, RollbackRequest.ifTooLarge, "continue") && !exchange->is_dry_run &&
               !view_is_mirror(exchange->shared->window.view) &&
               rollback_progress_decode(
                   GET_TEXT(request, RollbackRequest.progress), &rollback->progress) == ERR_OK) ||
           exchange_bad_request(exchange, "progress: the \"next\" of a response is expected");
}

/* The commands send their request with `kubectl create --raw`, and say in it what the user typed.
 */
static bool read_command(struct exchange *exchange, const struct doc *request)
{
    static const char *const commands[] = {"reckon rollback", "reckon revert", "reckon undelete",
        "reckon incidents", "kubectl rollback", "kubectl revert", "kubectl undelete",
        "kubectl incidents", NULL};
    const struct bytes typed = GET_TEXT(request, RollbackRequest.command);

    if (!HAS(request, RollbackRequest.command)) {
        return true;
    }
    if (!schema_list_has(commands, typed)) {
        return exchange_bad_request(exchange, "command: expected one such as \"%s\"", commands[0]);
    }
    exchange->actor.command = typed;
    return true;
}

bool exchange_rollback_decode_request(struct exchange *exchange)
{
    struct doc *request = &exchange->past.back.rollback->request;
    struct error error = {0};

    return (doc_json_decode(buffer_bytes(&exchange->body), &exchange->arena, request, &error) ==
                   ERR_OK &&
               request->type == DOC_OBJECT) ||
           exchange_bad_request(exchange, "the body: a JSON object is expected");
}

bool exchange_rollback_read_request(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct doc request = rollback->request;

    if (!exchange_audit_read_reason(exchange, &request) || !read_command(exchange, &request) ||
        !exchange_rollback_read_filter(exchange, &request)) {
        return false;
    }
    exchange->is_dry_run =
        url_has_parameter(&exchange->url, "dryRun") || GET_BOOL(&request, RollbackRequest.dryRun);
    rollback->plan_id = GET_TEXT(&request, RollbackRequest.plan);
    rollback->deletes_data = GET_BOOL(&request, RollbackRequest.deleteData);
    rollback->accepts_partial = GET_BOOL(&request, RollbackRequest.partial);
    rollback->options =
        (struct rollback_options){.keeps_new = GET_BOOL(&request, RollbackRequest.keepNew),
            .replaces = GET_BOOL(&request, RollbackRequest.replace),
            .restarts = HAS(&request, RollbackRequest.restart)
                            ? GET_BOOL(&request, RollbackRequest.restart)
                            : !HAS(&request, RollbackRequest.changes),
            .only_gone = GET_BOOL(&request, RollbackRequest.onlyGone)};
    if (rollback->options.only_gone) {
        rollback->options.swaps_namespace = rollback->options.replaces;
        rollback->options.replaces = false;
    }
    if (HAS(&request, RollbackRequest.changes)) {
        return read_changes(exchange, &request);
    }
    if (HAS(&request, RollbackRequest.release)) {
        return exchange_rollback_read_release(exchange, &request) &&
               read_sequence(exchange, &request) &&
               exchange_rollback_read_objects(exchange, GET(&request, RollbackRequest.objects));
    }
    rollback->has_until = HAS(&request, RollbackRequest.until);
    rollback->scan.history.session = GET_TEXT(&request, RollbackRequest.session);
    return read_sequence(exchange, &request) &&
           exchange_rollback_read_objects(exchange, GET(&request, RollbackRequest.objects)) &&
           (wants_last_version(exchange, &request) ||
               read_when(exchange, &request, KEY_OF(RollbackRequest.to), &rollback->to)) &&
           (!rollback->has_until ||
               read_when(exchange, &request, KEY_OF(RollbackRequest.until), &rollback->until));
}
