/* SPDX-License-Identifier: Apache-2.0 */
#include "nemesis/observer.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "log/client.h"
#include "log/log_cursor.h"
#include "log/status_pack.h"
#include "nemesis/fleet.h"
#include "server/state_query.h"

enum {
    STATUS_TIMEOUT_MS = 500,
    READ_TIMEOUT_MS = 60000,
    ENTRIES_BODIES = 2, /* docs/internals/formats/client.md */
    ARGUMENTS_MAX = 1024,
};

/* What is known of one server. */
struct view {
    struct observer *observer;
    uint32_t place;
    bool is_used;
    struct client *client;
    struct client_request status;
    bool is_asking;
    struct observer_view last;
    struct client_request reading;
    struct buffer arguments;
    struct observer_state *state; /* Being read; NULL for none. */
};

struct observer {
    struct observer_options options;
    struct env_timer *timer;
    struct view views[LAB_PLACES_MAX];
};

/* -- Again and again --------------------------------------------------------------------------- */

static void on_status(struct client_request *request, const struct reply *reply)
{
    struct view *view = LIST_ITEM(request, struct view, status);
    struct status_record record;

    view->is_asking = false;
    if (reply->result != ERR_OK || status_pack_decode(reply->payload, &record) != ERR_OK) {
        return;
    }
    view->last = (struct observer_view){.answers = view->last.answers + 1,
        .id = record.replica.id,
        .term = record.replica.term,
        .is_leader = record.replica.role == REPLICA_LEADER,
        .first_index = record.index_first,
        .last_index = record.replica.last_index,
        .applied_index = record.replica.applied_index,
        .members = record.replica.members_count};
    for (uint32_t i = 0; i < record.replica.members_count; i++) {
        view->last.voters += record.replica.members[i].is_voter;
    }
}

static void on_tick(void *data)
{
    static const uint8_t nothing[] = {0x90}; /* An empty array. */
    struct observer *observer = data;

    for (uint32_t i = 0; i < LAB_PLACES_MAX; i++) {
        struct view *view = &observer->views[i];

        if (!view->is_used || view->is_asking) {
            continue;
        }
        view->status = (struct client_request){.verb = VERB_STATUS,
            .arguments = bytes_of(nothing, sizeof nothing),
            .timeout_ms = STATUS_TIMEOUT_MS,
            .on_reply = on_status};
        view->is_asking = true;
        CHECK(client_ask(view->client, &view->status) == ERR_OK);
    }
}

const struct observer_view *observer_view(const struct observer *observer, uint32_t place)
{
    return &observer->views[place].last;
}

uint32_t observer_leader(const struct observer *observer)
{
    uint32_t leader = 0;

    for (uint32_t i = 1; i < LAB_PLACES_MAX; i++) {
        const struct view *view = &observer->views[i];

        if (view->is_used && view->last.is_leader &&
            (leader == 0 || view->last.term > observer->views[leader].last.term)) {
            leader = i;
        }
    }
    return leader;
}

void observer_set_place(struct observer *observer, uint32_t place, bool is_used)
{
    struct view *view = &observer->views[place];
    char address[ENV_ADDRESS_MAX];
    const char *addresses[] = {address};
    struct client_options options = {.tls = observer->options.tls,
        .purpose = LINK_CLIENT,
        .addresses = addresses,
        .addresses_count = 1};

    view->is_used = is_used;
    view->last = (struct observer_view){0};
    if (is_used && view->client == NULL) {
        fleet_address(place, address);
        memcpy(options.cluster_id, observer->options.cluster_id, sizeof options.cluster_id);
        CHECK(client_create(observer->options.env, &options, &view->client) == ERR_OK);
    }
}

/* -- In the end -------------------------------------------------------------------------------- */

static void end_reading(struct view *view, const char *what, const struct reply *reply)
{
    struct observer_state *state = view->state;

    if (what != NULL) {
        snprintf(state->failure, sizeof state->failure, "place %u: %s: %s %.*s", view->place, what,
            err_text(reply->result), (int)reply->text.size, (const char *)reply->text.base);
    }
    state->is_done = true;
    view->state = NULL;
}

static void on_stat(struct client_request *request, const struct reply *reply)
{
    struct view *view = LIST_ITEM(request, struct view, reading);
    struct observer_state *state = view->state;
    struct pack_reader reader;
    struct state_answer answer;

    pack_reader_init(&reader, reply->payload);
    state_query_read_answer(&reader, &answer);
    if (reply->result != ERR_OK || pack_reader_result(&reader) != ERR_OK) {
        end_reading(view, "the state cannot be asked for", reply);
        return;
    }
    state->index = answer.index;
    state->revision = answer.revision;
    state->objects = answer.count;
    memcpy(state->digest, answer.digest, sizeof state->digest);
    end_reading(view, NULL, reply);
}

static void ask_for_state(struct view *view)
{
    struct state_query query = {.kind = STATE_QUERY_STAT};
    struct buffer packed;
    struct pack_writer writer;

    buffer_init(&packed, ARGUMENTS_MAX);
    CHECK(state_query_encode(&query, &packed) == ERR_OK);
    buffer_clear(&view->arguments);
    pack_writer_init(&writer, &view->arguments);
    pack_write_array(&writer, 2);
    pack_write_bin(&writer, buffer_bytes(&packed));
    pack_write_bool(&writer, true); /* What this server has. */
    CHECK(pack_writer_result(&writer) == ERR_OK);
    buffer_deinit(&packed);
    view->reading = (struct client_request){.verb = VERB_QUERY,
        .arguments = buffer_bytes(&view->arguments),
        .timeout_ms = READ_TIMEOUT_MS,
        .on_reply = on_stat};
    CHECK(client_ask(view->client, &view->reading) == ERR_OK);
}

static void on_entries(struct client_request *request, const struct reply *reply)
{
    struct view *view = LIST_ITEM(request, struct view, reading);
    struct pack_reader reader;

    if (reply->result != ERR_OK) {
        end_reading(view, "the log cannot be read", reply);
        return;
    }
    pack_reader_init(&reader, reply->payload);
    while (reader.at < reader.size && pack_reader_result(&reader) == ERR_OK) {
        struct archive_entry entry;

        log_cursor_decode(&reader, &entry);
        if (pack_reader_result(&reader) == ERR_OK) {
            ledger_copy_add(&view->state->copy, &entry);
        }
    }
    if (pack_reader_end(&reader) != ERR_OK) {
        if (!reply->is_last) {
            client_forget(view->client, &view->reading);
        }
        end_reading(view, "entries cannot be decoded", reply);
    } else if (reply->is_last) {
        ask_for_state(view);
    }
}

void observer_read(struct observer *observer, uint32_t place, struct observer_state *out_state)
{
    struct view *view = &observer->views[place];
    struct pack_writer writer;
    char name[LEDGER_NAME_MAX];

    CHECK(view->is_used && view->state == NULL);
    *out_state = (struct observer_state){0};
    snprintf(name, sizeof name, "place %u", place);
    ledger_copy_init(&out_state->copy, name, true);
    view->state = out_state;
    buffer_clear(&view->arguments);
    pack_writer_init(&writer, &view->arguments);
    pack_write_array(&writer, 3);
    pack_write_uint(&writer, view->last.first_index);
    pack_write_uint(&writer, 0); /* All. */
    pack_write_uint(&writer, ENTRIES_BODIES);
    CHECK(pack_writer_result(&writer) == ERR_OK);
    view->reading = (struct client_request){.verb = VERB_ENTRIES,
        .arguments = buffer_bytes(&view->arguments),
        .timeout_ms = READ_TIMEOUT_MS,
        .on_reply = on_entries};
    CHECK(client_ask(view->client, &view->reading) == ERR_OK);
}

void observer_state_deinit(struct observer_state *state)
{
    ledger_copy_deinit(&state->copy);
}

/* -- Life -------------------------------------------------------------------------------------- */

void observer_create(const struct observer_options *options, struct observer **out_observer)
{
    struct observer *observer = calloc(1, sizeof *observer);

    CHECK(observer != NULL);
    observer->options = *options;
    for (uint32_t i = 0; i < LAB_PLACES_MAX; i++) {
        observer->views[i].observer = observer;
        observer->views[i].place = i;
        buffer_init(&observer->views[i].arguments, ARGUMENTS_MAX);
    }
    CHECK(env_timer_create(options->env, on_tick, observer, &observer->timer) == ERR_OK);
    env_timer_start(observer->timer, 0, OBSERVER_PERIOD_MS);
    *out_observer = observer;
}

void observer_destroy(struct observer **pointer)
{
    struct observer *observer = *pointer;

    *pointer = NULL;
    if (observer == NULL) {
        return;
    }
    env_timer_destroy(&observer->timer);
    for (uint32_t i = 0; i < LAB_PLACES_MAX; i++) {
        client_destroy(&observer->views[i].client);
        buffer_deinit(&observer->views[i].arguments);
    }
    free(observer);
}
