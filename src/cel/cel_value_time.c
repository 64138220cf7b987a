/* SPDX-License-Identifier: Apache-2.0 */
/* Timestamps and durations from text. */
#include "base/text.h"
#include "base/text_match.h"
#include "cel/cel_value.h"
#include "schema/moment.h"

#define NANOS 1000000000
#define SECONDS_MIN INT64_C(-62135596800)
#define SECONDS_MAX INT64_C(253402300799)

struct cel_value cel_timestamp(__int128 nanos)
{
    __int128 fraction = (nanos % NANOS + NANOS) % NANOS, seconds = (nanos - fraction) / NANOS;

    if (seconds < SECONDS_MIN || seconds > SECONDS_MAX) {
        return cel_error("timestamp overflow");
    }
    return (struct cel_value){
        .kind = CEL_TIMESTAMP, .count = (uint32_t)fraction, .integer = (int64_t)seconds};
}

struct cel_value cel_read_timestamp(struct bytes text)
{
    struct moment moment;

    if (moment_parse(text, &moment) != ERR_OK) {
        return cel_error("type conversion error from 'string' to 'google.protobuf.Timestamp'");
    }
    return cel_timestamp((__int128)moment.seconds * NANOS + moment.nanos);
}

static int64_t nanos_of_unit(struct bytes unit)
{
    static const struct {
        const char *name;
        int64_t nanos;
    } units[] = {{"ns", 1}, {"us", 1000}, {"\u00b5s", 1000}, {"\u03bcs", 1000}, {"ms", 1000000},
        {"s", NANOS}, {"m", INT64_C(60) * NANOS}, {"h", INT64_C(3600) * NANOS}};

    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        if (text_is(unit, units[i].name)) {
            return units[i].nanos;
        }
    }
    return 0;
}

/* Read one number and its unit, such as "1.5h". Negative if there is none. */
static __int128 read_term(struct bytes text, size_t *at)
{
    __int128 whole = 0, fraction = 0, scale = 1;
    size_t digits = 0, start;
    int64_t unit;

    for (; *at < text.size && text_is_digit(text.base[*at]) && whole <= INT64_MAX;
         ++*at, digits++) {
        whole = whole * 10 + (text.base[*at] - '0');
    }
    if (*at < text.size && text.base[*at] == '.') {
        for (++*at; *at < text.size && text_is_digit(text.base[*at]); ++*at, digits++) {
            if (scale < INT64_MAX) {
                fraction = fraction * 10 + (text.base[*at] - '0');
                scale *= 10;
            }
        }
    }
    start = *at;
    while (*at < text.size && !text_is_digit(text.base[*at]) && text.base[*at] != '.') {
        ++*at;
    }
    unit = nanos_of_unit(bytes_of(text.base + start, *at - start));
    return digits == 0 || unit == 0 ? -1 : whole * unit + fraction * unit / scale;
}

struct cel_value cel_read_duration(struct bytes text)
{
    bool is_negative = text_begins(text, "-");
    size_t at = is_negative || text_begins(text, "+");
    __int128 total = 0;

    if (text.size == at + 1 && text.base[at] == '0') {
        return (struct cel_value){.kind = CEL_DURATION};
    }
    do {
        __int128 term = at < text.size ? read_term(text, &at) : -1;

        total += term;
        if (term < 0 || total > (__int128)INT64_MAX + is_negative) {
            return cel_error("type conversion error from 'string' to 'google.protobuf.Duration'");
        }
    } while (at < text.size);
    return (struct cel_value){
        .kind = CEL_DURATION, .integer = (int64_t)(is_negative ? -total : total)};
}

/* Return the nanoseconds in a unit, given its abbreviation or name; 0 for an unknown word. */
static int64_t nanos_of_word(struct bytes word)
{
    static const struct {
        const char *symbol, *abbreviation, *stem;
        int64_t nanos;
    } units[] = {{"ns", "ns", "nano", 1}, {"us", "\u00b5s", "micro", 1000},
        {"ms", "ms", "milli", 1000000}, {"s", "s", "sec", NANOS},
        {"m", "m", "min", INT64_C(60) * NANOS}, {"h", "hr", "hour", INT64_C(3600) * NANOS},
        {"d", "d", "day", INT64_C(86400) * NANOS}, {"w", "wk", "week", INT64_C(604800) * NANOS}};

    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        size_t size = strlen(units[i].stem);

        if (text_is_alike(word, units[i].symbol) || text_is_alike(word, units[i].abbreviation) ||
            (word.size >= size && text_is_alike(bytes_of(word.base, size), units[i].stem))) {
            return units[i].nanos;
        }
    }
    return 0;
}

static bool is_unit_byte(uint8_t byte)
{
    return text_is_letter(byte) || byte >= 0x80;
}

struct cel_value cel_read_duration_format(struct bytes text)
{
    struct cel_value strict = cel_read_duration(text);
    bool has_amount = false;
    __int128 total = 0;

    for (size_t at = 0; strict.kind == CEL_ERROR && at < text.size;) {
        size_t start = at;
        uint64_t count = 0;
        int64_t unit;

        while (at < text.size && text_is_digit(text.base[at])) {
            at++;
        }
        if (at == start) {
            at++;
            continue;
        }
        if (!text_read_uint(bytes_of(text.base + start, at - start), &count)) {
            return strict;
        }
        while (at < text.size && text.base[at] == ' ') {
            at++;
        }
        for (start = at; at < text.size && is_unit_byte(text.base[at]);) {
            at++;
        }
        unit = nanos_of_word(bytes_of(text.base + start, at - start));
        has_amount = has_amount || unit > 0;
        total += (__int128)count * unit;
        if (total > INT64_MAX) {
            return strict;
        }
    }
    return has_amount ? (struct cel_value){.kind = CEL_DURATION, .integer = (int64_t)total}
                      : strict;
}
