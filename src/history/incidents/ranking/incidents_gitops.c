/* SPDX-License-Identifier: Apache-2.0 */
/* The Argo CD or Flux object, and its commit, from which a change came. */
#include "history/incidents/ranking/incidents_candidate.h"

#include "base/auto.h"
#include "base/text.h"
#include "history/releases/gitops_tracking.h"

enum { STATUS_MS = 10000 }; /* A tool reports a sync within this time. */

struct bytes incidents_tracker(
    struct incident_search *search, const struct object *object, struct bytes writer)
{
    struct doc annotations = symptom_peek(object, "metadata", "annotations", &search->scratch);
    struct doc labels = symptom_peek(object, "metadata", "labels", &search->scratch);
    struct object_key key;
    const struct gitops_source *source = gitops_tracking_find(&labels, &annotations, writer, &key);
    struct object_key_bytes encoded;

    if (source != NULL && source->namespace_label == NULL && key.namespace.size == 0) {
        key.namespace = bytes_of_string("argocd");
        (void)incidents_account(writer, &key.namespace);
    }
    return source != NULL && object_key_encode(&key, &encoded) == ERR_OK
               ? incidents_copy_text(search, object_key_bytes_of(&encoded))
               : bytes_of(NULL, 0);
}

struct doc incidents_describe_tracker(
    struct incident_search *search, struct bytes tracker, uint64_t time_ms)
{
    static const char *const commits[] = {"lastAppliedRevision", "lastAttemptedRevision",
        "sync.revision", "operationState.syncResult.revision"}; /* The last one is preferred. */
    struct tree *tree = &search->tree;
    uint64_t revision = incidents_revision_at(search, time_ms + STATUS_MS);
    AUTO(object_release) struct object *object = incidents_get(search, tracker, revision);
    struct doc status = symptom_peek(object, "status", NULL, &search->scratch);
    struct object_key key = incidents_parts(tracker);
    const struct gitops_source *source;
    struct doc result = doc_object();

    if (object == NULL || !incidents_may_read(search, tracker, revision)) {
        return doc_null();
    }
    source = gitops_tracking_source(&key);
    tree_set(tree, &result, "tool", doc_text(source->tool));
    tree_set(tree, &result, "object", query_object(search->query, tree, tracker));
    for (size_t i = 0; i < sizeof commits / sizeof commits[0]; i++) {
        const struct doc *commit = tree_at(&status, commits[i]);

        if (commit != NULL && commit->type == DOC_STRING) {
            tree_set(tree, &result, "commit", tree_copy_text(tree, doc_bytes(commit)));
        }
    }
    tree_set(tree, &result, "suspend",
        tree_format(tree, "kubectl patch %s.%s/%.*s -n %.*s --type=merge -p '%s'", source->resource,
            source->group, TEXT_OF(key.name), TEXT_OF(key.namespace), source->suspension));
    return result;
}
