/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How the controller manager scales with its threads. All controllers run on a state without the
 * log, while many Deployments roll out at once until every pod has a node.
 *
 * "pods/s" counts the time of the controller manager alone: delivering changes, reconciling and
 * recording Events. A server applies the commands on another thread.
 *
 * Measured figures are wall time with real threads, for 1, 2 and as many more as there are CPUs.
 * For a simulated figure, the controller manager forms its batches for that many threads, but one
 * thread runs them. Each job's CPU time is then assigned to the simulated thread that is free
 * first, and the CPU time outside the batches is added. This ignores contention for caches and
 * memory. The simulated figures for 1 and 2 threads show how close the simulation is.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_yaml.h"
#include "base/env_posix.h"
#include "controllers/crew_mail.h"
#include "controllers/decision.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "state/level.h"
#include "state/state.h"
#include "support/report.h"

enum {
    SALT_SIZE = 16,
    NODES = 100,
    ARENA_MAX = 16 << 20,
    RUNS = 3,
    NAME_SIZE = 32,
    YAML_SIZE = 1024
};

static const uint64_t now_ms = 1800000000000;
static const double wake_up_s = 50e-6; /* Assumed delay of a simulated thread in each batch. */

struct workload {
    const char *name;
    uint32_t deployments, replicas;
};

/* A command that waits to be applied. */
struct pending {
    struct list link;
    struct crew_proposal *proposal;
    bool has_origin;
    size_t size;
    uint8_t body[];
};

struct bench {
    struct env *env;
    struct env_pool *pool; /* NULL: the threads are simulated. */
    uint32_t threads;
    struct state *state;
    struct change_list changes;
    struct crew *crew;
    struct crew_mail mail;
    struct list pending;
    double batches_s;   /* CPU time of the batches of a simulation, */
    double simulated_s; /* and how long they would take. */
};

static double cpu_s(void)
{
    struct timespec now;

    CHECK(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now) == 0);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* -- What the controller manager calls --------------------------------------------------------- */

static enum err propose(
    void *data, struct crew_proposal *proposal, const struct crew_origin *origin, struct bytes body)
{
    struct pending *pending = malloc(sizeof *pending + body.size);

    CHECK(pending != NULL);
    *pending =
        (struct pending){.proposal = proposal, .has_origin = origin->has_look, .size = body.size};
    memcpy(pending->body, body.base, body.size);
    list_push_back(&((struct bench *)data)->pending, &pending->link);
    return ERR_OK;
}

static struct view *newest_view(void *data)
{
    return state_view(((struct bench *)data)->state);
}

static uint64_t fixed_time(void *data)
{
    (void)data;
    return now_ms;
}

static void fill_random(void *data, void *base, size_t size)
{
    env_random(((struct bench *)data)->env, base, size);
}

static void on_failed(
    void *data, const struct reactor *reactor, struct bytes key, const char *what, enum err err)
{
    (void)data;
    (void)key;
    (void)fprintf(stderr, "%s: %s failed: %s\n", reactor->name, what, err_text(err));
    abort();
}

static void simulate_batch(struct bench *bench, uint32_t count, env_pool_fn run, void *data)
{
    double free_s[ENV_POOL_THREADS_MAX] = {0}, end_s = 0, before_s = cpu_s();

    for (uint32_t thread = 1; thread < bench->threads; thread++) {
        free_s[thread] = wake_up_s;
    }
    for (uint32_t index = 0; index < count; index++) {
        uint32_t first = 0;
        double after_s;

        for (uint32_t thread = 1; thread < bench->threads; thread++) {
            first = free_s[thread] < free_s[first] ? thread : first;
        }
        run(data, index, first);
        after_s = cpu_s();
        free_s[first] += after_s - before_s;
        bench->batches_s += after_s - before_s;
        before_s = after_s;
        end_s = free_s[first] > end_s ? free_s[first] : end_s;
    }
    bench->simulated_s += end_s;
}

static void run_parallel(void *data, uint32_t count, env_pool_fn run, void *run_data)
{
    struct bench *bench = data;

    if (bench->pool != NULL) {
        env_pool_run(bench->pool, count, run, run_data);
    } else {
        simulate_batch(bench, count, run, run_data);
    }
}

static const struct crew_ops ops = {.propose = propose,
    .view = newest_view,
    .now = fixed_time,
    .random = fill_random,
    .on_failed = on_failed,
    .run_parallel = run_parallel};

/* -- The cluster ------------------------------------------------------------------------------- */

static enum err apply(struct bench *bench, struct bytes operations, bool has_origin)
{
    struct view_stat stat = state_stat(bench->state);
    struct state_entry entry = {.index = stat.index + 1,
        .first_revision = stat.revision + 1,
        .body = operations,
        .has_origin = has_origin};
    uint32_t failed;
    enum err err;

    CHECK(command_operation_count(operations, &entry.operations) == ERR_OK);
    err = state_apply(bench->state, &entry, &bench->changes, &failed);
    crew_mail_applied(&bench->mail, &bench->changes, entry.index);
    change_list_clear(&bench->changes);
    return err;
}

/* At this level commands carry guards and origins, as in a real cluster. */
static void raise_level(struct bench *bench)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {1};
    AUTO(buffer_deinit) struct buffer level = {.size_max = ARENA_MAX};
    AUTO(buffer_deinit) struct buffer command = {.size_max = ARENA_MAX};
    struct level_record newest = {.version = bytes_of_string("bench"), .level = LEVEL_NEWEST};

    CHECK(level_encode(&newest, &level) == ERR_OK);
    CHECK(command_encode(&(struct operation){.kind = OPERATION_PUT,
                             .key = object_key_of(LEVEL_GROUP, LEVEL_RESOURCE, "", LEVEL_CLUSTER),
                             .uid = uid,
                             .payload = buffer_bytes(&level)},
              1, &command) == ERR_OK);
    CHECK(apply(bench, buffer_bytes(&command), false) == ERR_OK);
}

__attribute__((format(printf, 3, 4))) static void create(
    struct bench *bench, enum builtin kind, const char *format, ...)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    AUTO(buffer_deinit) struct buffer body = {.size_max = ARENA_MAX};
    AUTO(view_release) struct view *view = state_view(bench->state);
    const struct writing_source source = {.view = view,
        .now_ms = now_ms,
        .on_chance_wanted = fill_random,
        .data = bench,
        .arena = &arena};
    struct decision decision = {.kind = DECISION_CREATE, .schema = builtin_kind(kind)};
    va_list arguments;
    char yaml[YAML_SIZE];

    va_start(arguments, format);
    CHECK(vsnprintf(yaml, sizeof yaml, format, arguments) < YAML_SIZE);
    va_end(arguments);
    CHECK(doc_yaml_decode(bytes_of_string(yaml), &arena, &decision.doc, NULL) == ERR_OK);
    CHECK(decision_encode(&source, &decision, 1, &body, NULL) == ERR_OK);
    CHECK(apply(bench, buffer_rest(&body, SALT_SIZE, SIZE_MAX), false) == ERR_OK);
}

static void create_deployment(struct bench *bench, uint32_t number, uint32_t replicas)
{
    create(bench, KIND_DEPLOYMENT,
        "{metadata: {name: web-%u, namespace: team-%u}, spec: {replicas: %u, selector: "
        "{matchLabels: {app: web-%u}}, template: {metadata: {labels: {app: web-%u}}, spec: "
        "{containers: [{name: app, image: 'registry.example/web:1', ports: [{containerPort: "
        "8080}], env: [{name: A, value: a}, {name: B, value: b}], resources: {requests: {cpu: "
        "10m, memory: 64Mi}}, readinessProbe: {httpGet: {path: /ready, port: 8080}}}]}}}}",
        number, number / 10, replicas, number, number);
}

/* Run until no controller has work left. Returns the seconds that the controller manager took. */
static double settle(struct bench *bench)
{
    double (*clock_s)(void) = bench->pool != NULL ? report_now_s : cpu_s;
    double used_s = 0;
    uint64_t next_ms = now_ms;

    bench->batches_s = bench->simulated_s = 0;
    while (next_ms <= now_ms + 1 || !crew_mail_is_empty(&bench->mail)) {
        double begin_s = clock_s();
        struct list *link;

        crew_mail_deliver(&bench->mail, bench->crew);
        next_ms = crew_turn(bench->crew, now_ms);
        used_s += clock_s() - begin_s;
        while ((link = list_pop_front(&bench->pending)) != NULL) {
            struct pending *pending = LIST_ITEM(link, struct pending, link);
            enum err err =
                apply(bench, bytes_of(pending->body + SALT_SIZE, pending->size - SALT_SIZE),
                    pending->has_origin);

            crew_mail_answered(
                &bench->mail, pending->proposal, err, true, state_stat(bench->state).index, now_ms);
            free(pending);
        }
    }
    return used_s - bench->batches_s + bench->simulated_s;
}

static uint32_t count_bound_pods(const struct bench *bench)
{
    AUTO(view_release) struct view *view = state_view(bench->state);
    uint32_t count = 0;

    for (uint32_t i = 0; i < NODES; i++) {
        char node[NAME_SIZE];
        struct index_walk walk;

        (void)snprintf(node, sizeof node, "node-%u", i);
        view_find(&walk, view, INDEX_BY_NODE, bytes_of_string(node));
        while (index_walk_next(&walk) != NULL) {
            count++;
        }
    }
    return count;
}

/* Returns pods per second. Without a pool, `threads` are simulated. */
static double roll_out(
    struct env *env, const struct workload *workload, uint32_t threads, struct env_pool *pool)
{
    struct bench bench = {.env = env, .pool = pool, .threads = threads, .state = state_create()};
    uint32_t count, pods = workload->deployments * workload->replicas;
    const struct reactor *const *reactors = roster_reactors(&count);
    double used_s;

    list_init(&bench.pending);
    crew_mail_init(&bench.mail);
    CHECK(crew_create(reactors, count, &ops, &bench, &bench.crew) == ERR_OK);
    CHECK(crew_set_threads(bench.crew, threads) == ERR_OK);
    raise_level(&bench);
    create(&bench, KIND_NAMESPACE, "{metadata: {name: default}}");
    for (uint32_t i = 0; i < workload->deployments; i += 10) {
        create(&bench, KIND_NAMESPACE, "{metadata: {name: team-%u}}", i / 10);
    }
    for (uint32_t i = 0; i < NODES; i++) {
        create(&bench, KIND_NODE,
            "{metadata: {name: node-%u}, status: {allocatable: {cpu: '64', memory: 256Gi, pods: "
            "'110'}, conditions: [{type: Ready, status: 'True'}]}}",
            i);
    }
    crew_mail_begin(&bench.mail);
    (void)settle(&bench);
    for (uint32_t i = 0; i < workload->deployments; i++) {
        create_deployment(&bench, i, workload->replicas);
    }
    used_s = settle(&bench);
    CHECK(count_bound_pods(&bench) == pods);
    crew_destroy(&bench.crew);
    change_list_deinit(&bench.changes);
    state_destroy(&bench.state);
    return pods / used_s;
}

/* -- The report -------------------------------------------------------------------------------- */

static void run_workload(
    struct env *env, struct report *report, const struct workload *workload, uint32_t cpus)
{
    static const struct {
        const char *measured, *simulated;
    } metrics[] = {{"1 thread, measured", "1 thread, simulated"},
        {"2 threads, measured", "2 threads, simulated"},
        {"4 threads, measured", "4 threads, simulated"},
        {"8 threads, measured", "8 threads, simulated"},
        {"16 threads, measured", "16 threads, simulated"}};

    for (uint32_t i = 0; i < sizeof metrics / sizeof metrics[0]; i++) {
        AUTO(env_pool_destroy) struct env_pool *pool = NULL;
        uint32_t threads = 1U << i;

        if (threads <= cpus) {
            CHECK(env_pool_create(env, "reactors", threads, &pool) == ERR_OK);
            report_add(report, workload->name, metrics[i].measured, "pods/s",
                roll_out(env, workload, threads, pool));
        }
        report_add(report, workload->name, metrics[i].simulated, "pods/s",
            roll_out(env, workload, threads, NULL));
    }
}

static uint32_t count_cpus(struct env *env)
{
    AUTO(env_pool_destroy) struct env_pool *pool = NULL;

    CHECK(env_pool_create(env, "reactors", 0, &pool) == ERR_OK);
    return env_pool_threads(pool);
}

int main(int argc, char **argv)
{
    static const struct workload workloads[] = {
        {"1,000 Deployments of 3 pods", 1000, 3}, {"100 Deployments of 50 pods", 100, 50}};
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(report_destroy) struct report *report = NULL;
    struct report_options options;
    struct error error;
    enum err err = report_options_parse(&options, argc, argv, &error);

    if (err == ERR_OK) {
        CHECK(env_posix_create(&env) == ERR_OK);
        report = report_create("controllers", options.path);
        for (int run = 0; run < (options.is_quick ? 1 : RUNS); run++) {
            for (size_t i = 0; i < sizeof workloads / sizeof workloads[0]; i++) {
                run_workload(env, report, &workloads[i], count_cpus(env));
            }
        }
        err = report_finish(report, &error);
    }
    if (err != ERR_OK) {
        (void)fprintf(stderr, "bench_controllers: %s\n", error.text);
        return EXIT_FAILURE;
    }
    return EXIT_SUCCESS;
}
