// SPDX-License-Identifier: Apache-2.0

// Load on an API server through net/http, the transport of client-go. Responses are read, not
// decoded, so that the client leaves the cores to the server.
//
// It reads a job as one line of JSON, connects and prints "ready". After another line of input it
// sends the requests and prints the result as JSON. It keeps its connections until the input ends.
package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// In paths and bodies, "@@@@@@@@" stands for the number of the round and "########" for that number
// modulo job.Modulus. Their fixed width keeps protobuf valid.
type request struct {
	Method, Path, Type string
	Body               []byte
}

type job struct {
	Address, CA, Cert, Key string
	HTTP2                  bool // Also asks for gzip, as client-go does.
	Accept                 string
	Watches                []string  // Each has its own connection.
	Round                  []request // Sent one after the other.
	First, Rounds, Modulus int
	Workers                int
	Events                 int  // That one round causes, in all watches together.
	Lockstep               bool // A round ends when its events have arrived.
	Reconnect              bool // Each round makes its own connection.
}

type run struct {
	job
	config        *tls.Config
	events, bytes atomic.Int64
	awaited       atomic.Int64
	arrived       chan struct{}
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "client:", err)
		os.Exit(1)
	}
}

func (r *run) connect() *http.Transport {
	return &http.Transport{TLSClientConfig: r.config.Clone(), ForceAttemptHTTP2: r.HTTP2,
		DisableCompression: !r.HTTP2, MaxIdleConnsPerHost: r.Workers}
}

func (r *run) fill(text []byte, number int) []byte {
	text = bytes.ReplaceAll(text, []byte("@@@@@@@@"), fmt.Appendf(nil, "%08d", number))
	return bytes.ReplaceAll(text, []byte("########"), fmt.Appendf(nil, "%08d", number%r.Modulus))
}

// Returns when the head of the response has arrived.
func (r *run) start(transport *http.Transport, one request, number int) *http.Response {
	url := "https://" + r.Address + string(r.fill([]byte(one.Path), number))
	message, err := http.NewRequest(one.Method, url, bytes.NewReader(r.fill(one.Body, number)))
	check(err)
	message.Header.Set("Accept", r.Accept)
	message.Header.Set("User-Agent", "bench")
	if one.Type != "" {
		message.Header.Set("Content-Type", one.Type)
	}
	response, err := transport.RoundTrip(message)
	// A busy server ends handshakes that take too long. An informer tries again.
	for attempt := 1; err != nil && r.Reconnect && attempt < 10; attempt++ {
		response, err = transport.RoundTrip(message)
	}
	check(err)
	if response.StatusCode/100 != 2 || (response.ProtoMajor == 2) != r.HTTP2 {
		text, _ := io.ReadAll(io.LimitReader(response.Body, 1000))
		check(fmt.Errorf("%s %s: %s %s %q", one.Method, url, response.Proto, response.Status, text))
	}
	return response
}

func (r *run) send(transport *http.Transport, one request, number int) {
	response := r.start(transport, one, number)
	if !strings.Contains(one.Path, "watch=true") {
		_, err := io.Copy(io.Discard, response.Body)
		check(err)
		response.Body.Close()
	}
}

// The contents of a protobuf field, in a message whose fields before it all have a length.
func field(message []byte, number uint64) []byte {
	for {
		tag, tagSize := binary.Uvarint(message)
		size, sizeSize := binary.Uvarint(message[tagSize:])
		message = message[tagSize+sizeSize:]
		if tag>>3 == number {
			return message[:size]
		}
		message = message[size:]
	}
}

var versionInJSON = regexp.MustCompile(`"resourceVersion":"(\d+)"`)
var versionInPath = regexp.MustCompile(`resourceVersion=\d+`)

// Counts events until the stream ends. Returns the resourceVersion of the last one, or nil.
func (r *run) readEvents(response *http.Response) []byte {
	reader := bufio.NewReaderSize(response.Body, 16<<10)
	isFramed := strings.Contains(response.Header.Get("Content-Type"), "protobuf")
	var last []byte
	for {
		var event []byte
		var err error
		if isFramed {
			var length uint32
			if err = binary.Read(reader, binary.BigEndian, &length); err == nil {
				event, err = reader.Peek(int(length))
				_, _ = reader.Discard(len(event))
			}
		} else {
			event, err = reader.ReadSlice('\n')
		}
		if err != nil {
			break
		}
		if bytes.Contains(event[:16], []byte("ERROR")) {
			check(fmt.Errorf("a watch has failed: %q", event))
		}
		last = append(last[:0], event...)
		r.bytes.Add(int64(len(event)))
		if r.events.Add(1) == r.awaited.Load() {
			r.arrived <- struct{}{}
		}
	}
	if last == nil {
		return nil
	}
	if !isFramed {
		return versionInJSON.FindSubmatch(last)[1]
	}
	object := field(field(field(last, 2), 1)[len("k8s\x00"):], 2)
	return field(field(object, 1), 6)
}

// kube-apiserver ends a watch that falls behind. Resume it, as an informer does.
func (r *run) watch(number int) {
	transport, one := r.connect(), request{Method: "GET", Path: r.Watches[number]}
	response := r.start(transport, one, number)
	go func() {
		for {
			if version := r.readEvents(response); version != nil {
				one.Path = versionInPath.ReplaceAllString(one.Path, "resourceVersion="+string(version))
			}
			response = r.start(transport, one, number)
		}
	}()
}

func (r *run) awaitEvents() {
	select {
	case <-r.arrived:
	case <-time.After(10 * time.Minute):
		check(fmt.Errorf("%d of %d events have arrived", r.events.Load(), r.awaited.Load()))
	}
}

// Calls `work` with each number below `count`, `workers` at a time.
func inParallel(workers, count int, work func(int)) {
	var next atomic.Int64
	var group sync.WaitGroup
	for i := 0; i < workers; i++ {
		group.Add(1)
		go func() {
			defer group.Done()
			for n := int(next.Add(1)) - 1; n < count; n = int(next.Add(1)) - 1 {
				work(n)
			}
		}()
	}
	group.Wait()
}

func (r *run) measure(shared *http.Transport) map[string]float64 {
	times := make([]float64, r.Rounds)
	r.awaited.Store(int64(r.Rounds * r.Events))
	began := time.Now()
	inParallel(r.Workers, r.Rounds, func(n int) {
		transport, started := shared, time.Now()
		if r.Reconnect {
			transport = r.connect()
		}
		if r.Lockstep {
			r.awaited.Store(int64((n + 1) * r.Events))
		}
		for _, one := range r.Round {
			r.send(transport, one, r.First+n)
		}
		if r.Lockstep {
			r.awaitEvents()
		}
		times[n] = time.Since(started).Seconds()
	})
	if r.Events > 0 && !r.Lockstep {
		r.awaitEvents()
	}
	sort.Float64s(times)
	return map[string]float64{"seconds": time.Since(began).Seconds(),
		"p99": times[(99*len(times)+99)/100-1], "event_bytes": float64(r.bytes.Load())}
}

func main() {
	input := bufio.NewReader(os.Stdin)
	line, err := input.ReadBytes('\n')
	check(err)
	r := &run{job: job{Modulus: 1}, arrived: make(chan struct{}, 1)}
	check(json.Unmarshal(line, &r.job))
	certificate, err := tls.LoadX509KeyPair(r.Cert, r.Key)
	check(err)
	ca, err := os.ReadFile(r.CA)
	check(err)
	r.config = &tls.Config{Certificates: []tls.Certificate{certificate}, RootCAs: x509.NewCertPool()}
	r.config.RootCAs.AppendCertsFromPEM(ca)

	inParallel(8, len(r.Watches), r.watch)
	shared := r.connect()
	warmUp := request{Method: "GET", Path: "/api/v1/namespaces/default"}
	r.send(shared, warmUp, 0)
	if !r.Reconnect {
		inParallel(r.Workers, 4*r.Workers, func(int) { r.send(shared, warmUp, 0) })
	}
	fmt.Println("ready")
	_, err = input.ReadBytes('\n')
	check(err)
	check(json.NewEncoder(os.Stdout).Encode(r.measure(shared)))
	_, _ = io.Copy(io.Discard, input)
}
