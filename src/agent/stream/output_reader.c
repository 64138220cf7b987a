/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/output_reader.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/text.h"

enum { SUFFIX_MAX = 64, TEXT_MAX = 512 << 10 };

/* The rotated files of the attempt, oldest first. */
struct files {
    char prefix[24]; /* "3.log" */
    char suffixes[OUTPUT_READER_FILES_MAX][SUFFIX_MAX];
    size_t count;
    bool has_newest; /* The one without a suffix is there. */
};

/*
 *   READING ─▶ TELLING ─▶ READING ─▶ WAITING ─▶ READING ─▶ ENDED
 */
enum phase { READING, TELLING, WAITING, ENDED };

struct output_reader {
    struct output_reader_options options;
    char folder[OUTPUT_READER_PATH_MAX];
    enum phase phase;
    struct output_lines lines;
    struct buffer text;
    struct env_watch *watch;
    bool has_changed;  /* Something was written since the last read began. */
    bool is_finishing; /* Nothing will be written any more. */
    bool is_doomed;    /* Destroyed; waits for its job. */
    bool is_inside;    /* A callback runs. */
    /* The job's, while it runs. */
    struct env_job job;
    bool is_last;  /* It was begun when nothing was written any more. */
    bool has_file; /* One was opened. */
    struct env_file *file;
    char suffix[SUFFIX_MAX]; /* Of the open file; "": the newest, as far as is known. */
    char newest[SUFFIX_MAX]; /* The newest suffix when it was opened. */
    uint64_t offset;
    struct buffer raw;
    bool is_at_end;
    struct error error;
};

/* -- On the worker: files ---------------------------------------------------------------------- */

static void add_file(void *data, const char *name)
{
    struct files *files = data;
    size_t size = strlen(files->prefix);

    if (strncmp(name, files->prefix, size) != 0) {
        return;
    }
    if (name[size] == '\0') {
        files->has_newest = true;
    } else if (name[size] == '.' && strlen(name + size + 1) < SUFFIX_MAX && name[size + 1] != 0) {
        if (files->count == OUTPUT_READER_FILES_MAX) {
            memmove(files->suffixes[0], files->suffixes[1],
                sizeof files->suffixes - sizeof files->suffixes[0]);
            files->count--;
        }
        snprintf(files->suffixes[files->count++], SUFFIX_MAX, "%s", name + size + 1);
    }
}

static enum err list_files(struct output_reader *reader, struct files *out_files)
{
    enum err err;

    memset(out_files, 0, sizeof *out_files);
    snprintf(out_files->prefix, sizeof out_files->prefix, "%u.log", reader->options.attempt);
    err = env_dir_list(reader->options.env, reader->folder, add_file, out_files);
    if (err == ERR_OK && out_files->count == 0 && !out_files->has_newest) {
        err = ERR_NOT_FOUND;
    }
    return err == ERR_OK ? err : error_set(&reader->error, err, "container log: %s", err_text(err));
}

/* The first suffix behind `suffix`; NULL: none. */
static const char *file_behind(const struct files *files, const char *suffix)
{
    for (size_t i = 0; i < files->count; i++) {
        if (strcmp(files->suffixes[i], suffix) > 0) {
            return files->suffixes[i];
        }
    }
    return NULL;
}

/* Open the file of that suffix, at its beginning. */
static enum err open_file(
    struct output_reader *reader, const struct files *files, const char *suffix)
{
    char path[OUTPUT_READER_PATH_MAX + SUFFIX_MAX + 32];

    env_file_close(&reader->file);
    snprintf(path, sizeof path, "%s/%s%s%s", reader->folder, files->prefix,
        suffix[0] == '\0' ? "" : ".", suffix);
    snprintf(reader->suffix, sizeof reader->suffix, "%s", suffix);
    snprintf(reader->newest, sizeof reader->newest, "%s",
        files->count == 0 ? "" : files->suffixes[files->count - 1]);
    reader->offset = 0;
    return env_file_open(
        reader->options.env, path, ENV_FILE_READ_ONLY, &reader->file, &reader->error);
}

/* Look for the beginning of the last lines in the open file; false where it stands before it. */
static enum err find_tail(
    struct output_reader *reader, struct output_tail *tail, bool *out_is_found)
{
    uint64_t end = 0;
    enum err err = env_file_size(reader->file, &end);

    *out_is_found = false;
    while (err == ERR_OK && end > 0 && !*out_is_found) {
        uint64_t begin = end > OUTPUT_READER_PIECE ? end - OUTPUT_READER_PIECE : 0;
        size_t size = 0;
        size_t at = 0;
        buffer_clear(&reader->raw);
        err = env_file_read(reader->file, begin, buffer_reserve(&reader->raw, OUTPUT_READER_PIECE),
            (size_t)(end - begin), &size);
        if (err == ERR_OK) {
            *out_is_found =
                output_tail_find(tail, bytes_of(reader->raw.base, size), begin == 0, &at);
            end = begin + at;
        }
    }
    reader->offset = end;
    return err;
}

/* Open the file where the wanted output begins. */
static enum err open_first(struct output_reader *reader)
{
    struct output_tail tail = {.left = reader->options.tail_lines,
        .hides_stdout = reader->options.filter.hides_stdout,
        .hides_stderr = reader->options.filter.hides_stderr};
    struct files files;
    enum err err = list_files(reader, &files);
    bool is_found = false;
    size_t at;

    if (err != ERR_OK) {
        return err;
    }
    reader->has_file = true;
    if (!reader->options.has_tail) {
        return open_file(reader, &files, files.count > 0 ? files.suffixes[0] : "");
    }
    for (at = files.has_newest ? files.count : files.count - 1;; at--) {
        err = open_file(reader, &files, at < files.count ? files.suffixes[at] : "");
        if (err == ERR_OK) {
            err = find_tail(reader, &tail, &is_found);
        }
        if (err != ERR_OK || is_found || at == 0) {
            return err;
        }
    }
}

/* The open file was read to its end: is there one behind it? Once there is, conmon writes to that
 * one, and what came to the open one meanwhile is read first. */
static enum err open_next(struct output_reader *reader, bool *is_closed, bool *out_has_next)
{
    struct files files;
    const char *next;
    enum err err = list_files(reader, &files);

    *out_has_next = false;
    if (err == ERR_NOT_FOUND) { /* All was removed with the pod: what is open is the last. */
        reader->error = (struct error){0};
        return ERR_OK;
    }
    if (err != ERR_OK) {
        return err;
    }
    if (reader->suffix[0] == '\0') {
        next = file_behind(&files, reader->newest);
        if (next == NULL) {
            return ERR_OK;
        }
        snprintf(reader->suffix, sizeof reader->suffix, "%s", next); /* It was renamed. */
    }
    next = file_behind(&files, reader->suffix);
    if (next == NULL && !files.has_newest) {
        return ERR_OK;
    }
    *out_has_next = true;
    if (!*is_closed) {
        *is_closed = true;
        return ERR_OK;
    }
    *is_closed = false;
    return open_file(reader, &files, next == NULL ? "" : next);
}

static enum err read_piece(struct output_reader *reader)
{
    uint8_t *base = buffer_reserve(&reader->raw, OUTPUT_READER_PIECE);
    bool is_closed = false;
    bool has_next = true;
    size_t size = 0;
    enum err err = base == NULL ? ERR_NO_MEMORY : ERR_OK;

    while (err == ERR_OK && has_next) {
        err = env_file_read(reader->file, reader->offset, base, OUTPUT_READER_PIECE, &size);
        if (err != ERR_OK || size > 0) {
            break;
        }
        err = open_next(reader, &is_closed, &has_next);
    }
    reader->offset += size;
    reader->is_at_end = size == 0;
    buffer_commit(&reader->raw, size);
    return err;
}

static void run_read(struct env_job *job)
{
    struct output_reader *reader = LIST_ITEM(job, struct output_reader, job);
    size_t kept = reader->raw.size; /* The beginning of a line. */
    enum err err = ERR_OK;

    if (!reader->has_file) {
        CHECK(kept == 0);
        err = buffer_reserve(&reader->raw, OUTPUT_READER_PIECE) == NULL ? ERR_NO_MEMORY
                                                                        : open_first(reader);
        buffer_clear(&reader->raw);
    }
    if (err == ERR_OK) {
        err = read_piece(reader);
    }
    if (err != ERR_OK && reader->error.code == ERR_OK) {
        error_set(&reader->error, err, "cannot read the container log: %s", err_text(err));
    }
}

/* -- On the loop ------------------------------------------------------------------------------- */

static void release(struct output_reader *reader)
{
    env_file_close(&reader->file);
    buffer_deinit(&reader->raw);
    buffer_deinit(&reader->text);
    free(reader);
}

static void read_on(struct output_reader *reader)
{
    reader->phase = READING;
    reader->has_changed = false;
    reader->is_last = reader->is_finishing;
    env_worker_submit(reader->options.worker, &reader->job);
}

/* A callback has returned, in which the reader may have been destroyed. */
static void leave(struct output_reader *reader)
{
    reader->is_inside = false;
    if (reader->is_doomed && reader->phase != READING) {
        release(reader);
    }
}

static void end(struct output_reader *reader, const struct error *error)
{
    struct error told = error == NULL ? (struct error){0} : *error;

    reader->phase = ENDED;
    reader->is_inside = true;
    reader->options.hooks->on_ended(reader->options.data, error == NULL ? NULL : &told);
    leave(reader);
}

/* Tell what was read, or what comes of there being nothing. */
static void on_read_done(struct env_job *job)
{
    struct output_reader *reader = LIST_ITEM(job, struct output_reader, job);
    size_t used = 0;
    enum err err;

    if (reader->is_doomed) {
        release(reader);
        return;
    }
    if (reader->error.code != ERR_OK) {
        end(reader, &reader->error);
        return;
    }
    err = output_lines_decode(&reader->lines, buffer_bytes(&reader->raw), &reader->text, &used);
    if (err != ERR_OK) {
        error_set(&reader->error, err, "cannot decode the container log: %s", err_text(err));
        end(reader, &reader->error);
        return;
    }
    buffer_consume(&reader->raw, used);
    if (reader->text.size > 0) {
        reader->phase = TELLING;
        reader->is_inside = true;
        reader->options.hooks->on_text(reader->options.data, buffer_bytes(&reader->text));
        leave(reader);
        return;
    }
    if (reader->lines.is_done ||
        (reader->is_at_end && (!reader->options.is_following || reader->is_last))) {
        end(reader, NULL);
    } else if (!reader->is_at_end || reader->has_changed || reader->is_finishing) {
        read_on(reader);
    } else {
        reader->phase = WAITING;
    }
}

void output_reader_next(struct output_reader *reader)
{
    CHECK(reader->phase == TELLING);
    buffer_clear(&reader->text);
    read_on(reader);
}

void output_reader_finish(struct output_reader *reader)
{
    reader->is_finishing = true;
    if (reader->phase == WAITING) {
        read_on(reader);
    }
}

static void on_changed(void *data)
{
    struct output_reader *reader = data;

    reader->has_changed = true;
    if (reader->phase == WAITING) {
        read_on(reader);
    }
}

enum err output_reader_create(
    const struct output_reader_options *options, struct output_reader **out_reader)
{
    struct output_reader *reader = calloc(1, sizeof *reader);
    enum err err = ERR_OK;

    if (reader == NULL) {
        return ERR_NO_MEMORY;
    }
    reader->options = *options;
    reader->job.run = run_read;
    reader->job.on_done = on_read_done;
    output_lines_init(&reader->lines, &options->filter);
    if (options->has_tail && !options->is_following) { /* The file may grow during the read. */
        output_lines_limit(&reader->lines, options->tail_lines);
    }
    buffer_init(&reader->raw, OUTPUT_READER_PIECE + OUTPUT_LINE_MAX + 1);
    buffer_init(&reader->text, TEXT_MAX);
    if (snprintf(reader->folder, sizeof reader->folder, "%s", options->folder) >=
        (int)sizeof reader->folder) {
        err = ERR_TOO_BIG;
    }
    if (err == ERR_OK && options->is_following) {
        err = env_watch_create(options->env, reader->folder, on_changed, reader, &reader->watch);
    }
    if (err != ERR_OK) {
        release(reader);
        return err;
    }
    read_on(reader);
    *out_reader = reader;
    return ERR_OK;
}

void output_reader_destroy(struct output_reader **pointer)
{
    struct output_reader *reader = *pointer;

    *pointer = NULL;
    if (reader == NULL) {
        return;
    }
    env_watch_destroy(&reader->watch);
    reader->is_doomed = true;
    if (reader->phase != READING && !reader->is_inside) {
        release(reader);
    }
}
