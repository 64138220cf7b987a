/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Questions about the state that subcommands ask.
 *
 * Thread   that of the console.
 */
#ifndef CLI_CONSOLE_QUERY_H
#define CLI_CONSOLE_QUERY_H

#include "cli/console.h"
#include "server/state_query.h"

/* What is known of an object beside its body. */
struct console_object {
    bool is_found;
    uint8_t uid[OBJECT_UID_SIZE]; /* Where it is not found: a new one. */
    uint64_t revision;
};

/* Ask, and hand the answer's payload to `on_answer`. */
MUST_USE enum err console_query_ask(struct console *console, const struct state_query *query,
    console_reply_fn on_answer, void *data, struct error *error);

/* Called for one object after the other; the bytes last until it returns. */
typedef enum err (*console_record_fn)(
    void *data, const struct state_record *record, struct error *error);

/* Ask for an object, or for all that a list has, page by page. */
MUST_USE enum err console_query_read(struct console *console, const struct state_query *query,
    console_record_fn on_record, void *data, struct error *error);

/* The same from the asked server's own state, which needs no quorum, but may be out of date. */
MUST_USE enum err console_query_read_local(struct console *console, const struct state_query *query,
    console_record_fn on_record, void *data, struct error *error);

/* For commands that must work without a quorum. If no leader is known after the timeout, warn, and
 * make the console's queries local from now on. `storage` must outlive its use. */
MUST_USE enum err console_query_allow_local(
    struct console *console, struct arguments *storage, struct error *error);

/* Look an object up, to write it: a put must name the uid that the object has. */
MUST_USE enum err console_query_find(struct console *console, const struct object_key *key,
    struct console_object *out_object, struct error *error);

/* console_status() once the server has applied all that was committed. Needs a quorum. A write does
 * not imply this: a follower forwards it even before it has any of the log. */
MUST_USE enum err console_query_status(
    struct console *console, struct status_record *out_record, struct error *error);

#endif
