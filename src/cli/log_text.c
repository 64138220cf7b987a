/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/log_text.h"

#include <inttypes.h>
#include <sodium/utils.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_msgpack.h"
#include "base/shown_text.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "history/audit/session_arguments.h"
#include "history/replay/authors/impersonation.h"
#include "history/replay/entries/access_record.h"
#include "history/replay/entries/command_body.h"
#include "log/entry.h"
#include "log/purge.h"
#include "schema/tree.h"
#include "state/command.h"
#include "state/object_key.h"
#include "state/origin.h"

/* As documents and JSON, what is packed in one entry takes far more than its bytes. */
#define ARENA_MAX ((size_t)4 << 30)

static const char *const types[] = {
    [ENTRY_COMMAND] = "command", [ENTRY_BARRIER] = "barrier", [ENTRY_CONFIGURATION] = "members"};

static const char *const operations[] = {
    [OPERATION_PUT] = "put", [OPERATION_DELTA] = "delta", [OPERATION_DELETE] = "delete"};

static const char *const triggers[] = {[ORIGIN_CHANGE] = "change",
    [ORIGIN_TIME] = "time",
    [ORIGIN_LEADER] = "newLeader",
    [ORIGIN_HEARD] = "heartbeat",
    [ORIGIN_QUOTA] = "quota"};

/* -- Small texts ------------------------------------------------------------------------------- */

static void write_hex(struct bytes bytes, char *out)
{
    sodium_bin2hex(out, 2 * bytes.size + 1, bytes.base, bytes.size);
}

/* An entry may come from a damaged disk: no time is too late to be written. */
enum err log_text_time(uint64_t time_ms, struct buffer *out)
{
    char text[TIMESTAMP_MS_SIZE + 1];

    timestamp_write_ms(time_ms < TIMESTAMP_MS_MAX ? time_ms : TIMESTAMP_MS_MAX, text);
    return buffer_append(out, text, TIMESTAMP_MS_SIZE);
}

/* The body without its salt. */
static struct bytes unsalted(const struct archive_entry *entry)
{
    struct bytes body = entry->entry.body;

    return body.size < ENTRY_SALT_SIZE
               ? bytes_of(NULL, 0)
               : bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE);
}

/* What a command has, which may be none on objects. */
static void open_body(struct command_body *body, uint32_t kind, const struct archive_entry *entry)
{
    if (command_body_is(kind)) {
        command_body_open_entry(body, kind, entry);
    }
}

/* Why it changed nothing, for people. */
static const char *refusal_text(enum err refused)
{
    return refused == ERR_DUPLICATE ? "duplicate of an earlier entry" : err_text(refused);
}

/* Where the entry says it comes from; nowhere, if it does not or cannot be read. The key that a
 * look is about is written to `about`. */
static struct origin read_origin(const struct command_body *body, struct object_key_bytes *about)
{
    struct command_reader reader;
    struct operation operation;
    struct origin origin = {0};

    if (!body->has_origin) {
        return origin;
    }
    command_body_read(body, &reader);
    while (command_reader_next(&reader, &operation)) {
    }
    if (command_reader_end(&reader) != ERR_OK || origin_decode(reader.origin, &origin) != ERR_OK) {
        return (struct origin){0};
    }
    if (!origin.has_look || origin.look.about.size > 0) {
        return origin;
    }
    command_body_read(body, &reader);
    for (uint32_t i = 0; i <= origin.look.operation; i++) {
        if (!command_reader_next(&reader, &operation)) {
            return origin;
        }
    }
    if (object_key_encode(&operation.key, about) == ERR_OK) {
        origin.look.about = object_key_bytes_of(about);
    }
    return origin;
}

/* -- For people -------------------------------------------------------------------------------- */

struct text {
    struct buffer *out;
    enum err err;
};

__attribute__((format(printf, 2, 3))) static void add(struct text *text, const char *format, ...);

static void add(struct text *text, const char *format, ...)
{
    char line[1024];
    va_list args;
    int size;

    va_start(args, format);
    size = vsnprintf(line, sizeof line, format, args);
    va_end(args);
    if (text->err == ERR_OK && size > 0) {
        /* A line feed at the end is the format's; any other came with somebody's name. */
        bool ends_line = format[strlen(format) - 1] == '\n';
        size_t shown = (size_t)size < sizeof line ? (size_t)size : sizeof line - 1;

        text->err =
            shown_text_append(bytes_of(line, shown - (ends_line ? 1 : 0)), false, text->out);
        if (text->err == ERR_OK && ends_line) {
            text->err = buffer_append(text->out, "\n", 1);
        }
    }
}

/* As JSON, in which escapes change no value. */
static enum err append_json(const struct doc *doc, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer json = {0};
    enum err err;

    buffer_init(&json, ARENA_MAX);
    err = doc_json_encode(doc, DOC_JSON_COMPACT, &json);
    return err == ERR_OK ? shown_text_append(buffer_bytes(&json), false, out) : err;
}

static void add_payload(struct text *text, const struct operation *operation)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc doc;

    if (operation->payload.size == 0 || text->err != ERR_OK) {
        return;
    }
    arena_init(&arena, ARENA_MAX);
    text->err = doc_msgpack_decode_numbered(operation->payload, &arena, &doc, NULL);
    if (text->err == ERR_OK) {
        add(text, " ");
        text->err = append_json(&doc, text->out);
    }
}

static void add_key(struct text *text, const struct object_key *key)
{
    add(text, " %.*s/%.*s/%.*s/%.*s", TEXT_OF(key->group), TEXT_OF(key->resource),
        TEXT_OF(key->namespace), TEXT_OF(key->name));
}

static void add_operations(struct text *text, const struct archive_entry *entry,
    const struct command_body *body, const struct log_text_options *options)
{
    struct command_reader reader;
    struct operation operation;
    uint64_t revision = entry->revision;

    if (entry->entry.body.size < ENTRY_SALT_SIZE) {
        add(text, "  (no body)\n");
        return;
    }
    command_body_read(body, &reader);
    while (command_reader_next(&reader, &operation)) {
        add(text, "  %-6s", operations[operation.kind]);
        add_key(text, &operation.key);
        add(text, " at revision %" PRIu64, revision++);
        if (options->has_bodies) {
            add_payload(text, &operation);
        }
        add(text, "\n");
    }
    if (command_reader_end(&reader) != ERR_OK) {
        add(text, "  (unreadable body: nothing was changed)\n");
    }
}

/* What is left of what a purge took. */
static void add_taken(struct text *text, struct bytes taken)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    struct command_reader reader;
    struct operation operation;

    command_body_open_stripped(&body, taken);
    command_body_read(&body, &reader);
    while (command_reader_next(&reader, &operation)) {
        add(text, "           %-6s", operations[operation.kind]);
        add_key(text, &operation.key);
        add(text, "\n");
    }
}

static void add_purge(struct text *text, const struct archive_entry *entry, uint32_t kind)
{
    struct purge purge;

    if (purge_decode(unsalted(entry), kind == COMMAND_REDACTION, &purge) != ERR_OK) {
        add(text, "  (unreadable body: nothing was changed)\n");
        return;
    }
    for (uint32_t i = 0; i < purge.count; i++) {
        add(text, "  purge  body of entry %" PRIu64 "\n", purge.indices[i]);
        if (purge.has_taken) {
            add_taken(text, purge.taken[i]);
        }
    }
}

/* A session has no verb in its record. */
static void add_request(struct text *text, const struct access_request *request)
{
    const struct doc *details = tree_at(request->map, "options");
    const struct bytes subresource = request->subresource;

    if (tree_text(request->map, "verb").size == 0) {
        add(text, "  %-6.*s", TEXT_OF(subresource));
    } else {
        add(text, "  %-6.*s%s%.*s", TEXT_OF(request->verb), subresource.size > 0 ? " " : "",
            TEXT_OF(subresource));
    }
    if (request->path.size > 0) {
        add(text, " %.*s", TEXT_OF(request->path));
    } else if (request->resource.size > 0) {
        add(text, " %.*s/%.*s/%.*s/%.*s", TEXT_OF(request->group), TEXT_OF(request->resource),
            TEXT_OF(request->namespace), TEXT_OF(request->name));
    }
    details = details != NULL ? details : tree_at(request->map, "annotations");
    if (details != NULL && text->err == ERR_OK) {
        add(text, " ");
        text->err = append_json(details, text->out);
    }
    if (request->count > 1) {
        add(text, " %" PRIu64 " times", request->count);
    }
    if (request->is_lost) {
        add(text, "  (a server could not record requests)");
    } else if (request->code >= 400) {
        add(text, "  (%s: %u%s%.*s)", request->is_denied ? "refused" : "failed", request->code,
            request->reason.size > 0 ? ", " : "", TEXT_OF(request->reason));
    }
    add(text, "\n");
}

static void add_access(struct text *text, const struct archive_entry *entry, bool has_counts)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct doc record = session_arguments_read(entry, NULL, &arena);
    uint64_t hidden = 0;

    if (record.type == DOC_NULL) {
        add(text, "  (unreadable body)\n");
        return;
    }
    for (uint32_t i = 0; i < access_record_size(&record); i++) {
        const struct access_request request = access_record_request(&record, i, 0);

        if (has_counts || request.map == &record || request.is_denied || request.reads_secrets) {
            add_request(text, &request);
        } else {
            hidden += request.count;
        }
    }
    if (hidden > 0) {
        add(text, "  counts of %" PRIu64 " request%s (--user lists them)\n", hidden,
            hidden == 1 ? "" : "s");
    }
}

static void add_login(struct text *text, const struct archive_entry *entry,
    const struct entry_header *header, const struct command_body *body)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct object_key_bytes about;
    struct doc user = doc_null();
    struct bytes line;

    if (header->kind != COMMAND_ACCESS) {
        (void)!doc_msgpack_decode(read_origin(body, &about).user, &arena, &user, NULL);
    } else {
        const struct doc record = access_record_read(entry, &arena);

        user = tree_at(&record, "user") != NULL ? *tree_at(&record, "user") : user;
    }
    line = log_text_login(&user, header->actor.credential, &arena);
    if (line.size > 0) {
        add(text, "  login  %.*s\n", TEXT_OF(line));
    }
}

static void add_header(struct text *text, const struct entry_header *header)
{
    const struct bytes real = impersonation_name(&header->actor), user = header->actor.user;

    if (text->err == ERR_OK) {
        text->err = log_text_time(header->time_ms, text->out);
    }
    add(text, " by %.*s%s%.*s", TEXT_OF(real), real.size > 0 ? " as " : "", TEXT_OF(user));
    if (header->actor.source.size > 0) {
        add(text, " from %.*s", TEXT_OF(header->actor.source));
    }
    if (header->causes.reactor.size > 0) {
        add(text, " (%.*s)", TEXT_OF(header->causes.reactor));
    }
    for (uint32_t i = 0; i < header->causes.count; i++) {
        const char *relation = header->kind == COMMAND_REDACTION ? " planned at" : " caused by";
        add(text, "%s %" PRIu64, i == 0 ? relation : ",", header->causes.indices[i]);
    }
}

/* What was asked for, or what a reactor saw. */
static void add_origin(struct text *text, const struct command_body *body)
{
    struct object_key_bytes about;
    struct origin origin = read_origin(body, &about);
    struct object_key key;

    if (origin.has_look) {
        add(text, ", based on entry %" PRIu64, origin.look.seen);
    }
    if (origin.state_hash.index != 0) {
        add(text, ", recording the state hash after entry %" PRIu64, origin.state_hash.index);
    }
    if (object_key_decode(origin.tombstone.key, &key) == ERR_OK) {
        add(text, ", redacting %.*s %.*s%s%.*s up to revision %" PRIu64, TEXT_OF(key.resource),
            TEXT_OF(key.namespace), key.namespace.size > 0 ? "/" : "", TEXT_OF(key.name),
            origin.tombstone.to);
    }
    if (origin.has_request) {
        const struct origin_request *request = &origin.request;
        add(text, " to %.*s%s%.*s", TEXT_OF(request->verb),
            request->subresource.size > 0 ? " " : "", TEXT_OF(request->subresource));
        if (request->reason.size > 0) {
            add(text, " because \"%.*s\"", TEXT_OF(request->reason));
        }
    }
    if (origin.annotations.size > 0) {
        add(text, ", annotated");
        add_payload(text, &(struct operation){.payload = origin.annotations});
    }
}

enum err log_text_human(
    const struct archive_entry *entry, const struct log_text_options *options, struct buffer *out)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    struct text text = {.out = out};
    struct entry_header header;
    size_t size = out->size;

    add(&text, "%8" PRIu64 "  term %" PRIu64 "  ", entry->index, entry->entry.term);
    if (entry->entry.type != ENTRY_COMMAND) {
        add(&text, "%s", types[entry->entry.type]);
    } else if (text.err == ERR_OK &&
               (text.err = entry_header_decode(entry->entry.header, &header)) == ERR_OK) {
        open_body(&body, header.kind, entry);
        add_header(&text, &header);
        add_origin(&text, &body);
    }
    if (options->refused != ERR_OK) {
        add(&text, "  (refused: %s)", refusal_text(options->refused));
    }
    add(&text, "%s%s%s\n", entry->is_purged ? "  (purged)" : "",
        options->is_undone ? "  (undone by a restore)" : "",
        options->is_committed ? "" : "  (not known to be committed)");
    if (entry->entry.type == ENTRY_COMMAND && !entry->is_purged && text.err == ERR_OK) {
        add_login(&text, entry, &header, &body);
        if (command_body_is(header.kind)) {
            add_operations(&text, entry, &body, options);
        } else if (header.kind == COMMAND_PURGE || header.kind == COMMAND_REDACTION) {
            add_purge(&text, entry, header.kind);
        } else if (header.kind == COMMAND_ACCESS) {
            add_access(&text, entry, options->has_counts);
        }
    }
    if (text.err != ERR_OK) {
        out->size = size;
    }
    return text.err;
}

/* -- What is looked for ------------------------------------------------------------------------ */

/* The verb that the first operation is the work of. */
static const char *verb_of_operation(const struct command_body *body)
{
    struct command_reader reader;
    struct operation operation;

    command_body_read(body, &reader);
    if (!command_reader_next(&reader, &operation)) {
        return "";
    }
    if (operation.kind == OPERATION_PUT && operation.is_expecting &&
        operation.expected_revision == 0) {
        return "create";
    }
    return operation.kind == OPERATION_DELETE ? "delete" : "update";
}

static bool has_verb(const struct archive_entry *entry, uint32_t kind, const char *verb)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    struct object_key_bytes about;
    struct origin origin;

    if (kind == COMMAND_ACCESS) {
        return access_record_has_verb(
            entry, strcmp(verb, "port-forward") == 0 ? "portforward" : verb);
    }
    open_body(&body, kind, entry);
    origin = read_origin(&body, &about);
    if (origin.has_request) {
        return text_is(origin.request.verb, verb) || text_is(origin.request.subresource, verb);
    }
    return command_body_is(kind) && strcmp(verb_of_operation(&body), verb) == 0;
}

bool log_text_is_wanted(const struct archive_entry *entry, const char *user, const char *verb)
{
    struct entry_header header;

    if (user == NULL && verb == NULL) {
        return true;
    }
    return entry->entry.type == ENTRY_COMMAND &&
           entry_header_decode(entry->entry.header, &header) == ERR_OK &&
           (user == NULL || text_is(header.actor.user, user) ||
               text_is(impersonation_name(&header.actor), user)) &&
           (verb == NULL || has_verb(entry, header.kind, verb));
}

/* -- For programs ------------------------------------------------------------------------------ */

struct maker {
    struct command_body body; /* Of the entry: the document points into it. */
    struct arena arena;
    enum err err;
};

static void set(struct maker *maker, struct doc *object, const char *key, struct doc value)
{
    if (maker->err == ERR_OK) {
        maker->err = doc_object_set(object, &maker->arena, bytes_of_string(key), value);
    }
}

static struct doc number(uint64_t value)
{
    return value <= INT64_MAX ? doc_int((int64_t)value) : doc_uint(value);
}

static struct doc hex(struct maker *maker, struct bytes bytes)
{
    uint8_t *text = arena_alloc(&maker->arena, 2 * bytes.size + 1);

    if (text == NULL) {
        maker->err = ERR_NO_MEMORY;
        return doc_null();
    }
    write_hex(bytes, (char *)text);
    return doc_string(bytes_of(text, 2 * bytes.size));
}

static void append(struct maker *maker, struct doc *array, struct doc value)
{
    if (maker->err == ERR_OK) {
        maker->err = doc_array_append(array, &maker->arena, value);
    }
}

static struct doc make_actor(struct maker *maker, const struct actor *actor)
{
    struct doc object = doc_object();
    struct doc groups = doc_array();

    for (uint32_t i = 0; i < actor->groups_count; i++) {
        append(maker, &groups, doc_string(actor->groups[i]));
    }
    set(maker, &object, "user", doc_string(actor->user));
    set(maker, &object, "groups", groups);
    set(maker, &object, "method", doc_string(actor->method));
    set(maker, &object, "credential", doc_string(actor->credential));
    set(maker, &object, "source", doc_string(actor->source));
    set(maker, &object, "agent", doc_string(actor->agent));
    set(maker, &object, "command", doc_string(actor->command));
    return object;
}

static struct doc make_causes(struct maker *maker, const struct causes *causes)
{
    struct doc object = doc_object();
    struct doc indices = doc_array();

    for (uint32_t i = 0; i < causes->count; i++) {
        append(maker, &indices, number(causes->indices[i]));
    }
    set(maker, &object, "entries", indices);
    set(maker, &object, "reactor", doc_string(causes->reactor));
    set(maker, &object, "reactorVersion", number(causes->reactor_version));
    return object;
}

static void set_key(struct maker *maker, struct doc *object, const struct object_key *key)
{
    set(maker, object, "group", doc_string(key->group));
    set(maker, object, "resource", doc_string(key->resource));
    set(maker, object, "namespace", doc_string(key->namespace));
    set(maker, object, "name", doc_string(key->name));
}

/* `revision` is 0 where it is not known. */
static struct doc make_operation(
    struct maker *maker, const struct operation *operation, uint64_t revision, bool has_payload)
{
    struct doc object = doc_object();
    struct doc payload;

    set(maker, &object, "operation", doc_text(operations[operation->kind]));
    set_key(maker, &object, &operation->key);
    if (revision != 0) {
        set(maker, &object, "revision", number(revision));
    }
    if (operation->is_expecting) {
        set(maker, &object, "expectedRevision", number(operation->expected_revision));
    }
    if (operation->uid != NULL) {
        set(maker, &object, "uid", hex(maker, bytes_of(operation->uid, OBJECT_UID_SIZE)));
    }
    if (has_payload && operation->payload.size > 0 && maker->err == ERR_OK) {
        maker->err = doc_msgpack_decode_numbered(operation->payload, &maker->arena, &payload, NULL);
        set(maker, &object, "body", payload);
    }
    return object;
}

static struct doc make_look(struct maker *maker, const struct origin_look *look)
{
    struct doc object = doc_object(), about = doc_object();
    struct object_key key;

    if (object_key_decode(look->about, &key) == ERR_OK) {
        set_key(maker, &about, &key);
    }
    set(maker, &object, "seen", number(look->seen));
    set(maker, &object, "about", about);
    set(maker, &object, "nowMs", number(look->now_ms));
    if (look->silent_ms != ORIGIN_SILENT) {
        set(maker, &object, "silentMs", number(look->silent_ms));
    }
    set(maker, &object, "seed", hex(maker, bytes_of(look->seed, sizeof look->seed)));
    set(maker, &object, "place", number(look->place));
    if (look->trigger < sizeof triggers / sizeof triggers[0] && triggers[look->trigger] != NULL) {
        set(maker, &object, "trigger", doc_text(triggers[look->trigger]));
    }
    return object;
}

static struct doc make_request(struct maker *maker, const struct origin_request *request)
{
    struct doc object = doc_object();

    set(maker, &object, "verb", doc_string(request->verb));
    set(maker, &object, "subresource", doc_string(request->subresource));
    set(maker, &object, "session", doc_string(request->session));
    set(maker, &object, "reason", doc_string(request->reason));
    return object;
}

static void set_remark(struct maker *maker, struct doc *object, const struct origin *origin)
{
    struct doc state_hash = doc_object(), tombstone = doc_object();
    struct object_key key;

    if (origin->state_hash.index != 0) {
        set(maker, &state_hash, "index", number(origin->state_hash.index));
        set(maker, &state_hash, "hash",
            hex(maker, bytes_of(origin->state_hash.hash, sizeof origin->state_hash.hash)));
        set(maker, object, "fix", state_hash);
    }
    if (object_key_decode(origin->tombstone.key, &key) == ERR_OK) {
        set_key(maker, &tombstone, &key);
        set(maker, &tombstone, "to", number(origin->tombstone.to));
        set(maker, object, "blot", tombstone);
    }
}

static void set_origin(struct maker *maker, struct doc *object)
{
    struct object_key_bytes about;
    struct origin origin = read_origin(&maker->body, &about);

    if (origin.has_look) {
        const uint8_t *copy = arena_copy(&maker->arena, origin.look.about);

        origin.look.about = bytes_of(copy, copy == NULL ? 0 : origin.look.about.size);
        set(maker, object, "look", make_look(maker, &origin.look));
    }
    if (origin.has_request) {
        set(maker, object, "request", make_request(maker, &origin.request));
    }
    if (maker->err == ERR_OK) {
        maker->err = log_text_admission(&origin, &maker->arena, object);
    }
    set_remark(maker, object, &origin);
}

static void set_operations(struct maker *maker, struct doc *object,
    const struct archive_entry *entry, const struct log_text_options *options)
{
    struct command_reader reader;
    struct operation operation;
    struct doc array = doc_array();
    uint64_t revision = entry->revision;

    if (entry->entry.body.size < ENTRY_SALT_SIZE) {
        return;
    }
    command_body_read(&maker->body, &reader);
    while (command_reader_next(&reader, &operation) && maker->err == ERR_OK) {
        append(maker, &array, make_operation(maker, &operation, revision++, options->has_bodies));
    }
    set(maker, object, "operations", array);
    if (command_reader_end(&reader) != ERR_OK) {
        set(maker, object, "isReadable", doc_bool(false));
    }
}

/* What is left of what a purge took. */
static struct doc make_taken(struct maker *maker, uint64_t index, struct bytes taken)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    struct doc object = doc_object(), array = doc_array();
    struct command_reader reader;
    struct operation operation;

    command_body_open_stripped(&body, taken);
    if (body.is_packed) { /* The document needs it for longer. */
        const uint8_t *copy = arena_copy(&maker->arena, body.bytes);

        body.bytes = bytes_of(copy, copy == NULL ? 0 : body.bytes.size);
    }
    command_body_read(&body, &reader);
    while (command_reader_next(&reader, &operation) && maker->err == ERR_OK) {
        append(maker, &array, make_operation(maker, &operation, 0, false));
    }
    set(maker, &object, "entry", number(index));
    set(maker, &object, "operations", array);
    return object;
}

static void set_purge(
    struct maker *maker, struct doc *object, const struct archive_entry *entry, uint32_t kind)
{
    struct doc array = doc_array(), taken = doc_array();
    struct purge purge;

    if (purge_decode(unsalted(entry), kind == COMMAND_REDACTION, &purge) != ERR_OK) {
        set(maker, object, "isReadable", doc_bool(false));
        return;
    }
    for (uint32_t i = 0; i < purge.count; i++) {
        append(maker, &array, number(purge.indices[i]));
        if (purge.has_taken) {
            append(maker, &taken, make_taken(maker, purge.indices[i], purge.taken[i]));
        }
    }
    set(maker, object, "purges", array);
    if (purge.has_taken) {
        set(maker, object, "taken", taken);
    }
}

static void set_header(struct maker *maker, struct doc *object, const struct archive_entry *entry,
    const struct log_text_options *options)
{
    struct entry_header header;
    struct buffer time = {0};
    uint8_t *copy;

    maker->err = entry_header_decode(entry->entry.header, &header);
    if (maker->err != ERR_OK) {
        return;
    }
    buffer_init(&time, 64);
    maker->err = log_text_time(header.time_ms, &time);
    copy = arena_copy(&maker->arena, buffer_bytes(&time));
    if (maker->err == ERR_OK && copy != NULL) {
        set(maker, object, "time", doc_string(bytes_of(copy, time.size)));
    }
    buffer_deinit(&time);
    set(maker, object, "timeMs", number(header.time_ms));
    set(maker, object, "kind", number(header.kind));
    set(maker, object, "id", hex(maker, bytes_of(header.id.bytes, sizeof header.id.bytes)));
    set(maker, object, "actor", make_actor(maker, &header.actor));
    set(maker, object, "causes", make_causes(maker, &header.causes));
    set(maker, object, "bodyHash", hex(maker, bytes_of(header.body_hash, sizeof header.body_hash)));
    open_body(&maker->body, header.kind, entry);
    set_origin(maker, object);
    if (command_body_is(header.kind)) {
        set_operations(maker, object, entry, options);
    } else if ((header.kind == COMMAND_PURGE || header.kind == COMMAND_REDACTION) &&
               !entry->is_purged) {
        set_purge(maker, object, entry, header.kind);
    } else if (header.kind == COMMAND_ACCESS) {
        const struct doc access = session_arguments_read(entry, NULL, &maker->arena);

        if (access.type != DOC_NULL) {
            set(maker, object, "access", access);
        }
    }
}

static struct doc make_entry(
    struct maker *maker, const struct archive_entry *entry, const struct log_text_options *options)
{
    struct doc object = doc_object();

    set(maker, &object, "index", number(entry->index));
    set(maker, &object, "term", number(entry->entry.term));
    set(maker, &object, "type", doc_text(types[entry->entry.type]));
    set(maker, &object, "isCommitted", doc_bool(options->is_committed));
    set(maker, &object, "isPurged", doc_bool(entry->is_purged));
    if (options->is_undone) {
        set(maker, &object, "isUndone", doc_bool(true));
    }
    if (options->refused != ERR_OK) {
        set(maker, &object, "refused", doc_text(refusal_text(options->refused)));
    }
    set(maker, &object, "firstRevision", number(entry->revision));
    set(maker, &object, "revisions", number(entry->operations));
    if (options->is_committed) {
        set(maker, &object, "chain", hex(maker, bytes_of(entry->chain.hash, ENTRY_HASH_SIZE)));
    }
    if (entry->entry.type == ENTRY_COMMAND && maker->err == ERR_OK) {
        set_header(maker, &object, entry, options);
    }
    if (options->has_raw) {
        set(maker, &object, "rawHeader", doc_binary(entry->entry.header));
        set(maker, &object, "rawBody", doc_binary(entry->entry.body));
    }
    return object;
}

enum err log_text_json(
    const struct archive_entry *entry, const struct log_text_options *options, struct buffer *out)
{
    struct maker maker = {0};
    size_t size = out->size;
    struct doc object;

    arena_init(&maker.arena, ARENA_MAX);
    object = make_entry(&maker, entry, options);
    if (maker.err == ERR_OK) {
        maker.err = append_json(&object, out);
    }
    if (maker.err == ERR_OK) {
        maker.err = buffer_append(out, "\n", 1);
    }
    command_body_deinit(&maker.body);
    arena_deinit(&maker.arena);
    if (maker.err != ERR_OK) {
        out->size = size;
    }
    return maker.err;
}
