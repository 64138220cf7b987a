/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Follows one object of the API and keeps one of its members in a file of the data directory, so
 * that an agent can start while no server is reachable. The file is the JSON object
 * {MEMBER: ...}, or {} if the API has no such object.
 *
 * Owner    create/destroy, before the client; not from inside a callback.
 * Thread   loop thread.
 */
#ifndef CLI_NODE_SAVED_OBJECT_H
#define CLI_NODE_SAVED_OBJECT_H

#include "api/client/api_client.h"
#include "server/data_dir.h"

struct saved_object;

/* Texts must stay. */
struct saved_object_options {
    struct env *env;
    struct api_client *client;
    const char *path; /* Of the collection: "/api/v1/namespaces/kube-system/configmaps". */
    const char *name;
    const char *member; /* "data". */
    const char *dir;
    enum data_file file;
    /* After the first list, and after each change; NULL: it does not exist. False: do not save it.
     */
    bool (*on_changed)(void *data, const struct doc *object);
    /* The file has what was accepted last. A failed write is logged and retried. May be NULL. */
    void (*on_saved)(void *data);
    void *data;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err saved_object_create(
    const struct saved_object_options *options, struct saved_object **out_saved);

/* Leaves NULL; accepts NULL inside. */
void saved_object_destroy(struct saved_object **saved);

/* Read the file. ERR_NOT_FOUND: there is none; any other error: it is empty or damaged. */
MUST_USE enum err saved_object_load(struct env *env, const char *dir, enum data_file file,
    struct arena *arena, struct doc *out_doc);

#endif
