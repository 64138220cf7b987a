/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/crew.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "controllers/crew_impl.h"

_Static_assert(SEEDED_RANDOM_SEED_SIZE == ORIGIN_SEED_SIZE, "an entry keeps the seed");
_Static_assert(REACTOR_SILENT == ORIGIN_SILENT, "an entry keeps the silence");

enum {
    LOOKS_PER_TURN = 64,
    /* Behind so many only reactors are asked that decide on little: what was decided waits for the
     * turn's end, and rollouts hold up nobody. */
    DECISIONS_PER_TURN = 512,
    LITTLE = 8,
    SIZE_FLYING_MAX = CREW_FLYING_BYTES_MAX,
    CROWDED_MS = 60000, /* Between two walks, while a reactor waits for very many things. */
    REFUSALS_FREE = 4,  /* In a row, before what is touched meanwhile waits as well. */
};

/* -- Tasks ------------------------------------------------------------------------------------- */

static void start_next_loser(struct station *station)
{
    if (station->retrying == NULL && !list_is_empty(&station->losers)) {
        station->retrying = LIST_ITEM(station->losers.next, struct task, link);
        crew_set_ready(station->retrying);
    }
}

/* The task's wait is over. Make it ready, or queue it behind the other losers of races. */
static void resume(struct task *task)
{
    crew_set_ready(task);
    if (crew_retry_takes_turns(task)) {
        list_remove(&task->link);
        list_push_back(&task->station->losers, &task->link);
        start_next_loser(task->station);
    }
}

/* If the task is the loser that runs, let the next one run. */
static void pass_turn_on(struct task *task)
{
    if (task->station->retrying == task) {
        task->station->retrying = NULL;
        start_next_loser(task->station);
    }
}

static void destroy_task(struct task *task)
{
    crew_release_notes(task, 0, 0, false, 0);
    crew_thaw(task);
    crew_retry_reset(task);
    pass_turn_on(task);
    list_remove(&task->link);
    heap_remove(&task->station->alarms, &task->alarm);
    (void)map_remove(&task->station->tasks, crew_task_key(task));
    free(task);
}

void crew_set_ready(struct task *task)
{
    list_remove(&task->link);
    heap_remove(&task->station->alarms, &task->alarm);
    list_push_back(&task->station->ready, &task->link);
    task->phase = TASK_READY;
}

/* Look again at `at`. */
static void set_delayed(struct task *task, uint64_t at)
{
    list_remove(&task->link);
    heap_remove(&task->station->alarms, &task->alarm);
    task->phase = TASK_DELAYED;
    if (heap_push(&task->station->alarms, &task->alarm, at) != ERR_OK) {
        crew_set_ready(task); /* Too early is better than never. */
    }
}

/* -- Proposals --------------------------------------------------------------------------------- */

static bool has_room(const struct crew *crew)
{
    return crew->flying_count < CREW_FLYING_MAX && crew->flying_bytes < SIZE_FLYING_MAX;
}

/* The entry that a look tells of: the last one that it made, else the last that led to it. */
static uint64_t told_entry(const struct task *task)
{
    return task->index != 0          ? task->index
           : task->causes_count == 0 ? 0
                                     : task->causes[task->causes_count - 1];
}

void crew_release_notes(
    struct task *task, uint32_t first, uint32_t last, bool took_effect, uint64_t now_ms)
{
    struct list *link = task->notes.next;

    while (link != &task->notes) {
        struct held_note *held = LIST_ITEM(link, struct held_note, link);
        link = link->next;
        if (last != 0 && (held->after < first || held->after > last)) {
            continue;
        }
        list_remove(&held->link);
        if (took_effect) {
            recorder_put(task->station->recorder, held->note, told_entry(task), now_ms);
        } else {
            note_destroy(&held->note);
        }
        free(held);
    }
}

/* Nothing is under way for `task` any more, and the view shows it all: what next? */
static void settle(struct task *task, uint64_t now_ms)
{
    pass_turn_on(task);
    if (crew_settle_run(task)) {
        crew_set_ready(task);
        return;
    }
    if (task->is_failed) {
        uint64_t wait_ms = crew_retry_failed(task, now_ms);

        if (wait_ms == 0) {
            resume(task);
        } else {
            set_delayed(task, now_ms + wait_ms);
        }
        return;
    }
    if (task->is_refused || task->is_partial) {
        crew_retry_refused(task);
    } else {
        crew_retry_reset(task);
    }
    if (task->is_touched && (task->refusals <= REFUSALS_FREE || task->is_partial)) {
        crew_set_ready(task);
    } else if (task->refusals > 0) {
        uint64_t at = now_ms + crew_retry_backoff_ms(task->refusals);
        set_delayed(task, task->again_ms > 0 && task->again_ms < at ? task->again_ms : at);
    } else if (task->again_ms > 0) {
        set_delayed(task, task->again_ms);
    } else {
        destroy_task(task);
    }
}

void crew_land(struct task *task, uint64_t now_ms)
{
    if (task->flying > 0) {
        return;
    }
    /* A run that is repeated makes its events again. */
    crew_release_notes(task, 0, 0,
        !task->is_failed && (task->frozen == NULL || !task->frozen->is_pending), now_ms);
    list_remove(&task->link);
    list_push_back(&task->station->crew->landing, &task->link);
    task->phase = TASK_LANDING;
}

static void on_webhooks_called(struct crew_proposal *proposal, enum err result, uint64_t now_ms)
{
    list_remove(&proposal->link);
    crew_webhooks_called(proposal);
    if (proposal->station != NULL) {
        proposal->run->result = result;
        proposal->task->flying--;
        crew_land(proposal->task, now_ms);
    }
    free(proposal);
}

void crew_answered(struct crew_proposal *proposal, enum err result, bool is_committed,
    uint64_t index, uint64_t now_ms)
{
    struct crew *crew = proposal->crew;
    struct task *task = proposal->task;
    bool took_effect = is_committed && result == ERR_OK;

    if (proposal->run != NULL) {
        on_webhooks_called(proposal, result, now_ms);
        return;
    }
    list_remove(&proposal->link);
    crew->flying_count--;
    crew->flying_bytes -= proposal->size;
    if (proposal->station != NULL && task == NULL) {
        proposal->station->recording = NULL;
        recorder_answered(proposal->station->recorder, took_effect, now_ms);
    } else if (proposal->station != NULL) {
        CHECK(task->phase == TASK_FLYING);
        CHECK(task->flying > 0);
        task->flying--;
        task->is_failed = task->is_failed || !took_effect;
        task->error = took_effect ? task->error : result;
        task->is_conflict = task->is_conflict || (is_committed && crew_is_conflict(result));
        task->is_over_quota = task->is_over_quota || result == ERR_QUOTA;
        task->index = is_committed && index > task->index ? index : task->index;
        if (task->frozen != NULL && !(is_committed && crew_is_conflict(result))) {
            task->frozen->may_have_effect = true;
        }
        if (proposal->place != 0) {
            crew_release_notes(task, proposal->first_place, proposal->place, took_effect, now_ms);
        }
        if (!took_effect && !(is_committed && crew_is_conflict(result))) {
            crew->ops->on_failed(
                crew->data, task->station->reactor, crew_task_key(task), "proposing", result);
        }
        crew_land(task, now_ms);
    }
    free(proposal);
}

/* -- Waiting ----------------------------------------------------------------------------------- */

/* Settle what the view shows by now. */
static void settle_landed(struct crew *crew, const struct view *view, uint64_t now_ms)
{
    uint64_t index = view_stat(view)->index;
    struct list *link = crew->landing.next;

    while (link != &crew->landing) {
        struct task *task = LIST_ITEM(link, struct task, link);
        link = link->next;
        if (task->index <= index) {
            settle(task, now_ms);
        }
    }
}

/* Where the wall clock was set back, all are asked anew how long they want to wait. */
static void wake_delayed(struct crew *crew, uint64_t now_ms)
{
    bool is_back = now_ms < crew->turned_ms;

    crew->turned_ms = now_ms;
    for (uint32_t i = 0; i < crew->stations_count; i++) {
        struct heap *alarms = &crew->stations[i].alarms;

        while (alarms->count > 0 && (is_back || heap_first(alarms)->at <= now_ms)) {
            struct task *task = LIST_ITEM(heap_first(alarms), struct task, alarm);
            task->trigger = ORIGIN_TIME;
            resume(task);
        }
    }
}

/* -- Jobs -------------------------------------------------------------------------------------- */

/* `is_late`: much was decided in this turn. */
static struct task *next_task(struct crew *crew, bool is_late)
{
    for (uint32_t i = 0; i < crew->stations_count; i++) {
        struct station *station = &crew->stations[crew->next_station];
        crew->next_station =
            crew->next_station + 1 < crew->stations_count ? crew->next_station + 1 : 0;
        if (!list_is_empty(&station->ready) && (!is_late || station->weight <= LITTLE)) {
            return LIST_ITEM(station->ready.next, struct task, link);
        }
    }
    return NULL;
}

/* Reconcile some of the keys that are ready, and record the Events that are due. */
static void run_jobs(struct crew *crew, uint64_t now_ms)
{
    uint32_t decisions = 0;

    for (uint32_t i = 0; i < LOOKS_PER_TURN && has_room(crew); i++) {
        struct task *task = next_task(crew, decisions >= DECISIONS_PER_TURN);

        if (task == NULL) {
            break;
        }
        task->station->weight = crew_job_reconcile(task, now_ms);
        decisions += task->station->weight;
        if (task->frozen != NULL && task->frozen->is_calling) {
            pass_turn_on(task); /* A webhook can take long. */
        }
    }
    settle_landed(crew, crew->seen, now_ms);
    for (uint32_t i = 0; i < crew->stations_count; i++) {
        struct station *station = &crew->stations[i];

        if (station->recording == NULL && recorder_due(station->recorder) <= now_ms &&
            has_room(crew)) {
            crew_job_record(station, now_ms);
        }
    }
}

/* When the next Events or delayed keys are due. */
static uint64_t next_due(const struct crew *crew)
{
    uint64_t next = CREW_NEVER;

    for (uint32_t i = 0; i < crew->stations_count; i++) {
        const struct station *station = &crew->stations[i];
        const struct heap_node *alarm =
            station->alarms.count > 0 ? heap_first(&station->alarms) : NULL;
        uint64_t due = station->recording == NULL ? recorder_due(station->recorder) : CREW_NEVER;

        next = due < next ? due : next;
        next = alarm != NULL && alarm->at < next ? alarm->at : next;
    }
    return next;
}

/* -- Turns ------------------------------------------------------------------------------------- */

static bool is_any_ready(const struct crew *crew)
{
    for (uint32_t i = 0; i < crew->stations_count; i++) {
        if (!list_is_empty(&crew->stations[i].ready)) {
            return true;
        }
    }
    return false;
}

/* Whether a walk would find no room for what was missed, and so be followed by the next. */
static bool is_any_crowded(const struct crew *crew)
{
    for (uint32_t i = 0; i < crew->stations_count; i++) {
        if (crew->stations[i].tasks.count > crew->stations[i].tasks.count_max / 2) {
            return true;
        }
    }
    return false;
}

static void begin_walk(struct crew *crew)
{
    crew->is_walking = true;
    crew->has_missed = crew->needs_timers = false;
    crew->walked_to.size = 0;
}

/* A follower's turn. Returns whether work is left. */
static bool follow(struct crew *crew)
{
    AUTO(view_release) struct view *view = crew->ops->view(crew->data);

    if (crew->needs_timers) {
        begin_walk(crew);
    }
    if (crew->is_walking) {
        crew_walk(crew, view);
    }
    crew_timers_expire(crew, view);
    return crew->is_walking;
}

uint64_t crew_turn(struct crew *crew, uint64_t now_ms)
{
    AUTO(view_release) struct view *view = NULL;
    uint64_t next;

    if (!crew->is_leading) {
        rbac_cache_deinit(&crew->rbac_cache);
        return crew->keeps_timers && follow(crew) ? now_ms : CREW_NEVER;
    }
    crew->heard = crew->ops->view(crew->data);
    view = view_forget_heard(view_ref(crew->heard)); /* Decisions follow from the log. */
    crew->seen = view;
    crew->fork_random.term = crew->ops->term == NULL ? 0 : crew->ops->term(crew->data);
    rbac_cache_refresh(&crew->rbac_cache, view);
    settle_landed(crew, view, now_ms);
    wake_delayed(crew, now_ms);
    crew_timers_expire(crew, view);
    if (crew->is_walking) {
        crew_walk(crew, view);
    }
    run_jobs(crew, now_ms);
    next = next_due(crew);
    if (crew->has_missed && !crew->is_walking && !is_any_ready(crew)) {
        if (now_ms >= crew->walk_ms || !is_any_crowded(crew)) {
            begin_walk(crew);
            crew->walk_ms = now_ms + CROWDED_MS;
        } else if (crew->walk_ms < next) {
            next = crew->walk_ms;
        }
    }
    view_release(&crew->heard);
    if (crew->is_walking || (is_any_ready(crew) && has_room(crew))) {
        return now_ms;
    }
    return next;
}

bool crew_is_idle(const struct crew *crew)
{
    return list_is_empty(&crew->flying) && !crew->is_walking && !is_any_ready(crew) &&
           list_is_empty(&crew->landing);
}

/* -- Life -------------------------------------------------------------------------------------- */

static enum err make_station(struct crew *crew, const struct reactor *reactor)
{
    struct station *station = &crew->stations[crew->stations_count];
    uint8_t seed[SIPHASH_KEY_SIZE];

    crew->ops->random(crew->data, seed, sizeof seed);
    *station = (struct station){.crew = crew, .reactor = reactor};
    list_init(&station->ready);
    list_init(&station->losers);
    list_init(&station->stalled);
    map_init(&station->tasks, seed, CREW_TASKS_MAX);
    map_init(&station->timers, seed, CREW_TASKS_MAX);
    crew->stations_count++;
    return recorder_create(
        reactor->component != NULL ? reactor->component : reactor->name, seed, &station->recorder);
}

enum err crew_create(const struct reactor *const *reactors, uint32_t count,
    const struct crew_ops *ops, void *data, struct crew **out_crew)
{
    struct crew *crew = calloc(1, sizeof *crew);
    enum err err;

    CHECK(count <= CREW_REACTORS_MAX);
    if (crew == NULL) {
        return ERR_NO_MEMORY;
    }
    crew->ops = ops;
    crew->data = data;
    list_init(&crew->landing);
    list_init(&crew->flying);
    arena_init(&crew->arena, CREW_MEMORY_MAX);
    crew->reaction = calloc(1, sizeof *crew->reaction);
    err = crew->reaction != NULL ? ERR_OK : ERR_NO_MEMORY;
    for (uint32_t i = 0; i < count && err == ERR_OK; i++) {
        err = make_station(crew, reactors[i]);
    }
    if (err != ERR_OK) {
        crew_destroy(&crew);
        return err;
    }
    *out_crew = crew;
    return ERR_OK;
}

void crew_begin(struct crew *crew)
{
    crew_end(crew);
    crew->is_leading = true;
    crew_timers_restart_overdue(crew);
    begin_walk(crew);
}

void crew_begin_dry_run(struct crew *crew)
{
    crew->is_leading = crew->is_dry_run = true;
}

static void forget_tasks(struct station *station)
{
    uint32_t cursor = 0;
    struct bytes key;
    void *task;

    while (map_next(&station->tasks, &cursor, &key, &task)) {
        destroy_task(task);
    }
    CHECK(list_is_empty(&station->ready));
    station->recording = NULL;
}

void crew_forget_memory(struct station *station)
{
    if (station->memory != NULL) {
        station->reactor->forget(station->memory);
        station->memory = NULL;
    }
}

void crew_end(struct crew *crew)
{
    struct list *link;

    crew->needs_timers |= crew->is_walking;
    crew->is_leading = crew->is_walking = crew->has_missed = false;
    for (link = crew->flying.next; link != &crew->flying; link = link->next) {
        LIST_ITEM(link, struct crew_proposal, link)->station = NULL;
    }
    for (uint32_t i = 0; i < crew->stations_count; i++) {
        struct station *station = &crew->stations[i];
        forget_tasks(station);
        crew_forget_memory(station);
        recorder_forget(station->recorder);
    }
    CHECK(list_is_empty(&crew->landing));
}

void crew_destroy(struct crew **pointer)
{
    struct crew *crew = *pointer;

    *pointer = NULL;
    if (crew == NULL) {
        return;
    }
    crew_end(crew);
    CHECK(list_is_empty(&crew->flying));
    crew_timers_clear(crew);
    for (uint32_t i = 0; i < crew->stations_count; i++) {
        map_deinit(&crew->stations[i].tasks);
        map_deinit(&crew->stations[i].timers);
        heap_deinit(&crew->stations[i].alarms);
        recorder_destroy(&crew->stations[i].recorder);
    }
    fork_random_deinit(&crew->fork_random);
    rbac_cache_deinit(&crew->rbac_cache);
    arena_deinit(&crew->arena);
    free(crew->reaction);
    free(crew);
}
