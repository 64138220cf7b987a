/* SPDX-License-Identifier: Apache-2.0 */
#include "state/network/host_ports.h"

#include "base/auto.h"
#include "base/pick.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/network/port_list.h"
#include "state/object_peek.h"
#include "state/view_resource.h"

enum { SCRATCH_MAX = 256 << 20 };

struct scan {
    void (*on_port)(void *data, const struct host_port *port);
    void *data;
    struct host_port found;
};

static void on_pod_port(void *data, const struct ip *ip, uint32_t key)
{
    struct scan *scan = data;

    scan->found.key = key;
    scan->found.ip = ip;
    scan->on_port(scan->data, &scan->found);
}

static enum err read_pod(struct scan *scan, const struct object *pod, struct arena *arena)
{
    static const struct pick fields[] = {{"spec", NULL}, {NULL, NULL}};
    static const char field[] = "hostPort";
    const struct bytes body = object_body(pod), phase = object_peek_text(pod, "status", "phase");
    struct doc doc;

    if (object_peek_text(pod, "spec", "nodeName").size == 0 || text_is(phase, "Succeeded") ||
        text_is(phase, "Failed") || memmem(body.base, body.size, field, strlen(field)) == NULL) {
        return ERR_OK;
    }
    arena_reset(arena);
    TRY(pick_read(body, fields, arena, &doc));
    scan->found = (struct host_port){.pod = pod, .is_running = text_is(phase, "Running")};
    port_list_of_pod(&doc, on_pod_port, scan);
    return ERR_OK;
}

enum err host_ports_each(const struct view *view, struct bytes node,
    void (*on_port)(void *data, const struct host_port *port), void *data)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    struct scan scan = {.on_port = on_port, .data = data};
    const struct object *pod;
    struct index_walk walk;
    struct view_list list;
    enum err err = view_list_kind(&list, view, builtin_kind(KIND_POD), VIEW_ALL_NAMESPACES);

    view_find(&walk, view, INDEX_BY_NODE, node);
    TRY(err);
    while ((pod = node.size == 0 ? view_list_next(&list) : index_walk_next(&walk)) != NULL) {
        TRY(read_pod(&scan, pod, &arena));
    }
    return ERR_OK;
}
