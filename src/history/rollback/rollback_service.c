/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rollback of a Service whose ClusterIP or node port another Service has taken since. A value that
 * the server had assigned is replaced. A value that the user had chosen is refused. No message
 * names the other Service, which may be in any namespace.
 */
#include "history/rollback/rollback_impl.h"

#include "base/text.h"
#include "history/rollback/doc_path.h"
#include "writer/admission/service_alloc.h"

struct review {
    struct tree *tree;
    const struct view *now;
    const struct rollback_subject *subject;
    struct rollback_step *step;
};

/* Whether a field manager owned `field` of the spec, or of the list item `port` if that is set. */
static bool is_chosen(const struct review *review, const struct doc *port, const char *field)
{
    const struct doc *managers = tree_at(&review->subject->was, "metadata.managedFields");
    struct bytes item = text_format(review->tree->arena, "k:{\"port\":%lld,\"protocol\":\"%.*s\"}",
        (long long)tree_int(port, "port"), TEXT_OF(tree_text(port, "protocol")));

    for (uint32_t i = 0; i < tree_count(managers); i++) {
        const struct doc *fields = doc_path_get(&managers->elements[i], "fieldsV1 f:spec");

        if (port != NULL) {
            fields = doc_path_get(fields, "f:ports");
            fields = fields == NULL ? NULL : doc_get(fields, item);
        }
        if (doc_path_get(fields, field) != NULL) {
            return true;
        }
    }
    return false;
}

/* `what` is taken. Returns whether the Service can do without it. */
static bool give_up(const struct review *review, struct bytes what, bool is_required)
{
    struct rollback_step *step = review->step;

    rollback_add_note(review->tree, step,
        text_format(review->tree->arena, "%.*s is now used by another Service%s", TEXT_OF(what),
            is_required ? "" : ": this one gets a different one"));
    step->verb = is_required ? ROLLBACK_REFUSE : step->verb;
    step->allocates = true;
    return !is_required;
}

/* -- ClusterIPs -------------------------------------------------------------------------------- */

static bool is_address_taken(const struct review *review, const struct doc *address)
{
    struct object_key key = object_key_of("networking.k8s.io", "ipaddresses", "", "");
    const struct object *object;
    bool is_stale = true;

    key.name = doc_bytes(address);
    object = view_get(review->now, &key);
    if (object != NULL && review->tree->err == ERR_OK &&
        !tree_has(tree_at(&review->subject->is, "spec.clusterIPs"), address)) {
        review->tree->err =
            service_alloc_is_stale(review->now, object, review->tree->arena, &is_stale);
    }
    return !is_stale;
}

static void review_addresses(const struct review *review, struct doc *service)
{
    const struct doc *addresses = tree_at(service, "spec.clusterIPs");

    for (uint32_t i = 0; i < tree_count(addresses); i++) {
        const struct doc *address = &addresses->elements[i];

        if (is_address_taken(review, address) &&
            give_up(review,
                text_format(review->tree->arena, "ClusterIP %.*s", TEXT_OF(doc_bytes(address))),
                is_chosen(review, NULL, "f:clusterIP") ||
                    is_chosen(review, NULL, "f:clusterIPs"))) {
            doc_path_set(review->tree, service, "spec clusterIP", NULL);
            doc_path_set(review->tree, service, "spec clusterIPs", NULL);
            return;
        }
    }
}

/* -- Node ports -------------------------------------------------------------------------------- */

/* Whether node port `number` is taken and the Service can do without it. */
static bool loses_port(
    const struct review *review, int64_t number, const struct doc *port, const char *field)
{
    bool is_taken = false;

    if (number != 0 && review->tree->err == ERR_OK) {
        review->tree->err = service_alloc_is_port_taken(
            review->now, &review->subject->key, number, review->tree->arena, &is_taken);
    }
    return is_taken &&
           give_up(review, text_format(review->tree->arena, "node port %lld", (long long)number),
               is_chosen(review, port, field));
}

/* The node port that the Service's port of this name has now; NULL: none. */
static const struct doc *current_node_port(const struct review *review, struct bytes name)
{
    const struct doc *ports = tree_at(&review->subject->is, "spec.ports");

    for (uint32_t i = 0; i < tree_count(ports); i++) {
        if (bytes_are_equal(tree_text(&ports->elements[i], "name"), name)) {
            return tree_at(&ports->elements[i], "nodePort");
        }
    }
    return NULL;
}

static void review_ports(const struct review *review, struct doc *service)
{
    struct tree *tree = review->tree;
    const struct doc *given = tree_at(service, "spec.ports");
    struct doc ports = doc_array();

    for (uint32_t i = 0; i < tree_count(given); i++) {
        struct doc port = given->elements[i];

        if (loses_port(review, tree_int(&port, "nodePort"), &port, "f:nodePort")) {
            port = tree_shallow(tree, &port);
            doc_path_set(
                tree, &port, "nodePort", current_node_port(review, tree_text(&port, "name")));
        }
        tree_append(tree, &ports, port);
    }
    if (given != NULL) {
        doc_path_set(tree, service, "spec ports", &ports);
    }
    if (loses_port(review, tree_int(tree_at(service, "spec"), "healthCheckNodePort"), NULL,
            "f:healthCheckNodePort")) {
        doc_path_set(tree, service, "spec healthCheckNodePort", NULL);
    }
}

void rollback_service_reallocate(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct doc *service, struct rollback_step *step)
{
    const struct review review = {
        .tree = planner->tree, .now = planner->source->now, .subject = subject, .step = step};

    review_addresses(&review, service);
    review_ports(&review, service);
}
