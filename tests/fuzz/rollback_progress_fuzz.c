/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the progress text of a rollback. Decoding and encoding it loses no step. */
#include "base/auto.h"
#include "base/check.h"
#include "history/rollback/execution/rollback_progress.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(rollback_progress_deinit) struct rollback_progress first = {0};
    AUTO(rollback_progress_deinit) struct rollback_progress second = {0};
    AUTO(arena_deinit) struct arena arena = {.size_max = 64 << 20};

    if (rollback_progress_decode(bytes_of(base, size), &first) == ERR_OK) {
        const struct bytes text = rollback_progress_encode(&first, &arena);

        CHECK(text.size == size);
        CHECK(rollback_progress_decode(text, &second) == ERR_OK);
        CHECK(rollback_progress_remaining(&first) == rollback_progress_remaining(&second));
    }
    return 0;
}
