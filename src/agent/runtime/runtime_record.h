/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a runtime writes down of sandboxes and containers, so that the next agent finds them.
 *
 * Owner    the arena, for texts that were read; lists are never NULL unless it is said.
 * Thread   any: pure functions.
 * Limit    RUNTIME_RECORD_SIZE_MAX bytes.
 */
#ifndef AGENT_RUNTIME_RUNTIME_RECORD_H
#define AGENT_RUNTIME_RUNTIME_RECORD_H

#include "agent/runtime/runtime.h"
#include "base/arena.h"
#include "base/buffer.h"

#define RUNTIME_RECORD_SIZE_MAX (4u << 20)

/* Of a sandbox the texts, numbers and sysctls are kept; hosts and resolv_conf lie in files of their
 * own and are only said to be there ("" and not NULL). */
MUST_USE enum err runtime_record_encode_sandbox(
    const struct runtime_sandbox *sandbox, struct buffer *out);
MUST_USE enum err runtime_record_decode_sandbox(struct bytes text, struct arena *arena,
    struct runtime_sandbox *out_sandbox, struct error *error);

struct runtime_record {
    struct runtime_status status; /* image_id and message are texts of the arena. */
    uint64_t start_ticks;         /* When the first process began (proc(5), stat, field 22). */
    int stop_signal;              /* The pod's, else the image's. */
    const char *program;          /* The OCI runtime that has it; NULL: the usual one. */
    bool has_tty;
    bool has_stdin;
    bool is_stdin_once;
    bool tells_output; /* As of runtime_container. */
    bool runs_once;    /* The same. */
    const char *log_path;
    const char *const *images; /* Ids of those that it has mounted; NULL-ended; NULL: none. */
};

MUST_USE enum err runtime_record_encode(const struct runtime_record *record, struct buffer *out);

/* ERR_MALFORMED, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err runtime_record_decode(
    struct bytes text, struct arena *arena, struct runtime_record *out_record, struct error *error);

#endif
