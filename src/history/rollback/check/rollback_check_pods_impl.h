/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The walk over a pod's containers, and over the keys of ConfigMaps and Secrets that they read.
 *
 * Owner    rollback_check_pods.c; only the files rollback_check*.c include this.
 * Thread   as rollback_check().
 */
#ifndef HISTORY_ROLLBACK_CHECK_ROLLBACK_CHECK_PODS_IMPL_H
#define HISTORY_ROLLBACK_CHECK_ROLLBACK_CHECK_PODS_IMPL_H

#include "history/rollback/check/rollback_check_impl.h"
#include "schema/pod/pod_references.h"

struct pods;

/* An empty key stands for all keys. */
typedef void (*check_key_fn)(
    struct pods *pods, const struct pod_reference *reference, struct bytes key);

struct pods {
    struct check *check;
    struct map former; /* At the target: struct image, by workload and image name. */
    struct map latest; /* Now: struct image, by namespace and image name. */
    struct map held;   /* At the target: the name_place() of pods that a rollout had left out. */
    /* The pod and the container that are being visited. */
    const struct object *pod, *top;
    const struct schema_kind *top_kind;
    struct doc doc;
    const struct doc *container, *status;
    int64_t started_s;
    check_key_fn on_key;
    struct bytes why; /* What it keeps; or empty. */
};

void check_visit_containers(struct pods *pods, void (*visit)(struct pods *pods));
void check_visit_keys(struct pods *pods, check_key_fn on_key);

/* Whether the container had started by this revision, which has the time `time_ms`. */
bool check_had_started(const struct pods *pods, uint64_t revision, uint64_t time_ms);

bool check_have_same_value(const struct doc *a, const struct doc *b, struct bytes key);

/* The pod template of a workload or ControllerRevision in `view`; null if it has none. */
struct doc check_template_in(
    const struct pods *pods, const struct view *view, const struct object_key *key);

/* The object that has the template from which the pod was created. */
struct object_key check_find_origin(const struct pods *pods);

#endif
