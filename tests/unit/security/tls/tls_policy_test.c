/* SPDX-License-Identifier: Apache-2.0 */
#include "security/tls/tls_policy.h"

#include "unit/unit.h"

static struct tls_policy policy;

static enum err parse(const char *suites)
{
    return tls_policy_parse(false, bytes_of_string(suites), &policy, NULL);
}

TEST(only_listed_strong_suites_are_offered)
{
    assert_int_equal(
        parse("TLS_RSA_WITH_RC4_128_SHA,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305"), ERR_OK);
    assert_string_equal(policy.ciphers, "ECDHE-RSA-CHACHA20-POLY1305:");
    assert_true(policy.needs_rsa_key && !policy.needs_tls13);
    assert_int_equal(parse("TLS_AES_128_GCM_SHA256"), ERR_OK);
    assert_true(!policy.needs_rsa_key && policy.needs_tls13);
    assert_int_equal(parse(""), ERR_OK);
    assert_false(policy.needs_rsa_key || policy.needs_tls13);
}

TEST(unknown_suites_and_useless_lists_are_refused)
{
    assert_int_equal(parse("TLS_AES_128_GCM_SHA256,ALL"), ERR_INVALID);
    assert_int_equal(parse("TLS_RSA_WITH_RC4_128_SHA"), ERR_INVALID);
}
