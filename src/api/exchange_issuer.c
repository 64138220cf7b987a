/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_impl.h"

#include "api/identity/exchange_identity.h"
#include "base/doc_json.h"
#include "security/jwt.h"

/* Whoever verifies may keep for an hour what he has learned. */
static void answer(struct exchange *exchange, const char *content_type)
{
    exchange->reply.cache_control = "public, max-age=3600";
    exchange_answer_body(exchange, 200, content_type);
}

static struct doc algorithms_of(struct tree *tree, const struct account_keys *keys)
{
    struct doc list = doc_array();

    for (unsigned i = 0; i < keys->count; i++) {
        struct doc name = doc_text(jws_algorithm_name(jwt_key_algorithm(keys->items[i].key)));

        if (!tree_has(&list, &name)) {
            tree_append(tree, &list, name);
        }
    }
    return list;
}

/* The issuer of service accounts' tokens (OpenID Connect Discovery 1.0, 4.2). */
static void answer_issuer(struct exchange *exchange, const struct account_keys *keys)
{
    struct doc doc = doc_object();
    struct tree tree;
    enum err err;

    tree_init(&tree, &exchange->arena);
    tree_set(&tree, &doc, "issuer", keys->issuers.elements[0]);
    tree_set(&tree, &doc, "jwks_uri",
        keys->jwks_uri.size > 0
            ? doc_string(keys->jwks_uri)
            : tree_format(&tree, "https://%s/openid/v1/jwks", exchange->shared->address));
    tree_set(&tree, &doc, "response_types_supported",
        tree_strings(&tree, (const char *const[]){"id_token", NULL}));
    tree_set(&tree, &doc, "subject_types_supported",
        tree_strings(&tree, (const char *const[]){"public", NULL}));
    tree_set(&tree, &doc, "id_token_signing_alg_values_supported", algorithms_of(&tree, keys));
    err = tree.err == ERR_OK ? doc_json_encode(&doc, DOC_JSON_COMPACT, &exchange->reply.body)
                             : tree.err;
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    answer(exchange, "application/json");
}

/* The keys that such tokens are signed with (RFC 7517, 5). */
static void answer_keys(struct exchange *exchange, const struct account_keys *keys)
{
    struct buffer *body = &exchange->reply.body;
    enum err err = buffer_append(body, "{\"keys\":[", 9);

    for (unsigned i = 0; err == ERR_OK && i < keys->count; i++) {
        err = buffer_append(body, ",", i > 0);
        if (err == ERR_OK) {
            err = jwt_key_publish(keys->items[i].key, body);
        }
    }
    if (err == ERR_OK) {
        err = buffer_append(body, "]}", 2);
    }
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    answer(exchange, "application/jwk-set+json");
}

void exchange_answer_issuer(struct exchange *exchange)
{
    const struct account_keys *keys = exchange_account_keys(exchange);

    if (exchange->shared->token_key == NULL) {
        exchange_answer_nowhere(exchange);
    } else if (keys->count == 0) {
        exchange_fail_err(exchange, ERR_UNAVAILABLE);
    } else if (exchange->route.place == ROUTE_ISSUER) {
        answer_issuer(exchange, keys);
    } else {
        answer_keys(exchange, keys);
    }
}
