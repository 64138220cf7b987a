/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/kubectl/memory_file_linux.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/try.h"

enum { CHUNK_SIZE = 16 << 10 };

enum err memory_file_create(struct bytes content, int *out_file)
{
    int file = memfd_create("reckon", MFD_CLOEXEC);

    if (file < 0) {
        return err_from_errno(errno);
    }
    for (size_t done = 0; done < content.size;) {
        ssize_t count = pwrite(file, content.base + done, content.size - done, (off_t)done);

        if (count < 0) {
            enum err err = err_from_errno(errno);

            memory_file_close(&file);
            return err;
        }
        done += (size_t)count;
    }
    *out_file = file;
    return ERR_OK;
}

enum err memory_file_read(int file, struct buffer *out)
{
    uint8_t chunk[CHUNK_SIZE];
    off_t offset = 0;
    ssize_t count;

    while ((count = pread(file, chunk, sizeof chunk, offset)) > 0) {
        TRY(buffer_append(out, chunk, (size_t)count));
        offset += count;
    }
    return count == 0 ? ERR_OK : err_from_errno(errno);
}

void memory_file_close(int *file)
{
    if (*file >= 0) {
        (void)close(*file);
    }
    *file = -1;
}
