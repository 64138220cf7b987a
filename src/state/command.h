/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The body of an entry of kind 1, 5 or 7: object operations that are applied all or none.
 *
 * The bytes are in docs/internals/formats/body.md; tests/golden/body-*.bin are decoded for ever.
 *
 * Owner    nobody: what a reader returns points into the bytes it was given.
 * Thread   any: pure functions.
 * Limit    COMMAND_WHOLE_MAX bytes, COMMAND_OPERATIONS_MAX operations, OBJECT_BODY_MAX per object.
 */
#ifndef STATE_COMMAND_H
#define STATE_COMMAND_H

#include "base/buffer.h"
#include "base/pack.h"
#include "state/object.h"
#include "state/object_key.h"

#define COMMAND_OPERATIONS_MAX 65536u
#define COMMAND_SIZE_MAX ((4u << 20) - 16u) /* An entry's body without the log's salt. */
#define COMMAND_WHOLE_MAX (64u << 20)       /* What may be packed in one (command_pack.h). */

/* Numbers of the format: only added to. */
enum operation_kind { OPERATION_PUT = 1, OPERATION_DELTA = 2, OPERATION_DELETE = 3 };

struct operation {
    enum operation_kind kind;
    struct object_key key;
    const uint8_t *uid; /* OBJECT_UID_SIZE bytes that the object has, or gets from a put that
                           creates it; NULL: any (not for a put). */
    bool is_expecting;  /* `expected_revision` counts. */
    uint64_t expected_revision; /* That the object has; 0 (only for a put): there is no object. */
    struct bytes payload;       /* Put: the body, a packed map. Delta: see delta.h. Delete: none. */
};

/* Reads one operation after the other. */
struct command_reader {
    struct pack_reader pack;
    uint32_t left;       /* Operations still to come. */
    bool has_origin;     /* A map stands behind them (origin.h). */
    bool is_stripped;    /* Nil stands where there were payloads. */
    bool refuses_guards; /* The cluster's level does not allow them; set after init. */
    struct bytes guards; /* Encoded (guard.h), as command_reader_end() found them; empty: none. */
    struct bytes origin; /* That map, as command_reader_end() found it. */
};

/* How many operations `body` claims to have, from its first bytes alone. ERR_MALFORMED. */
MUST_USE enum err command_operation_count(struct bytes body, uint32_t *out_count);

/* Append the body to `out`. ERR_INVALID for an operation that command_reader_next() would refuse,
 * ERR_TOO_BIG, ERR_NO_MEMORY; `out` then ends anywhere. */
MUST_USE enum err command_encode(
    const struct operation *operations, uint32_t count, struct buffer *out);

/* `body` must outlive the reader. Errors stick and come from command_reader_end(). */
void command_reader_init(struct command_reader *reader, struct bytes body);

/* The same for the body of an entry of kind 5. */
void command_reader_init_origin(struct command_reader *reader, struct bytes body);

/* The same for operations that command_strip() left: their payloads are empty. */
void command_reader_init_stripped(struct command_reader *reader, struct bytes operations);

/* Read the next operation; false at the end and after an error. */
bool command_reader_next(struct command_reader *reader, struct operation *out_operation);

/* After the last operation: ERR_MALFORMED where the body was none, bytes are left, or an origin is
 * missing; ERR_TOO_DEEP, ERR_TOO_BIG. What guards and an origin say is not looked at. */
MUST_USE enum err command_reader_end(struct command_reader *reader);

/* Append the operations that `reader` begins without their payloads, and the guards: what is left
 * of a body that is purged (log/purge.h). Errors as command_reader_end() and command_encode(). */
MUST_USE enum err command_strip(struct command_reader *reader, struct buffer *out);

#endif
