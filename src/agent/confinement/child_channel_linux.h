/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Messages between the agent and a confined child (child_linux.h).
 *
 * The channel is a Unix stream socket. A message is a type (1 byte), a size (4 bytes, little
 * endian) and that many bytes. Both ends are the same binary, so the format may change.
 *
 * Thread   any; these functions block.
 * Limit    CHILD_MESSAGE_MAX bytes in a message. Once begun, a transfer must end within 30 s.
 */
#ifndef AGENT_CONFINEMENT_CHILD_CHANNEL_LINUX_H
#define AGENT_CONFINEMENT_CHILD_CHANNEL_LINUX_H

#include "agent/confinement/confinement_linux.h"
#include "base/bytes.h"

#define CHILD_MESSAGE_MAX (64U << 10)
#define CHILD_HEADER_SIZE 5

/* The child's descriptors. Its standard error is the agent's. */
enum { CHILD_CHANNEL_FD = 3, CHILD_FIRST_FD };

/* The message of child_confine() has an error code, the skipped steps, and the error's text. Each
 * child numbers its own types from CHILD_FIRST_TYPE. */
enum { CHILD_READY, CHILD_FIRST_TYPE };

struct child_message {
    uint8_t type;
    size_t size;
    uint8_t content[CHILD_MESSAGE_MAX];
};

/* Send a message, with a copy of `fd` unless that is -1. ERR_CLOSED, ERR_TOO_BIG, ERR_TIMEOUT. */
MUST_USE enum err child_send(int channel, uint8_t type, struct bytes content, int fd);

/* Wait up to `timeout_ms` (-1: without limit) for a message to begin. `*out_fd` gets the descriptor
 * that came with it, or -1. The agent passes NULL, and the kernel then discards descriptors.
 * After ERR_TIMEOUT the channel is still usable. ERR_CLOSED; ERR_PROTOCOL if the message is too
 * large or stays incomplete. */
MUST_USE enum err child_receive(
    int channel, int timeout_ms, struct child_message *out_message, int *out_fd);

/* In the child: confine the process, and send the result to the agent. Exits on failure. */
void child_confine(const struct confinement *confinement);

/* In the agent: receive that result. It is the only message that the agent may trust. */
MUST_USE enum err child_await_ready(
    int channel, int timeout_ms, unsigned *out_skipped, struct error *error);

/* Like child_await_ready(), for a child's first message that was received in another way. */
MUST_USE enum err child_read_ready(
    uint8_t type, struct bytes content, unsigned *out_skipped, struct error *error);

/* The steps that any child of this process has skipped so far. */
unsigned child_skipped_steps(void);

#endif
