/* SPDX-License-Identifier: Apache-2.0 */
#include "log/porter.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/trace.h"

/* A connection that has not said yet who it is. */
struct arrival {
    struct porter *porter;
    struct list link_in_porter;
    struct link *link;
};

struct porter {
    struct env *env;
    struct env_listener *listener;
    struct porter_options options;
    bool is_open;
    struct list arrivals;
    uint32_t arrivals_count;
    uint64_t strangers;
};

static void free_arrival(struct arrival *arrival)
{
    list_remove(&arrival->link_in_porter);
    arrival->porter->arrivals_count--;
    free(arrival);
}

static void turn_away(struct porter *porter, struct link *link, const char *why)
{
    porter->strangers++;
    trace(TRACE_WARNING, "porter", "rejected the connection from %s: %s", link_peer_address(link),
        why);
    link_destroy(&link, false);
}

static void on_ready(void *data, struct link *link, const struct link_hello *hello)
{
    struct arrival *arrival = data;
    struct porter *porter = arrival->porter;
    struct desk_stat stat;

    free_arrival(arrival);
    if (link_is_between_servers(hello->purpose)) {
        peers_adopt(porter->options.peers, link);
        return;
    }
    if (porter->options.desk == NULL) {
        link_destroy(&link, false);
        return;
    }
    desk_stat(porter->options.desk, &stat);
    if (stat.sessions >= PORTER_SESSIONS_MAX) {
        turn_away(porter, link, "too many clients");
    } else if (hello->purpose == LINK_JOIN && stat.joiners >= PORTER_JOINERS_MAX) {
        turn_away(porter, link, "too many joining servers");
    } else {
        desk_adopt(porter->options.desk, link);
    }
}

static void on_closed(void *data, struct link *link, const struct error *error)
{
    struct arrival *arrival = data;

    (void)error;
    arrival->porter->strangers++;
    free_arrival(arrival);
    link_destroy(&link, false);
}

/* A server that is not a member is refused before it believes to be connected. */
static bool is_accepted(void *data, const struct link_hello *hello,
    const struct pki_identity *identity, struct error *error)
{
    struct porter *porter = ((struct arrival *)data)->porter;

    if (peers_is_revoked(porter->options.peers, identity, error)) {
        return false;
    }
    if (!link_is_between_servers(hello->purpose) ||
        peers_is_welcome(porter->options.peers, hello->server_id)) {
        return true;
    }
    error_set(
        error, ERR_FORBIDDEN, "server %llu is not a member", (unsigned long long)hello->server_id);
    return false;
}

static void on_accepted(void *data, struct env_stream *stream)
{
    struct porter *porter = data;
    struct link_options options = {.tls = porter->options.tls,
        .hello = porter->options.hello,
        .callbacks = {.on_ready = on_ready, .on_closed = on_closed},
        .is_accepted = is_accepted,
        .hub = porter->is_open ? peers_hub(porter->options.peers) : NULL};
    struct arrival *arrival = NULL;

    if (porter->is_open && porter->arrivals_count < PORTER_WAITING_MAX) {
        arrival = calloc(1, sizeof *arrival);
    }
    if (arrival == NULL) {
        env_stream_destroy(&stream);
        return;
    }
    arrival->porter = porter;
    options.data = arrival;
    list_push_back(&porter->arrivals, &arrival->link_in_porter);
    porter->arrivals_count++;
    if (link_accept(porter->env, stream, &options, &arrival->link) != ERR_OK) {
        env_stream_destroy(&stream);
        free_arrival(arrival);
    }
}

enum err porter_create(
    struct env *env, const char *address, struct porter **out_porter, struct error *error)
{
    struct porter *porter = calloc(1, sizeof *porter);
    enum err err;

    if (porter == NULL) {
        return error_set(error, ERR_NO_MEMORY, "cannot listen on %s: out of memory", address);
    }
    porter->env = env;
    list_init(&porter->arrivals);
    err = env_listen(env, address, on_accepted, porter, &porter->listener, error);
    if (err != ERR_OK) {
        porter_destroy(&porter);
        return err;
    }
    *out_porter = porter;
    return ERR_OK;
}

const char *porter_address(const struct porter *porter)
{
    return env_listener_address(porter->listener);
}

void porter_open(struct porter *porter, const struct porter_options *options)
{
    CHECK(!porter->is_open || porter->options.desk == NULL);
    porter->options = *options;
    porter->is_open = true;
}

void porter_close(struct porter *porter)
{
    porter->is_open = false;
    if (porter->listener != NULL) {
        env_listener_destroy(&porter->listener);
    }
    while (!list_is_empty(&porter->arrivals)) {
        struct arrival *arrival = LIST_ITEM(porter->arrivals.next, struct arrival, link_in_porter);
        link_destroy(&arrival->link, false);
        free_arrival(arrival);
    }
}

void porter_destroy(struct porter **pointer)
{
    struct porter *porter = *pointer;

    *pointer = NULL;
    if (porter == NULL) {
        return;
    }
    porter_close(porter);
    free(porter);
}

uint64_t porter_strangers(const struct porter *porter)
{
    return porter->strangers;
}
