/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fetches a checkpoint for other subcommands than `reckon log checkpoint`.
 *
 * Thread   one; blocking.
 */
#ifndef CLI_HISTORY_LOG_PROOF_COMMAND_H
#define CLI_HISTORY_LOG_PROOF_COMMAND_H

#include "base/buffer.h"
#include "base/error.h"
#include "cli/arguments.h"

/* Append the checkpoint of the server or data directory that the flags name. */
MUST_USE enum err proof_command_checkpoint(
    const struct arguments *arguments, struct buffer *out_note, struct error *error);

#endif
