/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "unit/unit.h"

/* `{text: text}` has the expected JSON, and survives JSON and MessagePack. */
static void check(struct arena *arena, struct bytes text, struct bytes escaped)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 1024};
    struct bytes json =
        text_format(arena, "{\"%.*s\":\"%.*s\"}", TEXT_OF(escaped), TEXT_OF(escaped));
    struct doc object = doc_object(), decoded;

    assert_int_equal(doc_object_set(&object, arena, text, doc_string(text)), ERR_OK);
    assert_int_equal(doc_json_encode(&object, DOC_JSON_COMPACT, &out), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&out), json));
    assert_int_equal(doc_json_decode(json, arena, &decoded, NULL), ERR_OK);
    assert_true(doc_is_equal(&decoded, &object));
    buffer_clear(&out);
    assert_int_equal(doc_msgpack_encode(&object, DOC_WALK_AS_IS, &out), ERR_OK);
    assert_int_equal(doc_msgpack_decode(buffer_bytes(&out), arena, &decoded, NULL), ERR_OK);
    assert_true(doc_is_equal(&decoded, &object));
}

/* Strings are scanned in overlapping words, whose sizes depend on the length. */
TEST(a_special_character_is_found_at_every_position)
{
    static const char *const characters[][2] = {
        {"", ""}, {"\"", "\\\""}, {"\\", "\\\\"}, {"\x1f", "\\u001f"}, {"\xc3\xa4", "\xc3\xa4"}};
    static const char plain[] = "abcdefghijklmnopqrstuvwxyz 0123456789";
    AUTO(arena_deinit) struct arena arena;

    arena_init(&arena, 16 << 20);
    for (size_t i = 0; i < sizeof characters / sizeof *characters; i++) {
        for (size_t before = 0; before < sizeof plain; before++) {
            for (size_t after = 0; after < sizeof plain; after++) {
                check(&arena,
                    text_format(&arena, "%s%s%s", plain + before, characters[i][0], plain + after),
                    text_format(&arena, "%s%s%s", plain + before, characters[i][1], plain + after));
            }
        }
    }
}
