/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/log/since_file.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "base/try.h"
#include "security/note.h"
#include "server/config/key_file.h"

static enum err add(struct since_file *file, struct bytes note)
{
    struct checkpoint checkpoint;
    struct checkpoint *list;

    if (checkpoint_decode(note, &checkpoint) != ERR_OK) {
        return ERR_OK;
    }
    if ((file->count & (file->count - 1)) == 0) { /* Double the capacity at each power of two. */
        list = realloc(file->list, (file->count == 0 ? 1 : 2 * file->count) * sizeof *list);
        if (list == NULL) {
            return ERR_NO_MEMORY;
        }
        file->list = list;
    }
    file->list[file->count++] = checkpoint;
    file->last = note;
    return ERR_OK;
}

static int compare_sizes(const void *a, const void *b)
{
    uint64_t left = ((const struct checkpoint *)a)->size;
    uint64_t right = ((const struct checkpoint *)b)->size;

    return (left > right) - (left < right);
}

enum err since_file_read_text(const char *path, struct buffer *out_text, struct error *error)
{
    AUTO(env_posix_destroy) struct env *env = NULL;

    TRY(env_posix_create(&env));
    TRY(key_file_read(env, path, out_text, error));
    /* A whole signature ends with base64 padding. One that a crash cut short stays incomplete. */
    return out_text->size > 0 && out_text->base[out_text->size - 1] == '='
               ? buffer_append(out_text, "\n", 1)
               : ERR_OK;
}

enum err since_file_read(const char *path, struct since_file *out_file, struct error *error)
{
    struct bytes rest, note;
    enum err err;

    *out_file = (struct since_file){.text.size_max = SINCE_FILE_SIZE_MAX};
    err = since_file_read_text(path, &out_file->text, error);
    rest = buffer_bytes(&out_file->text);
    while (err == ERR_OK && note_next(&rest, &note)) {
        err = add(out_file, note);
    }
    if (err == ERR_OK && out_file->count == 0) {
        return error_set(error, ERR_INVALID, "%s is not a checkpoint", path);
    }
    if (err != ERR_OK) {
        return error->code != ERR_OK ? err : error_set(error, err, "%s", err_text(err));
    }
    qsort(out_file->list, out_file->count, sizeof *out_file->list, compare_sizes);
    return ERR_OK;
}

void since_file_deinit(struct since_file *file)
{
    buffer_deinit(&file->text);
    free(file->list);
    *file = (struct since_file){0};
}
