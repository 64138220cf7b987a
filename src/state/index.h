/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Secondary indexes of a map of objects: what an object owns, the pods of a node, the pods that
 * nobody manages, those that wait for a node, the pods with a label, the Services that select it,
 * the attachments of a node and of a volume.
 * The same map holds the entries of occupancy.h, selector_index.h and view_deletion.h.
 *
 * One more map, whose entries are small objects: the key is what they are found by and the revision
 * at which the object was created, the body is the object's own key. So it is copied in O(1) with
 * the map it belongs to.
 *
 * Owner    the caller's storage.
 * Thread   as object_map.h: one thread changes it, copies are read by any.
 * Promise  a function of the objects alone: rebuilt from them it is the same. What is found comes
 *          in the order in which it was created, of pods that wait within the same priority.
 */
#ifndef STATE_INDEX_H
#define STATE_INDEX_H

#include "state/object_key.h"
#include "state/object_map.h"

/* A zeroed index is empty. */
struct index {
    struct object_map map;
};

/* How objects are found. */
enum index_by {
    /* 1 is the index by owner, which only view_owner.h reads. */
    INDEX_BY_NODE = 2,  /* Pods by spec.nodeName; "" finds those that are on none. */
    INDEX_BY_NOBODY,    /* Pods without a controller, by their namespace. */
    INDEX_BY_LABEL,     /* Pods by their labels, as index_label() writes one; index_labels_all()
                           finds those that have too many. Some others may be found as well. */
    INDEX_BY_SELECTOR,  /* Services and workloads; only selector_index_find() finds them. */
    INDEX_WAITING,      /* Pods that want a node, the more important first; no value. */
    INDEX_ATTACHED_TO,  /* VolumeAttachments by spec.nodeName ... */
    INDEX_ATTACHMENT_OF /* ... and by the name of their PersistentVolume. */
};

#define INDEX_LABELS_MAX 32
#define INDEX_LABEL_SIZE 8

/* What pods in `namespace` with this label are found by. Labels that name a revision of a workload
 * find none: nearly every pod has another one. */
struct bytes index_label(struct bytes namespace, struct bytes key, struct bytes value,
    uint8_t out_text[INDEX_LABEL_SIZE]);

/* What pods in `namespace` with more than INDEX_LABELS_MAX labels are found by. */
struct bytes index_labels_all(struct bytes namespace, uint8_t out_text[INDEX_LABEL_SIZE]);

/* The label that a selector is filed under, or empty. `out_finds_pods`: it also finds its pods. */
struct bytes index_selector(
    const struct object *service, uint8_t out_text[INDEX_LABEL_SIZE], bool *out_finds_pods);

/* Accepts a zeroed index. */
void index_deinit(struct index *index);

/* A copy, in O(1). `out_copy` is overwritten. */
void index_ref(const struct index *index, struct index *out_copy);

/* An object was created (`before` is NULL), replaced, or deleted (`after` is NULL). Notes on
 * `after` whether it is in the index: `before` was told so when it came. */
void index_change(struct index *index, const struct object *before, struct object *after);

/* Replace everything by what `map` holds. */
void index_rebuild(struct index *index, const struct object_map *map);

/* For the parts of an index: put an entry, or replace it. */
void index_put_entry(struct object_map *entries, struct bytes key, struct bytes body);

/* A walk; valid while index and map live and do not change. */
struct index_walk {
    struct object_map_cursor cursor;
    const struct object_map *map;
    uint16_t prefix_size; /* 0: at the end. */
    uint16_t key_size;    /* Of each entry. */
    uint8_t prefix[OBJECT_KEY_NAME_MAX + 2];
};

/* Walk the objects of `map` that `value` finds; a value that is too long finds none. */
void index_walk_init(struct index_walk *walk, const struct index *index,
    const struct object_map *map, enum index_by by, struct bytes value);

/* Walk the objects in `namespace` that have an owner reference to `uid`, or with NULL those in all
 * namespaces and outside of them, one namespace after the other. Use view_owner.h. */
void index_walk_owned(struct index_walk *walk, const struct index *index,
    const struct object_map *map, const uint8_t uid[OBJECT_UID_SIZE],
    const struct bytes *namespace);

/* An ID for the owner `uid` that differs between namespaces, for counting its pods. */
void index_owner_id(
    const uint8_t uid[OBJECT_UID_SIZE], struct bytes namespace, uint8_t out_id[OBJECT_UID_SIZE]);

/* The next object, which is the map's; NULL at the end. */
struct object *index_walk_next(struct index_walk *walk);

#endif
