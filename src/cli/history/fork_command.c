/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon fork: creates a new cluster from a state of a running one, to test changes that are too
 * risky to try there.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/http/url.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "cli/arguments.h"
#include "cli/data_log.h"
#include "cli/history/console_fork.h"
#include "cli/history/fork_world.h"
#include "cli/history/kubectl_call.h"
#include "cli/new_cluster.h"
#include "cli/shown_print.h"
#include "history/fork/fork_stream.h"
#include "history/fork/fork_view.h"
#include "history/replay/past.h"
#include "history/replay/snapshot_writer.h"
#include "log/archive_lmdb.h"
#include "log/members.h"
#include "log/recent.h"
#include "security/pki.h"
#include "server/data_dir.h"
#include "server/seal_file.h"
#include "state/image.h"
#include "state/when.h"

#define ADDRESS "127.0.0.1:7430" /* Beside that of a server of the other cluster. */

enum { CHUNK = 4 << 20, ARENA_MAX = 1 << 20, URL_MAX = 2048, SERVER_ID = 1 };

struct forking {
    const struct arguments *arguments;
    struct fork_origin origin; /* Its texts lie in `text`. */
    struct buffer text;
    struct view_stat stat; /* Of the state. */
};

/* -- The state becomes an archive's image ------------------------------------------------------ */

struct installing {
    struct archive *archive;
    struct image_reader *reader; /* Checks what comes. */
};

/* In an archive the ids of recent commands stand before the state: there are none. */
static enum err begin_image(struct archive *archive)
{
    AUTO(buffer_deinit) struct buffer head = {.size_max = ARCHIVE_IMAGE_CHUNK};
    struct recent *recent = NULL;
    struct recent_image *image = NULL;
    uint8_t size[8];
    enum err err = recent_create(&recent);

    if (err == ERR_OK) {
        err = recent_image_create(recent, &image);
    }
    if (err == ERR_OK) {
        bytes_put_u64(size, recent_image_size(image));
        err = buffer_append(&head, size, sizeof size);
    }
    if (err == ERR_OK) {
        err = recent_image_next(image, &head);
    }
    if (err == ERR_OK) {
        err = archive_lmdb_ops.image_begin(archive);
    }
    if (err == ERR_OK) {
        err = archive_lmdb_ops.image_append(archive, buffer_bytes(&head));
    }
    recent_image_destroy(&image);
    recent_destroy(&recent);
    return err;
}

static enum err feed(void *data, struct bytes chunk, struct error *error)
{
    struct installing *installing = data;
    enum err err = image_reader_feed(installing->reader, chunk, error);

    return err == ERR_OK ? archive_lmdb_ops.image_append(installing->archive, chunk) : err;
}

/* The image goes when there is a newer one, and what the fork does can still be played from here.
 */
static enum err write_snapshot(struct archive *archive, struct view *view, uint64_t time_ms)
{
    AUTO(snapshot_writer_draft_deinit) struct snapshot_writer_draft draft = {0};
    bool is_done = false;
    enum err err = snapshot_writer_begin(&draft, view, time_ms);

    while (err == ERR_OK && !is_done) {
        err = snapshot_writer_store(&draft, &archive_lmdb_ops, archive, &is_done);
    }
    return err;
}

/* All that came was right: it is what the log begins behind. */
static enum err end_image(
    struct installing *installing, struct forking *forking, struct error *error)
{
    AUTO(buffer_deinit) struct buffer configuration = {.size_max = ARCHIVE_CONFIGURATION_MAX};
    AUTO(object_map_deinit) struct object_map map = {0};
    AUTO(view_release) struct view *view = NULL;
    const struct journal_position no_journal = {0};
    struct members members = {0};
    struct archive_image image = {.term = 1};
    enum err err = image_reader_finish(installing->reader, &map, &forking->stat, error);

    if (err == ERR_OK) {
        err = members_add(&members, SERVER_ID, ADDRESS, true);
    }
    if (err == ERR_OK) {
        err = members_encode(&members, &configuration);
    }
    image.index = image.configuration_index = forking->stat.index;
    image.revision_next = forking->stat.revision + 1;
    if (err == ERR_OK) {
        err = archive_lmdb_ops.image_commit(
            installing->archive, &image, buffer_bytes(&configuration), true, &no_journal);
    }
    if (err == ERR_OK) {
        view = view_create(&map, NULL, NULL, &forking->stat);
        err = write_snapshot(installing->archive, view, forking->origin.time_ms);
    }
    return err;
}

/* `on_feed` gives all bytes of the image to feed(). */
static enum err install(struct env *env, const char *dir, struct forking *forking,
    enum err (*on_feed)(void *data, struct installing *installing, struct error *error), void *data,
    struct error *error)
{
    struct archive_identity identity = {.server_id = SERVER_ID};
    struct installing installing = {.reader = image_reader_create()};
    enum err err = archive_lmdb_ops.open(env, dir, false, &installing.archive, error);

    env_random(env, identity.cluster_id, sizeof identity.cluster_id);
    if (err == ERR_OK) {
        err = archive_lmdb_ops.set_identity(installing.archive, &identity);
    }
    if (err == ERR_OK) {
        err = begin_image(installing.archive);
    }
    if (err == ERR_OK) {
        err = on_feed(data, &installing, error);
    }
    if (err == ERR_OK) {
        err = end_image(&installing, forking, error);
    }
    image_reader_destroy(&installing.reader);
    if (installing.archive != NULL) {
        archive_lmdb_ops.close(&installing.archive);
    }
    return err == ERR_OK || error->code != ERR_OK
               ? err
               : error_set(error, err, "%s/archive: %s", dir, err_text(err));
}

/* -- From a cluster that runs ------------------------------------------------------------------ */

/* A file that begins with what stands before the image. */
struct received {
    struct env_file *file;
    const char *path;
    uint64_t at; /* The image begins here. */
};

static enum err feed_file(void *data, struct installing *installing, struct error *error)
{
    AUTO(buffer_deinit) struct buffer chunk = {.size_max = CHUNK};
    const struct received *received = data;
    uint8_t *base = buffer_reserve(&chunk, CHUNK);
    uint64_t at = received->at;
    size_t size = 1;
    enum err err = base != NULL ? ERR_OK : ERR_NO_MEMORY;

    while (err == ERR_OK && size > 0) {
        err = env_file_read(received->file, at, base, CHUNK, &size);
        if (err == ERR_OK && size > 0) {
            err = feed(installing, bytes_of(base, size), error);
        }
        at += size;
    }
    return err;
}

static enum err keep_keys(struct env *env, const char *dir, struct bytes keys, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    enum err err = ERR_OK;

    for (; err == ERR_OK && keys.size >= SEAL_ID_SIZE + SEAL_SECRET_SIZE;
         keys = bytes_of(keys.base + SEAL_ID_SIZE + SEAL_SECRET_SIZE,
             keys.size - SEAL_ID_SIZE - SEAL_SECRET_SIZE)) {
        struct seal_key *key = NULL;

        err = seal_key_create(keys.base, keys.base + SEAL_ID_SIZE, &key);
        if (err == ERR_OK) {
            err = seal_file_encode(key, &text);
        }
        seal_key_destroy(&key);
    }
    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", dir, err_text(err));
    }
    return text.size == 0
               ? ERR_OK
               : data_dir_write(env, dir, DATA_FILE_SEAL_KEYS, buffer_bytes(&text), error);
}

/* Read what stands before the image, and keep it beside the archive. */
static enum err read_head(struct env *env, const char *dir, struct received *received,
    struct forking *forking, struct error *error)
{
    struct fork_stream stream;
    uint8_t *base = buffer_reserve(&forking->text, FORK_STREAM_HEAD_MAX);
    size_t size = 0;
    enum err err = base != NULL ? ERR_OK : ERR_NO_MEMORY;

    if (err == ERR_OK) {
        err = env_file_read(received->file, 0, base, FORK_STREAM_HEAD_MAX, &size);
    }
    if (err == ERR_OK) {
        buffer_commit(&forking->text, size);
        err = fork_stream_read(buffer_bytes(&forking->text), &stream, &size);
    }
    if (err != ERR_OK) {
        return error_set(error, err, "cannot decode the server's response: %s",
            err == ERR_VERSION ? "its format is newer than this version of reckon supports"
                               : err_text(err));
    }
    received->at = size;
    forking->origin = stream.origin;
    fork_world_begin(env, stream.origin.time_ms); /* Certificates must be good then, too. */
    err = data_dir_write(env, dir, DATA_FILE_FORK, stream.mark, error);
    return err == ERR_OK ? keep_keys(env, dir, stream.keys, error) : err;
}

/* The path with all that is asked for, ended by zero. */
static enum err write_path(
    const struct arguments *arguments, struct bytes cluster, struct buffer *out)
{
    const struct {
        const char *before;
        struct bytes value;
    } parts[] = {
        {"/record/fork?at=", bytes_of_string(arguments->at != NULL ? arguments->at : "-0s")},
        {"&cluster=", cluster}, {arguments->with_secrets ? "&secrets=true" : "", {0}}};
    enum err err = ERR_OK;

    for (size_t i = 0; err == ERR_OK && i < sizeof parts / sizeof parts[0]; i++) {
        err = buffer_append(out, parts[i].before, strlen(parts[i].before));
        err = err == ERR_OK ? url_escape(parts[i].value, out) : err;
    }
    return err == ERR_OK ? buffer_append(out, "", 1) : err;
}

static enum err make_path(const struct arguments *arguments, const struct kubectl_call *call,
    struct buffer *out, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct bytes name = {0};
    struct when when;
    enum err err;

    if (arguments->at != NULL && when_parse(bytes_of_string(arguments->at), 0, &when) != ERR_OK) {
        return error_set(error, ERR_INVALID,
            "--at %.100s: expected a revision, a timestamp such as 2026-01-02T03:04:05Z, or a "
            "relative time such as -15m",
            arguments->at);
    }
    arena_init(&arena, ARENA_MAX);
    err = kubectl_call_cluster(call, &arena, &name, error);
    if (err != ERR_OK) {
        return err;
    }
    name.size = name.size < FORK_CLUSTER_MAX ? name.size : FORK_CLUSTER_MAX;
    err = write_path(arguments, name, out);
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s", err_text(err));
}

static enum err receive(void *data, struct env *env, const char *dir, struct error *error)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    struct forking *forking = data;
    const struct kubectl_call call = {
        .kubeconfig = forking->arguments->login, .context = forking->arguments->context};
    struct received received = {0};
    AUTO(buffer_deinit) struct buffer url = {.size_max = URL_MAX};
    char path[PATH_MAX];
    enum err err = make_path(forking->arguments, &call, &url, error);

    if (err == ERR_OK && snprintf(path, sizeof path, "%s/state", dir) >= (int)sizeof path) {
        err = error_set(error, ERR_INVALID, "%s: the path is too long", dir);
    }
    if (err == ERR_OK) {
        err = kubectl_call_fetch(&call, (const char *)url.base, path, error);
    }
    if (err == ERR_OK) {
        err = env_file_open(env, path, ENV_FILE_READ_ONLY, &file, error);
    }
    if (err == ERR_OK) {
        received = (struct received){.file = file, .path = path};
        err = read_head(env, dir, &received, forking, error);
    }
    if (err == ERR_OK) {
        err = install(env, dir, forking, feed_file, &received, error);
    }
    return err == ERR_OK ? env_path_remove(env, path) : err;
}

/* -- From a server that is stopped ------------------------------------------------------------- */

static enum err feed_view(void *data, struct installing *installing, struct error *error)
{
    AUTO(buffer_deinit) struct buffer chunk = {.size_max = CHUNK};
    struct image_writer *writer = image_writer_create(data);
    enum err err = writer != NULL ? ERR_OK : ERR_NO_MEMORY;

    while (err == ERR_OK) {
        buffer_clear(&chunk);
        err = image_writer_next(writer, CHUNK, &chunk);
        if (chunk.size == 0) {
            break;
        }
        err = err == ERR_OK ? feed(installing, buffer_bytes(&chunk), error) : err;
    }
    image_writer_destroy(&writer);
    return err;
}

/* The state as of --at, as the server had it. */
static enum err past_read(const struct data_log *source, const struct arguments *arguments,
    uint64_t now_ms, struct fork_choice *choice, struct view **out_view, struct error *error)
{
    const struct past_log log = data_log_read_past(source);
    const struct past_scope all = {0};
    const char *at = arguments->at != NULL ? arguments->at : "-0s";
    struct past_point point = {0};
    struct when when;
    enum err err = when_parse(bytes_of_string(at), now_ms, &when);

    if (err == ERR_OK) {
        err = past_view(&log, &when, &all, out_view, &point);
    }
    choice->origin.revision = point.revision;
    choice->origin.time_ms = point.time_ms;
    return err == ERR_OK ? ERR_OK
                         : error_set(error, err, "--at %.100s: %s", at,
                               err == ERR_GONE ? "older than the retained history" : err_text(err));
}

/* Keep beside the archive what the fork needs of the other directory. */
static enum err keep_beside(struct env *env, const char *dir, const char *source,
    const struct view *view, struct forking *forking, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer text = {.size_max = FORK_STREAM_HEAD_MAX};
    AUTO(seal_keys_deinit) struct seal_keys keys = {0};
    enum err err = fork_encode(&forking->origin, &forking->text);

    if (err == ERR_OK) {
        err = data_dir_write(env, dir, DATA_FILE_FORK, buffer_bytes(&forking->text), error);
    }
    if (err != ERR_OK || !forking->arguments->with_secrets) {
        return err;
    }
    err = seal_file_load(env, source, &keys, error);
    if (err == ERR_OK) {
        err = seal_keys_write(&keys, view, &text);
    }
    return err == ERR_OK ? keep_keys(env, dir, buffer_bytes(&text), error)
                         : error_set(error, err, "%s: cannot copy the Secret encryption keys: %s",
                               source, err_text(err));
}

static enum err take_over(void *data, struct env *env, const char *dir, struct error *error)
{
    AUTO(data_log_close) struct data_log source = {0};
    AUTO(view_release) struct view *view = NULL;
    AUTO(view_release) struct view *made = NULL;
    struct forking *forking = data;
    const struct arguments *arguments = forking->arguments;
    struct fork_choice choice = {
        .origin.cluster = bytes_of_string("reckon"), .has_secrets = arguments->with_secrets};
    enum err err = data_log_open(env, arguments->source, &source, error);

    if (err == ERR_OK) {
        err = past_read(&source, arguments, env_wall_ms(env), &choice, &view, error);
    }
    if (err == ERR_OK) {
        err = fork_view_make(view, &choice, &made);
    }
    if (err != ERR_OK) {
        return error->code != ERR_OK ? err : error_set(error, err, "%s", err_text(err));
    }
    forking->origin = choice.origin;
    err = keep_beside(env, dir, arguments->source, made, forking, error);
    if (err == ERR_OK) {
        fork_world_begin(env, choice.origin.time_ms);
        err = install(env, dir, forking, feed_view, made, error);
    }
    return err;
}

/* -- The command ------------------------------------------------------------------------------- */

static void print_made(const struct forking *forking, const struct new_cluster *made)
{
    const char *here = forking->arguments->login;
    char words[CONSOLE_FORK_TEXT_MAX];

    here = here != NULL ? here : getenv("KUBECONFIG");
    here = here != NULL ? here : "~/.kube/config";
    console_fork_write(&forking->origin, words);
    printf("%s: ", made->dir);
    shown_text_print(stdout, bytes_of_string(words), false);
    printf(", %" PRIu64 " objects\n", forking->stat.count);
    printf("Next:\n"
           "  reckon server --data %s --api 127.0.0.1:7443 &\n"
           "  reckon kubeconfig --data %s > %s/kubeconfig\n"
           "  export KUBECONFIG=%s/kubeconfig\n"
           "To apply the fork's changes to the original cluster:\n"
           "  reckon diff %" PRIu64 ".. -o plan > plan.json\n"
           "  KUBECONFIG=%s reckon rollback --plan plan.json --dry-run\n",
        made->dir, made->dir, made->dir, made->dir, forking->origin.revision, here);
}

enum exit_code run_fork(const struct arguments *arguments)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    struct forking forking = {.arguments = arguments};
    struct new_cluster_options options = {.dir = arguments->data,
        .doing = "forking",
        .address = ADDRESS,
        .on_fill = arguments->source != NULL ? take_over : receive,
        .data = &forking};
    struct new_cluster made;
    struct error error = {0};
    enum err err;

    if (arguments->data == NULL) {
        fprintf(stderr, "reckon fork: --data is required: specify a new directory for the fork\n");
        return EXIT_CODE_USAGE;
    }
    buffer_init(&forking.text, FORK_STREAM_HEAD_MAX);
    err = env_posix_create(&env);
    if (err == ERR_OK) {
        options.env = env;
        err = new_cluster_make(&options, &made, &error);
    }
    if (err == ERR_OK) {
        print_made(&forking, &made);
    } else {
        fprintf(stderr, "reckon fork: %s\n", error.code != ERR_OK ? error.text : err_text(err));
    }
    pki_secret_deinit(&forking.text);
    return err == ERR_OK ? EXIT_CODE_OK : err == ERR_INVALID ? EXIT_CODE_USAGE : EXIT_CODE_FAILED;
}
