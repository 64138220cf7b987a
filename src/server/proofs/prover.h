/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The notary: what the log proves, to who may ask (docs/API.md, /record/log/).
 *
 *   checkpoint                     how long the log is, and the root of its tree, signed
 *   key                            the public key for it
 *   tile/LEVEL/TILE                hashes of the tree, as C2SP tlog-tiles names and writes them
 *   tile/entries/TILE              what is hashed of the entries themselves
 *   witness/OLD[/SIZE]             what a witness is sent that has a checkpoint of OLD entries, or
 *                                  none: 0 (witness_request.h); the next one is that of the first
 *                                  SIZE
 *   proof/ENTRY[/SIZE]             evidence (inclusion_proof.h), also that the log still begins
 * with its first SIZE entries
 *
 * Owner    the caller's.
 * Thread   any that may call the archive's R functions.
 */
#ifndef SERVER_PROOFS_PROVER_H
#define SERVER_PROOFS_PROVER_H

#include "base/error.h"
#include "history/replay/past_log.h"
#include "security/note.h"

#define PROVER_ANSWER_MAX (24u << 20)

/* What signs for a cluster's log. Errors as note_key_derive(). */
MUST_USE enum err prover_key(struct bytes authority_key, const char *cluster_name,
    struct note_key **out_key, struct error *error);

/* Append the answer to `path`. `log` ends with the last committed entry. ERR_NOT_FOUND: there is no
 * such thing; ERR_GONE: what is asked about is older than what is kept. */
MUST_USE enum err prover_answer(const struct past_log *log, const struct note_key *key,
    struct bytes path, struct buffer *out_answer, struct error *error);

#endif
