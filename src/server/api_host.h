/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Kubernetes API of a server: fronts on threads of their own, and the core that joins them to
 * the replica and the state.
 *
 * Owner    create/destroy; replica, machine and authority outlive it.
 * Thread   loop thread.
 */
#ifndef SERVER_API_HOST_H
#define SERVER_API_HOST_H

#include "api/front.h"
#include "api/identity/proxy_headers.h"
#include "api/webhook/webhook_credentials.h"
#include "log/replica.h"
#include "security/tls/tls_policy.h"
#include "server/authority.h"
#include "server/kubelet/kubelet_options.h"
#include "server/review/review_host.h"
#include "server/state_machine.h"

struct api_host;
struct mirror_settings;

/* What envtest gives to its API server, as PEM. The server cannot verify that certificate when it
 * calls its own API, so this is only for a server on the loopback interface without agents. */
struct api_test_keys {
    struct bytes certificate, key; /* In place of the serving certificate of the cluster CA. */
    struct bytes client_ca;        /* Trusted in addition to the cluster CA; may be empty. */
    struct bytes token_key;        /* Signs service account tokens; empty: the derived key. */
};

struct api_access_flags {
    const char *audiences;                          /* Separated by commas; NULL: the issuers. */
    struct webhook_credentials webhook_credentials; /* From the AdmissionConfiguration. */
    struct proxy_headers proxy;
    struct bytes proxy_ca;  /* The contents of proxy.ca_file. */
    struct bytes balancers; /* --proxy-protocol-from */
    struct tls_policy tls;
    bool refuses_anonymous;
    bool has_short_tokens; /* --service-account-extend-token-expiration=false */
    struct review_settings webhooks[REVIEW_KINDS];
    struct kubelet_options kubelets;
    const struct api_test_keys *test_keys; /* May be NULL. */
};

struct api_host_options {
    struct env *env;
    struct replica *replica;
    struct state_machine *machine;
    struct past_host *past_read;
    struct prover_host *prover;
    const struct authority *authority;
    const char *dir;    /* Data directory: for the root keys of sealed values. */
    bool is_recovering; /* The server has lost entries, and perhaps its whole state. */
    uint64_t server_id;
    const char *listen;          /* "host:port" of the API. */
    const char *token_auth_file; /* With tokens of users (user_tokens.h); NULL: there is none. */
    struct api_access_flags access;
    const struct audit_policy *audit_policy; /* NULL: there is none. */
    const struct oidc_flags *oidc;           /* Identity providers (oidc_config.h); NULL: none. */
    const char *service_cidr; /* Where the addresses of a new cluster's Services come from; NULL:
                                 the usual network. */
    const char *tls_sans;     /* More names of the API, as in authority_api_names; NULL: none. */
    const char *manifests;    /* A directory of them (manifest_dir.h); NULL: none. */
    bool denies_external_ips; /* Services get no new ones. */
    const char *advertise;    /* Where the server itself is reached: one more name of it. */
    /* The machine's IP address, advertised for an API on all interfaces where `advertise` is a
     * loopback address. NULL or "": it has none. */
    const char *machine_address;
    /* Makes it the API of a mirror, which follows its source; NULL: that of a cluster. */
    const struct mirror_settings *mirror;
    void (*on_mirror_failed)(void *data, const struct error *error);
    /* Appends what the server tells Prometheus of itself. */
    enum err (*on_figures_asked)(void *data, struct buffer *out);
    void *data;
};

/* Make the server's certificate for the API and begin to serve. The error names what is wrong. */
MUST_USE enum err api_host_create(
    const struct api_host_options *options, struct api_host **out_host, struct error *error);

/* Where clients reach it: the bound address or, where that stands for all of this machine, the host
 * that the server advertises. Lives as long as the host. */
const char *api_host_address(const struct api_host *host);

/* How many have come with a certificate or token that is not good. */
uint64_t api_host_strangers(const struct api_host *host);

/* Append the metrics of OpenID Connect, if it is configured. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err api_host_write_metrics(const struct api_host *host, struct buffer *out);

/* Show new certificates from now on; where that fails, those from before. Connections stay. */
void api_host_renew(struct api_host *host);

/* Renew the certificates if the state gives the API other names than they have. */
void api_host_follow_config(struct api_host *host);

/* The host's side of the API threads. It lives as long as the host. */
struct core *api_host_core(const struct api_host *host);

/* This server leads now: make what every cluster has from its beginning, where it is missing. */
void api_host_lead(struct api_host *host);

/* Have an API thread make webhook calls for the controllers; not after api_host_stop(). */
void api_host_call_webhooks(struct api_host *host, struct front_webhook_job *job);

/* At most once, and before api_host_drain(). */
void api_host_fail_readiness(struct api_host *host);

/* Let the clients finish (front_drain()), and call `on_drained`, later. At most once, and not
 * after api_host_stop(). */
void api_host_drain(struct api_host *host, void (*on_drained)(void *data), void *data);

/* Close everything and call `on_stopped`, later. Once. */
void api_host_stop(struct api_host *host, void (*on_stopped)(void *data), void *data);

/* Only after on_stopped. Leaves NULL; accepts NULL inside. */
void api_host_destroy(struct api_host **host);

/* -- api_host_audit.c, for api_host.c ---------------------------------------------------------- */

struct front;

/* Before `front` runs: have it record a loss, unless the last stop was clean. This blocks. */
MUST_USE enum err api_host_check_last_stop(
    const struct api_host_options *options, struct front *front, struct error *error);
void api_host_note_clean_stop(const struct api_host_options *options);

#endif
