/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon backup and reckon restore.
 *
 * A backup is a copy of one server's archive: every retained entry and the newest state image. A
 * restore creates a one-member cluster from it. The log and the cluster ID are kept; the CA and all
 * certificates are new, unless they come from cli/recovery/snapshot_ca.h. Continuous backups are
 * restored by cli/recovery/point_restore.h.
 */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "cli/console_query.h"
#include "cli/encryption/seal_query.h"
#include "cli/history/fork/fork_world.h"
#include "cli/progress.h"
#include "cli/recovery/backup_checksum.h"
#include "cli/recovery/backup_offline.h"
#include "cli/recovery/backup_verify.h"
#include "cli/recovery/new_cluster.h"
#include "cli/recovery/point_restore.h"
#include "cli/recovery/restore_marker.h"
#include "cli/recovery/restore_review.h"
#include "cli/recovery/snapshot_ca.h"
#include "history/replay/entries/command_body.h"
#include "history/replay/replay.h"
#include "log/archive_lmdb.h"
#include "log/transfer/archive_import.h"
#include "server/address_book.h"
#include "server/backup/backup_store.h"
#include "server/config/key_file.h"
#include "server/data_dir.h"
#include "server/seal_file.h"

#define ADDRESS_DEFAULT "127.0.0.1:7420"

enum { CHUNK = 1 << 20 };

/* -- Backup ------------------------------------------------------------------------------------ */

struct receiving {
    struct env *env;
    struct env_file *file;
    uint64_t size; /* Expected. */
    uint64_t offset;
    const char *path;
    struct progress progress;
    struct archive_import import;
    struct error unverified; /* Why the complete file cannot be opened here. */
};

static enum err on_chunk(void *data, struct bytes payload, struct error *error)
{
    struct receiving *receiving = data;
    enum err err;

    if (payload.size == 0) {
        return ERR_OK;
    }
    if (receiving->offset == 0) { /* The server's own copy may have taken its part meanwhile. */
        err = env_path_check_room(receiving->env, receiving->path, receiving->size, error);
        if (err != ERR_OK) {
            return err;
        }
    }
    err = env_file_write(receiving->file, receiving->offset, &payload, 1);
    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", receiving->path, err_text(err));
    }
    receiving->offset += payload.size;
    progress_step(&receiving->progress, receiving->offset);
    return ERR_OK;
}

static enum err on_records(void *data, struct bytes payload, struct error *error)
{
    struct receiving *receiving = data;
    enum err err = archive_import_feed(&receiving->import, payload);

    receiving->offset += payload.size;
    progress_step(&receiving->progress, receiving->offset);
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s: %s", receiving->path, err_text(err));
}

/* Build the file from the server's records. ERR_VERSION: the server has to build it, because its
 * version differs or because this file system cannot map files. */
static enum err receive_records(
    struct console *console, struct receiving *receiving, struct error *error)
{
    static const uint8_t streamed[] = {0x91, 0xc3};
    enum err err = archive_import_init(&receiving->import, receiving->env, receiving->path);

    if (err != ERR_OK) {
        return ERR_VERSION;
    }
    err = console_ask(
        console, VERB_BACKUP, bytes_of(streamed, sizeof streamed), on_records, receiving, error);
    if (err != ERR_OK) {
        return err == ERR_MALFORMED && receiving->offset == 0 ? ERR_VERSION : err;
    }
    err = archive_import_finish(&receiving->import);
    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", receiving->path, err_text(err));
    }
    archive_import_deinit(&receiving->import);
    return backup_verify_file(receiving->env, receiving->path, error);
}

static enum err receive_file(
    struct console *console, struct receiving *receiving, struct error *error)
{
    static const uint8_t none[] = {0x90};
    enum err err = env_file_truncate(receiving->file, 0);

    *error = (struct error){0};
    receiving->offset = 0;
    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", receiving->path, err_text(err));
    }
    err =
        console_ask(console, VERB_BACKUP, bytes_of(none, sizeof none), on_chunk, receiving, error);
    if (err != ERR_OK) {
        return err;
    }
    err = backup_verify_foreign(receiving->env, receiving->path, error);
    if (err == ERR_UNSUPPORTED) {
        receiving->unverified = *error;
        *error = (struct error){0};
        return ERR_OK;
    }
    return err;
}

/* `key_id` goes into the seal. */
static enum err receive_backup(struct console *console, const char *path,
    const uint8_t key_id[SEAL_ID_SIZE], uint64_t *out_size, struct error *error)
{
    struct receiving receiving = {.env = console->env, .path = path};
    struct status_record record;
    enum err err = env_file_open(
        console->env, path, ENV_FILE_CREATE | ENV_FILE_EXCLUSIVE, &receiving.file, error);

    if (err != ERR_OK) {
        return err;
    }
    err = console_status(console, &record, error);
    if (err == ERR_OK) {
        receiving.size = record.archive_used;
        err = env_path_check_room(console->env, path, receiving.size, error);
    }
    if (err == ERR_OK) {
        progress_init(&receiving.progress, "backup", receiving.size);
        err = receive_records(console, &receiving, error);
        archive_import_deinit(&receiving.import);
        if (err == ERR_VERSION) {
            err = receive_file(console, &receiving, error);
        }
        progress_deinit(&receiving.progress);
    }
    if (err == ERR_OK && console->arguments->with_ca) {
        err = snapshot_ca_append(console->env, console->arguments->data, path, error);
    }
    if (err == ERR_OK) {
        err = backup_offline_finish(console->env, path, key_id, out_size, error);
    } else if (err == ERR_CORRUPT) {
        error_prefix(error, "nothing was saved, because this server's storage is damaged; choose "
                            "another with --server");
    }
    env_file_close(&receiving.file);
    if (err != ERR_OK) {
        enum err ignored = env_path_remove(console->env, path);
        (void)ignored;
    } else if (receiving.unverified.code != ERR_OK) { /* It may be the only backup, so it stays. */
        err = error_set(error, ERR_UNSUPPORTED,
            "%s was saved but NOT verified; save to a local disk, with the server's version of "
            "reckon: %s",
            path, receiving.unverified.text);
    }
    return err;
}

static void report(
    const struct arguments *arguments, uint64_t size, const struct seal_query_key *key)
{
    char key_name[SEAL_KEYS_NAME_MAX];

    printf("%s: %" PRIu64 " bytes\n", arguments->operands[0], size);
    if (arguments->with_ca) {
        printf("its CA and Secrets need the backup key (reckon backup key)\n");
    } else if (key != NULL) {
        seal_keys_name(key->id, key_name);
        printf("its Secrets need the key (reckon encryption key) %s\n", key_name);
    }
}

static const uint8_t *id_of(const struct seal_query_key *key)
{
    static const uint8_t none[SEAL_ID_SIZE];

    return key != NULL ? key->id : none;
}

static enum exit_code back_up_running(const struct arguments *arguments)
{
    AUTO(console_close) struct console console = {0};
    struct error error = {0};
    uint64_t size = 0;
    struct seal_query keys = {0};
    const struct seal_query_key *key = NULL;
    struct arguments local;
    enum err err = console_open(&console, arguments, &error);

    if (err == ERR_OK) {
        err = console_query_allow_local(&console, &local, &error);
    }
    if (err == ERR_OK) {
        err = seal_query_keys(&console, NULL, &keys, &error);
    }
    if (err == ERR_OK) {
        err = seal_query_secrets(&console, &keys, &error);
        key = keys.secrets + keys.others > 0 ? seal_query_newest(&keys) : NULL;
    }
    if (err == ERR_OK) {
        err = receive_backup(&console, arguments->operands[0], id_of(key), &size, &error);
    }
    if (err != ERR_OK) {
        return console_fail(&console, "backup", &error);
    }
    report(arguments, size, key);
    return EXIT_CODE_OK;
}

static enum err back_up_stopped(
    struct stopped_server *server, const struct arguments *arguments, struct error *error)
{
    const struct seal_query_key *key;
    struct seal_query keys;
    uint64_t size = 0;
    enum err err = stopped_server_load(server, error);

    if (err == ERR_OK) {
        err = seal_query_view(server->view, &keys, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    key = keys.secrets + keys.others > 0 ? seal_query_newest(&keys) : NULL;
    err = backup_offline_write(
        server, arguments->operands[0], arguments->with_ca, id_of(key), &size, error);
    if (err != ERR_OK) {
        return err;
    }
    report(arguments, size, key);
    (void)fprintf(stderr,
        "reckon backup: the server is stopped; its log ends at term %" PRIu64 ", index %" PRIu64
        "%s\n",
        server->last_term, server->last_index,
        server->members.count > 1 ? ", and other members may have newer entries" : "");
    return ERR_OK;
}

static enum exit_code fail(const char *command, enum err err, const struct error *error)
{
    (void)fprintf(
        stderr, "reckon %s: %s\n", command, error->code != ERR_OK ? error->text : err_text(err));
    return err == ERR_CORRUPT ? EXIT_CODE_DAMAGED : EXIT_CODE_FAILED;
}

/* The directory of a stopped server is read only if its cluster is down too, or with --offline: a
 * working cluster has newer data. */
enum exit_code run_backup(const struct arguments *arguments)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(stopped_server_close) struct stopped_server server = {0};
    struct arguments redirected = *arguments;
    struct error error = {0};
    const struct member *running = NULL;
    bool has_leader = false;
    enum err err;

    if (arguments->offline && (arguments->data == NULL || arguments->server != NULL)) {
        (void)fprintf(stderr, "reckon backup: --offline requires --data and excludes --server\n");
        return EXIT_CODE_USAGE;
    }
    if (arguments->with_ca && (arguments->data == NULL || arguments->ca != NULL)) {
        (void)fprintf(
            stderr, "reckon backup: --with-ca requires a server's --data and excludes --ca\n");
        return EXIT_CODE_USAGE;
    }
    if (arguments->data == NULL || arguments->server != NULL) {
        return back_up_running(arguments);
    }
    err = env_posix_create(&env);
    if (err == ERR_OK) {
        err = stopped_server_open(env, arguments->data, &server, &error);
    }
    if (err != ERR_OK && !arguments->offline && err != ERR_CORRUPT) {
        stopped_server_close(&server);
        return back_up_running(arguments);
    }
    if (err == ERR_OK && !arguments->offline) {
        running = stopped_server_find_running(&server, &has_leader);
    }
    if (running != NULL && has_leader) {
        stopped_server_close(&server);
        redirected.server = running->address;
        return back_up_running(&redirected);
    }
    if (err == ERR_OK) {
        err = back_up_stopped(&server, arguments, &error);
    }
    return err == ERR_OK ? EXIT_CODE_OK : fail("backup", err, &error);
}

/* -- Restore ----------------------------------------------------------------------------------- */

/* Keys lie in the backup, sealed with root keys: add those that `keys` opens. */
static void open_key(struct seal_keys *keys, struct bytes name, struct bytes body)
{
    struct seal_keys_record record;

    if (seal_keys_decode(name, body, &record) == ERR_OK) {
        (void)seal_keys_open(keys, &record);
    }
}

static enum err open_keys_of_entry(void *data, const struct archive_entry *entry)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    struct entry_header header;
    struct command_reader reader;
    struct operation operation;

    if (entry->entry.type != ENTRY_COMMAND || entry->is_purged ||
        entry_header_decode(entry->entry.header, &header) != ERR_OK ||
        !command_body_is(header.kind)) {
        return ERR_OK;
    }
    command_body_open_entry(&body, header.kind, entry);
    command_body_read(&body, &reader);
    while (command_reader_next(&reader, &operation)) {
        if (operation.kind == OPERATION_PUT && text_is(operation.key.group, SEAL_KEYS_GROUP) &&
            text_is(operation.key.resource, SEAL_KEYS_RESOURCE)) {
            open_key(data, operation.key.name, operation.payload);
        }
    }
    return ERR_OK;
}

static enum err open_keys_of_image(
    const struct past_log *log, struct replay *replay, struct seal_keys *keys)
{
    AUTO(view_release) struct view *view = NULL;
    struct object_key_range range = seal_keys_range();
    struct object_key key;
    struct view_list list;
    struct object *object;
    enum err err = replay_load_image(replay, log);

    if (err == ERR_OK) {
        view = replay_view(replay).known;
        err = view_list_init(&list, view, &range, bytes_of(NULL, 0), 0);
    }
    while (err == ERR_OK && (object = view_list_next(&list)) != NULL) {
        if (object_key_decode(object_key_encoded(object), &key) == ERR_OK) {
            open_key(keys, key.name, object_body(object));
        }
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err; /* There is none. */
}

/* The state is the last image and the entries behind it. */
static enum err open_keys(
    struct env *env, const char *dir, struct seal_keys *keys, struct error *error)
{
    AUTO(replay_destroy) struct replay *replay = NULL;
    struct past_log log = {.ops = &archive_lmdb_ops};
    enum err err = log.ops->open(env, dir, true, &log.archive, error);

    if (err != ERR_OK) {
        return err;
    }
    err = replay_create(false, &replay);
    if (err == ERR_OK) {
        err = open_keys_of_image(&log, replay, keys);
    }
    if (err == ERR_OK) {
        err = past_log_read(&log, replay_index(replay) + 1, open_keys_of_entry, keys);
    }
    log.ops->close(&log.archive);
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s/archive: %s", dir, err_text(err));
}

/* Read the keys that were given, and say whether they have the one that the backup in `dir` needs,
 * or open it. */
static enum err read_keys(struct env *env, const struct arguments *arguments, const char *dir,
    const uint8_t *id, struct seal_keys *keys, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    char name[SEAL_KEYS_NAME_MAX];
    enum err err = ERR_OK;

    if (arguments->seal_key != NULL) {
        err = key_file_read(env, arguments->seal_key, &text, error);
        if (err == ERR_OK) {
            err = seal_file_decode(buffer_bytes(&text), keys, error);
            error_prefix(error, "%s", arguments->seal_key);
        }
    }
    if (err == ERR_OK && keys->count > 0 && id != NULL && seal_keys_find(keys, NULL, id) == NULL) {
        err = open_keys(env, dir, keys, error);
    }
    if (err != ERR_OK || id == NULL || arguments->yes || seal_keys_find(keys, NULL, id) != NULL) {
        return err;
    }
    seal_keys_name(id, name);
    return error_set(error, ERR_INVALID,
        "%s: its Secrets need the key %s; pass a file that contains it with --encryption-keys, or "
        "use "
        "--yes to restore without readable Secrets",
        arguments->operands[0], name);
}

/* Keep in `dir` the keys that Secrets of the backup need. */
static enum err bring_keys(
    struct env *env, const struct arguments *arguments, const char *dir, struct error *error)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    AUTO(seal_keys_deinit) struct seal_keys keys = {0};
    AUTO(pki_secret_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    uint8_t seal[BACKUP_CHECKSUM_SIZE] = {0};
    uint64_t size = 0;
    size_t got;
    enum err err = env_file_open(env, arguments->operands[0], ENV_FILE_READ_ONLY, &file, error);

    if (err != ERR_OK) {
        return err;
    }
    err = env_file_size(file, &size);
    if (err == ERR_OK && size > sizeof seal) {
        err = env_file_read(file, size - sizeof seal, seal, sizeof seal, &got);
    }
    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", arguments->operands[0], err_text(err));
    }
    err = read_keys(env, arguments, dir, backup_checksum_key(seal), &keys, error);
    for (unsigned i = 0; err == ERR_OK && i < keys.count; i++) {
        err = seal_file_encode(keys.keys[i], &text);
    }
    return err == ERR_OK && keys.count > 0
               ? data_dir_write(env, dir, DATA_FILE_SEAL_KEYS, buffer_bytes(&text), error)
               : err;
}

/* Copy `size` bytes. The seal has them all, too. */
static enum err copy_bytes(
    struct env_file *source, struct env_file *target, uint64_t size, struct backup_checksum *seal)
{
    uint8_t *chunk = malloc(CHUNK);
    enum err err = chunk == NULL ? ERR_NO_MEMORY : ERR_OK;
    struct progress progress;
    uint64_t offset = 0;

    progress_init(&progress, "restore", size);
    while (err == ERR_OK && offset < size) {
        struct bytes part = {.base = chunk};
        uint64_t left = size - offset;
        err = env_file_read(source, offset, chunk, left < CHUNK ? left : CHUNK, &part.size);
        if (err == ERR_OK && part.size == 0) {
            err = ERR_IO;
        }
        if (err == ERR_OK) {
            err = backup_checksum_add(seal, part);
        }
        if (err == ERR_OK) {
            err = env_file_write(target, offset, &part, 1);
        }
        offset += part.size;
        progress_step(&progress, offset);
    }
    progress_deinit(&progress);
    free(chunk);
    return err;
}

/* Whether the seal at `offset` is that of what was copied. */
static enum err check_seal(struct env_file *source, uint64_t offset, struct backup_checksum *seal)
{
    uint8_t expected[BACKUP_CHECKSUM_SIZE];
    uint8_t there[BACKUP_CHECKSUM_SIZE];
    size_t size = 0;
    const uint8_t *key;
    enum err err = env_file_read(source, offset, there, sizeof there, &size);

    key = err == ERR_OK && size == sizeof there ? backup_checksum_key(there) : NULL;
    if (key != NULL) {
        memcpy(seal->key, key, sizeof seal->key);
    }
    backup_checksum_write(seal, expected);
    return err != ERR_OK                                                           ? err
           : size == sizeof there && memcmp(there, expected, sizeof expected) == 0 ? ERR_OK
                                                                                   : ERR_CORRUPT;
}

static enum err refuse(const char *path, struct error *error)
{
    return error_set(error, ERR_CORRUPT,
        "%s is not a complete backup written by reckon backup; to use the data directory of a "
        "stopped server, run reckon recover --data DIR; a continuous backup needs --backup-key",
        path);
}

static void ignore_name(void *data, const char *name)
{
    (void)data;
    (void)name;
}

/* Only version 0.1.0 wrote backups without a checksum. The `archive` file of a data directory looks
 * the same, but lacks the acknowledged writes that are still in the journal: it is recognised by
 * its newer format, or by the lock file beside it. `dir` holds the copy of `path`. */
static enum err check_without_checksum(
    struct env *env, const char *path, const char *dir, struct error *error)
{
    AUTO(env_file_close) struct env_file *lock = NULL;
    char lock_path[PATH_MAX + sizeof "-lock"];
    struct archive *archive = NULL;
    bool is_backup;
    enum err err;

    snprintf(lock_path, sizeof lock_path, "%s-lock", path);
    if (env_file_open(env, lock_path, ENV_FILE_READ_ONLY, &lock, NULL) == ERR_OK) {
        return refuse(path, error);
    }
    err = archive_lmdb_ops.open(env, dir, true, &archive, error);
    if (err != ERR_OK) {
        return err == ERR_NO_MEMORY || err == ERR_NO_SPACE ? err : refuse(path, error);
    }
    is_backup = archive_lmdb_is_first_release(archive);
    archive_lmdb_ops.close(&archive);
    return is_backup ? ERR_OK : refuse(path, error);
}

static enum err copy_file(
    struct env *env, const char *from, const char *to, bool *out_is_sealed, struct error *error)
{
    AUTO(env_file_close) struct env_file *source = NULL;
    AUTO(env_file_close) struct env_file *target = NULL;
    AUTO(backup_checksum_deinit) struct backup_checksum seal = {0};
    bool is_sealed = false;
    uint64_t size = 0;
    enum err err = env_file_open(env, from, ENV_FILE_READ_ONLY, &source, error);

    if (err == ERR_OK) {
        err = env_file_open(env, to, ENV_FILE_CREATE | ENV_FILE_EXCLUSIVE, &target, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    err = env_file_size(source, &size);
    if (err == ERR_OK) {
        err = backup_checksum_expect(size, &is_sealed);
    }
    if (err == ERR_CORRUPT || (err == ERR_OK && size <= BACKUP_CHECKSUM_SIZE)) {
        return refuse(from, error);
    }
    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", from, err_text(err));
    }
    *out_is_sealed = is_sealed;
    size -= is_sealed ? BACKUP_CHECKSUM_SIZE : 0;
    err = env_path_check_room(env, to, size, error);
    if (err != ERR_OK) {
        return err;
    }
    backup_checksum_init(&seal);
    err = copy_bytes(source, target, size, &seal);
    if (err == ERR_OK && is_sealed) {
        err = check_seal(source, size, &seal);
        if (err == ERR_CORRUPT) {
            return error_set(error, err, "%s is damaged: the checksum does not match", from);
        }
    }
    if (err == ERR_OK) {
        err = env_file_sync(target);
    }
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s: %s", to, err_text(err));
}

/* The journal of the server that the copy was made of is not there: begin a new one. */
static enum err forget_journal(struct env *env, const char *dir, struct error *error)
{
    const struct archive_ops *ops = &archive_lmdb_ops;
    const struct journal_position none = {0};
    struct archive *archive = NULL;
    struct archive_mark mark;
    enum err err = ops->open(env, dir, false, &archive, error);

    if (err != ERR_OK) {
        return err;
    }
    err = ops->append(archive, NULL, 0, &none, &mark);
    ops->close(&archive);
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s/archive: %s", dir, err_text(err));
}

static const char *address_of(const struct arguments *arguments)
{
    const char *listen = arguments->listen != NULL ? arguments->listen : ADDRESS_DEFAULT;

    return arguments->advertise != NULL ? arguments->advertise : listen;
}

/* Versions before 0.7.0 saved damaged records without noticing. */
static enum err verify_copy(const struct arguments *arguments, struct archive *archive,
    struct view **out_view, struct error *error)
{
    const char *path = arguments->operands[0];
    enum err err = backup_verify_state(archive, out_view, error);

    if (err != ERR_OK) {
        error_prefix(error, "%s", path);
        return err;
    }
    err = backup_verify_records(archive, error);
    if (err == ERR_CORRUPT && arguments->skip_damaged) {
        (void)fprintf(stderr, "Warning: the history in %s is damaged: %s\n", path, error->text);
        *error = (struct error){0};
        return ERR_OK;
    }
    if (err == ERR_CORRUPT) {
        error_prefix(error,
            "%s has intact objects, which --skip-damaged restores, but a damaged history", path);
    }
    return err;
}

static enum err mark_restore(struct env *env, const struct arguments *arguments, const char *dir,
    struct buffer *notes, struct error *error)
{
    AUTO(view_release) struct view *view = NULL;
    struct archive *archive = NULL;
    enum err err = archive_lmdb_ops.open(env, dir, false, &archive, error);

    if (err != ERR_OK) {
        return err;
    }
    err = verify_copy(arguments, archive, &view, error);
    if (err == ERR_OK) {
        err = restore_marker_append(
            env, archive, view, address_of(arguments), arguments->backup_key != NULL, notes);
        if (err != ERR_OK) {
            error_set(error, err, "cannot record the restore in the log: %s", err_text(err));
        }
    }
    archive_lmdb_ops.close(&archive);
    return err;
}

struct restoring {
    const struct arguments *arguments;
    struct buffer *notes;
};

static enum err fill(void *data, struct env *env, const char *dir, struct error *error)
{
    const struct restoring *restoring = data;
    const struct arguments *arguments = restoring->arguments;
    char archive[PATH_MAX];
    bool is_sealed = false;
    enum err err;

    if (snprintf(archive, sizeof archive, "%s/archive", dir) >= (int)sizeof archive) {
        return error_set(error, ERR_INVALID, "%s: the path is too long", dir);
    }
    if (env_dir_list(env, arguments->operands[0], ignore_name, NULL) == ERR_OK) {
        return refuse(arguments->operands[0], error);
    }
    err = copy_file(env, arguments->operands[0], archive, &is_sealed, error);
    if (err == ERR_OK && !is_sealed) {
        err = check_without_checksum(env, arguments->operands[0], dir, error);
    }
    if (err == ERR_OK) { /* What the file says of them was checked with it. */
        err = arguments->backup_key != NULL
                  ? snapshot_ca_extract(env, dir, arguments->backup_key, error)
                  : bring_keys(env, arguments, dir, error);
    }
    if (err == ERR_OK) {
        err = forget_journal(env, dir, error);
    }
    if (err == ERR_OK) { /* This sets a fork's clock. */
        err = fork_world_restore(env, dir, error);
    }
    return err == ERR_OK ? mark_restore(env, arguments, dir, restoring->notes, error) : err;
}

static enum err restore(struct env *env, const struct arguments *arguments, struct error *error)
{
    AUTO(buffer_deinit) struct buffer notes = {.size_max = LOCKOUT_NOTES_MAX};
    struct restoring restoring = {arguments, &notes};
    const struct new_cluster_options options = {.env = env,
        .dir = arguments->data,
        .doing = "restoring",
        .address = address_of(arguments),
        .keeps_ca = arguments->backup_key != NULL,
        .on_fill = fill,
        .data = &restoring};
    struct new_cluster made;
    enum err err = new_cluster_make(&options, &made, error);

    if (err == ERR_OK) {
        printf("%s: server %" PRIu64 " at %s, %" PRIu64 " entries, revision %" PRIu64 "\n",
            made.dir, made.server_id, options.address, made.entries, made.revision);
        printf("%.*s", TEXT_OF(buffer_bytes(&notes)));
    }
    if (err == ERR_OK && options.keeps_ca) {
        (void)fprintf(stderr,
            "Warning: a snapshot lacks what happened after it was saved. Revoke again "
            "what you revoked since, and repeat later key rotations.\n");
    }
    return err;
}

/* What is wrong with the flags; NULL: nothing. */
static const char *check_flags(const struct arguments *arguments, bool is_continuous)
{
    if (arguments->data == NULL) {
        return "--data is missing";
    }
    if (arguments->backup_key != NULL && (arguments->seal_key != NULL || arguments->yes)) {
        return "--encryption-keys and --yes are for snapshot files, and exclude --backup-key";
    }
    if (is_continuous) {
        return NULL;
    }
    return backup_store_is_s3(arguments->operands[0]) || arguments->moment != NULL ||
                   arguments->period != NULL || arguments->timeline != NULL ||
                   arguments->backup_s3_endpoint != NULL || arguments->backup_s3_region != NULL ||
                   arguments->backup_s3_endpoint_ca != NULL ||
                   arguments->backup_s3_credentials != NULL || arguments->include_deleted
               ? "restoring a continuous backup needs --backup-key; a snapshot file takes none of "
                 "--to, --since, --timeline, --include-deleted and --backup-s3-*"
               : NULL;
}

enum exit_code run_restore(const struct arguments *arguments)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    struct error error = {0};
    const bool is_continuous =
        arguments->backup_key != NULL && !snapshot_ca_is_file(arguments->operands[0]);
    const char *problem = check_flags(arguments, is_continuous);
    enum err err;

    if (problem != NULL) {
        (void)fprintf(stderr, "reckon restore: %s\n", problem);
        return EXIT_CODE_USAGE;
    }
    if (address_book_check(address_of(arguments), &error) != ERR_OK) {
        (void)fprintf(stderr, "reckon restore: %s\n", error.text);
        return EXIT_CODE_USAGE;
    }
    err = env_posix_create(&env);
    if (err == ERR_OK) {
        err = is_continuous ? point_restore_run(env, arguments, address_of(arguments), &error)
                            : restore(env, arguments, &error);
    }
    if (err == ERR_OK && arguments->restore == NULL) { /* `reckon init` asks the nodes too. */
        restore_review_print_directory(env, arguments->data);
    }
    return err == ERR_OK ? EXIT_CODE_OK : fail("restore", err, &error);
}
