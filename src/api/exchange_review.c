/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_access.h"
#include "api/exchange_special.h"
#include "api/exchange_write_impl.h"

#include "api/answer.h"
#include "api/identity/exchange_authorizer.h"
#include "api/identity/exchange_identity.h"
#include "base/number.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/utf8.h"
#include "schema/groups/authorization/access_review.h"

enum {
    CONTENTS_MAX = 4096,
    CHANGES_MAX =
        256 /* Looked at in one answer: to ask for rights takes a look at a node's pods. */
};

/* -- What reviews have in common --------------------------------------------------------------- */

/* What only the server sets is ignored, as in any new object. */
static bool clear_metadata(struct exchange *exchange)
{
    static const char *const names[] = {
        "uid", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "selfLink"};
    struct doc *metadata = tree_member(&exchange->doc, "metadata");

    for (size_t i = 0; metadata != NULL && i < sizeof names / sizeof names[0]; i++) {
        (void)doc_object_remove(metadata, bytes_of_string(names[i]));
    }
    return true;
}

/* What was sent, as the kind of the endpoint: to exchange->doc. */
static bool read_review(struct exchange *exchange)
{
    struct doc raw;

    return exchange_choose_media(exchange, MEDIA_CAN_CODES) &&
           exchange_read_write_options(exchange) && exchange_read_doc(exchange, &raw) &&
           exchange_decode_object(exchange, &raw) && clear_metadata(exchange);
}

static void answer_review(struct exchange *exchange, struct tree *tree, struct doc status)
{
    if (!exchange_track_fields(exchange, NULL)) {
        return;
    }
    tree_set(tree, &exchange->doc, "status", status);
    if (tree->err != ERR_OK) {
        exchange_fail_err(exchange, tree->err);
        return;
    }
    if (exchange_set_typed(exchange)) {
        exchange_answer(exchange, 201, &exchange->doc);
    }
}

static struct doc user_info(struct tree *tree, struct bytes name, struct bytes uid,
    const struct bytes *groups, unsigned groups_count, const struct doc *extra)
{
    struct doc info = doc_object();
    struct doc list = doc_array();

    tree_set_some(tree, &info, "username", name);
    tree_set_some(tree, &info, "uid", uid);
    for (unsigned i = 0; i < groups_count; i++) {
        tree_append(tree, &list, doc_string(groups[i]));
    }
    if (groups_count > 0) {
        tree_set(tree, &info, "groups", list);
    }
    if (tree_count(extra) > 0) {
        tree_set(tree, &info, "extra", *extra);
    }
    return info;
}

/* -- Who ----------------------------------------------------------------------------------------
 */

void exchange_review_self(struct exchange *exchange)
{
    const struct core_actor *actor = &exchange->actor;
    char now[TIMESTAMP_SIZE + 1];
    struct doc status = doc_object();
    struct tree tree;

    if (!read_review(exchange)) {
        return;
    }
    timestamp_write(env_wall_ms(exchange->shared->env), now);
    tree_init(&tree, &exchange->arena);
    tree_set(&tree, &exchange->doc, "metadata", doc_object());
    answer_set_deep(&tree, &exchange->doc, "metadata", "creationTimestamp",
        tree_copy_text(&tree, bytes_of_string(now)));
    tree_set(&tree, &status, "userInfo",
        user_info(&tree, actor->user, exchange->user_uid, actor->groups, actor->groups_count,
            &exchange->user_extra));
    answer_review(exchange, &tree, status);
}

static void on_token_verified(struct exchange *exchange)
{
    struct doc status = doc_object();
    struct doc good = doc_array();
    const struct doc *audiences;
    struct exchange_user user = {0};
    struct doc defaults = doc_array();
    struct bytes text = answer_text_at(&exchange->doc, "spec", "token");
    const char *rejection = exchange_token_rejection(exchange, text);
    struct tree tree;

    tree_init(&tree, &exchange->arena);
    if (exchange_account_keys(exchange)->audiences.count == 0) {
        tree_append(&tree, &defaults, doc_text(ACCOUNT_TOKEN_ISSUER));
    } else {
        tree.err = doc_copy(&exchange_account_keys(exchange)->audiences, tree.arena, &defaults);
    }
    audiences = tree_at(&exchange->doc, "spec.audiences");
    audiences = tree_count(audiences) == 0 ? &defaults : audiences;
    for (uint32_t i = 0; i < tree_count(audiences); i++) {
        struct bytes audience = doc_bytes(&audiences->elements[i]);
        if (audience.size > 0 && exchange_read_token(exchange, text, audience, &user) == ERR_OK) {
            tree_append(&tree, &good, audiences->elements[i]);
        }
    }
    if (good.count == 0) {
        tree_set(&tree, &status, "user", doc_object());
        tree_set(&tree, &status, "error",
            tree_format(&tree, "invalid bearer token%s%.*s", rejection[0] != '\0' ? ": " : "",
                (int)utf8_valid_size(bytes_of_string(rejection)), rejection));
    } else {
        tree_set(&tree, &status, "authenticated", doc_bool(true));
        tree_set(&tree, &status, "user",
            user_info(&tree, user.name, user.uid, user.groups, user.groups_count, &user.extra));
        tree_set(&tree, &status, "audiences", good);
    }
    answer_review(exchange, &tree, status);
}

void exchange_review_token(struct exchange *exchange)
{
    struct bytes text;

    if (!read_review(exchange)) {
        return;
    }
    text = answer_text_at(&exchange->doc, "spec", "token");
    if (text.size == 0) {
        exchange_fail(exchange,
            failure_bad(&exchange->arena, "token is required for TokenReview in authentication"));
        return;
    }
    exchange_verify_token(
        exchange, text, tree_at(&exchange->doc, "spec.audiences"), on_token_verified);
}

/* -- What ---------------------------------------------------------------------------------------
 */

static struct rbac_action action_of(const struct doc *spec)
{
    const struct doc *resource = tree_at(spec, "resourceAttributes");
    const struct doc *other = tree_at(spec, "nonResourceAttributes");

    if (other != NULL) {
        struct bytes path = tree_text(other, "path");

        /* An action without a path is about a resource. Only a wildcard allows "" or "*". */
        return (struct rbac_action){
            .verb = tree_text(other, "verb"), .path = path.size > 0 ? path : bytes_of_string("*")};
    }
    return (struct rbac_action){.verb = tree_text(resource, "verb"),
        .group = tree_text(resource, "group"),
        .resource = tree_text(resource, "resource"),
        .subresource = tree_text(resource, "subresource"),
        .namespace = tree_text(resource, "namespace"),
        .name = tree_text(resource, "name")};
}

/* The user of a review about somebody else. */
static struct rbac_user user_of(const struct doc *spec, struct bytes groups[CORE_GROUPS_MAX])
{
    const struct doc *list = tree_at(spec, "groups");
    struct rbac_user user = {.name = tree_text(spec, "user"), .groups = groups};

    for (uint32_t i = 0; i < tree_count(list) && i < CORE_GROUPS_MAX; i++) {
        groups[user.groups_count++] = doc_bytes(&list->elements[i]);
    }
    return user;
}

static bool check_review(struct exchange *exchange, bool is_self)
{
    struct schema_kind unnamed = *exchange->route.kind;
    struct issues issues;

    unnamed.kind = ""; /* As Kubernetes names it in this error. */
    issues_init(&issues, &exchange->arena);
    access_review_check(&exchange->doc, is_self, exchange->route.namespace, &issues);
    return exchange_judge(exchange, &unnamed, &issues, bytes_of(NULL, 0));
}

static bool is_self_review(const struct exchange *exchange)
{
    return text_is(bytes_of_string(exchange->route.kind->kind), "SelfSubjectAccessReview");
}

/* Why a review that is not allowed may be wrong; empty if the verdict is certain. */
static struct bytes describe_failure(
    struct exchange *exchange, enum exchange_verdict verdict, struct bytes reason)
{
    if (verdict == EXCHANGE_WEBHOOK_FAILED) {
        return reason;
    }
    return verdict != EXCHANGE_ALLOWED &&
                   tree_count(tree_at(&exchange->doc, "spec.groups")) > CORE_GROUPS_MAX
               ? text_format(
                     &exchange->arena, "RBAC has checked only the first %d groups", CORE_GROUPS_MAX)
               : bytes_of_string("");
}

static void answer_access_review(struct exchange *exchange)
{
    const struct doc *spec = doc_get(&exchange->doc, bytes_of_string("spec"));
    struct rbac_action action = action_of(spec);
    struct bytes groups[CORE_GROUPS_MAX], reason = {0};
    struct rbac_user user =
        is_self_review(exchange) ? exchange_rbac_user(exchange) : user_of(spec, groups);
    enum exchange_verdict verdict = EXCHANGE_ALLOWED;
    struct doc status = doc_object();
    struct tree tree;

    tree_init(&tree, &exchange->arena);
    if (!exchange_may_another(exchange, &user, &action)) {
        struct doc question = tree_shallow(&tree, spec);

        if (is_self_review(exchange)) {
            exchange_set_subject(exchange, &tree, &question);
        }
        verdict = tree.err != ERR_OK
                      ? EXCHANGE_NO_OPINION
                      : exchange_ask_authorizer(exchange, &question, answer_access_review, &reason);
    }
    if (verdict == EXCHANGE_SUSPENDED) {
        return;
    }
    if (exchange->route.namespace.size > 0) {
        answer_set_deep(
            &tree, &exchange->doc, "metadata", "namespace", doc_string(exchange->route.namespace));
    }
    tree_set(&tree, &status, "allowed", doc_bool(verdict == EXCHANGE_ALLOWED));
    if (verdict == EXCHANGE_DENIED) {
        tree_set(&tree, &status, "denied", doc_bool(true));
    }
    if (verdict != EXCHANGE_WEBHOOK_FAILED) {
        tree_set_some(&tree, &status, "reason", reason);
    }
    tree_set_some(&tree, &status, "evaluationError",
        access_review_evaluation_error(tree_at(&exchange->doc, "spec"),
            describe_failure(exchange, verdict, reason), tree.arena));
    answer_review(exchange, &tree, status);
}

void exchange_review_access(struct exchange *exchange)
{
    if (read_review(exchange) && check_review(exchange, is_self_review(exchange))) {
        answer_access_review(exchange);
    }
}

void exchange_review_rules(struct exchange *exchange)
{
    struct exchange_shared *shared = exchange->shared;
    const struct rbac *rbac = rights_get(&shared->rights, shared->window.view);
    struct rbac_user user = exchange_rbac_user(exchange);
    struct doc rules = doc_array();
    struct doc resources = doc_array();
    struct doc paths = doc_array();
    struct doc status = doc_object();
    struct tree tree;
    struct bytes namespace;

    if (!read_review(exchange)) {
        return;
    }
    namespace = answer_text_at(&exchange->doc, "spec", "namespace");
    if (namespace.size == 0) {
        exchange_fail(exchange, failure_bad(&exchange->arena, "no namespace on request"));
        return;
    }
    if (rbac == NULL ||
        rbac_rules_of_user(rbac, &user, namespace, &exchange->arena, &rules) != ERR_OK) {
        exchange_fail_err(exchange, ERR_NO_MEMORY);
        return;
    }
    tree_init(&tree, &exchange->arena);
    for (uint32_t i = 0; i < rules.count; i++) {
        bool is_path = tree_count(tree_at(&rules.elements[i], "nonResourceURLs")) > 0;
        tree_append(&tree, is_path ? &paths : &resources, rules.elements[i]);
    }
    tree_set(&tree, &exchange->doc, "metadata", doc_object());
    tree_set(&tree, &exchange->doc, "spec", doc_object());
    tree_set(&tree, &status, "resourceRules", resources);
    tree_set(&tree, &status, "nonResourceRules", paths);
    tree_set(&tree, &status, "incomplete", doc_bool(exchange_has_authorizer(exchange)));
    if (exchange_has_authorizer(exchange)) {
        tree_set(&tree, &status, "evaluationError",
            doc_text("the authorization webhook cannot list its rules"));
    }
    answer_review(exchange, &tree, status);
}

/* -- What is new --------------------------------------------------------------------------------
 */

/* The version that an object has now; empty where it is gone. */
static struct doc version_of(
    struct tree *tree, const struct view *view, const struct rbac_action *action)
{
    struct object_key key = {
        .resource = action->resource, .namespace = action->namespace, .name = action->name};
    struct object *object = view_get(view, &key);
    char text[NUMBER_TEXT_MAX];

    return object == NULL ? doc_text("")
                          : tree_copy_text(tree,
                                bytes_of(text, number_write_uint(object_revision(object), text)));
}

/* What is as it was is no news to anybody, and false; of the rest only what the asking one may read
 * is told. */
static bool add_if_changed(
    struct exchange *exchange, struct tree *tree, const struct doc *known, struct doc *changed)
{
    struct rbac_action action = {.verb = bytes_of_string("get"),
        .resource = tree_text(known, "resource"),
        .namespace = tree_text(known, "namespace"),
        .name = tree_text(known, "name")};
    struct doc version;
    struct doc now;

    if ((!text_is(action.resource, "configmaps") && !text_is(action.resource, "secrets") &&
            !text_is(action.resource, "persistentvolumeclaims")) ||
        action.namespace.size == 0 || action.name.size == 0) {
        return false;
    }
    version = version_of(tree, exchange->shared->window.view, &action);
    if (bytes_are_equal(doc_bytes(&version), tree_text(known, "resourceVersion"))) {
        return false;
    }
    if (exchange_may(exchange, &action)) {
        now = tree_shallow(tree, known);
        tree_set(tree, &now, "resourceVersion", version);
        tree_append(tree, changed, now);
    }
    return true;
}

void exchange_review_contents(struct exchange *exchange)
{
    struct doc status = doc_object();
    struct doc changed = doc_array();
    const struct doc *objects;
    uint32_t looked = 0;
    struct tree tree;

    if (!read_review(exchange)) {
        return;
    }
    objects = tree_at(&exchange->doc, "spec.objects");
    if (tree_count(objects) > CONTENTS_MAX) {
        exchange_fail(exchange,
            failure_bad(&exchange->arena, "spec.objects: more than %d items", CONTENTS_MAX));
        return;
    }
    tree_init(&tree, &exchange->arena);
    for (uint32_t i = 0; i < tree_count(objects) && looked < CHANGES_MAX; i++) {
        looked += add_if_changed(exchange, &tree, &objects->elements[i], &changed);
    }
    tree_set(&tree, &exchange->doc, "spec", doc_object());
    tree_set(&tree, &status, "changed", changed);
    answer_review(exchange, &tree, status);
}
