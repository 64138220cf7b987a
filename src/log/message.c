/* SPDX-License-Identifier: Apache-2.0 */
#include "log/message.h"

#include "base/check.h"

/* Sizes of the fixed records. */
enum {
    APPEND_SIZE = 40,
    APPEND_RESULT_SIZE = 28,
    VOTE_SIZE = 33,
    VOTE_RESULT_SIZE = 13,
    TIMEOUT_NOW_SIZE = 24,
    COMMIT_SIZE = 24,
    CONFIRM_SIZE = 17,
    HEALTH_SIZE = 38,
    CHAIN_SIZE = 33,
    READ_INDEX_SIZE = 18,
    PROPOSE_SIZE = 44,
    PROPOSE_RESULT_SIZE = 27,
    IMAGE_BEGIN_SIZE = 80,
    IMAGE_CHUNK_SIZE = 16,
    IMAGE_RESULT_SIZE = 26,
    HISTORY_WANTED_SIZE = 32,
    HISTORY_SIZE = 56,
};

_Static_assert(IMAGE_BEGIN_SIZE <= MESSAGE_HEAD_MAX, "the largest record fits");
_Static_assert(8 + 8 + 4 + ENTRY_ID_SIZE + 4 + 4 == PROPOSE_SIZE, "the id has its place");
_Static_assert(6 * 8 + ENTRY_HASH_SIZE == IMAGE_BEGIN_SIZE, "the chain has its place");
_Static_assert(2 * 8 + ENTRY_HASH_SIZE + 2 * 4 == HISTORY_SIZE, "the chain has its place");

/* The number of each outcome on the wire. */
static const uint16_t result_numbers[ERR_COUNT] = {
#define RESULT(name, number) [ERR_##name] = number,
#include "log/result.def"
#undef RESULT
};

enum {
#define RESULT(name, number) RESULT_OF_##name,
#include "log/result.def"
#undef RESULT
    RESULT_COUNT
};
_Static_assert((int)RESULT_COUNT == (int)ERR_COUNT, "every outcome has a number on the wire");

uint16_t message_result_number(enum err result)
{
    CHECK((unsigned)result < ERR_COUNT);
    return result_numbers[result];
}

enum err message_result_find(uint16_t number, enum err *out_result)
{
    for (unsigned i = 0; i < ERR_COUNT; i++) {
        if (result_numbers[i] == number) {
            *out_result = (enum err)i;
            return ERR_OK;
        }
    }
    return ERR_MALFORMED;
}

/* Where a record is written to or read from, moving on with every field. */
static uint8_t *put_u8(uint8_t *at, uint8_t value)
{
    *at = value;
    return at + 1;
}

static uint8_t *put_u16(uint8_t *at, uint16_t value)
{
    bytes_put_u16(at, value);
    return at + 2;
}

static uint8_t *put_u32(uint8_t *at, uint32_t value)
{
    bytes_put_u32(at, value);
    return at + 4;
}

static uint8_t *put_u64(uint8_t *at, uint64_t value)
{
    bytes_put_u64(at, value);
    return at + 8;
}

static uint8_t *put_bytes(uint8_t *at, const void *base, size_t size)
{
    memcpy(at, base, size);
    return at + size;
}

static size_t put_end(const uint8_t *out, const uint8_t *at, size_t size)
{
    CHECK((size_t)(at - out) == size);
    return size;
}

size_t message_append_put(uint8_t *out, const struct message_append *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->term);
    at = put_u64(at, message->prev_index);
    at = put_u64(at, message->prev_term);
    at = put_u64(at, message->commit);
    at = put_u32(at, message->count);
    at = put_u32(at, 0);
    return put_end(out, at, APPEND_SIZE);
}

size_t message_append_result_put(uint8_t *out, const struct message_append_result *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->term);
    at = put_u64(at, message->rejected);
    at = put_u64(at, message->last_index);
    at = put_u16(at, message->features);
    at = put_u16(at, message->capacity);
    return put_end(out, at, APPEND_RESULT_SIZE);
}

/* Two claims in one byte. */
static uint8_t flags_of(bool first, bool second)
{
    return (uint8_t)((first ? 1 : 0) | (second ? 2 : 0));
}

size_t message_vote_put(uint8_t *out, const struct message_vote *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->term);
    at = put_u64(at, message->candidate_id);
    at = put_u64(at, message->last_index);
    at = put_u64(at, message->last_term);
    at = put_u8(at, flags_of(message->is_disrupting, message->is_pre_vote));
    return put_end(out, at, VOTE_SIZE);
}

size_t message_vote_result_put(uint8_t *out, const struct message_vote_result *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->term);
    at = put_u16(at, message->features);
    at = put_u16(at, message->capacity);
    at = put_u8(at, flags_of(message->is_granted, message->is_pre_vote));
    return put_end(out, at, VOTE_RESULT_SIZE);
}

size_t message_timeout_now_put(uint8_t *out, const struct message_timeout_now *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->term);
    at = put_u64(at, message->last_index);
    at = put_u64(at, message->last_term);
    return put_end(out, at, TIMEOUT_NOW_SIZE);
}

size_t message_commit_put(uint8_t *out, const struct message_commit *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->term);
    at = put_u64(at, message->index);
    at = put_u64(at, message->index_term);
    return put_end(out, at, COMMIT_SIZE);
}

size_t message_confirm_put(uint8_t *out, const struct message_confirm *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->term);
    at = put_u64(at, message->round);
    at = put_u8(at, flags_of(message->is_ok, false));
    return put_end(out, at, CONFIRM_SIZE);
}

size_t message_health_put(uint8_t *out, const struct message_health *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->term);
    at = put_u64(at, message->leader_id);
    at = put_u64(at, message->applied);
    for (int i = 0; i < HEALTH_DELAY_COUNT; i++) {
        at = put_u32(at, message->delays_ms[i]);
    }
    at = put_u8(at, (uint8_t)message->health);
    at = put_u8(at, flags_of(message->is_degraded, false));
    return put_end(out, at, HEALTH_SIZE);
}

size_t message_chain_put(uint8_t *out, const struct message_chain *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->index);
    at = put_u64(at, message->asked_ms);
    at = put_u64(at, message->fingerprint);
    at = put_u64(at, message->wall_ms);
    at = put_u8(at, flags_of(message->is_reply, false));
    return put_end(out, at, CHAIN_SIZE);
}

size_t message_read_index_put(uint8_t *out, const struct message_read_index *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->request);
    at = put_u64(at, message->index);
    at = put_u16(at, message_result_number(message->result));
    return put_end(out, at, READ_INDEX_SIZE);
}

size_t message_propose_put(uint8_t *out, const struct message_propose *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->request);
    at = put_u64(at, message->since);
    at = put_u32(at, message->kind);
    at = put_bytes(at, message->id.bytes, ENTRY_ID_SIZE);
    at = put_u32(at, (uint32_t)message->actor.size);
    at = put_u32(at, (uint32_t)message->causes.size);
    return put_end(out, at, PROPOSE_SIZE);
}

void message_propose_set_since(uint8_t *record, uint64_t since)
{
    bytes_put_u64(record + 8, since);
}

size_t message_propose_result_put(uint8_t *out, const struct message_propose_result *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->request);
    at = put_u64(at, message->index);
    at = put_u64(at, message->revision);
    at = put_u16(at, message_result_number(message->result));
    at = put_u8(at, flags_of(message->is_committed, false));
    return put_end(out, at, PROPOSE_RESULT_SIZE);
}

size_t message_image_begin_put(uint8_t *out, const struct message_image_begin *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->term);
    at = put_u64(at, message->image.index);
    at = put_u64(at, message->image.term);
    at = put_u64(at, message->image.configuration_index);
    at = put_u64(at, message->image.revision_next);
    at = put_u64(at, message->image.size);
    at = put_bytes(at, message->image.chain.hash, ENTRY_HASH_SIZE);
    return put_end(out, at, IMAGE_BEGIN_SIZE);
}

size_t message_image_chunk_put(uint8_t *out, const struct message_image_chunk *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->index);
    at = put_u64(at, message->offset);
    return put_end(out, at, IMAGE_CHUNK_SIZE);
}

size_t message_image_result_put(uint8_t *out, const struct message_image_result *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->term);
    at = put_u64(at, message->index);
    at = put_u64(at, message->offset);
    at = put_u16(at, message_result_number(message->result));
    return put_end(out, at, IMAGE_RESULT_SIZE);
}

size_t message_history_wanted_put(uint8_t *out, const struct message_history_wanted *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->request);
    at = put_u64(at, message->last);
    at = put_u64(at, message->applied);
    at = put_u32(at, message->count);
    at = put_u32(at, 0);
    return put_end(out, at, HISTORY_WANTED_SIZE);
}

size_t message_history_put(uint8_t *out, const struct message_history *message)
{
    uint8_t *at = out;

    at = put_u64(at, message->request);
    at = put_u64(at, message->first);
    at = put_bytes(at, message->before.hash, ENTRY_HASH_SIZE);
    at = put_u16(at, message_result_number(message->result));
    at = put_u16(at, 0);
    at = put_u32(at, message->count);
    return put_end(out, at, HISTORY_SIZE);
}

/* Flags other than those of `allowed` make a record malformed. */
static bool are_flags_known(uint8_t flags, uint8_t allowed)
{
    return (flags & ~allowed) == 0;
}

static enum err append_head_get(struct bytes payload, struct message_append *out)
{
    const uint8_t *at = payload.base;

    if (payload.size < APPEND_SIZE || bytes_get_u32(at + 36) != 0) {
        return ERR_MALFORMED;
    }
    *out = (struct message_append){
        .term = bytes_get_u64(at),
        .prev_index = bytes_get_u64(at + 8),
        .prev_term = bytes_get_u64(at + 16),
        .commit = bytes_get_u64(at + 24),
        .count = bytes_get_u32(at + 32),
    };
    if (out->count > RUN_ENTRIES_MAX || out->prev_index > UINT64_MAX - RUN_ENTRIES_MAX) {
        return ERR_MALFORMED;
    }
    return (out->count == 0) == (payload.size == APPEND_SIZE) ? ERR_OK : ERR_MALFORMED;
}

/* Take the frame's bytes behind its record as the entries from `first` on. */
static enum err adopt_entries(
    struct frame *frame, size_t head_size, uint32_t count, uint64_t first, struct run **out_run)
{
    struct run *run;
    enum err err = frame_own(frame);

    if (err == ERR_OK) {
        err = run_adopt(frame->base, frame->offset + head_size, frame->size, &run);
    }
    if (err != ERR_OK) {
        return err;
    }
    (void)frame_take(frame);
    if (run_count(run) != count) {
        run_unref(&run);
        return ERR_MALFORMED;
    }
    run_set_first_index(run, first);
    *out_run = run;
    return ERR_OK;
}

enum err message_append_get(struct frame *frame, struct message_append *out)
{
    struct message_append message;
    enum err err = append_head_get(frame_payload(frame), &message);

    if (err != ERR_OK) {
        return err;
    }
    if (message.count > 0) {
        err =
            adopt_entries(frame, APPEND_SIZE, message.count, message.prev_index + 1, &message.run);
        if (err != ERR_OK) {
            return err;
        }
    }
    *out = message;
    return ERR_OK;
}

enum err message_append_result_get(struct bytes payload, struct message_append_result *out)
{
    const uint8_t *at = payload.base;

    if (payload.size != APPEND_RESULT_SIZE) {
        return ERR_MALFORMED;
    }
    *out = (struct message_append_result){
        .term = bytes_get_u64(at),
        .rejected = bytes_get_u64(at + 8),
        .last_index = bytes_get_u64(at + 16),
        .features = bytes_get_u16(at + 24),
        .capacity = bytes_get_u16(at + 26),
    };
    return ERR_OK;
}

enum err message_vote_get(struct bytes payload, struct message_vote *out)
{
    const uint8_t *at = payload.base;

    if (payload.size != VOTE_SIZE || !are_flags_known(at[32], 3)) {
        return ERR_MALFORMED;
    }
    *out = (struct message_vote){
        .term = bytes_get_u64(at),
        .candidate_id = bytes_get_u64(at + 8),
        .last_index = bytes_get_u64(at + 16),
        .last_term = bytes_get_u64(at + 24),
        .is_disrupting = (at[32] & 1) != 0,
        .is_pre_vote = (at[32] & 2) != 0,
    };
    return ERR_OK;
}

enum err message_vote_result_get(struct bytes payload, struct message_vote_result *out)
{
    const uint8_t *at = payload.base;

    if (payload.size != VOTE_RESULT_SIZE || !are_flags_known(at[12], 3)) {
        return ERR_MALFORMED;
    }
    *out = (struct message_vote_result){
        .term = bytes_get_u64(at),
        .features = bytes_get_u16(at + 8),
        .capacity = bytes_get_u16(at + 10),
        .is_granted = (at[12] & 1) != 0,
        .is_pre_vote = (at[12] & 2) != 0,
    };
    return ERR_OK;
}

enum err message_timeout_now_get(struct bytes payload, struct message_timeout_now *out)
{
    const uint8_t *at = payload.base;

    if (payload.size != TIMEOUT_NOW_SIZE) {
        return ERR_MALFORMED;
    }
    *out = (struct message_timeout_now){
        .term = bytes_get_u64(at),
        .last_index = bytes_get_u64(at + 8),
        .last_term = bytes_get_u64(at + 16),
    };
    return ERR_OK;
}

enum err message_commit_get(struct bytes payload, struct message_commit *out)
{
    const uint8_t *at = payload.base;

    if (payload.size != COMMIT_SIZE) {
        return ERR_MALFORMED;
    }
    *out = (struct message_commit){
        .term = bytes_get_u64(at),
        .index = bytes_get_u64(at + 8),
        .index_term = bytes_get_u64(at + 16),
    };
    return ERR_OK;
}

enum err message_confirm_get(struct bytes payload, struct message_confirm *out)
{
    const uint8_t *at = payload.base;

    if (payload.size != CONFIRM_SIZE || !are_flags_known(at[16], 1)) {
        return ERR_MALFORMED;
    }
    *out = (struct message_confirm){
        .term = bytes_get_u64(at),
        .round = bytes_get_u64(at + 8),
        .is_ok = at[16] != 0,
    };
    return ERR_OK;
}

enum err message_health_get(struct bytes payload, struct message_health *out)
{
    const uint8_t *at = payload.base;

    if (payload.size != HEALTH_SIZE || at[36] > MEMBER_STALLING || !are_flags_known(at[37], 1)) {
        return ERR_MALFORMED;
    }
    *out = (struct message_health){
        .term = bytes_get_u64(at),
        .leader_id = bytes_get_u64(at + 8),
        .applied = bytes_get_u64(at + 16),
        .delays_ms = {bytes_get_u32(at + 24), bytes_get_u32(at + 28), bytes_get_u32(at + 32)},
        .health = (enum member_health)at[36],
        .is_degraded = at[37] != 0,
    };
    return ERR_OK;
}

enum err message_chain_get(struct bytes payload, struct message_chain *out)
{
    const uint8_t *at = payload.base;

    if (payload.size != CHAIN_SIZE || bytes_get_u64(at + 24) > INT64_MAX ||
        !are_flags_known(at[32], 1)) {
        return ERR_MALFORMED;
    }
    *out = (struct message_chain){
        .index = bytes_get_u64(at),
        .asked_ms = bytes_get_u64(at + 8),
        .fingerprint = bytes_get_u64(at + 16),
        .wall_ms = bytes_get_u64(at + 24),
        .is_reply = at[32] != 0,
    };
    return ERR_OK;
}

enum err message_read_index_get(struct bytes payload, struct message_read_index *out)
{
    const uint8_t *at = payload.base;
    enum err result;

    if (payload.size != READ_INDEX_SIZE ||
        message_result_find(bytes_get_u16(at + 16), &result) != ERR_OK) {
        return ERR_MALFORMED;
    }
    *out = (struct message_read_index){
        .request = bytes_get_u64(at),
        .index = bytes_get_u64(at + 8),
        .result = result,
    };
    return ERR_OK;
}

enum err message_propose_get(struct bytes payload, struct message_propose *out)
{
    const uint8_t *at = payload.base;
    size_t actor_size;
    size_t causes_size;
    size_t body_size;

    if (payload.size < PROPOSE_SIZE) {
        return ERR_MALFORMED;
    }
    actor_size = bytes_get_u32(at + 36);
    causes_size = bytes_get_u32(at + 40);
    if (actor_size > ENTRY_HEADER_MAX || causes_size > ENTRY_HEADER_MAX ||
        actor_size + causes_size > payload.size - PROPOSE_SIZE) {
        return ERR_MALFORMED;
    }
    body_size = payload.size - PROPOSE_SIZE - actor_size - causes_size;
    if (body_size > ENTRY_BODY_MAX) {
        return ERR_MALFORMED;
    }
    *out = (struct message_propose){
        .request = bytes_get_u64(at),
        .since = bytes_get_u64(at + 8),
        .kind = bytes_get_u32(at + 16),
        .actor = bytes_of(at + PROPOSE_SIZE, actor_size),
        .causes = bytes_of(at + PROPOSE_SIZE + actor_size, causes_size),
        .body = bytes_of(at + PROPOSE_SIZE + actor_size + causes_size, body_size),
    };
    memcpy(out->id.bytes, at + 20, ENTRY_ID_SIZE);
    return ERR_OK;
}

enum err message_propose_result_get(struct bytes payload, struct message_propose_result *out)
{
    const uint8_t *at = payload.base;
    enum err result;

    if (payload.size != PROPOSE_RESULT_SIZE || !are_flags_known(at[26], 1) ||
        message_result_find(bytes_get_u16(at + 24), &result) != ERR_OK) {
        return ERR_MALFORMED;
    }
    *out = (struct message_propose_result){
        .request = bytes_get_u64(at),
        .index = bytes_get_u64(at + 8),
        .revision = bytes_get_u64(at + 16),
        .result = result,
        .is_committed = at[26] != 0,
    };
    return ERR_OK;
}

enum err message_image_begin_get(struct bytes payload, struct message_image_begin *out)
{
    const uint8_t *at = payload.base;

    if (payload.size < IMAGE_BEGIN_SIZE ||
        payload.size - IMAGE_BEGIN_SIZE > ARCHIVE_CONFIGURATION_MAX) {
        return ERR_MALFORMED;
    }
    *out = (struct message_image_begin){
        .term = bytes_get_u64(at),
        .image.index = bytes_get_u64(at + 8),
        .image.term = bytes_get_u64(at + 16),
        .image.configuration_index = bytes_get_u64(at + 24),
        .image.revision_next = bytes_get_u64(at + 32),
        .image.size = bytes_get_u64(at + 40),
        .configuration = bytes_of(at + IMAGE_BEGIN_SIZE, payload.size - IMAGE_BEGIN_SIZE),
    };
    memcpy(out->image.chain.hash, at + 48, ENTRY_HASH_SIZE);
    return ERR_OK;
}

enum err message_image_chunk_get(struct bytes payload, struct message_image_chunk *out)
{
    const uint8_t *at = payload.base;

    if (payload.size < IMAGE_CHUNK_SIZE) {
        return ERR_MALFORMED;
    }
    *out = (struct message_image_chunk){
        .index = bytes_get_u64(at),
        .offset = bytes_get_u64(at + 8),
        .bytes = bytes_of(at + IMAGE_CHUNK_SIZE, payload.size - IMAGE_CHUNK_SIZE),
    };
    return ERR_OK;
}

enum err message_image_result_get(struct bytes payload, struct message_image_result *out)
{
    const uint8_t *at = payload.base;
    enum err result;

    if (payload.size != IMAGE_RESULT_SIZE ||
        message_result_find(bytes_get_u16(at + 24), &result) != ERR_OK) {
        return ERR_MALFORMED;
    }
    *out = (struct message_image_result){
        .term = bytes_get_u64(at),
        .index = bytes_get_u64(at + 8),
        .offset = bytes_get_u64(at + 16),
        .result = result,
    };
    return ERR_OK;
}

enum err message_history_wanted_get(struct bytes payload, struct message_history_wanted *out)
{
    const uint8_t *at = payload.base;

    if (payload.size != HISTORY_WANTED_SIZE || bytes_get_u32(at + 28) != 0) {
        return ERR_MALFORMED;
    }
    *out = (struct message_history_wanted){
        .request = bytes_get_u64(at),
        .last = bytes_get_u64(at + 8),
        .applied = bytes_get_u64(at + 16),
        .count = bytes_get_u32(at + 24),
    };
    return ERR_OK;
}

static enum err history_head_get(struct bytes payload, struct message_history *out)
{
    const uint8_t *at = payload.base;

    if (payload.size < HISTORY_SIZE || bytes_get_u16(at + 50) != 0) {
        return ERR_MALFORMED;
    }
    *out = (struct message_history){
        .request = bytes_get_u64(at),
        .first = bytes_get_u64(at + 8),
        .count = bytes_get_u32(at + 52),
    };
    memcpy(out->before.hash, at + 16, ENTRY_HASH_SIZE);
    if (message_result_find(bytes_get_u16(at + 48), &out->result) != ERR_OK ||
        out->count > RUN_ENTRIES_MAX || out->first > UINT64_MAX - RUN_ENTRIES_MAX ||
        (out->count == 0) != (payload.size == HISTORY_SIZE) ||
        (out->count == 0) != (out->first == 0) || (out->count == 0) != (out->result != ERR_OK)) {
        return ERR_MALFORMED;
    }
    return ERR_OK;
}

enum err message_history_get(struct frame *frame, struct message_history *out)
{
    struct message_history message;
    enum err err = history_head_get(frame_payload(frame), &message);

    if (err == ERR_OK && message.count > 0) {
        err = adopt_entries(frame, HISTORY_SIZE, message.count, message.first, &message.run);
    }
    if (err == ERR_OK) {
        *out = message;
    }
    return err;
}
