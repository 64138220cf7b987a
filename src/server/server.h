/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A server: store, peers, replica, state, desk and listener put together.
 *
 *   OPENING ──▶ JOINING ──▶ RESTORING ──▶ SERVING ──▶ LEAVING ──▶ STOPPED
 *      └──────────────────────▶ ▲                        ▲
 *
 * Owner    create/destroy; destroy only after on_stopped, outside of any callback.
 * Thread   loop thread.
 * Promise  on_stopped is called exactly once after a successful server_create(); neither it nor
 *          on_serving before that has returned.
 */
#ifndef SERVER_SERVER_H
#define SERVER_SERVER_H

#include "base/env.h"
#include "base/error.h"
#include "schema/config/cluster_config.h"
#include "server/api_host.h"

struct audit_settings;
struct backup_settings;
struct incident_settings;
struct mirror_settings;
struct server;

struct server_options {
    const char *dir;             /* Data directory. */
    const char *listen;          /* NULL: where it was reached before. */
    const char *advertise;       /* Where others reach it; NULL: the bound address. */
    const char *token;           /* To join with; NULL: start a cluster, or go on. */
    const char *metrics;         /* Address of /metrics; NULL: none. */
    const char *api;             /* Address of the Kubernetes API; NULL: see below. */
    const char *machine_address; /* As of api_host_options. */
    bool has_default_api; /* Without `api`: serve it at port 6443 of the listen address, if free. */
    const char *pki_dir;  /* With the keys of a new cluster (adopted_keys.h); NULL: create them. */
    const char *token_auth_file; /* Tokens of its users (user_tokens.h); NULL: none. */
    struct api_access_flags access;
    const struct oidc_flags *oidc;       /* Identity providers (oidc_config.h); NULL: none. */
    bool denies_external_ips;            /* Services get no new ones. */
    const char *service_cidr;            /* Of a new cluster; NULL: the usual one. */
    struct cluster_config_input cluster; /* Cluster-wide flags. */
    const char *tls_sans;                /* As of api_host_options. */
    const char *manifests;               /* The same. */
    const char *disabled_controllers;    /* Their names, separated by commas; NULL: none. */
    bool is_fork;             /* The process is what one needs (cli/history/fork/fork_world.h). */
    bool is_api_only;         /* As of reactor_host_options. */
    bool is_rehearsal;        /* Of a takeover: no controller runs. */
    const char *witness;      /* Who keeps its checkpoints (witness_keeper.h); NULL: nobody. */
    const char *witness_key;  /* As witness_keeper_options.key. */
    uint64_t witness_entries; /* As witness_keeper_options.entries. */
    uint64_t certificate_ms;  /* How long what it signs is valid; 0: the authority's default. */
    uint64_t journal_size;    /* Bytes; 0: the store's default. */
    uint64_t state_quota;     /* Bytes (state/size_quota.h); 0: none. */
    const struct backup_settings *backup; /* NULL: no continuous backup. */
    const struct audit_settings *audit;   /* NULL: no audit events are delivered. */
    const struct mirror_settings *mirror; /* NULL: it is no mirror. A mirror needs `api`. */
    uint64_t retention_ms;
    const struct incident_settings *incidents; /* NULL: no alerts or metrics of incidents. */
    uint64_t retention_bytes;
    uint32_t heartbeat_ms; /* 0: the replica's default, as the next. */
    uint32_t election_ms;
    /* The server is done. ERR_OK: as it was told; else why. */
    void (*on_stopped)(void *data, const struct error *error);
    /* It accepts requests, at this address; its state is restored. */
    void (*on_serving)(
        void *data, const char *address, const char *metrics_address, const char *api_address);
    void *data;
};

/* Open the store and begin to join or to restore the state. Blocking. The options' texts must stay.
 * The error names what is wrong and what to do. */
MUST_USE enum err server_create(struct env *env, const struct server_options *options,
    struct server **out_server, struct error *error);

/* Hand leadership over where that is possible, let the API's clients finish, and stop. A second
 * call does not wait for the clients. */
void server_stop(struct server *server);

/* After on_stopped: whether it stopped because of damage that a new start repairs. */
bool server_must_restart(const struct server *server);

/* Leaves NULL; accepts NULL inside. */
void server_destroy(struct server **server);

#endif
