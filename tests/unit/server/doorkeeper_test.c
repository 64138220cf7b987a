/* SPDX-License-Identifier: Apache-2.0 */
#include "server/doorkeeper.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/auto.h"
#include "log/hello.h"
#include "server/data_dir.h"
#include "server/join_record.h"
#include "server/joining.h"
#include "support/server_rig.h"

static struct server_rig rig;

static int setup_one(void **cmocka_state)
{
    (void)cmocka_state;
    server_rig_init(&rig, 1);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    server_rig_deinit(&rig);
    return 0;
}

/* -- A server that joins, up to its certificate ------------------------------------------------ */

struct attempt {
    struct joining *joining;
    int done;
    enum err result;
    uint64_t server_id;
    char text[ERROR_TEXT_MAX];
};

static void on_joined(
    void *data, const struct join_reply *reply, struct bytes key, const struct error *error)
{
    struct attempt *attempt = data;

    attempt->done++;
    attempt->result = error->code;
    snprintf(attempt->text, sizeof attempt->text, "%s", error->text);
    if (reply != NULL) {
        attempt->server_id = reply->server_id;
        assert_int_equal(pki_key_match(reply->certificate, key, NULL), ERR_OK);
        assert_int_equal(
            pki_key_match(reply->authority_certificate, reply->authority_key, NULL), ERR_OK);
    }
}

static void begin_attempt(struct attempt *attempt, const char *token)
{
    *attempt = (struct attempt){0};
    assert_int_equal(joining_create(rig.world.env, token, "new.example:1", NULL, on_joined, attempt,
                         &attempt->joining, NULL),
        ERR_OK);
}

static void end_attempt(struct attempt *attempt)
{
    posix_world_run_until(&rig.world, &attempt->done, 1);
    joining_destroy(&attempt->joining);
}

static void a_token_gives_a_number_and_a_certificate_once(void **cmocka_state)
{
    char token[TOKEN_TEXT_MAX + 1];
    struct attempt first;
    struct attempt second;

    (void)cmocka_state;
    server_rig_token(&rig, 0, token, sizeof token);
    begin_attempt(&first, token);
    begin_attempt(&second, token); /* At the same time. */
    end_attempt(&first);
    end_attempt(&second);
    assert_true((first.result == ERR_OK) != (second.result == ERR_OK));
    assert_int_equal(first.server_id + second.server_id, 2);
    begin_attempt(&first, token);
    end_attempt(&first);
    assert_int_equal(first.result, ERR_UNAUTHORIZED);
    assert_non_null(strstr(first.text, "is unknown or was already used"));
}

/* The very request, as it is sent again where the answer was lost. */
static void ask_to_join(const struct token *token, struct bytes pem, struct rig_answer *out_answer)
{
    AUTO(tls_context_destroy) struct tls_context *nobody = server_rig_tls(&rig, "", NULL, false);
    AUTO(buffer_deinit) struct buffer arguments = {.size_max = 8192};
    const char *addresses[] = {rig.places[0].address};
    struct client_options options = {
        .tls = nobody, .purpose = LINK_JOIN, .addresses = addresses, .addresses_count = 1};
    AUTO(client_destroy) struct client *client = NULL;

    assert_int_equal(client_create(rig.world.env, &options, &client), ERR_OK);
    assert_int_equal(join_record_encode_request(&(struct join_request){.token_id = token->id,
                                                    .token_secret = token->secret,
                                                    .address = bytes_of_string("new.example:1"),
                                                    .request = pem},
                         &arguments),
        ERR_OK);
    server_rig_ask(client, VERB_JOIN, buffer_bytes(&arguments), out_answer);
    server_rig_await(&rig, out_answer);
}

static uint64_t number_in(const struct rig_answer *answer)
{
    struct join_reply reply;

    assert_int_equal(answer->result, ERR_OK);
    assert_int_equal(join_record_decode_reply(buffer_bytes(&answer->payload), &reply), ERR_OK);
    return reply.server_id;
}

static void a_lost_answer_is_given_again_to_the_same_request_only(void **cmocka_state)
{
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer pem = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer other = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(rig_answer_deinit) struct rig_answer first;
    AUTO(rig_answer_deinit) struct rig_answer again;
    AUTO(rig_answer_deinit) struct rig_answer thief;
    AUTO(rig_answer_deinit) struct rig_answer guess;
    char text[TOKEN_TEXT_MAX + 1];
    struct token token;

    (void)cmocka_state;
    server_rig_token(&rig, 0, text, sizeof text);
    assert_int_equal(token_decode(bytes_of_string(text), &token, NULL), ERR_OK);
    assert_int_equal(pki_key_create(&key, NULL), ERR_OK);
    assert_int_equal(pki_request_create(buffer_bytes(&key), "server", NULL, &pem, NULL), ERR_OK);
    assert_int_equal(pki_request_create(buffer_bytes(&key), "another", NULL, &other, NULL), ERR_OK);
    ask_to_join(&token, buffer_bytes(&pem), &first);
    ask_to_join(&token, buffer_bytes(&pem), &again);
    assert_int_equal(number_in(&first), 2);
    assert_int_equal(number_in(&again), 2);
    ask_to_join(&token, buffer_bytes(&other), &thief);
    assert_int_equal(thief.result, ERR_UNAUTHORIZED);
    token.secret[0] ^= 1;
    ask_to_join(&token, buffer_bytes(&pem), &guess);
    assert_int_equal(guess.result, ERR_UNAUTHORIZED);
}

static void two_tokens_at_once_give_two_numbers(void **cmocka_state)
{
    char tokens[2][TOKEN_TEXT_MAX + 1];
    struct attempt attempts[2];

    (void)cmocka_state;
    server_rig_token(&rig, 0, tokens[0], sizeof tokens[0]);
    server_rig_token(&rig, 0, tokens[1], sizeof tokens[1]);
    begin_attempt(&attempts[0], tokens[0]);
    begin_attempt(&attempts[1], tokens[1]);
    end_attempt(&attempts[0]);
    end_attempt(&attempts[1]);
    assert_int_equal(attempts[0].result, ERR_OK);
    assert_int_equal(attempts[1].result, ERR_OK);
    assert_int_equal(attempts[0].server_id + attempts[1].server_id, 2 + 3);
}

static void a_wrong_secret_is_refused_and_the_token_stays(void **cmocka_state)
{
    char text[TOKEN_TEXT_MAX + 1];
    char wrong[TOKEN_TEXT_MAX + 1];
    struct token token;
    struct attempt attempt;

    (void)cmocka_state;
    server_rig_token(&rig, 0, text, sizeof text);
    assert_int_equal(token_decode(bytes_of_string(text), &token, NULL), ERR_OK);
    token.secret[3] ^= 1;
    assert_int_equal(token_encode(&token, wrong, NULL), ERR_OK);
    begin_attempt(&attempt, wrong);
    end_attempt(&attempt);
    assert_int_equal(attempt.result, ERR_UNAUTHORIZED);
    begin_attempt(&attempt, text);
    end_attempt(&attempt);
    assert_int_equal(attempt.result, ERR_OK);
}

/* The time in the token that is shown does not count: that of its record does. */
static void an_expired_token_is_refused_by_the_cluster(void **cmocka_state)
{
    char text[TOKEN_TEXT_MAX + 1];
    struct token token;
    struct attempt attempt;

    (void)cmocka_state;
    server_rig_token(&rig, env_wall_ms(rig.world.env) - 1, text, sizeof text);
    assert_int_equal(token_decode(bytes_of_string(text), &token, NULL), ERR_OK);
    token.expires_ms = 0;
    assert_int_equal(token_encode(&token, text, NULL), ERR_OK);
    begin_attempt(&attempt, text);
    end_attempt(&attempt);
    assert_int_equal(attempt.result, ERR_GONE);
}

/* -- Entering ---------------------------------------------------------------------------------- */

static void enter(const char *name, const char *address, struct rig_answer *out_answer)
{
    AUTO(tls_context_destroy)
    struct tls_context *tls = server_rig_tls(&rig, name, PKI_ORGANIZATION_SERVERS, false);
    AUTO(buffer_deinit) struct buffer arguments = {.size_max = 400};
    const char *addresses[] = {rig.places[0].address};
    struct client_options options = {
        .tls = tls, .purpose = LINK_CLIENT, .addresses = addresses, .addresses_count = 1};
    struct client *client;
    struct pack_writer writer;

    pack_writer_init(&writer, &arguments);
    pack_write_array(&writer, 1);
    pack_write_str(&writer, bytes_of_string(address));
    memcpy(options.cluster_id, rig.cluster_id, sizeof options.cluster_id);
    assert_int_equal(client_create(rig.world.env, &options, &client), ERR_OK);
    server_rig_ask(client, VERB_ENTER, buffer_bytes(&arguments), out_answer);
    server_rig_await(&rig, out_answer);
    client_destroy(&client);
}

static void who_was_never_let_in_cannot_enter(void **cmocka_state)
{
    AUTO(rig_answer_deinit) struct rig_answer answer;

    (void)cmocka_state;
    enter("server:9", "new.example:1", &answer);
    assert_int_equal(answer.result, ERR_CONFLICT);
    assert_non_null(strstr(answer.text, "server 9 is not known to the cluster"));
}

static void a_voter_enters_at_its_own_address_only(void **cmocka_state)
{
    AUTO(rig_answer_deinit) struct rig_answer same;
    AUTO(rig_answer_deinit) struct rig_answer other;
    AUTO(rig_answer_deinit) struct rig_answer none;

    (void)cmocka_state;
    enter("server:1", rig.places[0].address, &same);
    assert_int_equal(same.result, ERR_OK);
    enter("server:1", "new.example:1", &other);
    assert_int_equal(other.result, ERR_CONFLICT);
    enter("server:1", "no address", &none);
    assert_int_equal(none.result, ERR_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_token_gives_a_number_and_a_certificate_once, setup_one, teardown),
        cmocka_unit_test_setup_teardown(
            a_lost_answer_is_given_again_to_the_same_request_only, setup_one, teardown),
        cmocka_unit_test_setup_teardown(two_tokens_at_once_give_two_numbers, setup_one, teardown),
        cmocka_unit_test_setup_teardown(
            a_wrong_secret_is_refused_and_the_token_stays, setup_one, teardown),
        cmocka_unit_test_setup_teardown(
            an_expired_token_is_refused_by_the_cluster, setup_one, teardown),
        cmocka_unit_test_setup_teardown(who_was_never_let_in_cannot_enter, setup_one, teardown),
        cmocka_unit_test_setup_teardown(
            a_voter_enters_at_its_own_address_only, setup_one, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
