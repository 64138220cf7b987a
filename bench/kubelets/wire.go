// SPDX-License-Identifier: Apache-2.0

// The parts of Kubernetes' protobuf encoding that the simulation needs. Field numbers are those of
// k8s.io/api.
package main

import (
	"bytes"
	"encoding/binary"
	"time"
)

const magic = "k8s\x00"

// Calls `visit` with each field that has a length.
func eachField(message []byte, visit func(number uint64, value []byte)) {
	for len(message) > 0 {
		tag, tagSize := binary.Uvarint(message)
		size, sizeSize := binary.Uvarint(message[tagSize:])
		message = message[tagSize+sizeSize:]
		if tag&7 == 2 {
			visit(tag>>3, message[:size])
			message = message[size:]
		}
	}
}

// The field at a path of field numbers, or nil.
func get(message []byte, path ...uint64) []byte {
	for _, wanted := range path {
		var found []byte
		eachField(message, func(number uint64, value []byte) {
			if number == wanted {
				found = value
			}
		})
		message = found
	}
	return message
}

func nested(number uint64, parts ...[]byte) []byte {
	body := bytes.Join(parts, nil)
	head := binary.AppendUvarint(binary.AppendUvarint(nil, number<<3|2), uint64(len(body)))
	return append(head, body...)
}

func text(number uint64, value string) []byte {
	return nested(number, []byte(value))
}

func integer(number uint64, value int64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(nil, number<<3), uint64(value))
}

func timestamp(number uint64) []byte {
	now := time.Now()
	return nested(number, integer(1, now.Unix()), integer(2, int64(now.Nanosecond()/1000*1000)))
}

func wrap(version, kind string, fields ...[]byte) []byte {
	return bytes.Join([][]byte{[]byte(magic), nested(1, text(1, version), text(2, kind)),
		nested(2, fields...)}, nil)
}

func unwrap(body []byte) []byte {
	return get(body[len(magic):], 2)
}

type pod struct {
	namespace, name, uid, node, phase string
	isTerminating                     bool
}

func decodePod(message []byte) pod {
	metadata := get(message, 1)
	return pod{name: string(get(metadata, 1)), namespace: string(get(metadata, 3)),
		uid: string(get(metadata, 5)), isTerminating: get(metadata, 9) != nil,
		node: string(get(message, 2, 10)), phase: string(get(message, 3, 1))}
}

func (p pod) path() string {
	return "/api/v1/namespaces/" + p.namespace + "/pods/" + p.name
}
