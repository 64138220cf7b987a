// SPDX-License-Identifier: Apache-2.0

// The requests of one kubelet, at the default intervals of Kubernetes 1.34. It runs no containers.
package main

import (
	"context"
	"fmt"
	"math/rand"
	"strings"
	"sync"
	"time"
)

const (
	leasePath      = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
	leasePeriod    = 10 * time.Second
	statusPeriod   = 5 * time.Minute
	tokenLifetimeS = 3607
	tokenPeriod    = tokenLifetimeS * time.Second * 8 / 10
)

// The watch of a namespace's kube-root-ca.crt, which its pods mount.
type caWatch struct {
	pods   int
	cancel context.CancelFunc
}

type kubelet struct {
	*client
	name  string
	mutex sync.Mutex
	pods  map[string]pod // By UID.
	cas   map[string]*caWatch
}

// Calls `work` once in each period, at a random phase.
func every(period time.Duration, work func()) {
	go func() {
		time.Sleep(time.Duration(rand.Int63n(int64(period))))
		for ticks := time.Tick(period); ; <-ticks {
			work()
		}
	}()
}

func startKubelet(number int) *kubelet {
	k := &kubelet{name: fmt.Sprintf("n%08d", number), pods: map[string]pod{},
		cas: map[string]*caWatch{}}
	k.client = newClient(job.Addresses[number%len(job.Addresses)], issueCertificate(k.name))
	node := unwrap(k.call("mutating/POST nodes", "POST", "/api/v1/nodes", fill(job.Node, 0, number)))
	k.keepLease(string(get(node, 1, 5)))
	always := context.Background()
	k.inform(always, "/api/v1/nodes", "metadata.name%3D"+k.name, nil)
	k.inform(always, "/api/v1/services", "spec.clusterIP!%3DNone", nil)
	k.inform(always, "/apis/storage.k8s.io/v1/csidrivers", "", nil)
	k.inform(always, "/apis/node.k8s.io/v1/runtimeclasses", "", nil)
	k.inform(always, "/api/v1/pods", k.podSelector(), k.handlePod)
	every(statusPeriod, k.reportNode)
	every(tokenPeriod/time.Duration(job.PodsPerNode), k.refreshToken)
	return k
}

func (k *kubelet) podSelector() string {
	return "spec.nodeName%3D" + k.name
}

func (k *kubelet) keepLease(nodeUID string) {
	encode := func(metadata []byte) []byte {
		return wrap("coordination.k8s.io/v1", "Lease", nested(1, metadata),
			nested(2, text(1, k.name), integer(2, 40), timestamp(4)))
	}
	owner := nested(13, text(1, "Node"), text(3, k.name), text(4, nodeUID), text(5, "v1"))
	lease := k.call("mutating/POST leases", "POST", leasePath, encode(append(text(1, k.name), owner...)))
	every(leasePeriod, func() {
		path := leasePath + "/" + k.name
		renewed, err := k.try("mutating/PUT leases", "PUT", path, encode(get(unwrap(lease), 1)))
		if err != nil {
			renewed = k.call("resource/GET leases", "GET", path, nil)
		}
		lease = renewed
	})
}

func (k *kubelet) reportNode() {
	var conditions []string
	for _, name := range job.NodeConditions {
		conditions = append(conditions, fmt.Sprintf(`{"type":%q,"lastHeartbeatTime":%q}`, name,
			time.Now().UTC().Format(time.RFC3339)))
	}
	k.call("mutating/PATCH nodes/status", "PATCH", "/api/v1/nodes/"+k.name+"/status",
		[]byte(`{"status":{"conditions":[`+strings.Join(conditions, ",")+`]}}`))
}

func (k *kubelet) requestToken(p pod) {
	k.call("mutating/POST serviceaccounts/token", "POST",
		"/api/v1/namespaces/"+p.namespace+"/serviceaccounts/default/token",
		wrap("authentication.k8s.io/v1", "TokenRequest", nested(2, integer(4, tokenLifetimeS),
			nested(3, text(1, "Pod"), text(2, "v1"), text(3, p.name), text(4, p.uid)))))
}

func (k *kubelet) refreshToken() {
	var chosen pod
	k.mutex.Lock()
	for _, p := range k.pods {
		if p.namespace != churnNamespace {
			chosen = p
			break
		}
	}
	k.mutex.Unlock()
	if chosen.name != "" {
		k.requestToken(chosen)
	}
}

func (k *kubelet) postEvent(p pod, reason string) {
	k.call("mutating/POST events", "POST", "/api/v1/namespaces/"+p.namespace+"/events",
		wrap("v1", "Event", nested(1, text(1, fmt.Sprintf("%s.%x", p.name, time.Now().UnixNano()))),
			nested(2, text(1, "Pod"), text(2, p.namespace), text(3, p.name), text(4, p.uid),
				text(5, "v1"), text(7, "spec.containers{app}")),
			text(3, reason), text(4, reason+" container app"),
			nested(5, text(1, "kubelet"), text(2, k.name)), timestamp(6), timestamp(7),
			integer(8, 1), text(9, "Normal")))
}

func (k *kubelet) reportPod(p pod, status []byte) {
	k.call("resource/GET pods", "GET", p.path(), nil)
	k.call("mutating/PATCH pods/status", "PATCH", p.path()+"/status", status)
}

// Counts a pod that mounts its namespace's CA, and starts the watch for the first one.
func (k *kubelet) mountCA(namespace string) {
	k.mutex.Lock()
	watch := k.cas[namespace]
	if watch != nil {
		watch.pods++
		k.mutex.Unlock()
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	k.cas[namespace] = &caWatch{pods: 1, cancel: cancel}
	k.mutex.Unlock()
	k.inform(ctx, "/api/v1/namespaces/"+namespace+"/configmaps", "metadata.name%3Dkube-root-ca.crt", nil)
}

func (k *kubelet) unmountCA(namespace string) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	watch := k.cas[namespace]
	if watch.pods--; watch.pods == 0 {
		watch.cancel()
		delete(k.cas, namespace)
	}
}

// The pods that fill the cluster only get their final status, which keeps the setup short.
func (k *kubelet) startPod(p pod) {
	running := fill(job.Running, rand.Intn(1e8), 0)
	k.mountCA(p.namespace)
	if p.namespace != churnNamespace {
		k.call("mutating/PATCH pods/status", "PATCH", p.path()+"/status", running)
		<-starting
		return
	}
	k.reportPod(p, job.Pending)
	k.requestToken(p)
	go func() {
		for _, reason := range []string{"Pulled", "Created", "Started"} {
			k.postEvent(p, reason)
		}
	}()
	k.reportPod(p, running)
}

func (k *kubelet) stopPod(p pod) {
	go k.postEvent(p, "Killing")
	k.reportPod(p, job.Stopped)
	k.unmountCA(p.namespace)
	k.call("mutating/DELETE pods", "DELETE", p.path()+"?gracePeriodSeconds=0", nil)
}

func (k *kubelet) handlePod(event string, object []byte) {
	p := decodePod(object)
	k.mutex.Lock()
	defer k.mutex.Unlock()
	before, isKnown := k.pods[p.uid]
	k.pods[p.uid] = p
	if event == "DELETED" {
		delete(k.pods, p.uid)
	} else if !isKnown {
		go k.startPod(p)
	} else if p.isTerminating && !before.isTerminating {
		go k.stopPod(p)
	}
}
