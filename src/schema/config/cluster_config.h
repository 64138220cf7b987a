/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The settings that all servers and nodes share, and their form as the object
 * `clusterconfigs.reckon.dev/cluster` (docs/internals/decisions/0140-cluster-config.md).
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_CONFIG_CLUSTER_CONFIG_H
#define SCHEMA_CONFIG_CLUSTER_CONFIG_H

#include "base/error.h"
#include "base/ip.h"
#include "schema/config/cluster_setting.h"
#include "schema/tree.h"

#define CLUSTER_CONFIG_RESOURCE "clusterconfigs"
#define CLUSTER_CONFIG_NAME "cluster"
#define CLUSTER_CONFIG_ACCOUNT_ADMISSION "service-account-admission"
#define CLUSTER_CONFIG_DOMAIN "cluster.local"
#define CLUSTER_CONFIG_DOMAIN_MAX 100   /* Leaves room for Service and pod subdomains. */
#define CLUSTER_CONFIG_NODE_BITS_MAX 16 /* A pod CIDR splits into at most 2^16 node CIDRs. */
#define CLUSTER_CONFIG_URLS_MAX 1023
#define CLUSTER_CONFIG_CIDR_SIZE (2 * IP_TEXT_MAX + 10)

enum cluster_component {
    CLUSTER_COMPONENT_DNS = 1,
    CLUSTER_COMPONENT_SERVICELB = 2,
    CLUSTER_COMPONENT_LOCAL_STORAGE = 4,
    /* Disabling node IPAM or account admission needs cluster level 8. */
    CLUSTER_COMPONENT_NODE_IPAM = 8,
    CLUSTER_COMPONENT_ACCOUNT_ADMISSION = 16
};

struct port_range {
    uint16_t first, last;
};

struct cluster_config {
    struct ip_network pods, pods6;
    unsigned node_mask, node_mask6; /* Prefix lengths of a node's ranges. */
    char domain[CLUSTER_CONFIG_DOMAIN_MAX + 1];
    struct port_range node_ports;
    unsigned disabled; /* A bit mask of enum cluster_component. */
    /* Settings for service account tokens. An empty string selects the default. */
    char issuers[CLUSTER_CONFIG_URLS_MAX + 1]; /* Comma-separated. */
    char jwks_uri[CLUSTER_CONFIG_URLS_MAX + 1];
};

/* The unparsed settings, from flags or from the object. Empty or 0 means not set. */
struct cluster_config_input {
    struct bytes cluster_cidr, domain, node_ports, disable;
    uint64_t node_mask, node_mask6;
    struct bytes issuers, jwks_uri;
    struct cluster_settings settings; /* For cluster_settings_override(). */
};

/* The settings of a cluster that has no ClusterConfig object. */
extern const struct cluster_config cluster_config_default;

/* Replace the settings that `input` has. ERR_INVALID names the flag; `config` is then unchanged.
 * `error` may be NULL. */
MUST_USE enum err cluster_config_override(
    struct cluster_config *config, const struct cluster_config_input *input, struct error *error);

/* Check that a running cluster may change from `from` to `to`. ERR_INVALID names the flag. */
MUST_USE enum err cluster_config_check_change(
    const struct cluster_config *from, const struct cluster_config *to, struct error *error);

/* ERR_INVALID if a pod range overlaps one of the comma-separated Service ranges. */
MUST_USE enum err cluster_config_check_services(
    const struct cluster_config *config, struct bytes service_cidrs, struct error *error);

bool cluster_config_is_equal(const struct cluster_config *a, const struct cluster_config *b);

/* Read the object's `spec`; NULL gives the defaults. Errors as cluster_config_override(). */
MUST_USE enum err cluster_config_read(
    const struct doc *spec, struct cluster_config *out_config, struct error *error);

/* Build the ClusterConfig object. The caller sets its name. */
struct doc cluster_config_doc(struct tree *tree, const struct cluster_config *config);

/* Both pod ranges, with a comma between them. */
void cluster_config_write_cidr(
    const struct cluster_config *config, char out_text[CLUSTER_CONFIG_CIDR_SIZE]);

static inline bool port_range_has(struct port_range range, int64_t port)
{
    return port >= range.first && port <= range.last;
}

#endif
