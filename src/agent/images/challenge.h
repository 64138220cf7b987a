/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a registry wants before it answers: the header WWW-Authenticate (RFC 9110, section 11.6.1;
 * Distribution's token authentication).
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 * Limit    CHALLENGE_TEXT_MAX bytes of a parameter.
 */
#ifndef AGENT_IMAGES_CHALLENGE_H
#define AGENT_IMAGES_CHALLENGE_H

#include "base/bytes.h"
#include "base/err.h"

#define CHALLENGE_TEXT_MAX 1024

enum challenge_scheme { CHALLENGE_BASIC, CHALLENGE_BEARER };

struct challenge {
    enum challenge_scheme scheme;
    char realm[CHALLENGE_TEXT_MAX + 1];   /* Of Bearer: where the token comes from. */
    char service[CHALLENGE_TEXT_MAX + 1]; /* "" where it is not given. */
    char scope[CHALLENGE_TEXT_MAX + 1];
};

/* Read the value of one header; Bearer is preferred to Basic. ERR_UNSUPPORTED: another scheme;
 * ERR_MALFORMED; ERR_TOO_BIG. */
MUST_USE enum err challenge_parse(struct bytes value, struct challenge *out_challenge);

#endif
