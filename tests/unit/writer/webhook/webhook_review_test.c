/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/webhook/webhook_review.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "security/seal.h"
#include "support/alloc_fault.h"
#include "support/call_rig.h"
#include "support/case_text.h"
#include "unit/unit.h"

#define REVIEW(RESPONSE)                                                                           \
    "{\"apiVersion\":\"admission.k8s.io/"                                                          \
    "v1\",\"kind\":\"AdmissionReview\",\"response\":{\"uid\":\"u\"," RESPONSE "}}"
#define SECRET "c2VjcmV0"
#define PATCH "[{\"op\":\"add\",\"path\":\"/a\",\"value\":1}]"

/* A new call gets this response; its result must contain `text`, or be empty if that is NULL. */
static const struct webhook_call *assert_outcome(
    unsigned code, const char *body, enum webhook_outcome outcome, const char *text)
{
    struct webhook_call *call;

    webhook_cache_deinit(&call_rig.cache);
    call = call_rig_open();
    webhook_review_decode(&call_rig.cache, call, bytes_of_string("u"), code, bytes_of_string(body));
    if (call->outcome != outcome ||
        (text == NULL ? call->result.size > 0 : !call_rig_contains(&call->result, text))) {
        fail_msg("%s: %d %.*s", body, call->outcome, TEXT_OF(buffer_bytes(&call->result)));
    }
    return call;
}

static const char *with_patch(const char *patch)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = 4096};

    assert_int_equal(base64_encode(bytes_of_string(patch), &encoded), ERR_OK);
    return (const char *)text_format(&call_rig.arena,
        REVIEW("\"allowed\":true,\"patchType\":\"JSONPatch\",\"patch\":\"%.*s\""),
        TEXT_OF(buffer_bytes(&encoded)))
        .base;
}

TEST_WITH(a_response_is_checked_as_in_kubernetes, call_rig_setup, call_rig_teardown)
{
    static const char *const failures[][2] = {{"<html>", "json parse error"},
        {"{\"response\":{}}",
            "expected webhook response of admission.k8s.io/v1, Kind=AdmissionReview, got /, Kind="},
        {"{\"apiVersion\":\"admission.k8s.io/v1\",\"kind\":\"AdmissionReview\"}",
            "webhook response was absent"},
        {REVIEW("\"uid\":\"v\""), "expected response.uid=\"u\", got \"v\""},
        {REVIEW("\"allowed\":\"true\""), "response.allowed has the wrong JSON type"},
        {REVIEW("\"allowed\":true,\"patch\":\"W10=\""),
            "returned response.patch but not response.patchType"},
        {REVIEW("\"allowed\":true,\"patchType\":\"JSONPatch\""),
            "returned response.patchType but not response.patch"},
        {REVIEW("\"allowed\":true,\"patch\":\"W10=\",\"patchType\":\"X\""),
            "unsupported patch type \"X\""},
        {REVIEW("\"allowed\":true,\"patch\":\"!\",\"patchType\":\"JSONPatch\""), "illegal base64"}};

    for (size_t i = 0; i < sizeof failures / sizeof failures[0]; i++) {
        (void)assert_outcome(200, failures[i][0], WEBHOOK_FAILED, failures[i][1]);
    }
    (void)assert_outcome(404, "", WEBHOOK_FAILED, "could not find the requested resource");
    (void)assert_outcome(
        500, "{\"kind\":\"Status\",\"message\":\"why\"}", WEBHOOK_FAILED, "webhook: why");
    (void)assert_outcome(200, with_patch("{}"), WEBHOOK_FAILED, "undecodable patch");
    (void)assert_outcome(200, with_patch("null"), WEBHOOK_ALLOWED, NULL);
    (void)assert_outcome(200, with_patch(PATCH), WEBHOOK_ALLOWED, PATCH);
    (void)assert_outcome(200, REVIEW("\"status\":{\"code\":403}"), WEBHOOK_DENIED, "403");
    call_rig.target.type = WEBHOOK_VALIDATING;
    (void)assert_outcome(
        200, with_patch(PATCH), WEBHOOK_FAILED, "validating webhook may not return response.patch");
}

TEST_WITH(a_v1beta1_response_needs_no_kind_uid_or_patch_type, call_rig_setup, call_rig_teardown)
{
    static const char body[] = "{\"response\":{\"allowed\":true,\"patch\":\"W3t9XQ==\"}}";

    call_rig.target.is_v1beta1 = true;
    (void)assert_outcome(200, body, WEBHOOK_ALLOWED, "[{}]");
    call_rig.target.type = WEBHOOK_VALIDATING;
    (void)assert_outcome(200, body, WEBHOOK_ALLOWED, NULL);
}

TEST_WITH(a_recorded_result_holds_nothing_copied_from_a_secret, call_rig_setup, call_rig_teardown)
{
    const struct {
        unsigned code;
        const char *body;
        enum webhook_outcome outcome;
    } cases[] = {{500, SECRET, WEBHOOK_FAILED}, {200, "{\"" SECRET "\":", WEBHOOK_FAILED},
        {200, REVIEW("\"uid\":\"" SECRET "\""), WEBHOOK_FAILED},
        {200,
            REVIEW("\"auditAnnotations\":{\"a\":\"" SECRET "\"},\"status\":{\"message\":\"" SECRET
                   "\"}"),
            WEBHOOK_DENIED},
        {200, with_patch("[{\"op\":\"add\",\"path\":\"/data/a\",\"value\":\"" SECRET "\"}]"),
            WEBHOOK_DENIED},
        {200,
            with_patch(
                "[{\"op\":\"test\",\"path\":\"/metadata/labels\",\"value\":\"" SECRET "\"}]"),
            WEBHOOK_DENIED},
        {200,
            with_patch("[{\"op\":\"add\",\"path\":\"/metadata/"
                       "annotations\",\"value\":{\"kubectl.kubernetes.io/"
                       "last-applied-configuration\":\"" SECRET "\"}}]"),
            WEBHOOK_DENIED},
        {200,
            with_patch(
                "[{\"op\":\"remove\",\"path\":\"/metadata/labels\",\"value\":\"" SECRET "\"}]"),
            WEBHOOK_ALLOWED}};

    call_rig.request.is_secret = call_rig.request.is_recorded = true;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct webhook_call *call =
            assert_outcome(cases[i].code, cases[i].body, cases[i].outcome, "");

        assert_false(call_rig_contains(&call->result, SECRET));
        assert_false(call_rig_contains(&call->remarks, SECRET));
    }
}

TEST_WITH(each_part_of_a_failed_response_has_its_message, call_rig_setup, call_rig_teardown)
{
    static const struct {
        unsigned code;
        const char *body, *message;
    } rows[] = {{101, REVIEW("'allowed':true"), "HTTP status 101"},
        {400, "", "rejected our request"}, {500, "{'message':'a'}", "HTTP status 500"},
        {500, "{'kind':'Status'}", "HTTP status 500"},
        {200, "{'response':true}", "response was absent"},
        {200, "{'apiVersion':'v1','kind':'AdmissionReview','response':{'uid':'u'}}", "got v1,"},
        {200, "{'apiVersion':'admission.k8s.io/v1','kind':'A','response':{'uid':'u'}}",
            "expected webhook response"},
        {200, REVIEW("'allowed':true,'warnings':'a'"), "response.warnings has the wrong"},
        {200, REVIEW("'patch':'W10='"), "may not return response.patch"},
        {200, REVIEW("'patchType':'JSONPatch'"), "may not return response.patchType"}};

    assert_outcome(200, with_patch("[]x"), WEBHOOK_FAILED, "undecodable patch");
    call_rig.target.type = WEBHOOK_VALIDATING;
    FOR_ROWS (rows) {
        assert_outcome(rows[row].code, REPEAT(rows[row].body), WEBHOOK_FAILED, rows[row].message);
    }
    assert_int_equal(
        assert_outcome(200, REVIEW("\"allowed\":true"), WEBHOOK_ALLOWED, NULL)->remarks.size, 0);
}

#define CONVERSION(result)                                                                         \
    REPEAT("{'apiVersion':'apiextensions.k8s.io/"                                                  \
           "v1','kind':'ConversionReview','response':{'uid':'u','convertedObjects':[{}],'result':" \
           "{" result "}}}")

TEST_WITH(a_conversion_must_report_success, call_rig_setup, call_rig_teardown)
{
    call_rig.target.type = WEBHOOK_CONVERSION;
    assert_outcome(200, CONVERSION("'status':'Success'"), WEBHOOK_ALLOWED, "[{}]");
    assert_outcome(200, CONVERSION("'status':'Failure'"), WEBHOOK_FAILED, "not 'Success'");
    assert_outcome(200, CONVERSION("'message':'why'"), WEBHOOK_FAILED, "why");
    assert_outcome(200, "{}", WEBHOOK_FAILED, "response was absent");
}

TEST_WITH(
    only_a_recorded_patch_of_a_secret_is_limited_to_metadata, call_rig_setup, call_rig_teardown)
{
    const char *allowed =
        REPEAT("[{'op':'add','path':'/metadata/labels/a','value':'b'},{'op':'replace','path':'/"
               "metadata/annotations/a'}]");

    call_rig.request.is_secret = true;
    assert_outcome(200, with_patch(PATCH), WEBHOOK_ALLOWED, PATCH);
    call_rig.request.is_recorded = true;
    assert_outcome(200, with_patch(allowed), WEBHOOK_ALLOWED, allowed);
    assert_outcome(200,
        with_patch(REPEAT("[{'op':'add','path':'/metadata/annotations/"
                          "kubectl.kubernetes.io~1last-applied-configuration','value':'a'}]")),
        WEBHOOK_DENIED, "only its labels");
    call_rig.request.is_secret = false;
    assert_outcome(200, with_patch(PATCH), WEBHOOK_ALLOWED, PATCH);
}

static const struct seal_key *find_key(void *key, const uint8_t id[SEAL_ID_SIZE])
{
    (void)id;
    return key;
}

TEST_WITH(a_webhook_gets_a_secret_decrypted, call_rig_setup, call_rig_teardown)
{
    static const uint8_t id[SEAL_ID_SIZE] = {1}, secret[SEAL_SECRET_SIZE], uid[OBJECT_UID_SIZE];
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    AUTO(seal_key_destroy) struct seal_key *key = NULL;
    struct doc encrypted;

    assert_int_equal(seal_key_create(id, secret, &key), ERR_OK);
    assert_int_equal(
        secret_close(key, uid,
            yaml_doc(
                "{metadata: {uid: 00000000-0000-0000-0000-000000000000}, data: {a: " SECRET "}}"),
            yaml_doc_arena(), &encrypted),
        ERR_OK);
    tree_set(yaml_doc_tree(), &call_rig.content, "oldObject", encrypted);
    call_rig.request.is_secret = true;
    assert_int_equal(webhook_review_encode(call_rig_open(), bytes_of_string("u"),
                         &(struct secret_keys){find_key, key}, &body),
        ERR_OK);
    assert_true(call_rig_contains(&body, SECRET));
}

TEST(the_first_known_review_version_is_used)
{
    assert_true(webhook_review_prefers_v1beta1(yaml_doc("[v2, v1beta1, v1]")));
    assert_false(webhook_review_prefers_v1beta1(yaml_doc("[v2, v1, v1beta1]")));
}

TEST_WITH(a_response_that_cannot_be_kept_is_a_failure, call_rig_setup, call_rig_teardown)
{
    const struct bytes body = bytes_of_string(REVIEW("\"allowed\":true,\"warnings\":[\"w\"]"));
    bool has_failed = true;

    for (size_t row = 0; has_failed; row++) {
        struct webhook_call *call;

        webhook_cache_deinit(&call_rig.cache);
        call = call_rig_open();
        alloc_fault_after((long)row);
        webhook_review_decode(&call_rig.cache, call, bytes_of_string("u"), 200, body);
        has_failed = alloc_fault_end();
        ASSERT_ROW(call->outcome == (has_failed ? WEBHOOK_FAILED : WEBHOOK_ALLOWED));
    }
}
