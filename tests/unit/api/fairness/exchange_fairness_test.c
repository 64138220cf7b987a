/* SPDX-License-Identifier: Apache-2.0 */
#include "api/fairness/exchange_fairness.h"

#include <stdio.h>

#include "api/front_impl.h"
#include "base/text.h"
#include "support/api_rig.h"
#include "unit/unit.h"

#define GROUP "/apis/flowcontrol.apiserver.k8s.io/v1/"
#define MAPS "/api/v1/namespaces/one/configmaps"
#define LABELS "{flow_schema=\"slow\",priority_level=\"slow\""

/* A client that takes its response only when the test lets it. */
struct client {
    struct exchange *exchange;
    unsigned code;
    unsigned ended; /* Its position in the order of completion; 0 until then. */
    bool is_stalled;
};

static struct api_rig rig;
static struct api_answer answer;
static struct client clients[8];
static unsigned ended;

static void on_streamed(void *data, struct bytes chunk)
{
    struct client *client = data;

    (void)chunk;
    client->code = exchange_reply(client->exchange)->code;
}

static void on_ended(void *data)
{
    struct client *client = data;

    client->code = exchange_reply(client->exchange)->code;
    client->ended = ++ended;
    exchange_destroy(&client->exchange);
}

static size_t queued(void *data)
{
    return ((struct client *)data)->is_stalled ? EXCHANGE_QUEUE_MAX : 0;
}

static const struct exchange_sink sink = {
    .on_replied = on_ended, .on_streamed = on_streamed, .on_ended = on_ended, .queued = queued};

/* The user "slow" has the priority level of that name; others are exempt. */
static void begin(struct client *client, const char *user, const char *target)
{
    static const struct bytes masters = {(const uint8_t *)"system:masters", 14};
    static const struct bytes readers = {(const uint8_t *)"readers", 7};
    struct core_actor *actor;

    client->exchange = exchange_create(&rig.front->shared, &sink, client);
    actor = exchange_actor(client->exchange);
    actor->user = bytes_of_string(user);
    actor->groups = strcmp(user, "slow") == 0 ? &readers : &masters;
    actor->groups_count = 1;
    exchange_head(client->exchange)->method = bytes_of_string("GET");
    exchange_head(client->exchange)->target = bytes_of_string(target);
    exchange_start(client->exchange);
}

static void get(struct client *client, const char *user, const char *target)
{
    begin(client, user, target);
    api_rig_run_for(&rig, 10);
}

static void ask(
    const char *method, const char *path, const char *headers, const char *body, unsigned code)
{
    api_answer_deinit(&answer);
    api_rig_request(&rig, method, path, headers, bytes_of_string(body), &answer);
    assert_int_equal(answer.code, code);
}

static void create(const char *path, const char *yaml)
{
    ask("POST", path, "Content-Type: application/yaml\r\n", yaml, 201);
}

static void assert_metric(const char *line)
{
    ask("GET", "/metrics", "", "", 200);
    assert_non_null(memmem(answer.text.base, answer.text.size, line, strlen(line)));
}

static int setup(void **cmocka_state)
{
    static char map[200000];

    (void)cmocka_state;
    api_rig_init_simulated(&rig);
    api_rig_put_level(&rig, "cluster", "0.4.0", 7);
    api_rig_make_namespace(&rig, "one");
    create("/apis/rbac.authorization.k8s.io/v1/clusterroles",
        "{metadata: {name: r}, rules: [{apiGroups: [''], resources: ['*'], verbs: ['*']}]}");
    create("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings",
        "{metadata: {name: r}, roleRef: {kind: ClusterRole, name: r}, subjects: [{kind: User, "
        "name: slow}]}");
    create(GROUP "prioritylevelconfigurations",
        "{metadata: {name: rest}, spec: {type: Limited, limited: {nominalConcurrencyShares: 1000, "
        "limitResponse: {type: Reject}}}}");
    create(GROUP "prioritylevelconfigurations",
        "{metadata: {name: slow}, spec: {type: Limited, limited: {nominalConcurrencyShares: 1, "
        "limitResponse: {type: Queue, queuing: {queues: 1, handSize: 1, queueLengthLimit: 1}}}}}");
    create(GROUP "flowschemas",
        "{metadata: {name: slow}, spec: {priorityLevelConfiguration: {name: slow}, rules: "
        "[{subjects: [{kind: User, user: {name: slow}}], resourceRules: [{verbs: ['*'], apiGroups: "
        "[''], resources: [configmaps], namespaces: [one]}]}]}}");
    for (int i = 0; i < 8; i++) {
        (void)snprintf(map, sizeof map, "{metadata: {name: m%d}, data: {a: x%0150000d}}", i, 0);
        create(MAPS, map);
    }
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    for (size_t i = 0; i < sizeof clients / sizeof clients[0]; i++) {
        exchange_destroy(&clients[i].exchange);
        clients[i] = (struct client){0};
    }
    ended = 0;
    api_answer_deinit(&answer);
    api_rig_deinit(&rig);
    return 0;
}

static void occupy_the_seat(const char *target)
{
    clients[0].is_stalled = true;
    get(&clients[0], "slow", target);
    assert_int_equal(clients[0].code, 200);
    get(&clients[1], "slow", MAPS "/m0");
    assert_int_equal(clients[1].code, 0);
}

static void free_the_seat(void)
{
    clients[0].is_stalled = false;
    exchange_resume(clients[0].exchange);
    api_rig_run_for(&rig, 10);
}

TEST_WITH(a_list_holds_its_seat_while_it_is_written, setup, teardown)
{
    occupy_the_seat(MAPS);
    ask("GET", MAPS, "Impersonate-User: slow\r\n", "", 429);
    assert_true(text_is(api_answer_header(&answer, "Retry-After"), "1"));
    assert_int_equal(api_answer_header(&answer, "X-Kubernetes-Pf-Flowschema-Uid").size, 36);
    assert_int_equal(api_answer_header(&answer, "X-Kubernetes-Pf-Prioritylevel-Uid").size, 36);
    ask("GET", "/api/v1/namespaces/one/pods", "Impersonate-User: slow\r\n", "", 200);
    assert_metric("current_inqueue_requests" LABELS "} 1\n");
    assert_metric("rejected_requests_total" LABELS ",reason=\"queue-full\"} 1\n");
    free_the_seat();
    assert_int_equal(clients[1].code, 200);
    assert_metric("dispatched_requests_total" LABELS "} 2\n");
    assert_metric("current_executing_seats" LABELS "} 0\n");
}

TEST_WITH(a_watch_holds_its_seat_only_for_its_initial_events, setup, teardown)
{
    occupy_the_seat(MAPS "?watch=true");
    free_the_seat();
    assert_int_equal(clients[0].ended, 0);
    assert_int_equal(clients[1].code, 200);
}

TEST_WITH(a_request_leaves_its_queue_when_it_is_canceled_or_has_waited_too_long, setup, teardown)
{
    occupy_the_seat(MAPS);
    exchange_destroy(&clients[1].exchange);
    get(&clients[2], "slow", MAPS "/m0");
    api_rig_run_for(&rig, EXCHANGE_FAIRNESS_WAIT_MS - 1000);
    assert_int_equal(clients[2].code, 0);
    api_rig_run_for(&rig, 2000);
    assert_int_equal(clients[2].code, 429);
    assert_metric(LABELS ",reason=\"cancelled\"} 1\n");
    assert_metric(LABELS ",reason=\"time-out\"} 1\n");
}

TEST_WITH(more_shares_take_effect_for_requests_that_wait, setup, teardown)
{
    occupy_the_seat(MAPS);
    ask("DELETE", GROUP "prioritylevelconfigurations/rest", "", "", 200);
    api_rig_run_for(&rig, 1000);
    assert_int_equal(clients[1].code, 200);
}

TEST_WITH(a_short_list_does_not_wait_for_the_long_lists_of_another_level, setup, teardown)
{
    for (int i = 0; i < 7; i++) {
        begin(&clients[i], "admin", MAPS "?fieldSelector=metadata.namespace%3Done");
    }
    assert_in_range(ended, 0, 3); /* These fit into one time slice. */
    ended = 0;
    begin(&clients[7], "slow", "/api/v1/namespaces/one/pods");
    api_rig_run_for(&rig, 1000);
    assert_int_equal(clients[7].ended, 1);
    assert_in_range(ended, 5, 8);
}
