/* SPDX-License-Identifier: Apache-2.0 */
#include "unit/api/access_rig.h"

static void create(const char *name, const char *metric, unsigned code)
{
    request(ADMIN, "POST", "/apis/autoscaling/v1/namespaces/shop/horizontalpodautoscalers",
        FORMAT("{metadata: {name: %s, annotations: {autoscaling.alpha.kubernetes.io/metrics: "
               "'[%s]'}}, spec: {maxReplicas: 2, "
               "scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: a}}}",
            name, metric),
        code);
}

#define EXTERNAL(name, value)                                                                      \
    "{\"type\":\"External\",\"external\":{\"metricName\":\"" name "\",\"targetValue\":\"" value    \
    "\"}}"

/* The codes are those of kube-apiserver 1.34. */
ACCESS_TEST(the_metrics_in_the_annotations_of_v1_are_validated)
{
    create("a", EXTERNAL("../other/orders", "1"), 422);
    create("a", EXTERNAL("orders", "0"), 422);
    create("a", "{\"type\":\"External\"}", 422);
    create("a", EXTERNAL("orders", "1"), 201);
    create("b", "", 201);
}
