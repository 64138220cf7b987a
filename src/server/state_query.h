/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Questions about the state and their answers, as they travel in a QUERY
 * (docs/internals/formats/client.md).
 *
 * Owner    decoded structs point into the bytes they were decoded from.
 * Thread   any: pure functions.
 */
#ifndef SERVER_STATE_QUERY_H
#define SERVER_STATE_QUERY_H

#include "base/pack.h"
#include "state/object.h"
#include "state/object_key.h"

#define STATE_QUERY_LIST_MAX 1000 /* Objects in one answer. */

enum state_query_kind {
    STATE_QUERY_GET = 1,  /* One object. */
    STATE_QUERY_LIST = 2, /* The objects of a resource, page by page. */
    STATE_QUERY_STAT = 3, /* What the state is as a whole. */
};

struct state_query {
    enum state_query_kind kind;
    struct object_key key; /* GET: all of it. LIST: group, resource and namespace. */
    struct bytes after;    /* LIST: encoded key to go on behind; empty: from the first. */
    uint32_t limit;        /* LIST: objects, 1 to STATE_QUERY_LIST_MAX. */
};

/* An object in an answer. */
struct state_record {
    struct bytes key; /* Encoded. */
    struct bytes uid;
    uint64_t created_revision;
    uint64_t revision;
    struct bytes body; /* One MessagePack map. */
};

/* The head of every answer; the objects follow (GET: none or one). */
struct state_answer {
    uint64_t index;    /* The answer holds as of this entry, */
    uint64_t revision; /* and this revision. */
    uint64_t count;    /* Objects in the whole state. */
    uint8_t digest[32];
    struct bytes after;     /* LIST: where to go on; empty at the end. */
    uint32_t records_count; /* Records that follow. */
};

/* ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err state_query_encode(const struct state_query *query, struct buffer *out);

/* ERR_MALFORMED. */
MUST_USE enum err state_query_decode(struct bytes encoded, struct state_query *out_query);

void state_query_write_answer(struct pack_writer *writer, const struct state_answer *answer);
void state_query_write_record(struct pack_writer *writer, const struct object *object);

/* Errors stick to the reader. */
void state_query_read_answer(struct pack_reader *reader, struct state_answer *out_answer);
void state_query_read_record(struct pack_reader *reader, struct state_record *out_record);

#endif
