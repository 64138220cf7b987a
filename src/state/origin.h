/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where the operations of a command come from: the map behind them in a body of kind 5.
 *
 * A reactor says what it looked at, so that its decision can be made again from the log; the API
 * says which request it was, so that what was one act stands together. The bytes are in
 * docs/internals/formats/body.md; tests/golden/body-5-*.bin are decoded for ever. No state depends
 * on them.
 *
 * Owner    decoded structs point into the bytes they were decoded from.
 * Thread   any: pure functions.
 * Limit    ORIGIN_TEXT_MAX bytes a text.
 */
#ifndef STATE_ORIGIN_H
#define STATE_ORIGIN_H

#include "base/buffer.h"
#include "base/sha256.h"

#define ORIGIN_TEXT_MAX 1024u
#define ORIGIN_MEASURED_MAX (1u << 20)
#define ORIGIN_PRUNED "pruned.reckon.dev" /* The annotation that names pruned fields. */
#define ORIGIN_SEED_SIZE 16
#define ORIGIN_SILENT UINT64_MAX /* Nothing is known to have been heard. */

/* What had a reactor look. Numbers of the format: only added to. */
enum origin_trigger {
    ORIGIN_CHANGE = 1, /* Entries: the header's causes. */
    ORIGIN_TIME = 2,
    ORIGIN_LEADER = 3, /* It is new, and looks at everything. */
    ORIGIN_HEARD = 4,  /* A sign of life, which is no entry. */
    ORIGIN_QUOTA = 5,  /* The state quota refused its last command; its creations are refused. */
};

/* What a reactor's decision depended on. */
struct origin_look {
    uint64_t seen;      /* Index of the last entry in its view, which had no heartbeats. */
    struct bytes about; /* The key, encoded (object_key.h); empty: that of an operation. */
    uint32_t operation; /* Where `about` is empty: the place of that operation. */
    uint64_t now_ms;    /* Its wall clock. */
    uint64_t silent_ms; /* Since the last sign of life; ORIGIN_SILENT. */
    uint8_t seed[ORIGIN_SEED_SIZE]; /* Of all its chance (controllers/seeded_random.h). */
    uint32_t place; /* 1 + that of the decision, where each is a command of its own; else 0. */
    uint32_t trigger;
};

/* What a client asked for. Texts may be empty. */
struct origin_request {
    struct bytes verb;
    struct bytes subresource;
    struct bytes session; /* Of kubectl: the same in all requests of one command. */
    struct bytes reason;  /* In the asker's words. */
};

/* What the whole state was, so that who has one of the past can tell whether it is that. */
struct origin_state_hash {
    uint64_t index;            /* Behind this entry; 0: no such thing. */
    uint8_t hash[SHA256_SIZE]; /* As image_hash() has it. */
};

/* The data of an object is to be in no state that is kept. */
struct origin_tombstone {
    struct bytes key; /* Encoded; empty: no such thing. */
    uint64_t to;      /* Its versions up to this revision. */
};

struct origin {
    bool has_look;
    bool has_request;
    struct origin_look look;
    struct origin_request request;
    struct bytes measured; /* What a reactor knew beside its view; empty: nothing. */
    uint64_t back; /* A revision: objects became again what they were there. 0: no such thing. */
    struct origin_state_hash state_hash;
    struct origin_tombstone tombstone;
    struct bytes user;  /* More about the actor than the header has: a packed map; empty: none. */
    struct bytes audit; /* The request URI as a MessagePack string; empty: none. */
    struct bytes annotations; /* Audit annotations: a packed map of strings; empty: none. */
    struct bytes admitted; /* One MessagePack value (writer/webhook/webhook_record.h), or empty. */
};

/* Append the map to `out`. Where one of `operations`, a list that command_encode() made, has the
 * key that the look is about, its place stands for it; they may lie in `out`. ERR_TOO_BIG,
 * ERR_NO_MEMORY; `out` is as before then. */
MUST_USE enum err origin_encode(
    const struct origin *origin, struct bytes operations, struct buffer *out);

/* ERR_MALFORMED, ERR_TOO_DEEP. What later versions add is stepped over. */
MUST_USE enum err origin_decode(struct bytes encoded, struct origin *out_origin);

#endif
