/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The templates that an owner had, as ControllerRevisions: what `kubectl rollout history` lists and
 * `kubectl rollout undo` goes back to.
 *
 * A template that was there before gets its old revision again, with the highest number: pods that
 * are made from it need not be replaced.
 *
 * Owner    what is found belongs to the arena of the input.
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_TEMPLATE_HISTORY_H
#define CONTROLLERS_TEMPLATE_HISTORY_H

#include "controllers/owned_pods.h"
#include "controllers/reactor.h"
#include "controllers/template_hash.h"
#include "schema/tree.h"

#define TEMPLATE_HISTORY_LABEL "controller-revision-hash"

struct template_revision {
    struct doc doc;
    struct bytes name;
    struct bytes hash; /* Of a DaemonSet's; the pods of a StatefulSet are labelled with the name. */
    int64_t number;
};

struct template_history {
    const struct reactor_input *input;
    struct reaction *reaction;
    struct tree *tree;
    struct template_revision *items; /* From the lowest number to the highest. */
    uint32_t count;
    struct template_revision present; /* Of the owner's template. */
    int64_t collisions;               /* Names that others had; the caller stores it. */
};

/* Touch the owner of `kind` that has adopted the revision which `change` is about. */
void template_history_touch(
    const struct change *change, const struct schema_kind *kind, struct reactor_touch *touch);

/* An owner that has no revision yet adopts the orphaned ones that it selects, so that their pods
 * stay. One that has a revision adopts none: a second revision of its template could replace its
 * pods. Errors as of claims_find(). */
MUST_USE enum err template_history_adopt(
    const struct owned_pods_query *owner, struct tree *tree, struct reaction *reaction);

/* Read the revisions of `owner`, a `kind`, stored as `object`, and find, renew or make the one of
 * its template. `history` has input, reaction, tree and collisions. ERR_NO_MEMORY, ERR_TOO_BIG,
 * ERR_TOO_MANY, ERR_CORRUPT. */
MUST_USE enum err template_history_sync(struct template_history *history,
    const struct schema_kind *kind, const struct doc *owner, const struct object *object);

/* The template of a revision; NULL where it has none. */
const struct doc *template_history_template(const struct template_revision *revision);

/* Delete the oldest beyond `limit` that `is_needed` does not want; the present one does not count.
 * ERR_TOO_MANY. */
MUST_USE enum err template_history_clean(struct template_history *history, int64_t limit,
    bool (*is_needed)(void *data, const struct template_revision *revision), void *data);

#endif
