/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One end of the channel to a long-lived child, on an event loop. The messages are those of
 * child_channel_linux.h.
 *
 * Owner    create/destroy.
 * Thread   loop thread; nothing blocks.
 * Limit    CHILD_MESSAGE_MAX bytes in a message. CHILD_LINK_BACKLOG_MAX bytes may wait for the
 *          peer to read them.
 * Promise  messages arrive whole and in order. If one cannot be sent, the link closes.
 */
#ifndef AGENT_CONFINEMENT_CHILD_LINK_H
#define AGENT_CONFINEMENT_CHILD_LINK_H

#include "agent/confinement/child_channel_linux.h"
#include "base/env.h"

#define CHILD_LINK_BACKLOG_MAX ((size_t)1 << 30) /* The largest DNS zone fits. */
#define CHILD_LINK_HEARTBEAT_MS 2000

/* Each protocol numbers its own types from CHILD_LINK_FIRST_TYPE. */
enum { CHILD_LINK_HEARTBEAT = CHILD_FIRST_TYPE, CHILD_LINK_FIRST_TYPE };

struct child_link;

/* `content` is valid until the callback returns. It must not destroy the link; an error closes it.
 */
typedef enum err (*child_message_fn)(void *data, uint8_t type, struct bytes content);

struct child_link_options {
    struct env *env;
    struct env_stream *stream; /* Taken, also on failure. */
    bool sends_heartbeats;
    /* Called at most once, and may destroy the link. Later messages are dropped. */
    void (*on_closed)(void *data, enum err cause);
    void *data;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err child_link_create(
    const struct child_link_options *options, struct child_link **out_link);

/* Frees `*link` and sets it to NULL. It may already be NULL. */
void child_link_destroy(struct child_link **link);

/* Start reading. */
void child_link_listen(struct child_link *link, child_message_fn on_message, void *data);

/* `content` is copied. Does nothing if `link` is NULL. */
void child_link_send(struct child_link *link, uint8_t type, struct bytes content);

/* Close the link for `cause`. on_closed is called in a later turn. Accepts NULL. */
void child_link_fail(struct child_link *link, enum err cause);

/* Whether the peer is behind. Messages that can be left out should then not be sent. */
bool child_link_is_congested(const struct child_link *link);

#endif
