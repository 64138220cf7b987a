/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The TLS versions and cipher suites of the API, from kube-apiserver's flags.
 *
 * Thread   any: pure functions.
 * Promise  the flags only narrow the default: no suite without forward secrecy and AEAD is offered.
 */
#ifndef SECURITY_TLS_TLS_POLICY_H
#define SECURITY_TLS_TLS_POLICY_H

#include "base/bytes.h"
#include "base/error.h"

#define TLS_POLICY_CIPHERS_SIZE 256

/* A zeroed policy is the default. */
struct tls_policy {
    bool needs_tls13;
    bool needs_rsa_key;                    /* No listed suite works with an ECDSA certificate. */
    char ciphers[TLS_POLICY_CIPHERS_SIZE]; /* For tls_options.tls12_ciphers. */
};

/* `suites` are comma-separated IANA names; empty: the default. ERR_INVALID names an unknown suite,
 * or says that none is offered. */
MUST_USE enum err tls_policy_parse(
    bool needs_tls13, struct bytes suites, struct tls_policy *out_policy, struct error *error);

/* Whether Kubernetes knows the suite `name`, but reckon never offers it. */
bool tls_policy_is_weak(struct bytes name);

#endif
