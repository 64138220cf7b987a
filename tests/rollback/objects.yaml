# SPDX-License-Identifier: Apache-2.0
# The objects that users change most often. All other kinds come from tests/twin/seeds.
#
# `edits` maps a path to the values that an edit chooses from; null removes the field.
# `lists` maps the path of a list to items, which an edit inserts, replaces or removes by name.
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {colour: blue}
edits: {data.colour: [red, green, blue], data.mode: [fast, safe, null]}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: frozen}
immutable: true
data: {colour: blue}
edits: {data.colour: [red, blue]}
---
apiVersion: v1
kind: Secret
metadata: {name: login}
data: {user: YQ==}
edits: {data.user: [YQ==, Yg==], data.password: [Yw==, ZA==, null]}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: default}
edits: {imagePullSecrets: [[{name: one}], [{name: two}], null]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - {name: app, image: "app.example/web:1", env: [{name: DEBUG, value: "no"}, {name: TLS, value: "yes"}]}
edits:
  spec.replicas: [0, 1, 2]
  spec.paused: [true, null]
  spec.template.spec.containers.0.image: ["app.example/web:1", "app.example/web:2", "app.example/web:3"]
lists:
  spec.template.spec.containers.0.env:
  - {name: DEBUG, value: "no"}
  - {name: DEBUG, value: "yes"}
  - {name: TLS, value: "no"}
  - {name: TLS, value: "yes"}
  - {name: LOG, value: "no"}
  - {name: LOG, value: "yes"}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: app, image: "app.example/db:1"}]}
edits:
  spec.replicas: [0, 1, 2]
  spec.updateStrategy.rollingUpdate.partition: [0, 1]
  spec.template.spec.containers.0.image: ["app.example/db:1", "app.example/db:2"]
---
apiVersion: batch/v1
kind: Job
metadata: {name: report}
spec:
  template:
    spec: {restartPolicy: Never, containers: [{name: app, image: "app.example/report:1"}]}
edits:
  spec.suspend: [true, false]
  spec.template.spec.containers.0.image: ["app.example/report:1", "app.example/report:2"]
---
apiVersion: v1
kind: Pod
metadata: {name: shell}
spec: {containers: [{name: app, image: "app.example/shell:1"}]}
edits: {spec.containers.0.image: ["app.example/shell:1", "app.example/shell:2"]}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{name: http, port: 80}]}
edits: {spec.clusterIP: [None], spec.selector.app: [web, db]}
lists:
  spec.ports:
  - {name: https, port: 443, targetPort: 8443}
  - {name: https, port: 443, targetPort: 9443}
  - {name: metrics, port: 9090}
---
# These two compete for node ports.
apiVersion: v1
kind: Service
metadata: {name: public}
spec: {type: NodePort, ports: [{name: http, port: 80, nodePort: 30001}]}
edits: {spec.ports.0.nodePort: [30001, 30002, 30003]}
---
apiVersion: v1
kind: Service
metadata: {name: preview}
spec: {type: NodePort, ports: [{name: http, port: 80, nodePort: 30002}]}
edits: {spec.ports.0.nodePort: [30001, 30002, 30003]}
---
apiVersion: v1
kind: Service
metadata: {name: balanced}
spec:
  type: LoadBalancer
  loadBalancerClass: example.com/balancer
  allocateLoadBalancerNodePorts: false
  ports: [{name: http, port: 80}]
edits: {spec.ports.0.targetPort: [80, 8080]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: external
  labels: {kubernetes.io/service-name: external, endpointslice.kubernetes.io/managed-by: staff}
addressType: IPv4
endpoints: [{addresses: [192.0.2.7]}]
edits: {endpoints.0.addresses: [[192.0.2.7], [192.0.2.8]]}
---
apiVersion: v1
kind: LimitRange
metadata: {name: claims}
spec: {limits: [{type: PersistentVolumeClaim, max: {storage: 5Gi}}]}
edits: {spec.limits.0.max.storage: [5Gi, 6Gi]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: team}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
edits: {roleRef.name: [view, edit]}
lists: {subjects: [{kind: User, name: developer}, {kind: Group, name: testers}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: cluster-admin}
lists: {subjects: [{kind: User, name: visitor}, {kind: Group, name: contractors}]}
---
# A copy of a default role still has that role's label.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: copied, labels: {kubernetes.io/bootstrapping: rbac-defaults}}
rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
edits: {rules.0.verbs: [[get], [get, list]]}
---
apiVersion: v1
kind: Node
metadata: {name: spare}
spec: {taints: [{key: dedicated, value: db, effect: NoSchedule}]}
edits: {spec.unschedulable: [true, null]}
---
# An APIService without a reachable server would block the deletion of namespaces.
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1.local.example.com}
spec: {group: local.example.com, version: v1, groupPriorityMinimum: 100, versionPriority: 10}
edits: {spec.versionPriority: [10, 20]}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          status: {type: object, x-kubernetes-preserve-unknown-fields: true}
          spec:
            type: object
            properties:
              instances: {type: integer}
              arguments: {type: array, items: {type: string}}
              parts:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                items: {type: object, required: [name], properties: {name: {type: string}, size: {type: integer}}}
edits: {spec.names.shortNames: [[wd], null]}
---
apiVersion: example.com/v1
kind: Widget
metadata: {name: main}
spec: {instances: 1, parts: [{name: data, size: 1}, {name: log, size: 2}]}
edits: {spec.instances: [1, 2, 3], spec.arguments: [[a, b], [b, b], [b, c], null]}
lists:
  spec.parts:
  - {name: data, size: 1}
  - {name: data, size: 2}
  - {name: log, size: 1}
  - {name: log, size: 2}
  - {name: index, size: 1}
  - {name: index, size: 2}
---
# No volume uses this class, so its deletion completes.
apiVersion: storage.k8s.io/v1
kind: VolumeAttributesClass
metadata: {name: unused}
driverName: csi.example.com
parameters: {tier: fast}
---
# No Service gets an address from this range, so its deletion completes.
apiVersion: networking.k8s.io/v1
kind: ServiceCIDR
metadata: {name: unused}
spec: {cidrs: ["2001:db8:1::/112"]}
---
apiVersion: v1
kind: PodTemplate
metadata: {name: worker}
template: {spec: {containers: [{name: app, image: "app.example/worker:1"}]}}
edits: {template.spec.containers.0.args: [[a], [a, b], null]}
