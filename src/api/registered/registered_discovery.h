/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The resources of extension API servers, for aggregated discovery. Each available APIService is
 * asked for its APIResourceList when it changes and every REGISTERED_DISCOVERY_REFRESH_MS, so that
 * discovery never waits for it.
 *
 * Owner    exchange_shared.registered; only the files exchange*.c include this.
 * Thread   the API I/O thread.
 * Limit    REGISTERED_DISCOVERY_SIZE_MAX bytes of a list, and REGISTERED_DISCOVERY_TIMEOUT_MS for
 *          its arrival. Beyond that the version is reported as Stale.
 */
#ifndef API_REGISTERED_REGISTERED_DISCOVERY_H
#define API_REGISTERED_REGISTERED_DISCOVERY_H

#include "api/exchange.h"
#include "schema/tree.h"

#define REGISTERED_DISCOVERY_REFRESH_MS 60000
#define REGISTERED_DISCOVERY_TIMEOUT_MS 5000
#define REGISTERED_DISCOVERY_SIZE_MAX (2u << 20)

/* Whether this server serves the group and version of an APIService's `spec` itself. The APIService
 * has no effect then. */
bool registered_discovery_is_local(const struct view *view, const struct doc *spec);

/* Whether a discovery request for this group version has completed, successfully or not. */
bool registered_discovery_is_known(
    const struct exchange_shared *shared, struct bytes group, struct bytes version);

/* Build the APIVersionDiscovery of a group version. Its freshness is Stale unless the last
 * discovery request succeeded. */
struct doc registered_discovery_describe(const struct exchange_shared *shared, struct tree *tree,
    struct bytes group, struct bytes version);

/* About once a second: start the requests that are due. */
void registered_discovery_tick(struct exchange_shared *shared);

void registered_discovery_deinit(struct exchange_shared *shared);

#endif
