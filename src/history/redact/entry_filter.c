/* SPDX-License-Identifier: Apache-2.0 */
#include "history/redact/entry_filter.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/try.h"
#include "history/redact/redaction_impl.h"
#include "history/replay/entries/command_body.h"
#include "security/seal.h"

enum { SAMPLES = 512, SAMPLE_SIZE_MAX = 4096, NAMES_SIZE_MAX = 256 << 20, HEADER = 0 };

/* The bytes of a sample that belong to one string or number. Empty for MessagePack's own bytes. */
struct span {
    uint16_t start, size;
    bool is_searched;
};

/* A header or body that was ruled out. */
struct entry_filter_sample {
    size_t size;          /* 0: unused. */
    uint32_t kind;        /* HEADER, or the body's command kind. */
    uint32_t names_count; /* The watched names at the time. */
    uint8_t bytes[SAMPLE_SIZE_MAX];
    struct span spans[SAMPLE_SIZE_MAX]; /* For each byte. */
};

enum err entry_filter_init(struct entry_filter *filter, const struct value_search *search)
{
    *filter = (struct entry_filter){
        .search = *search, .samples = calloc(SAMPLES, sizeof *filter->samples)};
    value_set_init(&filter->names, NAMES_SIZE_MAX);
    return filter->samples != NULL ? ERR_OK : ERR_NO_MEMORY;
}

void entry_filter_deinit(struct entry_filter *filter)
{
    value_set_deinit(&filter->names);
    free(filter->samples);
    filter->samples = NULL;
}

enum err entry_filter_watch(struct entry_filter *filter, struct bytes key)
{
    struct object_key parts;

    TRY(object_key_decode(key, &parts));
    filter->name_sizes |= UINT64_C(1) << parts.name.size % 64;
    return value_set_add(&filter->names, parts.name);
}

static bool is_irrelevant(struct entry_filter *filter, struct bytes text)
{
    return seal_id_of(text) == NULL &&
           (!(filter->name_sizes >> text.size % 64 & 1) || !value_set_has(&filter->names, text)) &&
           (filter->search.values->values.count == 0 ||
               value_search_run(&filter->search, text) == ERR_NOT_FOUND);
}

static size_t find_difference(const uint8_t *sample, struct bytes packed, size_t at)
{
    for (; at + sizeof(uint64_t) <= packed.size; at += sizeof(uint64_t)) {
        const uint64_t bits = bytes_get_u64(sample + at) ^ bytes_get_u64(packed.base + at);

        if (bits != 0) {
            return at + (size_t)__builtin_ctzll(bits) / 8; /* The words are little-endian. */
        }
    }
    while (at < packed.size && sample[at] == packed.base[at]) {
        at++;
    }
    return at;
}

/* Whether `packed` has the sample's structure, and differs only in irrelevant values. */
static bool resembles(
    struct entry_filter *filter, const struct entry_filter_sample *sample, struct bytes packed)
{
    for (size_t at = 0; (at = find_difference(sample->bytes, packed, at)) < packed.size;) {
        const struct span span = sample->spans[at];

        if (span.size == 0 ||
            (span.is_searched &&
                !is_irrelevant(filter, bytes_of(packed.base + span.start, span.size)))) {
            return false;
        }
        at = (size_t)span.start + span.size;
    }
    return true;
}

/* The only binaries of a header are its random ID and a hash. */
static struct span read_token(struct pack_reader *reader, uint32_t kind)
{
    const enum pack_type type = pack_reader_next(reader);
    const size_t start = reader->at;
    size_t size = 0;

    if (type == PACK_MAP || type == PACK_ARRAY) {
        (void)(type == PACK_MAP ? pack_read_map : pack_read_array)(reader, UINT32_MAX);
    } else if (type == PACK_STR || type == PACK_BIN) {
        size = (type == PACK_STR ? pack_read_str : pack_read_bin)(reader, reader->size).size;
    } else {
        pack_read_skip(reader);
        size = reader->at - start - 1;
    }
    return (struct span){.start = (uint16_t)(reader->at - size),
        .size = (uint16_t)size,
        .is_searched = type == PACK_STR || (type == PACK_BIN && kind != HEADER)};
}

/* A malformed body may hold text outside any string, and the edit of a string has only a part. */
static bool has_whole_strings(uint32_t kind, struct bytes packed)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    struct command_reader reader;
    struct operation operation;

    command_body_open(&body, kind, packed);
    command_body_read(&body, &reader);
    while (command_reader_next(&reader, &operation)) {
        if (redaction_edits_text(&operation)) {
            return false;
        }
    }
    return command_reader_end(&reader) == ERR_OK;
}

/* Search all strings, and keep `packed` as the sample if they are irrelevant. */
static bool take_sample(struct entry_filter *filter, struct entry_filter_sample *sample,
    uint32_t kind, struct bytes packed)
{
    struct pack_reader reader;

    sample->size = 0;
    memset(sample->spans, 0, packed.size * sizeof sample->spans[0]);
    pack_reader_init(&reader, packed);
    while (reader.at < packed.size) {
        const struct span span = read_token(&reader, kind);

        if (pack_reader_result(&reader) != ERR_OK ||
            (span.is_searched &&
                !is_irrelevant(filter, bytes_of(packed.base + span.start, span.size)))) {
            return false;
        }
        for (size_t at = span.start; at < reader.at; at++) {
            sample->spans[at] = span;
        }
    }
    memcpy(sample->bytes, packed.base, packed.size);
    sample->size = packed.size;
    sample->kind = kind;
    sample->names_count = filter->names.values.count;
    return true;
}

static bool rules_out(struct entry_filter *filter, uint32_t kind, struct bytes packed)
{
    struct entry_filter_sample *sample =
        &filter->samples[(2 * packed.size + (kind == HEADER)) % SAMPLES];

    if (sample->size == packed.size && sample->kind == kind &&
        sample->names_count == filter->names.values.count && resembles(filter, sample, packed)) {
        return true;
    }
    return packed.size <= SAMPLE_SIZE_MAX && (kind == HEADER || has_whole_strings(kind, packed)) &&
           take_sample(filter, sample, kind, packed);
}

bool entry_filter_rules_out(struct entry_filter *filter, const struct archive_entry *entry)
{
    const struct bytes header = entry->entry.header, body = entry->entry.body;
    const uint32_t kind = entry->operations > 0 ? entry_header_kind(header) : 0;

    return (kind == COMMAND_OBJECTS || kind == COMMAND_ORIGIN) && body.size > ENTRY_SALT_SIZE &&
           rules_out(filter, HEADER, header) &&
           rules_out(
               filter, kind, bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE));
}
