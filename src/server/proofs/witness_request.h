/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests and responses of the transparency-log witness protocol (C2SP tlog-witness). A
 * witness stores the last checkpoint of a log, and accepts a new one only with a consistency proof
 * that the log extends the stored checkpoint.
 *
 * Owner    the caller's storage; strings are borrowed.
 * Thread   any: pure functions.
 */
#ifndef SERVER_PROOFS_WITNESS_REQUEST_H
#define SERVER_PROOFS_WITNESS_REQUEST_H

#include "base/error.h"
#include "log/checkpoint.h"
#include "security/note.h"

#define WITNESS_REQUEST_MAX (32u << 10)

struct witness_request {
    uint64_t old;              /* Size of the witness's last checkpoint; 0: it has none. */
    struct merkle_proof proof; /* Consistency proof from that size; none if it is 0. */
    struct bytes note;         /* The checkpoint, signed. */
};

/* Fails with ERR_TOO_BIG or ERR_NO_MEMORY. */
MUST_USE enum err witness_request_encode(
    const struct witness_request *request, struct buffer *out_text);

/* Fails with ERR_MALFORMED. */
MUST_USE enum err witness_request_decode(struct bytes text, struct witness_request *out_request);

enum witness_verdict {
    WITNESS_UNREACHABLE, /* No usable response: retry later. */
    WITNESS_ACCEPTED,    /* It accepted the checkpoint. */
    WITNESS_CONFLICT,    /* Its last checkpoint is not the expected one: it has `size` entries. */
    WITNESS_CONTRADICTS  /* The log is inconsistent with its last checkpoint. */
};

struct witness_response {
    enum witness_verdict verdict;
    uint64_t size;
    struct error error; /* The reason, unless the result is WITNESS_ACCEPTED or WITNESS_CONFLICT. */
};

/* Interpret a witness's HTTP response to the checkpoint `note`. It has accepted only if it has
 * signed that with `key`, which may be NULL. */
void witness_response_read(unsigned code, struct bytes body, const struct note_key *key,
    struct bytes note, struct witness_response *out_answer);

#endif
