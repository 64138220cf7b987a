/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the confined children that pull and unpack images have in common
 * (docs/internals/decisions/0441-confined-pulls.md).
 *
 * Owner    image_child_start() and image_child_stop().
 * Thread   any; these functions block. Threads may share a process, with a channel for each.
 * Limit    a child is killed once the agent has waited IMAGE_CHILD_SILENCE_MS for its next message.
 *          A child without a request has no deadline.
 * Promise  a child that ends early, hangs or sends an invalid message causes ERR_IO.
 */
#ifndef AGENT_IMAGES_CHILDREN_IMAGE_CHILD_LINUX_H
#define AGENT_IMAGES_CHILDREN_IMAGE_CHILD_LINUX_H

#include "agent/confinement/child_linux.h"

/* Longer than a name lookup, during which libcurl may make no callback. */
#define IMAGE_CHILD_SILENCE_MS 60000

/* A result ends a job. It has an error code (1 byte) and the error's text. */
enum { IMAGE_CHILD_RESULT = CHILD_FIRST_TYPE, IMAGE_CHILD_FIRST_TYPE };
enum { IMAGE_CHILD_HEARTBEAT = UINT8_MAX };

struct image_child {
    const char *name;
    const char *forks; /* For a zygote, the name of its forks, whose failures include its own. */
    struct child process;
};

/* -- In the agent ------------------------------------------------------------------------------ */

MUST_USE enum err image_child_start(
    struct image_child *child, const struct child_options *options, struct error *error);

/* Start a child as a fork of `zygote` (zygote_linux.h). */
MUST_USE enum err image_child_fork(
    struct image_child *child, const struct image_child *zygote, struct error *error);

/* Wait until the child is confined. */
MUST_USE enum err image_child_await_ready(struct image_child *child, struct error *error);

/* Kill the child and wait for it. Accepts a zeroed struct. */
void image_child_stop(struct image_child *child);

MUST_USE enum err image_child_send(
    const struct image_child *child, uint8_t type, struct bytes content, struct error *error);

/* Send an empty message with a copy of `fd`. */
MUST_USE enum err image_child_send_fd(
    const struct image_child *child, uint8_t type, int fd, struct error *error);

/* Returns ERR_TIMEOUT, without setting `error`, after a heartbeat or 100 ms without a message.
 * `silent_ms` is 0 when the wait for a message begins. It sums up these calls, so that a pause of
 * the agent is not blamed on the child. */
MUST_USE enum err image_child_receive(const struct image_child *child, uint64_t *silent_ms,
    struct child_message *out_message, struct error *error);

/* Kill a child whose channel has closed, and report how it ended. */
enum err image_child_lose(const struct image_child *child, struct error *error);

/* Kill a child that has sent an invalid message. */
enum err image_child_refuse(const struct image_child *child, struct error *error);

/* Return the code of a result, and set `error` unless it is ERR_OK. */
MUST_USE enum err image_child_read_result(
    const struct image_child *child, const struct child_message *message, struct error *error);

/* How often children of a kind of child_health.h have failed in this process. */
uint64_t image_child_failures(size_t kind);

/* Copy a child's text as valid UTF-8 without control characters. A long text is cut. */
void image_child_read_text(struct bytes text, char out_text[ERROR_TEXT_MAX]);

/* -- In the child ------------------------------------------------------------------------------ */

/* Give up the standard streams and the OOM protection. */
void image_child_detach(void);

/* That, and child_confine(). */
void image_child_confine(const struct confinement *confinement);

/* Send a message. This waits without a limit, because the agent may be busy freeing disk space. */
MUST_USE enum err image_child_tell(int channel, uint8_t type, struct bytes content);

/* Call this during work that sends no other message. It sends one heartbeat a second at most.
 * `sent_ms` is the caller's storage, 0 at first. */
MUST_USE enum err image_child_keep_alive(int channel, uint64_t *sent_ms);

MUST_USE enum err image_child_report(int channel, enum err result, const struct error *error);

#endif
