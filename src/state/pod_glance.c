/* SPDX-License-Identifier: Apache-2.0 */
#include "state/pod_glance.h"

#include "base/pack.h"
#include "base/text.h"
#include "schema/resize/pod_size.h"

enum { METADATA, SPEC, STATUS, PARTS };
enum { LABELS, OWNERS, DELETED, GENERATION, OF_METADATA };
enum { NODE, PRIORITY, GATES, OF_SPEC };
enum { PHASE, OF_STATUS };

static const char *const parts[PARTS] = {"metadata", "spec", "status"};
static const char *const of_metadata[OF_METADATA] = {
    "labels", "ownerReferences", "deletionTimestamp", "generation"};
static const char *const of_spec[OF_SPEC] = {"nodeName", "priority", "schedulingGates"};
static const char *const of_status[OF_STATUS] = {"phase"};

/* The packed values of the members `names` of a packed map. */
static void find_members(
    struct bytes packed, const char *const *names, unsigned count, struct bytes *out_values)
{
    struct pack_reader reader;
    uint32_t left;

    memset(out_values, 0, count * sizeof *out_values);
    pack_reader_init(&reader, packed);
    left = pack_reader_next(&reader) == PACK_MAP ? pack_read_map(&reader, UINT32_MAX) : 0;
    for (; left > 0 && reader.err == ERR_OK; left--) {
        struct bytes key = pack_read_str(&reader, SIZE_MAX);
        struct bytes value = pack_read_value(&reader);

        for (unsigned i = 0; i < count && reader.err == ERR_OK; i++) {
            if (text_is(key, names[i])) {
                out_values[i] = value;
            }
        }
    }
}

static struct bytes text_of(struct bytes packed)
{
    struct pack_reader reader;

    pack_reader_init(&reader, packed);
    return pack_reader_next(&reader) == PACK_STR ? pack_read_str(&reader, SIZE_MAX)
                                                 : bytes_of(NULL, 0);
}

static int64_t number_of(struct bytes packed)
{
    struct pack_reader reader;
    enum pack_type type;

    pack_reader_init(&reader, packed);
    type = pack_reader_next(&reader);
    return type == PACK_UINT || type == PACK_INT ? pack_read_int(&reader) : 0;
}

/* Null and empty containers are one byte, as is no text that anybody asks for here. */
static bool is_there(struct bytes packed)
{
    return packed.size > 1;
}

void pod_glance_read(const struct object *pod, struct pod_glance *out_glance)
{
    struct bytes part[PARTS], metadata[OF_METADATA], spec[OF_SPEC], status[OF_STATUS], phase;

    find_members(object_body(pod), parts, PARTS, part);
    find_members(part[METADATA], of_metadata, OF_METADATA, metadata);
    find_members(part[SPEC], of_spec, OF_SPEC, spec);
    find_members(part[STATUS], of_status, OF_STATUS, status);
    phase = text_of(status[PHASE]);
    *out_glance = (struct pod_glance){.pod = pod,
        .labels = metadata[LABELS],
        .owners = metadata[OWNERS],
        .spec = part[SPEC],
        .node = text_of(spec[NODE]),
        .priority = number_of(spec[PRIORITY]),
        .has_gates = is_there(spec[GATES]),
        .is_ending = is_there(metadata[DELETED]),
        .is_finished = text_is(phase, "Succeeded") || text_is(phase, "Failed")};
    if (out_glance->node.size > 0 &&
        pod_size_may_be_resized(number_of(metadata[GENERATION]), out_glance->is_ending)) {
        out_glance->resize_status = part[STATUS];
    }
}

bool pod_glance_is_same(const struct pod_glance *a, const struct pod_glance *b)
{
    return a->is_ending == b->is_ending && a->is_finished == b->is_finished &&
           bytes_are_equal(a->spec, b->spec) && bytes_are_equal(a->labels, b->labels) &&
           bytes_are_equal(a->owners, b->owners) &&
           bytes_are_equal(a->resize_status, b->resize_status);
}
