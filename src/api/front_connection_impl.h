/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of a client connection of an API thread.
 *
 * Owner    front_connection.c, which alone changes it.
 * Thread   the front's thread.
 */
#ifndef API_FRONT_CONNECTION_IMPL_H
#define API_FRONT_CONNECTION_IMPL_H

#include "api/front_impl.h"
#include "api/front_line.h"
#include "api/http/http_body.h"

/*
 *   HEAD ──▶ BODY ──▶ WORKING ──▶ REPLYING ──▶ IDLE ──▶ HEAD
 *    │        │          └──────▶ STREAMING ──▶ REPLYING
 *    ├────────┴──────────────────▶ REPLYING ──▶ LINGERING ──▶ CLOSED
 *    └──▶ STREAMS ─────────────────────────────────▲
 *
 * Any of them may go to CLOSED. IDLE: nothing of the next request is here. LINGERING: the answer is
 * on its way, what still arrives is thrown away, so that TCP does not throw away the answer (RFC
 * 9112, 9.6). STREAMS: the connection speaks HTTP/2, see front_streams.h.
 */
enum phase {
    HEAD,
    BODY,
    WORKING,
    STREAMING,
    REPLYING,
    IDLE,
    STREAMS,
    LINGERING,
    CLOSED,
    PHASE_COUNT
};

struct front_connection {
    struct list link;         /* In front.connections. */
    struct list waiting_link; /* In front.waiting, until it is admitted. */
    struct memory_user *user; /* Of its last request. These four are front_admission.c's. */
    uint64_t token_hash;      /* Of that request; 0: its user is not known. */
    size_t cost;
    bool is_admitted;
    struct front *front;
    struct front_line line;
    struct buffer input;  /* Plaintext. */
    struct buffer upload; /* Of the request's body, what the exchange did not take yet. */
    enum phase phase;
    struct exchange *exchange;
    struct front_streams *streams; /* With HTTP/2. */
    uint64_t streams_begun;        /* When we looked last. */
    struct http_body request_body;
    uint64_t deadline_ms; /* Of the present phase; 0: none. */
    bool keeps_alive;
    bool is_chunked;   /* The answer that streams, in chunks. */
    bool is_patient;   /* The client may take all the time it wants. */
    bool is_uploading; /* The request's body goes to the exchange as it comes. */
    bool is_identified;
    bool is_advancing;
    bool is_paused;
    bool is_resting; /* Others have their turn, then `rest` sends more. */
    struct env_job rest;
    size_t held;         /* Its buffers, of `user`. */
    const char *refusal; /* Why the client's certificate is not accepted, or NULL. */
    uint64_t accepted_ms;
    struct buffer preface; /* The first bytes, which may be a PROXY header, */
    bool is_source_known;  /* until this is set. */
    char source[ENV_ADDRESS_MAX];
};

#endif
