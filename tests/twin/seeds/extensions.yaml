# SPDX-License-Identifier: Apache-2.0
apiVersion: example.com/v1
kind: Widget
metadata: {name: a, labels: {app: a}}
spec:
  color: red
  size: 2
  ratio: 1.5
  id: a
  note: ab
  port: web
  tags: [a]
  limits: {a: 1}
  free: {a: [b]}
  parts: [{name: a, count: 1}, {name: other}]
status: {size: 1, phase: Up}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: gadgets.example.org}
spec:
  group: example.org
  scope: Cluster
  names: {plural: gadgets, singular: gadget, kind: Gadget, listKind: GadgetList, shortNames: [gd], categories: [all]}
  conversion:
    strategy: Webhook
    webhook: {conversionReviewVersions: [v1], clientConfig: {service: {namespace: twin, name: absent, path: /a}}}
  versions:
  - name: v1
    served: true
    storage: true
    additionalPrinterColumns: [{name: Text, type: string, jsonPath: .text}]
    selectableFields: [{jsonPath: .text}]
    subresources: {status: {}, scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size}}
    schema:
      openAPIV3Schema:
        type: object
        externalDocs: {description: a}
        properties:
          text: {type: string, maxLength: 10, default: a, x-kubernetes-validations: [{rule: "self != ''", message: a}]}
status:
  storedVersions: [v1]
  acceptedNames: {plural: gadgets, kind: Gadget}
  conditions: [{type: Ready, status: "True"}]
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1.absent.example.com}
spec: {group: absent.example.com, version: v1, groupPriorityMinimum: 100, versionPriority: 10, insecureSkipTLSVerify: true, service: {namespace: twin, name: absent}}
status: {conditions: [{type: Ready, status: "True"}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: a}
webhooks:
- name: a.example.com
  sideEffects: None
  admissionReviewVersions: [v1]
  clientConfig: {service: {namespace: twin, name: absent, path: /a}}
  rules: [{operations: [CREATE], apiGroups: [absent.example.com], apiVersions: [v1], resources: [things]}]
  matchConditions: [{name: a, expression: "true"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: a}
webhooks:
- name: a.example.com
  sideEffects: None
  admissionReviewVersions: [v1]
  clientConfig: {url: "https://127.0.0.1:1/a"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: a}
spec:
  paramKind: {apiVersion: v1, kind: ConfigMap}
  matchConstraints: {resourceRules: [{operations: [CREATE], apiGroups: [absent.example.com], apiVersions: [v1], resources: [things], resourceNames: [a]}]}
  variables: [{name: a, expression: "1"}]
  validations: [{expression: "true", message: a, reason: Invalid, messageExpression: "'a'"}]
  auditAnnotations: [{key: a, valueExpression: "'a'"}]
status:
  typeChecking: {expressionWarnings: [{fieldRef: spec, warning: a}]}
  conditions: [{type: Ready, status: "True", reason: Done, message: a, lastTransitionTime: "2020-01-01T00:00:00Z"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: a}
spec: {policyName: absent, validationActions: [Deny], paramRef: {name: a, parameterNotFoundAction: Deny}, matchResources: {}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: a}
spec:
  reinvocationPolicy: Never
  matchConstraints: {resourceRules: [{operations: [CREATE], apiGroups: [absent.example.com], apiVersions: [v1], resources: [things]}]}
  mutations:
  - {patchType: ApplyConfiguration, applyConfiguration: {expression: "Object{}"}}
  - {patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'remove', path: '/a'}]"}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: a}
spec: {policyName: absent, paramRef: {selector: {}, parameterNotFoundAction: Allow}}
