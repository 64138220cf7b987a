/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/manifest_dir.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/env_posix_thread.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/trace.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "server/config/manifest_file.h"
#include "server/data_dir.h"

enum {
    PATHS_MAX = 4 * MANIFEST_DIR_FILES_MAX, /* Includes directories and other files. */
    LIST_ARENA_MAX = 32 << 20,
    FILE_ARENA_MAX = 256 << 20,
    FIRST_PAUSE_MS = 200,
    RETRY_PASSES = 8 /* An unchanged file that keeps failing is retried once in this many passes. */
};

struct file {
    const char *path;
    uint8_t hash[SHA256_SIZE]; /* Hash of the content of the last attempt. */
    bool is_applied;
    unsigned failures;
};

/* The files, as one pass found them. */
struct listing {
    struct arena arena;
    struct file *files;
    size_t count;
};

struct manifest_dir {
    const char *path;
    struct env *env;
    struct env_posix_thread *thread;
    struct api_client *client;
    struct env_timer *timer;
    struct listing listing;
    unsigned passes;
    bool has_warned; /* A failure to list the directory was reported. */
    /* The file that is being applied, and its object. */
    size_t file;
    struct arena arena;
    struct doc objects;
    uint32_t object;
    struct error failure; /* The file's first error. */
};

/* -- Listing ----------------------------------------------------------------------------------- */

struct path {
    const char *text;
    unsigned depth;
};

struct walk {
    struct arena *arena;
    struct path *paths;
    size_t count;
    const struct path *parent;
    enum err err;
};

static void on_name(void *data, const char *name)
{
    struct walk *walk = data;
    struct bytes text;

    if (name[0] == '.') {
        return;
    }
    text = text_format(walk->arena, "%s/%s", walk->parent->text, name);
    if (walk->count == PATHS_MAX || text.size == 0 ||
        walk->parent->depth == MANIFEST_DIR_DEPTH_MAX) {
        walk->err = ERR_TOO_MANY;
        return;
    }
    walk->paths[walk->count++] = (struct path){(const char *)text.base, walk->parent->depth + 1};
}

static enum err add_file(struct listing *listing, const struct listing *former, const char *path)
{
    struct file file = {0};

    if (listing->count == MANIFEST_DIR_FILES_MAX) {
        return ERR_TOO_MANY;
    }
    for (size_t i = 0; i < former->count && file.path == NULL; i++) {
        if (strcmp(former->files[i].path, path) == 0) {
            file = former->files[i];
        }
    }
    file.path = path;
    listing->files[listing->count++] = file;
    return ERR_OK;
}

/* Walk the tree breadth-first, in name order within each directory. */
static enum err list(const struct manifest_dir *dir, struct listing *listing)
{
    struct walk walk = {.arena = &listing->arena,
        .paths = arena_alloc_array(&listing->arena, PATHS_MAX, sizeof *walk.paths)};

    listing->files =
        arena_alloc_array(&listing->arena, MANIFEST_DIR_FILES_MAX, sizeof *listing->files);
    if (walk.paths == NULL || listing->files == NULL) {
        return ERR_NO_MEMORY;
    }
    walk.paths[walk.count++] = (struct path){dir->path, 0};
    for (size_t i = 0; i < walk.count && walk.err == ERR_OK; i++) {
        enum err err;

        walk.parent = &walk.paths[i];
        err = env_dir_list(dir->env, walk.parent->text, on_name, &walk);
        if (err != ERR_OK && i == 0) {
            return err;
        }
        /* A directory that we may not list is reported like a file that we may not read. */
        if (err == ERR_FORBIDDEN || (err != ERR_OK && manifest_file_is_named(walk.parent->text))) {
            walk.err = add_file(listing, &dir->listing, walk.parent->text);
        }
    }
    return walk.err;
}

static enum err refresh(struct manifest_dir *dir, struct error *error)
{
    struct listing listing = {0};
    enum err err;

    arena_init(&listing.arena, LIST_ARENA_MAX);
    err = list(dir, &listing);
    if (err == ERR_OK) {
        struct listing former = dir->listing;

        dir->listing = listing;
        listing = former;
    } else if (err == ERR_TOO_MANY) {
        error_set(error, err, "--manifests: %s has more than %d files or %d levels of directories",
            dir->path, MANIFEST_DIR_FILES_MAX, MANIFEST_DIR_DEPTH_MAX);
    } else {
        error_set(error, err, "--manifests: cannot list %s: %s", dir->path, err_text(err));
    }
    arena_deinit(&listing.arena);
    return err;
}

/* -- Reporting --------------------------------------------------------------------------------- */

static void on_reported(void *data, const struct api_outcome *outcome)
{
    (void)data;
    if (outcome->result != ERR_OK) {
        trace(TRACE_WARNING, "manifests", "cannot create an Event: %s", outcome->text);
    }
}

static void report(struct manifest_dir *dir, const struct error *error)
{
    struct doc event = doc_object(), metadata = doc_object(), about = doc_object();
    struct doc source = doc_object();
    char now[TIMESTAMP_SIZE + 1];
    struct tree tree;

    trace(TRACE_WARNING, "manifests", "%s", error->text);
    timestamp_write(env_wall_ms(dir->env), now);
    arena_reset(&dir->arena);
    tree_init(&tree, &dir->arena);
    SET_FIELD(&tree, &metadata, ObjectMeta.generateName, doc_text("manifests-"));
    SET_FIELD(&tree, &about, ObjectReference.kind, doc_text("Namespace"));
    SET_FIELD(&tree, &about, ObjectReference.name, doc_text("kube-system"));
    SET_FIELD(&tree, &about, ObjectReference.namespace, doc_text("kube-system"));
    SET_FIELD(&tree, &source, EventSource.component, doc_text("reckon-manifests"));
    SET_FIELD(&tree, &event, Event.metadata, metadata);
    SET_FIELD(&tree, &event, Event.involvedObject, about);
    SET_FIELD(&tree, &event, Event.source, source);
    SET_FIELD(&tree, &event, Event.type, doc_text("Warning"));
    SET_FIELD(&tree, &event, Event.reason, doc_text("ApplyManifestFailed"));
    SET_FIELD(&tree, &event, Event.message, doc_text(error->text));
    SET_FIELD(&tree, &event, Event.lastTimestamp, doc_text(now));
    if (tree.err == ERR_OK) {
        const struct api_ask ask = {.method = "POST",
            .target = "/api/v1/namespaces/kube-system/events",
            .body = &event,
            .on_answered = on_reported};

        (void)!api_client_ask(dir->client, &ask, NULL);
    }
}

static void end_file(struct manifest_dir *dir)
{
    struct file *file = &dir->listing.files[dir->file++];

    file->is_applied = dir->failure.code == ERR_OK;
    if (file->is_applied) {
        trace(TRACE_INFO, "manifests", "applied %s", file->path);
    } else if (++file->failures == 2) {
        error_prefix(&dir->failure, "cannot apply %s", file->path);
        report(dir, &dir->failure);
    }
    dir->objects = doc_array();
    dir->object = 0;
    arena_reset(&dir->arena);
}

/* -- Applying ---------------------------------------------------------------------------------- */

static void end_object(struct manifest_dir *dir, enum err err, const char *text)
{
    const struct doc *object = &dir->objects.elements[dir->object++];

    if (err != ERR_OK && dir->failure.code == ERR_OK) {
        error_set(&dir->failure, err, "%.*s %.*s: %s", TEXT_OF(GET_TEXT(object, Object.kind)),
            TEXT_OF(GET_TEXT(object, Object.metadata.name)), text);
    }
    if (dir->object == dir->objects.count) {
        end_file(dir);
    }
    env_timer_start(dir->timer, 0, 0);
}

static void on_applied(void *data, const struct api_outcome *outcome)
{
    end_object(data, outcome->result, outcome->text);
}

static void on_discovered(void *data, const struct api_outcome *outcome)
{
    struct manifest_dir *dir = data;
    AUTO(buffer_deinit) struct buffer path = {.size_max = API_CLIENT_TARGET_MAX};
    struct api_ask ask = {.method = "PATCH",
        .content_type = "application/apply-patch+yaml",
        .body = &dir->objects.elements[dir->object],
        .on_answered = on_applied,
        .data = dir};
    enum err err = outcome->result;

    if (err == ERR_OK) {
        err = manifest_file_apply_path(ask.body, outcome->doc, &path);
    }
    ask.target = (const char *)path.base;
    if (err == ERR_OK) {
        err = api_client_ask(dir->client, &ask, NULL);
    }
    if (err == ERR_NOT_FOUND) {
        end_object(dir, err, "the cluster does not serve this kind in this API version");
    } else if (err != ERR_OK) {
        end_object(dir, err, outcome->result != ERR_OK ? outcome->text : err_text(err));
    }
}

static void begin_object(struct manifest_dir *dir)
{
    AUTO(buffer_deinit) struct buffer path = {.size_max = API_CLIENT_TARGET_MAX};
    struct api_ask ask = {.method = "GET", .on_answered = on_discovered, .data = dir};
    enum err err = manifest_file_discovery_path(&dir->objects.elements[dir->object], &path);

    ask.target = (const char *)path.base;
    if (err == ERR_OK) {
        err = api_client_ask(dir->client, &ask, NULL);
    }
    if (err != ERR_OK) {
        end_object(dir, err, err_text(err));
    }
}

/* Load the objects of the current file, or skip to the next file. */
static void begin_file(struct manifest_dir *dir)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DOC_YAML_SIZE_MAX};
    struct file *file = &dir->listing.files[dir->file];
    uint8_t hash[SHA256_SIZE];
    enum err err;

    dir->failure = (struct error){0};
    err = data_dir_read_path(dir->env, file->path, &text, &dir->failure);
    sha256_of(err == ERR_OK ? buffer_bytes(&text) : bytes_of_string(dir->failure.text), hash);
    if (memcmp(hash, file->hash, sizeof hash) != 0) {
        *file = (struct file){.path = file->path};
        memcpy(file->hash, hash, sizeof hash);
    }
    if (file->is_applied || (file->failures > 2 && dir->passes % RETRY_PASSES != 0)) {
        dir->file++;
        return;
    }
    if (err == ERR_OK) {
        err = manifest_file_read(buffer_bytes(&text), &dir->arena, &dir->objects, &dir->failure);
    }
    if (err != ERR_OK || dir->objects.count == 0) {
        end_file(dir);
    }
}

static void begin_pass(struct manifest_dir *dir)
{
    struct error error = {0};

    if (refresh(dir, &error) != ERR_OK && !dir->has_warned) {
        report(dir, &error);
    }
    dir->has_warned = error.code != ERR_OK;
    dir->passes++;
}

static void on_timer_expired(void *data)
{
    struct manifest_dir *dir = data;

    if (dir->file == 0 && dir->objects.count == 0) {
        begin_pass(dir);
    }
    while (dir->objects.count == 0 && dir->file < dir->listing.count) {
        begin_file(dir);
    }
    if (dir->objects.count > 0) {
        begin_object(dir);
        return;
    }
    dir->file = 0;
    env_timer_start(dir->timer, MANIFEST_DIR_PAUSE_MS, 0);
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static enum err create_loop(struct manifest_dir *dir, struct api_client_options client)
{
    TRY(env_posix_create(&dir->env));
    client.env = dir->env;
    client.agent = "reckon-manifests/" RECKON_VERSION;
    TRY(api_client_create(&client, &dir->client));
    return env_timer_create(dir->env, on_timer_expired, dir, &dir->timer);
}

static enum err start(
    struct manifest_dir *dir, struct api_client_options client, struct error *error)
{
    enum err err = create_loop(dir, client);

    if (err == ERR_OK && refresh(dir, error) != ERR_OK) {
        return ERR_INVALID;
    }
    if (err == ERR_OK) {
        env_timer_start(dir->timer, FIRST_PAUSE_MS, 0);
        err = env_posix_thread_start(dir->env, "manifests", &dir->thread);
    }
    return err == ERR_OK ? err : error_set(error, err, "--manifests: %s", err_text(err));
}

enum err manifest_dir_create(const char *path, const struct api_client_options *client,
    struct manifest_dir **out_dir, struct error *error)
{
    struct manifest_dir *dir = calloc(1, sizeof *dir);
    enum err err;

    if (dir == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    dir->path = path;
    dir->objects = doc_array();
    arena_init(&dir->arena, FILE_ARENA_MAX);
    err = start(dir, *client, error);
    if (err != ERR_OK) {
        manifest_dir_destroy(&dir);
        return err;
    }
    *out_dir = dir;
    return ERR_OK;
}

void manifest_dir_destroy(struct manifest_dir **pointer)
{
    struct manifest_dir *dir = *pointer;

    *pointer = NULL;
    if (dir == NULL) {
        return;
    }
    env_posix_thread_stop(&dir->thread);
    api_client_destroy(&dir->client);
    env_timer_destroy(&dir->timer);
    env_posix_destroy(&dir->env);
    arena_deinit(&dir->listing.arena);
    arena_deinit(&dir->arena);
    free(dir);
}
