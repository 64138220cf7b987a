/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/write_conflicts.h"

#include <stdio.h>
#include <sys/param.h>
#include <xxhash.h>

#include "base/auto.h"
#include "base/map.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/history/log/console_log.h"
#include "cli/output/object_name.h"
#include "history/replay/entries/command_body.h"
#include "state/delta.h"
#include "state/level.h"

enum {
    ENTRIES_MAX = 4000,
    WINDOW_MS = 10 * 60 * 1000,
    REVERSALS_MIN = 4,
    REPORTED_MAX = 5,
    FIELDS_MAX = 1 << 20,
    ARENA_MAX = 256 << 20,
};

struct edit {
    struct bytes writer;
    uint64_t hash; /* Of the value. */
};

struct field {
    struct bytes object, path; /* The object as `reckon history` takes it. */
    struct edit last, before;  /* Of different writers. */
    uint32_t reversals;        /* In a row. */
};

struct scan {
    struct arena *arena;
    struct map *fields;
    struct map *bodies; /* A struct buffer for each object that the entries have in full. */
    uint64_t since_ms;
    struct bytes writer, object; /* Of the current operation. */
};

static enum err add_edit(struct scan *scan, struct bytes path, struct bytes value)
{
    const struct edit edit = {scan->writer, XXH3_64bits(value.base, value.size)};
    struct bytes key = text_format(scan->arena, "%.*s %.*s", TEXT_OF(scan->object), TEXT_OF(path));
    struct field *field = map_get(scan->fields, key);

    if (field == NULL) {
        field = arena_alloc(scan->arena, sizeof *field);
        if (field == NULL || key.size == 0) {
            return ERR_NO_MEMORY;
        }
        *field = (struct field){.object = scan->object, .path = path, .last = edit};
        return map_set(scan->fields, key, field);
    }
    if (edit.hash == field->last.hash) {
        return ERR_OK;
    }
    if (!bytes_are_equal(edit.writer, field->last.writer)) {
        bool is_reversal =
            bytes_are_equal(edit.writer, field->before.writer) && edit.hash == field->before.hash;

        field->reversals = is_reversal ? field->reversals + 1 : 0;
        field->before = field->last;
    }
    field->last = edit;
    return ERR_OK;
}

static bool is_map(struct bytes value)
{
    struct pack_reader reader;

    pack_reader_init(&reader, value);
    return pack_read_map(&reader, DELTA_EDITS_MAX) > 0;
}

/* Add the members of a delta, or of a map that a delta sets. A list counts as one field. The
 * recursion ends at DELTA_DEPTH_MAX. */
static enum err add_members(
    struct scan *scan, struct bytes parent, struct bytes map, bool is_delta, int depth)
{
    struct pack_reader reader;

    pack_reader_init(&reader, map);
    for (uint32_t left = pack_read_map(&reader, DELTA_EDITS_MAX); left > 0; left--) {
        struct bytes name = pack_read_str(&reader, reader.size);
        struct bytes value = pack_read_value(&reader);
        struct bytes path = text_format(scan->arena, "%.*s.%.*s", TEXT_OF(parent), TEXT_OF(name));
        bool is_nested = is_delta && text_begins(value, "\x92\x02"); /* [2, delta] */

        if (is_nested || (is_delta && text_begins(value, "\x92\x01"))) { /* [1, value] */
            value = bytes_of(value.base + 2, value.size - 2);
        }
        if (depth < DELTA_DEPTH_MAX && is_map(value)) {
            TRY(add_members(scan, path, value, is_nested, depth + 1));
        }
        if (!is_nested && !text_is(path, ".metadata.managedFields")) {
            TRY(add_edit(scan, path, value));
        }
    }
    return ERR_OK;
}

/* The log has an update as a delta or as the whole object. */
static enum err add_update(struct scan *scan, const struct operation *operation)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = ARENA_MAX};
    AUTO(buffer_deinit) struct buffer derived = {.size_max = COMMAND_SIZE_MAX};
    struct buffer *body = map_get(scan->bodies, scan->object);
    struct bytes delta = operation->payload, after = operation->payload;

    if (body == NULL) {
        body = arena_alloc(scan->arena, sizeof *body);
        if (body == NULL || map_set(scan->bodies, scan->object, body) != ERR_OK) {
            return ERR_NO_MEMORY;
        }
        buffer_init(body, COMMAND_SIZE_MAX);
    }
    if (body->size > 0 &&
        (operation->kind == OPERATION_DELTA ? delta_apply(buffer_bytes(body), delta, &derived)
                                            : delta_make(buffer_bytes(body), after, LEVEL_NEWEST,
                                                  &scratch, &derived)) != ERR_OK) {
        buffer_clear(&derived);
    }
    *(operation->kind == OPERATION_DELTA ? &after : &delta) = buffer_bytes(&derived);
    buffer_clear(body);
    TRY(buffer_append(body, after.base, after.size));
    return add_members(scan, bytes_of_string(""), delta, true, 0);
}

static void free_bodies(struct map *bodies)
{
    struct bytes key;
    uint32_t cursor = 0;
    void *body;

    while (map_next(bodies, &cursor, &key, &body)) {
        buffer_deinit(body);
    }
    map_deinit(bodies);
}

/* Programs that share a user differ in their user agent. */
static struct bytes name_writer(struct arena *arena, const struct entry_header *header)
{
    struct bytes agent = header->actor.agent, program;

    if (header->causes.reactor.size > 0) {
        return text_format(arena, "the built-in %.*s", TEXT_OF(header->causes.reactor));
    }
    return text_next(&agent, '/', &program)
               ? text_format(arena, "%.*s (%.*s)", TEXT_OF(header->actor.user), TEXT_OF(program))
               : text_format(arena, "%.*s", TEXT_OF(header->actor.user));
}

static struct bytes name_of(struct arena *arena, const struct object_key *key)
{
    if (object_name_is_used(stdout)) {
        return object_name_of_key(arena, *key);
    }
    return text_format(arena, "%.*s%s%.*s/%.*s%s%.*s", TEXT_OF(key->resource),
        key->group.size > 0 ? "." : "", TEXT_OF(key->group), TEXT_OF(key->name),
        key->namespace.size > 0 ? " -n " : "", TEXT_OF(key->namespace));
}

static enum err on_entry(void *data, const struct archive_entry *entry)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    struct scan *scan = data;
    struct entry_header header;
    struct command_reader reader;
    struct operation operation;

    if (entry->entry.type != ENTRY_COMMAND ||
        entry_header_decode(entry->entry.header, &header) != ERR_OK ||
        header.time_ms < scan->since_ms || !command_body_is(header.kind)) {
        return ERR_OK;
    }
    scan->writer = name_writer(scan->arena, &header);
    command_body_open_entry(&body, header.kind, entry);
    command_body_read(&body, &reader);
    while (command_reader_next(&reader, &operation)) {
        if (operation.kind == OPERATION_DELTA ||
            (operation.kind == OPERATION_PUT && operation.expected_revision != 0)) {
            scan->object = name_of(scan->arena, &operation.key);
            TRY(add_update(scan, &operation));
        }
    }
    return ERR_OK;
}

/* Describe the field with the most reversals, and forget its object. Returns false if there is
 * none. */
static bool take_worst(struct scan *scan, struct doctor_finding *finding)
{
    struct field *worst = NULL;
    struct bytes key;
    uint32_t cursor = 0;
    void *value;

    while (map_next(scan->fields, &cursor, &key, &value)) {
        struct field *field = value;

        worst =
            field->reversals >= (worst != NULL ? worst->reversals : REVERSALS_MIN) ? field : worst;
    }
    if (worst == NULL) {
        return false;
    }
    finding->state = DOCTOR_WARNING;
    (void)snprintf(finding->text, sizeof finding->text,
        "%.*s and %.*s have overwritten each other %u times in %.*s of %.*s",
        TEXT_OF(worst->before.writer), TEXT_OF(worst->last.writer), worst->reversals,
        TEXT_OF(worst->path), TEXT_OF(worst->object));
    /* A role's name can contain shell syntax. */
    (void)snprintf(
        finding->next, sizeof finding->next, "reckon history %.*s", TEXT_OF(worst->object));
    if (strpbrk(finding->next, "\"#$&'()*;<>?[\\]`{|}~!\n") != NULL) {
        finding->next[0] = '\0';
    }
    for (cursor = 0; map_next(scan->fields, &cursor, &key, &value);) {
        struct field *field = value;

        field->reversals = bytes_are_equal(field->object, worst->object) ? 0 : field->reversals;
    }
    return true;
}

void write_conflicts_check(struct console *console, doctor_finding_fn on_finding, void *data)
{
    AUTO(console_log_close) struct console_log log = {0};
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    AUTO(map_deinit) struct map fields = {0};
    AUTO(free_bodies) struct map bodies = {0};
    struct scan scan = {.arena = &arena,
        .fields = &fields,
        .bodies = &bodies,
        .since_ms = env_wall_ms(console->env) - WINDOW_MS};
    struct doctor_finding finding = {
        .name = "writers", .text = "no two writers keep overwriting each other"};
    struct error error = {0};
    uint8_t seed[SIPHASH_KEY_SIZE];
    enum err err = console_log_open(console, &log, &error);

    env_random(console->env, seed, sizeof seed);
    map_init(&bodies, seed, FIELDS_MAX);
    map_init(&fields, seed, FIELDS_MAX);
    if (err == ERR_OK) {
        uint64_t first = log.log.last_index - MIN(log.log.last_index, ENTRIES_MAX) + 1;

        err = past_log_read(&log.log, MAX(first, log.first), on_entry, &scan);
    }
    for (int i = 0; i < REPORTED_MAX && take_worst(&scan, &finding); i++) {
        on_finding(data, &finding);
    }
    if (err != ERR_OK) {
        finding = (struct doctor_finding){.name = finding.name, .state = DOCTOR_WARNING};
        (void)snprintf(finding.text, sizeof finding.text, "cannot read the recent entries: %.400s",
            error.code != ERR_OK ? error.text : err_text(err));
    }
    if (err != ERR_OK || finding.state == DOCTOR_FINE) {
        on_finding(data, &finding);
    }
}
