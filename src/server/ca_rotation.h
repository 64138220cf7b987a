/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How one authority follows another while the cluster serves: the object `authorities/next` of the
 * group reckon.dev, by which all servers and nodes know how far that is.
 *
 *   trusted   the new authority is trusted beside the present one
 *   signing   it signs; the former one is still trusted
 *   alone     the former one is trusted no more
 *
 * The new authority's key stands there sealed with a key that follows from the first authority's
 * (security/seal.h): every server can open it, also one that was away.
 *
 * Owner    decoded structs point into the arena.
 * Thread   any: pure functions, but for ca_rotation_make().
 */
#ifndef SERVER_CA_ROTATION_H
#define SERVER_CA_ROTATION_H

#include "base/arena.h"
#include "server/authority.h"
#include "state/change.h"
#include "state/object_key.h"

enum ca_rotation_phase {
    CA_ROTATION_TRUSTED,
    CA_ROTATION_SIGNING,
    CA_ROTATION_ALONE,
    CA_ROTATION_PHASES
};

struct ca_rotation {
    enum ca_rotation_phase phase;
    struct bytes certificate; /* PEM of the new authority's. */
    struct bytes key;         /* Its key, sealed, in base64. */
};

/* "trusted", "signing", "alone"; static storage. */
const char *ca_rotation_phase_name(enum ca_rotation_phase phase);

struct object_key ca_rotation_key(void);
bool ca_rotation_is_among(const struct change_list *changes);

/* Begin one: a new authority. The error says what failed. */
MUST_USE enum err ca_rotation_make(struct env *env, const struct authority *present,
    struct arena *arena, struct ca_rotation *out_ca_rotation, struct error *error);

/* The stored body of the object. ERR_NO_MEMORY; ERR_MALFORMED for what is none. */
MUST_USE enum err ca_rotation_encode(
    uint64_t wall_ms, const struct ca_rotation *ca_rotation, struct buffer *out_body);
MUST_USE enum err ca_rotation_decode(
    struct bytes body, struct arena *arena, struct ca_rotation *out_ca_rotation);

/* The new authority's key as PEM, appended. ERR_UNAUTHORIZED: it was sealed by another cluster. */
MUST_USE enum err ca_rotation_open(const struct authority *present,
    const struct ca_rotation *ca_rotation, struct buffer *out_key, struct error *error);

/* Have `authority` say what the succession says; again, it changes nothing. Errors of open; then
 * all is as before. */
MUST_USE enum err ca_rotation_follow(struct authority *authority,
    const struct ca_rotation *ca_rotation, bool *out_is_changed, struct error *error);

#endif
