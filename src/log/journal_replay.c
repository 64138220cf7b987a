/* SPDX-License-Identifier: Apache-2.0 */
#include "log/journal_replay.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "log/repair/read_error.h"

#define SCAN_SIZE (1u << 20)

/* A record as it was read. */
struct record {
    struct journal_record_head head;
    uint64_t checksum;
    uint8_t *payload; /* From malloc; NULL where there is none. */
};

static void record_deinit(struct record *record)
{
    free(record->payload);
    record->payload = NULL;
}

static void release(uint8_t **base)
{
    free(*base);
    *base = NULL;
}

static enum err fail(
    const struct journal_replay *replay, uint64_t offset, const char *what, struct error *error)
{
    return error_set(error, ERR_CORRUPT, "%s/journal-%02u: at byte %" PRIu64 ": %s", replay->dir,
        (unsigned)(offset / replay->slot_size), offset % replay->slot_size, what);
}

/* Read the head at `offset`; false in `out_found` where none of this journal lies there. */
static enum err read_head(const struct journal_replay *replay, uint64_t offset,
    struct record *out_record, bool *out_found)
{
    const struct journal_slot *slot = &replay->slots[offset / replay->slot_size];
    uint8_t bytes[JOURNAL_RECORD_HEAD] = {0};
    size_t got = 0;
    enum err err;

    *out_found = false;
    if (slot->file == NULL) {
        return ERR_OK;
    }
    err = read_error_read(slot->file, offset % replay->slot_size, bytes, sizeof bytes, &got);
    if (err != ERR_OK) {
        return err;
    }
    *out_found = got == sizeof bytes && journal_record_head_decode(bytes, replay->journal_id,
                                            &out_record->head, &out_record->checksum);
    return ERR_OK;
}

/* Read the payload behind a head; false in `out_valid` where it is not what the head says. */
static enum err read_payload(
    const struct journal_replay *replay, uint64_t offset, struct record *record, bool *out_valid)
{
    uint64_t at = offset % replay->slot_size;
    size_t size = record->head.payload_size;
    size_t got = 0;
    enum err err;

    *out_valid = false;
    if (journal_record_size(size) > replay->slot_size - at) {
        return ERR_OK;
    }
    if (size == 0) {
        *out_valid = record->head.payload_checksum == journal_checksum(bytes_of(NULL, 0));
        return ERR_OK;
    }
    record->payload = malloc(size);
    if (record->payload == NULL) {
        return ERR_NO_MEMORY;
    }
    err = read_error_read(replay->slots[offset / replay->slot_size].file, at + JOURNAL_RECORD_HEAD,
        record->payload, size, &got);
    if (err != ERR_OK) {
        return err;
    }
    *out_valid = got == size &&
                 record->head.payload_checksum == journal_checksum(bytes_of(record->payload, size));
    return ERR_OK;
}

/* Read the record at `offset` if it is the one that comes next. */
static enum err read_next(
    const struct journal_replay *replay, uint64_t offset, struct record *record, bool *out_found)
{
    enum err err = read_head(replay, offset, record, out_found);

    if (err != ERR_OK || !*out_found) {
        return err;
    }
    if (record->head.sequence != replay->next.sequence ||
        record->head.previous != replay->next.checksum) {
        *out_found = false;
        return ERR_OK;
    }
    err = read_payload(replay, offset, record, out_found);
    if (err != ERR_OK || !*out_found) {
        record_deinit(record);
    }
    return err;
}

static uint64_t slot_begin(const struct journal_replay *replay, uint32_t number)
{
    return number * replay->slot_size + JOURNAL_BLOCK;
}

/* The next record lies where the one before it ended, or at the beginning of another slot. */
static enum err find_next(struct journal_replay *replay, struct record *record, bool *out_found)
{
    enum err err = ERR_OK;

    *out_found = false;
    if (replay->next.offset % replay->slot_size != 0) {
        err = read_next(replay, replay->next.offset, record, out_found);
    }
    for (uint32_t i = 0; i < replay->slots_max && err == ERR_OK && !*out_found; i++) {
        err = read_next(replay, slot_begin(replay, i), record, out_found);
        if (err == ERR_OK && *out_found) {
            replay->next.offset = slot_begin(replay, i);
        }
    }
    return err;
}

/* Make a run of the bytes of one item. A record's only item is taken over without a copy. */
static enum err adopt_item(struct record *record, size_t at, size_t size, struct run **out_run)
{
    AUTO(release) uint8_t *copy = NULL;
    enum err err;

    if (record->head.items == 1) {
        err = run_adopt(record->payload, at, at + size, out_run);
        if (err == ERR_OK) {
            record->payload = NULL;
        }
        return err;
    }
    copy = malloc(size);
    if (copy == NULL) {
        return ERR_NO_MEMORY;
    }
    memcpy(copy, record->payload + at, size);
    err = run_adopt(copy, 0, size, out_run);
    if (err == ERR_OK) {
        copy = NULL;
    }
    return err;
}

static enum err deliver_item(const struct journal_replay *replay, struct record *record,
    const struct journal_item_head *item, size_t at, journal_run_fn on_run, void *data)
{
    AUTO(run_unref) struct run *run = NULL;
    enum err err;

    if (item->size == 0 || item->count == 0 || item->first_index == 0 ||
        item->first_index > UINT64_MAX - item->count) {
        return ERR_MALFORMED;
    }
    err = adopt_item(record, at, item->size, &run);
    if (err != ERR_OK) {
        return err == ERR_TOO_BIG ? ERR_MALFORMED : err;
    }
    if (run_count(run) != item->count) {
        return ERR_MALFORMED;
    }
    run_set_first_index(run, item->first_index);
    return on_run(data, &replay->next, run);
}

static enum err deliver(const struct journal_replay *replay, struct record *record,
    journal_run_fn on_run, void *data, struct error *error)
{
    size_t size = record->head.payload_size;
    uint32_t items = record->head.items;
    size_t at = 0;
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < items && err == ERR_OK; i++) {
        struct journal_item_head item = {0};

        if (size - at < JOURNAL_ITEM_HEAD) {
            err = ERR_MALFORMED;
            break;
        }
        journal_item_head_decode(record->payload + at, &item);
        at += JOURNAL_ITEM_HEAD;
        if (item.size > size - at) {
            err = ERR_MALFORMED;
            break;
        }
        err = deliver_item(replay, record, &item, at, on_run, data);
        at += item.size;
    }
    if (err == ERR_OK && at != size) {
        err = ERR_MALFORMED;
    }
    if (err == ERR_MALFORMED) {
        return fail(
            replay, replay->next.offset, "the record has a valid checksum but is malformed", error);
    }
    return err;
}

/* Step over a record that was delivered. */
static void advance(struct journal_replay *replay, const struct record *record)
{
    struct journal_slot *slot = &replay->slots[replay->next.offset / replay->slot_size];

    if (slot->phase != JOURNAL_SLOT_USED) {
        slot->phase = JOURNAL_SLOT_USED;
        slot->sequence_first = record->head.sequence;
    }
    replay->has_record = true;
    replay->last = replay->next;
    replay->term = record->head.term;
    replay->voted_for = record->head.voted_for;
    replay->next.sequence++;
    replay->next.checksum = record->checksum;
    replay->next.offset += journal_record_size(record->head.payload_size);
}

/* Overwrite a head that claims the next sequence number: it belongs to a record that was torn or
 * refused, and must never be taken for the one that will be written now. */
static enum err burn(const struct journal_replay *replay, uint64_t offset)
{
    static const uint8_t zeros[JOURNAL_BLOCK];
    struct env_file *file = replay->slots[offset / replay->slot_size].file;
    struct bytes part = bytes_of(zeros, sizeof zeros);
    enum err err = env_file_write(file, offset % replay->slot_size, &part, 1);

    return err == ERR_OK ? env_file_sync(file) : err;
}

/* Whether the bytes at `offset` are the next record's header, with damage. */
static enum err has_damaged_head(
    const struct journal_replay *replay, uint64_t offset, bool *out_found)
{
    struct env_file *file = replay->slots[offset / replay->slot_size].file;
    uint8_t bytes[JOURNAL_RECORD_HEAD] = {0};
    size_t got = 0;
    enum err err =
        file == NULL ? ERR_OK
                     : read_error_read(file, offset % replay->slot_size, bytes, sizeof bytes, &got);

    *out_found = journal_record_head_resembles(
        bytes, replay->journal_id, replay->next.sequence, replay->next.checksum);
    return err;
}

/* Note a failed record at `offset` in `end`; without `end`, overwrite it. */
static enum err check_place(
    struct journal_replay *replay, uint64_t offset, struct journal_end *end, struct error *error)
{
    struct record record = {0};
    bool has_header = false, is_damaged = false;
    enum err err = read_head(replay, offset, &record, &has_header);

    if (err == ERR_OK && !has_header) {
        err = has_damaged_head(replay, offset, &is_damaged);
    }
    if (err != ERR_OK || (!is_damaged && record.head.sequence < replay->next.sequence)) {
        return err;
    }
    if (record.head.sequence > replay->next.sequence) {
        return fail(
            replay, replay->next.offset, "a record is corrupt although later records exist", error);
    }
    if (end == NULL) {
        return burn(replay, offset);
    }
    end->slot = (uint32_t)(offset / replay->slot_size);
    end->offset = offset % replay->slot_size;
    end->has_failed_record = true;
    end->has_header = has_header;
    end->header = record.head;
    return ERR_OK;
}

/* Look for later records in the rest of the last slot. */
static enum err check_rest(
    struct journal_replay *replay, struct journal_end *end, struct error *error)
{
    uint64_t slot_end = (replay->next.offset / replay->slot_size + 1) * replay->slot_size;
    struct env_file *file = replay->slots[replay->next.offset / replay->slot_size].file;
    AUTO(release) uint8_t *buffer = malloc(SCAN_SIZE);
    uint64_t at = replay->next.offset;
    enum err err;

    if (buffer == NULL || file == NULL) {
        return buffer == NULL ? ERR_NO_MEMORY : ERR_OK;
    }
    err = check_place(replay, at, end, error);
    while (at < slot_end && err == ERR_OK) {
        size_t size = slot_end - at < SCAN_SIZE ? (size_t)(slot_end - at) : SCAN_SIZE;
        size_t got = 0;

        err = read_error_read(file, at % replay->slot_size, buffer, size, &got);
        for (size_t i = 0; err == ERR_OK && i + JOURNAL_RECORD_HEAD <= got; i += JOURNAL_BLOCK) {
            struct journal_record_head head;
            uint64_t checksum;

            if (journal_record_head_decode(buffer + i, replay->journal_id, &head, &checksum) &&
                head.sequence >= replay->next.sequence) {
                err = check_place(replay, at + i, end, error);
            }
        }
        at += size;
    }
    return err;
}

static enum err check_end(
    struct journal_replay *replay, struct journal_end *end, struct error *error)
{
    enum err err = ERR_OK;

    if (replay->next.offset % replay->slot_size != 0) {
        err = check_rest(replay, end, error);
    }
    for (uint32_t i = 0; i < replay->slots_max && err == ERR_OK; i++) {
        err = check_place(replay, slot_begin(replay, i), end, error);
    }
    return err;
}

/* A failed record is the only evidence of a possible loss, so the caller hears of it first. */
static enum err end_replay(struct journal_replay *replay, void *data, struct error *error)
{
    uint64_t last_byte = replay->next.offset - 1;
    struct journal_end end = {.sequence = replay->last.sequence,
        .slot = (uint32_t)(last_byte / replay->slot_size),
        .offset = last_byte % replay->slot_size + 1};
    enum err err = check_end(replay, &end, error);

    if (err == ERR_OK && replay->slots[last_byte / replay->slot_size].file == NULL) {
        err = fail(replay, last_byte + 1, "the file is missing", error);
    }
    if (err == ERR_OK && replay->on_end != NULL) {
        err = replay->on_end(data, &end, error);
    }
    return err == ERR_OK && end.has_failed_record && !replay->is_read_only
               ? check_end(replay, NULL, error)
               : err;
}

/* A slot is known for good by its first record, which replay need not have seen. */
static enum err note_tomes(struct journal_replay *replay)
{
    enum err err = ERR_OK;

    for (uint32_t i = 0; err == ERR_OK && i < replay->slots_max; i++) {
        struct record record = {0};
        bool is_found = false;

        err = read_head(replay, slot_begin(replay, i), &record, &is_found);
        if (err == ERR_OK && is_found) {
            replay->slots[i].sequence_first = record.head.sequence;
        }
    }
    return err;
}

enum err journal_replay_run(
    struct journal_replay *replay, journal_run_fn on_run, void *data, struct error *error)
{
    bool is_fresh = replay->next.sequence == 0;
    bool found = true;
    enum err err = ERR_OK;

    if (is_fresh) {
        replay->next = (struct journal_position){
            .sequence = replay->first_sequence != 0 ? replay->first_sequence : 1,
            .offset = JOURNAL_BLOCK};
    }
    if (replay->next.offset >= replay->slots_max * replay->slot_size ||
        replay->next.offset % JOURNAL_BLOCK != 0) {
        return fail(replay, 0, "the archive refers to a position outside the journal", error);
    }
    while (found) {
        AUTO(record_deinit) struct record record = {0};

        err = find_next(replay, &record, &found);
        if (err == ERR_OK && found) {
            err = deliver(replay, &record, on_run, data, error);
        }
        if (err != ERR_OK) {
            return err;
        }
        if (found) {
            advance(replay, &record);
        }
    }
    if (!is_fresh && !replay->has_record) {
        return fail(replay, replay->next.offset,
            "the record at the archive's resume position is missing", error);
    }
    err = end_replay(replay, data, error);
    return err == ERR_OK ? note_tomes(replay) : err;
}
