/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The front: the API's listener and its connections, in a world (and so on a thread) of their own.
 *
 * TLS 1.3 and 1.2 with HTTP/2 (ALPN "h2") or HTTP/1.1, where a connection carries one request after
 * the other. What a request means is exchange.h's.
 *
 * Owner    create before the world's thread starts, destroy after it has ended.
 * Thread   the world's thread, unless said otherwise.
 * Limit    as many connections as fit into memory (front_admission.c). FRONT_REQUEST_MS for a
 *          request to arrive once it has begun, answered with 408; FRONT_IDLE_MS between requests;
 *          FRONT_STALL_MS for a client that takes nothing, but of what a node or pod sends.
 */
#ifndef API_FRONT_H
#define API_FRONT_H

#include "api/core.h"
#include "api/encryption/seal_keys.h"
#include "api/identity/signer.h"
#include "api/webhook/webhook_client.h"
#include "base/env.h"
#include "base/error.h"
#include "security/jwt.h"
#include "security/tls.h"
#include "security/user_tokens.h"

#define FRONT_CONNECTIONS_MAX 32768 /* Of the process: half of the package's file descriptors. */
#define FRONT_HANDSHAKE_MS 10000
#define FRONT_REQUEST_MS 30000
#define FRONT_IDLE_MS 180000
#define FRONT_STALL_MS 60000
#define FRONT_DRAIN_MS 20000 /* systemd kills a server 30 s after its SIGTERM. */
#define FRONT_DRAIN_STREAMS_MS 2000
#define FRONT_DRAIN_IDLE_MS 500
#define FRONT_DRAIN_STALL_MS 3000

struct front;

/* Listen at `address` and subscribe to `core`. Where `tls` is NULL connections are not secured and
 * everybody is an administrator: for tests. `tls` must outlive the front. The error names the
 * address. */
MUST_USE enum err front_create(struct env *env, struct core *core, struct tls_context *tls,
    const char *address, struct front **out_front, struct error *error);

/* A further front in a world of its own, with all that was set for `first`: takes connections of
 * the same listener. Where `is_aside` it has none, and the fronts that are made of `first` later,
 * and `first` itself, leave to it what may take long. Both before any of them runs, on one thread.
 * As many as CORE_FRONTS_MAX. `first` is destroyed last. ERR_NO_MEMORY, ERR_TOO_MANY. */
MUST_USE enum err front_create_beside(
    struct front *first, struct env *env, bool is_aside, struct front **out_front);

/* A second front without connections, for requests whose expressions or patterns take long.
 * Directly after the one aside; it is stopped before that one, and after all others. ERR_NO_MEMORY.
 */
MUST_USE enum err front_create_evaluator(
    struct front *first, struct env *env, struct front **out_front);

/* Before the front runs: take tokens of service accounts that `key` signed, and give some out. It
 * must outlive the front. Without one there are no tokens. */
void front_set_token_key(struct front *front, const struct jwt_key *key);

/* Before the front runs: have it verify the tokens of identity providers. It outlives the front. */
struct authenticator;
void front_set_authenticator(struct front *front, struct authenticator *authenticator);

/* Before the front runs. What the settings point to outlives the front. */
struct exchange_access_settings;
void front_set_access(struct front *front, const struct exchange_access_settings *settings);

/* Before the front runs: with these keys, those that seal the others among them, it reads what is
 * sealed. They must outlive the front. */
void front_set_seal_keys(struct front *front, const struct seal_keys *keys);

/* Before the front runs: have it sign certificates that are asked for. It must outlive the front.
 * Without one they wait for somebody else. */
void front_set_signer(struct front *front, struct signer *signer);

/* Before the front runs: take these tokens of users as well. They must outlive the front. */
void front_set_user_tokens(struct front *front, const struct user_tokens *tokens);

/* Before the front runs: refuse all new external IPs of Services, or only those that would take a
 * port of the cluster, such as `peer_port`. */
void front_set_external_ips(struct front *front, bool is_denied, uint16_t peer_port);

/* Before the front runs: accept the PROXY protocol from these comma-separated addresses and CIDRs.
 * They must outlive the front. */
void front_set_balancers(struct front *front, struct bytes balancers);

/* Before the front runs: as audit_record_crash(). */
MUST_USE enum err front_record_crash(struct front *front, uint64_t index);

/* Before the front runs: how nodes and pods are reached, whose output, commands and ports clients
 * ask for. `node_tls` shows the server's certificate and trusts the cluster's authority; `pod_tls`
 * trusts anybody. Both must outlive the front. Without them connections are not secured. */
void front_set_relay_tls(
    struct front *front, struct tls_context *node_tls, struct tls_context *pod_tls);

/* Before the front runs: what it shows to extension API servers, which serve groups of their own.
 * It must outlive the front. */
void front_set_proxy_tls(struct front *front, struct tls_context *proxy_tls);

/* Before the front runs: what it calls its own address in answers, in place of the bound one. It
 * must outlive the front. */
void front_set_address(struct front *front, const char *address);

/* The bound address with its real port; lives as long as the front. Any thread. */
const char *front_address(const struct front *front);

/* The open calls of a webhook cache, for another thread than a front's. The caller's storage. */
struct front_webhook_job {
    struct webhook_cache *cache; /* The front's until on_done. */
    uint64_t timeout_ms;
    struct env *home;
    /* Called in the world `home`, with the result of a webhook_batch. */
    void (*on_done)(struct front_webhook_job *job, enum err result);
    /* Private. */
    struct env_job job;
    struct webhook_batch batch;
    struct front *front;
    enum err result;
};

/* From the thread that calls front_stop(), and not after that. */
void front_call_webhooks(struct front *front, struct front_webhook_job *job);

/* From the thread that calls front_stop(), at most once and before that: fail /readyz. */
void front_fail_readiness(struct front *front);

/*
 * From the thread that calls front_stop(), once and before that: stop listening, fail /readyz, and
 * close each connection after its response, or once it has been idle for FRONT_DRAIN_IDLE_MS.
 * After front_set_balancers(), it listens until the drain ends, for connections with a PROXY
 * header. Watches end within FRONT_DRAIN_STREAMS_MS, and the streams of containers get that long.
 * A client that has read nothing of its response for FRONT_DRAIN_STALL_MS is not waited for.
 * `on_drained` is called in the world `home` when no other request is left, at the latest after
 * FRONT_DRAIN_MS or front_stop(), and before `on_stopped`.
 */
void front_drain(struct front *front, struct env *home, void (*on_drained)(void *data), void *data);

/* Any thread, once: close everything; `on_stopped` is called in the world `home` when the core owes
 * no answer any more. */
void front_stop(struct front *front, struct env *home, void (*on_stopped)(void *data), void *data);

/* Only before it ran, or after on_stopped. Leaves NULL; accepts NULL inside. */
void front_destroy(struct front **front);

#endif
