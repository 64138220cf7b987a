/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_write_impl.h"

#include "base/text.h"
#include "base/trace.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/pod/pod_security.h"
#include "writer/admission/admission_pod.h"

/* The Pod being written, or a workload's pod template; NULL for other kinds. */
static const struct doc *find_pod(const struct exchange *exchange)
{
    static const field_id paths[] = {
        FIELD(Workload.spec.template), FIELD(CronJob.spec.jobTemplate.spec.template)};

    if (exchange->route.kind->builtin == KIND_POD) {
        return &exchange->doc;
    }
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        const struct doc *template = field_get(&exchange->doc, paths[i]);
        if (HAS(template, PodTemplateSpec.spec.containers)) {
            return template;
        }
    }
    return NULL;
}

void exchange_advise_security(struct exchange *exchange)
{
    const struct doc *pod = exchange->route.namespace.size == 0 ? NULL : find_pod(exchange);
    struct doc *annotations = &exchange->admission.annotations;
    struct pod_security security;
    const struct admission_pod admission = {.view = exchange->view,
        .namespace = exchange->route.namespace,
        .user = exchange->actor.user};
    struct bytes text;
    struct tree tree = {.arena = &exchange->arena};

    if (pod == NULL || exchange->view == NULL) {
        return;
    }
    security = admission_pod_security(&tree, &admission, pod, POD_SECURITY_WARN);
    text = pod_security_evaluate(&tree, &security, pod);
    if (text.size > 0) {
        exchange_warn(exchange, text_format(&exchange->arena, "would violate %.*s", TEXT_OF(text)));
    }
    security = admission_pod_security(&tree, &admission, pod, POD_SECURITY_AUDIT);
    text = pod_security_evaluate(&tree, &security, pod);
    if (text.size > 0) {
        *annotations = annotations->type == DOC_OBJECT ? *annotations : doc_object();
        tree_set(&tree, annotations, "pod-security.kubernetes.io/audit-violations",
            tree_format(&tree, "would violate %.*s", TEXT_OF(text)));
        trace(TRACE_WARNING, "audit", "%.*s %.*s/%.*s by %.*s would violate %.*s",
            TEXT_OF(failure_resource(&exchange->arena, exchange->route.kind)),
            TEXT_OF(exchange->route.namespace),
            TEXT_OF(GET_TEXT(&exchange->doc, Object.metadata.name)), TEXT_OF(exchange->actor.user),
            TEXT_OF(text));
    }
}
