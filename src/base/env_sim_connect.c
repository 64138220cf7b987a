/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/env_address.h"
#include "base/env_sim_net.h"

#define CONNECT_RETRY_NS ENV_SIM_SECOND
#define CONNECT_TIMEOUT_NS (120 * ENV_SIM_SECOND)

static bool is_self(const char *host)
{
    return strcmp(host, "localhost") == 0 || strncmp(host, "127.", 4) == 0 ||
           strcmp(host, "::1") == 0;
}

struct env_sim_host *env_sim_net_find(struct boot *boot, const char *name)
{
    if (is_self(name)) {
        return boot->host;
    }
    for (size_t i = 0; i < boot->sim->hosts_count; i++) {
        if (strcmp(boot->sim->hosts[i]->name, name) == 0) {
            return boot->sim->hosts[i];
        }
    }
    return NULL;
}

bool env_sim_net_is_ours(const struct boot *boot, const char *name)
{
    return is_self(name) || strcmp(name, boot->host->name) == 0 || strcmp(name, "0.0.0.0") == 0 ||
           strcmp(name, "::") == 0;
}

static struct env_listener *find_listener(const struct boot *boot, uint16_t port)
{
    for (struct list *link = boot->listeners.next; link != &boot->listeners; link = link->next) {
        struct env_listener *listener = LIST_ITEM(link, struct env_listener, link);

        if (listener->port == port) {
            return listener;
        }
    }
    return NULL;
}

uint16_t env_sim_net_next_port(struct env_sim_host *host)
{
    if (host->port_next == UINT16_MAX) {
        host->port_next = 32768;
    }
    return host->port_next++;
}

static void on_connect_answered(struct happening *happening)
{
    struct env_stream *stream = LIST_ITEM(happening, struct env_stream, connecting);

    env_sim_fold(
        stream->boot->sim, NOTE_CONNECTED, stream->boot, stream->id, stream->connect_result);
    if (stream->connect_result == ERR_OK) {
        stream->phase = PHASE_CONNECTED;
        snprintf(stream->peer, sizeof stream->peer, "%s", stream->target);
        env_sim_net_pump(stream);
    } else {
        stream->phase = PHASE_BROKEN;
        env_sim_net_answer_all(stream, ERR_CANCELED);
    }
    env_sim_net_wake_reader(stream);
    stream->on_connected(stream->connected_data, stream->connect_result);
}

static void answer_connect(struct env_stream *stream, enum err result, uint64_t delay)
{
    struct env_sim *sim = stream->boot->sim;

    stream->connect_result = result;
    stream->connecting.run = on_connect_answered;
    stream->connecting.boot = stream->boot;
    env_sim_schedule(sim, &stream->connecting, sim->now_ns + delay);
}

static void on_accept_due(struct happening *happening)
{
    struct env_listener *listener = LIST_ITEM(happening, struct env_listener, accepting);
    struct env_sim *sim = listener->boot->sim;
    struct env_stream *stream =
        LIST_ITEM(list_pop_front(&listener->waiting), struct env_stream, accept_link);

    if (!list_is_empty(&listener->waiting)) {
        env_sim_schedule(sim, &listener->accepting, sim->now_ns);
    }
    listener->boot->handles_count++;
    env_sim_fold(sim, NOTE_ACCEPTED, listener->boot, stream->id, listener->port);
    listener->on_accepted(listener->data, stream);
}

static void establish(
    struct env_stream *stream, struct env_sim_host *target, struct env_listener *listener)
{
    struct env_sim *sim = stream->boot->sim;
    struct env_stream *server = env_sim_net_new_stream(target->boot);

    env_sim_net_join(stream, server);
    server->phase = PHASE_CONNECTED;
    snprintf(server->peer, sizeof server->peer, "%s:%u", stream->boot->host->name,
        env_sim_net_next_port(stream->boot->host));
    list_push_back(&listener->waiting, &server->accept_link);
    if (listener->accepting.place == 0) {
        env_sim_schedule(sim, &listener->accepting, sim->now_ns);
    }
}

/* The request to connect reaches the other machine, or does not. */
static void on_connect_arrived(struct happening *happening)
{
    struct env_stream *stream = LIST_ITEM(happening, struct env_stream, connecting);
    struct env_sim *sim = stream->boot->sim;
    struct env_sim_host *source = stream->boot->host;
    struct env_listener *listener;
    struct env_sim_host *target;
    char host[ENV_HOST_MAX];
    uint16_t port;

    CHECK(env_address_split(stream->target, host, &port, NULL) == ERR_OK);
    target = env_sim_net_find(stream->boot, host);
    if (target == NULL) {
        answer_connect(stream, ERR_NOT_FOUND, 0);
        return;
    }
    if (env_sim_net_is_cut(sim, source, target) || env_sim_net_is_cut(sim, target, source)) {
        if (sim->now_ns - stream->connect_since >= CONNECT_TIMEOUT_NS) {
            answer_connect(stream, ERR_TIMEOUT, 0);
        } else {
            env_sim_schedule(sim, &stream->connecting, sim->now_ns + CONNECT_RETRY_NS);
        }
        return;
    }
    listener = target->boot == NULL ? NULL : find_listener(target->boot, port);
    if (listener == NULL) {
        answer_connect(stream, ERR_REFUSED, env_sim_net_latency(sim, target, source));
        return;
    }
    establish(stream, target, listener);
    answer_connect(stream, ERR_OK, env_sim_net_latency(sim, target, source));
}

enum err env_sim_connect(struct env *env, const char *address, env_connected_fn on_connected,
    void *data, struct env_stream **out_stream, struct error *error)
{
    struct boot *boot = env_sim_boot(env);
    struct env_sim_host *target;
    struct env_stream *stream;
    char host[ENV_HOST_MAX];
    uint16_t port;
    enum err err = env_address_split(address, host, &port, error);

    if (err != ERR_OK) {
        return err;
    }
    if (port == 0) {
        return error_set(error, ERR_INVALID, "cannot connect to port 0 of \"%s\"", host);
    }
    if (boot->is_dead) {
        return error_set(error, ERR_CANCELED, "cannot connect: the machine is down");
    }
    stream = env_sim_net_new_stream(boot);
    stream->phase = PHASE_CONNECTING;
    stream->on_connected = on_connected;
    stream->connected_data = data;
    stream->connect_since = boot->sim->now_ns;
    snprintf(stream->target, sizeof stream->target, "%s", address);
    stream->connecting = (struct happening){.run = on_connect_arrived};
    target = env_sim_net_find(boot, host);
    env_sim_schedule(boot->sim, &stream->connecting,
        boot->sim->now_ns +
            env_sim_net_latency(boot->sim, boot->host, target == NULL ? boot->host : target));
    boot->handles_count++;
    *out_stream = stream;
    return ERR_OK;
}

enum err env_sim_listen(struct env *env, const char *address, env_accepted_fn on_accepted,
    void *data, struct env_listener **out_listener, struct error *error)
{
    struct boot *boot = env_sim_boot(env);
    struct env_listener *listener;
    char host[ENV_HOST_MAX];
    uint16_t port;
    enum err err = env_address_split(address, host, &port, error);

    if (err != ERR_OK) {
        return err;
    }
    if (boot->is_dead) {
        return error_set(error, ERR_CANCELED, "cannot listen: the machine is down");
    }
    if (!env_sim_net_is_ours(boot, host)) {
        return error_set(
            error, ERR_CONNECTION, "cannot listen on %s: not a local address", address);
    }
    while (port == 0) {
        port = env_sim_net_next_port(boot->host);
        port = find_listener(boot, port) == NULL ? port : 0;
    }
    if (find_listener(boot, port) != NULL) {
        return error_set(error, ERR_CONNECTION, "cannot listen on %s: in use", address);
    }
    listener = env_sim_alloc(sizeof *listener);
    listener->handle.ops = &env_sim_ops;
    listener->boot = boot;
    listener->port = port;
    listener->on_accepted = on_accepted;
    listener->data = data;
    listener->accepting = (struct happening){.boot = boot, .run = on_accept_due};
    list_init(&listener->waiting);
    snprintf(listener->address, sizeof listener->address, "%s:%u", boot->host->name, port);
    list_push_back(&boot->listeners, &listener->link);
    boot->handles_count++;
    *out_listener = listener;
    return ERR_OK;
}

const char *env_sim_listener_address(const struct env_listener *listener)
{
    return listener->address;
}

void env_sim_listener_destroy(struct env_listener *listener)
{
    struct list *link;

    env_sim_cancel(listener->boot->sim, &listener->accepting);
    while ((link = list_pop_front(&listener->waiting)) != NULL) {
        env_sim_net_free_stream(LIST_ITEM(link, struct env_stream, accept_link));
    }
    list_remove(&listener->link);
    listener->boot->handles_count--;
    free(listener);
}
