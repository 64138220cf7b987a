/* SPDX-License-Identifier: Apache-2.0 */
/*
 * POST /record/rollback: objects become again what they were, all in one entry or none.
 *
 *   the past, the present ──▶ course (history/rollback/rollback.h) ──▶ rights and writer ──▶ the
 * log
 *
 * Where somebody changed one of the objects first it begins again with the present.
 */
#include "api/history/exchange_rollback.h"

#include "api/answer.h"
#include "api/exchange_access.h"
#include "api/exchange_write_impl.h"
#include "api/history/exchange_past.h"
#include "api/history/exchange_plan.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "history/diff/diff.h"
#include "history/rollback/rollback.h"
#include "schema/builtin.h"
#include "state/level.h"
#include "state/object_doc.h"

/* Memory for telling what was done, on top of all other: it is done by then. */
#define ANSWER_MAX ((size_t)96 << 20)

enum {
    ATTEMPTS_MAX = 5,
    OBJECTS_MAX = 1024, /* That a request names. */
    FIELDS_SHOWN = 8,   /* In the words for one object. */
    WORDS_MAX = 1 << 20
};

struct exchange_rollback {
    struct when to, until; /* `until`: what changed behind it is nobody's matter. */
    bool has_until;
    uint64_t time_ms;              /* Of the past. */
    struct rollback_scope *scopes; /* The first of them. */
    struct rollback_options options;
    struct doc changes;   /* A plan of exchange_plan.h; null: the way leads back. */
    struct bytes plan_id; /* What is expected to happen; empty: whatever it is. */
    struct bytes found;   /* The name of what would happen. */
    struct rollback plan;
};

/* -- What is asked for ------------------------------------------------------------------------- */

static bool fail_request(struct exchange *exchange, const char *field, const char *expected)
{
    exchange_fail(exchange, failure_bad(&exchange->arena, "%s: %s", field, expected));
    return false;
}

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
           fail_request(exchange, field,
               "a revision is expected, a time such as 2026-01-02T03:04:05Z, or how long ago, such "
               "as -15m");
}

static bool read_object(
    struct exchange *exchange, const struct doc *given, struct rollback_scope *scope)
{
    struct bytes resource = tree_text(given, "resource");
    struct object_key key = {.group = tree_text(given, "group"),
        .resource = resource,
        .namespace = tree_text(given, "namespace"),
        .name = tree_text(given, "name")};

    scope->kind = object_key_validate(&key) == ERR_OK ? object_doc_kind(&key) : NULL;
    if (scope->kind == NULL || scope->kind->is_namespaced != (key.namespace.size > 0)) {
        return fail_request(exchange, "objects",
            "each needs group, resource and name as in its path, and a namespace where it has one");
    }
    scope->namespace = key.namespace;
    scope->name = key.name;
    return true;
}

static bool read_objects(struct exchange *exchange, const struct doc *given)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    uint32_t count = tree_count(given);

    if (given != NULL && (given->type != DOC_ARRAY || count == 0 || count > OBJECTS_MAX)) {
        return fail_request(exchange, "objects", "1 to 1024 objects are expected; all without it");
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

/* One object that is gone comes back as it was at last, where no moment is named. */
static bool is_of_gone(struct exchange *exchange, const struct doc *request)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct rollback_scope *scope = rollback->scopes;
    struct object_key key = {.namespace = scope->namespace, .name = scope->name};

    if (tree_at(request, "to") != NULL || !rollback->options.only_gone || scope->kind == NULL ||
        scope->also != NULL) {
        return false;
    }
    key.group = bytes_of_string(scope->kind->stored_group);
    key.resource = bytes_of_string(scope->kind->plural);
    return object_key_encode(&key, &exchange->past.gone) == ERR_OK;
}

/* A plan says by itself from when it is, and what it is about. */
static bool read_changes(struct exchange *exchange, const struct doc *request)
{
    static const char *const others[] = {
        "to", "until", "objects", "plan", "keepNew", "onlyGone", "replace"};
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct doc *changes = tree_at(request, "changes");
    struct tree tree;
    struct doc objects;

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        const struct doc *given = tree_at(request, others[i]);

        if (given != NULL && (given->type != DOC_BOOL || tree_is_true(request, others[i]))) {
            return fail_request(exchange, others[i], "a plan says by itself what is to change");
        }
    }
    tree_init(&tree, &exchange->arena);
    objects = exchange_plan_objects(&tree, changes);
    if (tree.err != ERR_OK || objects.type == DOC_NULL) {
        return fail_request(
            exchange, "changes", "a plan is expected, as reckon diff -o plan has it");
    }
    rollback->changes = *changes;
    return read_objects(exchange, &objects) && read_when(exchange, changes, "from", &rollback->to);
}

static bool read_request(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct error error = {0};
    struct doc request;

    if (doc_json_decode(buffer_bytes(&exchange->body), &exchange->arena, &request, &error) !=
            ERR_OK ||
        request.type != DOC_OBJECT) {
        return fail_request(exchange, "the body", "a JSON object is expected");
    }
    exchange->is_dry_run = tree_is_true(&request, "dryRun");
    rollback->options = (struct rollback_options){.keeps_new = tree_is_true(&request, "keepNew"),
        .replaces = tree_is_true(&request, "replace"),
        .restarts = tree_is_true(&request, "restart"),
        .only_gone = tree_is_true(&request, "onlyGone")};
    if (tree_at(&request, "changes") != NULL) {
        return read_changes(exchange, &request);
    }
    rollback->plan_id = tree_text(&request, "plan");
    rollback->has_until = tree_at(&request, "until") != NULL;
    return read_objects(exchange, tree_at(&request, "objects")) &&
           (is_of_gone(exchange, &request) || read_when(exchange, &request, "to", &rollback->to)) &&
           (!rollback->has_until || read_when(exchange, &request, "until", &rollback->until));
}

/* -- Rights ------------------------------------------------------------------------------------ */

/* Whether the namespace was another one than that which has its name today, or one that is gone:
 * names change tenants. */
static bool is_strangers(const struct view *then, const struct view *now, struct bytes namespace)
{
    struct object_key key = {.resource = bytes_of_string("namespaces"), .name = namespace};
    const struct object *before = view_get(then, &key), *today = view_get(now, &key);

    return before == NULL || today == NULL ||
           memcmp(object_uid(before), object_uid(today), OBJECT_UID_SIZE) != 0;
}

/* `then`: the state that the object is taken from, NULL: none. */
static bool may(struct exchange *exchange, const struct schema_kind *kind,
    const struct object_key *key, const struct view *then, const char *verb)
{
    bool is_other = key->namespace.size > 0 && then != NULL &&
                    is_strangers(then, exchange->shared->window.view, key->namespace);
    struct rbac_action action = {.verb = bytes_of_string(verb),
        .group = bytes_of_string(kind->group),
        .resource = bytes_of_string(kind->plural),
        .namespace = is_other ? bytes_of(NULL, 0) : key->namespace,
        .name = key->name};

    if (kind->builtin == KIND_NAMESPACE) {
        action.namespace = key->name;
    }
    if (exchange_may(exchange, &action)) {
        return true;
    }
    exchange_forbid(exchange, &action);
    return false;
}

/* What a step shows is read, and what it does is done, by who asks. */
static bool may_take(struct exchange *exchange, const struct rollback_step *step)
{
    static const char *const verbs[] = {
        [ROLLBACK_RESTORE] = "update",
        [ROLLBACK_UNDELETE] = "create",
        [ROLLBACK_DELETE] = "delete",
        [ROLLBACK_REPLACE] = "delete",
        [ROLLBACK_RESTART] = "update",
        [ROLLBACK_REFUSE] = "get",
    };
    const struct view *then = step->then != NULL ? exchange->past.back.then : NULL;

    return may(exchange, step->kind, &step->key, then, "get") &&
           may(exchange, step->kind, &step->key, then, verbs[step->verb]) &&
           (step->verb != ROLLBACK_REPLACE ||
               may(exchange, step->kind, &step->key, then, "create"));
}

/* Who brings a plan could guess what is there: that nothing is to be done says it, too.
 * exchange->view is the state that the plan begins with. */
static bool may_compare(struct exchange *exchange)
{
    const struct rollback_scope *scope = exchange->past.back.rollback->scopes;

    for (; scope != NULL; scope = scope->also) {
        const struct object_key key = {.group = bytes_of_string(scope->kind->stored_group),
            .resource = bytes_of_string(scope->kind->plural),
            .namespace = scope->namespace,
            .name = scope->name};
        const struct view *then = view_get(exchange->view, &key) != NULL ? exchange->view : NULL;

        if (!may(exchange, scope->kind, &key, then, "get")) {
            return false;
        }
    }
    return true;
}

/* -- Limits ------------------------------------------------------------------------------------ */

/* 413: one entry holds all of it or none. */
static void fail_size(struct exchange *exchange)
{
    bool is_packed = view_level(exchange->shared->window.view) >= LEVEL_PACKED;

    exchange->doc = exchange->attempt.doc;
    arena_release(&exchange->arena, exchange->attempt.mark); /* There has to be room for words. */
    exchange_fail(
        exchange, failure_make(&exchange->arena, 413, "RequestEntityTooLarge",
                      "nothing was done: that is more than one entry can hold, which is "
                      "some %s objects%s; take back a part at a time, such as a namespace",
                      is_packed ? "60,000" : "5,000",
                      is_packed ? "" : " until all servers have a newer version"));
}

/* -- Writing ----------------------------------------------------------------------------------- */

static enum err write_step(
    struct exchange *exchange, struct writing *writing, const struct rollback_step *step)
{
    struct removal_options removal = {.grace_seconds = REMOVAL_GRACE_DEFAULT,
        .propagation = REMOVAL_BACKGROUND,
        .now = (int64_t)(writing->source.now_ms / 1000)};
    struct writing_change change = {.kind = step->kind, .before = step->now, .old = &step->old};
    struct writing_past past = {.has_status = step->keeps_status};
    enum removal_outcome outcome;

    exchange->doc = step->wanted;
    switch (step->verb) {
    case ROLLBACK_RESTORE:
        writing->field_manager.managers = step->managers;
        return writing_change(writing, &change, &exchange->doc);
    case ROLLBACK_RESTART:
        writing->field_manager.managers = doc_null();
        return writing_change(writing, &change, &exchange->doc);
    case ROLLBACK_UNDELETE:
        if (step->now != NULL) { /* Whoever has decided that it goes has to look again. */
            change.is_fence = true;
            writing->field_manager.managers = doc_null();
            return writing_change(writing, &change, &exchange->doc);
        }
        writing->field_manager.managers = step->managers;
        if (step->keeps_uid) {
            past.uid = object_uid(step->then);
            past.created = answer_text_at(&step->wanted, "metadata", "creationTimestamp");
        }
        return writing_create_again(writing, step->kind, &past, &exchange->doc);
    default:
        exchange->doc = tree_shallow(&writing->tree, &step->old);
        return writing_remove(writing, step->kind, step->now, &removal, &exchange->doc, &outcome);
    }
}

/* From here on the exchange is about this object: checks and failures name it. */
static void turn_to(struct exchange *exchange, const struct rollback_step *step)
{
    exchange->route.kind = step->kind;
    exchange->route.namespace = step->key.namespace;
    exchange->route.name = step->key.name;
}

static bool take_step(
    struct exchange *exchange, struct writing *writing, const struct rollback_step *step)
{
    bool gives = step->verb == ROLLBACK_RESTORE || step->verb == ROLLBACK_UNDELETE;
    const struct doc *old = step->now != NULL ? &step->old : NULL;
    enum err err;

    turn_to(exchange, step);
    if (!may_take(exchange, step)) {
        return false;
    }
    if (step->verb == ROLLBACK_REFUSE) {
        return true;
    }
    err = write_step(exchange, writing, step);
    if (exchange_has_too_many(exchange, err)) {
        fail_size(exchange);
        return false;
    }
    if (err != ERR_OK) {
        exchange_fail_writing(exchange, writing, err, step->key.name);
        return false;
    }
    return !gives || (exchange_check_grant(exchange, old) && exchange_check_node(exchange, old));
}

/* -- What would happen ------------------------------------------------------------------------- */

/* The fields that a step changes, and the words for them. */
static void show_fields(struct tree *tree, const struct rollback_step *step, struct doc *shown)
{
    AUTO(buffer_deinit) struct buffer words = {0};
    struct diff diff = {0};

    if (step->verb != ROLLBACK_RESTORE && step->verb != ROLLBACK_RESTART) {
        return;
    }
    buffer_init(&words, WORDS_MAX);
    diff_find(tree, step->kind, &step->old, &step->wanted, 0, &diff);
    if (tree->err == ERR_OK) {
        tree->err = diff_write(&diff, DIFF_LIST, FIELDS_SHOWN, &words);
    }
    tree_set(tree, shown, "words", tree_copy_text(tree, buffer_bytes(&words)));
    tree_set(tree, shown, "fields", diff_doc(tree, &diff));
}

static struct doc show_step(struct tree *tree, const struct rollback_step *step, bool is_back)
{
    struct doc shown = doc_object();

    tree_set(tree, &shown, "action",
        doc_text(is_back || step->verb > ROLLBACK_UNDELETE ? rollback_verb_name(step->verb)
                 : step->verb == ROLLBACK_RESTORE          ? "change"
                                                           : "create"));
    tree_set_some(tree, &shown, "group", step->key.group);
    tree_set(tree, &shown, "resource", doc_string(step->key.resource));
    tree_set(tree, &shown, "kind", doc_text(step->kind->singular));
    tree_set_some(tree, &shown, "namespace", step->key.namespace);
    tree_set(tree, &shown, "name", doc_string(step->key.name));
    tree_set_some(tree, &shown, "why", step->why);
    if (tree_count(&step->readers) > 0) {
        tree_set(tree, &shown, "keptBy", step->readers);
    }
    show_fields(tree, step, &shown);
    return shown;
}

/* Whether whoever looks after pods makes them anew. */
static bool restarts_pods(const struct rollback_step *step)
{
    const struct doc *old = tree_at(&step->old, "spec.template");
    const struct doc *wanted = tree_at(&step->wanted, "spec.template");

    return old != NULL && wanted != NULL && !doc_is_equal(old, wanted);
}

/* `revision`: of the entry that did it; 0: nothing was done. */
static void answer(struct exchange *exchange, uint64_t revision)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct rollback *plan = &rollback->plan;
    struct doc shown = doc_object(), changes = doc_array();
    int64_t restarts = 0;
    char time[TIMESTAMP_SIZE + 1];
    struct tree tree;

    exchange->arena.size_max += ANSWER_MAX;
    tree_init(&tree, &exchange->arena);
    timestamp_write(rollback->time_ms, time);
    for (uint32_t i = 0; i < plan->count; i++) {
        tree_append(
            &tree, &changes, show_step(&tree, &plan->steps[i], rollback->changes.type == DOC_NULL));
        restarts += restarts_pods(&plan->steps[i]) ? 1 : 0;
    }
    tree_set(&tree, &shown, "to", doc_uint(exchange->past.back.revision));
    tree_set(&tree, &shown, "time", tree_copy_text(&tree, bytes_of_string(time)));
    tree_set(&tree, &shown, "plan", doc_string(rollback->found));
    tree_set(&tree, &shown, "refused", doc_int(plan->refused));
    tree_set(&tree, &shown, "restarts", doc_int(restarts));
    if (revision > 0) {
        tree_set(&tree, &shown, "revision", doc_uint(revision));
    }
    tree_set(&tree, &shown, "changes", changes);
    if (tree.err != ERR_OK) {
        exchange_fail_err(exchange, tree.err);
    } else {
        exchange_answer(exchange, 200, &shown);
    }
}

/* 409: all that cannot be as it was. */
static void fail_refused(struct exchange *exchange)
{
    const struct rollback *plan = &exchange->past.back.rollback->plan;
    AUTO(buffer_deinit) struct buffer words = {0};
    enum err err = ERR_OK;

    buffer_init(&words, WORDS_MAX);
    for (uint32_t i = 0; err == ERR_OK && i < plan->count; i++) {
        const struct rollback_step *step = &plan->steps[i];
        if (step->verb == ROLLBACK_REFUSE) {
            struct bytes text = text_format(&exchange->arena, "\n%s/%.*s: %.*s",
                step->kind->singular, TEXT_OF(step->key.name), TEXT_OF(step->why));
            err = buffer_append(&words, text.base, text.size);
        }
    }
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    exchange_fail(
        exchange, failure_make(&exchange->arena, 409, "Conflict",
                      "nothing was done: %u of %u objects cannot become what they were:%.*s",
                      plan->refused, plan->count, TEXT_OF(buffer_bytes(&words))));
}

/* -- The present ------------------------------------------------------------------------------- */

static void on_written(struct exchange *exchange)
{
    const struct core_write *write = &exchange->write;
    bool is_lost =
        write->is_committed && (write->result == ERR_CONFLICT || write->result == ERR_NOT_FOUND ||
                                   write->result == ERR_EXISTS);

    if (write->result == ERR_OK) {
        answer(exchange, write->revision);
    } else if (write->result == ERR_TOO_BIG) {
        fail_size(exchange);
    } else if (!is_lost) {
        exchange_fail_err(exchange, write->result);
    } else if (exchange->attempt.count + 1 >= ATTEMPTS_MAX || !exchange_try_again(exchange)) {
        exchange_fail(exchange, failure_make(&exchange->arena, 409, "Conflict",
                                    "nothing was done: others change these objects all the time"));
    }
}

/* A document of the past is opened with the keys of then, too. */
static enum err open_object(void *data, const struct schema_kind *kind, const struct object *object,
    struct arena *arena, struct doc *out_doc)
{
    struct exchange *exchange = data;
    struct view *now = exchange->view;
    enum err err;

    exchange->route.kind = kind;
    exchange->view = exchange->past.back.then;
    err = exchange_doc_of(exchange, object, 0, arena, out_doc);
    exchange->view = now;
    return err == ERR_UNAVAILABLE ? exchange_doc_of(exchange, object, 0, arena, out_doc) : err;
}

static bool plot(struct exchange *exchange, const struct writing *writing)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct rollback_source source = {.then = exchange->past.back.then,
        .after = exchange->past.back.after,
        .now = exchange->view,
        .arena = &exchange->arena,
        .now_text = writing->now,
        .open = open_object,
        .data = exchange};
    enum err err = rollback_plan(&rollback->plan, &source, rollback->scopes, &rollback->options);

    if (err == ERR_OK) {
        err = rollback_plan_id(
            &rollback->plan, view_stat(exchange->view)->revision, &rollback->found);
    }
    if (err == ERR_NOT_FOUND) {
        exchange_fail(exchange, failure_make(&exchange->arena, 404, "NotFound",
                                    "there is no such object, and there was none then"));
    } else if (exchange_has_too_many(exchange, err)) {
        fail_size(exchange);
    } else if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
    }
    return err == ERR_OK;
}

/* Whether what would happen is what was expected: revisions may have gone on since. */
static bool is_expected(struct exchange *exchange)
{
    const struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct bytes wanted = rollback->plan_id, found = rollback->found, number;

    if (wanted.size == 0 || (text_next(&wanted, '-', &number) && text_next(&found, '-', &number) &&
                                bytes_are_equal(wanted, found))) {
        return true;
    }
    exchange_fail(exchange, failure_make(&exchange->arena, 409, "Conflict",
                                "nothing was done: plan %.*s is none any more, things have changed "
                                "since",
                                TEXT_OF(rollback->plan_id)));
    return false;
}

/* What stands there when the step is taken, but for what the server adds. */
static size_t size_of(const struct rollback_step *step)
{
    const struct object *object = step->then != NULL ? step->then : step->now;

    return step->verb == ROLLBACK_DELETE || step->verb == ROLLBACK_REPLACE
               ? 0
               : object_body(object).size;
}

/* Have all of it written, in one entry. */
static void write_all(struct exchange *exchange, struct writing *writing)
{
    enum err err;

    buffer_clear(&exchange->command);
    err = writing_encode(writing, &exchange->command);
    if (exchange_has_too_many(exchange, err)) {
        fail_size(exchange);
    } else if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
    } else {
        exchange_write(exchange, on_written);
    }
}

static void on_present(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    struct route route = exchange->route;
    struct writing writing;
    size_t size = 0; /* Of the objects that it makes. */

    exchange_expect_many(exchange);
    exchange->route.kind = builtin_kind(KIND_SECRET); /* Some may have to be sealed. */
    if (!exchange_begin_writing(exchange, &writing) || !plot(exchange, &writing) ||
        (rollback->changes.type != DOC_NULL &&
            !exchange_plan_check(exchange, &rollback->changes, &rollback->plan))) {
        return;
    }
    for (uint32_t i = 0; i < rollback->plan.count; i++) {
        if (!take_step(exchange, &writing, &rollback->plan.steps[i])) {
            return;
        }
        size += size_of(&rollback->plan.steps[i]);
    }
    exchange->route = route;
    if (!is_expected(exchange)) {
        return;
    }
    if (exchange->is_dry_run || (writing.count == 0 && rollback->plan.refused == 0)) {
        answer(exchange, 0);
    } else if (rollback->plan.refused > 0) {
        fail_refused(exchange);
    } else if (size > COMMAND_WHOLE_MAX) {
        fail_size(exchange);
    } else {
        write_all(exchange, &writing);
    }
}

/* -- The past ---------------------------------------------------------------------------------- */

static void ask_present(struct exchange *exchange)
{
    exchange->past.is_asked = false;
    exchange_try(exchange, on_present);
}

static void on_after(struct exchange *exchange)
{
    exchange->past.back.after = view_ref(exchange->view);
    ask_present(exchange);
}

/* The way leads from what was to what was never here. */
static void follow_changes(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;

    if (may_compare(exchange) && exchange_plan_view(exchange, &rollback->changes, &rollback->scopes,
                                     &exchange->past.back.then)) {
        exchange->past.back.after = view_ref(exchange->view);
        ask_present(exchange);
    }
}

static void on_then(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;

    if (rollback->changes.type != DOC_NULL) {
        rollback->time_ms = exchange->past.past_read.time_ms;
        follow_changes(exchange);
        return;
    }
    exchange->past.back.then = view_ref(exchange->view);
    exchange->past.back.revision = exchange->past.past_read.revision;
    rollback->time_ms = exchange->past.past_read.time_ms;
    if (!rollback->has_until) {
        ask_present(exchange);
        return;
    }
    exchange->past.when = rollback->until;
    exchange->past.gone.size = 0;
    exchange_read(exchange, false, on_after);
}

/* kubectl names the subcommand that a plugin speaks through: the log has what people typed. */
static void name_command(struct exchange *exchange)
{
    if (text_is(exchange->actor.command, "kubectl create")) {
        exchange->actor.command =
            bytes_of_string(exchange->past.back.rollback->options.only_gone ? "kubectl undelete"
                                                                            : "kubectl rollback");
    }
}

void exchange_roll_back(struct exchange *exchange)
{
    exchange->past.back.rollback =
        arena_alloc(&exchange->arena, sizeof *exchange->past.back.rollback);
    if (exchange->past.back.rollback == NULL) {
        exchange_fail_err(exchange, ERR_NO_MEMORY);
        return;
    }
    *exchange->past.back.rollback = (struct exchange_rollback){0};
    if (!exchange_choose_media(exchange, MEDIA_CAN_CODES) || !read_request(exchange)) {
        return;
    }
    name_command(exchange);
    exchange->past.is_asked = true;
    exchange->past.when = exchange->past.back.rollback->to;
    exchange_read(exchange, false, on_then);
}
