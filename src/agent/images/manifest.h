/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Manifests of images, and lists of them by platform.
 *
 * Read are the OCI image specification's manifest and index (v1) and Docker's schema 2 of both,
 * which differ in their media types only.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 * Limit    MANIFEST_SIZE_MAX bytes, MANIFEST_LAYERS_MAX layers, MANIFEST_ENTRIES_MAX entries.
 */
#ifndef AGENT_IMAGES_MANIFEST_H
#define AGENT_IMAGES_MANIFEST_H

#include "agent/images/reference.h"
#include "base/arena.h"

#define MANIFEST_SIZE_MAX (4u << 20)
#define MANIFEST_LAYERS_MAX 500 /* As many as the kernel stacks. */
#define MANIFEST_ENTRIES_MAX 1024
#define MANIFEST_BLOB_MAX (UINT64_C(1) << 40) /* Bytes that a layer may claim to have. */

/* What a request for a manifest accepts (RFC 9110, section 12.5.1). */
#define MANIFEST_ACCEPT                                                                            \
    "application/vnd.oci.image.index.v1+json, "                                                    \
    "application/vnd.docker.distribution.manifest.list.v2+json, "                                  \
    "application/vnd.oci.image.manifest.v1+json, "                                                 \
    "application/vnd.docker.distribution.manifest.v2+json"

/* A blob that a manifest speaks of. */
struct descriptor {
    char digest[REFERENCE_DIGEST_SIZE + 1];
    uint64_t size; /* In bytes. */
};

struct manifest_entry {
    struct descriptor manifest;
    const char *os;                /* "linux"; "" where the list does not say. */
    const char *architecture;      /* "amd64" */
    const char *variant;           /* "v8" */
    const struct doc *annotations; /* May be NULL. */
};

struct manifest {
    bool is_list; /* entries, otherwise config and layers. */
    struct descriptor config;
    const struct descriptor *layers; /* The lowest first. */
    size_t layers_count;
    const struct manifest_entry *entries;
    size_t entries_count;
};

/* ERR_MALFORMED, ERR_UNSUPPORTED (another kind of manifest or layer), ERR_TOO_BIG,
 * ERR_NO_MEMORY. */
MUST_USE enum err manifest_decode(
    struct bytes text, struct arena *arena, struct manifest *out_manifest, struct error *error);

#define MANIFEST_RANKS 13

/* How well an entry suits Linux on a CPU that supports up to `variant`; lower is better. The lowest
 * variant comes first, then an entry without a platform, then 386 on amd64. Returns MANIFEST_RANKS
 * if the entry cannot run. */
unsigned manifest_rank(
    const struct manifest_entry *entry, const char *architecture, const char *variant);

#endif
