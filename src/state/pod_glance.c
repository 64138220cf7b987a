/* SPDX-License-Identifier: Apache-2.0 */
#include "state/pod_glance.h"

#include "base/text.h"
#include "schema/resize/pod_size.h"
#include "state/object_peek.h"

/* Whether a MessagePack field is present and neither null nor empty. For the fields tested here,
 * only null and empty values fit in one byte. */
static bool is_there(struct bytes packed)
{
    return packed.size > 1;
}

void pod_glance_read(const struct object *pod, struct pod_glance *out_glance)
{
    struct bytes phase = object_peek_text(pod, "status", "phase");

    *out_glance = (struct pod_glance){.pod = pod,
        .labels = object_peek_value(pod, "metadata", "labels"),
        .owners = object_peek_value(pod, "metadata", "ownerReferences"),
        .spec = object_peek_value(pod, "spec", NULL),
        .node = object_peek_text(pod, "spec", "nodeName"),
        .priority = object_peek_int(pod, "spec", "priority"),
        .has_gates = is_there(object_peek_value(pod, "spec", "schedulingGates")),
        .is_ending = is_there(object_peek_value(pod, "metadata", "deletionTimestamp")),
        .is_finished = text_is(phase, "Succeeded") || text_is(phase, "Failed")};
    if (out_glance->node.size > 0 &&
        pod_size_may_be_resized(
            object_peek_int(pod, "metadata", "generation"), out_glance->is_ending)) {
        out_glance->resize_status = object_peek_value(pod, "status", NULL);
    }
}

bool pod_glance_is_same(const struct pod_glance *a, const struct pod_glance *b)
{
    return a->is_ending == b->is_ending && a->is_finished == b->is_finished &&
           bytes_are_equal(a->spec, b->spec) && bytes_are_equal(a->labels, b->labels) &&
           bytes_are_equal(a->owners, b->owners) &&
           bytes_are_equal(a->resize_status, b->resize_status);
}
