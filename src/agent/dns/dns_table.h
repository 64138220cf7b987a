/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cluster DNS table: turns Services and their EndpointSlices into the records of a zone.
 *
 *   Service ──────────┐                  web.default.svc.cluster.local     A, AAAA, CNAME
 *   EndpointSlices ───┴──▶ records ──▶   _http._tcp.web.default.svc...     SRV
 *                                        db-0.db.default.svc...            A, AAAA
 *                                        10.0.96.10.in-addr.arpa           PTR
 *
 * The records follow "Kubernetes DNS-Based Service Discovery", version 1.1. An endpoint without a
 * hostname is named after its address, such as "10-244-1-7". Endpoints that are not ready have no
 * records unless the Service has publishNotReadyAddresses.
 *
 * Owner    create/destroy. The documents belong to the caller; each must stay valid until the next
 *          one for its key, or NULL, is passed.
 * Thread   any, one at a time: no I/O.
 * Limit    the zone's, and DNS_TABLE_NAMESPACE_MAX and DNS_TABLE_SRV_MAX.
 */
#ifndef AGENT_DNS_DNS_TABLE_H
#define AGENT_DNS_DNS_TABLE_H

#include "agent/dns/dns_zone.h"
#include "base/doc.h"
#include "schema/config/cluster_config.h"

#define DNS_TABLE_SRV_MAX 50000                /* SRV records of one EndpointSlice. */
#define DNS_TABLE_NAMESPACE_MAX 500000         /* Records of one namespace (namespace_budget.h). */
#define DNS_SERVER_PREFIX "ns.dns."            /* The server's name, before the domain. */
#define DNS_SERVICE_KEY "kube-system/kube-dns" /* The Service with the cluster DNS address. */

struct dns_table;

/* `domain` is the cluster's; copied. ERR_NO_MEMORY. */
MUST_USE enum err dns_table_create(
    const uint8_t seed[SIPHASH_KEY_SIZE], const char *domain, struct dns_table **out_table);

/* Frees `*table` and sets it to NULL. It may already be NULL. */
void dns_table_destroy(struct dns_table **table);

/* Update the Service `key` ("namespace/name"), or remove it if `service` is NULL. After an error,
 * some new records may be missing, but no old one remains. */
MUST_USE enum err dns_table_set_service(
    struct dns_table *table, struct bytes key, const struct doc *service);

/* Like dns_table_set_service(), for an EndpointSlice. */
MUST_USE enum err dns_table_set_slice(
    struct dns_table *table, struct bytes key, const struct doc *slice);

/* A static name of an address. */
struct dns_host {
    const char *name; /* As in dns_zone.h. */
    struct bytes address;
};

/* Replace the static hosts, including their PTR records. Fails like dns_zone_add(). */
MUST_USE enum err dns_table_set_hosts(
    struct dns_table *table, const struct dns_host *hosts, size_t count);

const struct dns_zone *dns_table_zone(const struct dns_table *table);

const char *dns_table_domain(const struct dns_table *table);

/* The SOA record of the domain. */
const struct dns_value *dns_table_authority(const struct dns_table *table);

enum dns_table_listener { DNS_TABLE_STORE, DNS_TABLE_RELAY, DNS_TABLE_LISTENERS };

/* Call `on_changed` for each record that is added or removed from now on, as in dns_zone. */
void dns_table_set_listener(struct dns_table *table, enum dns_table_listener listener,
    void (*on_changed)(void *data, const struct dns_record *record, bool is_there), void *data);

/*
 * Add a saved record, which is kept until it is known whether it is still valid. Errors as
 * dns_zone_add().
 */
MUST_USE enum err dns_table_restore(
    struct dns_table *table, const char *name, const struct dns_value *value);

/* Remove the restored records that no Service or EndpointSlice has confirmed since. */
void dns_table_drop_restored(struct dns_table *table);

/* The IPv4 address of the cluster DNS server, as text; "" while there is none. */
#define DNS_ADDRESS_MAX 46
void dns_table_server(const struct dns_table *table, char out_address[DNS_ADDRESS_MAX]);

/* The number of changes so far. */
uint32_t dns_table_serial(const struct dns_table *table);

/* For a copy of another table, which gets that one's records and serial number, and no objects. */
struct dns_zone *dns_table_edit(struct dns_table *table);
void dns_table_set_serial(struct dns_table *table, uint32_t serial);

#endif
