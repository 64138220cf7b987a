/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_stderr.h"

#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/env_thread.h"
#include "base/list.h"

/* A failed CHECK is written through this file, which therefore has none. */

enum { SECOND_NS = 1000000000, FAST_NS = 1000000, WAIT_NS = 10000000, FLUSH_MS = 2000 };

struct line {
    struct list link;
    size_t size;
    uint8_t text[];
};

static atomic_bool has_queue;
static atomic_size_t queued; /* Bytes, including the line that is being written. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* Guards what follows. */
static pthread_cond_t added = PTHREAD_COND_INITIALIZER, written = PTHREAD_COND_INITIALIZER;
static struct list lines = {&lines, &lines};
static bool is_slow; /* The last write was. */

static int64_t now_ns(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * SECOND_NS + now.tv_nsec;
}

static void write_all(struct bytes text)
{
    while (text.size > 0) {
        ssize_t count = write(STDERR_FILENO, text.base, text.size);

        if (count > 0) {
            text = bytes_of(text.base + count, text.size - (size_t)count);
        } else if (count == 0 || errno != EINTR) {
            return; /* There is nowhere to report this. */
        }
    }
}

static void *run_writer(void *data)
{
    (void)pthread_mutex_lock(&mutex);
    for (;;) {
        struct list *link = list_pop_front(&lines);
        int64_t begun_ns = now_ns();
        struct line *line;

        if (link == NULL) {
            (void)pthread_cond_broadcast(&written);
            (void)pthread_cond_wait(&added, &mutex);
            continue;
        }
        line = LIST_ITEM(link, struct line, link);
        (void)pthread_mutex_unlock(&mutex);
        write_all(bytes_of(line->text, line->size));
        (void)pthread_mutex_lock(&mutex);
        is_slow = now_ns() - begun_ns > FAST_NS;
        queued -= line->size;
        free(line);
    }
    return data;
}

void env_stderr_start_queue(void)
{
    pthread_t thread;

    if (!has_queue && env_thread_create("stderr", run_writer, NULL, &thread)) {
        (void)pthread_detach(thread);
        has_queue = true;
    }
}

static void enqueue(struct line *line)
{
    int64_t end_ns = now_ns() + WAIT_NS;
    const struct timespec end = {.tv_sec = end_ns / SECOND_NS, .tv_nsec = end_ns % SECOND_NS};
    bool should_wait;

    (void)pthread_mutex_lock(&mutex);
    should_wait = queued == 0 && !is_slow;
    queued += line->size;
    list_push_back(&lines, &line->link);
    (void)pthread_cond_signal(&added);
    while (should_wait && queued > 0) {
        should_wait = pthread_cond_clockwait(&written, &mutex, CLOCK_MONOTONIC, &end) == 0;
    }
    (void)pthread_mutex_unlock(&mutex);
}

bool env_stderr_write(struct bytes line)
{
    struct line *copy;

    if (!has_queue) {
        write_all(line);
        return true;
    }
    copy = queued < ENV_STDERR_QUEUE_MAX ? malloc(sizeof *copy + line.size) : NULL;
    if (copy == NULL) {
        return false;
    }
    copy->size = line.size;
    memcpy(copy->text, line.base, line.size);
    enqueue(copy);
    return true;
}

void env_stderr_flush(void)
{
    for (unsigned i = 0; i < FLUSH_MS && queued > 0; i++) {
        (void)poll(NULL, 0, 1);
    }
}
