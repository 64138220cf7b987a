/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/sim_plane.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/genesis.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/trace.h"
#include "log/client.h"
#include "log/entry.h"
#include "state/command.h"
#include "state/level.h"

#define FRONT_PORT "6443"
#define FRONT_ADDRESS "localhost:" FRONT_PORT

enum { MOMENT_MS = 20, DOWN_MS = 1500, PAUSE_MS = 500, FORM_MS = 60000, BODY_MAX = 8 << 20 };

const char *const sim_plane_addresses[SIM_PLANE_SERVERS] = {
    "api0:" FRONT_PORT, "api1:" FRONT_PORT, "api2:" FRONT_PORT};

uint64_t sim_plane_chance(struct sim_plane *plane, uint64_t bound)
{
    return env_sim_random(plane->sim, bound);
}

const char *sim_plane_fault(const struct sim_plane *plane)
{
    return oracle_fault(plane->oracle);
}

/* -- The API for guests ------------------------------------------------------------------------ */

/* The front lives on a machine of its own, so that it can end in good order where its server
 * cannot: clients see nothing but connections that break. */
static void open_front(struct sim_tenant *tenant)
{
    struct env_sim_host *host = tenant->plane->fronts[tenant->server->id - 1];
    struct env *env = env_sim_host_env(host);
    struct error error = {0};

    CHECK(log_core_init(&tenant->core, env, tenant->server->replica, tenant->machine) == ERR_OK);
    CHECK(past_host_create(tenant->server->store, &tenant->past_read) == ERR_OK);
    past_host_follow(tenant->past_read, tenant->machine);
    tenant->core.past_read = tenant->past_read;
    CHECK(front_create(env, tenant->core.core, NULL, FRONT_ADDRESS, &tenant->front, &error) ==
          ERR_OK);
}

static void on_front_stopped(void *data)
{
    ((struct sim_tenant *)data)->is_front_stopped = true;
}

static void on_nudged(struct env_job *job)
{
    LIST_ITEM(job, struct sim_tenant, nudge)->is_nudged = false;
}

/* Have the front's machine turn: it passes on what the state's did. */
static void nudge_front(struct sim_tenant *tenant)
{
    if (tenant->front != NULL && !tenant->is_nudged) {
        tenant->is_nudged = true;
        tenant->nudge.on_done = on_nudged;
        env_post(env_sim_host_env(tenant->plane->fronts[tenant->server->id - 1]), &tenant->nudge);
    }
}

/* The replica has answered everything. */
static void close_front(struct sim_tenant *tenant)
{
    struct sim_plane *plane = tenant->plane;

    if (tenant->front != NULL) {
        front_stop(tenant->front, env_sim_host_env(plane->fronts[tenant->server->id - 1]),
            on_front_stopped, tenant);
        while (!tenant->is_front_stopped || tenant->is_nudged) {
            CHECK(env_sim_step(plane->sim));
        }
        front_destroy(&tenant->front);
    }
    log_core_deinit(&tenant->core);
}

/* -- What runs on a server --------------------------------------------------------------------- */

static struct sim_tenant *tenant_of(struct sim_plane *plane, const struct sim_server *server)
{
    return &plane->tenants[server->id - 1];
}

static void on_state_changed(void *data, const struct change_list *changes)
{
    struct sim_tenant *tenant = data;
    struct sim_plane *plane = tenant->plane;
    const struct state *state = state_machine_state(tenant->machine);
    uint64_t index = state_stat(state).index;

    nudge_front(tenant);
    if (changes != NULL && index > plane->checked) {
        AUTO(view_release) struct view *view = state_view(state);

        plane->checked = index;
        plane->entries++;
        if (plane->options.guest == NULL) {
            sim_plane_check(plane, view, changes);
        } else {
            plane->options.guest->check(plane->options.guest_data, view, changes);
        }
    }
}

static struct machine *create_tenant(void *data, struct sim_server *server)
{
    struct sim_tenant *tenant = tenant_of(data, server);

    *tenant = (struct sim_tenant){.plane = data, .server = server};
    CHECK(state_machine_create(NULL, &tenant->machine) == ERR_OK);
    tenant->listener =
        (struct state_machine_listener){.on_changed = on_state_changed, .data = tenant};
    state_machine_listen(tenant->machine, &tenant->listener);
    return state_machine_of(tenant->machine);
}

static enum err call_webhooks(void *data, struct front_webhook_job *job)
{
    struct sim_tenant *tenant = data;
    const struct sim_plane_options *options = &tenant->plane->options;

    if (options->guest == NULL || options->guest->call_webhooks == NULL) {
        return ERR_UNAVAILABLE;
    }
    return options->guest->call_webhooks(options->guest_data, tenant->server, job);
}

static void on_replica_changed(void *data, struct sim_server *server)
{
    struct sim_plane *plane = data;
    struct sim_tenant *tenant = tenant_of(plane, server);

    if (tenant->reactors == NULL) {
        struct reactor_host_options options = {.env = env_sim_host_env(server->host),
            .replica = server->replica,
            .machine = tenant->machine,
            .call_webhooks = call_webhooks,
            .data = tenant,
            .authority = &plane->authority};

        CHECK(reactor_host_create(&options, &tenant->reactors) == ERR_OK);
        if (plane->options.guest != NULL) {
            open_front(tenant);
        }
    }
    reactor_host_follow(tenant->reactors);
}

static void on_tenant_closing(void *data, struct sim_server *server)
{
    struct sim_tenant *tenant = tenant_of(data, server);

    if (tenant->reactors != NULL) {
        reactor_host_stop(tenant->reactors);
    }
    if (tenant->front != NULL) {
        const struct sim_plane_options *options = &tenant->plane->options;

        if (options->guest->on_server_closing != NULL) {
            options->guest->on_server_closing(options->guest_data, server);
        }
        core_close(tenant->core.core);
        past_host_stop(tenant->past_read);
    }
}

static void destroy_tenant(void *data, struct sim_server *server)
{
    struct sim_tenant *tenant = tenant_of(data, server);

    reactor_host_destroy(&tenant->reactors);
    close_front(tenant);
    past_host_destroy(&tenant->past_read);
    state_machine_unlisten(&tenant->listener);
    state_machine_destroy(&tenant->machine);
}

static const struct sim_tenant_ops tenant_ops = {
    .create = create_tenant,
    .on_changed = on_replica_changed,
    .on_closing = on_tenant_closing,
    .destroy = destroy_tenant,
};

/* -- Clients ----------------------------------------------------------------------------------- */

/* The server that has applied most; NULL where none is up. */
static struct sim_tenant *foremost(struct sim_plane *plane)
{
    struct sim_tenant *best = NULL;
    uint64_t index = 0;

    for (uint32_t i = 0; i < plane->servers_count; i++) {
        struct sim_tenant *tenant = &plane->tenants[i];

        if (sim_server_is_usable(plane->servers[i]) &&
            (best == NULL || state_stat(state_machine_state(tenant->machine)).index > index)) {
            best = tenant;
            index = state_stat(state_machine_state(tenant->machine)).index;
        }
    }
    return best;
}

struct view *sim_plane_view(struct sim_plane *plane)
{
    struct sim_tenant *tenant = foremost(plane);

    return tenant == NULL ? NULL : state_view(state_machine_state(tenant->machine));
}

static void on_answered(struct proposal *proposal, enum err result, bool is_committed,
    uint64_t index, uint64_t revision)
{
    (void)revision;
    trace(TRACE_DEBUG, "client", "entry %" PRIu64 ": %s%s", index, err_text(result),
        is_committed ? "" : ", not committed");
    free(proposal);
}

static void propose_body(struct sim_plane *plane, enum command_kind kind, struct bytes body)
{
    AUTO(buffer_deinit) struct buffer actor = {0};
    AUTO(buffer_deinit) struct buffer causes = {0};
    struct causes none = {0};
    struct sim_server *server = plane->servers[sim_plane_chance(plane, plane->servers_count)];
    struct actor who = {.user = bytes_of_string("somebody"), .method = bytes_of_string("test")};
    struct proposal *proposal;
    enum err err;

    if (!sim_server_is_usable(server)) {
        return; /* Whoever asks will ask again. */
    }
    proposal = calloc(1, sizeof *proposal);
    CHECK(proposal != NULL);
    buffer_init(&actor, ENTRY_HEADER_MAX);
    buffer_init(&causes, ENTRY_HEADER_MAX);
    CHECK(actor_encode(&who, &actor) == ERR_OK);
    CHECK(causes_encode(&none, &causes) == ERR_OK);
    *proposal = (struct proposal){.kind = kind,
        .actor = buffer_bytes(&actor),
        .causes = buffer_bytes(&causes),
        .body = body,
        .on_done = on_answered};
    client_make_id(env_sim_host_env(server->host), &proposal->id);
    err = replica_propose(server->replica, proposal);
    if (err != ERR_OK) {
        trace(TRACE_DEBUG, "client", "refused: %s", err_text(err));
        free(proposal);
    }
}

static void on_chance_wanted(void *data, void *base, size_t size)
{
    uint8_t *bytes = base;

    for (size_t i = 0; i < size; i++) {
        bytes[i] = (uint8_t)sim_plane_chance(data, 256);
    }
}

void sim_plane_propose(struct sim_plane *plane, enum command_kind kind, struct view *view,
    const struct decision *decision, struct arena *arena)
{
    AUTO(buffer_deinit) struct buffer body = {0};
    struct sim_tenant *tenant = foremost(plane);
    struct writing_source context = {
        .view = view, .on_chance_wanted = on_chance_wanted, .data = plane, .arena = arena};

    if (tenant == NULL) {
        return;
    }
    context.now_ms = env_wall_ms(env_sim_host_env(tenant->server->host));
    buffer_init(&body, BODY_MAX);
    if (decision_encode(&context, decision, 1, &body, NULL) == ERR_OK && body.size > 0) {
        propose_body(plane, kind, buffer_bytes(&body));
    }
}

void sim_plane_raise_level(struct sim_plane *plane, unsigned wanted)
{
    AUTO(buffer_deinit) struct buffer payload = {.size_max = BODY_MAX};
    AUTO(buffer_deinit) struct buffer body = {.size_max = BODY_MAX};
    static const uint8_t uid[OBJECT_UID_SIZE] = {1}, salt[ENTRY_SALT_SIZE];
    struct level_record level = {.version = bytes_of_string("test"), .level = wanted};
    struct operation operation = {.kind = OPERATION_PUT,
        .key = object_key_of(LEVEL_GROUP, LEVEL_RESOURCE, "", LEVEL_CLUSTER),
        .uid = uid};

    CHECK(level_encode(&level, &payload) == ERR_OK);
    operation.payload = buffer_bytes(&payload);
    CHECK(buffer_append(&body, salt, sizeof salt) == ERR_OK);
    CHECK(command_encode(&operation, 1, &body) == ERR_OK);
    propose_body(plane, COMMAND_OBJECTS, buffer_bytes(&body));
}

/* The first objects of a cluster, until they are there. */
static void found(struct sim_plane *plane)
{
    AUTO(view_release) struct view *view = sim_plane_view(plane);
    AUTO(buffer_deinit) struct buffer body = {0};
    struct sim_tenant *tenant = foremost(plane);

    if (view == NULL) {
        return;
    }
    if (view_level(view) < plane->options.level) {
        sim_plane_raise_level(plane, plane->options.level);
        return;
    }
    buffer_init(&body, BODY_MAX);
    CHECK(genesis_command(env_sim_host_env(tenant->server->host), view,
              &(struct genesis_options){0}, &body) == ERR_OK);
    if (body.size > 0) {
        propose_body(plane, COMMAND_OBJECTS, buffer_bytes(&body));
    }
}

/* -- Failing ----------------------------------------------------------------------------------- */

static struct sim_server *leader_of(struct sim_plane *plane)
{
    for (uint32_t i = 0; i < plane->servers_count; i++) {
        struct replica_status status;

        if (sim_server_is_usable(plane->servers[i])) {
            replica_status(plane->servers[i]->replica, &status);
            if (status.role == REPLICA_LEADER) {
                return plane->servers[i];
            }
        }
    }
    return NULL;
}

static void start(struct sim_plane *plane, struct sim_server *server)
{
    if (sim_server_start(server) != ERR_OK) {
        oracle_report(
            plane->oracle, "server %" PRIu64 " does not start: %s", server->id, server->error.text);
    }
}

static void crash(struct sim_plane *plane, struct sim_server *victim)
{
    plane->crashes++;
    sim_server_crash(victim, sim_plane_chance(plane, 2) == 0 ? ENV_SIM_KILLED : ENV_SIM_POWER_LOST);
}

bool sim_plane_kill_leader(struct sim_plane *plane)
{
    struct sim_server *victim = leader_of(plane);

    for (uint32_t i = 0; i < plane->servers_count; i++) {
        if (!plane->servers[i]->is_up) {
            return false;
        }
    }
    if (victim != NULL) {
        crash(plane, victim);
    }
    return victim != NULL;
}

/* Kill the leader mostly, or hold it up until another one leads, the moment chosen by chance; or
 * start who is down. */
static void harm(struct sim_plane *plane)
{
    struct sim_server *victim = leader_of(plane);
    uint32_t down = 0;

    for (uint32_t i = 0; i < plane->servers_count; i++) {
        if (!plane->servers[i]->is_up) {
            down++;
            if (sim_plane_chance(plane, DOWN_MS / MOMENT_MS) == 0) {
                start(plane, plane->servers[i]);
            }
        }
    }
    if (down > 0 || sim_plane_chance(plane, 100) != 0) {
        return;
    }
    if (victim == NULL || sim_plane_chance(plane, 4) == 0) {
        victim = plane->servers[sim_plane_chance(plane, plane->servers_count)];
    }
    if (victim->is_up && sim_plane_chance(plane, 3) == 0) {
        plane->pauses++;
        env_sim_host_pause(
            victim->host, env_sim_now_ns(plane->sim) +
                              (PAUSE_MS + sim_plane_chance(plane, PAUSE_MS)) * ENV_SIM_MS);
    } else if (victim->is_up) {
        crash(plane, victim);
    }
}

static void heal(struct sim_plane *plane)
{
    for (uint32_t i = 0; i < plane->servers_count; i++) {
        if (!plane->servers[i]->is_up) {
            start(plane, plane->servers[i]);
        }
    }
}

/* -- The run ----------------------------------------------------------------------------------- */

void sim_plane_run(struct sim_plane *plane, uint64_t ms, bool is_calm)
{
    uint64_t end_ns = env_sim_now_ns(plane->sim) + ms * ENV_SIM_MS;

    while (env_sim_now_ns(plane->sim) < end_ns && sim_plane_fault(plane) == NULL) {
        /* Not always the same moment of a reactor's work. */
        env_sim_run_until(
            plane->sim, env_sim_now_ns(plane->sim) +
                            (1 + sim_plane_chance(plane, 2 * MOMENT_MS)) * (ENV_SIM_MS / 2));
        if (is_calm) {
            heal(plane);
        } else {
            harm(plane);
        }
        if (plane->options.guest == NULL) {
            sim_plane_act(plane, is_calm);
        } else {
            plane->options.guest->act(plane->options.guest_data, is_calm);
        }
    }
}

static void on_trace(void *data, enum trace_level level, const char *line)
{
    const struct sim_plane *plane = data;

    (void)level;
    if (plane->options.is_verbose) {
        fprintf(stderr, "[%8.3f] %s\n", (double)env_sim_now_ns(plane->sim) / 1e9, line);
    }
}

static void on_member_added(struct replica_change *change, const struct error *error)
{
    struct sim_plane *plane = LIST_ITEM(change, struct sim_plane, change);

    (void)error;
    plane->is_changing = false;
}

/* Have the first server add another one, unless that is under way. */
static void add_member(struct sim_plane *plane, const struct sim_server *server)
{
    if (plane->is_changing) {
        return;
    }
    plane->change = (struct replica_change){.kind = REPLICA_ADD,
        .id = server->id,
        .address = server->address,
        .on_done = on_member_added};
    plane->is_changing = replica_change(plane->servers[0]->replica, &plane->change) == ERR_OK;
}

static bool is_voter(struct sim_plane *plane, const struct sim_server *server)
{
    struct replica_status status;

    replica_status(plane->servers[0]->replica, &status);
    for (uint32_t i = 0; i < status.members_count; i++) {
        if (status.members[i].id == server->id && status.members[i].is_voter) {
            return true;
        }
    }
    return false;
}

static void pass_ms(struct sim_plane *plane, uint64_t ms)
{
    env_sim_run_until(plane->sim, env_sim_now_ns(plane->sim) + ms * ENV_SIM_MS);
}

/* One server makes the cluster, the others are added. */
static void form(struct sim_plane *plane)
{
    plane->servers[0]->is_first = true;
    start(plane, plane->servers[0]);
    while (leader_of(plane) == NULL && env_sim_now_ns(plane->sim) < FORM_MS * ENV_SIM_MS) {
        pass_ms(plane, MOMENT_MS);
    }
    for (uint32_t i = 1; i < plane->servers_count; i++) {
        start(plane, plane->servers[i]);
        while (!is_voter(plane, plane->servers[i]) &&
               env_sim_now_ns(plane->sim) < FORM_MS * ENV_SIM_MS) {
            add_member(plane, plane->servers[i]);
            pass_ms(plane, MOMENT_MS);
        }
        if (!is_voter(plane, plane->servers[i])) {
            oracle_report(plane->oracle, "the cluster does not form");
        }
    }
    while (!sim_plane_is_founded(plane) && env_sim_now_ns(plane->sim) < 2 * FORM_MS * ENV_SIM_MS) {
        found(plane);
        pass_ms(plane, MOMENT_MS);
    }
}

struct sim_plane *sim_plane_create(const struct sim_plane_options *options)
{
    struct sim_plane *plane = calloc(1, sizeof *plane);
    struct sim_server_options server_options = {.tenant = &tenant_ops,
        .tenant_data = plane,
        .journal_size = options->journal_size != 0 ? options->journal_size : 4 << 20,
        .retention_ms = 3600000,
        .image_entries = 500,
        .trail_entries = 200};

    CHECK(plane != NULL);
    plane->options = *options;
    plane->options.level = options->level != 0 ? options->level : LEVEL_NEWEST;
    plane->servers_count = options->servers_count == 0 ? SIM_PLANE_SERVERS : options->servers_count;
    CHECK(env_sim_create(options->seed, &plane->sim) == ERR_OK);
    plane->oracle = oracle_create();
    authority_init(&plane->authority, (const uint8_t *)"simulated clust");
    CHECK(buffer_append(&plane->authority.certificate, "certificate", 11) == ERR_OK);
    trace_set_sink(on_trace, plane);
    trace_set_level(options->is_verbose ? TRACE_DEBUG : TRACE_ERROR);
    for (uint32_t i = 0; i < plane->servers_count; i++) {
        plane->servers[i] = sim_server_create(plane->sim, i + 1, plane->oracle, &server_options);
        if (options->guest != NULL) {
            char name[16];

            snprintf(name, sizeof name, "api%u", (unsigned)i);
            plane->fronts[i] = env_sim_host_create(plane->sim, name);
        }
    }
    form(plane);
    return plane;
}

void sim_plane_destroy(struct sim_plane **pointer)
{
    struct sim_plane *plane = *pointer;

    *pointer = NULL;
    if (plane == NULL) {
        return;
    }
    for (uint32_t i = 0; i < plane->servers_count; i++) {
        sim_server_destroy(&plane->servers[i]);
    }
    env_sim_destroy(&plane->sim);
    oracle_destroy(&plane->oracle);
    authority_deinit(&plane->authority);
    trace_set_sink(NULL, NULL);
    free(plane);
}
