# SPDX-License-Identifier: Apache-2.0
apiVersion: apps/v1
kind: Deployment
metadata: {name: a}
spec:
  replicas: 0
  paused: true
  minReadySeconds: 5
  progressDeadlineSeconds: 60
  revisionHistoryLimit: 2
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 10%}}
  selector: {matchLabels: {app: a}, matchExpressions: [{key: tier, operator: NotIn, values: [b]}]}
  template: {metadata: {labels: {app: a}}, spec: {containers: [{name: app, image: "app:1"}]}}
status: {replicas: 3, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 1, unavailableReplicas: 1, terminatingReplicas: 1, collisionCount: 1, observedGeneration: 1, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: a}
spec:
  replicas: 0
  selector: {matchLabels: {app: a}}
  template: {metadata: {labels: {app: a}}, spec: {containers: [{name: app, image: "app:1"}]}}
status: {replicas: 3, fullyLabeledReplicas: 2, readyReplicas: 2, availableReplicas: 1, terminatingReplicas: 1, observedGeneration: 1, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: ReplicationController
metadata: {name: a}
spec:
  replicas: 0
  selector: {app: a}
  template: {metadata: {labels: {app: a}}, spec: {containers: [{name: app, image: "app:1"}]}}
status: {replicas: 3, fullyLabeledReplicas: 2, readyReplicas: 2, availableReplicas: 1, observedGeneration: 1, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: a}
spec:
  updateStrategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
  selector: {matchLabels: {app: a}}
  template: {metadata: {labels: {app: a}}, spec: {containers: [{name: app, image: "app:1"}]}}
status: {currentNumberScheduled: 1, numberMisscheduled: 1, desiredNumberScheduled: 1, numberReady: 1, numberAvailable: 1, numberUnavailable: 1, updatedNumberScheduled: 1, collisionCount: 1, observedGeneration: 1, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: a}
spec:
  replicas: 0
  serviceName: a
  podManagementPolicy: Parallel
  ordinals: {start: 1}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Retain}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1}}
  selector: {matchLabels: {app: a}}
  template: {metadata: {labels: {app: a}}, spec: {containers: [{name: app, image: "app:1", volumeMounts: [{name: data, mountPath: /data}]}]}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
status: {replicas: 3, readyReplicas: 2, currentReplicas: 2, updatedReplicas: 1, availableReplicas: 1, collisionCount: 1, observedGeneration: 1, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: apps/v1
kind: ControllerRevision
metadata: {name: a}
revision: 1
data: {a: b}
---
apiVersion: batch/v1
kind: Job
metadata: {name: indexed}
spec:
  managedBy: example.com/controller
  completionMode: Indexed
  completions: 4
  parallelism: 2
  backoffLimitPerIndex: 1
  maxFailedIndexes: 2
  podReplacementPolicy: Failed
  podFailurePolicy:
    rules:
    - {action: FailIndex, onExitCodes: {containerName: app, operator: In, values: [1, 42]}}
    - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
  successPolicy: {rules: [{succeededIndexes: 0-2, succeededCount: 2}]}
  template: {spec: {restartPolicy: Never, containers: [{name: app, image: "app:1"}]}}
status:
  startTime: "2020-01-01T00:00:00Z"
  active: 2
  ready: 1
  terminating: 1
  succeeded: 1
  failed: 1
  completedIndexes: "0"
  failedIndexes: "1"
  uncountedTerminatedPods: {succeeded: [a], failed: [other]}
  conditions: [{type: Suspended, status: "False"}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: manual}
spec:
  managedBy: example.com/controller
  suspend: true
  manualSelector: true
  selector: {matchLabels: {app: a}}
  template: {metadata: {labels: {app: a}}, spec: {restartPolicy: OnFailure, containers: [{name: app, image: "app:1"}]}}
status:
  startTime: "2020-01-01T00:00:00Z"
  completionTime: "2020-01-01T00:01:00Z"
  succeeded: 1
  conditions: [{type: SuccessCriteriaMet, status: "True"}, {type: Complete, status: "True"}]
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: a}
spec:
  schedule: 0 1 * * *
  timeZone: Europe/Berlin
  suspend: true
  concurrencyPolicy: Forbid
  jobTemplate:
    metadata: {labels: {app: a}}
    spec: {template: {spec: {restartPolicy: Never, containers: [{name: app, image: "app:1"}]}}}
status: {active: [{name: a}], lastScheduleTime: "2020-01-01T00:00:00Z"}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: a}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: absent}
  minReplicas: 2
  maxReplicas: 4
  metrics:
  - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}
  - {type: ContainerResource, containerResource: {name: memory, container: app, target: {type: AverageValue, averageValue: 1Mi}}}
  - {type: Pods, pods: {metric: {name: a, selector: {matchLabels: {a: b}}}, target: {type: AverageValue, averageValue: "2"}}}
  - {type: Object, object: {describedObject: {kind: Service, name: a}, metric: {name: a}, target: {type: Value, value: "2"}}}
  - {type: External, external: {metric: {name: a}, target: {type: Value, value: "2"}}}
  behavior: {scaleUp: {selectPolicy: Min, tolerance: 50m, stabilizationWindowSeconds: 5, policies: [{type: Pods, value: 2, periodSeconds: 5}]}}
status:
  currentReplicas: 2
  desiredReplicas: 2
  conditions: [{type: Ready, status: "True"}]
  currentMetrics:
  - type: Resource
    resource: {name: cpu, current: {averageUtilization: 5}}
    containerResource: {name: cpu, container: app, current: {}}
    pods: {metric: {name: a}, current: {}}
    object: {describedObject: {kind: Service, name: a}, metric: {name: a}, current: {}}
    external: {metric: {name: a}, current: {}}
---
apiVersion: autoscaling/v1
kind: HorizontalPodAutoscaler
metadata: {name: v1}
spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: absent}, minReplicas: 2, maxReplicas: 4, targetCPUUtilizationPercentage: 50}
status: {currentReplicas: 2, desiredReplicas: 2}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: a}
spec: {minAvailable: 1, unhealthyPodEvictionPolicy: AlwaysAllow, selector: {matchLabels: {app: a, tier: b}}}
status: {disruptionsAllowed: 1, currentHealthy: 2, desiredHealthy: 1, expectedPods: 2, disruptedPods: {a: "2020-01-01T00:00:00Z"}, conditions: [{type: Ready, status: "True", reason: Done, message: a, lastTransitionTime: "2020-01-01T00:00:00Z"}]}
