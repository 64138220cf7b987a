/* SPDX-License-Identifier: Apache-2.0 */
#include "server/review/review_codec.h"

#include "base/text.h"
#include "schema/tree.h"
#include "server/oidc/oidc_claims.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

TEST(v1beta1_calls_the_groups_group)
{
    const struct doc spec = *yaml_doc("{user: ann, groups: [a]}");
    struct bytes body;

    assert_int_equal(
        review_codec_encode(REVIEW_ACCESS, true, &spec, yaml_doc_arena(), &body), ERR_OK);
    assert_true(text_is(body,
        "{\"kind\":\"SubjectAccessReview\",\"apiVersion\":\"authorization.k8s.io/v1beta1\","
        "\"metadata\":{},\"spec\":{\"user\":\"ann\",\"group\":[\"a\"]}}"));
}

static enum err decode(enum review_kind kind, const char *status, struct doc *out_status)
{
    return review_codec_decode(kind, text_format(yaml_doc_arena(), "{\"status\":%s}", status),
        yaml_doc_arena(), out_status, NULL);
}

TEST(only_a_well_formed_status_counts)
{
    static const char *const users[] = {"null", "{}", "{\"username\":\"a\\r\\nb\"}",
        "{\"username\":\"a\",\"groups\":[1]}", "{\"username\":\"a\",\"groups\":\"b\"}",
        "{\"username\":\"a\",\"extra\":{\"k\":\"v\"}}"};
    struct doc status;

    for (size_t i = 0; i < sizeof users / sizeof users[0]; i++) {
        struct bytes text =
            text_format(yaml_doc_arena(), "{\"authenticated\":true,\"user\":%s}", users[i]);

        assert_int_equal(decode(REVIEW_TOKEN, (const char *)text.base, &status), ERR_MALFORMED);
    }
    assert_int_equal(decode(REVIEW_ACCESS, "{\"allowed\":\"true\"}", &status), ERR_MALFORMED);
    assert_int_equal(
        decode(REVIEW_ACCESS, "{\"allowed\":true,\"denied\":true}", &status), ERR_MALFORMED);
    assert_int_equal(decode(REVIEW_ACCESS, "null", &status), ERR_OK);
    assert_false(tree_is_true(&status, "allowed"));
    assert_int_equal(
        decode(REVIEW_TOKEN,
            "{\"authenticated\":true,\"user\":{\"username\":\"a\",\"issuer\":\"forged\"}}",
            &status),
        ERR_OK);
    assert_non_null(tree_at(&status, "user.groups"));
    assert_null(tree_at(&status, "user.issuer"));
}

static enum err decode_user(const char *members)
{
    const struct bytes text =
        text_format(yaml_doc_arena(), "{\"authenticated\":true,\"user\":{%s}}", members);
    struct doc status;

    return decode(REVIEW_TOKEN, (const char *)text.base, &status);
}

TEST(every_attribute_of_a_user_is_checked)
{
    const char *groups = "\"username\":\"a\",\"groups\":[\"g\"";

    assert_int_equal(
        decode_user("\"username\":\"a\",\"uid\":\"u\",\"extra\":{\"k\":[\"v\"]}"), ERR_OK);
    assert_int_equal(decode_user("\"username\":\"a\",\"uid\":null"), ERR_OK);
    assert_int_equal(decode_user("\"username\":\"\""), ERR_MALFORMED);
    assert_int_equal(decode_user("\"username\":\"a\",\"uid\":\"\\n\""), ERR_MALFORMED);
    assert_int_equal(decode_user("\"username\":\"a\",\"extra\":{\"\\n\":[]}"), ERR_MALFORMED);
    assert_int_equal(
        decode_user("\"username\":\"a\",\"extra\":{\"a\":[],\"b\":[1]}"), ERR_MALFORMED);
    for (int i = 1; i <= OIDC_GROUPS_MAX; i++) {
        groups = (const char *)text_format(
            yaml_doc_arena(), "%s,\"g\"%s", groups, i == OIDC_GROUPS_MAX ? "]" : "")
                     .base;
    }
    assert_int_equal(decode_user(groups), ERR_MALFORMED);
}

TEST(a_response_is_an_object_with_one_verdict)
{
    struct doc status;

    assert_int_equal(decode(REVIEW_ACCESS, "{\"allowed\":true}", &status), ERR_OK);
    assert_int_equal(decode(REVIEW_ACCESS, "{", &status), ERR_MALFORMED);
    assert_int_equal(decode(REVIEW_ACCESS, "{\"denied\":true}", &status), ERR_OK);
    assert_int_equal(decode(REVIEW_TOKEN, "{\"audiences\":[1]}", &status), ERR_MALFORMED);
    assert_int_equal(
        review_codec_decode(REVIEW_ACCESS, bytes_of_string("[]"), yaml_doc_arena(), &status, NULL),
        ERR_MALFORMED);
}

TEST(other_specs_are_sent_as_they_are)
{
    struct bytes body;

    assert_int_equal(review_codec_encode(
                         REVIEW_ACCESS, false, yaml_doc("{groups: [a]}"), yaml_doc_arena(), &body),
        ERR_OK);
    assert_non_null(memmem(body.base, body.size, "\"groups\"", 8));
    assert_int_equal(
        review_codec_encode(REVIEW_TOKEN, true, yaml_doc("{token: t}"), yaml_doc_arena(), &body),
        ERR_OK);
    assert_null(memmem(body.base, body.size, "group", 5));
}
