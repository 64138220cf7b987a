/* SPDX-License-Identifier: Apache-2.0 */
#include "state/network/host_ports.h"

#include "base/auto.h"
#include "base/pick.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/network/port_list.h"
#include "state/object_peek.h"
#include "state/view_resource.h"

enum { SCRATCH_MAX = 256 << 20 };

struct scan {
    void (*on_port)(void *data, const struct host_port *port);
    void *data;
    struct arena *arena;
};

/* Decides without decoding the object. */
static bool may_use_host_port(const struct object *object, bool is_pod)
{
    static const char field[] = "hostPort";
    const struct bytes body = object_body(object);
    struct bytes phase;

    if (!is_pod) {
        return memmem(body.base, body.size, field, strlen(field)) != NULL;
    }
    phase = object_peek_text(object, "status", "phase");
    return object_peek_text(object, "spec", "nodeName").size > 0 && !text_is(phase, "Succeeded") &&
           !text_is(phase, "Failed") && memmem(body.base, body.size, field, strlen(field)) != NULL;
}

static void report(const struct scan *scan, struct host_port found, const struct doc *containers)
{
    FOR_EACH (container, containers) {
        FOR_EACH (port, GET_LIST(container, Container.ports)) {
            const int64_t number = GET_INT(port, ContainerPort.hostPort);

            if (number > 0 && !text_begins(GET_TEXT(port, ContainerPort.hostIP), "127.")) {
                found.key = port_list_key(GET_TEXT(port, ContainerPort.protocol), number);
                scan->on_port(scan->data, &found);
            }
        }
    }
}

static enum err read_user(const struct scan *scan, const struct object *object, bool is_pod)
{
    static const struct pick fields[] = {{"spec", NULL}, {NULL, NULL}};
    struct host_port found = {.user = object};
    const struct doc *spec;
    struct doc doc;
    enum err err;

    arena_reset(scan->arena);
    err = pick_read(object_body(object), fields, scan->arena, &doc);
    if (err != ERR_OK) {
        return err;
    }
    /* All three workloads have their template in the same place. */
    spec = is_pod ? GET(&doc, Pod.spec) : GET(&doc, DaemonSet.spec.template.spec);
    found.is_listener = is_pod && GET_BOOL(spec, PodSpec.hostNetwork) &&
                        text_is(object_peek_text(object, "status", "phase"), "Running");
    report(scan, found, GET(spec, PodSpec.containers));
    report(scan, found, GET(spec, PodSpec.initContainers));
    return ERR_OK;
}

enum err host_ports_each(
    const struct view *view, void (*on_port)(void *data, const struct host_port *port), void *data)
{
    static const enum builtin kinds[] = {
        KIND_POD, KIND_DAEMON_SET, KIND_DEPLOYMENT, KIND_STATEFUL_SET};
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    const struct scan scan = {.on_port = on_port, .data = data, .arena = &arena};
    enum err err = ERR_OK;

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0] && err == ERR_OK; i++) {
        const bool is_pod = kinds[i] == KIND_POD;
        const struct object *object;
        struct view_list list;

        err = view_list_kind(&list, view, builtin_kind(kinds[i]), VIEW_ALL_NAMESPACES);
        while (err == ERR_OK && (object = view_list_next(&list)) != NULL) {
            if (may_use_host_port(object, is_pod)) {
                err = read_user(&scan, object, is_pod);
            }
        }
    }
    return err;
}
