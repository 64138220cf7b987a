/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The desk: what a server does for its clients. Proposals go into the log, requests are answered
 * by one or more replies (verb.def, docs/internals/formats/client.md).
 *
 * What needs to know what the state means, letting servers in, is handed to the server that owns
 * the desk.
 *
 * Owner    the server. Life: create, adopt links, stop (closes them all), then the replica and the
 *          store are destroyed, which answers what was under way, then destroy.
 * Thread   loop thread.
 * Limit    DESK_PROPOSALS_MAX proposals under way, DESK_SESSION_PROPOSALS_MAX of one client,
 *          which is not read any further beyond them; DESK_CALLS_MAX requests of one client;
 *          DESK_QUEUE_MAX bytes of replies waiting for a client that is slow to read them.
 * Promise  only an administrator's certificate proposes and asks; a server's may ENTER, a stranger
 *          may JOIN, and nothing else. Each request is answered by replies of which exactly one is
 *          the last, each proposal once, unless the client has gone.
 */
#ifndef LOG_DESK_H
#define LOG_DESK_H

#include "log/erasure/erasure_status.h"
#include "log/link.h"
#include "log/machine.h"
#include "log/metrics.h"
#include "log/replica.h"
#include "log/request.h"
#include "log/status_pack.h"

#define DESK_PROPOSALS_MAX 65536
#define DESK_SESSION_PROPOSALS_MAX 16384
#define DESK_CALLS_MAX 64
#define DESK_QUEUE_MAX (4u << 20)

struct desk;
struct desk_call;

struct desk_hooks {
    /* JOIN or ENTER, with its arguments, from a connection with `hello`; `identity` is that of the
     * certificate shown, NULL without one. Answered with desk_answer(), also later. What the
     * pointers show lives until this returns. */
    void (*on_admission)(void *data, struct desk_call *call, enum verb verb, struct bytes arguments,
        const struct pki_identity *identity);
    /* PROVE: what stands at `path`, which lives until this returns. Answered the same way. */
    void (*on_proof)(void *data, struct desk_call *call, struct bytes path);
    /* An administrator's request is about to be served: the first of its verb on a connection, and
     * each QUERY and RECORD. RECORD is answered with desk_answer(), also later; `call` is NULL for
     * the others. NULL: nothing is audited. */
    void (*on_requested)(void *data, const struct actor *actor, const struct request *request,
        struct desk_call *call);
    /* DRAIN: begin that, unless it has begun. NULL: it is not supported. */
    enum drain_state (*on_drain_asked)(void *data);
    /* The state of the continuous backup; NULL: there is none. */
    struct status_backup (*on_backup_asked)(void *data);
    /* The state of its audit sinks; NULL: there are none. */
    struct status_audit (*on_audit_asked)(void *data);
    /* The state of its controllers; NULL: it does not tell. */
    struct status_controllers (*on_controllers_asked)(void *data);
    /* How far back its history reaches; NULL: it does not tell. */
    struct status_history (*on_history_asked)(void *data);
    /* The state of its erasures; NULL: it does not tell. */
    struct erasure_status (*on_erasure_asked)(void *data);
    /* How the server is with its witness; NULL: there is none. */
    struct status_witness (*on_witness_asked)(void *data);
};

struct desk_options {
    struct env *env;
    struct replica *replica;
    struct store *store;
    struct peers *peers;
    struct machine *machine;
    const char *dir; /* Where a backup is made before it is sent. */
    struct desk_hooks hooks;
    void *data;
};

MUST_USE enum err desk_create(const struct desk_options *options, struct desk **out_desk);

/* Take over an accepted link that is ready, with the purpose LINK_CLIENT or LINK_JOIN. */
void desk_adopt(struct desk *desk, struct link *link);

/* To be told of every entry that was applied, for those that follow the log. */
void desk_applied(struct desk *desk);

/* Something was revoked (peers_is_revoked()): close the connections that it opened. */
void desk_review(struct desk *desk);

/* Close all connections: nothing is accepted any more. */
void desk_stop(struct desk *desk);

/* After the replica and the store. Leaves NULL; accepts NULL inside. */
void desk_destroy(struct desk **desk);

/* "address:port" from which a call came that is being handed to a hook; lives until that returns.
 */
const char *desk_caller(const struct desk_call *call);

/* Valid until the hook that got the call returns. */
const struct link_hello *desk_caller_hello(const struct desk_call *call);

/* Send a reply that is not the last. False: there is nobody to send it to any more. */
bool desk_reply(struct desk_call *call, struct bytes payload);

/* End a call that was handed to a hook. `text` says why where `result` is not ERR_OK. */
void desk_answer(struct desk_call *call, enum err result, const char *text, struct bytes payload);

struct desk_stat {
    uint64_t sessions; /* Connected now. */
    uint64_t joiners;  /* Of these, servers that want to join. */
    uint64_t proposals;
    uint64_t requests;
};
void desk_stat(const struct desk *desk, struct desk_stat *out_stat);

/* All figures of the log and its connections; `strangers` is not known here. */
void desk_metrics(const struct desk *desk, struct metrics_input *out_input);

#endif
