/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Declarations shared by the files registered_discovery*.c.
 *
 * Owner    registered_discovery_fetch.c.
 * Thread   the API I/O thread.
 */
#ifndef API_REGISTERED_REGISTERED_DISCOVERY_IMPL_H
#define API_REGISTERED_REGISTERED_DISCOVERY_IMPL_H

#include "api/registered/registered_discovery.h"

/* The cached discovery of one APIService. */
struct extension {
    struct list link;
    struct exchange_shared *shared;
    struct object *service;
    struct exchange *request; /* The pending request, or NULL. */
    struct buffer received;
    struct buffer resources; /* The last APIResourceList, as JSON. */
    uint64_t due_ms;         /* When the next request starts, or the pending one times out. */
    bool is_known;
    bool is_fresh;
    bool is_listed; /* The current tick found the APIService in the view. */
};

static inline struct extension *extension_of(struct list *link)
{
    return LIST_ITEM(link, struct extension, link);
}

/* The name of an APIService: VERSION.GROUP. */
struct bytes extension_name(const struct object *service);

/* NULL if the last tick saw no such APIService. */
struct extension *extension_find(
    const struct exchange_shared *shared, struct bytes group, struct bytes version);

/* The `resources` array of a JSON APIResourceList; NULL if `text` is invalid. */
const struct doc *extension_resources(
    const struct buffer *text, struct arena *arena, struct doc *out_list);

#endif
