/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The kubelet's /logs: the files below the node's /var/log, and HTML listings of its directories.
 *
 * Owner    as session.h.
 * Thread   loop thread. It reads a file in small pieces, as fast as the client takes them.
 * Promise  no path or symbolic link leads out of the directory, and only regular files are read.
 */
#ifndef AGENT_STREAM_HOST_LOG_SESSION_LINUX_H
#define AGENT_STREAM_HOST_LOG_SESSION_LINUX_H

#include "agent/stream/session.h"

#define HOST_LOG_DIR "/var/log"

/* Answer with the request's path in `directory`, which may be NULL. ERR_NOT_FOUND; ERR_FORBIDDEN:
 * the path leads outside, or to a special file; ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err host_log_session_create(const struct session_options *options,
    const char *directory, struct session **out_session, struct error *error);

#endif
