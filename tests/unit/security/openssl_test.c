/* SPDX-License-Identifier: Apache-2.0 */
#include "security/openssl.h"

#include <openssl/err.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/auto.h"
#include "support/credentials.h"

static void certificates_are_read_up_to_the_limit(void **cmocka_state)
{
    AUTO(credentials_deinit) struct credentials authority = {0};
    AUTO(buffer_deinit) struct buffer text = {.size_max = PKI_PEM_SIZE_MAX};
    struct error error = {0};

    (void)cmocka_state;
    credentials_make_authority(&authority);
    for (int i = 1; i <= OPENSSL_CERTIFICATES_MAX + 1; i++) {
        AUTO(openssl_certificates_release) struct stack_st_X509 *certificates = NULL;
        enum err err;

        assert_int_equal(
            buffer_append(&text, authority.certificate.base, authority.certificate.size), ERR_OK);
        err = openssl_certificates_read(buffer_bytes(&text), "the chain", &certificates, &error);
        if (i <= OPENSSL_CERTIFICATES_MAX) {
            assert_int_equal(err, ERR_OK);
            assert_int_equal(sk_X509_num(certificates), i);
        } else {
            assert_int_equal(err, ERR_TOO_MANY);
            assert_string_equal(error.text, "the chain contains more than 16 certificates");
            assert_null(certificates);
        }
    }
}

static void a_bundle_has_larger_limits(void **cmocka_state)
{
    AUTO(credentials_deinit) struct credentials authority = {0};
    AUTO(buffer_deinit) struct buffer text = {.size_max = 2 * (size_t)OPENSSL_BUNDLE_SIZE_MAX};
    AUTO(openssl_certificates_release) struct stack_st_X509 *certificates = NULL;
    struct error error = {0};

    (void)cmocka_state;
    credentials_make_authority(&authority);
    for (int i = 0; text.size <= OPENSSL_BUNDLE_SIZE_MAX; i++) {
        if (i == OPENSSL_BUNDLE_COUNT_MAX + 1) {
            assert_int_equal(openssl_bundle_read(buffer_bytes(&text), "it", &certificates, &error),
                ERR_TOO_MANY);
            assert_string_equal(error.text, "it contains more than 1000 certificates");
        }
        assert_int_equal(
            buffer_append(&text, authority.certificate.base, authority.certificate.size), ERR_OK);
    }
    assert_int_equal(
        openssl_bundle_read(buffer_bytes(&text), "it", &certificates, NULL), ERR_TOO_BIG);
}

static void one_damaged_certificate_spoils_the_chain(void **cmocka_state)
{
    AUTO(credentials_deinit) struct credentials authority = {0};
    AUTO(buffer_deinit) struct buffer text = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(openssl_certificates_release) struct stack_st_X509 *certificates = NULL;
    struct bytes pem;

    (void)cmocka_state;
    credentials_make_authority(&authority);
    pem = buffer_bytes(&authority.certificate);
    assert_int_equal(buffer_append(&text, pem.base, pem.size), ERR_OK);
    assert_int_equal(buffer_append(&text, pem.base, pem.size), ERR_OK);
    text.base[pem.size + 100] = '!';
    assert_int_equal(
        openssl_certificates_read(buffer_bytes(&text), "the chain", &certificates, NULL),
        ERR_MALFORMED);
    assert_null(certificates);
}

static void a_failure_carries_the_reason_and_empties_the_queue(void **cmocka_state)
{
    struct error error = {0};

    (void)cmocka_state;
    ERR_raise(ERR_LIB_X509, X509_R_UNKNOWN_TRUST_ID);
    assert_int_equal(openssl_fail(&error, ERR_TLS, "file %d", 7), ERR_TLS);
    assert_string_equal(error.text, "file 7: unknown trust id");
    assert_true(ERR_peek_error() == 0);
    assert_int_equal(openssl_fail(&error, ERR_TLS, "file %d", 7), ERR_TLS);
    assert_string_equal(error.text, "file 7");
    ERR_raise(ERR_LIB_X509, ERR_R_MALLOC_FAILURE);
    assert_int_equal(openssl_fail(&error, ERR_TLS, "file"), ERR_NO_MEMORY);
    assert_int_equal(error.code, ERR_NO_MEMORY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(certificates_are_read_up_to_the_limit),
        cmocka_unit_test(a_bundle_has_larger_limits),
        cmocka_unit_test(one_damaged_certificate_spoils_the_chain),
        cmocka_unit_test(a_failure_carries_the_reason_and_empties_the_queue),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
