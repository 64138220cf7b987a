/* SPDX-License-Identifier: Apache-2.0 */
/*
 * AWS Signature Version 4 for S3. libcurl has its own, but each release canonicalizes a query
 * differently: 8.14 to 8.18 sign an escaped "+" wrongly.
 *
 * Thread   any: a pure function.
 */
#ifndef SERVER_BACKUP_S3_SIGNATURE_H
#define SERVER_BACKUP_S3_SIGNATURE_H

#include "base/buffer.h"
#include "server/backup/s3_text.h"

struct s3_header {
    const char *name;  /* In lowercase. */
    const char *value; /* Without spaces; NULL or empty: the header is not sent. */
};

struct s3_signed_request {
    const char *method;
    const char *path, *query;        /* Escaped, with sorted parameters that all have "=". */
    const struct s3_header *headers; /* Sorted by name. */
    size_t headers_count;
    const char *body_hash; /* As in x-amz-content-sha256. */
    const char *time;      /* As in x-amz-date. */
    const char *region;
};

/* Append the value of the Authorization header. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err s3_signature_write(const struct s3_signed_request *request,
    const struct s3_credentials *credentials, struct buffer *out);

#endif
