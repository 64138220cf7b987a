/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/syntax/typed_time_linux.h"

#include <strings.h>

#include "base/text.h"
#include "base/timestamp.h"
#include "base/try.h"
#include "cli/output/word_wrap.h"
#include "state/when.h"

enum { MINUTE_S = 60, HOUR_S = 3600, DAY_S = 86400, LOCAL_SIZE = 64 };

struct typed {
    enum { DAY_MISSING, DAY_DATE, DAY_TODAY, DAY_YESTERDAY } day;
    struct tm fields;
    bool has_clock, has_zone;
    long offset_s;
};

/* -- Syntax ------------------------------------------------------------------------------------ */

static bool take(struct bytes *rest, const char *word)
{
    const size_t size = strlen(word);

    if (rest->size < size || strncasecmp((const char *)rest->base, word, size) != 0) {
        return false;
    }
    *rest = bytes_of(rest->base + size, rest->size - size);
    return true;
}

static bool take_digits(struct bytes *rest, size_t count, int *out_number)
{
    uint64_t number;

    if (rest->size < count || !text_read_uint(bytes_of(rest->base, count), &number)) {
        return false;
    }
    *rest = bytes_of(rest->base + count, rest->size - count);
    *out_number = (int)number;
    return true;
}

static bool take_short_number(struct bytes *rest, int *out_number)
{
    return take_digits(rest, 2, out_number) || take_digits(rest, 1, out_number);
}

static bool take_day(struct bytes *rest, struct typed *typed)
{
    struct tm *fields = &typed->fields;

    if (take(rest, "today")) {
        typed->day = DAY_TODAY;
    } else if (take(rest, "yesterday")) {
        typed->day = DAY_YESTERDAY;
    } else if (take_digits(rest, 4, &fields->tm_year)) {
        typed->day = DAY_DATE;
    } else {
        typed->day = DAY_MISSING;
    }
    if (typed->day != DAY_DATE) {
        return true;
    }
    if (!take(rest, "-") || !take_short_number(rest, &fields->tm_mon) || !take(rest, "-") ||
        !take_short_number(rest, &fields->tm_mday)) {
        return false;
    }
    fields->tm_year -= 1900;
    fields->tm_mon--;
    return take(rest, "T") || take(rest, " ");
}

static bool read_zone(struct bytes rest, struct typed *typed)
{
    const long sign = text_begins(rest, "-") ? -1 : 1;
    int hours = 0, minutes = 0;

    typed->has_zone = rest.size > 0;
    if (!typed->has_zone || text_is_alike(rest, "z") || text_is_alike(rest, "utc")) {
        return true;
    }
    if (!take(&rest, sign < 0 ? "-" : "+") || !take_digits(&rest, 2, &hours) ||
        ((take(&rest, ":") || rest.size > 0) && !take_digits(&rest, 2, &minutes))) {
        return false;
    }
    typed->offset_s = sign * (hours * HOUR_S + minutes * MINUTE_S);
    return rest.size == 0 && hours < 24 && minutes < 60;
}

static bool read_typed(struct bytes rest, struct typed *typed)
{
    struct tm *fields = &typed->fields;

    if (!take_day(&rest, typed)) {
        return false;
    }
    rest = text_trim(rest);
    typed->has_clock = rest.size > 0;
    if (!typed->has_clock) {
        return typed->day >= DAY_TODAY;
    }
    return take_short_number(&rest, &fields->tm_hour) && take(&rest, ":") &&
           take_digits(&rest, 2, &fields->tm_min) &&
           (!take(&rest, ":") || take_digits(&rest, 2, &fields->tm_sec)) &&
           read_zone(text_trim(rest), typed);
}

/* Such as 01/02/2027, whose meaning depends on the country. */
static bool is_national_date(struct bytes rest)
{
    int number;

    return take_short_number(&rest, &number) && take(&rest, "/") &&
           take_short_number(&rest, &number);
}

/* -- Meaning ----------------------------------------------------------------------------------- */

static long offset_at(time_t instant)
{
    struct tm local;

    return localtime_r(&instant, &local) != NULL ? local.tm_gmtoff : 0;
}

/* What a clock in the typed zone shows, in seconds since 1970. False if no calendar has it. */
static bool find_clock_time(const struct typed *typed, time_t now, time_t *out_clock)
{
    struct tm fields = typed->fields;
    const time_t day = (now + (typed->has_zone ? typed->offset_s : offset_at(now))) / DAY_S -
                       (typed->day == DAY_YESTERDAY);

    if (fields.tm_hour > 23 || fields.tm_min > 59 || fields.tm_sec > 59) {
        return false;
    }
    if (typed->day != DAY_DATE) {
        *out_clock =
            day * DAY_S + (fields.tm_hour * HOUR_S + fields.tm_min * MINUTE_S + fields.tm_sec);
        return true;
    }
    *out_clock = timegm(&fields); /* Moves 30 February into March. */
    return fields.tm_mon == typed->fields.tm_mon && *out_clock >= DAY_S &&
           *out_clock < (time_t)(TIMESTAMP_MS_MAX / 1000) - DAY_S;
}

/* Near a change of the zone's offset, a local clock shows a time twice or never. */
static enum err find_local(
    const struct typed *typed, time_t shown, time_t *out_time, struct error *error)
{
    const time_t early = shown - offset_at(shown - DAY_S), late = shown - offset_at(shown + DAY_S);
    const bool is_early = early + offset_at(early) == shown;
    const bool is_late = late + offset_at(late) == shown;
    char first[TIMESTAMP_SIZE + 1], second[TIMESTAMP_SIZE + 1];

    if (typed->has_clock && !is_early && !is_late) {
        return error_set(error, ERR_INVALID, "the local clocks skipped this time");
    }
    if (typed->has_clock && is_early && is_late && early != late) {
        timestamp_write((uint64_t)early * 1000, first);
        timestamp_write((uint64_t)late * 1000, second);
        return error_set(error, ERR_INVALID,
            "ambiguous, because the local clocks were set back: use %s or %s", first, second);
    }
    *out_time = is_early || !is_late ? early : late;
    return ERR_OK;
}

enum err typed_time_parse(struct bytes text, time_t now, time_t *out_time, struct error *error)
{
    struct typed typed = {0};
    time_t shown, instant;

    if (is_national_date(text)) {
        return error_set(
            error, ERR_INVALID, "the order of day and month is ambiguous: use YYYY-MM-DD");
    }
    if (!read_typed(text_trim(text), &typed)) {
        return ERR_NOT_FOUND;
    }
    tzset();
    if (!find_clock_time(&typed, now, &shown)) {
        return error_set(error, ERR_INVALID, "not a valid date or time");
    }
    instant = shown - typed.offset_s;
    if (!typed.has_zone && find_local(&typed, shown, &instant, error) != ERR_OK) {
        return ERR_INVALID;
    }
    if (typed.day == DAY_MISSING && instant > now) {
        return error_set(error, ERR_INVALID,
            "ambiguous, because that is later today: add the day, as in \"yesterday %.*s\"",
            TEXT_OF(text));
    }
    *out_time = instant;
    return ERR_OK;
}

/* -- Arguments --------------------------------------------------------------------------------- */

/* Say how `text` was read, and return the timestamp. */
static struct bytes explain(struct bytes text, time_t instant, struct arena *arena)
{
    char utc[TIMESTAMP_SIZE + 1], local[LOCAL_SIZE] = "";
    struct tm fields;

    timestamp_write((uint64_t)instant * 1000, utc);
    if (localtime_r(&instant, &fields) != NULL && fields.tm_gmtoff != 0) {
        (void)strftime(local, sizeof local, " (%F %T %Z)", &fields);
    }
    word_wrap_format(stderr, "Reading \"%.*s\" as %s%s.", TEXT_OF(text), utc, local);
    return text_format(arena, "%s", utc);
}

static enum err resolve(struct bytes *text, struct arena *arena, struct error *error)
{
    struct when when;
    time_t instant = 0;
    enum err err;

    if (when_parse(*text, 0, &when) == ERR_OK) {
        /* A date alone is in UTC, which a user in another zone may not expect. */
        instant = (time_t)(when.time_ms / 1000);
        if (text->size == strlen("YYYY-MM-DD") && instant > 0 && offset_at(instant) != 0) {
            (void)explain(*text, instant, arena);
        }
        return ERR_OK;
    }
    err = typed_time_parse(*text, time(NULL), &instant, error);
    if (err != ERR_OK) {
        error_prefix(error, "\"%.*s\"", TEXT_OF(*text));
        return err == ERR_NOT_FOUND ? ERR_OK : err;
    }
    *text = explain(*text, instant, arena);
    return text->size > 0 ? ERR_OK : ERR_NO_MEMORY;
}

/* `*value` is a point in time, or two with ".." between them. */
static enum err resolve_range(const char **value, struct arena *arena, struct error *error)
{
    const char *dots = strstr(*value, "..");
    struct bytes from = bytes_of(*value, dots != NULL ? (size_t)(dots - *value) : strlen(*value));
    struct bytes to = bytes_of_string(dots != NULL ? dots + 2 : ""), range;

    TRY(resolve(&from, arena, error));
    TRY(resolve(&to, arena, error));
    range = text_format(arena, "%.*s%s%.*s", TEXT_OF(from), dots != NULL ? ".." : "", TEXT_OF(to));
    *value = (const char *)range.base;
    return range.size > 0 ? ERR_OK : ERR_NO_MEMORY;
}

enum err typed_time_resolve(const struct subcommand *subcommand, struct arguments *arguments,
    struct arena *arena, struct error *error)
{
    const char **const values[] = {&arguments->period, &arguments->failing_since,
        &arguments->moment, &arguments->until, &arguments->at,
        subcommand->id == SUBCOMMAND_diff ? &arguments->operands[0] : NULL};

    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        if (values[i] != NULL && *values[i] != NULL && **values[i] != '\0') {
            TRY(resolve_range(values[i], arena, error));
        }
    }
    return ERR_OK;
}
