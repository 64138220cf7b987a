/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Merkle proof service: serves the transparency-log routes to authorized clients
 * (docs/reference/history-api.md, /record/log/).
 *
 *   checkpoint            the signed size and Merkle root of the log
 *   key                   the public key that verifies checkpoints
 *   tile/LEVEL/TILE       tree hashes, named and encoded as in C2SP tlog-tiles
 *   tile/entries/TILE     the hashed data of the entries themselves
 *   witness/OLD[/SIZE]    the request for a witness whose checkpoint has OLD entries, or 0 if it
 *                         has none (witness_request.h); the new checkpoint covers the first SIZE
 *                         entries
 *   proof/ENTRY[/SIZE]    an inclusion proof (inclusion_proof.h), which also proves that the log
 *                         still begins with its first SIZE entries
 *
 * Owner    the caller's.
 * Thread   any that may call the archive's R functions.
 */
#ifndef SERVER_PROOFS_PROVER_H
#define SERVER_PROOFS_PROVER_H

#include "base/error.h"
#include "history/replay/past_log.h"
#include "security/note.h"
#include "state/object.h"

#define PROVER_ANSWER_MAX (24u << 20)
#define PROVER_PATH_SIZE 64

/* Derive the key that signs a cluster's checkpoints. Fails like note_key_derive(). */
MUST_USE enum err prover_key(struct bytes authority_key, const char *cluster_name,
    struct note_key **out_key, struct error *error);

/* Where a log's checkpoints come from. */
struct prover_signer {
    const struct note_key *key;
    uint64_t timeline;       /* From prover_timeline(). */
    struct bytes checkpoint; /* If set, the only one there is, and `key` may be a public key. */
};

/* The timeline that a state's timeline object (may be NULL) adds to the origin; 0: none. */
uint64_t prover_timeline(const struct object *timeline);

/* The same for the last state of `log`. Errors as past_view(). */
MUST_USE enum err prover_read_timeline(const struct past_log *log, uint64_t *out_timeline);

/*
 * Append the response for `path`. `log` ends with the last committed entry. ERR_NOT_FOUND: no such
 * item; ERR_GONE: the item is older than the retained log.
 */
MUST_USE enum err prover_respond(const struct past_log *log, const struct prover_signer *signer,
    struct bytes path, struct buffer *out_answer, struct error *error);

/* Write the path of the first `count` hashes of a tile. */
void prover_tile_path(unsigned level, uint64_t tile, uint32_t count, char out[PROVER_PATH_SIZE]);

/* Read hashes of `log` as merkle_read_fn does. ERR_GONE: the server does not have them. */
MUST_USE enum err prover_read_tile(const struct past_log *log, unsigned level, uint64_t tile,
    uint32_t count, struct merkle_hash *out_hashes);

#endif
