/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/child_service_linux.h"

#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/env_posix.h"
#include "base/try.h"

/* -- The agent --------------------------------------------------------------------------------- */

static struct child_service_launcher *self_of(struct child_launcher *launcher)
{
    return LIST_ITEM(launcher, struct child_service_launcher, launcher);
}

/* The child has copies of the files, so it misses their changes. */
static uint64_t identify_files(const struct confinement *confinement)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < confinement->path_count; i++) {
        struct stat status = {0};

        (void)stat(confinement->paths[i].path, &status);
        sum = (sum * 1000003 + status.st_dev) * 1000003 + status.st_ino;
        sum = sum * 1000003 + (uint64_t)status.st_size;
        sum = (sum * 1000003 + (uint64_t)status.st_mtim.tv_sec) * 1000003 +
              (uint64_t)status.st_mtim.tv_nsec;
    }
    return sum;
}

static enum err start(struct child_launcher *launcher, struct env *env,
    struct env_stream **out_stream, struct error *error)
{
    struct child_service_launcher *self = self_of(launcher);

    self->files = identify_files(self->confinement);
    return child_service_spawn(
        &(struct child_options){.name = launcher->name}, env, &self->child, out_stream, error);
}

static int stop(struct child_launcher *launcher)
{
    return child_stop(&self_of(launcher)->child);
}

static bool is_outdated(struct child_launcher *launcher)
{
    return self_of(launcher)->files != identify_files(self_of(launcher)->confinement);
}

void child_service_launcher_init(struct child_service_launcher *launcher, const char *name,
    const struct confinement *confinement)
{
    *launcher = (struct child_service_launcher){
        .launcher = {.name = name, .start = start, .stop = stop, .is_outdated = is_outdated},
        .confinement = confinement};
}

void child_service_launcher_deinit(struct child_service_launcher *launcher)
{
    (void)child_stop(&launcher->child);
}

enum err child_service_spawn(const struct child_options *options, struct env *env,
    struct child *out_child, struct env_stream **out_stream, struct error *error)
{
    enum err err;

    TRY(child_start(options, out_child, error));
    err = env_adopt(env, out_child->channel, out_stream);
    out_child->channel = -1;
    if (err != ERR_OK) {
        (void)child_stop(out_child);
        return error_set(error, err, "start %s: %s", options->name, err_text(err));
    }
    return ERR_OK;
}

/* -- The child --------------------------------------------------------------------------------- */

static void exit_child(void *data, enum err cause)
{
    (void)data;
    _exit(cause == ERR_CLOSED ? 0 : 1);
}

/* Whoever reads the agent's standard error waits for its end. Standard output is /dev/null. */
static void release_agent(void *data, enum err cause)
{
    if (cause != ERR_CLOSED) {
        exit_child(data, cause);
    }
    (void)close(STDERR_FILENO);
    (void)!dup(STDOUT_FILENO);
}

struct child_link *child_service_begin(
    const struct confinement *confinement, bool outlives_agent, struct env **out_env)
{
    struct child_link_options options = {
        .sends_heartbeats = true, .on_closed = outlives_agent ? release_agent : exit_child};
    struct child_link *link = NULL;

    if (outlives_agent) {
        (void)prctl(PR_SET_PDEATHSIG, 0);
    }
    /* This comes first, because libuv would set up io_uring, which seccomp does not filter. */
    child_confine(confinement);
    if (env_posix_create(&options.env) != ERR_OK ||
        env_adopt(options.env, CHILD_CHANNEL_FD, &options.stream) != ERR_OK ||
        child_link_create(&options, &link) != ERR_OK) {
        _exit(1);
    }
    *out_env = options.env;
    return link;
}
