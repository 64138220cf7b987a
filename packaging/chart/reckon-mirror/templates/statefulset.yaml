# SPDX-License-Identifier: Apache-2.0
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "reckon.metadata" . | nindent 2 }}
spec:
  replicas: 1
  serviceName: {{ .Release.Name | quote }}
  # With OrderedReady, an upgrade would not replace a pod that fails to start.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "reckon.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "reckon.selector" . | nindent 8 }}
      annotations:
        kubectl.kubernetes.io/default-container: mirror
        checksum/config: {{ include (print .Template.BasePath "/config.yaml") . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ .Release.Name | quote }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{ toJson .Values.podSecurityContext }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      {{- range $name := list "affinity" "topologySpreadConstraints" "priorityClassName" }}
      {{- with get $.Values $name }}
      {{ $name }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- if .Values.ui.publicURL }}
      # As a sidecar, the mirror creates its CA certificate before the UI mounts it.
      initContainers:
      - restartPolicy: Always
        {{- include "reckon.mirror" . | nindent 8 }}
      containers:
      - {{- include "reckon.ui" . | nindent 8 }}
      {{- else }}
      containers:
      - {{- include "reckon.mirror" . | nindent 8 }}
      {{- end }}
      volumes:
      - name: config
        configMap: {name: {{ .Release.Name | quote }}}
      - name: credentials
        projected:
          sources:
          - serviceAccountToken: {path: token}
          - configMap: {name: kube-root-ca.crt}
      {{- with .Values.ui.existingSecret }}
      - name: oidc
        secret: {secretName: {{ quote . }}}
      {{- end }}
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: {{ .Values.persistence.size | quote }}}
      {{- with .Values.persistence.storageClass }}
      storageClassName: {{ quote . }}
      {{- end }}
