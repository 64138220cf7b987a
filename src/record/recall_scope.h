/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which objects a question about the past is about, and whose changes.
 *
 * Owner    what is pointed to is borrowed.
 * Thread   any: pure functions.
 */
#ifndef RECORD_RECALL_SCOPE_H
#define RECORD_RECALL_SCOPE_H

#include "log/entry.h"
#include "state/object_key.h"

/* Zeroed: all. */
struct recall_scope {
    struct bytes key;                     /* Encoded: this object alone. Empty: */
    const struct object_key_range *range; /* those of a range, NULL: of all resources, */
    struct bytes namespace;               /* and of them those in this namespace and the Namespace
                                             itself; empty: wherever they are. */
    const struct bytes *keys;             /* Of all these only some, ascending; NULL: all. */
    uint32_t keys_count;
    bool leaves_noise;               /* Not what recall_scope_is_noise() says. */
    const struct recall_scope *also; /* And what this one asks for; NULL: no more. */
};

/* Zeroed: everybody. */
struct recall_who {
    struct bytes actor;   /* This user or reactor alone. */
    struct bytes session; /* This command of kubectl alone. */
    bool is_asking;       /* Neither reactors nor nodes. */
};

/* Whether `key`, an encoded one, is asked for. */
bool recall_scope_has(const struct recall_scope *scope, struct bytes key);

/* Whether a key from `begin` on and before `end` may be asked for; empty: there is no such bound.
 */
bool recall_scope_meets(const struct recall_scope *scope, struct bytes begin, struct bytes end);

/* What all keys that `scope` itself asks for have in common: the parts of a key, and in
 * `out_resource` what they begin with, up to the namespace. Empty: not that. */
void recall_scope_common(
    const struct recall_scope *scope, struct object_key *out_parts, struct bytes *out_resource);

/* The namespace that an object lies in, or is. */
struct bytes recall_scope_namespace(const struct object_key *key);

/* Events, leases and endpoints, which machines write all the time. */
bool recall_scope_is_noise(const struct object_key *key);

/* Whether a person or program asked for an entry, not a reactor or node. */
bool recall_who_asks(const struct entry_header *header);

/* Whether `who` is the one of an entry; `origin` is that of its body, encoded, or empty. */
bool recall_who_has(
    const struct recall_who *who, const struct entry_header *header, struct bytes origin);

#endif
