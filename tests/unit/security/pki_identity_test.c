/* SPDX-License-Identifier: Apache-2.0 */
#include "security/pki_identity.h"

#include <openssl/evp.h>
#include <openssl/x509v3.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/auto.h"
#include "support/credentials.h"

/* A certificate as OpenSSL alone makes it: it may say what pki.h would not. */
static X509 *foreign_create(void)
{
    X509 *x509 = X509_new();
    EVP_PKEY *key = EVP_EC_gen("P-256");

    assert_non_null(x509);
    assert_non_null(key);
    assert_int_equal(X509_set_version(x509, X509_VERSION_3), 1);
    assert_int_equal(ASN1_INTEGER_set(X509_get_serialNumber(x509), 77), 1);
    assert_non_null(ASN1_TIME_set(X509_getm_notBefore(x509), 1000));
    assert_non_null(ASN1_TIME_set(X509_getm_notAfter(x509), 2000));
    assert_int_equal(X509_set_pubkey(x509, key), 1);
    EVP_PKEY_free(key);
    return x509;
}

static void foreign_destroy(X509 **x509)
{
    X509_free(*x509);
    *x509 = NULL;
}

static void add_name(X509 *x509, int nid, int type, const char *text, int size)
{
    X509_NAME *subject = X509_get_subject_name(x509);
    X509_NAME_ENTRY *entry = X509_NAME_ENTRY_new();

    /* Past OpenSSL's own limits of size. */
    assert_int_equal(X509_NAME_ENTRY_set_object(entry, OBJ_nid2obj(nid)), 1);
    assert_int_equal(X509_NAME_ENTRY_set_data(entry, type, (const unsigned char *)text, size), 1);
    assert_int_equal(X509_NAME_add_entry(subject, entry, -1, 0), 1);
    X509_NAME_ENTRY_free(entry);
}

static void add_text(X509 *x509, int nid, const char *text)
{
    add_name(x509, nid, V_ASN1_UTF8STRING, text, (int)strlen(text));
}

static void add_alternative_names(X509 *x509, const char *value)
{
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, value);

    assert_non_null(extension);
    assert_int_equal(X509_add_ext(x509, extension, -1), 1);
    X509_EXTENSION_free(extension);
}

static void sign(X509 *x509)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");

    assert_true(X509_sign(x509, key, EVP_sha256()) > 0);
    EVP_PKEY_free(key);
}

static void assert_refused(X509 *x509, enum err code, const char *text)
{
    struct pki_identity identity = {.server_id = 99};
    struct error error = {0};

    sign(x509);
    assert_int_equal(pki_identity_from_x509(x509, &identity, &error), code);
    assert_string_equal(error.text, text);
    assert_true(identity.server_id == 99);
}

static void every_role_has_its_name(void **cmocka_state)
{
    (void)cmocka_state;
    assert_string_equal(pki_role_name(PKI_ROLE_ANONYMOUS), "anonymous");
    assert_string_equal(pki_role_name(PKI_ROLE_CLIENT), "client");
    assert_string_equal(pki_role_name(PKI_ROLE_ADMIN), "admin");
    assert_string_equal(pki_role_name(PKI_ROLE_SERVER), "server");
}

static void the_organization_makes_the_role(void **cmocka_state)
{
    static const struct {
        const char *organization;
        enum pki_role role;
    } cases[] = {
        {"reckon:servers", PKI_ROLE_SERVER},
        {"reckon:admins", PKI_ROLE_ADMIN},
        {"system:masters", PKI_ROLE_ADMIN},
        {"Reckon:servers", PKI_ROLE_CLIENT},
        {"reckon:servers ", PKI_ROLE_CLIENT},
        {"system:nodes", PKI_ROLE_CLIENT},
    };

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        AUTO(foreign_destroy) X509 *x509 = foreign_create();
        struct pki_identity identity;

        add_text(x509, NID_organizationName, cases[i].organization);
        add_text(x509, NID_commonName, "server:18446744073709551615");
        add_alternative_names(x509, "URI:reckon://" CREDENTIALS_CLUSTER);
        sign(x509);
        assert_int_equal(pki_identity_from_x509(x509, &identity, NULL), ERR_OK);
        assert_int_equal(identity.role, cases[i].role);
        assert_true(identity.server_id == (i == 0 ? UINT64_MAX : 0));
        assert_string_equal(identity.serial, "4d");
        assert_true(identity.not_before_ms == 1000000);
        assert_true(identity.not_after_ms == 2000000);
    }
}

static void a_server_needs_an_id_a_cluster_and_no_other_role(void **cmocka_state)
{
    static const char *const names[] = {"server:0", "server:", "server:01", "server:-1",
        "server:1x", "server: 1", "server:18446744073709551616", "server:99999999999999999999999",
        "Server:1", "alice"};

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        AUTO(foreign_destroy) X509 *x509 = foreign_create();
        char text[ERROR_TEXT_MAX];

        snprintf(text, sizeof text,
            "a server certificate (\"%s\") must contain a server ID and a cluster ID and have no "
            "other role",
            names[i]);
        add_text(x509, NID_organizationName, "reckon:servers");
        add_text(x509, NID_commonName, names[i]);
        add_alternative_names(x509, "URI:reckon://" CREDENTIALS_CLUSTER);
        assert_refused(x509, ERR_MALFORMED, text);
    }
    for (int i = 0; i < 2; i++) {
        AUTO(foreign_destroy) X509 *x509 = foreign_create();

        add_text(x509, NID_organizationName, "reckon:servers");
        add_text(x509, NID_commonName, "server:1");
        if (i == 0) {
            add_text(x509, NID_organizationName, "system:masters");
            add_alternative_names(x509, "URI:reckon://" CREDENTIALS_CLUSTER);
        }
        assert_refused(x509, ERR_MALFORMED,
            "a server certificate (\"server:1\") must contain a server ID and a cluster ID and "
            "have no other role");
    }
}

static void a_server_cannot_be_an_authority(void **cmocka_state)
{
    AUTO(foreign_destroy) X509 *x509 = foreign_create();
    X509_EXTENSION *extension =
        X509V3_EXT_conf_nid(NULL, NULL, NID_basic_constraints, "critical,CA:TRUE");

    (void)cmocka_state;
    add_text(x509, NID_organizationName, "reckon:servers");
    add_text(x509, NID_commonName, "server:1");
    add_alternative_names(x509, "URI:reckon://" CREDENTIALS_CLUSTER);
    assert_int_equal(X509_add_ext(x509, extension, -1), 1);
    X509_EXTENSION_free(extension);
    assert_refused(x509, ERR_MALFORMED,
        "a server certificate (\"server:1\") must contain a server ID and a cluster ID and have "
        "no other role");
}

static void names_that_could_deceive_are_refused(void **cmocka_state)
{
    static const struct {
        int type;
        const char *text;
        int size;
    } cases[] = {
        {V_ASN1_UTF8STRING, "ali\0ce", 6},
        {V_ASN1_UTF8STRING, "ali\nce", 6},
        {V_ASN1_UTF8STRING, "ali\x1b[2Jce", 9},
        {V_ASN1_UTF8STRING, "ali\x7f", 4},
        {V_ASN1_UTF8STRING, "ali\xc2\x9b", 5},
        {V_ASN1_UTF8STRING, "", 0},
        {V_ASN1_IA5STRING, "a\rb", 3},
        {V_ASN1_BMPSTRING, "\0a\0\0", 4},
    };

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        AUTO(foreign_destroy) X509 *x509 = foreign_create();

        add_name(x509, NID_commonName, cases[i].type, cases[i].text, cases[i].size);
        assert_refused(x509, ERR_MALFORMED,
            "the common name in the certificate is empty, not UTF-8 or has control characters");
    }
    {
        AUTO(foreign_destroy) X509 *x509 = foreign_create();

        add_text(x509, NID_commonName, "alice");
        add_text(x509, NID_commonName, "bob");
        assert_refused(x509, ERR_MALFORMED, "the certificate has more than one common name");
    }
}

static void names_in_every_script_are_kept(void **cmocka_state)
{
    AUTO(foreign_destroy) X509 *x509 = foreign_create();
    struct pki_identity identity;

    (void)cmocka_state;
    add_name(x509, NID_commonName, V_ASN1_BMPSTRING, "\0J\0\xf6\0r\0g", 8);
    add_text(x509, NID_organizationName, "船団");
    sign(x509);
    assert_int_equal(pki_identity_from_x509(x509, &identity, NULL), ERR_OK);
    assert_string_equal(identity.common_name, "Jörg");
    assert_string_equal(identity.organizations[0], "船団");
}

static void the_limits_of_names_hold(void **cmocka_state)
{
    char text[PKI_TEXT_MAX + 2];

    (void)cmocka_state;
    memset(text, 'a', sizeof text);
    {
        AUTO(foreign_destroy) X509 *x509 = foreign_create();
        struct pki_identity identity;

        add_name(x509, NID_commonName, V_ASN1_UTF8STRING, text, PKI_TEXT_MAX);
        for (int i = 0; i < PKI_ORGANIZATIONS_MAX; i++) {
            add_name(x509, NID_organizationName, V_ASN1_UTF8STRING, text, PKI_TEXT_MAX);
        }
        sign(x509);
        assert_int_equal(pki_identity_from_x509(x509, &identity, NULL), ERR_OK);
        assert_int_equal(strlen(identity.common_name), PKI_TEXT_MAX);
        assert_int_equal(identity.organizations_count, PKI_ORGANIZATIONS_MAX);
        add_text(x509, NID_organizationName, "one more");
        assert_refused(x509, ERR_TOO_MANY, "the certificate has more than 30 organizations");
    }
    {
        AUTO(foreign_destroy) X509 *x509 = foreign_create();

        add_name(x509, NID_commonName, V_ASN1_UTF8STRING, text, PKI_TEXT_MAX + 1);
        assert_refused(
            x509, ERR_TOO_BIG, "the common name in the certificate has more than 280 bytes");
    }
}

static void a_certificate_names_at_most_one_cluster(void **cmocka_state)
{
    static const struct {
        const char *names;
        enum err code;
        const char *id;
    } cases[] = {
        {"URI:https://example.org,DNS:a.b", ERR_OK, ""},
        {"DNS:a,URI:reckon://" CREDENTIALS_CLUSTER, ERR_OK, CREDENTIALS_CLUSTER},
        {"URI:reckon://" CREDENTIALS_CLUSTER ",URI:reckon://" CREDENTIALS_CLUSTER, ERR_MALFORMED,
            NULL},
        {"URI:reckon://" CREDENTIALS_CLUSTER "0", ERR_MALFORMED, NULL},
        {"URI:reckon://", ERR_MALFORMED, NULL},
        {"URI:reckon://0123", ERR_MALFORMED, NULL},
        {"URI:reckon://00112233445566778899AABBCCDDEEFF", ERR_MALFORMED, NULL},
    };

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        AUTO(foreign_destroy) X509 *x509 = foreign_create();
        struct pki_identity identity;

        add_alternative_names(x509, cases[i].names);
        sign(x509);
        assert_int_equal(pki_identity_from_x509(x509, &identity, NULL), cases[i].code);
        if (cases[i].id != NULL) {
            assert_string_equal(identity.cluster_id, cases[i].id);
        }
    }
}

static void serial_numbers_out_of_bounds_are_refused(void **cmocka_state)
{
    uint8_t large[PKI_SERIAL_READ_MAX + 1];

    (void)cmocka_state;
    memset(large, 0x7f, sizeof large);
    for (int i = 0; i < 2; i++) {
        AUTO(foreign_destroy) X509 *x509 = foreign_create();
        ASN1_INTEGER *serial = X509_get_serialNumber(x509);

        if (i == 0) {
            assert_int_equal(ASN1_INTEGER_set(serial, -5), 1);
        } else {
            assert_int_equal(ASN1_STRING_set(serial, large, sizeof large), 1);
        }
        assert_refused(x509, ERR_MALFORMED,
            "the certificate's serial number is negative or has more than 20 bytes");
    }
}

static void a_text_that_is_no_certificate_is_refused(void **cmocka_state)
{
    AUTO(credentials_deinit) struct credentials authority = {0};
    AUTO(buffer_deinit) struct buffer huge = {.size_max = PKI_PEM_SIZE_MAX + 1};
    struct pki_identity identity;
    struct error error = {0};

    (void)cmocka_state;
    credentials_make_authority(&authority);
    assert_int_equal(pki_identity_read((struct bytes){0}, &identity, &error), ERR_MALFORMED);
    assert_int_equal(
        pki_identity_read(buffer_bytes(&authority.key), &identity, &error), ERR_MALFORMED);
    assert_string_equal(error.text, "the certificate is not a PEM certificate: no start line");
    for (size_t size = 0; size < authority.certificate.size - 2; size++) {
        assert_int_equal(
            pki_identity_read(bytes_of(authority.certificate.base, size), &identity, &error),
            ERR_MALFORMED);
    }
    assert_non_null(buffer_reserve(&huge, PKI_PEM_SIZE_MAX + 1));
    memset(huge.base, '-', PKI_PEM_SIZE_MAX + 1);
    buffer_commit(&huge, PKI_PEM_SIZE_MAX + 1);
    assert_int_equal(pki_identity_read(buffer_bytes(&huge), &identity, &error), ERR_TOO_BIG);
}

static void an_encrypted_text_does_not_ask_the_terminal(void **cmocka_state)
{
    static const char text[] = "-----BEGIN CERTIFICATE-----\nProc-Type: 4,ENCRYPTED\n"
                               "DEK-Info: AES-128-CBC,00000000000000000000000000000000\n\n"
                               "AAAAAAAAAAAAAAAAAAAAAA==\n-----END CERTIFICATE-----\n";
    struct pki_identity identity;

    (void)cmocka_state;
    assert_int_equal(pki_identity_read(bytes_of_string(text), &identity, NULL), ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_role_has_its_name),
        cmocka_unit_test(the_organization_makes_the_role),
        cmocka_unit_test(a_server_needs_an_id_a_cluster_and_no_other_role),
        cmocka_unit_test(a_server_cannot_be_an_authority),
        cmocka_unit_test(names_that_could_deceive_are_refused),
        cmocka_unit_test(names_in_every_script_are_kept),
        cmocka_unit_test(the_limits_of_names_hold),
        cmocka_unit_test(a_certificate_names_at_most_one_cluster),
        cmocka_unit_test(serial_numbers_out_of_bounds_are_refused),
        cmocka_unit_test(a_text_that_is_no_certificate_is_refused),
        cmocka_unit_test(an_encrypted_text_does_not_ask_the_terminal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
