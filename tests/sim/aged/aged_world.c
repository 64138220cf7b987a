/* SPDX-License-Identifier: Apache-2.0 */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "sim/aged/aged.h"

#include <openssl/rand.h>
#include <stdio.h>

#include "base/trace.h"
#include "support/real_files.h"

static struct env *disk;
static struct env_sim *simulation;

/* The size of a signature depends on its nonce, and would change the order of events. */
static int draw_bytes(unsigned char *out, int size)
{
    for (int i = 0; i < size; i++) {
        out[i] = (unsigned char)env_sim_random(simulation, 256);
    }
    return 1;
}

static void on_trace(void *data, enum trace_level level, const char *line)
{
    (void)level;
    printf("[%8.3f] %s\n", (double)env_sim_now_ns(data) / 1e9, line);
}

void aged_open(struct aged *aged, uint64_t seed, bool is_verbose)
{
    static const RAND_METHOD seeded = {.bytes = draw_bytes, .pseudorand = draw_bytes};
    struct server_rig *rig = &aged->rig;

    memset(aged, 0, sizeof *aged);
    assert_int_equal(env_posix_create(&disk), ERR_OK);
    assert_int_equal(env_sim_create(seed, &rig->sim), ERR_OK);
    simulation = rig->sim;
    RAND_set_rand_method(&seeded);
    trace_set_sink(on_trace, rig->sim);
    trace_set_level(is_verbose ? TRACE_INFO : TRACE_ERROR);
    aged->admin = env_sim_host_create(rig->sim, "admin");
    rig->world.env = real_files_use(env_sim_host_env(aged->admin), disk);
    for (int i = 0; i < AGED_SERVERS; i++) {
        const char name[] = {(char)('a' + i), '\0'};

        aged->hosts[i] = env_sim_host_create(rig->sim, name);
        rig->places[i].env = real_files_use(env_sim_host_env(aged->hosts[i]), disk);
        snprintf(rig->places[i].listen, sizeof rig->places[i].listen, "%s:7000", name);
    }
    snprintf(rig->dir, sizeof rig->dir, "/dev/shm/reckon-aged-XXXXXX");
    server_rig_form(rig, AGED_SERVERS);
}

void aged_close(struct aged *aged)
{
    server_rig_dissolve(&aged->rig);
    trace_set_sink(NULL, NULL);
    RAND_set_rand_method(NULL);
    env_sim_destroy(&aged->rig.sim);
    env_posix_destroy(&disk);
}

void aged_run(struct aged *aged, uint64_t seconds)
{
    env_sim_run_until(aged->rig.sim, env_sim_now_ns(aged->rig.sim) + seconds * ENV_SIM_SECOND);
}

void aged_skip(struct aged *aged, uint64_t duration_ms)
{
    const uint64_t end_ns = env_sim_now_ns(aged->rig.sim) + duration_ms * ENV_SIM_MS;

    env_sim_host_pause(aged->admin, end_ns);
    for (int i = 0; i < AGED_SERVERS; i++) {
        env_sim_host_pause(aged->hosts[i], end_ns);
    }
    env_sim_run_until(aged->rig.sim, end_ns);
}

void aged_restart(struct aged *aged, int place)
{
    server_rig_stop(&aged->rig, place);
    aged->rig.places[place].serving = 0;
    server_rig_start(&aged->rig, place, NULL);
    server_rig_run_until(&aged->rig, &aged->rig.places[place].serving, 1);
    aged_run(aged, 2);
}

unsigned aged_random(struct aged *aged, unsigned bound)
{
    return (unsigned)env_sim_random(aged->rig.sim, bound);
}

void aged_fill_disk(const struct env *env)
{
    real_files_fill(env);
}

struct call {
    struct past_job job;
    aged_log_fn fn;
    void *data;
    enum err result;
    int done;
};

static enum err run_call(struct past_job *job, const struct past_log *log)
{
    struct call *call = LIST_ITEM(job, struct call, job);

    return call->fn(log, call->data);
}

static void on_called(struct past_job *job, enum err result)
{
    struct call *call = LIST_ITEM(job, struct call, job);

    call->result = result;
    call->done = 1;
}

enum err aged_with_log(struct aged *aged, int place, aged_log_fn fn, void *data)
{
    struct call call = {.job = {.run = run_call, .on_done = on_called}, .fn = fn, .data = data};

    assert_string_equal(aged->rig.places[place].error.text, "");
    assert_int_equal(
        past_host_submit(aged->rig.places[place].server->record.past_read, &call.job), ERR_OK);
    server_rig_run_until(&aged->rig, &call.done, 1);
    return call.result;
}
