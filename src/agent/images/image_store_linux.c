/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/image_store_linux_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/images/content/digest_linux.h"
#include "base/auto.h"
#include "base/sha256.h"
#include "base/try.h"
#include "schema/schema.h"

enum { INDEX_ARENA_MAX = 64 << 20, HEX_SIZE = 2 * SHA256_SIZE };

struct image_store {
    char dir[FOLDER_PATH_MAX];
};

/* "sha256:HEX" -> "HEX". */
static const char *hex_of(const char *digest)
{
    return digest + REFERENCE_DIGEST_SIZE - 2 * SHA256_SIZE;
}

static enum err open_lock(
    struct image_store *store, const char *name, int how, int *out_fd, struct error *error)
{
    char path[FOLDER_PATH_MAX];
    enum err err = folder_path(path, error, "%s/%s", store->dir, name);
    int fd;

    if (err != ERR_OK) {
        return err;
    }
    fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
        return folder_fail(error, "open", path);
    }
    while (flock(fd, how) != 0) {
        if (errno == EINTR) {
            continue;
        }
        err = errno == EWOULDBLOCK
                  ? error_set(error, ERR_BUSY, "the image store %s is in use", store->dir)
                  : folder_fail(error, "lock", path);
        folder_close(&fd);
        return err;
    }
    *out_fd = fd;
    return ERR_OK;
}

const char *image_store_dir(const struct image_store *store)
{
    return store->dir;
}

enum err image_store_enter(struct image_store *store, int *out_fd, struct error *error)
{
    return open_lock(store, "lock", LOCK_SH, out_fd, error);
}

enum err image_store_enter_alone(struct image_store *store, int *out_fd, struct error *error)
{
    return open_lock(store, "lock", LOCK_EX | LOCK_NB, out_fd, error);
}

/* -- The folders ------------------------------------------------------------------------------- */

/* Remove all that a crash has left, unless somebody is inside. */
static enum err sweep_work(struct image_store *store, struct error *error)
{
    AUTO(folder_close) int lock = -1;
    AUTO(buffer_deinit) struct buffer held = {.size_max = INDEX_ARENA_MAX};
    enum err err = image_store_enter_alone(store, &lock, error);

    if (err == ERR_BUSY) {
        return ERR_OK;
    }
    return err == ERR_OK ? image_lease_sweep(store, &held, error) : err;
}

enum err image_store_create(const char *dir, struct image_store **out_store, struct error *error)
{
    static const char *const folders[] = {"blobs", "layers", "parts", "work"};
    struct image_store *store = calloc(1, sizeof *store);
    enum err err;

    if (store == NULL) {
        return error_set(error, ERR_NO_MEMORY, "%s: out of memory", dir);
    }
    err = folder_path(store->dir, error, "%s", dir);
    for (size_t i = 0; i < sizeof folders / sizeof *folders && err == ERR_OK; i++) {
        char path[FOLDER_PATH_MAX];

        err = folder_path(path, error, "%s/%s", dir, folders[i]);
        if (err == ERR_OK) {
            err = folder_make(path, error);
        }
    }
    if (err == ERR_OK) {
        err = sweep_work(store, error);
    }
    if (err != ERR_OK) {
        image_store_destroy(&store);
        return err;
    }
    *out_store = store;
    return ERR_OK;
}

void image_store_destroy(struct image_store **store)
{
    free(*store);
    *store = NULL;
}

/* -- The index --------------------------------------------------------------------------------- */

enum err image_store_index(struct image_store *store, struct arena *arena,
    struct image_index *out_index, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    char path[FOLDER_PATH_MAX];
    enum err err = folder_path(path, error, "%s/index.json", store->dir);

    buffer_init(&text, IMAGE_INDEX_SIZE_MAX);
    if (err != ERR_OK) {
        return err;
    }
    if (!folder_has(path)) {
        *out_index = (struct image_index){0};
        return ERR_OK;
    }
    err = folder_read(path, &text, error);
    return err == ERR_OK ? image_index_decode(buffer_bytes(&text), arena, out_index, error) : err;
}

static enum err write_index(struct image_store *store, const struct image_index *index,
    struct arena *arena, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    char path[FOLDER_PATH_MAX];
    enum err err = folder_path(path, error, "%s/index.json", store->dir);

    if (err != ERR_OK) {
        return err;
    }
    buffer_init(&text, IMAGE_INDEX_SIZE_MAX);
    err = image_index_encode(index, arena, &text);
    if (err == ERR_TOO_BIG) {
        return error_set(error, err, "the image index exceeds the limit of %u MiB: remove images",
            IMAGE_INDEX_SIZE_MAX >> 20);
    }
    if (err != ERR_OK) {
        return error_set(error, err, "image index: %s", err_text(err));
    }
    return folder_write(path, buffer_bytes(&text), 0600, true, error);
}

enum err image_store_find(struct image_store *store, const struct reference *reference,
    struct arena *arena, struct image_record *out_record, struct error *error)
{
    struct image_index index;
    enum err err = image_store_index(store, arena, &index, error);
    struct image_record *found;
    char text[REFERENCE_TEXT_MAX + 1];

    if (err != ERR_OK) {
        return err;
    }
    found = image_index_find(&index, reference);
    if (found == NULL) {
        reference_write(reference, text);
        return error_set(error, ERR_NOT_FOUND, "image %s is not present", text);
    }
    *out_record = *found;
    return ERR_OK;
}

enum err image_store_find_id(struct image_store *store, const char *id, struct arena *arena,
    struct image_record *out_record, struct error *error)
{
    struct image_index index;
    enum err err = image_store_index(store, arena, &index, error);
    struct image_record *found;

    if (err != ERR_OK) {
        return err;
    }
    found = image_index_find_id(&index, id);
    if (found == NULL) {
        return error_set(error, ERR_NOT_FOUND, "image %.80s is not present", id);
    }
    *out_record = *found;
    return ERR_OK;
}

enum err image_store_add(struct image_store *store, const struct image_record *record,
    const char *name, const char *digest, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(folder_close) int lock = -1;
    struct image_index index;
    enum err err = open_lock(store, "index.lock", LOCK_EX, &lock, error);

    arena_init(&arena, INDEX_ARENA_MAX);
    if (err == ERR_OK) {
        err = image_store_index(store, &arena, &index, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    err = image_index_add(&index, &arena, record, name, digest);
    if (err != ERR_OK) {
        return error_set(error, err, "image index: %s", err_text(err));
    }
    return write_index(store, &index, &arena, error);
}

/* Whether the record has to say anew that the image is in use: a minute more or less does not
 * matter. */
static bool is_stale(const struct image_record *record, uint64_t now_ms)
{
    return record->used_ms + IMAGE_STORE_IDLE_MS / 2 < now_ms;
}

/* Note that these are in use. True where that changes something. */
static bool touch(struct image_index *index, const char *const *used, uint64_t now_ms)
{
    bool has_changed = false;

    for (size_t i = 0; i < index->count; i++) {
        struct image_record *record = &index->records[i];

        if (is_stale(record, now_ms) && schema_list_has(used, bytes_of_string(record->id))) {
            record->used_ms = now_ms;
            has_changed = true;
        }
    }
    return has_changed;
}

enum err image_store_note_use(struct image_store *store, const struct image_record *record,
    uint64_t now_ms, struct error *error)
{
    const char *const used[] = {record->id, NULL};
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(folder_close) int lock = -1;
    struct image_index index;
    enum err err;

    if (!is_stale(record, now_ms)) {
        return ERR_OK;
    }
    arena_init(&arena, INDEX_ARENA_MAX);
    err = open_lock(store, "index.lock", LOCK_EX, &lock, error);
    if (err == ERR_OK) {
        err = image_store_index(store, &arena, &index, error);
    }
    return err == ERR_OK && touch(&index, used, now_ms) ? write_index(store, &index, &arena, error)
                                                        : err;
}

/* The id of the image that has the name; NULL: none, or it is a digest. */
static const char *find_named(const struct image_index *index, const char *name)
{
    for (size_t i = 0; i < index->count; i++) {
        for (size_t k = 0; index->records[i].names[k] != NULL; k++) {
            if (strcmp(index->records[i].names[k], name) == 0) {
                return index->records[i].id;
            }
        }
    }
    return NULL;
}

enum err image_store_untag(struct image_store *store, const char *name, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(folder_close) int lock = -1;
    struct image_index index;
    const char *id;
    enum err err = open_lock(store, "index.lock", LOCK_EX, &lock, error);

    arena_init(&arena, INDEX_ARENA_MAX);
    if (err == ERR_OK) {
        err = image_store_index(store, &arena, &index, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    id = find_named(&index, name);
    if (!image_index_untag(&index, name)) {
        return error_set(error, ERR_NOT_FOUND, "image %.256s is not present", name);
    }
    for (size_t i = index.count; i > 0; i--) {
        const struct image_record *record = &index.records[i - 1];

        if (record->names[0] == NULL && (record->digests[0] == NULL || record->id == id)) {
            image_index_remove(&index, record->id);
        }
    }
    return write_index(store, &index, &arena, error);
}

/* -- Blobs ------------------------------------------------------------------------------------- */

static enum err blob_path(struct image_store *store, const char *digest,
    char out_path[FOLDER_PATH_MAX], struct error *error)
{
    if (!reference_is_digest(bytes_of_string(digest))) {
        return error_set(error, ERR_INVALID, "%.80s is not a valid digest", digest);
    }
    return folder_path(out_path, error, "%s/blobs/%s", store->dir, hex_of(digest));
}

enum err image_store_put_blob(
    struct image_store *store, const char *digest, struct bytes blob, struct error *error)
{
    char path[FOLDER_PATH_MAX];
    enum err err = blob_path(store, digest, path, error);

    if (err != ERR_OK) {
        return err;
    }
    if (digest_verify_bytes(blob, digest, error) != ERR_OK) {
        return ERR_CORRUPT;
    }
    return folder_has(path) ? ERR_OK : folder_write(path, blob, 0600, true, error);
}

bool image_store_has_blob(struct image_store *store, const char *digest)
{
    char path[FOLDER_PATH_MAX];
    struct error error;

    return blob_path(store, digest, path, &error) == ERR_OK && folder_has(path);
}

enum err image_store_read_blob(
    struct image_store *store, const char *digest, struct buffer *out, struct error *error)
{
    char path[FOLDER_PATH_MAX];
    enum err err = blob_path(store, digest, path, error);

    return err == ERR_OK ? folder_read(path, out, error) : err;
}

enum err image_store_config(struct image_store *store, const char *id, struct arena *arena,
    struct image_config *out_config, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    char path[FOLDER_PATH_MAX];
    enum err err = blob_path(store, id, path, error);

    buffer_init(&text, IMAGE_CONFIG_SIZE_MAX);
    if (err == ERR_OK) {
        err = folder_read(path, &text, error);
    }
    if (err == ERR_NOT_FOUND) {
        return error_set(error, err, "image %s is not present", id);
    }
    if (err == ERR_OK && digest_verify_bytes(buffer_bytes(&text), id, NULL) != ERR_OK) {
        err = error_set(error, ERR_CORRUPT, "%s: corrupt", path);
    }
    return err == ERR_OK ? image_config_decode(buffer_bytes(&text), arena, out_config, error) : err;
}

/* -- Parts ------------------------------------------------------------------------------------- */

static enum err part_path(struct image_store *store, const char *digest,
    char out_path[FOLDER_PATH_MAX], struct error *error)
{
    if (!reference_is_digest(bytes_of_string(digest))) {
        return error_set(error, ERR_INVALID, "%.80s is not a valid digest", digest);
    }
    return folder_path(out_path, error, "%s/parts/%s", store->dir, hex_of(digest));
}

/* Whoever had the part before may have removed it while we waited: then it is another file. */
static bool is_still_there(int fd, const char *path)
{
    struct stat mine;
    struct stat there;

    return fstat(fd, &mine) == 0 && stat(path, &there) == 0 && mine.st_ino == there.st_ino;
}

enum err image_store_open_part(
    struct image_store *store, const char *digest, int *out_fd, struct error *error)
{
    char path[FOLDER_PATH_MAX];
    enum err err = part_path(store, digest, path, error);

    if (err != ERR_OK) {
        return err;
    }
    for (;;) {
        int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

        if (fd < 0) {
            return folder_fail(error, "open", path);
        }
        if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
            err = errno == EWOULDBLOCK ? ERR_BUSY : folder_fail(error, "lock", path);
            folder_close(&fd);
            return err;
        }
        if (is_still_there(fd, path)) {
            *out_fd = fd;
            return ERR_OK;
        }
        folder_close(&fd);
    }
}

void image_store_drop_part(struct image_store *store, const char *digest)
{
    char path[FOLDER_PATH_MAX];
    struct error ignored;

    if (part_path(store, digest, path, &ignored) == ERR_OK) {
        (void)unlink(path); /* What stays is taken up by the next pull. */
    }
}

/* -- Removal ----------------------------------------------------------------------------------- */

struct prune {
    struct image_store *store;
    struct buffer needed; /* The sorted hex digests that images have in this folder. */
    struct bytes held;    /* The digests that leases hold. */
    const char *folder;
    struct error error;
};

static int compare_hex(const void *left, const void *right)
{
    return memcmp(left, right, HEX_SIZE);
}

static enum err list_needed(struct prune *prune, const struct image_index *index)
{
    const bool is_chain = strcmp(prune->folder, "chains") == 0;
    struct buffer *needed = &prune->needed;

    for (size_t i = 0; i < index->count && strcmp(prune->folder, "parts") != 0; i++) {
        const struct image_record *record = &index->records[i];
        char chain[REFERENCE_DIGEST_SIZE + 1] = "";

        TRY(buffer_append(needed, hex_of(record->id), HEX_SIZE));
        for (size_t k = 0; record->layers[k] != NULL; k++) {
            if (is_chain) {
                digest_extend_chain(chain, record->layers[k]);
            }
            TRY(buffer_append(needed, hex_of(is_chain ? chain : record->layers[k]), HEX_SIZE));
        }
    }
    if (needed->size > 0) {
        qsort(needed->base, needed->size / HEX_SIZE, HEX_SIZE, compare_hex);
    }
    return ERR_OK;
}

static bool is_needed(const struct prune *prune, const char *hex)
{
    const struct buffer *needed = &prune->needed;

    /* A blob has a suffix while it is written. */
    if (prune->held.size > 0 &&
        memmem(prune->held.base, prune->held.size, hex, strcspn(hex, ".")) != NULL) {
        return true;
    }
    return needed->size > 0 && strlen(hex) == HEX_SIZE &&
           bsearch(hex, needed->base, needed->size / HEX_SIZE, HEX_SIZE, compare_hex) != NULL;
}

/* By way of work/: a layer that is half removed must not have its name any more. */
static void drop_unneeded(void *data, const char *name)
{
    struct prune *prune = data;
    char from[FOLDER_PATH_MAX];
    char to[FOLDER_PATH_MAX];

    if (is_needed(prune, name) ||
        folder_path(from, &prune->error, "%s/%s/%s", prune->store->dir, prune->folder, name) !=
            ERR_OK ||
        folder_path(to, &prune->error, "%s/work/%s", prune->store->dir, name) != ERR_OK) {
        return;
    }
    if (rename(from, to) != 0) {
        if (errno != ENOENT) {
            (void)folder_fail(&prune->error, "rename", from);
        }
    } else {
        (void)!folder_remove(to, &prune->error); /* The error is looked at in the end. */
    }
}

static enum err drop_all_unneeded(struct image_store *store, const struct image_index *index,
    struct bytes held, struct error *error)
{
    static const char *const folders[] = {"parts", "blobs", "chains", "layers"};

    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
        struct prune prune = {
            .store = store, .needed.size_max = INDEX_ARENA_MAX, .held = held, .folder = folders[i]};
        char path[FOLDER_PATH_MAX];
        enum err err = folder_path(path, error, "%s/%s", store->dir, folders[i]);

        if (err == ERR_OK && folder_has(path)) {
            err = list_needed(&prune, index);
            if (err == ERR_OK) {
                err = folder_list(path, drop_unneeded, &prune, error);
            } else {
                error_set(error, err, "image index: %s", err_text(err));
            }
            buffer_deinit(&prune.needed);
        }
        if (err == ERR_OK && prune.error.code != ERR_OK) {
            err = error_set(error, prune.error.code, "%s", prune.error.text);
        }
        if (err != ERR_OK) {
            return err;
        }
    }
    return ERR_OK;
}

/* The image that nobody has used the longest; NULL where all are, or were a moment ago. */
static const char *find_oldest(
    const struct image_index *index, const char *const *used, uint64_t now_ms)
{
    const struct image_record *oldest = NULL;

    for (size_t i = 0; i < index->count; i++) {
        const struct image_record *record = &index->records[i];

        if (record->used_ms + IMAGE_STORE_IDLE_MS <= now_ms &&
            !schema_list_has(used, bytes_of_string(record->id)) && !image_index_is_pinned(record) &&
            (oldest == NULL || record->used_ms < oldest->used_ms)) {
            oldest = record;
        }
    }
    return oldest == NULL ? NULL : oldest->id;
}

/* Images that lost their last name while a container was made of them: they stay until it is
 * gone. */
static enum err add_nameless(struct image_store *store, const char *const *used,
    struct arena *arena, struct image_index *index, struct error *error)
{
    for (size_t i = 0; used[i] != NULL; i++) {
        struct image_record record = {.id = used[i]};
        struct image_config config;
        enum err err;

        if (image_index_find_id(index, used[i]) != NULL) {
            continue;
        }
        err = image_store_config(store, used[i], arena, &config, error);
        if (err == ERR_OK) {
            record.layers = config.diff_ids;
            err = image_index_add(index, arena, &record, NULL, NULL);
        }
        if (err != ERR_OK && err != ERR_NOT_FOUND) {
            return error_set(error, err, "image %s: %s", used[i], err_text(err));
        }
    }
    return ERR_OK;
}

static bool has_free(struct image_store *store, uint64_t bytes_free)
{
    struct statvfs status;

    return bytes_free != UINT64_MAX && statvfs(store->dir, &status) == 0 &&
           (uint64_t)status.f_bavail * status.f_frsize >= bytes_free;
}

enum err image_store_prune(struct image_store *store, const char *const *used, uint64_t now_ms,
    uint64_t bytes_free, struct error *error)
{
    AUTO(buffer_deinit) struct buffer held = {.size_max = INDEX_ARENA_MAX};
    bool has_removed = false;
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(folder_close) int lock = -1;
    struct image_index index;
    enum err err = open_lock(store, "index.lock", LOCK_EX, &lock, error);

    arena_init(&arena, INDEX_ARENA_MAX);
    if (err == ERR_OK) {
        err = image_store_index(store, &arena, &index, error);
    }
    if (err == ERR_OK) {
        err = image_lease_sweep(store, &held, error);
    }
    if (err == ERR_OK && touch(&index, used, now_ms)) {
        (void)write_index(store, &index, &arena, NULL); /* A full disk must not stop pruning. */
    }
    while (err == ERR_OK && image_index_is_crowded(&index)) {
        const char *id = find_oldest(&index, used, now_ms);

        if (id == NULL) {
            break;
        }
        image_index_remove(&index, id);
        has_removed = true;
    }
    if (err == ERR_OK) {
        err = add_nameless(store, used, &arena, &index, error);
    }
    if (err == ERR_OK) {
        err = drop_all_unneeded(store, &index, buffer_bytes(&held), error);
    }
    while (err == ERR_OK && !has_free(store, bytes_free)) {
        const char *id = find_oldest(&index, used, now_ms);

        if (id == NULL) {
            break;
        }
        /* The index is written last, when there is space. An incomplete image counts as missing. */
        image_index_remove(&index, id);
        err = drop_all_unneeded(store, &index, buffer_bytes(&held), error);
        has_removed = true;
    }
    return err == ERR_OK && has_removed ? write_index(store, &index, &arena, error) : err;
}
