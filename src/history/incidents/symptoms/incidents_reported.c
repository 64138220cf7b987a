/* SPDX-License-Identifier: Apache-2.0 */
/* The incident of an object that the user reports as failing. */
#include "history/incidents/symptoms/incidents_paths.h"

#include "base/auto.h"

struct incident *incidents_make_reported(struct incident_search *search)
{
    enum { ROUNDING_MS = 999 }; /* Most times are given in whole seconds. */
    const struct incidents_request *request = search->request;
    uint64_t deleted, revision = incidents_revision_at(search, request->failing_ms + ROUNDING_MS);
    AUTO(object_release)
    struct object *object = incidents_get(search, request->scope.key, request->to.revision);
    struct incident *incident;

    object = object != NULL ? object : incidents_get(search, request->scope.key, revision);
    object = object != NULL
                 ? object
                 : incidents_replaced(search, request->scope.key, request->to.revision, &deleted);
    object = object != NULL ? object
                            : incidents_get(search, request->scope.key,
                                  incidents_before_entry(search, revision));
    incident = object != NULL && incidents_may_read(search, request->scope.key, revision)
                   ? incidents_alloc(search, sizeof *incident)
                   : NULL;
    if (incident != NULL) {
        incident->key = incident->workload = incidents_copy_text(search, request->scope.key);
        incident->report = (struct symptom_report){
            .symptom = SYMPTOM_REPORTED, .message = bytes_of_string("reported as failing")};
        incident->start = incident->onset = (struct incident_time){revision, request->failing_ms};
    }
    return incident;
}
