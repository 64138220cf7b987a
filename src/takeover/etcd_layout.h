/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How kube-apiserver stores objects in etcd, and the database file from which a new etcd starts.
 *
 * Owner    results belong to the arena or the caller.
 * Thread   any: pure functions.
 */
#ifndef TAKEOVER_ETCD_LAYOUT_H
#define TAKEOVER_ETCD_LAYOUT_H

#include "base/doc.h"
#include "security/takeover/apiserver_crypto.h"
#include "state/object_key.h"

#define ETCD_LAYOUT_ROOT "/registry/"
#define ETCD_LAYOUT_SEED_SIZE 16384

/* The object's etcd key, or its resource's prefix if `key` has no name. Empty if out of memory. */
struct bytes etcd_layout_key(const struct object_key *key, bool is_custom, struct arena *arena);

/* Whether the key is bookkeeping of kube-apiserver or of a migration, and holds no object. */
bool etcd_layout_is_internal(struct bytes key);

/* Append the object as JSON, encoded exactly as Go does, because controllers compare
 * ControllerRevisions byte by byte. Returns the errors of doc_json_encode(). */
MUST_USE enum err etcd_layout_value(const struct doc *object, struct buffer *out);

struct etcd_encryption {
    struct apiserver_key key; /* Without a secret, values are not encrypted. */
    bool is_fallback;         /* Not the first provider, which kube-apiserver uses for writes. */
};

/* Choose the first supported encryption provider for `resource`. `config` is an
 * EncryptionConfiguration, or null. ERR_UNSUPPORTED: there is none; ERR_MALFORMED: its key is
 * invalid; ERR_NO_MEMORY. */
MUST_USE enum err etcd_layout_encryption(const struct doc *config,
    const struct object_key *resource, struct arena *arena, struct etcd_encryption *out_encryption);

/* The file member/snap/db of an empty etcd that is at `revision` and compacted up to it. */
void etcd_layout_seed(uint64_t revision, uint8_t out_file[ETCD_LAYOUT_SEED_SIZE]);

#endif
