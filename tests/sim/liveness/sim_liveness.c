/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/liveness/sim_liveness.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "log/replica_impl.h"

enum fault {
    HUNG_DISK = 1 << 0,
    SLOW_DISK = 1 << 1,
    STUTTER = 1 << 2,
    DISTANCE = 1 << 3,
    LOSS = 1 << 4,
    NARROW_LINK = 1 << 5, /* With large entries. */
    DROPOUTS = 1 << 6,
    NO_INPUT = 1 << 7, /* A one-way partition. */
    FAILOVER = 1 << 8, /* After a quarter of the time, the leader is cut off as well. */
};

enum victims { LEADER, FOLLOWER, ALL };

/* On a local network with a healthy majority the bound is a second. The other bounds allow for the
 * round trips, flushes and retransmissions that a write needs. */
static const struct scenario {
    const char *name;
    enum victims victims; /* Of five servers, a second one is sick too. */
    unsigned faults;
    uint32_t pause_max_ms;
    uint32_t elections_max;
    enum member_health health; /* What a sick server must report, unless this is healthy. */
} scenarios[] = {
    {"the leader's disk hangs", LEADER, HUNG_DISK, 1000, 1, MEMBER_DISK_SLOW},
    {"the leader's disk is slow", LEADER, SLOW_DISK, 1000, 1, MEMBER_DISK_SLOW},
    {"the leader stutters", LEADER, STUTTER, 1000, 2, MEMBER_STALLING},
    {"the leader loses packets", LEADER, LOSS, 4000, 3},
    {"the leader receives nothing", LEADER, NO_INPUT, 1000, 2},
    {"a follower's disk hangs", FOLLOWER, HUNG_DISK, 100, 0, MEMBER_DISK_SLOW},
    {"a follower stutters on a slow disk", FOLLOWER, STUTTER | SLOW_DISK, 100, 0},
    {"a follower has a bad link", FOLLOWER, LOSS | DISTANCE | NARROW_LINK, 100, 0},
    {"all disks are slow", ALL, SLOW_DISK, 6000, 0},
    {"all servers are far apart", ALL, DISTANCE, 1000, 0},
    {"all links lose packets", ALL, LOSS, 2000, 0},
    {"all links are narrow", ALL, NARROW_LINK, 5000, 0},
    {"all links are narrow, long and lossy", ALL, NARROW_LINK | DISTANCE | LOSS, 9000, 0},
    {"the network drops out", ALL, DROPOUTS, 1000, 0},
    {"the leader fails silently", ALL, FAILOVER, 700, 1},
    {"the leader of distant servers fails", ALL, DISTANCE | FAILOVER, 5000, 3},
    {"the leader of slow disks fails", ALL, SLOW_DISK | FAILOVER, 12000, 4},
};

enum {
    STEP_MS = 10,
    WRITE_EVERY_MS = 50,
    WARM_UP_MS = 1000,
    FAULT_MS = 20000,
    RECOVERY_MS = 20000,
    LARGE_OPERATIONS = 30000, /* About 400 kB. */
    LARGE_EVERY_MS = 8000,
    KEYS = 64,
    UNLUCKY_HANDOVERS_MAX = 2,
};

struct subject {
    struct sim_server *server;
    struct sim_client *writer;
    bool is_victim;
    bool is_sick; /* It need not serve. */
    bool is_writing;
    uint32_t acknowledged_ms;
    uint32_t stutter_ms;  /* When its next pause begins. */
    uint64_t handover_ms; /* The replica's, which changes with each attempt. */
};

struct liveness {
    struct sim_cluster *cluster;
    const struct scenario *scenario;
    struct subject subjects[SIM_SERVERS_MAX];
    uint32_t count;
    uint32_t now_ms;    /* Since the fault began. */
    uint32_t pause_ms;  /* The longest so far. */
    uint32_t handovers; /* Begun by servers that are not sick. */
};

static uint32_t between(const struct liveness *run, uint32_t least, uint32_t most)
{
    return least + (uint32_t)sim_cluster_chance(run->cluster, most - least + 1);
}

static void advance(struct sim_cluster *cluster, uint32_t ms)
{
    env_sim_run_until(cluster->sim, env_sim_now_ns(cluster->sim) + ms * ENV_SIM_MS);
}

static uint64_t highest_term(const struct liveness *run)
{
    uint64_t term = 0;

    for (uint32_t i = 0; i < run->count; i++) {
        struct replica_status status;
        replica_status(run->subjects[i].server->replica, &status);
        term = status.term > term ? status.term : term;
    }
    return term;
}

/* -- Faults ------------------------------------------------------------------------------------ */

static void cut(const struct liveness *run, const struct sim_server *server, bool in, bool out)
{
    for (uint32_t i = 0; i < run->count; i++) {
        if (run->subjects[i].server != server) {
            env_sim_set_cut(run->cluster->sim, run->subjects[i].server->host, server->host, in);
            env_sim_set_cut(run->cluster->sim, server->host, run->subjects[i].server->host, out);
        }
    }
}

static void degrade_links(const struct liveness *run, const struct sim_server *server)
{
    unsigned faults = run->scenario->faults;
    struct env_sim_link link = {.latency_min_us = 50, .latency_max_us = 500};

    if (faults & DISTANCE) {
        link.latency_max_us = between(run, 0, 1) ? 150000 : between(run, 20000, 150000);
        link.latency_min_us = link.latency_max_us - 3000;
    }
    if (faults & LOSS) {
        link.losses_per_million = run->scenario->victims == ALL ? between(run, 2000, 10000)
                                                                : between(run, 100000, 200000);
    }
    if (faults & NARROW_LINK) {
        link.bytes_per_ms = between(run, 250, 1250);
    }
    env_sim_set_link(run->cluster->sim, server->host, NULL, &link);
    env_sim_set_link(run->cluster->sim, NULL, server->host, &link);
}

static void begin_faults(struct liveness *run)
{
    const struct scenario *scenario = run->scenario;
    const struct sim_server *leader = sim_cluster_leader(run->cluster);
    uint32_t followers = (run->count - 1) / 2 - (scenario->victims == LEADER);
    uint32_t flush_us = between(run, 200000, scenario->victims == ALL ? 700000 : 2000000);

    for (uint32_t i = 0; i < run->count; i++) {
        struct subject *subject = &run->subjects[i];

        if (scenario->victims != ALL) {
            subject->is_sick =
                subject->server == leader ? scenario->victims == LEADER : followers > 0;
            followers -= subject->is_sick && subject->server != leader;
        }
        subject->is_victim = subject->is_sick || scenario->victims == ALL;
        if (!subject->is_victim) {
            continue;
        }
        degrade_links(run, subject->server);
        env_sim_host_hang_disk(subject->server->host, scenario->faults & HUNG_DISK);
        if (scenario->faults & SLOW_DISK) {
            env_sim_host_set_disk(
                subject->server->host, &(struct env_sim_disk_options){.latency_min_us = flush_us,
                                           .latency_max_us = 2 * flush_us});
        }
    }
}

static void continue_faults(struct liveness *run, struct subject *subject)
{
    unsigned faults = run->scenario->faults;

    if ((faults & STUTTER) && run->now_ms >= subject->stutter_ms) {
        uint32_t pause_ms = between(run, 200, 900);
        env_sim_host_pause(
            subject->server->host, env_sim_now_ns(run->cluster->sim) + pause_ms * ENV_SIM_MS);
        subject->stutter_ms = run->now_ms + pause_ms + between(run, 30, 200);
    }
    if (faults & DROPOUTS) {
        cut(run, subject->server, run->now_ms % 2000 < 250, run->now_ms % 2000 < 250);
    }
    for (uint32_t i = 0; (faults & NO_INPUT) && i < run->count; i++) {
        env_sim_set_cut(
            run->cluster->sim, run->subjects[i].server->host, subject->server->host, true);
    }
    if ((faults & FAILOVER) && run->now_ms == FAULT_MS / 4 &&
        subject->server == sim_cluster_leader(run->cluster)) {
        subject->is_sick = true;
        cut(run, subject->server, true, true);
    }
}

static void end_faults(const struct liveness *run)
{
    env_sim_set_link(run->cluster->sim, NULL, NULL,
        &(struct env_sim_link){.latency_min_us = 50, .latency_max_us = 500});
    for (uint32_t i = 0; i < run->count; i++) {
        struct sim_server *server = run->subjects[i].server;

        cut(run, server, false, false);
        env_sim_host_hang_disk(server->host, false);
        env_sim_host_set_disk(server->host,
            &(struct env_sim_disk_options){.latency_min_us = 100, .latency_max_us = 300});
    }
}

/* -- Load -------------------------------------------------------------------------------------- */

struct large_write {
    struct proposal proposal;
    struct oracle *oracle;
};

static void on_large_written(struct proposal *proposal, enum err result, bool is_committed,
    uint64_t index, uint64_t revision)
{
    struct large_write *write = LIST_ITEM(proposal, struct large_write, proposal);

    (void)revision;
    if (is_committed) {
        oracle_acknowledged(write->oracle, &proposal->id, index);
    } else {
        oracle_report(write->oracle, "a large write failed: %s", err_text(result));
    }
    free(write);
}

/* It writes to a register that nobody reads. */
static void write_large(const struct liveness *run)
{
    static struct register_operation operations[LARGE_OPERATIONS];
    static const uint8_t salt[ENTRY_SALT_SIZE];
    AUTO(buffer_deinit) struct buffer body = {.size_max = ENTRY_BODY_MAX};
    AUTO(buffer_deinit) struct buffer actor = {.size_max = ENTRY_HEADER_MAX};
    AUTO(buffer_deinit) struct buffer causes = {.size_max = ENTRY_HEADER_MAX};
    struct large_write *write = malloc(sizeof *write);
    const struct subject *subject;

    do {
        subject = &run->subjects[between(run, 0, run->count - 1)];
    } while (subject->is_sick);
    for (uint32_t i = 0; i < LARGE_OPERATIONS; i++) {
        operations[i] = (struct register_operation){
            .verb = REGISTER_WRITE, .key = REGISTER_KEYS_MAX - 1, .value = UINT64_MAX};
    }
    CHECK(write != NULL);
    CHECK(buffer_append(&body, salt, sizeof salt) == ERR_OK);
    CHECK(register_operations_encode(operations, LARGE_OPERATIONS, &body) == ERR_OK);
    CHECK(actor_encode(&(struct actor){0}, &actor) == ERR_OK);
    CHECK(causes_encode(&(struct causes){0}, &causes) == ERR_OK);
    *write = (struct large_write){.oracle = run->cluster->oracle,
        .proposal = {.kind = COMMAND_OBJECTS,
            .actor = buffer_bytes(&actor),
            .causes = buffer_bytes(&causes),
            .body = buffer_bytes(&body),
            .on_done = on_large_written}};
    env_random(run->cluster->env, write->proposal.id.bytes, ENTRY_ID_SIZE);
    CHECK(replica_propose(subject->server->replica, &write->proposal) == ERR_OK);
}

static void write_and_check(struct liveness *run, struct subject *subject)
{
    uint32_t pause_ms = run->now_ms - subject->acknowledged_ms;
    enum member_health health = replica_health(subject->server->replica);

    run->pause_ms = pause_ms > run->pause_ms ? pause_ms : run->pause_ms;
    run->handovers += subject->server->replica->handover_ms != subject->handover_ms;
    subject->handover_ms = subject->server->replica->handover_ms;
    if (health != MEMBER_HEALTHY) {
        oracle_report(run->cluster->oracle, "%s: server %" PRIu64 " wrongly reports that %s",
            run->scenario->name, subject->server->id, member_health_cause(health));
    }
    if (!sim_client_is_idle(subject->writer)) {
        return;
    }
    if (subject->is_writing && sim_client_was_answered(subject->writer)) {
        subject->acknowledged_ms = run->now_ms;
    }
    subject->is_writing = run->now_ms % WRITE_EVERY_MS == 0;
    if (subject->is_writing) {
        sim_client_ask(subject->writer, subject->server, REGISTER_WRITE, between(run, 0, KEYS));
    }
}

/* -- Checks ------------------------------------------------------------------------------------ */

/* Where all links lose packets at random, the losses can gather on the leader's links for a while.
 * No server can tell that from a bad link, so it may hand over. No timeout may start an election.
 */
static uint32_t excused_elections(const struct liveness *run)
{
    const bool is_lossy = run->scenario->victims == ALL && (run->scenario->faults & LOSS) != 0;

    return is_lossy && run->handovers <= UNLUCKY_HANDOVERS_MAX ? run->handovers : 0;
}

static void check_outcome(const struct liveness *run, uint64_t elections)
{
    const struct scenario *scenario = run->scenario;

    sim_cluster_say(run->cluster, "%s: longest pause %" PRIu32 " ms, %" PRIu64 " elections",
        scenario->name, run->pause_ms, elections);
    if (run->pause_ms > scenario->pause_max_ms ||
        elections > scenario->elections_max + excused_elections(run)) {
        oracle_report(run->cluster->oracle, "%s: a pause of %" PRIu32 " ms, %" PRIu64 " elections",
            scenario->name, run->pause_ms, elections);
    }
    for (uint32_t i = 0; i < run->count; i++) {
        const struct sim_server *server = run->subjects[i].server;
        enum member_health health = replica_health(server->replica);

        if (run->subjects[i].is_sick &&
            (replica_is_leader(server->replica) ||
                (scenario->health != MEMBER_HEALTHY && health != scenario->health))) {
            oracle_report(run->cluster->oracle, "%s: server %" PRIu64 " is a %s %s", scenario->name,
                server->id, member_health_name(health),
                replica_is_leader(server->replica) ? "leader" : "follower");
        }
    }
}

static void await_recovery(const struct liveness *run)
{
    uint32_t waited_ms = 0;

    for (uint32_t i = 0; i < run->count; i++) {
        const struct subject *subject = &run->subjects[i];

        while (replica_health(subject->server->replica) != MEMBER_HEALTHY ||
               !sim_client_is_idle(subject->writer)) {
            advance(run->cluster, STEP_MS);
            waited_ms += STEP_MS;
            if (waited_ms > RECOVERY_MS) {
                oracle_report(run->cluster->oracle, "%s: server %" PRIu64 " does not recover",
                    run->scenario->name, subject->server->id);
                return;
            }
        }
    }
}

void sim_liveness_run(struct sim_cluster *cluster)
{
    struct liveness run = {.cluster = cluster,
        .scenario = &scenarios[cluster->options.seed % (sizeof scenarios / sizeof scenarios[0])],
        .count = cluster->servers_count};
    uint64_t term;

    for (uint32_t i = 0; i < run.count; i++) {
        run.subjects[i].server = cluster->servers[i];
        run.subjects[i].writer = sim_client_create(&cluster->crowd, SIM_CLIENTS_MAX + 1 + i, true);
    }
    advance(cluster, between(&run, WARM_UP_MS, 2 * WARM_UP_MS));
    term = highest_term(&run);
    sim_cluster_say(cluster, "%s", run.scenario->name);
    begin_faults(&run);
    for (; run.now_ms < FAULT_MS; run.now_ms += STEP_MS) {
        for (uint32_t i = 0; i < run.count; i++) {
            if (run.subjects[i].is_victim) {
                continue_faults(&run, &run.subjects[i]);
            }
            if (!run.subjects[i].is_sick) {
                write_and_check(&run, &run.subjects[i]);
            }
        }
        if ((run.scenario->faults & NARROW_LINK) && run.now_ms % LARGE_EVERY_MS == WARM_UP_MS) {
            write_large(&run);
        }
        advance(cluster, STEP_MS);
    }
    check_outcome(&run, highest_term(&run) - term);
    end_faults(&run);
    cluster->crowd.is_ending = true; /* Recovery must be noticed without writes. */
    await_recovery(&run);
    for (uint32_t i = 0; i < run.count; i++) {
        sim_client_destroy(&run.subjects[i].writer);
    }
}
