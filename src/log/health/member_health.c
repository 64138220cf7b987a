/* SPDX-License-Identifier: Apache-2.0 */
#include "log/health/member_health.h"

static const struct {
    const char *name;
    const char *cause;
} texts[] = {
    [MEMBER_HEALTHY] = {"healthy", "it keeps up with the other servers"},
    [MEMBER_DISK_SLOW] = {"slow-disk", "its disk is slow or hangs"},
    [MEMBER_LAGGING] = {"lagging", "it receives or applies entries too slowly"},
    [MEMBER_STALLING] = {"stalling", "its process is paused repeatedly or gets too little CPU"},
};

const char *member_health_name(enum member_health health)
{
    return texts[health].name;
}

const char *member_health_cause(enum member_health health)
{
    return texts[health].cause;
}
