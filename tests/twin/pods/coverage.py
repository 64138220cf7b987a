# SPDX-License-Identifier: Apache-2.0
"""Which fields of the pod schema the generated pods set."""

import json
import re

POD_SPEC = "io.k8s.api.core.v1.PodSpec"
# The fields that no generated pod sets, by reason. Their children need no entry.
LEFT_OUT = {
    "only the scheduler reads them": """
        PodSpec.schedulerName PodSpec.schedulingGates PodSpec.schedulingGroup
        PodSpec.topologySpreadConstraints Affinity.podAffinity Affinity.podAntiAffinity
        NodeAffinity.preferredDuringSchedulingIgnoredDuringExecution""",
    "the test sets them itself": """
        PodSpec.nodeName PodSpec.ephemeralContainers EphemeralVolumeSource.volumeClaimTemplate""",
    "they need a driver, a device, a server or a loaded profile": """
        PodSpec.resourceClaims ResourceRequirements.claims Container.volumeDevices Volume.csi
        Volume.nfs Probe.grpc AppArmorProfile.localhostProfile""",
    "the peer's versions lack them, or have them off": """
        Volume.image Lifecycle.stopSignal VolumeProjection.clusterTrustBundle
        VolumeProjection.podCertificate""",
    "the agent does not support them": """
        Volume.iscsi Volume.fc Volume.flexVolume Volume.gitRepo Volume.cephfs Volume.rbd
        Volume.glusterfs Volume.cinder Volume.flocker Volume.gcePersistentDisk
        Volume.awsElasticBlockStore Volume.azureDisk Volume.azureFile Volume.vsphereVolume
        Volume.photonPersistentDisk Volume.portworxVolume Volume.quobyte Volume.scaleIO
        Volume.storageos"""}


def fields(schemas, specs):
    """Return all fields that are not left out, and those that the specs set, as TYPE.FIELD."""
    left_out, known, used = " ".join(LEFT_OUT.values()).split(), set(), set()

    def visit(kind, values):
        for key, schema in schemas[kind].get("properties", {}).items():
            name = "%s.%s" % (kind.rpartition(".")[2], key)
            if name in left_out:
                continue
            children = [one[key] for one in values if key in one]
            known.add(name)
            if children:
                used.add(name)
            if schema.get("type") == "array":
                children = sum(children, [])
            if child := re.search(r'#/components/schemas/([^"]+)', json.dumps(schema)):
                visit(child[1], children)

    visit(POD_SPEC, specs)
    return known, used
