/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the edit of a string through the deltas that carry it. */
#include "state/sequence/text_edit.h"

#include <stdio.h>

#include "base/auto.h"
#include "state/delta.h"
#include "state/level.h"
#include "support/alloc_fault.h"
#include "support/dice.h"
#include "support/packed.h"
#include "unit/unit.h"

enum { LINES = 400, ROUNDS = 200, CHANGE_SIZE_MAX = 120, SIZE = 1 << 21 };

static void assert_result(const char *from, const char *delta, enum err expected, const char *to)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1000}, edit = {.size_max = 1000};
    AUTO(buffer_deinit) struct buffer out = {.size_max = 40};

    assert_int_equal(delta_apply(packed(&body, from), packed(&edit, delta), &out), expected);
    assert_true(to == NULL || bytes_are_equal(buffer_bytes(&out), packed(&body, to)));
}

TEST(an_edit_joins_ranges_and_text)
{
    assert_result("{'t':'abcd'}", "{'t':[5,[[2,2],'x',[0,3]]]}", ERR_OK, "{'t':'cdxabc'}");
    assert_result("{'t':['ab']}", "{'t':[3,{0:[5,[]]}]}", ERR_OK, "{'t':['']}");
    assert_result(
        "{'t':'a RedactedByReckon'}", "{'t':[5,[[0,99]]]}", ERR_OK, "{'t':'RedactedByReckon'}");
}

TEST(an_edit_that_does_not_fit_is_refused)
{
    assert_result("{'t':'abcd'}", "{'t':[5,[[2,3]]]}", ERR_CONFLICT, NULL);
    assert_result("{'t':'\xc3\xa9'}", "{'t':[5,[[0,1]]]}", ERR_CONFLICT, NULL);
    assert_result("{'t':1}", "{'t':[5,['x']]}", ERR_CONFLICT, NULL);
    assert_result("{}", "{'t':[5,['x']]}", ERR_CONFLICT, NULL);
    assert_result("{'t':'abcd'}", "{'t':[5,'x']}", ERR_MALFORMED, NULL);
    assert_result("{'t':'abcd'}", "{'t':[5,[1]]}", ERR_MALFORMED, NULL);
    assert_result(
        "{'t':'0123456789abcdef'}", "{'t':[5,[[0,16],[0,16],[0,16]]]}", ERR_TOO_BIG, NULL);
}

TEST(an_edit_is_found_at_any_depth_but_not_in_a_value)
{
    AUTO(buffer_deinit) struct buffer delta = {.size_max = 1000};

    assert_true(delta_edits_text(
        packed(&delta, "{'a':[3,{0:[0]},[1],[[0,1]]],'b':[2,{'c':[3,{1:[5,[]]}]}]}")));
    assert_false(delta_edits_text(packed(&delta, "{'a':[1,{'b':[5,[]]}],'c':[3,{},[[5,[]]]]}")));
    assert_false(delta_edits_text(bytes_of("\x81", 1)));
}

struct file {
    unsigned lines[2 * LINES], count, next;
    const char *ending;
};

/* Every other line is the same. */
static struct bytes encode(const struct file *file, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = SIZE};
    struct pack_writer writer;

    for (unsigned i = 0; i < file->count; i++) {
        char line[100];
        const int size = snprintf(line, sizeof line, "caf\xc3\xa9 number %u%s  enabled: true%s",
            file->lines[i], file->ending, file->ending);

        assert_int_equal(buffer_append(&text, line, (size_t)size), ERR_OK);
    }
    pack_writer_init(&writer, out);
    pack_write_map(&writer, 1);
    pack_write_str(&writer, bytes_of_string("t"));
    pack_write_str(&writer, buffer_bytes(&text));
    assert_int_equal(pack_writer_result(&writer), ERR_OK);
    return buffer_bytes(out);
}

static void change(struct file *file, struct dice *dice)
{
    unsigned line = file->next++, at = (unsigned)dice_below(dice, file->count);
    const uint64_t kind = dice_below(dice, 3);

    if (kind > 0) {
        line = file->lines[at];
        memmove(file->lines + at, file->lines + at + 1, (--file->count - at) * sizeof line);
    }
    if (kind < 2) {
        at = (unsigned)dice_below(dice, file->count + 1);
        memmove(file->lines + at + 1, file->lines + at, (file->count++ - at) * sizeof line);
        file->lines[at] = line;
    }
}

/* The size of the delta, whose result is checked. */
static size_t delta_size(const struct file *from, const struct file *to, unsigned level)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE};
    AUTO(buffer_deinit) struct buffer before = {.size_max = SIZE}, after = {.size_max = SIZE};
    AUTO(buffer_deinit) struct buffer delta = {.size_max = SIZE}, made = {.size_max = SIZE};

    assert_int_equal(
        delta_make(encode(from, &before), encode(to, &after), level, &arena, &delta), ERR_OK);
    assert_int_equal(delta_apply(buffer_bytes(&before), buffer_bytes(&delta), &made), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&made), buffer_bytes(&after)));
    return delta.size;
}

static struct file make_file(const char *ending)
{
    struct file file = {.ending = ending};

    while (file.count < LINES) {
        file.lines[file.count++] = file.next++;
    }
    return file;
}

TEST(a_delta_grows_with_the_changed_lines)
{
    static const char *const endings[] = {"\n", "\r\n", "\\n", "},"};
    struct dice dice = dice_start("text_edit", 5);

    for (unsigned round = 0; round < ROUNDS; round++) {
        const size_t changes = 1 + dice_below(&dice, 8);
        struct file from = make_file(endings[round % 4]), to = from;

        for (size_t i = 0; i < changes; i++) {
            change(&to, &dice);
        }
        assert_in_range(delta_size(&from, &to, LEVEL_SEQUENCES), 1, changes * CHANGE_SIZE_MAX);
    }
}

TEST(a_string_is_set_at_an_earlier_level_and_if_it_is_redacted_or_has_no_lines)
{
    static const struct {
        const char *ending;
        unsigned level;
    } cases[] = {{"\n", LEVEL_SEQUENCES - 1}, {REDACTED_VALUE "\n", LEVEL_SEQUENCES},
        {" ", LEVEL_SEQUENCES}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct file from = make_file(cases[i].ending), to = from;

        to.lines[LINES / 2] = 0;
        assert_in_range(delta_size(&from, &to, cases[i].level), LINES * 30, SIZE);
    }
}

TEST(an_allocation_failure_is_reported)
{
    AUTO(buffer_deinit) struct buffer before = {.size_max = SIZE}, after = {.size_max = SIZE};
    struct file from = make_file("\n"), to = from;
    bool has_failed = true;

    to.lines[0] = to.lines[LINES - 1] = LINES;
    (void)encode(&from, &before);
    (void)encode(&to, &after);
    for (long allocations = 0; has_failed; allocations++) {
        AUTO(arena_deinit) struct arena arena = {.size_max = SIZE};
        AUTO(buffer_deinit) struct buffer delta = {.size_max = SIZE}, made = {.size_max = SIZE};
        enum err err;

        alloc_fault_after(allocations);
        err = delta_make(buffer_bytes(&before), buffer_bytes(&after), LEVEL_NEWEST, &arena, &delta);
        if (err == ERR_OK) {
            err = delta_apply(buffer_bytes(&before), buffer_bytes(&delta), &made);
        }
        has_failed = alloc_fault_end();
        assert_int_equal(err, has_failed ? ERR_NO_MEMORY : ERR_OK);
    }
}
