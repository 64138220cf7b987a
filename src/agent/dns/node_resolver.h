/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the node's resolv.conf and watches it for changes.
 *
 * If it names the systemd-resolved stub (127.0.0.53), which pods cannot reach, the file with
 * systemd-resolved's upstream DNS servers is used instead.
 *
 * Owner    create/destroy.
 * Thread   loop thread; except for the first time, files are read on a worker.
 * Limit    NODE_RESOLVER_SIZE_MAX bytes per file.
 * Promise  a change in the files' own directories is noticed immediately, any other within
 *          NODE_RESOLVER_POLL_MS.
 */
#ifndef AGENT_DNS_NODE_RESOLVER_H
#define AGENT_DNS_NODE_RESOLVER_H

#include "base/bytes.h"
#include "base/env.h"

#define NODE_RESOLVER_FILE "/etc/resolv.conf"
#define NODE_RESOLVER_SYSTEMD_FILE "/run/systemd/resolve/resolv.conf"
#define NODE_RESOLVER_SIZE_MAX (64u << 10)
#define NODE_RESOLVER_POLL_MS 60000

struct node_resolver;

struct node_resolver_options {
    struct env *env;
    const char *path;   /* NULL: NODE_RESOLVER_FILE. Copied. */
    const char *behind; /* systemd-resolved's file. NULL: NODE_RESOLVER_SYSTEMD_FILE. Copied. */
    void (*on_changed)(void *data);
    void *data;
};

/* A missing file counts as empty. ERR_NO_MEMORY. */
MUST_USE enum err node_resolver_create(
    const struct node_resolver_options *options, struct node_resolver **out_resolver);

/* Frees `*resolver` and sets it to NULL. It may already be NULL. */
void node_resolver_destroy(struct node_resolver **resolver);

/* The current content; valid until the next on_changed() has returned. */
struct bytes node_resolver_text(const struct node_resolver *resolver);

#endif
