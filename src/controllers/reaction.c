/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/reaction.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/check.h"
#include "controllers/lookup.h"
#include "state/object_doc.h"

enum { STATUS_SIZE = 128 << 10 };

enum err reaction_decide(struct reaction *reaction, enum decision_kind kind,
    const struct schema_kind *schema, struct doc doc)
{
    if (reaction->decisions_count == REACTOR_DECISIONS_MAX) {
        return ERR_TOO_MANY;
    }
    reaction->decisions[reaction->decisions_count++] = (struct decision){
        .kind = kind,
        .schema = schema,
        .doc = doc,
        .grace_seconds = -1,
    };
    return ERR_OK;
}

void reaction_note(struct reaction *reaction, struct arena *arena,
    const struct reactor_event *event, bool is_warning, const char *format, ...)
{
    va_list arguments, again;
    uint8_t *text;
    int size;

    va_start(arguments, format);
    va_copy(again, arguments);
    size = vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    CHECK(size >= 0);
    text = arena_alloc_text(arena, (size_t)size + 1);
    if (text != NULL && reaction->events_count < REACTOR_EVENTS_MAX) {
        struct reactor_event *noted = &reaction->events[reaction->events_count++];

        (void)vsnprintf((char *)text, (size_t)size + 1, format, again);
        *noted = *event;
        noted->is_warning = is_warning;
        noted->message = bytes_of(text, (size_t)size);
    }
    va_end(again);
}

void reaction_warn(struct reaction *reaction, struct arena *arena, const struct object *object,
    const char *reason, const char *message)
{
    struct object_key key = lookup_key(object);
    struct reactor_event event = {.schema = object_doc_kind(&key), .reason = reason};

    if (event.schema != NULL && object_doc_reference(object, arena, &event.about) == ERR_OK) {
        reaction_note(reaction, arena, &event, true, "%s", message);
    }
}

bool reaction_skips_full(
    struct reaction *reaction, struct arena *arena, const struct object *object)
{
    if (object_body(object).size <= OBJECT_BODY_MAX - STATUS_SIZE) {
        return false;
    }
    reaction_warn(reaction, arena, object, "FailedReconcile",
        "the object is within 128 KiB of the 2 MiB limit, which leaves no room for its status");
    return true;
}
