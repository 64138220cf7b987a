/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The other servers: a link to each, kept up, and the frames that go over them.
 *
 * Each server connects to every other one and sends over the connection that it made; it receives
 * over those that others made. Images travel on a second connection, opened when needed. A third
 * carries only pings and their replies.
 *
 * Owner    the server; outlives the replica that uses it.
 * Thread   loop thread.
 * Limit    PEERS_MAX servers; LINK_QUEUE_MAX per link: what does not fit is dropped, as a network
 *          would, and consensus sends it again.
 * Promise  frames of one connection arrive in order; those of a connection that was replaced do not
 *          arrive any more once the newer one is ready. No callback runs inside a function of this
 *          header; all of them may be called in a callback.
 */
#ifndef LOG_PEERS_H
#define LOG_PEERS_H

#include "log/link.h"

#define PEERS_MAX 32
#define PEERS_RECONNECT_MS 20 /* First wait before connecting again; doubles up to */
#define PEERS_RECONNECT_MAX_MS                                                                     \
    1000                      /* this, and begins anew once a connection has held as long.         \
                               */
#define PEERS_ATTEMPT_MS 2000 /* An attempt that takes longer is begun anew. */
/* A server to which we have sent, and which has said nothing for so long, is connected to anew,
 * whether or not there is more to send: TCP would try the old connection again only after a pause
 * that doubles with every loss. */
#define PEERS_SILENCE_MS 2000

struct peers;

/* How a HEALTH frame travels. */
enum peers_health {
    PEERS_PING,     /* On the sender's health connection, one at a time. */
    PEERS_PONG,     /* The reply, on the same connection. */
    PEERS_KEEPALIVE /* On the connection for messages, while that has nothing else. */
};

/* Each may be NULL. */
struct peers_callbacks {
    /* A frame from server `id`; the callee may take its bytes. */
    void (*on_frame)(void *data, uint64_t id, struct frame *frame);
    /* Our connection to `id` is ready. */
    void (*on_up)(void *data, uint64_t id);
    /* A connection for messages from or to `id` has ended, or could not be made (told once until
     * one is ready again, and once more when it turns out that the server is gone). is_gone: the
     * other process is known to be gone (its connections were closed or a new one was refused), as
     * opposed to merely silent. Not told where we ended it ourselves: replaced, removed, set anew.
     */
    void (*on_down)(void *data, uint64_t id, bool is_gone);
    /* A HEALTH frame; a PEERS_PONG has a round-trip time. Without this callback, others send none.
     */
    void (*on_health)(
        void *data, uint64_t id, enum peers_health kind, struct bytes payload, uint32_t rtt_ms);
};

struct peers_options {
    uint64_t id; /* Our own. */
    uint8_t cluster_id[16];
    const char *address;     /* Where we listen, told to others. */
    struct tls_context *tls; /* NULL in the simulator. */
    struct peers_callbacks callbacks;
    void *data;
};

/* The options are copied, but for the TLS context. ERR_NO_MEMORY; ERR_INVALID: the address. */
MUST_USE enum err peers_create(
    struct env *env, const struct peers_options *options, struct peers **out_peers);
/* Ends all connections, those adopted as well. Leaves NULL; accepts NULL inside. */
void peers_destroy(struct peers **peers);

/* For links that will be adopted, so that all share one; lives as long as the peers. */
struct link_hub *peers_hub(struct peers *peers);

/* Replace the callbacks: the replica that uses the peers is made after them. */
void peers_set_callbacks(struct peers *peers, const struct peers_callbacks *callbacks, void *data);

/* Know a server, or its new address: from now on a connection is kept up. Our own id has no effect.
 * ERR_TOO_MANY, ERR_NO_MEMORY; ERR_INVALID: the address. */
MUST_USE enum err peers_set(struct peers *peers, uint64_t id, const char *address);
void peers_remove(struct peers *peers, uint64_t id);

/* Whether a server may connect to us: all that were set may, and with `is_open` (while we join or
 * catch up and cannot know the members yet) any with a good certificate. Such a guest is answered
 * at the address in its hello, and forgotten with is_open false unless it was set. Closed at first.
 */
void peers_set_open(struct peers *peers, bool is_open);

/* Whether server `id` may connect: for link_options.is_accepted, so that who may not is refused
 * before it believes to be connected. */
bool peers_is_welcome(const struct peers *peers, uint64_t id);

/* Whether a certificate is not taken any more. */
typedef bool (*peers_revoked_fn)(void *data, const struct pki_identity *identity);

/* Have each connection judged, those of clients too (NULL: none is revoked, as at first). */
void peers_set_revoked(struct peers *peers, peers_revoked_fn is_revoked, void *data);
/* `identity` may be NULL: it showed none. The error says what is wrong. */
bool peers_is_revoked(
    const struct peers *peers, const struct pki_identity *identity, struct error *error);

/* Whether the server with this ID was removed from the cluster for good. */
typedef bool (*peers_removed_fn)(void *data, uint64_t id);

/* Such servers are not accepted as guests (NULL: none was removed, as at first). After a recovery
 * they may hold a log that has diverged from ours. */
void peers_set_removed(struct peers *peers, peers_removed_fn is_removed, void *data);

/* End the connections to and from servers that are now revoked. */
void peers_review(struct peers *peers);

/* Take over an accepted link that is ready and comes from a server. Refused (destroyed) where the
 * server is not welcome. */
void peers_adopt(struct peers *peers, struct link *link);

/* Send to `id`; the parts need not stay. False: dropped. */
bool peers_send(struct peers *peers, uint64_t id, enum frame_type type, const struct bytes *parts,
    size_t count);

/* The same over the images connection, which is opened where it is not there, and kept. False also
 * while it is being opened: ask again later. */
bool peers_send_image(struct peers *peers, uint64_t id, enum frame_type type,
    const struct bytes *parts, size_t count);

/* Stop or resume delivering frames from the current images connection of `id`. */
void peers_pause_images(struct peers *peers, uint64_t id, bool is_paused);

/* Send a HEALTH frame. False if the connection is being opened, or the last ping is unanswered. */
bool peers_send_health(
    struct peers *peers, uint64_t id, enum peers_health kind, struct bytes payload);

/* Call when a ping was answered promptly. The server then also uses its connection for messages, so
 * one that was silent for `silence_ms` is dead. Both servers replace theirs. */
void peers_reconnect_silent(struct peers *peers, uint64_t id, uint64_t silence_ms);

/* A number that changes with each connection for messages from server `id`; 0 without one. */
uint64_t peers_chain_session(const struct peers *peers, uint64_t id);

/* The time since a byte arrived on its connection for messages; UINT64_MAX without one. */
uint64_t peers_silence_ms(const struct peers *peers, uint64_t id);

/* Whether a part of a frame has arrived on that connection. */
bool peers_is_receiving(const struct peers *peers, uint64_t id);

bool peers_is_up(const struct peers *peers, uint64_t id);

/* Bytes queued to `id` and not yet taken by the kernel. */
size_t peers_queued(const struct peers *peers, uint64_t id);

/* Since peers_create(). */
struct peers_stat {
    uint64_t frames_sent;
    uint64_t frames_received;
    uint64_t frames_dropped;
    uint64_t bytes_sent; /* Of payload, as the next. */
    uint64_t bytes_received;
    uint64_t connects; /* Connections made to others. */
};
void peers_stat(const struct peers *peers, struct peers_stat *out_stat);

#endif
