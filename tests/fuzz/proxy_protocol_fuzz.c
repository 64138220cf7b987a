/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes PROXY headers, whose meaning must not depend on how TCP splits them. */
#include "api/http/proxy_protocol.h"
#include "base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    struct proxy_protocol_header header, again;

    (void)proxy_protocol_are_senders(bytes_of(base, size));
    if (proxy_protocol_decode(bytes_of(base, size), &header) != ERR_OK) {
        return 0;
    }
    if (header.size == 0) {
        CHECK(size < PROXY_PROTOCOL_SIZE_MAX);
        return 0;
    }
    CHECK(header.size <= size);
    CHECK(proxy_protocol_decode(bytes_of(base, header.size), &again) == ERR_OK);
    CHECK(again.size == header.size);
    CHECK(ip_compare(&again.client, &header.client) == 0);
    CHECK(proxy_protocol_decode(bytes_of(base, header.size - 1), &again) == ERR_OK);
    CHECK(again.size == 0);
    return 0;
}
