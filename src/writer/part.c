/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/part.h"

#include <stdio.h>

#include "base/text.h"
#include "schema/builtin.h"
#include "schema/pod_resources.h"

static bool is_part(const char *part, const char *name)
{
    return part != NULL && text_is(bytes_of_string(part), name);
}

bool part_is_of_spec(const char *part)
{
    return part != NULL && !is_part(part, "status") && !is_part(part, "approval");
}

/* -- What a subresource may change ------------------------------------------------------------- */

static struct doc copy(struct tree *tree, const struct doc *from)
{
    return from == NULL ? doc_object() : tree_shallow(tree, from);
}

/* Put the member of one object in the place of the other's; it goes where it is missing. */
static void take_member(
    struct tree *tree, struct doc *object, const struct doc *from, const char *name)
{
    const struct doc *value = doc_get(from, bytes_of_string(name));

    if (value != NULL) {
        tree_set(tree, object, name, *value);
    } else {
        (void)doc_object_remove(object, bytes_of_string(name));
    }
}

static const struct doc *container_named(const struct doc *containers, struct bytes name)
{
    for (uint32_t i = 0; i < tree_count(containers); i++) {
        if (bytes_are_equal(tree_text(&containers->elements[i], "name"), name)) {
            return &containers->elements[i];
        }
    }
    return NULL;
}

/* A pod's containers take nothing but new resources. */
static void take_resources(
    struct tree *tree, struct doc *spec, const struct doc *wanted, const char *list)
{
    const struct doc *old = tree_at(spec, list);
    const struct doc *from = tree_at(wanted, list);
    struct doc containers = doc_array();

    for (uint32_t i = 0; i < tree_count(old); i++) {
        struct doc container = tree_shallow(tree, &old->elements[i]);
        const struct doc *other = container_named(from, tree_text(&container, "name"));
        if (other != NULL) {
            take_member(tree, &container, other, "resources");
            take_member(tree, &container, other, "resizePolicy");
        }
        tree_append(tree, &containers, container);
    }
    if (containers.count > 0) {
        tree_set(tree, spec, list, containers);
    }
}

/* The specification of `old`, with what the subresource takes of `wanted`. */
static struct doc merge_spec(
    struct tree *tree, const char *part, const struct doc *old, const struct doc *wanted)
{
    const struct doc *from = doc_get(wanted, bytes_of_string("spec"));
    struct doc spec = copy(tree, doc_get(old, bytes_of_string("spec")));

    if (is_part(part, "finalize")) {
        take_member(tree, &spec, from, "finalizers");
    } else if (is_part(part, "ephemeralcontainers")) {
        take_member(tree, &spec, from, "ephemeralContainers");
    } else {
        take_resources(tree, &spec, from, "containers");
        take_resources(tree, &spec, from, "initContainers");
    }
    return spec;
}

void part_merge(struct tree *tree, const struct schema_kind *kind, const char *part,
    const struct doc *old, struct doc *object)
{
    struct doc wanted = *object;
    struct doc metadata;

    if (part == NULL) {
        if (schema_subresource_find(kind, bytes_of_string("status")) != NULL) {
            take_member(tree, object, old, "status");
        }
        if (kind->builtin == KIND_CERTIFICATE_SIGNING_REQUEST) {
            take_member(tree, object, old, "spec");
        }
        return;
    }
    *object = copy(tree, old);
    if (part_is_of_spec(part)) {
        tree_set(tree, object, "spec", merge_spec(tree, part, old, &wanted));
        return;
    }
    if (kind->custom != NULL || kind->builtin == KIND_CUSTOM_RESOURCE_DEFINITION) {
        take_member(tree, object, &wanted, "status");
        return;
    }
    /* A status comes with the annotations of its writer, such as a Deployment's revision. */
    metadata = copy(tree, doc_get(old, bytes_of_string("metadata")));
    take_member(tree, &metadata, doc_get(&wanted, bytes_of_string("metadata")), "annotations");
    tree_set(tree, object, "metadata", metadata);
    take_member(tree, object, &wanted, "status");
}

/* -- Rules of their own ------------------------------------------------------------------------ */

/* Containers for looking at a pod come and stay. */
static void check_ephemeral(const struct doc *old, const struct doc *object, struct issues *issues)
{
    const struct doc *before = tree_at(old, "spec.ephemeralContainers");
    const struct doc *now = tree_at(object, "spec.ephemeralContainers");
    struct location spec = location_field(NULL, "spec");
    struct location at = location_field(&spec, "ephemeralContainers");
    char detail[256];

    for (uint32_t i = 0; i < tree_count(before); i++) {
        struct bytes name = tree_text(&before->elements[i], "name");
        const struct doc *other = container_named(now, name);
        if (other == NULL || !doc_is_equal(other, &before->elements[i])) {
            snprintf(detail, sizeof detail,
                "existing ephemeral containers \"%.*s\" may not be %s\n", TEXT_OF(name),
                other == NULL ? "removed" : "changed");
            issues_forbidden(issues, &at, detail);
        }
    }
}

/* Whether its node says which resources running containers have: one that can change them does. */
static bool can_be_resized(const struct doc *pod)
{
    const struct doc *statuses = tree_at(pod, "status.containerStatuses");

    for (uint32_t i = 0; i < tree_count(statuses); i++) {
        if (tree_at(&statuses->elements[i], "state.running") != NULL) {
            return tree_at(&statuses->elements[i], "resources") != NULL;
        }
    }
    return true;
}

static void check_resize(const struct doc *old, const struct doc *object, struct issues *issues)
{
    struct location spec = location_field(NULL, "spec");
    struct bytes quality = bytes_of_string(pod_resources_class(tree_at(old, "spec")));

    if (!text_is(quality, pod_resources_class(tree_at(object, "spec")))) {
        issues_invalid_text(
            issues, &spec, quality, "Pod QOS Class may not change as a result of resizing");
    }
    if (!can_be_resized(old)) {
        issues_forbidden(issues, &spec, "Pod running on node without support for resize");
    }
}

void part_check(
    const char *part, const struct doc *old, const struct doc *object, struct issues *issues)
{
    if (is_part(part, "ephemeralcontainers")) {
        check_ephemeral(old, object, issues);
    } else if (is_part(part, "resize")) {
        check_resize(old, object, issues);
    }
}
