/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A webhook server without TLS on a simulated machine, for tests of the API server.
 *
 * Owner    the test: init/deinit; any failure in here fails the running test.
 */
#ifndef SUPPORT_FAKE_WEBHOOK_H
#define SUPPORT_FAKE_WEBHOOK_H

#include "base/buffer.h"
#include "base/doc.h"
#include "base/env_sim.h"

/* Its URL is https://webhook:8443/PATH. A call to /hang is never answered. */
struct fake_webhook {
    struct env_sim_host *host;
    struct env_listener *listener;
    struct list connections;
    const char *response; /* The members of each response, after its uid. */
    bool drops_next;      /* Close the connection of the next request without a response. */
    int accepted, requests;
    /* If set, its result replaces `response`. */
    const char *(*build_response)(const struct doc *request, struct arena *arena);
};

void fake_webhook_init(struct fake_webhook *webhook, struct env_sim *sim);
void fake_webhook_deinit(struct fake_webhook *webhook);

#endif
