/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/host_log_session_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/host/openat2_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/stream/figures_session.h"
#include "api/http/url.h"
#include "base/auto.h"

enum { PIECE = 16 << 10, HEAD_MAX = 256, LISTING_MAX = 16 << 20 };

struct log_session {
    struct session session;
    struct tls_pipe *pipe;
    int file;      /* -1 once everything is sent. */
    uint64_t left; /* Bytes to send, based on the size at open. */
};

/* -- Files ------------------------------------------------------------------------------------- */

static void on_drained(struct session *base)
{
    struct log_session *session = LIST_ITEM(base, struct log_session, session);
    uint8_t piece[PIECE];

    while (session->file >= 0 && !tls_pipe_is_full(session->pipe)) {
        ssize_t size = read(session->file, piece, session->left < PIECE ? session->left : PIECE);
        struct bytes bytes = bytes_of(piece, size > 0 ? (size_t)size : 0);

        if (size <= 0) {
            folder_close(&session->file);
            session->file = -1;
            tls_pipe_end(session->pipe);
            return;
        }
        session->left -= bytes.size;
        tls_pipe_write(session->pipe, &bytes, 1);
    }
}

static void destroy(struct session *base)
{
    struct log_session *session = LIST_ITEM(base, struct log_session, session);

    folder_close(&session->file);
    free(session);
}

static const struct session_ops ops = {
    .on_drained = on_drained, .leave = destroy, .destroy = destroy};

/* Takes `file` on success. */
static enum err send_file(
    struct tls_pipe *pipe, int *file, uint64_t size, struct session **out_session)
{
    struct log_session *session = calloc(1, sizeof *session);
    char head[HEAD_MAX];
    struct bytes bytes;

    if (session == NULL) {
        return ERR_NO_MEMORY;
    }
    *session = (struct log_session){.session.ops = &ops, .pipe = pipe, .file = *file, .left = size};
    *file = -1;
    (void)snprintf(head, sizeof head,
        "HTTP/1.1 200 OK\r\nContent-Type: text/plain; charset=utf-8\r\n"
        "X-Content-Type-Options: nosniff\r\nContent-Length: %llu\r\nConnection: close\r\n\r\n",
        (unsigned long long)size);
    bytes = bytes_of_string(head);
    tls_pipe_write(pipe, &bytes, 1);
    *out_session = &session->session;
    on_drained(&session->session);
    return ERR_OK;
}

/* -- Directories ------------------------------------------------------------------------------- */

struct listing {
    int directory;
    struct buffer text;
    enum err err;
};

static void put(struct listing *listing, const char *text)
{
    if (listing->err == ERR_OK) {
        listing->err = buffer_append(&listing->text, text, strlen(text));
    }
}

/* Append a percent-encoded file name, which needs no further HTML escaping. */
static void put_name(struct listing *listing, const char *name, bool is_directory)
{
    if (listing->err == ERR_OK) {
        listing->err = url_escape(bytes_of_string(name), &listing->text);
    }
    put(listing, is_directory ? "/" : "");
}

static void add_entry(void *data, const char *name)
{
    struct listing *listing = data;
    struct stat status;
    bool is_directory = fstatat(listing->directory, name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
                        S_ISDIR(status.st_mode);

    put(listing, "<a href=\"");
    put_name(listing, name, is_directory);
    put(listing, "\">");
    put_name(listing, name, is_directory);
    put(listing, "</a>\n");
}

static enum err send_listing(const struct session_options *options, int directory,
    struct session **out_session, struct error *error)
{
    struct listing listing = {.directory = directory, .text = {.size_max = LISTING_MAX}};
    char path[64];
    enum err err;

    (void)snprintf(path, sizeof path, "/proc/self/fd/%d/.", directory);
    put(&listing, "<!doctype html>\n<pre>\n");
    err = folder_list(path, add_entry, &listing, error);
    put(&listing, "</pre>\n");
    if (err == ERR_OK) {
        err = listing.err;
    }
    if (err == ERR_OK) {
        err =
            figures_session_create(options, "text/html; charset=utf-8", &listing.text, out_session);
    }
    buffer_deinit(&listing.text);
    return err;
}

enum err host_log_session_create(const struct session_options *options, const char *directory,
    struct session **out_session, struct error *error)
{
    const char *path = options->request->path;
    struct open_how how = {
        .flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS};
    AUTO(folder_close) int root = open(directory == NULL ? "" : directory, O_PATH | O_CLOEXEC);
    AUTO(folder_close)
    int found = root < 0 ? -1 : openat2_retrying(root, path, &how);
    AUTO(folder_close) int file = -1;
    struct stat status;
    enum err err;

    if (found < 0 || fstat(found, &status) != 0) {
        return errno == EXDEV
                   ? error_set(
                         error, ERR_FORBIDDEN, "%.300s points outside the log directory", path)
                   : error_set(error, ERR_NOT_FOUND, "%.300s: %s", path, strerrordesc_np(errno));
    }
    if (!S_ISDIR(status.st_mode) && !S_ISREG(status.st_mode)) {
        return error_set(error, ERR_FORBIDDEN, "%.300s is not a regular file", path);
    }
    file = folder_reopen(found);
    if (file < 0) {
        return folder_fail(error, "open", path);
    }
    err = S_ISDIR(status.st_mode)
              ? send_listing(options, file, out_session, error)
              : send_file(options->pipe, &file, (uint64_t)status.st_size, out_session);
    return err == ERR_OK ? err : error_set(error, err, "%.300s: %s", path, err_text(err));
}
