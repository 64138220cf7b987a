/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the clients of an API thread finish before the server stops. */
#include <sys/param.h>

#include "api/exchange_impl.h"
#include "api/front_connection_impl.h"
#include "api/front_streams.h"

enum { STEP_MS = 50, WATCHES_PER_STEP_MIN = 10 };

/* Closing the listener resets the connections in its backlog. By this time, a load balancer that
 * checks every 2 s has stopped sending new ones. */
enum { NOTICE_MS = 3000 };

/* If all watches ended at once, their clients would reach the other servers at once. */
static void end_some_watches(struct front *front, uint64_t elapsed_ms)
{
    const uint64_t steps =
        elapsed_ms < FRONT_DRAIN_STREAMS_MS ? (FRONT_DRAIN_STREAMS_MS - elapsed_ms) / STEP_MS : 0;
    struct list *watches = &front->shared.watches;
    uint64_t count = 0;

    for (const struct list *link = watches->next; link != watches; link = link->next) {
        count++;
    }
    count = count / (steps + 1) + WATCHES_PER_STEP_MIN;
    for (; count > 0 && !list_is_empty(watches); count--) {
        struct exchange *exchange = LIST_ITEM(watches->next, struct exchange, watch.link);

        exchange->watch.deadline_ms = 0;
        exchange_watch_tick(exchange, env_now_ms(front->env));
    }
}

/* `exchange` is NULL while its response is being sent. */
static bool is_awaited(const struct exchange *exchange, uint64_t elapsed_ms)
{
    return exchange == NULL || elapsed_ms < FRONT_DRAIN_STREAMS_MS ||
           !exchange_is_relayed(exchange) ||
           !(route_is_stream(&exchange->route) || url_has_parameter(&exchange->url, "watch"));
}

/* Returns whether to wait for the connection. One that is idle may be closed. */
static bool drain_connection(struct front_connection *connection)
{
    const uint64_t elapsed_ms = env_now_ms(connection->front->env) -
                                MAX(connection->front->drain.begun_ms, connection->accepted_ms);
    const bool is_sending = connection->line.writes > 0 || front_line_unsent(&connection->line) > 0;
    const uint64_t stalled_ms = connection->line.stalled_ms;

    if (stalled_ms != 0 &&
        env_now_ms(connection->front->env) - stalled_ms >= FRONT_DRAIN_STALL_MS) {
        return false;
    }
    switch (connection->phase) {
    case HEAD:
        return connection->input.size > 0 || elapsed_ms < FRONT_DRAIN_STREAMS_MS;
    case STREAMING:
        return is_awaited(connection->exchange, elapsed_ms);
    case STREAMS:
        return front_streams_drain(connection->streams, is_awaited, elapsed_ms) ||
               elapsed_ms < FRONT_DRAIN_IDLE_MS || is_sending;
    case IDLE:
        /* A busy client is about to send a request, which would be lost. */
        if (is_sending || env_now_ms(connection->front->env) + FRONT_IDLE_MS <
                              connection->deadline_ms + FRONT_DRAIN_IDLE_MS) {
            return true;
        }
        front_connection_end(connection);
        return false;
    case LINGERING:
        return is_sending;
    default:
        return true;
    }
}

static void on_step(void *data)
{
    struct front *front = data;
    const uint64_t elapsed_ms = env_now_ms(front->env) - front->drain.begun_ms;
    bool is_busy = front->listener != NULL && elapsed_ms < NOTICE_MS;

    /* Not at the start: the clients must not reconnect before the other threads drain. */
    front->drain.closes_connections = true;
    end_some_watches(front, elapsed_ms);
    for (struct list *link = front->connections.next, *next; link != &front->connections;
         link = next) {
        next = link->next;
        is_busy |= drain_connection(front_connection_of(link));
    }
    /* Without a leader, the remaining requests cannot succeed. */
    if (!is_busy || elapsed_ms >= FRONT_DRAIN_MS || core_is_isolated(front->core)) {
        front_drain_finish(front);
    }
}

static void on_announced(struct env_job *job)
{
    LIST_ITEM(job, struct front, drain.announce)->shared.is_draining = true;
}

void front_fail_readiness(struct front *front)
{
    front->drain.announce.on_done = on_announced;
    env_post(front->env, &front->drain.announce);
}

static void on_begun(struct env_job *job)
{
    struct front *front = LIST_ITEM(job, struct front, drain.begin);

    front->shared.is_draining = true;
    front->drain.begun_ms = env_now_ms(front->env);
    /* A load balancer tells a server that drains from one that hangs by its health checks. */
    if (front->balancers.size == 0) {
        env_listener_destroy(&front->listener);
    }
    if ((front->listener == NULL && list_is_empty(&front->connections)) ||
        env_timer_create(front->env, on_step, front, &front->drain.timer) != ERR_OK) {
        front_drain_finish(front);
        return;
    }
    env_timer_start(front->drain.timer, STEP_MS, STEP_MS);
}

static void on_done(struct env_job *job)
{
    const struct front_drain *drain = LIST_ITEM(job, struct front_drain, done);

    drain->on_drained(drain->data);
}

void front_drain(struct front *front, struct env *home, void (*on_drained)(void *data), void *data)
{
    struct front_drain *drain = &front->drain;

    drain->home = home;
    drain->on_drained = on_drained;
    drain->data = data;
    drain->begin.on_done = on_begun;
    drain->done.on_done = on_done;
    env_post(front->env, &drain->begin);
}
