/* SPDX-License-Identifier: Apache-2.0 */
#include "api/admission/eviction.h"

#include "base/pick.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "schema/label_selector.h"
#include "state/object_doc.h"
#include "state/view_resource.h"

enum { RETRY_S = 10 };

static enum err refuse(
    struct eviction *eviction, struct tree *tree, unsigned retry_s, struct doc why)
{
    struct failure_cause *cause = arena_alloc(tree->arena, sizeof *cause);

    if (cause == NULL || tree->err != ERR_OK) {
        return cause == NULL ? ERR_NO_MEMORY : tree->err;
    }
    *cause = (struct failure_cause){
        .reason = bytes_of_string("DisruptionBudget"), .message = doc_bytes(&why)};
    eviction->failure = failure_make(tree->arena, 429, "TooManyRequests",
        "Cannot evict pod as it would violate the pod's disruption budget.");
    eviction->failure.has_details = true;
    eviction->failure.causes = cause;
    eviction->failure.causes_count = 1;
    eviction->failure.retry_after_s = retry_s;
    return ERR_FORBIDDEN;
}

/* Decodes only the selector, because a namespace may have many budgets. */
static enum err selects(
    const struct object *budget, const struct doc *pod, struct arena *arena, bool *out_selects)
{
    static const struct pick spec[] = {{"selector", NULL}, {NULL, NULL}};
    static const struct pick fields[] = {{"spec", spec}, {NULL, NULL}};
    const struct arena_mark mark = arena_mark(arena);
    struct label_selector selector;
    struct doc doc;
    enum err err = pick_read(object_body(budget), fields, arena, &doc);

    if (err == ERR_OK) {
        err = label_selector_read(GET(&doc, PodDisruptionBudget.spec.selector), arena, &selector);
    }
    *out_selects =
        err == ERR_OK && label_selector_matches(&selector, GET(pod, Pod.metadata.labels));
    arena_release(arena, mark);
    return err;
}

/* Find the budget that selects the pod; `object` stays NULL if there is none. */
static enum err find(
    struct eviction *eviction, const struct view *view, const struct doc *pod, struct tree *tree)
{
    const struct schema_kind *kind = builtin_kind(KIND_POD_DISRUPTION_BUDGET);
    struct bytes namespace = GET_TEXT(pod, Pod.metadata.namespace);
    struct view_list list;
    struct object *object;
    enum err err = ERR_OK;

    TRY(view_list_kind(&list, view, kind, namespace));
    while (err == ERR_OK && (object = view_list_next(&list)) != NULL) {
        bool is_selected;

        err = selects(object, pod, tree->arena, &is_selected);
        if (!is_selected) {
            continue;
        }
        if (eviction->object != NULL) {
            eviction->failure = failure_make(tree->arena, 500, "InternalError",
                "This pod has more than one PodDisruptionBudget, which the eviction subresource "
                "does not support.");
            return ERR_FORBIDDEN;
        }
        eviction->object = object;
        err = object_doc_of(object, kind, 0, tree->arena, &eviction->old);
    }
    return err;
}

/* An unready pod does not count against the budget if enough other pods are healthy, or if the
 * policy is AlwaysAllow. */
static bool is_exempt(const struct eviction *eviction, const struct doc *pod)
{
    const struct doc *status = GET(&eviction->old, PodDisruptionBudget.status);
    struct bytes policy =
        GET_TEXT(&eviction->old, PodDisruptionBudget.spec.unhealthyPodEvictionPolicy);
    int64_t desired = GET_INT(status, PodDisruptionBudgetStatus.desiredHealthy);

    return !condition_is_true(pod, "Ready") &&
           (text_is(policy, "AlwaysAllow") ||
               (GET_INT(status, PodDisruptionBudgetStatus.currentHealthy) >= desired &&
                   desired > 0));
}

enum err eviction_ask(struct eviction *out_eviction, const struct view *view, const struct doc *pod,
    struct tree *tree)
{
    struct bytes phase = GET_TEXT(pod, Pod.status.phase);
    const struct doc *metadata, *old_status;
    struct doc status;
    int64_t allowed;

    *out_eviction = (struct eviction){0};
    if (!text_is(phase, "Running") || HAS(pod, Pod.metadata.deletionTimestamp)) {
        return ERR_OK;
    }
    TRY(find(out_eviction, view, pod, tree));
    if (out_eviction->object == NULL) {
        return ERR_OK;
    }
    if (is_exempt(out_eviction, pod)) {
        out_eviction->object = NULL;
        return ERR_OK;
    }
    metadata = GET(&out_eviction->old, PodDisruptionBudget.metadata);
    old_status = GET(&out_eviction->old, PodDisruptionBudget.status);
    allowed = GET_INT(old_status, PodDisruptionBudgetStatus.disruptionsAllowed);
    if (GET_INT(old_status, PodDisruptionBudgetStatus.observedGeneration) <
        GET_INT(metadata, ObjectMeta.generation)) {
        return refuse(out_eviction, tree, RETRY_S,
            tree_format(tree, "The disruption budget %.*s is still being processed by the server.",
                TEXT_OF(GET_TEXT(metadata, ObjectMeta.name))));
    }
    if (allowed <= 0) {
        return refuse(out_eviction, tree, 0,
            tree_format(tree,
                "The disruption budget %.*s needs %lld healthy pods and has %lld currently",
                TEXT_OF(GET_TEXT(metadata, ObjectMeta.name)),
                (long long)GET_INT(old_status, PodDisruptionBudgetStatus.desiredHealthy),
                (long long)GET_INT(old_status, PodDisruptionBudgetStatus.currentHealthy)));
    }
    out_eviction->doc = tree_shallow(tree, &out_eviction->old);
    status = tree_shallow(tree, old_status);
    SET_FIELD(tree, &status, PodDisruptionBudgetStatus.disruptionsAllowed, doc_int(allowed - 1));
    SET_FIELD(tree, &out_eviction->doc, PodDisruptionBudget.status, status);
    return tree->err;
}
