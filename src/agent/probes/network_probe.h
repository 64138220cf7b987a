/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One httpGet, tcpSocket or grpc action of a probe or a hook. It parses a pod's responses, so it
 * runs only in the probe service (probe_service.h).
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 * Limit    NETWORK_PROBE_TEXT_MAX bytes of a result's text, with its NUL.
 * Promise  on_ended is called once unless the probe is destroyed first, and never before
 *          network_probe_create() has returned. It must not destroy the probe.
 */
#ifndef AGENT_PROBES_NETWORK_PROBE_H
#define AGENT_PROBES_NETWORK_PROBE_H

#include "base/doc.h"
#include "base/env.h"
#include "security/tls.h"

#define NETWORK_PROBE_TEXT_MAX 1024

struct network_probe;

/* `text` is the cause of a failure. After ERR_OK it is a warning, or empty. ERR_CANCELED: the body
 * of the response could not be read, which counts as neither success nor failure. */
typedef void (*network_probe_ended_fn)(void *data, enum err result, const char *text);

struct network_probe_request {
    const struct doc *doc; /* The probe or hook. Its host and port are not used. */
    const char *address;   /* "host:port" */
    bool is_hook;          /* Any HTTP response is a success. */
    uint64_t timeout_ms;   /* 0: none. */
};

struct network_probe_options {
    struct env *env;
    struct tls_context *tls;
    struct network_probe_request request; /* Read only during create. */
    network_probe_ended_fn on_ended;
    void *data;
};

/* A client context that accepts any certificate, as the kubelet's does. */
MUST_USE enum err network_probe_create_tls(struct tls_context **out_tls, struct error *error);

/* ERR_NO_MEMORY. */
MUST_USE enum err network_probe_create(
    const struct network_probe_options *options, struct network_probe **out_probe);

/* Frees `*probe` and sets it to NULL. It may already be NULL. */
void network_probe_destroy(struct network_probe **probe);

#endif
