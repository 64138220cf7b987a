/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/forward_session.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/stream/conversation.h"
#include "agent/stream/pod_dial_linux.h"
#include "agent/stream/relay.h"

enum { EARLY_MAX = 1 << 20, TEXT_MAX = ERROR_TEXT_MAX + 80 };

struct forward_session;

/*
 *   WAITING ─▶ DIALING ─▶ OPEN        for both channels; for the pod
 */
enum phase { WAITING, DIALING, OPEN };

struct connection {
    struct list link;                /* In forward_session.connections. */
    struct forward_session *session; /* NULL: nobody wants it any more. */
    struct env *env;
    enum phase phase;
    uint32_t number;
    uint32_t data_id, error_id;
    bool has_data, has_error; /* These channels are open. */
    bool has_finished;        /* The client sends no more. */
    struct buffer early;      /* What it has sent before the pod was reached. */
    struct relay *relay;
    /* The job's, while it runs. */
    struct env_job job;
    char netns[NETWORK_PATH_MAX];
    uint16_t port;
    int socket;
    struct error error;
};

struct forward_session {
    struct session session;
    struct session_shared *shared;
    struct conversation conversation;
    struct list connections;
    unsigned connections_count;
    struct env_timer *timer; /* Ends a session that leaves. */
    bool has_fixed_ports;    /* All are there from the beginning, and the session ends with them. */
    bool is_leaving;         /* The client has gone; the pods may still read what it sent. */
    char netns[NETWORK_PATH_MAX];
};

static struct forward_session *of(struct session *session)
{
    return LIST_ITEM(session, struct forward_session, session);
}

/* -- Connections ------------------------------------------------------------------------------- */

static void release(struct connection *connection)
{
    relay_destroy(&connection->relay);
    buffer_deinit(&connection->early);
    free(connection);
}

/* It is over. What runs for it on a worker frees it at its end. */
static void drop(struct connection *connection)
{
    struct forward_session *session = connection->session;

    list_remove(&connection->link);
    session->connections_count--;
    connection->session = NULL;
    if (connection->phase != DIALING) {
        release(connection);
    }
    if (session->has_fixed_ports && session->connections_count == 0) {
        conversation_end(&session->conversation);
    }
    if (session->is_leaving && session->connections_count == 0) {
        env_timer_start(session->timer, 0, 0); /* Who called us may still look at it. */
    }
}

static struct connection *find(struct forward_session *session, uint32_t id)
{
    for (struct list *link = session->connections.next; link != &session->connections;
         link = link->next) {
        struct connection *connection = LIST_ITEM(link, struct connection, link);
        if ((connection->has_data && connection->data_id == id) ||
            (connection->has_error && connection->error_id == id)) {
            return connection;
        }
    }
    return NULL;
}

/* Say what went wrong with it, and that nothing more comes. */
static void fail(struct connection *connection, const struct error *error)
{
    struct conversation *conversation = &connection->session->conversation;
    char text[TEXT_MAX];

    snprintf(text, sizeof text, "error forwarding port %u to the pod: %s", connection->port,
        error->text);
    conversation_send(conversation, connection->error_id, bytes_of_string(text));
    conversation_finish(conversation, connection->error_id);
    conversation_finish(conversation, connection->data_id);
    drop(connection);
}

/* -- From the pod ------------------------------------------------------------------------------ */

static void on_pod_data(void *data, struct bytes piece)
{
    struct connection *connection = data;
    struct forward_session *session = connection->session;

    conversation_send(&session->conversation, connection->data_id, piece);
    if (!conversation_is_full(&session->conversation)) {
        return;
    }
    for (struct list *link = session->connections.next; link != &session->connections;
         link = link->next) {
        struct relay *relay = LIST_ITEM(link, struct connection, link)->relay;
        if (relay != NULL) {
            relay_stop(relay);
        }
    }
}

static void on_pod_ended(void *data)
{
    struct connection *connection = data;
    struct conversation *conversation = &connection->session->conversation;

    conversation_finish(conversation, connection->error_id);
    conversation_finish(conversation, connection->data_id);
    drop(connection);
}

/* The client goes on when no pod is behind. */
static void go_on(struct forward_session *session)
{
    for (struct list *link = session->connections.next; link != &session->connections;
         link = link->next) {
        const struct connection *connection = LIST_ITEM(link, struct connection, link);
        if ((connection->relay != NULL && relay_is_full(connection->relay)) ||
            connection->early.size >= RELAY_FULL) {
            return;
        }
    }
    conversation_start(&session->conversation);
}

static void on_pod_drained(void *data)
{
    go_on(((struct connection *)data)->session);
}

static const struct relay_hooks relay_hooks = {
    .on_data = on_pod_data, .on_ended = on_pod_ended, .on_drained = on_pod_drained};

/* -- To the pod -------------------------------------------------------------------------------- */

/* False where that failed: the connection is gone. */
static bool write_data(struct connection *connection, struct bytes piece)
{
    struct forward_session *session = connection->session;
    const struct error error = {.code = ERR_NO_MEMORY, .text = "out of memory"};
    enum err err = connection->relay != NULL
                       ? relay_write(connection->relay, piece)
                       : buffer_append(&connection->early, piece.base, piece.size);

    if (err != ERR_OK) {
        fail(connection, &error);
        return false;
    }
    if (connection->relay != NULL ? relay_is_full(connection->relay)
                                  : connection->early.size >= RELAY_FULL) {
        conversation_stop(&session->conversation);
    }
    return true;
}

static void run_dial(struct env_job *job)
{
    struct connection *connection = LIST_ITEM(job, struct connection, job);

    (void)!pod_dial(connection->netns, connection->port, &connection->socket, &connection->error);
}

static void on_dialed(struct env_job *job)
{
    struct connection *connection = LIST_ITEM(job, struct connection, job);
    struct forward_session *session = connection->session;
    struct error *error = &connection->error;
    bool is_there = true;
    struct buffer early;

    connection->phase = OPEN;
    if (session == NULL) {
        relay_drop(connection->env, connection->socket);
        release(connection);
        return;
    }
    if (error->code == ERR_OK) {
        enum err err = relay_create(connection->env, RELAY_SOCKET, connection->socket, &relay_hooks,
            connection, &connection->relay);
        if (err != ERR_OK) {
            error_set(error, err, "%s", err_text(err));
        }
    }
    if (error->code != ERR_OK) {
        fail(connection, error);
        return;
    }
    relay_start(connection->relay);
    early = connection->early;
    connection->early = (struct buffer){0};
    if (early.size > 0) {
        is_there = write_data(connection, buffer_bytes(&early));
    }
    buffer_deinit(&early);
    if (is_there && connection->has_finished) {
        relay_finish(connection->relay);
    }
    go_on(session);
}

static void dial(struct connection *connection)
{
    struct session_shared *shared = connection->session->shared;

    connection->phase = DIALING;
    connection->job.run = run_dial;
    connection->job.on_done = on_dialed;
    env_worker_submit(shared->dialers[shared->next_dialer++ % SESSION_DIALERS], &connection->job);
}

/* -- What the client does ---------------------------------------------------------------------- */

/* The connection of that number, or a new one; NULL where there is no room. */
static struct connection *have_connection(
    struct forward_session *session, const struct channel *channel)
{
    struct connection *connection;

    for (struct list *link = session->connections.next; link != &session->connections;
         link = link->next) {
        connection = LIST_ITEM(link, struct connection, link);
        if (connection->phase == WAITING && connection->number == channel->connection) {
            return connection;
        }
    }
    connection = session->connections_count == FORWARD_CONNECTIONS_MAX
                     ? NULL
                     : calloc(1, sizeof *connection);
    if (connection == NULL) {
        return NULL;
    }
    connection->session = session;
    connection->env = session->shared->env;
    connection->number = channel->connection;
    connection->port = channel->port;
    connection->socket = -1;
    buffer_init(&connection->early, EARLY_MAX);
    snprintf(connection->netns, sizeof connection->netns, "%s", session->netns);
    list_push_back(&session->connections, &connection->link);
    session->connections_count++;
    return connection;
}

static void on_opened(void *data, const struct channel *channel)
{
    struct forward_session *session = data;
    struct connection *connection = channel->port == 0 ? NULL : have_connection(session, channel);

    if (connection == NULL) {
        return; /* The client gives up in its own time. */
    }
    if (channel->kind == CHANNEL_DATA) {
        connection->has_data = true;
        connection->data_id = channel->id;
    } else if (channel->kind == CHANNEL_ERROR) {
        connection->has_error = true;
        connection->error_id = channel->id;
    }
    if (connection->has_data && connection->has_error) {
        dial(connection);
    }
}

static void on_data(void *data, uint32_t id, struct bytes piece)
{
    struct connection *connection = find(data, id);

    if (connection != NULL && connection->has_data && connection->data_id == id) {
        (void)write_data(connection, piece);
    }
}

static void on_finished(void *data, uint32_t id)
{
    struct connection *connection = find(data, id);

    if (connection != NULL && connection->has_data && connection->data_id == id) {
        connection->has_finished = true;
        if (connection->relay != NULL) {
            relay_finish(connection->relay);
        }
    }
}

static void on_reset(void *data, uint32_t id)
{
    struct forward_session *session = data;
    struct connection *connection = find(session, id);

    if (connection != NULL) {
        if (connection->has_data && connection->data_id == id) {
            conversation_finish(&session->conversation, connection->error_id);
        }
        drop(connection);
    }
}

static const struct channels_hooks channels_hooks = {
    .on_opened = on_opened, .on_data = on_data, .on_finished = on_finished, .on_reset = on_reset};

/* -- The interface ----------------------------------------------------------------------------- */

static void on_input(struct session *session, struct bytes chunk)
{
    conversation_feed(&of(session)->conversation, chunk);
}

static void on_drained(struct session *base)
{
    struct forward_session *session = of(base);

    for (struct list *link = session->connections.next; link != &session->connections;
         link = link->next) {
        struct relay *relay = LIST_ITEM(link, struct connection, link)->relay;
        if (relay != NULL) {
            relay_start(relay);
        }
    }
}

static void destroy(struct session *base)
{
    struct forward_session *session = of(base);

    session->has_fixed_ports = false; /* Nobody is there to be told of their end. */
    session->is_leaving = false;
    while (!list_is_empty(&session->connections)) {
        drop(LIST_ITEM(session->connections.next, struct connection, link));
    }
    list_remove(&base->leaving);
    conversation_deinit(&session->conversation);
    env_timer_destroy(&session->timer);
    free(session);
}

/* What the client has sent still goes to the pods; what they say is passed over. */
static void leave(struct session *base)
{
    struct forward_session *session = of(base);
    struct list *next;

    session->is_leaving = true;
    conversation_leave(&session->conversation);
    list_push_back(&session->shared->leaving, &base->leaving);
    env_timer_start(session->timer, session->connections_count == 0 ? 0 : SESSION_LEAVE_MS, 0);
    for (struct list *link = session->connections.next; link != &session->connections;
         link = next) {
        struct connection *connection = LIST_ITEM(link, struct connection, link);
        next = link->next;
        connection->has_finished = true;
        if (connection->phase == WAITING) {
            drop(connection);
        } else if (connection->relay != NULL) {
            relay_start(connection->relay);
            relay_finish(connection->relay);
        }
    }
}

static void on_timer_expired(void *data)
{
    destroy(data);
}

static const struct session_ops ops = {
    .on_input = on_input, .on_drained = on_drained, .leave = leave, .destroy = destroy};

enum err forward_session_create(
    const struct session_options *options, struct session **out_session, struct error *error)
{
    struct forward_session *session = calloc(1, sizeof *session);
    struct session_shared *shared = options->shared;
    enum err err;

    if (session == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    session->session.ops = &ops;
    list_init(&session->session.leaving);
    session->shared = shared;
    list_init(&session->connections);
    snprintf(session->netns, sizeof session->netns, "%s", options->target->netns);
    err = env_timer_create(shared->env, on_timer_expired, &session->session, &session->timer);
    for (size_t i = 0; i < SESSION_DIALERS && err == ERR_OK; i++) {
        if (shared->dialers[i] == NULL) {
            err = env_worker_create(shared->env, "dial", &shared->dialers[i]);
        }
    }
    if (err != ERR_OK) {
        error_set(error, err, "cannot forward ports: %s", err_text(err));
    } else {
        err = conversation_init(&session->conversation, options, &channels_hooks, session, error);
    }
    if (err != ERR_OK) {
        destroy(&session->session);
        return err;
    }
    session->has_fixed_ports = session->conversation.upgrade.transport == UPGRADE_WEB_SOCKET;
    *out_session = &session->session;
    return ERR_OK;
}
