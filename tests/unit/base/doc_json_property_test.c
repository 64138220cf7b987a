/* SPDX-License-Identifier: Apache-2.0 */
/* The decoder's fast path, which needs a large arena, gives the results of its general path. */
#include "base/doc_json.h"

#include "base/auto.h"
#include "base/doc_walk.h"
#include "support/dice.h"
#include "unit/unit.h"

enum { ROUNDS = 5000, BLANKS = 2048, SMALL_ARENA = 64 << 10, LARGE_ARENA = 64 << 20 };

static const char sample[] =
    "{\"a\":\"b\",\"b\": \"a text of more than 16 bytes\", \"\":{},\"c\":{\"a\":{},\"b\":\"\","
    "\"k:{\\\"a\\\":1}\":{\"a\":\"\\u00e9\\n\",\"b\":\"\xc3\xa9\"}},\"d\":[{\"a\":1},{ },\"a\"],"
    "\"e\" :null,\n \"f\":\"sixteen bytes ..\"}";

static void record_marks(const struct doc *doc, struct buffer *results)
{
    struct doc_walk walk;

    doc_walk_init(&walk, doc, DOC_WALK_AS_IS);
    for (struct doc_step step = doc_walk_next(&walk); step.kind != DOC_STEP_DONE;
         step = doc_walk_next(&walk)) {
        if (step.kind != DOC_STEP_END && step.member != NULL) {
            assert_int_equal(buffer_append(results, &step.member->mark, sizeof(uint32_t)), ERR_OK);
        }
    }
}

/* Append the document, the positions of its keys, the duplicates and the error to `results`. */
static enum err decode(struct bytes text, size_t arena_size, bool is_loose, struct buffer *results)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = arena_size};
    struct doc doc = doc_null(), duplicates = doc_array();
    struct error error = {0};
    enum err err = doc_json_decode_loose(text, &arena, &doc, is_loose ? &duplicates : NULL, &error);

    assert_int_equal(doc_json_encode(&doc, DOC_JSON_COMPACT, results), ERR_OK);
    assert_int_equal(doc_json_encode(&duplicates, DOC_JSON_COMPACT, results), ERR_OK);
    assert_int_equal(buffer_append(results, error.text, strlen(error.text)), ERR_OK);
    record_marks(&doc, results);
    /* Only with the fast path are keys as far apart as in the text. */
    if (err == ERR_OK && doc.type == DOC_OBJECT && doc.count > 1) {
        const struct doc_member *first = &doc.members[0], *second = &doc.members[1];

        assert_int_equal(
            (uintptr_t)second->key - (uintptr_t)first->key == second->mark - first->mark,
            arena_size == LARGE_ARENA);
    }
    return err;
}

TEST(damaged_texts_give_the_same_document_or_error)
{
    static const char bytes[] = "aabb\"\\:, {}[]1\n";
    struct dice dice = dice_start("doc_json_property", 1);
    unsigned accepted = 0, duplicates = 0;

    for (int round = 0; round < ROUNDS; round++) {
        AUTO(buffer_deinit) struct buffer fast = {.size_max = DOC_SIZE_MAX};
        AUTO(buffer_deinit) struct buffer general = {.size_max = DOC_SIZE_MAX};
        size_t size =
            BLANKS + (round % 5 == 0 ? dice_below(&dice, sizeof sample) : sizeof sample - 1);
        char text[BLANKS + sizeof sample];
        enum err err;

        memset(text, ' ', BLANKS);
        memcpy(text + BLANKS, sample, sizeof sample);
        for (uint64_t count = dice_below(&dice, 3); count > 0; count--) {
            size_t at = BLANKS + dice_below(&dice, sizeof sample);

            text[at] = bytes[dice_below(&dice, sizeof bytes)];
        }
        err = decode(bytes_of(text, size), SMALL_ARENA, round % 2 == 0, &general);
        assert_int_equal(decode(bytes_of(text, size), LARGE_ARENA, round % 2 == 0, &fast), err);
        assert_true(bytes_are_equal(buffer_bytes(&fast), buffer_bytes(&general)));
        accepted += err == ERR_OK;
        duplicates += err == ERR_DUPLICATE;
    }
    assert_true(accepted > ROUNDS / 5 && accepted < ROUNDS * 4 / 5 && duplicates > 0);
}
