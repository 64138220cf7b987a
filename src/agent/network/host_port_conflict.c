/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/host_port_conflict.h"

#include <stdio.h>

#include "base/text.h"
#include "schema/tree.h"

static bool is_same_text(const struct doc *a, const struct doc *b, const char *key)
{
    return bytes_are_equal(tree_text(a, key), tree_text(b, key));
}

static bool is_selected(const struct doc *pod, const struct doc *service)
{
    const struct doc *selector = tree_at(service, "spec.selector");
    const struct doc *labels = tree_at(pod, "metadata.labels");

    if (selector == NULL || selector->type != DOC_OBJECT || selector->count == 0 ||
        !is_same_text(tree_at(pod, "metadata"), tree_at(service, "metadata"), "namespace")) {
        return false;
    }
    for (uint32_t i = 0; i < selector->count; i++) {
        const struct doc_member *member = &selector->members[i];
        const struct doc *label = doc_get(labels, bytes_of(member->key, member->key_size));

        if (label == NULL || !doc_is_equal(label, &member->value)) {
            return false;
        }
    }
    return true;
}

static bool is_balanced_at(const struct doc *service, struct bytes address)
{
    const struct doc *ingress = tree_at(service, "status.loadBalancer.ingress");

    for (uint32_t i = 0; i < tree_count(ingress) && address.size > 0; i++) {
        if (bytes_are_equal(tree_text(&ingress->elements[i], "ip"), address)) {
            return true;
        }
    }
    return false;
}

/* What the container's port is to the Service; NULL: nothing. */
static const char *find_claim(
    const struct doc *pod, const struct doc *port, const struct doc *service)
{
    const struct doc *ports = tree_at(service, "spec.ports");
    int64_t number = tree_int(port, "hostPort");
    struct bytes address = tree_text(port, "hostIP");

    if (address.size == 0 || text_is(address, "0.0.0.0")) {
        address = tree_text(tree_at(pod, "status"), "hostIP");
    }
    for (uint32_t i = 0; i < tree_count(ports) && number != 0; i++) {
        const struct doc *other = &ports->elements[i];

        if (!is_same_text(port, other, "protocol")) {
            continue;
        }
        if (tree_int(other, "nodePort") == number) {
            return "node port";
        }
        if (tree_int(other, "port") == number && is_balanced_at(service, address)) {
            return "LoadBalancer port";
        }
    }
    return NULL;
}

static bool find_in(const struct doc *containers, const struct doc *pod, const struct doc *service,
    char out_text[HOST_PORT_CONFLICT_TEXT_MAX])
{
    const struct doc *metadata = tree_at(service, "metadata");

    for (uint32_t i = 0; i < tree_count(containers); i++) {
        const struct doc *ports = tree_at(&containers->elements[i], "ports");

        for (uint32_t k = 0; k < tree_count(ports); k++) {
            const struct doc *port = &ports->elements[k];
            const char *claim = find_claim(pod, port, service);

            if (claim != NULL) {
                snprintf(out_text, HOST_PORT_CONFLICT_TEXT_MAX,
                    "hostPort %d/%.*s is also a %s of Service %.*s/%.*s, which receives its "
                    "traffic",
                    (int)tree_int(port, "hostPort"), TEXT_OF(tree_text(port, "protocol")), claim,
                    TEXT_OF(tree_text(metadata, "namespace")),
                    TEXT_OF(tree_text(metadata, "name")));
                return true;
            }
        }
    }
    return false;
}

bool host_port_conflict_find(
    const struct doc *pod, const struct doc *service, char out_text[HOST_PORT_CONFLICT_TEXT_MAX])
{
    struct bytes type = tree_text(tree_at(service, "spec"), "type");
    struct bytes phase = tree_text(tree_at(pod, "status"), "phase");

    return (text_is(type, "NodePort") || text_is(type, "LoadBalancer")) &&
           !text_is(phase, "Succeeded") && !text_is(phase, "Failed") &&
           (find_in(tree_at(pod, "spec.containers"), pod, service, out_text) ||
               find_in(tree_at(pod, "spec.initContainers"), pod, service, out_text)) &&
           !is_selected(pod, service);
}

/* -- Events ------------------------------------------------------------------------------------ */

static void check(
    struct host_port_conflict_watch *watch, const struct doc *pod, const struct doc *service)
{
    char text[HOST_PORT_CONFLICT_TEXT_MAX];

    if (host_port_conflict_find(pod, service, text)) {
        event_recorder_warn(
            watch->recorder, (struct event_about){.kind = "Pod"}, pod, "HostPortConflict", text);
    }
}

void host_port_conflict_check_pod(
    struct host_port_conflict_watch *watch, const struct doc *before, const struct doc *pod)
{
    const struct doc *service;
    struct bytes key;
    uint32_t cursor = 0;

    if (tree_at(before, "status.hostIP") != NULL || tree_at(pod, "status.hostIP") == NULL) {
        return;
    }
    while (reflector_next(service_feed_services(watch->feed), &cursor, &key, &service)) {
        check(watch, pod, service);
    }
}

static void on_service_changed(
    void *data, struct bytes key, const struct doc *before, const struct doc *now)
{
    struct host_port_conflict_watch *watch = data;
    const struct doc *pod;
    uint32_t cursor = 0;

    (void)before;
    while (
        now != NULL && *watch->pods != NULL && reflector_next(*watch->pods, &cursor, &key, &pod)) {
        check(watch, pod, now);
    }
}

void host_port_conflict_begin(struct host_port_conflict_watch *watch, struct service_feed *feed,
    struct reflector *const *pods, struct event_recorder *recorder)
{
    *watch = (struct host_port_conflict_watch){
        .follower = {.on_service_changed = on_service_changed, .data = watch},
        .feed = feed,
        .pods = pods,
        .recorder = recorder};
    service_feed_follow(feed, &watch->follower);
}

void host_port_conflict_end(struct host_port_conflict_watch *watch)
{
    if (watch->feed != NULL) {
        service_follower_leave(&watch->follower);
    }
}
