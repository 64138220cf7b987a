/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The texts that an S3 client reads: XML responses and the shared credentials file.
 *
 * Thread   any: pure functions.
 * Limit    S3_TEXT_MAX bytes per key, token or message.
 */
#ifndef SERVER_BACKUP_S3_TEXT_H
#define SERVER_BACKUP_S3_TEXT_H

#include "base/bytes.h"
#include "base/error.h"

#define S3_TEXT_MAX 4096
#define S3_VERSION_MAX 1024

struct s3_response {
    bool is_listing;             /* A ListObjectsV2 or ListObjectVersions result. */
    bool is_truncated;           /* Another page follows. */
    char token[S3_TEXT_MAX + 1]; /* The next page's continuation token or key marker. */
    char version_marker[S3_VERSION_MAX + 1];
    char region[64], endpoint[256]; /* Where an error says that the bucket is. */
    char retained_until[32];        /* From GetObjectRetention. */
    char code[64];                  /* An error code such as "NoSuchBucket"; may be truncated. */
    char message[200];              /* May be truncated. */
};

typedef enum err (*s3_key_fn)(void *data, const char *key);

/* Read a listing or an error. `on_key` (may be NULL) gets each key, and its error ends the call.
 * Fails with ERR_MALFORMED, ERR_TOO_BIG or ERR_NO_MEMORY. */
MUST_USE enum err s3_response_parse(
    struct bytes xml, s3_key_fn on_key, void *data, struct s3_response *out_response);

struct s3_version {
    char key[S3_TEXT_MAX + 1];
    char id[S3_VERSION_MAX + 1]; /* Empty in a listing without versions. */
    bool is_latest;
};

typedef enum err (*s3_version_fn)(void *data, const struct s3_version *version);

/* As s3_response_parse(), for both kinds of listing. Delete markers are left out. */
MUST_USE enum err s3_response_parse_versions(
    struct bytes xml, s3_version_fn on_version, void *data, struct s3_response *out_response);

struct s3_credentials {
    struct bytes access_key, secret_key;
    struct bytes session_token; /* May be empty. */
};

/* Read a profile of an AWS shared credentials file. NULL means `default`, whose section header may
 * be left out. The result points into `text`. ERR_MALFORMED names the line or the missing key. */
MUST_USE enum err s3_credentials_parse(struct bytes text, const char *profile,
    struct s3_credentials *out_credentials, struct error *error);

#endif
