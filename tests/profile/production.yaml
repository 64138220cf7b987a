# SPDX-License-Identifier: Apache-2.0
# The production profile: the settings of a real cluster, with so much room that a correct cluster
# behaves as it does without them.
#
# The label profile.reckon.test/part names a document's part. Each part works without the others.
# Namespaced objects are created in every namespace under test.

# A quota counts only once its controller has written the status. Wait for that.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: production
  labels:
    profile.reckon.test/part: quota
spec:
  hard:
    pods: "100000"
    services: "100000"
    services.nodeports: "100000"
    configmaps: "100000"
    secrets: "100000"
    persistentvolumeclaims: "100000"
    requests.storage: 1Pi
    count/deployments.apps: "100000"
    count/replicasets.apps: "100000"
    count/jobs.batch: "100000"
---
apiVersion: v1
kind: LimitRange
metadata:
  name: production
  labels:
    profile.reckon.test/part: limits
spec:
  limits:
  - type: Container
    defaultRequest:
      cpu: 1m
      memory: 1Mi
  - type: PersistentVolumeClaim
    max:
      storage: 100Ti
---
# This quota refuses pods without requests, so it belongs to the part that has the defaults.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: production-compute
  labels:
    profile.reckon.test/part: limits
spec:
  hard:
    requests.cpu: "1000000"
    requests.memory: 1Ei
---
# Every namespace under test gets these labels.
apiVersion: v1
kind: Namespace
metadata:
  name: default
  labels:
    profile.reckon.test/part: pod-security
    pod-security.kubernetes.io/enforce: baseline
    pod-security.kubernetes.io/audit: restricted
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: production-default-deny
  labels:
    profile.reckon.test/part: network-policies
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
---
# Pods are allowed by selector, not by address, so each node must know all pods. A pod with the
# label profile.reckon.test/isolated is left to the default and to the policies of its test.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: production-allow
  labels:
    profile.reckon.test/part: network-policies
spec:
  podSelector:
    matchExpressions:
    - key: profile.reckon.test/isolated
      operator: DoesNotExist
  policyTypes: [Ingress, Egress]
  ingress:
  - from:
    - namespaceSelector: {}
    - ipBlock:
        cidr: 0.0.0.0/0
        except: [10.244.0.0/16]
    - ipBlock:
        cidr: "::/0"
        except: ["fd00:10:244::/48"]
    # The two nodes of `reckon up` have no IPv6 default route, so they reach Services from these.
    - ipBlock:
        cidr: "fd00:10:244::1/128"
    - ipBlock:
        cidr: "fd00:10:244:1::1/128"
  egress:
  - to:
    - namespaceSelector: {}
    - ipBlock:
        cidr: 0.0.0.0/0
        except: [10.244.0.0/16]
    - ipBlock:
        cidr: "::/0"
        except: ["fd00:10:244::/48"]
---
# As in Kubernetes, a pod with two budgets cannot be evicted. A test that evicts the pods of its own
# budget must leave this part out.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: production
  labels:
    profile.reckon.test/part: budgets
spec:
  selector: {}
  minAvailable: 0
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: production
  labels:
    profile.reckon.test/part: admission-policy
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      operations: [CREATE, UPDATE]
      resources: [pods, services, configmaps, secrets, persistentvolumeclaims]
    - apiGroups: [apps, batch]
      apiVersions: [v1]
      operations: [CREATE, UPDATE]
      resources: [deployments, replicasets, statefulsets, daemonsets, jobs, cronjobs]
  validations:
  - expression: "!('profile.reckon.test/refused' in object.metadata.?labels.orValue({}))"
    message: the label profile.reckon.test/refused is not allowed
  - expression: >-
      object.kind != 'Pod' ||
      object.spec.containers.all(c, !c.image.startsWith('untrusted.example/'))
    message: images from untrusted.example are not allowed
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: production
  labels:
    profile.reckon.test/part: admission-policy
spec:
  policyName: production
  validationActions: [Deny]
---
# The test runs the webhook, and replaces clientConfig. The webhook allows every request, and sets
# the annotation profile.reckon.test/webhook to "called".
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: production
  labels:
    profile.reckon.test/part: webhook
webhooks:
- name: annotate.profile.reckon.test
  clientConfig:
    url: https://127.0.0.1:8443/annotate
  rules:
  - apiGroups: [""]
    apiVersions: [v1]
    operations: [CREATE]
    resources: [pods]
  - apiGroups: [apps]
    apiVersions: [v1]
    operations: [CREATE, UPDATE]
    resources: [deployments]
  failurePolicy: Fail
  sideEffects: None
  admissionReviewVersions: [v1]
  timeoutSeconds: 30
