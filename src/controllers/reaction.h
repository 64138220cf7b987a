/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Filling in a reaction (reactor.h).
 *
 * Owner    the crew; documents and messages belong to the arena of the input.
 * Limit    REACTOR_DECISIONS_MAX, REACTOR_EVENTS_MAX.
 */
#ifndef CONTROLLERS_REACTION_H
#define CONTROLLERS_REACTION_H

#include "controllers/reactor.h"

/* Decide to create, update or delete `doc`, a `schema`; a deletion takes the object's own grace.
 * ERR_TOO_MANY. */
MUST_USE enum err reaction_decide(struct reaction *reaction, enum decision_kind kind,
    const struct schema_kind *schema, struct doc doc);

/* An Event with a message made like printf does; one too many is dropped, as is a message without
 * memory. */
__attribute__((format(printf, 5, 6))) void reaction_note(struct reaction *reaction,
    struct arena *arena, const struct reactor_event *event, bool is_warning, const char *format,
    ...);

/* A reconcile that updates many objects stops after this many bytes of them and goes on in the next
 * one, so that their documents fit into its arena. */
#define REACTION_BATCH_SIZE_MAX (4u << 20)

/* A Warning event on a stored object of any size. */
void reaction_warn(struct reaction *reaction, struct arena *arena, const struct object *object,
    const char *reason, const char *message);

/* Whether the object is so close to OBJECT_BODY_MAX that an update of its status would fail. Then
 * it gets a Warning event, and a reconcile of many objects skips it. */
bool reaction_skips_full(
    struct reaction *reaction, struct arena *arena, const struct object *object);

#endif
