/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/archive_memory.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/sha256.h"
#include "log/proof.h"
#include "sim/archive_bare.h"
#include "sim/archive_codec.h"
#include "sim/archive_faults.h"
#include "support/piece_walk.h"

#define PATH_SIZE 512
#define RECORD_HEAD (4 + 1 + SHA256_SIZE) /* Size of the content, kind, hash. */
#define RECORD_MAX (256u << 20)
#define TRIM_STEP 256
#define COPY_STEP (64u << 10)

enum record_kind {
    RECORD_IDENTITY = 1,
    RECORD_APPEND,
    RECORD_PURGE,
    RECORD_TRIM,
    RECORD_IMAGE,
    RECORD_PREPEND
};

struct item {
    uint8_t *base; /* Header, then body. */
    struct entry entry;
    struct chain chain;
    uint64_t revision;
    uint32_t operations;
    bool is_purged;
};

struct archive {
    struct env *env;
    struct env_file *file;
    uint64_t end;              /* Where the next record goes. */
    uint8_t hash[SHA256_SIZE]; /* Of the record before it. */
    bool is_read_only;
    bool has_identity;
    struct archive_identity identity;
    struct archive_mark mark;
    struct journal_position journal;
    uint64_t configuration_index;
    struct buffer configuration;
    struct item *items; /* The last `count` entries up to the mark. */
    size_t count;
    size_t capacity;
    struct archive_floor floor; /* As of the last installation or prepend. */
    struct archive_image image;
    struct buffer image_configuration;
    struct buffer image_bytes;
    bool is_making; /* An image is being made. */
    struct buffer making;
};

/* -- Records ----------------------------------------------------------------------------------- */

static void record_hash(const uint8_t before[SHA256_SIZE], uint8_t kind, struct bytes content,
    uint8_t out_hash[SHA256_SIZE])
{
    struct bytes parts[] = {bytes_of(before, SHA256_SIZE), bytes_of(&kind, 1), content};

    sha256_of_parts(parts, sizeof parts / sizeof parts[0], out_hash);
}

/* Make `content` durable; the archive's own state is the caller's business. */
static enum err record_write(struct archive *archive, enum record_kind kind, struct bytes content)
{
    uint8_t head[RECORD_HEAD] = {0};
    struct bytes parts[] = {bytes_of(head, sizeof head), content};
    enum err err = archive_faults_of(archive->env)->write_error;

    CHECK(!archive->is_read_only);
    CHECK(content.size <= RECORD_MAX);
    if (err != ERR_OK) {
        return err;
    }
    bytes_put_u32(head, (uint32_t)content.size);
    head[4] = (uint8_t)kind;
    record_hash(archive->hash, head[4], content, head + 5);
    err = env_file_write(archive->file, archive->end, parts, 2);
    if (err == ERR_OK) {
        err = env_file_sync(archive->file);
    }
    if (err == ERR_OK) {
        archive->end += sizeof head + content.size;
        memcpy(archive->hash, head + 5, SHA256_SIZE);
    }
    return err;
}

/* -- State ------------------------------------------------------------------------------------- */

static uint64_t index_first(const struct archive *archive)
{
    return archive->mark.index + 1 - archive->count;
}

/* Forget the `count` oldest entries. */
static void items_drop(struct archive *archive, size_t count)
{
    if (count == 0) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        free(archive->items[i].base);
    }
    archive->count -= count;
    memmove(archive->items, archive->items + count, archive->count * sizeof *archive->items);
}

static enum err items_reserve(struct archive *archive, size_t count)
{
    size_t capacity = 256 + 2 * archive->capacity + count;
    struct item *items;

    if (archive->count + count <= archive->capacity) {
        return ERR_OK;
    }
    items = realloc(archive->items, capacity * sizeof *items);
    if (items == NULL) {
        return ERR_NO_MEMORY;
    }
    archive->items = items;
    archive->capacity = capacity;
    return ERR_OK;
}

/* An item that owns a copy of the entry; the chain is stepped over it. */
static enum err item_make(const struct entry *entry, struct chain *chain, struct item *out_item)
{
    struct entry_header header = {0};
    struct item item = {.entry = *entry};
    enum err err = ERR_OK;

    if (entry->type == ENTRY_COMMAND) {
        err = entry_header_decode(entry->header, &header);
    }
    if (err != ERR_OK) {
        return err == ERR_NO_MEMORY ? err : ERR_CORRUPT;
    }
    item.base = malloc(entry->header.size + entry->body.size + 1);
    if (item.base == NULL) {
        return ERR_NO_MEMORY;
    }
    item.entry.header = bytes_of(item.base, entry->header.size);
    item.entry.body = bytes_of(item.base + entry->header.size, entry->body.size);
    if (entry->header.size > 0) {
        memcpy(item.base, entry->header.base, entry->header.size);
    }
    if (entry->body.size > 0) {
        memcpy(item.base + entry->header.size, entry->body.base, entry->body.size);
    }
    chain_step(chain, entry);
    item.chain = *chain;
    item.operations = header.operations;
    item.is_purged = entry->type == ENTRY_COMMAND && entry->body.size == 0;
    *out_item = item;
    return ERR_OK;
}

static enum err entry_add(struct archive *archive, const struct entry *entry)
{
    struct item *item;
    enum err err = items_reserve(archive, 1);

    if (err == ERR_OK) {
        err = item_make(entry, &archive->mark.chain, &archive->items[archive->count]);
    }
    if (err != ERR_OK) {
        return err;
    }
    item = &archive->items[archive->count++];
    item->revision = archive->mark.revision_next > 0 ? archive->mark.revision_next : 1;
    archive->mark.index++;
    archive->mark.term = entry->term;
    archive->mark.revision_next = item->revision + item->operations;
    if (entry->type == ENTRY_CONFIGURATION) {
        archive->configuration_index = archive->mark.index;
        buffer_replace(&archive->configuration, entry->body);
    }
    return ERR_OK;
}

/* Entries before the first one: the chain value and the revision before them, then packed. */
static enum err apply_prepend(struct archive *archive, struct bytes content)
{
    AUTO(run_unref) struct run *run = run_create(0);
    uint64_t revision = take_u64(&content);
    struct chain chain;
    uint32_t count;
    enum err err;

    memcpy(chain.hash, take(&content, ENTRY_HASH_SIZE).base, ENTRY_HASH_SIZE);
    err = run == NULL ? ERR_NO_MEMORY : run_append_packed(run, content);
    count = err == ERR_OK ? run_count(run) : 0;
    err = err == ERR_OK ? items_reserve(archive, count) : err;
    if (err != ERR_OK) {
        return err;
    }
    archive->floor = (struct archive_floor){
        .index = index_first(archive) - count, .revision = revision, .chain = chain};
    memmove(archive->items + count, archive->items, archive->count * sizeof *archive->items);
    for (uint32_t i = 0; i < count; i++) {
        struct entry entry;

        run_entry(run, i, &entry);
        CHECK(item_make(&entry, &chain, &archive->items[i]) == ERR_OK);
        archive->items[i].revision = revision;
        revision += archive->items[i].operations;
    }
    archive->count += count;
    return ERR_OK;
}

static enum err apply_append(struct archive *archive, struct bytes content)
{
    archive->journal = take_journal(&content);
    while (content.size > 0) {
        AUTO(run_unref) struct run *run = run_create(0);
        uint64_t size = take_u64(&content);
        enum err err;

        if (run == NULL) {
            return ERR_NO_MEMORY;
        }
        err = run_append_packed(run, take(&content, size));
        for (uint32_t i = 0; err == ERR_OK && i < run_count(run); i++) {
            struct entry entry;

            run_entry(run, i, &entry);
            err = entry_add(archive, &entry);
        }
        if (err != ERR_OK) {
            return err;
        }
    }
    return ERR_OK;
}

static void apply_purge(struct archive *archive, uint64_t index)
{
    struct item *item = &archive->items[index - index_first(archive)];

    item->entry.body = (struct bytes){0};
    item->is_purged = true;
}

static void apply_image(struct archive *archive, struct bytes content)
{
    struct archive_image image = {.index = take_u64(&content)};
    struct bytes configuration;
    bool is_installed;
    struct journal_position journal;

    image.term = take_u64(&content);
    image.configuration_index = take_u64(&content);
    image.revision_next = take_u64(&content);
    memcpy(image.chain.hash, take(&content, ENTRY_HASH_SIZE).base, ENTRY_HASH_SIZE);
    is_installed = take_u64(&content) != 0;
    journal = take_journal(&content);
    configuration = take(&content, take_u64(&content));
    image.size = content.size;
    buffer_replace(&archive->image_configuration, configuration);
    buffer_replace(&archive->image_bytes, content);
    archive->image = image;
    if (!is_installed) {
        return;
    }
    archive->journal = journal;
    if (archive->mark.index < image.index) {
        items_drop(archive, archive->count);
        archive->mark = (struct archive_mark){.index = image.index,
            .term = image.term,
            .chain = image.chain,
            .revision_next = image.revision_next};
        archive->floor = (struct archive_floor){
            .index = image.index + 1, .revision = image.revision_next, .chain = image.chain};
        archive->configuration_index = image.configuration_index;
        buffer_replace(&archive->configuration, configuration);
    }
}

/* Carry out what a record says. */
static enum err record_apply(struct archive *archive, uint8_t kind, struct bytes content)
{
    switch (kind) {
    case RECORD_IDENTITY:
        archive->identity.server_id = take_u64(&content);
        memcpy(archive->identity.cluster_id, take(&content, 16).base, 16);
        archive->has_identity = true;
        return ERR_OK;
    case RECORD_APPEND:
        return apply_append(archive, content);
    case RECORD_PURGE:
        apply_purge(archive, take_u64(&content));
        return ERR_OK;
    case RECORD_TRIM:
        items_drop(archive, take_u64(&content));
        return ERR_OK;
    case RECORD_IMAGE:
        apply_image(archive, content);
        return ERR_OK;
    case RECORD_PREPEND:
        return apply_prepend(archive, content);
    default:
        return ERR_CORRUPT;
    }
}

/* Write a record and carry it out. Without memory in between we are lost: only in a test. */
static enum err commit(struct archive *archive, enum record_kind kind, const struct buffer *content)
{
    enum err err = record_write(archive, kind, buffer_bytes(content));

    if (err == ERR_OK) {
        err = record_apply(archive, (uint8_t)kind, buffer_bytes(content));
        CHECK(err == ERR_OK);
    }
    return err;
}

/* -- Opening ----------------------------------------------------------------------------------- */

static void archive_close(struct archive **archive)
{
    struct archive *gone = *archive;

    *archive = NULL;
    if (gone == NULL) {
        return;
    }
    items_drop(gone, gone->count);
    free(gone->items);
    buffer_deinit(&gone->configuration);
    buffer_deinit(&gone->image_configuration);
    buffer_deinit(&gone->image_bytes);
    buffer_deinit(&gone->making);
    env_file_close(&gone->file);
    free(gone);
}

/* Read the record at the end; false where there is none that is whole. */
static bool record_next(struct archive *archive, uint8_t *out_kind, struct buffer *out_content)
{
    uint8_t head[RECORD_HEAD], hash[SHA256_SIZE];
    size_t got, size;
    uint8_t *at;

    if (env_file_read(archive->file, archive->end, head, sizeof head, &got) != ERR_OK ||
        got < sizeof head) {
        return false;
    }
    size = bytes_get_u32(head);
    if (size > RECORD_MAX) {
        return false;
    }
    buffer_clear(out_content);
    at = buffer_reserve(out_content, size + 1);
    CHECK(at != NULL);
    if (env_file_read(archive->file, archive->end + sizeof head, at, size, &got) != ERR_OK ||
        got < size) {
        return false;
    }
    buffer_commit(out_content, size);
    record_hash(archive->hash, head[4], buffer_bytes(out_content), hash);
    if (memcmp(hash, head + 5, sizeof hash) != 0) {
        return false;
    }
    memcpy(archive->hash, hash, sizeof hash);
    archive->end += sizeof head + size;
    *out_kind = head[4];
    return true;
}

static enum err archive_open(struct env *env, const char *dir, bool is_read_only,
    struct archive **out_archive, struct error *error)
{
    AUTO(archive_close) struct archive *archive = calloc(1, sizeof *archive);
    AUTO(buffer_deinit) struct buffer content = {.size_max = RECORD_MAX + 1};
    char path[PATH_SIZE];
    uint8_t kind;
    enum err err;

    if (archive == NULL) {
        return ERR_NO_MEMORY;
    }
    snprintf(path, sizeof path, "%s/archive", dir);
    archive->env = env;
    archive->is_read_only = is_read_only;
    buffer_init(&archive->configuration, RECORD_MAX);
    buffer_init(&archive->image_configuration, RECORD_MAX);
    buffer_init(&archive->image_bytes, RECORD_MAX);
    buffer_init(&archive->making, RECORD_MAX);
    err = env_file_open(
        env, path, is_read_only ? ENV_FILE_READ_ONLY : ENV_FILE_CREATE, &archive->file, error);
    if (err == ERR_OK && !is_read_only) {
        /* So that the file is still there after a crash. */
        err = env_dir_sync(env, dir);
    }
    while (err == ERR_OK && record_next(archive, &kind, &content)) {
        err = record_apply(archive, kind, buffer_bytes(&content));
    }
    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", path, err_text(err));
    }
    *out_archive = archive;
    archive = NULL;
    return ERR_OK;
}

/* -- Changes ----------------------------------------------------------------------------------- */

static enum err archive_set_identity(
    struct archive *archive, const struct archive_identity *identity)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = RECORD_MAX};

    if (archive->has_identity) {
        bool is_same = archive->identity.server_id == identity->server_id &&
                       memcmp(archive->identity.cluster_id, identity->cluster_id, 16) == 0;

        return is_same ? ERR_OK : ERR_EXISTS;
    }
    put_u64(&content, identity->server_id);
    put(&content, identity->cluster_id, 16);
    return commit(archive, RECORD_IDENTITY, &content);
}

static enum err archive_append(struct archive *archive, const struct archive_piece *pieces,
    size_t count, const struct journal_position *journal, struct archive_mark *out_mark)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = RECORD_MAX};
    uint64_t index = archive->mark.index + 1;
    uint64_t size;
    enum err err = env_file_size(archive->file, &size);

    /* Where the machine is down, the caller may not know any more what was done. */
    if (err != ERR_OK) {
        return err;
    }
    put_journal(&content, journal);
    for (size_t i = 0; i < count; i++) {
        struct bytes packed = run_packed(pieces[i].run, pieces[i].position, pieces[i].count);

        CHECK(run_first_index(pieces[i].run) + pieces[i].position == index);
        CHECK(piece_walk_agrees(&pieces[i]));
        index += pieces[i].count;
        put_u64(&content, packed.size);
        put(&content, packed.base, packed.size);
    }
    err = commit(archive, RECORD_APPEND, &content);
    if (err == ERR_OK) {
        CHECK(archive->mark.index == index - 1);
        *out_mark = archive->mark;
    }
    return err;
}

static enum err archive_get_floor(struct archive *archive, struct archive_floor *out_floor)
{
    *out_floor = archive->floor;
    out_floor->has_chain =
        archive->floor.index == index_first(archive) || index_first(archive) == 1;
    if (!out_floor->has_chain) {
        out_floor->chain = (struct chain){0}; /* It belongs to an earlier floor. */
    }
    out_floor->index = index_first(archive);
    out_floor->revision =
        archive->count > 0 ? archive->items[0].revision : archive->mark.revision_next;
    return ERR_OK;
}

static enum err archive_prepend(struct archive *archive, const struct archive_piece *piece,
    const struct chain *before, struct archive_floor *out_floor)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = RECORD_MAX};
    struct bytes packed = run_packed(piece->run, piece->position, piece->count);
    struct archive_floor floor;
    enum err err = archive_get_floor(archive, &floor);

    if (err == ERR_OK) {
        err = proof_check(piece, before, &floor, &floor);
    }
    if (err != ERR_OK) {
        return err;
    }
    put_u64(&content, floor.revision);
    put(&content, before->hash, ENTRY_HASH_SIZE);
    put(&content, packed.base, packed.size);
    err = commit(archive, RECORD_PREPEND, &content);
    if (err == ERR_OK) {
        *out_floor = floor;
    }
    return err;
}

/* The damage is only a flag, so the replacement can be compared with the original. */
static enum err archive_replace(
    struct archive *archive, const struct archive_piece *piece, const struct archive_floor *start)
{
    struct chain chain = start->chain;

    if (start->index < index_first(archive) ||
        start->index + piece->count > archive->mark.index + 1) {
        return ERR_INVALID;
    }
    for (uint32_t i = 0; i < piece->count; i++) {
        const struct item *item = &archive->items[start->index + i - index_first(archive)];
        struct entry entry;

        run_entry(piece->run, piece->position + i, &entry);
        chain_step(&chain, &entry);
        CHECK(memcmp(&chain, &item->chain, sizeof chain) == 0);
        CHECK(i > 0 || item->revision == start->revision);
    }
    archive_faults_repair(archive->env, start->index, start->index + piece->count - 1);
    return ERR_OK;
}

/* Everything is copied: nothing is left in slots. */
static enum err archive_take_slot(
    struct archive *archive, uint32_t slot, uint64_t volume, bool *out_taken)
{
    (void)archive;
    (void)slot;
    (void)volume;
    *out_taken = false;
    return ERR_OK;
}

static enum err archive_purge_body(struct archive *archive, uint64_t index)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = RECORD_MAX};

    if (index == 0 || index > archive->mark.index) {
        return ERR_NOT_FOUND;
    }
    if (index < index_first(archive)) {
        return ERR_GONE;
    }
    if (archive->items[index - index_first(archive)].entry.type != ENTRY_COMMAND) {
        return ERR_INVALID;
    }
    put_u64(&content, index);
    return commit(archive, RECORD_PURGE, &content);
}

static enum err archive_trim(struct archive *archive, uint64_t index, bool *out_done)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = RECORD_MAX};
    uint64_t first = index_first(archive);
    uint64_t count = index > first ? index - first : 0;
    enum err err = ERR_OK;

    if (count > archive->count) {
        count = archive->count;
    }
    *out_done = count <= TRIM_STEP;
    if (count > 0) {
        put_u64(&content, count < TRIM_STEP ? count : TRIM_STEP);
        err = commit(archive, RECORD_TRIM, &content);
    }
    return err;
}

static enum err archive_image_begin(struct archive *archive)
{
    buffer_clear(&archive->making);
    archive->is_making = true;
    return archive_faults_of(archive->env)->write_error;
}

static enum err archive_image_append(struct archive *archive, struct bytes chunk)
{
    CHECK(archive->is_making);
    if (archive_faults_of(archive->env)->write_error != ERR_OK) {
        return archive_faults_of(archive->env)->write_error;
    }
    return buffer_append(&archive->making, chunk.base, chunk.size);
}

static enum err archive_image_commit(struct archive *archive, const struct archive_image *image,
    struct bytes configuration, bool is_installed, const struct journal_position *journal)
{
    static const struct journal_position none;
    AUTO(buffer_deinit) struct buffer content = {.size_max = RECORD_MAX};
    enum err err;

    CHECK(archive->is_making);
    CHECK(image->size == archive->making.size);
    CHECK(journal != NULL || !is_installed);
    put_u64(&content, image->index);
    put_u64(&content, image->term);
    put_u64(&content, image->configuration_index);
    put_u64(&content, image->revision_next);
    put(&content, image->chain.hash, ENTRY_HASH_SIZE);
    put_u64(&content, is_installed);
    put_journal(&content, journal != NULL ? journal : &none);
    put_u64(&content, configuration.size);
    put(&content, configuration.base, configuration.size);
    put(&content, archive->making.base, archive->making.size);
    err = commit(archive, RECORD_IMAGE, &content);
    if (err == ERR_OK) {
        archive->is_making = false;
        buffer_clear(&archive->making);
    }
    return err;
}

static void archive_image_abort(struct archive *archive)
{
    archive->is_making = false;
    buffer_clear(&archive->making);
}

/* -- Reading ----------------------------------------------------------------------------------- */

static enum err archive_get_identity(struct archive *archive, struct archive_identity *out_identity)
{
    if (!archive->has_identity) {
        return ERR_NOT_FOUND;
    }
    *out_identity = archive->identity;
    return ERR_OK;
}

static enum err archive_get_marks(struct archive *archive, struct archive_mark *out_mark,
    struct journal_position *out_journal, uint64_t *out_configuration_index,
    struct buffer *out_configuration)
{
    *out_mark = archive->mark;
    *out_journal = archive->journal;
    *out_configuration_index = archive->configuration_index;
    return buffer_append(
        out_configuration, archive->configuration.base, archive->configuration.size);
}

static enum err archive_read(struct archive *archive, uint64_t index, uint64_t entries_max,
    archive_entry_fn on_entry, void *data)
{
    enum err err = index < index_first(archive) ? ERR_GONE : ERR_OK;

    archive_faults_repair(archive->env, 0, index_first(archive) - 1); /* They were dropped. */
    for (; err == ERR_OK && entries_max > 0 && index <= archive->mark.index; entries_max--) {
        const struct item *item = &archive->items[index - index_first(archive)];
        struct archive_entry entry = {.index = index,
            .entry = item->entry,
            .chain = item->chain,
            .revision = item->revision,
            .operations = item->operations,
            .is_purged = item->is_purged};

        if (index == archive_faults_of(archive->env)->corrupt_index) {
            return ERR_CORRUPT;
        }
        err = on_entry(data, &entry);
        index++;
    }
    return err;
}

static enum err archive_find_revision(
    struct archive *archive, uint64_t revision, uint64_t *out_index)
{
    if (revision == 0 || revision >= archive->mark.revision_next) {
        return ERR_NOT_FOUND;
    }
    for (size_t i = archive->count; i > 0; i--) {
        const struct item *item = &archive->items[i - 1];

        if (revision >= item->revision && revision - item->revision < item->operations) {
            *out_index = index_first(archive) + i - 1;
            return ERR_OK;
        }
    }
    return ERR_GONE;
}

static enum err archive_image_get(
    struct archive *archive, struct archive_image *out_image, struct buffer *out_configuration)
{
    *out_image = archive->image;
    return buffer_append(
        out_configuration, archive->image_configuration.base, archive->image_configuration.size);
}

static enum err archive_image_read(
    struct archive *archive, uint64_t index, uint64_t offset, struct buffer *out_chunk)
{
    size_t size;

    if (archive->image.index != index || index == 0) {
        return ERR_GONE;
    }
    if (offset >= archive->image_bytes.size) {
        return ERR_OK;
    }
    size = archive->image_bytes.size - (size_t)offset;
    if (size > ARCHIVE_IMAGE_CHUNK) {
        size = ARCHIVE_IMAGE_CHUNK;
    }
    return buffer_append(out_chunk, archive->image_bytes.base + offset, size);
}

static enum err archive_stat(struct archive *archive, struct archive_stat *out_stat)
{
    *out_stat = (struct archive_stat){.index_first = index_first(archive),
        .index_next = index_first(archive) + 1,
        .index_last = archive->mark.index,
        .size_bytes = archive->end,
        .used_bytes = archive->end};
    return ERR_OK;
}

static enum err archive_backup(struct archive *archive, const char *path, struct error *error)
{
    AUTO(env_file_close) struct env_file *copy = NULL;
    static uint8_t step[COPY_STEP];
    enum err err =
        env_file_open(archive->env, path, ENV_FILE_CREATE | ENV_FILE_EXCLUSIVE, &copy, error);

    for (uint64_t at = 0; err == ERR_OK && at < archive->end;) {
        uint64_t left = archive->end - at;
        size_t got = left < sizeof step ? (size_t)left : sizeof step;
        struct bytes part;

        err = env_file_read(archive->file, at, step, got, &got);
        part = bytes_of(step, got);
        CHECK(err != ERR_OK || got > 0);
        if (err == ERR_OK) {
            err = env_file_write(copy, at, &part, 1);
        }
        at += got;
    }
    if (err == ERR_OK) {
        err = env_file_sync(copy);
    }
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s: %s", path, err_text(err));
}

const struct archive_ops archive_memory_ops = {
    .open = archive_open,
    .close = archive_close,
    .set_identity = archive_set_identity,
    .get_identity = archive_get_identity,
    .get_marks = archive_get_marks,
    .append = archive_append,
    .get_floor = archive_get_floor,
    .prepend = archive_prepend,
    .replace = archive_replace,
    .read = archive_read,
    .find_revision = archive_find_revision,
    .take_slot = archive_take_slot,
    .purge_body = archive_purge_body,
    .trim = archive_trim,
    .image_begin = archive_image_begin,
    .image_append = archive_image_append,
    .image_commit = archive_image_commit,
    .image_abort = archive_image_abort,
    .image_get = archive_image_get,
    .image_read = archive_image_read,
    ARCHIVE_BARE_SHELF,
    .stat = archive_stat,
    .backup = archive_backup,
};
