/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/last_words_linux.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/stream/output_lines.h"
#include "base/auto.h"
#include "base/utf8.h"

enum { PIECE_MAX = 16 << 10 }; /* Of a file of output: times and tags stand there, too. */

enum err last_words_make(const char *bundle, char out_path[FOLDER_PATH_MAX], struct error *error)
{
    AUTO(folder_close) int file = -1;
    enum err err = folder_path(out_path, error, "%s/message", bundle);

    if (err != ERR_OK) {
        return err;
    }
    file = open(out_path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0666);
    return file >= 0 && fchmod(file, 0666) == 0 ? ERR_OK : folder_fail(error, "making", out_path);
}

static void set_text(struct bytes text, char out_text[RUNTIME_MESSAGE_MAX])
{
    out_text[utf8_mend(text, out_text, RUNTIME_MESSAGE_MAX - 1)] = '\0';
}

void last_words_read(const char *bundle, char out_text[RUNTIME_MESSAGE_MAX])
{
    char path[FOLDER_PATH_MAX];
    uint8_t text[RUNTIME_MESSAGE_MAX - 1];
    struct error ignored;
    AUTO(folder_close) int file = -1;
    ssize_t size = -1;

    if (folder_path(path, &ignored, "%s/message", bundle) == ERR_OK) {
        file = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    }
    if (file >= 0) {
        off_t excess = lseek(file, 0, SEEK_END) - (off_t)sizeof text;

        size = pread(file, text, sizeof text, excess > 0 ? excess : 0);
    }
    set_text(bytes_of(text, size < 0 ? 0 : (size_t)size), out_text);
}

/* The last lines, as many bytes and lines as are shown. */
static struct bytes end_of(struct bytes text)
{
    size_t lines = 0;
    size_t at = text.size;

    while (at > 0 && text.size - at < LAST_WORDS_OUTPUT_MAX) {
        if (text.base[at - 1] == '\n' && at < text.size && ++lines == LAST_WORDS_LINES_MAX) {
            break;
        }
        at--;
    }
    while (at < text.size && (text.base[at] & 0xc0) == 0x80) {
        at++; /* The middle of a letter. */
    }
    return bytes_of(text.base + at, text.size - at);
}

void last_words_read_output(const char *log_path, char out_text[RUNTIME_MESSAGE_MAX])
{
    static const struct output_filter everything;
    AUTO(folder_close) int file = open(log_path, O_RDONLY | O_CLOEXEC);
    AUTO(buffer_deinit) struct buffer text = {0};
    uint8_t piece[PIECE_MAX];
    struct bytes rest;
    struct output_lines lines;
    struct stat about;
    ssize_t size = -1;
    size_t used;
    off_t at = 0;

    buffer_init(&text, PIECE_MAX);
    if (file >= 0 && fstat(file, &about) == 0) {
        at = about.st_size > PIECE_MAX ? about.st_size - PIECE_MAX : 0;
        size = pread(file, piece, sizeof piece, at);
    }
    rest = bytes_of(piece, size < 0 ? 0 : (size_t)size);
    if (at > 0 && rest.size > 0) { /* It begins in the middle of a line. */
        const uint8_t *end = memchr(rest.base, '\n', rest.size);
        size_t skipped = end == NULL ? rest.size : (size_t)(end + 1 - rest.base);
        rest = bytes_of(rest.base + skipped, rest.size - skipped);
    }
    output_lines_init(&lines, &everything);
    if (output_lines_decode(&lines, rest, &text, &used) != ERR_OK) {
        buffer_clear(&text);
    }
    set_text(text.size == 0 ? bytes_of(NULL, 0) : end_of(buffer_bytes(&text)), out_text);
}
