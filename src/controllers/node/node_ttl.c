/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller that gives every Node the annotation node.alpha.kubernetes.io/ttl: the seconds
 * for which a kubelet may cache Secrets and ConfigMaps. Clients rely on a Node having annotations.
 */
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_peek.h"

#define TTL_ANNOTATION "node.alpha.kubernetes.io/ttl"

static struct bytes annotations_of(const struct object *node)
{
    return object_peek_value(node, "metadata", "annotations");
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_NODE && change->after != NULL &&
        (change->before == NULL ||
            !bytes_are_equal(annotations_of(change->before), annotations_of(change->after)))) {
        reactor_touch(touch, change_key(change));
    }
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    const struct object *object;
    struct object_key key;
    struct doc node, annotations = doc_object();
    struct tree tree = {.arena = input->arena};

    TRY(lookup_reconciled(input, &key, &node, &object));
    if (object == NULL) {
        return ERR_OK;
    }
    if (HAS(&node, Node.metadata.annotations)) {
        annotations = tree_shallow(&tree, GET(&node, Node.metadata.annotations));
    }
    if (tree_text(&annotations, TTL_ANNOTATION).size > 0) {
        return ERR_OK;
    }
    tree_set(&tree, &annotations, TTL_ANNOTATION, doc_text("0"));
    SET_METADATA(&tree, &node, ObjectMeta.annotations, annotations);
    return reaction_update(out_reaction, &tree, KIND_NODE, node);
}

const struct reactor node_ttl_reactor = {
    .name = "ttl-controller", .version = 1, .on_change = on_change, .react = react};
