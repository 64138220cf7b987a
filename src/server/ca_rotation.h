/* SPDX-License-Identifier: Apache-2.0 */
/*
 * CA rotation while the cluster is running. The object `authorities/next` in the group reckon.dev
 * tells all servers and nodes the current phase:
 *
 *   trusted   the new CA is trusted in addition to the current one
 *   signing   the new CA signs; the old one is still trusted
 *   alone     the old CA is no longer trusted
 *
 * The object holds the new CA's key, encrypted with a key derived from the first CA's key
 * (security/seal.h). Every server can decrypt it, even one that was offline. Two annotations hold
 * the cross-certificate and the CAs that were trusted when the rotation began.
 *
 * Owner    decoded structs point into the arena.
 * Thread   any: pure functions, except those that take an env.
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
    struct bytes certificate; /* The new CA's certificate, as PEM. */
    struct bytes key;         /* Its key, encrypted, in base64. */
    struct bytes cross;       /* The same CA as the old one certifies it; may be empty. */
    struct bytes previous;    /* The CA bundle before the rotation; empty: not recorded. */
};

/* "trusted", "signing", "alone"; static storage. */
const char *ca_rotation_phase_name(enum ca_rotation_phase phase);

struct object_key ca_rotation_key(void);
bool ca_rotation_is_among(const struct change_list *changes);

/* Start a rotation by generating a new CA. `error` says what failed. */
MUST_USE enum err ca_rotation_begin(struct env *env, const struct authority *present,
    struct arena *arena, struct ca_rotation *out_ca_rotation, struct error *error);

/* Add the cross-certificate if it is missing, and the old CA may sign one. `present`
 * may be in the phase `trusted` or `signing`. `error` says what failed. */
MUST_USE enum err ca_rotation_cross_sign(struct env *env, const struct authority *present,
    struct arena *arena, struct ca_rotation *ca_rotation, struct error *error);

/* When the cross-certificate expires; 0 if there is none. */
uint64_t ca_rotation_cross_end_ms(const struct ca_rotation *ca_rotation);

/* Whether the PEM text `certificates` has a block, and all of its blocks are in `bundle`. */
bool ca_rotation_is_in(struct bytes certificates, struct bytes bundle);

/* The stored body of the object. ERR_NO_MEMORY; ERR_MALFORMED for an invalid body. */
MUST_USE enum err ca_rotation_encode(
    uint64_t wall_ms, const struct ca_rotation *ca_rotation, struct buffer *out_body);
MUST_USE enum err ca_rotation_decode(
    struct bytes body, struct arena *arena, struct ca_rotation *out_ca_rotation);

/* Append the new CA's decrypted key as PEM. ERR_UNAUTHORIZED: another cluster encrypted it. */
MUST_USE enum err ca_rotation_decrypt_key(const struct authority *present,
    const struct ca_rotation *ca_rotation, struct buffer *out_key, struct error *error);

/*
 * Update `authority` to the rotation's phase; this is idempotent. On an error of
 * ca_rotation_decrypt_key() nothing changes.
 */
MUST_USE enum err ca_rotation_apply(struct authority *authority,
    const struct ca_rotation *ca_rotation, bool *out_is_changed, struct error *error);

#endif
