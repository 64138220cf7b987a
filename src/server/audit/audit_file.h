/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An audit sink that appends to a file, and rotates it with kube-apiserver's file names:
 * audit.log becomes audit-2026-01-02T03-04-05.678.log.
 *
 * The file is opened for each batch, so another program may move or truncate it.
 *
 * Owner    the caller; audit_sink_destroy().
 * Promise  accepted lines are on stable storage, and each starts at the beginning of a line.
 */
#ifndef SERVER_AUDIT_AUDIT_FILE_H
#define SERVER_AUDIT_AUDIT_FILE_H

#include "base/env.h"
#include "server/audit/audit_sink.h"

/* A limit of 0 is no limit. */
struct audit_file_options {
    const char *path;     /* Must outlive the sink. */
    uint64_t size_max;    /* Bytes; only a file with a single line can be larger. */
    uint64_t backups_max; /* Rotated files that are kept. */
    uint64_t age_max_ms;  /* How long rotated files are kept. */
};

/* Create the file and its directories if they are missing. A full disk does not make this call
 * fail. */
MUST_USE enum err audit_file_create(struct env *env, const struct audit_file_options *options,
    struct audit_sink **out_sink, struct error *error);

#endif
