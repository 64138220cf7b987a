/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A file as a witness: checkpoints one behind the other, each synced, the last of which counts. On
 * a disk of somebody else's it shows whether the log was written anew.
 *
 * Thread   any; blocking.
 * Promise  nothing that stands in the file is changed.
 */
#ifndef SERVER_PROOFS_WITNESS_FILE_H
#define SERVER_PROOFS_WITNESS_FILE_H

#include "base/env.h"
#include "security/note.h"
#include "server/proofs/witness_request.h"

/* Take the checkpoint of `request`, encoded, into the file at `path`, which is made where it is
 * missing. `key` has signed all that is in there. */
void witness_file_take(struct env *env, const char *path, const struct note_key *key,
    struct bytes request, struct witness_answer *out_answer);

#endif
