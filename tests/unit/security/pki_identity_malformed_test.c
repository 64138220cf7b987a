/* SPDX-License-Identifier: Apache-2.0 */
#include "security/pki_identity.h"
#include "support/foreign_pem.h"
#include "unit/unit.h"

#define CLUSTER "00112233445566778899aabbccddeeff"

static struct pki_identity identity;

/* Read a certificate of the groups system:masters and dev, with one extension. */
static enum err read_certificate(int nid, const char *value, const char *end)
{
    static const char *const rows[] = {"system:masters", "dev"};
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, nid, value);
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *x509 = X509_new();
    enum err err;

    FOR_ROWS (rows) {
        assert_true(X509_NAME_add_entry_by_txt(X509_get_subject_name(x509), "O", MBSTRING_UTF8,
            (const uint8_t *)rows[row], -1, -1, 0));
    }
    assert_true(X509_set_version(x509, X509_VERSION_3));
    assert_true(ASN1_INTEGER_set(X509_get_serialNumber(x509), 1));
    assert_non_null(ASN1_TIME_set(X509_getm_notBefore(x509), 1));
    assert_true(ASN1_STRING_set(ASN1_TIME_set(X509_getm_notAfter(x509), 2), end, (int)strlen(end)));
    assert_true(X509_add_ext(x509, extension, -1));
    assert_true(X509_set_pubkey(x509, key));
    assert_true(X509_sign(x509, key, EVP_sha256()));
    err = pki_identity_from_x509(x509, &identity, NULL);
    X509_free(x509);
    EVP_PKEY_free(key);
    X509_EXTENSION_free(extension);
    return err;
}

TEST(only_a_uri_names_the_cluster_and_any_organization_the_role)
{
    assert_int_equal(
        read_certificate(NID_subject_alt_name, "URI:a:b,DNS:reckon://" CLUSTER, "300101000000Z"),
        ERR_OK);
    assert_string_equal(identity.cluster_id, "");
    assert_int_equal(identity.role, PKI_ROLE_ADMIN);
}

TEST(a_malformed_time_or_extension_is_refused)
{
    assert_int_equal(read_certificate(NID_basic_constraints, "CA:FALSE", "300101000000Z"), ERR_OK);
    assert_int_equal(
        read_certificate(NID_basic_constraints, "CA:FALSE", "301301000000Z"), ERR_MALFORMED);
    assert_int_equal(
        read_certificate(NID_basic_constraints, "DER:0500", "300101000000Z"), ERR_MALFORMED);
}

TEST(a_cluster_id_is_lowercase_hexadecimal)
{
    assert_true(pki_is_cluster_id(CLUSTER, 32));
    assert_false(pki_is_cluster_id("/" CLUSTER, 32));
    assert_false(pki_is_cluster_id("g" CLUSTER, 32));
}
