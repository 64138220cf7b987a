/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes and verifies the digests ("sha256:HEX") that name the parts of an image.
 *
 * Owner    the caller's storage; a zeroed struct digest has hashed nothing.
 * Thread   any.
 */
#ifndef AGENT_IMAGES_CONTENT_DIGEST_LINUX_H
#define AGENT_IMAGES_CONTENT_DIGEST_LINUX_H

#include "agent/images/reference.h"

struct digest {
    struct evp_md_ctx_st *hash;
    uint64_t size; /* Bytes hashed so far. */
};

void digest_update(struct digest *digest, struct bytes bytes);

/* Hash the file from the offset `digest->size` to its end. */
MUST_USE enum err digest_update_from_file(struct digest *digest, int fd, struct error *error);

/* Fails with ERR_CORRUPT unless the data has the digest `expected`. Resets `digest`. */
MUST_USE enum err digest_verify(struct digest *digest, const char *expected, struct error *error);

/* Frees the state, and resets `digest`. */
void digest_deinit(struct digest *digest);

void digest_of(struct bytes bytes, char out_text[REFERENCE_DIGEST_SIZE + 1]);

MUST_USE enum err digest_verify_bytes(
    struct bytes bytes, const char *expected, struct error *error);

/* Extend a chain ID (OCI image specification, config.md) by one layer. It starts as "". */
void digest_extend_chain(char chain[REFERENCE_DIGEST_SIZE + 1], const char *diff_id);

#endif
