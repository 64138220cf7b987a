/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/api_connection.h"
#include "api/identity/authenticator.h"
#include "api/identity/review_client.h"
#include "security/user_tokens.h"
#include "support/identity_rig.h"
#include "unit/unit.h"

#define ANN "authenticated: true, user: {username: ann, groups: [], extra: {}}"

static const char *status; /* The stand-in webhook's response. */
static unsigned calls;

static void respond(struct review_client *client, struct review_request *request)
{
    (void)client;
    calls++;
    request->status = *yaml_doc("{%s}", status);
    request->job.on_done = request->on_done;
    env_post(request->home, &request->job);
}

static struct review_client reviews = {.send = respond};

static int setup(void **cmocka_state)
{
    rig_setup(cmocka_state);
    calls = 0;
    status = ANN;
    reviews.has_webhook[REVIEW_TOKEN] = true;
    front_set_access(rig.api.front,
        &(struct exchange_access_settings){.reviews = &reviews, .accepts_bootstrap_tokens = true});
    return 0;
}

static void log_in(unsigned code, const char *token)
{
    kubelet_rig_ask(
        &rig, code, "GET", "/version", PRINTED("Authorization: Bearer %s\r\n", token), "");
}

TEST_WITH(the_webhook_must_authenticate_a_token_for_the_api, setup, rig_teardown)
{
    static const struct {
        const char *status;
        unsigned code;
    } rows[] = {{ANN, 200}, {"user: {username: ann, groups: [], extra: {}}", 401},
        {ANN ", audiences: [other]", 401},
        {ANN ", audiences: [other, '" ACCOUNT_TOKEN_ISSUER "']", 200}};

    FOR_ROWS (rows) {
        status = rows[row].status;
        log_in(rows[row].code, PRINTED("row%zu", row));
    }
    reviews.has_webhook[REVIEW_TOKEN] = false;
    log_in(401, "a");
}

static bool is_authenticated(const char *headers, const char *spec)
{
    return tree_is_true(tree_at(rig_post(201, "/apis/authentication.k8s.io/v1/tokenreviews",
                                    headers, PRINTED("{spec: {%s}}", spec)),
                            "status"),
        "authenticated");
}

TEST_WITH(a_response_without_audiences_holds_only_for_the_api, setup, rig_teardown)
{
    assert_true(is_authenticated("", "token: a, audiences: ['" ACCOUNT_TOKEN_ISSUER "']"));
    assert_false(is_authenticated("", "token: a, audiences: [other]"));
}

TEST_WITH(a_reviewed_token_does_not_get_the_identity_of_the_reviewer, setup, rig_teardown)
{
    rig_grant("resources: [tokenreviews], verbs: [create]");
    assert_false(is_authenticated("Authorization: Bearer a\r\n",
        PRINTED("token: %s", rig_sign(rig_key, yaml_doc("{iss: '" ACCOUNT_TOKEN_ISSUER "'}")))));
}

TEST_WITH(tokens_of_the_cluster_and_invalid_text_never_reach_the_webhook, setup, rig_teardown)
{
    AUTO(user_tokens_destroy) struct user_tokens *tokens = NULL;

    assert_int_equal(user_tokens_parse(bytes_of_string("listed,bob,1"), &tokens, NULL), ERR_OK);
    front_set_user_tokens(rig.api.front, tokens);
    rig_store(object_key_of("", "secrets", "kube-system", "bootstrap-token-abcdef"), "{}");
    rig_store(object_key_of("", "secrets", "kube-system", "bootstrap-token-"), "{}");
    log_in(200, "listed");
    log_in(401, "abcdef.0123456789abcdef");
    log_in(401, rig_sign(rig_key, yaml_doc("{iss: '" ACCOUNT_TOKEN_ISSUER "'}")));
    log_in(401, "");
    log_in(401, "\xff");
    assert_int_equal(calls, 0);
    log_in(200, rig_sign(rig_key, yaml_doc("{iss: kubernetes/serviceaccount}")));
}

TEST_WITH(with_an_adopted_key_legacy_tokens_belong_to_the_cluster, setup, rig_teardown)
{
    jwt_key_destroy(&rig_key);
    rig_key = rig_make_key(true);
    front_set_token_key(rig.api.front, rig_key);
    log_in(401, rig_sign(rig_key, yaml_doc("{iss: kubernetes/serviceaccount}")));
    log_in(200, rig_sign(rig_key, yaml_doc("{iss: other}")));
}

static struct env_job *held;

static void hold_review(struct review_client *client, struct review_request *request)
{
    (void)client;
    request->status = *yaml_doc("{" ANN "}");
    request->job.on_done = request->on_done;
    held = &request->job;
}

static void hold_verification(
    struct authenticator *authenticator, struct authenticator_request *request)
{
    (void)authenticator;
    request->user = *tree_at(yaml_doc("{" ANN "}"), "user");
    request->job.on_done = request->on_done;
    held = &request->job;
}

TEST(a_request_is_dropped_if_its_client_leaves_during_verification)
{
    static const char *const rows[] = {"opaque", "eyJhbGciOiJSUzI1NiJ9.eyJpc3MiOiJhIn0.AAAA"};
    static const struct api_connection_hooks hooks;
    struct review_client client = {.has_webhook[REVIEW_TOKEN] = true, .send = hold_review};
    struct authenticator authenticator = {.verify = hold_verification};

    api_rig_init_simulated(&rig.api);
    front_set_access(rig.api.front, &(struct exchange_access_settings){.reviews = &client});
    front_set_authenticator(rig.api.front, &authenticator);
    rig_grant("resources: [nodes], verbs: [delete]");
    rig_create("/api/v1/nodes", "{metadata: {name: a}}");
    FOR_ROWS (rows) {
        const struct api_connection_options options = {
            .env = rig.api.world.env, .address = front_address(rig.api.front), .hooks = &hooks};
        const struct bytes request = bytes_of_string(PRINTED(
            "DELETE /api/v1/nodes/a HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer %s\r\n\r\n",
            rows[row]));
        struct api_connection *connection;

        held = NULL;
        assert_int_equal(api_connection_create(&options, &connection, NULL), ERR_OK);
        assert_int_equal(api_connection_ask(connection, &request, 1, false, NULL), ERR_OK);
        api_rig_run_for(&rig.api, 1000);
        api_connection_destroy(&connection);
        api_rig_run_for(&rig.api, 1000);
        assert_non_null(held);
        env_post(rig.api.world.env, held);
        api_rig_run_for(&rig.api, 1000);
        kubelet_rig_ask(&rig, 200, "GET", "/api/v1/nodes/a", "", "");
    }
    api_rig_deinit(&rig.api);
}
