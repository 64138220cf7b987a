/* SPDX-License-Identifier: Apache-2.0 */
/* The Node's annotation that lists the failed children. */
#include "agent/confinement/child_health.h"
#include "base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    for (size_t kind = 0; kind < CHILD_HEALTH_KINDS; kind++) {
        const char *name = child_health_name(kind);

        if (child_health_read(bytes_of(base, size), kind) != CHILD_WORKING) {
            CHECK(memmem(base, size, name, strlen(name)) != NULL);
        }
    }
    if (child_health_read_count(bytes_of(base, size), CHILD_HEALTH_SLOW_PULLS) > 0) {
        CHECK(size > strlen(CHILD_HEALTH_SLOW_PULLS "="));
    }
    return 0;
}
