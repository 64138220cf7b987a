/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/kubectl/memory_file_linux.h"

#include <sys/stat.h>
#include <unistd.h>

#include "base/auto.h"
#include "unit/unit.h"

TEST(a_file_has_no_name_and_reading_it_keeps_its_position)
{
    static const uint8_t content[40000] = {'a', [sizeof content - 1] = 'z'};
    AUTO(buffer_deinit) struct buffer text = {.size_max = sizeof content};
    AUTO(memory_file_close) int file = -1;
    struct stat status;

    assert_int_equal(memory_file_create(bytes_of(content, sizeof content), &file), ERR_OK);
    assert_int_equal(fstat(file, &status), 0);
    assert_int_equal(status.st_nlink, 0);
    assert_int_equal(memory_file_read(file, &text), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&text), bytes_of(content, sizeof content)));
    assert_int_equal(lseek(file, 0, SEEK_CUR), 0);
    assert_int_equal(memory_file_read(file, &text), ERR_TOO_BIG);
}
