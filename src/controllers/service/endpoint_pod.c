/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/service/endpoint_pod.h"

#include "base/doc_msgpack.h"
#include "base/pack.h"
#include "base/text.h"
#include "controllers/lookup/lookup_view.h"
#include "schema/field/field.h"
#include "state/object_peek.h"

/* Read the next map, and store the string values of its keys `first` and `second`. */
static void read_pair(
    struct pack_reader *reader, const char *first, const char *second, struct bytes out_values[2])
{
    uint32_t count = pack_read_map(reader, UINT32_MAX);

    out_values[0] = out_values[1] = bytes_of(NULL, 0);
    for (uint32_t i = 0; i < count && reader->err == ERR_OK; i++) {
        struct bytes key = pack_read_str(reader, SIZE_MAX);
        bool is_first = text_is(key, first);

        if ((is_first || text_is(key, second)) && pack_reader_next(reader) == PACK_STR) {
            out_values[is_first ? 0 : 1] = pack_read_str(reader, SIZE_MAX);
        } else {
            pack_read_skip(reader);
        }
    }
}

/* Position `reader` in the array status.`name`, and return its length; 0 if it is missing. */
static uint32_t begin_list(const struct object *pod, const char *name, struct pack_reader *reader)
{
    struct bytes list = object_peek_value(pod, "status", name);

    pack_reader_init(reader, list);
    return list.size == 0 || pack_reader_next(reader) != PACK_ARRAY
               ? 0
               : pack_read_array(reader, UINT32_MAX);
}

static bool is_ready(const struct object *pod)
{
    struct pack_reader reader;
    uint32_t count = begin_list(pod, "conditions", &reader);
    struct bytes condition[2];

    for (uint32_t i = 0; i < count && reader.err == ERR_OK; i++) {
        read_pair(&reader, "type", "status", condition);
        if (text_is(condition[0], "Ready")) {
            return text_is(condition[1], "True");
        }
    }
    return false;
}

static void add_address(struct endpoint_pod *pod, struct bytes address)
{
    int family = address.size > 0 && memchr(address.base, ':', address.size) != NULL ? 1 : 0;

    if (pod->addresses[family].size == 0) {
        pod->addresses[family] = address;
    }
}

void endpoint_pod_read(const struct object *object, struct endpoint_pod *out_pod)
{
    struct pack_reader reader;
    uint32_t count = begin_list(object, "podIPs", &reader);
    struct bytes address[2];

    *out_pod = (struct endpoint_pod){.object = object,
        .node = object_peek_text(object, "spec", "nodeName"),
        .hostname = object_peek_text(object, "spec", "hostname"),
        .subdomain = object_peek_text(object, "spec", "subdomain"),
        .is_ready = is_ready(object),
        .is_terminating = object_peek_has(object, "metadata", "deletionTimestamp"),
        .is_finished = lookup_is_finished(object)};
    (void)!object_key_decode(object_key_encoded(object), &out_pod->key);
    for (uint32_t i = 0; i < count && reader.err == ERR_OK; i++) {
        read_pair(&reader, "ip", "", address);
        add_address(out_pod, address[0]);
    }
    if (count == 0) {
        add_address(out_pod, object_peek_text(object, "status", "podIP"));
    }
}

bool endpoint_pod_is_equivalent(const struct object *before, const struct object *after)
{
    struct endpoint_pod a, b;

    endpoint_pod_read(before, &a);
    endpoint_pod_read(after, &b);
    return bytes_are_equal(a.node, b.node) && bytes_are_equal(a.addresses[0], b.addresses[0]) &&
           bytes_are_equal(a.addresses[1], b.addresses[1]) && a.is_ready == b.is_ready &&
           a.is_terminating == b.is_terminating && a.is_finished == b.is_finished &&
           bytes_are_equal(object_peek_value(before, "metadata", "labels"),
               object_peek_value(after, "metadata", "labels"));
}

/* -- Named ports ------------------------------------------------------------------------------- */

static int64_t find_port(
    const struct doc *containers, struct bytes name, struct bytes protocol, bool is_init)
{
    FOR_EACH (container, containers) {
        const struct doc *ports = GET(container, Container.ports);
        bool stays = !is_init || TEXT_IS(container, Container.restartPolicy, "Always");

        for (uint32_t j = 0; stays && j < tree_count(ports); j++) {
            if (bytes_are_equal(GET_TEXT(&ports->elements[j], ContainerPort.name), name) &&
                bytes_are_equal(GET_TEXT(&ports->elements[j], ContainerPort.protocol), protocol)) {
                return GET_INT(&ports->elements[j], ContainerPort.containerPort);
            }
        }
    }
    return 0;
}

enum err endpoint_pod_port(const struct object *pod, struct bytes name, struct bytes protocol,
    struct arena *arena, int64_t *out_number)
{
    static const char *const lists[] = {"containers", "initContainers"};
    struct arena_mark mark = arena_mark(arena);
    enum err err = ERR_OK;

    *out_number = 0;
    for (size_t i = 0; i < 2 && *out_number == 0 && err == ERR_OK; i++) {
        struct bytes packed = object_peek_value(pod, "spec", lists[i]);
        struct doc containers = doc_null();

        if (packed.size > 0) {
            err = doc_msgpack_decode(packed, arena, &containers, NULL);
        }
        *out_number = err == ERR_OK ? find_port(&containers, name, protocol, i == 1) : 0;
    }
    arena_release(arena, mark);
    return err;
}
