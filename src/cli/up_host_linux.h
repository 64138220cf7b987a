/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What `reckon up` does to the machine: a bridge to which its nodes are joined, the way to their
 * pods, and the removal of what the kernel does not remove by itself.
 *
 * The bridge is named reckonNAME (four hexadecimal digits), a node's link rkNAMEnNUMBER, the folder
 * of its control groups reckon-NAME.
 *
 * Thread   any. Everything blocks for the kernel.
 * Promise  opening twice is opening once; closing what is not there is no error.
 */
#ifndef CLI_UP_HOST_LINUX_H
#define CLI_UP_HOST_LINUX_H

#include "agent/network/rtnetlink_linux.h"
#include "cli/up_record.h"

#define UP_HOST_NAME_MAX 15
#define UP_HOST_ADDRESS_MAX 20

/* A network of which this machine knows no address and no route, tried from `subnet` on.
 * ERR_EXISTS: there is none. */
MUST_USE enum err up_host_choose(uint8_t *subnet, struct error *error);

/* Make the bridge with its address, and route the pods' network (10.244.0.0/16) there, unless a
 * route leads elsewhere already: then *out_is_routed is false. ERR_FORBIDDEN: not root. Removes
 * what it made where it fails. */
MUST_USE enum err up_host_open(
    const struct up_record *record, bool *out_is_routed, struct error *error);

/* Whether packets are forwarded from one link to another, from nodes to the world. */
bool up_host_forwards(void);

/* Let nodes reach the world with this machine's address. After up_host_open(), which stands where
 * this fails. Call it periodically: it restores what a firewall reload has removed, and adds
 * exceptions for a Docker that starts later. ERR_UNSUPPORTED. */
MUST_USE enum err up_host_lead_out(const struct up_record *record, struct error *error);

/* Remove the bridge, links, rules and control groups; forward no longer where it was us. */
MUST_USE enum err up_host_close(const struct up_record *record, struct error *error);

void up_host_bridge(const struct up_record *record, char out[UP_HOST_NAME_MAX + 1]);
void up_host_link(const struct up_record *record, unsigned node, char out[UP_HOST_NAME_MAX + 1]);
void up_host_cgroup(const struct up_record *record, char out[UP_HOST_NAME_MAX + 1]);

/* The bridge's address, where servers listen; the node's. */
void up_host_gateway(const struct up_record *record, char out[UP_HOST_ADDRESS_MAX]);
void up_host_address(const struct up_record *record, unsigned node, char out[UP_HOST_ADDRESS_MAX]);

/* What `address` has beside it of IPv6, in a network of 64 bits: fd00:10:201:7::12 for 10.201.7.12.
 * Added to the link where the machine has IPv6. */
void up_host_add_ipv6(struct rtnetlink *rtnetlink, uint32_t link, const struct ip *address);

/* The path of this program; `out` has PATH_MAX bytes. */
MUST_USE enum err up_host_program(char *out, struct error *error);

/* The whole path of a folder that is there; `out` has PATH_MAX bytes. */
MUST_USE enum err up_host_resolve(const char *path, char *out, struct error *error);

/* Give the file to the user whose folder it is in: what root writes there is theirs to read. */
MUST_USE enum err up_host_give(const char *path, struct error *error);

int up_host_pid(void);

/* ERR_NOT_FOUND, ERR_FORBIDDEN. */
MUST_USE enum err up_host_signal(int pid, int signal);

#endif
