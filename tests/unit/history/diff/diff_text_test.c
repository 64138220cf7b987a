/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "base/utf8.h"
#include "schema/builtin.h"
#include "support/diff_rig.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

static int set_up(void **cmocka_state)
{
    *cmocka_state = diff_rig_create();
    return 0;
}

static int tear_down(void **cmocka_state)
{
    diff_rig_destroy(*cmocka_state);
    return 0;
}

static struct diff find(
    struct diff_rig *rig, enum builtin kind, const char *before, const char *after)
{
    struct doc old = diff_rig_parse(rig, before);
    struct doc new = diff_rig_parse(rig, after);
    struct diff diff = {0};

    diff_find(&rig->tree, builtin_kind(kind), &old, &new, 0, &diff);
    return diff;
}

TEST_WITH(a_sentence_says_what_was_added_and_removed, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    struct diff diff = find(rig, KIND_CONFIG_MAP, "{\"data\":{\"colour\":\"blue\",\"b\":\"\"}}",
        "{\"data\":{\"colour\":\"red\",\"extra\":\"1\"}}");

    diff_rig_assert_text(rig, &diff, DIFF_SENTENCE,
        "data.colour blue → red, data.extra \"1\" added, data.b removed");
}

TEST_WITH(the_number_of_fields_shown_is_limited, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    struct diff diff =
        find(rig, KIND_CONFIG_MAP, "{}", "{\"data\":{\"a\":\"x\",\"b\":\"x\",\"c\":\"x\"}}");

    diff_rig_assert_bytes(
        rig, diff_summarize(&rig->tree, &diff, DIFF_LIST, 1).text, "data.a: + x; 2 more");
    assert_true(diff_summarize(&rig->tree, &diff, DIFF_LIST, 2).is_shortened);
    assert_false(diff_summarize(&rig->tree, &diff, DIFF_LIST, 3).is_shortened);
}

TEST_WITH(long_values_are_cut_to_what_differs, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    char before[2000], after[2000], expected[200];
    struct diff diff;

    snprintf(before, sizeof before, "{\"data\":{\"a\":\"%0*d listen 80; %0*d\"}}", 500, 0, 300, 0);
    snprintf(after, sizeof after, "{\"data\":{\"a\":\"%0*d listen 81; %0*d\"}}", 500, 0, 300, 0);
    diff = find(rig, KIND_CONFIG_MAP, before, after);
    snprintf(expected, sizeof expected,
        "data.a: 1 line changed (…%0*d listen 80; %0*d… → …%0*d listen 81; %0*d…)", 15, 0, 22, 0,
        15, 0, 22, 0);
    diff_rig_assert_text(rig, &diff, DIFF_LIST, expected);
}

TEST_WITH(truncation_never_splits_a_character, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    AUTO(buffer_deinit) struct buffer json = {0};
    AUTO(buffer_deinit) struct buffer text = {0};
    struct diff diff;

    buffer_init(&json, 10000);
    buffer_init(&text, 10000);
    assert_int_equal(buffer_append(&json, "{\"data\":{\"a\":\"x", 15), ERR_OK);
    for (int i = 0; i < 300; i++) {
        assert_int_equal(buffer_append(&json, "€", 3), ERR_OK);
    }
    assert_int_equal(buffer_append(&json, "\"}}", 4), ERR_OK);
    diff = find(rig, KIND_CONFIG_MAP, "{}", (const char *)json.base);
    assert_int_equal(diff_write_value(diff.fields, diff.fields->after, &text), ERR_OK);
    assert_true(text.size < 200);
    assert_true(utf8_is_valid(buffer_bytes(&text)));
}

TEST_WITH(documents_have_values_but_only_sizes_for_secrets, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    struct diff plain = find(
        rig, KIND_CONFIG_MAP, "{\"data\":{\"a\":\"1\",\"b\":\"2\"}}", "{\"data\":{\"a\":\"3\"}}");
    struct diff secret = find(rig, KIND_SECRET, "{}", "{\"data\":{\"password\":\"aHVudGVyMg==\"}}");
    struct doc made = diff_doc(&rig->tree, &plain);
    struct doc expected =
        diff_rig_parse(rig, "[{\"path\":\"data.a\",\"before\":\"1\",\"after\":\"3\"},"
                            "{\"path\":\"data.b\",\"before\":\"2\"}]");

    wire_vector_assert_equal(&made, &expected);
    made = diff_doc(&rig->tree, &secret);
    expected = diff_rig_parse(
        rig, "[{\"path\":\"data.password\",\"after\":{\"bytes\":7},\"secret\":true}]");
    wire_vector_assert_equal(&made, &expected);
}

TEST_WITH(fields_are_read_back_from_their_documents, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    struct diff diff = find(rig, KIND_SECRET,
        "{\"metadata\":{\"labels\":{\"a\":\"b\"}},\"data\":{\"password\":\"aHVudGVyMg==\"}}",
        "{\"metadata\":{\"labels\":{\"c\":\"d\"}},\"data\":{\"password\":\"YQ==\"}}");
    struct doc made = diff_doc(&rig->tree, &diff);
    struct diff again;

    diff_read(&rig->tree, &made, &again);
    diff_rig_assert_text(rig, &again, DIFF_LIST,
        "metadata.labels.c: + d; metadata.labels.a: -; data.password: 7 bytes → 1 byte");
}

TEST_WITH(a_secret_of_unknown_size_has_only_changed, set_up, tear_down)
{
    struct diff_rig *rig = *cmocka_state;
    const struct doc unknown = doc_int(-1);
    struct diff_field field = {bytes_of_string("data.a"), &unknown, &unknown, .is_hidden = true};
    const struct diff diff = {.fields = &field, .count = 1};

    diff_rig_assert_text(rig, &diff, DIFF_SENTENCE, "data.a changed");
}
