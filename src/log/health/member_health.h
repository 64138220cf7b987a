/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether a server keeps up with the others, and if not, why.
 *
 * Thread   any: pure functions.
 */
#ifndef LOG_HEALTH_MEMBER_HEALTH_H
#define LOG_HEALTH_MEMBER_HEALTH_H

/* The numbers are sent to other servers and to clients. */
enum member_health { MEMBER_HEALTHY, MEMBER_DISK_SLOW, MEMBER_LAGGING, MEMBER_STALLING };

/* "healthy", "slow-disk", "lagging" or "stalling"; static storage. */
const char *member_health_name(enum member_health health);

/* A clause about the server, such as "its disk is slow or hangs"; static storage. */
const char *member_health_cause(enum member_health health);

#endif
