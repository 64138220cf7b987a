// SPDX-License-Identifier: Apache-2.0

// One HTTP/2 connection to a server, and the latencies of all calls.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	protobufType = "application/vnd.kubernetes.protobuf"
	patchType    = "application/strategic-merge-patch+json"
	attemptsMax  = 30
)

type series struct {
	Seconds  []float64
	Failures int
}

// The samples of the current phase, by "SCOPE/CALL".
var samples = struct {
	sync.Mutex
	byName map[string]*series
}{byName: map[string]*series{}}

func record(name string, began time.Time, err error) {
	seconds := time.Since(began).Seconds()
	samples.Lock()
	defer samples.Unlock()
	one := samples.byName[name]
	if one == nil {
		one = &series{}
		samples.byName[name] = one
	}
	one.Seconds = append(one.Seconds, seconds)
	if err != nil {
		if one.Failures++; one.Failures <= 3 {
			log.Printf("%s: %v", name, err)
		}
	}
}

func takeSamples() map[string]*series {
	samples.Lock()
	defer samples.Unlock()
	taken := samples.byName
	samples.byName = map[string]*series{}
	return taken
}

type client struct {
	address   string
	transport *http.Transport
	discards  bool // Responses are neither decompressed nor kept.
}

func newClient(address string, certificate tls.Certificate) *client {
	return &client{address: address, transport: &http.Transport{ForceAttemptHTTP2: true,
		TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{certificate}}}}
}

func (c *client) open(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, "https://"+c.address+path,
		bytes.NewReader(body))
	must(err)
	request.Header.Set("Accept", protobufType+", application/json")
	request.Header.Set("User-Agent", "kubelet/simulated")
	if c.discards {
		request.Header.Set("Accept-Encoding", "gzip")
	}
	if method == "PATCH" {
		request.Header.Set("Content-Type", patchType)
	} else if bytes.HasPrefix(body, []byte(magic)) {
		request.Header.Set("Content-Type", protobufType)
	} else if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := c.transport.RoundTrip(request)
	if err == nil && response.StatusCode/100 != 2 {
		defer response.Body.Close()
		message, _ := io.ReadAll(io.LimitReader(response.Body, 500))
		return nil, fmt.Errorf("%s %s: %s %q", method, path, response.Status, message)
	}
	return response, err
}

// Sends a request and records its latency, up to the end of the response, under `name`.
func (c *client) try(name, method, path string, body []byte) (result []byte, err error) {
	began := time.Now()
	response, err := c.open(context.Background(), method, path, body)
	if err == nil {
		if c.discards {
			_, err = io.Copy(io.Discard, response.Body)
		} else {
			result, err = io.ReadAll(response.Body)
		}
		response.Body.Close()
	}
	record(name, began, err)
	return result, err
}

// Like try(), until the request succeeds. Each failure is counted.
func (c *client) call(name, method, path string, body []byte) []byte {
	for attempt := 1; ; attempt++ {
		result, err := c.try(name, method, path, body)
		if err == nil {
			return result
		}
		if attempt == attemptsMax {
			log.Fatal(err)
		}
		time.Sleep(time.Second)
	}
}

// The name of a list's samples, with the scope that Kubernetes' metrics would give it.
func listName(path, selector string) string {
	scope, resource := "cluster", path[strings.LastIndex(path, "/")+1:]
	if strings.HasPrefix(selector, "metadata.name") {
		scope = "resource"
	} else if strings.Contains(path, "/namespaces/") {
		scope = "namespace"
	}
	if strings.HasPrefix(selector, "spec.nodeName") {
		resource += " of a node"
	}
	return scope + "/LIST " + resource
}

type handler func(event string, object []byte)

// A server sends Nodes to a node as JSON. Only their version is used.
type jsonObject struct {
	Metadata struct{ ResourceVersion string }
}

func readJSONEvent(decoder *json.Decoder) (event string, version string, err error) {
	var decoded struct {
		Type   string
		Object jsonObject
	}
	err = decoder.Decode(&decoded)
	return decoded.Type, decoded.Object.Metadata.ResourceVersion, err
}

func readFrame(body io.Reader) (event string, object []byte, err error) {
	var size uint32
	if err = binary.Read(body, binary.BigEndian, &size); err != nil {
		return "", nil, err
	}
	frame := make([]byte, size)
	if _, err = io.ReadFull(body, frame); err != nil {
		return "", nil, err
	}
	return string(get(frame, 1)), unwrap(get(frame, 2, 1)), nil
}

// Passes events on until the watch ends, and keeps `version` up to date.
func readWatch(response *http.Response, version *string, handle handler) (err error) {
	defer response.Body.Close()
	isJSON := response.Header.Get("Content-Type") == "application/json"
	decoder := json.NewDecoder(response.Body)
	for {
		var event, newVersion string
		var object []byte
		if isJSON {
			event, newVersion, err = readJSONEvent(decoder)
		} else if event, object, err = readFrame(response.Body); err == nil {
			newVersion = string(get(object, 1, 6))
		}
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		} else if event == "ERROR" {
			return fmt.Errorf("%s ended with an error %q", response.Request.URL, object)
		}
		*version = newVersion
		if event != "BOOKMARK" && handle != nil {
			handle(event, object)
		}
	}
}

// Passes the items on, and returns the list's version.
func readList(body []byte, handle handler) string {
	if !bytes.HasPrefix(body, []byte(magic)) {
		var list jsonObject
		must(json.Unmarshal(body, &list))
		return list.Metadata.ResourceVersion
	}
	eachField(unwrap(body), func(number uint64, item []byte) {
		if number == 2 && handle != nil {
			handle("ADDED", item)
		}
	})
	return string(get(unwrap(body), 1, 2))
}

// Lists, and then watches in the background until `ctx` ends, as client-go's reflector does.
func (c *client) inform(ctx context.Context, path, selector string, handle handler) {
	query := path + "?fieldSelector=" + selector
	list := c.call(listName(path, selector), "GET", query+"&limit=500&resourceVersion=0", nil)
	version := readList(list, handle)
	go func() {
		for ctx.Err() == nil {
			began := time.Now()
			response, err := c.open(ctx, "GET", fmt.Sprintf(
				"%s&watch=true&allowWatchBookmarks=true&timeoutSeconds=%d&resourceVersion=%s",
				query, 300+rand.Intn(300), version), nil)
			if err == nil {
				openWatches.Add(1)
				err = readWatch(response, &version, handle)
				openWatches.Add(-1)
			}
			if err != nil && ctx.Err() == nil {
				record("watch/WATCH that broke", began, err)
				time.Sleep(time.Second)
				c.inform(ctx, path, selector, handle)
				return
			}
		}
	}()
}
