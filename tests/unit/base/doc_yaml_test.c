/* SPDX-License-Identifier: Apache-2.0 */
#include "base/doc_yaml.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/yaml_source.h"
#include "support/alloc_fault.h"
#include "support/doc_property.h"

#define SIZE_LIMIT (16 << 20)

static void assert_is_json(const struct doc *doc, const char *expected)
{
    AUTO(buffer_deinit) struct buffer buffer = {.size_max = SIZE_LIMIT};

    doc_property_check(doc);
    assert_int_equal(doc_json_encode(doc, DOC_JSON_COMPACT, &buffer), ERR_OK);
    assert_int_equal(buffer_append(&buffer, "", 1), ERR_OK);
    assert_string_equal((const char *)buffer.base, expected);
}

static void assert_decodes_to(const char *text, const char *expected)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    struct error error = {0};
    struct doc doc = {0};

    if (doc_yaml_decode(bytes_of_string(text), &arena, &doc, &error) != ERR_OK) {
        fail_msg("%s: %s", text, error.text);
    }
    assert_int_equal(error.code, ERR_OK);
    assert_is_json(&doc, expected);
}

static void assert_refused(const char *text, enum err expected, const char *message)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    struct error error = {0};
    struct doc doc;

    assert_int_equal(doc_yaml_decode(bytes_of_string(text), &arena, &doc, &error), expected);
    assert_int_equal(error.code, expected);
    assert_string_equal(error.text, message);
    assert_int_equal(doc_yaml_decode(bytes_of_string(text), &arena, &doc, NULL), expected);
}

static void a_manifest_becomes_json(void **cmocka_state)
{
    (void)cmocka_state;
    assert_decodes_to("# a comment\n"
                      "apiVersion: v1\n"
                      "metadata:\n"
                      "  name: web\n"
                      "  annotations: {a: \"1\", b: 'true', c: yes, d: 2024-01-01}\n"
                      "spec:\n"
                      "  containers:\n"
                      "  - name: c\n"
                      "    args: [--port, 0x50, 0o17, 1.5, ~, ]\n"
                      "    script: |\n"
                      "      one\n"
                      "      two\n"
                      "    folded: >-\n"
                      "      one\n"
                      "      two\n",
        "{\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"web\",\"annotations\":{\"a\":\"1\","
        "\"b\":\"true\",\"c\":true,\"d\":\"2024-01-01\"}},\"spec\":{\"containers\":[{\"name\":"
        "\"c\","
        "\"args\":[\"--port\",80,15,1.5,null],\"script\":\"one\\ntwo\\n\","
        "\"folded\":\"one two\"}]}}");
    assert_decodes_to("", "null");
    assert_decodes_to("# nothing\n", "null");
    assert_decodes_to("{\"json\": [1, 18446744073709551615, \"\\u00e9\"]}",
        "{\"json\":[1,18446744073709551615,\"\xc3\xa9\"]}");
}

static void keys_become_texts(void **cmocka_state)
{
    (void)cmocka_state;
    assert_decodes_to("{1: a, 0x10: b, on: c, 1.50: d, '2': e}",
        "{\"1\":\"a\",\"16\":\"b\",\"true\":\"c\",\"1.50\":\"d\",\"2\":\"e\"}");
}

static void anchors_aliases_and_merges_are_followed(void **cmocka_state)
{
    (void)cmocka_state;
    assert_decodes_to("a: &a {x: 1, w: [2]}\nb: *a\nc: &s text\n*s : *s\n",
        "{\"a\":{\"x\":1,\"w\":[2]},\"b\":{\"x\":1,\"w\":[2]},\"c\":\"text\",\"text\":\"text\"}");
    assert_decodes_to("a: &a {x: 1, w: 2}\nb: {<<: *a, w: 3, z: 4}\nc: {w: 5, <<: *a}\n",
        "{\"a\":{\"x\":1,\"w\":2},\"b\":{\"w\":3,\"z\":4,\"x\":1},\"c\":{\"w\":5,\"x\":1}}");
    assert_decodes_to("{<<: [{x: 1}, {x: 2, w: 3}], z: 4}", "{\"z\":4,\"x\":1,\"w\":3}");
    assert_decodes_to("{\"<<\": 1}", "{\"<<\":1}");
    assert_decodes_to("[&a 1, *a, &a 2, *a]", "[1,1,2,2]");
}

static void tags_of_the_core_are_followed(void **cmocka_state)
{
    (void)cmocka_state;
    assert_decodes_to("[!!str 1, !!int \"0x10\", !!float 2, !!bool \"on\", !!null ~, ! 5, "
                      "!!map {a: !!seq [1]}]",
        "[\"1\",16,2,true,null,\"5\",{\"a\":[1]}]");
    assert_decodes_to("a: !!binary aGk=\nb: !mine x\nc: !!binary |\n  aG\n  k=\nd: !set {e: 1}\n",
        "{\"a\":\"hi\",\"b\":\"x\",\"c\":\"hi\",\"d\":{\"e\":1}}");
}

static void whole_numbers_are_integers_however_written(void **cmocka_state)
{
    (void)cmocka_state;
    assert_decodes_to(
        "[1.00068e+09, 3.0, -0x10, 1.5, 1e300, 9.3e18]", "[1000680000,3,-16,1.5,1e+300,9.3e+18]");
}

static void files_are_read_as_people_save_them(void **cmocka_state)
{
    (void)cmocka_state;
    assert_decodes_to("\xef\xbb\xbf"
                      "a: 1\r\n---\r\n",
        "{\"a\":1}");
    assert_decodes_to("a: 1\n---\n# the end\n---\n", "{\"a\":1}");
    assert_decodes_to("a: \"it\\'s\"\nb: 'x\\'\nc: \"\\\\'\\'\"\n",
        "{\"a\":\"it's\",\"b\":\"x\\\\\",\"c\":\"\\\\''\"}");
    assert_refused(
        "a: \"\\q\"\n", ERR_MALFORMED, "line 1 column 5: found unknown escape character at a");
    assert_refused("a: 1\n---\nb: 1\n", ERR_MALFORMED, "more than one YAML document");
}

static void bad_input_is_refused_with_its_place(void **cmocka_state)
{
    (void)cmocka_state;
    assert_refused(
        "a: 1\nb:\n  c: 1\n  c: 2\n", ERR_DUPLICATE, "line 4 column 3: duplicate key at b.c");
    assert_refused("{1: a, \"1\": b}", ERR_DUPLICATE, "line 1 column 8: duplicate key at 1");
    assert_refused("a: 1\n b: 2\n", ERR_MALFORMED,
        "line 2 column 3: mapping values are not allowed in this context");
    assert_refused(
        "[1, 2", ERR_MALFORMED, "line 2 column 1: did not find expected ',' or ']' at [2]");
    assert_refused("a: !!binary a\n", ERR_MALFORMED,
        "line 1 column 4: !!binary is not base64-encoded text at a");
    assert_refused("!!int x\n", ERR_MALFORMED, "line 1 column 1: the value does not match its tag");
    assert_refused(
        "a: .inf\n", ERR_UNSUPPORTED, "line 1 column 4: infinity and NaN are not supported at a");
    assert_refused("{[a]: b}", ERR_UNSUPPORTED, "line 1 column 2: a key must be a string");
    assert_refused("~: b", ERR_UNSUPPORTED, "line 1 column 1: null cannot be a key");
    assert_refused(
        "[&a 1, {*a : 2}]", ERR_UNSUPPORTED, "line 1 column 9: a key must be a string at [1]");
    assert_refused("a: *b\n", ERR_MALFORMED, "line 1 column 4: unknown anchor at a");
    assert_refused(
        "a: &a [*a]\n", ERR_MALFORMED, "line 1 column 8: an alias inside its own anchor at a[0]");
    assert_refused("{<<: 5}", ERR_MALFORMED, "line 1 column 7: a merge key requires mappings");
    assert_refused("{<<: {}, <<: {}}", ERR_DUPLICATE, "line 1 column 10: duplicate key at <<");
    assert_refused("1\n--- 2\n", ERR_MALFORMED, "more than one YAML document");
    assert_refused("a: \"\xc3\"", ERR_MALFORMED, "byte 4 of the YAML is not UTF-8");
    assert_refused("\"\\ud800\"", ERR_MALFORMED,
        "line 1 column 4: found invalid Unicode character escape code");
}

static void aliases_do_not_multiply_without_end(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = SIZE_LIMIT};

    (void)cmocka_state;
    assert_int_equal(buffer_append(&text, "- &a0 [x, x]\n", 13), ERR_OK);
    for (char c = '1'; c <= '9'; c++) {
        char line[] = "- &a1 [*a0, *a0, *a0, *a0, *a0, *a0, *a0, *a0, *a0]\n";

        for (char *at = line; *at != '\0'; at++) {
            *at = *at == '1' ? c : *at == '0' ? (char)(c - 1) : *at;
        }
        assert_int_equal(buffer_append(&text, line, sizeof line - 1), ERR_OK);
    }
    assert_int_equal(buffer_append(&text, "", 1), ERR_OK);
    assert_refused((const char *)text.base, ERR_TOO_BIG,
        "line 6 column 23: aliases expand to too many values (limit: 100000) at [5][3]");
}

static void aliases_do_not_nest_too_deeply(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = SIZE_LIMIT};
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    struct doc doc;

    (void)cmocka_state;
    assert_int_equal(buffer_append(&text, "- &a ", 5), ERR_OK);
    for (int i = 0; i < 80; i++) {
        assert_int_equal(buffer_append(&text, "[", 1), ERR_OK);
    }
    for (int i = 0; i < 80; i++) {
        assert_int_equal(buffer_append(&text, "]", 1), ERR_OK);
    }
    assert_int_equal(buffer_append(&text, "\n- ", 3), ERR_OK);
    for (int i = 0; i < 80; i++) {
        assert_int_equal(buffer_append(&text, "[", 1), ERR_OK);
    }
    assert_int_equal(buffer_append(&text, "*a", 2), ERR_OK);
    assert_int_equal(doc_yaml_decode(buffer_bytes(&text), &arena, &doc, NULL), ERR_TOO_DEEP);
}

static void the_number_of_anchors_is_bounded(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = SIZE_LIMIT};
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    struct doc doc;

    (void)cmocka_state;
    for (int i = 0; i <= DOC_YAML_ANCHORS_MAX; i++) {
        assert_int_equal(buffer_append(&text, "- &a x\n", 7), ERR_OK);
    }
    assert_int_equal(doc_yaml_decode(buffer_bytes(&text), &arena, &doc, NULL), ERR_TOO_BIG);
}

static void the_number_of_tag_lines_is_bounded(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = SIZE_LIMIT};
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    enum err err = ERR_OK;
    int count = 0;
    struct doc doc;

    (void)cmocka_state;
    while (err == ERR_OK) {
        char line[32];
        int size = snprintf(line, sizeof line, "%%TAG !a%d! tag:x,\n", count);

        assert_int_equal(buffer_append(&text, line, (size_t)size), ERR_OK);
        assert_int_equal(buffer_append(&text, "--- 1", 5), ERR_OK);
        err = doc_yaml_decode(buffer_bytes(&text), &arena, &doc, NULL);
        text.size -= 5;
        count++;
    }
    assert_int_equal(err, ERR_TOO_BIG);
    assert_int_equal(count, YAML_SOURCE_TAG_LINES_MAX + 1);
    assert_decodes_to("a: \"%TAG\"\n", "{\"a\":\"%TAG\"}");
}

static void documents_come_one_after_the_other(void **cmocka_state)
{
    static const char text[] = "---\na: &x 1\n---\n# empty\n---\n- 2\n...\n---\nb: *x\n---\n3\n";
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    AUTO(doc_yaml_destroy) struct doc_yaml *yaml = NULL;
    struct error error = {0};
    struct doc doc;

    (void)cmocka_state;
    assert_int_equal(doc_yaml_create(bytes_of_string(text), &yaml, &error), ERR_OK);
    assert_int_equal(doc_yaml_next(yaml, &arena, &doc, &error), ERR_OK);
    assert_is_json(&doc, "{\"a\":1}");
    assert_int_equal(doc_yaml_next(yaml, &arena, &doc, &error), ERR_OK);
    assert_is_json(&doc, "null");
    assert_int_equal(doc_yaml_next(yaml, &arena, &doc, &error), ERR_OK);
    assert_is_json(&doc, "[2]");
    /* Anchors end with their document; after an error nothing more is read. */
    assert_int_equal(doc_yaml_next(yaml, &arena, &doc, &error), ERR_MALFORMED);
    assert_string_equal(error.text, "line 9 column 4: unknown anchor at b");
    assert_int_equal(doc_yaml_next(yaml, &arena, &doc, &error), ERR_MALFORMED);
    doc_yaml_destroy(&yaml);
    assert_null(yaml);
    assert_int_equal(doc_yaml_create(bytes_of_string("1"), &yaml, NULL), ERR_OK);
    assert_int_equal(doc_yaml_next(yaml, &arena, &doc, NULL), ERR_OK);
    assert_int_equal(doc_yaml_next(yaml, &arena, &doc, NULL), ERR_NOT_FOUND);
    assert_int_equal(doc_yaml_next(yaml, &arena, &doc, NULL), ERR_NOT_FOUND);
}

static void a_document_is_written_as_people_write_it(void **cmocka_state)
{
    static const char json[] =
        "{\"apiVersion\":\"v1\",\"items\":[{\"name\":\"a\",\"args\":[],\"env\":{}},[1,[2]]],"
        "\"quoted\":[\"true\",\"1\",\"\",\"no\",\"2024-01-01T00:00:00Z\",\"1:20\",\"~\",\" x\","
        "\"a: b\",\"# x\",\"- x\"],\"plain\":[\"nginx:1.25\",\"10.0.0.1\",\"a b\",\"\xc3\xa9\"],"
        "\"block\":\"one\\n  two\\n\",\"escaped\":\"a\\u0000b\\ttab "
        "\\n\",\"yes\":null,\"float\":1.5}";
    static const char expected[] = "apiVersion: v1\n"
                                   "items:\n"
                                   "- name: a\n"
                                   "  args: []\n"
                                   "  env: {}\n"
                                   "- - 1\n"
                                   "  - - 2\n"
                                   "quoted:\n"
                                   "- \"true\"\n"
                                   "- \"1\"\n"
                                   "- \"\"\n"
                                   "- \"no\"\n"
                                   "- \"2024-01-01T00:00:00Z\"\n"
                                   "- \"1:20\"\n"
                                   "- \"~\"\n"
                                   "- ' x'\n"
                                   "- 'a: b'\n"
                                   "- '# x'\n"
                                   "- '- x'\n"
                                   "plain:\n"
                                   "- nginx:1.25\n"
                                   "- 10.0.0.1\n"
                                   "- a b\n"
                                   "- \xc3\xa9\n"
                                   "block: |\n"
                                   "  one\n"
                                   "    two\n"
                                   "escaped: \"a\\0b\\ttab \\n\"\n"
                                   "\"yes\": null\n"
                                   "float: 1.5\n";
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    AUTO(buffer_deinit) struct buffer buffer = {.size_max = SIZE_LIMIT};
    AUTO(buffer_deinit) struct buffer small = {.size_max = 100};
    struct doc doc;
    struct doc bad = doc_string(bytes_of("\xff", 1));

    (void)cmocka_state;
    assert_int_equal(doc_json_decode(bytes_of_string(json), &arena, &doc, NULL), ERR_OK);
    doc_property_check(&doc);
    assert_int_equal(doc_yaml_encode(&doc, &buffer), ERR_OK);
    assert_int_equal(buffer_append(&buffer, "", 1), ERR_OK);
    assert_string_equal((const char *)buffer.base, expected);
    assert_int_equal(doc_yaml_encode(&doc, &small), ERR_TOO_BIG);
    assert_int_equal(doc_yaml_encode(&bad, &buffer), ERR_INVALID);
}

static void every_failing_allocation_is_reported(void **cmocka_state)
{
    static const char text[] = "a: &a {x: 1}\nb: {<<: *a, c: text}\nd: [*a]\n";
    bool has_failed = true;
    enum err err;

    (void)cmocka_state;
    for (long count = 0; has_failed; count++) {
        AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
        AUTO(buffer_deinit) struct buffer buffer = {.size_max = SIZE_LIMIT};
        struct doc doc;

        alloc_fault_after(count);
        err = doc_yaml_decode(bytes_of_string(text), &arena, &doc, NULL);
        if (err == ERR_OK) {
            err = doc_yaml_encode(&doc, &buffer);
        }
        has_failed = alloc_fault_end();
        assert_int_equal(err, has_failed ? ERR_NO_MEMORY : ERR_OK);
    }
    err = ERR_TOO_BIG;
    for (size_t size_max = 0; err != ERR_OK; size_max++) {
        AUTO(arena_deinit) struct arena arena = {.size_max = size_max};
        struct doc doc;

        err = doc_yaml_decode(bytes_of_string(text), &arena, &doc, NULL);
        assert_true(err == ERR_OK || err == ERR_TOO_BIG);
    }
}

static void keys_may_occur_twice_where_that_is_allowed(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    struct doc duplicates = doc_array();
    struct doc doc;
    (void)cmocka_state;

    assert_int_equal(doc_yaml_decode_loose(bytes_of_string("a: 1\nb:\n  c: 1\n  c: 2\n"), &arena,
                         &doc, &duplicates, NULL),
        ERR_OK);
    assert_int_equal(doc_lookup(&doc, "b.c")->integer, 2);
    assert_int_equal(duplicates.count, 1);
    assert_true(bytes_are_equal(
        doc_bytes(doc_lookup(&duplicates.elements[0], "path")), bytes_of_string("b.c")));
    assert_int_equal(
        doc_yaml_line((uint32_t)doc_lookup(&duplicates.elements[0], "mark")->integer), 4);
}

static void no_bytes_at_all_are_no_document(void **cmocka_state)
{
    struct arena arena;
    struct doc doc = doc_bool(true);
    (void)cmocka_state;

    arena_init(&arena, 1 << 16);
    assert_int_equal(doc_yaml_decode(bytes_of(NULL, 0), &arena, &doc, NULL), ERR_OK);
    assert_int_equal(doc.type, DOC_NULL);
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_manifest_becomes_json),
        cmocka_unit_test(keys_become_texts),
        cmocka_unit_test(anchors_aliases_and_merges_are_followed),
        cmocka_unit_test(tags_of_the_core_are_followed),
        cmocka_unit_test(whole_numbers_are_integers_however_written),
        cmocka_unit_test(files_are_read_as_people_save_them),
        cmocka_unit_test(bad_input_is_refused_with_its_place),
        cmocka_unit_test(aliases_do_not_multiply_without_end),
        cmocka_unit_test(aliases_do_not_nest_too_deeply),
        cmocka_unit_test(the_number_of_anchors_is_bounded),
        cmocka_unit_test(the_number_of_tag_lines_is_bounded),
        cmocka_unit_test(documents_come_one_after_the_other),
        cmocka_unit_test(a_document_is_written_as_people_write_it),
        cmocka_unit_test(every_failing_allocation_is_reported),
        cmocka_unit_test(keys_may_occur_twice_where_that_is_allowed),
        cmocka_unit_test(no_bytes_at_all_are_no_document),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
