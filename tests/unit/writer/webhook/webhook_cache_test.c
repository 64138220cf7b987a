/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/webhook/webhook_cache.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "support/call_rig.h"
#include "support/wire_vector.h"
#include "unit/unit.h"
#include "writer/webhook/webhook_review.h"

TEST_WITH(
    a_request_is_sent_once_and_again_when_anything_in_it_differs, call_rig_setup, call_rig_teardown)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    struct webhook_call *call = call_rig_open();
    const struct webhook_call *found;

    assert_ptr_equal(call_rig_open(), call);
    assert_int_equal(webhook_review_encode(call, bytes_of_string("u"), NULL, &body), ERR_OK);
    assert_true(text_is(buffer_bytes(&body),
        "{\"kind\":\"AdmissionReview\",\"apiVersion\":"
        "\"admission.k8s.io/v1\",\"request\":{\"uid\":\"u\",\"name\":\"a\"}}"));
    webhook_cache_finish(
        &call_rig.cache, call, WEBHOOK_ALLOWED, (struct bytes){0}, (struct bytes){0});
    assert_int_equal(webhook_cache_find(&call_rig.cache, &call_rig.request, &found), ERR_OK);
    assert_ptr_equal(found, call);
    call_rig.request.round = 1;
    (void)call_rig_open();
    call_rig.target.name = bytes_of_string("other.example.com");
    (void)call_rig_open();
    call_rig.content = wire_vector_json("{\"name\":\"b\"}", &call_rig.arena);
    (void)call_rig_open();
    assert_int_equal(call_rig.cache.open_count, 3);
}

TEST_WITH(configurations_with_one_revision_share_no_result, call_rig_setup, call_rig_teardown)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {1}, body[] = {0x80};
    struct webhook_target other = call_rig.target;
    const struct webhook_call *found;

    other.owner = object_create(&(struct object_parts){.key = bytes_of("\0r\0\0o", 5),
        .uid = uid,
        .created_revision = 7,
        .revision = 7,
        .body = bytes_of(body, sizeof body)});
    webhook_cache_finish(
        &call_rig.cache, call_rig_open(), WEBHOOK_ALLOWED, (struct bytes){0}, (struct bytes){0});
    call_rig.request.target = &other;
    webhook_cache_finish(
        &call_rig.cache, call_rig_open(), WEBHOOK_DENIED, (struct bytes){0}, (struct bytes){0});
    assert_int_equal(webhook_cache_find(&call_rig.cache, &call_rig.request, &found), ERR_OK);
    assert_int_equal(found->outcome, WEBHOOK_DENIED);
    call_rig.request.target = &call_rig.target;
    assert_int_equal(webhook_cache_find(&call_rig.cache, &call_rig.request, &found), ERR_OK);
    assert_int_equal(found->outcome, WEBHOOK_ALLOWED);
    object_unref(other.owner);
}
