/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps Secrets, and the resources of --encrypt-resources, encrypted with the newest key
 * (api/encryption/seal_keys.h), on the leader. It generates the first key and requested ones,
 * re-encrypts objects that are plaintext or use an older key, and deletes unused keys.
 *
 * Owner    create/close/destroy; closed before the replica, destroyed after it.
 * Thread   loop thread, in small batches.
 * Promise  old keys are deleted only if a scan that began at least SEAL_KEEPER_REST_MS after the
 *          newest key appeared finds no use of them. By then all writers use the newest key.
 */
#ifndef SERVER_SEAL_KEEPER_H
#define SERVER_SEAL_KEEPER_H

#include "api/encryption/seal_keys.h"
#include "base/error.h"
#include "log/replica.h"
#include "server/state_machine.h"

#define SEAL_KEEPER_REST_MS (10 * 60 * 1000) /* The pause between scans. */

struct seal_keeper;

/* `dir` is the data directory, whose root keys it reads (seal_file.h). The error names what is
 * wrong. */
MUST_USE enum err seal_keeper_create(struct env *env, const char *dir, struct replica *replica,
    const struct state_machine *machine, struct seal_keeper **out_keeper, struct error *error);

/* The root keys, valid until seal_keeper_destroy(). The first one encrypts the data keys. */
const struct seal_keys *seal_keeper_roots(const struct seal_keeper *keeper);

/* Start no more work. Accepts NULL. */
void seal_keeper_close(struct seal_keeper *keeper);

/* Frees `*keeper` and sets it to NULL. It may already be NULL. */
void seal_keeper_destroy(struct seal_keeper **keeper);

#endif
