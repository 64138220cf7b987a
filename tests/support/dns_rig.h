/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A table of names with Services and EndpointSlices given as YAML.
 *
 * Owner    the test; init/deinit.
 */
#ifndef SUPPORT_DNS_RIG_H
#define SUPPORT_DNS_RIG_H

#include "agent/dns/dns_answer.h"

struct dns_rig {
    struct dns_table *table;
    struct arena arena; /* Of the documents and answers. */
};

void dns_rig_init(struct dns_rig *rig);
void dns_rig_deinit(struct dns_rig *rig);

/* Tell of an object, by its `kind` a Service or an EndpointSlice. */
void dns_rig_set(struct dns_rig *rig, const char *yaml);

/* It is gone; `key` is "namespace/name". */
void dns_rig_drop_service(struct dns_rig *rig, const char *key);
void dns_rig_drop_slice(struct dns_rig *rig, const char *key);

/* The answer as a text: "NXDOMAIN", "NODATA", "elsewhere", or the values with blanks between, in
 * their order: "10.96.0.10 10.96.0.11", "8080:web.default", "=db.example.com". A last
 * ".svc.cluster.local" is left out. Valid until the next one. */
const char *dns_rig_ask(struct dns_rig *rig, const char *name, enum dns_type type);

#endif
