/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The admission record of a log entry (origin.admitted): the fields that each webhook and
 * policy changed, and for a controller the webhook results with which its decision can be replayed.
 * The format is in docs/internals/formats/body.md.
 *
 * Owner    decoded texts point into the record.
 * Thread   any: pure functions.
 */
#ifndef WRITER_WEBHOOK_WEBHOOK_RECORD_H
#define WRITER_WEBHOOK_WEBHOOK_RECORD_H

#include "base/pack.h"
#include "writer/admission/dynamic/admission_request.h"
#include "writer/webhook/webhook_cache.h"

/* Append the mutations of `report` and the used calls of `cache`, which may be NULL; nothing if
 * there are neither. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err webhook_record_encode(
    const struct admission_report *report, const struct webhook_cache *cache, struct buffer *out);

/* Add the calls of `record`, which may be empty and must outlive the cache. ERR_MALFORMED,
 * ERR_TOO_MANY, ERR_NO_MEMORY. */
MUST_USE enum err webhook_record_restore(struct bytes record, struct webhook_cache *cache);

/* One path that a webhook or policy changed. */
struct webhook_record_change {
    bool is_webhook;
    struct bytes by;
    struct bytes key;  /* The object's encoded key. */
    struct bytes path; /* A JSON pointer (RFC 6901). */
};

struct webhook_record_reader {
    struct pack_reader pack;
    uint32_t mutations_left, paths_left;
    struct webhook_record_change change;
};

/* Walk the changes of `record`, which may be empty, in the order in which they were made. The walk
 * ends early at a malformed one. */
void webhook_record_reader_init(struct webhook_record_reader *reader, struct bytes record);
const struct webhook_record_change *webhook_record_next(struct webhook_record_reader *reader);

#endif
