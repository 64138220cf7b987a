/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/s3_location.h"

#include <stdio.h>

#include "base/text.h"

#define AMAZON ".amazonaws.com"
#define DIGITS "0123456789"
#define REGION_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-" DIGITS

/* Amazon's domain at the end of an S3 endpoint, or NULL. EC2 and load balancers share it. */
static const char *find_amazon(const char *host)
{
    const char *domain = strstr(host, AMAZON);

    if (strncmp(host, "s3", 2) != 0 && strstr(host, ".s3") == NULL) {
        return NULL;
    }
    return domain != NULL && (strcmp(domain, AMAZON) == 0 || strcmp(domain, AMAZON ".cn") == 0)
               ? domain
               : NULL;
}

/* The region in s3.REGION.amazonaws.com or s3-REGION.amazonaws.com; empty if there is none. */
static struct bytes region_of(const char *host)
{
    const char *end = find_amazon(host), *start = end;

    if (end == NULL) {
        return bytes_of(NULL, 0);
    }
    while (start > host && start[-1] != '.') {
        start--;
    }
    start += strncmp(start, "s3-", 3) == 0 ? 3 : 0;
    return bytes_of(
        start, memchr(start, '-', (size_t)(end - start)) != NULL ? (size_t)(end - start) : 0);
}

void s3_location_init(struct s3_location *location, struct bytes host, const char *region)
{
    struct bytes name;

    *location = (struct s3_location){.region = "us-east-1"};
    snprintf(location->host, sizeof location->host, "%.*s", TEXT_OF(host));
    name = region != NULL ? bytes_of_string(region) : region_of(location->host);
    if (name.size > 0 && name.size <= S3_LOCATION_MAX) {
        memcpy(location->region, name.base, name.size);
        location->region[name.size] = '\0';
    }
}

static struct bytes without_port(const char *host)
{
    const char *colon = strrchr(host, ':');

    return colon != NULL && colon[1 + strspn(colon + 1, DIGITS)] == '\0'
               ? bytes_of(host, (size_t)(colon - host))
               : bytes_of_string(host);
}

bool s3_location_follow(struct s3_location *location, const struct s3_response *response)
{
    const struct s3_location before = *location;
    const struct bytes region = response->region[0] != '\0' ? bytes_of_string(response->region)
                                                            : region_of(response->endpoint);
    const char *amazon = find_amazon(before.host);

    if (region.size > 0 && strspn((const char *)region.base, REGION_CHARACTERS) >= region.size) {
        snprintf(location->region, sizeof location->region, "%.*s", TEXT_OF(region));
        /* Amazon names a virtual host, but the bucket is addressed by path. */
        if (amazon != NULL && response->endpoint[0] != '\0') {
            snprintf(location->host, sizeof location->host, "s3.%.*s%s", TEXT_OF(region), amazon);
        }
    }
    if (amazon == NULL &&
        bytes_are_equal(without_port(response->endpoint), without_port(before.host))) {
        snprintf(location->host, sizeof location->host, "%s", response->endpoint);
    }
    return strcmp(before.host, location->host) != 0 || strcmp(before.region, location->region) != 0;
}
