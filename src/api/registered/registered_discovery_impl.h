/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the files registered_discovery*.c share.
 *
 * Owner    registered_discovery_fetch.c.
 * Thread   the front's thread.
 */
#ifndef API_REGISTERED_REGISTERED_DISCOVERY_IMPL_H
#define API_REGISTERED_REGISTERED_DISCOVERY_IMPL_H

#include "api/registered/registered_discovery.h"

/* What is known of one APIService. */
struct extension {
    struct list link;
    struct exchange_shared *shared;
    struct object *service;
    struct exchange *request; /* NULL: none is under way. */
    struct buffer received;
    struct buffer resources; /* The last APIResourceList, as JSON. */
    uint64_t due_ms;         /* Of the next request, or of the end of this one. */
    bool is_known;
    bool is_fresh;
    bool is_listed; /* In the view, as of this tick. */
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

/* The array `resources` of an APIResourceList in JSON; NULL if the text is none. */
const struct doc *extension_resources(
    const struct buffer *text, struct arena *arena, struct doc *out_list);

#endif
