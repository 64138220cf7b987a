/* SPDX-License-Identifier: Apache-2.0 */
#include "api/mirror/source_audit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text.h"
#include "support/yaml_doc.h"

static struct doc decode(const char *verb, const char *uri, int code, const char *rest)
{
    struct bytes text = text_format(yaml_doc_arena(),
        "{\"kind\":\"EventList\",\"apiVersion\":\"audit.k8s.io/"
        "v1\",\"items\":[{\"stage\":\"ResponseComplete\","
        "\"stageTimestamp\":\"1970-01-01T00:00:01.500000Z\",\"userAgent\":\"helm/"
        "4\",\"user\":{\"username\":\"ann\"},"
        "\"verb\":\"%s\",\"requestURI\":\"%s\",\"responseStatus\":{\"code\":%d},%s}]}",
        verb, uri, code, rest);
    struct doc records;

    assert_int_equal(source_audit_decode(text, yaml_doc_arena(), &records), ERR_OK);
    return records;
}

#define SECRET "\"objectRef\":{\"resource\":\"secrets\",\"namespace\":\"shop\"}"

static void only_the_name_and_the_revision_of_a_body_are_kept(void **cmocka_state)
{
    struct doc records = decode("create", "/a", 201,
        SECRET ",\"impersonatedUser\":{\"username\":\"bob\"},"
               "\"responseObject\":{\"metadata\":{\"name\":\"a\",\"resourceVersion\":\"7\"},"
               "\"data\":{\"a\":\"aHVudGVy\"}}");

    (void)cmocka_state;
    yaml_doc_assert(&records,
        "[{key: /secrets/shop/a, change: create, time: 1500, revision: 7, user: bob, "
        "impersonator: ann, agent: helm/4, manager: helm, verb: create}]");
}

static void what_changed_nothing_is_left_out(void **cmocka_state)
{
    struct doc records;

    (void)cmocka_state;
    assert_int_equal(decode("get", "/a", 200, SECRET).count, 0);
    assert_int_equal(decode("update", "/a", 409, SECRET).count, 0);
    assert_int_equal(decode("update", "/a?dryRun=All", 200, SECRET).count, 0);
    assert_int_equal(
        decode("create", "/a", 201, "\"objectRef\":{\"subresource\":\"token\"}").count, 0);
    assert_int_equal(
        source_audit_decode(bytes_of_string("{}"), yaml_doc_arena(), &records), ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_name_and_the_revision_of_a_body_are_kept),
        cmocka_unit_test(what_changed_nothing_is_left_out),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
