/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/images/plain_text.h"
#include "base/auto.h"
#include "base/doc_json.h"

static struct doc decode(struct arena *arena, const char *text)
{
    struct doc doc;

    assert_int_equal(doc_json_decode(bytes_of_string(text), arena, &doc, NULL), ERR_OK);
    return doc;
}

static void texts_and_lists_are_read_by_path(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    const char *const *list;
    const char *text;
    struct error error = {0};
    struct doc doc;
    (void)cmocka_state;

    arena_init(&arena, 1 << 16);
    doc = decode(&arena, "{\"a\":{\"b\":\"c\",\"n\":null,\"l\":[\"x\",\"\"]}}");
    assert_int_equal(plain_text_get(&doc, "a.b", &arena, &text, &error), ERR_OK);
    assert_string_equal(text, "c");
    assert_int_equal(plain_text_get(&doc, "a.n", &arena, &text, &error), ERR_OK);
    assert_null(text);
    assert_int_equal(plain_text_list(&doc, "a.l", 2, &arena, &list, &error), ERR_OK);
    assert_string_equal(list[0], "x");
    assert_string_equal(list[1], "");
    assert_null(list[2]);
    assert_int_equal(plain_text_list(&doc, "a.none", 2, &arena, &list, &error), ERR_OK);
    assert_null(list);
    assert_int_equal(plain_text_keys(&doc, "a", 3, &arena, &list, &error), ERR_OK);
    assert_string_equal(list[0], "b");
    assert_string_equal(list[2], "l");
    assert_null(list[3]);
    assert_int_equal(plain_text_keys(&doc, "a.n", 3, &arena, &list, &error), ERR_OK);
    assert_null(list);
}

static void what_is_no_plain_text_is_refused(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    const char *const *list;
    const char *text;
    struct error error = {0};
    struct doc doc;
    (void)cmocka_state;

    arena_init(&arena, 1 << 16);
    doc = decode(&arena, "{\"a\":1,\"b\":\"x\\u0000y\",\"c\":[\"1\",2],\"d\":[\"1\",\"2\",\"3\"]}");
    assert_int_equal(plain_text_get(&doc, "a", &arena, &text, &error), ERR_MALFORMED);
    assert_int_equal(plain_text_get(&doc, "b", &arena, &text, &error), ERR_MALFORMED);
    assert_string_equal(error.text, "b: contains a NUL byte");
    assert_int_equal(plain_text_list(&doc, "a", 2, &arena, &list, &error), ERR_MALFORMED);
    assert_int_equal(plain_text_list(&doc, "c", 2, &arena, &list, &error), ERR_MALFORMED);
    assert_int_equal(plain_text_list(&doc, "d", 2, &arena, &list, &error), ERR_TOO_BIG);
    assert_int_equal(plain_text_keys(&doc, "d", 4, &arena, &list, &error), ERR_MALFORMED);
    arena_deinit(&arena);
    arena_init(&arena, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_and_lists_are_read_by_path),
        cmocka_unit_test(what_is_no_plain_text_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
