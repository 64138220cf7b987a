/* SPDX-License-Identifier: Apache-2.0 */
#include "nemesis/workload.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "log/client.h"
#include "nemesis/fleet.h"
#include "server/state_query.h"
#include "sim/history.h"
#include "state/command.h"
#include "support/dice.h"

enum {
    REGISTER_WORKERS = 16,     /* The others append. */
    REGISTERS = 8,             /* Of a chapter. */
    CHAPTER_OPERATIONS = 6000, /* Then the next begins. */
    LIST_VALUES = 150,         /* Then the next list of the chapter begins. */
    PADDING_MAX = 700,         /* Bytes of an object beside its value. */
    ATTEMPTS = 2,              /* Of one command at a time. */
    PATIENCE_MIN_MS = 250,     /* Then the request is repeated elsewhere. */
    PATIENCE_MAX_MS = 1250,
    GIVE_UP_MS = 40000, /* Less than servers remember command ids. */
    BODY_MAX = 4096,
};

struct chapter {
    struct history history;
    uint32_t number;
    uint32_t appends;
    uint64_t values[REGISTERS];    /* What was last seen in a register, */
    uint64_t revisions[REGISTERS]; /* and at which revision. */
};

struct worker;

/* A command on its way to one server. */
struct attempt {
    struct worker *worker;
    uint32_t place; /* Of the server. */
    struct client_proposal proposal;
    bool is_out;
};

struct worker {
    struct workload *workload;
    uint32_t number;
    bool is_busy;
    struct chapter *chapter;
    struct history_operation operation;
    uint32_t history_place;
    uint32_t ledger_place;
    struct command_id id;
    uint64_t give_up_ms;
    bool is_sent;     /* The id was proposed. */
    bool is_answered; /* An attempt may still be out. */
    struct buffer body;
    struct buffer arguments;
    struct attempt attempts[ATTEMPTS];
    struct client_request request;
};

struct workload {
    struct workload_options options;
    struct dice dice;
    struct client *clients[LAB_PLACES_MAX];
    bool is_used[LAB_PLACES_MAX];
    struct chapter **snapshots;
    uint32_t chapters_count;
    struct worker workers[WORKLOAD_WORKERS];
    uint64_t value_next;
    bool is_running;
    uint64_t began_ms;
    struct ledger ledger;
    struct workload_figures figures;
    char failure[WORKLOAD_TEXT_MAX];
};

static void begin(struct worker *worker);

static void blame(struct workload *workload, const char *what, uint64_t value, enum err result)
{
    if (workload->failure[0] == '\0') {
        snprintf(workload->failure, sizeof workload->failure, "%s (value %" PRIu64 ", %s)", what,
            value, err_text(result));
    }
}

static uint32_t any_place(struct workload *workload)
{
    uint32_t places[LAB_PLACES_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < LAB_PLACES_MAX; i++) {
        if (workload->is_used[i]) {
            places[count++] = i;
        }
    }
    CHECK(count > 0);
    return places[dice_below(&workload->dice, count)];
}

static uint64_t any_patience(struct workload *workload)
{
    return PATIENCE_MIN_MS + dice_below(&workload->dice, PATIENCE_MAX_MS - PATIENCE_MIN_MS);
}

static bool is_of_list(const struct worker *worker)
{
    return worker->operation.verb == REGISTER_APPEND || worker->operation.verb == REGISTER_LIST;
}

/* -- What is asked ----------------------------------------------------------------------------- */

struct names {
    char namespace[48];
    char name[32];
};

/* The object of an operation, or for a list the namespace. The names must outlive the key. */
static struct object_key make_key(const struct worker *worker, struct names *names)
{
    const struct history_operation *operation = &worker->operation;

    if (is_of_list(worker)) {
        snprintf(names->namespace, sizeof names->namespace, "chapter-%u-list-%u",
            worker->chapter->number, operation->key);
        snprintf(names->name, sizeof names->name, "value-%" PRIu64, operation->value);
    } else {
        snprintf(names->namespace, sizeof names->namespace, "chapter-%u", worker->chapter->number);
        snprintf(names->name, sizeof names->name, "register-%u", operation->key);
    }
    return object_key_of("", "configmaps", names->namespace, names->name);
}

static void encode_command(struct worker *worker, uint64_t expected_revision)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = "nemesis";
    static const uint8_t padding[PADDING_MAX];
    struct workload *workload = worker->workload;
    enum register_verb verb = worker->operation.verb;
    struct buffer payload;
    struct pack_writer writer;
    struct names names;
    struct operation operation = {.kind = OPERATION_PUT,
        .key = make_key(worker, &names),
        .uid = uid,
        .is_expecting = verb != REGISTER_WRITE,
        .expected_revision = verb == REGISTER_SWAP ? expected_revision : 0};

    buffer_init(&payload, BODY_MAX);
    pack_writer_init(&writer, &payload);
    pack_write_map(&writer, 2);
    pack_write_str(&writer, bytes_of_string("value"));
    pack_write_uint(&writer, worker->operation.value);
    pack_write_str(&writer, bytes_of_string("x"));
    pack_write_bin(&writer, bytes_of(padding, dice_below(&workload->dice, PADDING_MAX)));
    CHECK(pack_writer_result(&writer) == ERR_OK);
    operation.payload = buffer_bytes(&payload);
    buffer_clear(&worker->body);
    env_random(
        workload->options.env, buffer_reserve(&worker->body, ENTRY_SALT_SIZE), ENTRY_SALT_SIZE);
    buffer_commit(&worker->body, ENTRY_SALT_SIZE);
    CHECK(command_encode(&operation, 1, &worker->body) == ERR_OK);
    buffer_deinit(&payload);
}

static void encode_question(struct worker *worker)
{
    struct state_query query = {.kind = STATE_QUERY_GET};
    struct buffer packed;
    struct pack_writer writer;
    struct names names;

    query.key = make_key(worker, &names);
    if (worker->operation.verb == REGISTER_LIST) {
        query.kind = STATE_QUERY_LIST;
        query.key.name = bytes_of(NULL, 0);
        query.limit = STATE_QUERY_LIST_MAX;
    }
    buffer_init(&packed, BODY_MAX);
    CHECK(state_query_encode(&query, &packed) == ERR_OK);
    buffer_clear(&worker->arguments);
    pack_writer_init(&writer, &worker->arguments);
    pack_write_array(&writer, 2);
    pack_write_bin(&writer, buffer_bytes(&packed));
    pack_write_bool(&writer, false); /* Not just what that server has. */
    CHECK(pack_writer_result(&writer) == ERR_OK);
    buffer_deinit(&packed);
}

/* -- Answers ----------------------------------------------------------------------------------- */

static void finish(struct worker *worker, enum err result)
{
    struct workload *workload = worker->workload;

    worker->is_answered = true;
    workload->figures.answered++;
    history_answered(&worker->chapter->history, worker->history_place, result,
        env_now_ns(workload->options.env));
}

/* Go on with the next operation once nothing of the last one is out. */
static void rest(struct worker *worker)
{
    for (int i = 0; i < ATTEMPTS; i++) {
        if (worker->attempts[i].is_out) {
            return;
        }
    }
    worker->is_busy = false;
    begin(worker);
}

/* Whether an outcome that is not in the log may be tried again. */
static bool is_worth_repeating(const struct workload *workload, enum err result)
{
    if (result == ERR_NO_SPACE) {
        return workload->options.may_find_no_space;
    }
    return result == ERR_TIMEOUT || result == ERR_UNAVAILABLE || result == ERR_NOT_LEADER ||
           result == ERR_NO_LEADER || result == ERR_LEADERSHIP_LOST || result == ERR_SHUTDOWN ||
           result == ERR_TOO_MANY || result == ERR_BUSY || result == ERR_CLOSED ||
           result == ERR_CONNECTION || result == ERR_REFUSED || result == ERR_CANCELED;
}

static void send(struct attempt *attempt);

static void note_acknowledged(
    struct attempt *attempt, enum err result, uint64_t index, uint64_t revision)
{
    struct worker *worker = attempt->worker;
    struct workload *workload = worker->workload;
    const struct history_operation *operation = &worker->operation;
    struct ledger_proposal answer = {.result = result,
        .index = index,
        .revision = revision,
        .server = attempt->place,
        .answer_ms = env_now_ms(workload->options.env) - workload->began_ms};
    /* Where a swap expects that there is none, finding one is the conflict. */
    bool is_conflict =
        (result == ERR_CONFLICT || result == ERR_EXISTS) && operation->verb == REGISTER_SWAP;

    if (!ledger_acknowledged(&workload->ledger, worker->ledger_place, &answer)) {
        blame(workload, "a repeated command was answered otherwise", operation->value, result);
    }
    if (result != ERR_OK && !is_conflict) {
        blame(workload, "a command had an impossible outcome", operation->value, result);
    }
    if (worker->is_answered) {
        return;
    }
    workload->figures.commands++;
    workload->figures.conflicts += is_conflict;
    if (result == ERR_OK && operation->verb != REGISTER_APPEND &&
        worker->chapter->revisions[operation->key] < revision) {
        worker->chapter->revisions[operation->key] = revision;
        worker->chapter->values[operation->key] = operation->value;
    }
    finish(worker, is_conflict ? ERR_CONFLICT : result);
}

static void on_proposed(struct client_proposal *proposal, enum err result, bool is_committed,
    uint64_t index, uint64_t revision)
{
    struct attempt *attempt = LIST_ITEM(proposal, struct attempt, proposal);
    struct worker *worker = attempt->worker;
    struct workload *workload = worker->workload;

    attempt->is_out = false;
    if (is_committed) {
        note_acknowledged(attempt, result, index, revision);
    } else if (!is_worth_repeating(workload, result)) {
        blame(workload, "a command was refused", worker->operation.value, result);
    }
    if (worker->is_answered || !is_worth_repeating(workload, result)) {
        rest(worker);
    } else if (env_now_ms(workload->options.env) < worker->give_up_ms) {
        workload->figures.repeated++;
        send(attempt);
    } else {
        workload->figures.unknown++;
        rest(worker);
    }
}

static uint64_t read_value(struct bytes body)
{
    struct pack_reader reader;
    struct bytes name;
    uint64_t value;

    pack_reader_init(&reader, body);
    pack_read_map(&reader, 2);
    name = pack_read_str(&reader, 16);
    value = pack_read_uint(&reader, UINT64_MAX);
    CHECK(pack_reader_result(&reader) == ERR_OK && name.size == strlen("value"));
    return value;
}

struct found {
    uint64_t revision; /* Of the object's creation. */
    uint64_t value;
};

static int compare_found(const void *a, const void *b)
{
    const struct found *x = a, *y = b;

    return (x->revision > y->revision) - (x->revision < y->revision);
}

static void note_register(struct worker *worker, const struct state_record *record)
{
    struct chapter *chapter = worker->chapter;
    uint64_t value = record != NULL ? read_value(record->body) : 0;
    uint32_t key = worker->operation.key;

    history_found(&chapter->history, worker->history_place, &value, 1);
    if (record != NULL && chapter->revisions[key] < record->revision) {
        chapter->revisions[key] = record->revision;
        chapter->values[key] = value;
    }
}

/* False where the answer cannot be read. */
static bool note_found(struct worker *worker, struct bytes payload)
{
    static struct found found[STATE_QUERY_LIST_MAX];
    static uint64_t values[STATE_QUERY_LIST_MAX];
    struct state_record record = {0};
    struct state_answer answer;
    struct pack_reader reader;

    pack_reader_init(&reader, payload);
    state_query_read_answer(&reader, &answer);
    for (uint32_t i = 0; i < answer.records_count; i++) {
        state_query_read_record(&reader, &record);
        if (pack_reader_result(&reader) != ERR_OK) {
            return false;
        }
        found[i] = (struct found){record.created_revision, read_value(record.body)};
    }
    if (pack_reader_end(&reader) != ERR_OK || answer.after.size != 0) {
        return false;
    }
    if (worker->operation.verb == REGISTER_READ) {
        note_register(worker, answer.records_count > 0 ? &record : NULL);
        return answer.records_count <= 1;
    }
    qsort(found, answer.records_count, sizeof *found, compare_found);
    for (uint32_t i = 0; i < answer.records_count; i++) {
        values[i] = found[i].value;
    }
    history_found(&worker->chapter->history, worker->history_place, values, answer.records_count);
    return true;
}

static void ask(struct worker *worker);

static void on_reply(struct client_request *request, const struct reply *reply)
{
    struct worker *worker = LIST_ITEM(request, struct worker, request);
    struct workload *workload = worker->workload;

    CHECK(reply->is_last);
    if (reply->result == ERR_OK) {
        if (!note_found(worker, reply->payload)) {
            blame(workload, "an answer cannot be read", worker->operation.key, ERR_MALFORMED);
        }
        finish(worker, ERR_OK);
    } else if (!is_worth_repeating(workload, reply->result)) {
        blame(workload, "a question was refused", worker->operation.key, reply->result);
    } else if (env_now_ms(workload->options.env) < worker->give_up_ms) {
        workload->figures.repeated++;
        ask(worker);
        return;
    } else {
        workload->figures.unknown++;
    }
    rest(worker);
}

/* -- Sending ----------------------------------------------------------------------------------- */

static void send(struct attempt *attempt)
{
    struct worker *worker = attempt->worker;
    struct workload *workload = worker->workload;

    attempt->proposal = (struct client_proposal){.kind = COMMAND_OBJECTS,
        .id = worker->id,
        .body = buffer_bytes(&worker->body),
        .is_repeated = worker->is_sent,
        .timeout_ms = any_patience(workload),
        .on_done = on_proposed};
    worker->is_sent = true;
    attempt->is_out = true;
    attempt->place = any_place(workload);
    CHECK(client_propose(workload->clients[attempt->place], &attempt->proposal) == ERR_OK);
}

static void ask(struct worker *worker)
{
    struct workload *workload = worker->workload;

    worker->request = (struct client_request){.verb = VERB_QUERY,
        .arguments = buffer_bytes(&worker->arguments),
        .timeout_ms = any_patience(workload),
        .on_reply = on_reply};
    CHECK(client_ask(workload->clients[any_place(workload)], &worker->request) == ERR_OK);
}

static struct chapter *present_chapter(struct workload *workload)
{
    uint32_t count = workload->chapters_count;
    struct chapter *chapter = count > 0 ? workload->snapshots[count - 1] : NULL;

    if (chapter == NULL || chapter->history.count >= CHAPTER_OPERATIONS) {
        chapter = calloc(1, sizeof *chapter);
        workload->snapshots = realloc(workload->snapshots, (count + 1) * sizeof(struct chapter *));
        CHECK(chapter != NULL && workload->snapshots != NULL);
        history_init(&chapter->history);
        chapter->number = count + 1;
        workload->snapshots[count] = chapter;
        workload->figures.snapshots = ++workload->chapters_count;
    }
    return chapter;
}

/* Choose the next operation; returns the revision that a swap expects. */
static uint64_t choose(struct worker *worker)
{
    struct workload *workload = worker->workload;
    struct chapter *chapter = worker->chapter;
    struct history_operation *operation = &worker->operation;
    uint64_t chance = dice_below(&workload->dice, 100);

    *operation = (struct history_operation){.client = worker->number,
        .key = (uint32_t)dice_below(&workload->dice, REGISTERS),
        .called_ns = env_now_ns(workload->options.env)};
    if (worker->number < REGISTER_WORKERS) {
        operation->verb = chance < 40   ? REGISTER_READ
                          : chance < 60 ? REGISTER_WRITE
                                        : REGISTER_SWAP;
        operation->expected = chapter->values[operation->key];
    } else {
        operation->verb = chance < 5 ? REGISTER_LIST : REGISTER_APPEND;
        operation->key = chapter->appends / LIST_VALUES;
        chapter->appends += operation->verb == REGISTER_APPEND;
    }
    operation->value = ++workload->value_next;
    return worker->number < REGISTER_WORKERS ? chapter->revisions[operation->key] : 0;
}

static void begin(struct worker *worker)
{
    struct workload *workload = worker->workload;
    uint64_t revision;

    if (!workload->is_running || worker->is_busy) {
        return;
    }
    worker->is_busy = true;
    worker->is_answered = false;
    worker->chapter = present_chapter(workload);
    revision = choose(worker);
    worker->history_place = history_called(&worker->chapter->history, &worker->operation);
    worker->give_up_ms = env_now_ms(workload->options.env) + GIVE_UP_MS;
    workload->figures.operations++;
    if (worker->operation.verb == REGISTER_READ || worker->operation.verb == REGISTER_LIST) {
        encode_question(worker);
        ask(worker);
        return;
    }
    client_make_id(workload->options.env, &worker->id);
    worker->is_sent = false;
    worker->ledger_place = ledger_proposed(&workload->ledger, &worker->id);
    encode_command(worker, revision);
    send(&worker->attempts[0]);
    if (dice_below(&workload->dice, 10) == 0) {
        send(&worker->attempts[1]);
    }
}

/* -- Life -------------------------------------------------------------------------------------- */

void workload_create(const struct workload_options *options, struct workload **out_workload)
{
    struct workload *workload = calloc(1, sizeof *workload);

    CHECK(workload != NULL);
    workload->options = *options;
    workload->dice.state = options->seed;
    ledger_init(&workload->ledger);
    for (uint32_t i = 0; i < WORKLOAD_WORKERS; i++) {
        struct worker *worker = &workload->workers[i];

        worker->workload = workload;
        worker->number = i;
        buffer_init(&worker->body, BODY_MAX);
        buffer_init(&worker->arguments, BODY_MAX);
        for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
            worker->attempts[attempt].worker = worker;
        }
    }
    *out_workload = workload;
}

void workload_destroy(struct workload **pointer)
{
    struct workload *workload = *pointer;

    *pointer = NULL;
    if (workload == NULL) {
        return;
    }
    workload->is_running = false;
    for (uint32_t i = 0; i < WORKLOAD_WORKERS; i++) {
        workload->workers[i].give_up_ms = 0;
    }
    for (uint32_t i = 0; i < LAB_PLACES_MAX; i++) {
        client_destroy(&workload->clients[i]);
    }
    for (uint32_t i = 0; i < WORKLOAD_WORKERS; i++) {
        buffer_deinit(&workload->workers[i].body);
        buffer_deinit(&workload->workers[i].arguments);
    }
    for (uint32_t i = 0; i < workload->chapters_count; i++) {
        history_deinit(&workload->snapshots[i]->history);
        free(workload->snapshots[i]);
    }
    free(workload->snapshots);
    ledger_deinit(&workload->ledger);
    free(workload);
}

void workload_set_place(struct workload *workload, uint32_t place, bool is_used)
{
    char address[ENV_ADDRESS_MAX];
    const char *addresses[] = {address};
    struct client_options options = {.tls = workload->options.tls,
        .purpose = LINK_CLIENT,
        .addresses = addresses,
        .addresses_count = 1};

    workload->is_used[place] = is_used;
    if (is_used && workload->clients[place] == NULL) {
        fleet_address(place, address);
        memcpy(options.cluster_id, workload->options.cluster_id, sizeof options.cluster_id);
        CHECK(client_create(workload->options.env, &options, &workload->clients[place]) == ERR_OK);
    }
}

void workload_start(struct workload *workload)
{
    workload->is_running = true;
    workload->began_ms = env_now_ms(workload->options.env);
    for (uint32_t i = 0; i < WORKLOAD_WORKERS; i++) {
        begin(&workload->workers[i]);
    }
}

void workload_stop(struct workload *workload)
{
    workload->is_running = false;
}

bool workload_is_idle(const struct workload *workload)
{
    for (uint32_t i = 0; i < WORKLOAD_WORKERS; i++) {
        if (workload->workers[i].is_busy) {
            return false;
        }
    }
    return true;
}

const struct workload_figures *workload_figures(const struct workload *workload)
{
    return &workload->figures;
}

const struct ledger *workload_ledger(const struct workload *workload)
{
    return &workload->ledger;
}

const char *workload_failure(const struct workload *workload)
{
    return workload->failure[0] != '\0' ? workload->failure : NULL;
}

bool workload_check(const struct workload *workload, char out_text[WORKLOAD_TEXT_MAX])
{
    char text[HISTORY_TEXT_MAX];

    for (uint32_t i = 0; i < workload->chapters_count; i++) {
        enum history_verdict verdict = history_check(&workload->snapshots[i]->history, text);

        if (verdict == HISTORY_UNDECIDED) {
            snprintf(out_text, WORKLOAD_TEXT_MAX, "chapter %u is too hard to judge", i + 1);
            return false;
        }
        if (verdict == HISTORY_VIOLATED) {
            snprintf(
                out_text, WORKLOAD_TEXT_MAX, "chapter %u is not linearizable: %s", i + 1, text);
            return false;
        }
    }
    return true;
}
