/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/csi_node_doc.h"

#include <string.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/field/field.h"

#define NODE_ID_ANNOTATION "csi.volume.kubernetes.io/nodeid"

enum { NAMES_SIZE_MAX = 512 << 10 };

/* See kubernetes pkg/volume/csi/nodeinfomanager/nodeinfomanager.go, updateTopologyLabels(). */
const struct csi_segment *csi_node_doc_conflict(
    const struct doc *node, const struct csi_driver *driver)
{
    const struct doc *labels = GET(node, Node.metadata.labels);

    for (uint32_t i = 0; labels != NULL && i < driver->topology_count; i++) {
        const struct csi_segment *segment = &driver->topology[i];
        const struct doc *label = doc_get(labels, bytes_of_string(segment->key));

        if (label != NULL && !text_is(doc_bytes(label), segment->value)) {
            return segment;
        }
    }
    return NULL;
}

/* The annotation's value, {"DRIVER":"NODE_ID"}, or null if it would be empty. An entry is removed
 * only when its driver unregisters. See kubernetes
 * pkg/volume/csi/nodeinfomanager/nodeinfomanager.go, updateNodeIDInNode(). */
static struct doc names_text(
    struct tree *tree, const struct csi_node_info *info, const struct doc *before)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = NAMES_SIZE_MAX};
    struct doc names = doc_object(), former = doc_object();

    if (before != NULL &&
        (doc_json_decode(doc_bytes(before), tree->arena, &former, NULL) != ERR_OK ||
            former.type != DOC_OBJECT)) {
        former = doc_object();
    }
    for (uint32_t i = 0; i < former.count; i++) {
        const struct bytes name = bytes_of(former.members[i].key, former.members[i].key_size);

        if (info->seen == NULL || doc_get(info->seen, name) == NULL) {
            tree_set_bytes(tree, &names, name, former.members[i].value);
        }
    }
    for (size_t i = 0; i < info->count; i++) {
        tree_set(tree, &names, info->drivers[i].name, doc_text(info->drivers[i].node_id));
    }
    if (names.count == 0) {
        return doc_null();
    }
    if (tree->err == ERR_OK) {
        tree->err = doc_json_encode(&names, DOC_JSON_CANONICAL, &text);
    }
    return tree_copy_text(tree, buffer_bytes(&text));
}

struct doc csi_node_doc_patch(
    struct tree *tree, const struct csi_node_info *info, const struct doc *node)
{
    const struct doc *annotations = GET(node, Node.metadata.annotations);
    const struct doc *labels = GET(node, Node.metadata.labels);
    const struct doc *before =
        annotations == NULL ? NULL : doc_get(annotations, bytes_of_string(NODE_ID_ANNOTATION));
    struct doc patch = doc_object(), metadata = doc_object();
    struct doc new_annotations = doc_object(), new_labels = doc_object();
    struct doc names = names_text(tree, info, before);

    if (before == NULL ? names.type != DOC_NULL : !doc_is_equal(before, &names)) {
        tree_set(tree, &new_annotations, NODE_ID_ANNOTATION, names);
        SET_FIELD(tree, &metadata, ObjectMeta.annotations, new_annotations);
    }
    for (size_t i = 0; i < info->count; i++) {
        const struct csi_driver *driver = &info->drivers[i];

        for (uint32_t j = 0; j < driver->topology_count; j++) {
            const struct csi_segment *segment = &driver->topology[j];

            if (labels == NULL || doc_get(labels, bytes_of_string(segment->key)) == NULL) {
                tree_set(tree, &new_labels, segment->key, doc_text(segment->value));
            }
        }
    }
    if (new_labels.count > 0) {
        SET_FIELD(tree, &metadata, ObjectMeta.labels, new_labels);
    }
    if (metadata.count == 0) {
        return doc_null();
    }
    SET_FIELD(tree, &patch, Node.metadata, metadata);
    return patch;
}

/* -- The CSINode ------------------------------------------------------------------------------- */

static void add_key(struct tree *tree, struct doc *keys, const char *key)
{
    tree_append(tree, keys, doc_text(key));
    for (uint32_t i = keys->count; tree->err == ERR_OK && i > 1; i--) {
        struct doc moved = keys->elements[i - 2];

        if (bytes_compare(doc_bytes(&moved), doc_bytes(&keys->elements[i - 1])) <= 0) {
            return;
        }
        keys->elements[i - 2] = keys->elements[i - 1];
        keys->elements[i - 1] = moved;
    }
}

static struct doc driver_doc(struct tree *tree, const struct csi_driver *driver)
{
    struct doc doc = doc_object(), keys = doc_array(), allocatable = doc_object();

    SET_FIELD(tree, &doc, CSINodeDriver.name, doc_text(driver->name));
    SET_FIELD(tree, &doc, CSINodeDriver.nodeID, doc_text(driver->node_id));
    for (uint32_t i = 0; i < driver->topology_count; i++) {
        add_key(tree, &keys, driver->topology[i].key);
    }
    SET_FIELD(tree, &doc, CSINodeDriver.topologyKeys, keys.count > 0 ? keys : doc_null());
    if (driver->volumes_max > 0) {
        SET_FIELD(tree, &allocatable, VolumeNodeResources.count,
            doc_int(driver->volumes_max < INT32_MAX ? driver->volumes_max : INT32_MAX));
        SET_FIELD(tree, &doc, CSINodeDriver.allocatable, allocatable);
    }
    return doc;
}

struct doc csi_node_doc_make(struct tree *tree, const struct csi_node_info *info,
    const struct doc *node, const struct doc *before)
{
    struct doc result = before == NULL ? doc_object() : tree_shallow(tree, before);
    const struct doc *known = GET(before, Object.metadata);
    struct doc metadata = known == NULL ? doc_object() : tree_shallow(tree, known);
    struct doc owner = doc_object(), owners = doc_array();
    struct doc spec = doc_object(), drivers = doc_array();

    SET_FIELD(tree, &owner, OwnerReference.apiVersion, doc_text("v1"));
    SET_FIELD(tree, &owner, OwnerReference.kind, doc_text("Node"));
    SET_FIELD(tree, &owner, OwnerReference.name, doc_text(info->name));
    SET_FIELD(tree, &owner, OwnerReference.uid, doc_string(GET_TEXT(node, Node.metadata.uid)));
    tree_append(tree, &owners, owner);
    SET_FIELD(tree, &metadata, ObjectMeta.name, doc_text(info->name));
    SET_FIELD(tree, &metadata, ObjectMeta.ownerReferences, owners);
    for (size_t i = 0; i < info->count; i++) {
        tree_append(tree, &drivers, driver_doc(tree, &info->drivers[i]));
    }
    SET_FIELD(tree, &spec, CSINodeSpec.drivers, drivers);
    SET_FIELD(tree, &result, CSINode.apiVersion, doc_text("storage.k8s.io/v1"));
    SET_FIELD(tree, &result, CSINode.kind, doc_text("CSINode"));
    SET_FIELD(tree, &result, CSINode.metadata, metadata);
    SET_FIELD(tree, &result, CSINode.spec, spec);
    return result;
}
