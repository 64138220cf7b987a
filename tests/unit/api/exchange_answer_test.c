/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "api/exchange.h"
#include "api/front_actor.h"
#include "base/auto.h"
#include "base/text.h"
#include "support/alloc_fault.h"
#include "support/api_rig.h"
#include "unit/unit.h"

#define MAPS "/api/v1/namespaces/one/configmaps"
#define MAP                                                                                        \
    "{\"metadata\":{\"name\":\"a\",\"labels\":{\"a\":\"b\"}},\"data\":{\"k\":\"v\",\"l\":\"w\"}}"
#define MERGE "Content-Type: application/merge-patch+json\r\n"
#define TABLE "Accept: application/json;as=Table;v=v1;g=meta.k8s.io\r\n"
#define METADATA "Accept: application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io\r\n"
#define GUISE                                                                                      \
    "Impersonate-User: ann\r\nImpersonate-Group: system:masters\r\nImpersonate-Extra-A: b\r\n"
#define DISCOVERY "Accept: application/json;as=APIGroupDiscoveryList;v=v2;g=apidiscovery.k8s.io\r\n"

static struct api_rig rig;

static struct api_answer ask(const char *path, const char *headers, unsigned code)
{
    struct api_answer answer;

    api_rig_request(&rig, "GET", path, headers, bytes_of(NULL, 0), &answer);
    assert_int_equal(answer.code, code);
    return answer;
}

static int set_up(void **cmocka_state)
{
    struct api_answer answer;

    (void)cmocka_state;
    api_rig_init_simulated(&rig);
    rig.is_alone = true;
    api_rig_make_namespace(&rig, "one");
    api_rig_request(&rig, "POST", MAPS, "", bytes_of_string(MAP), &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_deinit(&rig);
    return 0;
}

static bool has(const struct api_answer *answer, const char *text)
{
    return memmem(answer->text.base, answer->text.size, text, strlen(text)) != NULL;
}

TEST_WITH(each_client_gets_the_encoding_that_it_accepts, set_up, tear_down)
{
    static const char *const codes[][3] = {
        {"application/yaml", "application/yaml", "\ndata:\n  k: v\n"},
        {"application/json", "application/json", "\"data\":{\"k\":\"v\""},
        {"application/vnd.kubernetes.protobuf", "application/vnd.kubernetes.protobuf", "k8s"},
        {"*/*", "application/json", "\"kind\":\"ConfigMap\""}};

    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        char accept[128];
        struct api_answer answer;

        snprintf(accept, sizeof accept, "Accept: %s\r\n", codes[i][0]);
        answer = ask(MAPS "/a", accept, 200);
        assert_true(text_is(api_answer_header(&answer, "Content-Type"), codes[i][1]));
        if (!has(&answer, codes[i][2])) {
            fail_msg("%s", (const char *)answer.text.base);
        }
        api_answer_deinit(&answer);
    }
}

/* The results are those of kube-apiserver 1.34. */
TEST_WITH(json_is_indented_for_curl_wget_and_browsers, set_up, tear_down)
{
    static const char *const paths[] = {MAPS "/a", MAPS};
    static const struct {
        const char *agent, *query;
        bool is_indented;
    } rows[] = {{"curl/8", "", true}, {"Wget/1", "", true}, {"Mozilla/5.0 (X11)", "", true},
        {"curl/8", "?pretty=", true}, {"kubectl", "?pretty=true", true}, {"kubectl", ""},
        {"Curl", ""}, {"Mozilla/5", ""}, {"curl/8", "?pretty=false"}, {"curl/8", "?pretty=x"}};

    for (size_t i = 0; i < 2 * (sizeof rows / sizeof rows[0]); i++) {
        char path[128], header[64];
        struct api_answer answer;

        snprintf(path, sizeof path, "%s%s", paths[i % 2], rows[i / 2].query);
        snprintf(header, sizeof header, "User-Agent: %s\r\n", rows[i / 2].agent);
        answer = ask(path, header, 200);
        assert_true(has(&answer, rows[i / 2].is_indented ? "  \"k\": \"v\",\n" : "\"k\":\"v\","));
        api_answer_deinit(&answer);
    }
}

TEST_WITH(a_406_response_lists_the_supported_media_types, set_up, tear_down)
{
    struct api_answer answer = ask(MAPS "/a", "Accept: image/png\r\n", 406);

    assert_true(has(&answer, "application/yaml, application/vnd.kubernetes.protobuf"));
    api_answer_deinit(&answer);
    answer = ask(MAPS, "Accept: image/png\r\n", 406);
    assert_false(has(&answer, "application/yaml"));
    api_answer_deinit(&answer);
}

TEST_WITH(unchanged_discovery_is_not_sent_again, set_up, tear_down)
{
    struct api_answer answer = ask("/apis", DISCOVERY, 200);
    char headers[512];

    assert_int_equal(api_answer_header(&answer, "ETag").size, 66);
    snprintf(headers, sizeof headers, DISCOVERY "If-None-Match: %.*s\r\n",
        TEXT_OF(api_answer_header(&answer, "ETag")));
    api_answer_deinit(&answer);
    answer = ask("/apis", headers, 304);
    assert_int_equal(answer.text.size, answer.body_at);
    api_answer_deinit(&answer);
}

/* A warning can quote untrusted text, but must remain a single header line. */
TEST_WITH(a_warning_is_one_line_whatever_it_quotes, set_up, tear_down)
{
    struct api_answer answer;

    api_rig_request(&rig, "PATCH", MAPS "/a?fieldValidation=Warn", MERGE,
        bytes_of_string("{\"x\\\"\\r\\nSet-Cookie: a\":1}"), &answer);
    assert_int_equal(answer.code, 200);
    assert_true(text_begins(api_answer_header(&answer, "Warning"), "299 - \"unknown field \\\""));
    assert_int_equal(api_answer_header(&answer, "Set-Cookie").size, 0);
    api_answer_deinit(&answer);
}

/* -- Allocation failures ----------------------------------------------------------------------- */

struct reply {
    unsigned code;
    struct buffer text; /* The body. */
    bool has_failed;    /* An allocation failed before the response was complete. */
};

static void on_replied(void *data)
{
    struct reply *reply = data;
    /* Stop injecting faults: the response is complete. */
    reply->has_failed = alloc_fault_end();
    reply->code = 1;
}

static void on_streamed(void *data, struct bytes chunk)
{
    (void)data;
    (void)chunk;
    fail();
}

static size_t queued(void *data)
{
    (void)data;
    return 0;
}

static const struct exchange_sink sink = {.on_replied = on_replied,
    .on_streamed = on_streamed,
    .on_ended = on_replied,
    .queued = queued,
    .on_wanted = on_replied};

struct question {
    const char *method, *path, *headers, *body;
};

/* Run a request with an arena limit of `memory`, and fail the allocation that follows the first
 * `allocations`. */
static void ask_short(struct exchange_shared *shared, const struct question *question,
    size_t memory, long allocations, struct reply *out_reply)
{
    struct exchange *exchange = exchange_create(shared, &sink, out_reply);
    struct exchange_reply *reply = exchange_reply(exchange);
    struct bytes body = bytes_of_string(question->body);
    AUTO(arena_deinit) struct arena of_actor = {.size_max = 4096};
    char head[512];

    *out_reply = (struct reply){.text = {.size_max = 1 << 20}};
    snprintf(head, sizeof head, "%s %s HTTP/1.1\r\nHost: a\r\n%s\r\n", question->method,
        question->path, question->headers);
    assert_int_equal(http_head_decode(bytes_of_string(head), exchange_head(exchange)), ERR_OK);
    assert_int_equal(buffer_append(exchange_body(exchange), body.base, body.size), ERR_OK);
    assert_int_equal(
        front_actor_make(NULL, false, "test", &of_actor, exchange_actor(exchange)), ERR_OK);
    arena_deinit(exchange_arena(exchange));
    arena_init(exchange_arena(exchange), memory);
    alloc_fault_after(allocations);
    exchange_start(exchange);
    (void)alloc_fault_end();
    for (int i = 0; out_reply->code == 0 && i < 1000; i++) {
        api_rig_run_for(&rig, 1);
    }
    assert_int_equal(out_reply->code, 1); /* Every request must get a response. */
    out_reply->code = reply->code;
    assert_int_equal(buffer_append(&out_reply->text, reply->body.base, reply->body.size), ERR_OK);
    exchange_destroy(&exchange);
}

/* The response must either equal the one with enough memory, or be an error. */
static void assert_true_or_failed(
    const struct question *question, const struct reply *whole, struct reply *reply)
{
    if (reply->code < 500 && reply->code != 413 && reply->code != 429 &&
        (reply->code != whole->code ||
            !bytes_are_equal(buffer_bytes(&reply->text), buffer_bytes(&whole->text)))) {
        fail_msg("%s %s %s: %u %.*s\nand not %u %.*s", question->method, question->path,
            question->headers, reply->code, TEXT_OF(buffer_bytes(&reply->text)), whole->code,
            TEXT_OF(buffer_bytes(&whole->text)));
    }
    buffer_deinit(&reply->text);
}

TEST_WITH(an_allocation_failure_never_gives_a_partial_response, set_up, tear_down)
{
    static const struct question questions[] = {
        {"GET", MAPS "/a", "", ""},
        {"GET", MAPS "/a?pretty=1", "", ""},
        {"GET", MAPS "/a", TABLE, ""},
        {"GET", MAPS "/a", METADATA, ""},
        {"GET", MAPS "/a", "Accept: application/yaml\r\n", ""},
        {"GET", MAPS "?labelSelector=a%3Db", "", ""},
        {"GET", MAPS "?pretty=1", "", ""},
        {"GET", MAPS, TABLE, ""},
        {"GET", "/apis/apps/v1/namespaces/one/deployments", "", ""},
        {"GET", MAPS "/b", "", ""},
        {"GET", MAPS "/b", GUISE, ""},
        {"PATCH", MAPS "/a?dryRun=All", MERGE, "{\"data\":{\"k\":\"x\"},\"unknown\":1}"},
        {"PUT", MAPS "/a?dryRun=All", "", MAP},
        {"DELETE", MAPS "/a?dryRun=All", "", ""},
        {"DELETE", MAPS "?dryRun=All", "", ""},
    };
    struct exchange_shared shared;

    exchange_shared_init(&shared, rig.world.env, rig.core, state_view(rig.state));
    for (size_t i = 0; i < sizeof questions / sizeof questions[0]; i++) {
        const struct question *question = &questions[i];
        struct reply whole, reply;
        bool has_failed = true;

        ask_short(&shared, question, EXCHANGE_MEMORY_MAX, 1L << 30, &whole);
        assert_true(whole.code == 200 || whole.code == 404);
        for (long n = 0; has_failed; n++) {
            ask_short(&shared, question, EXCHANGE_MEMORY_MAX, n, &reply);
            has_failed = reply.has_failed;
            assert_true_or_failed(question, &whole, &reply);
        }
        for (size_t memory = 0; memory < 32 << 10; memory += 40) {
            ask_short(&shared, question, memory, 1L << 30, &reply);
            assert_true_or_failed(question, &whole, &reply);
        }
        buffer_deinit(&whole.text);
    }
    exchange_shared_deinit(&shared);
}

/* Running out of memory after a write must not produce an incomplete success response. */
TEST_WITH(a_write_returns_its_result_or_an_error, set_up, tear_down)
{
    static const char *const whole[] = {
        "{\"kind\":\"ConfigMap\",", "\"creationTimestamp\"", "\"l\":\"w\""};
    struct exchange_shared shared;
    unsigned answered = 0, unanswered = 0;

    exchange_shared_init(&shared, rig.world.env, rig.core, state_view(rig.state));
    for (size_t memory = 0; memory < 32 << 10; memory += 8) {
        char body[64], revision[64];
        struct question question = {"PATCH", MAPS "/a", MERGE, body};
        unsigned writes = rig.writes;
        struct reply reply;

        snprintf(body, sizeof body, "{\"data\":{\"k\":\"%zu\"}}", memory);
        ask_short(&shared, &question, memory, 1L << 30, &reply);
        snprintf(revision, sizeof revision, "\"resourceVersion\":\"%llu\"",
            (unsigned long long)state_stat(rig.state).revision);
        unanswered += reply.code != 200 && rig.writes > writes;
        answered += reply.code == 200;
        for (size_t i = 0; reply.code == 200 && i < sizeof whole / sizeof whole[0]; i++) {
            assert_non_null(memmem(reply.text.base, reply.text.size, whole[i], strlen(whole[i])));
            assert_non_null(memmem(reply.text.base, reply.text.size, revision, strlen(revision)));
        }
        if (reply.code != 200 && rig.writes > writes) {
            assert_int_equal(reply.code, 500);
        }
        buffer_deinit(&reply.text);
    }
    assert_true(answered > 0 && unanswered > 0);
    exchange_shared_deinit(&shared);
}
