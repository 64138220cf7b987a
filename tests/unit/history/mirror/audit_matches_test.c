/* SPDX-License-Identifier: Apache-2.0 */
#include "history/mirror/audit_matches.h"

#include "base/auto.h"
#include "history/mirror/late_authors.h"
#include "support/history_rig.h"
#include "support/packed.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define RECORD(key, user, time) "{key: " key ", change: create, user: '" user "', time: " time "}"

static uint64_t count_missing(const struct history_rig *rig, const char *records)
{
    uint64_t count = 0;

    assert_int_equal(
        audit_matches_count_missing(&rig->log, yaml_doc("[%s]", records), 200000, &count), ERR_OK);
    return count;
}

TEST(records_that_match_no_change_are_counted)
{
    AUTO(buffer_deinit) struct buffer annotations = {.size_max = 256};
    const struct origin origin = {.has_request = true,
        .annotations = packed(&annotations, "{'" LATE_AUTHORS_ANNOTATION "': '7 100000 0'}")};
    struct history_rig rig;

    history_rig_init(&rig);
    rig.time_ms = 100000;
    (void)history_rig_put(&rig, "first", "{}");
    rig.origin = &origin;
    (void)history_rig_put(&rig, "a", "{}");
    assert_int_equal(
        count_missing(&rig, RECORD("/configmaps/default/a", "ann", "100000") "," RECORD(
                                "/configmaps/default/a", "ann", "100000")),
        0);
    assert_int_equal(
        count_missing(&rig, RECORD("/configmaps/default/a", "ann", "100000") "," RECORD(
                                "/configmaps/default/a", "bob", "100000")),
        2);
    assert_int_equal(count_missing(&rig, RECORD("/configmaps/default/a", "ann", "1000")), 1);
    assert_int_equal(count_missing(&rig, RECORD("/configmaps/default/b", "ann", "100000")), 1);
    assert_int_equal(count_missing(&rig, RECORD("/configmaps/default/b", "ann", "200001")), 0);
    assert_int_equal(count_missing(&rig, RECORD("/pods/default/b", "system:node:a", "100000")), 0);
    history_rig_deinit(&rig);
}
