/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <stdlib.h>

#include "base/env_address.h"
#include "base/env_sim_net.h"
#include "base/try.h"

struct datagram {
    struct list link;          /* In env_sim.datagrams, then in env_udp.received. */
    struct happening arriving; /* Arrival at the destination host. */
    struct env_sim_host *from, *to;
    uint16_t from_port, to_port;
    size_t size;
    uint8_t bytes[];
};

struct env_udp {
    struct env_handle handle;
    struct boot *boot;
    struct list link; /* In boot.sockets. */
    uint64_t id;
    uint16_t port;
    const struct env_sim_host *peer; /* The connected peer, or NULL. */
    uint16_t peer_port;
    env_datagram_fn on_received;
    void *data;
    struct list received;       /* struct datagram. */
    struct happening readiness; /* Delivers the first received datagram. */
    char address[ENV_ADDRESS_MAX];
};

static struct env_udp *find_socket(const struct boot *boot, uint16_t port)
{
    for (struct list *link = boot->sockets.next; link != &boot->sockets; link = link->next) {
        struct env_udp *udp = LIST_ITEM(link, struct env_udp, link);
        if (udp->port == port) {
            return udp;
        }
    }
    return NULL;
}

static void drop_all(struct list *datagrams)
{
    struct list *link;

    while ((link = list_pop_front(datagrams)) != NULL) {
        free(LIST_ITEM(link, struct datagram, link));
    }
}

static void on_ready(struct happening *happening)
{
    struct env_udp *udp = LIST_ITEM(happening, struct env_udp, readiness);
    struct datagram *datagram = LIST_ITEM(list_pop_front(&udp->received), struct datagram, link);
    struct env_peer peer = {{datagram->from->index, datagram->from_port, 0, 0}};

    if (!list_is_empty(&udp->received)) {
        env_sim_schedule(udp->boot->sim, &udp->readiness, udp->boot->sim->now_ns);
    }
    env_sim_fold(udp->boot->sim, NOTE_DATAGRAM, udp->boot, udp->id,
        env_sim_sum(bytes_of(datagram->bytes, datagram->size)));
    udp->on_received(udp->data, &peer, bytes_of(datagram->bytes, datagram->size));
    free(datagram);
}

/* Undeliverable datagrams are dropped silently. */
static void on_arrived(struct happening *happening)
{
    struct datagram *datagram = LIST_ITEM(happening, struct datagram, arriving);
    struct env_sim_host *to = datagram->to;
    struct env_udp *udp = to->boot == NULL ? NULL : find_socket(to->boot, datagram->to_port);
    struct env_sim *sim = to->sim;

    list_remove(&datagram->link);
    if (udp == NULL || env_sim_net_is_cut(sim, datagram->from, to) ||
        (udp->peer != NULL &&
            (udp->peer != datagram->from || udp->peer_port != datagram->from_port))) {
        free(datagram);
        return;
    }
    list_push_back(&udp->received, &datagram->link);
    if (udp->readiness.place == 0) {
        env_sim_schedule(sim, &udp->readiness, sim->now_ns);
    }
}

static enum err create(struct boot *boot, const char *host, uint16_t port, struct env_udp **out_udp)
{
    struct env_udp *udp;

    if (boot->is_dead) {
        return ERR_CANCELED;
    }
    while (port == 0) {
        port = env_sim_net_next_port(boot->host);
        port = find_socket(boot, port) == NULL ? port : 0;
    }
    if (find_socket(boot, port) != NULL || !env_sim_net_is_ours(boot, host)) {
        return ERR_CONNECTION;
    }
    udp = env_sim_alloc(sizeof *udp);
    udp->handle.ops = &env_sim_ops;
    udp->boot = boot;
    udp->id = env_sim_id(boot->sim);
    udp->port = port;
    udp->readiness = (struct happening){.boot = boot, .run = on_ready};
    list_init(&udp->received);
    list_push_back(&boot->sockets, &udp->link);
    snprintf(udp->address, sizeof udp->address, "%s:%u", boot->host->name, port);
    boot->handles_count++;
    *out_udp = udp;
    return ERR_OK;
}

enum err env_sim_udp_bind(struct env *env, const char *address, env_datagram_fn on_received,
    void *data, struct env_udp **out_udp, struct error *error)
{
    char host[ENV_HOST_MAX];
    uint16_t port;
    enum err err;

    TRY(env_address_split(address, host, &port, error));
    err = create(env_sim_boot(env), host, port, out_udp);
    if (err != ERR_OK) {
        return error_set(error, err, "cannot receive at %s: %s", address, err_text(err));
    }
    (*out_udp)->on_received = on_received;
    (*out_udp)->data = data;
    return ERR_OK;
}

enum err env_sim_udp_connect(struct env *env, const char *address, env_datagram_fn on_received,
    void *data, struct env_udp **out_udp, struct error *error)
{
    struct boot *boot = env_sim_boot(env);
    struct env_sim_host *peer;
    char host[ENV_HOST_MAX];
    uint16_t port;
    enum err err;

    TRY(env_address_split(address, host, &port, error));
    peer = env_sim_net_find(boot, host);
    err = peer == NULL ? ERR_NOT_FOUND : create(boot, boot->host->name, 0, out_udp);
    if (err != ERR_OK) {
        return error_set(error, err, "cannot reach %s: %s", address, err_text(err));
    }
    (*out_udp)->peer = peer;
    (*out_udp)->peer_port = port;
    (*out_udp)->on_received = on_received;
    (*out_udp)->data = data;
    return ERR_OK;
}

const char *env_sim_udp_address(const struct env_udp *udp)
{
    return udp->address;
}

void env_sim_udp_send(struct env_udp *udp, const struct env_peer *to, struct bytes datagram)
{
    struct env_sim *sim = udp->boot->sim;
    struct env_sim_host *target = sim->hosts[to == NULL ? udp->peer->index : (size_t)to->words[0]];
    struct datagram *sent;

    if (udp->boot->is_dead || datagram.size > ENV_DATAGRAM_MAX ||
        env_sim_chance(sim, sim->links[udp->boot->host->index][target->index].breaks_per_million)) {
        return;
    }
    sent = env_sim_alloc(sizeof *sent + datagram.size);
    sent->from = udp->boot->host;
    sent->from_port = udp->port;
    sent->to = target;
    sent->to_port = to == NULL ? udp->peer_port : (uint16_t)to->words[1];
    sent->size = datagram.size;
    memcpy(sent->bytes, datagram.base, datagram.size);
    sent->arriving = (struct happening){.run = on_arrived};
    list_push_back(&sim->datagrams, &sent->link);
    env_sim_schedule(
        sim, &sent->arriving, sim->now_ns + env_sim_net_latency(sim, udp->boot->host, target));
}

void env_sim_udp_destroy(struct env_udp *udp)
{
    env_sim_cancel(udp->boot->sim, &udp->readiness);
    drop_all(&udp->received);
    list_remove(&udp->link);
    udp->boot->handles_count--;
    free(udp);
}

void env_sim_udp_crash(struct boot *boot)
{
    struct list *link;

    while ((link = list_pop_front(&boot->sockets)) != NULL) {
        struct env_udp *udp = LIST_ITEM(link, struct env_udp, link);
        env_sim_cancel(boot->sim, &udp->readiness);
        drop_all(&udp->received);
    }
}

void env_sim_udp_deinit(struct env_sim *sim)
{
    for (struct list *link = sim->datagrams.next; link != &sim->datagrams; link = link->next) {
        env_sim_cancel(sim, &LIST_ITEM(link, struct datagram, link)->arriving);
    }
    drop_all(&sim->datagrams);
}
