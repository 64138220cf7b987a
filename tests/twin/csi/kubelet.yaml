# SPDX-License-Identifier: Apache-2.0
# What the kubelet does in each step of cases.py. Written by csi_test.py --node kubelet --record.
plain:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
    NodePublishVolume.attributes: '{"color": "red", "csi.storage.k8s.io/ephemeral": "false",
      "csi.storage.k8s.io/pod.name": "plain.1", "csi.storage.k8s.io/pod.namespace": "default",
      "csi.storage.k8s.io/pod.uid": "UID", "csi.storage.k8s.io/serviceAccount.name": "default"}'
    NodePublishVolume.capability: '{"access": {"mode": 1}, "mount": {"fsType": "ext4"}}'
    NodePublishVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/783de160131f051c232676da60e77516296cc46d9f623eb48578001cc8d2737f/globalmount
    NodePublishVolume.target: ROOT/pods/UID/volumes/kubernetes.io~csi/plain/mount
    NodePublishVolume.volume: id-plain
    NodeStageVolume.attributes: '{"color": "red"}'
    NodeStageVolume.capability: '{"access": {"mode": 1}, "mount": {"fsType": "ext4"}}'
    NodeStageVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/783de160131f051c232676da60e77516296cc46d9f623eb48578001cc8d2737f/globalmount
    NodeStageVolume.volume: id-plain
    container: rw
    staging directory: exists
    staging vol_data.driverName: scripted.test
    staging vol_data.volumeHandle: id-plain
    target directory: exists
    target vol_data.attachmentID: csi-5474018bd16b7e0e660171efbeb80fd0b3cb3636188e65f92dfd2937a0f3ec82
    target vol_data.driverName: scripted.test
    target vol_data.nodeName: node1
    target vol_data.specVolID: plain
    target vol_data.volumeHandle: id-plain
    target vol_data.volumeLifecycleMode: Persistent
  expanded:
    pods: Running
    calls: Stage Publish Expand(2Gi)
    mounts: staging target
    in use: 'yes'
    events: FileSystemResizeSuccessful SuccessfulAttachVolume
    claim: 2Gi
    attachment: attached
    NodeExpandVolume.capability: '{"access": {"mode": 1}, "mount": {"fsType": "ext4"}}'
    NodeExpandVolume.path: ROOT/pods/UID/volumes/kubernetes.io~csi/plain/mount
    NodeExpandVolume.range: '{"required": 2147483648}'
    NodeExpandVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/783de160131f051c232676da60e77516296cc46d9f623eb48578001cc8d2737f/globalmount
    NodeExpandVolume.volume: id-plain
    NodePublishVolume.attributes: '{"color": "red", "csi.storage.k8s.io/ephemeral": "false",
      "csi.storage.k8s.io/pod.name": "plain.1", "csi.storage.k8s.io/pod.namespace": "default",
      "csi.storage.k8s.io/pod.uid": "UID", "csi.storage.k8s.io/serviceAccount.name": "default"}'
    NodePublishVolume.capability: '{"access": {"mode": 1}, "mount": {"fsType": "ext4"}}'
    NodePublishVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/783de160131f051c232676da60e77516296cc46d9f623eb48578001cc8d2737f/globalmount
    NodePublishVolume.target: ROOT/pods/UID/volumes/kubernetes.io~csi/plain/mount
    NodePublishVolume.volume: id-plain
    NodeStageVolume.attributes: '{"color": "red"}'
    NodeStageVolume.capability: '{"access": {"mode": 1}, "mount": {"fsType": "ext4"}}'
    NodeStageVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/783de160131f051c232676da60e77516296cc46d9f623eb48578001cc8d2737f/globalmount
    NodeStageVolume.volume: id-plain
    container: rw
    staging directory: exists
    staging vol_data.driverName: scripted.test
    staging vol_data.volumeHandle: id-plain
    target directory: exists
    target vol_data.attachmentID: csi-5474018bd16b7e0e660171efbeb80fd0b3cb3636188e65f92dfd2937a0f3ec82
    target vol_data.driverName: scripted.test
    target vol_data.nodeName: node1
    target vol_data.specVolID: plain
    target vol_data.volumeHandle: id-plain
    target vol_data.volumeLifecycleMode: Persistent
  deleted:
    pods: deleted
    calls: Stage Publish Expand(2Gi) Unpublish Unstage
    events: FileSystemResizeSuccessful SuccessfulAttachVolume
    claim: 2Gi
    NodeExpandVolume.capability: '{"access": {"mode": 1}, "mount": {"fsType": "ext4"}}'
    NodeExpandVolume.path: ROOT/pods/UID/volumes/kubernetes.io~csi/plain/mount
    NodeExpandVolume.range: '{"required": 2147483648}'
    NodeExpandVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/783de160131f051c232676da60e77516296cc46d9f623eb48578001cc8d2737f/globalmount
    NodeExpandVolume.volume: id-plain
    NodePublishVolume.attributes: '{"color": "red", "csi.storage.k8s.io/ephemeral": "false",
      "csi.storage.k8s.io/pod.name": "plain.1", "csi.storage.k8s.io/pod.namespace": "default",
      "csi.storage.k8s.io/pod.uid": "UID", "csi.storage.k8s.io/serviceAccount.name": "default"}'
    NodePublishVolume.capability: '{"access": {"mode": 1}, "mount": {"fsType": "ext4"}}'
    NodePublishVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/783de160131f051c232676da60e77516296cc46d9f623eb48578001cc8d2737f/globalmount
    NodePublishVolume.target: ROOT/pods/UID/volumes/kubernetes.io~csi/plain/mount
    NodePublishVolume.volume: id-plain
    NodeStageVolume.attributes: '{"color": "red"}'
    NodeStageVolume.capability: '{"access": {"mode": 1}, "mount": {"fsType": "ext4"}}'
    NodeStageVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/783de160131f051c232676da60e77516296cc46d9f623eb48578001cc8d2737f/globalmount
    NodeStageVolume.volume: id-plain
    NodeUnpublishVolume.target: ROOT/pods/UID/volumes/kubernetes.io~csi/plain/mount
    NodeUnpublishVolume.volume: id-plain
    NodeUnstageVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/783de160131f051c232676da60e77516296cc46d9f623eb48578001cc8d2737f/globalmount
    NodeUnstageVolume.volume: id-plain
shared:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  second pod:
    pods: Running Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  first deleted:
    pods: deleted Running
    calls: Stage Publish Unpublish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted deleted
    calls: Stage Publish Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
smaller-request:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Running
    calls: Stage Publish Expand(9Gi):OUT_OF_RANGE
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInfeasible FileSystemResizePending NodeResizeError
    attachment: attached
  expanded:
    pods: Running
    calls: Stage Publish Expand(9Gi):OUT_OF_RANGE Expand(2Gi)
    mounts: staging target
    in use: 'yes'
    events: FileSystemResizeSuccessful SuccessfulAttachVolume VolumeResizeFailed
    claim: 2Gi
    attachment: attached
offline-expansion:
  started:
    pods: Running
    calls: Stage Publish Expand(2Gi)
    mounts: staging target
    in use: 'yes'
    events: FileSystemResizeSuccessful SuccessfulAttachVolume
    claim: 2Gi
    attachment: attached
attach-limit:
  failed:
    pods: Failed
    in use: 'yes'
    events: FailedAttachVolume VolumeAttachmentLimitExceeded
    claim: 1Gi
    attachment: attaching
read-only-pod:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: FileSystemResizeFailed SuccessfulAttachVolume
    claim: 1Gi NodeResizePending FileSystemResizePending
    attachment: attached
    NodePublishVolume.attributes: '{"csi.storage.k8s.io/ephemeral": "false", "csi.storage.k8s.io/pod.name":
      "read-only-pod.1", "csi.storage.k8s.io/pod.namespace": "default", "csi.storage.k8s.io/pod.uid":
      "UID", "csi.storage.k8s.io/serviceAccount.name": "default"}'
    NodePublishVolume.capability: '{"access": {"mode": 1}, "mount": {}}'
    NodePublishVolume.readonly: '1'
    NodePublishVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/5d60b50d2b6010c22ebb131d3e454d293b3ad869119609d4f9aae58b23410e20/globalmount
    NodePublishVolume.target: ROOT/pods/UID/volumes/kubernetes.io~csi/read-only-pod/mount
    NodePublishVolume.volume: id-read-only-pod
    NodeStageVolume.capability: '{"access": {"mode": 1}, "mount": {}}'
    NodeStageVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/5d60b50d2b6010c22ebb131d3e454d293b3ad869119609d4f9aae58b23410e20/globalmount
    NodeStageVolume.volume: id-read-only-pod
    container: ro
    staging directory: exists
    staging vol_data.driverName: scripted.test
    staging vol_data.volumeHandle: id-read-only-pod
    target directory: exists
    target vol_data.attachmentID: csi-88f3b89f8882171cca6cdae250a5dc535460d06b6b67c70c28413d0dc4d43f02
    target vol_data.driverName: scripted.test
    target vol_data.nodeName: node1
    target vol_data.specVolID: read-only-pod
    target vol_data.volumeHandle: id-read-only-pod
    target vol_data.volumeLifecycleMode: Persistent
read-only-volume:
  started:
    pods: Running
    calls: Stage Publish Expand(2Gi)
    mounts: staging target
    in use: 'yes'
    events: FileSystemResizeSuccessful SuccessfulAttachVolume
    claim: 2Gi
    attachment: attached
    NodeExpandVolume.capability: '{"access": {"mode": 1}, "mount": {}}'
    NodeExpandVolume.path: ROOT/pods/UID/volumes/kubernetes.io~csi/read-only-volume/mount
    NodeExpandVolume.range: '{"required": 2147483648}'
    NodeExpandVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/e7ffe03a5500e01d2f37026b7332bd123e9eb88d1b53f8538dce5bd5b7956199/globalmount
    NodeExpandVolume.volume: id-read-only-volume
    NodePublishVolume.attributes: '{"csi.storage.k8s.io/ephemeral": "false", "csi.storage.k8s.io/pod.name":
      "read-only-volume.1", "csi.storage.k8s.io/pod.namespace": "default", "csi.storage.k8s.io/pod.uid":
      "UID", "csi.storage.k8s.io/serviceAccount.name": "default"}'
    NodePublishVolume.capability: '{"access": {"mode": 1}, "mount": {}}'
    NodePublishVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/e7ffe03a5500e01d2f37026b7332bd123e9eb88d1b53f8538dce5bd5b7956199/globalmount
    NodePublishVolume.target: ROOT/pods/UID/volumes/kubernetes.io~csi/read-only-volume/mount
    NodePublishVolume.volume: id-read-only-volume
    NodeStageVolume.capability: '{"access": {"mode": 1}, "mount": {}}'
    NodeStageVolume.staging: ROOT/plugins/kubernetes.io/csi/scripted.test/e7ffe03a5500e01d2f37026b7332bd123e9eb88d1b53f8538dce5bd5b7956199/globalmount
    NodeStageVolume.volume: id-read-only-volume
    container: rw
    staging directory: exists
    staging vol_data.driverName: scripted.test
    staging vol_data.volumeHandle: id-read-only-volume
    target directory: exists
    target vol_data.attachmentID: csi-fb8649d0297ae0b8875c8bd9ad7e13f17050b06fc0634128b75d94f5908e8dee
    target vol_data.driverName: scripted.test
    target vol_data.nodeName: node1
    target vol_data.specVolID: read-only-volume
    target vol_data.volumeHandle: id-read-only-volume
    target vol_data.volumeLifecycleMode: Persistent
attach-internal:
  failing:
    pods: Pending
    in use: 'yes'
    events: FailedAttachVolume
    claim: 1Gi
    attachment: attaching
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: FailedAttachVolume SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
attach-hang:
  failing:
    pods: Pending
    in use: 'yes'
    claim: 1Gi
    attachment: attaching
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
never-staged:
  failing:
    pods: Pending
    calls: Stage:UNAVAILABLE
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleting:
    pods: deleted
    calls: Stage:UNAVAILABLE Unstage:NOT_FOUND
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
never-published:
  failing:
    pods: Pending
    calls: Stage Publish:UNAVAILABLE
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleting:
    pods: Terminating
    calls: Stage Publish:UNAVAILABLE Unpublish:NOT_FOUND
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
detach-internal:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: detaching
  detached:
    pods: deleted
    calls: Stage Publish Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
inline:
  other hangs: {}
  started:
    pods: Running
    calls: Publish
    mounts: target
    NodePublishVolume.attributes: '{"csi.storage.k8s.io/ephemeral": "true", "csi.storage.k8s.io/pod.name":
      "inline.1", "csi.storage.k8s.io/pod.namespace": "default", "csi.storage.k8s.io/pod.uid":
      "UID", "csi.storage.k8s.io/serviceAccount.name": "default", "script": "id-inline"}'
    NodePublishVolume.capability: '{"access": {"mode": 1}, "mount": {}}'
    NodePublishVolume.target: ROOT/pods/UID/volumes/kubernetes.io~csi/v/mount
    NodePublishVolume.volume: csi-HASH
    container: rw
    target directory: exists
    target vol_data.attachmentID: csi-HASH
    target vol_data.driverName: scripted.test
    target vol_data.nodeName: node1
    target vol_data.specVolID: v
    target vol_data.volumeHandle: csi-HASH
    target vol_data.volumeLifecycleMode: Ephemeral
  deleted:
    pods: deleted
    calls: Publish Unpublish
    NodePublishVolume.attributes: '{"csi.storage.k8s.io/ephemeral": "true", "csi.storage.k8s.io/pod.name":
      "inline.1", "csi.storage.k8s.io/pod.namespace": "default", "csi.storage.k8s.io/pod.uid":
      "UID", "csi.storage.k8s.io/serviceAccount.name": "default", "script": "id-inline"}'
    NodePublishVolume.capability: '{"access": {"mode": 1}, "mount": {}}'
    NodePublishVolume.target: ROOT/pods/UID/volumes/kubernetes.io~csi/v/mount
    NodePublishVolume.volume: csi-HASH
    NodeUnpublishVolume.target: ROOT/pods/UID/volumes/kubernetes.io~csi/v/mount
    NodeUnpublishVolume.volume: csi-HASH
driver-starts-republishing:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    claim: 1Gi
    NodePublishVolume.capability: '{"access": {"mode": 1}, "mount": {}}'
    NodePublishVolume.staging: ROOT/plugins/kubernetes.io/csi/republish.test/bbd3a435c09dbeddf7223e72917abf7dbcc069a69f777309077e58657b19875f/globalmount
    NodePublishVolume.target: ROOT/pods/UID/volumes/kubernetes.io~csi/driver-starts-republishing/mount
    NodePublishVolume.volume: id-driver-starts-republishing
    NodeStageVolume.capability: '{"access": {"mode": 1}, "mount": {}}'
    NodeStageVolume.staging: ROOT/plugins/kubernetes.io/csi/republish.test/bbd3a435c09dbeddf7223e72917abf7dbcc069a69f777309077e58657b19875f/globalmount
    NodeStageVolume.volume: id-driver-starts-republishing
    container: rw
    staging directory: exists
    staging vol_data.driverName: republish.test
    staging vol_data.volumeHandle: id-driver-starts-republishing
    target directory: exists
    target vol_data.attachmentID: csi-3080c440569f7e39eda1293417f6135b8b825e7a05f565c7d39690e4a6ab4752
    target vol_data.driverName: republish.test
    target vol_data.nodeName: node1
    target vol_data.specVolID: driver-starts-republishing
    target vol_data.volumeHandle: id-driver-starts-republishing
    target vol_data.volumeLifecycleMode: Persistent
  republished:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    claim: 1Gi
    NodePublishVolume.attributes: '{"csi.storage.k8s.io/ephemeral": "false", "csi.storage.k8s.io/pod.name":
      "driver-starts-republishing.1", "csi.storage.k8s.io/pod.namespace": "default", "csi.storage.k8s.io/pod.uid":
      "UID", "csi.storage.k8s.io/serviceAccount.name": "default"}'
    NodePublishVolume.capability: '{"access": {"mode": 1}, "mount": {}}'
    NodePublishVolume.staging: ROOT/plugins/kubernetes.io/csi/republish.test/bbd3a435c09dbeddf7223e72917abf7dbcc069a69f777309077e58657b19875f/globalmount
    NodePublishVolume.target: ROOT/pods/UID/volumes/kubernetes.io~csi/driver-starts-republishing/mount
    NodePublishVolume.volume: id-driver-starts-republishing
    NodeStageVolume.capability: '{"access": {"mode": 1}, "mount": {}}'
    NodeStageVolume.staging: ROOT/plugins/kubernetes.io/csi/republish.test/bbd3a435c09dbeddf7223e72917abf7dbcc069a69f777309077e58657b19875f/globalmount
    NodeStageVolume.volume: id-driver-starts-republishing
    container: rw
    staging directory: exists
    staging vol_data.driverName: republish.test
    staging vol_data.volumeHandle: id-driver-starts-republishing
    target directory: exists
    target vol_data.attachmentID: csi-3080c440569f7e39eda1293417f6135b8b825e7a05f565c7d39690e4a6ab4752
    target vol_data.driverName: republish.test
    target vol_data.nodeName: node1
    target vol_data.specVolID: driver-starts-republishing
    target vol_data.volumeHandle: id-driver-starts-republishing
    target vol_data.volumeLifecycleMode: Persistent
driver-stops-attaching:
  waiting:
    pods: Pending
    in use: 'yes'
    claim: 1Gi
    attachment: attaching
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    claim: 1Gi
    attachment: attaching
stage-cancelled:
  failing:
    pods: Pending
    calls: Stage:CANCELLED
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:CANCELLED Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
stage-deadline-exceeded:
  failing:
    pods: Pending
    calls: Stage:DEADLINE_EXCEEDED
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:DEADLINE_EXCEEDED Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
stage-unavailable:
  failing:
    pods: Pending
    calls: Stage:UNAVAILABLE
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:UNAVAILABLE Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
stage-resource-exhausted:
  failing:
    pods: Pending
    calls: Stage:RESOURCE_EXHAUSTED
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:RESOURCE_EXHAUSTED Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
stage-aborted:
  failing:
    pods: Pending
    calls: Stage:ABORTED
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:ABORTED Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
stage-not-found:
  failing:
    pods: Pending
    calls: Stage:NOT_FOUND
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:NOT_FOUND
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
stage-invalid-argument:
  failing:
    pods: Pending
    calls: Stage:INVALID_ARGUMENT
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:INVALID_ARGUMENT
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
stage-already-exists:
  failing:
    pods: Pending
    calls: Stage:ALREADY_EXISTS
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:ALREADY_EXISTS
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
stage-failed-precondition:
  failing:
    pods: Pending
    calls: Stage:FAILED_PRECONDITION
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:FAILED_PRECONDITION
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
stage-internal:
  failing:
    pods: Pending
    calls: Stage:INTERNAL
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:INTERNAL
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
stage-hang:
  failing:
    pods: Pending
    calls: Stage:hang
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleting:
    pods: deleted
    calls: Stage:hang
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:hang Publish Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
stage-lost:
  failing:
    pods: Pending
    calls: Stage:lost
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:lost Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
stage-recovers-internal:
  failing:
    pods: Pending
    calls: Stage:INTERNAL
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  started:
    pods: Running
    calls: Stage:INTERNAL Stage Publish
    mounts: staging target
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:INTERNAL Stage Publish Unpublish Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
stage-recovers-lost:
  failing:
    pods: Pending
    calls: Stage:lost
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  started:
    pods: Running
    calls: Stage:lost Stage Publish
    mounts: staging target
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:lost Stage Publish Unpublish Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
stage-recovers-silent:
  failing:
    pods: Pending
    calls: Stage:silent
    mounts: staging
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  started:
    pods: Running
    calls: Stage:silent Stage Publish
    mounts: staging target
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage:silent Stage Publish Unpublish Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-cancelled:
  failing:
    pods: Pending
    calls: Stage Publish:CANCELLED
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:CANCELLED Unpublish Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-deadline-exceeded:
  failing:
    pods: Pending
    calls: Stage Publish:DEADLINE_EXCEEDED
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:DEADLINE_EXCEEDED Unpublish Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-unavailable:
  failing:
    pods: Pending
    calls: Stage Publish:UNAVAILABLE
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:UNAVAILABLE Unpublish Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-resource-exhausted:
  failing:
    pods: Pending
    calls: Stage Publish:RESOURCE_EXHAUSTED
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:RESOURCE_EXHAUSTED Unpublish Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-aborted:
  failing:
    pods: Pending
    calls: Stage Publish:ABORTED
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:ABORTED Unpublish Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-not-found:
  failing:
    pods: Pending
    calls: Stage Publish:NOT_FOUND
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:NOT_FOUND Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-invalid-argument:
  failing:
    pods: Pending
    calls: Stage Publish:INVALID_ARGUMENT
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:INVALID_ARGUMENT Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-already-exists:
  failing:
    pods: Pending
    calls: Stage Publish:ALREADY_EXISTS
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:ALREADY_EXISTS Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-failed-precondition:
  failing:
    pods: Pending
    calls: Stage Publish:FAILED_PRECONDITION
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:FAILED_PRECONDITION Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-internal:
  failing:
    pods: Pending
    calls: Stage Publish:INTERNAL
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:INTERNAL Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-hang:
  failing:
    pods: Pending
    calls: Stage Publish:hang
    mounts: staging
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleting:
    pods: deleted
    calls: Stage Publish:hang
    mounts: staging
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:hang Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
publish-lost:
  failing:
    pods: Pending
    calls: Stage Publish:lost
    mounts: staging target
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:lost Unpublish Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-recovers-internal:
  failing:
    pods: Pending
    calls: Stage Publish:INTERNAL
    mounts: staging
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  started:
    pods: Running
    calls: Stage Publish:INTERNAL Publish
    mounts: staging target
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:INTERNAL Publish Unpublish Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-recovers-lost:
  failing:
    pods: Pending
    calls: Stage Publish:lost
    mounts: staging target
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  started:
    pods: Running
    calls: Stage Publish:lost Publish
    mounts: staging target
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:lost Publish Unpublish Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
publish-recovers-silent:
  failing:
    pods: Pending
    calls: Stage Publish:silent
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  started:
    pods: Running
    calls: Stage Publish:silent Publish
    mounts: staging target
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish:silent Publish Unpublish Unstage
    events: FailedMount SuccessfulAttachVolume
    claim: 1Gi
unpublish-not-found:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Terminating
    calls: Stage Publish Unpublish:NOT_FOUND
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  released:
    pods: deleted
    calls: Stage Publish Unpublish:NOT_FOUND Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
unpublish-internal:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Terminating
    calls: Stage Publish Unpublish:INTERNAL
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  released:
    pods: deleted
    calls: Stage Publish Unpublish:INTERNAL Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
unpublish-aborted:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Terminating
    calls: Stage Publish Unpublish:ABORTED
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  released:
    pods: deleted
    calls: Stage Publish Unpublish:ABORTED Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
unpublish-hang:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Terminating
    calls: Stage Publish Unpublish:hang
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  released:
    pods: deleted
    calls: Stage Publish Unpublish:hang Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
unpublish-lost:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Terminating
    calls: Stage Publish Unpublish:lost
    mounts: staging
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  released:
    pods: deleted
    calls: Stage Publish Unpublish:lost Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
unpublish-silent:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Terminating
    calls: Stage Publish Unpublish:silent
    mounts: staging
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  released:
    pods: deleted
    calls: Stage Publish Unpublish:silent Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
unstage-not-found:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:NOT_FOUND
    mounts: staging
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  released:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:NOT_FOUND Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
unstage-internal:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:INTERNAL
    mounts: staging
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  released:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:INTERNAL Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
unstage-aborted:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:ABORTED
    mounts: staging
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  released:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:ABORTED Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
unstage-hang:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:hang
    mounts: staging
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  released:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:hang
    events: SuccessfulAttachVolume
    claim: 1Gi
unstage-lost:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:lost
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  released:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:lost Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
unstage-silent:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:silent
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  released:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:silent Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
reuse-internal:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:INTERNAL
    mounts: staging
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  second pod:
    pods: deleted Running
    calls: Stage Publish Unpublish Unstage:INTERNAL Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted deleted
    calls: Stage Publish Unpublish Unstage:INTERNAL Stage Publish Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
reuse-hang:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:hang
    mounts: staging
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  waiting:
    pods: deleted Pending
    calls: Stage Publish Unpublish Unstage:hang
    mounts: staging
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  second pod:
    pods: deleted Running
    calls: Stage Publish Unpublish Unstage:hang Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted deleted
    calls: Stage Publish Unpublish Unstage:hang Stage Publish Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
reuse-lost:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: deleted
    calls: Stage Publish Unpublish Unstage:lost
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  second pod:
    pods: deleted Running
    calls: Stage Publish Unpublish Unstage:lost Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  deleted:
    pods: deleted deleted
    calls: Stage Publish Unpublish Unstage:lost Stage Publish Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi
expand-invalid-argument:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Running
    calls: Stage Publish Expand(2Gi):INVALID_ARGUMENT
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInfeasible FileSystemResizePending NodeResizeError
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish Expand(2Gi):INVALID_ARGUMENT Unpublish Unstage
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInfeasible FileSystemResizePending NodeResizeError
  second pod:
    pods: deleted Running
    calls: Stage Publish Expand(2Gi):INVALID_ARGUMENT Unpublish Unstage Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInfeasible FileSystemResizePending NodeResizeError
    attachment: attached
expand-out-of-range:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Running
    calls: Stage Publish Expand(2Gi):OUT_OF_RANGE
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInfeasible FileSystemResizePending NodeResizeError
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish Expand(2Gi):OUT_OF_RANGE Unpublish Unstage
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInfeasible FileSystemResizePending NodeResizeError
  second pod:
    pods: deleted Running
    calls: Stage Publish Expand(2Gi):OUT_OF_RANGE Unpublish Unstage Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInfeasible FileSystemResizePending NodeResizeError
    attachment: attached
expand-not-found:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Running
    calls: Stage Publish Expand(2Gi):NOT_FOUND
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInfeasible FileSystemResizePending NodeResizeError
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish Expand(2Gi):NOT_FOUND Unpublish Unstage
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInfeasible FileSystemResizePending NodeResizeError
  second pod:
    pods: deleted Running
    calls: Stage Publish Expand(2Gi):NOT_FOUND Unpublish Unstage Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInfeasible FileSystemResizePending NodeResizeError
    attachment: attached
expand-failed-precondition:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Running
    calls: Stage Publish Expand(2Gi):FAILED_PRECONDITION
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi NodeResizeInProgress FileSystemResizePending NodeResizeError
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish Expand(2Gi):FAILED_PRECONDITION Unpublish Unstage
    events: SuccessfulAttachVolume
    claim: 1Gi NodeResizeInProgress FileSystemResizePending NodeResizeError
  second pod:
    pods: deleted Running
    calls: Stage Publish Expand(2Gi):FAILED_PRECONDITION Unpublish Unstage Stage Publish Expand(2Gi):FAILED_PRECONDITION
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi NodeResizeInProgress FileSystemResizePending NodeResizeError
    attachment: attached
expand-internal:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Running
    calls: Stage Publish Expand(2Gi):INTERNAL
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInProgress FileSystemResizePending NodeResizeError
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish Expand(2Gi):INTERNAL Unpublish Unstage
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInProgress FileSystemResizePending NodeResizeError
  second pod:
    pods: deleted Pending
    calls: Stage Publish Expand(2Gi):INTERNAL Unpublish Unstage Stage Publish Expand(2Gi):INTERNAL
    mounts: staging target
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInProgress FileSystemResizePending NodeResizeError
    attachment: attached
  expanded:
    pods: deleted Running
    calls: Stage Publish Expand(2Gi):INTERNAL Unpublish Unstage Stage Publish Expand(2Gi):INTERNAL
      Publish Expand(2Gi)
    mounts: staging target
    in use: 'yes'
    events: FailedMount FileSystemResizeSuccessful SuccessfulAttachVolume VolumeResizeFailed
    claim: 2Gi
    attachment: attached
expand-unavailable:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Running
    calls: Stage Publish Expand(2Gi):UNAVAILABLE
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInProgress FileSystemResizePending NodeResizeError
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish Expand(2Gi):UNAVAILABLE Unpublish Unstage
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInProgress FileSystemResizePending NodeResizeError
  second pod:
    pods: deleted Pending
    calls: Stage Publish Expand(2Gi):UNAVAILABLE Unpublish Unstage Stage Publish Expand(2Gi):UNAVAILABLE
    mounts: staging target
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInProgress FileSystemResizePending NodeResizeError
    attachment: attached
  expanded:
    pods: deleted Running
    calls: Stage Publish Expand(2Gi):UNAVAILABLE Unpublish Unstage Stage Publish Expand(2Gi):UNAVAILABLE
      Publish Expand(2Gi)
    mounts: staging target
    in use: 'yes'
    events: FailedMount FileSystemResizeSuccessful SuccessfulAttachVolume VolumeResizeFailed
    claim: 2Gi
    attachment: attached
expand-hang:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Running
    calls: Stage Publish Expand(2Gi):hang
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi NodeResizeInProgress FileSystemResizePending
    attachment: attached
  expanded:
    pods: Running
    calls: Stage Publish Expand(2Gi):hang
    mounts: staging target
    in use: 'yes'
    events: FileSystemResizeSuccessful SuccessfulAttachVolume
    claim: 2Gi
    attachment: attached
expand-lost:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Running
    calls: Stage Publish Expand(2Gi):lost
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInProgress FileSystemResizePending NodeResizeError
    attachment: attached
  deleted:
    pods: deleted
    calls: Stage Publish Expand(2Gi):lost Unpublish Unstage
    events: SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInProgress FileSystemResizePending NodeResizeError
  second pod:
    pods: deleted Pending
    calls: Stage Publish Expand(2Gi):lost Unpublish Unstage Stage Publish Expand(2Gi):lost
    mounts: staging target
    in use: 'yes'
    events: FailedMount SuccessfulAttachVolume VolumeResizeFailed
    claim: 1Gi NodeResizeInProgress FileSystemResizePending NodeResizeError
    attachment: attached
  expanded:
    pods: deleted Running
    calls: Stage Publish Expand(2Gi):lost Unpublish Unstage Stage Publish Expand(2Gi):lost Publish
      Expand(2Gi)
    mounts: staging target
    in use: 'yes'
    events: FailedMount FileSystemResizeSuccessful SuccessfulAttachVolume VolumeResizeFailed
    claim: 2Gi
    attachment: attached
expand-silent:
  started:
    pods: Running
    calls: Stage Publish
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi
    attachment: attached
  failing:
    pods: Running
    calls: Stage Publish Expand(2Gi):silent
    mounts: staging target
    in use: 'yes'
    events: SuccessfulAttachVolume
    claim: 1Gi NodeResizeInProgress FileSystemResizePending
    attachment: attached
  expanded:
    pods: Running
    calls: Stage Publish Expand(2Gi):silent Expand(2Gi)
    mounts: staging target
    in use: 'yes'
    events: FileSystemResizeSuccessful SuccessfulAttachVolume VolumeResizeFailed
    claim: 2Gi
    attachment: attached
inline-internal:
  failing:
    pods: Pending
    calls: Publish:INTERNAL
    events: FailedMount
  deleted:
    pods: deleted
    calls: Publish:INTERNAL
    events: FailedMount
inline-lost:
  failing:
    pods: Pending
    calls: Publish:lost
    mounts: target
    events: FailedMount
  deleted:
    pods: deleted
    calls: Publish:lost Unpublish
    events: FailedMount
