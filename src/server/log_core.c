/* SPDX-License-Identifier: Apache-2.0 */
#include "server/log_core.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "history/replay/past_clock.h"
#include "log/entry.h"
#include "server/history/past_reader.h"
#include "server/history/query_host.h"
#include "server/join_record.h"
#include "server/mirror/mirror_host.h"

_Static_assert(CORE_ID_SIZE == ENTRY_ID_SIZE, "an id is an id");

enum { DRAIN_TIMEOUT_MS = 3000 }; /* Enough for an election. */

struct writing {
    struct proposal proposal;
    struct core_write *write;
};

struct reading {
    struct replica_read read;
    struct core_read *request;
    const struct log_core *log_core;
};

static void on_proposal_done(struct proposal *proposal, enum err result, bool is_committed,
    uint64_t index, uint64_t revision)
{
    struct writing *writing = LIST_ITEM(proposal, struct writing, proposal);

    core_written(writing->write, result, is_committed, index, revision);
    free(writing);
}

static enum err encode_actor(const struct core_actor *from, struct buffer *out)
{
    struct actor actor = {.user = from->user,
        .groups_count = from->groups_count,
        .method = from->method,
        .credential = from->credential,
        .source = from->source,
        .agent = from->agent,
        .command = from->command};

    for (unsigned i = 0; i < from->groups_count; i++) {
        actor.groups[i] = from->groups[i];
    }
    if (actor.agent.size > ENTRY_TEXT_MAX) {
        actor.agent.size = 0;
    }
    if (actor.command.size > ENTRY_TEXT_MAX) {
        actor.command.size = 0;
    }
    return actor_encode(&actor, out);
}

static enum err propose_entry(void *data, struct core_write *write)
{
    static const enum command_kind kinds[] = {[CORE_WRITE_OBJECTS] = COMMAND_OBJECTS,
        [CORE_WRITE_ORIGIN] = COMMAND_ORIGIN,
        [CORE_WRITE_PACKED] = COMMAND_PACKED,
        [CORE_WRITE_ACCESS] = COMMAND_ACCESS,
        [CORE_WRITE_HEARTBEAT] = COMMAND_HEARTBEAT};
    AUTO(buffer_deinit) struct buffer actor = {.size_max = ENTRY_HEADER_MAX};
    struct log_core *log_core = data;
    struct writing *writing = malloc(sizeof *writing);
    enum err err;

    if (writing == NULL) {
        return ERR_NO_MEMORY;
    }
    *writing = (struct writing){.write = write};
    err = encode_actor(&write->actor, &actor);
    if (err == ERR_OK) {
        writing->proposal = (struct proposal){.kind = kinds[write->kind],
            .actor = buffer_bytes(&actor),
            .causes = buffer_bytes(&log_core->causes),
            .body = write->body,
            .timeout_ms = log_core->is_draining ? DRAIN_TIMEOUT_MS : 0,
            .on_done = on_proposal_done};
        memcpy(writing->proposal.id.bytes, write->id, ENTRY_ID_SIZE);
        err = replica_propose(log_core->replica, &writing->proposal);
    }
    if (err != ERR_OK) {
        free(writing);
    }
    return err;
}

static enum err propose(void *data, struct core_write *write)
{
    const struct log_core *log_core = data;
    struct mirror_host *mirror = log_core->mirror;

    if (state_machine_is_outdated(log_core->machine)) {
        return ERR_UNAVAILABLE;
    }
    if (write->kind == CORE_WRITE_AUDIT && mirror != NULL) {
        core_written(write, mirror_host_take_audit(mirror, write->body), false, 0, 0);
        return ERR_OK;
    }
    return write->kind == CORE_WRITE_AUDIT || (mirror != NULL && write->kind != CORE_WRITE_ACCESS)
               ? ERR_FORBIDDEN
               : propose_entry(data, write);
}

static void find_leader_api(const struct log_core *log_core, char out[ENV_ADDRESS_MAX])
{
    char name[JOIN_RECORD_NAME_MAX];
    struct replica_status status;
    struct join_server server;
    struct object_key key;
    const struct object *record;

    replica_status(log_core->replica, &status);
    join_record_name_server(status.leader_id, name);
    key = object_key_of(JOIN_RECORD_GROUP, JOIN_RECORD_API_SERVERS, "", name);
    record = state_get(state_machine_state(log_core->machine), &key);
    if (record != NULL && join_record_decode_server(object_body(record), &server) == ERR_OK) {
        snprintf(out, ENV_ADDRESS_MAX, "%.*s", TEXT_OF(server.address));
    }
}

static void on_read_done(struct replica_read *read, enum err result)
{
    struct reading *reading = LIST_ITEM(read, struct reading, read);

    if (result == ERR_NO_SPACE) {
        find_leader_api(reading->log_core, reading->request->leader);
    }
    if (result == ERR_OK && state_machine_is_outdated(reading->log_core->machine)) {
        result = ERR_UNAVAILABLE;
    }
    core_answered(reading->request, result);
    free(reading);
}

static enum err read_newest(void *data, struct core_read *request)
{
    struct log_core *log_core = data;
    struct reading *reading = malloc(sizeof *reading);
    enum err err;

    if (reading == NULL) {
        return ERR_NO_MEMORY;
    }
    *reading =
        (struct reading){.read = {.timeout_ms = request->timeout_ms, .on_done = on_read_done},
            .request = request,
            .log_core = log_core};
    err = replica_read(log_core->replica, &reading->read);
    if (err != ERR_OK) {
        free(reading);
    }
    return err;
}

static struct view *view_of(void *data)
{
    return state_view(state_machine_state(((struct log_core *)data)->machine));
}

static bool is_alone(void *data)
{
    const struct log_core *log_core = data;

    return replica_is_alone(log_core->replica) && !state_machine_is_outdated(log_core->machine);
}

static bool is_disk_full(void *data)
{
    return replica_is_disk_full(((struct log_core *)data)->replica);
}

static bool is_leader(void *data)
{
    return replica_is_leader(((struct log_core *)data)->replica);
}

static bool is_isolated(void *data)
{
    enum { ISOLATED_MS = 5000 };

    return replica_leaderless_ms(((struct log_core *)data)->replica) >= ISOLATED_MS;
}

static bool is_unhealthy(void *data)
{
    return replica_health(((struct log_core *)data)->replica) != MEMBER_HEALTHY ||
           is_isolated(data);
}

static uint64_t find_skew_ms(struct replica *replica)
{
    struct replica_status status;
    uint64_t skew_ms = 0;

    replica_status(replica, &status);
    for (uint32_t i = 0; i < status.members_count; i++) {
        const uint64_t own_ms = (uint64_t)llabs(status.members[i].clock_offset_ms);

        skew_ms = own_ms > skew_ms ? own_ms : skew_ms;
    }
    return skew_ms > PAST_CLOCK_SKEW_MS ? skew_ms : 0;
}

static enum err past_read(void *data, struct core_read_past *request)
{
    const struct log_core *log_core = data;

    request->skew_ms = request->checks_clocks ? find_skew_ms(log_core->replica) : 0;
    return log_core->past_read == NULL ? ERR_UNSUPPORTED
                                       : past_reader_submit(log_core->past_read, request);
}

static enum err catchup(void *data, struct core_catchup *request)
{
    const struct log_core *log_core = data;
    uint64_t revision = state_stat(state_machine_state(log_core->machine)).revision;

    return log_core->past_read == NULL
               ? ERR_UNSUPPORTED
               : past_reader_catchup(log_core->past_read, revision, request);
}

static enum err run_query(void *data, struct core_inquiry *request)
{
    const struct log_core *log_core = data;

    if (request->proof.size > 0) {
        return log_core->prover == NULL ? ERR_UNSUPPORTED
                                        : prover_host_serve_api(log_core->prover, request);
    }
    return log_core->past_read == NULL ? ERR_UNSUPPORTED
                                       : query_host_submit(log_core->past_read, request);
}

static enum err write_metrics(void *data, struct buffer *out)
{
    const struct log_core *log_core = data;

    return log_core->on_figures_asked == NULL
               ? ERR_OK
               : log_core->on_figures_asked(log_core->figures_data, out);
}

static const struct core_ops core_ops = {.propose = propose,
    .read = read_newest,
    .view = view_of,
    .is_alone = is_alone,
    .is_disk_full = is_disk_full,
    .is_leader = is_leader,
    .is_isolated = is_isolated,
    .is_unhealthy = is_unhealthy,
    .past_read = past_read,
    .catchup = catchup,
    .inquire = run_query,
    .figures = write_metrics};

static void on_changed(void *data, const struct change_list *changes)
{
    struct log_core *log_core = data;

    if (changes == NULL) {
        core_reset(log_core->core);
    } else {
        core_applied(log_core->core, changes);
    }
}

enum err log_core_init(struct log_core *log_core, struct env *env, struct replica *replica,
    struct state_machine *machine)
{
    enum err err;

    *log_core = (struct log_core){.replica = replica, .machine = machine};
    buffer_init(&log_core->causes, ENTRY_HEADER_MAX);
    err = causes_encode(&(struct causes){0}, &log_core->causes);
    if (err == ERR_OK) {
        err = core_create(env, &core_ops, log_core, &log_core->core);
    }
    if (err != ERR_OK) {
        log_core_deinit(log_core);
        return err;
    }
    core_set_state_quota(
        log_core->core, state_machine_of(machine)->ops->usage(state_machine_of(machine)).quota);
    log_core->listener =
        (struct state_machine_listener){.on_changed = on_changed, .data = log_core};
    state_machine_listen(machine, &log_core->listener);
    return ERR_OK;
}

void log_core_drain(struct log_core *log_core)
{
    log_core->is_draining = true;
    core_drain(log_core->core);
}

void log_core_deinit(struct log_core *log_core)
{
    state_machine_unlisten(&log_core->listener);
    core_destroy(&log_core->core);
    buffer_deinit(&log_core->causes);
}
