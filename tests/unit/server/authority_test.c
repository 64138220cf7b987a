/* SPDX-License-Identifier: Apache-2.0 */
#include "server/authority.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/auto.h"
#include "support/posix_world.h"

static const uint8_t cluster_id[16] = {0xde, 0xad, 0xbe, 0xef};

static void a_cluster_has_one_name(void **cmocka_state)
{
    char name[PKI_CLUSTER_ID_MAX + 1];
    uint8_t parsed[16];

    (void)cmocka_state;
    authority_name_cluster(cluster_id, name);
    assert_string_equal(name, "deadbeef000000000000000000000000");
    assert_true(authority_parse_cluster(name, parsed));
    assert_memory_equal(parsed, cluster_id, sizeof parsed);
    assert_false(authority_parse_cluster("deadbeef", parsed));
    assert_false(authority_parse_cluster("DEADBEEF000000000000000000000000", parsed));
}

static void certificates_say_who_holds_them(void **cmocka_state)
{
    AUTO(authority_deinit) struct authority authority = {0};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer request = {.size_max = PKI_PEM_SIZE_MAX};
    struct posix_world world;
    struct pki_identity identity;

    (void)cmocka_state;
    posix_world_init(&world);
    authority_init(&authority, cluster_id);
    assert_int_equal(authority_make(world.env, &authority, NULL), ERR_OK);
    assert_int_equal(authority_issue_server(
                         world.env, &authority, 7, "node.example:1", &certificate, &key, NULL),
        ERR_OK);
    assert_int_equal(pki_identity_read(buffer_bytes(&certificate), &identity, NULL), ERR_OK);
    assert_int_equal(identity.role, PKI_ROLE_SERVER);
    assert_int_equal(identity.server_id, 7);
    assert_string_equal(identity.cluster_id, authority.cluster_name);
    assert_int_equal(pki_certificate_verify(buffer_bytes(&authority.certificate),
                         buffer_bytes(&certificate), env_wall_ms(world.env), NULL),
        ERR_OK);

    assert_int_equal(
        pki_request_create(buffer_bytes(&key), "anything", NULL, &request, NULL), ERR_OK);
    buffer_clear(&certificate);
    assert_int_equal(authority_sign_server(world.env, &authority, 8, "host.example:1",
                         buffer_bytes(&request), &certificate, NULL),
        ERR_OK);
    assert_int_equal(pki_identity_read(buffer_bytes(&certificate), &identity, NULL), ERR_OK);
    assert_int_equal(identity.server_id, 8);

    buffer_clear(&certificate);
    buffer_clear(&key);
    assert_int_equal(
        authority_issue_admin(world.env, &authority, "ann", &certificate, &key, NULL), ERR_OK);
    assert_int_equal(pki_identity_read(buffer_bytes(&certificate), &identity, NULL), ERR_OK);
    assert_int_equal(identity.role, PKI_ROLE_ADMIN);
    assert_string_equal(identity.common_name, "ann");
    posix_world_deinit(&world);
}

static X509 *read_x509(const struct buffer *pem)
{
    BIO *bio = BIO_new_mem_buf(pem->base, (int)pem->size);
    X509 *x509 = PEM_read_bio_X509(bio, NULL, NULL, NULL);

    assert_non_null(x509);
    BIO_free(bio);
    return x509;
}

/* As a client sees it that looks for a server by its name, such as kubectl. */
static void a_node_is_no_server_to_strangers(void **cmocka_state)
{
    AUTO(authority_deinit) struct authority authority = {0};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer request = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    struct posix_world world;
    struct pki_identity identity;
    X509 *x509;

    (void)cmocka_state;
    posix_world_init(&world);
    authority_init(&authority, cluster_id);
    assert_int_equal(authority_make(world.env, &authority, NULL), ERR_OK);
    struct authority_api_names names = {
        "0.0.0.0:0", "10.0.0.1:7420", "10.96.0.1", "example.test", "https://api.example.org", 0};
    assert_int_equal(
        authority_issue_api(world.env, &authority, &names, &certificate, &key, NULL), ERR_INVALID);
    names.others = "API.example.org, 192.0.2.9";
    assert_int_equal(
        authority_issue_api(world.env, &authority, &names, &certificate, &key, NULL), ERR_OK);
    x509 = read_x509(&certificate);
    assert_int_equal(X509_check_host(x509, "kubernetes.default.svc.example.test", 0, 0, NULL), 1);
    assert_int_equal(X509_check_host(x509, "api.example.org", 0, 0, NULL), 1);
    assert_int_equal(X509_check_ip_asc(x509, "192.0.2.9", 0), 1);
    assert_int_equal(X509_check_host(x509, "kubernetes.default.svc", 0, 0, NULL), 1);
    assert_int_equal(X509_check_ip_asc(x509, "10.0.0.1", 0), 1);
    X509_free(x509);

    assert_int_equal(
        pki_request_create(buffer_bytes(&key), "anything", NULL, &request, NULL), ERR_OK);
    buffer_clear(&certificate);
    assert_int_equal(authority_sign_node(world.env, &authority, "kubernetes.default.svc", NULL, 0,
                         buffer_bytes(&request), &certificate, NULL),
        ERR_OK);
    assert_int_equal(pki_identity_read(buffer_bytes(&certificate), &identity, NULL), ERR_OK);
    assert_int_equal(identity.role, PKI_ROLE_CLIENT);
    assert_string_equal(identity.common_name, "system:node:kubernetes.default.svc");
    x509 = read_x509(&certificate);
    assert_int_equal(X509_check_host(x509, "kubernetes.default.svc", 0, 0, NULL), 0);
    X509_free(x509);
    assert_int_equal(authority_sign_node(world.env, &authority, "A", NULL, 0,
                         buffer_bytes(&request), &certificate, NULL),
        ERR_INVALID);
    posix_world_deinit(&world);
}

static void an_address_that_is_none_is_refused(void **cmocka_state)
{
    AUTO(authority_deinit) struct authority authority = {0};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    struct posix_world world;

    (void)cmocka_state;
    posix_world_init(&world);
    authority_init(&authority, cluster_id);
    assert_int_equal(authority_make(world.env, &authority, NULL), ERR_OK);
    assert_int_equal(
        authority_issue_server(world.env, &authority, 7, "nowhere", &certificate, &key, NULL),
        ERR_INVALID);
    posix_world_deinit(&world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cluster_has_one_name),
        cmocka_unit_test(certificates_say_who_holds_them),
        cmocka_unit_test(a_node_is_no_server_to_strangers),
        cmocka_unit_test(an_address_that_is_none_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
