# Settings of reckon-agent.service: the flags of `reckon agent --help`, without the dashes.
data: /var/lib/reckon/agent

# What `reckon token create --data /var/lib/reckon/server` prints on a server; needed once.
token-file: /etc/reckon/agent.token

# Log shippers find what pods write in /var/log/pods and /var/log/containers.
log-links: /var/log

#name: node1
#address: 10.0.0.11

# A load balancer in front of the servers. By default the agent learns their addresses itself.
#server: 10.0.0.1:6443
