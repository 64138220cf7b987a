/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A request that changed nothing, and its encoding as an access record
 * (docs/internals/formats/entry.md).
 *
 * Owner    the caller's storage; strings are borrowed.
 * Thread   any: a pure function.
 */
#ifndef API_AUDIT_AUDIT_OBSERVATION_H
#define API_AUDIT_AUDIT_OBSERVATION_H

#include "api/core.h"

struct audit_observation {
    const struct core_actor *actor;
    struct bytes credential; /* Under impersonation: the ID of the impersonator's; else empty. */
    unsigned refused;        /* The HTTP code of a denial; 0: it was allowed. */
    unsigned code;           /* The HTTP code if not denied; 0 for 200 and for streams. */
    uint32_t timeout_s;      /* How long a watch of Secrets can last; else 0. */
    bool is_unauthorized;    /* Denied by authorization rather than by admission. */
    bool reads_secrets;      /* The response has Secrets, or may have. */
    bool is_lost;            /* It stands for requests of which only the number is known. */
    struct bytes verb, subresource, group, resource, namespace, name;
    struct bytes path;        /* For a non-resource request. */
    struct bytes annotations; /* Audit annotations as a MessagePack map, or empty. */
};

/* Append the body of an entry for `count` such requests, without its salt. ERR_TOO_BIG,
 * ERR_NO_MEMORY. */
MUST_USE enum err audit_observation_encode(
    const struct audit_observation *event, uint32_t count, struct buffer *out);

#endif
