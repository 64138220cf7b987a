/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The origin of a command: provenance data that follows the operations in a COMMAND_ORIGIN body.
 *
 * A controller records its inputs, so that its decision can be repeated from the log. The API
 * server records the request, so that related changes can be grouped. The origin never affects the
 * state. docs/internals/formats/body.md describes the encoding; tests/golden/body-5-*.bin must stay
 * readable.
 *
 * Owner    decoded structs point into the bytes they were decoded from.
 * Thread   any: pure functions.
 * Limit    ORIGIN_TEXT_MAX bytes per string.
 */
#ifndef STATE_ORIGIN_H
#define STATE_ORIGIN_H

#include "base/buffer.h"
#include "base/sha256.h"

#define ORIGIN_TEXT_MAX 1024u
#define ORIGIN_MEASURED_MAX (1u << 20)
#define ORIGIN_PRUNED "pruned.reckon.dev" /* The annotation that names pruned fields. */
#define ORIGIN_SEED_SIZE 16
#define ORIGIN_SILENT UINT64_MAX /* No heartbeat is known. */

/* The trigger of a reconcile. These numbers are stored, so only append. */
enum origin_trigger {
    ORIGIN_CHANGE = 1, /* The entries that the header lists as causes. */
    ORIGIN_TIME = 2,
    ORIGIN_LEADER = 3, /* A new leader's full resync. */
    ORIGIN_HEARD = 4,  /* A heartbeat, which is not logged. */
    ORIGIN_QUOTA = 5,  /* A retry after the state quota refused a command; creates are denied. */
};

/* The inputs of a controller's decision. */
struct origin_look {
    /* The last log index in the controller's view. Heartbeats are not part of that state. */
    uint64_t seen;
    struct bytes about; /* The encoded key that was reconciled; if empty, see `operation`. */
    uint32_t operation; /* If `about` is empty: index of the operation with that key. */
    uint64_t now_ms;    /* The controller's wall clock. */
    uint64_t silent_ms; /* Time since the last heartbeat, or ORIGIN_SILENT. */
    uint8_t seed[ORIGIN_SEED_SIZE]; /* Random seed (controllers/seeded_random.h). */
    uint32_t place; /* The decision's index + 1 if each is a separate command; else 0. */
    uint32_t trigger;
};

/* The client's request. Any string may be empty. */
struct origin_request {
    struct bytes verb;
    struct bytes subresource;
    struct bytes session; /* kubectl's session ID, shared by all requests of one command. */
    struct bytes reason;  /* Free text supplied by the user. */
};

/* A hash of the whole state, against which a replayed state can be verified. */
struct origin_state_hash {
    uint64_t index;            /* The state is the one after this entry; 0: no hash. */
    uint8_t hash[SHA256_SIZE]; /* The result of image_hash(). */
};

/* A redaction record that tells every server to erase past versions of one object from its
 * historical snapshots. */
struct origin_tombstone {
    struct bytes key; /* The object's encoded key; empty: no tombstone. */
    uint64_t to;      /* Erase its versions up to this revision. */
};

struct origin {
    bool has_look;
    bool has_request;
    struct origin_look look;
    struct origin_request request;
    struct bytes measured; /* Metrics that a controller read besides the state; may be empty. */
    uint64_t back;         /* The target revision if this is a rollback; else 0. */
    struct origin_state_hash state_hash;
    struct origin_tombstone tombstone;
    struct bytes user;  /* User details beyond the entry header: a MessagePack map, or empty. */
    struct bytes audit; /* The request URI as a MessagePack string; empty: none. */
    struct bytes annotations; /* Audit annotations: a MessagePack map of strings, or empty. */
    struct bytes admitted;    /* Admission results (writer/webhook/webhook_record.h), or empty. */
};

/* Append the encoded origin to `out`. `operations` is the output of command_encode(), and may point
 * into `out`. If one of them has the reconciled key, its index is stored instead of the key. On
 * ERR_TOO_BIG or ERR_NO_MEMORY, `out` is unchanged. */
MUST_USE enum err origin_encode(
    const struct origin *origin, struct bytes operations, struct buffer *out);

/* Decode an origin, skipping fields that later versions add. ERR_MALFORMED, ERR_TOO_DEEP. */
MUST_USE enum err origin_decode(struct bytes encoded, struct origin *out_origin);

#endif
