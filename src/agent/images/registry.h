/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A client of one repository of a registry: OCI distribution specification v1.1, pull only.
 *
 * Plain HTTP is spoken with registries on this machine's loopback and those that the options name,
 * HTTPS with all others. Tokens are fetched when a registry asks for them; credentials go to the
 * registry that they are for and to the place where it says that tokens are made, never along with
 * a redirection elsewhere.
 *
 * Owner    create/destroy.
 * Thread   one at a time; these block.
 * Limit    MANIFEST_SIZE_MAX bytes of a manifest, what the sink takes of a blob;
 *          REGISTRY_STALL_SECONDS without a byte end a transfer.
 */
#ifndef AGENT_IMAGES_REGISTRY_H
#define AGENT_IMAGES_REGISTRY_H

#include "agent/images/manifest.h"
#include "agent/images/sources/image_sources_linux.h"
#include "agent/runtime/runtime.h"
#include "base/buffer.h"

#define REGISTRY_STALL_SECONDS 30
#define REGISTRY_ORIGIN_SIZE 300

struct registry;

struct registry_options {
    const struct runtime_credential *credential; /* For this registry; NULL: none. */
    const char *const *plain_http; /* Registries beside loopback; NULL-ended; NULL: none. */
    const struct registry_endpoint *endpoint; /* Of the reference; NULL: no mirror, usual TLS. */
    const char *ca_bundle; /* Replaces the system's file, but not its directory; may be NULL. */
    struct image_sources *sources; /* For pull_image(); NULL: none. */
    /* Whether to give up, asked several times a second from any thread; NULL: never. */
    bool (*is_canceled)(void *data);
    /* Gets the registry's first Warning header. With NULL, it is traced. */
    void (*on_warning)(void *data, const char *text);
    /* For pull_image(): prune the store until `bytes_free` are free. May be NULL. */
    void (*prune)(void *data, uint64_t bytes_free);
    void *data;
};

/* Where a blob's bytes go. */
struct registry_sink {
    /* The bytes begin at `offset`: either the one that was asked for or 0. */
    enum err (*on_begin)(void *data, uint64_t offset);
    enum err (*on_bytes)(void *data, struct bytes bytes);
    void *data;
};

/* The scheme, host and port with which errors name the registry. */
void registry_write_origin(const struct reference *reference,
    const struct registry_options *options, char out_origin[REGISTRY_ORIGIN_SIZE]);

void registry_trace_warning(const struct reference *reference, const char *text);

/* Load libcurl and read the endpoint's TLS files. `options` and what they point to must live as
 * long as the client. ERR_NO_MEMORY, ERR_UNSUPPORTED, ERR_TLS. */
MUST_USE enum err registry_create(const struct reference *reference,
    const struct registry_options *options, struct registry **out_registry, struct error *error);

/* A client of the same repository for another thread. It starts with the same token, and uses
 * the TLS files of `registry`, which must outlive it. */
MUST_USE enum err registry_clone(const struct registry *registry,
    const struct registry_options *options, struct registry **out_registry, struct error *error);

/* Leaves NULL; accepts NULL inside. */
void registry_destroy(struct registry **registry);

/* Append the manifest with this tag or digest. ERR_NOT_FOUND: the registry does not have it;
 * ERR_UNAUTHORIZED, ERR_FORBIDDEN; ERR_CONNECTION, ERR_TLS, ERR_TIMEOUT, ERR_UNAVAILABLE;
 * ERR_CANCELED. The error has the registry's own message. */
MUST_USE enum err registry_get_manifest(
    struct registry *registry, const char *tag_or_digest, struct buffer *out, struct error *error);

/* The same for an image's configuration. */
MUST_USE enum err registry_get_config(
    struct registry *registry, const char *digest, struct buffer *out, struct error *error);

/* Ask for the digest of the manifest with this tag alone, which limits of public registries do not
 * count. ERR_UNSUPPORTED: the registry does not tell it; other errors as above. */
MUST_USE enum err registry_find_digest(struct registry *registry, const char *tag,
    char out_digest[REFERENCE_DIGEST_SIZE + 1], struct error *error);

/* Whether the last response had a status that is worth a retry: 408, 429 or 5xx. */
bool registry_is_overloaded(struct registry *registry);

/* How long the last answer asks to wait before the next request (Retry-After); 0: it does not. */
uint64_t registry_retry_after_s(const struct registry *registry);

/* Give the bytes of the blob from `offset` on to the sink, whose errors end the transfer and are
 * returned. Other errors as above. */
MUST_USE enum err registry_get_blob(struct registry *registry, const char *digest, uint64_t offset,
    const struct registry_sink *sink, struct error *error);

#endif
