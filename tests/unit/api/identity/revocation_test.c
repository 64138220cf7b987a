/* SPDX-License-Identifier: Apache-2.0 */
#include "api/identity/revocation.h"

#include <stdio.h>

#include <openssl/pem.h>
#include <openssl/x509.h>

#include "api/client/api_client.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/trace.h"
#include "state/command.h"
#include "state/incarnation_key.h"
#include "support/api_rig.h"
#include "support/credentials.h"
#include "unit/unit.h"

#define REVOCATIONS "/apis/reckon.dev/v1/revocations"

static struct credentials authority;

/* A client with a certificate of its own. */
struct person {
    struct credentials credentials;
    struct pki_identity identity;
    struct tls_context *tls;
    struct api_client *client;
    int answers, lines;
    unsigned code;
    char text[256]; /* The message of the last error response. */
};

static struct tls_context *make_tls(const struct credentials *own, unsigned accepts)
{
    struct tls_options options = {.authority = buffer_bytes(&authority.certificate),
        .certificate = buffer_bytes(&own->certificate),
        .key = buffer_bytes(&own->key),
        .accepts = accepts};
    struct tls_context *tls;

    assert_int_equal(tls_context_create(&options, &tls, NULL), ERR_OK);
    return tls;
}

static void person_connect(struct person *person, struct api_rig *rig)
{
    const char *addresses[] = {front_address(rig->front)};
    struct api_client_options options = {
        .env = rig->world.env, .agent = "test", .addresses = addresses, .addresses_count = 1};

    person->tls = make_tls(&person->credentials, TLS_ACCEPT(PKI_ROLE_CLIENT));
    options.tls = person->tls;
    assert_int_equal(api_client_create(&options, &person->client), ERR_OK);
}

static void person_init(
    struct person *person, struct api_rig *rig, const char *name, const char *organization)
{
    *person = (struct person){0};
    credentials_make(&person->credentials, &authority, name, organization, CREDENTIALS_CLUSTER,
        PKI_USAGE_CLIENT);
    assert_int_equal(
        pki_identity_read(buffer_bytes(&person->credentials.certificate), &person->identity, NULL),
        ERR_OK);
    person_connect(person, rig);
}

static void person_deinit(struct person *person)
{
    api_client_destroy(&person->client);
    tls_context_destroy(&person->tls);
    credentials_deinit(&person->credentials);
}

static void on_answered(void *data, const struct api_outcome *outcome)
{
    struct person *person = data;

    person->code = outcome->code;
    snprintf(person->text, sizeof person->text, "%s", outcome->text == NULL ? "" : outcome->text);
    person->answers++;
}

static void on_line(void *data, struct bytes line)
{
    (void)line;
    ((struct person *)data)->lines++;
}

static unsigned ask(struct api_rig *rig, struct person *person, const char *method,
    const char *target, const char *body)
{
    struct api_ask request = {
        .method = method, .target = target, .on_answered = on_answered, .data = person};
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct doc doc;
    int before = person->answers;

    if (body != NULL) {
        assert_int_equal(doc_json_decode(bytes_of_string(body), &arena, &doc, NULL), ERR_OK);
        request.body = &doc;
    }
    assert_int_equal(api_client_ask(person->client, &request, NULL), ERR_OK);
    posix_world_run_until(&rig->world, &person->answers, before + 1);
    return person->code;
}

/* Revoking `id` (NULL selects the serial number) must end the user's watch and reject further
 * requests, until the Revocation is deleted. */
static void assert_closed_by(const char *name, const char *organization, const char *id)
{
    struct credentials serving;
    struct tls_context *tls;
    struct api_rig rig;
    struct person admin, lost;
    struct api_ask watch = {.method = "GET",
        .target = "/api/v1/namespaces?watch=true",
        .on_line = on_line,
        .on_answered = on_answered,
        .data = &lost};
    char body[256], path[256];

    credentials_make_authority(&authority);
    credentials_make(
        &serving, &authority, "kube-apiserver", NULL, CREDENTIALS_CLUSTER, PKI_USAGE_SERVER);
    tls = make_tls(&serving,
        TLS_ACCEPT(PKI_ROLE_CLIENT) | TLS_ACCEPT(PKI_ROLE_ADMIN) | TLS_ACCEPT(PKI_ROLE_SERVER));
    api_rig_init(&rig, tls);
    person_init(&admin, &rig, "ann", "system:masters");
    person_init(&lost, &rig, name, organization);
    id = id != NULL ? id : lost.identity.serial;
    snprintf(body, sizeof body, "{\"metadata\":{\"name\":\"%s\"},\"reason\":\"lost\"}", id);
    snprintf(path, sizeof path, REVOCATIONS "/%s", id);

    assert_int_equal(api_client_ask(lost.client, &watch, NULL), ERR_OK);
    assert_int_equal(
        ask(&rig, &admin, "POST", "/api/v1/namespaces", "{\"metadata\":{\"name\":\"one\"}}"), 201);
    posix_world_run_until(&rig.world, &lost.lines, 1);
    assert_int_equal(ask(&rig, &lost, "GET", "/api/v1/namespaces/one", NULL), 200);
    assert_int_equal(lost.answers, 1);
    assert_int_equal(ask(&rig, &admin, "POST", REVOCATIONS, body), 201);
    posix_world_run_until(&rig.world, &lost.answers, 2);
    assert_int_equal(ask(&rig, &lost, "GET", "/api/v1/namespaces/one", NULL), 401);
    assert_int_equal(core_strangers(rig.core), 1);
    assert_int_equal(ask(&rig, &lost, "GET", "/version", NULL), 401);
    assert_int_equal(core_strangers(rig.core), 2);
    assert_int_equal(ask(&rig, &admin, "DELETE", path, NULL), 200);
    assert_int_equal(ask(&rig, &admin, "GET", "/api/v1/namespaces/one", NULL), 200);

    person_deinit(&lost);
    person_deinit(&admin);
    api_rig_deinit(&rig);
    tls_context_destroy(&tls);
    credentials_deinit(&serving);
    credentials_deinit(&authority);
}

TEST(revoking_a_certificate_closes_its_connections)
{
    assert_closed_by("old", "system:masters", NULL);
}

TEST(a_removed_server_is_not_authenticated)
{
    assert_closed_by("server:3", "reckon:servers", "server-3");
}

static void keep_line(void *data, enum trace_level level, const char *line)
{
    (void)level;
    snprintf(data, 256, "%s", line);
}

/* The client learns only that its certificate is bad, so the server must log the reason. */
TEST(the_server_says_why_a_certificate_is_rejected)
{
    struct credentials serving, stranger;
    struct tls_context *tls;
    struct person bob = {0};
    struct api_rig rig;
    char line[256] = "";

    credentials_make_authority(&authority);
    credentials_make_authority(&stranger);
    credentials_make(
        &serving, &authority, "kube-apiserver", NULL, CREDENTIALS_CLUSTER, PKI_USAGE_SERVER);
    credentials_make(
        &bob.credentials, &stranger, "bob", NULL, CREDENTIALS_CLUSTER, PKI_USAGE_CLIENT);
    tls = make_tls(&serving, TLS_ACCEPT(PKI_ROLE_CLIENT) | TLS_ACCEPT(PKI_ROLE_ANONYMOUS));
    api_rig_init(&rig, tls);
    person_connect(&bob, &rig);
    trace_set_sink(keep_line, line);
    assert_int_equal(ask(&rig, &bob, "GET", "/version", NULL), 0);
    trace_set_sink(NULL, NULL);
    assert_non_null(
        strstr(line, "rejected the connection from 127.0.0.1: certificate verify failed: "));
    assert_true(core_strangers(rig.core) > 0);
    person_deinit(&bob);
    api_rig_deinit(&rig);
    tls_context_destroy(&tls);
    credentials_deinit(&serving);
    credentials_deinit(&stranger);
    credentials_deinit(&authority);
}

/* Add `count` organizations to a certificate and sign it again with the CA, as an external tool
 * could. */
static void add_organizations(struct credentials *credentials, int count)
{
    BIO *key_text = BIO_new_mem_buf(authority.key.base, (int)authority.key.size);
    BIO *text = BIO_new_mem_buf(credentials->certificate.base, (int)credentials->certificate.size);
    BIO *out = BIO_new(BIO_s_mem());
    EVP_PKEY *key = PEM_read_bio_PrivateKey(key_text, NULL, NULL, NULL);
    X509 *x509 = PEM_read_bio_X509(text, NULL, NULL, NULL);
    X509_NAME *name = X509_NAME_dup(X509_get_subject_name(x509));
    char *written = NULL;
    long size;

    for (int i = 0; i < count; i++) {
        assert_int_equal(X509_NAME_add_entry_by_NID(name, NID_organizationName, MBSTRING_UTF8,
                             (const unsigned char *)"team", 4, -1, 0),
            1);
    }
    assert_int_equal(X509_set_subject_name(x509, name), 1);
    assert_true(X509_sign(x509, key, EVP_sha256()) > 0);
    assert_int_equal(PEM_write_bio_X509(out, x509), 1);
    size = BIO_get_mem_data(out, &written);
    buffer_clear(&credentials->certificate);
    assert_int_equal(buffer_append(&credentials->certificate, written, (size_t)size), ERR_OK);
    X509_NAME_free(name);
    X509_free(x509);
    EVP_PKEY_free(key);
    BIO_free(key_text);
    BIO_free(text);
    BIO_free(out);
}

TEST(too_many_organizations_are_reported)
{
    static const unsigned codes[] = {200, 401};
    struct credentials serving;
    struct tls_options options = {
        .accepts = TLS_ACCEPT(PKI_ROLE_CLIENT) | TLS_ACCEPT(PKI_ROLE_ANONYMOUS),
        .tells_refusal = true};
    struct tls_context *tls;
    struct api_rig rig;

    credentials_make_authority(&authority);
    credentials_make(
        &serving, &authority, "kube-apiserver", NULL, CREDENTIALS_CLUSTER, PKI_USAGE_SERVER);
    options.authority = buffer_bytes(&authority.certificate);
    options.certificate = buffer_bytes(&serving.certificate);
    options.key = buffer_bytes(&serving.key);
    assert_int_equal(tls_context_create(&options, &tls, NULL), ERR_OK);
    api_rig_init(&rig, tls);
    api_rig_make_cluster(&rig);
    for (int i = 0; i < 2; i++) {
        struct person ann = {0};
        credentials_make(
            &ann.credentials, &authority, "ann", NULL, CREDENTIALS_CLUSTER, PKI_USAGE_CLIENT);
        add_organizations(&ann.credentials, PKI_ORGANIZATIONS_MAX + i);
        person_connect(&ann, &rig);
        assert_int_equal(ask(&rig, &ann, "GET", "/version", NULL), codes[i]);
        assert_true(i == 0 || strstr(ann.text, "more than 30 organizations") != NULL);
        person_deinit(&ann);
    }
    api_rig_deinit(&rig);
    tls_context_destroy(&tls);
    credentials_deinit(&serving);
    credentials_deinit(&authority);
}

/* Deleting the Revocation of a removed server must not readmit it. */
TEST(a_removed_server_stays_out)
{
    static const char gone[] = "\x83\xa7"
                               "address\xa1"
                               "a\xa5"
                               "claim\xc4\x00\xa7removed\xc3";
    static const uint8_t uid[OBJECT_UID_SIZE] = {1};
    const struct pki_identity second = {.role = PKI_ROLE_SERVER, .server_id = 2};
    const struct pki_identity third = {.role = PKI_ROLE_SERVER, .server_id = 3};
    struct operation operation = {.kind = OPERATION_PUT,
        .key = object_key_of("reckon.dev", "servers", "", "3"),
        .uid = uid,
        .payload = bytes_of(gone, sizeof gone - 1)};
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    AUTO(view_release) struct view *view = NULL;
    struct api_rig rig;

    api_rig_init(&rig, NULL);
    assert_non_null(buffer_reserve(&body, 16));
    buffer_commit(&body, 16);
    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    api_rig_apply(&rig, buffer_bytes(&body));
    view = state_view(rig.state);
    assert_false(revocation_has_identity(view, &second));
    assert_true(revocation_has_identity(view, &third));
    view_release(&view);

    /* After a restore, an ID without a record was skipped, unless it is the first or a new one. */
    operation.key = incarnation_key();
    body.size = 16;
    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    api_rig_apply(&rig, buffer_bytes(&body));
    view = state_view(rig.state);
    assert_true(revocation_has_identity(view, &second));
    assert_false(revocation_skips_server(view, 1));
    assert_false(revocation_skips_server(view, 3));
    assert_false(revocation_skips_server(view, 4));
    view_release(&view);
    api_rig_deinit(&rig);
}

/* Every later version must be able to read this encoding. */
TEST(the_stored_format_is_stable)
{
    static const char expected[] = "\x82\xa8metadata\x81\xb1"
                                   "creationTimestamp\xb4"
                                   "2023-11-14T22:13:20Z\xa6reason\xa4lost";
    AUTO(buffer_deinit) struct buffer body = {0};

    buffer_init(&body, 4096);
    assert_int_equal(revocation_encode(CREDENTIALS_NOW_MS, "lost", &body), ERR_OK);
    assert_int_equal(body.size, sizeof expected - 1);
    assert_memory_equal(body.base, expected, sizeof expected - 1);
}
