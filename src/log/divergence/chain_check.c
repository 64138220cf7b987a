/* SPDX-License-Identifier: Apache-2.0 */
#include "log/divergence/chain_check.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/trace.h"
#include "log/divergence/chain_lookup.h"
#include "log/message.h"

enum {
    INTERVAL_MS = 250,
    HOLD_MS = 2000,   /* A server whose disk is too slow to answer is trusted after this time. */
    LINGER_MS = 1000, /* Before this server stops, the others find and report the difference. */
};

/* A binary search for the first different entry, which lies in (equal, different]. */
struct difference {
    uint64_t equal;
    uint64_t different; /* 0: none is known. */
    bool is_inexact;    /* One of the servers no longer has the entry `equal`. */
};

struct comparison {
    struct chain_check *check;
    uint64_t id;
    uint64_t session, session_ms;
    uint64_t ask_ms; /* When the next request is due. */
    bool is_compared;
    struct difference difference;
    uint64_t reported; /* The first different entry as reported; it outlasts the connection. */
    uint64_t reported_ms;
    int64_t clock_offset_ms;
    struct message_chain request, reply; /* The last ones received. */
    uint64_t reply_session;
    bool is_reply_unsent;
    struct chain_lookup for_request, for_reply;
};

struct chain_check {
    struct chain_check_options options;
    bool is_destroyed;
    struct comparison comparisons[PEERS_MAX];
    struct chain_recent recent;
};

static bool is_busy(const struct comparison *comparison)
{
    return comparison->for_request.is_busy || comparison->for_reply.is_busy;
}

static void free_if_idle(struct chain_check *check)
{
    for (size_t i = 0; i < PEERS_MAX; i++) {
        if (is_busy(&check->comparisons[i])) {
            return;
        }
    }
    free(check);
}

static bool send_message(const struct comparison *comparison, const struct message_chain *message)
{
    uint8_t head[MESSAGE_HEAD_MAX];
    struct bytes part = bytes_of(head, message_chain_put(head, message));
    struct peers *peers = comparison->check->options.peers;

    return peers_is_up(peers, comparison->id) &&
           peers_send(peers, comparison->id, FRAME_CHAIN, &part, 1);
}

/* -- Answering --------------------------------------------------------------------------------- */

static void answer(struct chain_lookup *lookup)
{
    struct comparison *comparison = LIST_ITEM(lookup, struct comparison, for_request);

    if (comparison->check->is_destroyed) {
        free_if_idle(comparison->check);
        return;
    }
    comparison->is_reply_unsent =
        !send_message(comparison, &(struct message_chain){.is_reply = true,
                                      .index = lookup->index,
                                      .fingerprint = lookup->fingerprint,
                                      .asked_ms = comparison->request.asked_ms,
                                      .wall_ms = env_wall_ms(comparison->check->options.env)});
}

static void receive_request(struct comparison *comparison, const struct message_chain *request)
{
    struct chain_check *check = comparison->check;

    comparison->request = *request;
    comparison->is_reply_unsent = false;
    if (chain_lookup_start(&comparison->for_request, &check->recent, check->options.store,
            MIN(request->index, check->recent.last))) {
        answer(&comparison->for_request);
    }
}

/* -- Asking ------------------------------------------------------------------------------------ */

static bool is_located(const struct difference *difference)
{
    return difference->different == difference->equal + 1;
}

static void ask(struct comparison *comparison)
{
    const struct difference *difference = &comparison->difference;
    struct message_chain request = {.index = comparison->check->recent.last,
        .asked_ms = env_now_ms(comparison->check->options.env)};

    if (difference->different != 0) {
        request.index = difference->equal + (difference->different - difference->equal) / 2;
    }
    comparison->ask_ms = send_message(comparison, &request) ? request.asked_ms + INTERVAL_MS : 0;
}

static void report(struct comparison *comparison)
{
    const struct chain_check_options *options = &comparison->check->options;
    const struct difference *difference = &comparison->difference;
    char text[ERROR_TEXT_MAX];

    if (comparison->reported == difference->different) {
        return;
    }
    comparison->reported = difference->different;
    comparison->reported_ms = env_now_ms(options->env);
    (void)snprintf(text, sizeof text,
        "the log of server %" PRIu64 " differs from entry %" PRIu64 "%s on, so it is ignored; "
        "start all servers, and those that differ from the majority will stop",
        comparison->id, difference->different, difference->is_inexact ? " or earlier" : "");
    trace(TRACE_ERROR, "log", "%s", text);
    options->on_difference(options->data, text);
}

/* Returns whether the search has advanced. */
static bool narrow(struct difference *difference, uint64_t index, uint64_t ours, uint64_t theirs)
{
    bool is_known = ours != 0 && theirs != 0;

    if (index <= difference->equal ||
        (difference->different != 0 && index >= difference->different)) {
        return false;
    }
    if (is_known && ours != theirs) {
        difference->different = index;
    } else if (difference->different != 0) {
        difference->equal = index;
        difference->is_inexact = !is_known;
    }
    return difference->different != 0;
}

static void compare(struct chain_lookup *lookup)
{
    struct comparison *comparison = LIST_ITEM(lookup, struct comparison, for_reply);
    struct difference *difference = &comparison->difference;

    if (comparison->check->is_destroyed) {
        free_if_idle(comparison->check);
        return;
    }
    if (comparison->reply_session != comparison->session) {
        return;
    }
    comparison->is_compared = true;
    if (!narrow(difference, lookup->index, lookup->fingerprint, comparison->reply.fingerprint)) {
        comparison->reported = difference->different != 0 ? comparison->reported : 0;
    } else if (is_located(difference)) {
        report(comparison);
    } else {
        ask(comparison);
    }
}

/* The other server has read its clock at some time between the request and now. */
static void measure_clock(struct comparison *comparison, const struct message_chain *reply)
{
    struct env *env = comparison->check->options.env;
    int64_t least_ms = (int64_t)reply->wall_ms - (int64_t)env_wall_ms(env);
    uint64_t now_ms = env_now_ms(env);

    if (reply->asked_ms >= comparison->session_ms && reply->asked_ms <= now_ms) {
        comparison->clock_offset_ms =
            least_ms > 0 ? least_ms : MIN(least_ms + (int64_t)(now_ms - reply->asked_ms), 0);
    }
}

static void receive_reply(struct comparison *comparison, const struct message_chain *reply)
{
    struct chain_check *check = comparison->check;

    measure_clock(comparison, reply);
    comparison->reply = *reply;
    comparison->reply_session = comparison->session;
    if (chain_lookup_start(
            &comparison->for_reply, &check->recent, check->options.store, reply->index)) {
        compare(&comparison->for_reply);
    }
}

/* -- Servers ----------------------------------------------------------------------------------- */

/* PEERS_MAX if the server has no slot. */
static size_t find_slot(const struct chain_check *check, uint64_t id)
{
    size_t slot = 0;

    while (slot < PEERS_MAX && check->comparisons[slot].id != id) {
        slot++;
    }
    return slot;
}

static size_t add_slot(struct chain_check *check, uint64_t id)
{
    size_t slot = find_slot(check, 0);

    for (size_t i = 0; i < PEERS_MAX && slot == PEERS_MAX; i++) {
        if (!is_busy(&check->comparisons[i]) &&
            peers_chain_session(check->options.peers, check->comparisons[i].id) == 0) {
            slot = i;
        }
    }
    if (slot < PEERS_MAX) {
        check->comparisons[slot] = (struct comparison){
            .check = check, .id = id, .for_request.on_done = answer, .for_reply.on_done = compare};
    }
    return slot;
}

/* The comparison with a connected server, or NULL if there can be none. It starts again with each
 * connection, because the server may have another log by then. */
static struct comparison *refresh(struct chain_check *check, uint64_t id)
{
    uint64_t session = peers_chain_session(check->options.peers, id);
    size_t slot = find_slot(check, id);
    struct comparison *comparison;

    if (session != 0 && slot == PEERS_MAX) {
        slot = add_slot(check, id);
    }
    if (session == 0 || slot == PEERS_MAX) {
        return NULL;
    }
    comparison = &check->comparisons[slot];
    if (comparison->session != session) {
        comparison->session = session;
        comparison->session_ms = env_now_ms(check->options.env);
        comparison->is_compared = false;
        comparison->difference = (struct difference){0};
        comparison->clock_offset_ms = 0;
        ask(comparison);
    }
    return comparison;
}

void chain_check_connect(struct chain_check *check, uint64_t id)
{
    struct comparison *comparison = refresh(check, id);

    if (comparison != NULL && comparison->is_reply_unsent) {
        answer(&comparison->for_request);
    }
    if (comparison != NULL && !comparison->is_compared) {
        ask(comparison);
    }
}

/* Whether the frame can change our log or vote. */
static bool needs_comparison(enum frame_type type)
{
    return type == FRAME_APPEND || type == FRAME_COMMIT || type == FRAME_VOTE ||
           type == FRAME_IMAGE_BEGIN;
}

bool chain_check_filter(struct chain_check *check, uint64_t id, const struct frame *frame)
{
    struct comparison *comparison = refresh(check, id);
    struct message_chain message;

    if (comparison == NULL) {
        return !chain_check_differs(check, id);
    }
    if (frame->type == FRAME_CHAIN && message_chain_get(frame_payload(frame), &message) == ERR_OK) {
        if (message.is_reply && !comparison->for_reply.is_busy) {
            receive_reply(comparison, &message);
        } else if (!message.is_reply && !comparison->for_request.is_busy) {
            receive_request(comparison, &message);
        }
        return false;
    }
    return !chain_check_differs(check, id) &&
           (comparison->is_compared || !needs_comparison(frame->type) || check->recent.last == 0 ||
               env_now_ms(check->options.env) >= comparison->session_ms + HOLD_MS);
}

enum err chain_check_tick(
    struct chain_check *check, const struct members *members, struct error *error)
{
    uint64_t now_ms = env_now_ms(check->options.env);
    struct difference first = {.different = UINT64_MAX};
    uint32_t voters = 0, opposed = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        const struct comparison *comparison = refresh(check, members->items[i].id);

        voters += members->items[i].is_voter;
        if (comparison != NULL && members->items[i].is_voter &&
            is_located(&comparison->difference) && now_ms >= comparison->reported_ms + LINGER_MS) {
            opposed++;
            first = comparison->reported < first.different ? comparison->difference : first;
        }
    }
    for (size_t i = 0; i < PEERS_MAX && check->comparisons[i].id != 0; i++) {
        struct comparison *comparison = refresh(check, check->comparisons[i].id);

        if (comparison != NULL && now_ms >= comparison->ask_ms) {
            ask(comparison);
        }
    }
    if (opposed <= voters / 2) {
        return ERR_OK;
    }
    return error_set(error, ERR_CORRUPT,
        "this server's log differs from the majority's from entry %" PRIu64 "%s on, as after "
        "servers were put back from VM snapshots. Its data is kept. To keep the majority's log, "
        "remove this member and join as a new one; to keep this log, stop the others and run "
        "reckon recover here. See first what only this server has: reckon log show --offline "
        "--from %" PRIu64 " --data %s",
        first.different, first.is_inexact ? " or earlier" : "", first.different,
        store_dir(check->options.store));
}

bool chain_check_differs(const struct chain_check *check, uint64_t id)
{
    size_t slot = find_slot(check, id);

    return slot < PEERS_MAX && (check->comparisons[slot].difference.different != 0 ||
                                   check->comparisons[slot].reported != 0);
}

int64_t chain_check_clock_offset_ms(const struct chain_check *check, uint64_t id)
{
    size_t slot = find_slot(check, id);

    return slot < PEERS_MAX && peers_chain_session(check->options.peers, id) != 0
               ? check->comparisons[slot].clock_offset_ms
               : 0;
}

void chain_check_add(struct chain_check *check, uint64_t index, const struct chain *chain)
{
    chain_recent_add(&check->recent, index, chain);
}

enum err chain_check_create(
    const struct chain_check_options *options, struct chain_check **out_check)
{
    struct chain_check *check = calloc(1, sizeof *check);

    if (check == NULL) {
        return ERR_NO_MEMORY;
    }
    check->options = *options;
    *out_check = check;
    return ERR_OK;
}

void chain_check_destroy(struct chain_check **check)
{
    if (*check != NULL) {
        (*check)->is_destroyed = true;
        free_if_idle(*check);
    }
    *check = NULL;
}
