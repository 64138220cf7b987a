# SPDX-License-Identifier: Apache-2.0
image:
  # Required: where you pushed the release's OCI image.
  repository: ""
  # Default: the chart's appVersion.
  tag: ""
  # Pins the image, as sha256:HEX.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# What is recorded of Secrets: none, metadata or content. All but none let the pod read every Secret.
secrets: none
retentionDays: 30
# The API server to follow. An IP address keeps the mirror independent of the cluster's DNS.
server: https://kubernetes.default.svc

# The role covers the API groups that exist at the time of `helm install` or `helm upgrade`.
rbac:
  extraGroups: []
  excludedGroups: []

persistence:
  size: 10Gi
  # Default: the cluster's default StorageClass.
  storageClass: ""

# Lets the mirror accept ID tokens. User and group names get the prefix "oidc:".
oidc:
  issuerURL: ""
  clientID: reckon
  usernameClaim: email
  groupsClaim: groups
  # PEM, if the provider has a private CA.
  ca: ""
  # Groups of the provider that get the ClusterRole "view", history queries and rollback plans.
  viewerGroups: []

ui:
  # Enables the web UI for a team, at this URL. It needs oidc.issuerURL.
  publicURL: ""
  # A Secret with the key "client-secret". A public client needs none.
  existingSecret: ""
  # Add offline_access for Entra ID, Google or Dex, or a session ends with its first ID token.
  scopes: [email, groups]
  resources:
    requests: {cpu: 10m, memory: 32Mi}
  ingress:
    enabled: false
    className: ""
    annotations: {}
    tlsSecret: ""

# More flags for `reckon mirror`.
extraArgs: []
# For both containers, such as HTTPS_PROXY and NO_PROXY.
extraEnv: []
resources:
  requests: {cpu: 100m, memory: 256Mi}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
podAnnotations: {}
nodeSelector:
  kubernetes.io/os: linux
  kubernetes.io/arch: amd64
tolerations: []
affinity: {}
topologySpreadConstraints: []
priorityClassName: ""
