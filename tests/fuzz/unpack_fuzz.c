/* SPDX-License-Identifier: Apache-2.0 */
/* Image layers are unpacked on top of each other, and none changes anything outside its directory.
 * Each part is a tar entry (fuzz_input.h), "!" and raw bytes, or "=" to begin the next layer. */
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "support/fuzzing/fuzz_input.h"
#include "support/fuzzing/fuzz_sandbox.h"
#include "support/fuzzing/fuzz_unpack.h"

#define LAYERS FUZZ_SCRATCH "/layers"
#define OUTSIDE FUZZ_SCRATCH "/layers/outside"

enum { LAYERS_MAX = 3, ENTRIES_MAX = 64, WRITTEN_MAX = 1 << 20, ARCHIVE_MAX = 64 << 20 };

int LLVMFuzzerInitialize(int *count, char ***arguments);
int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerInitialize(int *count, char ***arguments)
{
    fuzz_sandbox_enter(*count, *arguments);
    return 0;
}

static enum err on_writing(void *data, uint64_t bytes, struct error *error)
{
    uint64_t *written = data;

    *written += bytes;
    return *written > WRITTEN_MAX ? error_set(error, ERR_NO_SPACE, "full") : ERR_OK;
}

/* Return a file with the archive of the next layer. */
static int make_archive(struct bytes *rest)
{
    AUTO(buffer_deinit) struct buffer archive = {.size_max = ARCHIVE_MAX};
    int fd = memfd_create("layer", MFD_CLOEXEC);
    struct bytes part;

    for (int i = 0; i < ENTRIES_MAX && fuzz_input_next(rest, &part); i++) {
        struct bytes raw = part;
        uint8_t first = fuzz_input_byte(&raw);

        if (first == '=') {
            break;
        }
        if (first == '!') {
            CHECK(buffer_append(&archive, raw.base, raw.size) == ERR_OK);
        } else {
            fuzz_input_tar_entry(part, &archive);
        }
    }
    CHECK(folder_write_all(fd, buffer_bytes(&archive)) == ERR_OK);
    CHECK(lseek(fd, 0, SEEK_SET) == 0);
    return fd;
}

/* With an old modification time, a write shows however coarse the clock is. */
static struct stat mark(const char *path)
{
    static const struct timespec old[2] = {{.tv_sec = 1234567}, {.tv_sec = 1234567}};
    struct stat status;

    CHECK(utimensat(AT_FDCWD, path, old, 0) == 0);
    CHECK(lstat(path, &status) == 0);
    return status;
}

static void check_unchanged(const char *path, const struct stat *before)
{
    struct stat now;

    CHECK(lstat(path, &now) == 0);
    CHECK(now.st_ino == before->st_ino && now.st_nlink == before->st_nlink);
    CHECK(now.st_mode == before->st_mode && now.st_uid == before->st_uid);
    CHECK(now.st_mtime == before->st_mtime);
}

static void unpack(int fd, size_t place)
{
    static const char *const dirs[LAYERS_MAX] = {LAYERS "/0", LAYERS "/1", LAYERS "/2"};
    static const char *const watched[] = {FUZZ_SCRATCH, LAYERS, OUTSIDE, LAYERS "/0"};
    const size_t count = sizeof watched / sizeof watched[0] - (place == 0);
    struct stat before[sizeof watched / sizeof watched[0]];
    uint64_t written = 0;
    const struct unpack_progress progress = {.on_writing = on_writing, .data = &written};
    struct unpack_job job = {.fd = fd,
        .dir = dirs[place],
        .diff_id = "",
        .lower = dirs,
        .lower_count = place,
        .progress = &progress};
    struct error error = {0};

    CHECK(folder_make(job.dir, &error) == ERR_OK);
    for (size_t i = 0; i < count; i++) {
        before[i] = mark(watched[i]);
    }
    if (fuzz_unpack(&job, &error) != ERR_OK) {
        CHECK(error.text[0] != '\0');
    }
    for (size_t i = 0; i < count; i++) {
        check_unchanged(watched[i], &before[i]);
    }
    written = 0;
    CHECK(lseek(fd, 0, SEEK_SET) == 0);
    job.dir = NULL;
    (void)!fuzz_unpack(&job, &error);
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    struct bytes rest = bytes_of(base, size);
    struct error error = {0};

    CHECK(folder_make(LAYERS, &error) == ERR_OK);
    CHECK(folder_write(OUTSIDE, bytes_of_string("x"), 0600, false, &error) == ERR_OK);
    for (size_t place = 0; place < LAYERS_MAX && rest.size > 0; place++) {
        AUTO(folder_close) int fd = make_archive(&rest);

        unpack(fd, place);
    }
    CHECK(folder_remove(LAYERS, &error) == ERR_OK);
    return 0;
}
