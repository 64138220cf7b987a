{{/* SPDX-License-Identifier: Apache-2.0 */}}

{{- define "reckon.selector" -}}
app.kubernetes.io/name: reckon-mirror
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "reckon.metadata" -}}
name: {{ .Release.Name | quote }}
namespace: {{ .Release.Namespace | quote }}
labels: {{- include "reckon.selector" . | nindent 2 }}
{{- end }}

{{/* Cluster-scoped names must differ between namespaces. */}}
{{- define "reckon.role" -}}
reckon-mirror:{{ .Release.Namespace }}:{{ .Release.Name }}
{{- end }}

{{- define "reckon.container" -}}
{{- /* Helm reads a number as a float, which would print with an exponent. */ -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion -}}
{{- $tag = kindIs "string" $tag | ternary $tag (int64 $tag) -}}
image: "{{ required "set image.repository to where you pushed the reckon image" .Values.image.repository }}:{{ $tag }}{{ with .Values.image.digest }}@{{ . }}{{ end }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
env: {{ toJson .Values.extraEnv }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "reckon.mirror" -}}
name: mirror
{{ include "reckon.container" . }}
args:
- mirror
- --kubeconfig=/config/kubeconfig
- --data=/data/mirror
- --api=0.0.0.0:7443
- --tls-san=127.0.0.1,{{ .Release.Name }}.{{ .Release.Namespace }}.svc
- --retention-days={{ .Values.retentionDays }}
{{- if eq .Values.secrets "none" }}
- --without-secrets
{{- else if eq .Values.secrets "content" }}
- --with-secrets
{{- end }}
{{- if .Values.oidc.issuerURL }}
- --authentication-config=/config/authentication.yaml
{{- end }}
{{- range .Values.extraArgs }}
- {{ quote . }}
{{- end }}
ports:
- {name: api, containerPort: 7443}
startupProbe:
  httpGet: {path: /livez, port: 7443, scheme: HTTPS}
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 300
livenessProbe:
  httpGet: {path: /livez, port: 7443, scheme: HTTPS}
  timeoutSeconds: 10
  failureThreshold: 6
readinessProbe:
  httpGet: {path: /readyz, port: 7443, scheme: HTTPS}
  timeoutSeconds: 10
resources: {{ toJson .Values.resources }}
volumeMounts:
- {name: data, mountPath: /data}
- {name: config, mountPath: /config, readOnly: true}
- {name: credentials, mountPath: /credentials, readOnly: true}
{{- end }}

{{/* The UI gets neither the service account's token nor the mirror's keys. */}}
{{- define "reckon.ui" -}}
name: ui
{{ include "reckon.container" . }}
args:
- ui
- --listen=0.0.0.0:8080
- --server=https://127.0.0.1:7443
- --ca=/mirror/ca.crt
- {{ print "--public-url=" .Values.ui.publicURL | quote }}
- {{ required "ui.publicURL needs oidc.issuerURL" .Values.oidc.issuerURL | print "--oidc-issuer-url=" | quote }}
- {{ print "--oidc-client-id=" .Values.oidc.clientID | quote }}
{{- with .Values.ui.scopes }}
- {{ join "," . | print "--oidc-scopes=" | quote }}
{{- end }}
{{- if .Values.oidc.ca }}
- --oidc-ca-file=/config/oidc-ca.crt
{{- end }}
{{- if .Values.ui.existingSecret }}
- --oidc-client-secret-file=/oidc/client-secret
{{- end }}
ports:
- {name: ui, containerPort: 8080}
livenessProbe:
  tcpSocket: {port: ui}
  failureThreshold: 6
readinessProbe:
  tcpSocket: {port: ui}
resources: {{ toJson .Values.ui.resources }}
volumeMounts:
- {name: data, mountPath: /mirror/ca.crt, subPath: mirror/pki/ca.crt, readOnly: true}
- {name: config, mountPath: /config, readOnly: true}
{{- if .Values.ui.existingSecret }}
- {name: oidc, mountPath: /oidc, readOnly: true}
{{- end }}
{{- end }}
