/* SPDX-License-Identifier: Apache-2.0 */
#include "api/http/http2_memory.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "unit/unit.h"

TEST(a_new_buffer_is_not_resident_and_a_resized_one_keeps_its_contents)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE), size = 5 * page;
    nghttp2_mem memory = http2_memory();
    uint8_t *base = memory.realloc(NULL, size, NULL);
    uint8_t is_resident = 1;

    assert_non_null(base);
    assert_int_equal(mincore(base + 2 * page - (uintptr_t)base % page, page, &is_resident), 0);
    assert_int_equal(is_resident & 1, 0);
    memset(base, 7, size);
    base = memory.realloc(base, 2 * size, NULL);
    assert_non_null(base);
    assert_null(memchr(base, 0, size));
    memory.free(base, NULL);
}
