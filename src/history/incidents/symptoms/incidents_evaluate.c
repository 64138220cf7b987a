/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the breakage checks for the incidents query, with the permissions of its user. */
#include "history/incidents/symptoms/incidents_paths.h"

#include "base/memory_budget.h"
#include "history/breakage/breakage_access.h"
#include "schema/field/field.h"

static bool may_read(void *data, struct bytes key)
{
    const struct incident_search *search = data;

    return incidents_may_read(search, key, search->request->to.revision);
}

/* The evaluated views may be partial, and so lack the encryption keys. */
static enum err decrypt(const void *data, const struct view *view,
    const uint8_t uid[OBJECT_UID_SIZE], struct arena *arena, struct doc *object)
{
    const struct history_query *query = data;

    return query->decrypter.open == NULL
               ? ERR_UNAVAILABLE
               : query->decrypter.open(query->decrypter.data,
                     query->has_state ? query->types : view, uid, arena, object);
}

struct breakage *incidents_evaluate(struct incident_search *search, struct breakage_request request)
{
    struct breakage *breakage;
    struct doc limits;

    request.now_ms = request.now_ms != 0 ? request.now_ms : search->request->to.time_ms;
    request.decrypter = (struct secret_decrypter){decrypt, search->query};
    request.may_read = may_read;
    request.data = search;
    breakage = breakage_create(&request);
    incidents_fail(search, breakage == NULL ? ERR_NO_MEMORY : ERR_OK);
    while (breakage != NULL && search->tree.err == ERR_OK && breakage_step(breakage)) {
        incidents_fail(search, memory_account_check());
    }
    limits = breakage_limits(breakage);
    FOR_EACH (limit, &limits) {
        (void)incidents_is_at_limit(search, true, (const char *)doc_bytes(limit).base);
    }
    (void)incidents_is_at_limit(search,
        breakage != NULL && !breakage_is_complete(breakage) && limits.count == 0,
        "a part of the breakage checks");
    return breakage;
}

struct view *incidents_view_of(const struct object_map *objects)
{
    return view_create(objects, NULL, NULL, &(struct view_stat){.count = objects->count});
}

void incidents_describe_access(struct incident_search *search, struct doc *answer)
{
    const struct breakage_access access = {&search->tree, may_read, search};
    struct doc namespaces = doc_array();

    if (search->request->namespace.size > 0) {
        tree_append(&search->tree, &namespaces, doc_string(search->request->namespace));
    }
    breakage_access_describe(&access, &namespaces, answer);
}
