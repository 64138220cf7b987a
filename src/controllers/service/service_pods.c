/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/service/service_pods.h"

#include "base/pack.h"
#include "controllers/lookup.h"
#include "schema/builtin.h"
#include "state/object_peek.h"
#include "state/selector_index.h"
#include "state/view_resource.h"

/* Whether the encoded selector is not empty and matches the pod. */
static bool is_selected(const struct object *pod, struct bytes selector)
{
    struct pack_reader reader;
    uint32_t count;

    if (selector.size == 0) {
        return false;
    }
    pack_reader_init(&reader, selector);
    count = pack_read_map(&reader, UINT32_MAX);
    for (uint32_t i = 0; i < count && reader.err == ERR_OK; i++) {
        struct bytes key = pack_read_str(&reader, SIZE_MAX);
        struct bytes value = pack_read_str(&reader, SIZE_MAX);
        struct bytes found;

        if (!object_peek_label(pod, key, &found) || !bytes_are_equal(found, value)) {
            return false;
        }
    }
    return count > 0 && reader.err == ERR_OK;
}

/* Walk the pods with the selector's rarest label. */
static void narrow(struct service_pods *pods)
{
    struct pack_reader reader;
    uint32_t count;

    pack_reader_init(&reader, pods->selector);
    count = pack_read_map(&reader, UINT32_MAX);
    for (uint32_t i = 0; count > 1 && i < count && reader.err == ERR_OK; i++) {
        struct bytes key = pack_read_str(&reader, SIZE_MAX);
        struct bytes value = pack_read_str(&reader, SIZE_MAX);

        (void)selector_index_narrow(
            &pods->found, pods->view, builtin_kind(KIND_POD), pods->service.namespace, key, value);
    }
}

enum err service_pods_init(
    struct service_pods *pods, const struct view *view, const struct object *service)
{
    uint8_t text[INDEX_LABEL_SIZE];
    bool finds_pods;
    struct bytes label = index_selector(service, text, &finds_pods);

    *pods = (struct service_pods){.view = view,
        .service = lookup_key(service),
        .selector = object_peek_value(service, "spec", "selector"),
        .has_rest = finds_pods,
        .is_all = !finds_pods};
    view_find(&pods->found, view, INDEX_BY_LABEL, label);
    if (finds_pods) {
        narrow(pods);
    }
    return view_list_resource(
        &pods->all, view, bytes_of(NULL, 0), bytes_of_string("pods"), pods->service.namespace);
}

static const struct object *next(struct service_pods *pods)
{
    const struct object *pod =
        pods->is_all ? view_list_next(&pods->all) : index_walk_next(&pods->found);
    uint8_t text[INDEX_LABEL_SIZE];

    if (pod == NULL && pods->has_rest) {
        pods->has_rest = false;
        view_find(&pods->found, pods->view, INDEX_BY_LABEL,
            index_labels_all(pods->service.namespace, text));
        pod = index_walk_next(&pods->found);
    }
    return pod;
}

const struct object *service_pods_next(struct service_pods *pods)
{
    const struct object *pod;

    do {
        pod = pods->selector.size == 0 ? NULL : next(pods);
    } while (pod != NULL && !(bytes_are_equal(lookup_key(pod).namespace, pods->service.namespace) &&
                                is_selected(pod, pods->selector)));
    return pod;
}

/* -- From a pod to its Services ---------------------------------------------------------------- */

struct enqueuing {
    const struct object *pod;
    struct reactor_touch *touch;
};

static void enqueue_found(void *data, const struct object *service)
{
    const struct enqueuing *enqueuing = data;

    if (is_selected(enqueuing->pod, object_peek_value(service, "spec", "selector"))) {
        reactor_touch(enqueuing->touch, object_key_encoded(service));
    }
}

void service_pods_enqueue(
    const struct view *view, const struct object *pod, struct reactor_touch *touch)
{
    selector_index_find(view, builtin_kind(KIND_SERVICE), pod, enqueue_found,
        &(struct enqueuing){.pod = pod, .touch = touch});
}
