/* SPDX-License-Identifier: Apache-2.0 */
#include "history/verify/decision_check.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/list.h"
#include "base/map.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/reconcile.h"
#include "controllers/roster.h"
#include "history/replay/entries/marker.h"
#include "history/replay/entries/redacted.h"
#include "history/replay/replay.h"
#include "history/replay/snapshots/snapshot_store.h"
#include "history/verify/decision_check_difference.h"
#include "state/command.h"
#include "state/image.h"
#include "state/mirror.h"
#include "state/origin.h"
#include "state/quota/quota_charge.h"
#include "writer/webhook/webhook_record.h"

enum {
    WORK_MAX = 256 << 20,
    OUTPUT_MAX = 256 << 20,
    TEXT_MAX = 64 << 10,
    EFFECTS = 1 << 20, /* Number of recent outcomes kept, to check the causes of Events. */
    NEAR = 4096        /* Most decisions read a state at most this many entries old. */
};

/* Whether an entry changed any object. */
enum effect { EFFECT_UNKNOWN, EFFECT_SOME, EFFECT_NONE };

/* A state that a queued decision was based on. */
struct input_state {
    uint8_t index[8];    /* Its last entry; used as the map key. */
    uint32_t references; /* Number of queued entries that need it. */
    struct view *view;   /* NULL if the replay has not reached it, or was already past it. */
};

/* An entry that was read ahead but not replayed yet. */
struct queued {
    struct list link;
    struct archive_entry entry;
    struct input_state *input_state; /* NULL if the entry does not record its input. */
    struct origin origin;
    struct bytes operations; /* The encoded operations, if `is_decision`. */
    bool is_decision;        /* A controller wrote it. */
    bool has_only_events;    /* It only creates or updates Events. */
    uint8_t bytes[];         /* Header, then body. */
};

/* A command that a reconcile run produced. */
struct output {
    uint32_t place;
    enum err result;
    size_t at, size; /* Byte range in checker.bodies, without the salt. */
};

struct checker {
    const struct decision_check_task *task;
    struct decision_check *decision_check;
    struct replay *replay;
    struct change_list changes;
    struct list queued; /* List of struct queued. */
    uint32_t queued_count;
    size_t queued_size;
    struct map input_states;
    struct view *base; /* The state at which the replay begins. */
    uint8_t *effects;  /* Ring buffer of enum effect for the last EFFECTS entries. */
    struct arena arena;
    struct reaction *reaction;
    /* The last reconcile run. Each of its commands is a separate entry. */
    const struct reactor *tried;
    uint8_t seed[ORIGIN_SEED_SIZE];
    uint64_t seen;
    bool lacks_result; /* A command needed a webhook result that the log does not have. */
    struct output output[REACTOR_DECISIONS_MAX + 1];
    uint32_t output_count;
    struct buffer bodies;
};

/* -- Reading ahead ----------------------------------------------------------------------------- */

static struct bytes state_key(const struct input_state *input_state)
{
    return bytes_of(input_state->index, sizeof input_state->index);
}

/* Register that a decision needs the state after entry `index`. */
static enum err expect(struct checker *checker, uint64_t index, struct input_state **out_state)
{
    uint8_t key[8];
    struct input_state *input_state;

    bytes_put_u64(key, index);
    input_state = map_get(&checker->input_states, bytes_of(key, sizeof key));
    if (input_state == NULL) {
        input_state = calloc(1, sizeof *input_state);
        if (input_state == NULL) {
            return ERR_NO_MEMORY;
        }
        memcpy(input_state->index, key, sizeof key);
        if (map_set(&checker->input_states, state_key(input_state), input_state) != ERR_OK) {
            free(input_state);
            return ERR_NO_MEMORY;
        }
        if (checker->base != NULL && view_stat(checker->base)->index == index) {
            input_state->view = view_ref(checker->base);
        }
    }
    input_state->references++;
    *out_state = input_state;
    return ERR_OK;
}

static void release(struct checker *checker, struct input_state *input_state)
{
    if (input_state != NULL && --input_state->references == 0) {
        (void)map_remove(&checker->input_states, state_key(input_state));
        view_unref(input_state->view);
        free(input_state);
    }
}

/* Whether the operation creates or updates an Event. Deleting an Event is checked like any other
 * controller decision. */
static bool is_event(const struct operation *operation)
{
    return operation->kind != OPERATION_DELETE && operation->key.group.size == 0 &&
           text_is(operation->key.resource, "events");
}

/* Classify the entry, and register the state that is needed to verify it. */
static enum err read_decision(struct checker *checker, struct queued *queued)
{
    struct bytes body = queued->entry.entry.body;
    struct command_reader reader;
    struct operation operation;
    struct entry_header header;

    if (queued->entry.entry.type != ENTRY_COMMAND) {
        return ERR_OK;
    }
    if (entry_header_decode(queued->entry.entry.header, &header) != ERR_OK) {
        return ERR_CORRUPT;
    }
    if (text_is(header.actor.user, MARKER_SERVER) &&
        marker_of_entry(&queued->entry, &queued->origin) && queued->origin.state_hash.index != 0) {
        return expect(checker, queued->origin.state_hash.index, &queued->input_state);
    }
    /* Controllers' commands are small, so they are never compressed. */
    queued->is_decision =
        header.causes.reactor.size > 0 && header.operations > 0 && header.kind != COMMAND_PACKED;
    if (!queued->is_decision || queued->entry.is_purged || body.size < ENTRY_SALT_SIZE) {
        return ERR_OK;
    }
    body = bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE);
    if (header.kind == COMMAND_ORIGIN) {
        command_reader_init_origin(&reader, body);
    } else {
        command_reader_init(&reader, body);
    }
    queued->has_only_events = true;
    while (command_reader_next(&reader, &operation)) {
        queued->has_only_events = queued->has_only_events && is_event(&operation);
    }
    if (command_reader_end(&reader) != ERR_OK) {
        return ERR_CORRUPT;
    }
    queued->operations = bytes_of(body.base, body.size - reader.origin.size);
    if (header.kind != COMMAND_ORIGIN || queued->has_only_events) {
        return ERR_OK;
    }
    if (origin_decode(reader.origin, &queued->origin) != ERR_OK) {
        return ERR_CORRUPT;
    }
    if (queued->origin.has_look) {
        return expect(checker, queued->origin.look.seen, &queued->input_state);
    }
    return ERR_OK;
}

static void drop(struct checker *checker, struct queued *queued)
{
    release(checker, queued->input_state);
    CHECK(checker->queued_count > 0);
    checker->queued_count--;
    checker->queued_size -= queued->entry.entry.header.size + queued->entry.entry.body.size;
    list_remove(&queued->link);
    free(queued);
}

/* -- Repeating decisions ----------------------------------------------------------------------- */

static enum err on_command(void *data, uint32_t place, enum err result, struct buffer *body)
{
    struct checker *checker = data;
    struct output *output = &checker->output[checker->output_count++];

    checker->lacks_result = checker->lacks_result || result == ERR_PENDING;
    *output = (struct output){.place = place, .result = result, .at = checker->bodies.size};
    if (result == ERR_OK && body->size > ENTRY_SALT_SIZE) {
        output->size = body->size - ENTRY_SALT_SIZE;
        output->result =
            buffer_append(&checker->bodies, body->base + ENTRY_SALT_SIZE, output->size);
    }
    return output->result;
}

/* A reconcile is repeated after a rejection, so discard the commands of earlier attempts. */
static void on_decided(void *data, const struct reaction *reaction)
{
    struct checker *checker = data;

    (void)reaction;
    checker->output_count = 0;
    buffer_clear(&checker->bodies);
}

/* Return the key that the controller reconciled. */
static struct bytes reconciled_key(const struct queued *queued, struct object_key_bytes *storage)
{
    const struct origin_look *look = &queued->origin.look;
    struct command_reader reader;
    struct operation operation;

    if (look->about.size > 0) {
        return look->about;
    }
    command_reader_init(&reader, queued->operations);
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

/* Load an entry's recorded webhook results into `cache`. Also load those of later entries from the
 * same reconcile run, so that the run has to be repeated only once. */
static enum err restore_results(
    const struct checker *checker, const struct queued *queued, struct webhook_cache *cache)
{
    const struct origin_look *look = &queued->origin.look;
    enum err err = webhook_record_restore(queued->origin.admitted, cache);
    struct list *link = queued->link.next;

    for (unsigned i = 0; look->place != 0 && cache->calls.count > 0 && i < NEAR &&
                         link != &checker->queued && err == ERR_OK;
         i++, link = link->next) {
        const struct origin *origin = &LIST_ITEM(link, struct queued, link)->origin;

        if (origin->has_look && is_same_run(&origin->look, look->seed, look->seen)) {
            err = webhook_record_restore(origin->admitted, cache);
        }
    }
    return err == ERR_MALFORMED ? ERR_CORRUPT : err;
}

static enum err repeat_reconcile(
    struct checker *checker, const struct reactor *reactor, const struct queued *queued)
{
    AUTO(webhook_cache_deinit) struct webhook_cache cache = {0};
    const struct origin_look *look = &queued->origin.look;
    struct object_key_bytes key;
    void *memory = NULL;
    struct reconcile reconcile = {.reactor = reactor,
        .input = {.view = queued->input_state->view,
            .key = reconciled_key(queued, &key),
            .now_ms = look->now_ms,
            .silent_ms = look->silent_ms,
            .measured = queued->origin.measured,
            .arena = &checker->arena,
            .memory = &memory},
        .seed = look->seed,
        .reaction = checker->reaction,
        .is_over_quota = look->trigger == ORIGIN_QUOTA,
        .webhook_cache = &cache,
        .decrypter = checker->task->decrypter,
        .on_decided = on_decided,
        .on_command = on_command,
        .data = checker};
    enum err err;

    TRY(restore_results(checker, queued, &cache));
    checker->lacks_result = false;
    checker->seen = look->seen;
    arena_reset(&checker->arena);
    checker->output_count = 0;
    buffer_clear(&checker->bodies);
    err = reconcile_run(&reconcile);
    if (memory != NULL) {
        reactor->forget(memory);
    }
    checker->tried = reactor;
    memcpy(checker->seed, look->seed, sizeof checker->seed);
    return err == ERR_NO_MEMORY ? err : ERR_OK; /* Other errors are part of the outcome. */
}

static struct bytes output_at(const struct checker *checker, uint32_t place)
{
    for (uint32_t i = 0; i < checker->output_count; i++) {
        const struct output *output = &checker->output[i];

        if (output->place == place && output->result == ERR_OK) {
            return bytes_of(checker->bodies.base + output->at, output->size);
        }
    }
    return bytes_of(NULL, 0);
}

/* Whether the repeated scheduler run produced `operations` at a position after `place`. The live
 * scheduler skips pods that it has cached as unschedulable. The replay lacks that cache, so it may
 * emit extra commands for them. */
static bool is_output_later(const struct checker *checker, uint32_t place, struct bytes operations)
{
    if (checker->tried != &scheduler_reactor) {
        return false;
    }
    for (uint32_t i = 0; place > 0 && i < checker->output_count; i++) {
        if (checker->output[i].place > place &&
            quota_charge_is_same_command(
                output_at(checker, checker->output[i].place), operations)) {
            return true;
        }
    }
    return false;
}

static enum err report_difference(struct checker *checker, const struct queued *queued,
    const struct reactor *reactor, struct bytes decided)
{
    struct buffer *out = &checker->decision_check->difference;
    struct bytes text;

    text = text_format(&checker->arena, "%s %u, based on entry %llu, %sdecides ", reactor->name,
        reactor->version, (unsigned long long)queued->origin.look.seen,
        checker->lacks_result && decided.size == 0
            ? "needs a webhook result that the entry does not record, and "
            : "");
    buffer_init(out, TEXT_MAX);
    TRY(buffer_append(out, text.base, text.size));
    return decision_check_difference_write(
        queued->input_state->view, decided, queued->operations, &checker->arena, out);
}

/* Whether an object that the controller may have read has lost data to a purge. A reconcile of a
 * namespaced object reads no other namespace. */
static bool has_purged_input(const struct queued *queued)
{
    struct object_key_bytes storage;
    struct object_key key = {0}, other;
    struct object_map_cursor cursor;
    const struct object *object;

    if (object_key_decode(reconciled_key(queued, &storage), &key) != ERR_OK) {
        key = (struct object_key){0};
    }
    object_map_seek(&cursor, view_map(queued->input_state->view), bytes_of(NULL, 0));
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
    struct checker *checker, const struct reactor *reactor, const struct queued *queued)
{
    const struct origin_look *look = &queued->origin.look;
    struct bytes decided;

    if (checker->tried != reactor || !is_same_run(look, checker->seed, checker->seen) ||
        (queued->origin.admitted.size > 0 &&
            (look->place == 0 || output_at(checker, look->place).size == 0))) {
        TRY(repeat_reconcile(checker, reactor, queued));
    }
    decided = output_at(checker, look->place);
    if (quota_charge_is_same_command(decided, queued->operations) ||
        is_output_later(checker, look->place, queued->operations)) {
        checker->decision_check->same++;
        return ERR_OK;
    }
    if (replay_has_purged_data(checker->replay) && has_purged_input(queued)) {
        checker->decision_check->purged++;
        return ERR_OK;
    }
    return report_difference(checker, queued, reactor, decided);
}

/* -- Checking entries -------------------------------------------------------------------------- */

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

static void count_unknown(struct decision_check *decision_check, const struct entry_header *header)
{
    struct decision_check_unknown unknown = {
        .version = header->causes.reactor_version, .decisions = 1};

    (void)snprintf(
        unknown.reactor, sizeof unknown.reactor, "%.*s", TEXT_OF(header->causes.reactor));
    (void)snprintf(unknown.program, sizeof unknown.program, "%.*s", TEXT_OF(header->actor.agent));
    for (uint32_t i = 0; i < decision_check->strangers_count; i++) {
        struct decision_check_unknown *known = &decision_check->strangers[i];

        if (known->version == unknown.version && strcmp(known->reactor, unknown.reactor) == 0 &&
            strcmp(known->program, unknown.program) == 0) {
            known->decisions++;
            return;
        }
    }
    if (decision_check->strangers_count < DECISION_CHECK_UNKNOWN_MAX) {
        decision_check->strangers[decision_check->strangers_count++] = unknown;
    } else {
        decision_check->others++;
    }
}

/* An Event's causes must be earlier entries that changed something. */
static enum err check_causes(
    struct checker *checker, const struct entry_header *header, uint64_t index)
{
    struct buffer *out = &checker->decision_check->difference;
    struct bytes text;

    for (uint32_t i = 0; i < header->causes.count; i++) {
        uint64_t cause = header->causes.indices[i];

        if (cause < index &&
            (index - cause >= EFFECTS || checker->effects[cause % EFFECTS] != EFFECT_NONE)) {
            continue;
        }
        text = text_format(&checker->arena,
            "%.*s records an Event because of entry %llu, which changed nothing",
            TEXT_OF(header->causes.reactor), (unsigned long long)cause);
        buffer_init(out, TEXT_MAX);
        return buffer_append(out, text.base, text.size);
    }
    checker->decision_check->events++;
    return ERR_OK;
}

static enum err check_decision(
    struct checker *checker, const struct queued *queued, const struct entry_header *header)
{
    struct decision_check *decision_check = checker->decision_check;
    const struct reactor *reactor = find_reactor(&header->causes);

    if (queued->entry.is_purged) {
        decision_check->purged++;
    } else if (queued->has_only_events) {
        return check_causes(checker, header, queued->entry.index);
    } else if (queued->input_state == NULL && text_begins(header->actor.method, MIRROR_BY_PREFIX)) {
        decision_check->mirrored++;
    } else if (queued->input_state == NULL) {
        decision_check->silent++;
    } else if (reactor == NULL) {
        count_unknown(decision_check, header);
    } else if (queued->input_state->view == NULL) {
        decision_check->early++;
    } else {
        return compare(checker, reactor, queued);
    }
    return ERR_OK;
}

/* Compare the replayed state with the leader's hash. A mismatch is expected if data was purged. */
static enum err check_state_hash(struct checker *checker, const struct queued *queued)
{
    const struct origin_state_hash *state_hash = &queued->origin.state_hash;
    struct buffer *out = &checker->decision_check->difference;
    uint8_t hash[SHA256_SIZE];
    struct bytes text;
    enum err err;

    if (state_hash->index == 0 || queued->input_state == NULL ||
        queued->input_state->view == NULL) {
        return ERR_OK;
    }
    err = image_hash(queued->input_state->view, hash);
    if (err == ERR_OK && memcmp(hash, state_hash->hash, sizeof hash) == 0) {
        checker->decision_check->fixes++;
        return ERR_OK;
    }
    if (err != ERR_OK || replay_has_purged_data(checker->replay)) {
        checker->decision_check->purged += err == ERR_OK;
        return err;
    }
    text = text_format(&checker->arena,
        "the leader's state after entry %llu differs from the state replayed from this server's "
        "log",
        (unsigned long long)state_hash->index);
    buffer_init(out, TEXT_MAX);
    return buffer_append(out, text.base, text.size);
}

/* -- Replaying --------------------------------------------------------------------------------- */

/* Keep the state after entry `index` if a queued decision needs it. */
static void retain_state(struct checker *checker, uint64_t index)
{
    uint8_t key[8];
    struct input_state *input_state;

    bytes_put_u64(key, index);
    input_state = map_get(&checker->input_states, bytes_of(key, sizeof key));
    if (input_state != NULL && input_state->view == NULL) {
        input_state->view = replay_view(checker->replay).known;
    }
}

/* Replay and check the oldest queued entry. */
static enum err replay_next(struct checker *checker)
{
    struct queued *queued = LIST_ITEM(checker->queued.next, struct queued, link);
    struct decision_check *decision_check = checker->decision_check;
    uint64_t index = queued->entry.index;
    struct replay_step step;
    enum err err =
        replay_apply(checker->replay, checker->task->log, &queued->entry, &checker->changes, &step);

    if (err == ERR_OK) {
        checker->effects[index % EFFECTS] = checker->changes.count > 0 ? EFFECT_SOME : EFFECT_NONE;
        if (index >= checker->task->from) {
            decision_check->first = decision_check->first == 0 ? index : decision_check->first;
            decision_check->last = index;
            err = queued->is_decision ? check_decision(checker, queued, &step.header)
                                      : check_state_hash(checker, queued);
        }
        retain_state(checker, index);
    }
    drop(checker, queued);
    if (checker->task->on_reached != NULL) {
        checker->task->on_reached(checker->task->data, index);
    }
    TRY(err);
    return decision_check->difference.size > 0 ? ERR_CANCELED : ERR_OK;
}

static enum err on_entry(void *data, const struct archive_entry *entry)
{
    struct checker *checker = data;
    struct bytes header = entry->entry.header, body = entry->entry.body;
    struct queued *queued = calloc(1, sizeof *queued + header.size + body.size);

    if (queued == NULL) {
        return ERR_NO_MEMORY;
    }
    queued->entry = *entry;
    queued->entry.entry.header = bytes_of(queued->bytes, header.size);
    queued->entry.entry.body = bytes_of(queued->bytes + header.size, body.size);
    memcpy(queued->bytes, header.base, header.size);
    if (body.size > 0) {
        memcpy(queued->bytes + header.size, body.base, body.size);
    }
    list_push_back(&checker->queued, &queued->link);
    checker->queued_count++;
    checker->queued_size += header.size + body.size;
    TRY(read_decision(checker, queued));
    while (checker->queued_count > DECISION_CHECK_AHEAD ||
           checker->queued_size > DECISION_CHECK_AHEAD_SIZE) {
        view_release(&checker->base); /* Queued entries hold their own references. */
        TRY(replay_next(checker));
    }
    return ERR_OK;
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

/* Find the latest snapshot that is more than NEAR entries before `from`, so that the decisions from
 * there on can be repeated. Fall back to the oldest snapshot. */
static enum err find_snapshot(
    const struct past_log *log, uint64_t from, struct snapshot_header *out_head)
{
    struct snapshot_header next;
    enum err err = ERR_OK;

    TRY(snapshot_store_first(log, out_head));
    next = *out_head;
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
 * Start the replay before the first entry, at a historical snapshot, or failing that at the Raft
 * snapshot.
 */
static enum err begin(struct checker *checker)
{
    const struct past_log *log = checker->task->log;
    uint64_t from = checker->task->from;
    struct archive_floor floor;
    struct snapshot_header head = {0};
    enum err err;

    TRY(replay_create(true, &checker->replay));
    TRY(log->ops->get_floor(log->archive, &floor));
    if (floor.index <= 1 && from <= NEAR) {
        return ERR_OK;
    }
    err = find_snapshot(log, from, &head);
    if (floor.index <= 1 && (err == ERR_NOT_FOUND || head.index + NEAR >= from)) {
        return ERR_OK;
    }
    if (err == ERR_NOT_FOUND) {
        return replay_load_image(checker->replay, log);
    }
    TRY(err);
    return replay_load_snapshot(checker->replay, log, &head);
}

static enum err prepare(struct checker *checker)
{
    /* A fixed hash seed is safe, because users cannot choose log indexes. */
    static const uint8_t seed[SIPHASH_KEY_SIZE];

    list_init(&checker->queued);
    map_init(&checker->input_states, seed, DECISION_CHECK_AHEAD + 1);
    arena_init(&checker->arena, WORK_MAX);
    buffer_init(&checker->bodies, OUTPUT_MAX);
    checker->effects = calloc(EFFECTS, 1);
    checker->reaction = calloc(1, sizeof *checker->reaction);
    return checker->effects != NULL && checker->reaction != NULL ? begin(checker) : ERR_NO_MEMORY;
}

static void finish(struct checker *checker)
{
    while (!list_is_empty(&checker->queued)) {
        drop(checker, LIST_ITEM(checker->queued.next, struct queued, link));
    }
    CHECK(checker->queued_size == 0);
    CHECK(checker->input_states.count == 0);
    view_release(&checker->base);
    map_deinit(&checker->input_states);
    change_list_deinit(&checker->changes);
    replay_destroy(&checker->replay);
    arena_deinit(&checker->arena);
    buffer_deinit(&checker->bodies);
    free(checker->effects);
    free(checker->reaction);
    free(checker);
}

enum err decision_check_run(
    const struct decision_check_task *task, struct decision_check *decision_check)
{
    struct checker *checker = calloc(1, sizeof *checker);
    enum err err;

    if (checker == NULL) {
        return ERR_NO_MEMORY;
    }
    checker->task = task;
    checker->decision_check = decision_check;
    err = prepare(checker);
    if (err == ERR_OK) {
        checker->base = replay_view(checker->replay).known;
        err = past_log_read(task->log, replay_index(checker->replay) + 1, on_entry, checker);
    }
    while (err == ERR_OK && !list_is_empty(&checker->queued)) {
        err = replay_next(checker);
    }
    finish(checker);
    return err == ERR_CANCELED && decision_check->difference.size > 0 ? ERR_OK : err;
}

void decision_check_deinit(struct decision_check *decision_check)
{
    buffer_deinit(&decision_check->difference);
    *decision_check = (struct decision_check){0};
}
