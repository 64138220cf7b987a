/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The host and region of a bucket, and how a service's errors and redirects correct them.
 *
 * Owner    a plain value.
 * Thread   any: pure functions.
 * Promise  a redirect never leads to another host, except between those of Amazon S3.
 */
#ifndef SERVER_BACKUP_S3_LOCATION_H
#define SERVER_BACKUP_S3_LOCATION_H

#include "server/backup/s3_text.h"

#define S3_LOCATION_MAX 512

struct s3_location {
    char host[S3_LOCATION_MAX + 1]; /* With the port, if any. */
    char region[S3_LOCATION_MAX + 1];
};

/* If `region` is NULL, it is the one in an Amazon host name, or else us-east-1. */
void s3_location_init(struct s3_location *location, struct bytes host, const char *region);

/* Apply the region and the endpoint of a failed response. Returns whether anything changed. */
bool s3_location_follow(struct s3_location *location, const struct s3_response *response);

#endif
