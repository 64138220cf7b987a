/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applies the manifests of a directory through the server's own API: at start, and when a file
 * changes. Nothing is ever deleted.
 *
 *   list the files ──▶ next file that is new, changed or failed ──▶ its next object ──▶ apply
 *        ▲                          │ none
 *        └────────── pause ◀────────┘
 *
 * An object may need one that comes later, so a failure is reported, in the server's log and as an
 * Event, only when the file fails a second time. It is retried for as long as it fails.
 *
 * Owner    create/destroy.
 * Thread   create and destroy: any one. It works on a thread of its own.
 * Limit    MANIFEST_DIR_FILES_MAX files of DOC_YAML_SIZE_MAX bytes each, MANIFEST_DIR_DEPTH_MAX
 *          levels of directories.
 */
#ifndef SERVER_CONFIG_MANIFEST_DIR_H
#define SERVER_CONFIG_MANIFEST_DIR_H

#include "api/client/api_client.h"

#define MANIFEST_DIR_FILES_MAX 1000
#define MANIFEST_DIR_DEPTH_MAX 8
#define MANIFEST_DIR_PAUSE_MS 2000

struct manifest_dir;

/* `path` must outlive the result. `client` is copied, and its `env` is not used. The error names a
 * directory that cannot be read. */
MUST_USE enum err manifest_dir_create(const char *path, const struct api_client_options *client,
    struct manifest_dir **out_dir, struct error *error);

/* Frees `*dir` and sets it to NULL. It may already be NULL. */
void manifest_dir_destroy(struct manifest_dir **dir);

#endif
