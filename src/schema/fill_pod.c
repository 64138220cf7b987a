/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/fill.h"

#include "schema/pod_resources.h"

/* -- Pods, alone and in templates -------------------------------------------------------------- */

/* The tag behind the last colon of the last part; a digest counts as a tag of its own. */
static bool is_latest(struct bytes image)
{
    const uint8_t *slash = image.size == 0 ? NULL : memrchr(image.base, '/', image.size);
    size_t start = slash == NULL ? 0 : (size_t)(slash + 1 - image.base);
    struct bytes last = start == 0 ? image : bytes_of(image.base + start, image.size - start);
    const uint8_t *colon;

    if (last.size == 0 || memchr(last.base, '@', last.size) != NULL) {
        return last.size == 0;
    }
    colon = memrchr(last.base, ':', last.size);
    return colon == NULL ||
           tree_is_word(bytes_of(colon + 1, last.size - (size_t)(colon + 1 - last.base)), "latest");
}

static void fill_pull_policy(
    struct tree *tree, struct doc *object, const char *image, const char *policy)
{
    if (tree_text(object, policy).size == 0) {
        tree_set(tree, object, policy,
            doc_text(is_latest(tree_text(object, image)) ? "Always" : "IfNotPresent"));
    }
}

void fill_container(struct tree *tree, struct doc *object)
{
    fill_pull_policy(tree, object, "image", "imagePullPolicy");
}

void fill_image_volume(struct tree *tree, struct doc *object)
{
    fill_pull_policy(tree, object, "reference", "pullPolicy");
}

/* A volume that says nothing but its name is an empty folder. */
void fill_volume(struct tree *tree, struct doc *object)
{
    if (object->count <= 1) {
        tree_set(tree, object, "emptyDir", doc_object());
    }
}

/* Both names of the service account's field say the same; the new one counts. */
void fill_pod_spec(struct tree *tree, struct doc *object)
{
    const struct doc *now = tree_at(object, "serviceAccountName");
    const struct doc *old = tree_at(object, "serviceAccount");

    if (now != NULL) {
        tree_set(tree, object, "serviceAccount", *now);
    } else if (old != NULL) {
        struct doc name = *old;

        tree_set(tree, object, "serviceAccountName", name);
    }
}

/* What has a limit but no request requests its limit. */
static void fill_requests(struct tree *tree, struct doc *container)
{
    struct doc *resources = tree_member(container, "resources");

    if (resources != NULL) {
        tree_fill(tree, resources, "requests", tree_at(resources, "limits"));
    }
}

/* A pod that is limited as a whole requests what its containers do; fill_requests() adds the rest.
 */
static void fill_sums(struct tree *tree, struct doc *spec)
{
    static const char *const names[] = {"cpu", "memory"};
    struct doc *resources = tree_member(spec, "resources");

    if (resources == NULL || tree_count(tree_at(resources, "limits")) == 0) {
        return;
    }
    for (unsigned i = 0; i < 2; i++) {
        struct pod_resources sum = pod_resources_of_containers(spec, "requests", names[i]);
        struct doc *requests = sum.is_any ? tree_object_in(tree, resources, "requests") : NULL;
        char text[QUANTITY_TEXT_MAX];

        if (requests != NULL && tree_at(requests, names[i]) == NULL) {
            tree_set(tree, requests, names[i],
                tree_copy_text(tree, bytes_of(text, quantity_write(&sum.amount, text))));
        }
    }
}

/* On the node's network a container's port is the node's. */
static void fill_host_ports(struct tree *tree, struct doc *container)
{
    struct doc *ports = tree_member(container, "ports");

    for (uint32_t i = 0; ports != NULL && i < tree_count(ports); i++) {
        struct doc *port = &ports->elements[i];

        if (tree_int(port, "hostPort") == 0) {
            tree_set(tree, port, "hostPort", doc_int(tree_int(port, "containerPort")));
        }
    }
}

static void fill_containers(
    struct tree *tree, struct doc *spec, const char *name, bool is_on_host_network)
{
    struct doc *containers = tree_member(spec, name);

    for (uint32_t i = 0; containers != NULL && i < tree_count(containers); i++) {
        fill_requests(tree, &containers->elements[i]);
        if (is_on_host_network) {
            fill_host_ports(tree, &containers->elements[i]);
        }
    }
}

/* What holds for pods alone, not for templates. */
void fill_pod(struct tree *tree, struct doc *object)
{
    struct doc *spec = tree_member(object, "spec");
    bool is_on_host_network;

    if (spec == NULL || spec->type != DOC_OBJECT) {
        return;
    }
    is_on_host_network = tree_is_true(spec, "hostNetwork");
    fill_containers(tree, spec, "containers", is_on_host_network);
    fill_containers(tree, spec, "initContainers", is_on_host_network);
    fill_sums(tree, spec);
    fill_requests(tree, spec);
    if (tree_at(spec, "enableServiceLinks") == NULL) {
        tree_set(tree, spec, "enableServiceLinks", doc_bool(true));
    }
}
