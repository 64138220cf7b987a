/* SPDX-License-Identifier: Apache-2.0 */
#include "security/takeover/apiserver_crypto.h"

#include "base/auto.h"
#include "base/text.h"
#include "support/credentials.h"
#include "unit/unit.h"

/* The expected values are from Python's cryptography package. */
static void assert_encrypted(enum apiserver_provider provider, const char *header, const char *hex)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 100};
    struct apiserver_key key = {
        provider, bytes_of_string("k"), bytes_of_string("0123456789abcdef")};
    const uint8_t *iv = (const uint8_t *)"ABCDEFGHIJKLMNOPQRSTUVWX";
    char text[201] = "";

    assert_int_equal(
        apiserver_crypto_encrypt(&key, iv, bytes_of_string("/a"), bytes_of_string("{}"), &out),
        ERR_OK);
    assert_true(text_begins(buffer_bytes(&out), header));
    text_write_hex(buffer_rest(&out, strlen(header), out.size), text);
    assert_string_equal(text, hex);
    key.secret.size--;
    assert_int_equal(apiserver_crypto_encrypt(&key, iv, key.name, key.name, &out), ERR_INVALID);
}

TEST(values_are_encrypted_in_the_stored_form)
{

    assert_encrypted(PROVIDER_AESCBC, "k8s:enc:aescbc:v1:k:ABCDEFGHIJKLMNOP",
        "14166ab487ead8bcb74ae5970831205d");
    assert_encrypted(PROVIDER_AESGCM, "k8s:enc:aesgcm:v1:k:ABCDEFGHIJKL",
        "c88aa7d11c442deff898cd0190d95fed3aba");
}

TEST(names_and_addresses_are_listed)
{
    AUTO(credentials_deinit) struct credentials ca = {0};
    AUTO(credentials_deinit) struct credentials api = {{.size_max = 4096}, {.size_max = 4096}};
    AUTO(buffer_deinit) struct buffer names = {.size_max = 100};
    const struct pki_profile profile = {.common_name = "api",
        .dns_names = (const char *const[]){"api.example.org", NULL},
        .ip_addresses = (const char *const[]){"192.0.2.1", "fd00::1", NULL},
        .usages = PKI_USAGE_SERVER,
        .not_before_ms = CREDENTIALS_FROM_MS,
        .not_after_ms = CREDENTIALS_TO_MS,
        .serial = {1}};

    credentials_make_authority(&ca);
    assert_int_equal(pki_certificate_issue(&(struct pki_authority){buffer_bytes(&ca.certificate),
                                               buffer_bytes(&ca.key)},
                         &profile, &api.certificate, &api.key, NULL),
        ERR_OK);
    assert_int_equal(apiserver_crypto_names(buffer_bytes(&api.certificate), &names, NULL), ERR_OK);
    assert_true(text_is(buffer_bytes(&names), "api.example.org,192.0.2.1,fd00::1"));
    assert_int_equal(apiserver_crypto_names(buffer_bytes(&api.key), &names, NULL), ERR_MALFORMED);
}
