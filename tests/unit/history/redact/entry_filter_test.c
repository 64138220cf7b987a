/* SPDX-License-Identifier: Apache-2.0 */
#include "history/redact/entry_filter.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/compression.h"
#include "support/history_rig.h"
#include "unit/unit.h"

static struct history_rig rig;

static enum err apply_filter(void *data, const struct archive_entry *entry)
{
    return entry_filter_rules_out(data, entry) ? ERR_OK : ERR_EXISTS;
}

static bool passes(struct entry_filter *filter, const char *name, const char *text)
{
    (void)history_rig_put(&rig, name, text);
    return past_log_read(&rig.log, rig.index_next - 1, apply_filter, filter) == ERR_EXISTS;
}

TEST(an_entry_passes_although_it_resembles_one_that_was_ruled_out)
{
    static const char key[] = "\0configmaps\0default\0a", clean[] = "{'abcdefghi': 'swordfisH...'}";
    static const char *const leaks[] = {"{'abcdefghi': 'swordfish...'}",
        "{'swordfish': 'swordfisH...'}", "{'abcdefghi': 'c3dvcmRmaXNo'}",
        "{'abcdefghi': 'swordfis%68.'}", "{'abcde': ['swordfish', 'fghij']}"};
    AUTO(value_set_deinit) struct value_set values = {0};
    AUTO(entry_filter_deinit) struct entry_filter filter = {0};

    history_rig_init(&rig);
    value_set_init(&values, 1 << 20);
    assert_int_equal(value_set_add(&values, bytes_of_string("swordfish")), ERR_OK);
    assert_int_equal(entry_filter_init(&filter,
                         &(struct value_search){.values = &values, .gunzip = compression_gunzip}),
        ERR_OK);
    for (size_t i = 0; i < sizeof leaks / sizeof leaks[0]; i++) {
        assert_false(passes(&filter, "a", clean));
        assert_true(passes(&filter, "a", leaks[i]));
        assert_true(passes(&filter, "a", leaks[i]));
    }
    rig.user = "swordfisH";
    assert_false(passes(&filter, "a", clean));
    assert_int_equal(entry_filter_watch(&filter, bytes_of(key, sizeof key - 1)), ERR_OK);
    assert_true(passes(&filter, "a", clean));
    assert_false(passes(&filter, "b", clean));
    rig.user = "swordfish";
    assert_true(passes(&filter, "b", clean));
    history_rig_deinit(&rig);
}

TEST(only_small_entries_are_ruled_out)
{
    static char large[5000];
    AUTO(value_set_deinit) struct value_set values = {0};
    AUTO(entry_filter_deinit) struct entry_filter filter = {0};

    history_rig_init(&rig);
    value_set_init(&values, 1 << 20);
    assert_int_equal(entry_filter_init(&filter, &(struct value_search){.values = &values}), ERR_OK);
    rig.origin = &(struct origin){.has_request = true};
    assert_false(passes(&filter, "a", "{}"));
    (void)snprintf(large, sizeof large, "{'p': '%04100d'}", 0);
    assert_true(passes(&filter, "a", large));
    history_rig_deinit(&rig);
}
