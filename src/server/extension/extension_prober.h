/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Probes extension API servers, and sets the Available condition of their APIServices.
 *
 * The leader gets each version's discovery document through its own API, as kube-aggregator's
 * availability controller does. It probes only what the controller has left to it
 * (controllers/aggregation/registration.c): conditions with the reason Passed or
 * FailedDiscoveryCheck.
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 * Limit    API_CLIENT_CALLS_MAX probes at once.
 */
#ifndef SERVER_EXTENSION_EXTENSION_PROBER_H
#define SERVER_EXTENSION_EXTENSION_PROBER_H

#include "api/client/api_client.h"
#include "state/view.h"

#define EXTENSION_PROBER_INTERVAL_MS 10000 /* After a success. */
#define EXTENSION_PROBER_RETRY_MS 1000     /* After a failure. */
#define EXTENSION_PROBER_TIMEOUT_MS 5000
#define EXTENSION_PROBER_FAILURES_MAX 3 /* In a row, until an available server is not. */

struct extension_prober;

/* `client` connects to this server's API as an administrator. Fails like api_client_create(). */
MUST_USE enum err extension_prober_create(
    const struct api_client_options *client, struct extension_prober **out_prober);

/* Frees `*prober` and sets it to NULL. It may already be NULL. */
void extension_prober_destroy(struct extension_prober **prober);

/* Start the probes that are due. `view` is NULL unless this server leads. */
void extension_prober_tick(struct extension_prober *prober, const struct view *view);

#endif
