/* SPDX-License-Identifier: Apache-2.0 */
/* Passes an archive from the decompressor to the unpacker, and checks the messages of both. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/host/openat2_linux.h"
#include "agent/images/children/unpack_child_linux.h"
#include "agent/images/children/unpack_proxy_linux.h"
#include "agent/images/content/digest_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/images/unpack_linux.h"
#include "base/auto.h"
#include "base/try.h"

enum { TAR_BLOCK = 512, ENTRY_COST = 4096 /* An inode and a partly used block. */ };

struct relay {
    struct unpack_job *job;
    const struct unpack_peer *decompressor, *unpacker;
    int root;             /* The job's directory; -1 in a dry run. */
    struct digest digest; /* Of all that the unpacker has seen. */
    uint64_t entries, marks;
    bool has_ended;
    struct error *error;
};

static void relay_deinit(struct relay *relay)
{
    folder_close(&relay->root);
    digest_deinit(&relay->digest);
}

static enum err fail_layer(const struct relay *relay, enum err err)
{
    if (err != ERR_OK) {
        error_prefix(relay->error, "layer");
    }
    return err;
}

static enum err report_progress(const struct relay *relay, uint64_t bytes)
{
    const struct unpack_progress *progress = relay->job->progress;

    return progress == NULL
               ? ERR_OK
               : fail_layer(relay, progress->on_writing(progress->data, bytes, relay->error));
}

/* The writer of a pipe, such as `docker save`, may take any time. A file is always readable. */
static bool is_pipe_empty(int fd)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) == 0;
}

static enum err await_message(
    const struct relay *relay, const struct unpack_peer *peer, struct child_message *out_message)
{
    uint64_t silent_ms = 0;
    enum err err;

    while ((err = image_child_receive(&peer->child, &silent_ms, out_message, relay->error)) ==
           ERR_TIMEOUT) {
        if (peer == relay->decompressor && is_pipe_empty(relay->job->fd)) {
            silent_ms = 0;
        }
        TRY(report_progress(relay, 0));
    }
    return err;
}

static enum err send_number(
    const struct relay *relay, const struct unpack_peer *peer, uint8_t type, uint32_t number)
{
    uint8_t content[UNPACK_CHILD_NUMBER_SIZE];

    bytes_put_u32(content, number);
    return image_child_send(&peer->child, type, bytes_of(content, sizeof content), relay->error);
}

static enum err refuse(const struct relay *relay, const struct unpack_peer *peer)
{
    return image_child_refuse(&peer->child, relay->error);
}

/* The copy is hashed, because the decompressor can still change its own block. */
static enum err relay_block(struct relay *relay)
{
    const struct unpack_peer *source = relay->decompressor;
    struct child_message message;
    uint32_t size;

    TRY(await_message(relay, source, &message));
    if (message.type != UNPACK_CHILD_BLOCK) {
        TRY(fail_layer(relay, image_child_read_result(&source->child, &message, relay->error)));
        relay->has_ended = true;
        return send_number(relay, relay->unpacker, UNPACK_CHILD_BLOCK, 0);
    }
    size = message.size == UNPACK_CHILD_NUMBER_SIZE ? bytes_get_u32(message.content) : 0;
    if (size == 0 || size > UNPACK_CHILD_BLOCK_SIZE) {
        return refuse(relay, source);
    }
    if (relay->digest.size + size > UNPACK_SIZE_MAX) {
        return error_set(
            relay->error, ERR_TOO_BIG, "layer: the archive exceeds " UNPACK_SIZE_LIMIT);
    }
    memcpy(relay->unpacker->block, source->block, size);
    TRY(send_number(relay, source, UNPACK_CHILD_NEXT, 0));
    digest_update(&relay->digest, bytes_of(relay->unpacker->block, size));
    TRY(report_progress(relay, size));
    return send_number(relay, relay->unpacker, UNPACK_CHILD_BLOCK, size);
}

/* Each entry has a header of its own. The last one may be incomplete. */
static uint64_t entries_max(const struct relay *relay)
{
    return (relay->digest.size + TAR_BLOCK - 1) / TAR_BLOCK;
}

static enum err serve_next(struct relay *relay, struct bytes content)
{
    uint64_t entries;

    if (content.size != UNPACK_CHILD_NUMBER_SIZE || relay->has_ended) {
        return refuse(relay, relay->unpacker);
    }
    entries = bytes_get_u32(content.base);
    if (entries < relay->entries || entries > entries_max(relay)) {
        return refuse(relay, relay->unpacker);
    }
    if (entries > relay->entries) {
        TRY(report_progress(relay, (entries - relay->entries) * ENTRY_COST));
    }
    relay->entries = entries;
    return relay_block(relay);
}

/* Returns 0 or an errno value. The child may be renaming directories meanwhile. */
static int mark_opaque(int root, const char *path)
{
    struct open_how how = {.flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
        .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV};
    AUTO(folder_close) int fd = openat2_retrying(root, path, &how);

    return fd >= 0 && fsetxattr(fd, "trusted.overlay.opaque", "y", 1, 0) == 0 ? 0 : errno;
}

static enum err serve_opaque(struct relay *relay, struct bytes content)
{
    char path[FOLDER_PATH_MAX];

    if (relay->root < 0 || ++relay->marks > entries_max(relay) || content.size >= sizeof path ||
        memchr(content.base, '\0', content.size) != NULL) {
        return refuse(relay, relay->unpacker);
    }
    memcpy(path, content.base, content.size);
    path[content.size] = '\0';
    TRY(report_progress(relay, 0));
    return send_number(
        relay, relay->unpacker, UNPACK_CHILD_MARKED, (uint32_t)mark_opaque(relay->root, path));
}

/* LOWER cannot be taken back, so a lower layer that takes over the child cannot hide its use. */
static enum err serve(struct relay *relay, uint8_t type, struct bytes content)
{
    if (type == UNPACK_CHILD_NEXT) {
        return serve_next(relay, content);
    }
    if (type == UNPACK_CHILD_OPAQUE) {
        return serve_opaque(relay, content);
    }
    if (type != UNPACK_CHILD_LOWER || relay->job->uses_lower) {
        return refuse(relay, relay->unpacker);
    }
    relay->job->uses_lower = true;
    return ERR_OK;
}

static enum err finish(struct relay *relay, const struct child_message *result)
{
    TRY(image_child_read_result(&relay->unpacker->child, result, relay->error));
    if (!relay->has_ended) {
        return refuse(relay, relay->unpacker);
    }
    if (relay->job->diff_id != NULL) {
        return digest_verify(&relay->digest, relay->job->diff_id, relay->error);
    }
    return relay->digest.size > 0 ? ERR_OK
                                  : error_set(relay->error, ERR_CORRUPT, "the file is empty");
}

enum err unpack_proxy_relay(struct unpack_job *job, const struct unpack_peer *decompressor,
    const struct unpack_peer *unpacker, struct error *error)
{
    AUTO(relay_deinit)
    struct relay relay = {
        .job = job, .decompressor = decompressor, .unpacker = unpacker, .root = -1, .error = error};
    struct child_message message;

    if (job->dir != NULL) {
        relay.root = open(job->dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (relay.root < 0) {
            return folder_fail(error, "open", job->dir);
        }
    }
    for (;;) {
        TRY(await_message(&relay, unpacker, &message));
        if (message.type == IMAGE_CHILD_RESULT) {
            return finish(&relay, &message);
        }
        TRY(serve(&relay, message.type, bytes_of(message.content, message.size)));
    }
}
