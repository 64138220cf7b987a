/* SPDX-License-Identifier: Apache-2.0 */
#include "history/verify/decision_check.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/list.h"
#include "base/map.h"
#include "base/text.h"
#include "controllers/reconcile.h"
#include "controllers/roster.h"
#include "history/replay/marker.h"
#include "history/replay/redacted.h"
#include "history/replay/replay.h"
#include "history/replay/snapshot_store.h"
#include "history/verify/decision_check_difference.h"
#include "state/command.h"
#include "state/image.h"
#include "state/mirror.h"
#include "state/origin.h"
#include "writer/webhook/webhook_record.h"

enum {
    WORK_MAX = 256 << 20,
    MADE_MAX = 256 << 20,
    TEXT_MAX = 64 << 10,
    EFFECTS = 1 << 20, /* So many entries back an Event's cause is known. */
    NEAR = 4096        /* So far back lies what a decision was made from, mostly. */
};

/* What became of an entry. */
enum effect { EFFECT_UNKNOWN, EFFECT_SOME, EFFECT_NONE };

/* A state that decisions were made from. */
struct sight {
    uint8_t index[8];  /* Of its last entry: the map's key. */
    uint32_t looks;    /* By entries that wait. */
    struct view *view; /* NULL: it is still to come, or is not kept. */
};

/* An entry that was read, and is not played yet. */
struct waiting {
    struct list link;
    struct archive_entry entry;
    struct sight *sight; /* NULL: it does not say what was looked at. */
    struct origin origin;
    struct bytes operations; /* Of a decision. */
    bool is_decision;        /* By a reactor. */
    bool is_recorded;        /* They are Events. */
    uint8_t bytes[];         /* Header, then body. */
};

/* A command that a reconcile run produced. */
struct made {
    uint32_t place;
    enum err result;
    size_t at, size; /* In running.bodies, without the salt. */
};

struct running {
    const struct decision_check_task *task;
    struct decision_check *decision_check;
    struct replay *replay;
    struct change_list changes;
    struct list waiting; /* Of struct waiting. */
    uint32_t waiting_count;
    size_t waiting_size;
    struct map sights;
    struct view *base; /* Where the replay begins. */
    uint8_t *effects;  /* Of the last EFFECTS entries: enum effect. */
    struct arena arena;
    struct reaction *reaction;
    /* The last reconcile run. Each of its commands is a separate entry. */
    const struct reactor *tried;
    uint8_t seed[ORIGIN_SEED_SIZE];
    uint64_t seen;
    bool lacks_result; /* A command needed a webhook result that the log does not have. */
    struct made made[REACTOR_DECISIONS_MAX + 1];
    uint32_t made_count;
    struct buffer bodies;
};

/* -- Reading ahead ----------------------------------------------------------------------------- */

static struct bytes sight_key(const struct sight *sight)
{
    return bytes_of(sight->index, sizeof sight->index);
}

/* A decision needs the state behind entry `index`. */
static enum err expect(struct running *running, uint64_t index, struct sight **out_sight)
{
    uint8_t key[8];
    struct sight *sight;

    bytes_put_u64(key, index);
    sight = map_get(&running->sights, bytes_of(key, sizeof key));
    if (sight == NULL) {
        sight = calloc(1, sizeof *sight);
        if (sight == NULL) {
            return ERR_NO_MEMORY;
        }
        memcpy(sight->index, key, sizeof key);
        if (map_set(&running->sights, sight_key(sight), sight) != ERR_OK) {
            free(sight);
            return ERR_NO_MEMORY;
        }
        if (running->base != NULL && view_stat(running->base)->index == index) {
            sight->view = view_ref(running->base);
        }
    }
    sight->looks++;
    *out_sight = sight;
    return ERR_OK;
}

static void release(struct running *running, struct sight *sight)
{
    if (sight != NULL && --sight->looks == 0) {
        (void)map_remove(&running->sights, sight_key(sight));
        view_unref(sight->view);
        free(sight);
    }
}

/* Events are made and counted up, where other reactors only remove them. */
static bool is_event(const struct operation *operation)
{
    return operation->kind != OPERATION_DELETE && operation->key.group.size == 0 &&
           text_is(operation->key.resource, "events");
}

/* Find out what `waiting` decides, and from what. */
static enum err read_decision(struct running *running, struct waiting *waiting)
{
    struct bytes body = waiting->entry.entry.body;
    struct command_reader reader;
    struct operation operation;
    struct entry_header header;

    if (waiting->entry.entry.type != ENTRY_COMMAND) {
        return ERR_OK;
    }
    if (entry_header_decode(waiting->entry.entry.header, &header) != ERR_OK) {
        return ERR_CORRUPT;
    }
    if (text_is(header.actor.user, MARKER_SERVER) &&
        marker_of_entry(&waiting->entry, &waiting->origin) &&
        waiting->origin.state_hash.index != 0) {
        return expect(running, waiting->origin.state_hash.index, &waiting->sight);
    }
    /* Reactors decide a little at a time: nothing of theirs is packed. */
    waiting->is_decision =
        header.causes.reactor.size > 0 && header.operations > 0 && header.kind != COMMAND_PACKED;
    if (!waiting->is_decision || waiting->entry.is_purged || body.size < ENTRY_SALT_SIZE) {
        return ERR_OK;
    }
    body = bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE);
    if (header.kind == COMMAND_ORIGIN) {
        command_reader_init_origin(&reader, body);
    } else {
        command_reader_init(&reader, body);
    }
    waiting->is_recorded = true;
    while (command_reader_next(&reader, &operation)) {
        waiting->is_recorded = waiting->is_recorded && is_event(&operation);
    }
    if (command_reader_end(&reader) != ERR_OK) {
        return ERR_CORRUPT;
    }
    waiting->operations = bytes_of(body.base, body.size - reader.origin.size);
    if (header.kind != COMMAND_ORIGIN || waiting->is_recorded) {
        return ERR_OK;
    }
    return origin_decode(reader.origin, &waiting->origin) != ERR_OK ? ERR_CORRUPT
           : waiting->origin.has_look ? expect(running, waiting->origin.look.seen, &waiting->sight)
                                      : ERR_OK;
}

static void drop(struct running *running, struct waiting *waiting)
{
    release(running, waiting->sight);
    running->waiting_count--;
    running->waiting_size -= waiting->entry.entry.header.size + waiting->entry.entry.body.size;
    list_remove(&waiting->link);
    free(waiting);
}

/* -- Deciding again ---------------------------------------------------------------------------- */

static enum err on_command(void *data, uint32_t place, enum err result, struct buffer *body)
{
    struct running *running = data;
    struct made *made = &running->made[running->made_count++];

    running->lacks_result = running->lacks_result || result == ERR_PENDING;
    *made = (struct made){.place = place, .result = result, .at = running->bodies.size};
    if (result == ERR_OK && body->size > ENTRY_SALT_SIZE) {
        made->size = body->size - ENTRY_SALT_SIZE;
        made->result = buffer_append(&running->bodies, body->base + ENTRY_SALT_SIZE, made->size);
    }
    return made->result;
}

/* What was decided before a refusal does not count. */
static void on_decided(void *data, const struct reaction *reaction)
{
    struct running *running = data;

    (void)reaction;
    running->made_count = 0;
    buffer_clear(&running->bodies);
}

/* The key that was looked at. */
static struct bytes about(const struct waiting *waiting, struct object_key_bytes *storage)
{
    const struct origin_look *look = &waiting->origin.look;
    struct command_reader reader;
    struct operation operation;

    if (look->about.size > 0) {
        return look->about;
    }
    command_reader_init(&reader, waiting->operations);
    for (uint32_t i = 0; command_reader_next(&reader, &operation); i++) {
        if (i == look->operation && object_key_encode(&operation.key, storage) == ERR_OK) {
            return object_key_bytes_of(storage);
        }
    }
    return bytes_of(NULL, 0);
}

static bool is_same_run(const struct origin_look *look, const uint8_t *seed, uint64_t seen)
{
    return look->seen == seen && memcmp(look->seed, seed, sizeof look->seed) == 0;
}

/* The webhook results of an entry. Separate decisions of one run each have their own: those of the
 * entries that follow are added, so that one replay serves them all. */
static enum err restore_results(
    const struct running *running, const struct waiting *waiting, struct webhook_cache *cache)
{
    const struct origin_look *look = &waiting->origin.look;
    enum err err = webhook_record_restore(waiting->origin.admitted, cache);
    struct list *link = waiting->link.next;

    for (unsigned i = 0; look->place != 0 && cache->calls.count > 0 && i < NEAR &&
                         link != &running->waiting && err == ERR_OK;
         i++, link = link->next) {
        const struct origin *origin = &LIST_ITEM(link, struct waiting, link)->origin;

        if (origin->has_look && is_same_run(&origin->look, look->seed, look->seen)) {
            err = webhook_record_restore(origin->admitted, cache);
        }
    }
    return err == ERR_MALFORMED ? ERR_CORRUPT : err;
}

static enum err try_again(
    struct running *running, const struct reactor *reactor, const struct waiting *waiting)
{
    AUTO(webhook_cache_deinit) struct webhook_cache cache = {0};
    const struct origin_look *look = &waiting->origin.look;
    struct object_key_bytes key;
    void *memory = NULL;
    struct reconcile reconcile = {.reactor = reactor,
        .input = {.view = waiting->sight->view,
            .key = about(waiting, &key),
            .now_ms = look->now_ms,
            .silent_ms = look->silent_ms,
            .measured = waiting->origin.measured,
            .arena = &running->arena,
            .memory = &memory},
        .seed = look->seed,
        .reaction = running->reaction,
        .is_over_quota = look->trigger == ORIGIN_QUOTA,
        .webhook_cache = &cache,
        .on_decided = on_decided,
        .on_command = on_command,
        .data = running};
    enum err err = restore_results(running, waiting, &cache);

    if (err != ERR_OK) {
        return err;
    }
    running->lacks_result = false;
    running->seen = look->seen;
    arena_reset(&running->arena);
    running->made_count = 0;
    buffer_clear(&running->bodies);
    err = reconcile_run(&reconcile);
    if (memory != NULL) {
        reactor->forget(memory);
    }
    running->tried = reactor;
    memcpy(running->seed, look->seed, sizeof running->seed);
    return err == ERR_NO_MEMORY ? err : ERR_OK; /* Others are what came of it. */
}

static struct bytes made_at(const struct running *running, uint32_t place)
{
    for (uint32_t i = 0; i < running->made_count; i++) {
        const struct made *made = &running->made[i];

        if (made->place == place && made->result == ERR_OK) {
            return bytes_of(running->bodies.base + made->at, made->size);
        }
    }
    return bytes_of(NULL, 0);
}

/* The scheduler skips pods that it remembers as unschedulable. The replay has no such memory and
 * may report on them too, which moves the later commands of the run. */
static bool is_made_later(const struct running *running, uint32_t place, struct bytes operations)
{
    if (running->tried != &scheduler_reactor) {
        return false;
    }
    for (uint32_t i = 0; place > 0 && i < running->made_count; i++) {
        if (running->made[i].place > place &&
            bytes_are_equal(made_at(running, running->made[i].place), operations)) {
            return true;
        }
    }
    return false;
}

static enum err tell_difference(struct running *running, const struct waiting *waiting,
    const struct reactor *reactor, struct bytes decided)
{
    struct buffer *out = &running->decision_check->difference;
    struct bytes text;
    enum err err;

    text = text_format(&running->arena, "%s %u, based on entry %llu, %sdecides ", reactor->name,
        reactor->version, (unsigned long long)waiting->origin.look.seen,
        running->lacks_result && decided.size == 0
            ? "needs a webhook result that the entry does not record, and "
            : "");
    buffer_init(out, TEXT_MAX);
    err = buffer_append(out, text.base, text.size);
    return err == ERR_OK ? decision_check_difference_write(waiting->sight->view, decided,
                               waiting->operations, &running->arena, out)
                         : err;
}

/* Whether an object that the reactor may have looked at has lost data to a purge. Who looks at
 * something in a namespace looks into no other one. */
static bool is_lacking(const struct waiting *waiting)
{
    struct object_key_bytes storage;
    struct object_key key = {0}, other;
    struct object_map_cursor cursor;
    const struct object *object;

    if (object_key_decode(about(waiting, &storage), &key) != ERR_OK) {
        key = (struct object_key){0};
    }
    object_map_seek(&cursor, view_map(waiting->sight->view), bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        if (redacted_is(object) &&
            object_key_decode(object_key_encoded(object), &other) == ERR_OK &&
            (key.namespace.size == 0 || other.namespace.size == 0 ||
                bytes_are_equal(key.namespace, other.namespace))) {
            return true;
        }
    }
    return false;
}

static enum err compare(
    struct running *running, const struct reactor *reactor, const struct waiting *waiting)
{
    const struct origin_look *look = &waiting->origin.look;
    struct bytes decided;
    enum err err = ERR_OK;

    if (running->tried != reactor || !is_same_run(look, running->seed, running->seen) ||
        (waiting->origin.admitted.size > 0 &&
            (look->place == 0 || made_at(running, look->place).size == 0))) {
        err = try_again(running, reactor, waiting);
    }
    if (err != ERR_OK) {
        return err;
    }
    decided = made_at(running, look->place);
    if (bytes_are_equal(decided, waiting->operations) ||
        is_made_later(running, look->place, waiting->operations)) {
        running->decision_check->same++;
        return ERR_OK;
    }
    if (replay_is_lacking(running->replay) && is_lacking(waiting)) {
        running->decision_check->purged++;
        return ERR_OK;
    }
    return tell_difference(running, waiting, reactor, decided);
}

/* -- Judging ----------------------------------------------------------------------------------- */

static const struct reactor *find_reactor(const struct causes *causes)
{
    uint32_t count;
    const struct reactor *const *reactors = roster_reactors(&count);

    for (uint32_t i = 0; i < count; i++) {
        if (text_is(causes->reactor, reactors[i]->name) &&
            reactors[i]->version == causes->reactor_version) {
            return reactors[i];
        }
    }
    return NULL;
}

static void count_stranger(struct decision_check *decision_check, const struct entry_header *header)
{
    struct decision_check_stranger stranger = {
        .version = header->causes.reactor_version, .decisions = 1};

    (void)snprintf(
        stranger.reactor, sizeof stranger.reactor, "%.*s", TEXT_OF(header->causes.reactor));
    (void)snprintf(stranger.program, sizeof stranger.program, "%.*s", TEXT_OF(header->actor.agent));
    for (uint32_t i = 0; i < decision_check->strangers_count; i++) {
        struct decision_check_stranger *known = &decision_check->strangers[i];

        if (known->version == stranger.version && strcmp(known->reactor, stranger.reactor) == 0 &&
            strcmp(known->program, stranger.program) == 0) {
            known->decisions++;
            return;
        }
    }
    if (decision_check->strangers_count < DECISION_CHECK_STRANGERS_MAX) {
        decision_check->strangers[decision_check->strangers_count++] = stranger;
    } else {
        decision_check->others++;
    }
}

/* An Event tells of entries before it, which took effect. */
static enum err check_causes(
    struct running *running, const struct entry_header *header, uint64_t index)
{
    struct buffer *out = &running->decision_check->difference;
    struct bytes text;

    for (uint32_t i = 0; i < header->causes.count; i++) {
        uint64_t cause = header->causes.indices[i];

        if (cause < index &&
            (index - cause >= EFFECTS || running->effects[cause % EFFECTS] != EFFECT_NONE)) {
            continue;
        }
        text = text_format(&running->arena,
            "%.*s records an Event because of entry %llu, which changed nothing",
            TEXT_OF(header->causes.reactor), (unsigned long long)cause);
        buffer_init(out, TEXT_MAX);
        return buffer_append(out, text.base, text.size);
    }
    running->decision_check->events++;
    return ERR_OK;
}

static enum err judge(
    struct running *running, const struct waiting *waiting, const struct entry_header *header)
{
    struct decision_check *decision_check = running->decision_check;
    const struct reactor *reactor = find_reactor(&header->causes);

    if (waiting->entry.is_purged) {
        decision_check->purged++;
    } else if (waiting->is_recorded) {
        return check_causes(running, header, waiting->entry.index);
    } else if (waiting->sight == NULL && text_begins(header->actor.method, MIRROR_BY_PREFIX)) {
        decision_check->mirrored++;
    } else if (waiting->sight == NULL) {
        decision_check->silent++;
    } else if (reactor == NULL) {
        count_stranger(decision_check, header);
    } else if (waiting->sight->view == NULL) {
        decision_check->early++;
    } else {
        return compare(running, reactor, waiting);
    }
    return ERR_OK;
}

/* A state that lacks what was purged cannot be the same. */
static enum err check_state_hash(struct running *running, const struct waiting *waiting)
{
    const struct origin_state_hash *state_hash = &waiting->origin.state_hash;
    struct buffer *out = &running->decision_check->difference;
    uint8_t hash[SHA256_SIZE];
    struct bytes text;
    enum err err;

    if (state_hash->index == 0 || waiting->sight == NULL || waiting->sight->view == NULL) {
        return ERR_OK;
    }
    err = image_hash(waiting->sight->view, hash);
    if (err == ERR_OK && memcmp(hash, state_hash->hash, sizeof hash) == 0) {
        running->decision_check->fixes++;
        return ERR_OK;
    }
    if (err != ERR_OK || replay_is_lacking(running->replay)) {
        running->decision_check->purged += err == ERR_OK;
        return err;
    }
    text = text_format(&running->arena,
        "the leader's state after entry %llu differs from the state replayed from this server's "
        "log",
        (unsigned long long)state_hash->index);
    buffer_init(out, TEXT_MAX);
    return buffer_append(out, text.base, text.size);
}

/* -- Playing ----------------------------------------------------------------------------------- */

/* Keep the state behind entry `index` where a decision needs it. */
static void keep_sight(struct running *running, uint64_t index)
{
    uint8_t key[8];
    struct sight *sight;

    bytes_put_u64(key, index);
    sight = map_get(&running->sights, bytes_of(key, sizeof key));
    if (sight != NULL && sight->view == NULL) {
        sight->view = replay_view(running->replay);
    }
}

/* Play the entry that has waited longest. */
static enum err play(struct running *running)
{
    struct waiting *waiting = LIST_ITEM(running->waiting.next, struct waiting, link);
    struct decision_check *decision_check = running->decision_check;
    uint64_t index = waiting->entry.index;
    struct replay_step step;
    enum err err = replay_apply(
        running->replay, running->task->log, &waiting->entry, &running->changes, &step);

    if (err == ERR_OK) {
        running->effects[index % EFFECTS] = running->changes.count > 0 ? EFFECT_SOME : EFFECT_NONE;
        if (index >= running->task->from) {
            decision_check->first = decision_check->first == 0 ? index : decision_check->first;
            decision_check->last = index;
            err = waiting->is_decision ? judge(running, waiting, &step.header)
                                       : check_state_hash(running, waiting);
        }
        keep_sight(running, index);
    }
    drop(running, waiting);
    if (running->task->on_reached != NULL) {
        running->task->on_reached(running->task->data, index);
    }
    return err == ERR_OK && decision_check->difference.size > 0 ? ERR_CANCELED : err;
}

static enum err on_entry(void *data, const struct archive_entry *entry)
{
    struct running *running = data;
    struct bytes header = entry->entry.header, body = entry->entry.body;
    struct waiting *waiting = calloc(1, sizeof *waiting + header.size + body.size);
    enum err err;

    if (waiting == NULL) {
        return ERR_NO_MEMORY;
    }
    waiting->entry = *entry;
    waiting->entry.entry.header = bytes_of(waiting->bytes, header.size);
    waiting->entry.entry.body = bytes_of(waiting->bytes + header.size, body.size);
    memcpy(waiting->bytes, header.base, header.size);
    if (body.size > 0) {
        memcpy(waiting->bytes + header.size, body.base, body.size);
    }
    list_push_back(&running->waiting, &waiting->link);
    running->waiting_count++;
    running->waiting_size += header.size + body.size;
    err = read_decision(running, waiting);
    while (err == ERR_OK && (running->waiting_count > DECISION_CHECK_AHEAD ||
                                running->waiting_size > DECISION_CHECK_AHEAD_SIZE)) {
        view_release(&running->base); /* Whoever needs it has it. */
        err = play(running);
    }
    return err;
}

/* -- Life -------------------------------------------------------------------------------------- */

/* The latest snapshot from which the reconcile runs at `from` can be repeated, or the oldest. */
static enum err find_snapshot(
    const struct past_log *log, uint64_t from, struct snapshot_head *out_head)
{
    enum err err = snapshot_store_first(log, out_head);
    struct snapshot_head next = *out_head;

    while (err == ERR_OK && next.index + NEAR < from) {
        *out_head = next;
        err = snapshot_store_next(log, next.index + 1, &next);
        if (err == ERR_NOT_FOUND) {
            return ERR_OK;
        }
    }
    return err;
}

/*
 * Before the first entry, at a historical snapshot, or failing that at the Raft snapshot (image).
 */
static enum err begin(struct running *running)
{
    const struct past_log *log = running->task->log;
    uint64_t from = running->task->from;
    struct archive_floor floor;
    struct snapshot_head head = {0};
    enum err err = replay_create(true, &running->replay);

    if (err == ERR_OK) {
        err = log->ops->get_floor(log->archive, &floor);
    }
    if (err != ERR_OK || (floor.index <= 1 && from <= NEAR)) {
        return err;
    }
    err = find_snapshot(log, from, &head);
    if (floor.index <= 1 && (err == ERR_NOT_FOUND || head.index + NEAR >= from)) {
        return ERR_OK;
    }
    return err == ERR_OK          ? replay_load_snapshot(running->replay, log, &head)
           : err == ERR_NOT_FOUND ? replay_load_image(running->replay, log)
                                  : err;
}

static enum err prepare(struct running *running)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE]; /* Nobody chooses indices. */

    list_init(&running->waiting);
    map_init(&running->sights, seed, DECISION_CHECK_AHEAD + 1);
    arena_init(&running->arena, WORK_MAX);
    buffer_init(&running->bodies, MADE_MAX);
    running->effects = calloc(EFFECTS, 1);
    running->reaction = calloc(1, sizeof *running->reaction);
    return running->effects != NULL && running->reaction != NULL ? begin(running) : ERR_NO_MEMORY;
}

static void finish(struct running *running)
{
    while (!list_is_empty(&running->waiting)) {
        drop(running, LIST_ITEM(running->waiting.next, struct waiting, link));
    }
    view_release(&running->base);
    map_deinit(&running->sights);
    change_list_deinit(&running->changes);
    replay_destroy(&running->replay);
    arena_deinit(&running->arena);
    buffer_deinit(&running->bodies);
    free(running->effects);
    free(running->reaction);
    free(running);
}

enum err decision_check_run(
    const struct decision_check_task *task, struct decision_check *decision_check)
{
    struct running *running = calloc(1, sizeof *running);
    enum err err;

    if (running == NULL) {
        return ERR_NO_MEMORY;
    }
    running->task = task;
    running->decision_check = decision_check;
    err = prepare(running);
    if (err == ERR_OK) {
        running->base = replay_view(running->replay);
        err = past_log_read(task->log, replay_index(running->replay) + 1, on_entry, running);
    }
    while (err == ERR_OK && !list_is_empty(&running->waiting)) {
        err = play(running);
    }
    finish(running);
    return err == ERR_CANCELED && decision_check->difference.size > 0 ? ERR_OK : err;
}

void decision_check_deinit(struct decision_check *decision_check)
{
    buffer_deinit(&decision_check->difference);
    *decision_check = (struct decision_check){0};
}
