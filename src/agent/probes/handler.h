/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One run of a handler: what a probe looks with, or a hook does. exec, httpGet, tcpSocket, grpc,
 * sleep.
 *
 * Owner    create/destroy. A command that outlives its time is killed with all that it began.
 *          It still succeeds if only its background processes were left.
 * Thread   loop thread.
 * Limit    HANDLER_TEXT_MAX bytes of what a handler says.
 * Promise  on_ended is called once unless the handler is destroyed first, and never before
 *          handler_create() has returned. It must not destroy the handler.
 */
#ifndef AGENT_PROBES_HANDLER_H
#define AGENT_PROBES_HANDLER_H

#include "agent/runtime/runtime.h"
#include "base/doc.h"
#include "base/env.h"

#define HANDLER_TEXT_MAX 1024

struct handler;
struct probe_relay;

/* ERR_OK: it succeeded; ERR_CANCELED: it could not be run, which says nothing of the
 * container; else `text` is what an event says: "HTTP probe failed with statuscode:
 * 500", or what the command wrote. */
typedef void (*handler_ended_fn)(void *data, enum err result, const char *text);

struct handler_options {
    struct env *env;
    struct runtime *runtime;
    const struct doc *doc;       /* The probe or hook; looked at only during create. */
    const struct doc *ports;     /* Of the container, for ports by name; NULL: none. */
    const struct doc *variables; /* The container's `env`, for exec probes; NULL: none. */
    bool is_hook; /* Any HTTP response is a success, and commands are not expanded. */
    const char *container_id;
    const char *address;        /* The pod's. */
    struct probe_relay *probes; /* Runs network actions. NULL: they cannot be run. */
    struct list *commands;      /* Those that run in containers; outlives their handlers. */
    uint64_t timeout_ms;        /* 0: none. A hook runs until it ends or its container is killed. */
    handler_ended_fn on_ended;
    void *data;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err handler_create(
    const struct handler_options *options, struct handler **out_handler);

/* Leaves NULL; accepts NULL inside. */
void handler_destroy(struct handler **handler);

/* When the runtime is gone and no command's end will be told any more. */
void handler_commands_free(struct list *commands);

#endif
