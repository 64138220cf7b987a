// SPDX-License-Identifier: Apache-2.0

// Simulated kubelets, and the users of their cluster.
//
// It reads a job as JSON. At the end of each phase it prints that phase's samples as a line of JSON.
// It keeps its connections until the input ends.
package main

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	cryptorand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/big"
	"math/rand"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

const churnNamespace = "churn"

// The templates have the placeholders of bench/kubernetes/objects.py.
var job struct {
	Addresses, Namespaces, NodeConditions          []string
	PKI                                            string // A server's directory of keys.
	Nodes, PodsPerNode, NamespacesPerNode          int
	Seconds, PodsPerSecond                         int
	Node, BoundPod, Pod, Pending, Running, Stopped []byte
}

var (
	ca          tls.Certificate
	roots       = x509.NewCertPool()
	openWatches atomic.Int64
	starting    = make(chan struct{}, 128) // Has an item for each filling pod that is not running.
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func fill(template []byte, round, share int) []byte {
	template = bytes.ReplaceAll(template, []byte("@@@@@@@@"), fmt.Appendf(nil, "%08d", round))
	return bytes.ReplaceAll(template, []byte("########"), fmt.Appendf(nil, "%08d", share))
}

func loadKeyPair(stem string) tls.Certificate {
	pair, err := tls.LoadX509KeyPair(job.PKI+stem+".crt", job.PKI+stem+".key")
	must(err)
	pair.Leaf, err = x509.ParseCertificate(pair.Certificate[0])
	must(err)
	return pair
}

func issueCertificate(node string) tls.Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), cryptorand.Reader)
	must(err)
	der, err := x509.CreateCertificate(cryptorand.Reader, &x509.Certificate{
		SerialNumber: big.NewInt(rand.Int63()),
		Subject:      pkix.Name{CommonName: "system:node:" + node, Organization: []string{"system:nodes"}},
		NotBefore:    time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, ca.Leaf, &key.PublicKey, ca.PrivateKey)
	must(err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// Calls `work` with each number below `count`, at most `limit` at a time.
func forEach(count, limit int, work func(int)) {
	slots := make(chan struct{}, limit)
	for n := 0; n < count; n++ {
		slots <- struct{}{}
		go func(n int) {
			work(n)
			<-slots
		}(n)
	}
	for n := 0; n < limit; n++ {
		slots <- struct{}{}
	}
}

func endPhase() {
	must(json.NewEncoder(os.Stdout).Encode(
		map[string]any{"watches": openWatches.Load(), "samples": takeSamples()}))
}

// An administrator with a connection to each server.
type user []*client

func newUser(discards bool) (u user) {
	for _, address := range job.Addresses {
		c := newClient(address, loadKeyPair("admin"))
		c.discards = discards
		c.call("resource/GET namespaces", "GET", "/api/v1/namespaces/default", nil)
		u = append(u, c)
	}
	return u
}

func (u user) any() *client {
	return u[rand.Intn(len(u))]
}

// The namespace and the node of the pod that has this number.
func placeOf(number int) (string, int) {
	node, place := number%job.Nodes, number/job.Nodes
	return job.Namespaces[(node+place%job.NamespacesPerNode)%len(job.Namespaces)], node
}

func fillCluster(writer user) {
	forEach(job.Nodes*job.PodsPerNode, 64, func(n int) {
		namespace, node := placeOf(n)
		if n > 0 && n%25000 == 0 {
			log.Printf("%d pods", n)
		}
		starting <- struct{}{}
		writer.any().call("mutating/POST pods", "POST", "/api/v1/namespaces/"+namespace+"/pods",
			fill(job.BoundPod, n, node))
	})
	for n := 0; n < cap(starting); n++ {
		starting <- struct{}{}
	}
}

// Returns a function that stops the reads and waits for those in flight, which may be the slowest.
func startReaders(reader user, kubelets []*kubelet) (stop func()) {
	var running sync.RWMutex
	read := func(name, path string) {
		go func() {
			running.RLock()
			defer running.RUnlock()
			reader.any().call(name, "GET", path, nil)
		}()
	}
	list := func(path, selector string) {
		read(listName(path, selector), path+"?fieldSelector="+selector)
	}
	every(100*time.Millisecond, func() {
		number := rand.Intn(job.Nodes * job.PodsPerNode)
		namespace, _ := placeOf(number)
		read("resource/GET pods", pod{namespace: namespace, name: fmt.Sprintf("p%08d", number)}.path())
	})
	every(time.Second, func() {
		list("/api/v1/namespaces/"+job.Namespaces[rand.Intn(len(job.Namespaces))]+"/pods", "")
	})
	every(time.Second, func() { list("/api/v1/pods", kubelets[rand.Intn(job.Nodes)].podSelector()) })
	every(5*time.Second, func() { list("/api/v1/nodes", "") })
	every(15*time.Second, func() { list("/api/v1/pods", "") })
	return running.Lock
}

// Creates pods for the scheduler at a fixed rate, and deletes each a second after it runs. Returns
// when all are gone.
func churn(writer, observer user) {
	path := "/api/v1/namespaces/" + churnNamespace + "/pods"
	var unbound, pending sync.Map // When each pod's creation began.
	var alive sync.WaitGroup
	observer.any().inform(context.Background(), path, "", func(event string, object []byte) {
		p := decodePod(object)
		if event == "DELETED" {
			alive.Done()
		}
		if p.node == "" {
			return
		}
		if began, isNew := unbound.LoadAndDelete(p.name); isNew {
			record("startup/pod creation to binding", began.(time.Time), nil)
		}
		if p.phase != "Running" {
			return
		}
		if began, isNew := pending.LoadAndDelete(p.name); isNew {
			record("startup/pod creation to Running", began.(time.Time), nil)
			time.AfterFunc(time.Second, func() {
				writer.any().call("mutating/DELETE pods", "DELETE", p.path(), nil)
			})
		}
	})
	start := time.Now()
	for n := 0; n < job.Seconds*job.PodsPerSecond; n++ {
		due := start.Add(time.Duration(n) * time.Second / time.Duration(job.PodsPerSecond))
		time.Sleep(time.Until(due))
		name := fmt.Sprintf("p%08d", n)
		unbound.Store(name, due)
		pending.Store(name, due)
		alive.Add(1)
		go writer.any().call("mutating/POST pods", "POST", path, fill(job.Pod, n, 0))
	}
	defer time.AfterFunc(time.Minute, func() {
		log.Fatal("some pods did not start and end within a minute")
	}).Stop()
	alive.Wait()
}

func main() {
	log.SetPrefix("simulator: ")
	debug.SetGCPercent(200) // Each collection scans two goroutines per watch.
	must(json.NewDecoder(os.Stdin).Decode(&job))
	ca = loadKeyPair("ca")
	roots.AddCert(ca.Leaf)
	writer, reader, observer := newUser(true), newUser(true), newUser(false)

	kubelets := make([]*kubelet, job.Nodes)
	forEach(job.Nodes, 32, func(n int) { kubelets[n] = startKubelet(n) })
	endPhase()
	fillCluster(writer)
	endPhase()
	stopReaders := startReaders(reader, kubelets)
	churn(writer, observer)
	stopReaders()
	endPhase()
	_, _ = io.Copy(io.Discard, os.Stdin)
}
