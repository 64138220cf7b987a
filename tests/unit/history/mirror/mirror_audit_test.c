/* SPDX-License-Identifier: Apache-2.0 */
#include "history/mirror/mirror_audit.h"

#include "base/auto.h"
#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static const uint8_t seed[SIPHASH_KEY_SIZE];

static void add(struct mirror_audit *audit, const char *name, const char *fields, uint64_t now_ms)
{
    assert_int_equal(
        mirror_audit_add(audit, yaml_doc("[{key: /pods/shop/%s, %s}]", name, fields), now_ms),
        ERR_OK);
}

static bool is_by(struct mirror_audit *audit, struct mirror_audit_change change, const char *user)
{
    struct doc record = doc_object();

    change.key = object_key_of("", "pods", "shop", "a");
    change.change = change.change != NULL ? change.change : "update";
    (void)mirror_audit_find(audit, &change, yaml_doc_arena(), &record);
    return text_is(tree_text(&record, "user"), user);
}

TEST(a_revision_names_its_first_writer)
{
    AUTO(mirror_audit_deinit) struct mirror_audit audit = {0};

    mirror_audit_init(&audit, seed);
    add(&audit, "a", "change: update, user: ann, revision: 7, time: 9000", 9100);
    add(&audit, "a", "change: update, user: bob, revision: 7, time: 9050", 9100);
    assert_true(is_by(&audit, (struct mirror_audit_change){.revision = 7}, "ann"));
    assert_true(is_by(&audit, (struct mirror_audit_change){.revision = 8, .seen_ms = 9000}, ""));
}

TEST(without_a_revision_nobody_is_guessed)
{
    AUTO(mirror_audit_deinit) struct mirror_audit audit = {0};
    struct mirror_audit_change change = {
        .revision = 7, .seen_ms = 9000, .manager = bytes_of_string("helm")};

    mirror_audit_init(&audit, seed);
    add(&audit, "a", "change: update, user: ann, manager: helm, time: 9000", 9100);
    add(&audit, "a", "change: update, user: bob, manager: flux, time: 9000", 9100);
    add(&audit, "a", "change: update, user: bob, manager: helm, time: 7000", 9100);
    add(&audit, "", "change: create, user: eve, manager: helm, time: 9000", 9100);
    assert_true(is_by(&audit, change, "ann"));
    add(&audit, "a", "change: update, user: bob, manager: helm, time: 9001", 9100);
    assert_true(is_by(&audit, change, ""));
    change.change = "create";
    assert_true(is_by(&audit, change, ""));
    change.is_generated = true;
    assert_true(is_by(&audit, change, "eve"));
}

TEST(the_delay_follows_the_lateness_of_events)
{
    AUTO(mirror_audit_deinit) struct mirror_audit audit = {0};

    mirror_audit_init(&audit, seed);
    add(&audit, "a", "change: update, user: ann, revision: 7, time: 1000", 31000);
    assert_int_equal(mirror_audit_delay_ms(&audit), 31000);
    add(&audit, "b", "time: 700000", 700000);
    add(&audit, "b", "time: 1400000", 1400000);
    assert_int_equal(mirror_audit_delay_ms(&audit), MIRROR_AUDIT_DELAY_MIN_MS);
    assert_true(is_by(&audit, (struct mirror_audit_change){.revision = 7}, ""));
}

TEST(an_update_explains_a_creation_only_if_nothing_else_does)
{
    AUTO(mirror_audit_deinit) struct mirror_audit audit = {0};
    const struct mirror_audit_change change = {.change = "create", .seen_ms = 9000};

    mirror_audit_init(&audit, seed);
    add(&audit, "a", "change: update, user: eve, time: 9000", 9100);
    assert_true(is_by(&audit, change, ""));
    add(&audit, "a", "change: update, mayCreate: true, user: ann, time: 9000", 9100);
    assert_true(is_by(&audit, change, "ann"));
    add(&audit, "a", "change: create, user: bob, time: 8990", 9100);
    assert_true(is_by(&audit, change, "bob"));
}

TEST(unreadable_and_unmatched_records_are_counted)
{
    AUTO(mirror_audit_deinit) struct mirror_audit audit = {0};

    mirror_audit_init(&audit, seed);
    assert_int_equal(mirror_audit_add(&audit, yaml_doc("[{}]"), 9100), ERR_OK);
    add(&audit, "a", "change: update, user: ann, revision: 7, time: 9000", 9100);
    add(&audit, "b", "change: update, user: bob, revision: 8, time: 9000", 9100);
    add(&audit, "c", "change: update, user: 'system:node:a', time: 9000", 9100);
    assert_true(is_by(&audit, (struct mirror_audit_change){.revision = 7}, "ann"));
    mirror_audit_expire(&audit, 100000);
    assert_int_equal(audit.unreadable, 1);
    assert_int_equal(audit.unmatched, 1);
    assert_int_equal(mirror_audit_delay_ms(&audit), MIRROR_AUDIT_DELAY_MIN_MS);
}

TEST(a_tenants_service_account_is_no_system_user)
{
    assert_true(mirror_audit_is_system_user(bytes_of_string("system:kube-scheduler")));
    assert_true(
        mirror_audit_is_system_user(bytes_of_string("system:serviceaccount:kube-system:a")));
    assert_false(mirror_audit_is_system_user(bytes_of_string("system:serviceaccount:shop:a")));
}
