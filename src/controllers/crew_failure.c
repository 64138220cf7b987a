/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A reconcile that fails because of an object, and would fail again, records a Warning event on it.
 */
#include "controllers/crew_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"

enum { EVENT_MEMORY_MAX = 1 << 20 };

/* ERR_NO_MEMORY counts as the object's fault, because it often means that an arena reached its size
 * limit. */
bool crew_is_objects_fault(enum err err, struct bytes refusal)
{
    return refusal.size > 0 || err == ERR_TOO_BIG || err == ERR_TOO_MANY || err == ERR_TOO_DEEP ||
           err == ERR_NO_MEMORY;
}

/* Choose the object that the event is about: the existing object that `decision` changes, or else
 * the one being reconciled. Returns false if there is none. */
static bool find_subject(const struct task *task, const struct decision *decision,
    struct arena *arena, struct reactor_event *event)
{
    const struct object *object;
    struct object_key key;

    if (decision != NULL && decision->kind != DECISION_CREATE) {
        event->schema = decision->schema;
        event->about = decision->doc;
        return true;
    }
    if (object_key_decode(crew_task_key(task), &key) != ERR_OK) {
        return false;
    }
    object = view_get(task->station->crew->seen, &key);
    event->schema = registry_kind_of(task->station->crew->seen, &key);
    return object != NULL && event->schema != NULL &&
           object_doc_reference(object, arena, &event->about) == ERR_OK;
}

struct note *crew_warning(
    const struct task *task, const struct decision *decision, enum err err, struct bytes refusal)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = EVENT_MEMORY_MAX};
    struct reactor_event event = {.is_warning = true, .reason = "FailedReconcile"};

    if (err == ERR_TIMEOUT && decision == NULL) {
        refusal = bytes_of_string("the admission webhooks took more than 34 seconds together");
    }
    if (err == ERR_OK || !crew_is_objects_fault(err, refusal) ||
        !find_subject(task, decision, &arena, &event)) {
        return NULL;
    }
    event.message = refusal;
    if (refusal.size == 0) {
        event.message = text_format(&arena,
            "%s: one reconcile may write objects of 2 MiB, %d of them, in 4 MiB log entries, and "
            "use 256 MiB of memory",
            err_text(err), REACTOR_DECISIONS_MAX);
    }
    return note_create(&event);
}
