/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/output_keeper.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/list.h"
#include "base/text.h"
#include "base/trace.h"

enum { PATH_MAX_SIZE = 1024, SUFFIX_SIZE = 16 };

/* The output of one container. */
struct output {
    struct list link;
    char container_id[RUNTIME_ID_MAX + 1];
    char path[PATH_MAX_SIZE];
    bool has_moved; /* conmon has to be told. */
};

/* Files that were put aside, by their numbers. */
struct aside {
    const char *name; /* "0.log" */
    uint64_t first, last;
    unsigned count;
};

struct output_keeper {
    struct output_keeper_options options;
    struct env_timer *timer;
    struct env_worker *worker;
    struct env_job job;
    struct list outputs; /* The job's, while it runs. */
    bool is_looking;
    bool is_closing;
};

/* -- On the worker ----------------------------------------------------------------------------- */

static void count_aside(void *data, const char *name)
{
    struct aside *aside = data;
    size_t size = strlen(aside->name);
    uint64_t number;

    if (strncmp(name, aside->name, size) != 0 || name[size] != '.' ||
        !text_read_uint(bytes_of_string(name + size + 1), &number)) {
        return;
    }
    aside->first = aside->count == 0 || number < aside->first ? number : aside->first;
    aside->last = number > aside->last ? number : aside->last;
    aside->count++;
}

static enum err size_of(struct env *env, const char *path, uint64_t *out_size)
{
    struct env_file *file = NULL;
    enum err err = env_file_open(env, path, ENV_FILE_READ_ONLY, &file, NULL);

    if (err == ERR_OK) {
        err = env_file_size(file, out_size);
    }
    env_file_close(&file);
    return err;
}

/* Remove the oldest until there is room for one more. */
static enum err make_room(struct env *env, const struct output *output, struct aside *aside)
{
    char path[PATH_MAX_SIZE + SUFFIX_SIZE];
    enum err err = ERR_OK;

    for (; aside->count > OUTPUT_KEEPER_FILES_MAX - 2 && err == ERR_OK; aside->first++) {
        snprintf(path, sizeof path, "%s.%06llu", output->path, (unsigned long long)aside->first);
        err = env_path_remove(env, path);
        aside->count -= err == ERR_OK;
        err = err == ERR_NOT_FOUND && aside->first < aside->last ? ERR_OK : err;
    }
    return err;
}

static enum err put_aside(struct env *env, struct output *output)
{
    char folder[PATH_MAX_SIZE];
    char path[PATH_MAX_SIZE + SUFFIX_SIZE];
    char *name;
    struct aside aside = {0};
    enum err err;

    snprintf(folder, sizeof folder, "%s", output->path);
    name = strrchr(folder, '/');
    *name = '\0';
    aside.name = name + 1;
    err = env_dir_list(env, folder, count_aside, &aside);
    if (err == ERR_OK) {
        err = make_room(env, output, &aside);
    }
    if (err == ERR_OK) {
        snprintf(path, sizeof path, "%s.%06llu", output->path, (unsigned long long)aside.last + 1);
        err = env_path_rename(env, output->path, path);
    }
    output->has_moved = err == ERR_OK;
    return err;
}

static void run_look(struct env_job *job)
{
    struct output_keeper *keeper = LIST_ITEM(job, struct output_keeper, job);
    struct env *env = keeper->options.env;

    for (struct list *link = keeper->outputs.next; link != &keeper->outputs; link = link->next) {
        struct output *output = LIST_ITEM(link, struct output, link);
        uint64_t size = 0;
        enum err err = size_of(env, output->path, &size);
        if (err == ERR_NOT_FOUND) {
            output->has_moved = true; /* An earlier agent has put it aside, and could not tell. */
            continue;
        }
        if (err == ERR_OK && size > keeper->options.size_max) {
            err = put_aside(env, output);
        }
        if (err != ERR_OK) {
            trace(TRACE_WARNING, "agent", "%s: %s", output->path, err_text(err));
        }
    }
}

/* -- On the loop ------------------------------------------------------------------------------- */

static void on_reopened(void *data, const struct error *error)
{
    (void)data;
    if (error != NULL && error->code != ERR_NOT_FOUND) {
        trace(TRACE_WARNING, "agent",
            "cannot reopen a container log, still writing to the old file: %s", error->text);
    }
}

static void on_look_done(struct env_job *job)
{
    struct output_keeper *keeper = LIST_ITEM(job, struct output_keeper, job);
    struct runtime *runtime = keeper->options.runtime;
    struct list *link;

    keeper->is_looking = false;
    while ((link = list_pop_front(&keeper->outputs)) != NULL) {
        struct output *output = LIST_ITEM(link, struct output, link);
        if (output->has_moved && !keeper->is_closing) {
            runtime->ops->output_reopen(runtime, output->container_id, on_reopened, NULL);
        }
        free(output);
    }
}

static void on_found(void *data, const char *container_id, const char *path)
{
    struct output_keeper *keeper = data;
    struct output *output = calloc(1, sizeof *output);

    CHECK(strchr(path, '/') != NULL);
    if (output == NULL || strlen(path) >= sizeof output->path) {
        free(output); /* It is looked at the next time. */
        return;
    }
    snprintf(output->container_id, sizeof output->container_id, "%s", container_id);
    snprintf(output->path, sizeof output->path, "%s", path);
    list_push_back(&keeper->outputs, &output->link);
}

void output_keeper_look(struct output_keeper *keeper)
{
    if (!keeper->is_looking) {
        keeper->is_looking = true;
        keeper->options.on_looked(keeper->options.data, on_found, keeper);
        env_worker_submit(keeper->worker, &keeper->job);
    }
}

static void on_timer_expired(void *data)
{
    output_keeper_look(data);
}

enum err output_keeper_create(
    const struct output_keeper_options *options, struct output_keeper **out_keeper)
{
    struct output_keeper *keeper = calloc(1, sizeof *keeper);
    enum err err;

    if (keeper == NULL) {
        return ERR_NO_MEMORY;
    }
    keeper->options = *options;
    if (options->size_max == 0) {
        keeper->options.size_max = OUTPUT_KEEPER_SIZE_MAX;
    }
    keeper->job.run = run_look;
    keeper->job.on_done = on_look_done;
    list_init(&keeper->outputs);
    err = env_worker_create(options->env, "keeper", &keeper->worker);
    if (err == ERR_OK) {
        err = env_timer_create(options->env, on_timer_expired, keeper, &keeper->timer);
    }
    if (err != ERR_OK) {
        output_keeper_destroy(&keeper);
        return err;
    }
    env_timer_start(keeper->timer, OUTPUT_KEEPER_MS, OUTPUT_KEEPER_MS);
    *out_keeper = keeper;
    return ERR_OK;
}

void output_keeper_destroy(struct output_keeper **pointer)
{
    struct output_keeper *keeper = *pointer;

    *pointer = NULL;
    if (keeper != NULL) {
        keeper->is_closing = true;
        env_timer_destroy(&keeper->timer);
        env_worker_destroy(&keeper->worker);
        free(keeper);
    }
}
