/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Blocking JSON requests to one server: a Kubernetes API, or etcd's gRPC gateway
 * (json_client_etcd.c).
 *
 * Owner    open/close; the caller's storage. A response lives until the next request.
 * Thread   one; each request runs the loop until it is answered.
 */
#ifndef TAKEOVER_JSON_CLIENT_H
#define TAKEOVER_JSON_CLIENT_H

#include "api/client/api_client.h"

struct json_client {
    struct env *env;
    struct tls_context *tls;
    struct api_client *client;
    struct arena arena;
    struct doc response;
    struct error *error; /* Describes the last failure. */
    enum err result;
};

/* `tls` may be NULL. `error` must outlive the client. json_client_close() is safe after a
 * failure. */
MUST_USE enum err json_client_open(struct json_client *client, struct env *env, const char *address,
    const struct tls_options *tls, struct error *error);

/* Close the client and zero the struct. Accepts a zeroed struct. */
void json_client_close(struct json_client *client);

/* POST `body`, or GET if it is NULL. */
MUST_USE enum err json_client_call(
    struct json_client *client, const char *path, const struct doc *body);

/* -- etcd -------------------------------------------------------------------------------------- */

struct etcd_key {
    struct bytes name;
    uint64_t created, modified; /* Revisions. */
    bool is_copied;             /* An object was found for it. */
};

struct etcd_keys {
    struct etcd_key *items; /* Sorted by name. */
    size_t count;
    uint64_t revision;
};

/* A 64-bit number of the last response, such as "header.revision"; 0 if it is absent. */
uint64_t etcd_number(const struct json_client *client, const char *path);

/* Get a key's value as a NUL-terminated string, or "" if the key does not exist. */
MUST_USE enum err etcd_get(struct json_client *client, const char *key, const char **out_value);
MUST_USE enum err etcd_put(struct json_client *client, const char *key, const char *value);

/* Atomically create the key unless it exists, and return its resulting value. */
MUST_USE enum err etcd_create(
    struct json_client *client, const char *key, const char *value, const char **out_value);

/* For these two functions, a key that ends with "/" is a prefix. */
MUST_USE enum err etcd_delete(struct json_client *client, const char *key);
MUST_USE enum err etcd_count(struct json_client *client, const char *key, uint64_t *out_count);

/* All keys as of one revision. */
MUST_USE enum err etcd_list(
    struct json_client *client, struct arena *arena, struct etcd_keys *out_keys);

/* The index of the first key that does not sort before `name`. */
size_t etcd_keys_seek(const struct etcd_keys *keys, struct bytes name);

/* The key called `name`, or NULL. */
struct etcd_key *etcd_keys_find(const struct etcd_keys *keys, struct bytes name);

/* Make all members refuse every write, also after a restart, or undo that. */
MUST_USE enum err etcd_set_frozen(struct json_client *client, bool is_frozen);

/* Check for the alarm that etcd_set_frozen() raises. `client->response` then lists all alarms. */
MUST_USE enum err etcd_is_frozen(struct json_client *client, bool *out_is_frozen);

#endif
