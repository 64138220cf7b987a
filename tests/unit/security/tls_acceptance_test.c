/* SPDX-License-Identifier: Apache-2.0 */
#include "security/tls_acceptance.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/check.h"
#include "support/credentials.h"
#include "support/tls_pair.h"

#define ANYBODY                                                                                    \
    (TLS_ACCEPT(PKI_ROLE_ANONYMOUS) | TLS_ACCEPT(PKI_ROLE_CLIENT) | TLS_ACCEPT(PKI_ROLE_ADMIN) |   \
        TLS_ACCEPT(PKI_ROLE_SERVER))
#define SERVERS TLS_ACCEPT(PKI_ROLE_SERVER)

/* Made once: keys take time. */
static struct credentials authority;
static struct credentials other_authority;
static struct credentials server_1;
static struct credentials server_2;
static struct credentials admin;
static struct credentials stranger;  /* A server of the other authority. */
static struct credentials foreigner; /* Of our authority, but of another cluster. */
static struct credentials client;    /* Of our authority, without a role. */

static int make_credentials(void **cmocka_state)
{
    (void)cmocka_state;
    credentials_make_authority(&authority);
    credentials_make_authority(&other_authority);
    credentials_make_server(&server_1, &authority, 1);
    credentials_make_server(&server_2, &authority, 2);
    credentials_make_admin(&admin, &authority);
    credentials_make_server(&stranger, &other_authority, 3);
    credentials_make(&foreigner, &authority, "server:4", PKI_ORGANIZATION_SERVERS,
        CREDENTIALS_OTHER_CLUSTER, PKI_USAGE_SERVER | PKI_USAGE_CLIENT);
    credentials_make(&client, &authority, "bob", "dev", NULL, PKI_USAGE_SERVER | PKI_USAGE_CLIENT);
    return 0;
}

static int drop_credentials(void **cmocka_state)
{
    (void)cmocka_state;
    credentials_deinit(&authority);
    credentials_deinit(&other_authority);
    credentials_deinit(&server_1);
    credentials_deinit(&server_2);
    credentials_deinit(&admin);
    credentials_deinit(&stranger);
    credentials_deinit(&foreigner);
    credentials_deinit(&client);
    return 0;
}

static struct tls_options options_of(const struct credentials *holder, unsigned accepts)
{
    struct tls_options options = {
        .authority = buffer_bytes(&authority.certificate),
        .cluster_id = CREDENTIALS_CLUSTER,
        .accepts = accepts,
    };

    if (holder != NULL) {
        options.certificate = buffer_bytes(&holder->certificate);
        options.key = buffer_bytes(&holder->key);
    }
    return options;
}

static void who_shows_no_certificate_is_anonymous_where_that_is_accepted(void **cmocka_state)
{
    AUTO(tls_pair_deinit) struct tls_pair pair;
    struct tls_options a = options_of(NULL, SERVERS);
    struct tls_options b = options_of(&server_1, ANYBODY);

    (void)cmocka_state;
    tls_pair_init(&pair, &a, &b, CREDENTIALS_NOW_MS);
    tls_pair_shake_hands(&pair);
    assert_int_equal(tls_session_peer(pair.server.session)->role, PKI_ROLE_ANONYMOUS);
    assert_string_equal(tls_session_peer(pair.server.session)->common_name, "");
    tls_end_send(&pair.client, "let me join");
    tls_pair_shake_hands(&pair);
    tls_end_assert_received(&pair.server, "let me join");
}

static void who_shows_no_certificate_is_refused_elsewhere(void **cmocka_state)
{
    AUTO(tls_pair_deinit) struct tls_pair pair;
    struct tls_options a = options_of(NULL, SERVERS);
    struct tls_options b = options_of(&server_1, SERVERS);

    (void)cmocka_state;
    tls_pair_init(&pair, &a, &b, CREDENTIALS_NOW_MS);
    tls_pair_shake_hands(&pair);
    tls_end_assert_failed(&pair.server, ERR_UNAUTHORIZED, "the peer presented no certificate");
    tls_end_assert_failed(&pair.client, ERR_REFUSED,
        "the peer refused the connection: tlsv13 alert certificate required");
    assert_null(tls_session_peer(pair.server.session));
}

static void a_client_of_another_authority_is_refused(void **cmocka_state)
{
    AUTO(tls_pair_deinit) struct tls_pair pair;
    struct tls_options a = options_of(&stranger, SERVERS);
    struct tls_options b = options_of(&server_1, ANYBODY);

    (void)cmocka_state;
    tls_pair_init(&pair, &a, &b, CREDENTIALS_NOW_MS);
    tls_pair_shake_hands(&pair);
    /* Both authorities have the same name, but not the same key. */
    tls_end_assert_failed(&pair.server, ERR_UNAUTHORIZED,
        "certificate verify failed: unable to get local issuer certificate");
    assert_int_equal(pair.client.result, ERR_REFUSED);
    assert_int_equal(pair.server.received.size, 0);
}

static void a_server_of_another_authority_is_refused(void **cmocka_state)
{
    AUTO(tls_pair_deinit) struct tls_pair pair;
    struct tls_options a = options_of(&server_1, SERVERS);
    struct tls_options b = options_of(&stranger, ANYBODY);

    (void)cmocka_state;
    b.authority = buffer_bytes(&other_authority.certificate);
    tls_pair_init(&pair, &a, &b, CREDENTIALS_NOW_MS);
    tls_pair_shake_hands(&pair);
    tls_end_assert_failed(&pair.client, ERR_UNAUTHORIZED,
        "certificate verify failed: self-signed certificate in certificate chain");
    assert_false(tls_session_is_ready(pair.client.session));
    tls_end_assert_failed(
        &pair.server, ERR_REFUSED, "the peer refused the connection: tlsv1 alert unknown ca");
}

static void certificates_are_judged_at_the_time_that_was_given(void **cmocka_state)
{
    struct tls_options a = options_of(&server_1, SERVERS);
    struct tls_options b = options_of(&server_2, SERVERS);
    const struct {
        uint64_t wall_ms;
        const char *text;
    } cases[] = {
        {CREDENTIALS_FROM_MS - 1000, "certificate verify failed: certificate is not yet valid"},
        {CREDENTIALS_FROM_MS, NULL},
        {CREDENTIALS_TO_MS - 1000, NULL},
        {CREDENTIALS_TO_MS + 1000, "certificate verify failed: certificate has expired"},
        {0, "certificate verify failed: certificate is not yet valid"},
    };

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        AUTO(tls_pair_deinit) struct tls_pair pair;

        tls_pair_init(&pair, &a, &b, cases[i].wall_ms);
        tls_pair_shake_hands(&pair);
        if (cases[i].text == NULL) {
            assert_true(tls_session_is_ready(pair.server.session));
        } else {
            tls_end_assert_failed(&pair.client, ERR_UNAUTHORIZED, cases[i].text);
            assert_false(tls_session_is_ready(pair.server.session));
        }
    }
}

static void a_server_of_another_cluster_is_refused_on_both_sides(void **cmocka_state)
{
    static const char text[] = "the peer \"server:4\" belongs to cluster " CREDENTIALS_OTHER_CLUSTER
                               ", not to " CREDENTIALS_CLUSTER;
    struct tls_options ours = options_of(&server_1, SERVERS);
    struct tls_options theirs = options_of(&foreigner, SERVERS);

    (void)cmocka_state;
    theirs.cluster_id = NULL;
    {
        AUTO(tls_pair_deinit) struct tls_pair pair;

        tls_pair_init(&pair, &ours, &theirs, CREDENTIALS_NOW_MS);
        tls_pair_shake_hands(&pair);
        tls_end_assert_failed(&pair.client, ERR_UNAUTHORIZED, text);
        assert_int_equal(pair.server.result, ERR_REFUSED);
    }
    {
        AUTO(tls_pair_deinit) struct tls_pair pair;

        tls_pair_init(&pair, &theirs, &ours, CREDENTIALS_NOW_MS);
        tls_pair_shake_hands(&pair);
        tls_end_assert_failed(&pair.server, ERR_UNAUTHORIZED, text);
        assert_int_equal(pair.client.result, ERR_REFUSED);
    }
}

static void a_role_that_is_not_accepted_is_refused(void **cmocka_state)
{
    struct tls_options a = options_of(&admin, SERVERS);
    struct tls_options b = options_of(&server_1, SERVERS);
    struct tls_options c = options_of(&client, ANYBODY);

    (void)cmocka_state;
    {
        AUTO(tls_pair_deinit) struct tls_pair pair;

        tls_pair_init(&pair, &a, &b, CREDENTIALS_NOW_MS);
        tls_pair_shake_hands(&pair);
        tls_end_assert_failed(&pair.server, ERR_UNAUTHORIZED,
            "the peer \"alice\" has the role admin, which is not accepted");
    }
    {
        /* A client's certificate may not play the server either, whatever its usages. */
        AUTO(tls_pair_deinit) struct tls_pair pair;

        tls_pair_init(&pair, &b, &c, CREDENTIALS_NOW_MS);
        tls_pair_shake_hands(&pair);
        tls_end_assert_failed(&pair.client, ERR_UNAUTHORIZED,
            "the peer \"bob\" has the role client, which is not accepted");
    }
    {
        AUTO(tls_pair_deinit) struct tls_pair pair;

        b.accepts |= TLS_ACCEPT(PKI_ROLE_ADMIN);
        tls_pair_init(&pair, &a, &b, CREDENTIALS_NOW_MS);
        tls_pair_shake_hands(&pair);
        assert_int_equal(tls_session_peer(pair.server.session)->role, PKI_ROLE_ADMIN);
        assert_string_equal(tls_session_peer(pair.server.session)->common_name, "alice");
    }
}

static void a_certificate_for_clients_cannot_serve(void **cmocka_state)
{
    AUTO(tls_pair_deinit) struct tls_pair pair;
    struct tls_options a = options_of(&server_1, ANYBODY);
    struct tls_options b = options_of(&admin, ANYBODY);

    (void)cmocka_state;
    tls_pair_init(&pair, &a, &b, CREDENTIALS_NOW_MS);
    tls_pair_shake_hands(&pair);
    tls_end_assert_failed(&pair.client, ERR_UNAUTHORIZED,
        "certificate verify failed: unsuitable certificate purpose");
}

static void an_authority_cannot_be_a_peer(void **cmocka_state)
{
    AUTO(tls_pair_deinit) struct tls_pair pair;
    struct tls_options a = options_of(&authority, SERVERS);
    struct tls_options b = options_of(&server_1, ANYBODY);

    (void)cmocka_state;
    tls_pair_init(&pair, &a, &b, CREDENTIALS_NOW_MS);
    tls_pair_shake_hands(&pair);
    tls_end_assert_failed(&pair.server, ERR_UNAUTHORIZED, "the peer presented a CA certificate");
}

static void fingerprint_of(const struct credentials *holder, uint8_t out[PKI_FINGERPRINT_SIZE])
{
    struct pki_identity identity;

    assert_int_equal(
        pki_identity_read(buffer_bytes(&holder->certificate), &identity, NULL), ERR_OK);
    memcpy(out, identity.fingerprint, PKI_FINGERPRINT_SIZE);
}

static void who_knows_only_a_fingerprint_trusts_that_authority_alone(void **cmocka_state)
{
    uint8_t fingerprint[PKI_FINGERPRINT_SIZE];
    struct tls_options a = options_of(NULL, SERVERS);
    struct tls_options b = options_of(&server_1, ANYBODY);

    (void)cmocka_state;
    a.authority = (struct bytes){0};
    a.cluster_id = NULL;
    a.authority_fingerprint = fingerprint;
    fingerprint_of(&authority, fingerprint);
    {
        AUTO(tls_pair_deinit) struct tls_pair pair;

        tls_pair_init(&pair, &a, &b, CREDENTIALS_NOW_MS);
        tls_pair_shake_hands(&pair);
        assert_true(tls_session_peer(pair.client.session)->server_id == 1);
    }
    fingerprint_of(&other_authority, fingerprint);
    {
        AUTO(tls_pair_deinit) struct tls_pair pair;

        tls_pair_init(&pair, &a, &b, CREDENTIALS_NOW_MS);
        tls_pair_shake_hands(&pair);
        tls_end_assert_failed(&pair.client, ERR_UNAUTHORIZED,
            "certificate verify failed: the peer's CA is not the expected one");
    }
}

static void showing_the_right_authority_does_not_help_who_was_not_signed_by_it(void **cmocka_state)
{
    AUTO(tls_pair_deinit) struct tls_pair pair;
    AUTO(buffer_deinit) struct buffer chain = {.size_max = PKI_PEM_SIZE_MAX};
    uint8_t fingerprint[PKI_FINGERPRINT_SIZE];
    struct tls_options a = options_of(NULL, SERVERS);
    struct tls_options b = options_of(&stranger, ANYBODY);

    (void)cmocka_state;
    fingerprint_of(&authority, fingerprint);
    a.authority = (struct bytes){0};
    a.authority_fingerprint = fingerprint;
    assert_int_equal(
        buffer_append(&chain, stranger.certificate.base, stranger.certificate.size), ERR_OK);
    assert_int_equal(
        buffer_append(&chain, authority.certificate.base, authority.certificate.size), ERR_OK);
    b.certificate = buffer_bytes(&chain);
    tls_pair_init(&pair, &a, &b, CREDENTIALS_NOW_MS);
    tls_pair_shake_hands(&pair);
    assert_int_equal(pair.client.result, ERR_UNAUTHORIZED);
    assert_false(tls_session_is_ready(pair.client.session));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_shows_no_certificate_is_anonymous_where_that_is_accepted),
        cmocka_unit_test(who_shows_no_certificate_is_refused_elsewhere),
        cmocka_unit_test(a_client_of_another_authority_is_refused),
        cmocka_unit_test(a_server_of_another_authority_is_refused),
        cmocka_unit_test(certificates_are_judged_at_the_time_that_was_given),
        cmocka_unit_test(a_server_of_another_cluster_is_refused_on_both_sides),
        cmocka_unit_test(a_role_that_is_not_accepted_is_refused),
        cmocka_unit_test(a_certificate_for_clients_cannot_serve),
        cmocka_unit_test(an_authority_cannot_be_a_peer),
        cmocka_unit_test(who_knows_only_a_fingerprint_trusts_that_authority_alone),
        cmocka_unit_test(showing_the_right_authority_does_not_help_who_was_not_signed_by_it),
    };

    return cmocka_run_group_tests(tests, make_credentials, drop_credentials);
}
