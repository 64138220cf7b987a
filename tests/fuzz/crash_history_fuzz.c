/* SPDX-License-Identifier: Apache-2.0 */
/* The list of crashes: any text gives skips that are sorted and end within a day. */
#include "base/check.h"
#include "server/health/crash_history.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static struct crash_history history;
    const uint64_t now_ms = 1798700003000;
    uint64_t last_ms = now_ms + 86400000;

    crash_history_read(bytes_of(base, size), "0.7.0", now_ms, &history);
    CHECK(history.skips_count <= history.count);
    for (size_t i = 0; i < history.skips_count; i++) {
        CHECK(history.skips[i].until_ms > now_ms);
        CHECK(history.skips[i].until_ms <= last_ms);
        last_ms = history.skips[i].until_ms;
    }
    return 0;
}
