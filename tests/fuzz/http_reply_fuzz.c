/* SPDX-License-Identifier: Apache-2.0 */
/* Answers of a server: whatever is cut anywhere decodes the same. */
#include "api/client/http_reply.h"
#include "base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    size_t cut = size > 0 ? base[0] % size : 0;
    struct bytes input = size > 0 ? bytes_of(base + 1, size - 1) : bytes_of(base, 0);
    struct http_reply whole, parts;
    struct buffer a, b, head;
    struct bytes rest, name, value;
    size_t used = 0, first = 0, second = 0;
    enum err err, again;

    http_reply_init(&whole, false);
    http_reply_init(&parts, false);
    whole.is_lenient = parts.is_lenient = size % 2 == 1;
    buffer_init(&a, 1 << 20);
    buffer_init(&b, 1 << 20);
    buffer_init(&head, HTTP_REPLY_HEAD_MAX);
    whole.head = &head;
    err = http_reply_decode(&whole, input, &a, &used);
    again = http_reply_decode(&parts, bytes_of(input.base, cut), &b, &first);
    if (again == ERR_OK && parts.phase != HTTP_REPLY_DONE) {
        again = http_reply_decode(
            &parts, bytes_of(input.base + first, input.size - first), &b, &second);
    }
    CHECK(err != ERR_OK || used <= input.size);
    if (err == ERR_OK) {
        CHECK(again == ERR_OK);
        CHECK(used == first + second);
        CHECK(whole.phase == parts.phase);
        CHECK(bytes_are_equal(buffer_bytes(&a), buffer_bytes(&b)));
        CHECK(http_reply_end(&whole) == http_reply_end(&parts));
    }
    rest = buffer_bytes(&head);
    while (http_reply_next_field(&rest, &name, &value)) {
        CHECK(name.base >= head.base && name.base + name.size <= head.base + head.size);
        CHECK(value.size == 0 || value.base + value.size <= head.base + head.size);
    }
    buffer_deinit(&head);
    buffer_deinit(&a);
    buffer_deinit(&b);
    return 0;
}
