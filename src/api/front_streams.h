/* SPDX-License-Identifier: Apache-2.0 */
/*
 * HTTP/2 (RFC 9113) on one connection: plaintext that arrived becomes exchanges, one per stream,
 * and their answers become plaintext to be sent. Framing and header compression are nghttp2's.
 *
 *   bytes arrived       front_streams_feed()
 *   room to send        front_streams_pull() until it adds nothing
 *   an answer is there  the connection's front_connection_pump() is called
 *
 * A stream whose client takes nothing waits by itself: its answer is drawn no further than its
 * window allows, and its watch stands still (EXCHANGE_QUEUE_MAX) while the others go on. Upgrades
 * to other protocols stay with HTTP/1.1.
 *
 * Owner    the connection, create/destroy. Exchanges belong to their streams.
 * Thread   the front's thread.
 * Limit    FRONT_STREAMS_MAX streams; heads as in HTTP/1.1 (http_head.h); FRONT_BODIES_MAX bytes of
 *          requests that arrive or are worked at, and FRONT_REPLIES_MAX bytes of answers beyond
 *          which requests and large answers are refused and streamed answers pause.
 *          FRONT_REQUEST_MS for a request to arrive (408),
 *          FRONT_STALL_MS for a client that takes nothing of an answer. A client that resets more
 *          than FRONT_RESETS_RATE streams a second for long, or floods with what must be
 *          acknowledged or continued, loses the connection.
 * Promise  after front_streams_destroy() nothing is called back.
 */
#ifndef API_FRONT_STREAMS_H
#define API_FRONT_STREAMS_H

#include "api/front_impl.h"
#include "api/front_line.h"

#define FRONT_STREAMS_MAX 250
#define FRONT_BODIES_MAX (16u << 20)
#define FRONT_REPLIES_MAX (64u << 20)
#define FRONT_RESETS_BURST 1000
#define FRONT_RESETS_RATE 100

struct front_streams;

/* The server's settings wait to be pulled. NULL without memory. */
struct front_streams *front_streams_create(
    struct front *front, struct front_connection *connection);

/* Leaves NULL; accepts NULL inside. */
void front_streams_destroy(struct front_streams **streams);

/* What arrived. ERR_MALFORMED: not HTTP/2, or a flood; what is still to be pulled says why. */
MUST_USE enum err front_streams_feed(struct front_streams *streams, struct bytes input);

/* Write frames to `line` until they have FRONT_LINE_PIECE_SIZE bytes or there is nothing to send
 * now, and return their size. A failure is noted in the line. */
size_t front_streams_pull(struct front_streams *streams, struct front_line *line);

/* Bytes of requests and answers that are here. */
size_t front_streams_held(const struct front_streams *streams);

/* To be called about once a second: streams that are late are reset. */
void front_streams_tick(struct front_streams *streams, uint64_t now_ms);

/* Something was revoked: reset the streams whose requests came with it. */
void front_streams_review(struct front_streams *streams);

/* Ask the client to begin no more streams. Returns whether one is open that `is_awaited`, and
 * that the client has not stopped reading. */
bool front_streams_drain(struct front_streams *streams,
    bool (*is_awaited)(const struct exchange *exchange, uint64_t elapsed_ms), uint64_t elapsed_ms);

/* Say goodbye: no more streams; to be pulled. */
void front_streams_end(struct front_streams *streams);

/* Whether there are none now; how many there have been; whether all is said on both sides. */
bool front_streams_is_idle(const struct front_streams *streams);
uint64_t front_streams_begun(const struct front_streams *streams);
bool front_streams_is_finished(const struct front_streams *streams);

#endif
