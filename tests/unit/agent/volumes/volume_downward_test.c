/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/volume_downward.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/doc_json.h"
#include "support/yaml_doc.h"

#define POD                                                                                        \
    "{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"u\","                             \
    "\"labels\":{\"b\":\"2\",\"a\":\"one \\\"1\\\"\\n\"},\"annotations\":{\"k.io/x\":\"y\"}},"     \
    "\"spec\":{\"containers\":[{\"name\":\"c\",\"resources\":{\"limits\":{\"cpu\":\"1500m\","      \
    "\"memory\":\"64Mi\"}}}]}}"

static struct arena arena;
static struct error error;

static const struct host_facts host = {.cpu_millis = 2000, .memory = 1 << 30, .disk = 1 << 20};

static enum err item(const char *json, struct bytes *out_content)
{
    struct doc pod;
    struct doc doc;

    assert_int_equal(doc_json_decode(bytes_of_string(POD), &arena, &pod, &error), ERR_OK);
    assert_int_equal(doc_json_decode(bytes_of_string(json), &arena, &doc, &error), ERR_OK);
    return volume_downward_item(&pod, &doc, &host, &arena, out_content, &error);
}

static void assert_field(const char *path, const char *expected)
{
    char json[256];
    struct bytes content;

    snprintf(json, sizeof json, "{\"fieldRef\":{\"fieldPath\":\"%s\"}}", path);
    assert_int_equal(item(json, &content), ERR_OK);
    assert_int_equal(content.size, strlen(expected));
    assert_memory_equal(
        content.base == NULL ? (const void *)"" : content.base, expected, content.size);
}

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    arena_init(&arena, 1 << 20);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    arena_deinit(&arena);
    return 0;
}

static void fields_of_the_pod_are_written(void **cmocka_state)
{
    (void)cmocka_state;
    assert_field("metadata.name", "p");
    assert_field("metadata.namespace", "n");
    assert_field("metadata.uid", "u");
    assert_field("metadata.labels", "a=\"one \\\"1\\\"\\n\"\nb=\"2\"");
    assert_field("metadata.annotations", "k.io/x=\"y\"");
    assert_field("metadata.labels['b']", "2");
    assert_field("metadata.annotations['k.io/x']", "y");
    assert_field("metadata.labels['none']", "");
}

static void resources_are_rounded_up_to_their_divisor(void **cmocka_state)
{
    struct bytes content;
    (void)cmocka_state;

    assert_int_equal(
        item("{\"resourceFieldRef\":{\"containerName\":\"c\",\"resource\":\"limits.cpu\"}}",
            &content),
        ERR_OK);
    assert_memory_equal(content.base, "2", 1);
    assert_int_equal(
        item("{\"resourceFieldRef\":{\"containerName\":\"c\",\"resource\":\"limits.cpu\","
             "\"divisor\":\"1m\"}}",
            &content),
        ERR_OK);
    assert_int_equal(content.size, 4);
    assert_memory_equal(content.base, "1500", 4);
    assert_int_equal(
        item("{\"resourceFieldRef\":{\"containerName\":\"c\",\"resource\":\"limits.memory\","
             "\"divisor\":\"1Mi\"}}",
            &content),
        ERR_OK);
    assert_memory_equal(content.base, "64", 2);
}

static void the_limit_of_the_pod_comes_before_that_of_the_node(void **cmocka_state)
{
    static const char text[] = "{\"spec\":{\"resources\":{\"limits\":{\"memory\":\"64Mi\"}}}}";
    struct doc pod, container = doc_object();
    struct quantity value;
    (void)cmocka_state;

    assert_int_equal(doc_json_decode(bytes_of_string(text), &arena, &pod, &error), ERR_OK);
    assert_int_equal(
        volume_downward_resource(&pod, &container, bytes_of_string("limits.memory"), &host, &value),
        ERR_OK);
    assert_int_equal(quantity_units(&value), 64 << 20);
}

static void a_limit_of_zero_counts_as_unset(void **cmocka_state)
{
    const struct doc *pod = yaml_doc("spec: {resources: {limits: {memory: 64Mi}}}");
    const struct doc *container =
        yaml_doc("resources: {limits: {memory: '0', ephemeral-storage: '0'}}");
    struct quantity value;
    (void)cmocka_state;

    assert_int_equal(
        volume_downward_resource(pod, container, bytes_of_string("limits.memory"), &host, &value),
        ERR_OK);
    assert_int_equal(quantity_units(&value), 64 << 20);
    assert_int_equal(volume_downward_resource(pod, container,
                         bytes_of_string("limits.ephemeral-storage"), &host, &value),
        ERR_OK);
    assert_int_equal(quantity_units(&value), 1 << 20);
}

static void what_is_not_there_is_said(void **cmocka_state)
{
    struct bytes content;
    (void)cmocka_state;

    assert_int_equal(
        item("{\"fieldRef\":{\"fieldPath\":\"spec.nodeName\"}}", &content), ERR_UNSUPPORTED);
    assert_string_equal(error.text, "unsupported fieldPath: spec.nodeName");
    assert_int_equal(item("{}", &content), ERR_UNSUPPORTED);
    assert_int_equal(
        item("{\"resourceFieldRef\":{\"containerName\":\"none\",\"resource\":\"limits.cpu\"}}",
            &content),
        ERR_UNSUPPORTED);
    assert_string_equal(error.text, "container none has no resource \"limits.cpu\"");
    assert_int_equal(
        item("{\"resourceFieldRef\":{\"containerName\":\"d\",\"resource\":\"x\"}}", &content),
        ERR_UNSUPPORTED);
}

static void what_a_container_does_not_say_is_what_the_node_has(void **cmocka_state)
{
    static const struct {
        const char *resource;
        const char *expected;
    } cases[] = {{"limits.ephemeral-storage", "1048576"}, {"requests.cpu", "0"}};
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char json[256];
        struct bytes content;

        snprintf(json, sizeof json,
            "{\"resourceFieldRef\":{\"containerName\":\"c\",\"resource\":\"%s\"}}",
            cases[i].resource);
        assert_int_equal(item(json, &content), ERR_OK);
        assert_int_equal(content.size, strlen(cases[i].expected));
        assert_memory_equal(content.base, cases[i].expected, content.size);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_limit_of_zero_counts_as_unset),
        cmocka_unit_test_setup_teardown(
            what_a_container_does_not_say_is_what_the_node_has, set_up, tear_down),
        cmocka_unit_test_setup_teardown(fields_of_the_pod_are_written, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            resources_are_rounded_up_to_their_divisor, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_not_there_is_said, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            the_limit_of_the_pod_comes_before_that_of_the_node, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
