/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/first_writes.h"

#include "api/genesis.h"
#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/list.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/crew.h"
#include "controllers/lookup.h"
#include "controllers/pod_facts.h"
#include "controllers/roster.h"
#include "state/command.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/state.h"
#include "state/view_resource.h"

enum { SALT_SIZE = 16, ARENA_MAX = 1 << 30, WRITES_MAX = 1000000, BLOCKERS_MAX = 1000 };

struct command {
    struct list link;
    struct crew_proposal *proposal;
    const char *author;
    bool has_origin;
    struct bytes body; /* Starts with SALT_SIZE bytes of salt. */
};

struct prediction {
    struct env *env;
    struct bytes ca, proxy_ca;
    struct findings *findings;
    const struct view *initial;
    struct state *state;
    struct crew *crew;
    struct list commands;
    struct arena arena; /* Reset for each round of reconciles. */
};

static enum err propose(
    void *data, struct crew_proposal *proposal, const struct crew_origin *origin, struct bytes body)
{
    struct prediction *prediction = data;
    struct command *command = arena_alloc(&prediction->arena, sizeof *command);

    body.base = arena_copy(&prediction->arena, body);
    if (command == NULL || body.base == NULL) {
        prediction->findings->tree.err = ERR_NO_MEMORY;
        return ERR_NO_MEMORY;
    }
    *command = (struct command){.proposal = proposal,
        .author = origin->reactor->name,
        .has_origin = origin->has_look,
        .body = body};
    list_push_back(&prediction->commands, &command->link);
    return ERR_OK;
}

static struct view *current_view(void *data)
{
    return state_view(((struct prediction *)data)->state);
}

static struct bytes root_certificate(void *data)
{
    return ((struct prediction *)data)->ca;
}

static struct bytes front_proxy_ca(void *data)
{
    return ((struct prediction *)data)->proxy_ca;
}

static uint64_t stopped_clock(void *data)
{
    (void)data;
    return 0;
}

static void fill_random(void *data, void *base, size_t size)
{
    env_random(((struct prediction *)data)->env, base, size);
}

static void on_failed(
    void *data, const struct reactor *reactor, struct bytes key, const char *what, enum err err)
{
    struct findings *findings = ((struct prediction *)data)->findings;
    struct object_key parts = {0};
    struct bytes name;

    (void)!object_key_decode(key, &parts);
    name = findings->name_of != NULL ? findings->name_of(findings->tree.arena, parts)
                                     : text_format(findings->tree.arena, "%.*s/%.*s",
                                           TEXT_OF(parts.namespace), TEXT_OF(parts.name));
    findings_add(findings, err == ERR_NO_MEMORY ? FINDING_BLOCKER : FINDING_DIFFERENCE,
        "%s would fail on %.*s: %s: %s", reactor->name, TEXT_OF(name), what, err_text(err));
}

/* -- Classifying writes ------------------------------------------------------------------------ */

static bool is_alive(const struct object *object)
{
    return object != NULL && !object_peek_has(object, "metadata", "deletionTimestamp");
}

static bool is_protected(const struct object *object)
{
    static const char *const resources[] = {
        "configmaps", "persistentvolumeclaims", "persistentvolumes", "secrets", "services", NULL};
    const struct object_key key = lookup_key(object);
    struct pod_facts facts;

    if (key.group.size == 0 && text_is(key.resource, "pods")) {
        pod_facts_read(object, &facts);
        return pod_facts_is_active(&facts);
    }
    return schema_list_has(resources, key.resource) ||
           (object_doc_kind(&key) == NULL && !text_is(key.group, "reckon.dev"));
}

/* A new pod suggests that a controller does not see the existing ones. The exception is a Job
 * without active pods, because on a busy cluster one is always due. */
static bool is_unexpected_pod(const struct prediction *prediction, const struct object *object)
{
    const struct object_key key = lookup_key(object);
    const struct object *job;
    struct object_owner owner;

    if (key.group.size > 0 || !text_is(key.resource, "pods")) {
        return false;
    }
    if (!object_peek_controller(object, &owner) || !text_is(owner.kind, "Job")) {
        return true;
    }
    job = view_get_named(prediction->initial, "batch", "jobs", key.namespace, owner.name);
    return job != NULL && object_peek_int(job, "status", "active") > 0;
}

/* Append the names of the members that differ. */
static void add_changed(const struct doc *before, const struct doc *after, struct bytes parent,
    struct arena *arena, struct bytes *text)
{
    for (uint32_t i = 0; i < before->count + after->count; i++) {
        struct bytes key =
            doc_key(i < after->count ? &after->members[i] : &before->members[i - after->count]);
        const struct doc *value = doc_get(after, key);

        if (i < after->count ? !doc_is_equal(value, doc_get(before, key)) : value == NULL) {
            *text =
                text_format(arena, "%.*s %.*s.%.*s", TEXT_OF(*text), TEXT_OF(parent), TEXT_OF(key));
        }
    }
}

/* The changed fields, two levels deep and without values, which may be secret. */
static struct bytes changed_fields(const struct change *change, struct arena *arena)
{
    struct bytes text = bytes_of_string(":");
    struct doc before, after;

    if (doc_msgpack_decode(object_body(change->before), arena, &before, NULL) != ERR_OK ||
        doc_msgpack_decode(object_body(change->after), arena, &after, NULL) != ERR_OK) {
        return bytes_of_string("");
    }
    for (uint32_t i = 0; i < after.count; i++) {
        struct bytes key = doc_key(&after.members[i]);
        const struct doc *former = doc_get(&before, key), *value = &after.members[i].value;

        if (former != NULL && former->type == DOC_OBJECT && value->type == DOC_OBJECT) {
            add_changed(former, value, key, arena, &text);
        } else if (!doc_is_equal(former, value)) {
            text = text_format(arena, "%.*s %.*s", TEXT_OF(text), TEXT_OF(key));
        }
    }
    return text.size > 1 ? text : bytes_of_string("");
}

static void report(struct prediction *prediction, const char *author, const struct change *change)
{
    const struct object *object = change->before != NULL ? change->before : change->after;
    struct findings *findings = prediction->findings;
    const char *name = findings_name(findings, object);

    if (change->before == NULL && text_is(lookup_key(object).group, "apps")) {
        findings_add(
            findings, FINDING_BLOCKER, "%s would start a rollout by creating %s", author, name);
    } else if (change->before == NULL && is_unexpected_pod(prediction, object)) {
        findings_add(findings, FINDING_BLOCKER, "%s would create %s", author, name);
    } else if (change->before == NULL) {
        findings_add(findings, FINDING_WRITE, "%s creates %s", author, name);
    } else if (change->after != NULL && is_alive(change->after) == is_alive(object)) {
        struct bytes fields = changed_fields(change, &prediction->arena);

        findings_add(findings, FINDING_WRITE, "%s updates %s%.*s", author, name, TEXT_OF(fields));
    } else if (is_alive(object) && is_protected(object)) {
        findings_add(findings, FINDING_BLOCKER, "%s would delete %s", author, name);
    } else {
        findings_add(findings, FINDING_WRITE, "%s deletes %s", author, name);
    }
}

/* -- Running ----------------------------------------------------------------------------------- */

static enum err apply(struct prediction *prediction, const struct command *command)
{
    AUTO(change_list_deinit) struct change_list changes = {0};
    struct state_entry entry = {.index = state_stat(prediction->state).index + 1,
        .first_revision = state_stat(prediction->state).revision + 1,
        .body = bytes_of(command->body.base + SALT_SIZE, command->body.size - SALT_SIZE),
        .has_origin = command->has_origin};
    uint32_t failed;
    enum err err = command_operation_count(entry.body, &entry.operations);

    if (err == ERR_OK) {
        err = state_apply(prediction->state, &entry, &changes, &failed);
    }
    for (uint32_t i = 0; i < changes.count; i++) {
        report(prediction, command->author, &changes.items[i]);
    }
    crew_applied(prediction->crew, &changes, entry.index);
    return err;
}

static enum err bootstrap(struct prediction *prediction)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = COMMAND_WHOLE_MAX};
    AUTO(view_release) struct view *view = state_view(prediction->state);

    TRY(genesis_command(prediction->env, view, &(struct genesis_options){0}, &body));
    return body.size == 0 ? ERR_OK
                          : apply(prediction, &(struct command){.author = "bootstrap",
                                                  .body = buffer_bytes(&body)});
}

static void run_controllers(struct prediction *prediction)
{
    uint64_t now_ms = env_wall_ms(prediction->env);
    uint64_t last = state_stat(prediction->state).revision + WRITES_MAX;
    bool is_busy = true;

    crew_begin(prediction->crew);
    crew_begin_dry_run(prediction->crew);
    while (is_busy && state_stat(prediction->state).revision < last) {
        struct list *link;

        if (prediction->findings->lines[FINDING_BLOCKER].count > BLOCKERS_MAX) {
            return; /* A controller that does not see its pods never stops creating them. */
        }
        arena_reset(&prediction->arena);
        is_busy = crew_turn(prediction->crew, now_ms) <= now_ms;
        while ((link = list_pop_front(&prediction->commands)) != NULL) {
            const struct command *command = LIST_ITEM(link, struct command, link);
            enum err err = apply(prediction, command);

            crew_answered(
                command->proposal, err, true, state_stat(prediction->state).index, now_ms);
            is_busy = true;
        }
    }
    if (is_busy) {
        findings_add(prediction->findings, FINDING_BLOCKER,
            "the controllers would make more than %d writes", WRITES_MAX);
    }
}

enum err first_writes_predict(struct env *env, const struct view *view, struct bytes ca,
    struct bytes proxy_ca, struct findings *findings)
{
    static const struct crew_ops ops = {.propose = propose,
        .view = current_view,
        .root_certificate = root_certificate,
        .proxy_ca = front_proxy_ca,
        .now = stopped_clock,
        .random = fill_random,
        .on_failed = on_failed};
    struct prediction prediction = {.env = env,
        .ca = ca,
        .proxy_ca = proxy_ca,
        .findings = findings,
        .initial = view,
        .state = state_create(),
        .arena = {.size_max = ARENA_MAX}};
    struct object_map objects;
    uint32_t count;
    const struct reactor *const *reactors = roster_reactors(&count);
    enum err err = crew_create(reactors, count, &ops, &prediction, &prediction.crew);

    list_init(&prediction.commands);
    object_map_ref(view_map(view), &objects);
    state_install(prediction.state, &objects, NULL, view_stat(view));
    if (err == ERR_OK) {
        err = bootstrap(&prediction);
    }
    if (err == ERR_OK) {
        run_controllers(&prediction);
    }
    crew_destroy(&prediction.crew);
    state_destroy(&prediction.state);
    arena_deinit(&prediction.arena);
    return err;
}
