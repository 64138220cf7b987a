/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The life of a memo:
 *
 *   new ──▶ due ──▶ in flight ──▶ resting ──▶ dropped, if it has counted nothing
 *            ▲ ▲        │            │
 *            │ └────────┘ failed     │ after the pause, or to make room
 *            └───────────────────────┘
 */
#include "api/audit/audit.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/list.h"
#include "base/map.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/utf8.h"

enum {
    SALT_SIZE = 16,
    RECORD_SIZE_MAX = 256 << 10,
    TEXT_MAX = 1024,
    IN_FLIGHT_MAX = 256, /* Far below the number of waiting requests that a thread allows. */
    RETRY_MS = 1000
};

/* What a record says. Each level also lacks what those before it lack. */
enum detail {
    DETAIL_FULL,
    DETAIL_NO_NAME,
    DETAIL_NO_NAMESPACE, /* The last for Secret reads. */
    DETAIL_NO_RESOURCE,
    DETAIL_NO_ADDRESS
};

/* Whoever has one share of the memos. */
struct client {
    uint32_t memos_count;
    struct bytes key;
    uint8_t room[];
};

/* One distinct audit event and the count of its repeats. Its texts follow `groups`. */
struct memo {
    struct list link; /* In `due` or `resting`, unless it is in flight. */
    struct table *table;
    struct client *client;
    struct bytes key;
    size_t size; /* Bytes, including the texts. */
    struct audit_observation event;
    struct core_actor actor;
    uint64_t due_ms;
    uint32_t count;           /* Occurrences that are not in the log yet. */
    uint32_t count_in_flight; /* The part of `count` that the pending write covers. */
    struct buffer body;
    struct core_write write;
    struct bytes groups[];
};

struct table {
    struct audit *audit;
    struct map memos, clients;
    struct list due, resting; /* Of memos, oldest first. */
    size_t size;              /* Bytes of all memos. */
    size_t resting_size;      /* Bytes of the resting ones. */
    unsigned in_flight;
    uint64_t retry_ms; /* Nothing is written before this time. */
    uint32_t lost;     /* Events that could not be kept, and that no memo counts yet. */
};

enum { TABLE_READS, TABLE_OTHERS, TABLES };

struct audit {
    struct env *env;
    struct core *core;
    unsigned *waiting;
    struct table tables[TABLES];
    struct buffer key; /* Scratch space. */
    bool is_stopping;
};

static void add_count(uint32_t *count, uint32_t more)
{
    *count = more < UINT32_MAX - *count ? *count + more : UINT32_MAX;
}

/* -- Keys -------------------------------------------------------------------------------------- */

/* The result is valid until the next call, and empty if there is no memory. */
static struct bytes make_key(struct audit *audit, const struct bytes *parts, size_t count)
{
    size_t size = 0;
    uint8_t *at;

    for (size_t i = 0; i < count; i++) {
        size += sizeof(uint32_t) + parts[i].size;
    }
    at = buffer_reserve(&audit->key, size);
    if (at == NULL) {
        return bytes_of(NULL, 0);
    }
    for (size_t i = 0; i < count; i++) {
        const uint32_t part_size = (uint32_t)parts[i].size;

        memcpy(at, &part_size, sizeof part_size);
        at += sizeof part_size;
        if (part_size > 0) {
            memcpy(at, parts[i].base, part_size);
            at += part_size;
        }
    }
    return bytes_of(audit->key.base, size);
}

static struct bytes event_key(struct audit *audit, const struct audit_observation *event)
{
    const struct core_actor *actor = event->actor;
    const uint16_t numbers[] = {
        (uint16_t)event->refused, (uint16_t)event->code, event->is_unauthorized, event->is_lost};
    const struct bytes parts[] = {bytes_of(numbers, sizeof numbers), actor->user, actor->credential,
        event->credential, actor->source, event->verb, event->subresource, event->group,
        event->resource, event->namespace, event->name, event->path, event->annotations};

    return make_key(audit, parts, sizeof parts / sizeof parts[0]);
}

/* For Secret reads, each credential and address has a share. Denials need no permission, so a user
 * has one share however many tokens and addresses it has. */
static struct bytes client_key(struct audit *audit, const struct audit_observation *event)
{
    const struct core_actor *actor = event->actor;
    const struct bytes parts[] = {actor->user, actor->credential, event->credential, actor->source};
    /* These names do not say who sent the request. */
    const bool is_alias =
        text_is(actor->user, "system:anonymous") || text_is(actor->method, "impersonation");

    if (event->reads_secrets) {
        return make_key(audit, parts, sizeof parts / sizeof parts[0]);
    }
    return make_key(audit, parts, is_alias ? 2 : 1);
}

/* -- Memos ------------------------------------------------------------------------------------- */

/* Copy `*text` to `room`, and make it point there. Returns the room that is left. */
static uint8_t *keep(struct bytes *text, uint8_t *room)
{
    if (text->size > 0) {
        memcpy(room, text->base, text->size);
    }
    text->base = room;
    return room + text->size;
}

/* Returns NULL if there is no memory. */
static struct memo *copy_event(const struct audit_observation *from, struct bytes key)
{
    struct audit_observation event = *from;
    struct core_actor actor = *from->actor;
    struct bytes *const texts[] = {&key, &actor.user, &actor.method, &actor.credential,
        &actor.source, &actor.details, &actor.agent, &actor.command, &event.credential, &event.verb,
        &event.subresource, &event.group, &event.resource, &event.namespace, &event.name,
        &event.path, &event.annotations};
    const size_t texts_count = sizeof texts / sizeof texts[0];
    size_t size = sizeof(struct memo);
    struct memo *memo;
    uint8_t *room;

    for (size_t i = 0; i < texts_count; i++) {
        size += texts[i]->size;
    }
    for (unsigned i = 0; i < actor.groups_count; i++) {
        size += sizeof actor.groups[i] + actor.groups[i].size;
    }
    memo = malloc(size);
    if (memo == NULL) {
        return NULL;
    }
    room = (uint8_t *)(memo->groups + actor.groups_count);
    for (size_t i = 0; i < texts_count; i++) {
        room = keep(texts[i], room);
    }
    actor.refusal = actor.proxy_name = bytes_of(NULL, 0);
    *memo = (struct memo){
        .key = key, .size = size, .event = event, .actor = actor, .body.size_max = RECORD_SIZE_MAX};
    memo->event.actor = &memo->actor;
    memo->actor.groups = memo->groups;
    for (unsigned i = 0; i < actor.groups_count; i++) {
        memo->groups[i] = actor.groups[i];
        room = keep(&memo->groups[i], room);
    }
    return memo;
}

/* Find or add a client. Returns NULL if there is no memory. */
static struct client *get_client(struct table *table, struct bytes key)
{
    struct client *client = map_get(&table->clients, key);

    if (client != NULL || key.size == 0) {
        return client;
    }
    client = malloc(sizeof *client + key.size);
    if (client == NULL) {
        return NULL;
    }
    *client = (struct client){.key = key};
    (void)keep(&client->key, client->room);
    if (map_set(&table->clients, client->key, client) != ERR_OK) {
        free(client);
        return NULL;
    }
    return client;
}

/* The memo must be in no list. */
static void drop(struct memo *memo)
{
    struct table *table = memo->table;

    (void)map_remove(&table->memos, memo->key);
    if (memo->client != NULL && --memo->client->memos_count == 0) {
        free(map_remove(&table->clients, memo->client->key));
    }
    table->size -= memo->size;
    buffer_deinit(&memo->body);
    free(memo);
}

/* Add a memo that is due. Returns NULL if there is no memory. */
static struct memo *add_memo(struct table *table, const struct audit_observation *event)
{
    const struct bytes key = event_key(table->audit, event);
    struct memo *memo = key.size > 0 ? copy_event(event, key) : NULL;

    if (memo == NULL) {
        return NULL;
    }
    memo->table = table;
    table->size += memo->size;
    memo->client = get_client(table, client_key(table->audit, event));
    if (memo->client != NULL) {
        memo->client->memos_count++;
    }
    if (memo->client == NULL || map_set(&table->memos, memo->key, memo) != ERR_OK) {
        drop(memo);
        return NULL;
    }
    list_push_back(&table->due, &memo->link);
    return memo;
}

static bool is_full(const struct table *table)
{
    return table->size - table->resting_size >= AUDIT_MEMORY_MAX;
}

/* -- Writing ----------------------------------------------------------------------------------- */

/* End the pause of the memos whose time has come, and of the oldest if there are too many. */
static void end_pauses(struct table *table)
{
    const uint64_t now_ms = env_now_ms(table->audit->env);

    while (!list_is_empty(&table->resting)) {
        struct memo *memo = LIST_ITEM(table->resting.next, struct memo, link);

        if (memo->due_ms > now_ms && table->resting_size <= AUDIT_MEMORY_MAX &&
            !table->audit->is_stopping) {
            return;
        }
        (void)list_pop_front(&table->resting);
        table->resting_size -= memo->size;
        if (memo->count > 0) {
            list_push_back(&table->due, &memo->link);
        } else {
            drop(memo);
        }
    }
}

static void retry_later(struct memo *memo)
{
    struct table *table = memo->table;

    list_push_back(&table->due, &memo->link);
    table->retry_ms =
        table->audit->is_stopping ? UINT64_MAX : env_now_ms(table->audit->env) + RETRY_MS;
}

static void advance(struct table *table);

static void on_written(struct core_write *write)
{
    struct memo *memo = LIST_ITEM(write, struct memo, write);
    struct table *table = memo->table;
    const bool is_permanent = write->result == ERR_INVALID || write->result == ERR_MALFORMED ||
                              write->result == ERR_TOO_BIG;

    --*table->audit->waiting;
    table->in_flight--;
    buffer_deinit(&memo->body);
    buffer_init(&memo->body, RECORD_SIZE_MAX);
    if (write->result == ERR_OK) {
        memo->count -= memo->count_in_flight;
        memo->due_ms = env_now_ms(table->audit->env) + AUDIT_PAUSE_MS;
        list_push_back(&table->resting, &memo->link);
        table->resting_size += memo->size;
    } else if (!is_permanent || memo->event.is_lost) {
        retry_later(memo);
    } else if (memo->actor.groups_count > 0) {
        memo->actor.groups_count = 0; /* They may not fit into an entry's header. */
        list_push_back(&table->due, &memo->link);
    } else {
        add_count(&table->lost, memo->count);
        drop(memo);
    }
    advance(table);
}

static void write_memo(struct memo *memo)
{
    struct audit *audit = memo->table->audit;
    uint8_t salt[SALT_SIZE];

    env_random(audit->env, salt, sizeof salt);
    buffer_clear(&memo->body);
    if (buffer_append(&memo->body, salt, sizeof salt) != ERR_OK ||
        audit_observation_encode(&memo->event, memo->count, &memo->body) != ERR_OK) {
        retry_later(memo);
        return;
    }
    memo->count_in_flight = memo->count;
    memo->write = (struct core_write){.kind = CORE_WRITE_ACCESS,
        .actor = memo->actor,
        .body = buffer_bytes(&memo->body),
        .on_done = on_written};
    core_make_id(audit->env, memo->write.id);
    memo->table->in_flight++;
    ++*audit->waiting;
    core_write(audit->core, audit->env, &memo->write);
}

/* Move the count of lost events into a memo. If that fails, the next call tries again. */
static void record_loss(struct table *table)
{
    const bool reads_secrets = table == &table->audit->tables[TABLE_READS];
    const struct core_actor server = {.user = bytes_of_string("system:reckon")};
    const struct audit_observation loss = {.actor = &server,
        .is_lost = true,
        .verb = bytes_of_string("unknown"),
        .resource = bytes_of_string(reads_secrets ? "secrets" : "")};
    const struct bytes key = event_key(table->audit, &loss);
    struct memo *memo = map_get(&table->memos, key);

    if (memo == NULL) {
        memo = key.size > 0 ? add_memo(table, &loss) : NULL;
    } else if (memo->count == 0) {
        /* It rests. Reports must not miss this loss until the pause ends. */
        list_remove(&memo->link);
        table->resting_size -= memo->size;
        list_push_back(&table->due, &memo->link);
    }
    if (memo != NULL) {
        add_count(&memo->count, table->lost);
        table->lost = 0;
    }
}

/* Start the writes that are due. Without a leader they would only time out, and might then be
 * committed twice. */
static void advance(struct table *table)
{
    const struct audit *audit = table->audit;

    end_pauses(table);
    while (!list_is_empty(&table->due) && table->in_flight < IN_FLIGHT_MAX &&
           env_now_ms(audit->env) >= table->retry_ms && !core_is_isolated(audit->core)) {
        write_memo(LIST_ITEM(list_pop_front(&table->due), struct memo, link));
    }
}

/* -- Recording --------------------------------------------------------------------------------- */

/* A denied request can contain any bytes, but the log accepts only short, valid UTF-8. */
static void shorten_texts(struct audit_observation *event, struct core_actor *actor)
{
    struct bytes *const texts[] = {&actor->agent, &actor->command, &event->subresource,
        &event->group, &event->resource, &event->namespace, &event->name, &event->path};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        texts[i]->size = texts[i]->size < TEXT_MAX ? texts[i]->size : TEXT_MAX;
        texts[i]->size = utf8_valid_size(*texts[i]);
    }
}

/* Remove what `detail` lacks in addition to the level before it. */
static void reduce(struct audit_observation *event, struct core_actor *actor, enum detail detail)
{
    const struct bytes none = {0};

    if (detail == DETAIL_NO_NAME) {
        const bool is_fork = event->reads_secrets && event->path.size > 0;

        event->name = event->annotations = none;
        event->path = is_fork ? bytes_of_string("/record/fork") : none;
    } else if (detail == DETAIL_NO_NAMESPACE) {
        event->namespace = none;
    } else if (detail == DETAIL_NO_RESOURCE) {
        event->verb = bytes_of_string("unknown");
        event->group = event->resource = event->subresource = none;
    } else {
        actor->source = none;
    }
}

static bool has_share_left(
    struct table *table, const struct audit_observation *event, enum detail detail)
{
    static const uint32_t memos_max[] = {[DETAIL_FULL] = AUDIT_SHARE,
        [DETAIL_NO_NAME] = 2 * AUDIT_SHARE,
        [DETAIL_NO_NAMESPACE] = 3 * AUDIT_SHARE,
        [DETAIL_NO_RESOURCE] = AUDIT_ADDRESSES};
    const struct client *client = map_get(&table->clients, client_key(table->audit, event));

    return client == NULL ||
           detail == (event->reads_secrets ? DETAIL_NO_NAMESPACE : DETAIL_NO_ADDRESS) ||
           client->memos_count < memos_max[detail];
}

/* The most detailed memo that the client has or may add for the event; NULL if there is no room. */
static struct memo *find_memo(struct table *table, const struct audit_observation *observed)
{
    struct audit_observation event = *observed;
    struct core_actor actor = *observed->actor;

    event.actor = &actor;
    shorten_texts(&event, &actor);
    for (enum detail detail = DETAIL_FULL;; reduce(&event, &actor, ++detail)) {
        const struct bytes key = event_key(table->audit, &event);
        struct memo *memo = map_get(&table->memos, key);

        if (memo != NULL || key.size == 0) {
            return memo;
        }
        if (has_share_left(table, &event, detail)) {
            /* Reads are limited by audit_is_full(), before they are served. */
            return event.reads_secrets || !is_full(table) ? add_memo(table, &event) : NULL;
        }
    }
}

bool audit_is_full(const struct audit *audit)
{
    return is_full(&audit->tables[TABLE_READS]);
}

void audit_record(struct audit *audit, const struct audit_observation *event)
{
    struct table *table = &audit->tables[event->reads_secrets ? TABLE_READS : TABLE_OTHERS];
    struct memo *memo = find_memo(table, event);

    add_count(memo != NULL ? &memo->count : &table->lost, 1);
    /* Clients choose random timeouts, so a memo has the longest. */
    if (memo != NULL && memo->event.timeout_s < event->timeout_s) {
        memo->event.timeout_s = event->timeout_s;
    }
    if (!list_is_empty(&table->due)) {
        advance(table);
    }
}

void audit_tick(struct audit *audit)
{
    for (struct table *table = audit->tables; table < audit->tables + TABLES; table++) {
        if (table->lost > 0) {
            record_loss(table);
        }
        advance(table);
    }
}

void audit_flush(struct audit *audit)
{
    for (unsigned i = 0; i < TABLES && !audit->is_stopping; i++) {
        audit->tables[i].retry_ms = 0;
    }
    audit->is_stopping = true;
    audit_tick(audit);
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
    buffer_init(&audit->key, RECORD_SIZE_MAX);
    env_random(env, seed, sizeof seed);
    for (struct table *table = audit->tables; table < audit->tables + TABLES; table++) {
        table->audit = audit;
        map_init(&table->memos, seed, MAP_COUNT_MAX);
        map_init(&table->clients, seed, MAP_COUNT_MAX);
        list_init(&table->due);
        list_init(&table->resting);
    }
    *out_audit = audit;
    return ERR_OK;
}

/* Returns the number of events that are not in the log. */
static uint64_t deinit_table(struct table *table)
{
    uint64_t unwritten = table->lost;
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    CHECK(table->in_flight == 0);
    while (map_next(&table->memos, &cursor, &key, &value)) {
        unwritten += ((struct memo *)value)->count;
        drop(value);
    }
    map_deinit(&table->memos);
    map_deinit(&table->clients);
    return unwritten;
}

void audit_destroy(struct audit **pointer)
{
    struct audit *audit = *pointer;
    uint64_t reads, others;

    *pointer = NULL;
    if (audit == NULL) {
        return;
    }
    reads = deinit_table(&audit->tables[TABLE_READS]);
    others = deinit_table(&audit->tables[TABLE_OTHERS]);
    if (reads + others > 0) {
        trace(TRACE_WARNING, "api",
            "stopping before the audit log has %" PRIu64 " Secret reads and %" PRIu64
            " other requests",
            reads, others);
    }
    buffer_deinit(&audit->key);
    free(audit);
}
