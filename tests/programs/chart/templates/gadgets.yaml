# SPDX-License-Identifier: Apache-2.0
# Helm never changes what is in crds/. This definition is upgraded and deleted with the release.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: gadgets.example.com
spec:
  group: example.com
  names: {kind: Gadget, plural: gadgets}
  scope: Cluster
  versions:
  {{- range .Values.versions }}
  - name: {{ . }}
    served: true
    storage: {{ eq . (last $.Values.versions) }}
    schema:
      openAPIV3Schema: {type: object}
  {{- end }}
