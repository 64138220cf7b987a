/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_sim_net.h"

#include <stdlib.h>

#include "base/check.h"

enum { SEGMENT_MAX = 64 * 1024, SLOW_SEGMENT_MAX = 4096, WINDOW = 256 * 1024, LOSSES_MAX = 8 };

#define RTO_MIN_NS (200 * ENV_SIM_MS)
#define RESEND_MIN_NS (50 * ENV_SIM_MS)
#define RESEND_MAX_NS (250 * ENV_SIM_MS)
#define GIVE_UP_NS (60 * ENV_SIM_SECOND)

/* -- Links ----------------------------------------------------------------------------------- */

void env_sim_set_link(struct env_sim *sim, const struct env_sim_host *from,
    const struct env_sim_host *to, const struct env_sim_link *link)
{
    for (size_t i = 0; i < ENV_SIM_HOSTS_MAX; i++) {
        for (size_t k = 0; k < ENV_SIM_HOSTS_MAX; k++) {
            if ((from == NULL || from->index == i) && (to == NULL || to->index == k)) {
                sim->links[i][k] = *link;
            }
        }
    }
}

void env_sim_set_cut(struct env_sim *sim, const struct env_sim_host *from,
    const struct env_sim_host *to, bool is_cut)
{
    sim->is_cut[from->index][to->index] = is_cut;
}

uint64_t env_sim_net_latency(
    struct env_sim *sim, const struct env_sim_host *from, const struct env_sim_host *to)
{
    const struct env_sim_link *link = &sim->links[from->index][to->index];

    if (from == to) {
        return 1000 * env_sim_between(sim, 10, 30);
    }
    return 1000 * env_sim_between(sim, link->latency_min_us, link->latency_max_us);
}

bool env_sim_net_is_cut(
    const struct env_sim *sim, const struct env_sim_host *from, const struct env_sim_host *to)
{
    return sim->is_cut[from->index][to->index];
}

/* -- Writes ---------------------------------------------------------------------------------- */

static void answer_write(struct boot *boot, struct write *write, enum err result)
{
    write->result = result;
    list_remove(&write->link);
    list_push_back(&boot->answers, &write->link);
    if (boot->answering.place == 0) {
        env_sim_schedule(boot->sim, &boot->answering, boot->sim->now_ns);
    }
}

void env_sim_answer_writes(struct happening *happening)
{
    struct boot *boot = LIST_ITEM(happening, struct boot, answering);
    struct write *write = LIST_ITEM(list_pop_front(&boot->answers), struct write, link);

    if (!list_is_empty(&boot->answers)) {
        env_sim_schedule(boot->sim, &boot->answering, boot->sim->now_ns);
    }
    env_sim_fold(boot->sim, NOTE_WRITTEN, boot, write->id, write->result);
    write->on_written(write->data, write->result);
    free(write);
}

void env_sim_net_answer_all(struct env_stream *stream, enum err result)
{
    while (!list_is_empty(&stream->writes)) {
        answer_write(stream->boot, LIST_ITEM(stream->writes.next, struct write, link), result);
    }
    stream->queued = 0;
}

static void drop_segments(struct list *segments)
{
    struct list *link;

    while ((link = list_pop_front(segments)) != NULL) {
        free(LIST_ITEM(link, struct segment, link));
    }
}

static struct segment *new_segment(enum segment_kind kind, size_t size)
{
    struct segment *segment = env_sim_alloc(sizeof *segment + size);

    segment->kind = kind;
    segment->size = size;
    return segment;
}

static void schedule_arrival(struct direction *direction, uint64_t at)
{
    struct env_stream *end = direction->connection->ends[direction->to];

    direction->arrival.boot = end == NULL ? NULL : end->boot;
    env_sim_schedule(direction->connection->sim, &direction->arrival, at);
}

static const struct env_sim_link *link_of(const struct direction *direction)
{
    struct env_sim_host *const *hosts = direction->connection->hosts;

    return &hosts[0]->sim->links[hosts[1 - direction->to]->index][hosts[direction->to]->index];
}

/* How long a segment waits for the link and for retransmissions. As in Linux, a loss probe comes
 * first, and the timeout doubles from then on. */
static uint64_t transmission_ns(const struct direction *direction, size_t size)
{
    struct env_sim_host *const *hosts = direction->connection->hosts;
    struct env_sim *sim = hosts[0]->sim;
    const struct env_sim_link *link = link_of(direction);
    uint64_t *free_ns = &hosts[1 - direction->to]->link_free_ns[hosts[direction->to]->index];
    uint64_t delay_ns = 0;

    for (int i = 0; i < LOSSES_MAX && link->losses_per_million > 0 &&
                    env_sim_chance(sim, link->losses_per_million);
         i++) {
        delay_ns = (RTO_MIN_NS + UINT64_C(2000) * link->latency_max_us) << i;
    }
    if (link->bytes_per_ms > 0) {
        *free_ns = *free_ns > sim->now_ns ? *free_ns : sim->now_ns;
        *free_ns += size * ENV_SIM_MS / link->bytes_per_ms;
        delay_ns += *free_ns - sim->now_ns;
    }
    return delay_ns;
}

static void send_segment(struct direction *direction, struct segment *segment)
{
    struct connection *connection = direction->connection;
    uint64_t at = connection->sim->now_ns + env_sim_net_latency(connection->sim,
                                                connection->hosts[1 - direction->to],
                                                connection->hosts[direction->to]);

    at += transmission_ns(direction, segment->size);
    segment->at = at > direction->last_at ? at : direction->last_at + 1;
    direction->last_at = segment->at;
    direction->is_closed = direction->is_closed || segment->kind != SEGMENT_DATA;
    direction->is_reset = direction->is_reset || segment->kind == SEGMENT_RST;
    direction->unread += segment->size;
    list_push_back(&direction->segments, &segment->link);
    if (direction->arrival.place == 0) {
        schedule_arrival(direction, segment->at);
    }
}

/* Copy the next `size` bytes of `write`. */
static void take(struct write *write, uint8_t *to, size_t size)
{
    write->left -= size;
    while (size > 0) {
        struct bytes part = write->parts[write->part];
        size_t count = part.size - write->offset < size ? part.size - write->offset : size;

        if (count > 0) {
            memcpy(to, part.base + write->offset, count);
        }
        to += count;
        size -= count;
        write->offset += count;
        if (write->offset == part.size) {
            write->part++;
            write->offset = 0;
        }
    }
}

/* How much of `left` bytes the kernel takes next: what fits into the window; cut anywhere, now and
 * then. */
static size_t next_size(
    const struct env_stream *stream, const struct direction *direction, size_t left)
{
    size_t room = direction->unread < WINDOW ? WINDOW - direction->unread : 0;
    size_t size_max = link_of(direction)->bytes_per_ms > 0 ? SLOW_SEGMENT_MAX : SEGMENT_MAX;
    size_t size = left < size_max ? left : size_max;

    size = size < room ? size : room;
    if (size > 0 && env_sim_random(stream->boot->sim, 8) == 0) {
        size = 1 + (size_t)env_sim_random(stream->boot->sim, size);
    }
    return size;
}

void env_sim_net_pump(struct env_stream *stream)
{
    struct direction *direction;

    if (stream->phase != PHASE_CONNECTED || stream->connection == NULL) {
        return;
    }
    direction = &stream->connection->directions[1 - stream->end];
    while (!list_is_empty(&stream->writes)) {
        struct write *write = LIST_ITEM(stream->writes.next, struct write, link);
        struct segment *segment;
        size_t size;

        if (write->left == 0) {
            answer_write(stream->boot, write, ERR_OK);
            continue;
        }
        size = next_size(stream, direction, write->left);
        if (size == 0) {
            return;
        }
        segment = new_segment(SEGMENT_DATA, size);
        take(write, segment->bytes, size);
        stream->queued -= size;
        send_segment(direction, segment);
    }
}

enum err env_sim_stream_write(struct env_stream *stream, const struct bytes *parts, size_t count,
    env_written_fn on_written, void *data)
{
    struct write *write;

    if (stream->phase == PHASE_BROKEN) {
        return ERR_CLOSED;
    }
    write = malloc(sizeof *write + count * sizeof parts[0]);
    if (write == NULL) {
        return ERR_NO_MEMORY;
    }
    *write =
        (struct write){.on_written = on_written, .data = data, .count = count, .id = stream->id};
    list_init(&write->link);
    for (size_t i = 0; i < count; i++) {
        write->parts[i] = parts[i];
        write->left += parts[i].size;
    }
    list_push_back(&stream->writes, &write->link);
    stream->queued += write->left;
    env_sim_net_pump(stream);
    return ERR_OK;
}

size_t env_sim_stream_try_write(struct env_stream *stream, struct bytes bytes)
{
    struct direction *direction;
    size_t sent = 0, size;

    if (stream->phase != PHASE_CONNECTED || stream->connection == NULL ||
        !list_is_empty(&stream->writes)) {
        return 0;
    }
    direction = &stream->connection->directions[1 - stream->end];
    while ((size = next_size(stream, direction, bytes.size - sent)) > 0) {
        struct segment *segment = new_segment(SEGMENT_DATA, size);

        memcpy(segment->bytes, bytes.base + sent, size);
        sent += size;
        send_segment(direction, segment);
    }
    return sent;
}

size_t env_sim_stream_queued(const struct env_stream *stream)
{
    return stream->queued;
}

/* -- The life of a connection ---------------------------------------------------------------- */

static void on_segment_arrived(struct happening *happening);

static struct connection *new_connection(
    struct env_sim *sim, struct env_sim_host *from, struct env_sim_host *to)
{
    struct connection *connection = env_sim_alloc(sizeof *connection);

    connection->sim = sim;
    connection->id = env_sim_id(sim);
    connection->hosts[0] = from;
    connection->hosts[1] = to;
    for (int i = 0; i < 2; i++) {
        connection->directions[i].connection = connection;
        connection->directions[i].to = i;
        connection->directions[i].arrival.run = on_segment_arrived;
        list_init(&connection->directions[i].segments);
    }
    list_push_back(&sim->connections, &connection->link);
    return connection;
}

static void free_connection(struct connection *connection)
{
    for (int i = 0; i < 2; i++) {
        env_sim_cancel(connection->sim, &connection->directions[i].arrival);
        drop_segments(&connection->directions[i].segments);
    }
    list_remove(&connection->link);
    free(connection);
}

static void attach(struct env_stream *stream, struct connection *connection, int end)
{
    stream->connection = connection;
    stream->end = end;
    connection->ends[end] = stream;
}

void env_sim_net_join(struct env_stream *client, struct env_stream *server)
{
    struct connection *connection =
        new_connection(client->boot->sim, client->boot->host, server->boot->host);

    attach(client, connection, 0);
    attach(server, connection, 1);
}

/* The stream lets go of its connection, which goes with the second of them. */
static void detach(struct env_stream *stream)
{
    struct connection *connection = stream->connection;
    struct direction *direction;

    if (connection == NULL) {
        return;
    }
    stream->connection = NULL;
    connection->ends[stream->end] = NULL;
    if (connection->ends[0] == NULL && connection->ends[1] == NULL) {
        free_connection(connection);
        return;
    }
    direction = &connection->directions[stream->end];
    if (direction->arrival.place != 0) {
        schedule_arrival(direction, direction->arrival.at);
    }
}

static bool is_deliverable(const struct env_stream *stream)
{
    return stream->on_read != NULL && stream->phase != PHASE_CONNECTING &&
           !stream->is_read_finished &&
           (!list_is_empty(&stream->received) || stream->received_end != ERR_OK);
}

void env_sim_net_wake_reader(struct env_stream *stream)
{
    if (stream->boot->is_dead || !is_deliverable(stream)) {
        env_sim_cancel(stream->boot->sim, &stream->readiness);
    } else if (stream->readiness.place == 0) {
        env_sim_schedule(stream->boot->sim, &stream->readiness, stream->boot->sim->now_ns);
    }
}

/* The connection failed as seen from this end: what was received and not read is lost. */
static void reset(struct env_stream *stream, enum err result)
{
    stream->phase = PHASE_BROKEN;
    drop_segments(&stream->received);
    stream->received_end = result;
    stream->connect_result = result;
    env_sim_net_answer_all(stream, ERR_CLOSED);
    detach(stream);
    env_sim_net_wake_reader(stream);
}

static void break_connection(struct connection *connection, enum err result)
{
    struct env_stream *first = connection->ends[0];
    struct env_stream *second = connection->ends[1];

    /* The last of them frees the connection. */
    if (first != NULL) {
        reset(first, result);
    }
    if (second != NULL) {
        reset(second, result);
    }
}

void env_sim_break_connections(
    struct env_sim *sim, const struct env_sim_host *a, const struct env_sim_host *b)
{
    struct list *next;

    for (struct list *link = sim->connections.next; link != &sim->connections; link = next) {
        struct connection *connection = LIST_ITEM(link, struct connection, link);

        next = link->next;
        if ((connection->hosts[0] == a && connection->hosts[1] == b) ||
            (connection->hosts[0] == b && connection->hosts[1] == a)) {
            break_connection(connection, ERR_CONNECTION);
        }
    }
}

/* Send the first segment again later; true once the connection was given up instead. */
static bool hold_back(struct direction *direction)
{
    struct connection *connection = direction->connection;
    struct env_sim *sim = connection->sim;

    if (direction->stuck_since == 0) {
        direction->stuck_since = sim->now_ns + 1;
    }
    if (sim->now_ns - direction->stuck_since + 1 > GIVE_UP_NS) {
        break_connection(connection, ERR_TIMEOUT);
        return true;
    }
    schedule_arrival(direction, sim->now_ns + env_sim_between(sim, RESEND_MIN_NS, RESEND_MAX_NS));
    return false;
}

/* Somebody sends to an end that is no longer there. */
static void refuse_segment(struct direction *direction)
{
    struct connection *connection = direction->connection;
    struct direction *back = &connection->directions[1 - direction->to];

    drop_segments(&direction->segments);
    if (!back->is_reset) {
        send_segment(back, new_segment(SEGMENT_RST, 0));
    }
}

static void receive(struct env_stream *stream, struct segment *segment)
{
    switch (segment->kind) {
    case SEGMENT_DATA:
        list_push_back(&stream->received, &segment->link);
        env_sim_net_wake_reader(stream);
        return;
    case SEGMENT_FIN:
        stream->received_end = ERR_CLOSED;
        env_sim_net_wake_reader(stream);
        break;
    case SEGMENT_RST:
        reset(stream, ERR_CONNECTION);
        break;
    }
    free(segment);
}

static void on_segment_arrived(struct happening *happening)
{
    struct direction *direction = LIST_ITEM(happening, struct direction, arrival);
    struct connection *connection = direction->connection;
    struct env_sim *sim = connection->sim;
    struct env_sim_host *from = connection->hosts[1 - direction->to];
    struct env_sim_host *to = connection->hosts[direction->to];
    struct env_stream *stream = connection->ends[direction->to];
    struct segment *segment = LIST_ITEM(direction->segments.next, struct segment, link);

    if (env_sim_net_is_cut(sim, from, to) || !to->has_power) {
        hold_back(direction);
        return;
    }
    direction->stuck_since = 0;
    if (from != to && env_sim_chance(sim, sim->links[from->index][to->index].breaks_per_million)) {
        break_connection(connection, ERR_CONNECTION);
        return;
    }
    if (stream == NULL) {
        refuse_segment(direction);
        return;
    }
    list_remove(&segment->link);
    if (!list_is_empty(&direction->segments)) {
        struct segment *next = LIST_ITEM(direction->segments.next, struct segment, link);

        schedule_arrival(direction, next->at > sim->now_ns ? next->at : sim->now_ns + 1);
    }
    receive(stream, segment);
}

/* -- Reading --------------------------------------------------------------------------------- */

static void on_readable(struct happening *happening)
{
    struct env_stream *stream = LIST_ITEM(happening, struct env_stream, readiness);
    struct env_sim *sim = stream->boot->sim;
    struct list *link = list_pop_front(&stream->received);
    struct segment *segment;

    if (link == NULL) {
        stream->is_read_finished = true;
        env_sim_fold(sim, NOTE_READ_END, stream->boot, stream->id, stream->received_end);
        stream->on_read(stream->read_data, stream->received_end, (struct bytes){0});
        return;
    }
    segment = LIST_ITEM(link, struct segment, link);
    if (stream->connection != NULL) {
        struct env_stream *other = stream->connection->ends[1 - stream->end];

        stream->connection->directions[stream->end].unread -= segment->size;
        if (other != NULL) {
            env_sim_net_pump(other);
        }
    }
    env_sim_net_wake_reader(stream);
    env_sim_fold(sim, NOTE_READ, stream->boot, stream->id,
        env_sim_sum(bytes_of(segment->bytes, segment->size)));
    stream->on_read(stream->read_data, ERR_OK, bytes_of(segment->bytes, segment->size));
    free(segment);
}

void env_sim_stream_read_start(struct env_stream *stream, env_read_fn on_read, void *data)
{
    stream->on_read = on_read;
    stream->read_data = data;
    env_sim_net_wake_reader(stream);
}

void env_sim_stream_read_stop(struct env_stream *stream)
{
    stream->on_read = NULL;
    env_sim_net_wake_reader(stream);
}

const char *env_sim_stream_peer(const struct env_stream *stream)
{
    return stream->peer;
}

/* -- Streams --------------------------------------------------------------------------------- */

struct env_stream *env_sim_net_new_stream(struct boot *boot)
{
    struct env_stream *stream = env_sim_alloc(sizeof *stream);

    stream->handle.ops = &env_sim_ops;
    stream->boot = boot;
    stream->id = env_sim_id(boot->sim);
    stream->readiness = (struct happening){.boot = boot, .run = on_readable};
    list_init(&stream->received);
    list_init(&stream->writes);
    list_init(&stream->accept_link);
    list_push_back(&boot->streams, &stream->link);
    return stream;
}

/* Tell the other end, as the kernel does: with a reset where something was left unread. */
static void close_connection(struct env_stream *stream)
{
    struct direction *away;

    if (stream->connection == NULL) {
        return;
    }
    away = &stream->connection->directions[1 - stream->end];
    if (!away->is_closed) {
        send_segment(
            away, new_segment(list_is_empty(&stream->received) ? SEGMENT_FIN : SEGMENT_RST, 0));
    }
}

void env_sim_net_free_stream(struct env_stream *stream)
{
    struct env_sim *sim = stream->boot->sim;

    env_sim_cancel(sim, &stream->connecting);
    env_sim_cancel(sim, &stream->readiness);
    close_connection(stream);
    detach(stream);
    drop_segments(&stream->received);
    list_remove(&stream->link);
    list_remove(&stream->accept_link);
    free(stream);
}

void env_sim_stream_destroy(struct env_stream *stream)
{
    stream->boot->handles_count--;
    if (!stream->boot->is_dead) {
        env_sim_net_answer_all(stream, ERR_CANCELED);
    }
    env_sim_net_free_stream(stream);
}

/* -- The end of a machine -------------------------------------------------------------------- */

/* The makers of writes that were under way own memory until they are answered. They hear of it when
 * the simulation goes: by then whoever could act on it is gone. */
static void keep_writes(struct boot *boot, struct list *writes)
{
    struct list *link;

    while ((link = list_pop_front(writes)) != NULL) {
        list_push_back(&boot->answers, link);
    }
}

void env_sim_net_crash(struct boot *boot, enum env_sim_crash crash)
{
    struct list *link;

    while ((link = list_pop_front(&boot->streams)) != NULL) {
        struct env_stream *stream = LIST_ITEM(link, struct env_stream, link);

        env_sim_cancel(boot->sim, &stream->connecting);
        env_sim_cancel(boot->sim, &stream->readiness);
        if (crash == ENV_SIM_KILLED) {
            close_connection(stream);
        }
        detach(stream);
        keep_writes(boot, &stream->writes);
        stream->queued = 0;
        stream->phase = PHASE_BROKEN;
    }
    /* Nobody connects to them any more; connections not accepted yet are freed with them. */
    while (list_pop_front(&boot->listeners) != NULL) {
    }
}

void env_sim_net_answer_dead(struct boot *boot)
{
    struct list *link;

    while ((link = list_pop_front(&boot->answers)) != NULL) {
        struct write *write = LIST_ITEM(link, struct write, link);

        write->on_written(write->data, ERR_CANCELED);
        free(write);
    }
}

void env_sim_net_deinit(struct env_sim *sim)
{
    while (!list_is_empty(&sim->connections)) {
        free_connection(LIST_ITEM(sim->connections.next, struct connection, link));
    }
}
