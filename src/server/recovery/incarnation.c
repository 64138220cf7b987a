/* SPDX-License-Identifier: Apache-2.0 */
#include "server/recovery/incarnation.h"

#include "base/pack.h"
#include "state/object_peek.h"

uint64_t incarnation_of(const struct object *object)
{
    return object != NULL ? (uint64_t)object_peek_int(object, "spec", "number") : 0;
}

enum err incarnation_encode_next(const struct view *view, uint64_t wall_ms, struct buffer *out_body)
{
    const struct object_key key = incarnation_key();
    const uint64_t current = incarnation_of(view_get(view, &key));
    struct pack_writer writer;

    pack_writer_init(&writer, out_body);
    pack_write_map(&writer, 1);
    pack_write_str(&writer, bytes_of_string("spec"));
    pack_write_map(&writer, 1);
    pack_write_str(&writer, bytes_of_string("number"));
    pack_write_uint(&writer, wall_ms > current ? wall_ms : current + 1);
    return pack_writer_result(&writer);
}
