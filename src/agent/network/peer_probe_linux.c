/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/peer_probe_linux.h"

#include <errno.h>
#include <linux/icmp.h>
#include <linux/ip.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PEERS_SIZE_MAX = 16 << 20, READS_MAX = 1024, ECHO_ID = 0x726b };

static void close_file(int *file)
{
    if (*file >= 0) {
        close(*file);
    }
    *file = -1;
}

static void clear(struct peer_probe_slot *slot)
{
    close_file(&slot->to_gateway);
    close_file(&slot->to_agent);
    *slot = (struct peer_probe_slot){.to_gateway = -1, .to_agent = -1};
}

void peer_probe_init(struct peer_probe *probe, const struct ip *gateway, uint16_t agent_port)
{
    /* Each node starts at a different peer. */
    *probe = (struct peer_probe){.gateway = *gateway,
        .agent_port = agent_port,
        .icmp = -1,
        .peers.size_max = PEERS_SIZE_MAX,
        .next = ip_number(gateway) >> 8};
    for (int i = 0; i < PEER_PROBE_SLOTS; i++) {
        probe->slots[i] = (struct peer_probe_slot){.to_gateway = -1, .to_agent = -1};
    }
}

void peer_probe_deinit(struct peer_probe *probe)
{
    for (int i = 0; i < PEER_PROBE_SLOTS; i++) {
        clear(&probe->slots[i]);
    }
    close_file(&probe->icmp);
    buffer_deinit(&probe->peers);
}

/* -- Sending ----------------------------------------------------------------------------------- */

static struct sockaddr_in socket_address(const struct ip *ip, uint16_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(ip_number(ip))};
}

/* Open a non-blocking socket, bound to `source` unless that is NULL. Returns -1 on failure. */
static int open_socket(int type, int protocol, const struct ip *source)
{
    int file = socket(AF_INET, type | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);
    struct sockaddr_in from = source != NULL ? socket_address(source, 0) : (struct sockaddr_in){0};

    if (file >= 0 && source != NULL && bind(file, (struct sockaddr *)&from, sizeof from) != 0) {
        close_file(&file);
    }
    return file;
}

/* Start a TCP connection. Returns -1 if that fails at once, for example without a route. This
 * counts as no response. */
static int begin_connecting(const struct ip *source, const struct ip *to, uint16_t port)
{
    struct sockaddr_in address = socket_address(to, port);
    int file = open_socket(SOCK_STREAM, 0, source);

    if (file >= 0 && connect(file, (struct sockaddr *)&address, sizeof address) != 0 &&
        errno != EINPROGRESS) {
        close_file(&file);
    }
    return file;
}

static void send_probes(struct peer_probe *probe, struct peer_probe_slot *slot, bool is_repeated)
{
    struct icmphdr echo = {.type = ICMP_ECHO, .un.echo.id = htons(ECHO_ID)};
    struct sockaddr_in to = socket_address(&slot->peer.gateway, 0);

    echo.checksum = htons((uint16_t) ~((ICMP_ECHO << 8) + ECHO_ID));
    (void)sendto(probe->icmp, &echo, sizeof echo, 0, (struct sockaddr *)&to, sizeof to);
    if (is_repeated) {
        slot->to_gateway =
            begin_connecting(&probe->gateway, &slot->peer.gateway, probe->agent_port);
        slot->to_agent = begin_connecting(NULL, &slot->peer.node, probe->agent_port);
    }
}

static bool is_same(const struct peer_probe_peer *a, const struct peer_probe_peer *b)
{
    return ip_compare(&a->node, &b->node) == 0 && ip_compare(&a->gateway, &b->gateway) == 0;
}

/* Give a free slot to the next peer that has none. */
static void fill(struct peer_probe *probe, struct peer_probe_slot *slot)
{
    const struct peer_probe_peer *peers = (const void *)probe->peers.base;
    size_t count = probe->peers.size / sizeof *peers;

    for (size_t tried = 0; tried < count && tried <= PEER_PROBE_SLOTS; tried++) {
        const struct peer_probe_peer *peer = &peers[probe->next++ % count];
        bool is_taken = false;

        for (int i = 0; i < PEER_PROBE_SLOTS; i++) {
            is_taken = is_taken || is_same(&probe->slots[i].peer, peer);
        }
        if (!is_taken) {
            slot->peer = *peer;
            send_probes(probe, slot, false);
            return;
        }
    }
}

/* -- Responses --------------------------------------------------------------------------------- */

static void read_echoes(struct peer_probe *probe)
{
    struct iphdr header;

    for (int i = 0; i < READS_MAX && recv(probe->icmp, &header, sizeof header, 0) == sizeof header;
         i++) {
        for (int k = 0; k < PEER_PROBE_SLOTS; k++) {
            probe->slots[k].has_echoed |=
                ntohl(header.saddr) == ip_number(&probe->slots[k].peer.gateway);
        }
    }
}

/* Close a connecting socket. Returns 0 if it had connected, otherwise an errno value. */
static int outcome_of(int *file)
{
    struct pollfd ready = {.fd = *file, .events = POLLOUT};
    int code = ETIMEDOUT;
    socklen_t size = sizeof code;

    if (*file >= 0 && poll(&ready, 1, 0) == 1) {
        (void)getsockopt(*file, SOL_SOCKET, SO_ERROR, &code, &size);
    }
    close_file(file);
    return code;
}

static bool is_known(const struct peer_probe *probe, const struct peer_probe_peer *peer)
{
    const struct peer_probe_peer *peers = (const void *)probe->peers.base;

    for (size_t i = 0; i < probe->peers.size / sizeof *peers; i++) {
        if (is_same(&peers[i], peer)) {
            return true;
        }
    }
    return false;
}

/* Check a peer's responses to the last round. If it may be unreachable, probe it again; otherwise
 * free its slot. `misses` also counts the first round without a response. */
static void evaluate(struct peer_probe *probe, struct peer_probe_slot *slot)
{
    int gateway = outcome_of(&slot->to_gateway), agent = outcome_of(&slot->to_agent);
    bool has_responded = slot->has_echoed || gateway == 0 || gateway == ECONNREFUSED;

    probe->silent_rounds = has_responded ? 0 : probe->silent_rounds;
    if (has_responded || (slot->misses > 0 && agent != 0) || !is_known(probe, &slot->peer)) {
        clear(slot);
    } else {
        slot->misses += slot->misses <= PEER_PROBE_MISSES;
        send_probes(probe, slot, true);
    }
}

bool peer_probe_round(struct peer_probe *probe, char out_names[PEER_PROBE_TEXT_MAX])
{
    const uint32_t ignored_types = ~(1u << ICMP_ECHOREPLY);
    int size = 0;

    if (probe->icmp < 0) {
        probe->icmp = open_socket(SOCK_RAW, IPPROTO_ICMP, &probe->gateway);
        (void)setsockopt(probe->icmp, SOL_RAW, ICMP_FILTER, &ignored_types, sizeof ignored_types);
    }
    read_echoes(probe);
    probe->silent_rounds += probe->silent_rounds <= PEER_PROBE_MISSES;
    out_names[0] = '\0';
    for (int i = 0; i < PEER_PROBE_SLOTS; i++) {
        struct peer_probe_slot *slot = &probe->slots[i];

        if (slot->peer.node.size > 0) {
            evaluate(probe, slot);
        }
        if (slot->misses > PEER_PROBE_MISSES) {
            size += snprintf(out_names + size, (size_t)(PEER_PROBE_TEXT_MAX - size), "%s%s",
                size > 0 ? ", " : "", slot->peer.name);
        }
    }
    /* Free the last slot after a miss, so that unreachable peers cannot occupy all slots. */
    if (probe->slots[PEER_PROBE_SLOTS - 1].misses > 0) {
        clear(&probe->slots[PEER_PROBE_SLOTS - 1]);
    }
    for (int i = 0; i < PEER_PROBE_SLOTS; i++) {
        if (probe->slots[i].peer.node.size == 0) {
            fill(probe, &probe->slots[i]);
        }
    }
    return size > 0 && probe->silent_rounds > PEER_PROBE_MISSES;
}
