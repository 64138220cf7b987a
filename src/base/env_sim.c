/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_sim.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/env_sim_disk.h"
#include "base/env_sim_impl.h"

/* 2026-01-01T00:00:00Z, when every simulation begins. */
#define WALL_START_MS UINT64_C(1767225600000)
/* A monotonic clock has no known origin. */
#define CLOCK_START_NS (1000 * ENV_SIM_SECOND)

enum { PORT_FIRST = 32768, TIMER_MIN_NS = 1000 };

struct env_timer {
    struct env_handle handle;
    struct boot *boot;
    struct happening happening;
    uint64_t id;
    uint64_t repeat_ms;
    env_timer_fn on_expired;
    void *data;
};

struct env_turn {
    struct env_handle handle;
    struct boot *boot;
    env_turn_fn on_turn_ended;
    void *data;
    struct list link; /* In boot.turns. */
};

void *env_sim_alloc(size_t size)
{
    void *base = calloc(1, size);

    CHECK(base != NULL);
    return base;
}

/* -- Chance and the hash --------------------------------------------------------------------- */

/* splitmix64: spreads a seed over the state of a better generator (Steele, Lea, Flood 2014). */
static uint64_t split_mix(uint64_t *state)
{
    uint64_t z = *state += UINT64_C(0x9e3779b97f4a7c15);

    z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
    return z ^ (z >> 31);
}

static uint64_t rotate(uint64_t value, int bits)
{
    return value << bits | value >> (64 - bits);
}

/* xoshiro256** (Blackman, Vigna 2018). */
static uint64_t roll(struct env_sim *sim)
{
    uint64_t *s = sim->dice;
    uint64_t result = rotate(s[1] * 5, 7) * 9;
    uint64_t t = s[1] << 17;

    s[2] ^= s[0];
    s[3] ^= s[1];
    s[1] ^= s[2];
    s[0] ^= s[3];
    s[2] ^= t;
    s[3] = rotate(s[3], 45);
    return result;
}

/* The bias of a remainder is below 2^-32 for the bounds in use. */
uint64_t env_sim_random(struct env_sim *sim, uint64_t bound)
{
    CHECK(bound > 0);
    return roll(sim) % bound;
}

uint64_t env_sim_between(struct env_sim *sim, uint64_t min, uint64_t max)
{
    return max <= min ? min : min + env_sim_random(sim, max - min + 1);
}

bool env_sim_chance(struct env_sim *sim, uint32_t per_million)
{
    return per_million != 0 && env_sim_random(sim, 1000000) < per_million;
}

uint64_t env_sim_id(struct env_sim *sim)
{
    return ++sim->ids;
}

static uint64_t mix(uint64_t hash, uint64_t value)
{
    uint64_t state = hash ^ rotate(value, 29) ^ (value * UINT64_C(0xd6e8feb86659fd93));

    return split_mix(&state);
}

uint64_t env_sim_sum(struct bytes bytes)
{
    uint64_t sum = bytes.size;
    size_t i = 0;

    for (; i + 8 <= bytes.size; i += 8) {
        sum = (sum ^ bytes_get_u64(bytes.base + i)) * UINT64_C(0x9e3779b97f4a7c15);
        sum ^= sum >> 29;
    }
    for (; i < bytes.size; i++) {
        sum = (sum ^ bytes.base[i]) * UINT64_C(0x100000001b3);
    }
    return sum;
}

void env_sim_fold(
    struct env_sim *sim, enum note note, const struct boot *boot, uint64_t id, uint64_t value)
{
    sim->hash = mix(sim->hash, (uint64_t)note << 32 | (boot == NULL ? 0 : boot->host->index + 1));
    sim->hash = mix(sim->hash, sim->now_ns);
    sim->hash = mix(sim->hash, id);
    sim->hash = mix(sim->hash, value);
}

uint64_t env_sim_hash(const struct env_sim *sim)
{
    return sim->hash;
}

void env_sim_note(struct env_sim *sim, uint64_t value)
{
    env_sim_fold(sim, NOTE_HARNESS, NULL, 0, value);
}

/* -- The queue of happenings: a binary heap ------------------------------------------------------
 */

static bool is_before(const struct happening *a, const struct happening *b)
{
    if (a->at != b->at) {
        return a->at < b->at;
    }
    return a->tie != b->tie ? a->tie < b->tie : a->sequence < b->sequence;
}

static void put(struct env_sim *sim, size_t place, struct happening *happening)
{
    sim->heap[place] = happening;
    happening->place = place + 1;
}

/* Bring `happening` to where it belongs, beginning at the free `place`. */
static void settle(struct env_sim *sim, size_t place, struct happening *happening)
{
    while (place > 0 && is_before(happening, sim->heap[(place - 1) / 2])) {
        put(sim, place, sim->heap[(place - 1) / 2]);
        place = (place - 1) / 2;
    }
    for (size_t child = 2 * place + 1; child < sim->heap_count; child = 2 * place + 1) {
        if (child + 1 < sim->heap_count && is_before(sim->heap[child + 1], sim->heap[child])) {
            child++;
        }
        if (!is_before(sim->heap[child], happening)) {
            break;
        }
        put(sim, place, sim->heap[child]);
        place = child;
    }
    put(sim, place, happening);
}

static void insert(struct env_sim *sim, struct happening *happening)
{
    if (sim->heap_count == sim->heap_capacity) {
        sim->heap_capacity = sim->heap_capacity == 0 ? 256 : 2 * sim->heap_capacity;
        sim->heap = realloc(sim->heap, sim->heap_capacity * sizeof(struct happening *));
        CHECK(sim->heap != NULL);
    }
    sim->heap_count++;
    settle(sim, sim->heap_count - 1, happening);
}

void env_sim_schedule(struct env_sim *sim, struct happening *happening, uint64_t at)
{
    CHECK(happening->run != NULL);
    env_sim_cancel(sim, happening);
    happening->at = at < sim->now_ns ? sim->now_ns : at;
    happening->tie = roll(sim);
    happening->sequence = ++sim->sequence;
    insert(sim, happening);
}

void env_sim_cancel(struct env_sim *sim, struct happening *happening)
{
    size_t place = happening->place;
    struct happening *last;

    if (place == 0) {
        return;
    }
    happening->place = 0;
    last = sim->heap[--sim->heap_count];
    if (last != happening) {
        settle(sim, place - 1, last);
    }
}

/* Take out every happening of `boot`. */
static void cancel_boot(struct env_sim *sim, const struct boot *boot)
{
    for (size_t i = sim->heap_count; i > 0; i--) {
        /* Removal moves others about: look at each place until it holds none of them. */
        while (i <= sim->heap_count && sim->heap[i - 1]->boot == boot) {
            env_sim_cancel(sim, sim->heap[i - 1]);
        }
    }
    for (size_t i = 0; i < sim->heap_count; i++) {
        CHECK(sim->heap[i]->boot != boot);
    }
}

/* -- Clocks ---------------------------------------------------------------------------------- */

static uint64_t local_ns(const struct env_sim_host *host)
{
    unsigned __int128 passed = host->sim->now_ns - host->clock_from_ns;

    passed = passed * (unsigned)(1000000 + host->drift) / 1000000;
    return host->clock_base_ns + (uint64_t)passed;
}

/* The first moment of the simulation at which the local clock shows `local` or more. */
static uint64_t when_local_ns(const struct env_sim_host *host, uint64_t local)
{
    unsigned rate = (unsigned)(1000000 + host->drift);
    unsigned __int128 passed;

    if (local <= host->clock_base_ns) {
        return host->sim->now_ns;
    }
    passed = local - host->clock_base_ns;
    passed = (passed * 1000000 + rate - 1) / rate;
    return host->clock_from_ns + (uint64_t)passed;
}

static uint64_t now_ns(struct env *env)
{
    return local_ns(env_sim_boot(env)->host);
}

static uint64_t wall_ms(struct env *env)
{
    struct env_sim_host *host = env_sim_boot(env)->host;

    return WALL_START_MS + (local_ns(host) - CLOCK_START_NS) / ENV_SIM_MS +
           (uint64_t)host->wall_offset_ms;
}

static void fill_random(struct env *env, void *base, size_t size)
{
    struct env_sim *sim = env_sim_boot(env)->sim;
    uint8_t *at = base;

    for (size_t i = 0; i < size; i++) {
        at[i] = (uint8_t)(roll(sim) >> 32);
    }
}

void env_sim_host_jump_wall(struct env_sim_host *host, int64_t by_ms)
{
    host->wall_offset_ms += by_ms;
}

void env_sim_host_set_drift(struct env_sim_host *host, int32_t parts_per_million)
{
    CHECK(parts_per_million > -1000000);
    host->clock_base_ns = local_ns(host);
    host->clock_from_ns = host->sim->now_ns;
    host->drift = parts_per_million;
}

/* -- Timers ---------------------------------------------------------------------------------- */

/* Never at once: a timer that restarts itself without delay must not stop the clock. */
static void schedule_at(struct env_timer *timer, uint64_t due_ns)
{
    struct env_sim_host *host = timer->boot->host;
    uint64_t at = when_local_ns(host, due_ns);

    if (at < host->sim->now_ns + TIMER_MIN_NS) {
        at = host->sim->now_ns + TIMER_MIN_NS;
    }
    env_sim_schedule(host->sim, &timer->happening, at);
}

static void schedule_timer(struct env_timer *timer, uint64_t delay_ms)
{
    uint64_t due_ms = local_ns(timer->boot->host) / ENV_SIM_MS + delay_ms;

    CHECK(due_ms < UINT64_MAX / ENV_SIM_MS);
    schedule_at(timer, due_ms * ENV_SIM_MS);
}

static void on_timer_due(struct happening *happening)
{
    struct env_timer *timer = LIST_ITEM(happening, struct env_timer, happening);

    env_sim_fold(timer->boot->sim, NOTE_TIMER, timer->boot, timer->id, 0);
    if (timer->repeat_ms != 0) {
        schedule_timer(timer, timer->repeat_ms);
    }
    timer->on_expired(timer->data);
}

static enum err create_timer(
    struct env *env, env_timer_fn on_expired, void *data, struct env_timer **out_timer)
{
    struct boot *boot = env_sim_boot(env);
    struct env_timer *timer = calloc(1, sizeof *timer);

    if (timer == NULL) {
        return ERR_NO_MEMORY;
    }
    timer->handle.ops = &env_sim_ops;
    timer->boot = boot;
    timer->happening.boot = boot;
    timer->happening.run = on_timer_due;
    timer->id = env_sim_id(boot->sim);
    timer->on_expired = on_expired;
    timer->data = data;
    boot->handles_count++;
    *out_timer = timer;
    return ERR_OK;
}

static void timer_start(struct env_timer *timer, uint64_t delay_ms, uint64_t repeat_ms)
{
    if (timer->boot->is_dead) {
        return;
    }
    timer->repeat_ms = repeat_ms;
    schedule_timer(timer, delay_ms);
}

static void timer_start_us(struct env_timer *timer, uint64_t delay_us)
{
    if (timer->boot->is_dead) {
        return;
    }
    timer->repeat_ms = 0;
    schedule_at(timer, local_ns(timer->boot->host) + delay_us * 1000);
}

static void timer_stop(struct env_timer *timer)
{
    env_sim_cancel(timer->boot->sim, &timer->happening);
}

static void timer_destroy(struct env_timer *timer)
{
    env_sim_cancel(timer->boot->sim, &timer->happening);
    timer->boot->handles_count--;
    free(timer);
}

/* -- Turns and posts ------------------------------------------------------------------------- */

static enum err turn_create(
    struct env *env, env_turn_fn on_turn_ended, void *data, struct env_turn **out_turn)
{
    struct boot *boot = env_sim_boot(env);
    struct env_turn *turn = calloc(1, sizeof *turn);

    if (turn == NULL) {
        return ERR_NO_MEMORY;
    }
    turn->handle.ops = &env_sim_ops;
    turn->boot = boot;
    turn->on_turn_ended = on_turn_ended;
    turn->data = data;
    list_push_back(&boot->turns, &turn->link);
    boot->handles_count++;
    *out_turn = turn;
    return ERR_OK;
}

static struct env_turn *turn_at(struct boot *boot, struct list *link)
{
    return link == &boot->turns ? NULL : LIST_ITEM(link, struct env_turn, link);
}

static void turn_destroy(struct env_turn *turn)
{
    struct boot *boot = turn->boot;

    if (boot->turn_next == turn) {
        boot->turn_next = turn_at(boot, turn->link.next);
    }
    list_remove(&turn->link);
    boot->handles_count--;
    free(turn);
}

static void end_turn(struct boot *boot)
{
    boot->has_happened = false;
    for (struct env_turn *turn = turn_at(boot, boot->turns.next); turn != NULL && !boot->is_dead;
         turn = boot->turn_next) {
        boot->turn_next = turn_at(boot, turn->link.next);
        turn->on_turn_ended(turn->data);
    }
    boot->turn_next = NULL;
}

static void post(struct env *env, struct env_job *job)
{
    struct boot *boot = env_sim_boot(env);

    if (boot->is_dead) {
        return;
    }
    list_push_back(&boot->posted, &job->link);
    if (boot->posting.place == 0) {
        env_sim_schedule(boot->sim, &boot->posting, boot->sim->now_ns);
    }
}

static void on_posted(struct happening *happening)
{
    struct boot *boot = LIST_ITEM(happening, struct boot, posting);
    struct env_job *job = LIST_ITEM(list_pop_front(&boot->posted), struct env_job, link);

    if (!list_is_empty(&boot->posted)) {
        env_sim_schedule(boot->sim, &boot->posting, boot->sim->now_ns);
    }
    env_sim_fold(boot->sim, NOTE_POSTED, boot, 0, 0);
    job->on_done(job);
}

/* -- Running --------------------------------------------------------------------------------- */

/* Whether the turn that `boot` is in goes on with the next happening. */
static bool is_turn_going_on(struct env_sim *sim, const struct boot *boot)
{
    return sim->heap_count > 0 && sim->heap[0]->at == sim->now_ns && sim->heap[0]->boot == boot &&
           boot->host->paused_until_ns <= sim->now_ns && env_sim_random(sim, 2) == 0;
}

bool env_sim_step(struct env_sim *sim)
{
    struct happening *happening;
    struct boot *boot;

    if (sim->heap_count == 0) {
        return false;
    }
    happening = sim->heap[0];
    boot = happening->boot;
    CHECK(happening->at >= sim->now_ns);
    CHECK(boot == NULL || !boot->is_dead);
    sim->now_ns = happening->at;
    if (boot != NULL && boot->host->paused_until_ns > sim->now_ns) {
        env_sim_schedule(sim, happening, boot->host->paused_until_ns);
        return true;
    }
    env_sim_cancel(sim, happening);
    if (boot != NULL) {
        boot->has_happened = true;
    }
    happening->run(happening);
    if (boot != NULL && !boot->is_dead && !is_turn_going_on(sim, boot)) {
        end_turn(boot);
    }
    return true;
}

void env_sim_run_until(struct env_sim *sim, uint64_t time_ns)
{
    while (sim->heap_count > 0 && sim->heap[0]->at <= time_ns) {
        env_sim_step(sim);
    }
    if (sim->now_ns < time_ns) {
        sim->now_ns = time_ns;
    }
}

uint64_t env_sim_now_ns(const struct env_sim *sim)
{
    return sim->now_ns;
}

/* -- Machines -------------------------------------------------------------------------------- */

static struct boot *start_boot(struct env_sim_host *host)
{
    struct boot *boot = env_sim_alloc(sizeof *boot);

    boot->env.ops = &env_sim_ops;
    boot->sim = host->sim;
    boot->host = host;
    list_init(&boot->turns);
    list_init(&boot->listeners);
    list_init(&boot->streams);
    list_init(&boot->sockets);
    list_init(&boot->files);
    list_init(&boot->posted);
    list_init(&boot->answers);
    boot->posting = (struct happening){.boot = boot, .run = on_posted};
    boot->answering = (struct happening){.boot = boot, .run = env_sim_answer_writes};
    list_push_back(&host->boots, &boot->link);
    host->boot = boot;
    host->has_power = true;
    return boot;
}

struct env_sim_host *env_sim_host_create(struct env_sim *sim, const char *name)
{
    struct env_sim_host *host = env_sim_alloc(sizeof *host);

    CHECK(sim->hosts_count < ENV_SIM_HOSTS_MAX);
    for (size_t i = 0; i < sim->hosts_count; i++) {
        CHECK(strcmp(sim->hosts[i]->name, name) != 0);
    }
    host->sim = sim;
    host->index = sim->hosts_count;
    host->name = strdup(name);
    CHECK(host->name != NULL);
    host->clock_base_ns = CLOCK_START_NS;
    host->clock_from_ns = sim->now_ns;
    host->port_next = PORT_FIRST;
    host->disk = env_sim_disk_create();
    host->disk_options =
        (struct env_sim_disk_options){.latency_min_us = 100, .latency_max_us = 300};
    list_init(&host->boots);
    sim->hosts[sim->hosts_count++] = host;
    start_boot(host);
    return host;
}

struct env *env_sim_host_env(const struct env_sim_host *host)
{
    return host->boot == NULL ? NULL : &host->boot->env;
}

void env_sim_host_crash(struct env_sim_host *host, enum env_sim_crash crash)
{
    struct boot *boot = host->boot;

    CHECK(boot != NULL);
    env_sim_fold(host->sim, NOTE_CRASH, boot, 0, crash);
    boot->is_dead = true;
    host->boot = NULL;
    host->paused_until_ns = 0;
    env_sim_net_crash(boot, crash);
    env_sim_udp_crash(boot);
    env_sim_file_crash(boot);
    cancel_boot(host->sim, boot);
    while (list_pop_front(&boot->posted) != NULL) {
    }
    if (crash == ENV_SIM_POWER_LOST) {
        host->has_power = false;
        env_sim_disk_lose_power(host->disk, host->sim);
    }
}

struct env *env_sim_host_reboot(struct env_sim_host *host)
{
    CHECK(host->boot == NULL);
    start_boot(host);
    env_sim_fold(host->sim, NOTE_REBOOT, host->boot, 0, 0);
    return &host->boot->env;
}

void env_sim_host_pause(struct env_sim_host *host, uint64_t time_ns)
{
    if (time_ns > host->paused_until_ns) {
        host->paused_until_ns = time_ns;
    }
}

static void host_destroy(struct env_sim_host *host)
{
    struct list *link;

    for (link = list_pop_front(&host->boots); link != NULL; link = list_pop_front(&host->boots)) {
        struct boot *boot = LIST_ITEM(link, struct boot, link);

        CHECK(boot->handles_count == 0);
        env_sim_net_answer_dead(boot);
        free(boot);
    }
    env_sim_disk_destroy(host->disk);
    free(host->name);
    free(host);
}

enum err env_sim_create(uint64_t seed, struct env_sim **out_sim)
{
    struct env_sim *sim = calloc(1, sizeof *sim);

    if (sim == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < 4; i++) {
        sim->dice[i] = split_mix(&seed);
    }
    list_init(&sim->connections);
    list_init(&sim->datagrams);
    env_sim_set_link(
        sim, NULL, NULL, &(struct env_sim_link){.latency_min_us = 50, .latency_max_us = 500});
    *out_sim = sim;
    return ERR_OK;
}

void env_sim_destroy(struct env_sim **sim)
{
    if (*sim == NULL) {
        return;
    }
    /* Writes left unanswered are answered: their makers' memory waits for it. */
    for (size_t i = 0; i < (*sim)->hosts_count; i++) {
        if ((*sim)->hosts[i]->boot != NULL) {
            env_sim_host_crash((*sim)->hosts[i], ENV_SIM_KILLED);
        }
    }
    env_sim_net_deinit(*sim);
    env_sim_udp_deinit(*sim);
    for (size_t i = 0; i < (*sim)->hosts_count; i++) {
        host_destroy((*sim)->hosts[i]);
    }
    free((*sim)->heap);
    free(*sim);
    *sim = NULL;
}

/* -- What the world offers ------------------------------------------------------------------- */

static enum err adopt(struct env *env, int fd, struct env_stream **out_stream)
{
    (void)env;
    (void)fd;
    (void)out_stream;
    return ERR_UNSUPPORTED; /* Descriptors are the real world's. */
}

static enum err watch_create(struct env *env, const char *path, void (*on_changed)(void *data),
    void *data, struct env_watch **out_watch)
{
    (void)env;
    (void)path;
    (void)on_changed;
    (void)data;
    (void)out_watch;
    return ERR_UNSUPPORTED;
}

static void watch_destroy(struct env_watch *watch)
{
    (void)watch;
    UNREACHABLE();
}

static enum err process_spawn(struct env *env, const struct env_process_options *options,
    env_exited_fn on_exited, void *data, struct env_process **out_process, struct error *error)
{
    (void)env;
    (void)on_exited;
    (void)data;
    (void)out_process;
    return error_set(error, ERR_UNSUPPORTED, "%s: the simulated environment cannot run processes",
        options->path);
}

static int process_pid(const struct env_process *process)
{
    (void)process;
    UNREACHABLE();
}

static enum err process_kill(struct env_process *process, int signal)
{
    (void)process;
    (void)signal;
    UNREACHABLE();
}

static void process_destroy(struct env_process *process)
{
    (void)process;
    UNREACHABLE();
}

const struct env_ops env_sim_ops = {
    .now_ns = now_ns,
    .wall_ms = wall_ms,
    .random = fill_random,
    .timer_create = create_timer,
    .timer_start = timer_start,
    .timer_start_us = timer_start_us,
    .timer_stop = timer_stop,
    .timer_destroy = timer_destroy,
    .turn_create = turn_create,
    .turn_destroy = turn_destroy,
    .worker_create = env_sim_worker_create,
    .worker_submit = env_sim_worker_submit,
    .worker_destroy = env_sim_worker_destroy,
    .post = post,
    .listen = env_sim_listen,
    .listener_address = env_sim_listener_address,
    .listener_destroy = env_sim_listener_destroy,
    .connect = env_sim_connect,
    .stream_read_start = env_sim_stream_read_start,
    .stream_read_stop = env_sim_stream_read_stop,
    .stream_write = env_sim_stream_write,
    .stream_try_write = env_sim_stream_try_write,
    .stream_queued = env_sim_stream_queued,
    .stream_peer = env_sim_stream_peer,
    .stream_destroy = env_sim_stream_destroy,
    .adopt = adopt,
    .udp_bind = env_sim_udp_bind,
    .udp_connect = env_sim_udp_connect,
    .udp_address = env_sim_udp_address,
    .udp_send = env_sim_udp_send,
    .udp_destroy = env_sim_udp_destroy,
    .file_open = env_sim_file_open,
    .file_size = env_sim_file_size,
    .file_read = env_sim_file_read,
    .file_write = env_sim_file_write,
    .file_sync = env_sim_file_sync,
    .file_allocate = env_sim_file_allocate,
    .file_reserve = env_sim_file_reserve,
    .file_forget = env_sim_file_forget,
    .file_truncate = env_sim_file_truncate,
    .file_close = env_sim_file_close,
    .path_rename = env_sim_path_rename,
    .path_remove = env_sim_path_remove,
    .path_room = env_sim_path_room,
    .dir_make = env_sim_dir_make,
    .dir_sync = env_sim_dir_sync,
    .dir_list = env_sim_dir_list,
    .watch_create = watch_create,
    .watch_destroy = watch_destroy,
    .process_spawn = process_spawn,
    .process_pid = process_pid,
    .process_kill = process_kill,
    .process_destroy = process_destroy,
};
