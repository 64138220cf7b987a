/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The authority on which a RollbackDeadline acts. The apply records the whole chain, and the
 * rollback checks every link again:
 *
 *   credential ──▶ authenticated user ──▶ permission to impersonate ──▶ author
 *
 * An expired credential is still accepted; otherwise users of short-lived tokens would get no
 * rollback. The deletion of a pod counts as the expiry of its tokens.
 */
#include "api/apply/exchange_deadline_impl.h"

#include "api/account_token.h"
#include "api/encryption/exchange_secret.h"
#include "api/exchange_access.h"
#include "api/identity/exchange_identity.h"
#include "api/identity/revocation.h"
#include "api/kubelet/exchange_bootstrap.h"
#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "security/pki.h"
#include "state/object_peek.h"
#include "state/view_resource.h"

#define ACCOUNT_PREFIX "system:serviceaccount:"

/* -- Recording the author ---------------------------------------------------------------------- */

static struct doc describe_user(struct tree *tree, const struct exchange_user *user)
{
    struct doc doc = exchange_user_details(tree, user->uid, &user->extra), groups = doc_array();

    for (unsigned i = 0; i < user->groups_count; i++) {
        tree_append(tree, &groups, doc_string(user->groups[i]));
    }
    tree_set_some(tree, &doc, "username", user->name);
    SET_FIELD(tree, &doc, RollbackAuthor.groups, groups);
    return doc;
}

static struct exchange_user read_user(const struct doc *doc)
{
    const struct doc *groups = GET(doc, RollbackAuthor.groups),
                     *extra = GET(doc, RollbackAuthor.extra);
    struct exchange_user user = {.name = GET_TEXT(doc, RollbackAuthor.username),
        .uid = GET_TEXT(doc, RollbackAuthor.uid),
        .extra = extra != NULL ? *extra : doc_object()};

    for (uint32_t i = 0; i < tree_count(groups) && i < CORE_GROUPS_MAX; i++) {
        user.groups[user.groups_count++] = doc_bytes(&groups->elements[i]);
    }
    return user;
}

static void describe_account_token(struct tree *tree, const struct jws *jws, struct doc *token)
{
    const struct doc *claims = doc_get(&jws->claims, bytes_of_string("kubernetes.io"));
    const struct doc *bound = tree_at(claims, "secret");
    struct object_key key = {
        .resource = bytes_of_string("secrets"), .namespace = tree_text(claims, "namespace")};

    tree_set_some(tree, token, "signingKey", jws->key_id);
    if (claims == NULL) {
        key.namespace = tree_text(&jws->claims, ACCOUNT_TOKEN_LEGACY_CLAIM "namespace");
        key.name = tree_text(&jws->claims, ACCOUNT_TOKEN_LEGACY_CLAIM "secret.name");
        SET_FIELD(tree, token, RollbackToken.boundObject, rollback_deadline_reference(tree, &key));
        return;
    }
    if (bound == NULL && tree_at(claims, "pod") == NULL) {
        bound = tree_at(claims, "node");
        key = (struct object_key){.resource = bytes_of_string("nodes")};
    }
    if (bound != NULL) {
        key.name = tree_text(bound, "name");
        SET_FIELD(tree, token, RollbackToken.boundObject, rollback_deadline_reference(tree, &key));
    }
    if (tree_int(&jws->claims, "exp") != 0) {
        tree_set_some(tree, token, "boundUID", tree_text(bound, "uid"));
    }
}

/* Describe the request's bearer token, so that the rollback can check that it is still valid.
 * `authenticated` has the attributes of the user who presented the token. */
static struct doc describe_token(
    struct exchange *exchange, struct tree *tree, const struct doc *authenticated)
{
    struct bytes text = exchange_bearer_token(exchange);
    const struct object *bootstrap = exchange_bootstrap_secret(exchange, text);
    char id[CREDENTIAL_ID_MAX + 1];
    struct doc token = doc_object();
    struct object_key key;
    struct jws jws;

    credential_name_bearer(text, id);
    if (user_tokens_find_id(exchange->shared->user_tokens, exchange->credential) != NULL) {
        SET_FIELD(tree, &token, RollbackToken.static_, doc_bool(true));
    } else if (bootstrap != NULL &&
               object_key_decode(object_key_encoded(bootstrap), &key) == ERR_OK) {
        key.namespace = text_format(tree->arena, "%.*s", TEXT_OF(key.namespace));
        key.name = text_format(tree->arena, "%.*s", TEXT_OF(key.name));
        key.resource = bytes_of_string("secrets");
        SET_FIELD(tree, &token, RollbackToken.boundObject, rollback_deadline_reference(tree, &key));
        tree_set_some(tree, &token, "boundUID",
            account_token_uid_of(
                exchange->shared->window.view, "secrets", key.namespace, key.name, tree->arena));
    } else if (tree_text(authenticated, "issuer").size > 0) {
        tree_set_some(tree, &token, "issuer", tree_text(authenticated, "issuer"));
        tree_set_some(tree, &token, "subject", tree_text(authenticated, "subject"));
    } else if (tree->err == ERR_OK && text_is(exchange->credential, id) &&
               exchange_verified_user(exchange, text) == NULL) {
        tree->err = jws_parse(text, tree->arena, &jws, NULL);
        if (tree->err == ERR_OK) {
            describe_account_token(tree, &jws, &token);
        }
    }
    return token;
}

void exchange_deadline_record_author(struct exchange *exchange, struct tree *tree, struct doc *spec)
{
    const struct core_actor *actor = &exchange->actor;
    struct exchange_user user = {.name = actor->user,
        .uid = exchange->user_uid,
        .groups_count = actor->groups_count,
        .extra = exchange->user_extra};
    struct doc details = doc_object(), author, token;
    const struct doc *impersonator;

    if (tree->err == ERR_OK && actor->details.size > 0) {
        tree->err = doc_msgpack_decode(actor->details, tree->arena, &details, NULL);
    }
    for (unsigned i = 0; i < actor->groups_count; i++) {
        user.groups[i] = actor->groups[i];
    }
    author = describe_user(tree, &user);
    tree_set_some(tree, &author, "credential", exchange->credential);
    SET_FIELD(tree, spec, RollbackDeadlineSpec.author, author);
    impersonator = tree_at(&details, "impersonator");
    if (impersonator != NULL) {
        user = read_user(impersonator);
        SET_FIELD(tree, spec, RollbackDeadlineSpec.impersonator, describe_user(tree, &user));
    }
    token = describe_token(exchange, tree, impersonator != NULL ? impersonator : &details);
    if (token.count > 0) {
        SET_FIELD(tree, spec, RollbackDeadlineSpec.token, token);
    }
}

/* -- The users of the rollback ----------------------------------------------------------------- */

static bool is_impersonated(const struct exchange_deadline_job *job)
{
    return HAS(&job->spec, RollbackDeadlineSpec.impersonator);
}

/* NULL if the credential is not, or no longer, in the token file. */
static const struct user_token *find_static(const struct exchange_deadline_job *job)
{
    return user_tokens_find_id(job->shared->user_tokens, job->exchange->credential);
}

/* The user who presented the credential. Current groups are known only for static tokens; otherwise
 * the recorded groups are used. */
static struct exchange_user authenticated_user(const struct exchange_deadline_job *job)
{
    const struct doc *token = GET(&job->spec, RollbackDeadlineSpec.token);
    const struct user_token *listed = find_static(job);
    struct exchange_user user =
        read_user(is_impersonated(job) ? GET(&job->spec, RollbackDeadlineSpec.impersonator)
                                       : GET(&job->spec, RollbackDeadlineSpec.author));

    user.issuer = GET_TEXT(token, RollbackToken.issuer);
    user.subject = GET_TEXT(token, RollbackToken.subject);
    if (listed != NULL) {
        for (user.groups_count = 0; user.groups_count < listed->groups_count; user.groups_count++) {
            user.groups[user.groups_count] = listed->groups[user.groups_count];
        }
        user.groups[user.groups_count++] = bytes_of_string("system:authenticated");
    }
    return user;
}

static void set_provider(struct tree *tree, const struct exchange_user *user, struct doc *details)
{
    tree_set_some(tree, details, "issuer", user->issuer);
    tree_set_some(tree, details, "subject", user->subject);
}

/* Set the user attributes that the log records (formats/body.md). `impersonator` may be NULL. */
static bool set_actor(struct exchange *exchange, const struct exchange_user *user,
    const struct exchange_user *impersonator)
{
    struct doc details, other;
    struct tree tree = {.arena = &exchange->arena};

    if (!exchange_set_groups(exchange, user->groups, user->groups_count)) {
        return false;
    }
    exchange->actor.user = user->name;
    exchange->actor.details = bytes_of(NULL, 0);
    exchange->user_uid = user->uid;
    exchange->user_extra = user->extra;
    details = exchange_user_details(&tree, user->uid, &user->extra);
    set_provider(&tree, user, &details);
    if (impersonator != NULL) {
        other = describe_user(&tree, impersonator);
        set_provider(&tree, impersonator, &other);
        tree_set(&tree, &details, "impersonator", other);
    }
    return exchange_set_user_details(exchange, &tree, &details);
}

bool exchange_deadline_become_author(struct exchange_deadline_job *job)
{
    const struct doc *recorded = GET(&job->spec, RollbackDeadlineSpec.author);
    const struct exchange_user author = read_user(recorded);
    struct exchange_user authenticated;

    job->exchange->credential = GET_TEXT(recorded, RollbackAuthor.credential);
    authenticated = authenticated_user(job);
    return is_impersonated(job) ? set_actor(job->exchange, &author, &authenticated)
                                : set_actor(job->exchange, &authenticated, NULL);
}

/* -- The checks -------------------------------------------------------------------------------- */

static bool is_terminating(const struct object *object)
{
    return object != NULL && object_peek_has(object, "metadata", "deletionTimestamp");
}

static bool is_deleted_account(struct exchange *exchange, const struct doc *user)
{
    struct bytes name = GET_TEXT(user, RollbackAuthor.username),
                 uid = GET_TEXT(user, RollbackAuthor.uid), namespace;

    if (!text_begins(name, ACCOUNT_PREFIX) || uid.size == 0) {
        return false;
    }
    name = bytes_of(name.base + strlen(ACCOUNT_PREFIX), name.size - strlen(ACCOUNT_PREFIX));
    return text_next(&name, ':', &namespace) &&
           (!bytes_are_equal(uid, account_token_uid_of(exchange->view, "serviceaccounts", namespace,
                                      name, &exchange->arena)) ||
               is_terminating(
                   view_get_named(exchange->view, "", "serviceaccounts", namespace, name)));
}

static bool has_signing_key(struct exchange *exchange, struct bytes id)
{
    const struct account_keys *keys = exchange_account_keys(exchange);

    for (unsigned i = 0; i < keys->count; i++) {
        if (text_is(id, jwt_key_id(keys->items[i].key))) {
            return true;
        }
    }
    return false;
}

static bool holds_token(struct exchange *exchange, const struct object *object)
{
    AUTO(pki_secret_deinit) struct buffer token = {.size_max = JWT_TEXT_MAX};
    char id[CREDENTIAL_ID_MAX + 1];
    struct doc secret;

    if (object == NULL || exchange_open_secret(exchange, object, &secret) != ERR_OK ||
        base64_decode(tree_text(GET(&secret, Secret.data), "token"), &token) != ERR_OK) {
        return false;
    }
    credential_name_bearer(buffer_bytes(&token), id);
    return text_is(exchange->credential, id);
}

static bool has_bound_object(struct exchange *exchange, const struct doc *token)
{
    const struct object_key key = rollback_deadline_read_key(GET(token, RollbackToken.boundObject));
    struct bytes uid = GET_TEXT(token, RollbackToken.boundUID);

    if (is_terminating(view_get(exchange->view, &key))) {
        return false;
    }
    if (uid.size == 0) {
        return holds_token(exchange, view_get(exchange->view, &key));
    }
    return bytes_are_equal(uid,
        account_token_uid_of(exchange->view, text_is(key.resource, "nodes") ? "nodes" : "secrets",
            key.namespace, key.name, &exchange->arena));
}

/* Returns why the credential is no longer valid, or NULL if it is. Expiry is ignored. */
static const char *find_credential_loss(const struct exchange_deadline_job *job)
{
    struct exchange *exchange = job->exchange;
    struct authenticator *authenticator = job->shared->authenticator;
    const struct doc *token = GET(&job->spec, RollbackDeadlineSpec.token);
    const struct user_token *listed = find_static(job);
    struct bytes issuer = GET_TEXT(token, RollbackToken.issuer),
                 key = GET_TEXT(token, RollbackToken.signingKey);

    if (revocation_has(job->view, exchange->credential)) {
        return "the author's credential was revoked";
    }
    if (is_deleted_account(exchange, GET(&job->spec, RollbackDeadlineSpec.impersonator))) {
        return "the impersonator's ServiceAccount was deleted";
    }
    if (is_deleted_account(exchange, GET(&job->spec, RollbackDeadlineSpec.author))) {
        return "the author's ServiceAccount was deleted";
    }
    if (GET_BOOL(token, RollbackToken.static_) &&
        (listed == NULL || !bytes_are_equal(listed->name, authenticated_user(job).name))) {
        return "the author's token is not in the leader's --token-auth-file";
    }
    if (issuer.size > 0 &&
        (authenticator == NULL || !authenticator->has_issuer(authenticator, issuer))) {
        return "the author's identity provider is not configured on the leader";
    }
    if (key.size > 0 && !has_signing_key(exchange, key)) {
        return "the key that signed the author's token was removed";
    }
    if (HAS(token, RollbackToken.boundObject) && !has_bound_object(exchange, token)) {
        return "the Secret or Node to which the author's token is bound was deleted or replaced";
    }
    return NULL;
}

bool exchange_deadline_check_author(struct exchange_deadline_job *job)
{
    const struct exchange_user author = read_user(GET(&job->spec, RollbackDeadlineSpec.author));
    const struct exchange_user authenticated = authenticated_user(job);
    const char *loss = find_credential_loss(job);

    if (loss != NULL) {
        exchange_refuse(job->exchange, 403, "Forbidden", loss);
        return false;
    }
    return !is_impersonated(job) || (set_actor(job->exchange, &authenticated, NULL) &&
                                        exchange_check_impersonation(job->exchange, &author) &&
                                        exchange_deadline_become_author(job));
}
