/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A subcommand's connection to the cluster: a world, a client, and calls that wait for their
 * outcome.
 *
 * Owner    open/close; the caller's storage.
 * Thread   one.
 */
#ifndef CLI_CONSOLE_H
#define CLI_CONSOLE_H

#include "base/env_posix.h"
#include "cli/arguments.h"
#include "log/client.h"
#include "log/status_pack.h"
#include "security/pki.h"
#include "security/tls.h"
#include "state/command.h"

struct console {
    const struct arguments *arguments;
    struct env *env;
    struct tls_context *tls;
    struct client *client;
    uint8_t cluster_id[16];
    struct buffer authority; /* PEM of the authority's certificate. */
    struct buffer certificate;
    struct buffer key;
    struct buffer addresses; /* Texts, each ended by zero. */
    size_t addresses_count;
    uint64_t timeout_ms;
    bool is_reached;     /* A server has answered. */
    bool is_interrupted; /* SIGINT or SIGTERM has arrived. */
};

/* Where the entry stands, and what became of it. */
struct console_outcome {
    enum err result;
    bool is_committed;
    uint64_t index;
    uint64_t revision;
};

/* Read certificates and addresses as the flags say. ERR_INVALID: flags that are missing. Accepts
 * close after a failure. */
MUST_USE enum err console_open(
    struct console *console, const struct arguments *arguments, struct error *error);

/* Accepts a zeroed struct. */
void console_close(struct console *console);

/* Propose and wait. ERR_OK where the entry is in the log: the outcome is its own. */
MUST_USE enum err console_propose(struct console *console, uint32_t kind, struct bytes body,
    struct console_outcome *out_outcome, struct error *error);

/* The same with the entry `cause` in its header; 0: none. */
MUST_USE enum err console_propose_caused(struct console *console, uint32_t kind, struct bytes body,
    uint64_t cause, struct console_outcome *out_outcome, struct error *error);

/* Propose changes of objects and wait until they are made. */
MUST_USE enum err console_write(struct console *console, const struct operation *operations,
    uint32_t count, struct console_outcome *out_outcome, struct error *error);

/* A reply that is not the last, or the last with ERR_OK. An error ends the call. */
typedef enum err (*console_reply_fn)(void *data, struct bytes payload, struct error *error);

/* Ask and wait for the last reply. ERR_CANCELED where a signal came. */
MUST_USE enum err console_ask(struct console *console, enum verb verb, struct bytes arguments,
    console_reply_fn on_reply, void *data, struct error *error);

/* Ask for the status of the server that is connected. */
MUST_USE enum err console_status(
    struct console *console, struct status_record *out_record, struct error *error);

/* Say on standard error what failed, and with which code the program ends. */
enum exit_code console_fail(struct console *console, const char *words, const struct error *error);

#endif
