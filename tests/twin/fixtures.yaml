# SPDX-License-Identifier: Apache-2.0
# Objects that exist on both servers while the seeds are tested.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: fixture}
value: 100
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: {name: fixture}
handler: runc
overhead: {podFixed: {cpu: 10m}}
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
    subresources: {status: {}, scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            required: [color]
            x-kubernetes-validations: [{rule: "self.size <= self.limit", fieldPath: .size}]
            properties:
              color: {type: string, enum: [red, green]}
              size: {type: integer, format: int32, minimum: 0, default: 1}
              limit: {type: integer, maximum: 100, default: 10}
              ratio: {type: number, multipleOf: 0.5}
              id: {type: string, pattern: "^[a-z]+$", maxLength: 63, x-kubernetes-validations: [{rule: self == oldSelf}]}
              since: {type: string, format: date-time}
              note: {type: string, nullable: true, minLength: 2}
              enabled: {type: boolean}
              port: {x-kubernetes-int-or-string: true}
              tags: {type: array, maxItems: 2, x-kubernetes-list-type: set, items: {type: string}}
              limits: {type: object, maxProperties: 2, additionalProperties: {type: integer}}
              free: {type: object, x-kubernetes-preserve-unknown-fields: true}
              parts:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                items:
                  type: object
                  required: [name]
                  properties: {name: {type: string}, count: {type: integer, default: 2}}
          status:
            type: object
            properties: {size: {type: integer}, phase: {type: string, enum: [Up, Down]}}
