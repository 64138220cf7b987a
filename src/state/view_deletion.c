/* SPDX-License-Identifier: Apache-2.0 */
#include "state/view_deletion.h"

uint64_t view_deletion_count(
    const struct view *view, const struct object_key *key, enum view_deletion_mark mark)
{
    const struct object_map *entries = &view_index(view)->map;
    uint8_t end[1 + INDEX_LABEL_SIZE + 1] = {(uint8_t)mark};

    (void)view_deletion_scope(key, end + 1);
    /* Form an upper bound for the prefix: no revision begins with the byte 0xff. */
    end[sizeof end - 1] = UINT8_MAX;
    return object_map_rank(entries, bytes_of(end, sizeof end)) -
           object_map_rank(entries, bytes_of(end, sizeof end - 1));
}
