/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller that copies a node's OS and architecture labels to their deprecated
 * beta.kubernetes.io names, so that old selectors still match.
 */
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_peek.h"

static const struct {
    const char *stable;
    const char *beta;
} names[] = {{"kubernetes.io/arch", "beta.kubernetes.io/arch"},
    {"kubernetes.io/os", "beta.kubernetes.io/os"}};

enum { NAMES_COUNT = sizeof names / sizeof names[0] };

/* Whether the node has the stable label, but its beta label is missing or different. */
static bool needs_beta_label(const struct object *node, size_t name, struct bytes *out_value)
{
    struct bytes beta = bytes_of(NULL, 0);

    return object_peek_label(node, bytes_of_string(names[name].stable), out_value) &&
           !(object_peek_label(node, bytes_of_string(names[name].beta), &beta) &&
               bytes_are_equal(beta, *out_value));
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    struct bytes value;

    (void)view;
    for (size_t i = 0; kind->builtin == KIND_NODE && change->after != NULL && i < NAMES_COUNT;
         i++) {
        if (needs_beta_label(change->after, i, &value)) {
            reactor_touch(touch, change_key(change));
            return;
        }
    }
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    const struct object *object;
    struct object_key key;
    struct doc node, labels;
    struct bytes value;
    struct tree tree = {.arena = input->arena};

    TRY(lookup_reconciled(input, &key, &node, &object));
    if (object == NULL || !HAS(&node, Node.metadata.labels)) {
        return ERR_OK;
    }
    labels = tree_shallow(&tree, GET(&node, Node.metadata.labels));
    for (size_t i = 0; i < NAMES_COUNT; i++) {
        if (needs_beta_label(object, i, &value)) {
            tree_set(&tree, &labels, names[i].beta, doc_string(value));
        }
    }
    SET_METADATA(&tree, &node, ObjectMeta.labels, labels);
    return reaction_update(out_reaction, &tree, KIND_NODE, node);
}

const struct reactor node_labels_reactor = {
    .name = "node-label-controller", .version = 1, .on_change = on_change, .react = react};
