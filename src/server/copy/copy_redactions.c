/* SPDX-License-Identifier: Apache-2.0 */
#include "server/copy/copy_redactions.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "history/replay/entries/marker.h"
#include "server/data_dir.h"

/* Later than any entry. */
#define INDEX_MAX (UINT64_C(1) << 62)

/* -- The file ---------------------------------------------------------------------------------- */

struct adding {
    struct backup_redactions *redactions;
    struct backup_place place;
};

static enum err on_mask_read(void *data, const struct tombstone_mask *mask)
{
    const struct adding *adding = data;

    return backup_redactions_add_mask(adding->redactions, mask, adding->place);
}

static enum err add(struct adding adding, uint64_t index, struct bytes body)
{
    return index == 0 ? tombstone_decode(body, on_mask_read, &adding)
                      : backup_redactions_add_remains(adding.redactions, index, body, adding.place);
}

enum err copy_redactions_decode(struct backup_redactions *redactions, struct bytes content)
{
    struct pack_reader reader;

    pack_reader_init(&reader, content);
    while (reader.at < reader.size) {
        struct adding adding = {.redactions = redactions};
        const uint64_t index = pack_read_uint(&reader, INDEX_MAX);
        const struct bytes body = pack_read_bin(&reader, ENTRY_BODY_MAX);

        adding.place.index = pack_read_uint(&reader, INDEX_MAX);
        adding.place.limit = pack_read_uint(&reader, INDEX_MAX);
        adding.place.is_object = pack_read_bool(&reader);
        adding.place.is_restored = pack_read_bool(&reader);
        if (pack_reader_result(&reader) != ERR_OK) {
            return ERR_MALFORMED;
        }
        TRY(add(adding, index, body));
    }
    return ERR_OK;
}

enum err copy_redactions_load(struct backup_redactions *redactions, struct env *env,
    const char *part_dir, struct error *error)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = BACKUP_REDACTIONS_MAX};
    char path[PATH_MAX];
    enum err err;

    TRY(copy_manifest_path(part_dir, COPY_FILE_REDACTIONS, path, error));
    TRY(data_dir_read_path(env, path, &content, error));
    err = copy_redactions_decode(redactions, buffer_bytes(&content));
    return err == ERR_MALFORMED ? error_set(error, ERR_CORRUPT, "%s is damaged", path) : err;
}

/* The next item of both maps, or NULL. `cursors` start at 0. */
static const struct backup_redaction *next_item(
    const struct backup_redactions *redactions, uint32_t cursors[2])
{
    const struct backup_redaction *item = backup_redactions_next(&redactions->entries, &cursors[0]);

    return item != NULL ? item : backup_redactions_next(&redactions->masks, &cursors[1]);
}

enum err copy_redactions_save(const struct backup_redactions *redactions, struct env *env,
    const char *part_dir, struct error *error)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = BACKUP_REDACTIONS_MAX};
    const struct backup_redaction *item;
    uint32_t cursors[2] = {0};
    struct pack_writer writer;
    char path[PATH_MAX];

    pack_writer_init(&writer, &content);
    while ((item = next_item(redactions, cursors)) != NULL) {
        pack_write_uint(&writer, item->index);
        pack_write_bin(&writer, item->body);
        pack_write_uint(&writer, item->place.index);
        pack_write_uint(&writer, item->place.limit < INDEX_MAX ? item->place.limit : INDEX_MAX);
        pack_write_bool(&writer, item->place.is_object);
        pack_write_bool(&writer, item->place.is_restored);
    }
    TRY(pack_writer_result(&writer));
    TRY(copy_manifest_path(part_dir, COPY_FILE_REDACTIONS, path, error));
    return data_dir_write_path(env, path, buffer_bytes(&content), error);
}

/* -- Several parts ----------------------------------------------------------------------------- */

enum err copy_redactions_inherit(
    struct backup_redactions *redactions, const struct backup_redactions *later, uint64_t shared)
{
    const struct backup_redaction *item;
    uint32_t cursors[2] = {0};

    while ((item = next_item(later, cursors)) != NULL) {
        struct adding adding = {.redactions = redactions, .place = item->place};

        if (shared != UINT64_MAX && item->place.limit < INDEX_MAX) {
            continue; /* An ancestor has recorded it. */
        }
        if (shared != UINT64_MAX && (item->place.is_object || item->place.index > shared)) {
            adding.place = (struct backup_place){.index = INDEX_MAX, .limit = INDEX_MAX};
        }
        adding.place.is_restored = false;
        TRY(item->index <= shared ? add(adding, item->index, item->body) : ERR_OK);
    }
    return ERR_OK;
}

void copy_redactions_drop_later(struct backup_redactions *redactions, uint64_t last)
{
    const struct backup_redaction *item;
    uint32_t cursor = 0;

    while ((item = backup_redactions_next(&redactions->entries, &cursor)) != NULL) {
        if (item->index > last) {
            (void)map_remove(&redactions->entries, bytes_of(&item->index, sizeof item->index));
        }
    }
}

/* The sum does not depend on the order of the maps. */
void copy_redactions_digest(const struct backup_redactions *redactions,
    const struct past_point *end, char out_digest[COPY_DIGEST_SIZE])
{
    const struct backup_redaction *item;
    uint8_t sum[SHA256_SIZE] = {0};
    uint32_t cursors[2] = {0};

    memset(out_digest, 0, COPY_DIGEST_SIZE);
    while ((item = next_item(redactions, cursors)) != NULL) {
        uint8_t index[8], hash[SHA256_SIZE];

        if (item->index > end->index || item->mask.from > end->revision) {
            continue;
        }
        bytes_put_u64(index, item->index);
        sha256_of_parts((const struct bytes[]){bytes_of(index, sizeof index), item->body}, 2, hash);
        for (size_t i = 0; i < sizeof sum; i++) {
            sum[i] ^= hash[i];
        }
        text_write_hex(bytes_of(sum, sizeof sum), out_digest);
    }
}

/* -- The tail ---------------------------------------------------------------------------------- */

struct attaching {
    struct copy_tail *tail;
    struct archive_mark mark; /* After the last entry of the tail. */
    uint64_t time_ms;
};

static enum err add_entry(void *data, enum command_kind kind, struct buffer *body)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = ENTRY_HEADER_MAX};
    AUTO(run_unref) struct run *run = run_create(0);
    struct attaching *attaching = data;
    struct entry_header header = {.kind = kind,
        .time_ms = attaching->time_ms,
        .actor = {.user = bytes_of_string(MARKER_SERVER),
            .method = bytes_of_string("server"),
            .command = bytes_of_string("reckon copy")}};

    bytes_put_u64(header.id.bytes, ++attaching->mark.index);
    entry_body_hash(buffer_bytes(body), header.body_hash);
    if (run == NULL || entry_header_encode(&header, &encoded) != ERR_OK) {
        return ERR_NO_MEMORY;
    }
    run_set_first_index(run, attaching->mark.index);
    TRY(run_append(run, &(struct entry){.term = attaching->mark.term,
                            .type = ENTRY_COMMAND,
                            .header = buffer_bytes(&encoded),
                            .body = buffer_bytes(body)}));
    TRY(buffer_append(&attaching->tail->runs, (const void *)&run, sizeof(struct run *)));
    run = NULL;
    return ERR_OK;
}

enum err copy_redactions_attach(const struct backup_redactions *redactions, uint64_t time_ms,
    struct copy_tail *tail, struct past_log *log)
{
    AUTO(buffer_deinit) struct buffer members = {.size_max = ARCHIVE_CONFIGURATION_MAX};
    struct attaching attaching = {.tail = tail, .time_ms = time_ms};
    struct journal_position journal;
    struct archive_mark end;

    TRY(log->ops->get_marks(log->archive, &end, &journal, &(uint64_t){0}, &members));
    attaching.mark = end;
    tail->runs.size_max = BACKUP_REDACTIONS_MAX;
    TRY(backup_redactions_encode_missing(redactions, &end, add_entry, &attaching));
    log->tail = (struct run *const *)(const void *)tail->runs.base;
    log->tail_count = tail->runs.size / sizeof(struct run *);
    return ERR_OK;
}

void copy_tail_deinit(struct copy_tail *tail)
{
    struct run **runs = (struct run **)(void *)tail->runs.base;

    for (size_t i = 0; i < tail->runs.size / sizeof(struct run *); i++) {
        run_unref(&runs[i]);
    }
    buffer_deinit(&tail->runs);
}
