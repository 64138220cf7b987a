/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stores the pod templates of a DaemonSet or StatefulSet as ControllerRevisions, for `kubectl
 * rollout history` and `kubectl rollout undo`.
 *
 * Returning to an earlier template reuses its revision with a new, highest number, so that its pods
 * are not replaced.
 *
 * Owner    results belong to the arena of the input.
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_WORKLOAD_TEMPLATE_HISTORY_H
#define CONTROLLERS_WORKLOAD_TEMPLATE_HISTORY_H

#include "controllers/owned_pods.h"
#include "controllers/reactor.h"
#include "controllers/template_hash.h"
#include "schema/tree.h"

#define TEMPLATE_HISTORY_LABEL "controller-revision-hash"

struct template_revision {
    struct doc doc;
    struct bytes name;
    /* Labels a DaemonSet's pods. A StatefulSet's pods are labelled with `name`. */
    struct bytes hash;
    int64_t number;
};

struct template_history {
    const struct reactor_input *input;
    struct reaction *reaction;
    struct tree *tree;
    struct template_revision *items; /* Sorted by ascending revision number. */
    uint32_t count;
    struct template_revision present; /* The revision of the owner's current template. */
    int64_t collisions;               /* status.collisionCount; the caller stores it. */
};

/* If `change` is the adoption of a revision, enqueue its new owner of `kind`. */
void template_history_enqueue(
    const struct change *change, const struct schema_kind *kind, struct reactor_touch *touch);

/* Find the pods that match the owner's spec.selector; `owner.selector` is ignored. If the owner has
 * no revision, also adopt the matching orphaned ones, so that their pods are kept. Otherwise adopt
 * none, because a duplicate revision of its template could cause a rollout. Fails like
 * label_selector_read() and claims_find(). */
MUST_USE enum err template_history_claim(struct owned_pods *out_pods, struct owned_pods_query owner,
    struct tree *tree, struct reaction *reaction);

/* Load the owner's revisions, and find, renumber or create the one for its template. `object` is
 * the stored form of `owner`. The caller sets input, reaction, tree and collisions in `history`.
 * ERR_NO_MEMORY, ERR_TOO_BIG, ERR_TOO_MANY, ERR_CORRUPT. */
MUST_USE enum err template_history_sync(struct template_history *history,
    const struct schema_kind *kind, const struct doc *owner, const struct object *object);

/* Return the revision's pod template, or NULL. */
const struct doc *template_history_template(const struct template_revision *revision);

/* Delete the oldest unused revisions beyond `limit`. The current one and those that `is_needed`
 * accepts are neither counted nor deleted. ERR_TOO_MANY. */
MUST_USE enum err template_history_clean(struct template_history *history, int64_t limit,
    bool (*is_needed)(void *data, const struct template_revision *revision), void *data);

#endif
