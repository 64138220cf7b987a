/* SPDX-License-Identifier: Apache-2.0 */
#include "api/identity/exchange_authorizer.h"

#include <stdlib.h>

#include "api/exchange_access.h"
#include "api/identity/exchange_identity.h"
#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/utf8.h"
#include "schema/field/field.h"

enum { ARENA_MAX = 4 << 20, REASON_MAX = 1024 };

bool exchange_has_authorizer(const struct exchange *exchange)
{
    const struct review_client *client = exchange->shared->access.reviews;

    return client != NULL && client->has_webhook[REVIEW_ACCESS] && exchange->asks_authorizer;
}

static void on_decided(struct env_job *job)
{
    struct exchange_decision *decision = LIST_ITEM(job, struct exchange_decision, request.job);

    if (exchange_stop_waiting(decision->exchange)) {
        decision->on_retry(decision->exchange);
    }
}

static void send_newest(struct exchange *exchange)
{
    struct review_client *client = exchange->shared->access.reviews;

    client->send(client, &exchange->decisions->request);
}

static enum exchange_verdict verdict_of(
    const struct review_request *request, struct bytes *out_reason)
{
    struct bytes reason = request->error.code != ERR_OK
                              ? bytes_of_string(request->error.text)
                              : GET_TEXT(&request->status, SubjectAccessReviewStatus.reason);

    reason.size = reason.size < REASON_MAX ? reason.size : REASON_MAX;
    *out_reason = bytes_of(reason.base, utf8_valid_size(reason));
    if (request->error.code != ERR_OK) {
        return EXCHANGE_WEBHOOK_FAILED;
    }
    if (GET_BOOL(&request->status, SubjectAccessReviewStatus.allowed)) {
        return EXCHANGE_ALLOWED;
    }
    return GET_BOOL(&request->status, SubjectAccessReviewStatus.denied) ? EXCHANGE_DENIED
                                                                        : EXCHANGE_NO_OPINION;
}

enum exchange_verdict exchange_ask_authorizer(struct exchange *exchange, const struct doc *spec,
    exchange_step_fn on_retry, struct bytes *out_reason)
{
    AUTO(buffer_deinit) struct buffer packed = {.size_max = EXCHANGE_BODY_MAX};
    struct exchange_decision *decision;
    uint8_t hash[SHA256_SIZE];

    *out_reason = bytes_of(NULL, 0);
    /* A spec that is not UTF-8 cannot be sent. */
    if (!exchange_has_authorizer(exchange) ||
        doc_msgpack_encode(spec, DOC_WALK_AS_IS, &packed) != ERR_OK) {
        return EXCHANGE_NO_OPINION;
    }
    sha256_of_parts((const struct bytes[]){buffer_bytes(&packed)}, 1, hash);
    for (decision = exchange->decisions; decision != NULL; decision = decision->next) {
        if (memcmp(decision->hash, hash, sizeof hash) == 0) {
            return verdict_of(&decision->request, out_reason);
        }
    }
    decision = malloc(sizeof *decision);
    if (decision == NULL) {
        exchange_fail_err(exchange, ERR_NO_MEMORY);
        return EXCHANGE_SUSPENDED;
    }
    *decision = (struct exchange_decision){.next = exchange->decisions,
        .exchange = exchange,
        .on_retry = on_retry,
        .request = {.kind = REVIEW_ACCESS,
            .spec = *spec,
            .home = exchange->shared->env,
            .on_done = on_decided,
            .arena.size_max = ARENA_MAX}};
    memcpy(decision->hash, hash, sizeof hash);
    exchange->decisions = decision;
    exchange_wait(exchange, send_newest);
    return EXCHANGE_SUSPENDED;
}

void exchange_set_subject(const struct exchange *exchange, struct tree *tree, struct doc *spec)
{
    struct doc groups = doc_array();

    for (unsigned i = 0; i < exchange->actor.groups_count; i++) {
        tree_append(tree, &groups, doc_string(exchange->actor.groups[i]));
    }
    SET_FIELD(tree, spec, SubjectAccessReviewSpec.user, doc_string(exchange->actor.user));
    SET_FIELD(tree, spec, SubjectAccessReviewSpec.groups, groups);
    if (tree_count(&exchange->user_extra) > 0) {
        SET_FIELD(tree, spec, SubjectAccessReviewSpec.extra, exchange->user_extra);
    }
    tree_set_some(tree, spec, "uid", exchange->user_uid);
}

static struct doc spec_of(
    struct exchange *exchange, struct tree *tree, const struct rbac_action *action)
{
    const struct schema_kind *kind =
        exchange->route.place == ROUTE_OBJECTS ? exchange->route.kind : NULL;
    struct doc spec = doc_object(), attributes = doc_object();

    tree_set_some(tree, &attributes, "path", action->path);
    tree_set_some(tree, &attributes, "namespace", action->namespace);
    tree_set_some(tree, &attributes, "verb", action->verb);
    tree_set_some(tree, &attributes, "group", action->group);
    if (action->path.size == 0) {
        SET_FIELD(tree, &attributes, ResourceAttributes.version,
            doc_text(
                kind != NULL && text_is(action->resource, kind->plural) ? kind->version : "*"));
    }
    tree_set_some(tree, &attributes, "resource", action->resource);
    tree_set_some(tree, &attributes, "subresource", action->subresource);
    tree_set_some(tree, &attributes, "name", action->name);
    tree_set(tree, &spec, action->path.size > 0 ? "nonResourceAttributes" : "resourceAttributes",
        attributes);
    exchange_set_subject(exchange, tree, &spec);
    return spec;
}

static enum exchange_verdict decide(struct exchange *exchange, const struct rbac_action *action,
    exchange_step_fn on_retry, struct bytes *out_reason)
{
    struct tree tree = {.arena = &exchange->arena};
    struct doc spec;

    if (exchange_may(exchange, action)) {
        return EXCHANGE_ALLOWED;
    }
    if (!exchange_has_authorizer(exchange)) {
        return EXCHANGE_NO_OPINION;
    }
    spec = spec_of(exchange, &tree, action);
    if (tree.err != ERR_OK) {
        exchange_fail_err(exchange, tree.err);
        return EXCHANGE_SUSPENDED;
    }
    return exchange_ask_authorizer(exchange, &spec, on_retry, out_reason);
}

enum exchange_verdict exchange_decide(
    struct exchange *exchange, const struct rbac_action *action, exchange_step_fn on_retry)
{
    struct bytes reason;

    return decide(exchange, action, on_retry, &reason);
}

bool exchange_require(
    struct exchange *exchange, const struct rbac_action *action, exchange_step_fn on_retry)
{
    struct bytes reason = {0};
    enum exchange_verdict verdict = decide(exchange, action, on_retry, &reason);

    if (verdict == EXCHANGE_WEBHOOK_FAILED) {
        exchange_fail(exchange, failure_make(&exchange->arena, 500, "InternalError",
                                    "Internal error occurred: %.*s", TEXT_OF(reason)));
    } else if (verdict == EXCHANGE_NO_OPINION || verdict == EXCHANGE_DENIED) {
        exchange_forbid_because(exchange, action, reason);
    }
    return verdict == EXCHANGE_ALLOWED;
}
