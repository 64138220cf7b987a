# SPDX-License-Identifier: Apache-2.0
apiVersion: v1
kind: ConfigMap
metadata:
  name: a
  labels: {app: a}
  annotations: {note: a}
  finalizers: [example.com/a]
data: {a: b}
binaryData: {other: Yg==}
immutable: true
---
apiVersion: v1
kind: Secret
metadata: {name: a}
type: kubernetes.io/basic-auth
data: {username: Yg==}
stringData: {password: a}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: a}
secrets: [{name: a, namespace: b}]
imagePullSecrets: [{name: a}]
---
apiVersion: v1
kind: Namespace
metadata: {name: a, labels: {pod-security.kubernetes.io/warn: baseline}}
spec: {finalizers: [example.com/a]}
status: {phase: Active, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Node
metadata: {name: a, annotations: {node.alpha.kubernetes.io/ttl: "0"}}
spec:
  podCIDR: 10.244.200.0/24
  podCIDRs: [10.244.200.0/24, "2001:db8::/64"]
  providerID: a
  # Only reckon runs a node controller in this test, so these are taints that it leaves unchanged.
  taints:
  - {key: a, value: a, effect: PreferNoSchedule}
  - {key: node.kubernetes.io/not-ready, effect: NoSchedule}
  - {key: a, effect: NoExecute, timeAdded: "2020-01-01T00:00:00Z"}
status:
  capacity: {cpu: "2", pods: "10"}
  allocatable: {cpu: "1", example.com/gpu: "1"}
  conditions: [{type: Ready, status: "True"}]
  addresses: [{type: InternalIP, address: 192.0.2.1}]
  daemonEndpoints: {kubeletEndpoint: {Port: 10250}}
  nodeInfo: {swap: {capacity: 1}}
  images: [{names: [a]}]
  volumesAttached: [{name: a, devicePath: /a}]
  runtimeHandlers: [{name: a, features: {userNamespaces: true}}]
  features: {supplementalGroupsPolicy: true}
  config: {active: {configMap: {namespace: a, name: a, uid: a, resourceVersion: "1", kubeletConfigKey: a}}}
---
apiVersion: v1
kind: Event
metadata: {name: a}
involvedObject: {kind: Pod, name: a, namespace: twin}
source: {component: a}
series: {count: 2}
reason: Started
---
apiVersion: events.k8s.io/v1
kind: Event
metadata: {name: new}
eventTime: "2020-01-01T00:00:00.000000Z"
series: {count: 2, lastObservedTime: "2020-01-01T00:00:01.000000Z"}
reportingController: example.com/a
reportingInstance: a
action: Start
reason: Started
note: a
type: Normal
regarding: {kind: Pod, name: a, namespace: twin}
---
apiVersion: v1
kind: LimitRange
metadata: {name: a}
spec:
  limits:
  - {type: Container, min: {cpu: 100m}, max: {cpu: "2"}, default: {cpu: "1"}, defaultRequest: {cpu: 500m}, maxLimitRequestRatio: {cpu: "4"}}
  - {type: PersistentVolumeClaim, min: {storage: 1Gi}}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: a}
spec:
  hard: {pods: "10", requests.cpu: "2"}
  scopes: [Terminating]
  scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, values: [a]}]}
status: {hard: {pods: "10"}, used: {pods: "1"}}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  name: a
  ownerReferences: [{apiVersion: v1, kind: Namespace, name: twin, uid: a, controller: true}]
  finalizers: [example.com/a]
spec: {holderIdentity: a, leaseDurationSeconds: 15, leaseTransitions: 1, renewTime: "2020-01-01T00:00:00.000000Z"}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: a}
value: 10
preemptionPolicy: Never
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: {name: a}
handler: a
overhead: {podFixed: {cpu: 10m}}
scheduling: {nodeSelector: {a: b}, tolerations: [{key: a, operator: Exists, effect: NoSchedule}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: a}
rules: [{apiGroups: [""], resources: [pods], resourceNames: [a], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: a}
rules: [{nonResourceURLs: [/a], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: aggregated}
aggregationRule: {clusterRoleSelectors: [{matchLabels: {a: b}}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: a}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: a}
subjects: [{kind: User, name: a, apiGroup: rbac.authorization.k8s.io}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: a}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: a}
subjects: [{kind: ServiceAccount, name: a, namespace: twin}]
---
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata: {name: a}
spec:
  request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIS01IRUNBUUF3RHpFTk1Bc0dBMVVFQXd3RWRIZHBiakJaTUJNR0J5cUdTTTQ5QWdFR0NDcUdTTTQ5QXdFSApBMElBQk04UHMxNDNpeVM2UjduMDNRd3Z5L1R3czg5UjJSZVNaT0JBYWNSNHJQUWVNVmhyL1ZDWFN5dXdNVXIrCmlqeDJrZmJZTnNsL2ZXT2ZoL21scEJuNzhIaWdBREFLQmdncWhrak9QUVFEQWdOSkFEQkdBaUVBcmhMZ2tpMkYKYmFnWUlyTi9SekNtTThjaWVYNXFxTEhmNkExMWZUZHZGd2tDSVFDSnVsbTdCZ0Ezdjc4QTh6TnE2UWxrWnhPVwpWREhkMGpsN2JJUHI4R1VVMkE9PQotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K
  signerName: example.com/a
  usages: [client auth]
  expirationSeconds: 600
status:
  certificate: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJjekNDQVJtZ0F3SUJBZ0lVUGV2MjFLaExWVjhVVW56d1lhRWpMaWRJR0Znd0NnWUlLb1pJemowRUF3SXcKRHpFTk1Bc0dBMVVFQXd3RWRIZHBiakFlRncweU5qRXlNall4TVRFM01USmFGdzB5TnpBeE1qVXhNVEUzTVRKYQpNQTh4RFRBTEJnTlZCQU1NQkhSM2FXNHdXVEFUQmdjcWhrak9QUUlCQmdncWhrak9QUU1CQndOQ0FBVHFTcTVnCmxqd1VGNDREeW44NjFZbnFpb2RoQk1aYXdHdndqTVUxdS96U1FwR3NVZkRIOXVpQlBMdzVvcTVYek9rUGlTc0IKYmhDaXV5Nk4yd2ExT2FKYW8xTXdVVEFkQmdOVkhRNEVGZ1FVSXYrL0tJNlRydFpQWXB4V0k5SGNkWmErVmlFdwpId1lEVlIwakJCZ3dGb0FVSXYrL0tJNlRydFpQWXB4V0k5SGNkWmErVmlFd0R3WURWUjBUQVFIL0JBVXdBd0VCCi96QUtCZ2dxaGtqT1BRUURBZ05JQURCRkFpRUF5TmQ2VHcwVmc2anVxQmpnZE1NbmJId1I3L05ONVhSOFJhamoKR0FNNTFHWUNJSDlwOHZNQWIydFUwbnBlTVorYi83MGFaZmx5UVU3cHpydmZacUJyZ3Y1OQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
  conditions: [{type: Failed, status: "True"}]
---
apiVersion: authentication.k8s.io/v1
kind: TokenReview
metadata: {name: a}
spec: {token: a, audiences: [a]}
---
apiVersion: authorization.k8s.io/v1
kind: SubjectAccessReview
metadata: {}
spec:
  user: a
  groups: [a]
  extra: {a: [b]}
  resourceAttributes:
    verb: get
    resource: pods
    fieldSelector: {requirements: [{key: a, operator: In, values: [b]}]}
    labelSelector: {rawSelector: a=b}
---
apiVersion: authorization.k8s.io/v1
kind: LocalSubjectAccessReview
metadata: {}
spec: {user: a, resourceAttributes: {namespace: twin, verb: get, resource: pods}}
---
apiVersion: authorization.k8s.io/v1
kind: SelfSubjectAccessReview
metadata: {}
spec: {nonResourceAttributes: {verb: get, path: /a}}
---
apiVersion: authorization.k8s.io/v1
kind: SelfSubjectRulesReview
metadata: {}
spec: {namespace: twin}
---
apiVersion: authentication.k8s.io/v1
kind: SelfSubjectReview
metadata: {}
---
apiVersion: v1
kind: Binding
metadata: {name: absent}
target: {kind: Node, name: a}
