/* SPDX-License-Identifier: Apache-2.0 */
#include "log/run.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "log/entry.h"

/* Offsets in a packed entry. */
enum {
    SIZE_AT = 0, /* u32: bytes behind this field. */
    TYPE_AT = 4, /* u8: enum entry_type. */
    FLAGS_AT = 5,
    ZERO_AT = 6,
    HEADER_SIZE_AT = 8, /* u32 */
    TERM_AT = 12,       /* u64 */
    CONTENT_AT = 20     /* Header, then body. */
};

#define SIZE_FIELD 4
#define OFFSETS_MIN 16

_Static_assert(CONTENT_AT == RUN_ENTRY_OVERHEAD, "the layout and its overhead are one");
_Static_assert(RUN_ENTRY_OVERHEAD + ENTRY_HEADER_MAX + ENTRY_BODY_MAX <= RUN_SIZE_MAX,
    "every legal entry fits into a run");

struct run {
    uint8_t *slab;     /* What is freed in the end. */
    size_t base;       /* Offset in the slab of the first packed entry. */
    size_t size;       /* Bytes of all packed entries. */
    size_t capacity;   /* Bytes that the slab has from `base` on. */
    uint32_t *offsets; /* Where each entry begins, counted from `base`. */
    uint32_t offsets_capacity;
    uint32_t count;
    uint32_t references;
    uint64_t first_index; /* 0 until it was set. */
};

static const uint8_t *entry_at(const struct run *run, uint32_t position)
{
    return run->slab + run->base + run->offsets[position];
}

static struct run *run_new(void)
{
    struct run *run = calloc(1, sizeof *run);

    if (run != NULL) {
        run->references = 1;
    }
    return run;
}

struct run *run_create(size_t size_hint)
{
    AUTO(run_unref) struct run *run = run_new();
    struct run *result;

    if (run == NULL) {
        return NULL;
    }
    if (size_hint > RUN_SIZE_MAX) {
        size_hint = RUN_SIZE_MAX;
    }
    if (size_hint > 0) {
        run->slab = malloc(size_hint);
        if (run->slab == NULL) {
            return NULL;
        }
        run->capacity = size_hint;
    }
    result = run;
    run = NULL;
    return result;
}

/* Have room for `size` more bytes and `count` more entries. ERR_TOO_BIG, ERR_NO_MEMORY. */
static enum err run_reserve(struct run *run, size_t size, uint32_t count)
{
    if (size > RUN_SIZE_MAX - run->size || count > RUN_ENTRIES_MAX - run->count) {
        return ERR_TOO_BIG;
    }
    if (size > run->capacity - run->size) {
        size_t capacity = 2 * run->capacity;
        uint8_t *slab;

        if (capacity < run->size + size) {
            capacity = run->size + size;
        }
        if (capacity > RUN_SIZE_MAX) {
            capacity = RUN_SIZE_MAX;
        }
        slab = realloc(run->slab, run->base + capacity);
        if (slab == NULL) {
            return ERR_NO_MEMORY;
        }
        run->slab = slab;
        run->capacity = capacity;
    }
    if (count > run->offsets_capacity - run->count) {
        uint32_t capacity = 2 * run->offsets_capacity;
        uint32_t *offsets;

        if (capacity < run->count + count) {
            capacity = run->count + count;
        }
        if (capacity < OFFSETS_MIN) {
            capacity = OFFSETS_MIN;
        }
        offsets = realloc(run->offsets, capacity * sizeof *offsets);
        if (offsets == NULL) {
            return ERR_NO_MEMORY;
        }
        run->offsets = offsets;
        run->offsets_capacity = capacity;
    }
    return ERR_OK;
}

enum err run_append(struct run *run, const struct entry *entry)
{
    size_t size = CONTENT_AT + entry->header.size + entry->body.size;
    uint8_t *at;
    enum err err;

    CHECK(run->references == 1);
    CHECK((entry->header.size > 0) == (entry->type == ENTRY_COMMAND));
    if (entry->header.size > ENTRY_HEADER_MAX || entry->body.size > ENTRY_BODY_MAX) {
        return ERR_TOO_BIG;
    }
    err = run_reserve(run, size, 1);
    if (err != ERR_OK) {
        return err;
    }
    at = run->slab + run->base + run->size;
    bytes_put_u32(at + SIZE_AT, (uint32_t)(size - SIZE_FIELD));
    at[TYPE_AT] = (uint8_t)entry->type;
    at[FLAGS_AT] = 0;
    bytes_put_u16(at + ZERO_AT, 0);
    bytes_put_u32(at + HEADER_SIZE_AT, (uint32_t)entry->header.size);
    bytes_put_u64(at + TERM_AT, entry->term);
    if (entry->header.size > 0) {
        memcpy(at + CONTENT_AT, entry->header.base, entry->header.size);
    }
    if (entry->body.size > 0) {
        memcpy(at + CONTENT_AT + entry->header.size, entry->body.base, entry->body.size);
    }
    run->offsets[run->count++] = (uint32_t)run->size;
    run->size += size;
    return ERR_OK;
}

/* The size of the packed entry at the start of `packed`. ERR_MALFORMED, ERR_TOO_BIG. */
static enum err packed_check(struct bytes packed, size_t *out_size)
{
    size_t size, header_size, body_size;
    uint8_t type;

    if (packed.size < CONTENT_AT) {
        return ERR_MALFORMED;
    }
    size = bytes_get_u32(packed.base + SIZE_AT);
    if (size < CONTENT_AT - SIZE_FIELD || size > packed.size - SIZE_FIELD) {
        return ERR_MALFORMED;
    }
    size += SIZE_FIELD;
    type = packed.base[TYPE_AT];
    if (type != ENTRY_COMMAND && type != ENTRY_BARRIER && type != ENTRY_CONFIGURATION) {
        return ERR_MALFORMED;
    }
    if (packed.base[FLAGS_AT] != 0 || bytes_get_u16(packed.base + ZERO_AT) != 0) {
        return ERR_MALFORMED;
    }
    header_size = bytes_get_u32(packed.base + HEADER_SIZE_AT);
    if (header_size > size - CONTENT_AT || (header_size > 0) != (type == ENTRY_COMMAND)) {
        return ERR_MALFORMED;
    }
    body_size = size - CONTENT_AT - header_size;
    if (header_size > ENTRY_HEADER_MAX || body_size > ENTRY_BODY_MAX) {
        return ERR_TOO_BIG;
    }
    *out_size = size;
    return ERR_OK;
}

/* How many entries lie packed in `packed`, each of them checked. ERR_MALFORMED, ERR_TOO_BIG. */
static enum err packed_count(struct bytes packed, uint32_t *out_count)
{
    uint32_t count = 0;

    if (packed.size > RUN_SIZE_MAX) {
        return ERR_TOO_BIG;
    }
    while (packed.size > 0) {
        size_t size;
        enum err err = packed_check(packed, &size);

        if (err != ERR_OK) {
            return err;
        }
        if (count == RUN_ENTRIES_MAX) {
            return ERR_TOO_BIG;
        }
        count++;
        packed = bytes_of(packed.base + size, packed.size - size);
    }
    *out_count = count;
    return ERR_OK;
}

/* Note where the entries begin in the `size` checked bytes behind those already known. */
static void run_extend(struct run *run, size_t size)
{
    size_t end = run->size + size;

    while (run->size < end) {
        const uint8_t *at = run->slab + run->base + run->size;

        run->offsets[run->count++] = (uint32_t)run->size;
        run->size += SIZE_FIELD + (size_t)bytes_get_u32(at + SIZE_AT);
    }
    CHECK(run->size == end);
}

enum err run_append_packed(struct run *run, struct bytes packed)
{
    uint32_t count;
    enum err err = packed_count(packed, &count);

    CHECK(run->references == 1);
    if (err == ERR_OK) {
        err = run_reserve(run, packed.size, count);
    }
    if (err == ERR_OK && packed.size > 0) {
        memcpy(run->slab + run->base + run->size, packed.base, packed.size);
        run_extend(run, packed.size);
    }
    return err;
}

enum err run_adopt(uint8_t *base, size_t offset, size_t size, struct run **out_run)
{
    struct run *run;
    uint32_t count;
    enum err err;

    CHECK(offset <= size);
    err = packed_count(bytes_of(base + offset, size - offset), &count);
    if (err != ERR_OK) {
        return err;
    }
    run = run_new();
    if (run == NULL) {
        return ERR_NO_MEMORY;
    }
    err = run_reserve(run, 0, count);
    if (err != ERR_OK) {
        run_unref(&run);
        return err;
    }
    run->slab = base;
    run->base = offset;
    run->capacity = size - offset;
    run_extend(run, size - offset);
    *out_run = run;
    return ERR_OK;
}

struct run *run_ref(struct run *run)
{
    CHECK(run->references < UINT32_MAX);
    run->references++;
    return run;
}

void run_unref(struct run **run)
{
    struct run *gone = *run;

    *run = NULL;
    if (gone == NULL) {
        return;
    }
    CHECK(gone->references > 0);
    if (--gone->references == 0) {
        free(gone->slab);
        free(gone->offsets);
        free(gone);
    }
}

uint32_t run_count(const struct run *run)
{
    return run->count;
}

uint64_t run_first_index(const struct run *run)
{
    return run->first_index;
}

void run_set_first_index(struct run *run, uint64_t index)
{
    run->first_index = index;
}

uint64_t run_last_index(const struct run *run)
{
    CHECK(run->count > 0);
    CHECK(run->first_index > 0);
    return run->first_index + run->count - 1;
}

/* The checked entry at `at`. */
static struct entry entry_of(const uint8_t *at)
{
    size_t header_size = bytes_get_u32(at + HEADER_SIZE_AT);
    size_t content_size = bytes_get_u32(at + SIZE_AT) - (CONTENT_AT - SIZE_FIELD);

    return (struct entry){
        .term = bytes_get_u64(at + TERM_AT),
        .type = (enum entry_type)at[TYPE_AT],
        .header = bytes_of(at + CONTENT_AT, header_size),
        .body = bytes_of(at + CONTENT_AT + header_size, content_size - header_size),
    };
}

void run_entry(const struct run *run, uint32_t position, struct entry *out_entry)
{
    CHECK(position < run->count);
    *out_entry = entry_of(entry_at(run, position));
}

enum err run_unpack(struct bytes *packed, struct entry *out_entry)
{
    size_t size = 0;
    enum err err = packed_check(*packed, &size);

    if (err == ERR_OK) {
        *out_entry = entry_of(packed->base);
        *packed = bytes_of(packed->base + size, packed->size - size);
    }
    return err;
}

struct bytes run_packed(const struct run *run, uint32_t position, uint32_t count)
{
    size_t begin, end;

    CHECK(position <= run->count);
    CHECK(count <= run->count - position);
    begin = position < run->count ? run->offsets[position] : run->size;
    end = position + count < run->count ? run->offsets[position + count] : run->size;
    if (begin == end) {
        return (struct bytes){0};
    }
    return bytes_of(run->slab + run->base + begin, end - begin);
}

void run_set_term(struct run *run, uint32_t position, uint64_t term)
{
    CHECK(run->references == 1);
    for (; position < run->count; position++) {
        bytes_put_u64(run->slab + run->base + run->offsets[position] + TERM_AT, term);
    }
}

void run_restore_body_hash(const struct entry *entry)
{
    CHECK(entry->header.size >= ENTRY_HASH_SIZE);
    entry_body_hash(entry->body,
        (uint8_t *)(uintptr_t)entry->header.base + entry->header.size - ENTRY_HASH_SIZE);
}
