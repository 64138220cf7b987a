/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/config/config_shape.h"

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "unit/unit.h"

static const char *check(const char *yaml)
{
    static const struct config_key keys[] = {
        {"list", DOC_ARRAY}, {"secret", DOC_STRING}, {"qps", DOC_INT}, {0}};
    static struct error error;
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct doc doc;

    error = (struct error){0};
    assert_int_equal(doc_yaml_decode(bytes_of_string(yaml), &arena, &doc, NULL), ERR_OK);
    (void)!config_shape_check(&doc, keys, 2, &error);
    return error.text;
}

TEST(errors_name_the_key_but_not_the_value)
{
    assert_string_equal(check("{list: [1, 2], secret: null}"), "");
    assert_string_equal(check("[]"), "expected a map");
    assert_string_equal(check("secret: 1234"), "secret: expected a string");
    assert_string_equal(check("qps: '50'"), "qps: expected a whole number without quotes");
    assert_string_equal(check("list: [1, 2, 3]"), "list: more than 2 entries");
    assert_string_equal(check("other: 1"), "the key \"other\" is not supported");
}
