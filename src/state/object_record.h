/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The bytes of one object as a whole: what an image holds and what the digest is made of.
 *
 * A record is a head of fixed size, then the key, then the body; there is one encoding of every
 * object (docs/internals/formats/image.md).
 *
 * Thread   any: pure functions.
 */
#ifndef STATE_OBJECT_RECORD_H
#define STATE_OBJECT_RECORD_H

#include "state/object.h"

#define OBJECT_RECORD_HEAD_SIZE 38

/* A decoded head. */
struct object_record {
    uint64_t created_revision;
    uint64_t revision;
    uint8_t uid[OBJECT_UID_SIZE];
    uint32_t body_size; /* In bytes. */
    uint16_t key_size;  /* In bytes. */
};

void object_record_encode(const struct object *object, uint8_t out_head[OBJECT_RECORD_HEAD_SIZE]);

/* ERR_MALFORMED where no object has such sizes or revisions. */
MUST_USE enum err object_record_decode(
    const uint8_t head[OBJECT_RECORD_HEAD_SIZE], struct object_record *out_record);

#endif
