/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "security/derived.h"
#include "security/jwt.h"

static const char authority[] = "-----BEGIN PRIVATE KEY-----\n"
                                "MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgpSaymbDeX7zzewuC\n"
                                "32NzF3Si8wllc53p95IbMaxFvGmhRANCAASDkXfkxN9PxOWTFNGH5mHMWpYRSXlh\n"
                                "9bPcFjpneY3mwrDANV4b5kThvhZmxy49yRvzElXCMNEtBjGA8J07LJaZ\n"
                                "-----END PRIVATE KEY-----\n";

static void each_purpose_has_a_secret_that_stays(void **cmocka_state)
{
    uint8_t one[48];
    uint8_t same[48];
    uint8_t other[48];

    (void)cmocka_state;
    assert_int_equal(
        derived_secret(bytes_of_string(authority), "one", one, sizeof one, NULL), ERR_OK);
    assert_int_equal(
        derived_secret(bytes_of_string(authority), "one", same, sizeof same, NULL), ERR_OK);
    assert_int_equal(
        derived_secret(bytes_of_string(authority), "other", other, sizeof other, NULL), ERR_OK);
    assert_memory_equal(one, same, sizeof one);
    assert_memory_not_equal(one, other, sizeof one);
}

/* Tokens that are out there, and what is sealed, were made with these. */
static void what_a_key_gives_is_the_same_in_all_versions(void **cmocka_state)
{
    struct jwt_key *key = NULL;

    (void)cmocka_state;
    assert_int_equal(jwt_key_derive(bytes_of_string(authority), &key, NULL), ERR_OK);
    assert_string_equal(jwt_key_id(key), "DIqF2pLkhVf2riVbVOzNlsbq33_l-ifFGSeL31d1nNg");
    jwt_key_destroy(&key);
}

static void a_text_that_is_no_key_gives_nothing(void **cmocka_state)
{
    uint8_t secret[16] = {7};
    static const uint8_t untouched[16] = {7};
    struct error error = {0};

    (void)cmocka_state;
    assert_int_equal(
        derived_secret(bytes_of_string("no key"), "one", secret, sizeof secret, &error),
        ERR_MALFORMED);
    assert_non_null(strstr(error.text, "the CA key"));
    assert_memory_equal(secret, untouched, sizeof secret);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_purpose_has_a_secret_that_stays),
        cmocka_unit_test(what_a_key_gives_is_the_same_in_all_versions),
        cmocka_unit_test(a_text_that_is_no_key_gives_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
