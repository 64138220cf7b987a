# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: reckon-mirror
description: Records the history of this cluster, and finds the change behind an incident
version: 0.12.0
appVersion: 0.12.0
kubeVersion: ">=1.29.0-0"
