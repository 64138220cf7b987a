/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/sources/image_archives_linux.h"

#include <stdio.h>
#include <sys/stat.h>

#include "agent/images/import_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"

enum { RECORD_MAX = 1 << 20, ARENA_MAX = 64 << 20, STAMP_SIZE = 80 };

struct pass {
    const struct image_archives_options *options;
    struct image_store *store;
    char records[FOLDER_PATH_MAX];
};

static bool has_image(struct image_store *store, struct bytes name)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct image_record record;
    struct reference reference;
    struct error ignored;

    return reference_parse(name, &reference, &ignored) == ERR_OK &&
           image_store_find(store, &reference, &arena, &record, &ignored) == ERR_OK;
}

static bool is_imported(const struct pass *pass, const char *record_path, const char *stamp)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = RECORD_MAX};
    struct bytes rest, line;
    struct error ignored;
    bool is_there = folder_read(record_path, &text, &ignored) == ERR_OK;

    rest = buffer_bytes(&text);
    is_there = is_there && text_next(&rest, '\n', &line) && text_is(line, stamp);
    while (is_there && text_next(&rest, '\n', &line)) {
        is_there = has_image(pass->store, line);
    }
    return is_there;
}

static void on_imported(void *data, const char *name, const char *image_id)
{
    trace(TRACE_INFO, "images", "imported %s as %s", name, image_id);
    if (buffer_append(data, "\n", 1) == ERR_OK) {
        (void)!buffer_append(data, name, strlen(name)); /* RECORD_MAX fits all names. */
    }
}

static enum err import(const struct pass *pass, const char *name, struct error *error)
{
    AUTO(buffer_deinit) struct buffer record = {.size_max = RECORD_MAX};
    char path[FOLDER_PATH_MAX], record_path[FOLDER_PATH_MAX], stamp[STAMP_SIZE];
    struct stat status;

    TRY(folder_path(path, error, "%s/%s", pass->options->dir, name));
    TRY(folder_path(record_path, error, "%s/%s", pass->records, name));
    if (stat(path, &status) != 0) {
        return folder_fail(error, "open", path);
    }
    snprintf(stamp, sizeof stamp, "%lld %lld.%09ld", (long long)status.st_size,
        (long long)status.st_mtim.tv_sec, status.st_mtim.tv_nsec);
    if (is_imported(pass, record_path, stamp)) {
        return ERR_OK;
    }
    if (buffer_append(&record, stamp, strlen(stamp)) != ERR_OK) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    TRY(import_archive(
        pass->store, path, NULL, pass->options->wall_ms, on_imported, &record, error));
    return folder_write(record_path, buffer_bytes(&record), 0600, false, error);
}

static void on_name(void *data, const char *name)
{
    const struct pass *pass = data;
    struct error error = {0};

    if (import(pass, name, &error) != ERR_OK) {
        error_prefix(&error, "cannot import the image archive %s", name);
        pass->options->on_failed(pass->options->data, &error);
    }
}

static enum err run_pass(struct pass *pass, struct error *error)
{
    char images[FOLDER_PATH_MAX];

    TRY(folder_path(images, error, "%s/images", pass->options->data_dir));
    TRY(folder_path(pass->records, error, "%s/archives", images));
    TRY(folder_make(pass->records, error));
    TRY(image_store_create(images, &pass->store, error));
    return folder_list(pass->options->dir, on_name, pass, error);
}

enum err image_archives_import(const struct image_archives_options *options, struct error *error)
{
    struct pass pass = {.options = options};
    enum err err = run_pass(&pass, error);

    image_store_destroy(&pass.store);
    error_prefix(error, "--image-archives");
    return err;
}
