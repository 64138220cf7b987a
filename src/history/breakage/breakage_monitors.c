/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a ServiceMonitor of the Prometheus Operator finds a port to scrape. */
#include "history/breakage/breakage_impl.h"

#include "schema/label_selector.h"

static bool has_target(
    struct breakage_state *state, const struct doc *spec, const struct object *service)
{
    const struct doc ports = breakage_peek(state, service, "spec", "ports");

    FOR_EACH (endpoint, tree_at(spec, "endpoints")) {
        const struct bytes name = tree_text(endpoint, "port");

        FOR_EACH (port, &ports) {
            if (name.size == 0 || bytes_are_equal(name, GET_TEXT(port, ServicePort.name))) {
                return true;
            }
        }
    }
    return false;
}

static bool is_local(const struct doc *spec, struct bytes namespace)
{
    const struct doc *selector = tree_at(spec, "namespaceSelector");
    const struct doc *names = tree_at(selector, "matchNames"), own = doc_string(namespace);

    return !tree_is_true(selector, "any") &&
           (tree_count(names) == 0 || (names->count == 1 && tree_has(names, &own)));
}

void breakage_check_monitor(struct breakage_state *state, const struct object *monitor)
{
    struct breakage *breakage = state->breakage;
    const struct object_key own = incidents_parts(breakage->subject);
    const struct doc spec = breakage_peek(state, monitor, "spec", NULL);
    struct bytes selected = BREAKAGE_NO_TEXT;
    struct label_selector selector;
    struct incident_cursor cursor;
    const struct object *service;
    bool has_namesake = false;

    if (!breakage->request.is_dry_run || map_get(&breakage->touched, own.namespace) == NULL ||
        !is_local(&spec, own.namespace) || tree_at(&spec, "selector") == NULL ||
        label_selector_read(tree_at(&spec, "selector"), &breakage->scratch, &selector) != ERR_OK) {
        return;
    }
    incidents_seek(&cursor, view_map(state->view), KIND_SERVICE, own.namespace);
    while ((service = incidents_next(&cursor)) != NULL) {
        has_namesake |=
            change_risk_has_word(incidents_parts(object_key_encoded(service)).name, own.name);
        if (label_selector_matches_packed(
                &selector, object_peek_value(service, "metadata", "labels"))) {
            if (has_target(state, &spec, service)) {
                return;
            }
            selected = object_key_encoded(service);
        }
    }
    /* An operator may create the Service, unless one with the monitor's name is there. */
    breakage_report(state,
        (struct breakage_finding){.check = "NoTarget",
            .evidence = {breakage_key(state, KIND_SERVICE, own.namespace, bytes_of_string("-"))},
            .is_uncertain = selected.size == 0 && !has_namesake},
        "it scrapes nothing: %s%s",
        selected.size > 0 ? "none of its ports is in " : "it selects no Service",
        selected.size > 0 ? breakage_name(state, selected) : "");
}
