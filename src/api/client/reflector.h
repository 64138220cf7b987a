/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A local copy of one kind of objects of the API, kept up to date by list and watch.
 *
 * Owner    create/destroy; the objects belong to the reflector.
 * Thread   loop thread.
 * Limit    REFLECTOR_OBJECT_MAX bytes of memory for an object: more than any stored one needs.
 *          Lists come in pages of at most REFLECTOR_PAGE_MAX objects, fewer where they are large.
 * Promise  on_changed is called for every object that is new or differs and once for each that is
 *          gone, whether a watch or a list tells of it; on_synced once after the first list. Hooks
 *          may look at the reflector, but must not destroy it.
 */
#ifndef API_CLIENT_REFLECTOR_H
#define API_CLIENT_REFLECTOR_H

#include "api/client/list_watch.h"

#define REFLECTOR_PAGE_MAX LIST_WATCH_PAGE_MAX
#define REFLECTOR_OBJECT_MAX LIST_WATCH_OBJECT_MAX
#define REFLECTOR_KEY_MAX 512

struct reflector;

/* `key` is "namespace/name", or "name"; `now` is NULL where the object is gone and `before` where
 * it is new. They live until the hook returns; `now` as long as it is the newest. */
struct reflector_hooks {
    void (*on_changed)(
        void *data, struct bytes key, const struct doc *before, const struct doc *now);
    void (*on_synced)(void *data);
};

struct reflector_options {
    struct env *env;
    struct api_client *client; /* Outlives the reflector. */
    const char *path;          /* "/api/v1/pods"; copied. */
    const char *query;         /* "fieldSelector=..."; NULL: none; copied. */
    const struct reflector_hooks *hooks;
    void *data;
};

/* Begin at once. ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err reflector_create(
    const struct reflector_options *options, struct reflector **out_reflector);

/* Leaves NULL; accepts NULL inside. */
void reflector_destroy(struct reflector **reflector);

/* NULL where there is none. */
const struct doc *reflector_get(const struct reflector *reflector, const char *key);

/* Step through the objects: `cursor` is 0 at first; false behind the last one. */
bool reflector_next(const struct reflector *reflector, uint32_t *cursor, struct bytes *out_key,
    const struct doc **out_object);

/* Whether the first list has come. */
bool reflector_is_synced(const struct reflector *reflector);

#endif
