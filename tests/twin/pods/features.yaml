# SPDX-License-Identifier: Apache-2.0
# The parts of generated pods. `pod` is merged into the spec, and `container` into one container.
# `volume` is a source, mounted at /v/NAME with the options in `mount`. `only` restricts the container.
# A part with `blocks` keeps a container or the pod from running, so few pods get one.
# ConfigMaps, Secrets, claims and host paths exist unless their name contains "absent".

# Processes
command: {container: {command: [/twin/command, "$(TWIN_NAME)", "$$(TWIN_NAME)", "$(NONE)"]}}
args: {container: {args: ["a b", "", "$(A)", "$(", "$$$(TWIN_NAME)", "ü"]}}
image-rich: {container: {image: rich}}
image-number: {container: {image: number}}
pull-never: {container: {imagePullPolicy: Never}}
pull-secret: {pod: {imagePullSecrets: [{name: absent}]}}
workdir: {container: {workingDir: /new/dir}}
workdir-variable: {container: {workingDir: /w/$(TWIN_NAME)}}
stdin: {container: {stdin: true, stdinOnce: true}}
tty: {container: {stdin: true, tty: true}}
message-path: {container: {terminationMessagePath: /tmp/message}}
message-logs: {container: {terminationMessagePolicy: FallbackToLogsOnError}}
runtime-class: {pod: {runtimeClassName: twin, overhead: {cpu: 10m, memory: 10Mi}}}

# Variables
env: {container: {env: [{name: A, value: one}, {name: B, value: "$(A) $(C) $$(A)"}, {name: C, value: "x\ny=z"}]}}
env-twice: {container: {env: [{name: A, value: first}, {name: A, value: "$(A) again"}, {name: EMPTY}]}}
env-overrides:
  container: {env: [{name: HOME, value: /h}, {name: HOSTNAME, value: h}, {name: KUBERNETES_PORT, value: p}]}
env-names: {container: {env: [{name: 1.a-b, value: "$(KUBERNETES_SERVICE_PORT) $(OF_IMAGE) $(HOSTNAME)"}]}}
env-fields:
  container:
    env:
    - {name: NAME, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}}
    - {name: UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
    - {name: LABEL, valueFrom: {fieldRef: {fieldPath: "metadata.labels['none']"}}}
    - {name: NOTE, valueFrom: {fieldRef: {fieldPath: "metadata.annotations['note']"}}}
    - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
    - {name: ACCOUNT, valueFrom: {fieldRef: {fieldPath: spec.serviceAccountName}}}
    - {name: IPS, valueFrom: {fieldRef: {fieldPath: status.podIPs}}}
    - {name: HOST, valueFrom: {fieldRef: {fieldPath: status.hostIPs}}}
env-resources:
  container:
    env:
    - {name: CPU, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}
    - {name: MILLI, valueFrom: {resourceFieldRef: {resource: requests.cpu, divisor: 1m, containerName: main}}}
    - {name: MEMORY, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1M}}}
    - {name: DISK, valueFrom: {resourceFieldRef: {resource: requests.ephemeral-storage}}}
env-keys:
  container:
    env:
    - {name: K1, valueFrom: {configMapKeyRef: {name: settings, key: a}}}
    - {name: K2, valueFrom: {secretKeyRef: {name: secret, key: b}}}
    - {name: A, valueFrom: {configMapKeyRef: {name: absent, key: a, optional: true}}}
    - {name: K4, valueFrom: {secretKeyRef: {name: secret, key: absent, optional: true}}}
env-from:
  container:
    envFrom:
    - configMapRef: {name: settings}
    - {prefix: S_, secretRef: {name: secret}}
    - configMapRef: {name: absent, optional: true}
    - secretRef: {name: absent, optional: true}
env-file:
  only: [main]
  pod:
    volumes: [{name: env, emptyDir: {}}]
    initContainers:
    - name: writer
      command: [/twin/sh, -c, "echo \"KEY='value'\" >/env/file; exec /twin/run"]
      volumeMounts: [{name: env, mountPath: /env}]
  container:
    env:
    - {name: FROM_FILE, valueFrom: {fileKeyRef: {volumeName: env, path: file, key: KEY}}}
    - {name: NOT_IN_FILE, valueFrom: {fileKeyRef: {volumeName: env, path: file, key: OTHER, optional: true}}}
no-service-links: {pod: {enableServiceLinks: false}}

# Volumes
empty: {volume: {emptyDir: {}}}
empty-limited: {volume: {emptyDir: {sizeLimit: 10Mi}}, mount: {readOnly: true, recursiveReadOnly: Disabled}}
memory: {volume: {emptyDir: {medium: Memory}}}
memory-limited: {volume: {emptyDir: {medium: Memory, sizeLimit: 8Mi}}}
shm: {volume: {emptyDir: {medium: Memory, sizeLimit: 4Mi}}, mount: {mountPath: /dev/shm}}
subpath: {volume: {emptyDir: {}}, mount: {subPath: a/b}}
subpath-expression: {volume: {emptyDir: {}}, mount: {subPathExpr: x/$(TWIN_NAME)}}
subpath-key: {volume: {configMap: {name: settings}}, mount: {subPath: a}}
subpath-secret: {volume: {secret: {secretName: secret}}, mount: {subPath: b}}
own-hosts: {volume: {configMap: {name: settings}}, mount: {subPath: a, mountPath: /etc/hosts}}
relative-mount: {volume: {emptyDir: {}}, mount: {mountPath: relative/}}
config: {volume: {configMap: {name: settings}}}
config-items:
  volume: {configMap: {name: settings, defaultMode: 0440, items: [{key: a, path: d/e/a, mode: 0755}, {key: b, path: ./b}]}}
config-optional: {volume: {configMap: {name: absent, optional: true}}}
secret: {volume: {secret: {secretName: secret, defaultMode: 0400}}}
secret-items:
  volume: {secret: {secretName: secret, optional: true, items: [{key: a, path: d/a}, {key: absent, path: x}]}}
downward:
  volume:
    downwardAPI:
      defaultMode: 0444
      items:
      - {path: labels, fieldRef: {fieldPath: metadata.labels}, mode: 0604}
      - {path: note, fieldRef: {fieldPath: "metadata.annotations['note']"}}
      - {path: d/memory, resourceFieldRef: {containerName: main, resource: requests.memory, divisor: 1Ki}}
projected:
  volume:
    projected:
      defaultMode: 0640
      sources:
      - secret: {name: secret, optional: false, items: [{key: a, path: s/a}]}
      - configMap: {name: settings, optional: true, items: [{key: b, path: c, mode: 0444}]}
      - downwardAPI: {items: [{path: name, fieldRef: {fieldPath: metadata.name}}]}
      - serviceAccountToken: {path: token, audience: twin, expirationSeconds: 7200}
nested:
  pod: {volumes: [{name: outer, configMap: {name: settings}}, {name: inner, emptyDir: {}}]}
  container: {volumeMounts: [{name: inner, mountPath: /outer/inner}, {name: outer, mountPath: /outer}]}
unused: {pod: {volumes: [{name: unused, secret: {secretName: absent}}]}}
host-directory: {volume: {hostPath: {path: /dir, type: Directory}}, mount: {mountPropagation: HostToContainer}}
host-file: {volume: {hostPath: {path: /file, type: File}}, mount: {readOnly: true}}
host-new-directory: {volume: {hostPath: {path: /absent/dir, type: DirectoryOrCreate}}, mount: {subPath: s}}
host-new-file: {volume: {hostPath: {path: /absent-file, type: FileOrCreate}}}
host-untyped: {volume: {hostPath: {path: /absent-untyped}}}
host-socket: {volume: {hostPath: {path: /socket, type: Socket}}}
host-shared:
  volume: {hostPath: {path: /shared}}
  mount: {mountPropagation: Bidirectional}
  container: {securityContext: {privileged: true}}
claim: {volume: {persistentVolumeClaim: {claimName: data}}}
claim-read-only: {volume: {persistentVolumeClaim: {claimName: archive, readOnly: true}}}
ephemeral:
  volume:
    ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}}
no-token: {pod: {automountServiceAccountToken: false}}
account: {pod: {serviceAccountName: robot, serviceAccount: robot}}

# Security
pod-user: {pod: {securityContext: {runAsUser: 1000, runAsNonRoot: true}}}
pod-group: {pod: {securityContext: {runAsUser: 7, runAsGroup: 8}}}
groups: {pod: {securityContext: {supplementalGroups: [5, 6], supplementalGroupsPolicy: Merge}}}
fs-group: {pod: {securityContext: {fsGroup: 77}}}
fs-group-policy: {pod: {securityContext: {fsGroup: 78, fsGroupChangePolicy: OnRootMismatch}}}
sysctls:
  pod:
    securityContext:
      sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: "500"}, {name: kernel/shm_rmid_forced, value: "1"}]
pod-seccomp: {pod: {securityContext: {seccompProfile: {type: RuntimeDefault}}}}
pod-apparmor: {pod: {securityContext: {appArmorProfile: {type: Unconfined}}}}
pod-selinux: {pod: {securityContext: {seLinuxOptions: {level: "s0:c1,c2"}, seLinuxChangePolicy: Recursive}}}
pod-windows: {pod: {securityContext: {windowsOptions: {runAsUserName: user, hostProcess: false}}}}
user: {container: {securityContext: {runAsUser: 2000, runAsGroup: 3000, runAsNonRoot: true}}}
root: {container: {securityContext: {runAsUser: 0, runAsNonRoot: false}}}
group: {container: {securityContext: {runAsGroup: 9}}}
privileged: {container: {securityContext: {privileged: true}}}
no-escalation: {container: {securityContext: {allowPrivilegeEscalation: false, procMount: Default}}}
read-only-root: {container: {securityContext: {readOnlyRootFilesystem: true}}}
add-capabilities: {container: {securityContext: {capabilities: {add: [NET_ADMIN, NET_RAW, sys_nice]}}}}
drop-capabilities: {container: {securityContext: {capabilities: {drop: [NET_RAW, CHOWN]}}}}
add-all: {container: {securityContext: {capabilities: {add: [ALL]}}}}
drop-all: {container: {securityContext: {capabilities: {drop: [ALL], add: [NET_BIND_SERVICE]}}}}
seccomp: {container: {securityContext: {seccompProfile: {type: RuntimeDefault}}}}
unconfined: {container: {securityContext: {seccompProfile: {type: Unconfined}, appArmorProfile: {type: Unconfined}}}}
selinux: {container: {securityContext: {seLinuxOptions: {user: system_u, role: system_r, type: spc_t}}}}
windows: {container: {securityContext: {windowsOptions: {gmsaCredentialSpecName: a, gmsaCredentialSpec: b}}}}

# Namespaces and DNS
host-network: {pod: {hostNetwork: true}}
host-network-dns: {pod: {hostNetwork: true, dnsPolicy: ClusterFirstWithHostNet}}
host-pid: {pod: {hostPID: true}}
host-ipc: {pod: {hostIPC: true, hostUsers: true}}
shared-pid: {pod: {shareProcessNamespace: true}}
hostname: {pod: {hostname: own}}
subdomain: {pod: {subdomain: sub}}
fqdn: {pod: {subdomain: sub, setHostnameAsFQDN: true}}
hostname-override: {pod: {hostnameOverride: other.name.test}}
aliases: {pod: {hostAliases: [{ip: 192.0.2.1, hostnames: [a.test, b.test]}, {ip: "2001:db8::1", hostnames: [c]}]}}
dns-default: {pod: {dnsPolicy: Default}}
dns-none: {pod: {dnsPolicy: None, dnsConfig: {nameservers: [192.0.2.53]}}}
dns-config:
  pod:
    dnsConfig: {nameservers: [192.0.2.54], searches: [x.test, lan.test], options: [{name: ndots, value: "2"}, {name: edns0}]}
ports: {container: {ports: [{containerPort: 53, hostPort: 53, protocol: UDP, hostIP: 127.0.0.1}]}}

# Resources
requests: {container: {resources: {requests: {cpu: 15m, memory: 100Mi, ephemeral-storage: 1Mi}}}}
limits: {container: {resources: {requests: {cpu: 1m}, limits: {cpu: 750m, memory: 130M, ephemeral-storage: 50Mi}}}}
guaranteed: {container: {resources: {limits: {cpu: 200m, memory: 128Mi}}}}
pod-resources: {pod: {resources: {requests: {cpu: 50m, memory: 200Mi}, limits: {cpu: 900m, memory: 300Mi}}}}
resize-policy: {container: {resizePolicy: [{resourceName: cpu, restartPolicy: NotRequired}]}}
critical: {pod: {priorityClassName: system-node-critical, priority: 2000001000, preemptionPolicy: PreemptLowerPriority}}

# Life cycle
never: {pod: {restartPolicy: Never}}
on-failure: {pod: {restartPolicy: OnFailure}}
own-policy: {only: [main], container: {restartPolicy: Never}}
restart-rule:
  only: [main]
  container: {restartPolicy: Never, restartPolicyRules: [{action: Restart, exitCodes: {operator: In, values: [3]}}]}
init-fails-once: {pod: {initContainers: [{name: shaky, args: [fail]}]}}
deadline: {pod: {activeDeadlineSeconds: 90000, terminationGracePeriodSeconds: 900}}
gate: {pod: {readinessGates: [{conditionType: twin.test/gate}]}}
post-start: {container: {lifecycle: {postStart: {exec: {command: ["$(TWIN_NAME)"]}}}}}
post-start-sleep: {container: {lifecycle: {postStart: {sleep: {seconds: 1}}}}}
pre-stop: {container: {lifecycle: {preStop: {exec: {command: [stop]}}}}}
pre-stop-fails: {container: {lifecycle: {preStop: {exec: {command: [fail]}}}}}
pre-stop-http: {container: {lifecycle: {preStop: {httpGet: {port: 81, path: stop}}}}}
pre-stop-tcp: {container: {lifecycle: {preStop: {tcpSocket: {port: 82}}}}}
startup: {container: {startupProbe: {exec: {command: ["$(TWIN_NAME)"]}, initialDelaySeconds: 1}}}
readiness: {container: {readinessProbe: {exec: {command: ["$(A)"]}, successThreshold: 2}}}
readiness-http:
  container:
    ports: [{name: web, containerPort: 80}]
    readinessProbe: {httpGet: {port: web, path: "/a?b=c", scheme: HTTP, httpHeaders: [{name: Host, value: h}]}}
readiness-tcp: {container: {readinessProbe: {tcpSocket: {port: 83}}}}
probes-on-loopback:
  pod: {hostNetwork: true}
  container: {startupProbe: {tcpSocket: {host: 127.0.0.1, port: 84}}, readinessProbe: {httpGet: {host: 127.0.0.1, port: 84}}}
liveness:
  container:
    livenessProbe:
      {exec: {command: [live]}, periodSeconds: 2, timeoutSeconds: 90, failureThreshold: 3, terminationGracePeriodSeconds: 900}

# Admission
selector: {pod: {nodeSelector: {kubernetes.io/os: linux}, os: {name: linux}}}
affinity:
  pod:
    affinity:
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          nodeSelectorTerms:
          - matchExpressions: [{key: kubernetes.io/arch, operator: Exists}]
            matchFields: [{key: metadata.name, operator: NotIn, values: [other]}]
toleration: {pod: {tolerations: [{key: a, operator: Equal, value: b, effect: NoExecute, tolerationSeconds: 5}]}}

# Pods that cannot run
wrong-selector: {blocks: true, pod: {nodeSelector: {disk: none}}}
wrong-os: {blocks: true, pod: {os: {name: windows}}}
too-much-memory: {blocks: true, container: {resources: {requests: {memory: 900Ti}}}}
too-much-storage: {blocks: true, container: {resources: {requests: {ephemeral-storage: 900Ti}}}}
unsafe-sysctl: {blocks: true, pod: {securityContext: {sysctls: [{name: net.core.somaxconn, value: "99"}]}}}
absent-image: {blocks: true, container: {image: absent, imagePullPolicy: Never}}
absent-key: {blocks: true, container: {env: [{name: K, valueFrom: {secretKeyRef: {name: secret, key: absent}}}]}}
absent-source: {blocks: true, container: {envFrom: [{configMapRef: {name: absent}}]}}
absent-volume: {blocks: true, volume: {configMap: {name: absent}}}
absent-item: {blocks: true, volume: {secret: {secretName: secret, items: [{key: absent, path: a}]}}}
absent-host-path: {blocks: true, volume: {hostPath: {path: /absent-directory, type: Directory}}}
absent-profile: {blocks: true, container: {securityContext: {seccompProfile: {type: Localhost, localhostProfile: absent}}}}
empty-subpath: {blocks: true, volume: {emptyDir: {}}, mount: {subPathExpr: $(NOTHING)}, container: {env: [{name: NOTHING}]}}
must-not-be-root: {blocks: true, container: {securityContext: {runAsNonRoot: true}}}
