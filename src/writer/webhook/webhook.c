/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/webhook/webhook.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/try.h"
#include "base/utf8.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/patch_json.h"
#include "schema/syntax.h"
#include "state/mirror.h"
#include "state/object_doc.h"
#include "writer/admission/dynamic/admission_conditions.h"
#include "writer/admission/dynamic/admission_match.h"
#include "writer/webhook/webhook_review.h"

enum {
    CONFIGURATION_MEMORY_MAX = 64 << 20,
    DENIAL_TEXT_MAX = 16 << 10,
    HTTP_BAD_REQUEST = 400,
    HTTP_CODE_MAX = 599,
};

/* -- Compiled configurations ------------------------------------------------------------------- */

struct webhook {
    struct webhook_target target;
    struct admission_match match;
    struct admission_conditions conditions;
    bool is_reinvoked;
    bool has_invalid_selector; /* The API refuses that, but a mirror can store it. */
};

struct configuration {
    struct object_derived derived;
    struct arena arena;
    struct webhook *webhooks;
    uint32_t count;
};

static const struct schema_kind *kind_of(enum webhook_type type)
{
    return builtin_kind(type == WEBHOOK_MUTATING ? KIND_MUTATING_WEBHOOK_CONFIGURATION
                                                 : KIND_VALIDATING_WEBHOOK_CONFIGURATION);
}

static void destroy_configuration(struct object_derived *derived)
{
    struct configuration *configuration = (struct configuration *)derived;

    for (uint32_t i = 0; i < configuration->count; i++) {
        admission_conditions_deinit(&configuration->webhooks[i].conditions);
    }
    arena_deinit(&configuration->arena);
    free(configuration);
}

static enum err compile_webhook(const struct doc *doc, struct arena *arena, struct webhook *webhook)
{
    struct webhook_target *target = &webhook->target;
    enum err err = admission_match_read(doc, true, arena, &webhook->match);

    target->name = GET_TEXT(doc, MutatingWebhook.name);
    target->client_config = GET(doc, MutatingWebhook.clientConfig);
    target->timeout_s = (uint32_t)GET_INT(doc, MutatingWebhook.timeoutSeconds);
    target->is_v1beta1 =
        webhook_review_prefers_v1beta1(GET(doc, MutatingWebhook.admissionReviewVersions));
    target->is_optional = TEXT_IS(doc, MutatingWebhook.failurePolicy, "Ignore");
    webhook->is_reinvoked = TEXT_IS(doc, MutatingWebhook.reinvocationPolicy, "IfNeeded");
    if (err == ERR_INVALID) {
        webhook->match = admission_match_read_rules(doc, true);
        webhook->has_invalid_selector = true;
    } else if (err != ERR_OK) {
        return err;
    }
    return admission_conditions_init(
        &webhook->conditions, GET(doc, MutatingWebhook.matchConditions), false, arena);
}

static enum err compile(
    struct object *object, enum webhook_type type, struct configuration *configuration)
{
    struct arena *arena = &configuration->arena;
    const struct doc *list;
    struct doc doc;

    TRY(object_doc_of(object, kind_of(type), 0, arena, &doc));
    list = GET(&doc, MutatingWebhookConfiguration.webhooks);
    configuration->webhooks = arena_alloc_array(arena, tree_count(list), sizeof(struct webhook));
    if (configuration->webhooks == NULL) {
        return ERR_NO_MEMORY;
    }
    while (configuration->count < tree_count(list)) {
        struct webhook *webhook = &configuration->webhooks[configuration->count];

        *webhook = (struct webhook){.target = {.type = type, .owner = object}};
        TRY(compile_webhook(&list->elements[configuration->count++], arena, webhook));
    }
    return ERR_OK;
}

/* The compiled form is cached with the object. */
static enum err find_configuration(
    struct object *object, enum webhook_type type, const struct configuration **out_configuration)
{
    struct object_derived *derived = object_derived(object);
    struct configuration *configuration;
    enum err err;

    if (derived == NULL) {
        configuration = calloc(1, sizeof *configuration);
        if (configuration == NULL) {
            return ERR_NO_MEMORY;
        }
        configuration->derived.destroy = destroy_configuration;
        arena_init(&configuration->arena, CONFIGURATION_MEMORY_MAX);
        err = compile(object, type, configuration);
        if (err != ERR_OK) {
            destroy_configuration(&configuration->derived);
            return err;
        }
        derived = object_keep_derived(object, &configuration->derived);
    }
    *out_configuration = (const struct configuration *)derived;
    return ERR_OK;
}

/* A walk over all webhooks of one type, in the order in which they are called. */
struct walk {
    enum webhook_type type;
    struct view_list objects;
    const struct configuration *configuration;
    uint32_t next;  /* The index of the next webhook in `configuration`. */
    uint32_t count; /* Webhooks returned so far. */
    enum err err;
};

static void begin_walk(struct walk *walk, const struct view *view, enum webhook_type type)
{
    *walk = (struct walk){.type = type};
    admission_chain_list(view, kind_of(type)->plural, &walk->objects);
}

/* NULL at the end, and after an error. */
static const struct webhook *next_webhook(struct walk *walk)
{
    while (walk->configuration == NULL || walk->next == walk->configuration->count) {
        struct object *object = view_list_next(&walk->objects);

        if (object == NULL) {
            return NULL;
        }
        walk->next = 0;
        walk->err = find_configuration(object, walk->type, &walk->configuration);
        if (walk->err != ERR_OK) {
            return NULL;
        }
    }
    walk->count++;
    return &walk->configuration->webhooks[walk->next++];
}

/* -- Failures ---------------------------------------------------------------------------------- */

/* The state of calling one webhook for one request. */
struct invocation {
    struct admission_chain *chain;
    struct arena *arena;
    const struct webhook *webhook;
    uint32_t index; /* The webhook's index among all of its type. */
    struct admission_subject subject;
};

static enum err fail_internally(const struct invocation *invocation, struct bytes why)
{
    invocation->chain->writing->failure = failure_internal(invocation->arena, why);
    return ERR_FORBIDDEN;
}

static enum err fail_call(const struct invocation *invocation, struct bytes why)
{
    const struct webhook_target *target = &invocation->webhook->target;

    if (!target->is_optional) {
        return fail_internally(
            invocation, text_format(invocation->arena, "failed calling webhook \"%.*s\": %.*s",
                            TEXT_OF(target->name), TEXT_OF(why)));
    }
    admission_chain_annotate(invocation->chain,
        text_format(invocation->arena, "failed-open.%s.webhook.admission.k8s.io/round_%u_index_%u",
            target->type == WEBHOOK_MUTATING ? "mutation" : "validating",
            target->type == WEBHOOK_MUTATING ? invocation->chain->round : 0, invocation->index),
        target->name);
    return ERR_OK;
}

static enum err read_details(
    const struct doc *details, struct arena *arena, struct failure *failure)
{
    const struct doc *list = GET(details, StatusDetails.causes);
    uint32_t count = list != NULL && list->type == DOC_ARRAY ? list->count : 0;
    int64_t retry_after_s = GET_INT(details, StatusDetails.retryAfterSeconds);
    struct failure_cause *causes;

    count = count < FAILURE_CAUSES_MAX ? count : FAILURE_CAUSES_MAX;
    causes = arena_alloc_array(arena, count, sizeof *causes);
    if (causes == NULL) {
        return ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < count; i++) {
        causes[i] =
            (struct failure_cause){.reason = GET_TEXT(&list->elements[i], StatusCause.reason),
                .message = GET_TEXT(&list->elements[i], StatusCause.message),
                .field = GET_TEXT(&list->elements[i], StatusCause.field)};
    }
    failure->has_details = details != NULL;
    failure->name = GET_TEXT(details, StatusDetails.name);
    failure->group = GET_TEXT(details, StatusDetails.group);
    failure->kind = GET_TEXT(details, StatusDetails.kind);
    failure->uid = GET_TEXT(details, StatusDetails.uid);
    failure->causes = causes;
    failure->causes_count = count;
    failure->retry_after_s =
        retry_after_s > 0 && retry_after_s <= INT32_MAX ? (unsigned)retry_after_s : 0;
    return ERR_OK;
}

/* Controllers store a denial in conditions and Events, whose size is limited. */
static struct bytes shorten(struct arena *arena, struct bytes text)
{
    if (text.size <= DENIAL_TEXT_MAX) {
        return text;
    }
    text.size = utf8_valid_size(bytes_of(text.base, DENIAL_TEXT_MAX));
    return text_format(arena, "%.*s (truncated to %d bytes)", TEXT_OF(text), DENIAL_TEXT_MAX);
}

/* Refuse the request with the webhook's Status, which is empty if it sent none. */
static enum err deny(const struct invocation *invocation, struct bytes json)
{
    struct failure *failure = &invocation->chain->writing->failure;
    struct arena *arena = invocation->arena;
    struct doc status = doc_object();
    struct bytes reason, why;
    int64_t code;

    if (json.size != 0) {
        TRY(doc_json_decode(json, arena, &status, NULL));
    }
    code = GET_INT(&status, Status.code);
    reason = shorten(arena, GET_TEXT(&status, Status.reason));
    reason = text_format(arena, "%.*s", TEXT_OF(reason));
    why = shorten(arena, GET_TEXT(&status, Status.message));
    why = why.size > 0 ? why : reason;
    *failure = failure_make(arena,
        code >= HTTP_BAD_REQUEST && code <= HTTP_CODE_MAX ? (unsigned)code : HTTP_BAD_REQUEST,
        reason.size == 0 ? "" : (const char *)reason.base,
        "admission webhook \"%.*s\" denied the request%s%.*s",
        TEXT_OF(invocation->webhook->target.name), why.size > 0 ? ": " : " without explanation",
        TEXT_OF(why));
    TRY(read_details(GET(&status, Status.details), arena, failure));
    return ERR_FORBIDDEN;
}

/* -- Calls ------------------------------------------------------------------------------------- */

static enum err test_conditions(struct invocation *invocation, bool *out_is_match)
{
    struct admission_chain *chain = invocation->chain;
    struct bytes why;
    enum err err = admission_conditions_test(
        &invocation->webhook->conditions, chain, &invocation->subject, NULL, out_is_match, &why);

    if (err != ERR_INVALID) {
        return err;
    }
    *out_is_match = false;
    if (invocation->webhook->target.is_optional) {
        return ERR_OK;
    }
    chain->writing->failure =
        failure_forbidden(invocation->arena, chain->request.resource, chain->request.name, why);
    return ERR_FORBIDDEN;
}

/* Whether the webhook is to be called; invocation->subject is then filled in. */
static enum err match(struct invocation *invocation, bool *out_is_match)
{
    struct admission_chain *chain = invocation->chain;
    const struct writing_source *source = &chain->writing->source;
    const struct webhook *webhook = invocation->webhook;
    const struct schema_kind *resource;
    enum err err = admission_match_test(&webhook->match, chain, &resource);

    *out_is_match = false;
    if (err != ERR_OK || resource == NULL ||
        admission_chain_is_suspended(chain, webhook->target.owner)) {
        return err;
    }
    if (webhook->has_invalid_selector) {
        return fail_call(invocation, bytes_of_string("it has an invalid selector"));
    }
    TRY(admission_chain_subject(chain, resource, &invocation->subject));
    TRY(test_conditions(invocation, out_is_match));
    if (*out_is_match && (source->webhook_cache == NULL || view_is_copy(source->view))) {
        *out_is_match = false;
        admission_chain_warn(chain,
            text_format(invocation->arena,
                "admission webhook \"%.*s\" was skipped: forks and simulations call no webhooks",
                TEXT_OF(webhook->target.name)));
    }
    return ERR_OK;
}

static enum err apply_remarks(const struct invocation *invocation, struct bytes json)
{
    const struct doc *warnings, *annotations;
    struct doc remarks;

    TRY(doc_json_decode(json, invocation->arena, &remarks, NULL));
    warnings = tree_at(&remarks, "warnings");
    annotations = tree_at(&remarks, "auditAnnotations");
    FOR_EACH (warning, warnings) {
        if (warning->type == DOC_STRING && warning->count > 0) {
            admission_chain_warn(invocation->chain, doc_bytes(warning));
        }
    }
    for (uint32_t i = 0; i < tree_count(annotations); i++) {
        const struct doc_member *member = &annotations->members[i];
        struct bytes key = text_format(invocation->arena, "%.*s/%.*s",
            TEXT_OF(invocation->webhook->target.name), TEXT_OF(doc_key(member)));

        if (member->value.type == DOC_STRING &&
            syntax_is_right(SCHEMA_FORMAT_qualified_name, key)) {
            admission_chain_annotate(invocation->chain, key, doc_bytes(&member->value));
        }
    }
    return ERR_OK;
}

static enum err apply_patch(const struct invocation *invocation, struct bytes json)
{
    const struct admission_subject *subject = &invocation->subject;
    struct bytes name = invocation->webhook->target.name;
    struct arena *arena = invocation->arena;
    struct error error = {0};
    struct doc patch, patched;
    enum err err = doc_json_decode(json, arena, &patch, &error);

    if (subject->object.type == DOC_NULL) {
        return fail_internally(invocation,
            text_format(arena,
                "admission webhook \"%.*s\" attempted to modify the object, which is not supported "
                "for this operation",
                TEXT_OF(name)));
    }
    if (err == ERR_OK) {
        err = patch_json(&subject->object, &patch, arena, &patched, &error);
    }
    if (err == ERR_OK) {
        err = admission_chain_replace(invocation->chain, subject, &patched, true, name, &error);
    }
    if (err == ERR_MALFORMED || err == ERR_INVALID || err == ERR_CONFLICT || err == ERR_TOO_DEEP) {
        return fail_internally(invocation,
            text_format(arena, "cannot apply the patch of admission webhook \"%.*s\": %s",
                TEXT_OF(name), error.text));
    }
    /* Skip this message if the arena is full. The caller then reports the memory limit instead. */
    if (err == ERR_TOO_BIG && error.code == err &&
        arena_refusal(arena, OBJECT_BODY_MAX) != ERR_TOO_BIG) {
        invocation->chain->writing->failure = failure_make(arena, (unsigned)err_http_code(err),
            err_reason(err), "cannot apply the patch of admission webhook \"%.*s\": %s",
            TEXT_OF(name), error.text);
    }
    return err;
}

static enum err find_call(const struct invocation *invocation, const struct webhook_call **out_call)
{
    static const char *const operations[] = {[ADMISSION_CREATE] = "CREATE",
        [ADMISSION_UPDATE] = "UPDATE",
        [ADMISSION_DELETE] = "DELETE",
        [ADMISSION_CONNECT] = "CONNECT"};
    const struct admission_subject *subject = &invocation->subject;
    struct admission_chain *chain = invocation->chain;
    struct tree *tree = &chain->writing->tree;
    struct doc content = tree_shallow(tree, &subject->request);
    const struct webhook_target *target = &invocation->webhook->target;
    const struct webhook_request request = {.target = target,
        .content = &content,
        .operation = operations[chain->request.operation],
        .round = target->type == WEBHOOK_MUTATING ? chain->round : 0,
        .is_secret = subject->kind != NULL && admission_chain_is_encrypted(chain),
        .is_recorded = chain->writing->source.caller.is_controller};

    tree_set(tree, &content, "object", subject->object);
    tree_set(tree, &content, "oldObject", subject->old);
    TRY(tree->err);
    return webhook_cache_find(chain->writing->source.webhook_cache, &request, out_call);
}

/* A controller's view ages while it waits for webhooks. Guard the namespace, so that nothing is
 * created in it after it starts terminating. */
static enum err guard_namespace(const struct admission_chain *chain)
{
    const struct object_key key = {
        .resource = bytes_of_string("namespaces"), .name = chain->request.namespace};
    struct writing *writing = chain->writing;
    const struct object *object = NULL;

    if (writing->source.caller.is_controller && chain->request.operation == ADMISSION_CREATE &&
        key.name.size > 0) {
        object = view_get(writing->source.view, &key);
    }
    return object == NULL ? ERR_OK : writing_guard(writing, &key, object_revision(object));
}

/* Sets `out_refusal` if the webhook denied the request or did not answer. */
static enum err call_webhook(struct admission_chain *chain, const struct webhook *webhook,
    uint32_t index, const struct webhook_call **out_refusal)
{
    struct invocation invocation = {
        .chain = chain, .arena = chain->writing->source.arena, .webhook = webhook, .index = index};
    const struct webhook_call *call;
    bool is_match;

    TRY(match(&invocation, &is_match));
    if (!is_match) {
        return ERR_OK;
    }
    TRY(find_call(&invocation, &call));
    CHECK(call->outcome != WEBHOOK_OPEN); /* An unanswered call must never count as allowed. */
    CHECK(call->is_used);                 /* Replay needs its result in the log. */
    TRY(guard_namespace(chain));
    if (call->remarks.size > 0) {
        TRY(apply_remarks(&invocation, buffer_bytes(&call->remarks)));
    }
    *out_refusal = call->outcome != WEBHOOK_ALLOWED ? call : NULL;
    if (call->outcome == WEBHOOK_DENIED) {
        return deny(&invocation, buffer_bytes(&call->result));
    }
    if (call->outcome == WEBHOOK_FAILED) {
        TRY(fail_call(&invocation, buffer_bytes(&call->result)));
    } else if (call->result.size > 0) {
        TRY(apply_patch(&invocation, buffer_bytes(&call->result)));
    }
    if (webhook->is_reinvoked) {
        admission_chain_record_call(chain, webhook->target.owner, webhook);
    }
    return ERR_OK;
}

/* Call the webhook. If a failure about a Secret will be stored, withhold its message, which could
 * quote the object. */
static enum err invoke(struct admission_chain *chain, const struct webhook *webhook, uint32_t index)
{
    struct writing *writing = chain->writing;
    const struct webhook_call *refusal = NULL;
    enum err err = call_webhook(chain, webhook, index, &refusal);

    if (err != ERR_FORBIDDEN) {
        return err;
    }
    if (writing->source.caller.is_recorded && admission_chain_is_encrypted(chain)) {
        writing->failure = failure_make(writing->source.arena, writing->failure.code, "",
            "admission webhook \"%.*s\" failed or denied the request: " ADMISSION_WITHHELD,
            TEXT_OF(webhook->target.name));
    }
    writing->failure.by.configuration = webhook->target.owner;
    writing->failure.by.call = refusal;
    return err;
}

enum err webhook_mutate(struct admission_chain *chain)
{
    const struct webhook *webhook;
    struct walk walk;

    begin_walk(&walk, chain->writing->source.view, WEBHOOK_MUTATING);
    while ((webhook = next_webhook(&walk)) != NULL) {
        if (admission_chain_is_due(chain, webhook->target.owner, webhook)) {
            TRY(invoke(chain, webhook, walk.count - 1));
        }
    }
    return walk.err;
}

enum err webhook_validate(struct admission_chain *chain)
{
    const struct webhook *webhook;
    struct failure first_failure = {0};
    bool is_pending = false;
    struct walk walk;

    begin_walk(&walk, chain->writing->source.view, WEBHOOK_VALIDATING);
    while ((webhook = next_webhook(&walk)) != NULL) {
        enum err err = invoke(chain, webhook, walk.count - 1);

        if (err == ERR_PENDING) {
            is_pending = true;
        } else if (err == ERR_FORBIDDEN) {
            first_failure = first_failure.code == 0 ? chain->writing->failure : first_failure;
        } else if (err != ERR_OK) {
            return err;
        }
    }
    TRY(walk.err);
    if (is_pending) {
        return ERR_PENDING;
    }
    if (first_failure.code != 0) {
        chain->writing->failure = first_failure;
        return ERR_FORBIDDEN;
    }
    return ERR_OK;
}

static bool names(const struct doc *rule, const char *list, const char *word)
{
    const struct doc wanted = doc_text(word), any = doc_text("*");

    return tree_has(tree_at(rule, list), &wanted) || tree_has(tree_at(rule, list), &any);
}

static bool has_pod_rule(const struct view *view, enum webhook_type type)
{
    const struct webhook *webhook;
    struct walk walk;

    begin_walk(&walk, view, type);
    while ((webhook = next_webhook(&walk)) != NULL) {
        FOR_EACH (rule, webhook->match.rules) {
            if (names(rule, "operations", "CREATE") && names(rule, "apiGroups", "") &&
                (names(rule, "resources", "pods") || names(rule, "resources", "pods/*") ||
                    names(rule, "resources", "*/*"))) {
                return true;
            }
        }
    }
    return false;
}

bool webhook_covers_pods(const struct view *view)
{
    return has_pod_rule(view, WEBHOOK_MUTATING) || has_pod_rule(view, WEBHOOK_VALIDATING);
}

void webhook_check_conditions(const struct doc *configuration, struct issues *issues)
{
    const struct doc *list = GET(configuration, MutatingWebhookConfiguration.webhooks);
    const struct location *at_list = PATH_TO(NULL, MutatingWebhookConfiguration.webhooks);

    for (uint32_t i = 0; i < tree_count(list); i++) {
        struct location element = location_index(at_list, i);
        const struct location *at = PATH_TO(&element, MutatingWebhook.matchConditions);

        admission_conditions_check(
            GET(&list->elements[i], MutatingWebhook.matchConditions), false, at, issues);
    }
}
