/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/children/unpack_child_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "agent/c_string.h"
#include "agent/confinement/zygote_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/images/unpack_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/try.h"

enum { BLOCK_FD = CHILD_FIRST_FD, ARENA_MAX = 8 << 20 };

static uint8_t *map_block(int protection)
{
    void *block = mmap(NULL, UNPACK_CHILD_BLOCK_SIZE, protection, MAP_SHARED, BLOCK_FD, 0);

    CHECK(block != MAP_FAILED);
    (void)close(BLOCK_FD);
    return block;
}

static enum err send_number(uint8_t type, uint64_t number)
{
    uint8_t content[UNPACK_CHILD_NUMBER_SIZE];

    bytes_put_u32(content, (uint32_t)number);
    return child_send(CHILD_CHANNEL_FD, type, bytes_of(content, sizeof content), -1);
}

static enum err receive_number(uint8_t type, uint32_t *out_number)
{
    static struct child_message message;

    TRY(child_receive(CHILD_CHANNEL_FD, -1, &message, NULL));
    CHECK(message.type == type);
    *out_number = bytes_get_u32(message.content);
    return ERR_OK;
}

static int report(enum err result, const struct error *error)
{
    return image_child_report(CHILD_CHANNEL_FD, result, error) == ERR_OK ? 0 : 1;
}

/* -- The unpacker ------------------------------------------------------------------------------ */

/* `data` is the shared block. */
static enum err read_block(
    void *data, uint64_t entries, struct bytes *out_bytes, struct error *error)
{
    uint32_t size = 0;

    if (send_number(UNPACK_CHILD_NEXT, entries) != ERR_OK ||
        receive_number(UNPACK_CHILD_BLOCK, &size) != ERR_OK) {
        return error_set(error, ERR_CLOSED, "the agent has closed the channel");
    }
    *out_bytes = bytes_of(data, size);
    return ERR_OK;
}

static int mark_opaque(void *data, const char *path)
{
    uint32_t code = 0;

    (void)data;
    if (child_send(CHILD_CHANNEL_FD, UNPACK_CHILD_OPAQUE, bytes_of_string(path), -1) != ERR_OK ||
        receive_number(UNPACK_CHILD_MARKED, &code) != ERR_OK) {
        return EPIPE;
    }
    return (int)code;
}

static void on_lower_used(void *data)
{
    (void)data;
    CHECK(child_send(CHILD_CHANNEL_FD, UNPACK_CHILD_LOWER, bytes_of_string(""), -1) == ERR_OK);
}

static void on_progress(void *data)
{
    static uint64_t heartbeat_ms;

    (void)data;
    (void)!image_child_keep_alive(CHILD_CHANNEL_FD, &heartbeat_ms); /* The result fails too. */
}

static enum err receive_directories(
    struct arena *arena, struct unpack_child_directories *directories, bool *out_is_layer)
{
    struct child_message message;

    for (;;) {
        const char *path;

        TRY(child_receive(CHILD_CHANNEL_FD, -1, &message, NULL));
        if (message.type == UNPACK_CHILD_START) {
            *out_is_layer = bytes_get_u32(message.content) != 0;
            return ERR_OK;
        }
        path = c_string_of(arena, bytes_of(message.content, message.size));
        CHECK(path != NULL);
        CHECK(directories->count <= MANIFEST_LAYERS_MAX);
        directories->paths[directories->count++].path = path;
    }
}

/* The directories are opened in the new root, where ".." leads nowhere else. */
static enum err unpack(const struct unpack_child_directories *directories, bool is_layer,
    const struct unpack_host *host, struct error *error)
{
    int fds[MANIFEST_LAYERS_MAX];
    struct unpack_below below = {.layers = fds};

    if (directories->count == 0) {
        return unpack_dry_run(host, error);
    }
    for (; below.count + 1 < directories->count; below.count++) {
        const char *path = directories->paths[below.count + 1].path;

        fds[below.count] = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (fds[below.count] < 0) {
            return folder_fail(error, "open", path);
        }
    }
    return unpack_archive(host, directories->paths[0].path, is_layer ? &below : NULL, error);
}

int unpack_child_run(void)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct unpack_host host = {.read = read_block,
        .mark_opaque = mark_opaque,
        .on_lower_used = on_lower_used,
        .on_progress = on_progress,
        .data = map_block(PROT_READ)};
    struct unpack_child_directories directories = {0};
    struct confinement confinement;
    struct error error = {0};
    bool is_layer = false;

    image_child_detach();
    zygote_serve(UNPACK_CHILD_NAME);
    if (receive_directories(&arena, &directories, &is_layer) != ERR_OK) {
        return 1;
    }
    confinement = unpack_child_confinement(&directories);
    image_child_confine(&confinement);
    return report(unpack(&directories, is_layer, &host, &error), &error);
}

/* -- The decompressor -------------------------------------------------------------------------- */

/* NEXT comes as soon as the agent has copied a block, so the next one is decompressed while the
 * unpacker works. */
static enum err decompress(int file, uint8_t *block, struct error *error)
{
    AUTO(layer_stream_destroy) struct layer_stream *stream = layer_stream_create(file);
    struct bytes bytes = {0};
    enum err err = layer_stream_read(stream, &bytes, error);

    while (err == ERR_OK && bytes.size > 0) {
        size_t size = 0;
        uint32_t unused;

        while (err == ERR_OK && bytes.size > 0 && size + bytes.size <= UNPACK_CHILD_BLOCK_SIZE) {
            memcpy(block + size, bytes.base, bytes.size);
            size += bytes.size;
            err = layer_stream_read(stream, &bytes, error);
        }
        TRY(send_number(UNPACK_CHILD_BLOCK, size));
        TRY(receive_number(UNPACK_CHILD_NEXT, &unused));
    }
    return err;
}

int unpack_child_run_decompressor(void)
{
    struct unpack_child_directories none = {0};
    const struct confinement confinement = unpack_child_confinement(&none);
    uint8_t *block = map_block(PROT_READ | PROT_WRITE);
    static struct child_message message;
    int file = -1;

    image_child_confine(&confinement);
    while (child_receive(CHILD_CHANNEL_FD, -1, &message, &file) == ERR_OK) {
        struct error error = {0};
        enum err err;

        CHECK(message.type == UNPACK_CHILD_FILE);
        err = decompress(file, block, &error);
        folder_close(&file);
        if (report(err, &error) != 0) {
            return 1;
        }
    }
    return 0;
}

struct confinement unpack_child_confinement(struct unpack_child_directories *directories)
{
    directories->paths[0].is_writable = true;
    return (struct confinement){.paths = directories->paths,
        .path_count = directories->count,
        .writes_files = directories->count > 0};
}
