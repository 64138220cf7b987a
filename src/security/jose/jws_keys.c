/* SPDX-License-Identifier: Apache-2.0 */
/* JSON Web Key Sets (RFC 7517, 5; RFC 7518, 6). */
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/param_build.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "security/jose/jws.h"
#include "security/openssl.h"

enum { ARENA_MAX = 32 << 20, NUMBER_MAX = JWS_RSA_BITS_MAX / 8 + 8, EXPONENT_BITS_MAX = 32 };

struct jws_keys {
    struct arena arena;
    unsigned count;
    struct jws_key {
        struct bytes id;
        EVP_PKEY *key;
    } items[JWS_KEYS_MAX];
};

static void release_bignum(BIGNUM **number)
{
    BN_free(*number);
}

static void release_builder(OSSL_PARAM_BLD **builder)
{
    OSSL_PARAM_BLD_free(*builder);
}

/* Some providers pad their base64url. */
static bool append_number(struct bytes text, struct buffer *out)
{
    while (text.size > 0 && text.base[text.size - 1] == '=') {
        text.size--;
    }
    return text.size > 0 && base64_decode_url_loose(text, out) == ERR_OK;
}

static BIGNUM *read_number(struct bytes text)
{
    AUTO(buffer_deinit) struct buffer bytes = {.size_max = NUMBER_MAX};

    return append_number(text, &bytes) ? BN_bin2bn(bytes.base, (int)bytes.size, NULL) : NULL;
}

static EVP_PKEY *make_key(const char *type, OSSL_PARAM_BLD *builder)
{
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(builder);
    EVP_PKEY *key = NULL;

    if (context != NULL && params != NULL && EVP_PKEY_fromdata_init(context) > 0) {
        (void)EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, params);
    }
    OSSL_PARAM_free(params);
    EVP_PKEY_CTX_free(context);
    return key;
}

static EVP_PKEY *read_rsa(const struct doc *jwk, OSSL_PARAM_BLD *builder)
{
    AUTO(release_bignum) BIGNUM *modulus = read_number(GET_TEXT(jwk, JWK.n));
    AUTO(release_bignum) BIGNUM *exponent = read_number(GET_TEXT(jwk, JWK.e));

    if (modulus == NULL || exponent == NULL || BN_num_bits(modulus) < JWS_RSA_BITS_MIN ||
        BN_num_bits(modulus) > JWS_RSA_BITS_MAX || BN_num_bits(exponent) < 2 ||
        BN_num_bits(exponent) > EXPONENT_BITS_MAX ||
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, modulus) <= 0 ||
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, exponent) <= 0) {
        return NULL;
    }
    return make_key("RSA", builder);
}

/* OpenSSL checks the point's size, and that it lies on the curve. */
static EVP_PKEY *read_ec(const struct doc *jwk, OSSL_PARAM_BLD *builder)
{
    static const char *const curves[] = {"P-256", "P-384", "P-521"};
    AUTO(buffer_deinit) struct buffer point = {.size_max = NUMBER_MAX};

    for (size_t i = 0; i < sizeof curves / sizeof curves[0]; i++) {
        if (TEXT_IS(jwk, JWK.crv, curves[i]) && buffer_append(&point, "\4", 1) == ERR_OK &&
            append_number(GET_TEXT(jwk, JWK.x), &point) &&
            append_number(GET_TEXT(jwk, JWK.y), &point) &&
            OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, curves[i], 0) >
                0 &&
            OSSL_PARAM_BLD_push_octet_string(
                builder, OSSL_PKEY_PARAM_PUB_KEY, point.base, point.size) > 0) {
            return make_key("EC", builder);
        }
    }
    return NULL;
}

static EVP_PKEY *read_key(const struct doc *jwk)
{
    AUTO(release_builder) OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();

    if (builder == NULL || TEXT_IS(jwk, JWK.use, "enc")) {
        return NULL;
    }
    if (TEXT_IS(jwk, JWK.kty, "RSA")) {
        return read_rsa(jwk, builder);
    }
    return TEXT_IS(jwk, JWK.kty, "EC") ? read_ec(jwk, builder) : NULL;
}

static enum err read_keys(struct bytes json, struct jws_keys *keys, struct error *error)
{
    const struct doc *list;
    struct doc set;

    if (doc_json_decode(json, &keys->arena, &set, NULL) != ERR_OK) {
        return error_set(error, ERR_MALFORMED, "the key set is not JSON");
    }
    list = GET_LIST(&set, JWKSet.keys);
    if (tree_count(list) > JWS_KEYS_MAX) {
        return error_set(error, ERR_TOO_MANY, "the key set has more than %d keys", JWS_KEYS_MAX);
    }
    for (uint32_t i = 0; i < tree_count(list) && list->type == DOC_ARRAY; i++) {
        EVP_PKEY *key = read_key(&list->elements[i]);

        if (key != NULL) {
            keys->items[keys->count++] =
                (struct jws_key){GET_TEXT(&list->elements[i], JWK.kid), key};
        }
    }
    ERR_clear_error();
    return keys->count > 0 ? ERR_OK
                           : error_set(error, ERR_MALFORMED,
                                 "the key set has no ECDSA key and no RSA key of %d to %d bits",
                                 JWS_RSA_BITS_MIN, JWS_RSA_BITS_MAX);
}

enum err jws_keys_parse(struct bytes json, struct jws_keys **out_keys, struct error *error)
{
    struct jws_keys *keys;
    enum err err;

    if (json.size > JWS_KEYS_SIZE_MAX) {
        return error_set(
            error, ERR_TOO_BIG, "the key set is larger than %u bytes", JWS_KEYS_SIZE_MAX);
    }
    keys = calloc(1, sizeof *keys);
    if (keys == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    arena_init(&keys->arena, ARENA_MAX);
    err = read_keys(json, keys, error);
    if (err != ERR_OK) {
        jws_keys_destroy(&keys);
        return err;
    }
    *out_keys = keys;
    return ERR_OK;
}

void jws_keys_destroy(struct jws_keys **pointer)
{
    struct jws_keys *keys = *pointer;

    *pointer = NULL;
    if (keys == NULL) {
        return;
    }
    for (unsigned i = 0; i < keys->count; i++) {
        EVP_PKEY_free(keys->items[i].key);
    }
    arena_deinit(&keys->arena);
    free(keys);
}

bool jws_keys_verify(const struct jws_keys *keys, const struct jws *jws)
{
    for (unsigned i = 0; keys != NULL && i < keys->count; i++) {
        if ((jws->key_id.size == 0 || bytes_are_equal(jws->key_id, keys->items[i].id)) &&
            jws_is_signed(jws, keys->items[i].key)) {
            return true;
        }
    }
    return false;
}
