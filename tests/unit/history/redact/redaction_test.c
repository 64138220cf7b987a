/* SPDX-License-Identifier: Apache-2.0 */
#include "history/redact/redaction.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "state/command_pack.h"
#include "support/history_rig.h"
#include "support/packed.h"

static struct history_rig rig;
static struct redaction *redaction;

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    history_rig_init(&rig);
    redaction = calloc(1, sizeof *redaction);
    assert_non_null(redaction);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    redaction_deinit(redaction);
    free(redaction);
    history_rig_deinit(&rig);
    return 0;
}

static enum err see(void *data, const struct archive_entry *entry)
{
    return redaction_see(data, entry);
}

/* Look through the whole log for what "a" had up to `to`. */
static void look(uint64_t to)
{
    struct view *view = history_rig_view(&rig);
    struct object_key key = object_key_of("", "configmaps", "default", "a");
    struct object_key_bytes encoded;

    view_release(&view);
    redaction_deinit(redaction);
    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    redaction_init(redaction, &encoded, to);
    assert_int_equal(past_log_read(&rig.log, 1, see, redaction), ERR_OK);
}

static bool is_present(const char *body, uint64_t revision)
{
    struct buffer buffer = {.size_max = 1000};
    bool is_there = redaction_is_present(redaction, packed(&buffer, body), revision);

    buffer_deinit(&buffer);
    return is_there;
}

static void every_version_up_to_a_revision_is_found(void **cmocka_state)
{
    uint64_t first, second, third;

    (void)cmocka_state;
    first = history_rig_put(&rig, "a", "{'data': {'k': 'old'}}");
    (void)history_rig_put(&rig, "b", "{'data': {'k': 'old'}}");
    second = history_rig_edit(&rig, "a", "{'data': [2, {'k': [1, 'middle']}]}");
    third = history_rig_edit(&rig, "a", "{'data': [2, {'k': [1, 'new']}]}");
    look(second);
    assert_int_equal(redaction->count, 2);
    assert_int_equal(redaction->entries[0].revision, first);
    assert_int_equal(redaction->entries[1].revision, second);
    assert_int_equal(redaction->entries[0].others, 0);
    assert_true(redaction->entries[0].taken.size > 0);
    assert_int_equal(redaction->later, 0);
    assert_false(is_present("{'data': {'k': 'new'}}", third));
}

static void who_still_has_the_data_is_told(void **cmocka_state)
{
    uint64_t first, last;

    (void)cmocka_state;
    first = history_rig_put(&rig, "a", "{'data': {'k': 'hunter2hunter2'}}");
    (void)history_rig_edit(&rig, "a", "{'data': [2, {'k': [1, 'x']}]}");
    last = history_rig_edit(&rig, "a", "{'data': [2, {'other': [1, 'hunter2hunter2']}]}");
    look(first);
    assert_int_equal(redaction->later, last);
    assert_true(is_present("{'data': {'k': 'x'}}", first)); /* It is one of those that go. */
    assert_false(is_present("{'data': {'k': 'x'}}", last));
    assert_true(is_present("{'data': {'z': 'hunter2hunter2'}}", last));
    assert_true(is_present("{'binaryData': {'z': 'hunter2hunter2'}}", last));
    assert_false(is_present("{'metadata': {'annotations': {'z': 'hunter2hunter2'}}}", last));
    assert_true(is_present("{'metadata': {'annotations': {'kubectl.kubernetes.io/"
                           "last-applied-configuration': '{hunter2hunter2}'}}}",
        last));
}

static void what_is_packed_is_found_and_what_is_left_of_it_is_packed(void **cmocka_state)
{
    static const struct origin origin = {.back = 7};
    uint64_t first;

    (void)cmocka_state;
    rig.origin = &origin;
    rig.is_packed = true;
    first = history_rig_put(&rig, "a", "{'data': {'k': 'old'}}");
    look(first);
    assert_int_equal(redaction->count, 1);
    assert_true(command_pack_is_stripped(redaction->entries[0].taken));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_version_up_to_a_revision_is_found, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_still_has_the_data_is_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            what_is_packed_is_found_and_what_is_left_of_it_is_packed, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
