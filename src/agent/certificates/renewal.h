/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Renews the node's certificate before it expires, authenticating with the current one.
 *
 * Each renewal creates a new key and a CertificateSigningRequest. A registered node gets the
 * certificate in the response. Otherwise the node polls until someone approves the request.
 *
 * During a CA rotation (the object `authorities/next`), the node renews in each phase until its CA
 * bundle matches that phase. If it has several CAs without a rotation, it renews once.
 *
 * Owner    create/destroy; the client outlives it.
 * Thread   loop thread.
 */
#ifndef AGENT_CERTIFICATES_RENEWAL_H
#define AGENT_CERTIFICATES_RENEWAL_H

#include "api/client/api_client.h"
#include "base/error.h"

struct renewal;

struct renewal_options {
    struct env *env;
    struct api_client *client;
    const char *node;     /* The node's name; copied. */
    uint64_t due_ms;      /* When to renew, as Unix time. */
    struct bytes trusted; /* The trusted CAs as PEM; copied. */
    /* Receives the PEM certificate, followed by the CAs to trust, and its key. Return false if it
     * cannot be installed; renewal is then retried. */
    bool (*on_renewed)(void *data, struct bytes certificate, struct bytes key);
    void *data;
};

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err renewal_create(
    const struct renewal_options *options, struct renewal **out_renewal);

/* Renew within seconds, although it is not due. */
void renewal_expedite(struct renewal *renewal);

/* The number of failed renewal attempts. */
uint64_t renewal_failures(const struct renewal *renewal);

/* Frees `*renewal` and sets it to NULL. It may already be NULL. */
void renewal_destroy(struct renewal **renewal);

#endif
