/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/content/layer_stream_linux.h"

#include <sys/mman.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/command_linux.h"
#include "base/auto.h"
#include "unit/unit.h"

/* The uncompressed size of a script's output, or -1 if it is refused. */
static long size_of(const char *script)
{
    AUTO(folder_close) int fd = memfd_create("layer", MFD_CLOEXEC);
    AUTO(layer_stream_destroy) struct layer_stream *stream = layer_stream_create(fd);
    const char *const args[] = {"sh", "-c", script, NULL};
    const struct command command = {.args = args, .stdio = {-1, fd, -1}, .extra = -1};
    struct bytes bytes;
    int pid;

    assert_int_equal(command_start(&command, &pid, NULL), ERR_OK);
    assert_int_equal(command_wait(pid), 0);
    assert_int_equal(lseek(fd, 0, SEEK_SET), 0);
    for (long size = 0; layer_stream_read(stream, &bytes, NULL) == ERR_OK;
         size += (long)bytes.size) {
        if (bytes.size == 0) {
            return size;
        }
    }
    return -1;
}

TEST(all_members_are_read)
{
    assert_int_equal(size_of(":"), 0);
    assert_int_equal(size_of("head -c 1M /dev/zero | gzip; head -c 99 /dev/zero"), 1 << 20);
    assert_int_equal(
        size_of("for i in $(seq 40); do head -c 20000 /dev/urandom | gzip; : | gzip; done"),
        800000);
}

TEST(damage_is_an_error)
{
    assert_int_equal(size_of("seq 9999 | gzip | head -c -1"), -1);
    assert_int_equal(size_of("seq 9999 | gzip | tr a b"), -1);
    assert_int_equal(size_of("printf '\\050\\265\\057\\375'"), -1);
}
