/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/unpack_linux_impl.h"

#include "base/auto.h"

enum { TAR_BLOCK = 512, ENTRY_COST = 4096 /* An inode and a partly used block. */ };

static enum err report_progress(struct unpack_input *input, uint64_t bytes, struct error *error)
{
    const struct unpack_progress *progress = input->progress;

    return progress == NULL ? ERR_OK : progress->on_writing(progress->data, bytes, error);
}

static ssize_t on_data_wanted(struct archive *tar, void *data, const void **out_base)
{
    static const char trailer[3 * TAR_BLOCK];
    struct unpack_input *input = data;
    struct bytes bytes;

    (void)tar;
    if (input->has_ended) {
        return 0;
    }
    if (input->failure.code != ERR_OK ||
        layer_stream_read(input->stream, &bytes, &input->failure) != ERR_OK ||
        report_progress(input, bytes.size, &input->failure) != ERR_OK) {
        return -1;
    }
    /* Many archives lack their last padding and the trailer, because Go's reader accepts that. */
    if (bytes.size == 0) {
        input->has_ended = true;
        *out_base = trailer;
        return (ssize_t)(sizeof trailer - 1 - (input->digest.size + TAR_BLOCK - 1) % TAR_BLOCK);
    }
    digest_update(&input->digest, bytes);
    if (input->digest.size > UNPACK_SIZE_MAX) {
        (void)error_set(&input->failure, ERR_TOO_BIG, "the archive is too large");
        return -1;
    }
    *out_base = bytes.base;
    return (ssize_t)bytes.size;
}

enum err unpack_input_init(
    struct unpack_input *input, int fd, const struct unpack_progress *progress, struct error *error)
{
    *input = (struct unpack_input){
        .tar = archive_read_new(), .stream = layer_stream_create(fd), .progress = progress};
    if (input->tar == NULL) {
        return error_set(error, ERR_NO_MEMORY, "layer: out of memory");
    }
    if (archive_read_support_format_tar(input->tar) != ARCHIVE_OK ||
        archive_read_open(input->tar, input, NULL, on_data_wanted, NULL) != ARCHIVE_OK) {
        return unpack_input_fail(input, error);
    }
    return ERR_OK;
}

void unpack_input_deinit(struct unpack_input *input)
{
    (void)archive_read_free(input->tar);
    layer_stream_destroy(&input->stream);
    digest_deinit(&input->digest);
}

enum err unpack_input_next(
    struct unpack_input *input, struct archive_entry **out_entry, struct error *error)
{
    int code = archive_read_next_header(input->tar, out_entry);

    if (code == ARCHIVE_EOF) {
        *out_entry = NULL;
        return ERR_OK;
    }
    if (code != ARCHIVE_OK && code != ARCHIVE_WARN) {
        return unpack_input_fail(input, error);
    }
    if (input->entries++ == UNPACK_ENTRIES_MAX) {
        return error_set(error, ERR_TOO_BIG, "layer: more than %llu entries",
            (unsigned long long)UNPACK_ENTRIES_MAX);
    }
    return report_progress(input, ENTRY_COST, error);
}

enum err unpack_input_fail(const struct unpack_input *input, struct error *error)
{
    const char *why = archive_error_string(input->tar);

    if (input->failure.code != ERR_OK) {
        return error_set(error, input->failure.code, "layer: %s", input->failure.text);
    }
    return error_set(error, ERR_CORRUPT, "layer: %s", why == NULL ? "damaged" : why);
}

enum err unpack_input_verify(struct unpack_input *input, const char *diff_id, struct error *error)
{
    const void *base;

    while (!input->has_ended) {
        if (on_data_wanted(input->tar, input, &base) < 0) {
            return unpack_input_fail(input, error);
        }
    }
    if (diff_id == NULL) {
        return input->digest.size > 0 ? ERR_OK : error_set(error, ERR_CORRUPT, "the file is empty");
    }
    return digest_verify(&input->digest, diff_id, error);
}

bool unpack_dry_run(int fd, const struct unpack_progress *progress)
{
    AUTO(unpack_input_deinit) struct unpack_input input = {0};
    struct archive_entry *entry = NULL;
    struct error error;
    enum err err = unpack_input_init(&input, fd, progress, &error);

    while (err == ERR_OK && unpack_input_next(&input, &entry, &error) == ERR_OK) {
        if (entry == NULL) {
            return true;
        }
    }
    return false;
}
