/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/list_watch.h"

#include "base/env_sim.h"
#include "base/text.h"
#include "support/api_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct api_client *connect_to(struct api_rig *rig)
{
    const char *address = front_address(rig->front);
    const struct api_client_options options = {.env = rig->world.env,
        .agent = "test",
        .addresses = &address,
        .addresses_count = 1,
        .attempts_max = 2,
        .is_read_only = true};
    struct api_client *client = NULL;

    assert_int_equal(api_client_create(&options, &client), ERR_OK);
    return client;
}

struct seen {
    int lists, objects, watches, failures;
    uint64_t since_ms;
};

static void on_list_begun(void *data, struct bytes revision)
{
    assert_true(revision.size > 0);
    ((struct seen *)data)->lists++;
}

/* Fails on the third object. */
static enum err on_object(void *data, enum list_watch_event event, const struct doc *object)
{
    (void)event;
    (void)object;
    return ++((struct seen *)data)->objects == 3 ? ERR_NO_MEMORY : ERR_OK;
}

static enum err on_listed(void *data)
{
    (void)data;
    return ERR_OK;
}

static void on_watching(void *data)
{
    ((struct seen *)data)->watches++;
}

static uint64_t on_failed(void *data, const struct list_watch_failure *failure)
{
    struct seen *seen = data;

    seen->failures++;
    seen->since_ms = failure->since_ms;
    return 0;
}

TEST(a_lost_change_is_reported_and_leads_to_a_new_list)
{
    static const struct list_watch_hooks hooks = {.on_list_begun = on_list_begun,
        .on_object = on_object,
        .on_listed = on_listed,
        .on_watching = on_watching,
        .on_failed = on_failed};
    struct seen seen = {0};
    struct list_watch_options options = {
        .path = "/api/v1/namespaces", .page_max = 1, .hooks = &hooks, .data = &seen};
    struct list_watch *watch = NULL;
    struct api_rig rig;

    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "one");
    api_rig_make_namespace(&rig, "two");
    options.env = rig.world.env;
    options.client = connect_to(&rig);
    assert_int_equal(
        api_client_ask(options.client, &(struct api_ask){.method = "POST", .target = "/"}, NULL),
        ERR_FORBIDDEN);
    assert_int_equal(list_watch_create(&options, &watch), ERR_OK);
    posix_world_run_until(&rig.world, &seen.watches, 1);
    assert_int_equal(seen.objects, 2);
    api_rig_make_namespace(&rig, "three");
    posix_world_run_until(&rig.world, &seen.watches, 2);
    assert_int_equal(seen.failures, 1);
    assert_int_not_equal(seen.since_ms, 0);
    assert_int_equal(seen.lists, 2);
    assert_int_equal(seen.objects, 6);
    list_watch_destroy(&watch);
    api_client_destroy(&options.client);
    api_rig_deinit(&rig);
}

/* -- A scripted server ------------------------------------------------------------------------- */

#define REPLY(code, body) "HTTP/1.1 " code " X\r\nConnection: close\r\n\r\n" body
#define PAGE(token)                                                                                \
    REPLY("200",                                                                                   \
        "{\"metadata\":{\"resourceVersion\":\"5\",\"continue\":\"" token "\"},\"items\":[]}")
#define WATCH "watch=true&allowWatchBookmarks=true&timeoutSeconds=120&resourceVersion=5"

/* A request's query, and the reply. The last step has no reply. */
struct step {
    const char *query, *reply;
};

struct script {
    const struct step *step;
    struct env_stream *stream;
    bool is_done;
};

static void on_written(void *data, enum err result)
{
    (void)result;
    env_stream_destroy(&((struct script *)data)->stream);
}

static void on_request(void *data, enum err result, struct bytes request)
{
    struct script *script = data;
    const struct step *step = script->step;
    struct bytes reply;

    if (result != ERR_OK || script->is_done) {
        return;
    }
    assert_true(text_begins(
        request, (const char *)text_format(yaml_doc_arena(), "GET /a?%s HTTP", step->query).base));
    script->is_done = step->reply == NULL;
    if (!script->is_done) {
        reply = bytes_of_string(script->step++->reply);
        assert_int_equal(env_stream_write(script->stream, &reply, 1, on_written, script), ERR_OK);
    }
}

static void on_accepted(void *data, struct env_stream *stream)
{
    struct script *script = data;

    env_stream_destroy(&script->stream);
    script->stream = stream;
    env_stream_read_start(stream, on_request, script);
}

static struct list_watch_progress play(const struct step *steps)
{
    static const struct list_watch_hooks hooks = {.on_list_begun = on_list_begun,
        .on_object = on_object,
        .on_listed = on_listed,
        .on_failed = on_failed};
    struct script script = {.step = steps};
    struct seen seen = {0};
    struct list_watch_options options = {.path = "/a", .hooks = &hooks, .data = &seen};
    struct list_watch_progress progress;
    struct env_listener *listener;
    struct list_watch *watch;
    struct env_sim *sim;
    const char *address;

    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    options.env = env_sim_host_env(env_sim_host_create(sim, "host"));
    assert_int_equal(
        env_listen(options.env, "127.0.0.1:0", on_accepted, &script, &listener, NULL), ERR_OK);
    address = env_listener_address(listener);
    assert_int_equal(
        api_client_create(
            &(struct api_client_options){
                .env = options.env, .agent = "a", .addresses = &address, .addresses_count = 1},
            &options.client),
        ERR_OK);
    assert_int_equal(list_watch_create(&options, &watch), ERR_OK);
    env_sim_run_until(sim, env_sim_now_ns(sim) + UINT64_C(8000) * ENV_SIM_MS);
    assert_true(script.is_done);
    progress = list_watch_progress(watch);
    list_watch_destroy(&watch);
    api_client_destroy(&options.client);
    env_listener_destroy(&listener);
    env_stream_destroy(&script.stream);
    env_sim_run_until(sim, env_sim_now_ns(sim) + UINT64_C(1000) * ENV_SIM_MS);
    env_sim_destroy(&sim);
    return progress;
}

TEST(a_busy_server_gets_no_new_list)
{
    const struct list_watch_progress progress = play(
        (const struct step[]){{"limit=500", PAGE("t")}, {"limit=500&continue=t", REPLY("429", "")},
            {"limit=500&continue=t", PAGE("")}, {WATCH, REPLY("429", "")},
            {WATCH, REPLY("502", "")}, {WATCH, REPLY("503", "")}, {WATCH, NULL}});

    assert_int_not_equal(progress.current_ms, 0);
    assert_int_equal(progress.waiting_ms, progress.current_ms);
}

TEST(an_expired_token_leads_to_one_list_without_pages)
{
    (void)play(
        (const struct step[]){{"limit=500", PAGE("t")}, {"limit=500&continue=t", REPLY("410", "")},
            {"limit=0", PAGE("")}, {WATCH, REPLY("410", "")}, {"limit=500", NULL}});
}
