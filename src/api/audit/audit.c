/* SPDX-License-Identifier: Apache-2.0 */
#include "api/audit/audit.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/check.h"
#include "base/map.h"
#include "base/pack.h"
#include "base/sha256.h"
#include "base/trace.h"
#include "base/utf8.h"

enum { SALT_SIZE = 16, MEMO_SIZE_MAX = 256 << 10, TEXTS = 8, TEXT_MAX = 1024, RETRY_MS = 10000 };

/* One distinct audit event and the count of its repeats. */
struct memo {
    struct audit *audit;
    uint8_t key[SHA256_SIZE];
    uint8_t user[SHA256_SIZE]; /* Hash of the user name. */
    struct arena arena;
    struct audit_observation event;
    struct core_actor actor;
    uint64_t due_ms;
    uint32_t count;           /* Occurrences that are not in the log yet. */
    uint32_t count_in_flight; /* The part of `count` that the pending write covers. */
    bool is_in_flight;        /* The core thread is processing `write`. */
    bool is_incomplete;       /* Copying the event ran out of memory. */
    struct buffer body;
    struct core_write write;
};

struct audit {
    struct env *env;
    struct core *core;
    unsigned *waiting;
    struct map memos; /* Maps a key to its struct memo. */
    bool is_full;     /* The warning about a full table was logged. */
};

/* -- Hashing and copying events ---------------------------------------------------------------- */

static void list_texts(const struct audit_observation *event, struct bytes texts[TEXTS])
{
    texts[0] = event->verb;
    texts[1] = event->subresource;
    texts[2] = event->group;
    texts[3] = event->resource;
    texts[4] = event->namespace;
    texts[5] = event->name;
    texts[6] = event->path;
    texts[7] = event->annotations;
}

static void hash_access(const struct audit_observation *event, uint8_t key[SHA256_SIZE])
{
    struct bytes parts[TEXTS + 3];
    uint32_t numbers[TEXTS + 3];

    list_texts(event, parts);
    for (unsigned i = 0; i < TEXTS; i++) {
        numbers[i] = (uint32_t)parts[i].size;
    }
    numbers[TEXTS] = event->refused;
    numbers[TEXTS + 1] = event->code;
    numbers[TEXTS + 2] = event->is_unauthorized;
    parts[TEXTS] = bytes_of(numbers, sizeof numbers);
    parts[TEXTS + 1] = event->actor->user;
    parts[TEXTS + 2] = event->actor->credential;
    sha256_of_parts(parts, TEXTS + 3, key);
}

static struct bytes keep(struct memo *memo, struct bytes text)
{
    const uint8_t *copy = arena_copy(&memo->arena, text);

    memo->is_incomplete = memo->is_incomplete || copy == NULL;
    return bytes_of(copy, copy == NULL ? 0 : text.size);
}

/* A denied request can contain any bytes, but the log accepts only short, valid UTF-8. */
static struct bytes keep_text(struct memo *memo, struct bytes text)
{
    text.size = text.size < TEXT_MAX ? text.size : TEXT_MAX;
    text.size = utf8_valid_size(text);
    return keep(memo, text);
}

static void copy_access(struct memo *memo, const struct audit_observation *event)
{
    const struct core_actor *from = event->actor;
    struct bytes *groups = arena_alloc_array(&memo->arena, from->groups_count, sizeof *groups);

    memo->is_incomplete = memo->is_incomplete || groups == NULL;
    memo->actor = (struct core_actor){.user = keep(memo, from->user),
        .groups = groups,
        .groups_count = groups == NULL ? 0 : from->groups_count,
        .method = keep(memo, from->method),
        .credential = keep(memo, from->credential),
        .source = keep(memo, from->source),
        .details = keep(memo, from->details),
        .agent = keep_text(memo, from->agent),
        .command = keep_text(memo, from->command)};
    for (unsigned i = 0; i < memo->actor.groups_count; i++) {
        groups[i] = keep(memo, from->groups[i]);
    }
    memo->event = (struct audit_observation){.actor = &memo->actor,
        .refused = event->refused,
        .code = event->code,
        .is_unauthorized = event->is_unauthorized,
        .verb = keep_text(memo, event->verb),
        .subresource = keep_text(memo, event->subresource),
        .group = keep_text(memo, event->group),
        .resource = keep_text(memo, event->resource),
        .namespace = keep_text(memo, event->namespace),
        .name = keep_text(memo, event->name),
        .path = keep_text(memo, event->path),
        .annotations = keep(memo, event->annotations)};
}

/* -- Writing ----------------------------------------------------------------------------------- */

static void write_text(struct pack_writer *writer, const char *key, struct bytes text)
{
    pack_write_str(writer, bytes_of_string(key));
    pack_write_str(writer, text);
}

/* The format is described under "Access records" in docs/internals/formats/entry.md. */
static enum err encode(struct memo *memo)
{
    const struct audit_observation *event = &memo->event;
    bool has_path = event->path.size > 0;
    bool has_decision = event->refused != 0 && event->refused != 401;
    struct pack_writer writer;
    uint8_t *salt;

    buffer_clear(&memo->body);
    salt = buffer_reserve(&memo->body, SALT_SIZE);
    if (salt == NULL) {
        return ERR_NO_MEMORY;
    }
    env_random(memo->audit->env, salt, SALT_SIZE);
    buffer_commit(&memo->body, SALT_SIZE);
    pack_writer_init(&writer, &memo->body);
    pack_write_array(&writer, 0); /* An access record has no operations. */
    pack_write_map(&writer, 7u + (has_path ? 1 : 0) + (event->refused != 0 ? 1 : 0) +
                                (has_decision ? 1 : 0) + (event->code != 0 ? 1 : 0) +
                                (event->annotations.size > 0 ? 1 : 0) +
                                (memo->actor.details.size > 0 ? 1 : 0));
    write_text(&writer, "subresource", event->subresource);
    write_text(&writer, "group", event->group);
    write_text(&writer, "resource", event->resource);
    write_text(&writer, "namespace", event->namespace);
    write_text(&writer, "name", event->name);
    write_text(&writer, "verb", event->verb);
    pack_write_str(&writer, bytes_of_string("count"));
    pack_write_uint(&writer, memo->count);
    if (has_path) {
        write_text(&writer, "path", event->path);
    }
    if (event->refused != 0) {
        pack_write_str(&writer, bytes_of_string("refused"));
        pack_write_uint(&writer, event->refused);
    }
    if (has_decision) {
        write_text(
            &writer, "decision", bytes_of_string(event->is_unauthorized ? "forbid" : "allow"));
    }
    if (event->code != 0) {
        pack_write_str(&writer, bytes_of_string("code"));
        pack_write_uint(&writer, event->code);
    }
    if (event->annotations.size > 0) {
        pack_write_str(&writer, bytes_of_string("annotations"));
        pack_write_raw(&writer, event->annotations);
    }
    if (memo->actor.details.size > 0) {
        pack_write_str(&writer, bytes_of_string("user"));
        pack_write_raw(&writer, memo->actor.details);
    }
    return pack_writer_result(&writer);
}

/* After a failed write the count is kept for a retry, unless the error is permanent. */
static void on_written(struct core_write *write)
{
    struct memo *memo = LIST_ITEM(write, struct memo, write);
    bool is_permanent = write->result == ERR_INVALID || write->result == ERR_MALFORMED ||
                        write->result == ERR_TOO_BIG;

    --*memo->audit->waiting;
    memo->is_in_flight = false;
    if (write->result == ERR_OK || is_permanent) {
        memo->count -= memo->count_in_flight;
    }
    memo->due_ms =
        env_now_ms(memo->audit->env) + (write->result == ERR_OK ? AUDIT_PAUSE_MS : RETRY_MS);
}

static void write_memo(struct memo *memo)
{
    struct audit *audit = memo->audit;

    if (encode(memo) != ERR_OK) {
        return; /* Out of memory; the next tick retries. */
    }
    memo->count_in_flight = memo->count;
    memo->is_in_flight = true;
    memo->write = (struct core_write){.kind = CORE_WRITE_ACCESS,
        .actor = memo->actor,
        .body = buffer_bytes(&memo->body),
        .on_done = on_written};
    core_make_id(audit->env, memo->write.id);
    ++*audit->waiting;
    core_write(audit->core, audit->env, &memo->write);
}

/* -- Recording --------------------------------------------------------------------------------- */

static void drop(struct memo *memo)
{
    (void)map_remove(&memo->audit->memos, bytes_of(memo->key, sizeof memo->key));
    arena_deinit(&memo->arena);
    buffer_deinit(&memo->body);
    free(memo);
}

/* Count a repeat of a known event. Returns false if the event is new. */
static bool count_up(struct audit *audit, const struct audit_observation *event)
{
    uint8_t key[SHA256_SIZE];
    struct memo *memo;

    hash_access(event, key);
    memo = map_get(&audit->memos, bytes_of(key, sizeof key));
    if (memo != NULL) {
        memo->count += memo->count < UINT32_MAX;
    }
    return memo != NULL;
}

static bool has_share_left(const struct audit *audit, const uint8_t user[SHA256_SIZE])
{
    uint32_t cursor = 0;
    uint32_t count = 0;
    struct bytes key;
    void *value;

    while (map_next(&audit->memos, &cursor, &key, &value)) {
        count += memcmp(((struct memo *)value)->user, user, SHA256_SIZE) == 0;
    }
    return count < AUDIT_SHARE_MAX;
}

static void begin_memo(
    struct audit *audit, const struct audit_observation *event, const uint8_t user[SHA256_SIZE])
{
    struct memo *memo = calloc(1, sizeof *memo);

    if (memo == NULL) {
        return;
    }
    memo->audit = audit;
    memo->count = 1;
    memcpy(memo->user, user, sizeof memo->user);
    hash_access(event, memo->key);
    arena_init(&memo->arena, MEMO_SIZE_MAX);
    buffer_init(&memo->body, MEMO_SIZE_MAX);
    if (map_set(&audit->memos, bytes_of(memo->key, sizeof memo->key), memo) != ERR_OK) {
        if (!audit->is_full) {
            trace(TRACE_WARNING, "api",
                "too many Secret reads or denied requests: not all are recorded in the audit log");
        }
        audit->is_full = true;
        drop(memo);
        return;
    }
    copy_access(memo, event);
    if (memo->is_incomplete) {
        drop(memo); /* An incomplete record could name the wrong user or object. */
        return;
    }
    write_memo(memo);
}

void audit_record(struct audit *audit, const struct audit_observation *event)
{
    struct audit_observation seen = *event;
    uint8_t user[SHA256_SIZE];

    if (count_up(audit, &seen)) {
        return;
    }
    sha256_of(event->actor->user, user);
    if (!has_share_left(audit, user)) {
        seen.namespace = seen.name = seen.path = seen.annotations = bytes_of(NULL, 0);
        if (count_up(audit, &seen)) {
            return;
        }
    }
    begin_memo(audit, &seen, user);
}

void audit_tick(struct audit *audit)
{
    uint64_t now_ms = env_now_ms(audit->env);
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    while (map_next(&audit->memos, &cursor, &key, &value)) {
        struct memo *memo = value;

        if (memo->is_in_flight || memo->due_ms > now_ms) {
            continue;
        }
        if (memo->count > 0) {
            write_memo(memo);
        } else {
            drop(memo);
            audit->is_full = false;
        }
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err audit_create(
    struct env *env, struct core *core, unsigned *waiting, struct audit **out_audit)
{
    struct audit *audit = calloc(1, sizeof *audit);
    uint8_t seed[SIPHASH_KEY_SIZE];

    if (audit == NULL) {
        return ERR_NO_MEMORY;
    }
    audit->env = env;
    audit->core = core;
    audit->waiting = waiting;
    env_random(env, seed, sizeof seed);
    map_init(&audit->memos, seed, AUDIT_MEMOS_MAX);
    *out_audit = audit;
    return ERR_OK;
}

void audit_destroy(struct audit **pointer)
{
    struct audit *audit = *pointer;
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    *pointer = NULL;
    if (audit == NULL) {
        return;
    }
    while (map_next(&audit->memos, &cursor, &key, &value)) {
        CHECK(!((struct memo *)value)->is_in_flight);
        drop(value);
    }
    map_deinit(&audit->memos);
    free(audit);
}
