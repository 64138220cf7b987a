/* SPDX-License-Identifier: Apache-2.0 */
#include "server/health/crash_history.h"

#include "base/text.h"

enum {
    CRASHES_MIN = 2, /* On one key, before it is skipped. */
    PARTS_MIN =
        3, /* Keys with a crash before their namespace is skipped; namespaces before all are. */
    SKIP_FIRST_MS = 10 * 60 * 1000,
    SKIP_MAX_MS = 24 * 3600 * 1000,
    AGE_MAX_MS = 7 * SKIP_MAX_MS
};

enum scope { SCOPE_KEY, SCOPE_NAMESPACE, SCOPE_ALL };

struct bytes crash_history_tail(struct bytes text)
{
    for (size_t at = text.size, lines = 0; at > 0; at--) {
        if (text.base[at - 1] == '\n' && lines++ == CRASH_HISTORY_MAX) {
            return bytes_of(text.base + at, text.size - at);
        }
    }
    return text;
}

static bool copy_word(struct bytes word, char *out, size_t capacity)
{
    for (size_t i = 0; i < word.size; i++) {
        if (i + 1 == capacity || word.base[i] <= ' ' || word.base[i] > '~') {
            return false;
        }
        out[i] = (char)word.base[i];
    }
    out[word.size] = '\0';
    return true;
}

static bool read_crash(struct bytes line, const char *version, struct crash *out_crash)
{
    struct activity_id *id = &out_crash->id;
    struct bytes time, written_by, kind, name;

    if (!text_next(&line, ' ', &time) || !text_next(&line, ' ', &written_by) ||
        !text_next(&line, ' ', &kind) || !text_next(&line, ' ', &name)) {
        return false;
    }
    id->kind = ACTIVITY_RECONCILE;
    while (id->kind < ACTIVITY_OTHER && !text_is(kind, activity_kind_name(id->kind))) {
        id->kind++;
    }
    return text_is(written_by, version) && text_read_uint(time, &out_crash->time_ms) &&
           copy_word(name, id->name, sizeof id->name) && copy_word(line, id->key, sizeof id->key);
}

static struct activity_skip skip_around(const struct activity_id *id, enum scope scope)
{
    struct activity_skip skip = {.id = *id, .is_prefix = scope != SCOPE_KEY};
    const char *slash = strrchr(id->key, '/');

    if (skip.is_prefix) {
        skip.id.key[scope == SCOPE_NAMESPACE && slash != NULL ? slash + 1 - id->key : 0] = '\0';
    }
    return skip;
}

/* Whether no earlier crash lies in the same scope. */
static bool is_first(const struct crash_history *history, size_t position, enum scope scope)
{
    const struct activity_skip skip = skip_around(&history->crashes[position].id, scope);

    for (size_t i = 0; i < position; i++) {
        if (activity_skip_covers(&skip, &history->crashes[i].id)) {
            return false;
        }
    }
    return true;
}

/* The skip that follows from a crash and those before it; `until_ms` is 0 if there is none. */
static struct activity_skip skip_after(
    const struct crash_history *history, size_t position, enum scope scope)
{
    struct activity_skip skip = skip_around(&history->crashes[position].id, scope);
    unsigned parts = 0, needed = scope == SCOPE_KEY ? CRASHES_MIN : PARTS_MIN;
    uint64_t duration_ms = 0;

    for (size_t i = 0; i <= position; i++) {
        if (activity_skip_covers(&skip, &history->crashes[i].id)) {
            parts += scope == SCOPE_KEY || is_first(history, i, scope - 1);
            duration_ms = duration_ms == 0 && parts >= needed ? SKIP_FIRST_MS : 2 * duration_ms;
            duration_ms = duration_ms < SKIP_MAX_MS ? duration_ms : SKIP_MAX_MS;
        }
    }
    skip.until_ms = duration_ms == 0 ? 0 : history->crashes[position].time_ms + duration_ms;
    return skip;
}

static void add_skip(struct crash_history *history, const struct activity_skip *skip)
{
    size_t at = 0;

    for (; at < history->skips_count && history->skips[at].until_ms >= skip->until_ms; at++) {
        if (activity_skip_covers(&history->skips[at], &skip->id)) {
            return;
        }
    }
    memmove(
        &history->skips[at + 1], &history->skips[at], (history->skips_count++ - at) * sizeof *skip);
    history->skips[at] = *skip;
}

/* Each crash adds at most one skip: the widest that it justifies. */
static void choose_skip(struct crash_history *history, size_t position, uint64_t now_ms)
{
    for (int scope = SCOPE_ALL; scope >= SCOPE_KEY; scope--) {
        const struct activity_skip skip = skip_after(history, position, (enum scope)scope);

        if (skip.id.kind != ACTIVITY_OTHER && skip.until_ms > now_ms) {
            add_skip(history, &skip);
            return;
        }
    }
}

void crash_history_read(
    struct bytes text, const char *version, uint64_t now_ms, struct crash_history *out_history)
{
    struct bytes line;

    out_history->count = out_history->skips_count = 0;
    text = crash_history_tail(text);
    while (out_history->count < CRASH_HISTORY_MAX && text_next(&text, '\n', &line)) {
        struct crash *crash = &out_history->crashes[out_history->count];

        if (read_crash(line, version, crash)) {
            crash->time_ms = crash->time_ms < now_ms ? crash->time_ms : now_ms;
            out_history->count += now_ms - crash->time_ms < AGE_MAX_MS;
        }
    }
    for (size_t i = out_history->count; i-- > 0;) {
        choose_skip(out_history, i, now_ms);
    }
}
