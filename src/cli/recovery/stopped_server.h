/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data directory of a stopped server: its log, the membership at the end of that log, and the
 * state there. Entries that only the journal holds count as committed, because any of them may have
 * been acknowledged to a client.
 *
 * Owner    open/close; the caller's storage.
 * Thread   one; blocking.
 * Promise  nothing is written, and no server can start on the directory while it is open.
 */
#ifndef CLI_RECOVERY_STOPPED_SERVER_H
#define CLI_RECOVERY_STOPPED_SERVER_H

#include "cli/data_log.h"
#include "log/members.h"
#include "state/view.h"

struct stopped_server {
    struct data_log log;
    struct members members;
    uint64_t last_index;
    uint64_t last_term; /* The term of the last entry. */
    struct view *view;  /* NULL before stopped_server_load(). */
};

/* Open the data directory. Returns the errors of data_log_open(), or ERR_NOT_FOUND for an empty
 * log. */
MUST_USE enum err stopped_server_open(
    struct env *env, const char *dir, struct stopped_server *server, struct error *error);

/* Accepts a zeroed struct. */
void stopped_server_close(struct stopped_server *server);

/* Replay `log` to its end, from its Raft snapshot if `has_image`. The caller releases the view. */
MUST_USE enum err stopped_server_replay(
    struct past_log log, bool has_image, struct view **out_view);

/* Replay the log into `view`. ERR_CORRUPT, ERR_IO, ERR_NO_MEMORY. */
MUST_USE enum err stopped_server_load(struct stopped_server *server, struct error *error);

/* The first other member that answers a status request; NULL if none does. `out_has_leader` tells
 * whether it knows a leader. */
const struct member *stopped_server_find_running(
    const struct stopped_server *server, bool *out_has_leader);

/* ERR_BUSY unless the TCP connection to every other member is refused, has no route or times out.
 * A failed status request proves less: the local client certificate may be unusable. */
MUST_USE enum err stopped_server_check_unreachable(
    const struct stopped_server *server, struct error *error);

#endif
