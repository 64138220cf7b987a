/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/child_linux.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/command_linux.h"
#include "base/check.h"

#define CHILD(name, function) int function(void);
#include "agent/confinement/children.def"
#undef CHILD

static const struct {
    const char *name;
    int (*run)(void);
} programs[] = {
#define CHILD(name, function) {name, function},
#include "agent/confinement/children.def"
#undef CHILD
    {NULL, NULL}};

enum { NAME_SIZE = 16, LAST_FD = CHILD_FIRST_FD + CHILD_FDS_MAX - 1 };

static bool is_listed(const char *assignment, const char *const *names)
{
    size_t size = strcspn(assignment, "=");

    for (; names != NULL && *names != NULL; names++) {
        if (strlen(*names) == size && memcmp(*names, assignment, size) == 0) {
            return true;
        }
    }
    return false;
}

static void select_variables(const char *const *names, char *out_list[CHILD_VARIABLES_MAX + 1])
{
    /* The binary may not start without the first. The others affect only builds for tests. */
    static const char *const always[] = {"LD_LIBRARY_PATH", "ASAN_OPTIONS", "UBSAN_OPTIONS", NULL};
    size_t count = 0;

    for (char **one = environ; *one != NULL && count < CHILD_VARIABLES_MAX; one++) {
        if (is_listed(*one, always) || is_listed(*one, names)) {
            out_list[count++] = *one;
        }
    }
    out_list[count] = NULL;
}

/* `fds` become CHILD_CHANNEL_FD and so on. They must all be above LAST_FD, so that one dup2()
 * cannot overwrite the source of the next. Returns 0 or an errno value. */
static int plan_descriptors(posix_spawn_file_actions_t *actions, const int *fds, int count)
{
    int code = 0;

    for (int i = 0; i < count && code == 0; i++) {
        code = posix_spawn_file_actions_adddup2(actions, fds[i], CHILD_CHANNEL_FD + i);
    }
    for (int fd = STDIN_FILENO; fd <= STDOUT_FILENO && code == 0; fd++) {
        code = posix_spawn_file_actions_addopen(actions, fd, "/dev/null", O_RDWR, 0);
    }
    return code != 0 ? code
                     : posix_spawn_file_actions_addclosefrom_np(actions, CHILD_CHANNEL_FD + count);
}

/* In a session of its own, the child has no terminal, and Ctrl-C reaches only the agent. */
static int spawn(const struct child_options *options, const int *fds, int count, pid_t *out_pid)
{
    char name[NAME_SIZE], *variables[CHILD_VARIABLES_MAX + 1];
    char *const args[] = {name, NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;
    int code;

    (void)snprintf(name, sizeof name, "%s", options->name);
    select_variables(options->variables, variables);
    (void)sigemptyset(&none);
    (void)posix_spawn_file_actions_init(&actions);
    (void)posix_spawnattr_init(&attributes);
    (void)posix_spawnattr_setsigmask(&attributes, &none);
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK);
    code = plan_descriptors(&actions, fds, count);
    if (code == 0) {
        code = posix_spawn(out_pid, "/proc/self/exe", &actions, &attributes, args, variables);
    }
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&actions);
    return code;
}

enum err child_start(
    const struct child_options *options, struct child *out_child, struct error *error)
{
    const int count = 1 + (int)options->fd_count;
    int ends[2], copies[1 + CHILD_FDS_MAX], code;
    pid_t pid = 0;

    CHECK(options->fd_count <= CHILD_FDS_MAX);
    CHECK(strlen(options->name) < NAME_SIZE);
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
        return folder_fail(error, "start", options->name);
    }
    for (int i = 0; i < count; i++) {
        copies[i] = fcntl(i == 0 ? ends[1] : options->fds[i - 1], F_DUPFD_CLOEXEC, LAST_FD + 1);
    }
    code = spawn(options, copies, count, &pid);
    for (int i = 0; i < count; i++) {
        folder_close(&copies[i]);
    }
    folder_close(&ends[1]);
    if (code != 0) {
        folder_close(&ends[0]);
        return error_set(
            error, err_from_errno(code), "start %s: %s", options->name, strerrordesc_np(code));
    }
    *out_child = (struct child){.pid = pid, .channel = ends[0]};
    return ERR_OK;
}

int child_stop(struct child *child)
{
    int code;

    if (child->pid == 0) {
        return 0;
    }
    (void)kill(child->pid, SIGKILL);
    code = command_wait(child->pid);
    folder_close(&child->channel);
    *child = (struct child){0};
    return code;
}

void child_dispatch(int argc, char **argv)
{
    for (size_t i = 0; argc == 1 && programs[i].name != NULL; i++) {
        if (strcmp(argv[0], programs[i].name) == 0) {
            /* If the agent has exited already, the child notices that on its channel. */
            (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
            (void)prctl(PR_SET_NAME, programs[i].name);
            (void)signal(SIGPIPE, SIG_IGN);
            /* Exit handlers, such as LeakSanitizer's, need more than a confined process has. */
            _exit(programs[i].run());
        }
    }
}
