/* SPDX-License-Identifier: Apache-2.0 */
#include <dlfcn.h>
#include <openssl/param_build.h>

#include "security/jwt.h"
#include "support/alloc_fault.h"
#include "support/foreign_pem.h"
#include "unit/unit.h"

/* This program replaces functions of OpenSSL, so that each call can be made to fail in turn. */
static int calls_left = -1; /* Before the failure; negative: none is planned. */
static bool has_failed, has_continued;

static bool should_fail(const void *caller, bool is_step)
{
    Dl_info own, other;

    /* OpenSSL's own calls come here too, unless it was linked with -Bsymbolic. */
    if (dladdr(&calls_left, &own) == 0 || dladdr(caller, &other) == 0 ||
        own.dli_fbase != other.dli_fbase) {
        return false;
    }
    has_continued |= is_step && has_failed;
    has_failed |= calls_left == 0;
    return calls_left-- == 0;
}

#define REPLACE(type, name, failure, is_step, parameters, ...)                                     \
    type name parameters                                                                           \
    {                                                                                              \
        typeof(name) *real;                                                                        \
        *(void **)&real = dlsym(RTLD_NEXT, #name);                                                 \
        return should_fail(__builtin_return_address(0), is_step) ? (failure) : real(__VA_ARGS__);  \
    }

/* Allocations may be checked together, but no step may follow a failure. */
#define ALLOCATION(type, name, ...) REPLACE(type *, name, NULL, false, __VA_ARGS__)
#define STEP(name, ...) REPLACE(int, name, -1, true, __VA_ARGS__)

ALLOCATION(BIGNUM, BN_new, (void), )
ALLOCATION(BIGNUM, BN_dup, (const BIGNUM *a), a)
ALLOCATION(BIGNUM, BN_bin2bn, (const uint8_t *a, int b, BIGNUM *c), a, b, c)
ALLOCATION(BN_CTX, BN_CTX_new, (void), )
ALLOCATION(EC_GROUP, EC_GROUP_new_by_curve_name, (int a), a)
ALLOCATION(EC_POINT, EC_POINT_new, (const EC_GROUP *a), a)
ALLOCATION(ECDSA_SIG, ECDSA_SIG_new, (void), )
ALLOCATION(ECDSA_SIG, d2i_ECDSA_SIG, (ECDSA_SIG * *a, const uint8_t **b, long c), a, b, c)
ALLOCATION(EVP_MD_CTX, EVP_MD_CTX_new, (void), )
ALLOCATION(EVP_PKEY_CTX, EVP_PKEY_CTX_new_from_name,
    (OSSL_LIB_CTX * a, const char *b, const char *c), a, b, c)
ALLOCATION(OSSL_PARAM_BLD, OSSL_PARAM_BLD_new, (void), )
ALLOCATION(OSSL_PARAM, OSSL_PARAM_BLD_to_param, (OSSL_PARAM_BLD * a), a)
REPLACE(size_t, EC_POINT_point2oct, 0, true,
    (const EC_GROUP *a, const EC_POINT *b, point_conversion_form_t c, uint8_t *d, size_t e,
        BN_CTX *f),
    a, b, c, d, e, f)
STEP(BN_add_word, (BIGNUM * a, BN_ULONG b), a, b)
STEP(BN_sub_word, (BIGNUM * a, BN_ULONG b), a, b)
REPLACE(int, BN_bn2binpad, -1, false, (const BIGNUM *a, uint8_t *b, int c), a, b, c)
STEP(BN_div, (BIGNUM * a, BIGNUM *b, const BIGNUM *c, const BIGNUM *d, BN_CTX *e), a, b, c, d, e)
STEP(EC_POINT_mul,
    (const EC_GROUP *a, EC_POINT *b, const BIGNUM *c, const EC_POINT *d, const BIGNUM *e,
        BN_CTX *f),
    a, b, c, d, e, f)
STEP(ECDSA_SIG_set0, (ECDSA_SIG * a, BIGNUM *b, BIGNUM *c), a, b, c)
STEP(EVP_DigestSignInit,
    (EVP_MD_CTX * a, EVP_PKEY_CTX **b, const EVP_MD *c, ENGINE *d, EVP_PKEY *e), a, b, c, d, e)
STEP(EVP_DigestSign, (EVP_MD_CTX * a, uint8_t *b, size_t *c, const uint8_t *d, size_t e), a, b, c,
    d, e)
STEP(EVP_DigestVerifyInit,
    (EVP_MD_CTX * a, EVP_PKEY_CTX **b, const EVP_MD *c, ENGINE *d, EVP_PKEY *e), a, b, c, d, e)
STEP(EVP_DigestVerify, (EVP_MD_CTX * a, const uint8_t *b, size_t c, const uint8_t *d, size_t e), a,
    b, c, d, e)
STEP(EVP_PKEY_fromdata_init, (EVP_PKEY_CTX * a), a)
STEP(EVP_PKEY_fromdata, (EVP_PKEY_CTX * a, EVP_PKEY **b, int c, OSSL_PARAM d[]), a, b, c, d)
STEP(OSSL_PARAM_BLD_push_BN, (OSSL_PARAM_BLD * a, const char *b, const BIGNUM *c), a, b, c)
STEP(OSSL_PARAM_BLD_push_octet_string, (OSSL_PARAM_BLD * a, const char *b, const void *c, size_t d),
    a, b, c, d)
STEP(OSSL_PARAM_BLD_push_utf8_string, (OSSL_PARAM_BLD * a, const char *b, const char *c, size_t d),
    a, b, c, d)
REPLACE(
    int, EVP_PKEY_get_bn_param, -1, false, (const EVP_PKEY *a, const char *b, BIGNUM **c), a, b, c)
STEP(i2d_PUBKEY, (const EVP_PKEY *a, uint8_t **b), a, b)

static struct bytes pem;
static struct jwt_key *key;

static int setup(void **cmocka_state)
{
    EVP_PKEY *generated = EVP_EC_gen("P-256");

    (void)cmocka_state;
    pem = foreign_pem_key(generated, true);
    EVP_PKEY_free(generated);
    return jwt_key_load(pem, &key, NULL) != ERR_OK;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    jwt_key_destroy(&key);
    return 0;
}

static void fail_each_call(enum err (*operation)(struct bytes input), struct bytes input)
{
    enum err err = ERR_NO_MEMORY;
    size_t row;

    for (row = 0; err != ERR_OK; row++) {
        has_failed = has_continued = false;
        calls_left = (int)row;
        err = operation(input);
        calls_left = -1;
        ASSERT_ROW(has_failed == (err != ERR_OK));
        ASSERT_ROW(!has_continued);
    }
    assert_true(row > 1);
}

static enum err derive(struct bytes input)
{
    jwt_key_destroy(&key);
    return jwt_key_derive(input, &key, NULL);
}

static enum err adopt(struct bytes input)
{
    jwt_key_destroy(&key);
    return jwt_key_adopt(input, &key, NULL);
}

TEST_WITH(a_failure_of_openssl_gives_no_key, setup, teardown)
{
    fail_each_call(derive, pem);
    fail_each_call(adopt, pem);
}

static struct bytes token;

static enum err sign(struct bytes input)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = JWT_TEXT_MAX};
    const enum err err = jwt_sign(key, input, &text);

    token = bytes_of_string(case_string(buffer_bytes(&text)));
    return err;
}

static enum err verify(struct bytes input)
{
    AUTO(buffer_deinit) struct buffer claims = {.size_max = JWT_TEXT_MAX};

    return jwt_verify(key, input, &claims);
}

TEST_WITH(a_failure_of_openssl_neither_issues_nor_accepts_a_token, setup, teardown)
{
    fail_each_call(sign, bytes_of_string("{}"));
    fail_each_call(verify, token);
}

static enum err parse_set(struct bytes jwk)
{
    AUTO(jws_keys_destroy) struct jws_keys *keys = NULL;

    return jws_keys_parse(
        text_format(yaml_doc_arena(), "{\"keys\":[%.*s]}", TEXT_OF(jwk)), &keys, NULL);
}

TEST_WITH(a_failure_of_openssl_gives_no_key_set, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer jwk = {.size_max = JWT_TEXT_MAX};

    assert_int_equal(jwt_key_publish(key, &jwk), ERR_OK);
    fail_each_call(parse_set, buffer_bytes(&jwk));
    fail_each_call(parse_set, bytes_of_string(REPEAT("{'kty':'RSA','n':'<86*____>','e':'AQAB'}")));
}

TEST_WITH(a_failure_of_openssl_gives_no_rsa_key_or_signature, setup, teardown)
{
    EVP_PKEY *generated = EVP_RSA_gen(2048);

    pem = foreign_pem_key(generated, true);
    EVP_PKEY_free(generated);
    fail_each_call(adopt, pem);
    fail_each_call(sign, bytes_of_string("{}"));
}

/* Returns the result of the run in which the last allocation failed. */
static enum err fail_each_allocation(enum err (*operation)(struct bytes input), struct bytes input)
{
    enum err last = ERR_OK;

    for (size_t row = 0;; row++) {
        enum err err;

        alloc_fault_after((long)row);
        err = operation(input);
        ASSERT_ROW(alloc_fault_end() == (err != ERR_OK));
        if (err == ERR_OK) {
            return last;
        }
        last = err;
    }
}

TEST_WITH(a_lack_of_memory_gives_no_key_and_no_claims, setup, teardown)
{
    assert_int_equal(fail_each_allocation(adopt, pem), ERR_NO_MEMORY);
    assert_int_equal(sign(bytes_of_string("{}")), ERR_OK);
    assert_int_equal(fail_each_allocation(verify, token), ERR_NO_MEMORY);
}
