/* SPDX-License-Identifier: Apache-2.0 */
#include "base/doc_json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/auto.h"
#include "support/alloc_fault.h"
#include "support/doc_property.h"

#define SIZE_LIMIT (16 << 20)

static struct doc decode(const char *text, struct arena *arena)
{
    struct error error = {0};
    struct doc doc = {0};
    enum err err = doc_json_decode(bytes_of_string(text), arena, &doc, &error);

    if (err != ERR_OK) {
        print_error("%s: %s\n", text, error.text);
    }
    assert_int_equal(err, ERR_OK);
    doc_property_check(&doc);
    return doc;
}

static void assert_encoded(const struct doc *doc, enum doc_json_form form, const char *expected)
{
    AUTO(buffer_deinit) struct buffer buffer = {.size_max = SIZE_LIMIT};

    assert_int_equal(doc_json_encode(doc, form, &buffer), ERR_OK);
    assert_int_equal(buffer_append(&buffer, "", 1), ERR_OK);
    assert_string_equal((const char *)buffer.base, expected);
}

static void assert_decodes_to(const char *text, const char *expected)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    struct doc doc = decode(text, &arena);

    assert_encoded(&doc, DOC_JSON_COMPACT, expected);
}

static void assert_refused(const char *text, size_t size, enum err expected, const char *message)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    struct error error = {0};
    struct doc doc;

    assert_int_equal(doc_json_decode(bytes_of(text, size), &arena, &doc, &error), expected);
    assert_int_equal(error.code, expected);
    assert_string_equal(error.text, message);
    assert_int_equal(doc_json_decode(bytes_of(text, size), &arena, &doc, NULL), expected);
}

static void every_kind_of_value_is_read(void **cmocka_state)
{
    (void)cmocka_state;
    assert_decodes_to(" null ", "null");
    assert_decodes_to("[ ]", "[]");
    assert_decodes_to("{\n}", "{}");
    assert_decodes_to("[true,\tfalse,\r\nnull,\"x\",1,[{}]]", "[true,false,null,\"x\",1,[{}]]");
    assert_decodes_to("{\"b\" : 1 , \"a\" : {\"c\":[1,2]}}", "{\"b\":1,\"a\":{\"c\":[1,2]}}");
}

static void integers_of_64_bits_are_exact(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    static const char text[] = "[0,-0,1,-1,9007199254740993,9223372036854775807,"
                               "-9223372036854775808,9223372036854775808,18446744073709551615]";
    struct doc doc = decode(text, &arena);

    (void)cmocka_state;
    assert_int_equal(doc.elements[5].type, DOC_INT);
    assert_true(doc.elements[5].integer == INT64_MAX);
    assert_true(doc.elements[6].integer == INT64_MIN);
    assert_int_equal(doc.elements[7].type, DOC_UINT);
    assert_true(doc.elements[8].natural == UINT64_MAX);
    assert_encoded(&doc, DOC_JSON_COMPACT,
        "[0,0,1,-1,9007199254740993,9223372036854775807,"
        "-9223372036854775808,9223372036854775808,18446744073709551615]");
}

static void other_numbers_are_floats_and_stay_so(void **cmocka_state)
{
    (void)cmocka_state;
    assert_decodes_to("[1.0,1e2,1E-2,0.1,-0.0,1.5e+300,5e-324,1e-400]",
        "[1.0,100.0,0.01,0.1,-0.0,1.5e+300,5e-324,0.0]");
    assert_decodes_to("[18446744073709551616,-9223372036854775809]",
        "[1.8446744073709552e+19,-9.223372036854776e+18]");
    assert_decodes_to("[0.30000000000000004,2.2250738585072014e-308,1.7976931348623157e308]",
        "[0.30000000000000004,2.2250738585072014e-308,1.7976931348623157e+308]");
}

static void strings_keep_every_character(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    struct doc doc;

    (void)cmocka_state;
    assert_decodes_to(
        "\"\\\"\\\\\\/\\b\\f\\n\\r\\t\\u001f\\u007f\"", "\"\\\"\\\\/\\b\\f\\n\\r\\t\\u001f\x7f\"");
    assert_decodes_to("\"\\ud800\"", "\"\xef\xbf\xbd\"");
    assert_decodes_to("\"\\udc00\\ud800\\u0041\"", "\"\xef\xbf\xbd\xef\xbf\xbd"
                                                   "A\"");
    assert_decodes_to("\"\\u00e9\\u20ac\\ud83d\\ude00\\uFFFF\"",
        "\"\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80\xef\xbf\xbf\"");
    assert_decodes_to("\"long plain text before \\\\ and after it\"",
        "\"long plain text before \\\\ and after it\"");
    doc = decode("\"a\\u0000b\"", &arena);
    assert_int_equal(doc.count, 3);
    assert_memory_equal(doc.text, "a\0b", 3);
    assert_encoded(&doc, DOC_JSON_COMPACT, "\"a\\u0000b\"");
}

static void errors_name_their_place(void **cmocka_state)
{
    static const struct {
        const char *text;
        enum err err;
        const char *message;
    } cases[] = {
        {"", ERR_MALFORMED, "line 1 column 1: unexpected end"},
        {"  \n ", ERR_MALFORMED, "line 2 column 2: unexpected end"},
        {"{\"a\":\n  {\"b\": [1, x]}}", ERR_MALFORMED,
            "line 2 column 13: a value is expected at a.b[1]"},
        {"{\"a\":1,\n\"b\":2,\"a\":3}", ERR_DUPLICATE, "line 2 column 7: duplicate key at a"},
        {"{\"o\":{\"a\":1,\"\\u0061\":3}}", ERR_DUPLICATE,
            "line 1 column 13: duplicate key at o.a"},
        {"[1,2", ERR_MALFORMED, "line 1 column 5: unexpected end at [2]"},
        {"[1 2]", ERR_MALFORMED, "line 1 column 4: a comma or ] is expected at [1]"},
        {"{\"a\" 1}", ERR_MALFORMED, "line 1 column 6: a colon is expected at a"},
        {"{\"a\":1,}", ERR_MALFORMED, "line 1 column 8: a key is expected"},
        {"{a:1}", ERR_MALFORMED, "line 1 column 2: a key is expected"},
        {"[1,]", ERR_MALFORMED, "line 1 column 4: a value is expected at [1]"},
        {"[1}", ERR_MALFORMED, "line 1 column 3: a comma or ] is expected at [1]"},
        {"{\"a\":1]", ERR_MALFORMED, "line 1 column 7: a comma or } is expected"},
        {"1 2", ERR_MALFORMED, "line 1 column 3: unexpected data after the value"},
        {"nul", ERR_MALFORMED, "line 1 column 1: unknown word"},
        {"trux", ERR_MALFORMED, "line 1 column 1: unknown word"},
        {"01", ERR_MALFORMED, "line 1 column 2: bad number"},
        {"-", ERR_MALFORMED, "line 1 column 2: bad number"},
        {"1.", ERR_MALFORMED, "line 1 column 3: bad number"},
        {"1e+", ERR_MALFORMED, "line 1 column 4: bad number"},
        {"+1", ERR_MALFORMED, "line 1 column 1: a value is expected"},
        {".5", ERR_MALFORMED, "line 1 column 1: a value is expected"},
        {"NaN", ERR_MALFORMED, "line 1 column 1: a value is expected"},
        {"[1e309]", ERR_MALFORMED, "line 1 column 2: number out of range at [0]"},
        {"\"abc", ERR_MALFORMED, "line 1 column 1: unterminated string"},
        {"\"abc\\\"", ERR_MALFORMED, "line 1 column 1: unterminated string"},
        {"\"abc\\", ERR_MALFORMED, "line 1 column 1: unterminated string"},
        {"\"a\nb\"", ERR_MALFORMED, "line 1 column 3: control character in a string"},
        {"\"\\x\"", ERR_MALFORMED, "line 1 column 2: unknown escape in a string"},
        {"\"\\u12g4\"", ERR_MALFORMED, "line 1 column 2: bad \\u escape in a string"},
        {"\"\\u12\"", ERR_MALFORMED, "line 1 column 2: bad \\u escape in a string"},
        {"\"\\ud800\\u12\"", ERR_MALFORMED, "line 1 column 8: bad \\u escape in a string"},
        {"\"\xed\xa0\x80\"", ERR_MALFORMED, "line 1 column 2: not UTF-8"},
        {"\"\xc0\x80\"", ERR_MALFORMED, "line 1 column 2: not UTF-8"},
        {"// c\n1", ERR_MALFORMED, "line 1 column 1: a value is expected"},
    };

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_refused(cases[i].text, strlen(cases[i].text), cases[i].err, cases[i].message);
    }
    assert_refused("1\0", 2, ERR_MALFORMED, "line 1 column 2: unexpected data after the value");
}

static void depth_is_bounded(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    char text[2 * DOC_DEPTH_MAX + 3] = "";
    struct doc doc;

    (void)cmocka_state;
    memset(text, '[', DOC_DEPTH_MAX);
    memset(text + DOC_DEPTH_MAX, ']', DOC_DEPTH_MAX);
    doc = decode(text, &arena);
    assert_int_equal(doc.type, DOC_ARRAY);
    memset(text, '[', DOC_DEPTH_MAX + 1);
    assert_int_equal(doc_json_decode(bytes_of_string(text), &arena, &doc, NULL), ERR_TOO_DEEP);
}

static void size_is_bounded_by_the_arena(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena small = {.size_max = 8192};
    struct error error = {0};
    char text[20001];
    struct doc doc;

    (void)cmocka_state;
    for (size_t i = 0; i < 20000; i += 2) {
        memcpy(text + i, i == 0 ? "[0" : ",0", 2);
    }
    text[20000] = ']';
    assert_int_equal(
        doc_json_decode(bytes_of(text, sizeof text), &small, &doc, &error), ERR_TOO_BIG);
    memset(text, 'x', sizeof text);
    text[0] = '"';
    text[20000] = '"';
    assert_int_equal(
        doc_json_decode(bytes_of(text, sizeof text), &small, &doc, &error), ERR_TOO_BIG);
    assert_string_equal(error.text, "line 1 column 1: document too large");
    assert_int_equal(
        doc_json_decode(bytes_of(text, (size_t)DOC_SIZE_MAX + 1), &small, &doc, &error),
        ERR_TOO_BIG);
}

static void many_members_in_any_order_are_found(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    AUTO(buffer_deinit) struct buffer text = {.size_max = SIZE_LIMIT};
    struct doc doc;

    (void)cmocka_state;
    for (uint32_t i = 0; i < 5000; i++) {
        char member[32];
        int size =
            snprintf(member, sizeof member, "%c\"%u\":%u", i == 0 ? '{' : ',', i * 7919 % 5000, i);

        assert_int_equal(buffer_append(&text, member, (size_t)size), ERR_OK);
    }
    assert_int_equal(buffer_append(&text, "}", 2), ERR_OK);
    doc = decode((const char *)text.base, &arena);
    for (uint32_t i = 0; i < 5000; i++) {
        char key[16];
        const struct doc *value;

        snprintf(key, sizeof key, "%u", i * 7919 % 5000);
        value = doc_get(&doc, bytes_of_string(key));
        assert_non_null(value);
        assert_int_equal(value->integer, i);
    }
    text.base[text.size - 2] = ',';
    text.size--;
    assert_int_equal(buffer_append(&text, "\"17\":0}", 7), ERR_OK);
    assert_int_equal(doc_json_decode(buffer_bytes(&text), &arena, &doc, NULL), ERR_DUPLICATE);
}

static void canonical_text_is_sorted_by_bytes(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    struct doc doc =
        decode("{\"b\":{\"z\":1,\"\":2},\"a\":1,\"\xc3\xa9\":3,\"ab\":4,\"B\":5}", &arena);

    (void)cmocka_state;
    assert_encoded(&doc, DOC_JSON_CANONICAL,
        "{\"B\":5,\"a\":1,\"ab\":4,\"b\":{\"\":2,\"z\":1},\"\xc3\xa9\":3}");
}

static void pretty_text_has_a_line_per_value(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    struct doc doc = decode("{\"a\":[1,{\"b\":[]}],\"c\":{}}", &arena);

    (void)cmocka_state;
    assert_encoded(&doc, DOC_JSON_PRETTY,
        "{\n  \"a\": [\n    1,\n    {\n      \"b\": []\n    }\n  ],\n  \"c\": {}\n}");
}

static void what_cannot_be_said_in_json_is_defined(void **cmocka_state)
{
    AUTO(buffer_deinit) struct buffer buffer = {.size_max = SIZE_LIMIT};
    AUTO(buffer_deinit) struct buffer small = {.size_max = 10};
    struct doc binary = doc_binary(bytes_of("\x00\xff\x10", 3));
    struct doc bad = doc_string(bytes_of("\xff", 1));
    struct doc text = doc_text("longer than ten");

    (void)cmocka_state;
    assert_encoded(&binary, DOC_JSON_COMPACT, "\"AP8Q\"");
    assert_int_equal(doc_json_encode(&bad, DOC_JSON_COMPACT, &buffer), ERR_INVALID);
    assert_int_equal(doc_json_encode(&text, DOC_JSON_COMPACT, &small), ERR_TOO_BIG);
}

static void every_failing_allocation_is_reported(void **cmocka_state)
{
    static const char text[] = "{\"a\":[1,2,{\"b\":\"text\"}],\"c\":{\"d\":\"\\n\"},\"e\":0.5}";
    bool has_failed = true;
    long count;

    (void)cmocka_state;
    for (count = 0; has_failed; count++) {
        AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
        AUTO(buffer_deinit) struct buffer buffer = {.size_max = SIZE_LIMIT};
        struct doc doc;
        enum err err;

        alloc_fault_after(count);
        err = doc_json_decode(bytes_of_string(text), &arena, &doc, NULL);
        if (err == ERR_OK) {
            err = doc_json_encode(&doc, DOC_JSON_CANONICAL, &buffer);
        }
        has_failed = alloc_fault_end();
        assert_int_equal(err, has_failed ? ERR_NO_MEMORY : ERR_OK);
    }
    assert_true(count > 3);
}

static void every_bound_of_the_arena_is_reported(void **cmocka_state)
{
    static const char text[] = "{\"a\":[1,2,{\"b\":\"text\"}],\"c\":{\"d\":\"\\n\"},\"e\":0.5}";
    enum err err = ERR_TOO_BIG;
    size_t size_max;

    (void)cmocka_state;
    for (size_max = 0; err != ERR_OK; size_max++) {
        AUTO(arena_deinit) struct arena arena = {.size_max = size_max};
        struct doc doc;

        err = doc_json_decode(bytes_of_string(text), &arena, &doc, NULL);
        assert_true(err == ERR_OK || err == ERR_TOO_BIG);
    }
    assert_true(size_max > 200);
}

static void keys_may_occur_twice_where_that_is_allowed(void **cmocka_state)
{
    struct arena arena;
    struct doc doc;
    struct doc duplicates = doc_array();
    (void)cmocka_state;

    arena_init(&arena, 1 << 20);
    assert_int_equal(
        doc_json_decode_loose(
            bytes_of_string("{\"a\":{\"k\":1,\"k\":2},\"b\":1,\"a\":{\"z\":3},\"b\":4}"), &arena,
            &doc, &duplicates, NULL),
        ERR_OK);
    assert_int_equal(doc.count, 2);
    assert_int_equal(doc_lookup(&doc, "a.k")->integer, 2);
    assert_int_equal(doc_lookup(&doc, "a.z")->integer, 3);
    assert_int_equal(doc_lookup(&doc, "b")->integer, 4);
    assert_int_equal(duplicates.count, 3);
    assert_true(bytes_are_equal(
        doc_bytes(doc_lookup(&duplicates.elements[0], "path")), bytes_of_string("a.k")));
    assert_true(bytes_are_equal(
        doc_bytes(doc_lookup(&duplicates.elements[0], "key")), bytes_of_string("k")));
    assert_true(bytes_are_equal(
        doc_bytes(doc_lookup(&duplicates.elements[1], "path")), bytes_of_string("a")));
    arena_deinit(&arena);
}

static void field_sets_are_always_sorted(void **cmocka_state)
{
    static const char given[] =
        "{\"z\":1,\"fieldsV1\":{\"f:b\":{\"f:c\":{},\".\":{}},\"f:a\":{}},\"a\":2}";
    static const char sorted[] =
        "{\"z\":1,\"fieldsV1\":{\"f:a\":{},\"f:b\":{\".\":{},\"f:c\":{}}},\"a\":2}";
    struct arena arena = {.size_max = 1 << 20};
    struct buffer text = {.size_max = 1024};
    struct doc doc;

    (void)cmocka_state;
    assert_int_equal(doc_json_decode(bytes_of_string(given), &arena, &doc, NULL), ERR_OK);
    assert_int_equal(doc_json_encode(&doc, DOC_JSON_COMPACT, &text), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&text), bytes_of_string(sorted)));
    buffer_deinit(&text);
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_may_occur_twice_where_that_is_allowed),
        cmocka_unit_test(every_kind_of_value_is_read),
        cmocka_unit_test(integers_of_64_bits_are_exact),
        cmocka_unit_test(other_numbers_are_floats_and_stay_so),
        cmocka_unit_test(strings_keep_every_character),
        cmocka_unit_test(errors_name_their_place),
        cmocka_unit_test(depth_is_bounded),
        cmocka_unit_test(size_is_bounded_by_the_arena),
        cmocka_unit_test(many_members_in_any_order_are_found),
        cmocka_unit_test(canonical_text_is_sorted_by_bytes),
        cmocka_unit_test(field_sets_are_always_sorted),
        cmocka_unit_test(pretty_text_has_a_line_per_value),
        cmocka_unit_test(what_cannot_be_said_in_json_is_defined),
        cmocka_unit_test(every_failing_allocation_is_reported),
        cmocka_unit_test(every_bound_of_the_arena_is_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
