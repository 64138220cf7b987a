/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/node_resolver.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/dns/resolver_file.h"
#include "base/auto.h"
#include "base/buffer.h"
#include "base/text.h"

#define STUB "127.0.0.53"

enum { PATH_SIZE = 1024, FILES = 2 };

struct node_resolver {
    struct node_resolver_options options;
    char paths[FILES][PATH_SIZE]; /* resolv.conf, and systemd-resolved's file. */
    struct env_watch *watches[FILES];
    struct env_timer *timer;
    struct env_worker *worker;
    struct env_job job;
    struct buffer text;
    struct buffer fresh; /* Filled by the worker. */
    bool is_reading;
    bool is_due; /* A change was reported during the current read. */
};

static void read_file(struct env *env, const char *path, struct buffer *text)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    uint8_t *at = buffer_reserve(text, NODE_RESOLVER_SIZE_MAX);
    size_t size;

    if (at != NULL && env_file_open(env, path, ENV_FILE_READ_ONLY, &file, NULL) == ERR_OK &&
        env_file_read(file, 0, at, NODE_RESOLVER_SIZE_MAX, &size) == ERR_OK) {
        buffer_commit(text, size);
    }
}

static bool names_only_stub(struct bytes text)
{
    struct resolver_file file;

    resolver_file_read(text, &file);
    return file.servers.count == 1 && text_is(file.servers.items[0], STUB);
}

static void read_files(struct env_job *job)
{
    struct node_resolver *resolver = LIST_ITEM(job, struct node_resolver, job);
    AUTO(buffer_deinit) struct buffer behind = {.size_max = NODE_RESOLVER_SIZE_MAX};

    buffer_clear(&resolver->fresh);
    read_file(resolver->options.env, resolver->paths[0], &resolver->fresh);
    if (!names_only_stub(buffer_bytes(&resolver->fresh))) {
        return;
    }
    read_file(resolver->options.env, resolver->paths[1], &behind);
    if (behind.size > 0) {
        const struct buffer stub = resolver->fresh;
        resolver->fresh = behind;
        behind = stub;
    }
}

/* Adopt the text that the worker read. Returns true if it changed. */
static bool take(struct node_resolver *resolver)
{
    const struct buffer before = resolver->text;

    if (bytes_are_equal(buffer_bytes(&before), buffer_bytes(&resolver->fresh))) {
        return false;
    }
    resolver->text = resolver->fresh;
    resolver->fresh = before;
    return true;
}

static void reload(void *data)
{
    struct node_resolver *resolver = data;

    resolver->is_due = resolver->is_reading;
    if (!resolver->is_reading) {
        resolver->is_reading = true;
        env_worker_submit(resolver->worker, &resolver->job);
    }
}

static void on_read(struct env_job *job)
{
    struct node_resolver *resolver = LIST_ITEM(job, struct node_resolver, job);

    resolver->is_reading = false;
    if (resolver->timer == NULL) {
        return; /* The resolver is being destroyed. */
    }
    if (take(resolver)) {
        resolver->options.on_changed(resolver->options.data);
    }
    if (resolver->is_due) {
        reload(resolver);
    }
}

/* If the directory is missing or cannot be watched, the timer still polls the file. */
static void watch(struct node_resolver *resolver, int i)
{
    char directory[PATH_SIZE];
    char *slash;

    snprintf(directory, sizeof directory, "%s", resolver->paths[i]);
    slash = strrchr(directory, '/');
    if (slash != NULL && slash != directory) {
        *slash = '\0';
        (void)!env_watch_create(
            resolver->options.env, directory, reload, resolver, &resolver->watches[i]);
    }
}

enum err node_resolver_create(
    const struct node_resolver_options *options, struct node_resolver **out_resolver)
{
    struct node_resolver *resolver = calloc(1, sizeof *resolver);
    enum err err;

    if (resolver == NULL) {
        return ERR_NO_MEMORY;
    }
    resolver->options = *options;
    resolver->job.run = read_files;
    resolver->job.on_done = on_read;
    buffer_init(&resolver->text, NODE_RESOLVER_SIZE_MAX);
    buffer_init(&resolver->fresh, NODE_RESOLVER_SIZE_MAX);
    snprintf(resolver->paths[0], PATH_SIZE, "%s",
        options->path != NULL ? options->path : NODE_RESOLVER_FILE);
    snprintf(resolver->paths[1], PATH_SIZE, "%s",
        options->behind != NULL ? options->behind : NODE_RESOLVER_SYSTEMD_FILE);
    err = env_timer_create(options->env, reload, resolver, &resolver->timer);
    if (err == ERR_OK) {
        err = env_worker_create(options->env, "resolver", &resolver->worker);
    }
    if (err != ERR_OK) {
        node_resolver_destroy(&resolver);
        return err;
    }
    for (int i = 0; i < FILES; i++) {
        watch(resolver, i);
    }
    read_files(&resolver->job);
    (void)take(resolver);
    env_timer_start(resolver->timer, NODE_RESOLVER_POLL_MS, NODE_RESOLVER_POLL_MS);
    *out_resolver = resolver;
    return ERR_OK;
}

void node_resolver_destroy(struct node_resolver **pointer)
{
    struct node_resolver *resolver = *pointer;

    *pointer = NULL;
    if (resolver == NULL) {
        return;
    }
    env_timer_destroy(&resolver->timer);
    for (int i = 0; i < FILES; i++) {
        env_watch_destroy(&resolver->watches[i]);
    }
    env_worker_destroy(&resolver->worker);
    buffer_deinit(&resolver->text);
    buffer_deinit(&resolver->fresh);
    free(resolver);
}

struct bytes node_resolver_text(const struct node_resolver *resolver)
{
    return buffer_bytes(&resolver->text);
}
