/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/watch_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/command_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/trace.h"

/* Room for at most WATCH_NAMES_MAX events: each takes a header and a name with its padding. */
enum { EVENTS_SIZE = WATCH_NAMES_MAX * (int)sizeof(struct inotify_event), OWN_FDS = 2 };

enum { SCAN_INTERVAL_MS = 1000 };

struct watch {
    uint64_t scan_ms; /* Without inotify: when the caller is next told to look at all files. */
    int files; /* Events of inotify(7); -1 if the user has run out of instances or watches. */
    int wake;  /* An event descriptor. */
};

enum err watch_raise_limit(const char *path, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    AUTO(folder_close) int file = -1;
    uint64_t limit;
    enum err err;

    buffer_init(&text, 4096);
    err = folder_read(path, &text, error);
    if (err != ERR_OK) {
        return err;
    }
    if (buffer_append(&text, "", 1) != ERR_OK) {
        return error_set(error, ERR_TOO_BIG, "%s: not a number", path);
    }
    limit = strtoull((const char *)text.base, NULL, 10);
    if (limit >= WATCH_INSTANCES_MIN) {
        return ERR_OK;
    }
    file = open(path, O_WRONLY | O_CLOEXEC);
    return file >= 0 && dprintf(file, "%d\n", WATCH_INSTANCES_MIN) > 0
               ? ERR_OK
               : folder_fail(error, "write", path);
}

enum err watch_create(const char *dir, struct watch **out_watch, struct error *error)
{
    struct watch *watch = calloc(1, sizeof *watch);
    bool is_watched;

    if (watch == NULL) {
        return error_set(error, ERR_NO_MEMORY, "watch %s: out of memory", dir);
    }
    watch->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    watch->files = watch->wake < 0 ? -1 : inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    is_watched =
        watch->files >= 0 && inotify_add_watch(watch->files, dir, IN_MOVED_TO | IN_ONLYDIR) >= 0;
    if (!is_watched && watch->wake >= 0 && (errno == EMFILE || errno == ENOSPC)) {
        trace(TRACE_WARNING, "agent", "a limit in fs.inotify is reached: polling %s instead", dir);
        folder_close(&watch->files);
    } else if (!is_watched) {
        enum err err = folder_fail(error, "watch", dir);

        watch_destroy(&watch);
        return err;
    }
    *out_watch = watch;
    return ERR_OK;
}

void watch_destroy(struct watch **watch)
{
    struct watch *old = *watch;

    if (old == NULL) {
        return;
    }
    folder_close(&old->files);
    folder_close(&old->wake);
    free(old);
    *watch = NULL;
}

static void take_event(const struct inotify_event *event, struct watch_outcome *out)
{
    if ((event->mask & IN_Q_OVERFLOW) != 0) {
        out->has_missed = true;
    } else if (event->len > 0 && strlen(event->name) <= RUNTIME_ID_MAX) {
        CHECK(out->names_count < WATCH_NAMES_MAX);
        (void)snprintf(out->names[out->names_count++], sizeof out->names[0], "%s", event->name);
    }
}

/* What does not fit comes the next time. */
static void read_files(struct watch *watch, struct watch_outcome *out)
{
    char events[EVENTS_SIZE] __attribute__((aligned(8)));
    ssize_t size = read(watch->files, events, sizeof events);

    for (ssize_t at = 0; at < size;) {
        const struct inotify_event *event = (const void *)(events + at);

        take_event(event, out);
        at += (ssize_t)(sizeof *event + event->len);
    }
}

void watch_wait(struct watch *watch, const int *processes, size_t processes_count,
    struct watch_outcome *out_outcome)
{
    struct pollfd ready[OWN_FDS + WATCH_PROCESSES_MAX] = {
        {.fd = watch->files, .events = POLLIN}, {.fd = watch->wake, .events = POLLIN}};
    uint64_t count;

    CHECK(processes_count <= WATCH_PROCESSES_MAX);
    memset(out_outcome, 0, sizeof *out_outcome);
    for (size_t i = 0; i < processes_count; i++) {
        ready[OWN_FDS + i] = (struct pollfd){.fd = processes[i], .events = POLLIN};
    }
    while (poll(ready, OWN_FDS + processes_count, watch->files < 0 ? SCAN_INTERVAL_MS : -1) < 0) {
        CHECK(errno == EINTR);
    }
    if (watch->files < 0 && command_now_ms() >= watch->scan_ms) {
        watch->scan_ms = command_now_ms() + SCAN_INTERVAL_MS;
        out_outcome->has_missed = true;
    }
    if (ready[0].revents != 0) {
        read_files(watch, out_outcome);
    }
    if (ready[1].revents != 0) {
        (void)!read(watch->wake, &count, sizeof count); /* How often is of no interest. */
    }
    for (size_t i = 0; i < processes_count; i++) {
        out_outcome->has_ended[i] = ready[OWN_FDS + i].revents != 0;
    }
}

void watch_wake(struct watch *watch)
{
    static const uint64_t one = 1;

    (void)!write(watch->wake, &one, sizeof one); /* Full: it wakes up anyway. */
}
