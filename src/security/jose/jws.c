/* SPDX-License-Identifier: Apache-2.0 */
#include "security/jose/jws.h"

#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/rsa.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "security/openssl.h"

enum { DER_MAX = 160 }; /* Room for a DER-encoded ECDSA P-521 signature. */

static const struct {
    const char *name;
    const EVP_MD *(*digest)(void);
    int padding;    /* The padding mode; RSA only. */
    int curve_bits; /* ECDSA only. */
} algorithms[JWS_ALGORITHMS] = {
    [JWS_RS256] = {"RS256", EVP_sha256, RSA_PKCS1_PADDING, 0},
    [JWS_RS384] = {"RS384", EVP_sha384, RSA_PKCS1_PADDING, 0},
    [JWS_RS512] = {"RS512", EVP_sha512, RSA_PKCS1_PADDING, 0},
    [JWS_PS256] = {"PS256", EVP_sha256, RSA_PKCS1_PSS_PADDING, 0},
    [JWS_PS384] = {"PS384", EVP_sha384, RSA_PKCS1_PSS_PADDING, 0},
    [JWS_PS512] = {"PS512", EVP_sha512, RSA_PKCS1_PSS_PADDING, 0},
    [JWS_ES256] = {"ES256", EVP_sha256, 0, 256},
    [JWS_ES384] = {"ES384", EVP_sha384, 0, 384},
    [JWS_ES512] = {"ES512", EVP_sha512, 0, 521},
};

const char *jws_algorithm_name(enum jws_algorithm algorithm)
{
    return algorithms[algorithm].name;
}

bool jws_algorithm_find(struct bytes name, enum jws_algorithm *out_algorithm)
{
    for (unsigned i = 0; i < JWS_ALGORITHMS; i++) {
        if (text_is(name, algorithms[i].name)) {
            *out_algorithm = (enum jws_algorithm)i;
            return true;
        }
    }
    return false;
}

static bool decode_object(struct bytes part, struct arena *arena, struct doc *out_object)
{
    AUTO(buffer_deinit) struct buffer json = {.size_max = JWS_TEXT_MAX};

    return base64_decode_url(part, &json) == ERR_OK &&
           doc_json_decode(buffer_bytes(&json), arena, out_object, NULL) == ERR_OK &&
           out_object->type == DOC_OBJECT;
}

enum err jws_parse(struct bytes text, struct arena *arena, struct jws *out_jws, struct error *error)
{
    AUTO(buffer_deinit) struct buffer signature = {.size_max = JWS_TEXT_MAX};
    struct bytes rest = text, first, second;
    struct doc header;
    struct jws jws;

    if (text.size > JWS_TEXT_MAX) {
        return error_set(error, ERR_TOO_BIG, "the token is longer than %u bytes", JWS_TEXT_MAX);
    }
    if (!text_next(&rest, '.', &first) || !text_next(&rest, '.', &second) || rest.size == 0 ||
        base64_decode_url(rest, &signature) != ERR_OK || !decode_object(first, arena, &header) ||
        !decode_object(second, arena, &jws.claims)) {
        return error_set(error, ERR_MALFORMED, "the token is not a signed JWT");
    }
    if (!jws_algorithm_find(GET_TEXT(&header, JWSHeader.alg), &jws.algorithm)) {
        return error_set(error, ERR_UNSUPPORTED, "the token's signing algorithm is not supported");
    }
    if (HAS(&header, JWSHeader.crit)) {
        return error_set(error, ERR_UNSUPPORTED, "the token has critical header parameters");
    }
    jws.key_id = GET_TEXT(&header, JWSHeader.kid);
    jws.input = bytes_of(text.base, first.size + 1 + second.size);
    jws.signature = bytes_of(arena_copy(arena, buffer_bytes(&signature)), signature.size);
    if (jws.signature.base == NULL) {
        return error_set(error, ERR_TOO_BIG, "the token is too large");
    }
    *out_jws = jws;
    return ERR_OK;
}

/* Convert an ECDSA signature from concatenated R and S (RFC 7518, 3.4) to DER for OpenSSL. Empty on
 * failure. */
static struct bytes to_der(struct bytes raw, int bits, uint8_t der[DER_MAX])
{
    int size = (bits + 7) / 8, length = 0;
    ECDSA_SIG *signature;
    BIGNUM *r, *s;
    uint8_t *end = der;

    if (raw.size != 2 * (size_t)size) {
        return bytes_of(der, 0);
    }
    signature = ECDSA_SIG_new();
    r = BN_bin2bn(raw.base, size, NULL);
    s = BN_bin2bn(raw.base + size, size, NULL);
    if (signature != NULL && r != NULL && s != NULL && ECDSA_SIG_set0(signature, r, s) > 0) {
        length = i2d_ECDSA_SIG(signature, &end);
    } else {
        BN_free(r);
        BN_free(s);
    }
    ECDSA_SIG_free(signature);
    return bytes_of(der, length > 0 ? (size_t)length : 0);
}

bool jws_is_signed(const struct jws *jws, struct evp_pkey_st *key)
{
    int padding = algorithms[jws->algorithm].padding, bits = algorithms[jws->algorithm].curve_bits;
    struct bytes signature = jws->signature;
    EVP_PKEY_CTX *options = NULL;
    EVP_MD_CTX *context;
    uint8_t der[DER_MAX];
    bool is_signed;

    if (!EVP_PKEY_is_a(key, bits != 0 ? "EC" : "RSA") ||
        (bits != 0 && EVP_PKEY_get_bits(key) != bits)) {
        return false;
    }
    if (bits != 0) {
        signature = to_der(signature, bits, der);
    }
    context = EVP_MD_CTX_new();
    is_signed = context != NULL && signature.size > 0 &&
                EVP_DigestVerifyInit(
                    context, &options, algorithms[jws->algorithm].digest(), NULL, key) > 0 &&
                (padding == 0 || EVP_PKEY_CTX_set_rsa_padding(options, padding) > 0) &&
                EVP_DigestVerify(
                    context, signature.base, signature.size, jws->input.base, jws->input.size) == 1;
    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return is_signed;
}
