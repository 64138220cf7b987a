/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/admission_plugins.h"

#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/view_config.h"
#include "state/view_resource.h"

#define NODE_SELECTOR_ANNOTATION "scheduler.alpha.kubernetes.io/node-selector"

/* -- AlwaysPullImages -------------------------------------------------------------------------- */

static const char *const lists[] = {"initContainers", "containers", "volumes"};

enum { VOLUMES = 2, LISTS };

static bool has_image(const struct doc *spec, struct bytes image)
{
    for (unsigned i = 0; i < VOLUMES; i++) {
        FOR_EACH (container, tree_at(spec, lists[i])) {
            if (bytes_are_equal(GET_TEXT(container, Container.image), image)) {
                return true;
            }
        }
    }
    return false;
}

static bool must_pull(const struct view *view, const struct doc *old, const struct doc *spec)
{
    if (!view_has_plugin(view, "AlwaysPullImages")) {
        return false;
    }
    for (unsigned i = 0; i < VOLUMES; i++) {
        FOR_EACH (container, tree_at(spec, lists[i])) {
            if (old == NULL || !has_image(old, GET_TEXT(container, Container.image))) {
                return true;
            }
        }
    }
    return false;
}

static struct doc pulling_always(struct tree *tree, const struct doc *item, bool is_volume)
{
    struct doc copy = tree_shallow(tree, item), image;

    if (!is_volume) {
        SET_FIELD(tree, &copy, Container.imagePullPolicy, doc_text("Always"));
    } else if (HAS(item, Volume.image)) {
        image = tree_shallow(tree, GET(item, Volume.image));
        SET_FIELD(tree, &image, ImageVolumeSource.pullPolicy, doc_text("Always"));
        SET_FIELD(tree, &copy, Volume.image, image);
    }
    return copy;
}

void admission_plugins_pull_always(
    struct tree *tree, const struct view *view, const struct doc *old, struct doc *spec)
{
    if (!must_pull(view, old, spec)) {
        return;
    }
    for (unsigned i = 0; i < LISTS; i++) {
        struct doc items = doc_array();

        FOR_EACH (item, tree_at(spec, lists[i])) {
            tree_append(tree, &items, pulling_always(tree, item, i == VOLUMES));
        }
        if (items.count > 0) {
            tree_set(tree, spec, lists[i], items);
        }
    }
}

struct bytes admission_plugins_check_pulls(
    struct tree *tree, const struct view *view, const struct doc *old, const struct doc *spec)
{
    bool is_checked = must_pull(view, old, spec);

    for (unsigned i = 0; is_checked && i < LISTS; i++) {
        const char *field = i == VOLUMES ? "image.pullPolicy" : "imagePullPolicy";
        const struct doc *items = tree_at(spec, lists[i]);

        for (uint32_t k = 0; k < tree_count(items); k++) {
            const struct doc *policy = tree_at(&items->elements[k], field);
            struct doc why;

            if (policy == NULL || text_is(doc_bytes(policy), "Always")) {
                continue;
            }
            why = tree_format(tree,
                "spec.%s[%u].%s: Unsupported value: \"%.*s\": supported values: \"Always\"",
                lists[i], k, field, TEXT_OF(doc_bytes(policy)));
            return tree->err == ERR_OK ? doc_bytes(&why) : bytes_of(NULL, 0);
        }
    }
    return bytes_of(NULL, 0);
}

/* -- PodNodeSelector --------------------------------------------------------------------------- */

static struct bytes configured_selector(const struct view *view, struct bytes name)
{
    struct bytes rest = view_setting(view, SETTING_POD_NODE_SELECTORS), selector, key;

    while (text_next(&rest, ';', &selector)) {
        if (text_next(&selector, ':', &key) && bytes_are_equal(key, name)) {
            return selector;
        }
    }
    return bytes_of(NULL, 0);
}

static struct bytes namespace_selector(
    struct tree *tree, const struct view *view, struct bytes name)
{
    const struct object *object = view_get_named(view, "", "namespaces", VIEW_NO_NAMESPACE, name);
    struct doc namespace = doc_object();
    const struct doc *annotation;
    struct doc copy;

    if (object != NULL && tree->err == ERR_OK) {
        tree->err = object_doc_of(object, builtin_kind(KIND_NAMESPACE), 0, tree->arena, &namespace);
    }
    annotation = doc_get(
        GET(&namespace, Object.metadata.annotations), bytes_of_string(NODE_SELECTOR_ANNOTATION));
    /* The pod may outlive the view. */
    copy = tree_copy_text(
        tree, annotation != NULL
                  ? doc_bytes(annotation)
                  : configured_selector(view, bytes_of_string("clusterDefaultNodeSelector")));
    return tree->err == ERR_OK ? doc_bytes(&copy) : bytes_of(NULL, 0);
}

struct bytes admission_plugins_select_nodes(
    struct tree *tree, const struct view *view, struct bytes namespace, struct doc *spec)
{
    const struct doc *own = GET(spec, PodSpec.nodeSelector);
    struct doc merged, allowed;

    if (!view_has_plugin(view, "PodNodeSelector")) {
        return bytes_of(NULL, 0);
    }
    if (!cluster_setting_read_labels(tree, namespace_selector(tree, view, namespace), &merged) ||
        !cluster_setting_read_labels(tree, configured_selector(view, namespace), &allowed)) {
        return bytes_of_string(
            "the namespace's annotation " NODE_SELECTOR_ANNOTATION " is invalid");
    }
    for (uint32_t i = 0; i < tree_count(own); i++) {
        const struct doc *required = doc_get(&merged, doc_key(&own->members[i]));

        if (required != NULL && !doc_is_equal(required, &own->members[i].value)) {
            return bytes_of_string(
                "pod node label selector conflicts with its namespace node label selector");
        }
        tree_set_bytes(tree, &merged, doc_key(&own->members[i]), own->members[i].value);
    }
    for (uint32_t i = 0; allowed.count > 0 && i < merged.count; i++) {
        if (!doc_is_equal(
                doc_get(&allowed, doc_key(&merged.members[i])), &merged.members[i].value)) {
            return bytes_of_string(
                "pod node label selector labels conflict with its namespace whitelist");
        }
    }
    if (merged.count > 0) {
        SET_FIELD(tree, spec, PodSpec.nodeSelector, merged);
    }
    return bytes_of(NULL, 0);
}
