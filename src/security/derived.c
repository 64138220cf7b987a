/* SPDX-License-Identifier: Apache-2.0 */
#include "security/derived.h"

#include <openssl/core_names.h>
#include <openssl/kdf.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/try.h"
#include "security/openssl.h"

enum {
    NUMBER_MAX = 66, /* Bytes in a private key of P-521, the largest supported curve. */
    PURPOSE_MAX = 64
};

static void release_bignum(BIGNUM **number)
{
    BN_clear_free(*number);
    *number = NULL;
}

static void release_kdf(EVP_KDF **kdf)
{
    EVP_KDF_free(*kdf);
    *kdf = NULL;
}

static void release_kdf_context(EVP_KDF_CTX **context)
{
    EVP_KDF_CTX_free(*context);
    *context = NULL;
}

static bool expand(uint8_t number[NUMBER_MAX], const char *purpose, uint8_t *out, size_t size)
{
    static char digest[] = "SHA256";
    char info[PURPOSE_MAX];
    int info_size = snprintf(info, sizeof info, "%s", purpose);
    AUTO(release_kdf) EVP_KDF *kdf = EVP_KDF_fetch(NULL, "HKDF", NULL);
    AUTO(release_kdf_context) EVP_KDF_CTX *context = kdf == NULL ? NULL : EVP_KDF_CTX_new(kdf);
    OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest, 0),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, number, NUMBER_MAX),
        OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, info, (size_t)info_size),
        OSSL_PARAM_construct_end(),
    };

    CHECK(info_size < PURPOSE_MAX);
    return context != NULL && EVP_KDF_derive(context, out, size, params) > 0;
}

enum err derived_secret(
    struct bytes ca_key, const char *purpose, uint8_t *out_secret, size_t size, struct error *error)
{
    AUTO(openssl_key_release) EVP_PKEY *key = NULL;
    AUTO(release_bignum) BIGNUM *secret = NULL;
    uint8_t number[NUMBER_MAX];
    bool is_derived;

    TRY(openssl_key_read(ca_key, "the CA key", &key, error));
    if (!EVP_PKEY_is_a(key, "EC")) {
        return error_set(error, ERR_UNSUPPORTED, "the CA key is not an EC key");
    }
    is_derived = EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_PRIV_KEY, &secret) > 0 &&
                 BN_bn2binpad(secret, number, sizeof number) > 0 &&
                 expand(number, purpose, out_secret, size);
    OPENSSL_cleanse(number, sizeof number);
    return is_derived ? ERR_OK : openssl_fail(error, ERR_NO_MEMORY, "key derivation failed");
}
