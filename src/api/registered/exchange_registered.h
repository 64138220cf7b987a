/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The aggregation layer: API groups that an APIService delegates to an extension API server.
 *
 * A request is authorized here like any other, then proxied with the user's identity in the
 * X-Remote-* headers. The extension server trusts these headers because this server presents the
 * client certificate described by the ConfigMap kube-system/extension-apiserver-authentication.
 *
 * Owner    the exchange's arena; only the files exchange*.c include this.
 * Thread   the API I/O thread.
 */
#ifndef API_REGISTERED_EXCHANGE_REGISTERED_H
#define API_REGISTERED_EXCHANGE_REGISTERED_H

#include "api/exchange_impl.h"
#include "base/metric_text.h"
#include "security/rbac.h"

/* The target of an aggregated request. The strings point into the URL. */
struct exchange_registration {
    struct bytes group, version; /* The version is empty for the group's discovery document. */
    struct rbac_action action;   /* The permission that the request needs. */
};

/* Route the request to an APIService if one covers its group and no local route matches. */
void exchange_registered_find(struct exchange *exchange);

/* Proxy the request to the extension API server. */
void exchange_ask_registered(struct exchange *exchange);

/* Whether an APIService that is not marked unavailable still awaits its first discovery result
 * (registered_discovery.h). */
bool exchange_has_undescribed(struct exchange *exchange);

/* Append the groups to an APIGroupDiscoveryList, or to an APIGroupList. Fails with
 * ERR_NO_MEMORY. */
MUST_USE enum err exchange_add_aggregated(struct exchange *exchange, struct doc *list);
MUST_USE enum err exchange_add_registered(struct exchange *exchange, struct doc *list);

/* Add the available aggregated group versions to the OpenAPI v3 index. Fails with ERR_NO_MEMORY or
 * ERR_TOO_BIG. */
MUST_USE enum err exchange_add_openapi_paths(struct exchange *exchange, struct buffer *index);

/* Append the Prometheus metric that reports unavailable APIServices. */
void exchange_write_apiservice_metrics(struct exchange *exchange, struct metric_text *text);

#endif
