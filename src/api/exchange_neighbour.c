/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_neighbour.h"

#include "api/answer.h"
#include "api/exchange_access.h"
#include "api/metrics/exchange_metrics.h"
#include "api/node_rights.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/tree.h"
#include "state/object_doc.h"

void exchange_neighbour_choose(struct exchange *exchange)
{
    struct rbac_user user = exchange_rbac_user(exchange);

    if (exchange->route.kind == builtin_kind(KIND_NODE) && node_rights_name(&user).size > 0) {
        exchange->media = (struct media){.form = MEDIA_NEIGHBOURS};
    }
    if (exchange_has_metrics(exchange) && exchange->media.form == MEDIA_PLAIN) {
        exchange->media.form = MEDIA_MADE;
    }
}

/* The node's own Node is whole. */
static enum err reduce_node(struct exchange *exchange, struct arena *arena, struct doc *node)
{
    struct rbac_user user = exchange_rbac_user(exchange);
    struct doc metadata = doc_object();
    struct doc reduced = doc_object();
    struct tree tree;

    if (bytes_are_equal(answer_text_at(node, "metadata", "name"), node_rights_name(&user))) {
        return ERR_OK;
    }
    tree_init(&tree, arena);
    tree_set_some(&tree, &metadata, "name", answer_text_at(node, "metadata", "name"));
    tree_set_some(&tree, &metadata, "uid", answer_text_at(node, "metadata", "uid"));
    tree_set_some(
        &tree, &metadata, "resourceVersion", answer_text_at(node, "metadata", "resourceVersion"));
    tree_set(&tree, &reduced, "kind", doc_text("Node"));
    tree_set(&tree, &reduced, "apiVersion", doc_text("v1"));
    tree_set(&tree, &reduced, "metadata", metadata);
    answer_set_deep(
        &tree, &reduced, "spec", "podCIDR", doc_string(answer_text_at(node, "spec", "podCIDR")));
    if (tree_at(node, "status.addresses") != NULL) {
        answer_set_deep(&tree, &reduced, "status", "addresses", *tree_at(node, "status.addresses"));
    }
    *node = reduced;
    return tree.err;
}

enum err exchange_neighbour_doc(struct exchange *exchange, const struct object *object,
    unsigned flags, struct arena *arena, struct doc *out_doc)
{
    bool is_neighbour = exchange->media.form == MEDIA_NEIGHBOURS;
    enum err err;

    if (exchange_has_metrics(exchange)) {
        return exchange_metrics_doc(exchange, object, arena, out_doc);
    }
    err = object_doc_of(object, exchange->route.kind,
        is_neighbour ? flags & OBJECT_DOC_TYPED : flags, arena, out_doc);
    return err == ERR_OK && is_neighbour ? reduce_node(exchange, arena, out_doc) : err;
}
