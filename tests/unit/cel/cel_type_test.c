/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cel/cel_type.h"

static void types_are_written_with_their_elements(void **state)
{
    struct cel_type map = {
        .kind = CEL_MAP, .key = cel_type_of(CEL_STRING), .element = cel_type_of(CEL_LIST)};
    char text[CEL_TYPE_TEXT_MAX];

    (void)state;
    cel_type_write(&map, text);
    assert_string_equal(text, "map(string, list(dyn))");
    for (enum cel_kind kind = CEL_DYN; kind < CEL_OBJECT; kind++) {
        assert_int_equal(cel_type_of(kind)->kind, kind);
        assert_non_null(cel_kind_name(kind));
    }
}

static void a_recursive_type_is_cut(void **state)
{
    struct cel_type map = {.kind = CEL_MAP, .key = &map, .element = &map};
    char text[CEL_TYPE_TEXT_MAX];

    (void)state;
    cel_type_write(&map, text);
    assert_int_equal(strlen(text), CEL_TYPE_TEXT_MAX - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(types_are_written_with_their_elements),
        cmocka_unit_test(a_recursive_type_is_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
