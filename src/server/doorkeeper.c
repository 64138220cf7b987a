/* SPDX-License-Identifier: Apache-2.0 */
#include "server/doorkeeper.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/identity/revocation.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/env_address.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "log/client.h"
#include "security/credential.h"
#include "server/join_record.h"
#include "server/joining.h"
#include "server/kubelet/address_claim.h"
#include "server/node_claim.h"
#include "state/fork.h"
#include "state/mirror.h"
#include "state/object.h"
#include "state/object_peek.h"

#define DOORKEEPER_USER "reckon:admission"

enum { BODY_MAX = 64 << 10, REPLY_MAX = 256 << 10, ATTEMPTS_MAX = 4 * DOORKEEPER_MAX };

struct doorkeeper {
    struct doorkeeper_options options;
    uint32_t count;
    struct buffer actor;
    struct buffer causes;
};

/* One request. */
struct asking {
    struct doorkeeper *doorkeeper;
    struct desk_call *call;
    enum verb verb;
    struct replica_read read;
    struct replica_change change;
    struct proposal proposal;
    uint64_t server_id; /* JOIN: the number being taken; ENTER: of the server that asks. */
    unsigned level;     /* Up to which it reads. */
    unsigned attempts;
    uint8_t token_id[TOKEN_ID_SIZE];
    uint8_t token_secret[TOKEN_SECRET_SIZE];
    char address[ENV_ADDRESS_MAX];
    char source[ENV_ADDRESS_MAX];        /* From where it asks. */
    char node[JOIN_RECORD_NODE_MAX + 1]; /* "": a server asks. */
    struct buffer request;               /* PEM */
};

/* -- Ends -------------------------------------------------------------------------------------- */

static void finish(struct asking *asking, enum err err, const char *text, struct bytes payload)
{
    asking->doorkeeper->count--;
    desk_answer(asking->call, err, text, payload);
    buffer_deinit(&asking->request);
    explicit_bzero(asking->token_secret, sizeof asking->token_secret);
    free(asking);
}

static void finish_err(struct asking *asking, enum err err, const char *text)
{
    finish(asking, err, text, bytes_of(NULL, 0));
}

/* -- What the state knows ---------------------------------------------------------------------- */

static struct object *find(
    const struct doorkeeper *doorkeeper, const char *resource, const char *name)
{
    struct object_key key = object_key_of(JOIN_RECORD_GROUP, resource, "", name);

    return state_get(state_machine_state(doorkeeper->options.machine), &key);
}

/* Call `on_server` for each server that was ever given a number. */
static void walk_servers(const struct doorkeeper *doorkeeper,
    void (*on_server)(void *data, uint64_t id, const struct object *object), void *data)
{
    AUTO(view_release)
    struct view *view = state_view(state_machine_state(doorkeeper->options.machine));
    struct object_key_range range;
    struct view_list list;
    struct object *object;

    CHECK(object_key_range_of(bytes_of_string(JOIN_RECORD_GROUP),
              bytes_of_string(JOIN_RECORD_SERVERS), bytes_of(NULL, 0), &range) == ERR_OK);
    CHECK(view_list_init(&list, view, &range, bytes_of(NULL, 0), 0) == ERR_OK);
    while ((object = view_list_next(&list)) != NULL) {
        struct object_key key;
        uint64_t id = 0;
        if (object_key_decode(object_key_encoded(object), &key) != ERR_OK) {
            continue;
        }
        for (size_t i = 0; i < key.name.size && i < 19; i++) {
            id = id * 10 + (uint64_t)(key.name.base[i] - '0');
        }
        on_server(data, id, object);
    }
}

static void take_last(void *data, uint64_t id, const struct object *object)
{
    uint64_t *last = data;

    (void)object;
    *last = id > *last ? id : *last;
}

/* The number behind all that were ever given. */
static uint64_t next_server_id(const struct doorkeeper *doorkeeper)
{
    struct replica_status status;
    uint64_t last = 0;

    replica_status(doorkeeper->options.replica, &status);
    for (uint32_t i = 0; i < status.members_count; i++) {
        take_last(&last, status.members[i].id, NULL);
    }
    walk_servers(doorkeeper, take_last, &last);
    return last + 1;
}

struct claim {
    uint8_t bytes[JOIN_RECORD_CLAIM_SIZE];
    uint64_t id; /* Of the server that has it; 0: none. */
};

static void take_claimed(void *data, uint64_t id, const struct object *object)
{
    struct claim *claim = data;
    struct join_server server;

    if (join_record_decode_server(object_body(object), &server) == ERR_OK && !server.is_removed &&
        bytes_are_equal(server.claim, bytes_of(claim->bytes, sizeof claim->bytes))) {
        claim->id = id;
    }
}

/* The number that this very request was given before, where the answer was lost; 0: none. */
static uint64_t find_claimed(const struct asking *asking)
{
    struct claim claim = {.id = 0};

    join_record_claim(asking->token_secret, buffer_bytes(&asking->request), claim.bytes);
    walk_servers(asking->doorkeeper, take_claimed, &claim);
    return claim.id;
}

static void list_addresses(const struct doorkeeper *doorkeeper, struct buffer *out)
{
    struct replica_status status;

    replica_status(doorkeeper->options.replica, &status);
    for (uint32_t i = 0; i < status.members_count; i++) {
        const char *address = status.members[i].address;
        if (buffer_append(out, address, strlen(address)) != ERR_OK ||
            buffer_append(out, "\n", 1) != ERR_OK) {
            return;
        }
    }
}

/* Where the API is served: by each server that ever said so. */
static enum err list_api_addresses(const struct doorkeeper *doorkeeper, struct buffer *out)
{
    AUTO(view_release)
    struct view *view = state_view(state_machine_state(doorkeeper->options.machine));
    struct object_key_range range;
    struct view_list list;
    struct object *object;

    CHECK(object_key_range_of(bytes_of_string(JOIN_RECORD_GROUP),
              bytes_of_string(JOIN_RECORD_API_SERVERS), bytes_of(NULL, 0), &range) == ERR_OK);
    CHECK(view_list_init(&list, view, &range, bytes_of(NULL, 0), 0) == ERR_OK);
    while ((object = view_list_next(&list)) != NULL) {
        struct join_server server;
        if (join_record_decode_server(object_body(object), &server) == ERR_OK &&
            server.address.size > 0 &&
            (buffer_append(out, server.address.base, server.address.size) != ERR_OK ||
                buffer_append(out, "\n", 1) != ERR_OK)) {
            return ERR_TOO_BIG;
        }
    }
    return out->size > 0 ? ERR_OK : ERR_UNAVAILABLE;
}

/* -- JOIN -------------------------------------------------------------------------------------- */

/* The holder of the join token counts as the issuer. */
static void record_certificate(const struct asking *asking, const struct buffer *certificate)
{
    char token[JOIN_RECORD_NAME_MAX], host[ENV_HOST_MAX] = "";
    struct pki_identity identity;
    uint16_t port;

    join_record_name_token(asking->token_id, token);
    (void)!env_address_split(asking->source, host, &port, &(struct error){0});
    if (pki_identity_read(buffer_bytes(certificate), &identity, NULL) == ERR_OK) {
        admin_log_add_certificate(asking->doorkeeper->options.audit,
            &(struct actor){.user = bytes_of_string(DOORKEEPER_USER),
                .method = bytes_of_string("join-token"),
                .credential = bytes_of_string(token),
                .source = bytes_of_string(host)},
            &identity);
    }
}

static void let_node_in(struct asking *asking)
{
    AUTO(view_release)
    struct view *view = state_view(state_machine_state(asking->doorkeeper->options.machine));
    const struct address_claim claim = {.node = asking->node,
        .source = bytes_of_string(asking->source),
        .address = asking->address,
        .tls_sans = asking->doorkeeper->options.tls_sans};
    char address[IP_TEXT_MAX];
    const struct authority *authority = asking->doorkeeper->options.authority;
    AUTO(buffer_deinit) struct buffer certificate = {0};
    AUTO(buffer_deinit) struct buffer addresses = {0};
    AUTO(buffer_deinit) struct buffer payload = {0};
    struct error error = {0};
    enum err err;

    buffer_init(&certificate, PKI_PEM_SIZE_MAX);
    buffer_init(&addresses, PEERS_MAX * ENV_ADDRESS_MAX);
    buffer_init(&payload, REPLY_MAX);
    err = authority_sign_node(asking->doorkeeper->options.env, authority, asking->node,
        address_claim_check(&claim, view, address), revocation_node_s(view, asking->node),
        buffer_bytes(&asking->request), &certificate, &error);
    if (err != ERR_OK) {
        finish_err(asking, err, error.text);
        return;
    }
    record_certificate(asking, &certificate);
    err = list_api_addresses(asking->doorkeeper, &addresses);
    if (err == ERR_OK) {
        err = join_record_encode_reply(
            &(struct join_reply){.cluster_id = authority->cluster_id,
                .authority_certificate = buffer_bytes(&authority->certificate),
                .certificate = buffer_bytes(&certificate),
                .addresses = buffer_bytes(&addresses)},
            &payload);
    }
    trace(TRACE_INFO, "server", "%s is joining as node %s", asking->address, asking->node);
    finish(asking, err, err == ERR_OK ? "" : err_text(err), buffer_bytes(&payload));
}

/* Older versions ignore a reply that is not the last. */
static enum err send_former_keys(struct asking *asking, struct error *error)
{
    const struct doorkeeper_options *options = &asking->doorkeeper->options;
    AUTO(pki_secret_deinit) struct buffer payload = {.size_max = JOINING_FORMER_MAX};
    enum err err = joining_read_former(options->env, options->dir, &payload, error);

    if (err == ERR_OK && payload.size > 0) {
        (void)desk_reply(asking->call, buffer_bytes(&payload));
    }
    return err;
}

static void let_in(struct asking *asking)
{
    const struct authority *authority = asking->doorkeeper->options.authority;
    AUTO(buffer_deinit) struct buffer certificate = {0};
    AUTO(buffer_deinit) struct buffer addresses = {0};
    AUTO(pki_secret_deinit) struct buffer payload = {0};
    struct error error = {0};
    enum err err;

    buffer_init(&certificate, PKI_PEM_SIZE_MAX);
    buffer_init(&addresses, PEERS_MAX * ENV_ADDRESS_MAX);
    buffer_init(&payload, REPLY_MAX);
    err = authority_sign_server(asking->doorkeeper->options.env, authority, asking->server_id,
        asking->address, buffer_bytes(&asking->request), &certificate, &error);
    if (err == ERR_OK) {
        err = send_former_keys(asking, &error);
    }
    if (err != ERR_OK) {
        finish_err(asking, err, error.text);
        return;
    }
    record_certificate(asking, &certificate);
    list_addresses(asking->doorkeeper, &addresses);
    err =
        join_record_encode_reply(&(struct join_reply){.server_id = asking->server_id,
                                     .cluster_id = authority->cluster_id,
                                     .authority_certificate = buffer_bytes(&authority->certificate),
                                     .authority_key = buffer_bytes(&authority->key),
                                     .certificate = buffer_bytes(&certificate),
                                     .addresses = buffer_bytes(&addresses)},
            &payload);
    trace(TRACE_INFO, "server", "%s is joining as server %llu", asking->address,
        (unsigned long long)asking->server_id);
    finish(asking, err, err == ERR_OK ? "" : err_text(err), buffer_bytes(&payload));
}

static void take_number(struct asking *asking);

static void on_number_taken(struct proposal *proposal, enum err result, bool is_committed,
    uint64_t index, uint64_t revision)
{
    struct asking *asking = LIST_ITEM(proposal, struct asking, proposal);

    (void)index;
    (void)revision;
    if (is_committed && result == ERR_OK && asking->node[0] != '\0') {
        let_node_in(asking);
    } else if (is_committed && result == ERR_OK) {
        let_in(asking);
    } else if (is_committed && asking->attempts < ATTEMPTS_MAX) {
        take_number(asking); /* Another one took the number, or the token: look again. */
    } else {
        finish_err(asking, result, err_text(result));
    }
}

/* Tokens of servers let no nodes in, nor the other way round. */
static const char *tokens_of(const struct asking *asking)
{
    return asking->node[0] == '\0' ? JOIN_RECORD_TOKENS : JOIN_RECORD_NODE_TOKENS;
}

/* Turn the deletion of a token that has more uses into an update, whose body goes to `out_body`. */
static enum err keep_token(
    const struct object *token, struct operation *operation, struct buffer *out_body)
{
    struct token_record record;
    enum err err = join_record_decode_token(object_body(token), &record);

    if (err != ERR_OK || record.more_uses == 0) {
        return err;
    }
    record.more_uses--;
    err = join_record_encode_token(&record, out_body);
    operation->kind = OPERATION_PUT;
    operation->uid = object_uid(token);
    operation->payload = buffer_bytes(out_body);
    return err;
}

/* Encode the use of the token, and revoke the certificates that were issued for the node's name. */
static enum err encode_node_join(const struct asking *asking, const struct operation *token_use,
    const uint8_t claim[JOIN_RECORD_CLAIM_SIZE], struct buffer *out_body)
{
    const struct doorkeeper_options *options = &asking->doorkeeper->options;
    AUTO(view_release) struct view *view = state_view(state_machine_state(options->machine));
    AUTO(arena_deinit) struct arena arena = {.size_max = BODY_MAX};
    struct operation operations[2] = {*token_use};
    char request_id[JOIN_RECORD_CLAIM_SIZE + 1] = "";
    uint8_t uid[OBJECT_UID_SIZE];

    text_write_hex(bytes_of(claim, JOIN_RECORD_CLAIM_SIZE / 2), request_id);
    TRY(revocation_of_join(
        view, asking->node, request_id, env_wall_ms(options->env), &arena, &operations[1]));
    if (operations[1].uid == NULL) {
        env_random(options->env, uid, sizeof uid);
        operations[1].uid = uid;
    }
    return join_record_encode_body(
        options->env, operations, operations[1].payload.size > 0 ? 2 : 1, out_body);
}

static enum err encode_taking(
    struct asking *asking, const struct object *token, struct buffer *out_body)
{
    struct env *env = asking->doorkeeper->options.env;
    AUTO(buffer_deinit) struct buffer server = {0};
    AUTO(buffer_deinit) struct buffer rest = {.size_max = BODY_MAX};
    char token_name[JOIN_RECORD_NAME_MAX];
    char server_name[JOIN_RECORD_NAME_MAX];
    uint8_t claim[JOIN_RECORD_CLAIM_SIZE];
    uint8_t uid[OBJECT_UID_SIZE];
    struct operation operations[2];
    enum err err;

    join_record_name_token(asking->token_id, token_name);
    join_record_name_server(asking->server_id, server_name);
    env_random(env, uid, sizeof uid);
    buffer_init(&server, BODY_MAX);
    join_record_claim(asking->token_secret, buffer_bytes(&asking->request), claim);
    err =
        join_record_encode_server(&(struct join_server){.address = bytes_of_string(asking->address),
                                      .claim = bytes_of(claim, sizeof claim)},
            &server);
    if (err != ERR_OK) {
        return err;
    }
    operations[0] = (struct operation){.kind = OPERATION_DELETE,
        .key = object_key_of(JOIN_RECORD_GROUP, tokens_of(asking), "", token_name),
        .is_expecting = true,
        .expected_revision = object_revision(token)};
    operations[1] = (struct operation){.kind = OPERATION_PUT,
        .key = object_key_of(JOIN_RECORD_GROUP, JOIN_RECORD_SERVERS, "", server_name),
        .uid = uid,
        .is_expecting = true,
        .payload = buffer_bytes(&server)};
    if (asking->node[0] == '\0') {
        return join_record_encode_body(env, operations, 2, out_body);
    }
    err = keep_token(token, &operations[0], &rest);
    return err == ERR_OK ? encode_node_join(asking, &operations[0], claim, out_body) : err;
}

static enum err judge_node(
    const struct asking *asking, const struct token_record *record, struct error *error)
{
    const struct doorkeeper_options *options = &asking->doorkeeper->options;
    AUTO(view_release) struct view *view = state_view(state_machine_state(options->machine));
    const struct node_claim claim = {.name = asking->node,
        .address = asking->address,
        .source = asking->source,
        .expected = record->node};
    struct replica_status status;

    replica_status(options->replica, &status);
    return node_claim_judge(&claim, view, &status, error);
}

/* Whether the server that asks can read what the cluster writes. */
static enum err judge_level(const struct asking *asking, struct error *error)
{
    struct level_record needed = level_keeper_needs(asking->doorkeeper->options.levels);

    return asking->node[0] != '\0' || asking->level >= needed.level
               ? ERR_OK
               : error_set(error, ERR_CONFLICT,
                     "this version of reckon cannot read the cluster's data: install version %.*s "
                     "or newer",
                     TEXT_OF(needed.version));
}

/* Whether the token is one that the cluster knows, and lets this one in; gives its object. */
static enum err judge_token(
    const struct asking *asking, const struct object **out_token, struct error *error)
{
    char name[JOIN_RECORD_NAME_MAX];
    struct token_record record;
    const struct object *object;
    enum err err;

    join_record_name_token(asking->token_id, name);
    object = find(asking->doorkeeper, tokens_of(asking), name);
    if (object == NULL) {
        return error_set(error, ERR_UNAUTHORIZED, "token %s is unknown or was already used", name);
    }
    err = join_record_decode_token(object_body(object), &record);
    if (err != ERR_OK) {
        return error_set(error, err, "cannot read the token object %s", name);
    }
    *out_token = object;
    err = token_verify(&record, asking->token_id, asking->token_secret,
        env_wall_ms(asking->doorkeeper->options.env), error);
    return err == ERR_OK && asking->node[0] != '\0' ? judge_node(asking, &record, error) : err;
}

static void take_number(struct asking *asking)
{
    struct doorkeeper *doorkeeper = asking->doorkeeper;
    AUTO(buffer_deinit) struct buffer body = {0};
    struct error error = {0};
    const struct object *token = NULL;
    enum err err;

    asking->server_id = find_claimed(asking);
    if (asking->server_id != 0) {
        let_in(asking); /* Again: the answer did not arrive. */
        return;
    }
    err = judge_level(asking, &error);
    if (err == ERR_OK) {
        err = judge_token(asking, &token, &error);
    }
    if (err != ERR_OK) {
        trace(TRACE_WARNING, "server", "rejected the join request from %s: %s", asking->address,
            error.text);
        finish_err(asking, err, error.text);
        return;
    }
    asking->attempts++;
    asking->server_id = next_server_id(doorkeeper);
    buffer_init(&body, BODY_MAX);
    err = encode_taking(asking, token, &body);
    if (err == ERR_OK) {
        asking->proposal = (struct proposal){.kind = COMMAND_OBJECTS,
            .actor = buffer_bytes(&doorkeeper->actor),
            .causes = buffer_bytes(&doorkeeper->causes),
            .body = buffer_bytes(&body),
            .on_done = on_number_taken};
        client_make_id(doorkeeper->options.env, &asking->proposal.id);
        err = replica_propose(doorkeeper->options.replica, &asking->proposal);
    }
    if (err != ERR_OK) {
        finish_err(asking, err, err_text(err));
    }
}

/* -- ENTER ------------------------------------------------------------------------------------- */

static void on_member_added(struct replica_change *change, const struct error *error)
{
    struct asking *asking = LIST_ITEM(change, struct asking, change);

    finish_err(asking, error->code, error->text);
}

/* The revocation of its certificates says by which command, and when. */
static enum err refuse_removed(const struct asking *asking, struct error *error)
{
    char id[CREDENTIAL_ID_MAX + 1];
    const struct object *revocation;
    struct pack_reader reader;
    struct bytes reason = {0};

    credential_name_server(asking->server_id, id);
    revocation = find(asking->doorkeeper, "revocations", id);
    if (revocation != NULL) {
        pack_reader_init(&reader, object_peek_value(revocation, "reason", NULL));
        reason = pack_read_str(&reader, ERROR_TEXT_MAX);
    }
    if (reason.size == 0) {
        return error_set(error, ERR_GONE, "server %llu was removed from the cluster",
            (unsigned long long)asking->server_id);
    }
    return error_set(error, ERR_GONE, "server %llu was removed from the cluster (%.*s: %.*s)",
        (unsigned long long)asking->server_id,
        TEXT_OF(object_peek_text(revocation, "metadata", "creationTimestamp")), TEXT_OF(reason));
}

/* A server whose disk was wiped joins with a new ID. It waits until its former one is removed. */
static enum err check_address_is_free(
    const struct asking *asking, const struct replica_status *status, struct error *error)
{
    for (uint32_t i = 0; i < status->members_count; i++) {
        const unsigned long long id = status->members[i].id;

        if (id != asking->server_id && strcmp(status->members[i].address, asking->address) == 0) {
            return error_set(error, ERR_FORBIDDEN,
                "member %llu still has the address %s. If its data is gone, run on another "
                "server: reckon member remove %llu",
                id, asking->address, id);
        }
    }
    return ERR_OK;
}

/* Whether the server may become a member; ERR_EXISTS where it is a voter already. */
static enum err judge_server(const struct asking *asking, struct error *error)
{
    char name[JOIN_RECORD_NAME_MAX];
    struct replica_status status;
    struct join_server server;
    const struct object *object;
    AUTO(view_release)
    struct view *view = state_view(state_machine_state(asking->doorkeeper->options.machine));

    join_record_name_server(asking->server_id, name);
    replica_status(asking->doorkeeper->options.replica, &status);
    for (uint32_t i = 0; i < status.members_count; i++) {
        const struct replica_member *member = &status.members[i];
        if (member->id == asking->server_id && strcmp(member->address, asking->address) != 0) {
            return error_set(error, ERR_CONFLICT,
                "server %s is a member at %s, not at %s: advertise the original address, or remove "
                "the server and join it again",
                name, member->address, asking->address);
        }
        if (member->id == asking->server_id && member->is_voter) {
            return ERR_EXISTS;
        }
    }
    object = find(asking->doorkeeper, JOIN_RECORD_SERVERS, name);
    if (revocation_skips_server(view, asking->server_id)) {
        return error_set(error, ERR_GONE,
            "server %s was removed from the cluster by a restore to a point before it joined",
            name);
    }
    if (object == NULL || join_record_decode_server(object_body(object), &server) != ERR_OK) {
        return error_set(error, ERR_CONFLICT, "server %s is not known to the cluster", name);
    }
    if (server.is_removed) {
        return refuse_removed(asking, error);
    }
    return check_address_is_free(asking, &status, error);
}

static void add_member(struct asking *asking)
{
    struct error error = {0};
    enum err err = judge_level(asking, &error);

    if (err == ERR_OK) {
        err = judge_server(asking, &error);
    }
    if (err == ERR_EXISTS) {
        finish_err(asking, ERR_OK, "");
        return;
    }
    if (err == ERR_OK) {
        asking->change = (struct replica_change){.kind = REPLICA_ADD,
            .id = asking->server_id,
            .address = asking->address,
            .on_done = on_member_added};
        err = replica_change(asking->doorkeeper->options.replica, &asking->change);
        if (err != ERR_OK) {
            error_set(&error, err, "%s", err_text(err));
        }
    }
    if (err != ERR_OK) {
        finish_err(asking, err, error.text);
    }
}

/* -- Both -------------------------------------------------------------------------------------- */

/* What joins a fork would take it for a real cluster: nodes would run its pods. */
static bool is_refused(struct asking *asking)
{
    AUTO(view_release)
    struct view *view = state_view(state_machine_state(asking->doorkeeper->options.machine));
    struct fork_origin origin;
    struct error error = {0};

    if (view_is_mirror(view)) {
        finish_err(asking, ERR_FORBIDDEN, "this is a mirror: servers and nodes cannot join it");
        return true;
    }
    if (!view_is_fork(view, &origin)) {
        return false;
    }
    error_set(&error, ERR_FORBIDDEN,
        "this is a fork of %.*s as of revision %llu: servers and nodes cannot join it",
        TEXT_OF(origin.cluster), (unsigned long long)origin.revision);
    finish_err(asking, error.code, error.text);
    return true;
}

static void on_read_done(struct replica_read *read, enum err result)
{
    struct asking *asking = LIST_ITEM(read, struct asking, read);

    if (result != ERR_OK) {
        finish_err(asking, result, err_text(result));
    } else if (is_refused(asking)) {
        return;
    } else if (asking->verb == VERB_JOIN) {
        take_number(asking);
    } else {
        add_member(asking);
    }
}

static enum err set_address(struct asking *asking, struct bytes address)
{
    char host[ENV_HOST_MAX];
    uint16_t port;

    if (address.size == 0 || address.size >= sizeof asking->address ||
        memchr(address.base, '\0', address.size) != NULL) {
        return ERR_INVALID;
    }
    memcpy(asking->address, address.base, address.size);
    if (env_address_split(asking->address, host, &port, NULL) != ERR_OK || port == 0) {
        return ERR_INVALID;
    }
    return ERR_OK;
}

static enum err read_join(struct asking *asking, struct bytes arguments)
{
    struct join_request request;
    enum err err = join_record_decode_request(arguments, &request);

    if (err != ERR_OK) {
        return err;
    }
    memcpy(asking->token_id, request.token_id, TOKEN_ID_SIZE);
    memcpy(asking->token_secret, request.token_secret, TOKEN_SECRET_SIZE);
    snprintf(asking->node, sizeof asking->node, "%.*s", (int)request.node.size,
        request.node.size > 0 ? (const char *)request.node.base : "");
    err = set_address(asking, request.address);
    return err == ERR_OK
               ? buffer_append(&asking->request, request.request.base, request.request.size)
               : err;
}

static enum err read_enter(
    struct asking *asking, struct bytes arguments, const struct pki_identity *identity)
{
    struct pack_reader reader;
    struct bytes address;

    if (identity == NULL || identity->role != PKI_ROLE_SERVER) {
        return ERR_FORBIDDEN;
    }
    asking->server_id = identity->server_id;
    pack_reader_init(&reader, arguments);
    pack_read_array_of(&reader, 1);
    address = pack_read_str(&reader, ENV_ADDRESS_MAX - 1);
    return pack_reader_end(&reader) == ERR_OK ? set_address(asking, address) : ERR_MALFORMED;
}

void doorkeeper_ask(struct doorkeeper *doorkeeper, struct desk_call *call, enum verb verb,
    struct bytes arguments, const struct pki_identity *identity)
{
    struct asking *asking = NULL;
    enum err err;

    if (doorkeeper->count < DOORKEEPER_MAX) {
        asking = calloc(1, sizeof *asking);
    }
    if (asking == NULL) {
        desk_answer(call, ERR_TOO_MANY, err_text(ERR_TOO_MANY), bytes_of(NULL, 0));
        return;
    }
    doorkeeper->count++;
    asking->doorkeeper = doorkeeper;
    asking->call = call;
    asking->verb = verb;
    asking->level = desk_caller_hello(call)->level;
    snprintf(asking->source, sizeof asking->source, "%s", desk_caller(call));
    buffer_init(&asking->request, PKI_PEM_SIZE_MAX);
    err =
        verb == VERB_JOIN ? read_join(asking, arguments) : read_enter(asking, arguments, identity);
    if (err == ERR_OK) {
        asking->read = (struct replica_read){.on_done = on_read_done};
        err = replica_read(doorkeeper->options.replica, &asking->read);
    }
    if (err != ERR_OK) {
        finish_err(asking, err, err_text(err));
    }
}

/* -- Life -------------------------------------------------------------------------------------- */

enum err doorkeeper_create(
    const struct doorkeeper_options *options, struct doorkeeper **out_doorkeeper)
{
    struct doorkeeper *doorkeeper = calloc(1, sizeof *doorkeeper);
    struct actor actor = {.user = bytes_of_string(DOORKEEPER_USER),
        .method = bytes_of_string("server"),
        .agent = bytes_of_string("reckon/" RECKON_VERSION)};
    enum err err;

    if (doorkeeper == NULL) {
        return ERR_NO_MEMORY;
    }
    doorkeeper->options = *options;
    buffer_init(&doorkeeper->actor, ENTRY_HEADER_MAX);
    buffer_init(&doorkeeper->causes, ENTRY_HEADER_MAX);
    err = actor_encode(&actor, &doorkeeper->actor);
    if (err == ERR_OK) {
        err = causes_encode(&(struct causes){0}, &doorkeeper->causes);
    }
    if (err != ERR_OK) {
        doorkeeper_destroy(&doorkeeper);
        return err;
    }
    *out_doorkeeper = doorkeeper;
    return ERR_OK;
}

void doorkeeper_destroy(struct doorkeeper **pointer)
{
    struct doorkeeper *doorkeeper = *pointer;

    *pointer = NULL;
    if (doorkeeper == NULL) {
        return;
    }
    CHECK(doorkeeper->count == 0);
    buffer_deinit(&doorkeeper->actor);
    buffer_deinit(&doorkeeper->causes);
    free(doorkeeper);
}
