/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decrypts past versions of Secrets for history queries (history/query/query.h).
 *
 * Owner    init/deinit; the caller's storage.
 * Thread   one.
 */
#ifndef SERVER_HISTORY_SECRET_READER_H
#define SERVER_HISTORY_SECRET_READER_H

#include "api/encryption/seal_keys.h"
#include "history/replay/past.h"
#include "schema/schema.h"

struct secret_reader {
    struct seal_keys keys; /* The caller may add keys. */
    struct view *view;     /* Holds the cluster's keys; NULL until a Secret is decrypted. */
    const struct past_log *log;
    struct seal_keys former_keys; /* Those that a rotation has deleted. */
    uint64_t earlier; /* The revision at which to look for more of them; 0: there are none. */
};

/* `roots` outlive the reader; NULL: there are none. */
void secret_reader_init(
    struct secret_reader *reader, const struct past_log *log, const struct seal_keys *roots);
void secret_reader_deinit(struct secret_reader *reader);

/* The keys that the reader finds in its log. They are valid as long as the reader. */
struct secret_keys secret_reader_keys(struct secret_reader *reader);

/*
 * Decode an object; `data` is the reader. A Secret whose key is unavailable is returned as stored
 * in the log, which still shows what changed in it. Errors as object_doc_of().
 */
MUST_USE enum err secret_reader_open(void *data, const struct schema_kind *kind,
    const struct object *object, struct arena *arena, struct doc *out_doc);

/* The callback `decrypt` of a history query. */
void secret_reader_decrypt(
    void *data, const struct object *object, struct arena *arena, struct doc *doc);

#endif
