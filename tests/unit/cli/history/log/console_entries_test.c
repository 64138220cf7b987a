/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/log/console_entries.h"

#include "base/auto.h"
#include "state/level.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

static enum err stop_at_two(void *data, const struct archive_entry *entry, struct error *error)
{
    uint64_t *last = data;

    *last = entry->index;
    return entry->index == 2 ? error_set(error, ERR_CANCELED, "enough") : ERR_OK;
}

TEST(entries_are_read_until_the_callback_stops)
{
    static struct reckon_rig rig;
    AUTO(console_close) struct console console = {0};
    struct arguments arguments = {.timeout = 10};
    struct purge purge = {.indices = {99}, .count = 1};
    struct console_outcome outcome;
    struct error error = {0};
    uint64_t last = 0;
    unsigned level = 0;

    reckon_rig_init(&rig, RECKON);
    reckon_rig_start_cluster(&rig, 1);
    arguments.data = rig.servers[1].data;
    assert_int_equal(console_open(&console, &arguments, &error), ERR_OK);
    assert_int_equal(
        console_entries_read(&console, 1, 1, false, stop_at_two, &last, &error), ERR_OK);
    assert_int_equal(last, 1);
    assert_int_equal(
        console_entries_read(&console, 1, 0, false, stop_at_two, &last, &error), ERR_CANCELED);
    assert_int_equal(last, 2);
    assert_int_equal(console_entries_level(&console, &level, &error), ERR_OK);
    assert_int_equal(level, LEVEL_NEWEST);
    assert_int_equal(console_entries_purge(&console, &purge, 0, &outcome, &error), ERR_INVALID);
    console_close(&console);
    console = (struct console){0};
    reckon_rig_deinit(&rig);
}
