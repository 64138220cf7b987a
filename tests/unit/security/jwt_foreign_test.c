/* SPDX-License-Identifier: Apache-2.0 */
#include <openssl/param_build.h>

#include "security/jwt.h"
#include "support/foreign_pem.h"
#include "unit/unit.h"

/* A P-384 key, as OpenSSL and as reckon hold it. */
static EVP_PKEY *foreign;
static struct jwt_key *key;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    foreign = EVP_EC_gen("P-384");
    return jwt_key_load(foreign_pem_key(foreign, true), &key, NULL) != ERR_OK;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    EVP_PKEY_free(foreign);
    jwt_key_destroy(&key);
    return 0;
}

/* A token that OpenSSL has signed (RFC 7518, 3.4). */
static const char *sign(const char *header, const char *claims)
{
    const char *input = PRINTED("%s.%s", case_base64url(case_json(yaml_doc("%s", header))),
        case_base64url(bytes_of_string(claims)));
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    uint8_t der[128], raw[96];
    const uint8_t *start = der;
    size_t size = sizeof der;
    ECDSA_SIG *signature;

    assert_int_equal(EVP_DigestSignInit(context, NULL, EVP_sha384(), NULL, foreign), 1);
    assert_int_equal(EVP_DigestSign(context, der, &size, (const uint8_t *)input, strlen(input)), 1);
    signature = d2i_ECDSA_SIG(NULL, &start, (long)size);
    BN_bn2binpad(ECDSA_SIG_get0_r(signature), raw, 48);
    BN_bn2binpad(ECDSA_SIG_get0_s(signature), raw + 48, 48);
    ECDSA_SIG_free(signature);
    EVP_MD_CTX_free(context);
    return PRINTED("%s.%s", input, case_base64url(bytes_of(raw, sizeof raw)));
}

static enum err verify(const char *token)
{
    AUTO(buffer_deinit) struct buffer claims = {.size_max = 2 * JWT_TEXT_MAX};

    return jwt_verify(key, bytes_of_string(token), &claims);
}

TEST_WITH(a_valid_signature_does_not_excuse_the_header_or_the_size, setup, teardown)
{
    static const char *const rows[] = {"{alg: none}", "{alg: ES384, kid: other}",
        "{alg: ES384, crit: [a]}", "{typ: JWT}", "[alg]", "some long string"};
    const char *valid = sign("{alg: ES384, typ: JWT}", "{}");

    assert_int_equal(verify(valid), ERR_OK);
    assert_int_equal(verify(PRINTED("%sAAAA", valid)), ERR_UNAUTHORIZED);
    assert_int_equal(verify(sign("{alg: ES384}", REPEAT("{<13000* >}"))), ERR_UNAUTHORIZED);
    FOR_ROWS (rows) {
        ASSERT_ROW(verify(sign(rows[row], "{}")) == ERR_UNAUTHORIZED);
    }
}

static const char *published(const struct jwt_key *one)
{
    AUTO(buffer_deinit) struct buffer json = {.size_max = JWT_TEXT_MAX};

    assert_int_equal(jwt_key_publish(one, &json), ERR_OK);
    return case_string(buffer_bytes(&json));
}

TEST_WITH(a_token_without_a_key_id_is_tried_with_every_key, setup, teardown)
{
    AUTO(jws_keys_destroy) struct jws_keys *keys = NULL;
    const char *set = PRINTED(
        "{\"keys\":[%s,%s]}", REPEAT("{'kty':'RSA','n':'<86*____>','e':'AQAB'}"), published(key));
    struct jws jws;

    assert_int_equal(jws_keys_parse(bytes_of_string(set), &keys, NULL), ERR_OK);
    assert_int_equal(
        jws_parse(bytes_of_string(sign("{alg: ES384}", "{}")), yaml_doc_arena(), &jws, NULL),
        ERR_OK);
    assert_true(jws_keys_verify(keys, &jws));
}

TEST_WITH(a_point_needs_both_coordinates, setup, teardown)
{
    static const char *const rows[] = {"x", "'y'"};
    const struct doc *jwk = yaml_doc("%s", published(key));
    struct jws_keys *keys = NULL;

    FOR_ROWS (rows) {
        const struct doc *set = yaml_doc("{keys: [{kty: EC, crv: P-384, %s: '%s%s'}]}", rows[row],
            case_field(jwk, "x"), case_field(jwk, "y"));

        ASSERT_ROW(jws_keys_parse(case_json(set), &keys, NULL) == ERR_MALFORMED);
    }
}

TEST_WITH(a_public_key_can_be_adopted_but_does_not_sign, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = JWT_TEXT_MAX};

    jwt_key_destroy(&key);
    assert_int_equal(jwt_key_load(foreign_pem_key(foreign, false), &key, NULL), ERR_MALFORMED);
    assert_int_equal(jwt_key_adopt(foreign_pem_key(foreign, false), &key, NULL), ERR_OK);
    assert_int_equal(verify(sign("{alg: ES384}", "{}")), ERR_OK);
    assert_int_not_equal(jwt_sign(key, bytes_of_string("{}"), &text), ERR_OK);
}

TEST(the_number_of_distinct_adopted_keys_is_limited)
{
    const char *pem = "";

    assert_int_equal(jwt_key_adopt(bytes_of_string(pem), &key, NULL), ERR_MALFORMED);
    for (int count = 1; count <= JWT_ADOPTED_MAX + 1; count++) {
        EVP_PKEY *next = EVP_EC_gen("P-256");
        const char *block = case_string(foreign_pem_key(next, false));

        EVP_PKEY_free(next);
        pem = PRINTED("%s%s%s", pem, block, count == 1 ? block : "");
        assert_int_equal(jwt_key_adopt(bytes_of_string(pem), &key, NULL),
            count <= JWT_ADOPTED_MAX ? ERR_OK : ERR_TOO_MANY);
        jwt_key_destroy(&key);
    }
}

/* The modulus is an arbitrary odd number, which is much faster than generating a key. */
static struct bytes rsa_public_key(int bits, unsigned exponent)
{
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    BIGNUM *modulus = BN_new();
    EVP_PKEY *rsa = NULL;
    OSSL_PARAM *params;
    struct bytes pem;

    assert_true(BN_set_bit(modulus, bits - 1) && BN_set_bit(modulus, 0));
    assert_true(OSSL_PARAM_BLD_push_BN(builder, "n", modulus));
    assert_true(OSSL_PARAM_BLD_push_uint(builder, "e", exponent));
    params = OSSL_PARAM_BLD_to_param(builder);
    assert_int_equal(EVP_PKEY_fromdata_init(context), 1);
    assert_int_equal(EVP_PKEY_fromdata(context, &rsa, EVP_PKEY_PUBLIC_KEY, params), 1);
    pem = foreign_pem_key(rsa, false);
    EVP_PKEY_free(rsa);
    OSSL_PARAM_free(params);
    BN_free(modulus);
    OSSL_PARAM_BLD_free(builder);
    EVP_PKEY_CTX_free(context);
    return pem;
}

TEST(an_rsa_key_has_2048_to_4096_bits_and_the_usual_exponent)
{
    assert_int_equal(jwt_key_adopt(rsa_public_key(2047, 65537), &key, NULL), ERR_MALFORMED);
    assert_int_equal(jwt_key_adopt(rsa_public_key(4097, 65537), &key, NULL), ERR_MALFORMED);
    assert_int_equal(jwt_key_adopt(rsa_public_key(2048, 3), &key, NULL), ERR_MALFORMED);
    assert_int_equal(jwt_key_adopt(rsa_public_key(4096, 65537), &key, NULL), ERR_OK);
    assert_null(strstr(published(key), "\"y\""));
    jwt_key_destroy(&key);
}
