/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "state/command.h"
#include "state/origin.h"
#include "support/wire_vector.h"
#include "writer/webhook/webhook_record.h"
#include "writer/webhook/webhook_review.h"

#define REVIEW(RESPONSE)                                                                           \
    "{\"apiVersion\":\"admission.k8s.io/"                                                          \
    "v1\",\"kind\":\"AdmissionReview\",\"response\":{\"uid\":\"u\"," RESPONSE "}}"
#define SECRET "c2VjcmV0"
#define PATCH "[{\"op\":\"add\",\"path\":\"/a\",\"value\":1}]"

static struct arena arena;
static struct webhook_cache cache;
static struct webhook_target target;
static struct doc content;
static struct webhook_request request;

static int setup(void **cmocka_state)
{
    static const uint8_t uid[OBJECT_UID_SIZE], body[] = {0x80};

    (void)cmocka_state;
    arena_init(&arena, 1 << 20);
    target = (struct webhook_target){.name = bytes_of_string("inject.example.com"),
        .owner = object_create(&(struct object_parts){.key = bytes_of("\0r\0\0n", 5),
            .uid = uid,
            .created_revision = 7,
            .revision = 7,
            .body = bytes_of(body, sizeof body)})};
    content = wire_vector_json("{\"name\":\"a\"}", &arena);
    request =
        (struct webhook_request){.target = &target, .content = &content, .operation = "CREATE"};
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    webhook_cache_deinit(&cache);
    object_unref(target.owner);
    arena_deinit(&arena);
    return 0;
}

static struct webhook_call *open_call(void)
{
    const struct webhook_call *found;
    uint32_t cursor = 0;

    assert_int_equal(webhook_cache_find(&cache, &request, &found), ERR_PENDING);
    return webhook_cache_next_open(&cache, &cursor);
}

static bool contains(const struct buffer *buffer, const char *text)
{
    return buffer->size > 0 && memmem(buffer->base, buffer->size, text, strlen(text)) != NULL;
}

/* A new call gets this response; its result must contain `text`, or be empty if that is NULL. */
static const struct webhook_call *assert_outcome(
    unsigned code, const char *body, enum webhook_outcome outcome, const char *text)
{
    struct webhook_call *call;

    webhook_cache_deinit(&cache);
    call = open_call();
    webhook_review_decode(&cache, call, bytes_of_string("u"), code, bytes_of_string(body));
    if (call->outcome != outcome ||
        (text == NULL ? call->result.size > 0 : !contains(&call->result, text))) {
        fail_msg("%s: %d %.*s", body, call->outcome, TEXT_OF(buffer_bytes(&call->result)));
    }
    return call;
}

static const char *with_patch(const char *patch)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = 4096};

    assert_int_equal(base64_encode(bytes_of_string(patch), &encoded), ERR_OK);
    return (const char *)text_format(&arena,
        REVIEW("\"allowed\":true,\"patchType\":\"JSONPatch\",\"patch\":\"%.*s\""),
        TEXT_OF(buffer_bytes(&encoded)))
        .base;
}

static void a_request_is_sent_once_and_again_when_anything_in_it_differs(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    struct webhook_call *call = open_call();
    const struct webhook_call *found;

    (void)cmocka_state;
    assert_ptr_equal(open_call(), call);
    assert_int_equal(webhook_review_encode(call, bytes_of_string("u"), NULL, &body), ERR_OK);
    assert_true(text_is(buffer_bytes(&body),
        "{\"kind\":\"AdmissionReview\",\"apiVersion\":"
        "\"admission.k8s.io/v1\",\"request\":{\"uid\":\"u\",\"name\":\"a\"}}"));
    webhook_cache_finish(&cache, call, WEBHOOK_ALLOWED, (struct bytes){0}, (struct bytes){0});
    assert_int_equal(webhook_cache_find(&cache, &request, &found), ERR_OK);
    assert_ptr_equal(found, call);
    request.round = 1;
    (void)open_call();
    target.name = bytes_of_string("other.example.com");
    (void)open_call();
    content = wire_vector_json("{\"name\":\"b\"}", &arena);
    (void)open_call();
    assert_int_equal(cache.open_count, 3);
}

static void a_response_is_checked_as_in_kubernetes(void **cmocka_state)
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

    (void)cmocka_state;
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
    target.type = WEBHOOK_VALIDATING;
    (void)assert_outcome(
        200, with_patch(PATCH), WEBHOOK_FAILED, "validating webhook may not return response.patch");
}

static void a_v1beta1_response_needs_no_kind_uid_or_patch_type(void **cmocka_state)
{
    static const char body[] = "{\"response\":{\"allowed\":true,\"patch\":\"W3t9XQ==\"}}";

    (void)cmocka_state;
    target.is_v1beta1 = true;
    (void)assert_outcome(200, body, WEBHOOK_ALLOWED, "[{}]");
    target.type = WEBHOOK_VALIDATING;
    (void)assert_outcome(200, body, WEBHOOK_ALLOWED, NULL);
}

static void a_recorded_result_holds_nothing_copied_from_a_secret(void **cmocka_state)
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

    (void)cmocka_state;
    request.is_secret = request.is_recorded = true;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct webhook_call *call =
            assert_outcome(cases[i].code, cases[i].body, cases[i].outcome, "");

        assert_false(contains(&call->result, SECRET));
        assert_false(contains(&call->remarks, SECRET));
    }
}

/* The golden body has one mutation, and three calls of which two share their result. */
static void encode_golden_body(struct buffer *body)
{
    AUTO(buffer_deinit) struct buffer record = {.size_max = 4096};
    struct admission_mutation mutation = {.is_webhook = true,
        .by = target.name,
        .resource = builtin_kind(KIND_POD),
        .namespace = bytes_of_string("shop"),
        .name = bytes_of_string("web"),
        .paths = wire_vector_json("[\"/a\",\"/b\"]", &arena)};
    const struct admission_report report = {.first_mutation = &mutation};
    const struct operation operation = {
        .kind = OPERATION_DELETE, .key = object_key_of("", "pods", "shop", "web")};
    struct origin origin = {0};
    const struct webhook_call *found;

    for (request.round = 0; request.round < 4; request.round++) {
        webhook_cache_finish(&cache, open_call(),
            request.round == 2 ? WEBHOOK_DENIED : WEBHOOK_ALLOWED,
            bytes_of_string(request.round == 2 ? "" : PATCH), (struct bytes){0});
        if (request.round < 3) {
            assert_int_equal(webhook_cache_find(&cache, &request, &found), ERR_OK);
        }
    }
    assert_int_equal(webhook_record_encode(&report, &cache, &record), ERR_OK);
    origin.admitted = buffer_bytes(&record);
    assert_int_equal(command_encode(&operation, 1, body), ERR_OK);
    assert_int_equal(origin_encode(&origin, buffer_bytes(body), body), ERR_OK);
}

static struct bytes read_golden_record(struct bytes *out_body)
{
    static uint8_t golden[4096];
    FILE *file = fopen(TESTS_DIR "/golden/body-5-admitted.bin", "rb");
    struct command_reader reader;
    struct operation operation;
    struct origin origin;

    assert_non_null(file);
    *out_body = bytes_of(golden, fread(golden, 1, sizeof golden, file));
    (void)fclose(file);
    command_reader_init_origin(&reader, *out_body);
    assert_true(command_reader_next(&reader, &operation));
    assert_false(command_reader_next(&reader, &operation));
    assert_int_equal(command_reader_end(&reader), ERR_OK);
    assert_int_equal(origin_decode(reader.origin, &origin), ERR_OK);
    return origin.admitted;
}

static void the_golden_record_is_written_and_restores_the_used_calls(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    const struct webhook_record_change *change;
    struct webhook_record_reader reader;
    const struct webhook_call *found;
    struct bytes golden, record = read_golden_record(&golden);

    (void)cmocka_state;
    encode_golden_body(&body);
    assert_true(bytes_are_equal(buffer_bytes(&body), golden));
    webhook_cache_deinit(&cache);
    assert_int_equal(webhook_record_restore(record, &cache), ERR_OK);
    for (request.round = 0; request.round < 3; request.round++) {
        assert_int_equal(webhook_cache_find(&cache, &request, &found), ERR_OK);
        assert_int_equal(found->outcome, request.round == 2 ? WEBHOOK_DENIED : WEBHOOK_ALLOWED);
        assert_int_equal(contains(&found->result, PATCH), request.round != 2);
    }
    assert_int_equal(webhook_cache_find(&cache, &request, &found), ERR_PENDING);
    webhook_record_reader_init(&reader, record);
    assert_true(text_is(webhook_record_next(&reader)->path, "/a"));
    change = webhook_record_next(&reader);
    assert_true(change->is_webhook && bytes_are_equal(change->by, target.name) &&
                text_is(change->path, "/b"));
    assert_null(webhook_record_next(&reader));
    for (size_t size = 1; size < record.size; size++) {
        assert_int_equal(
            webhook_record_restore(bytes_of(record.base, size), &cache), ERR_MALFORMED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_request_is_sent_once_and_again_when_anything_in_it_differs, setup, teardown),
        cmocka_unit_test_setup_teardown(a_response_is_checked_as_in_kubernetes, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_v1beta1_response_needs_no_kind_uid_or_patch_type, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_recorded_result_holds_nothing_copied_from_a_secret, setup, teardown),
        cmocka_unit_test_setup_teardown(
            the_golden_record_is_written_and_restores_the_used_calls, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
