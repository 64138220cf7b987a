/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Queries a cluster for its Secret encryption keys and their usage.
 *
 * Thread   the console's thread.
 */
#ifndef CLI_ENCRYPTION_SEAL_QUERY_H
#define CLI_ENCRYPTION_SEAL_QUERY_H

#include "api/encryption/seal_keys.h"
#include "cli/console.h"

struct seal_query_key {
    uint8_t id[SEAL_ID_SIZE];
    uint64_t revision; /* The revision at which the key was created. */
    uint64_t secrets;  /* Secrets that use it; set by seal_query_secrets(). */
    uint64_t others;   /* The same for ConfigMaps and custom resources. */
    bool is_made;      /* False while the key is requested but not yet generated. */
};

struct seal_query {
    struct seal_query_key keys[SEAL_KEYS_MAX]; /* The newest first. */
    unsigned count;
    uint64_t secrets;              /* The total number of Secrets. */
    uint64_t plain;                /* Secrets that are not fully encrypted with a single key. */
    uint64_t others, plain_others; /* The same for other objects that are or should be encrypted. */
};

/* List the cluster's keys. Unless `opened` is NULL, each key that it can decrypt is added to it. */
MUST_USE enum err seal_query_keys(struct console *console, struct seal_keys *opened,
    struct seal_query *out_query, struct error *error);

/* The key for new writes, or NULL if the cluster has none. */
const struct seal_query_key *seal_query_newest(const struct seal_query *query);

/* Load the cluster's keys that the --data directory can decrypt. The set is empty without
 * --data. */
void seal_query_open(struct console *console, struct seal_keys *out_keys);

/* Count the objects that each key in `query` encrypts. */
MUST_USE enum err seal_query_secrets(
    struct console *console, struct seal_query *query, struct error *error);

/* The keys and the total numbers of objects, read from a state instead of a server. */
MUST_USE enum err seal_query_view(
    const struct view *view, struct seal_query *out_query, struct error *error);

#endif
