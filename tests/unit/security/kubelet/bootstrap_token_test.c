/* SPDX-License-Identifier: Apache-2.0 */
#include "security/kubelet/bootstrap_token.h"

#include "base/auto.h"
#include "base/text.h"
#include "support/case_text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

/* The token abcdef.0123456789abcdef, which expires at second 10. */
static struct bootstrap_token read_token(const char *name, const char *groups, uint64_t wall_ms)
{
    struct bootstrap_token token;
    const struct doc *secret =
        yaml_doc("{type: bootstrap.kubernetes.io/token, metadata: {name: bootstrap-token-%s}, "
                 "data: {token-id: YWJjZGVm, token-secret: MDEyMzQ1Njc4OWFiY2RlZg==, expiration: "
                 "MTk3MC0wMS0wMVQwMDowMDoxMFo=, "
                 "usage-bootstrap-authentication: dHJ1ZQ==, auth-extra-groups: '%s'}}",
            name, groups);

    assert_int_equal(bootstrap_token_decode(secret, wall_ms, yaml_doc_arena(), &token), ERR_OK);
    return token;
}

TEST(only_the_right_token_is_accepted_until_it_expires)
{
    struct bootstrap_token token = read_token("abcdef", "", 9999);

    assert_true(bootstrap_token_accepts(&token, bytes_of_string("abcdef.0123456789abcdef")));
    assert_false(bootstrap_token_accepts(&token, bytes_of_string("abcdef.0123456789abcdee")));
    assert_false(bootstrap_token_accepts(&token, bytes_of_string("abcdef.0123")));
    assert_false(token.may_sign);
    assert_false(read_token("abcdef", "", 10000).may_authenticate);
    assert_false(read_token("zzzzzz", "", 0).may_authenticate);
}

TEST(a_token_cannot_be_in_system_masters)
{
    assert_false(read_token("abcdef", "c3lzdGVtOm1hc3RlcnM=", 0).may_authenticate);
}

/* Python's hmac module gives the same signature. */
TEST(the_signature_is_a_detached_jws)
{
    AUTO(buffer_deinit) struct buffer signature = {.size_max = 256};
    struct bootstrap_token token = read_token("abcdef", "", 0);

    assert_int_equal(bootstrap_token_sign(&token, bytes_of_string("config"), &signature), ERR_OK);
    assert_true(text_is(buffer_bytes(&signature), "eyJhbGciOiJIUzI1NiIsImtpZCI6ImFiY2RlZiJ9.."
                                                  "bTeHbksnlLJBm7Vi0Ei2oppeiyS8yaqjp8xiz72--Bs"));
}

TEST(only_text_in_the_format_of_a_token_has_an_id)
{
    static const char *const rows[] = {"abcdef.0123456789abcdef", "abcdef:0123456789abcdef",
        "abcdeF.0123456789abcdef", "abcdef.0123456789abcdeF", "abcde\0.0123456789abcdef"};
    const struct bootstrap_token token = read_token("abcdef", "", 0),
                                 expired = read_token("abcdef", "", 10000);

    FOR_ROWS (rows) {
        ASSERT_ROW(bootstrap_token_id(bytes_of(rows[row], 23)).size == (row == 0 ? 6 : 0));
    }
    assert_false(bootstrap_token_accepts(&token, bytes_of_string("zzzzzz.0123456789abcdef")));
    assert_false(bootstrap_token_accepts(&expired, bytes_of_string(rows[0])));
}

#define NAME "bootstrap-token-abcdef"
#define GROUP "system:bootstrappers:"

TEST(each_field_of_the_secret_must_be_valid)
{
    static const struct {
        const char *name, *key, *value;
        bool is_valid;
    } rows[] = {
        {NAME, "description", "a", true},
        {NAME ", deletionTimestamp: '2026-01-01T00:00:00Z'", "description", "a", false},
        {"bootstrap-other-abcdef", "description", "a", false},
        {"bootstrap-token-abcde", "token-id", "abcde", false},
        {"bootstrap-token-abc-ef", "token-id", "abc-ef", false},
        {NAME, "token-secret", "0123456789abcdef0", false},
        {NAME, "expiration", "2999-01-01T00:00:00Z", true},
        {NAME, "expiration", "2999-01-01T00:00:00Zx", false},
        {NAME, "usage-bootstrap-authentication", "false", false},
        {NAME, "auth-extra-groups", "<30:" GROUP "#>", true},
        {NAME, "auth-extra-groups", "<31:" GROUP "#>", false},
        {NAME, "auth-extra-groups", GROUP "<256*a>", true},
        {NAME, "auth-extra-groups", GROUP "<257*a>", false},
        {NAME, "auth-extra-groups", GROUP "a_b", false},
        {NAME, "auth-extra-groups", GROUP "a-", false},
    };
    struct bootstrap_token token;

    FOR_ROWS (rows) {
        struct doc *secret =
            yaml_doc("{type: bootstrap.kubernetes.io/token, metadata: {name: %s}, data: {token-id: "
                     "YWJjZGVm, token-secret: MDEyMzQ1Njc4OWFiY2RlZg==, "
                     "usage-bootstrap-authentication: dHJ1ZQ==}}",
                rows[row].name);

        tree_set(yaml_doc_tree(), tree_member(secret, "data"), rows[row].key,
            doc_text(case_base64(bytes_of_string(REPEAT(rows[row].value)))));
        ASSERT_ROW(bootstrap_token_decode(secret, 0, yaml_doc_arena(), &token) == ERR_OK);
        ASSERT_ROW(token.may_authenticate == rows[row].is_valid);
    }
    assert_int_equal(
        bootstrap_token_decode(yaml_doc("{type: Opaque}"), 0, yaml_doc_arena(), &token),
        ERR_INVALID);
}
