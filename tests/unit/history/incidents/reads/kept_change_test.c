/* SPDX-License-Identifier: Apache-2.0 */
#include "history/incidents/reads/kept_change.h"

#include "base/auto.h"
#include "base/text.h"
#include "support/history_rig.h"
#include "unit/unit.h"

static enum err on_change(void *data, const struct past_change *change)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    const struct past_change *kept = kept_change_create(&arena, change, NULL);
    struct entry_header header;
    struct past_change read;

    assert_non_null(kept);
    read = kept_change_read(kept, &header);
    assert_int_equal(read.revision, change->revision);
    assert_int_equal(read.header->time_ms, change->header->time_ms);
    assert_true(text_is(read.header->actor.user, "alice"));
    assert_ptr_not_equal(read.header->actor.user.base, change->header->actor.user.base);
    ++*(int *)data;
    return ERR_OK;
}

TEST(a_kept_change_has_its_own_copy_of_the_author)
{
    static struct history_rig past;
    int count = 0;
    const struct past_walk walk = {.on_change = on_change, .data = &count};

    history_rig_init(&past);
    past.user = "alice";
    (void)history_rig_put(&past, "a", "{}");
    (void)history_rig_put(&past, "b", "{}");
    assert_int_equal(past_changes(&past.log, &walk), ERR_OK);
    assert_true(count > 0);
    history_rig_deinit(&past);
}
