/* SPDX-License-Identifier: Apache-2.0 */
#include "security/tls/tls_library.h"

#include <openssl/x509.h>

#include "unit/unit.h"

/* Takes `key`. */
static void assert_verifies(EVP_PKEY *key, const EVP_MD *hash)
{
    X509 *made = X509_new(), *read = X509_new_ex(tls_library(), NULL);
    unsigned char *der = NULL;
    const unsigned char *at;
    int size;

    assert_int_equal(X509_set_pubkey(made, key), 1);
    assert_non_null(X509_gmtime_adj(X509_getm_notBefore(made), 0));
    assert_non_null(X509_gmtime_adj(X509_getm_notAfter(made), 0));
    assert_true(X509_sign(made, key, hash) > 0);
    size = i2d_X509(made, &der);
    at = der;
    assert_non_null(d2i_X509(&read, &at, size));
    assert_int_equal(X509_verify(read, X509_get0_pubkey(read)), 1);
    assert_int_equal(X509_verify(read, key), 1);
    OPENSSL_free(der);
    X509_free(read);
    X509_free(made);
    EVP_PKEY_free(key);
}

TEST(certificates_with_each_kind_of_key_are_decoded_and_verified)
{
    assert_verifies(EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256"), EVP_sha256());
    assert_verifies(EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-384"), EVP_sha384());
    assert_verifies(EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)1024), EVP_sha256());
    assert_verifies(EVP_PKEY_Q_keygen(NULL, NULL, "ED25519"), NULL);
}
