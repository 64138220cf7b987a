/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/env_posix_user.h"
#include "log/archive_lmdb_append.h"
#include "log/archive_lmdb_bundle.h"
#include "log/archive_lmdb_catalog.h"
#include "log/archive_lmdb_env.h"
#include "log/archive_lmdb_image.h"
#include "log/archive_lmdb_purge.h"
#include "log/archive_lmdb_read.h"
#include "log/archive_lmdb_shelf.h"
#include "log/archive_lmdb_tree.h"
#include "log/erasure/archive_erasure.h"
#include "log/journal_slot.h"
#include "log/repair/archive_repair.h"
#include "log/repair/lmdb_check.h"
#include "log/retention/archive_split.h"
#include "log/transfer/archive_export.h"

#define PATH_SIZE 4096
#define TABLES 8
#define READERS_MAX 24
#define LOCK_FILE_SIZE 8192 /* More than the table of so many readers takes. */
#define SCRATCH_MAX (16u << 20)

/* -- Opening --------------------------------------------------------------------------------- */

static void archive_lmdb_close(struct archive **archive)
{
    if (*archive == NULL) {
        return;
    }
    if ((*archive)->mdb != NULL) {
        mdb_env_close((*archive)->mdb);
    }
    gate_destroy(&(*archive)->gate);
    gate_destroy(&(*archive)->backups);
    buffer_deinit(&(*archive)->building.rest);
    buffer_deinit(&(*archive)->building.sealed);
    buffer_deinit(&(*archive)->scratch);
    free((*archive)->dir);
    free((*archive)->path);
    free(*archive);
    *archive = NULL;
}

static enum err reopen(struct archive *archive);

/* `path` is LMDB's file, `dir` where the tomes are. */
static enum err create(
    struct env *env, const char *dir, const char *path, struct archive **out_archive)
{
    AUTO(archive_lmdb_close) struct archive *archive = calloc(1, sizeof *archive);

    if (archive == NULL) {
        return ERR_NO_MEMORY;
    }
    archive->env = env;
    archive->reopen = reopen;
    archive->dir = strdup(dir);
    archive->path = strdup(path);
    buffer_init(&archive->building.rest, SCRATCH_MAX);
    buffer_init(&archive->building.sealed, SCRATCH_MAX);
    buffer_init(&archive->scratch, SCRATCH_MAX);
    if (archive->dir == NULL || archive->path == NULL || gate_create(&archive->gate) != ERR_OK ||
        gate_create(&archive->backups) != ERR_OK || mdb_env_create(&archive->mdb) != 0) {
        return ERR_NO_MEMORY;
    }
    *out_archive = archive;
    archive = NULL;
    return ERR_OK;
}

/* Room to grow before the map must: four times the file, at least what was asked for. */
static uint64_t choose_map_size(struct archive *archive, uint64_t map_size)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    uint64_t size = 0;

    if (env_file_open(archive->env, archive->path, ENV_FILE_READ_ONLY, &file, NULL) != ERR_OK ||
        env_file_size(file, &size) != ERR_OK) {
        return map_size;
    }
    return 4 * size > map_size ? 4 * size : map_size;
}

/* `data` says whether it is only read: then some may be missing. */
static enum err make_tables(struct archive *archive, MDB_txn *txn, void *data)
{
    bool is_read_only = *(const bool *)data;
    unsigned flags = is_read_only ? 0 : MDB_CREATE;
    const struct {
        const char *name;
        MDB_dbi *table;
        bool *has; /* Of tables that came later; NULL: every archive has it. */
    } tables[TABLES] = {{"meta", &archive->meta, NULL}, {"headers", &archive->headers, NULL},
        {"bodies", &archive->bodies, NULL}, {"revisions", &archive->revisions, NULL},
        {"images", &archive->images, NULL}, {"shelf", &archive->shelf, &archive->has_shelf},
        {"tree", &archive->tree, &archive->has_tree},
        {"catalogs", &archive->catalogs, &archive->has_catalogs}};

    for (size_t i = 0; i < TABLES; i++) {
        MDB_dbi table = 0;
        int code = mdb_dbi_open(txn, tables[i].name, flags, &table);

        /* Reopening yields the same values, which other threads may be reading. */
        if (code == 0 && *tables[i].table != table) {
            *tables[i].table = table;
        }
        if (tables[i].has != NULL && !*tables[i].has) {
            *tables[i].has = code == 0;
            code = code == MDB_NOTFOUND ? 0 : code;
        }
        if (code != 0) {
            archive->is_map_full = archive->is_map_full || code == MDB_MAP_FULL;
            return code == MDB_NOTFOUND ? ERR_CORRUPT : archive_lmdb_err(code);
        }
    }
    return ERR_OK;
}

static enum err open_tables(struct archive *archive, MDB_txn *txn, void *data)
{
    bool is_read_only = *(const bool *)data;
    struct archive_state state = {0};
    enum err err = make_tables(archive, txn, data);

    if (err == ERR_OK) {
        err = archive_state_get(archive, txn, &state);
    }
    if (err == ERR_NOT_FOUND && !is_read_only) {
        state.floor_index = 1;
        state.floor_revision = 1;
        state.mark.revision_next = 1;
        state.image_serial_next = 1;
        err = archive_state_put(archive, txn, &state);
    }
    return err == ERR_NOT_FOUND ? ERR_CORRUPT : err;
}

/* The last group must be there and agree with the mark. */
static enum err check_end(struct archive *archive, MDB_txn *txn, void *data)
{
    struct archive_reader *reader = data;
    struct archive_state state;
    struct archive_view view;
    struct archive_entry entry = {0};
    enum err err = archive_state_get(archive, txn, &state);

    if (err != ERR_OK || state.floor_index == state.mark.index + 1) {
        return err;
    }
    err = archive_lmdb_group(archive, txn, state.mark.index, reader, &view);
    if (err != ERR_OK) {
        return ERR_CORRUPT;
    }
    while (archive_view_next(&view, &entry)) {
    }
    if (entry.index != state.mark.index || entry.entry.term != state.mark.term ||
        memcmp(&entry.chain, &state.mark.chain, sizeof entry.chain) != 0) {
        return ERR_CORRUPT;
    }
    return ERR_OK;
}

/* LMDB maps this file before it has space on the disk: where there is none, the first touch would
 * end the process with a signal. */
static enum err make_lock_file(struct archive *archive)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    char path[PATH_SIZE];
    uint64_t size = 0;
    enum err err;

    if (snprintf(path, sizeof path, "%s-lock", archive->path) >= (int)sizeof path) {
        return ERR_INVALID;
    }
    err = env_file_open(archive->env, path, ENV_FILE_CREATE, &file, NULL);
    if (err == ERR_OK) {
        err = env_file_size(file, &size);
    }
    return err == ERR_OK && size < LOCK_FILE_SIZE ? env_file_allocate(file, LOCK_FILE_SIZE) : err;
}

static archive_lmdb_fault_fn on_fault;

void archive_lmdb_on_fault(archive_lmdb_fault_fn callback)
{
    on_fault = callback;
}

static void on_assertion_failed(MDB_env *mdb, const char *message)
{
    const struct archive *archive = mdb_env_get_userctx(mdb);

    (void)message;
    if (on_fault != NULL) {
        on_fault(archive->path);
    }
}

/* LMDB opens its files itself, and not through struct env. */
static int open_files(struct archive *archive, unsigned flags)
{
    AUTO(env_posix_path_deinit) struct env_posix_path path = {0};

    (void)mdb_env_set_userctx(archive->mdb, archive);
    env_posix_path_init(&path, archive->path, true);
    return env_posix_path_enter(&path) ? mdb_env_open(archive->mdb, path.name, flags, 0600) : errno;
}

static enum err open_environment(struct archive *archive, unsigned flags, uint64_t map_size)
{
    int dead = 0;
    int code = mdb_env_set_mapsize(archive->mdb, choose_map_size(archive, map_size));

    if (code == 0) {
        code = mdb_env_set_assert(archive->mdb, on_assertion_failed);
    }
    if (code == 0) {
        code = mdb_env_set_maxdbs(archive->mdb, TABLES);
    }
    if (code == 0) {
        code = mdb_env_set_maxreaders(archive->mdb, READERS_MAX);
    }
    if (code == 0) {
        /* The kernel reads ahead: without it a cold replay takes ten times as long, and single
         * groups are read no faster (docs/internals/formats/archive.md). */
        code = open_files(archive, MDB_NOSUBDIR | MDB_NOTLS | flags);
    }
    if (code == 0) {
        code = mdb_reader_check(archive->mdb, &dead);
    }
    return archive_lmdb_err(code);
}

static enum err open_again(struct archive *archive, uint64_t map_size)
{
    bool is_read_only = true; /* The tables exist, and the disk may be full. */
    MDB_txn *txn = NULL;
    enum err err = archive_lmdb_err(mdb_env_create(&archive->mdb));

    if (err == ERR_OK) {
        err = open_environment(archive, 0, map_size);
    }
    if (err == ERR_OK) {
        err = archive_lmdb_err(archive_lmdb_begin(archive, MDB_RDONLY, &txn));
    }
    if (err == ERR_OK) {
        err = make_tables(archive, txn, &is_read_only);
        (void)mdb_txn_commit(txn);
    }
    return err;
}

static enum err reopen(struct archive *archive)
{
    MDB_envinfo info = {.me_mapsize = ARCHIVE_LMDB_MAP_SIZE};
    enum err err = lmdb_check_file(archive->env, archive->path, NULL);

    if (err != ERR_OK) {
        return err;
    }
    gate_close(archive->gate);
    if (archive->mdb != NULL) {
        (void)mdb_env_info(archive->mdb, &info);
        mdb_env_close(archive->mdb);
        archive->mdb = NULL;
    }
    err = open_again(archive, info.me_mapsize);
    if (err != ERR_OK && archive->mdb != NULL) {
        mdb_env_close(archive->mdb);
        archive->mdb = NULL;
    }
    gate_open(archive->gate);
    return err;
}

/* The newest entries may be in a journal file or a segment. */
static enum err report_damage(struct archive *archive, struct error *error)
{
    struct journal_place place = archive_lmdb_tome_take_damaged(archive);
    char name[64] = "archive";

    if (place.tome != 0) {
        journal_slot_name_file(archive->env, archive->dir, &place, name, sizeof name);
    }
    return error_set(error, ERR_CORRUPT,
        "%s/%s: integrity check failed: %s newest entries are damaged", archive->dir, name,
        place.tome != 0 ? "the archive's" : "its state or its");
}

struct opening {
    bool is_read_only;
    bool is_damaged; /* That is known: the end is not looked at. */
    bool is_fixed;
    uint64_t map_size;
};

static enum err open_archive(struct env *env, const char *dir, const struct opening *opening,
    struct archive **out_archive, struct error *error)
{
    bool is_read_only = opening->is_read_only;
    AUTO(archive_lmdb_close) struct archive *archive = NULL;
    AUTO(archive_reader_deinit) struct archive_reader reader = {0};
    char path[PATH_SIZE];
    int size = snprintf(path, sizeof path, "%s/archive", dir);
    enum err err =
        size < 0 || (size_t)size >= sizeof path ? ERR_INVALID : create(env, dir, path, &archive);

    if (err == ERR_OK) {
        err = lmdb_check_file(env, path, error);
        if (err != ERR_OK) {
            return err;
        }
    }
    if (err == ERR_OK && !is_read_only) {
        err = make_lock_file(archive);
    }
    if (err == ERR_OK) {
        err = open_environment(archive,
            (is_read_only ? MDB_RDONLY : 0) | (opening->is_fixed ? MDB_NOLOCK : 0),
            opening->map_size);
    }
    if (err == ERR_OK) {
        err = is_read_only ? archive_lmdb_read(archive, open_tables, &is_read_only)
                           : archive_lmdb_write(archive, open_tables, &is_read_only);
    }
    if (err == ERR_OK && !opening->is_damaged) {
        err = archive_lmdb_read(archive, check_end, &reader);
    }
    if (err == ERR_OK && !is_read_only) {
        err = env_dir_sync(env, dir);
    }
    if (err == ERR_OK && !is_read_only) {
        archive_lmdb_tome_sweep(archive);
    }
    if (err == ERR_CORRUPT) {
        return report_damage(archive, error);
    }
    if (err != ERR_OK) {
        return error_set(error, err, "%s/archive: %s", dir, err_text(err));
    }
    *out_archive = archive;
    archive = NULL;
    return ERR_OK;
}

enum err archive_lmdb_open(struct env *env, const char *dir, bool is_read_only, uint64_t map_size,
    struct archive **out_archive, struct error *error)
{
    struct opening opening = {.is_read_only = is_read_only, .map_size = map_size};

    return open_archive(env, dir, &opening, out_archive, error);
}

enum err archive_lmdb_open_damaged(
    struct env *env, const char *dir, struct archive **out_archive, struct error *error)
{
    struct opening opening = {
        .is_read_only = true, .is_damaged = true, .map_size = ARCHIVE_LMDB_MAP_SIZE};

    return open_archive(env, dir, &opening, out_archive, error);
}

enum err archive_lmdb_open_fixed(
    struct env *env, const char *dir, struct archive **out_archive, struct error *error)
{
    struct opening opening = {
        .is_read_only = true, .is_fixed = true, .map_size = ARCHIVE_LMDB_MAP_SIZE};

    return open_archive(env, dir, &opening, out_archive, error);
}

static enum err archive_lmdb_open_usual(struct env *env, const char *dir, bool is_read_only,
    struct archive **out_archive, struct error *error)
{
    return archive_lmdb_open(env, dir, is_read_only, ARCHIVE_LMDB_MAP_SIZE, out_archive, error);
}

/* -- Identity and marks ---------------------------------------------------------------------- */

#define IDENTITY_SIZE 24

static void encode_identity(const struct archive_identity *identity, uint8_t out[IDENTITY_SIZE])
{
    memcpy(out, identity->cluster_id, 16);
    bytes_put_u64(out + 16, identity->server_id);
}

static enum err put_identity(struct archive *archive, MDB_txn *txn, void *data)
{
    uint8_t bytes[IDENTITY_SIZE];

    encode_identity(data, bytes);
    return archive_meta_put(archive, txn, ARCHIVE_META_IDENTITY, bytes_of(bytes, sizeof bytes));
}

static enum err set_identity(struct archive *archive, MDB_txn *txn, void *data)
{
    uint8_t bytes[IDENTITY_SIZE];
    struct bytes content = {0};
    enum err err = archive_meta_get(archive, txn, ARCHIVE_META_IDENTITY, &content);

    encode_identity(data, bytes);
    if (err == ERR_OK) {
        return bytes_are_equal(content, bytes_of(bytes, sizeof bytes)) ? ERR_OK : ERR_EXISTS;
    }
    return err == ERR_NOT_FOUND ? put_identity(archive, txn, data) : err;
}

enum err archive_lmdb_replace_identity(struct archive *archive, struct archive_identity *identity)
{
    return archive_lmdb_write(archive, put_identity, identity);
}

static enum err archive_lmdb_set_identity(
    struct archive *archive, const struct archive_identity *identity)
{
    struct archive_identity copy = *identity;

    return archive_lmdb_write(archive, set_identity, &copy);
}

static enum err get_identity(struct archive *archive, MDB_txn *txn, void *data)
{
    struct archive_identity *identity = data;
    struct bytes content = {0};
    enum err err = archive_meta_get(archive, txn, ARCHIVE_META_IDENTITY, &content);

    if (err != ERR_OK) {
        return err;
    }
    if (content.size != IDENTITY_SIZE) {
        return ERR_CORRUPT;
    }
    memcpy(identity->cluster_id, content.base, 16);
    identity->server_id = bytes_get_u64(content.base + 16);
    return ERR_OK;
}

static enum err archive_lmdb_get_identity(
    struct archive *archive, struct archive_identity *out_identity)
{
    return archive_lmdb_read(archive, get_identity, out_identity);
}

struct marks {
    struct archive_state state;
    uint64_t configuration_index;
    struct buffer *configuration;
};

static enum err get_marks(struct archive *archive, MDB_txn *txn, void *data)
{
    struct marks *marks = data;
    struct bytes content = {0};
    enum err err = archive_state_get(archive, txn, &marks->state);

    if (err == ERR_OK) {
        err = archive_meta_get(archive, txn, ARCHIVE_META_CONFIGURATION, &content);
    }
    if (err == ERR_NOT_FOUND) {
        return ERR_OK;
    }
    if (err == ERR_OK && content.size < 8) {
        err = ERR_CORRUPT;
    }
    if (err != ERR_OK) {
        return err;
    }
    marks->configuration_index = bytes_get_u64(content.base);
    return buffer_append(marks->configuration, content.base + 8, content.size - 8);
}

static enum err archive_lmdb_get_marks(struct archive *archive, struct archive_mark *out_mark,
    struct journal_position *out_journal, uint64_t *out_configuration_index,
    struct buffer *out_configuration)
{
    struct marks marks = {.configuration = out_configuration};
    enum err err = archive_lmdb_read(archive, get_marks, &marks);

    if (err != ERR_OK) {
        return err;
    }
    *out_mark = marks.state.mark;
    *out_journal = marks.state.journal;
    *out_configuration_index = marks.configuration_index;
    return ERR_OK;
}

/* All tables, in the order in which they are opened. */
static MDB_dbi table_of(const struct archive *archive, size_t number)
{
    const MDB_dbi tables[TABLES] = {archive->meta, archive->headers, archive->bodies,
        archive->revisions, archive->images, archive->shelf, archive->tree, archive->catalogs};

    return tables[number];
}

/* -- Figures --------------------------------------------------------------------------------- */

static enum err get_stat(struct archive *archive, MDB_txn *txn, void *data)
{
    unsigned count = TABLES - 3 + archive->has_shelf + archive->has_tree + archive->has_catalogs;
    struct archive_stat *stat = data;
    struct archive_state state;
    MDB_envinfo info;
    MDB_stat table = {0};
    struct archive_view view = {0};
    uint64_t pages = 0;
    enum err err = archive_state_get(archive, txn, &state);

    if (err == ERR_OK && state.floor_index <= state.mark.index &&
        archive_lmdb_group(archive, txn, state.floor_index, NULL, &view) != ERR_OK) {
        view.count = 0; /* Damage there is for who reads it to tell. */
    }

    for (size_t i = 0; err == ERR_OK && i < count; i++) {
        err = archive_lmdb_err(mdb_stat(txn, table_of(archive, i), &table));
        pages += table.ms_branch_pages + table.ms_leaf_pages + table.ms_overflow_pages;
    }
    if (err == ERR_OK) {
        err = archive_lmdb_err(mdb_env_info(archive->mdb, &info));
    }
    if (err == ERR_OK) {
        *stat = (struct archive_stat){
            .index_first = state.floor_index,
            .index_next = view.count > 0 ? view.first_index + view.count : state.floor_index,
            .index_last = state.mark.index,
            .size_bytes = (info.me_last_pgno + 1) * (uint64_t)table.ms_psize + state.tomes_size,
            .used_bytes = pages * table.ms_psize + state.tomes_size,
        };
    }
    return err;
}

static enum err archive_lmdb_stat(struct archive *archive, struct archive_stat *out_stat)
{
    return archive_lmdb_read(archive, get_stat, out_stat);
}

/* -- Backup ---------------------------------------------------------------------------------- */

/* The copy is one file: what lies in tomes moves into it. Nobody else has it open, and it counts
 * only once it is whole. */
static enum err make_whole(struct archive *archive, const char *path)
{
    AUTO(archive_lmdb_close) struct archive *copy = NULL;
    bool is_read_only = false;
    enum err err = create(archive->env, archive->dir, path, &copy);

    if (err == ERR_OK) {
        err = open_environment(copy, MDB_NOLOCK | MDB_NOSYNC, ARCHIVE_LMDB_MAP_SIZE);
    }
    if (err == ERR_OK) {
        err = archive_lmdb_write(copy, open_tables, &is_read_only);
    }
    return err == ERR_OK ? archive_lmdb_take_in_all(copy) : err;
}

static int copy_file(struct archive *archive, const char *name)
{
    AUTO(env_posix_path_deinit) struct env_posix_path path = {0};

    env_posix_path_init(&path, name, true);
    return env_posix_path_enter(&path) ? mdb_env_copy2(archive->mdb, path.name, MDB_CP_COMPACT)
                                       : errno;
}

static enum err archive_lmdb_backup(struct archive *archive, const char *path, struct error *error)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    int code;
    enum err err;

    gate_enter(archive->backups); /* Before the copy: whatever it refers to stays. */
    gate_enter(archive->gate);
    code = archive->mdb != NULL ? copy_file(archive, path) : EBUSY;
    gate_leave(archive->gate);
    err = code == 0 ? make_whole(archive, path) : archive_lmdb_err(code);
    gate_leave(archive->backups);
    if (err != ERR_OK) {
        return error_set(
            error, err, "%s: %s", path, code == 0 ? err_text(err) : mdb_strerror(code));
    }
    err = env_file_open(archive->env, path, 0, &file, error);
    if (err == ERR_OK) {
        err = env_file_sync(file);
    }
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s: %s", path, err_text(err));
}

enum err archive_lmdb_create_copy(struct env *env, const char *path, struct archive **out_archive)
{
    AUTO(archive_lmdb_close) struct archive *copy = NULL;
    bool is_read_only = false;
    enum err err = create(env, "", path, &copy);

    if (err == ERR_OK) {
        err = open_environment(copy, MDB_NOLOCK | MDB_NOSYNC, ARCHIVE_LMDB_MAP_SIZE);
    }
    if (err == ERR_OK) {
        err = archive_lmdb_write(copy, make_tables, &is_read_only);
    }
    if (err == ERR_OK) {
        *out_archive = copy;
        copy = NULL;
    }
    return err;
}

const struct archive_ops archive_lmdb_ops = {
    .open = archive_lmdb_open_usual,
    .close = archive_lmdb_close,
    .set_identity = archive_lmdb_set_identity,
    .get_identity = archive_lmdb_get_identity,
    .get_marks = archive_lmdb_get_marks,
    .append = archive_lmdb_append,
    .take_slot = archive_lmdb_take_slot,
    .get_floor = archive_lmdb_get_floor,
    .prepend = archive_lmdb_prepend,
    .replace = archive_repair_replace,
    .scrub = archive_repair_scrub,
    .take_damaged_place = archive_lmdb_tome_take_damaged,
    .unmap = archive_repair_unmap,
    .read = archive_lmdb_read_entries,
    .read_group = archive_lmdb_read_group,
    .find_revision = archive_lmdb_find_revision,
    .purge_body = archive_lmdb_purge_body,
    .erase = archive_erasure_step,
    .trim = archive_lmdb_trim,
    .trim_exactly = archive_split_trim,
    .bundle = archive_lmdb_bundle,
    .enable_columns = archive_lmdb_enable_columns,
    .image_begin = archive_lmdb_image_begin,
    .image_append = archive_lmdb_image_append,
    .image_commit = archive_lmdb_image_commit,
    .image_abort = archive_lmdb_image_abort,
    .image_get = archive_lmdb_image_get,
    .image_read = archive_lmdb_image_read,
    .shelf_put = archive_lmdb_shelf_put,
    .shelf_get = archive_lmdb_shelf_get,
    .shelf_find = archive_lmdb_shelf_find,
    .shelf_next = archive_lmdb_shelf_next,
    .catalog_put = archive_lmdb_catalog_put,
    .catalog_get = archive_lmdb_catalog_get,
    .tree_grow = archive_lmdb_tree_grow,
    .tree_mark = archive_lmdb_tree_mark,
    .tree_roots = archive_lmdb_tree_roots,
    .tree_leaves = archive_lmdb_tree_leaves,
    .stat = archive_lmdb_stat,
    .backup = archive_lmdb_backup,
    .export_begin = archive_export_begin,
    .export_read = archive_export_read,
    .export_end = archive_export_end,
};
