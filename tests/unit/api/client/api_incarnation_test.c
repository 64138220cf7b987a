/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/api_incarnation.h"

#include <string.h>

#include "api/client/api_client.h"
#include "support/api_rig.h"
#include "support/credentials.h"
#include "unit/unit.h"

static struct credentials authority;
static uint64_t raised;
static bool expires_on_restore;

static void on_raised(void *data, uint64_t newest)
{
    (void)data;
    raised = newest;
}

/* A server's context shows the certificate of `organization`, which may be NULL. */
static struct tls_context *make_server_tls(const char *organization)
{
    struct tls_context *tls = NULL;
    struct credentials own;

    credentials_make(
        &own, &authority, "kube-apiserver", organization, CREDENTIALS_CLUSTER, PKI_USAGE_SERVER);
    assert_int_equal(
        tls_context_create(&(struct tls_options){.authority = buffer_bytes(&authority.certificate),
                               .certificate = buffer_bytes(&own.certificate),
                               .key = buffer_bytes(&own.key),
                               .accepts = TLS_ACCEPT(PKI_ROLE_ANONYMOUS)},
            &tls, NULL),
        ERR_OK);
    credentials_deinit(&own);
    return tls;
}

struct answer {
    int count;
    unsigned code;
    bool names_recovery;
};

static void on_answered(void *data, const struct api_outcome *outcome)
{
    struct answer *answer = data;

    assert_int_not_equal(outcome->result, ERR_TIMEOUT);
    answer->count++;
    answer->code = outcome->code;
    answer->names_recovery = strstr(outcome->text, "was recovered") != NULL;
}

/* The status code from a server with this organization, for a client that has seen `newest`. */
static unsigned ask(const char *organization, uint64_t newest)
{
    struct tls_context *serving = make_server_tls(organization), *asking = NULL;
    struct answer answer = {0};
    struct api_client *client;
    const char *address;
    struct api_rig rig;

    assert_int_equal(
        tls_context_create(&(struct tls_options){.authority = buffer_bytes(&authority.certificate),
                               .accepts = TLS_ACCEPT(PKI_ROLE_CLIENT)},
            &asking, NULL),
        ERR_OK);
    api_rig_init(&rig, serving);
    address = front_address(rig.front);
    assert_int_equal(
        api_client_create(&(struct api_client_options){.env = rig.world.env,
                              .tls = asking,
                              .agent = "test",
                              .addresses = &address,
                              .addresses_count = 1,
                              .attempts_max = expires_on_restore ? 0 : 1,
                              .incarnation = {.newest = newest, .on_raised = on_raised}},
            &client),
        ERR_OK);
    assert_int_equal(api_client_ask(client,
                         &(struct api_ask){.method = "GET",
                             .target = "/version",
                             .timeout_ms = 600000,
                             .expires_on_restore = expires_on_restore,
                             .on_answered = on_answered,
                             .data = &answer},
                         NULL),
        ERR_OK);
    posix_world_run_until(&rig.world, &answer.count, 1);
    assert_int_equal(answer.names_recovery, answer.code == 0);
    api_client_destroy(&client);
    api_rig_deinit(&rig);
    tls_context_destroy(&asking);
    tls_context_destroy(&serving);
    return answer.code;
}

TEST(a_client_refuses_servers_from_before_a_recovery)
{
    credentials_make_authority(&authority);
    assert_int_equal(ask(NULL, 0), 200);
    assert_int_equal(ask(API_INCARNATION_PREFIX "7", 7), 200);
    assert_int_equal(ask(API_INCARNATION_PREFIX "6", 7), 0);
    assert_int_equal(ask(API_INCARNATION_PREFIX "x", 7), 0);
    assert_int_equal(ask(NULL, 7), 0);
    assert_int_equal(raised, 0);
    assert_int_equal(ask(API_INCARNATION_PREFIX "8", 7), 200);
    assert_int_equal(raised, 8);
    credentials_deinit(&authority);
}

TEST(a_request_can_expire_with_its_incarnation)
{
    credentials_make_authority(&authority);
    expires_on_restore = true;
    assert_int_equal(ask(API_INCARNATION_PREFIX "7", 7), 200);
    assert_int_equal(ask(API_INCARNATION_PREFIX "8", 7), 0);
    expires_on_restore = false;
    credentials_deinit(&authority);
}

TEST(the_newest_incarnation_is_remembered)
{
    struct api_incarnation incarnation = {0};

    assert_true(api_incarnation_accept(&incarnation, 5));
    assert_false(api_incarnation_accept(&incarnation, 0));
    assert_true(api_incarnation_accept(&incarnation, 5));
}
