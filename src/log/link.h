/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A link: one TLS connection that carries frames.
 *
 * What is sent in one loop turn is merged into as few records and writes as possible at its end, or
 * once there is enough of it that the other end can begin.
 *
 * Owner    created by whoever accepted or opened the connection, and destroyed by the same, after
 *          on_closed too.
 * Thread   loop thread.
 * Limit    LINK_QUEUE_MAX bytes waiting to be sent; beyond it link_send() refuses. A link that does
 *          not become ready within LINK_HANDSHAKE_MS, or stays silent mid-frame for
 *          LINK_SILENCE_MS, is closed.
 * Promise  frames arrive whole, in order, and checked against frame.def; on_closed is called once,
 *          and nothing after it; no callback runs inside a function of this header. A callback may
 *          destroy the link. What the other end does against the rules, or certificates that are
 *          not accepted, is traced here once; other ends of a link are its owner's to trace.
 */
#ifndef LOG_LINK_H
#define LOG_LINK_H

#include "base/env.h"
#include "log/frame.h"
#include "log/link_hub.h"
#include "log/sealer.h"
#include "security/tls.h"

#define LINK_QUEUE_MAX (64u << 20)
#define LINK_HANDSHAKE_MS 5000
#define LINK_SILENCE_MS 30000
/* How long a link that has failed waits for its last words to be read, before on_closed. */
#define LINK_DRAIN_MS 500
/* How long what was queued may take after link_destroy() with is_flushed. */
#define LINK_LINGER_MS 5000

struct link;

/* What both ends say first; the TLS identity must agree with it. */
enum link_purpose {
    LINK_MESSAGES = 1, /* Consensus messages and forwarded commands between servers. */
    LINK_IMAGES = 2,   /* Images between servers. */
    LINK_CLIENT = 3,   /* Requests and proposals of a client. */
    LINK_JOIN = 4,     /* A server without a certificate asks to join. */
    LINK_HEALTH = 5,   /* Health reports between servers, which no entry delays. */
};

static inline bool link_is_between_servers(enum link_purpose purpose)
{
    return purpose == LINK_MESSAGES || purpose == LINK_IMAGES || purpose == LINK_HEALTH;
}

/* What a client says of itself, in printable ASCII. Nobody checks it. */
struct link_claim {
    char command[32]; /* Such as "reckon log show". */
    char user[96];    /* Of its operating system. */
};

struct link_hello {
    enum link_purpose purpose;
    uint8_t cluster_id[16];        /* All zero from a joining server. */
    uint64_t server_id;            /* 0 from clients and joining servers. */
    char address[ENV_ADDRESS_MAX]; /* Where the sender listens; "" where it does not. */
    unsigned level;                /* Up to which the other end reads; of our own: HELLO_LEVEL. */
    struct link_claim claim;
    bool is_too_old; /* In a received hello: its release is before OLDEST_PEER. */
};

struct link_callbacks {
    /* Both hellos were exchanged; `hello` is the other end's and lives as long as the link. */
    void (*on_ready)(void *data, struct link *link, const struct link_hello *hello);
    /* A frame. The callee may frame_own() and frame_take() its bytes; else they stay until it
     * returns, also where it destroys the link. */
    void (*on_frame)(void *data, struct link *link, struct frame *frame);
    /* The end: why, for people, in `error`.
     *
     * ERR_CLOSED        the other end has closed, or its process is gone
     * ERR_REFUSED       nobody listens
     * ERR_TIMEOUT, ERR_CONNECTION, ...  no way to the other end
     * ERR_UNAUTHORIZED  we do not accept the other end: certificate, cluster or hello
     * ERR_FORBIDDEN     it may not do what it asks, or it does not accept us
     * ERR_TLS, ERR_PROTOCOL, ERR_TOO_BIG, ERR_MALFORMED, ERR_VERSION  it broke the rules */
    void (*on_closed)(void *data, struct link *link, const struct error *error);
};

struct link_options {
    struct tls_context *tls; /* NULL: plain bytes, in the simulator only. */
    struct link_hello hello; /* Our own. On an accepting link the purpose is ignored. */
    bool (*is_accepted)(void *data, const struct link_hello *hello, const struct pki_identity *peer,
        struct error *error); /* Further judgement of the other end; NULL: none. */
    struct link_callbacks callbacks;
    void *data;
    struct link_hub *hub; /* Shared by links that go together; NULL: the link makes its own. */
};

/* Connect to `address`. The options are copied, but for what they point to. */
MUST_USE enum err link_connect(struct env *env, const char *address,
    const struct link_options *options, struct link **out_link, struct error *error);

/* Take over an accepted stream; on failure it stays the caller's. ERR_NO_MEMORY. */
MUST_USE enum err link_accept(struct env *env, struct env_stream *stream,
    const struct link_options *options, struct link **out_link);

/* Queue one frame made of the parts (at most LINK_PARTS_MAX of sealer.h), which are copied or
 * encrypted before this returns. It leaves at the end of the turn at the latest. ERR_TOO_MANY
 * beyond LINK_QUEUE_MAX; ERR_TOO_BIG beyond frame.def's bound; ERR_CLOSED while the link is not
 * ready; ERR_NO_MEMORY; then nothing was queued. */
MUST_USE enum err link_send(
    struct link *link, enum frame_type type, const struct bytes *parts, size_t count);

/* Bytes queued and not yet taken by the kernel. */
size_t link_queued(const struct link *link);

/* Stop and resume delivering frames, to slow the other end down. Meanwhile the end of the
 * connection is not noticed either. No effect unless the link is ready. */
void link_pause(struct link *link);
void link_resume(struct link *link);

/* When bytes last arrived, and whether they ended in the middle of a frame. */
struct link_progress {
    uint64_t read_ms;
    bool is_mid_frame;
};
struct link_progress link_progress(const struct link *link);

bool link_is_ready(const struct link *link);
const struct link_hello *link_peer_hello(const struct link *link);
/* Who is at the other end; NULL without TLS and before it is known. */
const struct pki_identity *link_identity(const struct link *link);
/* "address:port" of the other end; lives as long as the link. */
const char *link_peer_address(const struct link *link);

/* Replace callbacks and their data: a gate hands an accepted link on to its user. */
void link_set_callbacks(struct link *link, const struct link_callbacks *callbacks, void *data);

/* Close, without on_closed. With `is_flushed` what was queued is still sent while the loop turns,
 * for LINK_LINGER_MS at most or until link_hub_close(). Leaves NULL; accepts NULL inside. */
void link_destroy(struct link **link, bool is_flushed);

#endif
