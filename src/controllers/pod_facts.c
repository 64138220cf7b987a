/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/pod_facts.h"

#include "base/pack.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "state/object_peek.h"

/* A cost is any int32; what is none counts as 0. */
static int64_t read_cost(struct bytes text)
{
    bool is_negative = text.size > 0 && text.base[0] == '-';
    uint64_t value;

    if (text.size > 0 && (is_negative || text.base[0] == '+')) {
        text = bytes_of(text.base + 1, text.size - 1);
    }
    if (!text_read_uint(text, &value) || value > (uint64_t)INT32_MAX + is_negative) {
        return 0;
    }
    return is_negative ? -(int64_t)value : (int64_t)value;
}

/* The next value where it is a text; anything else is passed over. */
static struct bytes next_text(struct pack_reader *reader)
{
    if (pack_reader_next(reader) == PACK_STR) {
        return pack_read_str(reader, SIZE_MAX);
    }
    pack_read_skip(reader);
    return bytes_of(NULL, 0);
}

/* How many members or elements the next value has, which are read then; 0 where it is no `type`. */
static uint32_t next_count(struct pack_reader *reader, enum pack_type type)
{
    if (pack_reader_next(reader) != type) {
        pack_read_skip(reader);
        return 0;
    }
    return type == PACK_MAP ? pack_read_map(reader, UINT32_MAX)
                            : pack_read_array(reader, UINT32_MAX);
}

static void read_annotations(struct pack_reader *reader, struct pod_facts *facts)
{
    for (uint32_t left = next_count(reader, PACK_MAP); left > 0; left--) {
        struct bytes key = next_text(reader);
        struct bytes value = next_text(reader);

        if (text_is(key, "controller.kubernetes.io/pod-deletion-cost")) {
            facts->deletion_cost = read_cost(value);
        }
    }
}

static void read_condition(struct pack_reader *reader, struct pod_facts *facts)
{
    struct bytes type = bytes_of(NULL, 0), status = type, since = type;

    for (uint32_t left = next_count(reader, PACK_MAP); left > 0; left--) {
        struct bytes key = next_text(reader);
        struct bytes value = next_text(reader);

        if (text_is(key, "type")) {
            type = value;
        } else if (text_is(key, "status")) {
            status = value;
        } else if (text_is(key, "lastTransitionTime")) {
            since = value;
        }
    }
    if (text_is(type, "Ready")) {
        facts->is_ready = text_is(status, "True");
        facts->ready_since = lookup_seconds(since);
    }
}

static void read_container(struct pack_reader *reader, struct pod_facts *facts)
{
    for (uint32_t left = next_count(reader, PACK_MAP); left > 0; left--) {
        struct bytes key = next_text(reader);
        enum pack_type type = pack_reader_next(reader);

        if (text_is(key, "restartCount") && (type == PACK_UINT || type == PACK_INT)) {
            int64_t restarts = pack_read_int(reader);
            facts->restarts = restarts > facts->restarts ? restarts : facts->restarts;
        } else {
            pack_read_skip(reader);
        }
    }
}

static struct pack_reader reader_of(const struct object *pod, const char *part, const char *name)
{
    struct pack_reader reader;

    pack_reader_init(&reader, object_peek_value(pod, part, name));
    return reader;
}

void pod_facts_read(const struct object *pod, struct pod_facts *out_facts)
{
    struct bytes phase = object_peek_text(pod, "status", "phase");
    struct pack_reader reader = reader_of(pod, "metadata", "annotations");

    *out_facts = (struct pod_facts){.name = lookup_key(pod).name,
        .uid = lookup_uid(pod),
        .node = object_peek_text(pod, "spec", "nodeName"),
        .created = lookup_seconds(object_peek_text(pod, "metadata", "creationTimestamp")),
        .is_deleted = object_peek_text(pod, "metadata", "deletionTimestamp").size > 0,
        .phase_rank = text_is(phase, "Running") ? 2 : text_is(phase, "Unknown"),
        .is_finished = text_is(phase, "Succeeded") || text_is(phase, "Failed")};
    read_annotations(&reader, out_facts);
    reader = reader_of(pod, "status", "conditions");
    for (uint32_t i = next_count(&reader, PACK_ARRAY); i > 0; i--) {
        read_condition(&reader, out_facts);
    }
    reader = reader_of(pod, "status", "containerStatuses");
    for (uint32_t i = next_count(&reader, PACK_ARRAY); i > 0; i--) {
        read_container(&reader, out_facts);
    }
    out_facts->is_terminating = out_facts->is_deleted && !out_facts->is_finished;
}

bool pod_facts_is_active(const struct pod_facts *facts)
{
    return !facts->is_finished && !facts->is_terminating;
}

int64_t pod_facts_available_at(const struct pod_facts *facts, int64_t min_ready_seconds)
{
    if (!facts->is_ready) {
        return INT64_MAX;
    }
    if (min_ready_seconds == 0) {
        return 0;
    }
    return facts->ready_since == 0 ? INT64_MAX : facts->ready_since + min_ready_seconds;
}

/* Below 0 where `a` comes first. */
static int compare(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

/* The power of two of an age, so that of pods of much the same age chance picks one. */
static int magnitude(int64_t since, int64_t now)
{
    uint64_t age = now > since ? (uint64_t)(now - since) : 0;
    int power = -1;

    while (age > 0) {
        age >>= 1;
        power++;
    }
    return power;
}

/* The younger first; an unknown time is the youngest of all. 0 where they are the same time. */
static int compare_ages(const struct pod_facts *a, const struct pod_facts *b, int64_t since_a,
    int64_t since_b, int64_t now)
{
    int order;

    if (since_a == since_b) {
        return 0;
    }
    if (since_a == 0 || since_b == 0) {
        return since_a == 0 ? -1 : 1;
    }
    order = compare(magnitude(since_a, now), magnitude(since_b, now));
    return order != 0 ? order : bytes_compare(a->uid, b->uid);
}

int pod_facts_compare(const struct pod_facts *a, const struct pod_facts *b, int64_t now)
{
    int order = compare(a->node.size > 0, b->node.size > 0);

    if (order == 0) {
        order = compare(a->phase_rank, b->phase_rank);
    }
    if (order == 0) {
        order = compare(a->is_ready, b->is_ready);
    }
    if (order == 0) {
        order = compare(a->deletion_cost, b->deletion_cost);
    }
    if (order == 0) {
        order = compare(b->neighbours, a->neighbours);
    }
    if (order == 0 && a->is_ready) {
        order = compare_ages(a, b, a->ready_since, b->ready_since, now);
    }
    if (order == 0) {
        order = compare(b->restarts, a->restarts);
    }
    if (order == 0) {
        order = compare_ages(a, b, a->created, b->created, now);
    }
    return order != 0 ? order : bytes_compare(a->uid, b->uid);
}
