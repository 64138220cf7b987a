/* SPDX-License-Identifier: Apache-2.0 */
#include "security/pki.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/auto.h"
#include "support/credentials.h"

static struct credentials authority;

static int make_authority(void **cmocka_state)
{
    (void)cmocka_state;
    credentials_make_authority(&authority);
    return 0;
}

static int drop_authority(void **cmocka_state)
{
    (void)cmocka_state;
    credentials_deinit(&authority);
    return 0;
}

static struct pki_authority ca(void)
{
    return (struct pki_authority){
        buffer_bytes(&authority.certificate), buffer_bytes(&authority.key)};
}

static struct pki_profile sample(void)
{
    static const char *const organizations[] = {"dev", "ops", NULL};
    static const char *const dns_names[] = {"api.example.org", "*.example.org", NULL};
    static const char *const ip_addresses[] = {"10.0.0.1", "fd00::1", NULL};

    return (struct pki_profile){
        .common_name = "carol",
        .organizations = organizations,
        .dns_names = dns_names,
        .ip_addresses = ip_addresses,
        .cluster_id = CREDENTIALS_CLUSTER,
        .usages = PKI_USAGE_SERVER | PKI_USAGE_CLIENT,
        .not_before_ms = CREDENTIALS_FROM_MS,
        .not_after_ms = CREDENTIALS_TO_MS,
        .serial = {0xab, [PKI_SERIAL_SIZE - 1] = 0xcd},
    };
}

static void what_was_issued_reads_back(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    struct pki_authority issuer = ca();
    struct pki_profile profile = sample();
    struct pki_identity identity;

    (void)cmocka_state;
    assert_int_equal(pki_certificate_issue(&issuer, &profile, &certificate, &key, NULL), ERR_OK);
    assert_int_equal(pki_identity_read(buffer_bytes(&certificate), &identity, NULL), ERR_OK);
    assert_int_equal(identity.role, PKI_ROLE_CLIENT);
    assert_false(identity.is_authority);
    assert_string_equal(identity.common_name, "carol");
    assert_int_equal(identity.organizations_count, 2);
    assert_string_equal(identity.organizations[0], "dev");
    assert_string_equal(identity.organizations[1], "ops");
    assert_string_equal(identity.cluster_id, CREDENTIALS_CLUSTER);
    assert_string_equal(identity.serial, "ab0000000000000000000000000000cd");
    assert_true(identity.not_before_ms == CREDENTIALS_FROM_MS);
    assert_true(identity.not_after_ms == CREDENTIALS_TO_MS);
    assert_int_equal(pki_key_match(buffer_bytes(&certificate), buffer_bytes(&key), NULL), ERR_OK);
    assert_int_equal(pki_certificate_verify(
                         issuer.certificate, buffer_bytes(&certificate), CREDENTIALS_NOW_MS, NULL),
        ERR_OK);
}

static void a_certificate_holds_for_its_names_and_no_others(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    struct pki_authority issuer = ca();
    struct pki_profile profile = sample();
    BIO *bio;
    X509 *x509;

    (void)cmocka_state;
    assert_int_equal(pki_certificate_issue(&issuer, &profile, &certificate, &key, NULL), ERR_OK);
    bio = BIO_new_mem_buf(certificate.base, (int)certificate.size);
    x509 = PEM_read_bio_X509(bio, NULL, NULL, NULL);
    assert_non_null(x509);
    assert_int_equal(X509_check_host(x509, "api.example.org", 0, 0, NULL), 1);
    assert_int_equal(X509_check_host(x509, "other.example.org", 0, 0, NULL), 1);
    assert_int_equal(X509_check_host(x509, "example.com", 0, 0, NULL), 0);
    assert_int_equal(X509_check_ip_asc(x509, "10.0.0.1", 0), 1);
    assert_int_equal(X509_check_ip_asc(x509, "fd00::1", 0), 1);
    assert_int_equal(X509_check_ip_asc(x509, "10.0.0.2", 0), 0);
    assert_int_equal(X509_check_ca(x509), 0);
    assert_int_equal(X509_get_extended_key_usage(x509), XKU_SSL_SERVER | XKU_SSL_CLIENT);
    assert_int_equal(X509_get_key_usage(x509), KU_DIGITAL_SIGNATURE);
    X509_free(x509);
    BIO_free(bio);
}

static void an_authority_signs_certificates_and_nothing_else(void **cmocka_state)
{
    struct pki_identity identity;
    BIO *bio = BIO_new_mem_buf(authority.certificate.base, (int)authority.certificate.size);
    X509 *x509 = PEM_read_bio_X509(bio, NULL, NULL, NULL);

    (void)cmocka_state;
    assert_non_null(x509);
    assert_int_equal(X509_check_ca(x509), 1);
    assert_int_equal(X509_get_pathlen(x509), -1);
    assert_int_equal(X509_self_signed(x509, 1), 1);
    assert_int_equal(
        pki_identity_read(buffer_bytes(&authority.certificate), &identity, NULL), ERR_OK);
    assert_true(identity.is_authority);
    assert_string_equal(identity.common_name, "reckon-ca");
    X509_free(x509);
    BIO_free(bio);
}

static void a_request_gets_what_the_profile_says_not_what_it_asks(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer request = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    struct pki_authority issuer = ca();
    struct pki_profile profile = sample();
    struct pki_identity identity;

    (void)cmocka_state;
    assert_int_equal(pki_key_create(&key, NULL), ERR_OK);
    assert_int_equal(
        pki_request_create(buffer_bytes(&key), "system:admin", NULL, &request, NULL), ERR_OK);
    assert_int_equal(
        pki_certificate_sign(&issuer, buffer_bytes(&request), &profile, &certificate, NULL),
        ERR_OK);
    assert_int_equal(pki_identity_read(buffer_bytes(&certificate), &identity, NULL), ERR_OK);
    assert_string_equal(identity.common_name, "carol");
    assert_int_equal(pki_key_match(buffer_bytes(&certificate), buffer_bytes(&key), NULL), ERR_OK);
}

/* Ask with OpenSSL for a certificate that may sign others, for `key`, which it takes over. */
static void make_greedy_request(EVP_PKEY *key, struct buffer *out)
{
    X509_REQ *request = X509_REQ_new();
    STACK_OF(X509_EXTENSION) *extensions = sk_X509_EXTENSION_new_null();
    X509_EXTENSION *extension =
        X509V3_EXT_conf_nid(NULL, NULL, NID_basic_constraints, "critical,CA:TRUE");
    BIO *bio = BIO_new(BIO_s_mem());
    char *base = NULL;

    assert_non_null(key);
    assert_true(sk_X509_EXTENSION_push(extensions, extension) > 0);
    assert_int_equal(X509_REQ_set_pubkey(request, key), 1);
    assert_int_equal(X509_REQ_add_extensions(request, extensions), 1);
    assert_true(X509_REQ_sign(request, key, EVP_sha256()) > 0);
    assert_int_equal(PEM_write_bio_X509_REQ(bio, request), 1);
    buffer_clear(out);
    size_t pem_size = (size_t)BIO_get_mem_data(bio, &base);
    assert_int_equal(buffer_append(out, base, pem_size), ERR_OK);
    BIO_free(bio);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    X509_REQ_free(request);
    EVP_PKEY_free(key);
}

static void extensions_that_a_request_asks_for_are_not_looked_at(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer request = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    struct pki_authority issuer = ca();
    struct pki_profile profile = sample();
    struct pki_identity identity;

    (void)cmocka_state;
    make_greedy_request(EVP_EC_gen("P-384"), &request);
    assert_int_equal(
        pki_certificate_sign(&issuer, buffer_bytes(&request), &profile, &certificate, NULL),
        ERR_OK);
    assert_int_equal(pki_identity_read(buffer_bytes(&certificate), &identity, NULL), ERR_OK);
    assert_false(identity.is_authority);
}

static void weak_and_strange_keys_are_not_certified(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer request = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    struct pki_authority issuer = ca();
    struct pki_profile profile = sample();
    struct error error = {0};

    (void)cmocka_state;
    make_greedy_request(EVP_RSA_gen(1024), &request);
    assert_int_equal(
        pki_certificate_sign(&issuer, buffer_bytes(&request), &profile, &certificate, &error),
        ERR_UNSUPPORTED);
    make_greedy_request(EVP_EC_gen("secp256k1"), &request);
    assert_int_equal(
        pki_certificate_sign(&issuer, buffer_bytes(&request), &profile, &certificate, &error),
        ERR_UNSUPPORTED);
    assert_int_equal(certificate.size, 0);
    make_greedy_request(EVP_RSA_gen(2048), &request);
    assert_int_equal(
        pki_certificate_sign(&issuer, buffer_bytes(&request), &profile, &certificate, &error),
        ERR_OK);
}

static void a_request_that_its_key_did_not_sign_is_refused(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer request = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    struct pki_authority issuer = ca();
    struct pki_profile profile = sample();
    struct error error = {0};
    uint8_t der[1024];
    long der_size;
    BIO *bio;
    char *name = NULL;
    char *header = NULL;
    unsigned char *data = NULL;
    char *base = NULL;

    (void)cmocka_state;
    assert_int_equal(pki_key_create(&key, NULL), ERR_OK);
    assert_int_equal(pki_request_create(buffer_bytes(&key), "carol", NULL, &request, NULL), ERR_OK);
    bio = BIO_new_mem_buf(request.base, (int)request.size);
    assert_int_equal(PEM_read_bio(bio, &name, &header, &data, &der_size), 1);
    memcpy(der, data, (size_t)der_size);
    /* The common name is inside what is signed. */
    *(char *)memmem(der, (size_t)der_size, "carol", 5) = 'k';
    BIO_free(bio);
    bio = BIO_new(BIO_s_mem());
    assert_true(PEM_write_bio(bio, name, "", der, der_size) > 0);
    buffer_clear(&request);
    size_t pem_size = (size_t)BIO_get_mem_data(bio, &base);
    assert_int_equal(buffer_append(&request, base, pem_size), ERR_OK);
    assert_int_equal(
        pki_certificate_sign(&issuer, buffer_bytes(&request), &profile, &certificate, &error),
        ERR_UNAUTHORIZED);
    assert_non_null(strstr(error.text, "request's signature is invalid"));
    assert_int_equal(certificate.size, 0);
    BIO_free(bio);
    OPENSSL_free(name);
    OPENSSL_free(header);
    OPENSSL_free(data);
}

static void a_profile_that_cannot_be_had_is_named(void **cmocka_state)
{
    static const char *const no_name[] = {"", NULL};
    static const char *const two_roles[] = {"reckon:servers", "dev", NULL};
    static const char *const servers[] = {"reckon:servers", NULL};
    static const char *const bad_dns[] = {"a..b", NULL};
    static const char *const bad_ip[] = {"10.0.0.256", NULL};
    static const char *many[PKI_NAMES_MAX + 2];
    struct pki_authority issuer = ca();
    struct pki_profile profiles[15];
    static const char *const texts[15] = {
        "the common name must have 1 to 64 bytes",
        "the common name must have 1 to 64 bytes",
        "the common name contains a control character",
        "an organization must have 1 to 64 bytes",
        "more than 30 organizations",
        "\"a..b\" is not a DNS name",
        "more than 32 DNS names",
        "\"10.0.0.256\" is not an IP address",
        "the cluster ID \"abc\" is not 32 hexadecimal digits",
        "the key usages include neither server auth nor client auth",
        "the validity period ends before it begins",
        "the validity period ends after the year 9999",
        "the serial number is zero",
        "the resulting certificate would be rejected: a server certificate (\"server:1\") must "
        "contain a server ID and a cluster ID and have no other role",
        "the resulting certificate would be rejected: a server certificate (\"carol\") must "
        "contain a server ID and a cluster ID and have no other role",
    };

    (void)cmocka_state;
    for (size_t i = 0; i < PKI_NAMES_MAX + 1; i++) {
        many[i] = "many";
    }
    for (size_t i = 0; i < 15; i++) {
        profiles[i] = sample();
    }
    profiles[0].common_name = NULL;
    profiles[1].common_name = "a name of sixty-five characters, which is one more than is allowed";
    profiles[2].common_name = "two\nlines";
    profiles[3].organizations = no_name;
    profiles[4].organizations = many;
    profiles[5].dns_names = bad_dns;
    profiles[6].dns_names = many;
    profiles[7].ip_addresses = bad_ip;
    profiles[8].cluster_id = "abc";
    profiles[9].usages = 0;
    profiles[10].not_after_ms = CREDENTIALS_FROM_MS + 999;
    profiles[11].not_after_ms = UINT64_MAX;
    memset(profiles[12].serial, 0, PKI_SERIAL_SIZE);
    profiles[13].common_name = "server:1";
    profiles[13].organizations = two_roles;
    profiles[14].organizations = servers;
    for (size_t i = 0; i < 15; i++) {
        AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
        AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
        struct error error = {0};

        assert_int_equal(
            pki_certificate_issue(&issuer, &profiles[i], &certificate, &key, &error), ERR_INVALID);
        assert_string_equal(error.text, texts[i]);
        assert_int_equal(error.code, ERR_INVALID);
        assert_int_equal(certificate.size, 0);
        assert_int_equal(key.size, 0);
    }
}

static void dns_names_are_told_from_other_texts(void **cmocka_state)
{
    static const char *const good[] = {"a", "a-b.c", "*.a", "127.nip.io", "A.B", "x1"};
    static const char *const bad[] = {
        "", ".", "a.", ".a", "-a", "a-", "a-.b", "a.-b", "*", "a.*.b", "a b", "a/b", "a,DNS:b"};
    char label[65];
    struct pki_authority issuer = ca();
    const char *names[2] = {NULL, NULL};
    struct pki_profile profile = sample();

    (void)cmocka_state;
    memset(label, 'a', 64);
    label[64] = '\0';
    profile.dns_names = names;
    for (size_t i = 0; i < sizeof good / sizeof good[0] + sizeof bad / sizeof bad[0] + 2; i++) {
        AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
        AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
        size_t goods = sizeof good / sizeof good[0];
        size_t bads = sizeof bad / sizeof bad[0];
        bool is_good = i < goods || i == goods + bads;

        names[0] = i < goods ? good[i] : i < goods + bads ? bad[i - goods] : label;
        if (i == goods + bads) {
            names[0] = label + 1;
        }
        assert_int_equal(pki_certificate_issue(&issuer, &profile, &certificate, &key, NULL),
            is_good ? ERR_OK : ERR_INVALID);
    }
}

static void outputs_without_room_stay_as_they_were(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = 100};
    struct pki_authority issuer = ca();
    struct pki_profile profile = sample();

    (void)cmocka_state;
    assert_int_equal(buffer_append(&certificate, "before", 6), ERR_OK);
    assert_int_equal(
        pki_certificate_issue(&issuer, &profile, &certificate, &key, NULL), ERR_TOO_BIG);
    assert_int_equal(certificate.size, 6);
    assert_int_equal(key.size, 0);
    assert_int_equal(pki_authority_create(&profile, &certificate, &key, NULL), ERR_TOO_BIG);
    assert_int_equal(certificate.size, 6);
    assert_int_equal(pki_key_create(&key, NULL), ERR_TOO_BIG);
    assert_int_equal(key.size, 0);
}

/* From openssl x509 -req -signkey. */
static const char version_1_ca[] =
    "-----BEGIN CERTIFICATE-----\n"
    "MIIBHDCBwwIULAlWWALDh8RGVwSLbbxtIElLARUwCgYIKoZIzj0EAwIwETEPMA0G\n"
    "A1UEAwwGb2xkLWNhMB4XDTI3MDEwNTE3MTIwM1oXDTM3MDEwMjE3MTIwM1owETEP\n"
    "MA0GA1UEAwwGb2xkLWNhMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEkpkobvIP\n"
    "Y8RVvZ/+5zYNEXnAzSG/SDNTj7f2eT7xEJe9h6jQrk2CGTSw2OBqhZiirY4n6C5C\n"
    "o47zGdOUvpnnyzAKBggqhkjOPQQDAgNIADBFAiEA+9PXNa2LEjE7P6ZoN+58xhlJ\n"
    "zKbs5lTIen+O4WbgbYYCIHJWk21DUYR+HldaMPS6N5MsiZNLld+hGvm7M7fcjeii\n"
    "-----END CERTIFICATE-----\n";

static void an_authority_that_cannot_sign_is_named(void **cmocka_state)
{
    AUTO(credentials_deinit) struct credentials holder = {0};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    struct pki_authority issuer = ca();
    struct pki_profile profile = sample();
    struct error error = {0};

    (void)cmocka_state;
    credentials_make_admin(&holder, &authority);
    issuer.key = buffer_bytes(&holder.key);
    assert_int_equal(
        pki_certificate_issue(&issuer, &profile, &certificate, &key, &error), ERR_MALFORMED);
    assert_string_equal(error.text, "the CA certificate does not match the CA key");
    issuer.certificate = buffer_bytes(&holder.certificate);
    assert_int_equal(
        pki_certificate_issue(&issuer, &profile, &certificate, &key, &error), ERR_MALFORMED);
    assert_non_null(strstr(error.text, "not allowed to sign: it needs basicConstraints=CA:TRUE"));
    issuer.certificate = bytes_of_string(version_1_ca);
    assert_int_equal(
        pki_certificate_issue(&issuer, &profile, &certificate, &key, &error), ERR_MALFORMED);
    assert_non_null(strstr(error.text, "it has X.509 version 1"));
    issuer.key = bytes_of_string("nonsense");
    assert_int_equal(
        pki_certificate_issue(&issuer, &profile, &certificate, &key, &error), ERR_MALFORMED);
    assert_non_null(strstr(error.text, "the CA key is not a PEM private key"));
    assert_int_equal(certificate.size, 0);
}

static void a_key_is_matched_with_its_certificate(void **cmocka_state)
{
    AUTO(credentials_deinit) struct credentials holder = {0};
    struct error error = {0};

    (void)cmocka_state;
    credentials_make_admin(&holder, &authority);
    assert_int_equal(
        pki_key_match(buffer_bytes(&holder.certificate), buffer_bytes(&holder.key), &error),
        ERR_OK);
    assert_int_equal(
        pki_key_match(buffer_bytes(&holder.certificate), buffer_bytes(&authority.key), &error),
        ERR_CONFLICT);
    assert_int_equal(
        pki_key_match(buffer_bytes(&holder.key), buffer_bytes(&holder.key), &error), ERR_MALFORMED);
    assert_int_equal(
        pki_key_match(buffer_bytes(&holder.certificate), (struct bytes){0}, &error), ERR_MALFORMED);
}

static void verification_names_why_it_fails(void **cmocka_state)
{
    AUTO(credentials_deinit) struct credentials other = {0};
    AUTO(credentials_deinit) struct credentials holder = {0};
    struct bytes ours = buffer_bytes(&authority.certificate);
    struct error error = {0};

    (void)cmocka_state;
    credentials_make_authority(&other);
    credentials_make_admin(&holder, &other);
    assert_int_equal(
        pki_certificate_verify(ours, buffer_bytes(&holder.certificate), CREDENTIALS_NOW_MS, &error),
        ERR_UNAUTHORIZED);
    assert_string_equal(
        error.text, "certificate verification failed: unable to get local issuer certificate");
    assert_int_equal(pki_certificate_verify(buffer_bytes(&other.certificate),
                         buffer_bytes(&holder.certificate), CREDENTIALS_TO_MS + 1000, &error),
        ERR_UNAUTHORIZED);
    assert_string_equal(error.text, "certificate verification failed: certificate has expired");
    assert_int_equal(pki_certificate_verify(ours, ours, CREDENTIALS_NOW_MS, &error), ERR_OK);
    assert_int_equal(
        pki_certificate_verify((struct bytes){0}, ours, CREDENTIALS_NOW_MS, &error), ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_issued_reads_back),
        cmocka_unit_test(a_certificate_holds_for_its_names_and_no_others),
        cmocka_unit_test(an_authority_signs_certificates_and_nothing_else),
        cmocka_unit_test(a_request_gets_what_the_profile_says_not_what_it_asks),
        cmocka_unit_test(extensions_that_a_request_asks_for_are_not_looked_at),
        cmocka_unit_test(weak_and_strange_keys_are_not_certified),
        cmocka_unit_test(a_request_that_its_key_did_not_sign_is_refused),
        cmocka_unit_test(a_profile_that_cannot_be_had_is_named),
        cmocka_unit_test(dns_names_are_told_from_other_texts),
        cmocka_unit_test(outputs_without_room_stay_as_they_were),
        cmocka_unit_test(an_authority_that_cannot_sign_is_named),
        cmocka_unit_test(a_key_is_matched_with_its_certificate),
        cmocka_unit_test(verification_names_why_it_fails),
    };

    return cmocka_run_group_tests(tests, make_authority, drop_authority);
}
