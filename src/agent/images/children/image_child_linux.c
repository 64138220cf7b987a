/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/children/image_child_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/confinement/child_health.h"
#include "agent/confinement/zygote_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/runtime/command_linux.h"
#include "base/auto.h"
#include "base/beacon.h"
#include "base/check.h"
#include "base/try.h"
#include "base/uninitialized.h"
#include "base/utf8.h"

enum { STEP_MS = 100, HEARTBEAT_MS = 1000, STAT_SIZE = 128 };

static struct beacon failures[CHILD_HEALTH_KINDS];

static void count_failure(const struct image_child *child)
{
    const size_t kind = child_health_kind(child->forks != NULL ? child->forks : child->name);

    if (kind < CHILD_HEALTH_KINDS) {
        beacon_add(&failures[kind], 1);
    }
}

/* Callers would take other codes for a response of the registry. */
static enum err fail_start(
    const struct image_child *child, const struct error *cause, struct error *error)
{
    count_failure(child);
    return error_set(error, ERR_IO, "%s: %s", child->name, cause->text);
}

enum err image_child_start(
    struct image_child *child, const struct child_options *options, struct error *error)
{
    struct error cause = {0};

    child->name = options->name;
    return child_start(options, &child->process, &cause) == ERR_OK
               ? ERR_OK
               : fail_start(child, &cause, error);
}

static enum err request_fork(
    const struct image_child *zygote, int channel, int *out_pid, struct error *error)
{
    UNINITIALIZED struct child_message reply;
    struct error cause = {0};
    uint64_t silent_ms = 0;
    enum err err;
    int pid;

    TRY(image_child_send_fd(zygote, ZYGOTE_FORK, channel, error));
    while ((err = image_child_receive(zygote, &silent_ms, &reply, error)) == ERR_TIMEOUT) {
    }
    TRY(err);
    /* The zygote reads no untrusted input. */
    CHECK(reply.type == ZYGOTE_FORKED);
    pid = (int32_t)bytes_get_u32(reply.content);
    if (pid < 0) {
        (void)error_set(&cause, ERR_IO, "fork: %s", strerrordesc_np(-pid));
        return fail_start(zygote, &cause, error);
    }
    *out_pid = pid;
    return ERR_OK;
}

enum err image_child_fork(
    struct image_child *child, const struct image_child *zygote, struct error *error)
{
    struct error cause = {0};
    int ends[2], pid = 0;
    enum err err;

    child->name = zygote->forks;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
        (void)folder_fail(&cause, "start", child->name);
        return fail_start(child, &cause, error);
    }
    err = request_fork(zygote, ends[1], &pid, error);
    folder_close(&ends[1]);
    if (err != ERR_OK) {
        folder_close(&ends[0]);
        return err;
    }
    child->process = (struct child){.pid = pid, .channel = ends[0]};
    return ERR_OK;
}

/* The process is not reaped, because other threads may still use its ID. */
static siginfo_t end_process(const struct image_child *child)
{
    const int pid = child->process.pid;
    siginfo_t end = {0};

    count_failure(child);
    if (pid > 0 && kill(pid, SIGKILL) == 0) {
        while (waitid(P_PID, (id_t)pid, &end, WEXITED | WNOWAIT) != 0 && errno == EINTR) {
        }
    }
    return end;
}

/* The state D of proc_pid_stat(5). A slow disk would hold up the next child too. */
static bool waits_for_disk(int pid)
{
    char text[STAT_SIZE];
    AUTO(folder_close) int fd = -1;
    const char *name_end;
    ssize_t size;

    (void)snprintf(text, sizeof text, "/proc/%d/stat", pid);
    fd = open(text, O_RDONLY | O_CLOEXEC);
    size = fd < 0 ? -1 : read(fd, text, sizeof text - 1);
    text[size > 0 ? size : 0] = '\0';
    name_end = strrchr(text, ')');
    return name_end != NULL && strncmp(name_end, ") D", strlen(") D")) == 0;
}

/* Count one step without a message, and kill the child after too many. */
static enum err note_silence(
    const struct image_child *child, uint64_t *silent_ms, struct error *error)
{
    *silent_ms += waits_for_disk(child->process.pid) ? 0 : STEP_MS;
    if (*silent_ms < IMAGE_CHILD_SILENCE_MS) {
        return ERR_OK;
    }
    (void)end_process(child);
    return error_set(error, ERR_IO, "the process %s made no progress for %d s and was killed",
        child->name, IMAGE_CHILD_SILENCE_MS / 1000);
}

enum err image_child_await_ready(struct image_child *child, struct error *error)
{
    struct error cause = {0};
    uint64_t silent_ms = 0;
    unsigned skipped; /* `reckon doctor` reports these steps. */

    while (poll(&(struct pollfd){.fd = child->process.channel, .events = POLLIN}, 1, STEP_MS) < 1) {
        TRY(note_silence(child, &silent_ms, error));
    }
    return child_await_ready(child->process.channel, 0, &skipped, &cause) == ERR_OK
               ? ERR_OK
               : fail_start(child, &cause, error);
}

void image_child_stop(struct image_child *child)
{
    (void)child_stop(&child->process);
}

enum err image_child_send(
    const struct image_child *child, uint8_t type, struct bytes content, struct error *error)
{
    enum err err = child_send(child->process.channel, type, content, -1);

    if (err == ERR_TOO_BIG) {
        return error_set(error, err, "a message to %s is too large", child->name);
    }
    return err == ERR_OK ? ERR_OK : image_child_lose(child, error);
}

enum err image_child_send_fd(
    const struct image_child *child, uint8_t type, int fd, struct error *error)
{
    return child_send(child->process.channel, type, bytes_of_string(""), fd) == ERR_OK
               ? ERR_OK
               : image_child_lose(child, error);
}

enum err image_child_receive(const struct image_child *child, uint64_t *silent_ms,
    struct child_message *out_message, struct error *error)
{
    enum err err = child_receive(child->process.channel, STEP_MS, out_message, NULL);

    if (err == ERR_TIMEOUT) {
        TRY(note_silence(child, silent_ms, error));
        return ERR_TIMEOUT;
    }
    if (err == ERR_OK) {
        *silent_ms = 0;
        return out_message->type == IMAGE_CHILD_HEARTBEAT ? ERR_TIMEOUT : ERR_OK;
    }
    return err == ERR_CLOSED ? image_child_lose(child, error) : image_child_refuse(child, error);
}

enum err image_child_lose(const struct image_child *child, struct error *error)
{
    const siginfo_t end = end_process(child);

    return error_set(error, ERR_IO, "the process %s ended unexpectedly (%s %d)", child->name,
        end.si_code == CLD_EXITED ? "exit code" : "signal", end.si_status);
}

enum err image_child_refuse(const struct image_child *child, struct error *error)
{
    (void)end_process(child);
    return error_set(
        error, ERR_IO, "the process %s sent an invalid message and was killed", child->name);
}

enum err image_child_read_result(
    const struct image_child *child, const struct child_message *message, struct error *error)
{
    char text[ERROR_TEXT_MAX];

    /* Only the agent cancels. */
    if (message->type != IMAGE_CHILD_RESULT || message->size == 0 ||
        message->content[0] >= ERR_COUNT || message->content[0] == ERR_CANCELED) {
        return image_child_refuse(child, error);
    }
    if (message->content[0] == ERR_OK) {
        return ERR_OK;
    }
    image_child_read_text(bytes_of(message->content + 1, message->size - 1), text);
    return error_set(error, (enum err)message->content[0], "%s", text);
}

uint64_t image_child_failures(size_t kind)
{
    return beacon_see(&failures[kind]);
}

void image_child_read_text(struct bytes text, char out_text[ERROR_TEXT_MAX])
{
    size_t size = utf8_mend(text, out_text, ERROR_TEXT_MAX - 1);

    for (size_t i = 0; i < size; i++) {
        if ((uint8_t)out_text[i] < 0x20 || out_text[i] == 0x7f) {
            out_text[i] = '?';
        }
    }
    out_text[size] = '\0';
}

/* A killed pull is repeated, so it should go before any pod. */
static void volunteer_for_oom_killer(void)
{
    AUTO(folder_close) int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

    (void)!folder_write_all(fd, bytes_of_string("1000"));
}

/* With these descriptors, a child could write to the agent's log. One that may write files could
 * also change the owner and mode of the log file and of /dev/null. */
static void drop_standard_streams(void)
{
    int ends[2];

    CHECK(pipe2(ends, O_CLOEXEC) == 0);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        CHECK(dup2(ends[0], fd) == fd);
    }
    folder_close(&ends[1]);
    if (ends[0] > STDERR_FILENO) {
        folder_close(&ends[0]);
    }
}

void image_child_detach(void)
{
    volunteer_for_oom_killer();
    drop_standard_streams();
}

void image_child_confine(const struct confinement *confinement)
{
    image_child_detach();
    child_confine(confinement);
}

enum err image_child_tell(int channel, uint8_t type, struct bytes content)
{
    /* A writable socket has three quarters of its buffer free, which is enough for a message. */
    struct pollfd one = {.fd = channel, .events = POLLOUT};

    (void)poll(&one, 1, -1);
    return child_send(channel, type, content, -1);
}

enum err image_child_keep_alive(int channel, uint64_t *sent_ms)
{
    const uint64_t now_ms = command_now_ms();

    if (now_ms - *sent_ms < HEARTBEAT_MS) {
        return ERR_OK;
    }
    *sent_ms = now_ms;
    return image_child_tell(channel, IMAGE_CHILD_HEARTBEAT, bytes_of_string(""));
}

enum err image_child_report(int channel, enum err result, const struct error *error)
{
    uint8_t content[1 + ERROR_TEXT_MAX] = {(uint8_t)result};
    const char *text = error->code != ERR_OK ? error->text : err_text(result);
    size_t size = result == ERR_OK ? 0 : strlen(text);

    memcpy(content + 1, text, size);
    return image_child_tell(channel, IMAGE_CHILD_RESULT, bytes_of(content, 1 + size));
}
