/* SPDX-License-Identifier: Apache-2.0 */
/* reckon as in production: `reckon server` with its defaults, members joined by token, TLS with an
 * administrator's certificate, one put of an object per proposal. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/env_posix.h"
#include "base/pack.h"
#include "log/client.h"
#include "log/status_pack.h"
#include "log/target.h"
#include "log/wait.h"
#include "security/tls.h"
#include "state/command.h"

enum { START_MS = 30000, PAUSE_MS = 20, FILE_MAX = 65536, BODY_MAX = 2048 };

struct reckon_target {
    struct target target;
    char program[512];
    struct tls_context *tls; /* Made when the first server has made the certificates. */
    uint8_t cluster_id[16];
};

struct reckon_client {
    struct target_client client;
    struct list puts;      /* Free ones. */
    struct buffer payload; /* Of every put. */
    uint32_t count;
    struct client *connections[TARGET_CONNECTIONS_MAX];
};

struct put {
    struct client_proposal proposal;
    struct reckon_client *owner;
    struct list link;
    target_done_fn on_done;
    void *data;
    struct buffer body;
};

struct question {
    struct client_request request;
    struct reckon_client *owner;
    target_status_fn on_status;
    void *data;
};

/* -- Servers -------------------------------------------------------------------------------------
 */

/* The program stands in the build's folder, one above the benchmarks. */
static void find_program(struct reckon_target *reckon)
{
    char self[400] = "";
    ssize_t size = readlink("/proc/self/exe", self, sizeof self - 1);

    CHECK(size > 0);
    *strrchr(self, '/') = '\0';
    snprintf(reckon->program, sizeof reckon->program, "%s/../reckon", self);
}

static enum err spawn(
    struct target *target, uint32_t member, const char *token, struct error *error)
{
    const struct reckon_target *reckon = (struct reckon_target *)target;
    const char *args[16] = {reckon->program, "server", "--data", target->dirs[member], "--listen",
        target->addresses[member], "--api", "off"};
    size_t count = 8;

    if (token != NULL) {
        args[count++] = "--join";
        args[count++] = token;
    }
    if (target->options.history_mib != NULL) {
        args[count++] = "--retention-size";
        args[count++] = target->options.history_mib;
    }
    return target_spawn(target, member, args, error);
}

static enum err start(struct target *target, uint32_t member, struct error *error)
{
    return spawn(target, member, NULL, error);
}

static enum err read_file(
    const struct target *target, const char *name, struct buffer *out, struct error *error)
{
    char path[400];
    struct env_file *file;
    uint8_t scratch[FILE_MAX];
    size_t size = 0;
    enum err err;

    snprintf(path, sizeof path, "%s/pki/%s", target->dirs[0], name);
    err = env_file_open(target->env, path, ENV_FILE_READ_ONLY, &file, error);
    if (err != ERR_OK) {
        return err;
    }
    err = env_file_read(file, 0, scratch, sizeof scratch, &size);
    env_file_close(&file);
    return err == ERR_OK ? buffer_append(out, scratch, size) : err;
}

static void read_cluster_id(const char *text, uint8_t out[16])
{
    for (size_t i = 0; i < 16; i++) {
        char digits[3] = {text[2 * i], text[2 * i + 1], '\0'};
        out[i] = (uint8_t)strtoul(digits, NULL, 16);
    }
}

static enum err make_tls(struct reckon_target *reckon, struct error *error)
{
    AUTO(buffer_deinit) struct buffer ca = {.size_max = FILE_MAX};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = FILE_MAX};
    AUTO(buffer_deinit) struct buffer key = {.size_max = FILE_MAX};
    struct pki_identity identity;
    struct tls_options options = {.accepts = TLS_ACCEPT(PKI_ROLE_SERVER)};
    enum err err = read_file(&reckon->target, "ca.crt", &ca, error);

    if (err == ERR_OK) {
        err = read_file(&reckon->target, "admin.crt", &certificate, error);
    }
    if (err == ERR_OK) {
        err = read_file(&reckon->target, "admin.key", &key, error);
    }
    if (err == ERR_OK) {
        err = pki_identity_read(buffer_bytes(&certificate), &identity, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    read_cluster_id(identity.cluster_id, reckon->cluster_id);
    options.authority = buffer_bytes(&ca);
    options.certificate = buffer_bytes(&certificate);
    options.key = buffer_bytes(&key);
    options.cluster_id = identity.cluster_id;
    return tls_context_create(&options, &reckon->tls, error);
}

/* The first server makes its certificates before it serves. */
static enum err wait_for_first(struct target *target, struct error *error)
{
    struct reckon_target *reckon = (struct reckon_target *)target;
    uint64_t deadline_ms = env_now_ms(target->env) + START_MS;
    struct target_status status = {0};

    while (reckon->tls == NULL || target_ask(target, 0, &status) != ERR_OK || !status.is_leader) {
        if (env_now_ms(target->env) > deadline_ms) {
            return error_set(error, ERR_TIMEOUT, "the first server of reckon does not serve");
        }
        wait_for(target->env, PAUSE_MS);
        if (reckon->tls == NULL) {
            (void)!make_tls(reckon, NULL);
        }
    }
    return ERR_OK;
}

static enum err join(struct target *target, uint32_t member, struct error *error)
{
    const struct reckon_target *reckon = (struct reckon_target *)target;
    const char *args[] = {reckon->program, "member", "add", "--data", target->dirs[0], NULL};
    char token[4096];
    enum err err = wait_run(args, token, sizeof token, error);

    if (err != ERR_OK) {
        return err;
    }
    token[strcspn(token, "\n")] = '\0';
    return spawn(target, member, token, error);
}

static enum err start_all(struct target *target, struct error *error)
{
    enum err err;

    find_program((struct reckon_target *)target);
    err = start(target, 0, error);
    if (err == ERR_OK) {
        err = wait_for_first(target, error);
    }
    for (uint32_t i = 1; i < target->options.members && err == ERR_OK; i++) {
        err = join(target, i, error);
    }
    return err;
}

static void deinit(struct target *target)
{
    tls_context_destroy(&((struct reckon_target *)target)->tls);
}

/* -- Clients -------------------------------------------------------------------------------------
 */

static void disconnect(struct target_client *client)
{
    struct reckon_client *own = (struct reckon_client *)client;
    struct list *link;

    for (uint32_t i = 0; i < own->count; i++) {
        client_destroy(&own->connections[i]);
    }
    while ((link = list_pop_front(&own->puts)) != NULL) {
        struct put *put = LIST_ITEM(link, struct put, link);
        buffer_deinit(&put->body);
        free(put);
    }
    buffer_deinit(&own->payload);
    free(own);
}

static enum err encode_payload(struct buffer *out)
{
    struct pack_writer writer;

    buffer_init(out, TARGET_VALUE_SIZE + 16);
    pack_writer_init(&writer, out);
    pack_write_map(&writer, 1);
    pack_write_str(&writer, bytes_of_string("value"));
    pack_write_bin(&writer, bytes_of(target_value(), TARGET_VALUE_SIZE));
    return pack_writer_result(&writer);
}

static enum err connect(struct target *target, uint32_t member, uint32_t connections,
    struct target_client **out_client, struct error *error)
{
    const struct reckon_target *reckon = (struct reckon_target *)target;
    struct reckon_client *own = calloc(1, sizeof *own);
    const char *addresses[] = {target->addresses[member]};
    struct client_options options = {
        .tls = reckon->tls, .purpose = LINK_CLIENT, .addresses = addresses, .addresses_count = 1};
    enum err err;

    CHECK(own != NULL);
    CHECK(connections <= TARGET_CONNECTIONS_MAX);
    memcpy(options.cluster_id, reckon->cluster_id, sizeof options.cluster_id);
    own->client.target = target;
    list_init(&own->puts);
    err = encode_payload(&own->payload);
    while (own->count < connections && err == ERR_OK) {
        err = client_create(target->env, &options, &own->connections[own->count]);
        own->count += err == ERR_OK;
    }
    if (err != ERR_OK) {
        disconnect(&own->client);
        return error_set(error, err, "a client of reckon: %s", err_text(err));
    }
    *out_client = &own->client;
    return ERR_OK;
}

static void on_proposed(struct client_proposal *proposal, enum err result, bool is_committed,
    uint64_t index, uint64_t revision)
{
    struct put *put = LIST_ITEM(proposal, struct put, proposal);

    (void)is_committed;
    (void)index;
    (void)revision;
    list_push_front(&put->owner->puts, &put->link);
    put->on_done(put->data, result);
}

/* The name and the uid follow from the number, so that the same key is the same object. */
static enum err encode_body(
    struct env *env, struct bytes payload, uint64_t number, struct buffer *out)
{
    uint8_t salt[ENTRY_SALT_SIZE];
    uint8_t uid[OBJECT_UID_SIZE] = "bench";
    char name[TARGET_KEY_SIZE + 1] = "";
    struct operation put = {.kind = OPERATION_PUT, .uid = uid, .payload = payload};
    enum err err;

    target_key(number, name);
    memcpy(uid + 8, &number, sizeof number);
    put.key = object_key_of("bench.example", "values", "", name);
    env_random(env, salt, sizeof salt);
    out->size = 0;
    err = buffer_append(out, salt, sizeof salt);
    return err == ERR_OK ? command_encode(&put, 1, out) : err;
}

static struct put *take_put(struct reckon_client *own)
{
    struct list *link = list_pop_front(&own->puts);
    struct put *put;

    if (link != NULL) {
        return LIST_ITEM(link, struct put, link);
    }
    put = calloc(1, sizeof *put);
    CHECK(put != NULL);
    put->owner = own;
    list_init(&put->link);
    buffer_init(&put->body, BODY_MAX);
    return put;
}

static enum err put(struct target_client *client, uint32_t lane, uint64_t number,
    target_done_fn on_done, void *data)
{
    struct reckon_client *own = (struct reckon_client *)client;
    struct env *env = client->target->env;
    struct put *put = take_put(own);
    enum err err;

    client_make_id(env, &put->proposal.id);
    err = encode_body(env, buffer_bytes(&own->payload), number, &put->body);
    put->on_done = on_done;
    put->data = data;
    put->proposal.kind = COMMAND_OBJECTS;
    put->proposal.body = buffer_bytes(&put->body);
    put->proposal.on_done = on_proposed;
    if (err == ERR_OK) {
        err = client_propose(own->connections[lane % own->count], &put->proposal);
    }
    if (err != ERR_OK) {
        list_push_front(&own->puts, &put->link);
    }
    return err;
}

/* A member that is not whole yet, or does not vote, has no leader as far as we are concerned. */
static struct target_status judge(
    const struct reckon_client *own, const struct replica_status *replica)
{
    bool is_whole = replica->leader_id != 0 && !replica->is_installing &&
                    replica->members_count == own->client.target->options.members;

    for (uint32_t i = 0; i < replica->members_count; i++) {
        is_whole = is_whole && replica->members[i].is_voter;
    }
    return (struct target_status){.is_leader = replica->role == REPLICA_LEADER,
        .has_leader = is_whole,
        .term = replica->term,
        .index = replica->applied_index};
}

static void on_reply(struct client_request *request, const struct reply *reply)
{
    struct question *question = LIST_ITEM(request, struct question, request);
    struct status_record record;
    struct target_status status = {0};
    enum err err = reply->result;

    if (err == ERR_OK) {
        err = status_pack_decode(reply->payload, &record);
    }
    if (err == ERR_OK) {
        status = judge(question->owner, &record.replica);
    }
    question->on_status(question->data, err, &status);
    free(question);
}

static enum err status(struct target_client *client, target_status_fn on_status, void *data)
{
    static const uint8_t nothing[] = {0x90}; /* An empty array. */
    struct reckon_client *own = (struct reckon_client *)client;
    struct question *question = calloc(1, sizeof *question);
    enum err err;

    CHECK(question != NULL);
    question->owner = own;
    question->on_status = on_status;
    question->data = data;
    question->request.verb = VERB_STATUS;
    question->request.arguments = bytes_of(nothing, sizeof nothing);
    question->request.on_reply = on_reply;
    err = client_ask(own->connections[0], &question->request);
    if (err != ERR_OK) {
        free(question);
    }
    return err;
}

const struct target_ops reckon_target_ops = {
    .name = "reckon",
    .size = sizeof(struct reckon_target),
    .start_all = start_all,
    .start = start,
    .connect = connect,
    .put = put,
    .status = status,
    .disconnect = disconnect,
    .deinit = deinit,
};
