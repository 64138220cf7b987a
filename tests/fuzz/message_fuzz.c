/* SPDX-License-Identifier: Apache-2.0 */
/* Every decoder of a frame between servers: the first byte chooses the frame, the rest is its
 * payload. What is accepted must encode to the same bytes again. */
#include "log/message.h"

#include <stdlib.h>

#include "base/check.h"

/* What was decoded, encoded again, and the parts that follow it, must be the payload. */
static void check_same(
    struct bytes payload, struct bytes head, const struct bytes *parts, size_t count)
{
    size_t at = head.size;

    CHECK(payload.size >= head.size);
    CHECK(bytes_are_equal(bytes_of(payload.base, head.size), head));
    for (size_t i = 0; i < count; i++) {
        CHECK(parts[i].size <= payload.size - at);
        CHECK(bytes_are_equal(bytes_of(payload.base + at, parts[i].size), parts[i]));
        at += parts[i].size;
    }
    CHECK(at == payload.size);
}

static void feed_append(struct bytes payload)
{
    uint8_t head[MESSAGE_HEAD_MAX];
    struct frame frame = {.type = FRAME_APPEND, .offset = 3, .size = payload.size + 3};
    struct message_append message;
    struct bytes packed = {0};

    frame.base = malloc(frame.size);
    CHECK(frame.base != NULL);
    memcpy(frame.base + 3, payload.base, payload.size);
    if (message_append_get(&frame, &message) == ERR_OK) {
        if (message.run != NULL) {
            CHECK(run_first_index(message.run) == message.prev_index + 1);
            packed = run_packed(message.run, 0, run_count(message.run));
        }
        check_same(payload, bytes_of(head, message_append_put(head, &message)), &packed, 1);
        run_unref(&message.run);
    }
    frame_deinit(&frame);
}

#define FEED_FIXED(name)                                                                           \
    static void feed_##name(struct bytes payload)                                                  \
    {                                                                                              \
        uint8_t head[MESSAGE_HEAD_MAX];                                                            \
        struct message_##name message;                                                             \
                                                                                                   \
        if (message_##name##_get(payload, &message) == ERR_OK) {                                   \
            check_same(payload, bytes_of(head, message_##name##_put(head, &message)), NULL, 0);    \
        }                                                                                          \
    }

FEED_FIXED(append_result)
FEED_FIXED(vote)
FEED_FIXED(vote_result)
FEED_FIXED(timeout_now)
FEED_FIXED(commit)
FEED_FIXED(confirm)
FEED_FIXED(health)
FEED_FIXED(chain)
FEED_FIXED(read_index)
FEED_FIXED(propose_result)
FEED_FIXED(image_result)
FEED_FIXED(history_wanted)

static void feed_propose(struct bytes payload)
{
    uint8_t head[MESSAGE_HEAD_MAX];
    struct message_propose message;

    if (message_propose_get(payload, &message) == ERR_OK) {
        struct bytes parts[3] = {message.actor, message.causes, message.body};

        check_same(payload, bytes_of(head, message_propose_put(head, &message)), parts, 3);
    }
}

static void feed_image_begin(struct bytes payload)
{
    uint8_t head[MESSAGE_HEAD_MAX];
    struct message_image_begin message;

    if (message_image_begin_get(payload, &message) == ERR_OK) {
        check_same(payload, bytes_of(head, message_image_begin_put(head, &message)),
            &message.configuration, 1);
    }
}

static void feed_image_chunk(struct bytes payload)
{
    uint8_t head[MESSAGE_HEAD_MAX];
    struct message_image_chunk message;

    if (message_image_chunk_get(payload, &message) == ERR_OK) {
        check_same(
            payload, bytes_of(head, message_image_chunk_put(head, &message)), &message.bytes, 1);
    }
}

static void feed_history(struct bytes payload)
{
    uint8_t head[MESSAGE_HEAD_MAX];
    struct frame frame = {.type = FRAME_HISTORY, .offset = 3, .size = payload.size + 3};
    struct message_history message;
    struct bytes packed = {0};

    frame.base = malloc(frame.size);
    CHECK(frame.base != NULL);
    memcpy(frame.base + 3, payload.base, payload.size);
    if (message_history_get(&frame, &message) == ERR_OK) {
        if (message.run != NULL) {
            CHECK(run_first_index(message.run) == message.first);
            packed = run_packed(message.run, 0, run_count(message.run));
        }
        check_same(payload, bytes_of(head, message_history_put(head, &message)), &packed, 1);
        run_unref(&message.run);
    }
    frame_deinit(&frame);
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static void (*const feeds[])(struct bytes payload) = {feed_append, feed_append_result,
        feed_vote, feed_vote_result, feed_timeout_now, feed_commit, feed_confirm, feed_read_index,
        feed_propose, feed_propose_result, feed_image_begin, feed_image_chunk, feed_image_result,
        feed_history_wanted, feed_history, feed_health, feed_chain};

    if (size > 0) {
        feeds[base[0] % (sizeof feeds / sizeof feeds[0])](bytes_of(base + 1, size - 1));
    }
    return 0;
}
