/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the records of a streamed backup: each must lie within the stream. */
#include "base/check.h"
#include "log/transfer/archive_import.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    struct bytes stream = bytes_of(base, size);
    struct archive_import_record record;

    while (archive_import_decode(&stream, &record)) {
        CHECK(record.payload.base + record.payload.size + stream.size == base + size);
        CHECK(stream.size < size);
    }
    return 0;
}
