/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/redacted.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "history/replay/past.h"
#include "support/history_rig.h"

static struct history_rig rig;

static int begin(void **cmocka_state)
{
    (void)cmocka_state;
    history_rig_init(&rig);
    return 0;
}

static int end(void **cmocka_state)
{
    (void)cmocka_state;
    history_rig_deinit(&rig);
    return 0;
}

/* Whether the object's body has `text` as of `revision`. */
static bool has(uint64_t revision, const char *name, const char *text)
{
    AUTO(view_release) struct view *view = NULL;
    struct object_key key = object_key_of("", "configmaps", "default", name);
    struct when when = {.revision = revision};
    struct past_scope all = {0};
    struct past_point point;
    const struct object *object;

    assert_int_equal(past_view(&rig.log, &when, &all, &view, &point), ERR_OK);
    object = view_get(view, &key);
    assert_non_null(object);
    return memmem(object_body(object).base, object_body(object).size, text, strlen(text)) != NULL;
}

static void assert_played_over(uint64_t made)
{
    uint64_t edited = history_rig_edit(&rig, "a", "{'other': [0]}");
    uint64_t whole = history_rig_put(&rig, "a", "{'password': 'another'}");
    uint64_t last = history_rig_put(&rig, "b", "{'k': 'b'}");

    history_rig_redact(&rig, 1);
    assert_false(has(made, "a", "hidden"));
    assert_true(has(made, "a", "reckon.dev/redacted"));
    /* What edits the data that is gone leaves the object as it is. */
    assert_true(has(edited, "a", "reckon.dev/redacted"));
    assert_true(has(whole, "a", "another"));
    assert_false(has(whole, "a", "reckon.dev/redacted"));
    assert_true(has(last, "b", "b"));
}

static void the_log_is_played_over_what_was_purged(void **cmocka_state)
{
    (void)cmocka_state;
    assert_played_over(history_rig_put(&rig, "a", "{'password': 'hidden', 'other': 'kept'}"));
}

static void it_is_played_over_what_was_packed_as_well(void **cmocka_state)
{
    static const struct origin origin = {.back = 7};

    (void)cmocka_state;
    rig.origin = &origin;
    rig.is_packed = true;
    assert_played_over(history_rig_put(&rig, "a", "{'password': 'hidden', 'other': 'kept'}"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_log_is_played_over_what_was_purged, begin, end),
        cmocka_unit_test_setup_teardown(it_is_played_over_what_was_packed_as_well, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
