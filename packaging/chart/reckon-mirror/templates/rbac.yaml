# SPDX-License-Identifier: Apache-2.0
{{- if not (has .Values.secrets (list "none" "metadata" "content")) }}
{{- fail "secrets must be none, metadata or content" }}
{{- end }}
{{- $groups := .Values.rbac.extraGroups | default list }}
{{- if or (has "*" $groups) (has "" $groups) }}
{{- fail "rbac.extraGroups must name groups: \"*\" and \"\" would include Secrets" }}
{{- end }}
{{- $groups = append $groups "apiregistration.k8s.io" }}
{{- range .Capabilities.APIVersions }}
{{- $groups = splitList "/" . | first | append $groups | uniq }}
{{- end }}
{{- range append (.Values.rbac.excludedGroups | default list) "v1" }}
{{- $groups = without $groups . }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "reckon.metadata" . | nindent 2 }}
---
# RBAC cannot exclude Secrets, so this names everything else. Without "get", the wildcard grants no
# subresources such as consoles or proxies.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "reckon.role" . }}
rules:
- apiGroups: [""]
  resources: [configmaps, endpoints, events, limitranges, namespaces, nodes, persistentvolumeclaims,
    persistentvolumes, pods, podtemplates, replicationcontrollers, resourcequotas, serviceaccounts,
    services{{ if ne .Values.secrets "none" }}, secrets{{ end }}]
  verbs: [list, watch]
# Its uid identifies the cluster.
- apiGroups: [""]
  resources: [namespaces]
  resourceNames: [kube-system]
  verbs: [get]
- apiGroups: {{- sortAlpha $groups | toYaml | nindent 2 }}
  resources: ["*"]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "reckon.role" . }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "reckon.role" . }}
subjects:
- {kind: ServiceAccount, name: {{ .Release.Name | quote }}, namespace: {{ .Release.Namespace | quote }}}
