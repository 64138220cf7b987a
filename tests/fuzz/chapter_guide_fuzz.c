/* SPDX-License-Identifier: Apache-2.0 */
/* A chapter's guide: one that is accepted is written the same again, and finds its own keys. */
#include "base/auto.h"
#include "base/check.h"
#include "record/chapter_guide.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(chapter_guide_deinit) struct chapter_guide guide = {.encoded.size_max = size};
    AUTO(buffer_deinit) struct buffer again = {.size_max = size};

    CHECK(buffer_append(&guide.encoded, base, size) == ERR_OK);
    if (chapter_guide_decode(&guide, 1000) != ERR_OK) {
        return 0;
    }
    for (uint32_t i = 1; i < guide.count; i++) {
        CHECK(chapter_guide_add(&again, &guide.sections[i]) == ERR_OK);
        CHECK(chapter_guide_find(&guide, guide.sections[i].key) == i);
    }
    CHECK(bytes_are_equal(buffer_bytes(&again), bytes_of(base, size)));
    return 0;
}
