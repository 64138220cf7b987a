/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The DNS server that answers while the agent restarts, from what the agent has saved.
 *
 *   agent ──▶ DATA/names (dns_store.h), DATA/dns.json ──▶ standby server
 *
 * dns.json has the cluster's domain and the resolvers: {"domain", "resolvers": ["ADDRESS:PORT"],
 * "stubs": [{"domain", "resolvers"}]}. It is a cache that only the same release reads.
 *
 * Owner    create/destroy.
 * Thread   loop thread; both calls block briefly.
 */
#ifndef AGENT_DNS_DNS_STANDBY_H
#define AGENT_DNS_DNS_STANDBY_H

#include "agent/dns/dns_config.h"
#include "base/env.h"

#define DNS_STANDBY_FILE "dns.json"

struct dns_standby;

/* Write dns.json. `config->upstreams` must be the resolvers in effect. The old file is removed
 * first, so a failure leaves no outdated configuration. */
MUST_USE enum err dns_standby_save(
    struct env *env, const char *data_dir, const char *domain, const struct dns_config *config);

/* Returns ERR_MALFORMED or a read error if there is no usable file, or an error of
 * dns_server_create(). */
MUST_USE enum err dns_standby_create(struct env *env, const char *data_dir, const char *address,
    const char *tcp_address, struct dns_standby **out_standby);

/* Frees `*standby` and sets it to NULL. It may already be NULL. */
void dns_standby_destroy(struct dns_standby **standby);

#endif
