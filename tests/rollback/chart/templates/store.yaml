# SPDX-License-Identifier: Apache-2.0
apiVersion: v1
kind: ConfigMap
metadata: {name: "store-{{ mod .Values.version 2 }}"}
data: {version: "{{ .Values.version }}"}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: store}
spec:
  replicas: {{ mod .Values.version 2 }}
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec: {containers: [{name: app, image: "app.example/store:{{ .Values.version }}"}]}
---
# Helm recreates this hook for each upgrade. With no completions, it finishes without a node.
apiVersion: batch/v1
kind: Job
metadata:
  name: store-migrate
  annotations: {helm.sh/hook: "pre-install,pre-upgrade"}
spec:
  completions: 0
  template:
    spec: {restartPolicy: Never, containers: [{name: app, image: "app.example/migrate:1"}]}
