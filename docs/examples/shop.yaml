# SPDX-License-Identifier: Apache-2.0
# The shop of docs/getting-started/tutorial-audit.md: a page from a ConfigMap, a password, and an account that may change both.
apiVersion: v1
kind: Namespace
metadata:
  name: shop
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: page
  namespace: shop
data:
  index.html: |
    The shop is open.
---
apiVersion: v1
kind: Secret
metadata:
  name: password
  namespace: shop
stringData:
  word: sesame
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: deployer
  namespace: shop
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: deployer
  namespace: shop
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: edit
subjects:
- kind: ServiceAccount
  name: deployer
  namespace: shop
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: shop
spec:
  replicas: 2
  selector:
    matchLabels:
      app: web
  template:
    metadata:
      labels:
        app: web
    spec:
      containers:
      - name: httpd
        image: 127.0.0.1:5000/httpd:1
        env:
        - name: PASSWORD
          valueFrom:
            secretKeyRef:
              name: password
              key: word
        volumeMounts:
        - name: page
          mountPath: /www
        readinessProbe:
          httpGet:
            path: /
            port: 80
      volumes:
      - name: page
        configMap:
          name: page
---
apiVersion: v1
kind: Service
metadata:
  name: web
  namespace: shop
spec:
  selector:
    app: web
  ports:
  - port: 80
