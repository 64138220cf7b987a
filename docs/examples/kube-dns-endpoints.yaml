# SPDX-License-Identifier: Apache-2.0
# Lets another Service proxy, such as kube-proxy, pass DNS queries on to the node's agent.
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: kube-dns
  namespace: kube-system
  labels:
    kubernetes.io/service-name: kube-dns
addressType: IPv4
endpoints:
- addresses: [10.96.0.10]  # The ClusterIP of the Service itself.
ports:
- {name: dns, protocol: UDP, port: 53}
- {name: dns-tcp, protocol: TCP, port: 53}
