/* SPDX-License-Identifier: Apache-2.0 */
#include "state/fork.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/pack.h"
#include "state/view_encoded.h"

enum { PAIRS_MAX = 64, KEY_MAX = 64 };

enum err fork_encode(const struct fork_origin *origin, struct buffer *out)
{
    struct pack_writer writer;

    pack_writer_init(&writer, out);
    pack_write_map(&writer, 3);
    pack_write_str(&writer, bytes_of_string("cluster"));
    pack_write_str(&writer, origin->cluster);
    pack_write_str(&writer, bytes_of_string("revision"));
    pack_write_uint(&writer, origin->revision);
    pack_write_str(&writer, bytes_of_string("time"));
    pack_write_uint(&writer, origin->time_ms);
    return pack_writer_result(&writer);
}

enum err fork_decode(struct bytes body, struct fork_origin *out_origin)
{
    struct fork_origin origin = {0};
    struct pack_reader reader;

    pack_reader_init(&reader, body);
    for (uint32_t left = pack_read_map(&reader, PAIRS_MAX); left > 0; left--) {
        struct bytes key = pack_read_str(&reader, KEY_MAX);

        if (bytes_are_equal(key, bytes_of_string("cluster"))) {
            origin.cluster = pack_read_str(&reader, FORK_CLUSTER_MAX);
        } else if (bytes_are_equal(key, bytes_of_string("revision"))) {
            origin.revision = pack_read_uint(&reader, UINT64_MAX);
        } else if (bytes_are_equal(key, bytes_of_string("time"))) {
            origin.time_ms = pack_read_uint(&reader, UINT64_MAX);
        } else {
            pack_read_skip(&reader);
        }
    }
    if (pack_reader_end(&reader) != ERR_OK || origin.revision == 0) {
        return ERR_MALFORMED;
    }
    *out_origin = origin;
    return ERR_OK;
}

static bool is_plain(uint8_t byte)
{
    return (byte >= '0' && byte <= '9') || (byte >= 'a' && byte <= 'z') ||
           (byte >= 'A' && byte <= 'Z');
}

void fork_title(const struct fork_origin *origin, char out_title[FORK_TITLE_MAX])
{
    char name[FORK_TITLE_MAX / 2];
    size_t size = origin->cluster.size < sizeof name ? origin->cluster.size : sizeof name;

    for (size_t i = 0; i < size; i++) {
        name[i] = is_plain(origin->cluster.base[i]) ? (char)origin->cluster.base[i] : '-';
    }
    (void)snprintf(
        out_title, FORK_TITLE_MAX, "fork-of-%.*s-at-%" PRIu64, (int)size, name, origin->revision);
}

bool view_is_fork(const struct view *view, struct fork_origin *out_origin)
{
    const struct object *object =
        view_get_encoded(view, VIEW_CLUSTER_KEY(FORK_GROUP, FORK_RESOURCE, FORK_NAME));
    struct fork_origin origin;

    if (object == NULL || fork_decode(object_body(object), &origin) != ERR_OK) {
        return false;
    }
    if (out_origin != NULL) {
        *out_origin = origin;
    }
    return true;
}
