/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/kubelet/mirror_pod.h"

#include "schema/field/field.h"
#include "schema/location.h"

#define ANNOTATION "kubernetes.io/config.mirror"

static const struct doc *annotation_of(const struct doc *pod)
{
    return doc_get(GET(pod, Pod.metadata.annotations), bytes_of_string(ANNOTATION));
}

bool mirror_pod_is(const struct doc *pod)
{
    return annotation_of(pod) != NULL;
}

/* Return the first API resource, such as "secrets", that one of `items` refers to, or NULL. `items`
 * are volumes, the sources of a projected volume, or a container's env or envFrom. */
static const char *reference_in(const struct doc *items, bool only_credentials)
{
    static const struct {
        const char *path, *resource;
    } references[] = {{"secret", "secrets"}, {"secretRef", "secrets"},
        {"valueFrom.secretKeyRef", "secrets"}, {"configMap", "configmaps"},
        {"configMapRef", "configmaps"}, {"valueFrom.configMapKeyRef", "configmaps"},
        {"serviceAccountToken", "serviceaccounts"}, {"clusterTrustBundle", "clustertrustbundles"},
        {"podCertificate", "podcertificates"}, {"persistentVolumeClaim", "persistentvolumeclaims"},
        {"ephemeral", "persistentvolumeclaims"}, {"csi.nodePublishSecretRef", "secrets"},
        {"csi", "csidrivers"}, {"glusterfs", "endpoints"}, {"azureFile", "secrets"},
        {"cephfs.secretRef", "secrets"}, {"cinder.secretRef", "secrets"},
        {"flexVolume.secretRef", "secrets"}, {"iscsi.secretRef", "secrets"},
        {"rbd.secretRef", "secrets"}, {"scaleIO.secretRef", "secrets"},
        {"storageos.secretRef", "secrets"}};

    FOR_EACH (item, items) {
        for (size_t k = 0; k < sizeof references / sizeof references[0]; k++) {
            const char *resource = references[k].resource;

            if (tree_at(item, references[k].path) != NULL &&
                (!only_credentials || strcmp(resource, "secrets") == 0 ||
                    strcmp(resource, "serviceaccounts") == 0)) {
                return resource;
            }
        }
    }
    return NULL;
}

static const char *find_reference(const struct doc *pod, bool only_credentials)
{
    static const char *const lists[][2] = {{"volumes", "projected.sources"}, {"containers", "env"},
        {"containers", "envFrom"}, {"initContainers", "env"}, {"initContainers", "envFrom"}};
    const struct doc *spec = GET(pod, Pod.spec);
    const char *found = reference_in(GET(spec, PodSpec.volumes), only_credentials);

    if (GET_TEXT(spec, PodSpec.serviceAccountName).size > 0) {
        return "serviceaccounts";
    }
    if (GET_COUNT(spec, PodSpec.imagePullSecrets) > 0) {
        return "secrets";
    }
    if (!only_credentials && GET_COUNT(spec, PodSpec.resourceClaims) > 0) {
        return "resourceclaims";
    }
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        const struct doc *list = tree_at(spec, lists[i][0]);

        for (uint32_t k = 0; found == NULL && k < tree_count(list); k++) {
            found = reference_in(tree_at(&list->elements[k], lists[i][1]), only_credentials);
        }
    }
    return found;
}

const char *mirror_pod_reference(const struct doc *pod)
{
    return find_reference(pod, false);
}

const char *mirror_pod_credential(const struct doc *pod)
{
    return find_reference(pod, true);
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
