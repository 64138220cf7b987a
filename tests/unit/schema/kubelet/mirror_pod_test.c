/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/kubelet/mirror_pod.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "support/case_text.h"
#include "support/kubelet_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define NODE "Impersonate-User: system:node:n1\r\nImpersonate-Group: system:nodes\r\n"
#define MERGE "Content-Type: application/merge-patch+json\r\n"
#define PODS "/api/v1/namespaces/default/pods"
#define MIRROR "kubernetes.io/config.mirror"

static const struct doc *create(struct kubelet_rig *rig, unsigned code, const char *annotation,
    const char *owner, const char *spec)
{
    const struct doc *node = kubelet_rig_ask(rig, 200, "GET", "/api/v1/nodes/n1", "", "");
    char body[1024];

    snprintf(body, sizeof body,
        "{metadata: {name: m, annotations: {%s: a}, ownerReferences: [{apiVersion: v1, "
        "kind: %s, name: n1, uid: '%.*s', controller: true}]}, spec: {containers: [{name: c, "
        "image: i}], %s}}",
        annotation, owner, TEXT_OF(doc_bytes(tree_at(node, "metadata.uid"))), spec);
    return kubelet_rig_ask(rig, code, "POST", PODS, NODE, body);
}

TEST(a_node_creates_only_its_own_mirror_pods_without_references)
{
    static const char *const refused[] = {"nodeName: n2",
        "nodeName: n1, serviceAccountName: default", "nodeName: n1, serviceAccount: default",
        "nodeName: n1, imagePullSecrets: [{name: s}]",
        "nodeName: n1, volumes: [{name: v, secret: {secretName: s}}]",
        "nodeName: n1, volumes: [{name: v, persistentVolumeClaim: {claimName: s}}]",
        "nodeName: n1, volumes: [{name: v, projected: {sources: [{configMap: {name: s}}]}}]",
        "nodeName: n1, initContainers: [{name: d, image: i, envFrom: [{secretRef: {name: s}}]}]"};
    AUTO(kubelet_rig_deinit) struct kubelet_rig rig = {0};

    kubelet_rig_init(&rig);
    kubelet_rig_add_node(&rig, 1);
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        create(&rig, 403, MIRROR, "Node", refused[i]);
    }
    create(&rig, 403, MIRROR, "Node",
        "nodeName: n1, volumes: [{name: u}, {name: v, projected: {sources: [{secret: {name: "
        "s}}]}}]");
    create(&rig, 403, "other", "Node", "nodeName: n1");
    create(&rig, 403, MIRROR, "ReplicationController", "nodeName: n1");
    create(&rig, 422, MIRROR, "Node", "nodeName: ''");
    assert_null(tree_at(create(&rig, 201, MIRROR, "Node", "nodeName: n1"), "spec.volumes"));
    kubelet_rig_ask(&rig, 200, "DELETE", PODS "/m", NODE, "");
}

TEST(a_mirror_pod_gives_its_node_no_access)
{
    AUTO(kubelet_rig_deinit) struct kubelet_rig rig = {0};

    kubelet_rig_init(&rig);
    kubelet_rig_add_node(&rig, 1);
    create(&rig, 201, MIRROR, "Node", "nodeName: n1, nodeSelector: {secretName: s}");
    kubelet_rig_ask(&rig, 422, "PATCH", PODS "/m", MERGE, "{metadata: {annotations: null}}");
    kubelet_rig_ask(
        &rig, 422, "PATCH", PODS "/m", MERGE, "{metadata: {annotations: {" MIRROR ": b}}}");
    kubelet_rig_ask(
        &rig, 422, "PATCH", PODS "/p", MERGE, "{metadata: {annotations: {" MIRROR ": a}}}");
    kubelet_rig_ask(
        &rig, 422, "PATCH", PODS "/m/status", NODE MERGE, "{metadata: {annotations: null}}");
    kubelet_rig_ask(
        &rig, 403, "PATCH", PODS "/m/status", NODE MERGE, "{metadata: {labels: {a: b}}}");
    kubelet_rig_ask(&rig, 200, "PATCH", PODS "/m", MERGE, "{metadata: {labels: {a: b}}}");
    kubelet_rig_ask(&rig, 403, "GET", "/api/v1/namespaces/default/secrets/s", NODE, "");
}

#define VOLUME(source) "volumes: [{emptyDir: {}}, {" source "}]"
#define PROJECTED(source) VOLUME("projected: {sources: [{downwardAPI: {}}, {" source ": {}}]}")
#define CONTAINER(list, member) list ": [{name: first}, {" member "}]"

TEST(each_kind_of_reference_is_found_and_only_secrets_and_tokens_are_credentials)
{
    static const char *const rows[][2] = {{VOLUME("secret: {}"), "secrets"},
        {VOLUME("configMap: {}"), "configmaps"},
        {VOLUME("persistentVolumeClaim: {}"), "persistentvolumeclaims"},
        {VOLUME("ephemeral: {}"), "persistentvolumeclaims"}, {VOLUME("csi: {}"), "csidrivers"},
        {VOLUME("csi: {nodePublishSecretRef: {}}"), "secrets"},
        {VOLUME("glusterfs: {}"), "endpoints"}, {VOLUME("azureFile: {}"), "secrets"},
        {VOLUME("cephfs: {secretRef: {}}"), "secrets"},
        {VOLUME("cinder: {secretRef: {}}"), "secrets"},
        {VOLUME("flexVolume: {secretRef: {}}"), "secrets"},
        {VOLUME("iscsi: {secretRef: {}}"), "secrets"}, {VOLUME("rbd: {secretRef: {}}"), "secrets"},
        {VOLUME("scaleIO: {secretRef: {}}"), "secrets"},
        {VOLUME("storageos: {secretRef: {}}"), "secrets"},
        {PROJECTED("serviceAccountToken"), "serviceaccounts"},
        {PROJECTED("clusterTrustBundle"), "clustertrustbundles"},
        {PROJECTED("podCertificate"), "podcertificates"},
        {CONTAINER("containers", "env: [{valueFrom: {secretKeyRef: {}}}]"), "secrets"},
        {CONTAINER("containers", "envFrom: [{configMapRef: {}}]"), "configmaps"},
        {CONTAINER("initContainers", "env: [{valueFrom: {configMapKeyRef: {}}}]"), "configmaps"},
        {CONTAINER("initContainers", "envFrom: [{secretRef: {}}]"), "secrets"},
        {"resourceClaims: [{name: gpu}]", "resourceclaims"}};

    FOR_ROWS (rows) {
        const struct doc *pod = yaml_doc("{spec: {%s}}", rows[row][0]);
        const char *expected = rows[row][1], *found = mirror_pod_reference(pod);

        ASSERT_ROW(found != NULL && strcmp(found, expected) == 0);
        ASSERT_ROW((mirror_pod_credential(pod) != NULL) ==
                   (strcmp(expected, "secrets") == 0 || strcmp(expected, "serviceaccounts") == 0));
    }
}
