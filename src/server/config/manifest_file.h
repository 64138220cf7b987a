/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The objects of one manifest file, and where each is applied.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 */
#ifndef SERVER_CONFIG_MANIFEST_FILE_H
#define SERVER_CONFIG_MANIFEST_FILE_H

#include "base/buffer.h"
#include "base/doc.h"
#include "base/error.h"

/* Whether a file of that name is a manifest. */
bool manifest_file_is_named(const char *name);

/* An array of all objects of a YAML text or a stream of JSON objects, with the items of Lists in
 * their place. The error names the line, or the object that lacks apiVersion, kind or name. */
MUST_USE enum err manifest_file_read(
    struct bytes text, struct arena *arena, struct doc *out_objects, struct error *error);

/* Like manifest_file_read(), but duplicate keys are collected in `duplicates` instead of
 * rejected, and generateName may stand in for the name, as in a hook. */
MUST_USE enum err manifest_file_read_loose(struct bytes text, struct arena *arena,
    struct doc *out_objects, struct doc *duplicates, struct error *error);

/* Append the path of the discovery document of the object's API version, with a NUL. */
MUST_USE enum err manifest_file_discovery_path(const struct doc *object, struct buffer *out_path);

/* Append the NUL-terminated request path for a forced server-side apply. `resources` is the
 * discovery document of the object's API version. ERR_NOT_FOUND if it does not list the kind. */
MUST_USE enum err manifest_file_apply_path(
    const struct doc *object, const struct doc *resources, struct buffer *out_path);

#endif
