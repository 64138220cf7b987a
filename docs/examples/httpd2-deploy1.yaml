# SPDX-License-Identifier: Apache-2.0
# Three web servers that say "v1", or "v2" with the image httpd:2 (./up makes both).
apiVersion: apps/v1
kind: Deployment
metadata:
  name: httpd-deploy1
spec:
  replicas: 3
  revisionHistoryLimit: 5
  selector:
    matchLabels:
      app: httpd
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 1
  template:
    metadata:
      labels:
        app: httpd
    spec:
      containers:
      - name: httpd
        image: 127.0.0.1:5000/httpd:1
        ports:
        - containerPort: 80
        readinessProbe:
          httpGet:
            path: /
            port: 80
          periodSeconds: 1
          timeoutSeconds: 5
        resources:
          requests:
            cpu: 10m
            memory: 8Mi
          limits:
            memory: 32Mi
