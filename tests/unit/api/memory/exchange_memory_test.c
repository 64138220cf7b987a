/* SPDX-License-Identifier: Apache-2.0 */
#include "api/memory/exchange_memory.h"

#include "api/front_impl.h"
#include "api/identity/exchange_identity.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "support/api_rig.h"
#include "unit/unit.h"

static struct api_rig rig;
static struct review_request *review;
static unsigned verified_count;

static void send_review(struct review_client *client, struct review_request *request)
{
    (void)client;
    review = request;
}

static void answer_review(const char *status)
{
    assert_int_equal(
        doc_json_decode(bytes_of_string(status), &review->arena, &review->status, NULL), ERR_OK);
    review->on_done(&review->job);
}

static void on_verified(void *data, struct exchange *exchange)
{
    *(struct memory_user **)data = exchange_memory_find_user(exchange);
    verified_count++;
}

static struct exchange *verify(struct memory_user **out_user)
{
    static const char head[] =
        "GET /api HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer foreign\r\n\r\n";
    static const struct exchange_sink sink;
    struct exchange *exchange = exchange_create(&rig.front->shared, &sink, NULL);

    assert_int_equal(http_head_decode(bytes_of_string(head), exchange_head(exchange)), ERR_OK);
    assert_null(exchange_memory_find_user(exchange));
    exchange_memory_verify(exchange, on_verified, out_user);
    return exchange;
}

TEST(a_foreign_token_counts_for_the_user_that_the_webhook_names)
{
    static const char ann[] =
        "{\"authenticated\":true,\"user\":{\"username\":\"ann\",\"extra\":{},\"groups\":[]}}";
    struct review_client client = {.has_webhook[REVIEW_TOKEN] = true, .send = send_review};
    struct memory_user *user = NULL;
    struct memory_report report;
    struct exchange *exchange;

    api_rig_init_simulated(&rig);
    api_rig_make_namespace(&rig, "one");
    api_rig_run_for(&rig, 10);
    rig.front->shared.access.reviews = &client;
    exchange = verify(&user);
    answer_review("{}");
    assert_null(user);
    exchange_destroy(&exchange);

    exchange = verify(&user);
    exchange_destroy(&exchange); /* Its client has gone. */
    answer_review(ann);
    assert_int_equal(verified_count, 1);

    exchange = verify(&user);
    answer_review(ann);
    exchange_memory_charge(exchange, user, 1 << 20);
    memory_user_release(&user);
    memory_user_report(&report);
    assert_string_equal(report.user, "ann");
    exchange_destroy(&exchange);
    rig.front->shared.access.reviews = NULL;
    api_rig_deinit(&rig);
    assert_int_equal(memory_budget_used(), 0);
}

TEST(many_accounts_are_reported_as_the_group_of_their_namespace)
{
    enum { ACCOUNTS = 5 };
    static const struct exchange_sink sink;
    struct exchange *exchanges[ACCOUNTS];
    struct memory_report report;

    api_rig_init_simulated(&rig);
    for (unsigned i = 0; i < ACCOUNTS; i++) {
        struct exchange *exchange = exchange_create(&rig.front->shared, &sink, NULL);
        struct memory_user *user;

        exchanges[i] = exchange;
        exchange->actor.user = text_format(&exchange->arena, "system:serviceaccount:shop:a%u", i);
        user = exchange_memory_find_user(exchange);
        exchange_memory_charge(exchange, user, 1 << 20);
        memory_user_release(&user);
    }
    memory_user_report(&report);
    assert_string_equal(report.user, "system:serviceaccounts:shop");
    for (unsigned i = 0; i < ACCOUNTS; i++) {
        exchange_destroy(&exchanges[i]);
    }
    api_rig_deinit(&rig);
}

TEST(without_room_a_watch_is_refused_and_a_request_that_ends_is_served)
{
    AUTO(api_answer_deinit) struct api_answer watch = {0}, list = {0};
    size_t others = 0;

    api_rig_init_simulated(&rig);
    memory_budget_set(64 << 20);
    memory_budget_hold(&others, 70 << 20);
    api_rig_request(&rig, "GET", "/api/v1/configmaps?watch=1", "", bytes_of(NULL, 0), &watch);
    api_rig_request(&rig, "GET", "/api/v1/configmaps", "", bytes_of(NULL, 0), &list);
    memory_budget_hold(&others, 0);
    memory_budget_set(SIZE_MAX);
    assert_int_equal(watch.code, 429);
    assert_int_equal(list.code, 200);
    api_rig_deinit(&rig);
}
