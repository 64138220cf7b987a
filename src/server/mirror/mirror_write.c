/* SPDX-License-Identifier: Apache-2.0 */
#include "server/mirror/mirror_write.h"

#include "base/text.h"
#include "schema/field/field.h"
#include "schema/schema.h"
#include "schema/tree.h"
#include "server/mirror/mirror_manager.h"
#include "state/mirror.h"

enum { SECOND_MS = 1000 };

static bool is_contained(const struct doc *a, const struct doc *b, const char *const *ignored)
{
    for (uint32_t i = 0; a != NULL && a->type == DOC_OBJECT && i < a->count; i++) {
        const struct bytes key = doc_key(&a->members[i]);

        if (!schema_list_has(ignored, key) &&
            !doc_is_equal(&a->members[i].value, doc_get(b, key))) {
            return false;
        }
    }
    return true;
}

bool mirror_write_differs(const struct doc *a, const struct doc *b, const char *const *ignored)
{
    return !is_contained(a, b, ignored) || !is_contained(b, a, ignored);
}

bool mirror_write_changes_spec(const struct mirror_write_versions *versions)
{
    static const char *const ignored[] = {"metadata", "status", NULL};

    return mirror_write_differs(versions->before, versions->after, ignored);
}

bool mirror_write_changes_metadata(
    const struct mirror_write_versions *versions, bool counts_finalizers)
{
    static const char *const ignored[] = {
        "finalizers", "generation", "managedFields", "resourceVersion", NULL};

    return mirror_write_differs(GET(versions->before, Object.metadata),
        GET(versions->after, Object.metadata), ignored + counts_finalizers);
}

/* The newest time at which the source is known to have written the object. */
static uint64_t last_written_ms(const struct doc *object)
{
    uint64_t newest_ms = mirror_time_ms(GET(object, Object.metadata), "creationTimestamp");

    FOR_EACH (entry, GET(object, Object.metadata.managedFields)) {
        const uint64_t time_ms = mirror_time_ms(entry, "time");

        newest_ms = time_ms > newest_ms ? time_ms : newest_ms;
    }
    return newest_ms;
}

uint64_t mirror_write_deleted_ms(const struct doc *object)
{
    const uint64_t time_ms = mirror_time_ms(GET(object, Object.metadata), "deletionTimestamp");
    const uint64_t grace = (uint64_t)GET_INT(object, Object.metadata.deletionGracePeriodSeconds);

    return grace <= time_ms / SECOND_MS ? time_ms - grace * SECOND_MS : 0;
}

static void describe_update(
    const struct mirror_write_versions *versions, struct arena *arena, struct mirror_write *write)
{
    const struct doc *manager = mirror_manager_find(versions->before, versions->after, arena);
    const bool is_spec = mirror_write_changes_spec(versions);
    const bool is_status = TEXT_IS(manager, ManagedFieldsEntry.subresource, "status");
    const bool has_new_status = !doc_is_equal(
        doc_lookup(versions->before, "status"), doc_lookup(versions->after, "status"));

    write->request.type = MIRROR_AUDIT_UPDATE;
    write->is_status_only = !is_spec && !mirror_write_changes_metadata(versions, true);
    write->manager = is_status && is_spec ? NULL : manager;
    if (write->manager != NULL && is_status) {
        write->request.part = MIRROR_AUDIT_STATUS;
    } else if (write->manager == NULL && has_new_status && !is_spec) {
        write->request.part = MIRROR_AUDIT_ANY_PART;
    }
}

/* Returns the second in which the source made the change; 0 if it does not say. */
static uint64_t describe_request(
    const struct mirror_write_versions *versions, struct arena *arena, struct mirror_write *write)
{
    const uint64_t was_deleted_ms = mirror_write_deleted_ms(versions->before);

    if (versions->before == NULL) {
        write->request.type = MIRROR_AUDIT_CREATE;
        write->manager = mirror_manager_find(NULL, versions->after, arena);
        return mirror_time_ms(GET(versions->after, Object.metadata), "creationTimestamp");
    }
    if (versions->after == NULL && was_deleted_ms != 0 &&
        tree_count(GET(versions->before, Object.metadata.finalizers)) > 0) {
        write->request.type = MIRROR_AUDIT_FINALIZE;
        return 0;
    }
    if (versions->after == NULL ||
        (was_deleted_ms == 0 && mirror_write_deleted_ms(versions->after) != 0) ||
        GET_INT(versions->before, Object.metadata.deletionGracePeriodSeconds) !=
            GET_INT(versions->after, Object.metadata.deletionGracePeriodSeconds)) {
        write->request.type = MIRROR_AUDIT_DELETE;
        write->ends_deletion = was_deleted_ms != 0;
        return write->ends_deletion ? 0 : mirror_write_deleted_ms(versions->after);
    }
    describe_update(versions, arena, write);
    return versions->is_listed ? 0 : mirror_time_ms(write->manager, "time");
}

struct mirror_write mirror_write_describe(
    const struct mirror_write_versions *versions, struct arena *arena)
{
    struct mirror_write write = {.request.part = MIRROR_AUDIT_NOT_STATUS};
    const uint64_t time_ms = describe_request(versions, arena, &write);
    const uint64_t previous_ms = last_written_ms(versions->before);
    const uint64_t latest_ms = versions->seen_ms + MIRROR_AUDIT_SKEW_MS;
    const bool is_merged = versions->is_listed && versions->before == NULL;
    const bool may_be_forged =
        write.request.type == MIRROR_AUDIT_UPDATE && write.manager != NULL &&
        !write.is_status_only &&
        !mirror_manager_owns_change(write.manager, versions->before, versions->after, arena);
    uint64_t from_ms =
        versions->seen_ms > MIRROR_AUDIT_LATE_MS ? versions->seen_ms - MIRROR_AUDIT_LATE_MS : 0;

    if (versions->missed_ms != 0 && versions->missed_ms < from_ms) {
        from_ms = versions->missed_ms;
    }
    /* An old time without a new one is not this write's: an admission webhook changed the field,
     * or a client supplied the entry. */
    write.is_dated = time_ms != 0 && time_ms >= previous_ms &&
                     (time_ms > previous_ms || time_ms + SECOND_MS >= from_ms);
    /* The entry of a removal must not rule out the true request, so it only widens the period. */
    if (may_be_forged) {
        from_ms = write.is_dated && time_ms < from_ms ? time_ms : from_ms;
        write.is_dated = false;
        write.request.part =
            write.request.part == MIRROR_AUDIT_STATUS ? MIRROR_AUDIT_ANY_PART : write.request.part;
    } else if (!versions->is_listed && (write.is_dated || time_ms == 0)) {
        write.request.manager =
            mirror_audit_hash_manager(GET_TEXT(write.manager, ManagedFieldsEntry.manager));
    }
    if (write.is_dated) {
        write.request.from_ms = time_ms;
        write.request.to_ms =
            is_merged && latest_ms > time_ms ? latest_ms : time_ms + SECOND_MS - 1;
    } else {
        write.request.from_ms =
            previous_ms > from_ms && previous_ms < latest_ms ? previous_ms : from_ms;
        write.request.to_ms = latest_ms;
    }
    return write;
}
