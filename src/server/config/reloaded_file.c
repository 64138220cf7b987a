/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/reloaded_file.h"

#include "base/auto.h"
#include "base/trace.h"
#include "security/pki.h"
#include "server/data_dir.h"

enum err reloaded_file_read(struct reloaded_file *file, struct env *env, const char *path,
    size_t size_max, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer text = {.size_max = size_max};
    const struct buffer old = file->text;
    struct error cause = {0};
    enum err err = data_dir_read_path(env, path, &text, &cause);

    if (file->is_loaded && reloaded_file_keeps_old(err, &cause, &file->is_stale)) {
        return ERR_OK;
    }
    if (err != ERR_OK) {
        return error_set(error, err, "%s", cause.text);
    }
    file->is_loaded = true;
    file->text = text;
    text = old;
    return ERR_OK;
}

void reloaded_file_deinit(struct reloaded_file *file)
{
    pki_secret_deinit(&file->text);
    *file = (struct reloaded_file){0};
}

bool reloaded_file_keeps_old(enum err err, const struct error *cause, bool *is_stale)
{
    const bool is_unreadable = err == ERR_FORBIDDEN || err == ERR_NOT_FOUND || err == ERR_IO;

    if (is_unreadable && !*is_stale) {
        trace(TRACE_WARNING, "config", "%s; its last contents stay in use", cause->text);
    }
    *is_stale = is_unreadable;
    return is_unreadable;
}
