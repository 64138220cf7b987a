/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Verifies a read-only copy with the cluster's public key.
 *
 * Thread   one; blocking.
 */
#ifndef CLI_COPY_COPY_VERIFY_H
#define CLI_COPY_COPY_VERIFY_H

#include "log/checkpoint.h"
#include "server/copy/history_copy.h"

/* Check the signatures, the hashes of all files, and each entry against its part's checkpoint.
 * `copy` is listed, and is opened only after its files have passed. ERR_CORRUPT says what differs.
 */
MUST_USE enum err copy_verify_run(struct history_copy *copy, struct env *env,
    const struct note_key *key, uint64_t *out_entries, struct error *error);

/* The position of the oldest part of an open copy that agrees with the checkpoint. If none does, it
 * is the part that should, or the number of parts if all are from later restores. */
size_t copy_verify_find_part(const struct history_copy *copy, const struct checkpoint *checkpoint);

#endif
