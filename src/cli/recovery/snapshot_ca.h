/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The optional section of a snapshot file that holds the CA and the encryption keys, encrypted like
 * a continuous backup (docs/internals/formats/snapshot-ca.md).
 *
 * Thread   one; blocking.
 */
#ifndef CLI_RECOVERY_SNAPSHOT_CA_H
#define CLI_RECOVERY_SNAPSHOT_CA_H

#include "base/env.h"

/* Append the keys of the server in `data_dir` to the archive file `path`, which has no checksum
 * trailer yet. */
MUST_USE enum err snapshot_ca_append(
    struct env *env, const char *data_dir, const char *path, struct error *error);

/* Whether the source of a restore is a file, and so no continuous backup. */
bool snapshot_ca_is_file(const char *source);

/* Move the keys from `dir`/archive to their files in `dir`. ERR_INVALID: there are none, or
 * `key_path` has another cluster's backup key. */
MUST_USE enum err snapshot_ca_extract(
    struct env *env, const char *dir, const char *key_path, struct error *error);

#endif
