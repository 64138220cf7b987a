/* SPDX-License-Identifier: Apache-2.0 */
#include "server/mirror/mirror_timing.h"

#include "base/auto.h"
#include "base/text.h"
#include "schema/tree.h"
#include "server/mirror/mirror_write.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

TEST(a_slow_response_is_no_skew)
{
    for (uint64_t date_ms = 100000; date_ms <= 109000; date_ms += 1000) {
        struct mirror_skew skew = {0};

        mirror_skew_measure(&skew, 100900, 109000, date_ms);
        assert_int_equal(mirror_skew_seconds(&skew), 0);
        assert_int_equal(mirror_skew_earliest(&skew, 200000), 200000);
        assert_int_equal(mirror_skew_latest(&skew, 200000), 200000);
    }
}

TEST(a_skew_lasts_until_a_response_contradicts_it)
{
    struct mirror_skew skew = {0};

    mirror_skew_measure(&skew, 100000, 100010, 104000);
    mirror_skew_measure(&skew, 110000, 115000, 114000); /* Too slow to tell. */
    mirror_skew_measure(&skew, 120000, 120010, 0);
    mirror_skew_measure(&skew, 130000, 125000, 130000); /* The mirror's clock was set back. */
    assert_int_equal(mirror_skew_seconds(&skew), 3);
    assert_int_equal(mirror_skew_earliest(&skew, 200000), 200000);
    assert_int_equal(mirror_skew_latest(&skew, 200000), 205000);
    assert_int_equal(mirror_skew_latest(&skew, 0), 0);
    mirror_skew_measure(&skew, 140000, 140010, 130000);
    assert_int_equal(mirror_skew_seconds(&skew), -9);
    assert_int_equal(mirror_skew_to_local(&skew, 189990), 200000);
    assert_int_equal(mirror_skew_earliest(&skew, 200000), 189990);
    assert_int_equal(mirror_skew_latest(&skew, 200000), 200000);
    mirror_skew_measure(&skew, 150000, 150010, 150000);
    assert_int_equal(mirror_skew_seconds(&skew), 0);
}

/* The source is 4 s ahead. At 96 s and 100 s of the mirror, ann and bob each remove a field. */
static struct bytes author_of_second_removal(const struct mirror_skew *skew)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE];
    AUTO(mirror_audit_deinit) struct mirror_audit audit = {0};
    struct mirror_audit_change change = {
        .key = object_key_of("", "pods", "shop", "a"), .revision = 7, .own = 1, .count = 2};
    struct mirror_audit_author author;

    for (uint64_t i = 0; i < change.count; i++) {
        const struct mirror_write_versions versions = {.before = yaml_doc("data: {a: b}"),
            .after = yaml_doc("data: {}"),
            .seen_ms = mirror_skew_latest(skew, 96000 + 4000 * i)};

        change.writes[i] = mirror_write_describe(&versions, yaml_doc_arena()).request;
    }
    mirror_audit_init(&audit, seed);
    assert_int_equal(mirror_audit_add(&audit,
                         yaml_doc("[{key: /pods/shop/a, user: ann, time: 100000},"
                                  " {key: /pods/shop/a, user: bob, time: 104000}]"),
                         100100),
        ERR_OK);
    author = mirror_audit_find(&audit, &change, yaml_doc_arena());
    assert_int_equal(author.candidates.count, 2); /* The other one is "unknown". */
    return text_format(yaml_doc_arena(), "%.*s", TEXT_OF(doc_bytes(author.candidates.elements)));
}

TEST(a_measured_skew_gives_an_undated_change_its_own_author)
{
    struct mirror_skew skew = {0};

    assert_true(text_is(author_of_second_removal(&skew), "ann"));
    mirror_skew_measure(&skew, 90000, 90010, 94000);
    assert_true(text_is(author_of_second_removal(&skew), "bob"));
}

TEST(a_watch_lags_until_a_punctual_change)
{
    struct mirror_lag lag = {0};

    assert_true(mirror_lag_observe(&lag, 500000, 512000));
    assert_int_equal(lag.duration_ms, 12000);
    assert_false(mirror_lag_observe(&lag, 900000, 513000));
    assert_int_equal(lag.duration_ms, 12000);
    assert_true(mirror_lag_observe(&lag, 512000, 514000));
    assert_int_equal(lag.duration_ms, 0);
}

TEST(a_slow_admission_webhook_is_no_lag)
{
    struct mirror_lag lag = {0};

    assert_true(mirror_lag_observe(&lag, 500000, 500000 + MIRROR_TIMING_ADMISSION_MS));
    assert_int_equal(lag.duration_ms, 0);
}

TEST(a_misdated_change_is_no_lag)
{
    struct mirror_lag lag = {0};

    assert_false(mirror_lag_observe(&lag, 1000, 500000));
    assert_true(mirror_lag_observe(&lag, 500000, 500100));
    assert_false(mirror_lag_observe(&lag, 490000, 510000));
    assert_false(mirror_lag_observe(&lag, 500000, 520000));
    assert_int_equal(lag.duration_ms, 0);
}
