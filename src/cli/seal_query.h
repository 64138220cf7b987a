/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Questions about the keys with which a cluster's Secrets are sealed.
 *
 * Thread   that of the console.
 */
#ifndef CLI_SEAL_QUERY_H
#define CLI_SEAL_QUERY_H

#include "api/seal_keys.h"
#include "cli/console.h"

/* A key of the cluster. */
struct seal_query_key {
    uint8_t id[SEAL_ID_SIZE];
    uint64_t revision; /* That created its object. */
    uint64_t secrets;  /* Sealed with it: of seal_query_secrets(). */
    bool is_made;      /* Else it was only asked for. */
};

struct seal_query {
    struct seal_query_key keys[SEAL_KEYS_MAX]; /* The newest first. */
    unsigned count;
    uint64_t secrets; /* All. */
    uint64_t plain;   /* Those that have something plain, or were sealed with several keys. */
};

/* Ask for the keys. Those that what is in `opened` opens are added to it; NULL: that is no matter.
 */
MUST_USE enum err seal_query_keys(struct console *console, struct seal_keys *opened,
    struct seal_query *out_query, struct error *error);

/* The key to seal with; NULL where the cluster has none. */
const struct seal_query_key *seal_query_newest(const struct seal_query *query);

/* The keys that whoever holds the data directory of a server can open; none where there is none. */
void seal_query_open(struct console *console, struct seal_keys *out_keys);

/* Count which Secrets are sealed with which of the keys. */
MUST_USE enum err seal_query_secrets(
    struct console *console, struct seal_query *query, struct error *error);

/* The keys and the total number of Secrets, read from a state instead of a server. */
MUST_USE enum err seal_query_view(
    const struct view *view, struct seal_query *out_query, struct error *error);

#endif
