/* SPDX-License-Identifier: Apache-2.0 */
/* A catalog: where its head is accepted, every term has a place that its size allows for. */
#include "base/check.h"
#include "record/catalog.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    struct catalog_head head;
    struct catalog_body body;

    if (size < CATALOG_HEAD_SIZE + CATALOG_BODY_SIZE ||
        catalog_head_decode(bytes_of(base, CATALOG_HEAD_SIZE), &head) != ERR_OK) {
        return 0;
    }
    CHECK(catalog_body_decode(bytes_of(base + CATALOG_HEAD_SIZE, CATALOG_BODY_SIZE), &body) ==
          ERR_OK);
    for (uint32_t i = 0; i < CATALOG_BUCKETS; i++) {
        uint32_t term = UINT32_MAX / (CATALOG_BUCKETS - 1) * i;
        size_t offset, length;

        catalog_locate(&head, term, &offset, &length);
        CHECK(length <= (size_t)CATALOG_TERMS_MAX * CATALOG_TERM_SIZE);
        if (offset + length <= size) {
            uint32_t blocks = catalog_find(&head, bytes_of(base + offset, length), term);

            CHECK((blocks & head.unlisted) == head.unlisted);
        }
    }
    return 0;
}
