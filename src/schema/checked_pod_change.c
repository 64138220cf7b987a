/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What of a pod may still be changed: images, the deadline, further tolerations; of one that is
 * held back by gates also where it may be scheduled. Its node is given by a binding alone.
 */
#include <stdio.h>

#include "base/text.h"
#include "schema/checked.h"
#include "schema/kubelet/mirror_pod.h"
#include "schema/pod/apparmor_annotation.h"
#include "schema/tree.h"

#define ONLY_ADDITIONS "only additions are allowed (no mutations or deletions)"
#define TERMS "requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms"

enum { DETAIL_MAX = 400 };

/* Have the member as it was before. */
static void restore(
    struct tree *tree, struct doc *object, const struct doc *before, const char *name)
{
    const struct doc *old = before == NULL ? NULL : doc_get(before, bytes_of_string(name));

    if (old != NULL) {
        tree_set(tree, object, name, *old);
    } else {
        (void)doc_object_remove(object, bytes_of_string(name));
    }
}

static void restore_images(
    struct tree *tree, struct doc *spec, const struct doc *before, const char *name)
{
    const struct doc *now = tree_at(spec, name), *old = tree_at(before, name);
    struct doc made = doc_array();

    if (tree_count(now) == 0 || tree_count(now) != tree_count(old)) {
        return;
    }
    for (uint32_t i = 0; i < now->count; i++) {
        struct doc container = tree_shallow(tree, &now->elements[i]);
        restore(tree, &container, &old->elements[i], "image");
        tree_append(tree, &made, container);
    }
    tree_set(tree, spec, name, made);
}

static void restore_node_affinity(struct tree *tree, struct doc *spec, const struct doc *before)
{
    const struct doc *now = tree_at(spec, "affinity"), *old = tree_at(before, "affinity");
    struct doc affinity = now == NULL ? doc_object() : tree_shallow(tree, now);

    restore(tree, &affinity, old, "nodeAffinity");
    tree_set(tree, spec, "affinity", affinity);
    if (affinity.count == 0 && tree_count(old) == 0) {
        restore(tree, spec, before, "affinity");
    }
}

/* The spec with all that may be changed as it was before. */
static struct doc settle(
    struct tree *tree, const struct doc *now, const struct doc *before, bool is_gated)
{
    static const char *const names[] = {
        "activeDeadlineSeconds", "tolerations", "schedulingGates", NULL};
    struct doc spec = tree_shallow(tree, now);

    for (size_t i = 0; names[i] != NULL; i++) {
        restore(tree, &spec, before, names[i]);
    }
    restore_images(tree, &spec, before, "containers");
    restore_images(tree, &spec, before, "initContainers");
    /* A grace period that no pod should have may be mended. */
    if (tree_int(before, "terminationGracePeriodSeconds") < 0 &&
        tree_int(now, "terminationGracePeriodSeconds") == 1) {
        restore(tree, &spec, before, "terminationGracePeriodSeconds");
    }
    if (is_gated) {
        restore(tree, &spec, before, "nodeSelector");
        restore_node_affinity(tree, &spec, before);
    }
    return spec;
}

static void check_rest(struct validation *validation, const struct doc *now,
    const struct doc *before, const struct location *at, bool is_gated)
{
    struct tree tree;
    struct doc settled;

    if (now == NULL || before == NULL) {
        return;
    }
    tree_init(&tree, validation->issues->arena);
    settled = settle(&tree, now, before, is_gated);
    if (tree.err != ERR_OK) {
        validation->issues->err = tree.err;
    } else if (!doc_is_equal(&settled, before)) {
        checked_refuse_change(validation, "io.k8s.api.core.v1.PodSpec", &settled, before, at,
            "pod updates may not change fields other than "
            "`spec.containers[*].image`,`spec.initContainers[*].image`,"
            "`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing "
            "tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was "
            "previously negative)");
    }
}

/* It may be set, and become shorter. */
static void check_deadline(struct validation *validation, const struct doc *now,
    const struct doc *before, const struct location *spec)
{
    struct location at = location_field(spec, "activeDeadlineSeconds");

    if (before != NULL && now == NULL) {
        issues_invalid(
            validation->issues, &at, NULL, "must not update from a positive integer to nil value");
    } else if (before != NULL && now->integer > before->integer) {
        issues_invalid(
            validation->issues, &at, now, "must be less than or equal to previous value");
    }
}

/* What tells it apart: all but how long it is tolerated. */
static struct bytes toleration_key(struct tree *tree, const struct doc *toleration)
{
    struct doc rest = tree_shallow(tree, toleration);

    (void)doc_object_remove(&rest, bytes_of_string("tolerationSeconds"));
    return places_key(tree, &rest);
}

static void check_tolerations(struct validation *validation, const struct doc *now,
    const struct doc *before, const struct location *spec)
{
    struct location at = location_field(spec, "tolerations");
    struct tree *tree = &validation->tree;
    struct places kept = places_make(tree, tree_count(now));

    for (uint32_t i = 0; i < tree_count(now); i++) {
        places_add(&kept, toleration_key(tree, &now->elements[i]), i);
    }
    for (uint32_t i = 0; i < tree_count(before); i++) {
        if (places_first(&kept, toleration_key(tree, &before->elements[i])) == PLACES_NONE) {
            issues_forbidden(validation->issues, &at,
                "existing toleration can not be modified except its tolerationSeconds");
            return;
        }
    }
}

static void check_gates(struct validation *validation, const struct doc *now,
    const struct doc *before, const struct location *spec)
{
    struct location at = location_field(spec, "schedulingGates");
    struct places gates = places_of_member(&validation->tree, before, "name");
    char detail[DETAIL_MAX];

    for (uint32_t i = 0; i < tree_count(now); i++) {
        struct bytes name = tree_text(&now->elements[i], "name");

        if (places_first(&gates, name) == PLACES_NONE) {
            snprintf(detail, sizeof detail,
                "only deletion is allowed, but found new scheduling gate '%.*s'", (int)name.size,
                (const char *)name.base);
            struct location element = location_index(&at, i);

            checked_forbid(validation, &element, "name", detail);
        }
    }
}

static void check_node_selector(struct validation *validation, const struct doc *now,
    const struct doc *before, const struct location *spec)
{
    struct location at = location_field(spec, "nodeSelector");

    for (uint32_t i = 0; i < tree_count(before); i++) {
        const struct doc *there = now == NULL ? NULL : doc_get(now, doc_key(&before->members[i]));

        if (there == NULL || !doc_is_equal(there, &before->members[i].value)) {
            issues_invalid(validation->issues, &at, now,
                "only additions to spec.nodeSelector are allowed (no mutations or deletions)");
            return;
        }
    }
}

static bool begins_with(const struct doc *list, const struct doc *beginning)
{
    for (uint32_t i = 0; i < tree_count(beginning); i++) {
        if (i >= tree_count(list) || !doc_is_equal(&list->elements[i], &beginning->elements[i])) {
            return false;
        }
    }
    return true;
}

/* Terms are alternatives: one more would allow more nodes, and so would a shorter one. */
static void check_node_terms(struct validation *validation, const struct doc *now,
    const struct doc *before, const struct location *spec)
{
    struct location affinity = location_field(spec, "affinity");
    struct location node = location_field(&affinity, "nodeAffinity");
    struct location at = location_field(&node, TERMS);

    if (tree_count(before) > 0 && tree_count(now) != tree_count(before)) {
        issues_invalid(validation->issues, &at, now,
            "no additions/deletions to non-empty NodeSelectorTerms list are allowed");
        return;
    }
    for (uint32_t i = 0; i < tree_count(before); i++) {
        const struct doc *term = &now->elements[i], *old = &before->elements[i];
        struct location place = location_index(&at, i);

        if (tree_count(old) == 0
                ? tree_count(term) > 0
                : !begins_with(
                      tree_at(term, "matchExpressions"), tree_at(old, "matchExpressions")) ||
                      !begins_with(tree_at(term, "matchFields"), tree_at(old, "matchFields"))) {
            issues_invalid(validation->issues, &place, term, ONLY_ADDITIONS);
        }
    }
}

static void check_spec(struct validation *validation, const struct doc *now,
    const struct doc *before, const struct location *at)
{
    static const char *const lists[] = {"containers", "initContainers"};
    bool is_gated = tree_count(tree_at(before, "schedulingGates")) > 0;

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        struct location below = location_field(at, lists[i]);

        if (tree_count(tree_at(now, lists[i])) != tree_count(tree_at(before, lists[i]))) {
            issues_forbidden(
                validation->issues, &below, "pod updates may not add or remove containers");
            return;
        }
    }
    check_deadline(validation, tree_at(now, "activeDeadlineSeconds"),
        tree_at(before, "activeDeadlineSeconds"), at);
    check_tolerations(validation, tree_at(now, "tolerations"), tree_at(before, "tolerations"), at);
    check_gates(
        validation, tree_at(now, "schedulingGates"), tree_at(before, "schedulingGates"), at);
    if (is_gated) {
        check_node_selector(
            validation, tree_at(now, "nodeSelector"), tree_at(before, "nodeSelector"), at);
        check_node_terms(validation, tree_at(now, "affinity.nodeAffinity." TERMS),
            tree_at(before, "affinity.nodeAffinity." TERMS), at);
    }
    check_rest(validation, now, before, at, is_gated);
}

/* Forbid each AppArmor annotation of `pod` that `other` lacks or has with another value. */
static void check_apparmor_kept(struct validation *validation, const struct doc *pod,
    const struct doc *other, const struct location *at, const char *detail)
{
    const struct doc *annotations = tree_at(pod, "metadata.annotations");

    for (uint32_t i = 0; i < tree_count(annotations); i++) {
        struct bytes key = doc_key(&annotations->members[i]);
        struct location below = location_key(at, key);

        if (text_begins(key, APPARMOR_ANNOTATION_PREFIX) &&
            !doc_is_equal(&annotations->members[i].value,
                doc_get(tree_at(other, "metadata.annotations"), key))) {
            issues_forbidden(validation->issues, &below, detail);
        }
    }
}

void checked_pod(struct validation *validation, const struct doc *value, const struct location *at)
{
    struct location spec = location_field(at, "spec");
    struct location annotations = location_field(at, "metadata.annotations");

    checked_pod_annotations(validation, value, &annotations, &spec);
    mirror_pod_validate(value, validation->old, validation->issues);
    if (validation->old == NULL) {
        return;
    }
    check_apparmor_kept(validation, validation->old, value, &annotations,
        "may not remove or update AppArmor annotations");
    check_apparmor_kept(
        validation, value, validation->old, &annotations, "may not add AppArmor annotations");
    if (!doc_is_equal(tree_at(value, "spec"), tree_at(validation->old, "spec"))) {
        check_spec(validation, tree_at(value, "spec"), tree_at(validation->old, "spec"), &spec);
    }
    if (tree_at(validation->old, "status.qosClass") != NULL) {
        checked_unchanged(validation, "status.qosClass", "field is immutable");
    }
}
