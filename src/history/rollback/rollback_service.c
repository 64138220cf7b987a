/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rollback of a Service whose ClusterIP or node port another Service has taken since. A value that
 * the server had assigned is replaced. A value that the user had chosen is refused. No message
 * names the other Service, which may be in any namespace.
 */
#include "history/rollback/rollback_impl.h"

#include "base/text.h"
#include "history/rollback/doc_path.h"
#include "schema/field/field.h"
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
    const struct doc *managers = GET(&review->subject->was, Object.metadata.managedFields);
    struct bytes item = text_format(review->tree->arena, "k:{\"port\":%lld,\"protocol\":\"%.*s\"}",
        (long long)GET_INT(port, ServicePort.port), TEXT_OF(GET_TEXT(port, ServicePort.protocol)));

    FOR_EACH (manager, managers) {
        const struct doc *fields = doc_path_get(manager, "fieldsV1 f:spec");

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

/* Record that another Service now uses `what`, and refuse the step if `is_required`. Returns
 * whether a new value can be allocated. */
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
    bool is_taken = false;

    if (review->tree->err == ERR_OK) {
        review->tree->err = service_alloc_is_address_taken(review->now,
            GET(&review->subject->is, Service.spec.clusterIPs), doc_bytes(address),
            review->tree->arena, &is_taken);
    }
    return is_taken;
}

static void review_addresses(const struct review *review, struct doc *service)
{
    FOR_EACH (address, GET_LIST(service, Service.spec.clusterIPs)) {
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

/* Whether another Service has taken node port `number` and a new port may be allocated instead. */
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
    FOR_EACH (port, GET_LIST(&review->subject->is, Service.spec.ports)) {
        if (bytes_are_equal(GET_TEXT(port, ServicePort.name), name)) {
            return GET(port, ServicePort.nodePort);
        }
    }
    return NULL;
}

static void review_ports(const struct review *review, struct doc *service)
{
    struct tree *tree = review->tree;
    const struct doc *given = GET(service, Service.spec.ports);
    struct doc ports = doc_array();

    FOR_EACH (item, given) {
        struct doc port = *item;

        if (loses_port(review, GET_INT(&port, ServicePort.nodePort), &port, "f:nodePort")) {
            port = tree_shallow(tree, &port);
            doc_path_set(tree, &port, "nodePort",
                current_node_port(review, GET_TEXT(&port, ServicePort.name)));
        }
        tree_append(tree, &ports, port);
    }
    if (given != NULL) {
        doc_path_set(tree, service, "spec ports", &ports);
    }
    if (loses_port(review, GET_INT(service, Service.spec.healthCheckNodePort), NULL,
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
