/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/backup_verify.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/try.h"
#include "cli/recovery/stopped_server.h"
#include "log/archive_lmdb.h"
#include "log/archive_lmdb_env.h"
#include "log/repair/scrubber.h"
#include "server/data_dir.h"

static const struct archive_ops *const ops = &archive_lmdb_ops;

enum err backup_verify_state(struct archive *archive, struct view **out_view, struct error *error)
{
    AUTO(buffer_deinit) struct buffer members = {.size_max = ARCHIVE_CONFIGURATION_MAX};
    struct archive_image image;
    enum err err = ops->image_get(archive, &image, &members);

    if (err == ERR_OK) {
        err = stopped_server_replay(
            (struct past_log){.ops = ops, .archive = archive}, image.index != 0, out_view);
    }
    return err == ERR_OK
               ? err
               : error_set(error, err, "cannot rebuild the latest state: %s", err_text(err));
}

static enum err count_entry(void *data, const struct archive_entry *entry)
{
    *(uint64_t *)data = entry->index + 1;
    return ERR_OK;
}

static enum err verify_entries(struct archive *archive, struct error *error)
{
    const struct past_log log = {.ops = ops, .archive = archive, .skips_body_hashes = true};
    struct archive_floor floor = {0};
    enum err err = ops->get_floor(archive, &floor);
    uint64_t next = floor.index;

    if (err == ERR_OK) {
        err = past_log_read(&log, next, count_entry, &next);
    }
    return err == ERR_OK
               ? err
               : error_set(error, err, "the record of entry %" PRIu64 ": %s", next, err_text(err));
}

enum err backup_verify_records(struct archive *archive, struct error *error)
{
    struct archive_scrub scrub = {0};
    enum err err = ERR_OK;

    TRY(verify_entries(archive, error));
    while (err == ERR_OK && !scrub.is_done) {
        err = ops->scrub(archive, SCRUBBER_STEP, &scrub);
        if (scrub.repaired[0] != '\0') {
            return error_set(error, ERR_CORRUPT, "a record is damaged (%s)", scrub.repaired);
        }
    }
    return err == ERR_OK ? err : error_set(error, err, "the archive's tables: %s", err_text(err));
}

enum err backup_verify_file(struct env *env, const char *path, struct error *error)
{
    AUTO(view_release) struct view *view = NULL;
    struct archive *archive = NULL;
    enum err err = archive_lmdb_create_copy(env, path, &archive);

    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", path, err_text(err));
    }
    err = backup_verify_records(archive, error);
    if (err == ERR_OK) {
        err = backup_verify_state(archive, &view, error);
    }
    ops->close(&archive);
    return err;
}

static enum err verify_read_only(struct env *env, const char *dir, struct error *error)
{
    AUTO(view_release) struct view *view = NULL;
    struct archive *archive = NULL;
    enum err err = ops->open(env, dir, true, &archive, error);

    if (err != ERR_OK) {
        return err == ERR_CORRUPT ? err : ERR_UNSUPPORTED;
    }
    err = verify_entries(archive, error);
    if (err == ERR_OK) {
        err = backup_verify_state(archive, &view, error);
    }
    ops->close(&archive);
    return err;
}

/* An archive can be opened read-only only as the file "archive" of a directory. */
enum err backup_verify_foreign(struct env *env, const char *path, struct error *error)
{
    char dir[PATH_MAX], moved[PATH_MAX + sizeof "/archive"];
    uint32_t number;
    enum err err, verified = ERR_OK;

    env_random(env, &number, sizeof number);
    if (snprintf(dir, sizeof dir, "%s.%08x.tmp", path, number) >= (int)sizeof dir) {
        return error_set(error, ERR_INVALID, "%s: the path is too long", path);
    }
    snprintf(moved, sizeof moved, "%s/archive", dir);
    err = env_dir_make(env, dir);
    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", dir, err_text(err));
    }
    err = data_dir_rename(env, path, moved, error);
    if (err == ERR_OK) {
        verified = verify_read_only(env, dir, error);
        err = data_dir_rename(env, moved, path, error);
    }
    (void)!data_dir_remove(env, dir, NULL);
    TRY(err);
    return verified;
}
