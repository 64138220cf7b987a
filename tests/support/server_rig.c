/* SPDX-License-Identifier: Apache-2.0 */
#include "support/server_rig.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/pack.h"
#include "server/authority.h"
#include "server/data_dir.h"
#include "server/join_record.h"

/* -- Servers ----------------------------------------------------------------------------------- */

void server_rig_run_until(struct server_rig *rig, const int *counter, int value)
{
    uint64_t end_ms = env_now_ms(rig->world.env) + 300000;

    if (rig->sim == NULL) {
        posix_world_run_until(&rig->world, counter, value);
        return;
    }
    while (*counter < value) {
        assert_true(env_sim_step(rig->sim) && env_now_ms(rig->world.env) < end_ms);
    }
}

static void on_stopped(void *data, const struct error *error)
{
    struct rig_place *place = data;

    place->error = *error;
    place->stopped++;
}

static void on_serving(
    void *data, const char *address, const char *metrics_address, const char *api_address)
{
    struct rig_place *place = data;

    (void)api_address;
    snprintf(place->address, sizeof place->address, "%s", address);
    snprintf(place->metrics, sizeof place->metrics, "%s",
        metrics_address != NULL ? metrics_address : "");
    place->serving++;
}

void server_rig_start(struct server_rig *rig, int number, const char *token)
{
    struct rig_place *place = &rig->places[number];
    struct error error = {0};
    struct server_options options = {.dir = place->data,
        .listen = place->address[0] == '\0' ? place->listen : NULL,
        .token = token,
        .metrics = rig->sim == NULL ? "127.0.0.1:0" : NULL,
        .journal_size = rig->sim == NULL ? 16u << 20 : 4u << 20,
        .retention_ms = rig->retention_ms != 0 ? rig->retention_ms : UINT64_C(3600000) * 24,
        .on_stopped = on_stopped,
        .on_serving = on_serving,
        .data = place};

    place->stopped = 0;
    place->error = (struct error){0};
    if (server_create(place->env, &options, &place->server, &error) != ERR_OK) {
        fail_msg("%s", error.text);
    }
}

void server_rig_stop(struct server_rig *rig, int number)
{
    struct rig_place *place = &rig->places[number];

    server_stop(place->server);
    server_rig_run_until(rig, &place->stopped, 1);
    server_destroy(&place->server);
}

/* -- Clients ----------------------------------------------------------------------------------- */

struct tls_context *server_rig_tls(
    struct server_rig *rig, const char *name, const char *organization, bool is_foreign)
{
    AUTO(authority_deinit) struct authority authority = {0};
    AUTO(authority_deinit) struct authority foreign = {0};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    const char *organizations[] = {organization, NULL};
    struct pki_profile profile = {.common_name = name,
        .organizations = organizations,
        .usages = PKI_USAGE_CLIENT | PKI_USAGE_SERVER,
        .not_before_ms = env_wall_ms(rig->world.env) - 1000,
        .not_after_ms = env_wall_ms(rig->world.env) + UINT64_C(3600000) * 24 * 30,
        .serial = {1, 2, 3}};
    struct tls_options options = {.accepts = TLS_ACCEPT(PKI_ROLE_SERVER)};
    struct pki_authority signer;
    struct tls_context *tls;

    authority_init(&authority, rig->cluster_id);
    authority_init(&foreign, rig->cluster_id);
    assert_int_equal(authority_load(rig->world.env, rig->places[0].data, &authority, NULL), ERR_OK);
    assert_int_equal(authority_make(rig->world.env, &foreign, NULL), ERR_OK);
    profile.cluster_id = authority.cluster_name;
    signer.certificate = buffer_bytes(is_foreign ? &foreign.certificate : &authority.certificate);
    signer.key = buffer_bytes(is_foreign ? &foreign.key : &authority.key);
    if (name[0] != '\0') {
        assert_int_equal(
            pki_certificate_issue(&signer, &profile, &certificate, &key, NULL), ERR_OK);
        options.certificate = buffer_bytes(&certificate);
        options.key = buffer_bytes(&key);
    }
    options.authority = buffer_bytes(&authority.certificate);
    assert_int_equal(tls_context_create(&options, &tls, NULL), ERR_OK);
    return tls;
}

static struct client *make_client(struct server_rig *rig, int first, int count)
{
    const char *addresses[SERVER_RIG_MAX];
    struct client_options options = {
        .tls = rig->tls, .purpose = LINK_CLIENT, .addresses = addresses};
    struct client *client;

    for (int i = first; i < first + count; i++) {
        addresses[options.addresses_count++] = rig->places[i].address;
    }
    memcpy(options.cluster_id, rig->cluster_id, sizeof options.cluster_id);
    assert_int_equal(client_create(rig->world.env, &options, &client), ERR_OK);
    return client;
}

struct client *server_rig_client(struct server_rig *rig, int place)
{
    return make_client(rig, place, 1);
}

/* -- Asking ------------------------------------------------------------------------------------ */

void rig_answer_deinit(struct rig_answer *answer)
{
    buffer_deinit(&answer->payload);
    buffer_deinit(&answer->bytes);
}

static void answer_init(struct rig_answer *answer)
{
    *answer = (struct rig_answer){0};
    buffer_init(&answer->payload, 64u << 20);
    buffer_init(&answer->bytes, 8u << 20);
}

static void on_reply(struct client_request *request, const struct reply *reply)
{
    struct rig_answer *answer = LIST_ITEM(request, struct rig_answer, request);

    assert_int_equal(answer->last, 0);
    answer->replies++;
    answer->last = reply->is_last;
    answer->result = reply->result;
    snprintf(answer->text, sizeof answer->text, "%.*s", (int)reply->text.size,
        reply->text.size > 0 ? (const char *)reply->text.base : "");
    assert_int_equal(
        buffer_append(&answer->payload, reply->payload.base, reply->payload.size), ERR_OK);
}

void server_rig_ask(
    struct client *client, enum verb verb, struct bytes arguments, struct rig_answer *out_answer)
{
    answer_init(out_answer);
    assert_int_equal(buffer_append(&out_answer->bytes, arguments.base, arguments.size), ERR_OK);
    out_answer->request = (struct client_request){.verb = verb,
        .arguments = buffer_bytes(&out_answer->bytes),
        .timeout_ms = 20000,
        .on_reply = on_reply};
    assert_int_equal(client_ask(client, &out_answer->request), ERR_OK);
}

void server_rig_ask_bare(struct client *client, enum verb verb, struct rig_answer *out_answer)
{
    static const uint8_t none[] = {0x90};

    server_rig_ask(client, verb, bytes_of(none, sizeof none), out_answer);
}

void server_rig_ask_number(
    struct client *client, enum verb verb, uint64_t number, struct rig_answer *out_answer)
{
    AUTO(buffer_deinit) struct buffer arguments = {.size_max = 64};
    struct pack_writer writer;

    pack_writer_init(&writer, &arguments);
    pack_write_array(&writer, 1);
    pack_write_uint(&writer, number);
    assert_int_equal(pack_writer_result(&writer), ERR_OK);
    server_rig_ask(client, verb, buffer_bytes(&arguments), out_answer);
}

static void on_proposed(struct client_proposal *proposal, enum err result, bool is_committed,
    uint64_t index, uint64_t revision)
{
    struct rig_answer *answer = LIST_ITEM(proposal, struct rig_answer, proposal);

    assert_int_equal(answer->done, 0);
    answer->done = 1;
    answer->result = result;
    answer->is_committed = is_committed;
    answer->index = index;
    answer->revision = revision;
}

void server_rig_propose(struct server_rig *rig, struct client *client,
    const struct operation *operation, struct rig_answer *out_answer)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = 8u << 20};

    assert_int_equal(join_record_encode_body(rig->world.env, operation, 1, &body), ERR_OK);
    server_rig_propose_body(rig, client, COMMAND_OBJECTS, buffer_bytes(&body), out_answer);
}

void server_rig_propose_body(struct server_rig *rig, struct client *client, uint32_t kind,
    struct bytes body, struct rig_answer *out_answer)
{
    answer_init(out_answer);
    assert_int_equal(buffer_append(&out_answer->bytes, body.base, body.size), ERR_OK);
    out_answer->proposal = (struct client_proposal){.kind = kind,
        .body = buffer_bytes(&out_answer->bytes),
        .timeout_ms = 20000,
        .on_done = on_proposed};
    client_make_id(rig->world.env, &out_answer->proposal.id);
    assert_int_equal(client_propose(client, &out_answer->proposal), ERR_OK);
}

void server_rig_put(
    struct server_rig *rig, struct client *client, const char *name, struct rig_answer *out_answer)
{
    uint8_t uid[OBJECT_UID_SIZE] = {1};
    struct operation operation = {.kind = OPERATION_PUT,
        .key = object_key_of("", "things", "", name),
        .uid = uid,
        .payload = bytes_of("\x80", 1)};

    server_rig_propose(rig, client, &operation, out_answer);
}

void server_rig_await(struct server_rig *rig, struct rig_answer *answer)
{
    server_rig_run_until(rig, answer->request.on_reply != NULL ? &answer->last : &answer->done, 1);
}

void server_rig_status(struct server_rig *rig, int place, struct status_record *out_record)
{
    AUTO(client_destroy) struct client *client = server_rig_client(rig, place);
    AUTO(rig_answer_deinit) struct rig_answer answer;

    server_rig_ask_bare(client, VERB_STATUS, &answer);
    server_rig_await(rig, &answer);
    assert_int_equal(answer.result, ERR_OK);
    assert_int_equal(status_pack_decode(buffer_bytes(&answer.payload), out_record), ERR_OK);
}

int server_rig_leader(struct server_rig *rig, int place)
{
    struct status_record record;

    do {
        server_rig_status(rig, place, &record);
    } while (record.replica.leader_id == 0);
    for (int i = 0; i < SERVER_RIG_MAX; i++) {
        if (strcmp(rig->places[i].address, record.replica.leader_address) == 0) {
            return i;
        }
    }
    fail_msg("the leader at %s is none of ours", record.replica.leader_address);
    return -1;
}

/* -- Tokens ------------------------------------------------------------------------------------ */

void server_rig_token(struct server_rig *rig, uint64_t expires_ms, char *out_text, size_t size)
{
    AUTO(authority_deinit) struct authority authority = {0};
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    AUTO(rig_answer_deinit) struct rig_answer answer;
    AUTO(token_deinit) struct token token = {.expires_ms = expires_ms, .addresses_count = 1};
    struct token_record record = {.expires_ms = expires_ms};
    struct operation operation = {.kind = OPERATION_PUT, .is_expecting = true};
    struct pki_identity identity;
    const struct rig_place *place = &rig->places[rig->places[0].server == NULL];
    uint8_t uid[OBJECT_UID_SIZE] = {2};
    char name[JOIN_RECORD_NAME_MAX];

    assert_true(size > TOKEN_TEXT_MAX);
    authority_init(&authority, rig->cluster_id);
    assert_int_equal(authority_load(rig->world.env, place->data, &authority, NULL), ERR_OK);
    assert_int_equal(
        pki_identity_read(buffer_bytes(&authority.certificate), &identity, NULL), ERR_OK);
    memcpy(token.authority_fingerprint, identity.fingerprint, TOKEN_FINGERPRINT_SIZE);
    env_random(rig->world.env, token.id, sizeof token.id);
    env_random(rig->world.env, token.secret, sizeof token.secret);
    snprintf(token.addresses[0], sizeof token.addresses[0], "%s", place->address);
    memcpy(record.id, token.id, sizeof record.id);
    token_hash(token.id, token.secret, record.hash);
    join_record_name_token(token.id, name);
    assert_int_equal(join_record_encode_token(&record, &body), ERR_OK);
    operation.key = object_key_of(JOIN_RECORD_GROUP, JOIN_RECORD_TOKENS, "", name);
    operation.uid = uid;
    operation.payload = buffer_bytes(&body);
    server_rig_propose(rig, rig->client, &operation, &answer);
    server_rig_await(rig, &answer);
    assert_int_equal(answer.result, ERR_OK);
    assert_int_equal(token_encode(&token, out_text, NULL), ERR_OK);
}

/* -- Life -------------------------------------------------------------------------------------- */

static void read_cluster_id(struct server_rig *rig)
{
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = DATA_FILE_SIZE_MAX};
    struct pki_identity identity;

    assert_int_equal(data_dir_read(rig->world.env, rig->places[0].data,
                         DATA_FILE_SERVER_CERTIFICATE, &certificate, NULL),
        ERR_OK);
    assert_int_equal(pki_identity_read(buffer_bytes(&certificate), &identity, NULL), ERR_OK);
    assert_true(authority_parse_cluster(identity.cluster_id, rig->cluster_id));
}

static bool are_voters(struct server_rig *rig, uint32_t count)
{
    struct status_record record;
    uint32_t voters = 0;

    server_rig_status(rig, 0, &record);
    for (uint32_t i = 0; i < record.replica.members_count; i++) {
        voters += record.replica.members[i].is_voter;
    }
    return voters == count;
}

void server_rig_init(struct server_rig *rig, int count)
{
    memset(rig, 0, sizeof *rig);
    posix_world_init(&rig->world);
    snprintf(rig->dir, sizeof rig->dir, "/tmp/reckon-rig-XXXXXX");
    for (int i = 0; i < SERVER_RIG_MAX; i++) {
        rig->places[i] = (struct rig_place){.env = rig->world.env, .listen = "127.0.0.1:0"};
    }
    server_rig_form(rig, count);
}

void server_rig_form(struct server_rig *rig, int count)
{
    char token[TOKEN_TEXT_MAX + 1];

    assert_non_null(mkdtemp(rig->dir));
    for (int i = 0; i < SERVER_RIG_MAX; i++) {
        rig->places[i].rig = rig;
        snprintf(rig->places[i].data, sizeof rig->places[i].data, "%s/%d", rig->dir, i + 1);
    }
    server_rig_start(rig, 0, NULL);
    server_rig_run_until(rig, &rig->places[0].serving, 1);
    read_cluster_id(rig);
    rig->tls = server_rig_tls(rig, "ann", PKI_ORGANIZATION_ADMINS, false);
    rig->client = make_client(rig, 0, 1);
    for (int i = 1; i < count; i++) {
        server_rig_token(rig, 0, token, sizeof token);
        server_rig_start(rig, i, token);
        server_rig_run_until(rig, &rig->places[i].serving, 1);
        while (!are_voters(rig, (uint32_t)i + 1)) {
            if (rig->sim != NULL) {
                env_sim_run_until(rig->sim, env_sim_now_ns(rig->sim) + ENV_SIM_SECOND);
            }
        }
    }
    client_destroy(&rig->client);
    rig->client = make_client(rig, 0, count);
}

void server_rig_deinit(struct server_rig *rig)
{
    server_rig_dissolve(rig);
    posix_world_deinit(&rig->world);
}

void server_rig_dissolve(struct server_rig *rig)
{
    char command[100];

    client_destroy(&rig->client);
    for (int i = 0; i < SERVER_RIG_MAX; i++) {
        if (rig->places[i].server != NULL) {
            server_rig_stop(rig, i);
        }
    }
    tls_context_destroy(&rig->tls);
    snprintf(command, sizeof command, "rm -rf %s", rig->dir);
    assert_int_equal(system(command), 0);
}
