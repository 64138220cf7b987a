/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A reconcile that fails because of an object, or keeps failing, records a Warning event on it.
 */
#include "controllers/crew_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "controllers/retry/crew_retry.h"
#include "schema/builtin.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"

enum { EVENT_MEMORY_MAX = 1 << 20, SILENT_FAILURES_MAX = 3 };

/* ERR_NO_MEMORY often means that an arena reached its size limit. */
static bool is_limit(enum err err)
{
    return err == ERR_TOO_BIG || err == ERR_TOO_MANY || err == ERR_TOO_DEEP || err == ERR_NO_MEMORY;
}

bool crew_is_objects_fault(enum err err, struct bytes refusal)
{
    return refusal.size > 0 || is_limit(err) || err == ERR_MALFORMED || err == ERR_CORRUPT;
}

/* Whether an error of another cause has recurred. ERR_FORBIDDEN without a refusal means that the
 * namespace is terminating, and accepts no event either. */
static bool is_persistent(const struct task *task, enum err err)
{
    return task->failures >= SILENT_FAILURES_MAX && !crew_is_conflict(err) && err != ERR_PENDING &&
           err != ERR_FORBIDDEN;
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
    if (err == ERR_OK || !(crew_is_objects_fault(err, refusal) || is_persistent(task, err)) ||
        !find_subject(task, decision, &arena, &event)) {
        return NULL;
    }
    event.message = refusal.size > 0 ? refusal : bytes_of_string(err_text(err));
    if (refusal.size == 0 && is_limit(err)) {
        event.message = text_format(&arena,
            "%s: one reconcile may write objects of 2 MiB, %d of them, in 4 MiB log entries, and "
            "use 256 MiB of memory",
            err_text(err), REACTOR_DECISIONS_MAX);
    }
    return note_create(&event);
}

/* A key that names no object, such as the scheduler's, is reported on the namespace kube-system. */
struct note *crew_stall_warning(const struct task *task)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = EVENT_MEMORY_MAX};
    struct reactor_event event = {.is_warning = true, .reason = "FailedReconcile"};
    const char *cause =
        task->is_conflict ? "other writes keep conflicting with it" : err_text(task->error);
    char name[CREW_RETRY_TEXT_MAX];

    if (!find_subject(task, NULL, &arena, &event)) {
        struct object_key key = object_key_of("", "namespaces", "", "kube-system");
        const struct object *system = view_get(task->station->crew->seen, &key);

        event.schema = builtin_kind(KIND_NAMESPACE);
        if (system == NULL || object_doc_reference(system, &arena, &event.about) != ERR_OK) {
            return NULL;
        }
    }
    crew_retry_name(crew_task_key(task), name);
    event.message =
        text_format(&arena, "reconciling %s has failed for a minute or longer: %s", name, cause);
    return note_create(&event);
}
