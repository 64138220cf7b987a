/* SPDX-License-Identifier: Apache-2.0 */
#include "security/jose/jws.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "security/credential.h"
#include "security/jwt.h"
#include "security/pki.h"
#include "support/case_text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct bytes encoded(const char *json)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = JWS_TEXT_MAX};

    assert_int_equal(base64_encode_url(bytes_of_string(json), &text), ERR_OK);
    return text_format(yaml_doc_arena(), "%.*s", TEXT_OF(buffer_bytes(&text)));
}

static struct bytes token_of(const char *header, const char *claims, const char *signature)
{
    struct bytes first = encoded(header), second = encoded(claims);

    return text_format(
        yaml_doc_arena(), "%.*s.%.*s.%s", TEXT_OF(first), TEXT_OF(second), signature);
}

TEST(only_tokens_with_an_asymmetric_signature_are_read)
{
    static const struct {
        const char *header, *claims, *signature;
        enum err result;
    } cases[] = {
        {"{\"alg\":\"ES512\"}", "{}", "AAAA", ERR_OK},
        {"{\"alg\":\"none\"}", "{}", "AAAA", ERR_UNSUPPORTED},
        {"{\"alg\":\"HS256\"}", "{}", "AAAA", ERR_UNSUPPORTED},
        {"{\"alg\":\"RS256\",\"crit\":[\"b64\"]}", "{}", "AAAA", ERR_UNSUPPORTED},
        {"{\"alg\":\"RS256\"}", "{}", "", ERR_MALFORMED},
        {"{\"alg\":\"RS256\"}", "{}", "AAAA.AAAA", ERR_MALFORMED},
        {"{\"alg\":\"RS256\"}", "[]", "AAAA", ERR_MALFORMED},
        {"{\"alg\":\"RS256\"}", "{\"sub\":\"a\",\"sub\":\"b\"}", "AAAA", ERR_MALFORMED},
    };
    struct jws jws;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(jws_parse(token_of(cases[i].header, cases[i].claims, cases[i].signature),
                             yaml_doc_arena(), &jws, NULL),
            cases[i].result);
    }
}

static void check_published_key(enum jws_algorithm algorithm, enum jws_algorithm other)
{
    AUTO(pki_secret_deinit) struct buffer pem = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer jwk = {.size_max = JWS_TEXT_MAX};
    AUTO(buffer_deinit) struct buffer token = {.size_max = JWS_TEXT_MAX};
    AUTO(jwt_key_destroy) struct jwt_key *key = NULL;
    AUTO(jws_keys_destroy) struct jws_keys *keys = NULL;
    struct jws jws, changed;

    assert_int_equal(jwt_key_generate(algorithm, &pem, NULL), ERR_OK);
    assert_int_equal(jwt_key_load(buffer_bytes(&pem), &key, NULL), ERR_OK);
    assert_int_equal(jwt_key_publish(key, &jwk), ERR_OK);
    assert_int_equal(jwt_sign(key, bytes_of_string("{}"), &token), ERR_OK);
    assert_int_equal(
        jws_keys_parse(text_format(yaml_doc_arena(), "{\"keys\":[{\"kty\":\"OKP\"},%.*s]}",
                           TEXT_OF(buffer_bytes(&jwk))),
            &keys, NULL),
        ERR_OK);
    assert_int_equal(jws_parse(buffer_bytes(&token), yaml_doc_arena(), &jws, NULL), ERR_OK);
    assert_true(jws_keys_verify(keys, &jws));
    changed = jws;
    changed.input.size--;
    assert_false(jws_keys_verify(keys, &changed));
    changed = jws;
    changed.algorithm = other;
    assert_false(jws_keys_verify(keys, &changed));
    jws.key_id.size--;
    assert_false(jws_keys_verify(keys, &jws));
}

TEST(a_published_key_verifies_its_tokens_and_no_others)
{
    check_published_key(JWS_RS256, JWS_PS256);
    check_published_key(JWS_ES256, JWS_RS256);
}

TEST(a_set_without_a_usable_key_is_refused)
{
    static const char *const sets[] = {"<html>", "{\"keys\":{\"a\":1}}",
        "{\"keys\":[{\"kty\":\"oct\",\"k\":\"AAAA\"}]}",
        "{\"keys\":[{\"kty\":\"RSA\",\"n\":\"3333\",\"e\":\"AQAB\"}]}",
        "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"AAAA\",\"y\":\"AAAA\"}]}"};
    struct jws_keys *keys = NULL;

    for (size_t i = 0; i < sizeof sets / sizeof sets[0]; i++) {
        assert_int_equal(jws_keys_parse(bytes_of_string(sets[i]), &keys, NULL), ERR_MALFORMED);
    }
}

TEST(the_id_of_a_token_does_not_depend_on_its_signature)
{
    char one[CREDENTIAL_ID_MAX + 1], other[CREDENTIAL_ID_MAX + 1];

    credential_name_bearer(token_of("{\"alg\":\"ES256\"}", "{\"jti\":\"_\"}", "AAAA"), one);
    credential_name_bearer(token_of("{\"alg\":\"ES256\"}", "{\"jti\":\"_\"}", "BBBB"), other);
    assert_string_equal(one, other);
    credential_name_bearer(token_of("{\"alg\":\"ES256\"}", "{\"jti\":\"Ab-1\"}", "AAAA"), one);
    assert_string_equal(one, "ab-1");
}

TEST(a_damaged_or_oversized_token_is_not_parsed)
{
    const struct bytes valid = token_of("{\"alg\":\"ES256\"}", "{} ", "AAAA");
    const struct bytes rows[] = {token_of("[]", "{}", "AAAA"),
        token_of("{\"alg\":\"ES256\"}", "{}x", "AAAA"),
        bytes_of_string(PRINTED("%.*s!!!!.AAAA", (int)valid.size - 5, (const char *)valid.base))};
    struct jws jws;

    FOR_ROWS (rows) {
        assert_int_equal(jws_parse(valid, yaml_doc_arena(), &jws, NULL), ERR_OK);
        ASSERT_ROW(jws_parse(rows[row], yaml_doc_arena(), &jws, NULL) == ERR_MALFORMED);
    }
    assert_int_equal(jws_parse(token_of("{\"alg\":\"ES256\"}", "{}", REPEAT("<8192*AAAA>")),
                         yaml_doc_arena(), &jws, NULL),
        ERR_TOO_BIG);
}

TEST(a_signature_must_fit_into_the_arena)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 16 << 10};
    struct jws jws;

    assert_int_equal(
        jws_parse(token_of("{\"alg\":\"ES256\"}", "{}", REPEAT("<8000*AAAA>")), &arena, &jws, NULL),
        ERR_TOO_BIG);
}

/* The modulus has 2,064 bits. */
#define RSA_KEY(members) "{'keys':[{'kty':'RSA','n':'<86*____>'," members "}]}"

TEST(key_sets_and_rsa_keys_have_limits)
{
    static const struct {
        const char *set;
        enum err result;
    } rows[] = {
        {RSA_KEY("'e':'AQAB'"), ERR_OK},
        {RSA_KEY("'e':'AQAB','use':'enc'"), ERR_MALFORMED},
        {RSA_KEY("'e':'AQ'"), ERR_MALFORMED},
        {RSA_KEY("'e':'AQAAAAE'"), ERR_MALFORMED},
        {RSA_KEY("'e':'AQAB!!!!'"), ERR_MALFORMED},
        {RSA_KEY("'e':''"), ERR_MALFORMED},
        {"{'keys':[{'kty':'RSA','e':'AQAB'}]}", ERR_MALFORMED},
        {"{'keys':[{'kty':'RSA','e':'AQAB','n':'<341*____>_w'}]}", ERR_OK},
        {"{'keys':[{'kty':'RSA','e':'AQAB','n':'<342*____>'}]}", ERR_MALFORMED},
        {"{'keys':[<129:{}>]}", ERR_TOO_MANY},
        {"<65537*0123456789abcdef>", ERR_TOO_BIG},
    };
    struct jws_keys *keys = NULL;
    struct error error;

    FOR_ROWS (rows) {
        ASSERT_ROW(jws_keys_parse(bytes_of_string(REPEAT(rows[row].set)), &keys, NULL) ==
                   rows[row].result);
        jws_keys_destroy(&keys);
    }
    assert_int_equal(jws_keys_parse(bytes_of_string("{"), &keys, &error), ERR_MALFORMED);
    yaml_doc_assert_text(error.text, "not JSON");
}
