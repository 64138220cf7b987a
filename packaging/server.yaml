# Settings of reckon-server.service: the flags of `reckon server --help`, without the dashes.
data: /var/lib/reckon/server

# The Kubernetes API is served on all interfaces, and advertised to pods and nodes at the host of
# "listen" or, without that, at the address of the interface that has the default route.
api: 0.0.0.0:6443

# Where other servers and joining nodes reach this one (default: 127.0.0.1:7420). If other machines
# will join, set it before the first start.
#listen: 10.0.0.1:7420

# The first server starts a cluster. Others join with a token that `reckon member add` prints there.
#token-file: /etc/reckon/server.token

# More names for the API's certificate, such as those of a load balancer.
#tls-san: [api.example.org, 10.0.0.100]

# Audit events in Kubernetes' format. The service can write to /var/log/reckon.
#audit-log-path: /var/log/reckon/audit.log
#audit-webhook-config-file: /etc/reckon/audit-webhook.yaml
#audit-policy-file: /etc/reckon/audit-policy.yaml

#metrics: 127.0.0.1:7421
#retention-days: 30
