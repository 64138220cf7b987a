/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Iterates over the pods of a namespace that a label selector matches.
 *
 * Owner    the caller's storage; pods belong to the view. The selector must outlive the walk.
 * Thread   any: pure functions.
 * Promise  only the pods with the selector's rarest label are read. The namespace is scanned if the
 *          selector requires no indexed label to have one value.
 */
#ifndef CONTROLLERS_LOOKUP_SELECTED_PODS_H
#define CONTROLLERS_LOOKUP_SELECTED_PODS_H

#include "schema/label_selector.h"
#include "state/view.h"

struct selected_pods {
    const struct view *view;
    struct bytes namespace;
    const struct label_selector *selector;
    struct index_walk found; /* If `is_indexed`. */
    struct view_list all;    /* Otherwise. */
    bool is_indexed;
    bool has_rest; /* Pods with too many labels to index are still to be visited. */
};

void selected_pods_init(struct selected_pods *pods, const struct view *view, struct bytes namespace,
    const struct label_selector *selector);

/* NULL at the end. */
const struct object *selected_pods_next(struct selected_pods *pods);

/* Whether the LabelSelector in spec.selector of `owner` matches the pod, or cannot be read. */
bool selected_pods_may_have(const struct object *owner, const struct object *pod);

#endif
