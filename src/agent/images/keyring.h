/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Credentials for registries, read from the files and Secrets in which Docker's users keep them,
 * and which of them are for an image.
 *
 * A credential's registry is "HOST[:PORT][/PATH]". Each part of a host between dots may be a
 * pattern ("*.example.org", "reg?.example.org"); the path is the beginning of the repository's.
 *
 * Owner    the arena, for every text and the list.
 * Thread   any: pure functions.
 * Limit    KEYRING_COUNT_MAX credentials.
 * Promise  no error has a piece of what was read in it.
 */
#ifndef AGENT_IMAGES_KEYRING_H
#define AGENT_IMAGES_KEYRING_H

#include "agent/images/reference.h"
#include "agent/runtime/runtime.h"
#include "base/arena.h"
#include "base/doc.h"

#define KEYRING_COUNT_MAX 1024

struct keyring {
    struct arena *arena;
    struct runtime_credential *credentials;
    size_t count;
};

/* Add what a docker configuration file has: {"auths":{REGISTRY:{..}}}. `secret` is noted with each
 * and must stay. Entries without a user are passed over: their secrets are kept by other programs.
 * ERR_MALFORMED, ERR_TOO_MANY, ERR_TOO_BIG, ERR_NO_MEMORY: none is added. */
MUST_USE enum err keyring_decode(
    struct keyring *keyring, struct bytes text, const char *secret, struct error *error);

/* The same from the object that is its "auths", without a Secret. */
MUST_USE enum err keyring_add_entries(
    struct keyring *keyring, const struct doc *entries, struct error *error);

/* Add credentials whose texts outlive the keyring. ERR_NO_MEMORY. */
MUST_USE enum err keyring_append(
    struct keyring *keyring, const struct runtime_credential *credentials, size_t count);

/* As keyring_decode(), from a Secret of type kubernetes.io/dockerconfigjson or
 * kubernetes.io/dockercfg. */
MUST_USE enum err keyring_add_secret(
    struct keyring *keyring, const struct doc *doc, const char *secret, struct error *error);

/* Note a Secret that cannot be read now: it opens what it has brought, and no registry.
 * ERR_TOO_MANY, ERR_NO_MEMORY. */
MUST_USE enum err keyring_add_unread(struct keyring *keyring, const char *secret);

/* Whether the credential is for this image. */
bool keyring_is_for(const struct runtime_credential *credential, const struct reference *reference);

/* The one to be tried after `previous` (NULL: first) for this image: exact hosts come before
 * patterns, longer paths before shorter ones. NULL: there is no other. */
const struct runtime_credential *keyring_next(const struct runtime_credential *credentials,
    size_t count, const struct reference *reference, const struct runtime_credential *previous);

#endif
