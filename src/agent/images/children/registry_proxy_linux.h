/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The functions of registry.h, performed by a confined child process (registry_child_linux.h).
 *
 * The child gets only the credential and the TLS files of `options`. It passes all data to the
 * agent, which must verify it. Errors are those of registry.h and image_child_linux.h.
 *
 * Owner    start or clone, and deinit, on one thread. Clones end before their parent.
 * Thread   one at a time; these functions block. The parent is idle while its clones are used.
 */
#ifndef AGENT_IMAGES_CHILDREN_REGISTRY_PROXY_LINUX_H
#define AGENT_IMAGES_CHILDREN_REGISTRY_PROXY_LINUX_H

#include "agent/images/children/image_child_linux.h"
#include "agent/images/registry.h"

struct registry_proxy {
    struct image_child child;            /* A clone has its own channel, or -1 for none. */
    const struct registry_proxy *parent; /* NULL unless this is a clone. */
    const struct registry_options *options;
    bool is_overloaded;     /* As registry_is_overloaded(), after a failed request. */
    uint64_t retry_after_s; /* As registry_retry_after_s(). */
};

/* Start a child for the repository of `options->endpoint`. `options` must outlive the proxy. */
MUST_USE enum err registry_proxy_start(
    struct registry_proxy *proxy, const struct registry_options *options, struct error *error);

/* A client for another thread, in the same child. It starts with the parent's token. */
struct registry_proxy registry_proxy_clone(
    const struct registry_proxy *parent, const struct registry_options *options);

/* Accepts a zeroed proxy, and leaves one. */
void registry_proxy_deinit(struct registry_proxy *proxy);

MUST_USE enum err registry_proxy_get_document(struct registry_proxy *proxy, const char *name,
    bool is_manifest, struct buffer *out, struct error *error);

MUST_USE enum err registry_proxy_find_digest(struct registry_proxy *proxy, const char *tag,
    char out_digest[REFERENCE_DIGEST_SIZE + 1], struct error *error);

MUST_USE enum err registry_proxy_get_blob(struct registry_proxy *proxy, const char *digest,
    uint64_t offset, const struct registry_sink *sink, struct error *error);

#endif
