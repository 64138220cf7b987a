/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists, finds and inspects the stored objects of a view.
 *
 * Owner    objects belong to the view, documents to the arena.
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_LOOKUP_LOOKUP_VIEW_H
#define CONTROLLERS_LOOKUP_LOOKUP_VIEW_H

#include "base/pick.h"
#include "controllers/reactor.h"
#include "schema/builtin.h"
#include "state/value_index.h"

/* Start a list of a resource's objects in `namespace`, or in all namespaces if that is empty.
 * The list is empty if no key can have these parts. */
void lookup_list_resource(struct view_list *list, const struct view *view, const char *group,
    const char *resource, struct bytes namespace);
void lookup_list(
    struct view_list *list, const struct view *view, enum builtin kind, struct bytes namespace);
void lookup_list_all(struct view_list *list, const struct view *view, enum builtin kind);

/* Enqueue every object that lookup_list() returns. */
void lookup_enqueue_list(struct reactor_touch *touch, const struct view *view, enum builtin kind,
    struct bytes namespace);

/* Walk the objects of an index that has neither scopes nor values. */
void lookup_walk(struct index_walk *walk, const struct view *view, enum value_index index);

/* Enqueue the objects that an index finds. */
void lookup_enqueue_found(struct reactor_touch *touch, const struct view *view,
    enum value_index index, struct bytes scope, struct bytes value);

/* Return the object whose key sorts first. `first` may be NULL. */
const struct object *lookup_first(const struct object *first, const struct object *other);

/* The key of a namespaced or cluster-scoped object. It points into the arguments. */
struct object_key lookup_key_in(enum builtin kind, struct bytes namespace, struct bytes name);
struct object_key lookup_cluster_key(enum builtin kind, struct bytes name);

/* Decode the key that is being reconciled, and call lookup_object() with it. */
MUST_USE enum err lookup_reconciled(const struct reactor_input *input, struct object_key *out_key,
    struct doc *out_doc, const struct object **out_object);

/* Decode only `fields` of a cluster-scoped object. The result is null if it does not exist.
 * Fails like pick_read(). */
MUST_USE enum err lookup_fields(const struct view *view, const char *group, const char *resource,
    struct bytes name, const struct pick *fields, struct arena *arena, struct doc *out_doc);

/* Whether the change is an update that leaves object[first][second] as it was. */
bool lookup_is_unchanged(const struct change *change, const char *first, const char *second);

bool lookup_is_pod(const struct object *object);

/* Whether the pod's phase is Succeeded or Failed. False for NULL. */
bool lookup_is_finished(const struct object *pod);

/* Whether `text` occurs in the encoded object[first][second]: a filter that needs no decoding. */
bool lookup_mentions(
    const struct object *object, const char *first, const char *second, const char *text);

/* Whether the object's controller reference means `owner`. */
bool lookup_is_controlled_by(const struct object *object, const struct object *owner);

#endif
