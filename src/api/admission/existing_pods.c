/* SPDX-License-Identifier: Apache-2.0 */
#include "api/admission/existing_pods.h"

#include "base/auto.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/pod/pod_security.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_config.h"
#include "state/view_resource.h"

enum { PODS_MAX = 3000, BYTES_MAX = 16 << 20, GROUPS_MAX = 64, SCRATCH_MAX = 64 << 20 };

/* Pods with the same violations, in the order of their first names. */
struct groups {
    struct group {
        struct doc first, reasons;
        uint32_t count;
    } items[GROUPS_MAX];
    uint32_t count;
};

/* Returns false if the pod could not be checked or counted. */
static bool check_pod(struct tree *tree, const struct pod_security *security,
    const struct object *object, struct groups *groups)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    struct tree scratch = {.arena = &arena};
    struct bytes reasons;
    struct doc pod;
    uint32_t at = 0;

    if (object_doc_of(object, builtin_kind(KIND_POD), 0, &arena, &pod) != ERR_OK) {
        return false;
    }
    reasons = pod_security_reasons(&scratch, security, &pod);
    if (reasons.size == 0) {
        return scratch.err == ERR_OK;
    }
    while (at < groups->count && !bytes_are_equal(doc_bytes(&groups->items[at].reasons), reasons)) {
        at++;
    }
    if (at == GROUPS_MAX) {
        return false;
    }
    if (at == groups->count) {
        groups->items[groups->count++] =
            (struct group){.first = tree_copy_text(tree, GET_TEXT(&pod, Object.metadata.name)),
                .reasons = tree_copy_text(tree, reasons)};
    }
    groups->items[at].count++;
    return tree->err == ERR_OK;
}

static struct doc describe(struct tree *tree, const struct group *group)
{
    struct bytes others = group->count == 1 ? bytes_of_string("")
                                            : text_format(tree->arena, " (and %u other pod%s)",
                                                  group->count - 1, group->count > 2 ? "s" : "");

    return tree_format(tree, "%.*s%.*s: %.*s", TEXT_OF(doc_bytes(&group->first)), TEXT_OF(others),
        TEXT_OF(doc_bytes(&group->reasons)));
}

void existing_pods_warn(struct tree *tree, const struct view *view, const struct doc *old,
    const struct doc *namespace, struct doc *warnings)
{
    const struct bytes defaults = view_setting(view, SETTING_POD_SECURITY_DEFAULTS);
    const struct bytes classes = view_setting(view, SETTING_EXEMPT_RUNTIME_CLASSES);
    const struct bytes name = GET_TEXT(old, Object.metadata.name);
    const struct pod_security before = pod_security_of(old, defaults, POD_SECURITY_ENFORCE);
    const struct pod_security after = pod_security_of(namespace, defaults, POD_SECURITY_ENFORCE);
    struct groups groups = {0};
    const struct object *pod;
    struct view_list list;
    size_t checked = 0, size = 0, total;

    if (after.level == POD_SECURITY_PRIVILEGED ||
        (after.minor == before.minor && after.level <= before.level) ||
        cluster_setting_has(view_setting(view, SETTING_EXEMPT_NAMESPACES), name) ||
        view_list_kind(&list, view, builtin_kind(KIND_POD), name) != ERR_OK) {
        return;
    }
    total = list.left;
    while (checked < PODS_MAX && size < BYTES_MAX && (pod = view_list_next(&list)) != NULL &&
           (cluster_setting_has(classes, object_peek_text(pod, "spec", "runtimeClassName")) ||
               check_pod(tree, &after, pod, &groups))) {
        checked++;
        size += object_body(pod).size;
    }
    if (checked < total) {
        tree_append(tree, warnings,
            tree_format(tree,
                "new PodSecurity enforce level only checked against the first %zu of %zu existing "
                "pods",
                checked, total));
    }
    if (groups.count > 0) {
        tree_append(tree, warnings,
            tree_format(tree,
                "existing pods in namespace \"%.*s\" violate the new PodSecurity enforce level "
                "\"%.*s\"",
                TEXT_OF(name), TEXT_OF(pod_security_name(tree->arena, &after))));
    }
    for (uint32_t i = 0; i < groups.count && tree->err == ERR_OK; i++) {
        tree_append(tree, warnings, describe(tree, &groups.items[i]));
    }
}
