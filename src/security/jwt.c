/* SPDX-License-Identifier: Apache-2.0 */
#include "security/jwt.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/ecdsa.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/sha256.h"
#include "base/text.h"
#include "security/adopt/key_bundle.h"
#include "security/derived.h"
#include "security/openssl.h"
#include "security/pki.h"

#define PURPOSE "reckon: tokens of service accounts, 1"

enum {
    SCALAR_SIZE = 32, /* Of P-256. */
    SEED_SIZE = 48,   /* Wider than the group, so that the remainder is even. */
    POINT_SIZE = 1 + 2 * SCALAR_SIZE,
    RSA_BITS = 2048,
    RSA_SIZE = 4096 / 8, /* Of the largest key. */
    HEADER_MAX = 1024,
    WORK_MAX = 64 << 10
};

struct jwt_key {
    EVP_PKEY *key;
    enum jws_algorithm algorithm;
    /* The RSA modulus; or the point: 4, and its two coordinates (SEC 1, 2.3.3). */
    uint8_t public[RSA_SIZE];
    size_t public_size;
    char id[44]; /* Base64url of SHA-256 over `public`, or over an adopted key's DER form. */
    bool is_adopted;
    struct jwt_key *next;
};

/* -- The key ----------------------------------------------------------------------------------- */

static void release_bignum(BIGNUM **number)
{
    BN_clear_free(*number);
    *number = NULL;
}

static void release_group(EC_GROUP **group)
{
    EC_GROUP_free(*group);
    *group = NULL;
}

static void release_point(EC_POINT **point)
{
    EC_POINT_free(*point);
    *point = NULL;
}

static void release_builder(OSSL_PARAM_BLD **builder)
{
    OSSL_PARAM_BLD_free(*builder);
    *builder = NULL;
}

static void release_params(OSSL_PARAM **params)
{
    OSSL_PARAM_free(*params);
    *params = NULL;
}

static void release_context(EVP_PKEY_CTX **context)
{
    EVP_PKEY_CTX_free(*context);
    *context = NULL;
}

static void release_digest(EVP_MD_CTX **context)
{
    EVP_MD_CTX_free(*context);
    *context = NULL;
}

static void release_signature(ECDSA_SIG **signature)
{
    ECDSA_SIG_free(*signature);
    *signature = NULL;
}

/* What follows from the authority's key, made into a secret number: 1 to order - 1. */
static bool make_number(const uint8_t seed[SEED_SIZE], const EC_GROUP *group, BIGNUM **out_number)
{
    AUTO(release_bignum) BIGNUM *wide = BN_bin2bn(seed, SEED_SIZE, NULL);
    AUTO(release_bignum) BIGNUM *bound = BN_dup(EC_GROUP_get0_order(group));
    BN_CTX *scratch = BN_CTX_new();
    bool is_made;

    *out_number = BN_new();
    is_made = scratch != NULL && bound != NULL && wide != NULL && *out_number != NULL &&
              BN_sub_word(bound, 1) > 0 && BN_mod(*out_number, wide, bound, scratch) > 0 &&
              BN_add_word(*out_number, 1) > 0;
    BN_CTX_free(scratch);
    return is_made;
}

/* The key of that secret number. */
static bool make_key(
    const EC_GROUP *group, const BIGNUM *number, EVP_PKEY **out_key, uint8_t out_point[POINT_SIZE])
{
    AUTO(release_point) EC_POINT *point = EC_POINT_new(group);
    AUTO(release_builder) OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    AUTO(release_context) EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
    AUTO(release_params) OSSL_PARAM *params = NULL;

    if (point == NULL || builder == NULL || context == NULL ||
        EC_POINT_mul(group, point, number, NULL, NULL, NULL) <= 0 ||
        EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED, out_point, POINT_SIZE,
            NULL) != POINT_SIZE ||
        OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, "P-256", 0) <= 0 ||
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_PRIV_KEY, number) <= 0 ||
        OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, out_point, POINT_SIZE) <=
            0) {
        return false;
    }
    params = OSSL_PARAM_BLD_to_param(builder);
    return params != NULL && EVP_PKEY_fromdata_init(context) > 0 &&
           EVP_PKEY_fromdata(context, out_key, EVP_PKEY_KEYPAIR, params) > 0;
}

/* Name the key, which moves to `out_key` or is destroyed. */
static enum err finish_key(struct jwt_key *key, struct jwt_key **out_key, struct error *error)
{
    AUTO(buffer_deinit) struct buffer id = {.size_max = sizeof key->id};
    uint8_t hash[SHA256_SIZE], *der = NULL;
    int der_size = key->is_adopted ? i2d_PUBKEY(key->key, &der) : 0;

    sha256_of(
        der_size > 0 ? bytes_of(der, (size_t)der_size) : bytes_of(key->public, key->public_size),
        hash);
    OPENSSL_free(der);
    if (der_size < 0 || base64_encode_url(bytes_of(hash, sizeof hash), &id) != ERR_OK) {
        jwt_key_destroy(&key);
        return error_set(error, ERR_NO_MEMORY, "cannot compute the token signing key's ID");
    }
    snprintf(key->id, sizeof key->id, "%.*s", (int)id.size, (const char *)id.base);
    *out_key = key;
    return ERR_OK;
}

static enum err derive(struct bytes authority, struct jwt_key **out_key, struct error *error)
{
    AUTO(release_group) EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    AUTO(release_bignum) BIGNUM *number = NULL;
    struct jwt_key *key;
    uint8_t seed[SEED_SIZE];
    bool is_made;
    enum err err = derived_secret(authority, PURPOSE, seed, sizeof seed, error);

    if (err != ERR_OK) {
        return err;
    }
    key = calloc(1, sizeof *key);
    is_made = key != NULL && group != NULL && make_number(seed, group, &number) &&
              make_key(group, number, &key->key, key->public);
    OPENSSL_cleanse(seed, sizeof seed);
    if (!is_made) {
        jwt_key_destroy(&key);
        return openssl_fail(error, ERR_NO_MEMORY, "cannot derive the token signing key");
    }
    key->algorithm = JWS_ES256;
    key->public_size = POINT_SIZE;
    return finish_key(key, out_key, error);
}

enum err jwt_key_derive(struct bytes authority, struct jwt_key **out_key, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer adopted = {.size_max = PKI_PEM_SIZE_MAX};
    enum err err = key_bundle_decode(authority, KEY_BUNDLE_SERVICE_ACCOUNT, &adopted, error);

    if (err != ERR_OK) {
        return err;
    }
    return adopted.size > 0 ? jwt_key_adopt(buffer_bytes(&adopted), out_key, error)
                            : derive(authority, out_key, error);
}

enum err jwt_key_generate(enum jws_algorithm algorithm, struct buffer *out_pem, struct error *error)
{
    AUTO(openssl_key_release) EVP_PKEY *key = NULL;
    AUTO(openssl_bio_release) BIO *bio = NULL;
    char *pem = NULL;
    long size;

    if (algorithm == JWS_ES256) {
        return pki_key_create(out_pem, error);
    }
    CHECK(algorithm == JWS_RS256);
    key = EVP_RSA_gen(RSA_BITS);
    bio = BIO_new(BIO_s_secmem());
    if (key == NULL || bio == NULL ||
        PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) <= 0) {
        return openssl_fail(error, ERR_NO_MEMORY, "cannot generate an RSA key");
    }
    size = BIO_get_mem_data(bio, &pem);
    return buffer_append(out_pem, pem, (size_t)size) == ERR_OK
               ? ERR_OK
               : error_set(error, ERR_TOO_BIG, "no buffer space for an RSA key");
}

static bool read_modulus(struct jwt_key *key)
{
    AUTO(release_bignum) BIGNUM *modulus = NULL;
    size_t exponent = 0;

    key->algorithm = JWS_RS256;
    key->public_size = (size_t)EVP_PKEY_get_size(key->key);
    return EVP_PKEY_get_bits(key->key) >= RSA_BITS && key->public_size <= RSA_SIZE &&
           EVP_PKEY_get_size_t_param(key->key, OSSL_PKEY_PARAM_RSA_E, &exponent) > 0 &&
           exponent == RSA_F4 &&
           EVP_PKEY_get_bn_param(key->key, OSSL_PKEY_PARAM_RSA_N, &modulus) > 0 &&
           BN_bn2binpad(modulus, key->public, (int)key->public_size) > 0;
}

static bool read_point(struct jwt_key *key)
{
    char curve[64] = "";

    (void)EVP_PKEY_get_group_name(key->key, curve, sizeof curve, NULL);
    key->algorithm = strcmp(curve, "secp384r1") == 0 ? JWS_ES384 : JWS_ES256;
    return (key->algorithm == JWS_ES384 || strcmp(curve, "prime256v1") == 0) &&
           EVP_PKEY_get_octet_string_param(key->key, OSSL_PKEY_PARAM_PUB_KEY, key->public,
               sizeof key->public, &key->public_size) > 0 &&
           key->public[0] == POINT_CONVERSION_UNCOMPRESSED;
}

static enum err load(
    struct bytes pem, bool is_adopted, struct jwt_key **out_key, struct error *error)
{
    struct jwt_key *key = calloc(1, sizeof *key);
    enum err err;

    if (key == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    key->is_adopted = is_adopted;
    err = is_adopted && text_begins(pem, "-----BEGIN PUBLIC KEY")
              ? openssl_public_key_read(pem, "a token verification key", &key->key, error)
              : openssl_key_read(pem, "the token signing key", &key->key, error);
    if (err == ERR_OK && !(EVP_PKEY_is_a(key->key, "RSA") ? read_modulus(key) : read_point(key))) {
        err = openssl_fail(error, ERR_MALFORMED,
            "a token key must be ECDSA P-256 or P-384, or RSA with 2048 to 4096 bits and the "
            "exponent 65537");
    }
    if (err != ERR_OK) {
        jwt_key_destroy(&key);
        return err;
    }
    return finish_key(key, out_key, error);
}

enum err jwt_key_load(struct bytes pem, struct jwt_key **out_key, struct error *error)
{
    return load(pem, false, out_key, error);
}

enum err jwt_key_adopt(struct bytes pem, struct jwt_key **out_key, struct error *error)
{
    AUTO(jwt_key_destroy) struct jwt_key *first = NULL;
    struct bytes block;
    unsigned count = 0;

    while (pki_next(&pem, &block)) {
        struct jwt_key *key = NULL, **place = &first;
        enum err err = load(block, true, &key, error);

        if (err != ERR_OK) {
            return err;
        }
        while (*place != NULL && strcmp((*place)->id, key->id) != 0) {
            place = &(*place)->next;
        }
        if (*place != NULL) {
            jwt_key_destroy(&key); /* sa.pub repeats the signing key. */
            continue;
        }
        *place = key;
        if (++count > JWT_ADOPTED_MAX) {
            return error_set(error, ERR_TOO_MANY, "there are more than %d keys", JWT_ADOPTED_MAX);
        }
    }
    if (first == NULL) {
        return error_set(error, ERR_MALFORMED, "the token signing key is not PEM");
    }
    *out_key = first;
    first = NULL;
    return ERR_OK;
}

bool jwt_key_is_adopted(const struct jwt_key *key)
{
    return key->is_adopted;
}

const struct jwt_key *jwt_key_next(const struct jwt_key *key)
{
    return key->next;
}

void jwt_key_destroy(struct jwt_key **pointer)
{
    while (*pointer != NULL) {
        struct jwt_key *key = *pointer;

        *pointer = key->next;
        EVP_PKEY_free(key->key);
        free(key);
    }
}

const char *jwt_key_id(const struct jwt_key *key)
{
    return key->id;
}

enum jws_algorithm jwt_key_algorithm(const struct jwt_key *key)
{
    return key->algorithm;
}

/* `name` is what stands in front of the number. */
static enum err put_number(const char *name, const uint8_t *number, size_t size, struct buffer *out)
{
    enum err err = buffer_append(out, name, strlen(name));

    return err == ERR_OK ? base64_encode_url(bytes_of(number, size), out) : err;
}

enum err jwt_key_publish(const struct jwt_key *key, struct buffer *out_json)
{
    bool is_rsa = key->algorithm == JWS_RS256;
    const char *curve = key->algorithm == JWS_ES384 ? "\"crv\":\"P-384\"" : "\"crv\":\"P-256\"";
    size_t scalar_size = key->public_size / 2;
    char text[HEADER_MAX];
    int size = snprintf(text, sizeof text,
        "{\"use\":\"sig\",\"kty\":\"%s\",\"kid\":\"%s\",%s,\"alg\":\"%s\"", is_rsa ? "RSA" : "EC",
        key->id, is_rsa ? "\"e\":\"AQAB\"" : curve, jws_algorithm_name(key->algorithm));
    enum err err = buffer_append(out_json, text, (size_t)size);

    if (err == ERR_OK) {
        err = is_rsa ? put_number(",\"n\":\"", key->public, key->public_size, out_json)
                     : put_number(",\"x\":\"", key->public + 1, scalar_size, out_json);
    }
    if (err == ERR_OK && !is_rsa) {
        err = put_number("\",\"y\":\"", key->public + 1 + scalar_size, scalar_size, out_json);
    }
    return err == ERR_OK ? buffer_append(out_json, "\"}", 2) : err;
}

/* -- Signing ----------------------------------------------------------------------------------- */

/* OpenSSL's DER becomes the two numbers, one behind the other (RFC 7518, 3.4). */
static bool flatten(const uint8_t *der, size_t size, int scalar_size, uint8_t *out_raw)
{
    AUTO(release_signature) ECDSA_SIG *signature = d2i_ECDSA_SIG(NULL, &der, (long)size);

    return signature != NULL &&
           BN_bn2binpad(ECDSA_SIG_get0_r(signature), out_raw, scalar_size) == scalar_size &&
           BN_bn2binpad(ECDSA_SIG_get0_s(signature), out_raw + scalar_size, scalar_size) ==
               scalar_size;
}

/* Returns the signature's size; 0 after a failure. */
static size_t sign(const struct jwt_key *key, struct bytes text, uint8_t out_raw[RSA_SIZE])
{
    AUTO(release_digest) EVP_MD_CTX *context = EVP_MD_CTX_new();
    const EVP_MD *digest = key->algorithm == JWS_ES384 ? EVP_sha384() : EVP_sha256();
    size_t size = RSA_SIZE, scalar_size = key->public_size / 2;

    if (context == NULL || EVP_DigestSignInit(context, NULL, digest, NULL, key->key) <= 0 ||
        EVP_DigestSign(context, out_raw, &size, text.base, text.size) <= 0) {
        return 0;
    }
    if (key->algorithm == JWS_RS256) {
        return size;
    }
    return flatten(out_raw, size, (int)scalar_size, out_raw) ? 2 * scalar_size : 0;
}

enum err jwt_sign(const struct jwt_key *key, struct bytes claims, struct buffer *out_text)
{
    char header[HEADER_MAX];
    uint8_t signature[RSA_SIZE];
    size_t begin = out_text->size, signature_size;
    int size = snprintf(header, sizeof header, "{\"alg\":\"%s\",\"kid\":\"%s\"}",
        jws_algorithm_name(key->algorithm), key->id);
    enum err err = base64_encode_url(bytes_of(header, (size_t)size), out_text);

    if (err == ERR_OK) {
        err = buffer_append(out_text, ".", 1);
    }
    if (err == ERR_OK) {
        err = base64_encode_url(claims, out_text);
    }
    if (err != ERR_OK) {
        return err;
    }
    signature_size = sign(key, bytes_of(out_text->base + begin, out_text->size - begin), signature);
    if (signature_size == 0) {
        return openssl_fail(NULL, ERR_NO_MEMORY, "cannot sign a token");
    }
    err = buffer_append(out_text, ".", 1);
    return err == ERR_OK ? base64_encode_url(bytes_of(signature, signature_size), out_text) : err;
}

/* -- Verifying --------------------------------------------------------------------------------- */

/* Only what we write ourselves: the right algorithm and key, nothing that had to be understood. */
static bool is_our_header(const struct jwt_key *key, struct bytes text)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(buffer_deinit) struct buffer json = {0};
    struct doc doc;

    arena_init(&arena, WORK_MAX);
    buffer_init(&json, HEADER_MAX);
    if (base64_decode_url(text, &json) != ERR_OK ||
        doc_json_decode(buffer_bytes(&json), &arena, &doc, NULL) != ERR_OK ||
        doc.type != DOC_OBJECT) {
        return false;
    }
    for (uint32_t i = 0; i < doc.count; i++) {
        struct bytes name = doc_key(&doc.members[i]);
        struct bytes value = doc.members[i].value.type == DOC_STRING
                                 ? doc_bytes(&doc.members[i].value)
                                 : bytes_of(NULL, 0);
        bool is_right =
            bytes_are_equal(name, bytes_of_string("alg"))
                ? bytes_are_equal(value, bytes_of_string(jws_algorithm_name(key->algorithm)))
            : bytes_are_equal(name, bytes_of_string("kid"))
                ? bytes_are_equal(value, bytes_of_string(key->id)) ||
                      (key->is_adopted && value.size == 0)
                : bytes_are_equal(name, bytes_of_string("typ"));
        if (!is_right) {
            return false;
        }
    }
    return doc_get(&doc, bytes_of_string("alg")) != NULL;
}

/* Where the dot number `count`, from 1, stands in `text`; its size where there is none. */
static size_t find_dot(struct bytes text, unsigned count)
{
    size_t at = 0;

    while (at < text.size && (text.base[at] != '.' || --count > 0)) {
        at++;
    }
    return at;
}

enum err jwt_verify(const struct jwt_key *key, struct bytes text, struct buffer *out_claims)
{
    AUTO(buffer_deinit) struct buffer signature = {0};
    size_t first = find_dot(text, 1);
    size_t second = find_dot(text, 2);
    bool is_ours;
    enum err err;

    if (text.size > JWT_TEXT_MAX || second >= text.size) {
        return ERR_UNAUTHORIZED;
    }
    buffer_init(&signature, RSA_SIZE + 3);
    err = base64_decode_url(bytes_of(text.base + second + 1, text.size - second - 1), &signature);
    is_ours = err == ERR_OK && is_our_header(key, bytes_of(text.base, first)) &&
              jws_is_signed(&(struct jws){.algorithm = key->algorithm,
                                .input = bytes_of(text.base, second),
                                .signature = buffer_bytes(&signature)},
                  key->key);
    if (!is_ours) {
        return ERR_UNAUTHORIZED;
    }
    err = base64_decode_url(bytes_of(text.base + first + 1, second - first - 1), out_claims);
    return err == ERR_NO_MEMORY ? err : err == ERR_OK ? ERR_OK : ERR_UNAUTHORIZED;
}
