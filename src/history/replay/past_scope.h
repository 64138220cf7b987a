/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The scope of a history query: which objects it covers, and whose changes.
 *
 * Owner    all pointers are borrowed.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_REPLAY_PAST_SCOPE_H
#define HISTORY_REPLAY_PAST_SCOPE_H

#include "log/entry.h"
#include "state/object_key.h"

/* Zeroed: all. */
struct past_scope {
    struct bytes key;                     /* Encoded: this object alone. Empty: */
    const struct object_key_range *range; /* those of a range, NULL: of all resources, */
    struct bytes namespace;               /* and of them those in this namespace and the Namespace
                                             itself; empty: wherever they are. */
    const struct bytes *keys;             /* Of all these only some, ascending; NULL: all. */
    uint32_t keys_count;
    bool leaves_noise;             /* Not what past_scope_is_noise() says. */
    const struct past_scope *also; /* And what this one asks for; NULL: no more. */
};

/* Zeroed: everybody. */
struct past_who {
    struct bytes actor;   /* This user or reactor alone. */
    struct bytes session; /* This command of kubectl alone. */
    bool is_asking;       /* Neither reactors nor nodes. */
};

/* Whether `key`, an encoded one, is asked for. */
bool past_scope_has(const struct past_scope *scope, struct bytes key);

/* Whether a key from `begin` on and before `end` may be asked for; empty: there is no such bound.
 */
bool past_scope_meets(const struct past_scope *scope, struct bytes begin, struct bytes end);

/* What all keys that `scope` itself asks for have in common: the parts of a key, and in
 * `out_resource` what they begin with, up to the namespace. Empty: not that. */
void past_scope_common(
    const struct past_scope *scope, struct object_key *out_parts, struct bytes *out_resource);

/* The namespace that an object lies in, or is. */
struct bytes past_scope_namespace(const struct object_key *key);

/* Events, leases and endpoints, which machines write all the time. */
bool past_scope_is_noise(const struct object_key *key);

/* Whether a person or program asked for an entry, not a reactor or node. */
bool past_who_asks(const struct entry_header *header);

/* Whether `who` is the one of an entry; `origin` is that of its body, encoded, or empty. */
bool past_who_has(
    const struct past_who *who, const struct entry_header *header, struct bytes origin);

#endif
