/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/unpack_linux_impl.h"

#include "base/auto.h"
#include "base/try.h"

enum { TAR_BLOCK = 512 };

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
        input->host->read(input->host->data, input->entries, &bytes, &input->failure) != ERR_OK) {
        return -1;
    }
    /* Many archives lack their last padding and the trailer, because Go's reader accepts that. */
    if (bytes.size == 0) {
        input->has_ended = true;
        *out_base = trailer;
        return (ssize_t)(sizeof trailer - 1 - (input->size + TAR_BLOCK - 1) % TAR_BLOCK);
    }
    input->size += bytes.size;
    *out_base = bytes.base;
    return (ssize_t)bytes.size;
}

enum err unpack_input_init(
    struct unpack_input *input, const struct unpack_host *host, struct error *error)
{
    *input = (struct unpack_input){.tar = archive_read_new(), .host = host};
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
    return ERR_OK;
}

enum err unpack_input_fail(const struct unpack_input *input, struct error *error)
{
    const char *why = archive_error_string(input->tar);

    if (input->failure.code != ERR_OK) {
        return error_set(error, input->failure.code, "layer: %s", input->failure.text);
    }
    return error_set(error, ERR_CORRUPT, "layer: %s", why == NULL ? "damaged" : why);
}

enum err unpack_input_finish(struct unpack_input *input, struct error *error)
{
    const void *base;

    while (!input->has_ended) {
        if (on_data_wanted(input->tar, input, &base) < 0) {
            return unpack_input_fail(input, error);
        }
    }
    return ERR_OK;
}

enum err unpack_dry_run(const struct unpack_host *host, struct error *error)
{
    AUTO(unpack_input_deinit) struct unpack_input input = {0};
    struct archive_entry *entry = NULL;

    TRY(unpack_input_init(&input, host, error));
    do {
        TRY(unpack_input_next(&input, &entry, error));
    } while (entry != NULL);
    return unpack_input_finish(&input, error);
}
