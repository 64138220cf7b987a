/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What an object says of itself that matters for the way back: tools that set its fields again and
 * again, by their names among its managers (metadata.managedFields), and whether it is whole.
 *
 * Owner    texts point into the document.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_ROLLBACK_ROLLBACK_MANAGERS_H
#define HISTORY_ROLLBACK_ROLLBACK_MANAGERS_H

#include "schema/schema.h"
#include "schema/tree.h"
#include "state/view.h"

/* Who sets spec.replicas by the subresource "scale" as an autoscaler does; empty: people do. */
struct bytes rollback_managers_scaler(const struct doc *object);

/* The HorizontalPodAutoscaler in `view` that does so for the object of `kind` with this key. */
struct bytes rollback_managers_autoscaler(const struct view *view, const struct schema_kind *kind,
    const struct object_key *key, struct arena *arena);

/* Who applies the object from a repository, and will do so again; empty: nobody. */
struct bytes rollback_managers_applier(const struct doc *object);

/* Whether its data was taken out of the log (redacted.h). */
bool rollback_managers_is_redacted(const struct doc *object);

/* Whether both are the same version of an object, or none. */
bool rollback_managers_is_version(const struct object *a, const struct object *b);

#endif
