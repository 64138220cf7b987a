/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests of clients and the replies to them, encoded and decoded
 * (docs/internals/formats/client.md).
 *
 * A request names a verb of verb.def; one or more replies answer it, the last of them marked.
 *
 * Owner    decoded structs point into the bytes they were decoded from.
 * Thread   any: pure functions.
 * Limit    frame.def's bounds of REQUEST and REPLY; REQUEST_TEXT_MAX bytes of text.
 */
#ifndef LOG_REQUEST_H
#define LOG_REQUEST_H

#include "base/buffer.h"
#include "log/frame.h"

#define REQUEST_TEXT_MAX 512
/* Bytes of a reply beside its payload, at most. */
#define REPLY_OVERHEAD_MAX (REQUEST_TEXT_MAX + 64)
#define REPLY_PAYLOAD_MAX (FRAME_SIZE_MAX - REPLY_OVERHEAD_MAX)

enum verb {
#define VERB(name, number, senders, is_for_leader) VERB_##name = number,
#include "log/verb.def"
#undef VERB
};

/* The reply to DRAIN. */
enum drain_state {
    DRAIN_RUNNING,
    DRAIN_COMPLETE,  /* The API has stopped, and the log has all its audit records. */
    DRAIN_INCOMPLETE /* It has stopped, and the log may lack some. */
};

struct request {
    uint64_t number; /* Chosen by the client; the replies repeat it. */
    enum verb verb;
    struct bytes arguments; /* One MessagePack array. */
};

struct reply {
    uint64_t number;
    enum err result;
    bool is_last;
    struct bytes text;    /* For people, where result is not ERR_OK. */
    struct bytes payload; /* ERR_NOT_LEADER: the leader's address, empty where none is known. */
};

/* "STATUS" and the like; NULL for an unknown number. */
const char *verb_name(unsigned number);

/* Which senders may use the verb (enum frame_sender), and whether only the leader serves it. */
unsigned verb_senders(enum verb verb);
bool verb_is_for_leader(enum verb verb);

/* Append the payload of a REQUEST. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err request_encode(const struct request *request, struct buffer *out);

/* ERR_MALFORMED; ERR_UNSUPPORTED for an unknown verb: then only the number is filled in. */
MUST_USE enum err request_decode(struct bytes payload, struct request *out_request);

/* Append the payload of a REPLY up to the bytes of its own payload, which are sent behind it as a
 * part of their own. A text that is too long is cut. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err reply_encode_head(const struct reply *reply, struct buffer *out);

/* ERR_MALFORMED. */
MUST_USE enum err reply_decode(struct bytes payload, struct reply *out_reply);

#endif
