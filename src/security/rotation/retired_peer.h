/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the open TLS sessions whose peer has a certificate of a CA that is no longer trusted.
 *
 * Thread   any that may use the session.
 */
#ifndef SECURITY_ROTATION_RETIRED_PEER_H
#define SECURITY_ROTATION_RETIRED_PEER_H

#include "security/tls.h"

/* How often `context` was renewed. The answers below change only together with this number. */
uint64_t retired_peer_renewals(struct tls_context *context);

/* Whether `context` has dropped the CA by which the session has verified its peer. */
bool retired_peer_is(const struct tls_session *session, struct tls_context *context);

#endif
