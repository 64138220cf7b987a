/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A launcher that runs a child's service in the test's own loop, behind a TCP connection.
 *
 * Owner    the test: set `kind`, then init/deinit.
 */
#ifndef SUPPORT_CONFINEMENT_INLINE_CHILD_H
#define SUPPORT_CONFINEMENT_INLINE_CHILD_H

#include "agent/dns/child/dns_relay.h"

/* INLINE_SCRIPTED runs no service and sends no heartbeats: the test sends on `link`. */
enum inline_kind { INLINE_SCRIPTED, INLINE_DNS, INLINE_HEALTH, INLINE_PROBES };

struct inline_child {
    enum inline_kind kind;
    struct dns_launcher launcher;
    struct env *env;
    struct env_listener *listener;
    struct child_link *link;   /* The child's end; NULL while there is no child. */
    struct env_stream *stream; /* Belongs to `link`. */
    struct dns_service *dns;
    struct health_service *health;
    struct probe_service *probes;
    struct tls_context *tls; /* For HTTPS probes: the test may set it, and deinit frees it. */
    int starts, failures;
    char failure[2 * ERROR_TEXT_MAX]; /* The last one that the observer has heard of. */
};

/* `host` is the name of a simulated machine, or "127.0.0.1". */
void inline_child_init(struct inline_child *child, struct env *env, const char *host);
void inline_child_deinit(struct inline_child *child);

/* Counts in `failures`. */
struct child_observer inline_child_observer(struct inline_child *child);

/* End the child, as a crash does. */
void inline_child_kill(struct inline_child *child);

#endif
