/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The end of an index key: it sorts objects by age, and tells them apart.
 *
 * The creation revision alone is not unique, because a state that was copied from etcd may have
 * many objects from one transaction. A hash of the object's key follows it.
 *
 * Thread   any: a pure function.
 */
#ifndef STATE_INDEX_ORDER_H
#define STATE_INDEX_ORDER_H

#include <xxhash.h>

#include "state/object.h"

#define INDEX_ORDER_SIZE 16

static inline void index_order_write(const struct object *object, uint8_t out[INDEX_ORDER_SIZE])
{
    struct bytes key = object_key_encoded(object);

    bytes_put_key_u64(out, object_created_revision(object));
    bytes_put_key_u64(out + sizeof(uint64_t), XXH3_64bits(key.base, key.size));
}

#endif
