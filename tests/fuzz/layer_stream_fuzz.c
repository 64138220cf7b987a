/* SPDX-License-Identifier: Apache-2.0 */
/* Image layers, compressed or not. The first byte selects a header to put before the rest. */
#include <sys/mman.h>
#include <unistd.h>

#include "agent/images/content/layer_stream_linux.h"
#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/check.h"

enum { READS_MAX = 16 };

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static const char *const headers[] = {"", "\x1f\x8b\x08", "\x28\xb5\x2f\xfd\x04\x01"};
    AUTO(folder_close) int fd = memfd_create("layer", MFD_CLOEXEC);
    AUTO(layer_stream_destroy) struct layer_stream *stream = layer_stream_create(fd);
    struct bytes bytes;
    enum err err = ERR_OK;

    if (size == 0) {
        return 0;
    }
    CHECK(folder_write_all(fd, bytes_of_string(headers[base[0] % 3])) == ERR_OK);
    CHECK(folder_write_all(fd, bytes_of(base + 1, size - 1)) == ERR_OK);
    CHECK(lseek(fd, 0, SEEK_SET) == 0);
    for (int i = 0; i < READS_MAX && err == ERR_OK; i++) {
        err = layer_stream_read(stream, &bytes, NULL);
    }
    CHECK(err == ERR_OK || err == ERR_CORRUPT);
    return 0;
}
