/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/node_guard.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/list.h"
#include "base/text.h"
#include "schema/tree.h"

#define TOKEN_REVIEWS "/apis/authentication.k8s.io/v1/tokenreviews"
#define ACCESS_REVIEWS "/apis/authorization.k8s.io/v1/subjectaccessreviews"

enum { MEMORY_MAX = 256 << 10 };

struct node_plea {
    struct list link; /* In guard.waiting, until the API is asked. */
    struct node_guard *guard;
    struct arena arena;
    struct doc user; /* username, uid, groups, extra; null until it is known. */
    struct doc token;
    const char *verb;
    const char *parts[NODE_GUARD_PARTS_MAX];
    unsigned part; /* That is asked about. */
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

/* Ask the next question about the plea. ERR_TOO_MANY, ERR_TOO_BIG, ERR_NO_MEMORY. */
static enum err go_on(struct node_plea *plea);

/* -- Life of a plea ---------------------------------------------------------------------------- */

static void release(struct node_plea *plea)
{
    plea->guard->asking_count -= plea->is_asking;
    list_remove(&plea->link);
    arena_deinit(&plea->arena);
    free(plea);
}

static void decide(struct node_plea *plea, const struct error *outcome)
{
    node_guard_fn on_decided = plea->on_decided;
    void *data = plea->data;

    release(plea);
    on_decided(data, outcome);
}

static void fail(struct node_plea *plea, enum err err, const char *text)
{
    struct error error = {0};

    (void)!error_set(&error, err, "%s", text);
    decide(plea, &error);
}

static void proceed(struct node_plea *plea)
{
    enum err err = go_on(plea);

    if (err != ERR_OK) {
        fail(plea, err, "cannot authenticate the client");
    }
}

static void begin_to_ask(struct node_plea *plea)
{
    plea->is_asking = true;
    plea->guard->asking_count++;
}

static void start_next(struct node_guard *guard)
{
    while (guard->asking_count < NODE_GUARD_ASKING_MAX && !list_is_empty(&guard->waiting)) {
        struct node_plea *plea = LIST_ITEM(guard->waiting.next, struct node_plea, link);

        list_remove(&plea->link);
        list_init(&plea->link);
        begin_to_ask(plea);
        proceed(plea);
    }
}

void node_guard_cancel(struct node_plea **pointer)
{
    struct node_plea *plea = *pointer;
    struct node_guard *guard;

    *pointer = NULL;
    if (plea == NULL) {
        return;
    }
    guard = plea->guard;
    api_client_cancel(guard->client, &plea->request);
    release(plea);
    start_next(guard);
}

/* -- Questions --------------------------------------------------------------------------------- */

/* Both reviews are asked for with a spec and answered with a status. */
static enum err ask(struct node_plea *plea, const char *target, struct tree *tree, struct doc spec,
    api_answered_fn on_answered)
{
    struct doc review = doc_object();
    const struct api_ask question = {.method = "POST",
        .target = target,
        .body = &review,
        .on_answered = on_answered,
        .data = plea};

    tree_set(tree, &review, "spec", spec);
    return tree->err != ERR_OK ? tree->err
                               : api_client_ask(plea->guard->client, &question, &plea->request);
}

static void on_access_reviewed(void *data, const struct api_outcome *outcome)
{
    struct node_plea *plea = data;
    struct node_guard *guard = plea->guard;
    struct error error = {0};

    plea->request = NULL;
    if (outcome->result != ERR_OK) {
        fail(plea, outcome->result, outcome->text);
    } else if (tree_is_true(tree_at(outcome->doc, "status"), "allowed")) {
        decide(plea, &error);
    } else if (plea->part + 1 < NODE_GUARD_PARTS_MAX && plea->parts[plea->part + 1] != NULL) {
        plea->part++;
        proceed(plea);
    } else {
        (void)!error_set(&error, ERR_FORBIDDEN,
            "Forbidden (user=%.*s, verb=%s, resource=nodes, subresource(s)=[%s%s%s])",
            TEXT_OF(tree_text(&plea->user, "username")), plea->verb, plea->parts[0],
            plea->part > 0 ? " " : "", plea->part > 0 ? plea->parts[1] : "");
        decide(plea, &error);
    }
    start_next(guard);
}

static enum err review_access(struct node_plea *plea)
{
    static const char *const fields[][2] = {
        {"username", "user"}, {"uid", "uid"}, {"groups", "groups"}, {"extra", "extra"}};
    struct doc spec = doc_object(), attributes = doc_object();
    struct tree tree;

    tree_init(&tree, &plea->arena);
    tree_set(&tree, &attributes, "verb", doc_text(plea->verb));
    tree_set(&tree, &attributes, "version", doc_text("v1"));
    tree_set(&tree, &attributes, "resource", doc_text("nodes"));
    tree_set(&tree, &attributes, "subresource", doc_text(plea->parts[plea->part]));
    tree_set(&tree, &attributes, "name", doc_text(plea->guard->node));
    tree_set(&tree, &spec, "resourceAttributes", attributes);
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        const struct doc *value = tree_at(&plea->user, fields[i][0]);
        if (value != NULL) {
            tree_set(&tree, &spec, fields[i][1], *value);
        }
    }
    return ask(plea, ACCESS_REVIEWS, &tree, spec, on_access_reviewed);
}

static void on_token_reviewed(void *data, const struct api_outcome *outcome)
{
    struct node_plea *plea = data;
    struct node_guard *guard = plea->guard;
    const struct doc *status = tree_at(outcome->doc, "status");
    const struct doc *user = tree_at(status, "user");

    plea->request = NULL;
    if (outcome->result != ERR_OK) {
        fail(plea, outcome->result, outcome->text);
    } else if (!tree_is_true(status, "authenticated") || user == NULL) {
        fail(plea, ERR_UNAUTHORIZED, "Unauthorized");
    } else if (doc_copy(user, &plea->arena, &plea->user) != ERR_OK) {
        fail(plea, ERR_NO_MEMORY, "out of memory");
    } else {
        proceed(plea);
    }
    start_next(guard);
}

static enum err go_on(struct node_plea *plea)
{
    struct doc spec = doc_object();
    struct tree tree;

    if (plea->user.type == DOC_OBJECT) {
        return review_access(plea);
    }
    tree_init(&tree, &plea->arena);
    tree_set(&tree, &spec, "token", plea->token);
    return ask(plea, TOKEN_REVIEWS, &tree, spec, on_token_reviewed);
}

/* -- Asking ------------------------------------------------------------------------------------ */

/* The user that a certificate names, as the API server takes it. */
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
    tree_set(tree, &user, "username", tree_copy_text(tree, bytes_of_string(peer->common_name)));
    tree_set(tree, &user, "groups", groups);
    return user;
}

enum err node_guard_ask(struct node_guard *guard, const struct node_guard_question *question,
    node_guard_fn on_decided, void *data, struct node_plea **out_plea)
{
    struct node_plea *plea = calloc(1, sizeof *plea);
    struct tree tree;
    enum err err;

    if (plea == NULL) {
        return ERR_NO_MEMORY;
    }
    plea->guard = guard;
    plea->verb = question->verb;
    memcpy(plea->parts, question->parts, sizeof plea->parts);
    plea->on_decided = on_decided;
    plea->data = data;
    list_init(&plea->link);
    arena_init(&plea->arena, MEMORY_MAX);
    tree_init(&tree, &plea->arena);
    if (question->peer != NULL) {
        plea->user = user_of(&tree, question->peer);
    } else {
        plea->token = tree_copy_text(&tree, question->token);
    }
    err = tree.err;
    if (err == ERR_OK && guard->asking_count == NODE_GUARD_ASKING_MAX) {
        list_push_back(&guard->waiting, &plea->link);
    } else if (err == ERR_OK) {
        begin_to_ask(plea);
        err = go_on(plea);
    }
    if (err != ERR_OK) {
        release(plea);
        return err;
    }
    *out_plea = plea;
    return ERR_OK;
}

/* -- Life -------------------------------------------------------------------------------------- */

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
