/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What is kept and said about servers that join: the objects of the group `reckon.dev` in the
 * replicated state, and the JOIN request with its reply (docs/internals/formats/client.md).
 *
 *   jointokens/<id>    a token that may still be used: hash of its secret, expiry
 *   servers/<number>   a server that was ever let in; a number is never given twice
 *   nodetokens/<id>    as jointokens, for a node's agent
 *   apiservers/<number>  where that server serves the Kubernetes API; a body as of servers
 *
 * Owner    decoded structs point into the bytes they were decoded from.
 * Thread   any: pure functions.
 */
#ifndef SERVER_JOIN_RECORD_H
#define SERVER_JOIN_RECORD_H

#include "base/env.h"
#include "base/pack.h"
#include "log/entry.h"
#include "security/token.h"
#include "state/command.h"

#define JOIN_RECORD_GROUP "reckon.dev"
#define JOIN_RECORD_TOKENS "jointokens"
#define JOIN_RECORD_SERVERS "servers"
#define JOIN_RECORD_NODE_TOKENS "nodetokens"
#define JOIN_RECORD_API_SERVERS "apiservers"
#define JOIN_RECORD_NODE_MAX 52 /* Bytes of a node's name: "system:node:" is put before it. */
#define JOIN_RECORD_NAME_MAX 24

/* Body of a jointokens object. */
MUST_USE enum err join_record_encode_token(const struct token_record *record, struct buffer *out);
MUST_USE enum err join_record_decode_token(struct bytes body, struct token_record *out_record);
void join_record_name_token(const uint8_t id[TOKEN_ID_SIZE], char out[JOIN_RECORD_NAME_MAX]);

/* Body of a servers object. */
struct join_server {
    struct bytes address;
    struct bytes claim; /* join_record_claim() of who joined with it; empty where it was removed. */
    bool is_removed;
};
MUST_USE enum err join_record_encode_server(const struct join_server *server, struct buffer *out);
MUST_USE enum err join_record_decode_server(struct bytes body, struct join_server *out_server);
void join_record_name_server(uint64_t id, char out[JOIN_RECORD_NAME_MAX]);

/* Append a body as a proposal has it: a random salt, then the operations. */
MUST_USE enum err join_record_encode_body(
    struct env *env, const struct operation *operations, uint32_t count, struct buffer *out);

/* Arguments of JOIN. */
struct join_request {
    const uint8_t *token_id;     /* TOKEN_ID_SIZE bytes. */
    const uint8_t *token_secret; /* TOKEN_SECRET_SIZE bytes. */
    struct bytes address;        /* Where the server or node will be reached. */
    struct bytes request;        /* PEM of its signing request. */
    struct bytes node;           /* Name of the node whose agent asks; empty: a server does. */
};
MUST_USE enum err join_record_encode_request(
    const struct join_request *request, struct buffer *out);
MUST_USE enum err join_record_decode_request(
    struct bytes arguments, struct join_request *out_request);

/* What proves that a request is the one that was answered before: SHA-256 of the token's secret and
 * the signing request, both of which only the server that joins has. */
#define JOIN_RECORD_CLAIM_SIZE 32
void join_record_claim(const uint8_t secret[TOKEN_SECRET_SIZE], struct bytes request,
    uint8_t out_claim[JOIN_RECORD_CLAIM_SIZE]);

/* Payload of the reply to JOIN. */
struct join_reply {
    uint64_t server_id;        /* 0 for a node. */
    const uint8_t *cluster_id; /* 16 bytes. */
    struct bytes authority_certificate;
    struct bytes authority_key; /* Empty for a node. */
    struct bytes certificate;
    struct bytes addresses; /* Of the members, for a node of their APIs, one a line. */
};
MUST_USE enum err join_record_encode_reply(const struct join_reply *reply, struct buffer *out);
MUST_USE enum err join_record_decode_reply(struct bytes payload, struct join_reply *out_reply);

#endif
