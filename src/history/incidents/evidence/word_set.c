/* SPDX-License-Identifier: Apache-2.0 */
#include "history/incidents/evidence/word_set.h"

#include <stdio.h>

#include "base/text.h"
#include "base/text_match.h"

enum { TEXT_MAX = 64 << 10, WORD_MIN = 3, DIGITS = 8 };

#define FNV_OFFSET UINT32_C(2166136261)
#define FNV_PRIME UINT32_C(16777619)

static uint8_t lower(uint8_t byte)
{
    return byte >= 'A' && byte <= 'Z' ? byte | ' ' : byte;
}

static bool is_plain(uint8_t byte)
{
    return text_is_digit(byte) || byte == '_' || (lower(byte) >= 'a' && lower(byte) <= 'z');
}

static bool is_in_word(struct bytes text, size_t at)
{
    uint8_t previous = at > 0 ? text.base[at - 1] : 0;
    uint8_t next = at + 1 < text.size ? text.base[at + 1] : 0;

    return is_plain(text.base[at]) ||
           (text.base[at] == '-' && is_plain(previous) && is_plain(next)) ||
           (text.base[at] == '.' && text_is_digit(previous) && text_is_digit(next));
}

static bool next_word(struct bytes text, size_t *at, uint32_t *out_hash)
{
    for (; *at < text.size && *at < TEXT_MAX; ++*at) {
        uint32_t hash = FNV_OFFSET;
        size_t begin = *at;

        for (; *at < text.size && is_in_word(text, *at); ++*at) {
            hash = (hash ^ lower(text.base[*at])) * FNV_PRIME;
        }
        if (*at - begin >= WORD_MIN) {
            *out_hash = hash;
            return true;
        }
    }
    return false;
}

/* Returns `set->count` if the word is missing. */
static uint32_t find(const struct word_set *set, uint32_t hash)
{
    uint32_t at = 0;

    while (at < set->count && set->hashes[at] != hash) {
        at++;
    }
    return at;
}

static void add(struct word_set *set, uint32_t hash, bool is_of_error)
{
    const uint32_t at = find(set, hash);

    if (at < set->count) {
        set->is_of_error[at] |= is_of_error;
    } else if (at < WORD_SET_MAX) {
        set->hashes[set->count] = hash;
        set->is_of_error[set->count++] = is_of_error;
    }
}

static void remove_at(struct word_set *set, uint32_t at)
{
    set->count--;
    set->hashes[at] = set->hashes[set->count];
    set->is_of_error[at] = set->is_of_error[set->count];
}

static bool has_at(struct bytes line, size_t at, const char *part)
{
    while (*part != '\0' && at < line.size && lower(line.base[at]) == (uint8_t)*part) {
        at++;
        part++;
    }
    return *part == '\0';
}

static bool is_small(uint8_t byte)
{
    return byte >= 'a' && byte <= 'z';
}

static bool is_word_end(struct bytes line, size_t at)
{
    return at == line.size || !is_small(lower(line.base[at])) ||
           (is_small(line.base[at - 1]) && !is_small(line.base[at]));
}

static bool is_key(struct bytes line, size_t at)
{
    while (at < line.size && is_plain(line.base[at])) {
        at++;
    }
    return at < line.size && line.base[at] == '=';
}

/* Whether `word` is at `at`, with one of the usual endings. A capital begins a word too, as in
 * "ValueError". A setting such as "fail_fast=true" is no error, but "error=..." is. */
static bool has_word_at(struct bytes line, size_t at, const char *word)
{
    static const char *const endings[] = {"", "s", "ed", "ing", "ure", "ures"};
    const size_t end = at + strlen(word);

    if (!has_at(line, at, word) ||
        (at > 0 && is_small(line.base[at - 1]) && is_small(line.base[at])) ||
        (is_key(line, at) && !(has_at(line, at, "err=") || has_at(line, at, "error=")))) {
        return false;
    }
    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++) {
        const size_t next = end + strlen(endings[i]);

        if (has_at(line, end, endings[i]) && is_word_end(line, next)) {
            return true;
        }
    }
    return false;
}

static bool reports_error(struct bytes line)
{
    static const char *const words[] = {"abort", "already", "bad", "cannot", "caused by", "crit",
        "critical", "denied", "emerg", "err", "errno", "error", "exceed", "exception", "expected",
        "expired", "fail", "fatal", "forbidden", "illegal", "invalid", "malformed", "mismatch",
        "missing", "must", "no such", "not", "nxdomain", "out of", "panic", "panicked", "refused",
        "reject", "required", "timed out", "too", "unable", "unauthorised", "unauthorized",
        "unavailable", "undefined", "unexpected", "unknown", "unreachable", "unrecognised",
        "unrecognized", "unsupported", "wrong"};

    for (size_t at = 0; at < line.size; at++) {
        for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
            if (has_word_at(line, at, words[i]) || has_at(line, at, "n't ")) {
                return true;
            }
        }
    }
    return false;
}

void word_set_add(struct word_set *set, struct bytes text)
{
    struct bytes line;
    uint32_t hash;

    text.size = text.size < TEXT_MAX ? text.size : TEXT_MAX;
    while (set->count < WORD_SET_MAX && text_next(&text, '\n', &line)) {
        const bool is_error = reports_error(line);

        for (size_t at = 0; next_word(line, &at, &hash);) {
            add(set, hash, is_error);
        }
    }
}

void word_set_remove(struct word_set *set, struct bytes text)
{
    uint32_t hash;

    for (size_t at = 0; set->count > 0 && next_word(text, &at, &hash);) {
        uint32_t found = find(set, hash);

        if (found < set->count) {
            remove_at(set, found);
        }
    }
}

void word_set_remove_common(struct word_set *set)
{
    word_set_remove(set,
        bytes_of_string("the and for not with from has have was are does this that can cannot all "
                        "true false null none error fatal failed warn warning info debug notice "
                        "http https tcp get com org svc cluster local default name value key type "
                        "data file spec pod pods container code exit probe ready done etc bin"));
}

void word_set_keep_errors(struct word_set *set)
{
    for (uint32_t at = set->count; at-- > 0;) {
        if (!set->is_of_error[at]) {
            remove_at(set, at);
        }
    }
}

bool word_set_has_all(const struct word_set *set, struct bytes text)
{
    bool has_words = false;
    uint32_t hash;

    for (size_t at = 0; next_word(text, &at, &hash); has_words = true) {
        if (find(set, hash) == set->count) {
            return false;
        }
    }
    return has_words;
}

bool word_set_has_any(const struct word_set *set, struct bytes text, struct bytes except)
{
    struct word_set rest = *set;
    uint32_t count;

    word_set_remove(&rest, except);
    count = rest.count;
    word_set_remove(&rest, text);
    return rest.count < count;
}

struct bytes word_set_encode(const struct word_set *set, struct arena *arena)
{
    char text[WORD_SET_MAX * DIGITS + 1] = "";

    for (size_t i = 0, at = 0; i < set->count; i++) {
        if (set->is_of_error[i]) {
            (void)snprintf(text + at, DIGITS + 1, "%08x", (unsigned)set->hashes[i]);
            at += DIGITS;
        }
    }
    return text_format(arena, "%s", text);
}

bool word_set_add_encoded(struct word_set *set, struct bytes text)
{
    uint32_t hash = 0;
    unsigned byte;

    for (size_t at = 0; at + 2 <= text.size; at += 2) {
        if (!text_read_hex(bytes_of(text.base + at, 2), &byte)) {
            return false;
        }
        hash = hash << 8 | byte;
        if ((at + 2) % DIGITS == 0) {
            add(set, hash, true);
        }
    }
    return text.size % DIGITS == 0;
}
