/* SPDX-License-Identifier: Apache-2.0 */
#include "server/kubelet/resource_usage.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/try.h"
#include "schema/quantity.h"
#include "state/object_peek.h"

enum { MEMORY_MAX = 4 * RESOURCE_USAGE_TEXT_MAX };

void resource_usage_deinit(struct resource_usage *usage)
{
    arena_deinit(&usage->arena);
    *usage = (struct resource_usage){0};
}

/* -- Parsing ----------------------------------------------------------------------------------- */

/* Get the value of the Prometheus label that begins with `start`. The values are DNS names, so
 * escapes, commas and spaces need no handling. */
static struct bytes label_of(struct bytes labels, const char *start)
{
    struct bytes label, value = {0};

    while (text_next(&labels, ',', &label)) {
        if (text_begins(label, start)) {
            label = bytes_of(label.base + strlen(start), label.size - strlen(start));
            (void)text_next(&label, '"', &value);
        }
    }
    return value;
}

/* NAME{LABELS} VALUE TIMESTAMP */
static bool read_line(struct bytes line, struct resource_sample *out_sample)
{
    struct bytes labels, name, value;
    struct resource_sample sample = {0};
    struct quantity amount;

    if (!text_next(&line, ' ', &labels) || !text_next(&labels, '{', &name) ||
        !text_next(&line, ' ', &value) || quantity_parse(value, &amount) != ERR_OK ||
        amount.nanos < 0) {
        return false;
    }
    if (text_begins(name, "container_")) {
        sample.namespace = label_of(labels, "namespace=\"");
        sample.pod = label_of(labels, "pod=\"");
        sample.container = label_of(labels, "container=\"");
        if (sample.namespace.size == 0 || sample.pod.size == 0 || sample.container.size == 0 ||
            sample.container.size > MEASUREMENT_NAME_MAX) {
            return false;
        }
    }
    if (text_is(name, "container_memory_working_set_bytes") ||
        text_is(name, "node_memory_working_set_bytes")) {
        sample.use.memory = (uint64_t)quantity_units(&amount);
    } else if ((text_is(name, "container_cpu_usage_seconds_total") ||
                   text_is(name, "node_cpu_usage_seconds_total")) &&
               text_read_uint(line, &sample.taken_ms) && sample.taken_ms <= TIMESTAMP_MS_MAX) {
        sample.cpu_ns = (uint64_t)amount.nanos;
    } else {
        return false;
    }
    *out_sample = sample;
    return true;
}

static int compare_pods(const struct resource_sample *a, const struct resource_sample *b)
{
    int order = bytes_compare(a->namespace, b->namespace);

    return order != 0 ? order : bytes_compare(a->pod, b->pod);
}

static int compare_samples(const void *first, const void *second)
{
    const struct resource_sample *a = first, *b = second;
    int order = compare_pods(a, b);

    return order != 0 ? order : bytes_compare(a->container, b->container);
}

/* Combine the CPU and memory lines of each container. Returns the new count. */
static size_t merge(struct resource_sample *lines, size_t count)
{
    size_t last = 0;

    qsort(lines, count, sizeof *lines, compare_samples);
    for (size_t i = 1; i < count; i++) {
        if (compare_samples(&lines[last], &lines[i]) != 0) {
            lines[++last] = lines[i];
        } else if (lines[i].taken_ms != 0) {
            lines[last].cpu_ns = lines[i].cpu_ns;
            lines[last].taken_ms = lines[i].taken_ms;
        } else {
            lines[last].use.memory = lines[i].use.memory;
        }
    }
    return last + 1;
}

/* A container that has restarted counts from zero, and has no rate until its second sample. */
static void set_rate(struct resource_sample *now, const struct resource_usage *former)
{
    const struct resource_sample *before =
        former->count == 0
            ? NULL
            : bsearch(now, former->samples, former->count, sizeof *now, compare_samples);

    if (before == NULL || before->taken_ms == 0 || now->taken_ms < before->taken_ms ||
        now->cpu_ns < before->cpu_ns) {
        return;
    }
    if (now->taken_ms == before->taken_ms) { /* The kubelet has not measured again. */
        now->use.window_ms = before->use.window_ms;
        now->use.cpu = before->use.cpu;
        return;
    }
    now->use.window_ms = now->taken_ms - before->taken_ms;
    now->use.cpu = (now->cpu_ns - before->cpu_ns) * 1000 / now->use.window_ms;
}

static bool copy_name(struct arena *arena, struct bytes *name)
{
    return name->size == 0 || (name->base = arena_copy(arena, *name)) != NULL;
}

static enum err replace(
    struct resource_usage *usage, const struct resource_sample *lines, size_t count)
{
    AUTO(resource_usage_deinit) struct resource_usage next = {.arena.size_max = MEMORY_MAX};

    next.samples = arena_alloc_array(&next.arena, count, sizeof *lines);
    if (next.samples == NULL) {
        return ERR_NO_MEMORY;
    }
    for (; next.count < count; next.count++) {
        struct resource_sample *sample = &next.samples[next.count];

        *sample = lines[next.count];
        set_rate(sample, usage);
        if (!copy_name(&next.arena, &sample->namespace) || !copy_name(&next.arena, &sample->pod) ||
            !copy_name(&next.arena, &sample->container)) {
            return ERR_NO_MEMORY;
        }
    }
    resource_usage_deinit(usage);
    *usage = next;
    next.arena = (struct arena){0};
    return ERR_OK;
}

enum err resource_usage_parse(struct bytes text, struct resource_usage *usage)
{
    AUTO(buffer_deinit) struct buffer list = {.size_max = MEMORY_MAX};
    struct resource_sample sample, *lines;
    struct bytes line;
    size_t count;

    if (text.size > RESOURCE_USAGE_TEXT_MAX) {
        return ERR_TOO_BIG;
    }
    while (text_next(&text, '\n', &line)) {
        if (read_line(line, &sample)) {
            TRY(buffer_append(&list, &sample, sizeof sample));
        }
    }
    if (list.size == 0) {
        return ERR_MALFORMED;
    }
    lines = (struct resource_sample *)list.base;
    count = merge(lines, list.size / sizeof sample);
    return lines[0].pod.size == 0 ? replace(usage, lines, count) : ERR_MALFORMED;
}

/* -- Writing ----------------------------------------------------------------------------------- */

/* Returns the number of pods. With a NULL `writer` it only counts them. */
static uint32_t write_pods(const struct resource_usage *usage, const struct view *view,
    struct bytes node, struct pack_writer *writer)
{
    uint32_t pods = 0, count;

    for (size_t at = 1; at < usage->count && pods < MEASUREMENT_PODS_MAX; at += count) {
        const struct resource_sample *first = &usage->samples[at];
        const struct object_key key = {
            .resource = bytes_of_string("pods"), .namespace = first->namespace, .name = first->pod};
        const struct object *pod = view_get(view, &key);

        count = 1;
        while (at + count < usage->count && compare_pods(first, &first[count]) == 0) {
            count++;
        }
        if (pod == NULL || count > MEASUREMENT_CONTAINERS_MAX ||
            !bytes_are_equal(object_peek_text(pod, "spec", "nodeName"), node)) {
            continue;
        }
        pods++;
        if (writer == NULL) {
            continue;
        }
        measurement_write_pod(writer, object_uid(pod), count);
        for (uint32_t i = 0; i < count; i++) {
            measurement_write_container(writer,
                &(struct measurement_container){.name = first[i].container, .use = first[i].use});
        }
    }
    return pods;
}

enum err resource_usage_write(const struct resource_usage *usage, const struct view *view,
    struct bytes node, struct buffer *out)
{
    struct pack_writer writer;

    CHECK(usage->count > 0);
    pack_writer_init(&writer, out);
    measurement_write(&writer, usage->samples[0].taken_ms, &usage->samples[0].use,
        write_pods(usage, view, node, NULL));
    (void)write_pods(usage, view, node, &writer);
    return pack_writer_result(&writer);
}
