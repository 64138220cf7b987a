/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whole servers in the test's own process, on one real loop, and clients that ask them.
 *
 * Owner    the test; init/deinit. Whatever goes wrong in here fails the running test.
 * Thread   one.
 * Limit    SERVER_RIG_MAX servers.
 */
#ifndef SUPPORT_SERVER_RIG_H
#define SUPPORT_SERVER_RIG_H

#include "base/env_sim.h"
#include "log/client.h"
#include "log/status_pack.h"
#include "security/pki.h"
#include "security/tls.h"
#include "server/server.h"
#include "state/command.h"
#include "support/posix_world.h"

#define SERVER_RIG_MAX 3

struct server_rig {
    struct posix_world world;
    struct env_sim *sim;   /* NULL, or the simulation that `world.env` belongs to. */
    uint64_t retention_ms; /* Of the servers that start from now on; 0: a day. */
    char dir[64];
    struct rig_place {
        struct server_rig *rig;
        struct server *server;
        struct env *env;
        char listen[32]; /* For its first start. */
        char data[80];
        char address[ENV_ADDRESS_MAX]; /* "" before it served for the first time. */
        char metrics[ENV_ADDRESS_MAX];
        int serving;        /* How often it has begun to. */
        int stopped;        /* How often it has ended. */
        struct error error; /* Why it has. */
    } places[SERVER_RIG_MAX];
    struct tls_context *tls; /* An administrator's. */
    uint8_t cluster_id[16];
    struct client *client; /* Of the administrator, for all servers. */
};

/* A cluster of `count` voters. */
void server_rig_init(struct server_rig *rig, int count);
void server_rig_deinit(struct server_rig *rig);

/* The parts of those two for a caller that has set `sim`, `world.env`, the template of `dir`, and
 * each place's `env` and `listen`. */
void server_rig_form(struct server_rig *rig, int count);
void server_rig_dissolve(struct server_rig *rig);

/* Turn the loop until `*counter` is at least `value`. */
void server_rig_run_until(struct server_rig *rig, const int *counter, int value);

/* Start the server at `place`, with a token where it is to join; it may fail later. */
void server_rig_start(struct server_rig *rig, int place, const char *token);

/* Stop it in good order and destroy it. */
void server_rig_stop(struct server_rig *rig, int place);

/* A client for one server; the caller destroys it. */
struct client *server_rig_client(struct server_rig *rig, int place);

/* A TLS context whose certificate says this; an empty name: without certificate. `is_foreign`: of
 * another authority. The caller destroys it. */
struct tls_context *server_rig_tls(
    struct server_rig *rig, const char *name, const char *organization, bool is_foreign);

/* What came back. */
struct rig_answer {
    struct client_request request;
    struct client_proposal proposal;
    int replies; /* The last one included. */
    int last;    /* 1 when it has come. */
    int done;    /* 1 when the proposal is answered. */
    enum err result;
    bool is_committed;
    uint64_t index;
    uint64_t revision;
    struct buffer payload; /* Of all replies, one behind the other. */
    struct buffer bytes;   /* Arguments or body. */
    char text[REQUEST_TEXT_MAX + 1];
};

/* Accepts a zeroed struct. */
void rig_answer_deinit(struct rig_answer *answer);

/* Ask without waiting; `arguments` is copied. */
void server_rig_ask(
    struct client *client, enum verb verb, struct bytes arguments, struct rig_answer *out_answer);

/* Arguments of one number, or none at all. */
void server_rig_ask_number(
    struct client *client, enum verb verb, uint64_t number, struct rig_answer *out_answer);
void server_rig_ask_bare(struct client *client, enum verb verb, struct rig_answer *out_answer);

/* Propose to put /things//`name`, without waiting. */
void server_rig_put(
    struct server_rig *rig, struct client *client, const char *name, struct rig_answer *out_answer);

/* Propose one operation, without waiting. */
void server_rig_propose(struct server_rig *rig, struct client *client,
    const struct operation *operation, struct rig_answer *out_answer);

/* The same for a body of any kind, with its salt. */
void server_rig_propose_body(struct server_rig *rig, struct client *client, uint32_t kind,
    struct bytes body, struct rig_answer *out_answer);

/* Turn the loop until the last reply, or the proposal's answer, has come. */
void server_rig_await(struct server_rig *rig, struct rig_answer *answer);

/* The status of one server. */
void server_rig_status(struct server_rig *rig, int place, struct status_record *out_record);

/* The place of the leader that server `place` knows. */
int server_rig_leader(struct server_rig *rig, int place);

/* Make a token that is valid until `expires_ms`, as `reckon member add` does. */
void server_rig_token(struct server_rig *rig, uint64_t expires_ms, char *out_text, size_t size);

#endif
