/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/sim_nemesis.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/check.h"
#include "sim/sim_damage.h"

#define CLOCK_MS 3600000 /* How far a clock goes wrong. */
#define TICK_MS 20
#define MENDS_MAX 256
#define SCARE_MIN_MS 450 /* As long as a follower waits at least before it stands for election. */
#define ACTION_MS 280    /* Mean time between two actions. */
#define CHANGE_AGAIN_MS 200
#define CHANGE_MS 2500 /* Given to one try of a membership change. */

/* What is to be mended, and when. */
enum mend_kind { MEND_START, MEND_CUT, MEND_LINK, MEND_DISK, MEND_DRIFT };

struct mend {
    enum mend_kind kind;
    uint64_t at_ns;
    struct sim_server *server;
    struct sim_server *other; /* MEND_CUT: towards this one. */
};

enum change_phase { CHANGE_NONE, CHANGE_JOINING, CHANGE_LEAVING };

struct sim_nemesis {
    struct sim_cluster *cluster;
    struct env_timer *timer;
    bool is_loose;
    uint64_t act_ns; /* When to do the next thing. */
    struct mend mends[MENDS_MAX];
    uint32_t mends_count;
    enum change_phase change_phase;
    struct sim_server *changing;
    struct replica_change change;
    bool is_change_out;
    uint64_t change_ns; /* When to try again. */
    struct replica_change transfer;
    bool is_transfer_out;
    struct sim_damage *damage;
};

static uint64_t now_ns(const struct sim_nemesis *nemesis)
{
    return env_sim_now_ns(nemesis->cluster->sim);
}

static uint64_t chance(const struct sim_nemesis *nemesis, uint64_t bound)
{
    return sim_cluster_chance(nemesis->cluster, bound);
}

static struct sim_server *any_server(const struct sim_nemesis *nemesis)
{
    return nemesis->cluster->servers[chance(nemesis, nemesis->cluster->servers_count)];
}

/* -- Mending ----------------------------------------------------------------------------------- */

static void mend_later(struct sim_nemesis *nemesis, enum mend_kind kind, struct sim_server *server,
    struct sim_server *other, uint64_t delay_ms)
{
    struct mend mend = {.kind = kind,
        .server = server,
        .other = other,
        .at_ns = now_ns(nemesis) + delay_ms * ENV_SIM_MS};

    CHECK(nemesis->mends_count < MENDS_MAX);
    nemesis->mends[nemesis->mends_count++] = mend;
}

static void mend_disk(struct sim_server *server)
{
    static const struct env_sim_disk_options usual = {.latency_min_us = 100, .latency_max_us = 300};

    env_sim_host_set_disk(server->host, &usual);
    server->is_full = false;
    server->faults.write_error = ERR_OK;
}

static void mend_link(struct sim_nemesis *nemesis)
{
    static const struct env_sim_link usual = {.latency_min_us = 50, .latency_max_us = 500};

    env_sim_set_link(nemesis->cluster->sim, NULL, NULL, &usual);
}

static void carry_out(struct sim_nemesis *nemesis, const struct mend *mend)
{
    struct sim_server *server = mend->server;

    if (server != NULL && server->is_gone) {
        return;
    }
    switch (mend->kind) {
    case MEND_START:
        if (!server->is_up && !sim_cluster_start(nemesis->cluster, server)) {
            sim_server_crash(server, ENV_SIM_KILLED);
            mend_later(nemesis, MEND_START, server, NULL, 200);
        }
        break;
    case MEND_CUT:
        env_sim_set_cut(nemesis->cluster->sim, server->host, mend->other->host, false);
        break;
    case MEND_LINK:
        mend_link(nemesis);
        break;
    case MEND_DISK:
        mend_disk(server);
        break;
    case MEND_DRIFT:
        env_sim_host_set_drift(server->host, 0);
        break;
    }
}

static void mend_due(struct sim_nemesis *nemesis, uint64_t until_ns)
{
    for (uint32_t i = 0; i < nemesis->mends_count;) {
        struct mend mend = nemesis->mends[i];

        if (mend.at_ns > until_ns) {
            i++;
            continue;
        }
        nemesis->mends_count--;
        memmove(
            &nemesis->mends[i], &nemesis->mends[i + 1], (nemesis->mends_count - i) * sizeof mend);
        carry_out(nemesis, &mend);
    }
}

static void crash(struct sim_nemesis *nemesis, struct sim_server *server, enum env_sim_crash how,
    uint64_t down_ms)
{
    if (!server->is_up) {
        return;
    }
    sim_cluster_say(nemesis->cluster, "server %" PRIu64 " %s for %" PRIu64 " ms", server->id,
        how == ENV_SIM_KILLED ? "is killed" : "loses power", down_ms);
    nemesis->cluster->crashes++;
    env_sim_host_fail_write(server->host, 0);
    env_sim_host_fail_sync(server->host, 0);
    sim_server_crash(server, how);
    mend_later(nemesis, MEND_START, server, NULL, down_ms);
}

/* A replica that has stopped for good ends its server; somebody starts it again. */
static void restart_stopped(struct sim_nemesis *nemesis)
{
    for (uint32_t i = 0; i < nemesis->cluster->servers_count; i++) {
        struct sim_server *server = nemesis->cluster->servers[i];

        if (server->is_up && server->is_stopped) {
            sim_cluster_say(nemesis->cluster, "server %" PRIu64 " has stopped: %s", server->id,
                server->error.text);
            if (server->error.code == ERR_CORRUPT && !server->is_failing) {
                sim_server_stop(server); /* The server restarts itself to repair its store. */
                mend_later(nemesis, MEND_START, server, NULL, 0);
                continue;
            }
            /* What a failed flush left in the page cache is not to be trusted: the machine goes
             * down with the server. */
            crash(nemesis, server, ENV_SIM_POWER_LOST, 100 + chance(nemesis, 500));
        }
    }
}

/* -- Members ----------------------------------------------------------------------------------- */

static void change_end(struct sim_nemesis *nemesis)
{
    struct sim_server *server = nemesis->changing;

    nemesis->cluster->changes++;
    sim_cluster_say(nemesis->cluster, "server %" PRIu64 " has %s", server->id,
        nemesis->change_phase == CHANGE_JOINING ? "joined" : "left");
    if (nemesis->change_phase == CHANGE_LEAVING) {
        sim_server_crash(server, ENV_SIM_KILLED);
        server->is_gone = true;
        sim_cluster_drop(nemesis->cluster, server);
    }
    nemesis->change_phase = CHANGE_NONE;
    nemesis->changing = NULL;
}

/* Whether the change has come about, by this attempt or an earlier one. */
static bool is_changed(const struct sim_nemesis *nemesis, enum err err)
{
    return err == ERR_OK || (err == ERR_EXISTS && nemesis->change_phase == CHANGE_JOINING) ||
           (err == ERR_NOT_FOUND && nemesis->change_phase == CHANGE_LEAVING);
}

static void on_changed(struct replica_change *change, const struct error *error)
{
    struct sim_nemesis *nemesis = LIST_ITEM(change, struct sim_nemesis, change);

    nemesis->is_change_out = false;
    nemesis->change_ns = now_ns(nemesis) + CHANGE_AGAIN_MS * ENV_SIM_MS;
    if (nemesis->changing == NULL) {
        return;
    }
    sim_cluster_say(nemesis->cluster, "the change about server %" PRIu64 " was answered: %s",
        nemesis->changing->id, error->code == ERR_OK ? "done" : error->text);
    /* The servers must not be pulled down from inside one of them: see change_advance(). */
    nemesis->change.id = is_changed(nemesis, error->code) ? 0 : nemesis->changing->id;
}

static void change_try(struct sim_nemesis *nemesis)
{
    struct sim_server *leader = sim_cluster_leader(nemesis->cluster);
    enum err err;

    nemesis->change_ns = now_ns(nemesis) + CHANGE_AGAIN_MS * ENV_SIM_MS;
    if (leader == NULL) {
        return;
    }
    nemesis->change = (struct replica_change){
        .kind = nemesis->change_phase == CHANGE_JOINING ? REPLICA_ADD : REPLICA_REMOVE,
        .id = nemesis->changing->id,
        .address = nemesis->changing->address,
        .timeout_ms = CHANGE_MS,
        .on_done = on_changed,
    };
    nemesis->is_change_out = true;
    err = replica_change(leader->replica, &nemesis->change);
    if (err != ERR_OK) {
        sim_cluster_say(nemesis->cluster, "server %" PRIu64 " refuses the change: %s", leader->id,
            err_text(err));
        nemesis->is_change_out = false;
        nemesis->change.id = is_changed(nemesis, err) ? 0 : nemesis->changing->id;
    }
}

static void change_advance(struct sim_nemesis *nemesis)
{
    if (nemesis->change_phase == CHANGE_NONE || nemesis->is_change_out) {
        return;
    }
    if (nemesis->change.id == 0) {
        change_end(nemesis);
    } else if (now_ns(nemesis) >= nemesis->change_ns) {
        change_try(nemesis);
    }
}

static void change_begin(
    struct sim_nemesis *nemesis, enum change_phase phase, struct sim_server *server)
{
    CHECK(nemesis->change_phase == CHANGE_NONE);
    sim_cluster_say(nemesis->cluster, "server %" PRIu64 " shall %s", server->id,
        phase == CHANGE_JOINING ? "join" : "leave");
    nemesis->change_phase = phase;
    nemesis->changing = server;
    nemesis->change.id = server->id;
    nemesis->change_ns = now_ns(nemesis);
}

void sim_nemesis_join(struct sim_nemesis *nemesis)
{
    struct sim_server *server = sim_cluster_add(nemesis->cluster);

    CHECK(sim_cluster_start(nemesis->cluster, server));
    change_begin(nemesis, CHANGE_JOINING, server);
}

void sim_nemesis_leave(struct sim_nemesis *nemesis, struct sim_server *server)
{
    change_begin(nemesis, CHANGE_LEAVING, server);
}

bool sim_nemesis_is_changing(const struct sim_nemesis *nemesis)
{
    return nemesis->change_phase != CHANGE_NONE;
}

static void on_transferred(struct replica_change *change, const struct error *error)
{
    struct sim_nemesis *nemesis = LIST_ITEM(change, struct sim_nemesis, transfer);

    sim_cluster_say(nemesis->cluster, "the transfer was answered: %s",
        error->code == ERR_OK ? "done" : error->text);
    nemesis->is_transfer_out = false;
}

static void act_transfer(struct sim_nemesis *nemesis)
{
    struct sim_server *leader = sim_cluster_leader(nemesis->cluster);

    if (leader == NULL || nemesis->is_transfer_out) {
        return;
    }
    nemesis->transfer = (struct replica_change){.kind = REPLICA_TRANSFER,
        .id = chance(nemesis, 2) == 0 ? 0 : any_server(nemesis)->id,
        .timeout_ms = CHANGE_MS,
        .on_done = on_transferred};
    nemesis->is_transfer_out = replica_change(leader->replica, &nemesis->transfer) == ERR_OK;
}

static void act_members(struct sim_nemesis *nemesis)
{
    struct sim_cluster *cluster = nemesis->cluster;

    if (nemesis->change_phase != CHANGE_NONE) {
        return;
    }
    if (chance(nemesis, 2) == 0) {
        act_transfer(nemesis);
    } else if (cluster->servers_count > cluster->options.servers) {
        struct sim_server *server = any_server(nemesis);

        if (sim_damage_can_spare(cluster, server)) { /* As `member remove` checks. */
            sim_nemesis_leave(nemesis, server);
        }
    } else if (cluster->all_count < SIM_IDS_MAX) {
        sim_nemesis_join(nemesis);
    }
}

/* -- Actions ----------------------------------------------------------------------------------- */

static void act_crash(struct sim_nemesis *nemesis)
{
    struct sim_server *leader = sim_cluster_leader(nemesis->cluster);
    enum env_sim_crash how = chance(nemesis, 2) == 0 ? ENV_SIM_KILLED : ENV_SIM_POWER_LOST;

    switch (chance(nemesis, 8)) {
    case 0: /* The whole site goes dark. */
        for (uint32_t i = 0; i < nemesis->cluster->servers_count; i++) {
            crash(nemesis, nemesis->cluster->servers[i], ENV_SIM_POWER_LOST,
                50 + chance(nemesis, 800));
        }
        break;
    case 1:
    case 2:
        if (leader != NULL) {
            crash(nemesis, leader, how, chance(nemesis, 1500));
        }
        break;
    default:
        crash(nemesis, any_server(nemesis), how, chance(nemesis, 1500));
        break;
    }
}

static void cut(
    struct sim_nemesis *nemesis, struct sim_server *from, struct sim_server *to, uint64_t for_ms)
{
    if (from != to) {
        env_sim_set_cut(nemesis->cluster->sim, from->host, to->host, true);
        mend_later(nemesis, MEND_CUT, from, to, for_ms);
    }
}

/* Cut every second direction between a part of the servers and the others, or both. */
static void act_partition(struct sim_nemesis *nemesis)
{
    struct sim_cluster *cluster = nemesis->cluster;
    uint64_t part = chance(nemesis, 1u << cluster->servers_count);
    uint64_t for_ms = 100 + chance(nemesis, 1800);
    bool is_one_way = chance(nemesis, 3) == 0;

    if (nemesis->mends_count > MENDS_MAX / 4) {
        return;
    }
    sim_cluster_say(cluster, "partition %" PRIx64 "%s for %" PRIu64 " ms", part,
        is_one_way ? " one way" : "", for_ms);
    for (uint32_t i = 0; i < cluster->servers_count; i++) {
        for (uint32_t k = 0; k < cluster->servers_count; k++) {
            bool is_in = (part >> i & 1) != 0;

            if (is_in != ((part >> k & 1) != 0) && (is_in || !is_one_way)) {
                cut(nemesis, cluster->servers[i], cluster->servers[k], for_ms);
            }
        }
    }
}

static void act_network(struct sim_nemesis *nemesis)
{
    struct env_sim_link bad = {.latency_min_us = (uint32_t)chance(nemesis, 5000)};

    switch (chance(nemesis, 4)) {
    case 0:
    case 1:
        act_partition(nemesis);
        break;
    case 2:
        bad.latency_max_us = bad.latency_min_us + (uint32_t)chance(nemesis, 60000);
        bad.breaks_per_million = chance(nemesis, 2) == 0 ? 0 : (uint32_t)chance(nemesis, 20000);
        sim_cluster_say(nemesis->cluster,
            "messages take %" PRIu32 " to %" PRIu32 " us, %" PRIu32 " in a million break off",
            bad.latency_min_us, bad.latency_max_us, bad.breaks_per_million);
        env_sim_set_link(nemesis->cluster->sim, NULL, NULL, &bad);
        mend_later(nemesis, MEND_LINK, NULL, NULL, 100 + chance(nemesis, 1500));
        break;
    default:
        env_sim_break_connections(
            nemesis->cluster->sim, any_server(nemesis)->host, any_server(nemesis)->host);
        break;
    }
}

static void act_slow_disk(struct sim_nemesis *nemesis, struct sim_server *server)
{
    struct env_sim_disk_options slow = {
        .latency_min_us = 500,
        .latency_max_us = 500 + (uint32_t)chance(nemesis, 20000),
        .stalls_per_million = (uint32_t)chance(nemesis, 50000),
        .stall_us = (uint32_t)chance(nemesis, 500000),
    };

    sim_cluster_say(nemesis->cluster, "the disk of server %" PRIu64 " becomes slow", server->id);
    env_sim_host_set_disk(server->host, &slow);
    mend_later(nemesis, MEND_DISK, server, NULL, 200 + chance(nemesis, 2000));
}

static void act_full_disk(struct sim_nemesis *nemesis, struct sim_server *server)
{
    struct env_sim_disk_options full = {.latency_min_us = 100,
        .latency_max_us = 300,
        .capacity = env_sim_host_disk_used(server->host) + chance(nemesis, 20000)};

    sim_cluster_say(nemesis->cluster, "the disk of server %" PRIu64 " becomes full", server->id);
    if (chance(nemesis, 2) == 0) {
        env_sim_host_set_disk(server->host, &full);
    } else {
        server->faults.write_error = ERR_NO_SPACE;
    }
    server->is_full = true;
    mend_later(nemesis, MEND_DISK, server, NULL, 200 + chance(nemesis, 2000));
}

static void act_disk(struct sim_nemesis *nemesis)
{
    struct sim_server *server = any_server(nemesis);
    uint64_t nth = 1 + chance(nemesis, 40);

    switch (chance(nemesis, 4)) {
    case 0:
        act_slow_disk(nemesis, server);
        break;
    case 1:
        act_full_disk(nemesis, server);
        break;
    case 2:
        sim_cluster_say(nemesis->cluster, "write %" PRIu64 " from now of server %" PRIu64 " fails",
            nth, server->id);
        server->is_failing = server->is_up;
        env_sim_host_fail_write(server->host, server->is_up ? nth : 0);
        break;
    default:
        sim_cluster_say(nemesis->cluster, "sync %" PRIu64 " from now of server %" PRIu64 " fails",
            nth, server->id);
        server->is_failing = server->is_up;
        env_sim_host_fail_sync(server->host, server->is_up ? nth : 0);
        break;
    }
}

static void act_clock(struct sim_nemesis *nemesis)
{
    struct sim_server *server = any_server(nemesis);

    if (chance(nemesis, 2) == 0) {
        int64_t to_ms = (int64_t)chance(nemesis, 2 * CLOCK_MS + 1) - CLOCK_MS;
        int64_t by_ms = to_ms - server->wall_jumps_ms;

        sim_cluster_say(nemesis->cluster, "the clock of server %" PRIu64 " jumps by %" PRId64 " ms",
            server->id, by_ms);
        env_sim_host_jump_wall(server->host, by_ms);
        server->wall_jumps_ms += by_ms;
        return;
    }
    env_sim_host_set_drift(server->host, (int32_t)chance(nemesis, 200001) - 100000);
    mend_later(nemesis, MEND_DRIFT, server, NULL, 500 + chance(nemesis, 3000));
}

static void act_pause(struct sim_nemesis *nemesis)
{
    struct sim_server *server = any_server(nemesis);
    uint64_t for_ms = chance(nemesis, 1500);

    sim_cluster_say(
        nemesis->cluster, "server %" PRIu64 " pauses for %" PRIu64 " ms", server->id, for_ms);
    env_sim_host_pause(server->host, now_ns(nemesis) + for_ms * ENV_SIM_MS);
}

static void act_storage(struct sim_nemesis *nemesis)
{
    struct sim_server *server = any_server(nemesis);

    if (server == nemesis->changing || nemesis->change_phase == CHANGE_LEAVING ||
        !sim_damage_inflict(nemesis->damage, server)) {
        return;
    }
    if (!server->is_up) {
        mend_later(nemesis, MEND_START, server, NULL, chance(nemesis, 800));
    }
    /* The other copies may be out of reach when it returns. */
    if (chance(nemesis, 2) == 0 && (nemesis->cluster->options.faults & SIM_FAULT_CRASH) != 0) {
        act_crash(nemesis);
    }
}

static void act(struct sim_nemesis *nemesis)
{
    static const struct {
        enum sim_fault fault;
        void (*run)(struct sim_nemesis *nemesis);
    } actions[] = {
        {SIM_FAULT_CRASH, act_crash},
        {SIM_FAULT_CRASH, act_crash},
        {SIM_FAULT_NETWORK, act_network},
        {SIM_FAULT_NETWORK, act_network},
        {SIM_FAULT_DISK, act_disk},
        {SIM_FAULT_CLOCK, act_clock},
        {SIM_FAULT_PAUSE, act_pause},
        {SIM_FAULT_MEMBERS, act_members},
        {SIM_FAULT_STORAGE, act_storage},
        {SIM_FAULT_STORAGE, act_storage},
    };
    uint64_t choice = chance(nemesis, sizeof actions / sizeof actions[0]);

    nemesis->act_ns = now_ns(nemesis) + chance(nemesis, 2 * ACTION_MS) * ENV_SIM_MS;
    if ((nemesis->cluster->options.faults & actions[choice].fault) != 0) {
        actions[choice].run(nemesis);
    }
}

static void on_tick(void *data)
{
    struct sim_nemesis *nemesis = data;

    mend_due(nemesis, now_ns(nemesis));
    restart_stopped(nemesis);
    change_advance(nemesis);
    sim_damage_tick(nemesis->damage);
    if (nemesis->is_loose && now_ns(nemesis) >= nemesis->act_ns) {
        act(nemesis);
    }
}

/* -- Life -------------------------------------------------------------------------------------- */

struct sim_nemesis *sim_nemesis_create(struct sim_cluster *cluster)
{
    struct sim_nemesis *nemesis = calloc(1, sizeof *nemesis);

    CHECK(nemesis != NULL);
    nemesis->cluster = cluster;
    nemesis->damage = sim_damage_create(cluster);
    CHECK(env_timer_create(cluster->env, on_tick, nemesis, &nemesis->timer) == ERR_OK);
    env_timer_start(nemesis->timer, TICK_MS, TICK_MS);
    return nemesis;
}

void sim_nemesis_destroy(struct sim_nemesis **nemesis)
{
    if (*nemesis != NULL) {
        env_timer_destroy(&(*nemesis)->timer);
        sim_damage_destroy(&(*nemesis)->damage);
        free(*nemesis);
        *nemesis = NULL;
    }
}

void sim_nemesis_set_loose(struct sim_nemesis *nemesis, bool is_loose)
{
    nemesis->is_loose = is_loose;
    nemesis->act_ns = now_ns(nemesis);
}

void sim_nemesis_scare(struct sim_nemesis *nemesis)
{
    struct sim_server *leader = sim_cluster_leader(nemesis->cluster);
    struct env_sim_link slow = {.latency_min_us = (uint32_t)chance(nemesis, 20000)};
    uint64_t for_ms = SCARE_MIN_MS + chance(nemesis, SCARE_MIN_MS);

    slow.latency_max_us = slow.latency_min_us + (uint32_t)chance(nemesis, 40000);
    env_sim_set_link(nemesis->cluster->sim, NULL, NULL, &slow);
    if (leader != NULL) {
        env_sim_host_pause(leader->host, now_ns(nemesis) + for_ms * ENV_SIM_MS);
    }
}

void sim_nemesis_heal(struct sim_nemesis *nemesis)
{
    struct sim_cluster *cluster = nemesis->cluster;

    nemesis->is_loose = false;
    mend_link(nemesis);
    for (uint32_t i = 0; i < cluster->servers_count; i++) {
        struct sim_server *server = cluster->servers[i];

        env_sim_host_fail_write(server->host, 0);
        env_sim_host_fail_sync(server->host, 0);
        mend_disk(server);
    }
    mend_due(nemesis, UINT64_MAX);
    restart_stopped(nemesis);
    mend_due(nemesis, UINT64_MAX);
}
