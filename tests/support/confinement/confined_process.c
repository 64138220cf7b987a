/* SPDX-License-Identifier: Apache-2.0 */
#include "support/confinement/confined_process.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "unit/unit.h"

void confined_process_require_root(void)
{
    if (geteuid() != 0) {
        print_message("not tested: needs root\n");
        skip();
    }
}

static void read_proc(int pid, const char *name, struct buffer *out_text)
{
    char path[64];

    (void)snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
    buffer_init(out_text, 1 << 20);
    assert_int_equal(folder_read(path, out_text, NULL), ERR_OK);
    assert_int_equal(buffer_append(out_text, "", 1), ERR_OK);
}

static void require_line(const struct buffer *status, const char *name, const char *value)
{
    char line[128];

    (void)snprintf(line, sizeof line, "\n%s:\t%s\n", name, value);
    if (strstr((const char *)status->base, line) == NULL) {
        fail_msg("%s is not %s in\n%s", name, value, (const char *)status->base);
    }
}

static size_t count(const struct buffer *text, const char *word)
{
    size_t found = 0;

    for (const char *at = (const char *)text->base; (at = strstr(at, word)) != NULL; at++) {
        found++;
    }
    return found;
}

void confined_process_inspect(int pid, const struct confinement *confinement, const char *secret)
{
    /* capsh --decode: chown, dac_override, fowner, fsetid, mknod, setfcap. */
    const char *capabilities = confinement->writes_files ? "000000008800001b" : "0000000000000000";
    AUTO(buffer_deinit) struct buffer status = {0};
    AUTO(buffer_deinit) struct buffer mounts = {0};
    char path[FOLDER_PATH_MAX];
    size_t writable = 0;

    read_proc(pid, "status", &status);
    require_line(&status, "CapPrm", capabilities);
    require_line(&status, "CapBnd", capabilities);
    require_line(&status, "NoNewPrivs", "1");
    require_line(&status, "Seccomp", "2");
    if (!confinement->writes_files) {
        require_line(&status, "Uid", "65534\t65534\t65534\t65534");
    }
    for (size_t i = 0; i < confinement->path_count; i++) {
        writable += confinement->paths[i].is_writable;
    }
    read_proc(pid, "mountinfo", &mounts);
    assert_in_range(count(&mounts, "\n"), 1, 1 + confinement->path_count);
    assert_int_equal(count(&mounts, " ro,nosuid,nodev,noexec"), count(&mounts, "\n") - writable);
    assert_true(folder_has(secret));
    assert_int_equal(folder_path(path, NULL, "/proc/%d/root%s", pid, secret), ERR_OK);
    assert_false(folder_has(path));
}

static bool is_filtered(long result)
{
    return result < 0 && errno == ENOSYS;
}

/* The first thing that is wrongly allowed, or NULL. `program` is a descriptor of a program. */
static const char *find_leak(const char *secret, int program, pid_t parent)
{
    char name[] = "false", beside[FOLDER_PATH_MAX];
    char *const args[] = {name, NULL};

    (void)snprintf(beside, sizeof beside, "%s.new", secret);
    if (open(secret, O_RDONLY) >= 0) {
        return "reading the secret";
    }
    if (open(beside, O_WRONLY | O_CREAT, 0600) >= 0 || open("/x", O_WRONLY | O_CREAT, 0600) >= 0) {
        return "writing elsewhere";
    }
    if (!is_filtered(execve("/bin/false", args, args + 1)) ||
        !is_filtered(syscall(SYS_execveat, program, "", args, args + 1, AT_EMPTY_PATH)) ||
        !is_filtered(syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0))) {
        return "starting a program";
    }
    if (!is_filtered(kill(parent, 0)) || !is_filtered(syscall(SYS_tgkill, parent, parent, 0)) ||
        !is_filtered(fcntl(program, F_SETOWN, parent))) {
        return "signalling the parent";
    }
    if (!is_filtered(unshare(CLONE_NEWUSER)) || !is_filtered(chroot("/"))) {
        return "leaving the root";
    }
    if (mmap(NULL, 4096, PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) != MAP_FAILED) {
        return "executable memory";
    }
    return NULL;
}

_Noreturn static void run_confined(
    const struct confinement *confinement, const char *secret, bool (*more)(void), int channel)
{
    int program = open("/bin/false", O_RDONLY);
    pid_t parent = getppid();
    struct error error = {0};
    unsigned skipped = 0;
    const char *verdict = error.text;

    if (confinement_enter(confinement, &skipped, &error) == ERR_OK) {
        verdict = skipped != 0 ? "a step was skipped" : find_leak(secret, program, parent);
    }
    if (verdict == NULL) {
        verdict = more == NULL || more() ? "confined" : "the test's own check failed";
    }
    (void)!write(channel, verdict, strlen(verdict));
    (void)!read(channel, &skipped, 1);
    _exit(0);
}

void confined_process_check(
    const struct confinement *confinement, const char *secret, bool (*more)(void))
{
    char verdict[ERROR_TEXT_MAX + 1] = "";
    int ends[2];
    pid_t pid;

    confined_process_require_root();
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
    pid = fork();
    if (pid == 0) {
        folder_close(&ends[0]);
        run_confined(confinement, secret, more, ends[1]);
    }
    folder_close(&ends[1]);
    assert_true(read(ends[0], verdict, sizeof verdict - 1) >= 0);
    assert_string_equal(verdict, "confined");
    confined_process_inspect(pid, confinement, secret);
    folder_close(&ends[0]);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}
