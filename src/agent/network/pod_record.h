/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a network keeps on disk of one pod: its address and host ports, as lines of text.
 *
 *   address 10.244.1.7
 *   address6 fd00::7                only if a CNI plugin chose it
 *   port tcp 8080 80 0.0.0.0        protocol, host port, container port, host address
 *   end
 *
 * Owner    records are made by pod_record_create() and pod_record_read().
 * Thread   any: pure functions.
 * Limit    NETWORK_PORTS_MAX ports, POD_RECORD_SIZE_MAX bytes of text.
 */
#ifndef AGENT_NETWORK_POD_RECORD_H
#define AGENT_NETWORK_POD_RECORD_H

#include "agent/network/network.h"
#include "base/buffer.h"
#include "base/ip.h"
#include "base/list.h"

#define POD_RECORD_UID_MAX 63
#define POD_RECORD_SIZE_MAX (128u << 10)

struct pod_record_port {
    enum network_protocol protocol;
    uint16_t host_port, container_port;
    uint32_t host_ip; /* Host order; 0: any. */
};

struct pod_record {
    struct list link; /* For its owner. */
    char pod_uid[POD_RECORD_UID_MAX + 1];
    uint32_t address;        /* Host order. */
    struct ip address6;      /* Only if a CNI plugin chose it; else `size` is 0. */
    bool has_user_namespace; /* As of network_pod; not stored. */
    char namespace[64];      /* Not stored; empty until pod_start() is called. */
    bool has_current_filter; /* This process has written its source filter; not stored. */
    bool is_unchecked;       /* The kernel has no support for that filter; not stored. */
    size_t ports_count;
    struct pod_record_port ports[]; /* ports_count of them. */
};

/* Whether `pod_uid` can be the name of a file: letters, digits and "-", not too long. */
bool pod_record_is_uid(const char *pod_uid);

/* Without an address. ERR_INVALID names what cannot be had; ERR_TOO_MANY; ERR_NO_MEMORY. */
MUST_USE enum err pod_record_create(
    const struct network_pod *pod, struct pod_record **out_record, struct error *error);

/* Leaves NULL; accepts NULL inside. */
void pod_record_destroy(struct pod_record **record);

/* "tcp". */
const char *pod_record_protocol(enum network_protocol protocol);

/* Append its text. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err pod_record_write(const struct pod_record *record, struct buffer *buffer);

/* ERR_CORRUPT: not what pod_record_write() makes, or the first part of it; ERR_NO_MEMORY. */
MUST_USE enum err pod_record_read(
    const char *pod_uid, struct bytes text, struct pod_record **out_record);

#endif
