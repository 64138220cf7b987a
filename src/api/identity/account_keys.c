/* SPDX-License-Identifier: Apache-2.0 */
#include "api/identity/account_keys.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/trace.h"
#include "base/try.h"
#include "security/pki.h"
#include "state/view_config.h"

#define RESOURCE "signingkeys"
#define NAME "serviceaccounts"
#define OBJECT_PATH "reckon.dev/" RESOURCE "/" NAME

enum { ARENA_MAX = 1 << 20 };

_Static_assert(JWT_ADOPTED_MAX < ACCOUNT_KEYS_MAX, "adopted keys leave room for a rotation");

void account_keys_deinit(struct account_keys *keys)
{
    for (unsigned i = 0; i < keys->count; i++) {
        jwt_key_destroy(&keys->items[i].owned);
    }
    arena_deinit(&keys->arena);
    *keys = (struct account_keys){.derived = keys->derived,
        .root = keys->root,
        .configured_audiences = keys->configured_audiences};
}

struct object_key account_keys_object_key(void)
{
    return object_key_of("reckon.dev", RESOURCE, "", NAME);
}

/* -- The stored form --------------------------------------------------------------------------- */

/* Decrypt and add one stored key. Returns ERR_UNAUTHORIZED if it belongs to another CA. */
static enum err decrypt_key(struct account_keys *keys, const struct doc *stored)
{
    AUTO(pki_secret_deinit) struct buffer pem = {.size_max = PKI_PEM_SIZE_MAX};
    const struct doc *sealed = tree_at(stored, "sealed");
    struct account_key item = {
        .key = keys->derived, .start_ms = (uint64_t)tree_int(stored, "startMs")};

    if (item.start_ms > TIMESTAMP_MS_MAX || (sealed != NULL && sealed->type != DOC_BINARY)) {
        return ERR_MALFORMED;
    }
    if (sealed != NULL) {
        item.sealed = doc_bytes(sealed);
        if (keys->root == NULL) {
            return ERR_UNAUTHORIZED;
        }
        TRY(seal_decrypt(keys->root, bytes_of_string(OBJECT_PATH), item.sealed, &pem));
        TRY(jwt_key_load(buffer_bytes(&pem), &item.owned, NULL));
        item.key = item.owned;
    } else {
        while (item.key != NULL && !text_is(tree_text(stored, "id"), jwt_key_id(item.key))) {
            item.key = jwt_key_next(item.key);
        }
        if (item.key == NULL) {
            return ERR_UNAUTHORIZED;
        }
    }
    keys->items[keys->count++] = item;
    return ERR_OK;
}

static enum err decrypt_keys(struct account_keys *keys, struct bytes body)
{
    const struct doc *list;
    struct doc object;

    TRY(doc_msgpack_decode(body, &keys->arena, &object, NULL));
    list = tree_at(&object, "keys");
    if (tree_count(list) == 0 || list->type != DOC_ARRAY || list->count > ACCOUNT_KEYS_MAX) {
        return ERR_MALFORMED;
    }
    for (uint32_t i = 0; i < list->count; i++) {
        TRY(decrypt_key(keys, &list->elements[i]));
    }
    return ERR_OK;
}

enum err account_keys_decode(struct account_keys *keys, struct bytes body)
{
    enum err err;

    account_keys_deinit(keys);
    arena_init(&keys->arena, ARENA_MAX);
    err = body.size == 0 ? ERR_OK : decrypt_keys(keys, body);
    while (err != ERR_OK && keys->count > 0) {
        account_keys_remove(keys, 0);
    }
    keys->is_foreign = err == ERR_UNAUTHORIZED;
    if (err != ERR_OK && !keys->is_foreign) {
        return err == ERR_NO_MEMORY ? err : ERR_MALFORMED;
    }
    if (keys->count == 0) {
        for (const struct jwt_key *key = keys->derived; (key = jwt_key_next(key)) != NULL;) {
            keys->items[keys->count++] = (struct account_key){.key = key};
        }
        keys->items[keys->count++] = (struct account_key){.key = keys->derived};
    }
    return ERR_OK;
}

enum err account_keys_encode(const struct account_keys *keys, struct buffer *out_body)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc object = doc_object(), list = doc_array();
    struct tree tree = {.arena = &arena};

    arena_init(&arena, ARENA_MAX);
    for (unsigned i = 0; i < keys->count; i++) {
        const struct account_key *item = &keys->items[i];
        struct doc stored = doc_object();

        tree_set(&tree, &stored, "id", doc_text(jwt_key_id(item->key)));
        tree_set(&tree, &stored, "startMs", doc_int((int64_t)item->start_ms));
        if (item->sealed.size > 0) {
            tree_set(&tree, &stored, "sealed", doc_binary(item->sealed));
        }
        tree_append(&tree, &list, stored);
    }
    tree_set(&tree, &object, "keys", list);
    TRY(tree.err);
    return doc_msgpack_encode(&object, DOC_WALK_CANONICAL, out_body);
}

/* -- Following a view -------------------------------------------------------------------------- */

static enum err read_issuers(struct account_keys *keys, const struct view *view)
{
    const struct cluster_config config = view_config(view);
    struct bytes rest = bytes_of_string(
                     config.issuers[0] != '\0' ? config.issuers : ACCOUNT_TOKEN_ISSUER),
                 name;
    struct tree tree;

    tree_init(&tree, &keys->arena);
    keys->issuers = doc_array();
    while (text_next(&rest, ',', &name)) {
        tree_append(&tree, &keys->issuers, tree_copy_text(&tree, name));
    }
    keys->accepted = tree_shallow(&tree, &keys->issuers);
    if (!account_keys_accepts(keys, bytes_of_string(ACCOUNT_TOKEN_ISSUER))) {
        tree_append(&tree, &keys->accepted, doc_text(ACCOUNT_TOKEN_ISSUER));
    }
    keys->audiences = keys->accepted;
    keys->new_audiences = keys->issuers;
    if (keys->configured_audiences != NULL) {
        keys->audiences = doc_array();
        for (rest = bytes_of_string(keys->configured_audiences); text_next(&rest, ',', &name);) {
            tree_append(&tree, &keys->audiences, doc_string(name));
        }
        keys->new_audiences = keys->audiences;
    }
    keys->jwks_uri = text_format(&keys->arena, "%s", config.jwks_uri);
    return tree.err;
}

bool account_keys_follow(struct account_keys *keys, const struct view *view)
{
    const struct object_key keys_key = account_keys_object_key(), config_key = view_config_key();
    const struct object *stored = view_get(view, &keys_key), *config = view_get(view, &config_key);
    const uint64_t revisions[2] = {
        stored != NULL ? object_revision(stored) : 0, config != NULL ? object_revision(config) : 0};
    enum err err;

    if (keys->is_current && memcmp(revisions, keys->revisions, sizeof revisions) == 0) {
        return false;
    }
    err = account_keys_decode(keys, stored != NULL ? object_body(stored) : bytes_of(NULL, 0));
    if (read_issuers(keys, view) != ERR_OK) {
        account_keys_deinit(keys);
        return true;
    }
    if (err != ERR_OK) {
        trace(TRACE_ERROR, "api", "cannot read %s: %s", OBJECT_PATH, err_text(err));
    } else if (keys->is_foreign) {
        trace(TRACE_WARNING, "api",
            "the token signing keys belong to the CA from before a restore, so ES256 is used: see "
            "reckon signing-key rotate");
    }
    memcpy(keys->revisions, revisions, sizeof revisions);
    keys->is_current = err != ERR_NO_MEMORY;
    return true;
}

/* -- Rotation ---------------------------------------------------------------------------------- */

enum err account_keys_add(
    struct account_keys *keys, enum jws_algorithm algorithm, uint64_t start_ms, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer pem = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer sealed = {.size_max = ACCOUNT_KEYS_BODY_MAX};
    struct account_key item = {.start_ms = start_ms};

    if (keys->count == ACCOUNT_KEYS_MAX) {
        return error_set(error, ERR_TOO_MANY,
            "there are %d keys already: remove one with reckon signing-key remove",
            ACCOUNT_KEYS_MAX);
    }
    TRY(jwt_key_generate(algorithm, &pem, error));
    if (seal_encrypt(keys->root, bytes_of_string(OBJECT_PATH), buffer_bytes(&pem), &sealed) ==
        ERR_OK) {
        item.sealed = bytes_of(arena_copy(&keys->arena, buffer_bytes(&sealed)), sealed.size);
    }
    if (item.sealed.base == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    TRY(jwt_key_load(buffer_bytes(&pem), &item.owned, error));
    item.key = item.owned;
    keys->items[keys->count++] = item;
    return ERR_OK;
}

void account_keys_remove(struct account_keys *keys, unsigned index)
{
    CHECK(index < keys->count);
    jwt_key_destroy(&keys->items[index].owned);
    keys->count--;
    memmove(&keys->items[index], &keys->items[index + 1],
        (keys->count - index) * sizeof keys->items[0]);
}

unsigned account_keys_signing(const struct account_keys *keys, uint64_t wall_ms)
{
    unsigned index = 0;

    for (unsigned i = 0; i < keys->count; i++) {
        index = keys->items[i].start_ms <= wall_ms ? i : index;
    }
    return index;
}

bool account_keys_accepts(const struct account_keys *keys, struct bytes name)
{
    const struct doc item_doc = doc_string(name);

    return tree_has(&keys->accepted, &item_doc);
}

bool account_keys_has_audience(const struct account_keys *keys, struct bytes audience)
{
    const struct doc item_doc = doc_string(audience);

    return audience.size == 0 ||
           (keys->audiences.count > 0 ? tree_has(&keys->audiences, &item_doc)
                                      : text_is(audience, ACCOUNT_TOKEN_ISSUER));
}
