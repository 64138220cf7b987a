/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/webhook/webhook_record.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/try.h"
#include "schema/tree.h"
#include "state/object_key.h"

enum { PARTS = 2, PARTS_MAX = 64, MUTATION_VALUES = 4, RESULT_VALUES = 4 };

static void write_mutation(struct pack_writer *writer, const struct admission_mutation *mutation)
{
    const struct object_key key = {.group = bytes_of_string(mutation->resource->stored_group),
        .resource = bytes_of_string(mutation->resource->plural),
        .namespace = mutation->namespace,
        .name = mutation->name};
    struct object_key_bytes encoded;

    if (object_key_encode(&key, &encoded) != ERR_OK) {
        encoded.size = 0;
    }
    pack_write_array(writer, MUTATION_VALUES);
    pack_write_bool(writer, mutation->is_webhook);
    pack_write_str(writer, mutation->by);
    pack_write_bin(writer, object_key_bytes_of(&encoded));
    pack_write_array(writer, tree_count(&mutation->paths));
    for (uint32_t i = 0; i < tree_count(&mutation->paths); i++) {
        pack_write_str(writer, doc_bytes(&mutation->paths.elements[i]));
    }
}

static void write_mutations(struct pack_writer *writer, const struct admission_mutation *first)
{
    uint32_t count = 0;

    for (const struct admission_mutation *mutation = first; mutation != NULL;
         mutation = mutation->next) {
        count++;
    }
    pack_write_array(writer, count);
    for (const struct admission_mutation *mutation = first; mutation != NULL;
         mutation = mutation->next) {
        write_mutation(writer, mutation);
    }
}

static int compare_results(const struct webhook_call *one, const struct webhook_call *other)
{
    int order = bytes_compare(one->target.name, other->target.name);

    if (order == 0) {
        order = (int)one->outcome - (int)other->outcome;
    }
    return order != 0 ? order
                      : bytes_compare(buffer_bytes(&one->result), buffer_bytes(&other->result));
}

struct used_call {
    const struct webhook_call *call;
};

static int compare_calls(const void *one, const void *other)
{
    const struct used_call *left = one, *right = other;
    int order = compare_results(left->call, right->call);

    return order != 0 ? order : memcmp(left->call->hash, right->call->hash, WEBHOOK_HASH_SIZE);
}

/* Write each distinct result once, with the hashes of its calls. `calls` must be sorted by
 * result. */
static void write_results(struct pack_writer *writer, const struct used_call *calls, uint32_t count)
{
    uint32_t results = 0;

    for (uint32_t i = 0; i < count; i++) {
        results += i == 0 || compare_results(calls[i - 1].call, calls[i].call) != 0 ? 1 : 0;
    }
    pack_write_array(writer, results);
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        const struct webhook_call *call = calls[first].call;

        while (end < count && compare_results(call, calls[end].call) == 0) {
            end++;
        }
        CHECK(call->outcome != WEBHOOK_OPEN); /* The reader rejects calls without a result. */
        pack_write_array(writer, RESULT_VALUES);
        pack_write_str(writer, call->target.name);
        pack_write_uint(writer, call->outcome);
        pack_write_bin(writer, buffer_bytes(&call->result));
        pack_write_array(writer, end - first);
        for (uint32_t i = first; i < end; i++) {
            pack_write_bin(writer, bytes_of(calls[i].call->hash, WEBHOOK_HASH_SIZE));
        }
    }
}

enum err webhook_record_encode(
    const struct admission_report *report, const struct webhook_cache *cache, struct buffer *out)
{
    AUTO(buffer_deinit)
    struct buffer list = {.size_max = WEBHOOK_CACHE_CALLS_MAX * sizeof(struct used_call)};
    struct used_call used = {cache == NULL ? NULL : cache->first_used};
    struct pack_writer writer;
    uint32_t count = 0;

    if (report->first_mutation == NULL && used.call == NULL) {
        return ERR_OK;
    }
    for (; used.call != NULL; used.call = used.call->next_used, count++) {
        TRY(buffer_append(&list, &used, sizeof used));
    }
    if (count > 1) {
        qsort(list.base, count, sizeof used, compare_calls);
    }
    pack_writer_init(&writer, out);
    pack_write_array(&writer, PARTS);
    write_mutations(&writer, report->first_mutation);
    write_results(&writer, (const void *)list.base, count);
    return pack_writer_result(&writer);
}

/* -- Reading ----------------------------------------------------------------------------------- */

/* Later versions may add parts after the known ones. */
static void begin_record(struct pack_reader *reader, struct bytes record)
{
    pack_reader_init(reader, record);
    if (pack_read_array(reader, PARTS_MAX) < PARTS) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
}

static enum err restore_result(struct pack_reader *reader, struct webhook_cache *cache)
{
    struct bytes name, result;
    uint64_t outcome;
    uint32_t count;

    pack_read_array_of(reader, RESULT_VALUES);
    name = pack_read_str(reader, OBJECT_KEY_NAME_MAX);
    outcome = pack_read_uint(reader, WEBHOOK_FAILED);
    result = pack_read_bin(reader, WEBHOOK_CACHE_SIZE_MAX);
    count = pack_read_array(reader, WEBHOOK_CACHE_CALLS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        uint8_t hash[WEBHOOK_HASH_SIZE];

        pack_read_bin_into(reader, hash, sizeof hash);
        if (outcome == WEBHOOK_OPEN) {
            return ERR_MALFORMED;
        }
        TRY(pack_reader_result(reader));
        TRY(webhook_cache_restore(cache, hash, name, (enum webhook_outcome)outcome, result));
    }
    return ERR_OK;
}

enum err webhook_record_restore(struct bytes record, struct webhook_cache *cache)
{
    struct pack_reader reader;
    uint32_t count;

    if (record.size == 0) {
        return ERR_OK;
    }
    begin_record(&reader, record);
    pack_read_skip(&reader);
    count = pack_read_array(&reader, WEBHOOK_CACHE_CALLS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        TRY(restore_result(&reader, cache));
    }
    return pack_reader_result(&reader);
}

void webhook_record_reader_init(struct webhook_record_reader *reader, struct bytes record)
{
    *reader = (struct webhook_record_reader){0};
    begin_record(&reader->pack, record);
    reader->mutations_left = pack_read_array(&reader->pack, UINT32_MAX);
}

const struct webhook_record_change *webhook_record_next(struct webhook_record_reader *reader)
{
    struct pack_reader *pack = &reader->pack;

    while (reader->paths_left == 0 && reader->mutations_left > 0) {
        reader->mutations_left--;
        pack_read_array_of(pack, MUTATION_VALUES);
        reader->change.is_webhook = pack_read_bool(pack);
        reader->change.by = pack_read_str(pack, OBJECT_KEY_NAME_MAX);
        reader->change.key = pack_read_bin(pack, OBJECT_KEY_SIZE_MAX);
        reader->paths_left = pack_read_array(pack, UINT32_MAX);
    }
    if (reader->paths_left == 0) {
        return NULL;
    }
    reader->paths_left--;
    reader->change.path = pack_read_str(pack, OBJECT_BODY_MAX);
    return pack_reader_result(pack) == ERR_OK ? &reader->change : NULL;
}
