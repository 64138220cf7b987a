/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/child_health.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/text.h"

/* The socket holder of dns_holder_linux.h reads no input, and is therefore not confined. */
static const char *const names[] = {
    "reckon-dns",
#define CHILD(name, function) name,
#include "agent/confinement/children.def"
#undef CHILD
};

_Static_assert(sizeof names / sizeof names[0] == CHILD_HEALTH_KINDS, "one name for each kind");

const char *child_health_name(size_t kind)
{
    return names[kind];
}

size_t child_health_kind(const char *name)
{
    size_t kind = 0;

    while (kind < CHILD_HEALTH_KINDS && strcmp(names[kind], name) != 0) {
        kind++;
    }
    return kind;
}

void child_health_note_failure(struct child_health *health, const char *name, uint64_t now_ms)
{
    const size_t kind = child_health_kind(name);

    if (kind < CHILD_HEALTH_KINDS) {
        health->kinds[kind].has_failed = health->kinds[kind].is_down = true;
        health->kinds[kind].failed_ms = now_ms;
    }
}

void child_health_note_alive(struct child_health *health, const char *name)
{
    const size_t kind = child_health_kind(name);

    if (kind < CHILD_HEALTH_KINDS) {
        health->kinds[kind].is_down = false;
    }
}

static void append_count(char text[CHILD_HEALTH_TEXT_SIZE], const char *name, uint32_t count)
{
    const size_t size = strlen(text);

    if (count > 0) {
        (void)snprintf(text + size, CHILD_HEALTH_TEXT_SIZE - size, "%s%s=%" PRIu32,
            size > 0 ? "," : "", name, count);
    }
}

void child_health_write(
    const struct child_health *health, uint64_t now_ms, char out_text[CHILD_HEALTH_TEXT_SIZE])
{
    out_text[0] = '\0';
    for (size_t i = 0; i < CHILD_HEALTH_KINDS; i++) {
        const size_t size = strlen(out_text);
        const bool is_recent = health->kinds[i].has_failed &&
                               now_ms - health->kinds[i].failed_ms < CHILD_HEALTH_RECENT_MS;

        if (health->kinds[i].is_down || is_recent) {
            (void)snprintf(out_text + size, CHILD_HEALTH_TEXT_SIZE - size, "%s%s=%s",
                size > 0 ? "," : "", names[i], health->kinds[i].is_down ? "down" : "replaced");
        }
    }
    append_count(out_text, CHILD_HEALTH_SLOW_PULLS, health->slow_pulls);
    append_count(out_text, CHILD_HEALTH_WAITING_PULLS, health->waiting_pulls);
}

enum child_state child_health_read(struct bytes text, size_t kind)
{
    struct bytes item, name;

    while (text_next(&text, ',', &item)) {
        if (text_next(&item, '=', &name) && text_is(name, names[kind])) {
            return text_is(item, "replaced") ? CHILD_REPLACED : CHILD_DOWN;
        }
    }
    return CHILD_WORKING;
}

uint32_t child_health_read_count(struct bytes text, const char *name)
{
    struct bytes item, key;
    uint64_t count;

    while (text_next(&text, ',', &item)) {
        if (text_next(&item, '=', &key) && text_is(key, name)) {
            return text_read_uint(item, &count) && count <= UINT32_MAX ? (uint32_t)count : 0;
        }
    }
    return 0;
}
