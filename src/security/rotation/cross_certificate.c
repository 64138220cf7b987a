/* SPDX-License-Identifier: Apache-2.0 */
#include "security/rotation/cross_certificate.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/auto.h"
#include "base/try.h"
#include "security/openssl.h"

bool cross_certificate_is_allowed(struct bytes bundle)
{
    AUTO(openssl_certificates_release) struct stack_st_X509 *cas = NULL;

    if (openssl_certificates_read(bundle, "the CA", &cas, NULL) != ERR_OK) {
        return false;
    }
    for (int i = 0; i < sk_X509_num(cas); i++) {
        if (X509_get_pathlen(sk_X509_value(cas, i)) == 0) {
            return false;
        }
    }
    return true;
}

static bool set_serial(X509 *cross, const uint8_t serial[PKI_SERIAL_SIZE])
{
    BIGNUM *number = BN_bin2bn(serial, PKI_SERIAL_SIZE, NULL);
    bool is_set =
        number != NULL && BN_to_ASN1_INTEGER(number, X509_get_serialNumber(cross)) != NULL;

    BN_free(number);
    return is_set;
}

/* If both CAs have the same name, OpenSSL tells them apart only by their key identifiers. The CAs
 * of old kubeadm releases have none, but another name. */
static bool set_issuer(X509 *cross, X509 *issuer)
{
    const ASN1_OCTET_STRING *key_id = X509_get0_subject_key_id(issuer);
    AUTHORITY_KEYID id = {.keyid = key_id != NULL ? ASN1_OCTET_STRING_dup(key_id) : NULL};
    bool is_set = X509_set_issuer_name(cross, X509_get_subject_name(issuer)) == 1 &&
                  (key_id == NULL ||
                      (id.keyid != NULL && X509_add1_ext_i2d(cross, NID_authority_key_identifier,
                                               &id, 0, X509V3_ADD_REPLACE) == 1));

    ASN1_OCTET_STRING_free(id.keyid);
    return is_set;
}

static bool limit_validity(X509 *cross, const X509 *issuer)
{
    return ASN1_TIME_compare(X509_get0_notAfter(cross), X509_get0_notAfter(issuer)) <= 0 ||
           X509_set1_notAfter(cross, X509_get0_notAfter(issuer)) == 1;
}

enum err cross_certificate_create(const struct pki_authority *old, struct bytes next,
    const uint8_t serial[PKI_SERIAL_SIZE], struct buffer *out_certificate, struct error *error)
{
    AUTO(openssl_key_release) EVP_PKEY *key = NULL;
    AUTO(openssl_x509_release) X509 *issuer = NULL;
    AUTO(openssl_x509_release) X509 *cross = NULL;
    AUTO(openssl_bio_release) BIO *bio = BIO_new(BIO_s_mem());
    char *text = NULL;
    long size;
    enum err err;

    TRY(openssl_key_read(old->key, "the CA key", &key, error));
    TRY(openssl_certificate_read(old->certificate, "the old CA", &issuer, error));
    TRY(openssl_certificate_read(next, "the new CA", &cross, error));
    if (bio == NULL || !set_serial(cross, serial) || !set_issuer(cross, issuer) ||
        !limit_validity(cross, issuer) || X509_sign(cross, key, EVP_sha256()) == 0 ||
        PEM_write_bio_X509(bio, cross) != 1) {
        return openssl_fail(error, ERR_MALFORMED, "cannot cross-sign the new CA");
    }
    size = BIO_get_mem_data(bio, &text);
    err = buffer_append(out_certificate, text, (size_t)size);
    return err == ERR_OK ? err : error_set(error, err, "no buffer space for a certificate");
}
