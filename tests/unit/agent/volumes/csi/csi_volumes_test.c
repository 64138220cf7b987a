/* SPDX-License-Identifier: Apache-2.0 */
/* The volumes' waits for attachments. volumes_host_csi_test.c has the cases with a driver. */
#include "agent/volumes/csi/csi_volumes.h"

#include <string.h>

#include "base/env_sim.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

static struct env_sim *sim;
static struct arena arena;
static struct volume_workers *workers;
static struct csi_volumes *volumes;
static struct error error, told;
static int fetches, releases;
static volumes_answer_fn on_held;
static void *held;

static void fetch(
    void *data, const struct volumes_ask *ask, volumes_answer_fn on_answered, void *to)
{
    (void)data;
    assert_string_equal(
        ask->name, "csi-277fb9628e864dc71a29d97e84a29d03f19eb560a7cfe7ad08be7306da360ba6");
    assert_string_equal(ask->volume, "kubernetes.io/csi/driver1^vol1");
    fetches++;
    on_held = on_answered;
    held = to;
}

static void on_removed(void *data, const char *user)
{
    (void)data;
    assert_string_equal(user, "kubernetes.io/csi/driver1^vol1");
    releases++;
}

static void on_ended(struct csi_wait *wait, const struct error *result)
{
    (void)wait;
    told = *result;
}

static int set_up(void **cmocka_state)
{
    static const struct volumes_source source = {.fetch = fetch, .on_removed = on_removed};
    struct csi_volumes_options options = {.source = &source, .root = "/nonexistent"};

    (void)cmocka_state;
    arena_init(&arena, 1 << 20);
    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    options.env = env_sim_host_env(env_sim_host_create(sim, "node"));
    assert_int_equal(volume_workers_create(options.env, &workers), ERR_OK);
    options.workers = workers;
    volumes = csi_volumes_create(&options);
    fetches = releases = 0;
    told = (struct error){0};
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    csi_volumes_stop(volumes);
    volume_workers_destroy(&workers);
    csi_volumes_destroy(&volumes);
    env_sim_destroy(&sim);
    arena_deinit(&arena);
    return 0;
}

static void run_for(uint64_t ms)
{
    env_sim_run_until(sim, env_sim_now_ns(sim) + ms * ENV_SIM_MS);
}

#define POD(uid) "{\"metadata\":{\"uid\":\"" uid "\"},\"spec\":{\"nodeName\":\"node1\"}}"
#define VOLUME(name, handle)                                                                       \
    "{\"metadata\":{\"name\":\"" name "\"},\"spec\":{\"csi\":{\"driver\":\"driver1\","             \
    "\"volumeHandle\":\"" handle "\"}}}"

/* Returns NULL on failure. */
static struct csi_use *acquire(const char *pod_json, const char *volume_json, const char *driver)
{
    struct doc pod = wire_vector_json(pod_json, &arena);
    struct doc volume = wire_vector_json(volume_json, &arena);
    struct csi_use *use = NULL;
    struct csi_plan *plan;

    assert_int_equal(csi_plan_make(&volume, &arena, &plan), ERR_OK);
    plan->driver = wire_vector_json(driver, &arena);
    (void)!csi_volumes_acquire(
        volumes, &(struct csi_request){.plan = plan, .pod = &pod}, &use, &error);
    return use;
}

TEST_WITH(a_handle_is_attached_once_and_retries_on_its_own, set_up, tear_down)
{
    struct csi_wait wait = {.on_ended = on_ended};
    struct csi_use *use = acquire(POD("a"), VOLUME("pv", "vol1"), "{}");

    assert_non_null(acquire(POD("b"), VOLUME("twin", "vol1"), "{}"));
    assert_int_equal(fetches, 1);
    assert_int_equal(csi_use_await_staging(use, &wait, &error), ERR_OK);
    on_held(held, &(struct error){.code = ERR_TIMEOUT, .text = "late"}, NULL);
    assert_int_equal(told.code, ERR_TIMEOUT);
    run_for(1000);
    assert_int_equal(fetches, 2);
    csi_volumes_release_pod(volumes, "a");
    assert_int_equal(releases, 0);
    csi_volumes_release_pod(volumes, "b");
    assert_int_equal(releases, 1);
    on_held(held, &(struct error){.code = ERR_TIMEOUT}, NULL); /* The volume is gone. */
}

TEST_WITH(a_driver_that_has_yet_to_register_needs_an_attachment, set_up, tear_down)
{
    assert_non_null(acquire(POD("a"), VOLUME("pv", "vol1"), "null"));
    assert_int_equal(fetches, 1);
}

TEST_WITH(a_new_csi_driver_object_ends_the_wait_for_an_attachment, set_up, tear_down)
{
    struct csi_wait wait = {.on_ended = on_ended};
    struct csi_use *use = acquire(POD("a"), VOLUME("pv", "vol1"), "{}");

    assert_ptr_equal(
        acquire(POD("a"), VOLUME("pv", "vol1"), "{\"spec\":{\"attachRequired\":false}}"), use);
    assert_int_equal(csi_use_await_staging(use, &wait, &error), ERR_OK);
    run_for(1000);
    assert_string_equal(told.text, "cannot connect to /nonexistent/plugins/driver1/csi.sock");
    assert_int_equal(releases, 1);
    assert_int_equal(fetches, 1);
}

TEST_WITH(volumes_that_cannot_be_recorded_are_refused, set_up, tear_down)
{
    assert_null(acquire(POD("a"), VOLUME("pv", "two\\nlines"), "{}"));
    assert_int_equal(error.code, ERR_INVALID);
    assert_non_null(acquire(POD("a"), VOLUME("pv", "vol1"), "{}"));
    assert_null(acquire(POD("a"), VOLUME("pv", "vol2"), "{}"));
    assert_int_equal(error.code, ERR_CONFLICT);
}
