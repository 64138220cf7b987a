/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Images on this node: configurations, unpacked layers by the digest of their content, and the
 * index of names.
 *
 *   DIR/index.json   names (image_index.h)     DIR/layers/HEX  unpacked layers, by diff id
 *   DIR/blobs/HEX    configurations            DIR/parts/HEX   blobs on their way in
 *   DIR/lock         who is inside             DIR/work        a directory for each lease
 *   DIR/chains/HEX   further copies of layers that depend on their lower layers, by chain ID
 *
 * What has a name in layers/ or blobs/ is whole, verified and on stable storage: it gets there by
 * one rename. Several threads and processes may use a store at a time; files lock files.
 *
 * Owner    create/destroy.
 * Thread   any; these block.
 * Limit    those of manifest.h, image_config.h, image_index.h and unpack_linux.h.
 * Promise  nothing is removed while somebody is inside, nor while a lease holds it. Pruning
 *          removes all that a crash or a failed pull has left.
 */
#ifndef AGENT_IMAGES_IMAGE_STORE_LINUX_H
#define AGENT_IMAGES_IMAGE_STORE_LINUX_H

#include "agent/images/children/unpack_proxy_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/images/image_config.h"
#include "agent/images/image_index.h"
#include "agent/images/manifest.h"

#define IMAGE_STORE_IDLE_MS 120000 /* As the kubelet's default. */

struct image_store;

/* Make the folders where they are missing. */
MUST_USE enum err image_store_create(
    const char *dir, struct image_store **out_store, struct error *error);

/* Leaves NULL; accepts NULL inside. */
void image_store_destroy(struct image_store **store);

const char *image_store_dir(const struct image_store *store);

/* Go inside: from finding an image to having noted its use, and never for long. Leave with
 * folder_close(). Waits while something is removed. */
MUST_USE enum err image_store_enter(struct image_store *store, int *out_fd, struct error *error);

/* Go inside alone, to remove something. ERR_BUSY where somebody is inside. */
MUST_USE enum err image_store_enter_alone(
    struct image_store *store, int *out_fd, struct error *error);

/* -- Images ------------------------------------------------------------------------------------ */

MUST_USE enum err image_store_index(struct image_store *store, struct arena *arena,
    struct image_index *out_index, struct error *error);

/* The image of the reference, or with that id; ERR_NOT_FOUND. */
MUST_USE enum err image_store_find(struct image_store *store, const struct reference *reference,
    struct arena *arena, struct image_record *out_record, struct error *error);
MUST_USE enum err image_store_find_id(struct image_store *store, const char *id,
    struct arena *arena, struct image_record *out_record, struct error *error);

/* Append a configuration's text, unverified. */
MUST_USE enum err image_store_read_blob(
    struct image_store *store, const char *digest, struct buffer *out, struct error *error);

/* Its configuration. ERR_CORRUPT where the file is not what its name says. */
MUST_USE enum err image_store_config(struct image_store *store, const char *id, struct arena *arena,
    struct image_config *out_config, struct error *error);

/* Enter the image into the index: as image_index_add(). All its parts are in the store. */
MUST_USE enum err image_store_add(struct image_store *store, const struct image_record *record,
    const char *name, const char *digest, struct error *error);

/* Note that the image is wanted now, by the wall clock: it stays for half of
 * IMAGE_STORE_IDLE_MS at least. A record that says nearly so is left as it is. */
MUST_USE enum err image_store_note_use(struct image_store *store, const struct image_record *record,
    uint64_t now_ms, struct error *error);

/* Take a name or digest away; the image goes with its last name, or, where it never had one, with
 * its last digest. ERR_NOT_FOUND. */
MUST_USE enum err image_store_untag(
    struct image_store *store, const char *name, struct error *error);

/* Remove what no image or lease needs, then images, the longest unused first, until the file system
 * has `bytes_free` (UINT64_MAX: all; 0: any) and the index is not crowded. Images whose ids are in
 * `used` (NULL-ended) are in use now, by the wall clock `now_ms`, and stay, as do pinned ones and
 * those that were so less than IMAGE_STORE_IDLE_MS ago. The caller has been inside alone since
 * before it asked which are in use.
 */
MUST_USE enum err image_store_prune(struct image_store *store, const char *const *used,
    uint64_t now_ms, uint64_t bytes_free, struct error *error);

/* -- Leases ------------------------------------------------------------------------------------ */

/* Protects the content of one pull or import from pruning. It ends with its process. */
struct image_lease {
    struct image_store *store; /* NULL in a zeroed lease. */
    int fd;
    char dir[FOLDER_PATH_MAX]; /* For temporary files; removed with the lease. */
    struct unpack_pool pool;   /* For all archives of the pull or import. */
};

MUST_USE enum err image_lease_init(
    struct image_lease *lease, struct image_store *store, struct error *error);
void image_lease_deinit(struct image_lease *lease);

/* Hold an image's configuration, downloads and layers, whether they exist yet or not. */
MUST_USE enum err image_lease_hold(struct image_lease *lease, const struct manifest *manifest,
    const struct image_config *config, struct error *error);

/* -- What images are made of ------------------------------------------------------------------- */

/* Store a configuration. ERR_CORRUPT where it has another digest. */
MUST_USE enum err image_store_put_blob(
    struct image_store *store, const char *digest, struct bytes blob, struct error *error);

bool image_store_has_blob(struct image_store *store, const char *digest);

/* Whether the store has the layer `diff_ids[place]` as it is above those before it. */
bool image_store_has_layer(struct image_store *store, const char *const *diff_ids, size_t place);

/* The directory of that layer, if the store has it. */
MUST_USE enum err image_store_layer_path(struct image_store *store, const char *const *diff_ids,
    size_t place, char out_path[FOLDER_PATH_MAX], struct error *error);

/* Unpack what is read from `fd` on as the layer `diff_ids[place]`, above those before it; success
 * where it is there already. Errors as of unpack_proxy_run(). */
MUST_USE enum err image_store_add_layer(struct image_lease *lease, int fd,
    const char *const *diff_ids, size_t place, const struct unpack_progress *progress,
    struct error *error);

/* Open the file for the bytes of the blob `digest` on their way in: what came before is in it.
 * It is locked with flock(); ERR_BUSY if another pull has that lock. */
MUST_USE enum err image_store_open_part(
    struct image_store *store, const char *digest, int *out_fd, struct error *error);

/* Remove the part; whoever has it open keeps its bytes. */
void image_store_drop_part(struct image_store *store, const char *digest);

#endif
