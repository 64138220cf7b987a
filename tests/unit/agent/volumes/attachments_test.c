/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/attachments.h"

#include "base/env_sim.h"
#include "base/text.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

static struct env_sim *sim;
static struct arena arena;
static struct attachments *attachments;
static struct doc attachment; /* The stored VolumeAttachment. */
static int fetches, answers, changes, limits_reached;
static enum err result;

static void fetch(
    void *data, const struct volumes_ask *ask, volumes_answer_fn on_answered, void *answer_data)
{
    struct error error = {0};

    (void)data;
    (void)ask;
    fetches++;
    on_answered(answer_data, &error, &attachment);
}

static void on_changed(void *data)
{
    (void)data;
    changes++;
}

static void on_limit_reached(void *data)
{
    (void)data;
    limits_reached++;
}

static void on_answered(void *data, const struct error *error, const struct doc *doc)
{
    (void)data;
    (void)doc;
    result = error->code;
    answers++;
}

static int set_up(void **cmocka_state)
{
    static const struct volumes_source source = {.fetch = fetch};
    struct attachments_options options = {
        .source = &source, .on_changed = on_changed, .on_limit_reached = on_limit_reached};

    (void)cmocka_state;
    arena_init(&arena, 1 << 20);
    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    options.env = env_sim_host_env(env_sim_host_create(sim, "node"));
    assert_int_equal(attachments_create(&options, &attachments), ERR_OK);
    attachment = wire_vector_json("{}", &arena);
    fetches = answers = changes = limits_reached = 0;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    attachments_destroy(&attachments);
    env_sim_destroy(&sim);
    arena_deinit(&arena);
    return 0;
}

static void run_for(uint64_t ms)
{
    env_sim_run_until(sim, env_sim_now_ns(sim) + ms * 1000000);
}

static void want(const char *pod_uid)
{
    const struct volumes_ask ask = {
        .kind = VOLUMES_ATTACHMENT, .name = "a", .volume = "v", .pod_uid = pod_uid};

    attachments_fetch(attachments, &ask, on_answered, NULL);
}

/* Update the Node's status. Returns whether it had changed. */
static bool tell(void)
{
    struct doc status = doc_object();
    struct tree tree;
    bool is_new;

    tree_init(&tree, &arena);
    is_new = attachments_tell(attachments, &tree, &status);
    attachments_look(attachments, &status);
    return is_new;
}

TEST_WITH(a_volume_is_waited_for_and_in_use_until_all_pods_have_left, set_up, tear_down)
{
    want("one");
    want("two");
    run_for(1000);
    assert_int_equal(fetches, 0); /* volumesInUse does not list it yet. */
    assert_true(tell());
    run_for(1000);
    assert_true(fetches > 0);
    assert_int_equal(answers, 0);
    attachment = wire_vector_json("{\"status\":{\"attached\":true}}", &arena);
    run_for(1000);
    assert_int_equal(answers, 2);
    assert_int_equal(result, ERR_OK);
    attachments_release(attachments, "one");
    assert_false(tell());
    attachments_release(attachments, "two");
    assert_true(tell());
    assert_int_equal(changes, 4);
}

TEST_WITH(a_wait_that_times_out_reports_why, set_up, tear_down)
{
    want("one");
    (void)tell();
    run_for(ATTACHMENTS_WAIT_MS / 2);
    assert_int_equal(answers, 0);
    run_for(ATTACHMENTS_WAIT_MS);
    assert_int_equal(answers, 1);
    assert_int_equal(result, ERR_TIMEOUT);
    attachments_release(attachments, "one");
    (void)tell();
    want("one");
    run_for(2 * ATTACHMENTS_WAIT_MS);
    assert_int_equal(answers, 2);
}

/* The stale entry was left by an earlier agent. */
TEST_WITH(an_unused_volume_is_removed_from_volumes_in_use, set_up, tear_down)
{
    struct doc status = wire_vector_json("{\"volumesInUse\":[\"v\"]}", &arena);

    attachments_look(attachments, &status);
    run_for(10000);
    assert_true(changes > 1); /* It repeats until the status is updated. */
    assert_true(tell());
    run_for(10000);
    changes = 0;
    run_for(10000);
    assert_int_equal(changes, 0);
}

TEST_WITH(a_mounted_volume_stays_in_use_after_a_restart, set_up, tear_down)
{
    struct doc status = wire_vector_json("{\"volumesInUse\":[\"v\"]}", &arena);

    attachments_restore(attachments, "one", "v");
    attachments_restore(attachments, "one", "needs-no-attachment");
    attachments_look(attachments, &status);
    assert_false(tell());
    attachments_release(attachments, "one");
    assert_true(tell());
}

/* The source answers every fetch with the same document, which is also the CSIDriver. */
TEST_WITH(a_full_node_fails_the_wait_only_if_the_driver_updates_its_limit, set_up, tear_down)
{
    static const struct {
        const char *spec;
        int code;
        enum err expected;
    } cases[] = {{"\"nodeAllocatableUpdatePeriodSeconds\":10", 8, ERR_QUOTA}, {"", 8, ERR_TIMEOUT},
        {"\"nodeAllocatableUpdatePeriodSeconds\":10", 13, ERR_TIMEOUT}};

    for (int i = 0; i < 3; i++) {
        attachment =
            wire_vector_json((const char *)text_format(&arena,
                                 "{\"spec\":{%s},\"status\":{\"attachError\":{\"errorCode\":%d}}}",
                                 cases[i].spec, cases[i].code)
                                 .base,
                &arena);
        want("one");
        (void)tell();
        run_for(ATTACHMENTS_WAIT_MS / 2);
        assert_int_equal(answers, i);
        run_for(2 * ATTACHMENTS_WAIT_MS);
        assert_int_equal(answers, i + 1);
        assert_int_equal(result, cases[i].expected);
        assert_int_equal(limits_reached, 1);
    }
}
