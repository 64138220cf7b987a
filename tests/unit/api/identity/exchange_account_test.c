/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "api/account_token.h"
#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "support/api_rig.h"
#include "support/credentials.h"
#include "unit/unit.h"

#define ACCOUNTS "/api/v1/namespaces/one/serviceaccounts"
#define SECRETS "/api/v1/namespaces/one/secrets"
#define SECRET(name)                                                                               \
    "{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"type\":\"kubernetes.io/service-account-token\"," \
    "\"metadata\":{" name ",\"annotations\":{\"kubernetes.io/service-account.name\":\"bot\"}}}"
#define NAMED SECRET("\"name\":\"t\"")

static struct api_rig rig;
static struct credentials authority;
static struct jwt_key *key;

static struct api_answer ask(const char *method, const char *path, const char *body, unsigned code)
{
    struct api_answer answer;

    api_rig_request(&rig, method, path, "", bytes_of_string(body), &answer);
    if (answer.code != code) {
        fail_msg("%s %s: %.*s", method, path, (int)answer.text.size, answer.text.base);
    }
    return answer;
}

static void just(const char *method, const char *path, const char *body, unsigned code)
{
    struct api_answer answer = ask(method, path, body, code);

    api_answer_deinit(&answer);
}

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    credentials_make_authority(&authority);
    assert_int_equal(jwt_key_derive(buffer_bytes(&authority.key), &key, NULL), ERR_OK);
    front_set_token_key(rig.front, key);
    api_rig_make_namespace(&rig, "one");
    api_rig_make_namespace(&rig, "kube-system");
    api_rig_seal(&rig, 1);
    just("POST", "/api/v1/namespaces/kube-system/configmaps",
        "{\"metadata\":{\"name\":\"kube-root-ca.crt\"},\"data\":{\"ca.crt\":\"PEM\"}}", 201);
    just("POST", ACCOUNTS, "{\"metadata\":{\"name\":\"bot\"}}", 201);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_deinit(&rig);
    jwt_key_destroy(&key);
    credentials_deinit(&authority);
    return 0;
}

static struct bytes data_of(const struct api_answer *answer, const char *name)
{
    return tree_text(doc_get(&answer->doc, bytes_of_string("data")), name);
}

/* Check the status code of a request that uses the token of the Secret in `answer`. */
static void assert_token(const struct api_answer *answer, unsigned code)
{
    AUTO(buffer_deinit) struct buffer token = {.size_max = JWT_TEXT_MAX};
    struct api_answer greeting;
    char header[2048];

    assert_int_equal(base64_decode(data_of(answer, "token"), &token), ERR_OK);
    assert_true(token.size > 0);
    snprintf(header, sizeof header, "Authorization: Bearer %.*s\r\n", (int)token.size, token.base);
    api_rig_request(&rig, "GET", "/version", header, bytes_of(NULL, 0), &greeting);
    assert_int_equal(greeting.code, code);
    api_answer_deinit(&greeting);
}

TEST_WITH(a_token_of_an_account_is_filled_in, set_up, tear_down)
{
    struct api_answer made = ask("POST", SECRETS, NAMED, 201);
    struct api_answer account = ask("GET", ACCOUNTS "/bot", "", 200);
    const struct doc *annotations = doc_lookup(&made.doc, "metadata.annotations");

    assert_true(text_is(data_of(&made, "ca.crt"), "UEVN"));
    assert_true(text_is(data_of(&made, "namespace"), "b25l"));
    assert_true(bytes_are_equal(tree_text(annotations, "kubernetes.io/service-account.uid"),
        api_answer_text(&account, "metadata.uid")));
    assert_token(&made, 200);
    api_answer_deinit(&account);
    api_answer_deinit(&made);
    made = ask("POST", SECRETS, SECRET("\"generateName\":\"u-\""), 201);
    assert_true(text_begins(api_answer_text(&made, "metadata.name"), "u-"));
    assert_token(&made, 200);
    api_answer_deinit(&made);
}

TEST_WITH(a_token_is_valid_while_its_secret_holds_it, set_up, tear_down)
{
    struct api_answer first = ask("POST", SECRETS, NAMED, 201), second;

    second = ask("PUT", SECRETS "/t", NAMED, 200); /* Omitting the token issues a new one. */
    assert_false(bytes_are_equal(data_of(&first, "token"), data_of(&second, "token")));
    assert_token(&first, 401);
    assert_token(&second, 200);
    just("DELETE", SECRETS "/t", "", 200);
    assert_token(&second, 401);
    api_answer_deinit(&first);
    first = ask("POST", SECRETS, NAMED, 201);
    assert_token(&second, 401);
    assert_token(&first, 200);
    just("DELETE", ACCOUNTS "/bot", "", 200);
    assert_token(&first, 401);
    just("POST", ACCOUNTS, "{\"metadata\":{\"name\":\"bot\"}}", 201);
    assert_token(&first, 401);
    api_answer_deinit(&first);
    api_answer_deinit(&second);
}

TEST_WITH(a_change_keeps_the_token, set_up, tear_down)
{
    struct api_answer made = ask("POST", SECRETS, NAMED, 201), changed;

    api_rig_request(&rig, "PATCH", SECRETS "/t", "Content-Type: application/merge-patch+json\r\n",
        bytes_of_string("{\"metadata\":{\"labels\":{\"a\":\"b\"}}}"), &changed);
    assert_int_equal(changed.code, 200);
    assert_true(bytes_are_equal(data_of(&made, "token"), data_of(&changed, "token")));
    assert_token(&made, 200);
    api_answer_deinit(&changed);
    api_answer_deinit(&made);
}

TEST_WITH(a_dry_run_or_a_missing_account_gets_no_token, set_up, tear_down)
{
    struct api_answer answer = ask("POST", SECRETS "?dryRun=All", NAMED, 201);

    assert_int_equal(data_of(&answer, "token").size, 0);
    api_answer_deinit(&answer);
    just("DELETE", ACCOUNTS "/bot", "", 200);
    answer = ask("POST", SECRETS, NAMED, 201);
    assert_int_equal(data_of(&answer, "token").size, 0);
    api_answer_deinit(&answer);
}

TEST_WITH(a_token_that_is_marked_invalid_or_being_deleted_is_refused, set_up, tear_down)
{
    struct api_answer made = ask("POST", SECRETS,
        SECRET("\"name\":\"t\",\"labels\":{\"kubernetes.io/"
               "legacy-token-invalid-since\":\"2026-01-01\"}"),
        201);

    assert_token(&made, 401);
    api_answer_deinit(&made);
    made =
        ask("POST", SECRETS, SECRET("\"name\":\"u\",\"finalizers\":[\"example.com/keep\"]"), 201);
    assert_token(&made, 200);
    just("DELETE", SECRETS "/u", "", 200);
    assert_token(&made, 401);
    api_answer_deinit(&made);
}
