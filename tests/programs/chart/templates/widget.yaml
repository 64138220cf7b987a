# SPDX-License-Identifier: Apache-2.0
{{- if .Capabilities.APIVersions.Has "example.com/v1/Widget" }}
apiVersion: example.com/v1
kind: Widget
metadata:
  name: {{ .Release.Name }}
spec:
  size: {{ .Values.size }}
  ports:
  {{- range .Values.ports }}
  - {name: {{ . }}, port: 80}
  {{- end }}
{{- end }}
