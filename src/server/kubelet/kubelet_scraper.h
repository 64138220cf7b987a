/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads /metrics/resource from every kubelet, and reports it as the node's Measurement, as an agent
 * does for itself. A kubelet that fails twice in a row gets an Event, and its metrics are cleared.
 *
 * Owner    create/destroy; the client and the settings outlive it.
 * Thread   loop thread.
 * Limit    one connection per kubelet. A scrape may take until the next one is due.
 */
#ifndef SERVER_KUBELET_KUBELET_SCRAPER_H
#define SERVER_KUBELET_KUBELET_SCRAPER_H

#include "api/client/api_client.h"
#include "api/kubelet/kubelet_endpoint.h"

#define KUBELET_SCRAPER_STEPS 15 /* The scrape interval, in calls of kubelet_scraper_step(). */

struct kubelet_scraper;

/* `client` is an administrator of the API. Fails with ERR_NO_MEMORY. */
MUST_USE enum err kubelet_scraper_create(struct env *env, struct api_client *client,
    const struct kubelet_settings *settings, struct kubelet_scraper **out_scraper);

/* Report the responses that have arrived, and scrape the nodes whose turn it is. A NULL `view`
 * closes all connections. */
void kubelet_scraper_step(struct kubelet_scraper *scraper, const struct view *view);

/* Frees `*scraper` and sets it to NULL. It may already be NULL. */
void kubelet_scraper_destroy(struct kubelet_scraper **scraper);

#endif
