/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/children/image_child_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/utf8.h"

enum { START_MS = 120000, STEP_MS = 100 };

/* Callers would take other codes for a response of the registry. */
static enum err fail_start(const char *name, const struct error *cause, struct error *error)
{
    return error_set(error, ERR_IO, "%s: %s", name, cause->text);
}

enum err image_child_start(
    struct image_child *child, const struct child_options *options, struct error *error)
{
    struct error cause = {0};

    child->name = options->name;
    return child_start(options, &child->process, &cause) == ERR_OK
               ? ERR_OK
               : fail_start(child->name, &cause, error);
}

enum err image_child_await_ready(struct image_child *child, struct error *error)
{
    struct error cause = {0};
    unsigned skipped; /* `reckon doctor` reports these steps. */

    return child_await_ready(child->process.channel, START_MS, &skipped, &cause) == ERR_OK
               ? ERR_OK
               : fail_start(child->name, &cause, error);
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

enum err image_child_receive(
    const struct image_child *child, struct child_message *out_message, struct error *error)
{
    enum err err = child_receive(child->process.channel, STEP_MS, out_message, NULL);

    if (err == ERR_OK || err == ERR_TIMEOUT) {
        return err;
    }
    return err == ERR_CLOSED ? image_child_lose(child, error) : image_child_refuse(child, error);
}

/* The process is not reaped, because other threads may still use its ID. */
static siginfo_t end_process(int pid)
{
    siginfo_t end = {0};

    if (pid > 0 && kill(pid, SIGKILL) == 0) {
        while (waitid(P_PID, (id_t)pid, &end, WEXITED | WNOWAIT) != 0 && errno == EINTR) {
        }
    }
    return end;
}

enum err image_child_lose(const struct image_child *child, struct error *error)
{
    const siginfo_t end = end_process(child->process.pid);

    return error_set(error, ERR_IO, "the process %s ended unexpectedly (%s %d)", child->name,
        end.si_code == CLD_EXITED ? "exit code" : "signal", end.si_status);
}

enum err image_child_refuse(const struct image_child *child, struct error *error)
{
    (void)end_process(child->process.pid);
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

void image_child_confine(const struct confinement *confinement)
{
    volunteer_for_oom_killer();
    drop_standard_streams();
    child_confine(confinement);
}

enum err image_child_tell(int channel, uint8_t type, struct bytes content)
{
    /* A writable socket has three quarters of its buffer free, which is enough for a message. */
    struct pollfd one = {.fd = channel, .events = POLLOUT};

    (void)poll(&one, 1, -1);
    return child_send(channel, type, content, -1);
}

enum err image_child_report(int channel, enum err result, const struct error *error)
{
    uint8_t content[1 + ERROR_TEXT_MAX] = {(uint8_t)result};
    const char *text = error->code != ERR_OK ? error->text : err_text(result);
    size_t size = result == ERR_OK ? 0 : strlen(text);

    memcpy(content + 1, text, size);
    return image_child_tell(channel, IMAGE_CHILD_RESULT, bytes_of(content, 1 + size));
}
