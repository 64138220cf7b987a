/* SPDX-License-Identifier: Apache-2.0 */
#include "api/audit/audit.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/check.h"
#include "base/map.h"
#include "base/pack.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/utf8.h"

enum { SALT_SIZE = 16, MEMO_SIZE_MAX = 256 << 10, TEXTS = 8, TEXT_MAX = 1024, RETRY_MS = 10000 };

/* What was seen. */
struct memo {
    struct audit *audit;
    uint8_t key[SHA256_SIZE];
    uint8_t user[SHA256_SIZE]; /* Hash of the name. */
    struct arena arena;
    struct audit_sight sight;
    struct core_actor actor;
    uint64_t due_ms;
    uint32_t count; /* Not written yet. */
    uint32_t taken; /* Of these, under way. */
    bool is_flying; /* The core has `write`. */
    bool is_torn;   /* There was no memory for all of it. */
    struct buffer body;
    struct core_write write;
};

struct audit {
    struct env *env;
    struct core *core;
    unsigned *waiting;
    struct map memos; /* By key. */
    bool is_full;     /* That was traced. */
};

/* -- What it is -------------------------------------------------------------------------------- */

static void list_texts(const struct audit_sight *sight, struct bytes texts[TEXTS])
{
    texts[0] = sight->verb;
    texts[1] = sight->subresource;
    texts[2] = sight->group;
    texts[3] = sight->resource;
    texts[4] = sight->namespace;
    texts[5] = sight->name;
    texts[6] = sight->path;
    texts[7] = sight->annotations;
}

static void identify(const struct audit_sight *sight, uint8_t key[SHA256_SIZE])
{
    struct bytes parts[TEXTS + 3];
    uint32_t numbers[TEXTS + 3];

    list_texts(sight, parts);
    for (unsigned i = 0; i < TEXTS; i++) {
        numbers[i] = (uint32_t)parts[i].size;
    }
    numbers[TEXTS] = sight->refused;
    numbers[TEXTS + 1] = sight->code;
    numbers[TEXTS + 2] = sight->is_unauthorized;
    parts[TEXTS] = bytes_of(numbers, sizeof numbers);
    parts[TEXTS + 1] = sight->actor->user;
    parts[TEXTS + 2] = sight->actor->credential;
    sha256_of_parts(parts, TEXTS + 3, key);
}

static struct bytes keep(struct memo *memo, struct bytes text)
{
    const uint8_t *copy = arena_copy(&memo->arena, text);

    memo->is_torn = memo->is_torn || copy == NULL;
    return bytes_of(copy, copy == NULL ? 0 : text.size);
}

/* What was refused may have any name: the log takes texts alone, and no long ones. */
static struct bytes keep_text(struct memo *memo, struct bytes text)
{
    text.size = text.size < TEXT_MAX ? text.size : TEXT_MAX;
    text.size = utf8_valid_size(text);
    return keep(memo, text);
}

static void keep_sight(struct memo *memo, const struct audit_sight *sight)
{
    const struct core_actor *from = sight->actor;

    memo->actor = (struct core_actor){.user = keep(memo, from->user),
        .groups_count = from->groups_count,
        .method = keep(memo, from->method),
        .credential = keep(memo, from->credential),
        .source = keep(memo, from->source),
        .details = keep(memo, from->details),
        .agent = keep_text(memo, from->agent),
        .command = keep_text(memo, from->command)};
    for (unsigned i = 0; i < from->groups_count; i++) {
        memo->actor.groups[i] = keep(memo, from->groups[i]);
    }
    memo->sight = (struct audit_sight){.actor = &memo->actor,
        .refused = sight->refused,
        .code = sight->code,
        .is_unauthorized = sight->is_unauthorized,
        .verb = keep_text(memo, sight->verb),
        .subresource = keep_text(memo, sight->subresource),
        .group = keep_text(memo, sight->group),
        .resource = keep_text(memo, sight->resource),
        .namespace = keep_text(memo, sight->namespace),
        .name = keep_text(memo, sight->name),
        .path = keep_text(memo, sight->path),
        .annotations = keep(memo, sight->annotations)};
}

/* -- Writing ----------------------------------------------------------------------------------- */

static void write_text(struct pack_writer *writer, const char *key, struct bytes text)
{
    pack_write_str(writer, bytes_of_string(key));
    pack_write_str(writer, text);
}

/* As docs/internals/formats/entry.md has it under "Access records". */
static enum err encode(struct memo *memo)
{
    const struct audit_sight *sight = &memo->sight;
    bool has_path = sight->path.size > 0;
    bool has_decision = sight->refused != 0 && sight->refused != 401;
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
    pack_write_array(&writer, 0); /* Operations. */
    pack_write_map(&writer, 7u + (has_path ? 1 : 0) + (sight->refused != 0 ? 1 : 0) +
                                (has_decision ? 1 : 0) + (sight->code != 0 ? 1 : 0) +
                                (sight->annotations.size > 0 ? 1 : 0) +
                                (memo->actor.details.size > 0 ? 1 : 0));
    write_text(&writer, "subresource", sight->subresource);
    write_text(&writer, "group", sight->group);
    write_text(&writer, "resource", sight->resource);
    write_text(&writer, "namespace", sight->namespace);
    write_text(&writer, "name", sight->name);
    write_text(&writer, "verb", sight->verb);
    pack_write_str(&writer, bytes_of_string("count"));
    pack_write_uint(&writer, memo->count);
    if (has_path) {
        write_text(&writer, "path", sight->path);
    }
    if (sight->refused != 0) {
        pack_write_str(&writer, bytes_of_string("refused"));
        pack_write_uint(&writer, sight->refused);
    }
    if (has_decision) {
        write_text(
            &writer, "decision", bytes_of_string(sight->is_unauthorized ? "forbid" : "allow"));
    }
    if (sight->code != 0) {
        pack_write_str(&writer, bytes_of_string("code"));
        pack_write_uint(&writer, sight->code);
    }
    if (sight->annotations.size > 0) {
        pack_write_str(&writer, bytes_of_string("annotations"));
        pack_write_raw(&writer, sight->annotations);
    }
    if (memo->actor.details.size > 0) {
        pack_write_str(&writer, bytes_of_string("user"));
        pack_write_raw(&writer, memo->actor.details);
    }
    return pack_writer_result(&writer);
}

/* What was not taken is tried again with the next count; unless it will never be. */
static void on_written(struct core_write *write)
{
    struct memo *memo = LIST_ITEM(write, struct memo, write);
    bool is_hopeless = write->result == ERR_INVALID || write->result == ERR_MALFORMED ||
                       write->result == ERR_TOO_BIG;

    --*memo->audit->waiting;
    memo->is_flying = false;
    if (write->result == ERR_OK || is_hopeless) {
        memo->count -= memo->taken;
    }
    memo->due_ms =
        env_now_ms(memo->audit->env) + (write->result == ERR_OK ? AUDIT_PAUSE_MS : RETRY_MS);
}

static void write_memo(struct memo *memo)
{
    struct audit *audit = memo->audit;

    if (encode(memo) != ERR_OK) {
        return; /* Without memory now: it is due still. */
    }
    memo->taken = memo->count;
    memo->is_flying = true;
    memo->write = (struct core_write){.kind = CORE_WRITE_ACCESS,
        .actor = memo->actor,
        .body = buffer_bytes(&memo->body),
        .on_done = on_written};
    core_make_id(audit->env, memo->write.id);
    ++*audit->waiting;
    core_write(audit->core, audit->env, &memo->write);
}

/* -- Seeing ------------------------------------------------------------------------------------ */

static void drop(struct memo *memo)
{
    (void)map_remove(&memo->audit->memos, bytes_of(memo->key, sizeof memo->key));
    arena_deinit(&memo->arena);
    buffer_deinit(&memo->body);
    free(memo);
}

/* Count the same once more. False: it is not known. */
static bool count_up(struct audit *audit, const struct audit_sight *sight)
{
    uint8_t key[SHA256_SIZE];
    struct memo *memo;

    identify(sight, key);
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
    struct audit *audit, const struct audit_sight *sight, const uint8_t user[SHA256_SIZE])
{
    struct memo *memo = calloc(1, sizeof *memo);

    if (memo == NULL) {
        return;
    }
    memo->audit = audit;
    memo->count = 1;
    memcpy(memo->user, user, sizeof memo->user);
    identify(sight, memo->key);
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
    keep_sight(memo, sight);
    if (memo->is_torn) {
        drop(memo); /* Half of it would tell of somebody or something else. */
        return;
    }
    write_memo(memo);
}

void audit_see(struct audit *audit, const struct audit_sight *sight)
{
    struct audit_sight seen = *sight;
    uint8_t user[SHA256_SIZE];

    if (count_up(audit, &seen)) {
        return;
    }
    sha256_of(sight->actor->user, user);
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

        if (memo->is_flying || memo->due_ms > now_ms) {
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

/* -- Life -------------------------------------------------------------------------------------- */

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
        CHECK(!((struct memo *)value)->is_flying);
        drop(value);
    }
    map_deinit(&audit->memos);
    free(audit);
}
