/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/dns_store.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/c_string.h"
#include "base/auto.h"
#include "base/pack.h"
#include "base/trace.h"
#include "base/try.h"

#define MAGIC "reckon names 1\n\n"

enum {
    MAGIC_SIZE = sizeof MAGIC - 1,
    HEADER_SIZE = 12, /* A block header: size and checksum. */
    PATH_SIZE = 1024,
    OUTDATED_MIN = 1 << 20 /* Less stale data than this is not worth a rewrite. */
};

struct dns_store {
    struct env *env;
    struct dns_table *table;
    struct env_timer *timer;
    struct env_worker *worker;
    struct env_job job;
    struct buffer pending; /* The block being built, including its header. */
    size_t size;           /* The file's size. */
    size_t full_size;      /* Its size after the last rewrite. */
    bool is_busy;          /* The job is running, and the worker owns the fields below. */
    bool is_whole;         /* `writing` replaces the whole file. */
    struct buffer writing;
    size_t offset; /* The file offset for `writing`. */
    enum err err;
    char path[PATH_SIZE];
    char new_path[PATH_SIZE + 8];
};

/* -- Blocks ------------------------------------------------------------------------------------ */

static uint64_t checksum(struct bytes bytes)
{
    static const uint8_t key[SIPHASH_KEY_SIZE] = "reckon names";

    return siphash(key, bytes);
}

enum err dns_store_encode(struct buffer *buffer, const struct dns_record *record, bool is_there)
{
    const struct dns_value *value = &record->value;
    struct pack_writer writer;

    pack_writer_init(&writer, buffer);
    pack_write_array(&writer, 6);
    pack_write_bool(&writer, is_there);
    pack_write_str(&writer, bytes_of_string(record->entry->name));
    pack_write_uint(&writer, value->type);
    pack_write_uint(&writer, value->number);
    pack_write_bin(&writer, bytes_of(value->address, sizeof value->address));
    if (value->target == NULL) {
        pack_write_nil(&writer);
    } else {
        pack_write_str(&writer, bytes_of_string(value->target));
    }
    return pack_writer_result(&writer);
}

static enum err begin_block(struct buffer *buffer)
{
    static const uint8_t head[HEADER_SIZE];

    return buffer_append(buffer, head, sizeof head);
}

/* Fill in the header of the block that begins at `at`. */
static void end_block(struct buffer *buffer, size_t at)
{
    struct bytes content = buffer_rest(buffer, at + HEADER_SIZE, SIZE_MAX);

    bytes_put_u32(buffer->base + at, (uint32_t)content.size);
    bytes_put_u64(buffer->base + at + 4, checksum(content));
}

/* Decode and apply one change. Returns false if it is malformed or cannot be applied. */
static bool read_change(struct pack_reader *reader, struct dns_zone *zone)
{
    char name[DNS_TEXT_MAX], target[DNS_TEXT_MAX];
    struct dns_value value = {0};
    struct bytes name_text, target_text = {0};
    struct dns_record *record;
    bool is_there, has_target;

    pack_read_array_of(reader, 6);
    is_there = pack_read_bool(reader);
    name_text = pack_read_str(reader, DNS_TEXT_MAX - 1);
    value.type = (enum dns_type)pack_read_uint(reader, UINT16_MAX);
    value.number = (uint32_t)pack_read_uint(reader, UINT32_MAX);
    pack_read_bin_into(reader, value.address, sizeof value.address);
    has_target = pack_reader_next(reader) != PACK_NIL;
    if (has_target) {
        target_text = pack_read_str(reader, DNS_TEXT_MAX - 1);
    } else {
        pack_read_nil(reader);
    }
    if (pack_reader_result(reader) != ERR_OK || !c_string_fill(name_text, name, DNS_TEXT_MAX) ||
        (has_target && !c_string_fill(target_text, target, DNS_TEXT_MAX))) {
        return false;
    }
    value.target = has_target ? target : NULL;
    record = dns_zone_match(zone, name, &value);
    if (!is_there && record != NULL) {
        dns_zone_drop(zone, record);
    }
    return !is_there || record != NULL || dns_zone_add(zone, name, &value, &record) == ERR_OK;
}

bool dns_store_apply(struct bytes block, struct dns_zone *zone)
{
    struct pack_reader reader;

    pack_reader_init(&reader, block);
    while (reader.at < block.size) {
        if (!read_change(&reader, zone)) {
            return false;
        }
    }
    return true;
}

size_t dns_store_decode(struct bytes file, struct dns_zone *zone)
{
    size_t at = MAGIC_SIZE;

    if (file.size < MAGIC_SIZE || memcmp(file.base, MAGIC, MAGIC_SIZE) != 0) {
        return 0;
    }
    while (file.size - at >= HEADER_SIZE) {
        size_t size = bytes_get_u32(file.base + at);
        struct bytes block = bytes_of(file.base + at + HEADER_SIZE, size);
        if (size > file.size - at - HEADER_SIZE ||
            checksum(block) != bytes_get_u64(file.base + at + 4) || !dns_store_apply(block, zone)) {
            break;
        }
        at += HEADER_SIZE + size;
    }
    return at;
}

/* -- Writing ----------------------------------------------------------------------------------- */

/* Runs on the worker thread. */
static void write_file(struct env_job *job)
{
    struct dns_store *store = LIST_ITEM(job, struct dns_store, job);
    AUTO(env_file_close) struct env_file *file = NULL;
    const struct bytes bytes = buffer_bytes(&store->writing);

    store->err = env_file_open(
        store->env, store->is_whole ? store->new_path : store->path, ENV_FILE_CREATE, &file, NULL);
    if (store->err == ERR_OK && store->is_whole) {
        store->err = env_file_truncate(file, 0);
    }
    if (store->err == ERR_OK) {
        store->err = env_file_write(file, store->offset, &bytes, 1);
    }
    if (store->err == ERR_OK && store->is_whole) {
        store->err = env_path_rename(store->env, store->new_path, store->path);
    }
}

/* Encode all records as a complete file. */
static enum err write_whole(struct dns_store *store)
{
    struct buffer *buffer = &store->writing;
    uint32_t cursor = 0;
    struct bytes key;
    void *record;

    TRY(buffer_append(buffer, MAGIC, MAGIC_SIZE));
    TRY(begin_block(buffer));
    while (map_next(&dns_table_zone(store->table)->records, &cursor, &key, &record)) {
        TRY(dns_store_encode(buffer, record, true));
    }
    end_block(buffer, MAGIC_SIZE);
    return ERR_OK;
}

static void on_due(void *data)
{
    struct dns_store *store = data;
    enum err err = ERR_OK;

    if (store->is_busy || (store->pending.size == 0 && store->size > 0)) {
        return; /* on_written() restarts the timer if needed. */
    }
    store->is_whole = store->size == 0 || store->size > 2 * store->full_size + OUTDATED_MIN;
    if (store->is_whole) {
        err = write_whole(store);
        buffer_clear(&store->pending);
        store->offset = 0;
    } else {
        const struct buffer empty = store->writing;
        end_block(&store->pending, 0);
        store->writing = store->pending;
        store->pending = empty;
        store->offset = store->size;
    }
    if (err != ERR_OK) {
        trace(TRACE_WARNING, "dns", "cannot save the DNS records: %s", err_text(err));
        buffer_clear(&store->writing);
        return;
    }
    store->is_busy = true;
    env_worker_submit(store->worker, &store->job);
}

static void on_written(struct env_job *job)
{
    struct dns_store *store = LIST_ITEM(job, struct dns_store, job);

    store->is_busy = false;
    if (store->err == ERR_OK) {
        store->size = store->offset + store->writing.size;
        store->full_size = store->is_whole ? store->size : store->full_size;
    } else {
        trace(TRACE_WARNING, "dns", "%s: %s", store->path, err_text(store->err));
        store->size = 0; /* The next change rewrites the file. */
    }
    buffer_clear(&store->writing);
    if (store->pending.size > 0 && store->timer != NULL) {
        env_timer_start(store->timer, DNS_STORE_DELAY_MS, 0);
    }
}

static void on_changed(void *data, const struct dns_record *record, bool is_there)
{
    struct dns_store *store = data;
    enum err err = ERR_OK;

    if (store->pending.size == 0) {
        err = begin_block(&store->pending);
        env_timer_start(store->timer, DNS_STORE_DELAY_MS, 0);
    }
    if (err == ERR_OK) {
        err = dns_store_encode(&store->pending, record, is_there);
    }
    if (err != ERR_OK) {
        store->size = 0; /* A change was lost, so rewrite the file. */
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

/* Load the file's records into the table. */
static enum err restore(struct dns_store *store)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    AUTO(buffer_deinit) struct buffer content = {.size_max = DNS_STORE_SIZE_MAX};
    AUTO(dns_zone_deinit) struct dns_zone zone = {0};
    uint8_t seed[SIPHASH_KEY_SIZE];
    uint32_t cursor = 0;
    uint64_t size;
    size_t got = 0;
    struct bytes key;
    void *value;
    uint8_t *at;

    env_random(store->env, seed, sizeof seed);
    dns_zone_init(&zone, seed);
    if (env_file_open(store->env, store->path, ENV_FILE_READ_ONLY, &file, NULL) != ERR_OK ||
        env_file_size(file, &size) != ERR_OK || size == 0) {
        return ERR_OK;
    }
    at = buffer_reserve(&content, (size_t)size);
    if (at == NULL || env_file_read(file, 0, at, (size_t)size, &got) != ERR_OK) {
        return ERR_OK;
    }
    store->size = dns_store_decode(bytes_of(at, got), &zone);
    if (store->size < got) {
        trace(TRACE_WARNING, "dns", "%s is corrupt: the records will be reloaded from the cluster",
            store->path);
        store->size = 0; /* Rewrite the file rather than append to it. */
    }
    store->full_size = store->size;
    while (map_next(&zone.records, &cursor, &key, &value)) {
        const struct dns_record *record = value;

        TRY(dns_table_restore(store->table, record->entry->name, &record->value));
    }
    return ERR_OK;
}

static enum err start(struct dns_store *store, struct env *env)
{
    TRY(env_timer_create(env, on_due, store, &store->timer));
    TRY(env_worker_create(env, "names", &store->worker));
    return restore(store);
}

enum err dns_store_create(
    struct env *env, const char *path, struct dns_table *table, struct dns_store **out_store)
{
    struct dns_store *store = calloc(1, sizeof *store);
    enum err err;

    if (store == NULL) {
        return ERR_NO_MEMORY;
    }
    store->env = env;
    store->table = table;
    store->job.run = write_file;
    store->job.on_done = on_written;
    buffer_init(&store->pending, DNS_STORE_SIZE_MAX);
    buffer_init(&store->writing, DNS_STORE_SIZE_MAX);
    snprintf(store->path, sizeof store->path, "%s", path);
    snprintf(store->new_path, sizeof store->new_path, "%s.new", store->path);
    err = start(store, env);
    if (err != ERR_OK) {
        dns_store_destroy(&store);
        return err;
    }
    dns_table_set_listener(table, DNS_TABLE_STORE, on_changed, store);
    *out_store = store;
    return ERR_OK;
}

void dns_store_destroy(struct dns_store **pointer)
{
    struct dns_store *store = *pointer;

    *pointer = NULL;
    if (store == NULL) {
        return;
    }
    dns_table_set_listener(store->table, DNS_TABLE_STORE, NULL, NULL);
    env_timer_destroy(&store->timer);
    if (store->worker != NULL) {
        on_due(store); /* Changes are lost if the worker is busy; the file is only a cache. */
    }
    env_worker_destroy(&store->worker);
    buffer_deinit(&store->pending);
    buffer_deinit(&store->writing);
    free(store);
}
