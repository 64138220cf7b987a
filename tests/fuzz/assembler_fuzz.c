/* SPDX-License-Identifier: Apache-2.0 */
/* A stream of frames from outside: the first byte chooses the sender, the second how the stream is
 * cut. Cut or whole, what comes out must be the same, and a hello that is accepted must say the
 * same when encoded again. */
#include "log/assembler.h"

#include <stdlib.h>

#include "base/check.h"
#include "log/hello.h"

/* All that came out of a stream, folded into numbers. */
struct outcome {
    uint64_t frames;
    uint64_t mixed; /* Of types and payloads. */
    enum err err;
};

static void mix(struct outcome *outcome, struct frame *frame)
{
    struct bytes payload = frame_payload(frame);

    outcome->frames++;
    outcome->mixed = outcome->mixed * 0x100000001b3 + frame->type;
    for (size_t i = 0; i < payload.size; i++) {
        outcome->mixed = (outcome->mixed ^ payload.base[i]) * 0x100000001b3;
    }
}

static void read_hello(const struct frame *frame)
{
    uint8_t again[HELLO_SIZE_MAX];
    struct link_hello hello;
    struct link_hello decoded;
    struct error error;

    if (hello_decode(frame_payload(frame), &hello, &error) == ERR_OK) {
        size_t size = hello_encode(again, &hello);

        CHECK(hello_decode(bytes_of(again, size), &decoded, &error) == ERR_OK);
        /* The level and the version, behind the rest, are always our own. */
        CHECK(decoded.level == HELLO_LEVEL && !decoded.is_too_old);
        decoded.level = hello.level;
        decoded.is_too_old = hello.is_too_old;
        CHECK(memcmp(&hello, &decoded, sizeof hello) == 0);
        hello.claim = (struct link_claim){0};
        size = hello_encode(again, &hello) - 6 - sizeof RECKON_VERSION;
        CHECK(bytes_are_equal(
            bytes_of(again + 4, size), bytes_of(frame_payload(frame).base + 4, size)));
    }
}

static void on_whole(struct assembler *assembler, struct frame *frame, enum frame_sender sender,
    struct outcome *outcome)
{
    mix(outcome, frame);
    if (frame->type == FRAME_HELLO) {
        read_hello(frame);
        assembler_greeted(assembler, sender);
    }
    frame_deinit(frame);
}

/* Feed `stream` in pieces of `size` bytes; the rest of a frame in place where `is_direct`. */
static struct outcome run(
    struct bytes stream, enum frame_sender sender, size_t size, bool is_direct)
{
    struct outcome outcome = {0};
    struct assembler assembler;

    assembler_init(&assembler);
    while (stream.size > 0 && outcome.err == ERR_OK) {
        struct frame frame;
        size_t space = 0;
        size_t piece = stream.size < size ? stream.size : size;
        uint8_t *at = is_direct ? assembler_space(&assembler, &space) : NULL;

        if (at != NULL) {
            piece = piece < space ? piece : space;
            memcpy(at, stream.base, piece);
            if (assembler_commit(&assembler, piece, &frame)) {
                on_whole(&assembler, &frame, sender, &outcome);
            }
        } else {
            struct bytes chunk = bytes_of(stream.base, piece);

            while (chunk.size > 0 && outcome.err == ERR_OK) {
                struct error error;
                bool is_whole;

                outcome.err = assembler_take(&assembler, &chunk, &frame, &is_whole, &error);
                if (is_whole) {
                    on_whole(&assembler, &frame, sender, &outcome);
                }
            }
        }
        stream = bytes_of(stream.base + piece, stream.size - piece);
    }
    assembler_deinit(&assembler);
    return outcome;
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static const enum frame_sender senders[] = {
        FRAME_FROM_SERVER, FRAME_FROM_CLIENT, FRAME_FROM_JOINER};
    struct outcome whole;
    struct outcome cut;
    struct outcome direct;

    if (size < 2) {
        return 0;
    }
    enum frame_sender sender = senders[base[0] % 3];
    size_t piece = 1 + base[1] % 32;
    struct bytes stream = bytes_of(base + 2, size - 2);

    whole = run(stream, sender, SIZE_MAX, false);
    cut = run(stream, sender, piece, false);
    direct = run(stream, sender, piece, true);
    CHECK(whole.frames == cut.frames && whole.mixed == cut.mixed && whole.err == cut.err);
    CHECK(whole.frames == direct.frames && whole.mixed == direct.mixed && whole.err == direct.err);
    return 0;
}
