/* SPDX-License-Identifier: Apache-2.0 */
#include "server/oidc/oidc_claims.h"

#include "base/auto.h"
#include "base/text.h"
#include "support/case_text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

/* tests/programs/oidc_test.py compares the mappings with kube-apiserver's. */
static struct oidc_config *configured(void)
{
    static const char text[] =
        "{apiVersion: apiserver.config.k8s.io/v1, kind: AuthenticationConfiguration, jwt: [{"
        "issuer: {url: 'https://a', audiences: [a]}, claimMappings: {"
        "username: {claim: sub, prefix: 'u:'}, groups: {claim: groups, prefix: 'g:'}}}]}";
    struct oidc_config *config = NULL;

    assert_int_equal(oidc_config_parse(bytes_of_string(text), &config, NULL), ERR_OK);
    return config;
}

static void assert_rejected(const struct doc *claims, const char *says)
{
    AUTO(oidc_config_destroy) struct oidc_config *config = configured();
    struct error error = {0};
    struct doc user;

    assert_int_equal(oidc_claims_map(config->issuers, claims, yaml_doc_arena(), &user, &error),
        ERR_UNAUTHORIZED);
    yaml_doc_assert_text(error.text, says);
}

TEST(a_user_has_the_issuer_the_subject_and_the_token_id)
{
    AUTO(oidc_config_destroy) struct oidc_config *config = configured();
    struct doc user;

    assert_int_equal(oidc_claims_map(config->issuers, yaml_doc("{sub: ann, jti: J, groups: [a]}"),
                         yaml_doc_arena(), &user, NULL),
        ERR_OK);
    yaml_doc_assert(&user,
        "{username: 'u:ann', uid: '', groups: ['g:a'], issuer: 'https://a', subject: ann, "
        "extra: {authentication.kubernetes.io/credential-id: [JTI=J]}}");
}

TEST(a_token_is_valid_between_its_times)
{
    AUTO(oidc_config_destroy) struct oidc_config *config = configured();
    const struct doc *claims = yaml_doc("{aud: a, nbf: 1000, exp: 2000.5}");

    assert_int_equal(oidc_claims_check(config->issuers, claims, 939000, NULL), ERR_UNAUTHORIZED);
    assert_int_equal(oidc_claims_check(config->issuers, claims, 940000, NULL), ERR_OK);
    assert_int_equal(oidc_claims_check(config->issuers, claims, 2000000, NULL), ERR_OK);
    assert_int_equal(oidc_claims_check(config->issuers, claims, 2001000, NULL), ERR_UNAUTHORIZED);
}

static struct doc *with_groups(unsigned count, int size)
{
    struct doc *claims = yaml_doc("{sub: a, groups: []}");

    for (unsigned i = 0; i < count; i++) {
        tree_append(yaml_doc_tree(), tree_member(claims, "groups"),
            tree_format(yaml_doc_tree(), "%0*u", size, i));
    }
    return claims;
}

TEST(a_user_that_cannot_be_represented_is_rejected)
{
    assert_rejected(yaml_doc("{sub: ''}"), "a valid user name");
    assert_rejected(yaml_doc("{sub: \"a\\0b\"}"), "a valid user name");
    assert_rejected(yaml_doc("{sub: a, groups: [\"a\\r\\nb\"]}"), "'groups' is not");
    assert_rejected(yaml_doc("{sub: a, _claim_names: {groups: src1}}"), "distributed claim");
    assert_rejected(with_groups(OIDC_GROUPS_MAX + 1, 1), "more than 255 groups");
    assert_rejected(with_groups(OIDC_GROUPS_MAX, 200), "larger than 16384 bytes");
}

#define SUBJECT "username: {claim: sub, prefix: ''}, "
#define EMAIL "username: {claim: email, prefix: ''}"
#define GROUPS SUBJECT "groups: {claim: g, prefix: ''}"
#define EXTRA SUBJECT "extra: [{key: a.io/b, valueExpression: claims.e}]"
#define CLAIM_RULE(rule) "claimValidationRules: [{" rule "}]"
#define USER_RULE "userValidationRules: [{expression: 'user.username == \"a\"'}]"

static struct oidc_config *configure(const char *mappings, const char *rules)
{
    const char *text =
        PRINTED("{apiVersion: apiserver.config.k8s.io/v1, kind: AuthenticationConfiguration, jwt: "
                "[{issuer: {url: 'https://a', audiences: [a, b], audienceMatchPolicy: MatchAny}, "
                "claimMappings: {%s}, %s}]}",
            mappings, rules);
    struct oidc_config *config = NULL;
    struct error error;

    if (oidc_config_parse(bytes_of_string(text), &config, &error) != ERR_OK) {
        fail_msg("%s: %s", text, error.text);
    }
    return config;
}

TEST(a_token_needs_an_audience_and_numeric_times)
{
    static const char *const rows[] = {"aud: b, exp: 9", "aud: c, exp: 9", "exp: 9", "aud: b",
        "aud: b, exp: '9'", "aud: b, exp: 9, nbf: '0'"};
    AUTO(oidc_config_destroy) struct oidc_config *config = configure(SUBJECT, "");

    FOR_ROWS (rows) {
        ASSERT_ROW(oidc_claims_check(config->issuers, yaml_doc("{%s}", rows[row]), 0, NULL) ==
                   (row == 0 ? ERR_OK : ERR_UNAUTHORIZED));
    }
}

TEST(mappings_and_rules_accept_or_reject_claims)
{
    /* Mappings, rules, claims, and a part of the user's JSON or of the error. */
    static const char *const rows[][4] = {
        {SUBJECT, "", "sub: <2049*a>", "a valid user name"},
        {SUBJECT, "", "sub: 'a\\x7f'", "a valid user name"},
        {SUBJECT, "", "sub: a, email_verified: false", "'username':'a'"},
        {EMAIL, "", "email: a", "'username':'a'"},
        {EMAIL, "", "email: a, email_verified: true", "'username':'a'"},
        {EMAIL, "", "email: a, email_verified: false", "not verified"},
        {SUBJECT "uid: {claim: u}", "", "sub: a, u: b", "'uid':'b'"},
        {SUBJECT "uid: {claim: u}", "", "sub: a, u: [b]", "a valid uid"},
        {GROUPS, "", "sub: a", "'groups':[]"},
        {GROUPS, "", "sub: a, g: ['', b], _claim_names: {g: s}", "'groups':['b']"},
        {SUBJECT, "", "sub: a, _claim_names: {'': s}", "'groups':[]"},
        {SUBJECT, "", "sub: a, jti: ''", "'extra':{}"},
        {SUBJECT, "", "sub: a, jti: 'a\\nb'", "'extra':{}"},
        {EXTRA, "", "sub: a, e: []", "'extra':{}"},
        {EXTRA, "", "sub: a, e: c", "'extra':{'a.io/b':['c']}"},
        {EXTRA, "", "sub: a", "cannot evaluate"},
        {SUBJECT "uid: {expression: 'dyn(type(1))'}", "", "sub: a", "cannot evaluate"},
        {SUBJECT, CLAIM_RULE("claim: c, requiredValue: v"), "sub: a, c: v", "'username':'a'"},
        {SUBJECT, CLAIM_RULE("claim: c, requiredValue: v"), "sub: a, c: w", "the required value"},
        {SUBJECT, CLAIM_RULE("expression: 'claims.c.all(c, type(c) == double)'"),
            "sub: a, c: [1, 18446744073709551615]", "'username':'a'"},
        {SUBJECT, USER_RULE, "sub: a", "'username':'a'"},
        {SUBJECT, USER_RULE, "sub: b", "failed"},
    };

    FOR_ROWS (rows) {
        AUTO(oidc_config_destroy)
        struct oidc_config *config = configure(rows[row][0], rows[row][1]);
        struct error error = {0};
        struct doc user;
        const enum err err = oidc_claims_map(config->issuers,
            yaml_doc("{%s}", REPEAT(rows[row][2])), yaml_doc_arena(), &user, &error);

        ASSERT_ROW(strstr(err == ERR_OK ? case_string(case_json(&user)) : error.text,
                       REPEAT(rows[row][3])) != NULL);
    }
}

TEST(a_user_must_fit_into_the_arena)
{
    AUTO(oidc_config_destroy) struct oidc_config *config = configured();
    AUTO(arena_deinit) struct arena arena = {.size_max = 1};
    struct doc user;

    assert_int_equal(oidc_claims_map(config->issuers, yaml_doc("{sub: a}"), &arena, &user, NULL),
        ERR_UNAUTHORIZED);
}
