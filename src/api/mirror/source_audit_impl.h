/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Declarations shared by the files source_audit*.c.
 *
 * Owner    source_audit.c; only the files source_audit*.c include this.
 * Thread   any: pure functions.
 */
#ifndef API_MIRROR_SOURCE_AUDIT_IMPL_H
#define API_MIRROR_SOURCE_AUDIT_IMPL_H

#include "api/mirror/source_audit.h"
#include "schema/tree.h"

/* A member of the JSON object `text`; null if it is absent or malformed. */
struct doc source_audit_read_member(struct tree *tree, struct bytes text, const char *key);

/* Set the event's `name` and `resourceVersion` from the JSON text of its response. */
void source_audit_read_response(struct tree *tree, struct bytes text, struct doc *event);

/* Set the event's `dryRun` from the JSON text of its request: DeleteOptions are in the body. */
void source_audit_read_request(struct tree *tree, struct bytes text, struct doc *event);

/* Decode the fields of an audit Event that a record needs, including `name` and `resourceVersion`
 * from its response. */
struct doc source_audit_read_event(struct tree *tree, struct bytes text);

/* Append a record for `event` if it is a successful write. Returns false if the event lacks what is
 * needed to tell that, or to name the object and the user. */
bool source_audit_add_record(struct tree *tree, const struct doc *event, struct doc *records);

#endif
