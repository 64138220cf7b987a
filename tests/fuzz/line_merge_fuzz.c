/* SPDX-License-Identifier: Apache-2.0 */
/* The three-way merge of texts. The parts are the base and the two edited versions, and each byte
 * stands for a line. An edit merged with the base or with itself gives that edit. */
#include "base/auto.h"
#include "base/check.h"
#include "base/line_merge.h"
#include "support/fuzzing/fuzz_input.h"

enum { SIZE_LIMIT = 256 << 20 };

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static struct sequence split(struct bytes text, struct arena *arena)
{
    struct bytes *lines = arena_alloc_array(arena, text.size + 1, sizeof *lines);

    CHECK(lines != NULL);
    for (size_t i = 0; i < text.size; i++) {
        lines[i] = bytes_of(text.base + i, 1);
    }
    return (struct sequence){lines, (uint32_t)text.size};
}

static void check_merge(
    struct sequence base, struct sequence ours, struct sequence theirs, struct bytes expected)
{
    AUTO(buffer_deinit) struct buffer merged = {.size_max = SIZE_LIMIT};

    CHECK(line_merge(base, ours, theirs, &merged) == ERR_OK);
    CHECK(bytes_are_equal(buffer_bytes(&merged), expected));
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    AUTO(buffer_deinit) struct buffer merged = {.size_max = SIZE_LIMIT};
    struct bytes rest = bytes_of(base, size), texts[3] = {0};
    struct sequence versions[3];
    enum err err;

    for (size_t i = 0; i < 3; i++) {
        (void)fuzz_input_next(&rest, &texts[i]);
        versions[i] = split(texts[i], &arena);
    }
    check_merge(versions[0], versions[1], versions[0], texts[1]);
    check_merge(versions[0], versions[2], versions[2], texts[2]);
    err = line_merge(versions[0], versions[1], versions[2], &merged);
    CHECK(err == ERR_OK || err == ERR_CONFLICT);
    if (err == ERR_OK) {
        CHECK(merged.size <= texts[1].size + texts[2].size);
        check_merge(versions[0], versions[2], versions[1], buffer_bytes(&merged));
    }
    return 0;
}
