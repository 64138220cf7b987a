/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The pods of a controlling owner (claims.h), each with a summary of the fields that controllers
 * need.
 *
 * Owner    results belong to the view and the arena of the input.
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_OWNED_PODS_H
#define CONTROLLERS_OWNED_PODS_H

#include "controllers/claims.h"
#include "controllers/pod_facts.h"

struct owned_pod {
    const struct object *object;
    struct pod_facts facts;
};

struct owned_pods {
    struct owned_pod *items;
    uint32_t count;
};

/* Describes the owner whose pods are searched. */
struct owned_pods_query {
    const struct reactor_input *input;
    const struct schema_kind *kind;
    const struct object *object; /* The stored owner; `owner` is its decoded form. */
    const struct doc *owner;
    const struct label_selector *selector;
    const char *finalizer; /* Added to adopted pods; may be NULL. */
    /* Whether a pod of that name may be adopted; NULL: any. */
    bool (*is_adoptable)(const struct doc *owner, struct bytes name);
    bool is_cached; /* Find nothing: see owned_pods_mark(). */
};

/* Find the pods, as claims_find() does. */
MUST_USE enum err owned_pods_find(struct owned_pods *out_pods, const struct owned_pods_query *query,
    struct tree *tree, struct reaction *reaction);

/* Read the pod with this name. Returns false unless `owner` controls it. */
bool owned_pods_get(const struct view *view, const struct object *owner, struct bytes name,
    struct owned_pod *out_pod);

/* Whether this is a large owner (state/value_index.h). Only those may have a cache. */
bool owned_pods_is_large(const struct view *view, const struct object *owner);

/* Enqueue a changed owner. Drop its cache if its spec has changed, or it is being deleted. */
void owned_pods_enqueue_owner(const struct change *change, struct reactor_touch *touch);

/* Adds a pod to the marks in its owner's cache (cache/key_cache.h). */
typedef void (*owned_pods_mark_fn)(
    const struct object *owner, const struct object *pod, struct reactor_touch *touch);

/* An owned_pods_mark_fn whose mark has the pod's name as its group. */
void owned_pods_mark_name(
    const struct object *owner, const struct object *pod, struct reactor_touch *touch);

/* Call `mark` for both versions of a changed pod, if their controller is a large owner of `kind`
 * (state/value_index.h). Drop the cache of an owner that has to adopt or release the pod, so that
 * one whose cache is built need not search. */
void owned_pods_mark(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch, owned_pods_mark_fn mark);

/* Decode the whole pod, if its summary is not enough. Fails like object_doc_of(). */
MUST_USE enum err owned_pods_doc(
    const struct owned_pod *pod, struct arena *arena, struct doc *out_doc);

/* Sort the pods into deletion order (pod_facts_compare()). `now` is in seconds. */
void owned_pods_sort(struct owned_pod *pods, uint32_t count, int64_t now);

/* Return the value of the pod's label `key`, or empty. */
struct bytes owned_pods_label(const struct owned_pod *pod, const char *key);

#endif
