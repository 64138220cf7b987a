/* SPDX-License-Identifier: Apache-2.0 */
/* The tracking labels and annotations of Argo CD and Flux. */
#include "history/incidents/incidents_candidate.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/text_match.h"
#include "state/object_peek.h"

enum { STATUS_MS = 10000 }; /* A tool reports a sync within this time. */

static const struct tool {
    const char *name, *group, *resource;
    const char *name_label, *namespace_label;
    const char *suspension; /* A merge patch. */
} tools[] = {
    {"Flux", "helm.toolkit.fluxcd.io", "helmreleases", "helm.toolkit.fluxcd.io/name",
        "helm.toolkit.fluxcd.io/namespace", "{\"spec\":{\"suspend\":true}}"},
    {"Flux", "kustomize.toolkit.fluxcd.io", "kustomizations", "kustomize.toolkit.fluxcd.io/name",
        "kustomize.toolkit.fluxcd.io/namespace", "{\"spec\":{\"suspend\":true}}"},
    {"Argo CD", "argoproj.io", "applications", "app.kubernetes.io/instance", NULL,
        "{\"spec\":{\"syncPolicy\":{\"automated\":null}}}"},
};

/* The tracking ID is "[NAMESPACE_]NAME:...". The default namespace is that of Argo CD itself. */
static void read_application(
    const struct doc *annotations, struct bytes writer, struct object_key *key)
{
    const struct doc *id = doc_get(annotations, bytes_of_string("argocd.argoproj.io/tracking-id"));
    struct bytes rest = id != NULL && id->type == DOC_STRING ? doc_bytes(id) : bytes_of(NULL, 0);

    /* Helm charts set Argo CD's label too. */
    if (!text_next(&rest, ':', &key->name) && !text_contains(writer, "argocd")) {
        key->name = bytes_of(NULL, 0);
    }
    key->namespace = bytes_of_string("argocd");
    (void)incidents_account(writer, &key->namespace);
    if (text_contains(key->name, "_")) {
        (void)text_next(&key->name, '_', &key->namespace);
    }
}

struct bytes incidents_tracker(
    struct incident_search *search, const struct object *object, struct bytes writer)
{
    struct doc annotations = symptom_peek(object, "metadata", "annotations", &search->scratch);

    for (size_t i = 0; i < sizeof tools / sizeof tools[0]; i++) {
        struct object_key key = object_key_of(tools[i].group, tools[i].resource, "", "");
        struct object_key_bytes encoded;

        (void)object_peek_label(object, bytes_of_string(tools[i].name_label), &key.name);
        if (tools[i].namespace_label != NULL) {
            (void)object_peek_label(
                object, bytes_of_string(tools[i].namespace_label), &key.namespace);
        } else {
            read_application(&annotations, writer, &key);
        }
        if (key.name.size > 0 && object_key_encode(&key, &encoded) == ERR_OK) {
            return incidents_copy_text(search, object_key_bytes_of(&encoded));
        }
    }
    return bytes_of(NULL, 0);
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
    const struct tool *tool = tools;
    struct doc result = doc_object();

    if (object == NULL || !incidents_may_read(search, tracker, revision)) {
        return doc_null();
    }
    while (!text_is(key.group, tool->group)) {
        tool++;
    }
    tree_set(tree, &result, "tool", doc_text(tool->name));
    tree_set(tree, &result, "object", query_object(search->query, tree, tracker));
    for (size_t i = 0; i < sizeof commits / sizeof commits[0]; i++) {
        const struct doc *commit = tree_at(&status, commits[i]);

        if (commit != NULL && commit->type == DOC_STRING) {
            tree_set(tree, &result, "commit", tree_copy_text(tree, doc_bytes(commit)));
        }
    }
    tree_set(tree, &result, "suspend",
        tree_format(tree, "kubectl patch %s.%s/%.*s -n %.*s --type=merge -p '%s'", tool->resource,
            tool->group, TEXT_OF(key.name), TEXT_OF(key.namespace), tool->suspension));
    return result;
}
