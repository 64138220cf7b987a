/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which images are in the store, and by which names: the store's table of contents.
 *
 * Owner    the arena, for everything that a record points to; an index is a value that is read,
 *          changed and written within one pass.
 * Thread   any: pure functions.
 * Limit    IMAGE_INDEX_SIZE_MAX bytes. Garbage collection removes unused images long before:
 *          beyond IMAGE_INDEX_KEPT_COUNT images or about IMAGE_INDEX_KEPT_SIZE bytes.
 * Promise  a name belongs to one image at a time.
 */
#ifndef AGENT_IMAGES_IMAGE_INDEX_H
#define AGENT_IMAGES_IMAGE_INDEX_H

#include "agent/images/reference.h"
#include "base/arena.h"
#include "base/buffer.h"

#define IMAGE_INDEX_KEPT_COUNT 4000
#define IMAGE_INDEX_KEPT_SIZE (8u << 20)
#define IMAGE_INDEX_SIZE_MAX (16u << 20)

struct image_record {
    const char *id;             /* "sha256:..." of its configuration. */
    const char *const *names;   /* "domain/path:tag", NULL-ended. */
    const char *const *digests; /* "domain/path@sha256:...", of its manifests. */
    const char *const *layers;  /* Digests of its unpacked layers, the lowest first. */
    uint64_t size;              /* Bytes to transfer: configuration and packed layers. */
    uint64_t used_ms;           /* Wall clock of the last time it was asked for or stored. */
    bool is_imported;           /* No registry may have it. */
    /* "domain/path NAMESPACE/NAME", NULL-ended: the Secrets with whose credentials the image came
     * from that repository. One that is not in the list is open to all. */
    const char *const *secrets;
    /* "INDEX=MANIFEST", NULL-ended: the digests of each multi-platform index that led to the image,
     * and of the manifest that it had for this machine. */
    const char *const *platforms;
    const char *new_platform; /* One more for image_index_add(), or NULL. */
};

struct image_index {
    struct image_record *records;
    size_t count;
};

/* ERR_MALFORMED, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err image_index_decode(
    struct bytes text, struct arena *arena, struct image_index *out_index, struct error *error);

/* Append the text. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err image_index_encode(
    const struct image_index *index, struct arena *arena, struct buffer *out);

/* The image that the reference means: by its digest where it has one, otherwise by its name. NULL
 * where there is none. */
struct image_record *image_index_find(
    const struct image_index *index, const struct reference *reference);
struct image_record *image_index_find_id(const struct image_index *index, const char *id);

/* Put an image in, or give it these names beside those that it has: `name` ("domain/path:tag") and
 * `digest` ("domain/path@sha256:..."), each of which may be NULL. The record's lists are those of
 * the image; names and digests of `record` are not used. Its `secrets` tell how it came this time
 * (NULL: without any, which opens the repository); what is open stays open. ERR_NO_MEMORY. */
MUST_USE enum err image_index_add(struct image_index *index, struct arena *arena,
    const struct image_record *record, const char *name, const char *digest);

/* Whether who has this Secret ("NAMESPACE/NAME"; NULL: none) may have the image by its name in the
 * repository "domain/path" without asking the registry. */
bool image_index_is_open(
    const struct image_record *record, const char *repository, const char *secret);

/* Whether garbage collection must keep it: it was imported, and still has a name. */
bool image_index_is_pinned(const struct image_record *record);

/* Whether it holds more than garbage collection keeps. */
bool image_index_is_crowded(const struct image_index *index);

/* Take a name or digest away from the image that has it; false where none has it. */
bool image_index_untag(struct image_index *index, const char *name);

/* Take the image out. */
void image_index_remove(struct image_index *index, const char *id);

#endif
