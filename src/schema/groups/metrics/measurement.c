/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/groups/metrics/measurement.h"

enum { VALUES_MAX = 64, WHOLE_VALUES = 3, USE_VALUES = 3, POD_VALUES = 2, CONTAINER_VALUES = 4 };

/* Start reading an array of at least `values` elements, and return the number of extra ones. */
static uint32_t begin_values(struct pack_reader *reader, uint32_t values)
{
    uint32_t count = pack_read_array(reader, VALUES_MAX);

    if (count < values) {
        pack_reader_fail(reader, ERR_MALFORMED);
        return 0;
    }
    return count - values;
}

static void end_values(struct pack_reader *reader, uint32_t further)
{
    for (uint32_t i = 0; i < further; i++) {
        pack_read_skip(reader);
    }
}

static void read_use(struct pack_reader *reader, struct measurement_usage *use)
{
    use->window_ms = pack_read_uint(reader, UINT32_MAX);
    use->cpu = pack_read_uint(reader, INT64_MAX);
    use->memory = pack_read_uint(reader, INT64_MAX);
}

enum err measurement_read(struct bytes figures, struct measurement *out_measurement)
{
    struct measurement measurement = {0};
    struct pack_reader *reader = &measurement.reader;
    uint32_t further;

    pack_reader_init(reader, figures);
    (void)begin_values(reader, WHOLE_VALUES);
    measurement.taken_ms = pack_read_uint(reader, INT64_MAX);
    further = begin_values(reader, USE_VALUES);
    read_use(reader, &measurement.node);
    end_values(reader, further);
    measurement.left = pack_read_array(reader, MEASUREMENT_PODS_MAX);
    if (pack_reader_result(reader) != ERR_OK) {
        return pack_reader_result(reader);
    }
    *out_measurement = measurement;
    return ERR_OK;
}

bool measurement_next(struct measurement *measurement, struct measurement_pod *out_pod)
{
    struct pack_reader *reader = &measurement->reader;
    uint32_t further;

    if (measurement->left == 0) {
        return false;
    }
    measurement->left--;
    further = begin_values(reader, POD_VALUES);
    out_pod->uid = pack_read_bin(reader, MEASUREMENT_UID_SIZE);
    pack_reader_init(&out_pod->reader, pack_read_value(reader));
    end_values(reader, further);
    out_pod->left = pack_read_array(&out_pod->reader, MEASUREMENT_CONTAINERS_MAX);
    return pack_reader_result(reader) == ERR_OK && out_pod->uid.size == MEASUREMENT_UID_SIZE;
}

bool measurement_next_container(
    struct measurement_pod *pod, struct measurement_container *out_container)
{
    struct pack_reader *reader = &pod->reader;
    uint32_t further;

    if (pod->left == 0) {
        return false;
    }
    pod->left--;
    further = begin_values(reader, CONTAINER_VALUES);
    out_container->name = pack_read_str(reader, MEASUREMENT_NAME_MAX);
    read_use(reader, &out_container->use);
    end_values(reader, further);
    return pack_reader_result(reader) == ERR_OK;
}

bool measurement_find(
    struct bytes figures, const uint8_t uid[MEASUREMENT_UID_SIZE], struct measurement_pod *out_pod)
{
    struct measurement measurement;

    if (measurement_read(figures, &measurement) != ERR_OK) {
        return false;
    }
    while (measurement_next(&measurement, out_pod)) {
        if (bytes_are_equal(out_pod->uid, bytes_of(uid, MEASUREMENT_UID_SIZE))) {
            return true;
        }
    }
    return false;
}

/* -- Writing ----------------------------------------------------------------------------------- */

static void write_use(struct pack_writer *writer, const struct measurement_usage *use)
{
    pack_write_uint(writer, use->window_ms);
    pack_write_uint(writer, use->cpu);
    pack_write_uint(writer, use->memory);
}

void measurement_write(struct pack_writer *writer, uint64_t taken_ms,
    const struct measurement_usage *node, uint32_t pods)
{
    pack_write_array(writer, WHOLE_VALUES);
    pack_write_uint(writer, taken_ms);
    pack_write_array(writer, USE_VALUES);
    write_use(writer, node);
    pack_write_array(writer, pods);
}

void measurement_write_pod(
    struct pack_writer *writer, const uint8_t uid[MEASUREMENT_UID_SIZE], uint32_t containers)
{
    pack_write_array(writer, POD_VALUES);
    pack_write_bin(writer, bytes_of(uid, MEASUREMENT_UID_SIZE));
    pack_write_array(writer, containers);
}

void measurement_write_container(
    struct pack_writer *writer, const struct measurement_container *container)
{
    pack_write_array(writer, CONTAINER_VALUES);
    pack_write_str(writer, container->name);
    write_use(writer, &container->use);
}
