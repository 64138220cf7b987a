# SPDX-License-Identifier: Apache-2.0
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: {name: a}
spec:
  selectors: [{cel: {expression: "device.driver == 'gpu.example.com'"}}]
  config: [{opaque: {driver: gpu.example.com, parameters: {a: b}}}]
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: a}
spec:
  devices:
    requests:
    - {name: a, exactly: {deviceClassName: a, allocationMode: ExactCount, count: 2}}
    - {name: b, firstAvailable: [{name: a, deviceClassName: a}]}
    constraints: [{requests: [a], matchAttribute: example.com/a}]
    config: [{requests: [b/a], opaque: {driver: gpu.example.com, parameters: {a: b}}}]
status:
  allocation:
    devices:
      results: [{request: a, driver: gpu.example.com, pool: a, device: a}]
      config: [{source: FromClaim, opaque: {driver: gpu.example.com, parameters: {a: b}}}]
  reservedFor: [{resource: pods, name: a, uid: a}]
  devices: [{driver: gpu.example.com, pool: a, device: a, networkData: {interfaceName: a, ips: [192.0.2.1/24]}}]
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaimTemplate
metadata: {name: a}
spec:
  metadata: {labels: {a: b}}
  spec: {devices: {requests: [{name: a, exactly: {deviceClassName: a}}]}}
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: a}
spec:
  driver: gpu.example.com
  allNodes: true
  pool: {name: a, generation: 1, resourceSliceCount: 1}
  devices: [{name: a, attributes: {model: {string: a}}, capacity: {memory: {value: 1Gi}}}]
