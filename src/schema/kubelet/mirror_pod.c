/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/kubelet/mirror_pod.h"

#include "schema/field/field.h"
#include "schema/location.h"
#include "schema/pod/pod_references.h"

#define ANNOTATION "kubernetes.io/config.mirror"

static const struct doc *annotation_of(const struct doc *pod)
{
    return doc_get(GET(pod, Pod.metadata.annotations), bytes_of_string(ANNOTATION));
}

bool mirror_pod_is(const struct doc *pod)
{
    return annotation_of(pod) != NULL;
}

/* The first resources that a pod refers to, or NULL. */
struct references {
    const char *any, *credential;
};

static void note(struct references *references, const char *resource)
{
    const bool is_credential =
        strcmp(resource, "secrets") == 0 || strcmp(resource, "serviceaccounts") == 0;

    references->any = references->any != NULL ? references->any : resource;
    if (references->credential == NULL && is_credential) {
        references->credential = resource;
    }
}

static void on_reference_found(void *data, const struct pod_reference *reference)
{
    note(data, reference->resource);
}

static struct references find_references(const struct doc *pod)
{
    const struct doc *spec = GET(pod, Pod.spec);
    struct references references = {0};

    if (GET_TEXT(spec, PodSpec.serviceAccountName).size > 0) {
        note(&references, "serviceaccounts");
    } else if (GET_COUNT(spec, PodSpec.imagePullSecrets) > 0) {
        note(&references, "secrets");
    } else if (GET_COUNT(spec, PodSpec.resourceClaims) > 0) {
        note(&references, "resourceclaims");
    }
    pod_references_of_volumes(spec, on_reference_found, &references);
    FOR_EACH (container, GET_LIST(spec, PodSpec.containers)) {
        pod_references_of_env(container, on_reference_found, &references);
    }
    FOR_EACH (container, GET_LIST(spec, PodSpec.initContainers)) {
        pod_references_of_env(container, on_reference_found, &references);
    }
    return references;
}

const char *mirror_pod_reference(const struct doc *pod)
{
    return find_references(pod).any;
}

const char *mirror_pod_credential(const struct doc *pod)
{
    return find_references(pod).credential;
}

void mirror_pod_validate(const struct doc *pod, const struct doc *old, struct issues *issues)
{
    const struct doc *now = annotation_of(pod), *before = annotation_of(old);
    const struct location *metadata = PATH_TO(NULL, Object.metadata);
    const struct location *annotations = PATH_TO(metadata, ObjectMeta.annotations);
    struct location at = location_key(annotations, bytes_of_string(ANNOTATION));

    if (old == NULL && now != NULL && GET_TEXT(pod, Pod.spec.nodeName).size == 0) {
        issues_invalid(issues, &at, now, "must set spec.nodeName if mirror pod annotation is set");
    } else if (before != NULL && (now == NULL || !doc_is_equal(before, now))) {
        issues_forbidden(issues, &at, "may not remove or update mirror pod annotation");
    } else if (old != NULL && before == NULL && now != NULL) {
        issues_forbidden(issues, &at, "may not add mirror pod annotation");
    }
}
