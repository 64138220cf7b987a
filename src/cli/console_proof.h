/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests to the proof service on the admin port (server/proofs/prover.h).
 *
 * Thread   the console's.
 */
#ifndef CLI_CONSOLE_PROOF_H
#define CLI_CONSOLE_PROOF_H

#include "cli/console.h"

/* Append the answer for `path`. Errors as console_ask(). */
MUST_USE enum err console_proof_fetch(
    struct console *console, const char *path, struct buffer *out_answer, struct error *error);

#endif
