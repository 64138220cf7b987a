/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The timers that servers keep in memory (docs/internals/timers.md), while the leader stalls every
 * few seconds. None may end early, or later than the stalls explain.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/timestamp.h"
#include "controllers/lookup/lookup_view.h"
#include "schema/builtin.h"
#include "schema/tree.h"
#include "sim/sim_plane.h"
#include "state/object_doc.h"

#define POD(name, node)                                                                            \
    "{metadata: {name: " name ", namespace: default}, spec: {nodeName: " node ", "                 \
    "containers: [{name: c, image: i}]}}"
#define NODE(name)                                                                                 \
    "{metadata: {name: " name "}, status: {conditions: [{type: Ready, status: 'True', "            \
    "lastHeartbeatTime: '2020-01-01T00:00:00Z'}]}}"
#define ATTACHMENT "csi-0000000000000000000000000000000000000000000000000000000000000000"
#define VOLUME "{accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /v}}"

enum { STEP_MS = 250, STALL_MS = 800, SLACK_MS = 3000, HEARTBEAT_MS = 5000, ARENA_MAX = 16 << 20 };

/* A timer starts when its object exists. It ends when that contains `sign`, or is gone. */
static const struct timer {
    int kind;
    const char *name, *yaml, *sign;
    uint64_t duration_s; /* 0: it must not end. */
} timers[] = {
    {KIND_NODE, "alive", NODE("alive"), "Unknown", 0},
    {KIND_NODE, "dead", NODE("dead"), "Unknown", 40},
    {KIND_POD, "evicted", POD("evicted", "dead"), "DeletionByTaintManager", 40 + 300},
    {KIND_POD, "orphan", POD("orphan", "missing"), "deletionTimestamp", 40},
    {KIND_TRASHED_VOLUME, "trash",
        "{metadata: {name: trash, finalizers: [reckon.dev/erase-volume]}, "
        "spec: {nodeName: alive, volume: " VOLUME "}, status: {remainingSeconds: 200}}",
        "deletionTimestamp", 200},
    {KIND_VOLUME_ATTACHMENT, ATTACHMENT,
        "{metadata: {name: " ATTACHMENT "}, spec: {attacher: d, nodeName: missing, "
        "source: {persistentVolumeName: v}}, status: {attached: true}}",
        "deletionTimestamp", 360},
    {KIND_PERSISTENT_VOLUME, "v",
        "{metadata: {name: v}, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, "
        "csi: {driver: d, volumeHandle: v}}}",
        "deletionTimestamp", 0},
};

enum { TIMERS = sizeof timers / sizeof *timers, DEAD = 1 };

struct run {
    struct sim_plane *plane;
    uint64_t started_ms[TIMERS], heartbeat_ms;
    bool has_ended[TIMERS];
    uint64_t leader, changes;
    uint64_t lost_ms; /* The time that the faults so far may cost a timer. */
};

static uint64_t now_ms(const struct run *run)
{
    return env_sim_now_ns(run->plane->sim) / ENV_SIM_MS;
}

static void send_heartbeat(struct run *run, struct view *view, const struct object *node)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct decision update = {.kind = DECISION_UPDATE, .schema = builtin_kind(KIND_NODE)};
    struct tree tree = {.arena = &arena};
    char time[TIMESTAMP_SIZE + 1];

    run->heartbeat_ms = now_ms(run);
    timestamp_write(run->heartbeat_ms, time);
    assert_int_equal(
        object_doc_of(node, update.schema, OBJECT_DOC_TYPED, &arena, &update.doc), ERR_OK);
    tree_set(&tree, &tree_at(&update.doc, "status.conditions")->elements[0], "lastHeartbeatTime",
        doc_text(time));
    sim_plane_propose(run->plane, COMMAND_HEARTBEAT, view, &update, &arena);
}

static void check_timer(struct run *run, struct view *view, size_t i)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct timer *timer = &timers[i];
    struct decision create = {.kind = DECISION_CREATE, .schema = builtin_kind(timer->kind)};
    const struct object_key key = object_key_of(create.schema->group, create.schema->plural,
        timer->kind == KIND_POD ? "default" : "", timer->name);
    const struct object *object = view_get(view, &key);
    uint64_t elapsed_ms;

    if (run->started_ms[i] == 0 && object == NULL) {
        assert_int_equal(
            doc_yaml_decode(bytes_of_string(timer->yaml), &arena, &create.doc, NULL), ERR_OK);
        sim_plane_propose(run->plane, COMMAND_OBJECTS, view, &create, &arena);
        return;
    }
    run->started_ms[i] = run->started_ms[i] != 0 ? run->started_ms[i] : now_ms(run);
    elapsed_ms = now_ms(run) - run->started_ms[i];
    run->has_ended[i] = object == NULL || memmem(object_body(object).base, object_body(object).size,
                                              timer->sign, strlen(timer->sign)) != NULL;
    if (run->has_ended[i]) {
        print_message("%s: %u s\n", timer->name, (unsigned)(elapsed_ms / 1000));
        assert_int_not_equal(timer->duration_s, 0);
        assert_in_range(elapsed_ms, timer->duration_s * 1000 - SLACK_MS,
            timer->duration_s * 1000 + run->lost_ms + SLACK_MS);
    } else if (i == 0 && now_ms(run) >= run->heartbeat_ms + HEARTBEAT_MS) {
        send_heartbeat(run, view, object);
    }
}

static void pass(struct run *run, uint64_t ms)
{
    for (const uint64_t end_ms = now_ms(run) + ms; now_ms(run) < end_ms;) {
        AUTO(view_release) struct view *view = sim_plane_view(run->plane);

        for (size_t i = 0; i < TIMERS; i++) {
            if (!run->has_ended[i]) {
                check_timer(run, view, i);
            }
        }
        env_sim_run_until(run->plane->sim, (now_ms(run) + STEP_MS) * ENV_SIM_MS);
    }
    assert_null(sim_plane_fault(run->plane));
}

static void ignore_entry(void *data, const struct view *view, const struct change_list *changes)
{
    (void)data, (void)view, (void)changes;
}

static struct run begin(uint64_t seed)
{
    static const struct sim_plane_guest guest = {.check = ignore_entry};

    return (struct run){
        .plane = sim_plane_create(&(struct sim_plane_options){.seed = seed, .guest = &guest})};
}

static void stall_leader(struct run *run)
{
    for (size_t i = 0; i < SIM_PLANE_SERVERS; i++) {
        struct sim_server *server = run->plane->servers[i];

        if (replica_is_leader(server->replica)) {
            run->changes += server->id != run->leader;
            run->leader = server->id;
            env_sim_host_pause(server->host, (now_ms(run) + STALL_MS) * ENV_SIM_MS);
            run->lost_ms += STALL_MS;
        }
    }
}

static void timers_survive_constant_leader_changes(void **state)
{
    struct run run = begin(2);

    (void)state;

    while (now_ms(&run) < 410000) {
        pass(&run, 4000 + sim_plane_chance(run.plane, 10000));
        stall_leader(&run);
    }
    assert_in_range(run.changes, 20, 200);
    for (size_t i = 0; i < TIMERS; i++) {
        assert_string_equal(
            run.started_ms[i] != 0 && run.has_ended[i] == (timers[i].duration_s != 0)
                ? ""
                : timers[i].name,
            "");
    }
    sim_plane_destroy(&run.plane);
}

/* Run for one step, and stall the leader every four seconds. */
static void step_with_stalls(struct run *run)
{
    pass(run, STEP_MS);
    if (now_ms(run) / STEP_MS % 16 == 0) {
        stall_leader(run);
    }
}

/* The first object of this kind that contains `text`, or NULL. */
static const struct object *find(const struct view *view, int kind, const char *text)
{
    const struct object *object;
    struct view_list list;

    lookup_list_all(&list, view, kind);
    do {
        object = view_list_next(&list);
    } while (object != NULL && memmem(object_body(object).base, object_body(object).size, text,
                                   strlen(text)) == NULL);
    return object;
}

static bool has(const struct run *run, int kind, const char *text)
{
    AUTO(view_release) struct view *view = sim_plane_view(run->plane);

    return find(view, kind, text) != NULL;
}

static void create(struct run *run, int kind, const char *yaml)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    AUTO(view_release) struct view *view = sim_plane_view(run->plane);
    struct decision decision = {.kind = DECISION_CREATE, .schema = builtin_kind(kind)};

    assert_int_equal(doc_yaml_decode(bytes_of_string(yaml), &arena, &decision.doc, NULL), ERR_OK);
    sim_plane_propose(run->plane, COMMAND_OBJECTS, view, &decision, &arena);
    pass(run, 1000);
}

/* Delete the pod with `text`, or the claimRef of the volume with it. A controller must bring `text`
 * back after `delay_ms`. */
static void check_delay(struct run *run, int kind, const char *text, uint64_t delay_ms)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    AUTO(view_release) struct view *view = sim_plane_view(run->plane);
    struct decision decision = {
        .kind = kind == KIND_POD ? DECISION_DELETE : DECISION_UPDATE, .schema = builtin_kind(kind)};
    const struct object *object = find(view, kind, text);
    const uint64_t start_ms = now_ms(run), lost_ms = run->lost_ms, changes = run->changes;
    struct tree tree = {.arena = &arena};

    assert_non_null(object);
    assert_int_equal(
        object_doc_of(object, decision.schema, OBJECT_DOC_TYPED, &arena, &decision.doc), ERR_OK);
    if (kind != KIND_POD) {
        struct doc spec = *tree_at(&decision.doc, "spec");

        tree_set(&tree, &spec, "claimRef", (struct doc){0});
        tree_set(&tree, &decision.doc, "spec", spec);
    }
    sim_plane_propose(run->plane, COMMAND_OBJECTS, view, &decision, &arena);
    pass(run, 1500);
    while (!has(run, kind, text) && now_ms(run) < start_ms + 3 * delay_ms) {
        step_with_stalls(run);
    }
    assert_in_range(
        now_ms(run) - start_ms, delay_ms - 1000, delay_ms + run->lost_ms - lost_ms + SLACK_MS);
    assert_in_range(run->changes - changes, 2, 20);
}

static void short_delays_survive_constant_leader_changes(void **state)
{
    struct run run = begin(3);

    (void)state;
    pass(&run, 5000);
    create(&run, KIND_PERSISTENT_VOLUME, "{metadata: {name: local}, spec: " VOLUME "}");
    create(&run, KIND_PERSISTENT_VOLUME_CLAIM,
        "{metadata: {name: claim, namespace: default}, spec: {accessModes: [ReadWriteOnce], "
        "volumeName: local, storageClassName: '', resources: {requests: {storage: 1Gi}}}}");
    check_delay(&run, KIND_PERSISTENT_VOLUME, "PersistentVolumeClaim", 15000);
    pass(&run, 3000);
    create(&run, KIND_JOB,
        "{metadata: {name: job, namespace: default}, spec: {template: {spec: {restartPolicy: "
        "Never, containers: [{name: worker, image: i}]}}}}");
    check_delay(&run, KIND_POD, "worker", 10000);
    sim_plane_destroy(&run.plane);
}

static void set_partitioned(struct sim_plane *plane, bool is_cut)
{
    for (size_t i = 0; i < SIM_PLANE_SERVERS; i++) {
        for (size_t j = 1; j < SIM_PLANE_SERVERS; j++) {
            env_sim_set_cut(plane->sim, plane->servers[i]->host,
                plane->servers[(i + j) % SIM_PLANE_SERVERS]->host, is_cut);
        }
    }
}

static void an_outage_gives_nodes_their_full_time(void **state)
{
    struct run run = begin(1);

    (void)state;
    run.lost_ms = 100000;
    pass(&run, 30000);
    set_partitioned(run.plane, true);
    pass(&run, 60000);
    set_partitioned(run.plane, false);
    pass(&run, 38000);
    assert_false(run.has_ended[DEAD]);
    pass(&run, 12000);
    assert_true(run.has_ended[DEAD]);
    sim_plane_destroy(&run.plane);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(timers_survive_constant_leader_changes),
        cmocka_unit_test(short_delays_survive_constant_leader_changes),
        cmocka_unit_test(an_outage_gives_nodes_their_full_time)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
