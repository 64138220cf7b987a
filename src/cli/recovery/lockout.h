/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the log entries with which a recovered or restored server takes over a cluster. They mark
 * every other server as removed, revoke its certificates, and raise the cluster's incarnation
 * number.
 *
 * Thread   any.
 */
#ifndef CLI_RECOVERY_LOCKOUT_H
#define CLI_RECOVERY_LOCKOUT_H

#include "log/members.h"
#include "state/view.h"

#define LOCKOUT_ID_BLOCK 1000

struct lockout_options {
    struct env *env;
    const struct view *view; /* The state at the end of the log. */
    const struct members *members;
    uint64_t server_id; /* The ID of the surviving server. */
    const char *address;
    const char *command; /* The CLI command, for the audit log. */
    struct bytes
        timeline; /* The body of the timeline object (api/history/timeline.h); empty: unchanged. */
    bool has_new_ca; /* Also delete what names the former CA: its rotation and join tokens. */
};

/* Encode the header and body of the lockout entry. ERR_TOO_MANY, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err lockout_encode(
    const struct lockout_options *options, struct buffer *out_header, struct buffer *out_body);

/* Encode an entry that only skips ENTRY_OPERATIONS_MAX revisions. It is rejected when applied, and
 * so changes no object. */
MUST_USE enum err lockout_encode_skip(
    const struct lockout_options *options, struct buffer *out_header, struct buffer *out_body);

/* An ID for a restored server. It starts a new block of a thousand, because servers that joined
 * after the restored point have the IDs that follow those in `view` and `members`. `restores`
 * counts the restores of the same backup, including this one: each takes another block. */
uint64_t lockout_unused_id(
    const struct view *view, const struct members *members, uint64_t restores);

#endif
