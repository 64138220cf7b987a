/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Authenticates and authorizes requests to the agent's server, as the kubelet does. A token is
 * checked with a TokenReview; a certificate from the cluster's CA needs none. A SubjectAccessReview
 * then checks the user's access to a subresource, such as nodes/metrics.
 *
 * Nothing is cached, so a revoked permission takes effect with the next request.
 *
 * Owner    create/destroy, before the client. All checks must have finished or been cancelled.
 * Thread   loop thread.
 * Limit    NODE_GUARD_REVIEWS_MAX concurrent reviews; others wait.
 */
#ifndef AGENT_STREAM_NODE_GUARD_H
#define AGENT_STREAM_NODE_GUARD_H

#include "api/client/api_client.h"
#include "base/error.h"
#include "security/pki_identity.h"

#define NODE_GUARD_REVIEWS_MAX 3 /* Counts towards API_CLIENT_CALLS_MAX. */
#define NODE_GUARD_PARTS_MAX 2

struct node_guard;
struct node_plea;

/* The access to check. The token is copied; all other strings must be constants. */
struct node_guard_question {
    const struct pki_identity *peer; /* Copied. NULL without a client certificate. */
    struct bytes token;              /* Empty: none. */
    const char *verb;
    /* Subresources, of which any one suffices. Unused entries are NULL. */
    const char *parts[NODE_GUARD_PARTS_MAX];
};

/* The outcome is ERR_OK if allowed, ERR_UNAUTHORIZED if authentication failed, or ERR_FORBIDDEN.
 * Any other error means that the review itself failed. */
typedef void (*node_guard_fn)(void *data, const struct error *outcome);

/* `node` must outlive the guard. Fails with ERR_NO_MEMORY. */
MUST_USE enum err node_guard_create(
    struct api_client *client, const char *node, struct node_guard **out_guard);

/* Frees `*guard` and sets it to NULL. It may already be NULL. */
void node_guard_destroy(struct node_guard **guard);

/* Start a check. Unless it is cancelled, it is freed and `on_decided` is called once, after this
 * call has returned. Fails with ERR_TOO_BIG or ERR_NO_MEMORY. */
MUST_USE enum err node_guard_ask(struct node_guard *guard,
    const struct node_guard_question *question, node_guard_fn on_decided, void *data,
    struct node_plea **out_check);

/* Cancel and free the check, and set the pointer to NULL. It may already be NULL. */
void node_guard_cancel(struct node_plea **check);

#endif
