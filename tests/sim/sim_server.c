/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/sim_server.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "support/register_machine.h"

#define SIM_PORT 7000

static const uint8_t cluster_id[16] = "simulated clust";

/* -- The machine under watch ------------------------------------------------------------------- */

static struct sim_server *server_of(struct machine *machine)
{
    return LIST_ITEM(machine, struct sim_server, watched);
}

static enum err watched_apply(struct machine *machine, const struct machine_entry *entry)
{
    struct sim_server *server = server_of(machine);
    enum err err = server->registers->ops->apply(server->registers, entry);
    uint8_t digest[32];

    server->registers->ops->digest(server->registers, digest);
    oracle_applied(server->oracle, server->id, entry, digest);
    env_sim_note(server->sim, server->id << 48 ^ entry->index << 8 ^ digest[0]);
    return err;
}

/* Now and then an entry has to wait. */
static bool watched_is_ready(struct machine *machine, const struct machine_entry *entry)
{
    (void)entry;
    return env_sim_random(server_of(machine)->sim, 4) > 0;
}

static enum err watched_hear(struct machine *machine, struct bytes body)
{
    struct machine *registers = server_of(machine)->registers;

    return registers->ops->hear(registers, body);
}

static enum err watched_query(
    struct machine *machine, struct bytes query, struct buffer *out_answer)
{
    struct machine *registers = server_of(machine)->registers;

    return registers->ops->query(registers, query, out_answer);
}

static void watched_digest(struct machine *machine, uint8_t out_digest[32])
{
    struct machine *registers = server_of(machine)->registers;

    registers->ops->digest(registers, out_digest);
}

static struct machine_image *watched_image_begin(struct machine *machine)
{
    struct machine *registers = server_of(machine)->registers;

    return registers->ops->image_begin(registers);
}

static enum err watched_install_begin(struct machine *machine)
{
    struct machine *registers = server_of(machine)->registers;

    return registers->ops->install_begin(registers);
}

static enum err watched_install_feed(
    struct machine *machine, struct bytes chunk, struct error *error)
{
    struct machine *registers = server_of(machine)->registers;

    return registers->ops->install_feed(registers, chunk, error);
}

static enum err watched_install_finish(struct machine *machine, struct error *error)
{
    struct machine *registers = server_of(machine)->registers;

    return registers->ops->install_finish(registers, error);
}

static void watched_install_abort(struct machine *machine)
{
    struct machine *registers = server_of(machine)->registers;

    registers->ops->install_abort(registers);
}

/* The operations on an image do not name the machine: they are those of the registers. */
static struct machine_ops watched_ops = {
    .apply = watched_apply,
    .is_ready = watched_is_ready,
    .hear = watched_hear,
    .query = watched_query,
    .digest = watched_digest,
    .image_begin = watched_image_begin,
    .install_begin = watched_install_begin,
    .install_feed = watched_install_feed,
    .install_finish = watched_install_finish,
    .install_abort = watched_install_abort,
};

/* -- What the replica says --------------------------------------------------------------------- */

static void tell_tenant(struct sim_server *server)
{
    const struct sim_tenant_ops *tenant = server->options.tenant;

    if (tenant != NULL && server->replica != NULL) {
        tenant->on_changed(server->options.tenant_data, server);
    }
}

static void on_role_changed(void *data, const struct replica_status *status)
{
    struct sim_server *server = data;

    tell_tenant(server);
    env_sim_note(server->sim, server->id << 48 ^ status->term << 2 ^ (uint64_t)status->role);
    if (status->role == REPLICA_LEADER) {
        oracle_led(server->oracle, server->id, status->term);
    }
}

static void on_applied(void *data, uint64_t index, uint64_t revision)
{
    struct sim_server *server = data;
    struct replica_status status;

    (void)revision;
    if (server->replica == NULL) {
        return; /* It is being made. */
    }
    replica_status(server->replica, &status);
    if (status.applied_index != index) {
        oracle_report(server->oracle,
            "server %" PRIu64 " says that it has applied %" PRIu64 ", its status says %" PRIu64,
            server->id, index, status.applied_index);
    }
    oracle_chained(server->oracle, server->id, status.applied_index, &status.chain);
}

static void on_stopped(void *data, const struct error *error)
{
    struct sim_server *server = data;

    server->is_stopped = true;
    server->error = *error;
    env_sim_note(server->sim, server->id << 48 ^ (uint64_t)error->code);
    if (!server->is_failing && !(server->is_damaged && error->code == ERR_CORRUPT)) {
        oracle_report(server->oracle, "server %" PRIu64 " has stopped without a reason: %s",
            server->id, error->text);
    }
}

static void on_repair(void *data, enum replica_repair_event event, const char *text)
{
    struct sim_server *server = data;

    (void)text;
    server->regressions += event == REPLICA_FOLLOWER_REGRESSED;
}

/* -- Connections ------------------------------------------------------------------------------- */

/* A connection that was accepted and has not said hello yet. */
struct guest {
    struct list link;
    struct sim_server *server;
    struct link *connection;
};

static void guest_forget(struct guest *guest)
{
    list_remove(&guest->link);
    free(guest);
}

static void on_guest_ready(void *data, struct link *connection, const struct link_hello *hello)
{
    struct guest *guest = data;
    struct sim_server *server = guest->server;

    guest_forget(guest);
    if (link_is_between_servers(hello->purpose)) {
        peers_adopt(server->peers, connection);
    } else {
        link_destroy(&connection, false);
    }
}

static void on_guest_closed(void *data, struct link *connection, const struct error *error)
{
    (void)error;
    guest_forget(data);
    link_destroy(&connection, false);
}

static void on_guest_frame(void *data, struct link *connection, struct frame *frame)
{
    (void)data;
    (void)connection;
    (void)frame;
}

static void on_accepted(void *data, struct env_stream *stream)
{
    struct sim_server *server = data;
    struct guest *guest = calloc(1, sizeof *guest);
    struct link_options options = {
        .hello = {.server_id = server->id},
        .callbacks = {.on_ready = on_guest_ready,
            .on_frame = on_guest_frame,
            .on_closed = on_guest_closed},
        .data = guest,
    };

    CHECK(guest != NULL);
    memcpy(options.hello.cluster_id, cluster_id, sizeof cluster_id);
    snprintf(options.hello.address, sizeof options.hello.address, "%s", server->address);
    guest->server = server;
    CHECK(link_accept(env_sim_host_env(server->host), stream, &options, &guest->connection) ==
          ERR_OK);
    list_push_back(&server->guests, &guest->link);
}

/* -- Start and stop ---------------------------------------------------------------------------- */

/* The data directory is there for good, as after an installation. */
static void make_dir(struct sim_server *server)
{
    struct env *env = env_sim_host_env(server->host);

    CHECK(env_dir_make(env, SIM_DIR) == ERR_OK);
    CHECK(env_dir_sync(env, ".") == ERR_OK);
}

struct sim_server *sim_server_create(struct env_sim *sim, uint64_t id, struct oracle *oracle,
    const struct sim_server_options *options)
{
    struct sim_server *server = calloc(1, sizeof *server);
    char name[32];

    CHECK(server != NULL);
    snprintf(name, sizeof name, "s%" PRIu64, id);
    server->id = id;
    server->sim = sim;
    server->oracle = oracle;
    server->options = *options;
    server->watched.ops = &watched_ops;
    list_init(&server->guests);
    snprintf(server->address, sizeof server->address, "%s:%d", name, SIM_PORT);
    server->host = env_sim_host_create(sim, name);
    make_dir(server);
    return server;
}

static enum err open_replica(struct sim_server *server, struct env *env)
{
    static const struct replica_callbacks callbacks = {.on_role_changed = on_role_changed,
        .on_applied = on_applied,
        .on_stopped = on_stopped,
        .on_repair = on_repair};
    struct store_start start = {0};
    struct store_options store_options = {.dir = SIM_DIR,
        .archive_ops = &archive_memory_ops,
        .journal_size = server->options.journal_size,
        .retention_ms = server->options.retention_ms,
        .archive_delay_ms = 20,
        .rebuilds = true};
    struct replica_options replica_options = {.id = server->id,
        .long_size = 1,
        .address = server->address,
        .image_entries = server->options.image_entries,
        .trail_entries = server->options.trail_entries,
        .image_pace_ms = 100,
        .scrub_pause_ms = 1000};
    struct peers_options peers_options = {.id = server->id, .address = server->address};
    struct archive_identity identity = {.server_id = server->id};
    enum err err;

    memcpy(peers_options.cluster_id, cluster_id, sizeof cluster_id);
    memcpy(identity.cluster_id, cluster_id, sizeof cluster_id);
    err = store_open(env, &store_options, &server->store, &start, &server->error);
    if (err == ERR_OK && start.mark.index < server->faults.corrupt_index) {
        server->faults.corrupt_index = 0; /* The damaged archive was set aside. */
    }
    if (err == ERR_OK && !start.has_identity) {
        err = store_set_identity(server->store, &identity);
    }
    if (err == ERR_OK && server->is_first && start.term == 0) {
        err = replica_bootstrap(server->store, &start, server->id, server->address, NULL);
    }
    if (err == ERR_OK) {
        err = peers_create(env, &peers_options, &server->peers);
    }
    if (err == ERR_OK) {
        err = env_listen(
            env, server->address, on_accepted, server, &server->listener, &server->error);
    }
    if (err == ERR_OK) {
        err = replica_create(env, &replica_options, server->store, &start, server->peers,
            &server->watched, &callbacks, server, &server->replica, &server->error);
    }
    store_start_deinit(&start);
    return err;
}

/* Let go of everything, whether the machine lives or not. */
static void close_all(struct sim_server *server)
{
    const struct sim_tenant_ops *tenant = server->options.tenant;
    struct list *link;

    server->is_up = false;
    if (tenant != NULL) {
        tenant->on_closing(server->options.tenant_data, server);
    }
    replica_destroy(&server->replica);
    while ((link = list_pop_front(&server->guests)) != NULL) {
        struct guest *guest = LIST_ITEM(link, struct guest, link);

        link_destroy(&guest->connection, false);
        free(guest);
    }
    env_listener_destroy(&server->listener);
    peers_destroy(&server->peers);
    if (server->store != NULL) {
        store_close(&server->store);
    }
    if (tenant != NULL) {
        tenant->destroy(server->options.tenant_data, server);
        server->registers = NULL;
    } else {
        register_machine_destroy(&server->registers);
    }
}

enum err sim_server_start(struct sim_server *server)
{
    struct env *env = env_sim_host_env(server->host);
    enum err err;

    CHECK(!server->is_up);
    CHECK(!server->is_gone);
    if (env == NULL) {
        env = env_sim_host_reboot(server->host);
    }
    archive_faults_set(env, &server->faults);
    server->is_stopped = false;
    server->error = (struct error){0};
    if (server->options.tenant != NULL) {
        server->registers = server->options.tenant->create(server->options.tenant_data, server);
    } else {
        CHECK(register_machine_create(&server->registers) == ERR_OK);
    }
    watched_ops.image_next = server->registers->ops->image_next;
    watched_ops.image_end = server->registers->ops->image_end;
    server->is_up = true;
    err = open_replica(server, env);
    tell_tenant(server);
    env_sim_note(server->sim, server->id << 48 ^ 0x51 ^ (uint64_t)err << 8);
    if (err != ERR_OK) {
        if (server->error.code == ERR_OK) {
            (void)error_set(&server->error, err, "%s", err_text(err));
        }
        archive_faults_set(env, NULL);
        close_all(server);
    }
    return err;
}

void sim_server_stop(struct sim_server *server)
{
    if (server->is_up) {
        close_all(server);
        archive_faults_set(env_sim_host_env(server->host), NULL);
    }
}

void sim_server_crash(struct sim_server *server, enum env_sim_crash crash)
{
    struct env *env = env_sim_host_env(server->host);

    if (env == NULL) {
        return;
    }
    env_sim_host_crash(server->host, crash);
    if (server->is_up) {
        close_all(server);
    }
    archive_faults_set(env, NULL);
}

void sim_server_destroy(struct sim_server **server)
{
    if (*server != NULL) {
        sim_server_stop(*server);
        free(*server);
        *server = NULL;
    }
}

bool sim_server_is_usable(const struct sim_server *server)
{
    return server->is_up && !server->is_stopped && server->replica != NULL;
}

/* -- Looking at the log ------------------------------------------------------------------------ */

struct walk {
    struct store_job job;
    struct oracle *oracle;
    uint64_t first;
    bool is_done;
    enum err result;
};

static enum err walk_entry(void *data, const struct archive_entry *entry)
{
    oracle_log_entry(data, entry);
    return ERR_OK;
}

static enum err walk_run(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct walk *walk = LIST_ITEM(job, struct walk, job);
    struct archive_stat stat;
    enum err err = ops->stat(archive, &stat);

    return err == ERR_OK && stat.index_last >= stat.index_first
               ? ops->read(archive, stat.index_first, UINT64_MAX, walk_entry, walk->oracle)
               : err;
}

static void walk_done(struct store_job *job, enum err result)
{
    struct walk *walk = LIST_ITEM(job, struct walk, job);

    walk->is_done = true;
    walk->result = result;
}

static enum err first_run(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct archive_stat stat = {0};
    enum err err = ops->stat(archive, &stat);

    LIST_ITEM(job, struct walk, job)->first = stat.index_first;
    return err;
}

uint64_t sim_server_first(struct sim_server *server)
{
    struct walk walk = {.job = {.run = first_run, .on_done = walk_done}};

    store_submit(server->store, &walk.job, false);
    while (!walk.is_done) {
        CHECK(env_sim_step(server->sim));
    }
    return walk.first;
}

enum err sim_server_walk(struct sim_server *server)
{
    struct walk walk = {.job = {.run = walk_run, .on_done = walk_done}, .oracle = server->oracle};

    oracle_log_begin(server->oracle, server->id);
    store_submit(server->store, &walk.job, false);
    while (!walk.is_done) {
        CHECK(env_sim_step(server->sim));
    }
    if (walk.result == ERR_OK) {
        oracle_log_end(server->oracle);
    }
    return walk.result;
}
