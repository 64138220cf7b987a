/* SPDX-License-Identifier: Apache-2.0 */
#include "log/peers.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/backoff.h"
#include "base/check.h"
#include "base/trace.h"

enum { IDLE_MS = 150 /* Without a message, until a keepalive. */ };

/* The connections that can exist between us and another server. */
enum way {
    TO,        /* We made it, to send messages. */
    TO_IMAGES, /* We made it, to send images. */
    TO_HEALTH, /* We made it, to send pings and receive their replies. */
    FROM,      /* The other server made it. */
    FROM_IMAGES,
    FROM_HEALTH,
    WAY_COUNT
};

/* What was last told of a server that cannot be reached. */
enum told { TOLD_NOTHING, TOLD_DOWN, TOLD_GONE };

struct channel {
    struct peer *peer;
    enum way way;
    struct link *link;
    bool was_ready;
    uint64_t ready_ms; /* When it became ready. */
};

struct peer {
    struct peers *peers;
    uint64_t id;
    bool is_guest;       /* Came by itself while we were open. */
    bool is_troubled;    /* That it cannot be reached was traced. */
    bool is_unheard;     /* It was sent something since it last said anything. */
    uint64_t unheard_ms; /* Since when. */
    enum told told;
    uint64_t wait_ms;        /* Before the next attempt but one. */
    uint64_t attempt_ms;     /* When the last attempt began. */
    uint64_t image_retry_ms; /* No attempt for images before this time. */
    struct env_timer *timer; /* The next attempt, or the next look whether it is silent. */
    bool is_timing;
    bool has_moved;   /* We dial the address in its hello, not the configured one. */
    bool is_pinged;   /* A reply is awaited. */
    uint64_t session; /* As peers_chain_session(). */
    uint64_t sent_ms; /* When the last message was sent. */
    uint64_t ping_ms; /* When that ping was sent, or the health connection was opened. */
    char address[ENV_ADDRESS_MAX];
    struct channel channels[WAY_COUNT];
};

struct peers {
    struct env *env;
    struct link_hub *hub;
    struct tls_context *tls;
    struct link_hello hello; /* Our own. */
    struct peers_callbacks callbacks;
    void *data;
    peers_revoked_fn is_revoked; /* NULL: none is. */
    void *revoked_data;
    peers_removed_fn is_removed; /* NULL: none was. */
    void *removed_data;
    bool is_open;
    size_t count;
    struct peer *peers[PEERS_MAX]; /* In the order in which they became known. */
    struct peers_stat stat;
    uint64_t sessions;
};

static struct peer *find(const struct peers *peers, uint64_t id)
{
    for (size_t i = 0; i < peers->count; i++) {
        if (peers->peers[i]->id == id) {
            return peers->peers[i];
        }
    }
    return NULL;
}

static bool is_up(const struct peer *peer, enum way way)
{
    const struct link *link = peer->channels[way].link;

    return link != NULL && link_is_ready(link);
}

/* -- Connections ------------------------------------------------------------------------------ */

static void connect_way(struct peer *peer, enum way way);

static void start_timer(struct peer *peer, uint64_t delay_ms)
{
    env_timer_start(peer->timer, delay_ms, 0);
    peer->is_timing = true;
}

/* Try again after a while: a random part of the wait keeps servers from doing so in step. */
static void connect_later(struct peer *peer)
{
    start_timer(peer, backoff_jitter(peer->peers->env, peer->wait_ms));
    peer->wait_ms = backoff_exact(peer->wait_ms, PEERS_RECONNECT_MAX_MS, 1);
}

static void connect_now(struct peer *peer)
{
    env_timer_stop(peer->timer);
    peer->is_timing = false;
    link_destroy(&peer->channels[TO].link, false);
    if (peer->address[0] != '\0') {
        connect_way(peer, TO);
    }
}

static void trace_trouble(struct peer *peer, const struct error *error)
{
    if (!peer->is_troubled) {
        peer->is_troubled = true;
        trace(TRACE_INFO, "peers", "server %llu at %s: %s", (unsigned long long)peer->id,
            peer->address, error->text);
    }
}

static void on_ready(void *data, struct link *link, const struct link_hello *hello)
{
    struct channel *channel = data;
    struct peer *peer = channel->peer;
    struct peers *peers = peer->peers;

    (void)link;
    (void)hello;
    channel->was_ready = true;
    channel->ready_ms = env_now_ms(peers->env);
    peers->stat.connects += channel->way != TO_HEALTH;
    if (channel->way != TO) {
        return;
    }
    peer->is_troubled = false;
    peer->told = TOLD_NOTHING;
    /* Where this one had to be made anew, the one for images is likely to be as dead. */
    link_destroy(&peer->channels[TO_IMAGES].link, false);
    peer->image_retry_ms = 0;
    trace(TRACE_INFO, "peers", "server %llu at %s: connected", (unsigned long long)peer->id,
        peer->address);
    if (peers->callbacks.on_up != NULL) {
        peers->callbacks.on_up(peers->data, peer->id);
    }
}

static void receive_health(struct channel *channel, struct bytes payload)
{
    struct peer *peer = channel->peer;
    struct peers *peers = peer->peers;
    enum peers_health kind = PEERS_PING;
    uint64_t rtt_ms = 0;

    if (channel->way == TO_HEALTH) {
        kind = PEERS_PONG;
        rtt_ms = env_now_ms(peers->env) - peer->ping_ms;
        peer->is_pinged = false;
    } else if (channel->way != FROM_HEALTH) {
        kind = PEERS_KEEPALIVE;
        peer->is_unheard = false;
    }
    if (peers->callbacks.on_health != NULL) {
        peers->callbacks.on_health(peers->data, peer->id, kind, payload,
            rtt_ms < PEERS_SILENCE_MS ? (uint32_t)rtt_ms : PEERS_SILENCE_MS);
    }
}

static void on_frame(void *data, struct link *link, struct frame *frame)
{
    struct channel *channel = data;
    struct peers *peers = channel->peer->peers;

    (void)link;
    if (frame->type == FRAME_HEALTH) {
        receive_health(channel, frame_payload(frame));
        return;
    }
    channel->peer->is_unheard = false;
    peers->stat.frames_received++;
    peers->stat.bytes_received += frame_payload(frame).size;
    if (peers->callbacks.on_frame != NULL) {
        peers->callbacks.on_frame(peers->data, channel->peer->id, frame);
    }
}

/* A connection that stood was closed by the other end, or there is nobody to connect to. */
static bool shows_gone(enum err err, bool was_ready)
{
    return was_ready ? err == ERR_CLOSED || err == ERR_CONNECTION : err == ERR_REFUSED;
}

/* Must be the last that is done with the peer: the callee may remove it. */
static void tell_down(struct peer *peer, bool was_ready, bool is_gone)
{
    struct peers *peers = peer->peers;
    enum told told = is_gone ? TOLD_GONE : TOLD_DOWN;

    if (!was_ready && told <= peer->told) {
        return;
    }
    peer->told = told;
    if (peers->callbacks.on_down != NULL) {
        peers->callbacks.on_down(peers->data, peer->id, is_gone);
    }
}

static void on_closed(void *data, struct link *link, const struct error *error)
{
    struct channel *channel = data;
    struct peer *peer = channel->peer;
    uint64_t now_ms = env_now_ms(peer->peers->env);
    bool was_ready = channel->was_ready;
    bool is_gone = shows_gone(error->code, was_ready);

    (void)link;
    if (channel->way == TO) {
        trace_trouble(peer, error);
    }
    if (was_ready && now_ms - channel->ready_ms >= PEERS_RECONNECT_MAX_MS) {
        peer->wait_ms = PEERS_RECONNECT_MS;
    }
    link_destroy(&channel->link, false);
    if (channel->way == TO) {
        connect_later(peer);
    } else if (channel->way == TO_IMAGES) {
        peer->image_retry_ms = now_ms + PEERS_RECONNECT_MAX_MS / 4;
    }
    /* Who ends closes all its connections. Where ours stands it only makes its own anew. It also
     * does that when it accepts our new one, whose outcome will tell. */
    if (channel->way == TO ||
        (channel->way == FROM && peer->channels[TO].link == NULL && !is_up(peer, TO_HEALTH))) {
        tell_down(peer, was_ready, is_gone);
    }
}

/* Frames are answered sooner or later: who stays silent may be behind a connection that is dead.
 * Waiting until there is something to say again would lose that too: an election's first question,
 * between two followers. */
static void look_whether_silent(struct peer *peer)
{
    uint64_t silent_ms = env_now_ms(peer->peers->env) - peer->unheard_ms;

    /* The answer may be queued behind a large frame. */
    if (peers_is_receiving(peer->peers, peer->id) &&
        peers_silence_ms(peer->peers, peer->id) < silent_ms) {
        silent_ms = peers_silence_ms(peer->peers, peer->id);
    }
    if (peer->is_unheard && silent_ms >= PEERS_SILENCE_MS) {
        connect_now(peer);
    } else if (peer->is_unheard) {
        start_timer(peer, PEERS_SILENCE_MS - silent_ms);
    }
}

static void on_timer_expired(void *data)
{
    struct peer *peer = data;
    bool was_attempt = peer->channels[TO].link != NULL;

    peer->is_timing = false;
    if (is_up(peer, TO)) {
        look_whether_silent(peer);
        return;
    }
    connect_now(peer);
    if (was_attempt) {
        tell_down(peer, false, false);
    }
}

static const struct link_callbacks link_callbacks = {on_ready, on_frame, on_closed};

/* At the address of one server there may be another by now. */
static bool is_accepted(void *data, const struct link_hello *hello,
    const struct pki_identity *identity, struct error *error)
{
    const struct channel *channel = data;

    if (peers_is_revoked(channel->peer->peers, identity, error)) {
        return false;
    }
    if (hello->server_id == channel->peer->id) {
        return true;
    }
    error_set(error, ERR_UNAUTHORIZED, "the peer is server %llu, expected %llu",
        (unsigned long long)hello->server_id, (unsigned long long)channel->peer->id);
    return false;
}

/* A server that is catching up may only know where the leader was before a restore, and learns
 * nothing newer until it can answer. So failed attempts alternate with the address in the hello. */
static const char *choose_address(struct peer *peer, enum way way)
{
    const char *announced =
        is_up(peer, FROM) ? link_peer_hello(peer->channels[FROM].link)->address : "";

    if (way == TO) {
        peer->has_moved = is_up(peer, FROM) && !peer->has_moved && !peer->channels[TO].was_ready;
    }
    return peer->has_moved && announced[0] != '\0' ? announced : peer->address;
}

static void connect_way(struct peer *peer, enum way way)
{
    const char *address = choose_address(peer, way);
    struct peers *peers = peer->peers;
    struct channel *channel = &peer->channels[way];
    struct link_options options = {
        .tls = peers->tls,
        .hello = peers->hello,
        .is_accepted = is_accepted,
        .callbacks = link_callbacks,
        .data = channel,
        .hub = peers->hub,
    };
    struct error error = {0};

    CHECK(channel->link == NULL);
    options.hello.purpose = way == TO          ? LINK_MESSAGES
                            : way == TO_IMAGES ? LINK_IMAGES
                                               : LINK_HEALTH;
    channel->was_ready = false;
    if (way == TO) {
        peer->attempt_ms = env_now_ms(peers->env);
        peer->is_unheard = false;
        start_timer(peer, PEERS_ATTEMPT_MS);
    }
    if (link_connect(peers->env, address, &options, &channel->link, &error) == ERR_OK) {
        return;
    }
    trace_trouble(peer, &error);
    if (way == TO) {
        connect_later(peer);
    } else if (way == TO_IMAGES) {
        peer->image_retry_ms = env_now_ms(peers->env) + PEERS_RECONNECT_MAX_MS;
    }
}

/* -- Who there is ----------------------------------------------------------------------------- */

static void destroy_peer(struct peer *peer)
{
    for (enum way way = 0; way < WAY_COUNT; way++) {
        link_destroy(&peer->channels[way].link, way == TO);
    }
    env_timer_destroy(&peer->timer);
    free(peer);
}

static void remove_at(struct peers *peers, size_t at)
{
    struct peer *peer = peers->peers[at];

    peers->count--;
    memmove(&peers->peers[at], &peers->peers[at + 1], (peers->count - at) * sizeof peers->peers[0]);
    destroy_peer(peer);
}

static bool is_address(const char *address)
{
    return strnlen(address, ENV_ADDRESS_MAX) < ENV_ADDRESS_MAX;
}

static enum err add_peer(
    struct peers *peers, uint64_t id, const char *address, bool is_guest, struct peer **out_peer)
{
    struct peer *peer;
    enum err err;

    if (peers->count == PEERS_MAX) {
        return ERR_TOO_MANY;
    }
    peer = calloc(1, sizeof *peer);
    if (peer == NULL) {
        return ERR_NO_MEMORY;
    }
    err = env_timer_create(peers->env, on_timer_expired, peer, &peer->timer);
    if (err != ERR_OK) {
        free(peer);
        return err;
    }
    peer->peers = peers;
    peer->id = id;
    peer->is_guest = is_guest;
    peer->wait_ms = PEERS_RECONNECT_MS;
    for (int way = 0; way < WAY_COUNT; way++) {
        peer->channels[way] = (struct channel){.peer = peer, .way = (enum way)way};
    }
    snprintf(peer->address, sizeof peer->address, "%s", address);
    peers->peers[peers->count++] = peer;
    *out_peer = peer;
    return ERR_OK;
}

enum err peers_create(
    struct env *env, const struct peers_options *options, struct peers **out_peers)
{
    struct peers *peers;
    enum err err;

    CHECK(options->id != 0);
    if (!is_address(options->address)) {
        return ERR_INVALID;
    }
    peers = calloc(1, sizeof *peers);
    if (peers == NULL) {
        return ERR_NO_MEMORY;
    }
    err = link_hub_create(env, &peers->hub);
    if (err != ERR_OK) {
        free(peers);
        return err;
    }
    peers->env = env;
    peers->tls = options->tls;
    peers->callbacks = options->callbacks;
    peers->data = options->data;
    peers->hello.server_id = options->id;
    memcpy(peers->hello.cluster_id, options->cluster_id, sizeof options->cluster_id);
    snprintf(peers->hello.address, sizeof peers->hello.address, "%s", options->address);
    *out_peers = peers;
    return ERR_OK;
}

void peers_destroy(struct peers **peers)
{
    struct peers *old = *peers;

    *peers = NULL;
    if (old == NULL) {
        return;
    }
    while (old->count > 0) {
        remove_at(old, old->count - 1);
    }
    link_hub_close(&old->hub);
    free(old);
}

struct link_hub *peers_hub(struct peers *peers)
{
    return peers->hub;
}

void peers_set_callbacks(struct peers *peers, const struct peers_callbacks *callbacks, void *data)
{
    peers->callbacks = *callbacks;
    peers->data = data;
}

enum err peers_set(struct peers *peers, uint64_t id, const char *address)
{
    struct peer *peer = find(peers, id);
    enum err err;

    CHECK(id != 0);
    if (id == peers->hello.server_id) {
        return ERR_OK;
    }
    if (!is_address(address)) {
        return ERR_INVALID;
    }
    if (peer == NULL) {
        err = add_peer(peers, id, address, false, &peer);
        if (err != ERR_OK) {
            return err;
        }
    } else {
        peer->is_guest = false;
        if (strcmp(peer->address, address) == 0) {
            return ERR_OK;
        }
        snprintf(peer->address, sizeof peer->address, "%s", address);
        link_destroy(&peer->channels[TO_IMAGES].link, false);
        peer->image_retry_ms = 0;
    }
    peer->wait_ms = PEERS_RECONNECT_MS;
    connect_now(peer);
    return ERR_OK;
}

void peers_remove(struct peers *peers, uint64_t id)
{
    for (size_t i = 0; i < peers->count; i++) {
        if (peers->peers[i]->id == id) {
            remove_at(peers, i);
            return;
        }
    }
}

void peers_set_open(struct peers *peers, bool is_open)
{
    peers->is_open = is_open;
    for (size_t i = peers->count; !is_open && i > 0; i--) {
        if (peers->peers[i - 1]->is_guest) {
            remove_at(peers, i - 1);
        }
    }
}

bool peers_is_welcome(const struct peers *peers, uint64_t id)
{
    if (id == 0 || id == peers->hello.server_id) {
        return false;
    }
    if (find(peers, id) != NULL) {
        return true;
    }
    return peers->is_open && peers->count < PEERS_MAX &&
           (peers->is_removed == NULL || !peers->is_removed(peers->removed_data, id));
}

void peers_set_removed(struct peers *peers, peers_removed_fn is_removed, void *data)
{
    peers->is_removed = is_removed;
    peers->removed_data = data;
}

void peers_set_revoked(struct peers *peers, peers_revoked_fn is_revoked, void *data)
{
    peers->is_revoked = is_revoked;
    peers->revoked_data = data;
}

bool peers_is_revoked(
    const struct peers *peers, const struct pki_identity *identity, struct error *error)
{
    if (identity == NULL || peers->is_revoked == NULL ||
        !peers->is_revoked(peers->revoked_data, identity)) {
        return false;
    }
    error_set(error, ERR_UNAUTHORIZED, "certificate %s of \"%s\" was revoked", identity->serial,
        identity->common_name);
    return true;
}

void peers_review(struct peers *peers)
{
    for (size_t i = 0; i < peers->count; i++) {
        struct peer *peer = peers->peers[i];
        for (enum way way = 0; way < WAY_COUNT; way++) {
            struct link **link = &peer->channels[way].link;
            if (*link == NULL || !peers_is_revoked(peers, link_identity(*link), NULL)) {
                continue;
            }
            link_destroy(link, false);
            if (way == TO) {
                connect_later(peer); /* There may be another certificate by then. */
            }
        }
    }
}

/* The server is there: reach it at once. Where it has replaced a connection that we thought alive,
 * ours is likely to be as dead, and TCP would take long to find out. */
static void reach(struct peer *peer, bool was_replaced)
{
    uint64_t now_ms = env_now_ms(peer->peers->env);
    struct channel *to = &peer->channels[TO];
    uint64_t since_ms = is_up(peer, TO) ? to->ready_ms : peer->attempt_ms;

    if (to->link != NULL && is_up(peer, TO) && !was_replaced) {
        return;
    }
    /* Its new connection may be the answer to ours, which takes as long as our handshake did. */
    if (to->link != NULL &&
        now_ms - since_ms < PEERS_RECONNECT_MAX_MS + (since_ms - peer->attempt_ms)) {
        return;
    }
    peer->wait_ms = PEERS_RECONNECT_MS;
    connect_now(peer);
}

void peers_adopt(struct peers *peers, struct link *link)
{
    const struct link_hello *hello = link_peer_hello(link);
    struct peer *peer = find(peers, hello->server_id);
    enum way way = hello->purpose == LINK_IMAGES   ? FROM_IMAGES
                   : hello->purpose == LINK_HEALTH ? FROM_HEALTH
                                                   : FROM;
    bool was_replaced;
    struct channel *channel;

    CHECK(link_is_between_servers(hello->purpose));
    if (!peers_is_welcome(peers, hello->server_id) ||
        (peer == NULL &&
            add_peer(peers, hello->server_id, hello->address, true, &peer) != ERR_OK)) {
        trace(TRACE_WARNING, "peers", "rejected unknown server %llu at %s",
            (unsigned long long)hello->server_id, link_peer_address(link));
        link_destroy(&link, false);
        return;
    }
    channel = &peer->channels[way];
    /* The old connection may have been closed first. */
    was_replaced = channel->link != NULL || channel->was_ready;
    link_destroy(&channel->link, false);
    channel->link = link;
    channel->was_ready = true;
    channel->ready_ms = env_now_ms(peers->env);
    link_set_callbacks(link, &link_callbacks, channel);
    if (way == FROM) {
        peer->session = ++peers->sessions;
    }
    peer->told = TOLD_NOTHING;
    reach(peer, was_replaced && way == FROM);
}

/* -- Frames ----------------------------------------------------------------------------------- */

static bool send_frame(struct peers *peers, struct link *link, enum frame_type type,
    const struct bytes *parts, size_t count)
{
    if (link == NULL || link_send(link, type, parts, count) != ERR_OK) {
        peers->stat.frames_dropped++;
        return false;
    }
    peers->stat.frames_sent++;
    for (size_t i = 0; i < count; i++) {
        peers->stat.bytes_sent += parts[i].size;
    }
    return true;
}

static void note_sending(struct peer *peer)
{
    peer->sent_ms = env_now_ms(peer->peers->env);
    if (peer->is_unheard) {
        return;
    }
    peer->is_unheard = true;
    peer->unheard_ms = peer->sent_ms;
    if (!peer->is_timing) {
        start_timer(peer, PEERS_SILENCE_MS);
    }
}

bool peers_send(
    struct peers *peers, uint64_t id, enum frame_type type, const struct bytes *parts, size_t count)
{
    struct peer *peer = find(peers, id);

    if (peer != NULL && is_up(peer, TO)) {
        note_sending(peer);
    }
    return send_frame(peers, peer != NULL ? peer->channels[TO].link : NULL, type, parts, count);
}

bool peers_send_image(
    struct peers *peers, uint64_t id, enum frame_type type, const struct bytes *parts, size_t count)
{
    struct peer *peer = find(peers, id);

    if (peer == NULL) {
        return false;
    }
    if (is_up(peer, TO_IMAGES)) {
        return send_frame(peers, peer->channels[TO_IMAGES].link, type, parts, count);
    }
    if (peer->channels[TO_IMAGES].link == NULL && env_now_ms(peers->env) >= peer->image_retry_ms) {
        connect_way(peer, TO_IMAGES);
    }
    return false;
}

void peers_pause_images(struct peers *peers, uint64_t id, bool is_paused)
{
    struct peer *peer = find(peers, id);

    if (peer != NULL && is_up(peer, FROM_IMAGES)) {
        (is_paused ? link_pause : link_resume)(peer->channels[FROM_IMAGES].link);
    }
}

/* Only one ping is outstanding. Linux then retransmits it twice before it backs off, and it never
 * waits behind another. */
static bool prepare_ping(struct peer *peer)
{
    struct link **link = &peer->channels[TO_HEALTH].link;
    uint64_t now_ms = env_now_ms(peer->peers->env);
    uint64_t patience_ms = *link != NULL ? PEERS_SILENCE_MS : PEERS_RECONNECT_MAX_MS / 4;

    if (is_up(peer, TO_HEALTH) && !peer->is_pinged) {
        peer->is_pinged = true;
        peer->ping_ms = now_ms;
        return true;
    }
    if (is_up(peer, TO) && is_up(peer, FROM) && now_ms - peer->ping_ms >= patience_ms) {
        link_destroy(link, false);
        peer->is_pinged = false;
        peer->ping_ms = now_ms;
        connect_way(peer, TO_HEALTH);
    }
    return false;
}

bool peers_send_health(
    struct peers *peers, uint64_t id, enum peers_health kind, struct bytes payload)
{
    static const enum way ways[] = {
        [PEERS_PING] = TO_HEALTH, [PEERS_PONG] = FROM_HEALTH, [PEERS_KEEPALIVE] = TO};
    struct peer *peer = find(peers, id);

    if (peer == NULL || (kind == PEERS_PING && !prepare_ping(peer))) {
        return false;
    }
    if (kind == PEERS_PONG && is_up(peer, TO) &&
        env_now_ms(peers->env) - peer->sent_ms >= IDLE_MS &&
        link_send(peer->channels[TO].link, FRAME_HEALTH, &payload, 1) == ERR_OK) {
        peer->sent_ms = env_now_ms(peers->env);
    }
    return is_up(peer, ways[kind]) &&
           link_send(peer->channels[ways[kind]].link, FRAME_HEALTH, &payload, 1) == ERR_OK;
}

void peers_reconnect_silent(struct peers *peers, uint64_t id, uint64_t silence_ms)
{
    struct peer *peer = find(peers, id);

    /* The first reply on a new health connection may overtake its keepalive. A large frame
     * gets more time, because it would have to start again. */
    if (peer != NULL && is_up(peer, FROM) &&
        peers_silence_ms(peers, id) >= (peers_is_receiving(peers, id) ? 3 : 1) * silence_ms &&
        env_now_ms(peers->env) - peer->channels[TO_HEALTH].ready_ms >= silence_ms) {
        reach(peer, true);
    }
}

uint64_t peers_chain_session(const struct peers *peers, uint64_t id)
{
    const struct peer *peer = find(peers, id);

    return peer != NULL && is_up(peer, FROM) ? peer->session : 0;
}

uint64_t peers_silence_ms(const struct peers *peers, uint64_t id)
{
    const struct peer *peer = find(peers, id);

    if (peer == NULL || !is_up(peer, FROM)) {
        return UINT64_MAX;
    }
    return env_now_ms(peers->env) - link_progress(peer->channels[FROM].link).read_ms;
}

bool peers_is_receiving(const struct peers *peers, uint64_t id)
{
    const struct peer *peer = find(peers, id);

    return peer != NULL && is_up(peer, FROM) &&
           link_progress(peer->channels[FROM].link).is_mid_frame;
}

bool peers_is_up(const struct peers *peers, uint64_t id)
{
    const struct peer *peer = find(peers, id);

    return peer != NULL && is_up(peer, TO);
}

size_t peers_queued(const struct peers *peers, uint64_t id)
{
    const struct peer *peer = find(peers, id);

    return peer != NULL && is_up(peer, TO) ? link_queued(peer->channels[TO].link) : 0;
}

void peers_stat(const struct peers *peers, struct peers_stat *out_stat)
{
    *out_stat = peers->stat;
}
