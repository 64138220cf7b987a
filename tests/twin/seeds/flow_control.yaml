# SPDX-License-Identifier: Apache-2.0
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata: {name: a}
spec:
  priorityLevelConfiguration: {name: a}
  matchingPrecedence: 500
  distinguisherMethod: {type: ByUser}
  rules:
  - subjects:
    - {kind: User, user: {name: a}}
    - {kind: Group, group: {name: a}}
    - {kind: ServiceAccount, serviceAccount: {namespace: a, name: a}}
    resourceRules: [{verbs: [get], apiGroups: [""], resources: [pods], namespaces: [a]}]
    nonResourceRules: [{verbs: [get], nonResourceURLs: [/a]}]
status: {conditions: [{type: Ready, status: "True"}]}
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata: {name: a}
spec:
  type: Limited
  limited:
    nominalConcurrencyShares: 5
    lendablePercent: 10
    limitResponse: {type: Queue, queuing: {queues: 16, handSize: 4, queueLengthLimit: 10}}
status: {conditions: [{type: Ready, status: "True"}]}
