/* SPDX-License-Identifier: Apache-2.0 */
#include "record/censor.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "record/excerpt.h"
#include "record/recall.h"
#include "support/record_rig.h"

static struct record_rig rig;

static int begin(void **cmocka_state)
{
    (void)cmocka_state;
    record_rig_init(&rig);
    return 0;
}

static int end(void **cmocka_state)
{
    (void)cmocka_state;
    record_rig_deinit(&rig);
    return 0;
}

static void blot(const char *name, uint64_t to)
{
    const struct object_key key = object_key_of("", "configmaps", "default", name);
    struct object_key_bytes encoded;
    struct origin origin = {.blot.to = to};

    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    origin.blot.key = object_key_bytes_of(&encoded);
    rig.origin = &origin;
    assert_int_equal(record_rig_write(&rig, NULL, 0), ERR_OK);
    rig.origin = NULL;
}

/* Returns how many chapters were made anew. */
static unsigned censor(void)
{
    uint64_t seen = 0;

    for (unsigned count = 0;; count++) {
        AUTO(scribe_draft_deinit) struct scribe_draft draft = {0};
        bool is_done = false;

        assert_int_equal(censor_draft(&draft, &rig.log, &seen), ERR_OK);
        if (draft.head.index == 0) {
            return count;
        }
        assert_int_equal(scribe_shelve(&draft, rig.log.ops, rig.log.archive, &is_done), ERR_OK);
        assert_true(is_done);
    }
}

static bool has(uint64_t revision, const char *name, const char *text)
{
    const struct object_key key = object_key_of("", "configmaps", "default", name);
    const struct when when = {.revision = revision};
    AUTO(view_release) struct view *view = NULL;
    struct recall_point point;
    struct bytes body;

    assert_int_equal(
        recall_view(&rig.log, &when, &(struct recall_scope){0}, &view, &point), ERR_OK);
    body = object_body(view_get(view, &key));
    return memmem(body.base, body.size, text, strlen(text)) != NULL;
}

static void a_version_that_is_older_than_the_log_goes_from_every_chapter(void **cmocka_state)
{
    uint64_t changed;

    (void)cmocka_state;
    (void)record_rig_put(&rig, "a", "{'data': {'password': 'hidden'}}");
    (void)record_rig_put(&rig, "b", "{'data': {'password': 'others'}}");
    for (uint64_t last = 100; last <= 200; last += 100) {
        record_rig_fill(&rig, last);
        record_rig_chapter(&rig);
    }
    changed = record_rig_edit(&rig, "a", "{'data': [2, {'password': [1, 'new']}]}");
    record_rig_chapter(&rig);
    record_rig_trim(&rig, 101);
    assert_int_equal(censor(), 0);
    blot("a", changed - 1);
    record_rig_fill(&rig, CATALOG_ENTRIES + 1);
    assert_true(has(150, "a", "hidden"));
    assert_int_equal(censor(), 2);
    assert_int_equal(censor(), 0);
    for (uint64_t revision = 100; revision < changed; revision += 50) {
        assert_true(has(revision, "a", "reckon.dev/redacted"));
        assert_false(has(revision, "a", "hidden"));
        assert_true(has(revision, "b", "others"));
    }
    assert_true(has(changed, "a", "new"));
}

static void a_blot_is_found_by_its_catalog(void **cmocka_state)
{
    (void)cmocka_state;
    (void)record_rig_put(&rig, "a", "{'data': {'password': 'hidden'}}");
    record_rig_chapter(&rig);
    blot("a", 1);
    record_rig_fill(&rig, CATALOG_ENTRIES + 1);
    assert_int_equal(record_rig_catalog(&rig), 1);
    assert_int_equal(censor(), 1);
}

static void who_began_with_the_chapter_before_is_not_given_parts_of_the_new_one(void **cmocka_state)
{
    const struct recall_scope all = {0};
    AUTO(excerpt_deinit) struct excerpt excerpt = {0};

    (void)cmocka_state;
    (void)record_rig_put(&rig, "a", "{'data': {'password': 'hidden'}}");
    record_rig_chapter(&rig);
    blot("a", 1);
    assert_int_equal(excerpt_init(&excerpt, &rig.log, &all, 1), ERR_OK);
    assert_int_equal(censor(), 1);
    assert_int_equal(excerpt_complete(&excerpt), ERR_GONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_version_that_is_older_than_the_log_goes_from_every_chapter, begin, end),
        cmocka_unit_test_setup_teardown(a_blot_is_found_by_its_catalog, begin, end),
        cmocka_unit_test_setup_teardown(
            who_began_with_the_chapter_before_is_not_given_parts_of_the_new_one, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
