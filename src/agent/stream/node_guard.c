/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/node_guard.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/list.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"

#define TOKEN_REVIEWS "/apis/authentication.k8s.io/v1/tokenreviews"
#define ACCESS_REVIEWS "/apis/authorization.k8s.io/v1/subjectaccessreviews"

enum { MEMORY_MAX = 256 << 10 };

struct node_plea {
    struct list link; /* In guard.waiting until its review is sent. */
    struct node_guard *guard;
    struct arena arena;
    struct doc user; /* username, uid, groups, extra; null until it is known. */
    struct doc token;
    const char *verb;
    const char *parts[NODE_GUARD_PARTS_MAX];
    unsigned part; /* Index of the subresource under review. */
    bool is_asking;
    struct api_request *request;
    node_guard_fn on_decided;
    void *data;
};

struct node_guard {
    struct api_client *client;
    const char *node;
    struct list waiting;
    unsigned asking_count;
};

/* Send the next review. Fails with ERR_TOO_MANY, ERR_TOO_BIG or ERR_NO_MEMORY. */
static enum err send_next_review(struct node_plea *check);

/* -- Lifetime of a check ----------------------------------------------------------------------- */

static void release(struct node_plea *check)
{
    check->guard->asking_count -= check->is_asking;
    list_remove(&check->link);
    arena_deinit(&check->arena);
    free(check);
}

static void decide(struct node_plea *check, const struct error *outcome)
{
    node_guard_fn on_decided = check->on_decided;
    void *data = check->data;

    release(check);
    on_decided(data, outcome);
}

static void fail(struct node_plea *check, enum err err, const char *text)
{
    struct error error = {0};

    (void)!error_set(&error, err, "%s", text);
    decide(check, &error);
}

static void proceed(struct node_plea *check)
{
    enum err err = send_next_review(check);

    if (err != ERR_OK) {
        fail(check, err, "cannot authenticate the client");
    }
}

static void activate(struct node_plea *check)
{
    check->is_asking = true;
    check->guard->asking_count++;
}

static void start_next(struct node_guard *guard)
{
    while (guard->asking_count < NODE_GUARD_REVIEWS_MAX && !list_is_empty(&guard->waiting)) {
        struct node_plea *check = LIST_ITEM(guard->waiting.next, struct node_plea, link);

        list_remove(&check->link);
        list_init(&check->link);
        activate(check);
        proceed(check);
    }
}

void node_guard_cancel(struct node_plea **pointer)
{
    struct node_plea *check = *pointer;
    struct node_guard *guard;

    *pointer = NULL;
    if (check == NULL) {
        return;
    }
    guard = check->guard;
    api_client_cancel(guard->client, &check->request);
    release(check);
    start_next(guard);
}

/* -- Reviews ----------------------------------------------------------------------------------- */

/* Send a TokenReview or SubjectAccessReview with this spec. */
static enum err send_review(struct node_plea *check, const char *target, struct tree *tree,
    struct doc spec, api_answered_fn on_answered)
{
    struct doc review = doc_object();
    const struct api_ask question = {.method = "POST",
        .target = target,
        .body = &review,
        .on_answered = on_answered,
        .data = check};

    tree_set(tree, &review, "spec", spec);
    TRY(tree->err);
    return api_client_ask(check->guard->client, &question, &check->request);
}

static void on_access_reviewed(void *data, const struct api_outcome *outcome)
{
    struct node_plea *check = data;
    struct node_guard *guard = check->guard;
    struct error error = {0};

    check->request = NULL;
    if (outcome->result != ERR_OK) {
        fail(check, outcome->result, outcome->text);
    } else if (GET_BOOL(outcome->doc, SubjectAccessReview.status.allowed)) {
        decide(check, &error);
    } else if (check->part + 1 < NODE_GUARD_PARTS_MAX && check->parts[check->part + 1] != NULL) {
        check->part++;
        proceed(check);
    } else {
        (void)!error_set(&error, ERR_FORBIDDEN,
            "Forbidden (user=%.*s, verb=%s, resource=nodes, subresource(s)=[%s%s%s])",
            TEXT_OF(GET_TEXT(&check->user, UserInfo.username)), check->verb, check->parts[0],
            check->part > 0 ? " " : "", check->part > 0 ? check->parts[1] : "");
        decide(check, &error);
    }
    start_next(guard);
}

static enum err review_access(struct node_plea *check)
{
    static const char *const fields[][2] = {
        {"username", "user"}, {"uid", "uid"}, {"groups", "groups"}, {"extra", "extra"}};
    struct doc spec = doc_object(), attributes = doc_object();
    struct tree tree = {.arena = &check->arena};

    SET_FIELD(&tree, &attributes, ResourceAttributes.verb, doc_text(check->verb));
    SET_FIELD(&tree, &attributes, ResourceAttributes.version, doc_text("v1"));
    SET_FIELD(&tree, &attributes, ResourceAttributes.resource, doc_text("nodes"));
    SET_FIELD(
        &tree, &attributes, ResourceAttributes.subresource, doc_text(check->parts[check->part]));
    SET_FIELD(&tree, &attributes, ResourceAttributes.name, doc_text(check->guard->node));
    SET_FIELD(&tree, &spec, SubjectAccessReviewSpec.resourceAttributes, attributes);
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        const struct doc *value = tree_at(&check->user, fields[i][0]);
        if (value != NULL) {
            tree_set(&tree, &spec, fields[i][1], *value);
        }
    }
    return send_review(check, ACCESS_REVIEWS, &tree, spec, on_access_reviewed);
}

static void on_token_reviewed(void *data, const struct api_outcome *outcome)
{
    struct node_plea *check = data;
    struct node_guard *guard = check->guard;
    const struct doc *status = GET(outcome->doc, TokenReview.status);
    const struct doc *user = GET(status, TokenReviewStatus.user);

    check->request = NULL;
    if (outcome->result != ERR_OK) {
        fail(check, outcome->result, outcome->text);
    } else if (!GET_BOOL(status, TokenReviewStatus.authenticated) || user == NULL) {
        fail(check, ERR_UNAUTHORIZED, "Unauthorized");
    } else if (doc_copy(user, &check->arena, &check->user) != ERR_OK) {
        fail(check, ERR_NO_MEMORY, "out of memory");
    } else {
        proceed(check);
    }
    start_next(guard);
}

static enum err send_next_review(struct node_plea *check)
{
    struct doc spec = doc_object();
    struct tree tree;

    if (check->user.type == DOC_OBJECT) {
        return review_access(check);
    }
    tree_init(&tree, &check->arena);
    SET_FIELD(&tree, &spec, TokenReviewSpec.token, check->token);
    return send_review(check, TOKEN_REVIEWS, &tree, spec, on_token_reviewed);
}

/* -- Starting a check -------------------------------------------------------------------------- */

/* Derive the user from a certificate, as the API server does. */
static struct doc user_of(struct tree *tree, const struct pki_identity *peer)
{
    struct doc user = doc_object(), groups = doc_array();

    for (size_t i = 0; i < peer->organizations_count; i++) {
        tree_append(tree, &groups, tree_copy_text(tree, bytes_of_string(peer->organizations[i])));
    }
    if (peer->role == PKI_ROLE_ADMIN) {
        tree_append(tree, &groups, doc_text(PKI_ORGANIZATION_MASTERS));
    }
    tree_append(tree, &groups, doc_text("system:authenticated"));
    SET_FIELD(
        tree, &user, UserInfo.username, tree_copy_text(tree, bytes_of_string(peer->common_name)));
    SET_FIELD(tree, &user, UserInfo.groups, groups);
    return user;
}

enum err node_guard_ask(struct node_guard *guard, const struct node_guard_question *question,
    node_guard_fn on_decided, void *data, struct node_plea **out_check)
{
    struct node_plea *check = calloc(1, sizeof *check);
    struct tree tree;
    enum err err;

    if (check == NULL) {
        return ERR_NO_MEMORY;
    }
    check->guard = guard;
    check->verb = question->verb;
    memcpy(check->parts, question->parts, sizeof check->parts);
    check->on_decided = on_decided;
    check->data = data;
    list_init(&check->link);
    arena_init(&check->arena, MEMORY_MAX);
    tree_init(&tree, &check->arena);
    if (question->peer != NULL) {
        check->user = user_of(&tree, question->peer);
    } else {
        check->token = tree_copy_text(&tree, question->token);
    }
    err = tree.err;
    if (err == ERR_OK && guard->asking_count == NODE_GUARD_REVIEWS_MAX) {
        list_push_back(&guard->waiting, &check->link);
    } else if (err == ERR_OK) {
        activate(check);
        err = send_next_review(check);
    }
    if (err != ERR_OK) {
        release(check);
        return err;
    }
    *out_check = check;
    return ERR_OK;
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err node_guard_create(
    struct api_client *client, const char *node, struct node_guard **out_guard)
{
    struct node_guard *guard = calloc(1, sizeof *guard);

    if (guard == NULL) {
        return ERR_NO_MEMORY;
    }
    guard->client = client;
    guard->node = node;
    list_init(&guard->waiting);
    *out_guard = guard;
    return ERR_OK;
}

void node_guard_destroy(struct node_guard **pointer)
{
    struct node_guard *guard = *pointer;

    *pointer = NULL;
    if (guard != NULL) {
        CHECK(guard->asking_count == 0 && list_is_empty(&guard->waiting));
        free(guard);
    }
}
