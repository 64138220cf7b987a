# SPDX-License-Identifier: Apache-2.0
# The intended differences from kubelet.yaml, which the agent must show. Each change has a regular
# expression for "CASE/STEP FACT", one for a part of the kubelet's value, and its replacement.
# An absent fact has the value "-".
- case: '`NodeExpandVolume` fails with an error that is retried'
  reckon: New pods start with the old size; the kubelet keeps them waiting
  reason: A failed expansion must not become an outage
  changes:
  - ['expand-(internal|unavailable|lost)/second pod pods', Pending, Running]
  - ['expand-(internal|unavailable|lost)/(second pod|expanded) events', 'FailedMount ', '']
  - ['expand-(internal|unavailable|lost)/expanded calls', 'Publish (Expand\(2Gi\))$', '\1']
- case: A PV has `csi.readOnly`, but the pod's volume has no `readOnly`
  reckon: Mounts it read-only and does not expand it; the kubelet ignores the field
  reason: The volume is attached read-only, and its author does not want it changed
  changes:
  - ['read-only-volume/started container', rw, ro]
  - ['read-only-volume/started calls', ' Expand.*', '']
  - ['read-only-volume/started NodeExpandVolume\..*', '.*', '-']
  - ['read-only-volume/started events', ResizeSuccessful, ResizeFailed]
  - ['read-only-volume/started claim', 2Gi, 1Gi NodeResizePending FileSystemResizePending]
- case: A pod is deleted while `NodePublishVolume` hangs
  reckon: The pod stays `Terminating` until the call ends; the kubelet removes it at once
  reason: The call may still mount the volume in the pod's directory
  changes:
  - ['publish-hang/deleting pods', deleted, Terminating]
- case: A pod is deleted while `NodeStageVolume` hangs
  reckon: Unstages the volume when the call ends; the kubelet first publishes and unpublishes it
  reason: No pod needs the mount
  changes:
  - ['stage-hang/deleted calls', 'Publish Unpublish ', '']
- case: '`NodeUnpublishVolume` or `NodeUnstageVolume` returns `NOT_FOUND`, and the path is not mounted'
  reckon: Counts as success; the kubelet retries for ever
  reason: The volume could otherwise never be detached
  changes:
  - ['never-(staged|published)/deleting (in use|attachment|mounts)', '.*', '-']
  - ['never-published/deleting pods', Terminating, deleted]
  - ['never-published/deleting calls', $, ' Unstage']
- case: '`NodeUnpublishVolume` or `NodeUnstageVolume` fails'
  reckon: The pod gets a `FailedKillPod` event, or the Node `FailedUnstage`; the kubelet only logs it
  reason: Users can see why a pod or an attachment stays
  changes: # The events of the Node are not compared.
  - ['unpublish-(not-found|internal|aborted|lost)/(failing|released) events', ^, 'FailedKillPod ']
  - ['unpublish-silent/released events', ^, 'FailedKillPod ']
- case: A volume is not attached after 20 s
  reckon: The pod gets a `FailedMount` event
  reason: It names the attacher's error, or says that no attacher has answered
  changes: [] # facts.py leaves this event out.
- case: A pod fails with `VolumeAttachmentLimitExceeded`
  reckon: The volume leaves `volumesInUse` at once, and its attachment is deleted; the kubelet still lists it
  reason: The pod's replacement needs the volume on another node
  changes:
  - ['attach-limit/failed (in use|attachment)', '.*', '-']
- case: A CSIDriver is replaced by one with `attachRequired` false while an attachment hangs
  reckon: Deletes the VolumeAttachment at once; Kubernetes keeps it while its attach operation waits
  reason: No pod needs the attachment any more
  changes:
  - ['driver-stops-attaching/started attachment', attaching, '-']
