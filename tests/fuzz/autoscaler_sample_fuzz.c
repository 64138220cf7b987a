/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes an autoscaler's samples: one that is found lies in the input, and can be written again. */
#include "base/auto.h"
#include "base/check.h"
#include "controllers/autoscaler/autoscaler_sample.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t id[AUTOSCALER_METRIC_ID_SIZE] = {0};
    AUTO(buffer_deinit) struct buffer written = {.size_max = size + 256};
    struct autoscaler_sample sample, again;
    struct pack_writer writer;

    if (!autoscaler_sample_find(autoscaler_sample_map(bytes_of(data, size)), id, &sample)) {
        return 0;
    }
    CHECK(sample.value.base >= data && sample.value.base + sample.value.size <= data + size);
    pack_writer_init(&writer, &written);
    autoscaler_sample_begin(&writer, 1);
    autoscaler_sample_write(&writer, &sample);
    CHECK(pack_writer_result(&writer) == ERR_OK);
    CHECK(autoscaler_sample_find(buffer_bytes(&written), id, &again));
    CHECK(again.replicas == sample.replicas && again.taken_ms == sample.taken_ms);
    CHECK(bytes_are_equal(again.value, sample.value));
    return 0;
}
