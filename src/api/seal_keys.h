/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keys of a cluster's sealed values, as one reader knows them.
 *
 * They are objects `reckon.dev/sealkeys/ID` of the state. What such a key is made of is itself
 * sealed with a root key, which follows from the authority's: every server has all keys, and none
 * can be read from the log. The newest is the one to seal with. An object without a key asks the
 * leader to make one (docs/internals/formats/sealed.md).
 *
 * Owner    init/deinit; the caller's storage.
 * Thread   one; as the base of others, any, while nothing is added.
 * Limit    SEAL_KEYS_MAX keys; of those that were opened the oldest goes for the next one.
 * Promise  a key stays at hand when its object goes.
 */
#ifndef API_SEAL_KEYS_H
#define API_SEAL_KEYS_H

#include "security/seal.h"
#include "state/command.h"
#include "state/view.h"

#define SEAL_KEYS_MAX 256
#define SEAL_KEYS_ROOTS_MAX 4
#define SEAL_KEYS_GROUP "reckon.dev"
#define SEAL_KEYS_RESOURCE "sealkeys"
#define SEAL_KEYS_NAME_MAX (2 * SEAL_ID_SIZE + 1)

/* What an object says. */
struct seal_keys_record {
    uint8_t id[SEAL_ID_SIZE];
    struct bytes sealed[SEAL_KEYS_ROOTS_MAX]; /* The key, once for each root key. */
    unsigned count;                           /* 0: it is asked for. */
};

struct writing; /* writer/writing.h */

struct seal_keys {
    const struct seal_keys
        *base; /* Has further ones: root keys, others that were given. Or NULL. */
    struct seal_key *keys[SEAL_KEYS_MAX];
    unsigned count;
};

void seal_keys_init(struct seal_keys *keys, const struct seal_keys *base);
void seal_keys_deinit(struct seal_keys *keys);

/* `key` moves in, too, where that is refused: ERR_TOO_MANY. */
MUST_USE enum err seal_keys_add(struct seal_keys *keys, struct seal_key *key);

/* The key with this id: at hand, or from `view` (NULL: there is none). NULL where it is not to be
 * had. Stays until SEAL_KEYS_MAX others were opened. */
const struct seal_key *seal_keys_find(
    struct seal_keys *keys, const struct view *view, const uint8_t id[SEAL_ID_SIZE]);

/* The key of `record`, which is added where what is at hand opens it; else NULL. */
const struct seal_key *seal_keys_open(
    struct seal_keys *keys, const struct seal_keys_record *record);

/* The key to seal with; NULL where the cluster has none, and nothing is sealed. ERR_UNAVAILABLE: it
 * has one that cannot be opened here. */
MUST_USE enum err seal_keys_current(
    struct seal_keys *keys, const struct view *view, const struct seal_key **out_key);

/* -- Their objects ----------------------------------------------------------------------------- */

/* The name of the object of the key with this id; also what people see. */
void seal_keys_name(const uint8_t id[SEAL_ID_SIZE], char out_name[SEAL_KEYS_NAME_MAX]);

/* The range of all of them. */
struct object_key_range seal_keys_range(void);

/* Put the object of `key` in the place of `before` (NULL: of nothing): what `record` says, and the
 * key as `root` seals it. ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err seal_keys_put(struct writing *writing, const struct object *before,
    struct seal_keys_record *record, const struct seal_key *key, const struct seal_key *root);

/* The same for a new key, which `before` and `record` have asked for; NULL: nobody has. */
MUST_USE enum err seal_keys_make(struct writing *writing, const struct object *before,
    struct seal_keys_record *record, const struct seal_key *root);

/* Append id and secret of each key that `view` has, back to back: for who takes its Secrets along.
 * ERR_UNAVAILABLE: one cannot be opened. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err seal_keys_write(
    struct seal_keys *keys, const struct view *view, struct buffer *out);

/* Append the object's body. ERR_NO_MEMORY. */
MUST_USE enum err seal_keys_encode(const struct seal_keys_record *record, struct buffer *out_body);

/* Points into `body`. ERR_MALFORMED. */
MUST_USE enum err seal_keys_decode(
    struct bytes name, struct bytes body, struct seal_keys_record *out_record);

#endif
